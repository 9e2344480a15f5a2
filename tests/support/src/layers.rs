//! Checks that no module of a crate refers to a layer above its own, or to a sibling that it should not know.
//!
//! A layer is a set of top-level modules. The check reads the source text, including the tests. It follows
//! grouped imports, `super::` and the re-exports of `lib.rs`.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::sync::LazyLock;

use regex::Regex;

/// Splits source text into words, `::` and single characters, and drops comments and literals.
fn tokens(source: &str) -> Vec<&str> {
    static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r#"//.*|(?s:/\*.*?\*/)|[bc]?r#*"|"(?s:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)'|\w+|::|\S"#)
            .expect("a valid pattern")
    });

    let mut tokens = Vec::new();
    let mut position = 0;
    while let Some(found) = TOKEN.find_at(source, position) {
        let token = found.as_str();
        position = found.end();
        if token.starts_with(['b', 'c', 'r']) && token.ends_with('"') {
            let end = format!("\"{}", "#".repeat(token.matches('#').count()));
            position += source[position..].find(&end).expect("the end of a raw string") + end.len();
        } else if !["//", "/*", "\"", "'"].iter().any(|start| token.starts_with(start)) {
            tokens.push(token);
        }
    }
    tokens
}

/// A path in the source, and the name that it has if it is imported.
struct Reference<'s> {
    path: Vec<&'s str>,
    name: &'s str,
}

/// Reads the path at the start of `tokens`, and adds a reference for each leaf of its groups. Returns the
/// remaining tokens.
fn read_path<'t, 's>(
    mut tokens: &'t [&'s str],
    mut path: Vec<&'s str>,
    found: &mut Vec<Reference<'s>>,
) -> &'t [&'s str] {
    loop {
        match tokens {
            ["{", group @ ..] => {
                tokens = group;
                while tokens[0] != "}" {
                    tokens = read_path(tokens, path.clone(), found);
                    tokens = tokens.strip_prefix(&[","]).unwrap_or(tokens);
                }
                return &tokens[1..];
            }
            [segment, "::", rest @ ..] if rest[0] != "<" => {
                path.push(segment);
                tokens = rest;
            }
            [segment, "as", name, rest @ ..] => {
                path.push(segment);
                found.push(Reference { path, name });
                return rest;
            }
            [name, rest @ ..] => {
                path.push(name);
                found.push(Reference { path, name });
                return rest;
            }
            [] => return tokens,
        }
    }
}

/// Returns the paths in a module's source that can leave the module, each starting at the crate root.
fn references<'s>(module: &[&'s str], source: &'s str) -> Vec<Vec<&'s str>> {
    let tokens = tokens(source);
    let mut rest = tokens.as_slice();
    // Has an entry for each open brace, which is a name if the brace opens a module.
    let mut braces: Vec<Option<&str>> = Vec::new();
    let mut found = Vec::new();
    loop {
        rest = match rest {
            ["mod", name, "{", rest @ ..] => {
                braces.push(Some(name));
                rest
            }
            ["{", rest @ ..] => {
                braces.push(None);
                rest
            }
            ["}", rest @ ..] => {
                braces.pop();
                rest
            }
            ["crate" | "super", "::" | "as", ..] | ["self", "::", ..] => {
                let here = module.iter().chain(braces.iter().flatten()).copied().collect();
                read_path(rest, here, &mut found)
            }
            [_, rest @ ..] => rest,
            [] => return found.iter().map(|reference| normalized(&reference.path)).collect(),
        };
    }
}

fn normalized<'s>(path: &[&'s str]) -> Vec<&'s str> {
    let mut normal = Vec::new();
    for segment in path {
        match *segment {
            "crate" => normal.clear(),
            "super" => normal.truncate(normal.len().saturating_sub(1)),
            "self" => {}
            name => normal.push(name),
        }
    }
    normal
}

struct Layers<'s> {
    /// The name in `extern crate self as NAME`, which is another way to write `crate`.
    own_name: Option<&'s str>,
    /// The index of the layer behind each name in the crate root.
    ranks: BTreeMap<&'s str, usize>,
}

impl<'s> Layers<'s> {
    fn parse(crate_root: &'s str, layers: &[&[&str]]) -> Self {
        let tokens = tokens(crate_root);
        let rank = |module: &str| layers.iter().position(|layer| layer.contains(&module));
        let declarations = tokens.windows(3).filter(|window| window[0] == "mod" && window[2] == ";");
        let mut ranks: BTreeMap<&str, usize> = declarations
            .map(|window| {
                (window[1], rank(window[1]).unwrap_or_else(|| panic!("put {} into a layer", window[1])))
            })
            .collect();

        let mut exports = Vec::new();
        let mut depth = 0;
        for (index, token) in tokens.iter().enumerate() {
            match *token {
                "{" => depth += 1,
                "}" => depth -= 1,
                "use" if depth == 0 => {
                    read_path(&tokens[index + 1..], Vec::new(), &mut exports);
                }
                _ => {}
            }
        }

        for Reference { path, name } in exports {
            // An item of another crate is below all layers.
            let origin = normalized(&path)[0];
            ranks.insert(name, rank(origin).unwrap_or(0));
        }

        let alias = tokens.windows(5).find(|window| window[..4] == ["extern", "crate", "self", "as"]);
        Self { own_name: alias.map(|window| window[4]), ranks }
    }

    /// Returns the paths in a module that lead to a higher layer. A path whose layer is unknown, such as
    /// `crate::*`, counts as one of them.
    fn upward_paths(&self, module: &[&str], source: &str) -> Vec<String> {
        let own = self.ranks[module[0]];
        let rank = |path: &[&str]| self.ranks.get(*path.first()?).copied();
        let source = source.replace(self.own_name.unwrap_or("crate"), "crate");
        let paths = references(module, &source).into_iter();
        paths.filter(|path| rank(path).is_none_or(|rank| rank > own)).map(|path| path.join("::")).collect()
    }
}

/// Adds the module path and the text of each Rust file below a folder.
fn read_modules(folder: &Path, parent: &[String], modules: &mut Vec<(Vec<String>, String)>) {
    for entry in fs::read_dir(folder).expect("readable source files") {
        let path = entry.expect("readable source files").path();
        let name = path.file_stem().expect("readable source files").to_str().expect("readable source files");
        let mut module = parent.to_vec();
        module.extend((name != "mod").then(|| name.to_owned()));
        if path.is_dir() {
            read_modules(&path, &module, modules);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            modules.push((module, fs::read_to_string(&path).expect("readable source files")));
        }
    }
}

/// Panics if a module of the package imports from a higher layer. The lowest layer comes first.
/// Each of the `exceptions` is such an import, as the message of the panic would name it.
pub fn assert_imports_point_downwards(package: &str, layers: &[&[&str]], exceptions: &[&str]) {
    let source = Path::new(package).join("src");
    let crate_root = fs::read_to_string(source.join("lib.rs")).expect("readable source files");
    let mut modules = Vec::new();
    read_modules(&source, &[], &mut modules);
    for name in layers.concat() {
        assert!(modules.iter().any(|(module, _)| module[0] == name), "the module {name} was not read");
    }

    let layers = Layers::parse(&crate_root, layers);
    let mut upward = Vec::new();
    for (module, source) in modules.iter().filter(|(module, _)| module[0] != "lib") {
        let module: Vec<&str> = module.iter().map(String::as_str).collect();
        for path in layers.upward_paths(&module, source) {
            upward.push(format!("{} uses crate::{path}", module.join("::")));
        }
    }

    for exception in exceptions {
        assert!(upward.iter().any(|import| import == exception), "remove the unused exception: {exception}");
    }
    upward.retain(|import| !exceptions.contains(&import.as_str()));
    assert!(upward.is_empty(), "move these items down, or their users up:\n{}", upward.join("\n"));
}

/// Returns the paths in a module that lead to one of `siblings`, which are other children of its top-level
/// module.
fn paths_to_siblings(module: &[&str], source: &str, siblings: &[&str]) -> Vec<String> {
    let is_sibling = |path: &Vec<&str>| match path[..] {
        [parent, child, ..] => parent == module[0] && child != module[1] && siblings.contains(&child),
        _ => false,
    };

    references(module, source).into_iter().filter(is_sibling).map(|path| path.join("::")).collect()
}

/// Panics if a child of the top-level module `parent` imports from another child than `shared`. A child whose
/// name ends with `_tests` may import from all.
pub fn assert_siblings_share_only(package: &str, parent: &str, shared: &str) {
    let mut modules = Vec::new();
    read_modules(&Path::new(package).join("src").join(parent), &[parent.to_owned()], &mut modules);
    modules.retain(|(module, _)| module.get(1).is_some_and(|child| !child.ends_with("_tests")));

    let children = modules.iter().map(|(module, _)| module[1].as_str());
    let siblings = Vec::from_iter(children.filter(|child| *child != shared));
    assert!(!siblings.is_empty(), "no module of {parent} was read");

    let mut found = Vec::new();
    for (module, source) in &modules {
        let module: Vec<&str> = module.iter().map(String::as_str).collect();
        for path in paths_to_siblings(&module, source, &siblings) {
            found.push(format!("{} uses crate::{path}", module.join("::")));
        }
    }

    assert!(found.is_empty(), "move these items to {parent}::{shared}:\n{}", found.join("\n"));
}

/// Panics if some children of the top-level module `parent` import from each other in a cycle.
pub fn assert_children_have_no_cycle(package: &str, parent: &str) {
    let mut modules = Vec::new();
    read_modules(&Path::new(package).join("src").join(parent), &[parent.to_owned()], &mut modules);
    modules.retain(|(module, _)| module.len() > 1);
    let children = Vec::from_iter(modules.iter().map(|(module, _)| module[1].as_str()));

    let mut imports = Vec::new();
    for (module, source) in &modules {
        let module: Vec<&str> = module.iter().map(String::as_str).collect();
        for path in paths_to_siblings(&module, source, &children) {
            imports.extend(path.split("::").nth(1).map(|child| (module[1].to_owned(), child.to_owned())));
        }
    }
    assert!(!imports.is_empty(), "no import of {parent} was read");

    let cycles = cycles_among(imports);
    assert!(cycles.is_empty(), "these modules of {parent} import from each other: {cycles:?}");
}

/// Returns the imports that are on a cycle, or between two cycles.
fn cycles_among<T: Clone + PartialEq>(mut imports: Vec<(T, T)>) -> Vec<(T, T)> {
    loop {
        let before = imports.clone();
        imports.retain(|(from, to)| {
            before.iter().any(|other| other.0 == *to) && before.iter().any(|other| other.1 == *from)
        });
        if imports.len() == before.len() {
            return imports;
        }
    }
}

#[test]
fn a_cycle_is_detected() {
    assert_eq!(cycles_among(vec![(1, 2), (1, 3), (2, 3), (3, 4)]), []);
    assert_eq!(cycles_among(vec![(1, 2), (2, 3), (3, 4), (4, 2), (4, 5)]), [(2, 3), (3, 4), (4, 2)]);
}

#[test]
fn a_reference_to_a_sibling_is_detected() {
    let cases: [(&str, &[&str]); 4] = [
        ("use crate::commands::reset::rows::Plan;", &["commands::reset::rows::Plan"]),
        ("fn f() { super::super::reset::run(); }", &["commands::reset::run"]),
        ("use crate::commands::{Context, reset, shared::cluster};", &["commands::reset"]),
        ("use super::report::Finding; use crate::commands::check::run; use crate::other::reset;", &[]),
    ];

    for (source, expected) in cases {
        let found = paths_to_siblings(&["commands", "check", "kafka"], source, &["check", "reset"]);
        assert_eq!(found, expected, "{source}");
    }
}

#[test]
fn every_form_of_upward_reference_is_detected() {
    let layers = Layers::parse(
        "mod low; mod high; pub use high::{inner::Task as Job, run}; pub use low::Row; pub use uuid::Uuid;
         extern crate self as oncesink_engine; pub mod kit { pub use crate::high::Row; }",
        &[&["low"], &["high"]],
    );
    let cases: [(&str, &[&str]); 14] = [
        ("use crate::high::Task;", &["high::Task"]),
        ("use crate::{low::{A, B}, high::{self, inner::{C as D}},};", &["high", "high::inner::C"]),
        ("use {crate::high::A, std::fmt};", &["high::A"]),
        ("use crate::{Job, Row, Uuid, run};", &["Job", "run"]),
        ("use crate::kit::Row;", &["kit::Row"]),
        ("use oncesink_engine::Job;", &["Job"]),
        ("use super::{super::high::A, high::B};", &["high::A"]),
        ("mod tests { use super::super::high::A; use super::super::super::Job; }", &["Job"]),
        ("mod tests { fn f() {} } fn g() { super::super::run::<u8>(); }", &["run"]),
        ("macro_rules! m { () => { $crate::high::f() }; }", &["high::f"]),
        ("use crate::*; use crate as root;", &["*", ""]),
        ("// crate::high::A\n/* crate::Job */ pub(crate) const A: &str = \"\\\" crate::Job\";", &[]),
        ("const A: &str = r#\"\" crate::Job\"#; use crate::run;", &["run"]),
        ("fn f<'a>(_: &'a u8) -> [char; 2] { ['\"', '{'] } use super::super::run;", &["run"]),
    ];

    for (source, expected) in cases {
        assert_eq!(layers.upward_paths(&["low", "file"], source), expected, "{source}");
    }
    assert!(layers.upward_paths(&["high"], "use crate::{Job, Row, low::A};").is_empty());
}
