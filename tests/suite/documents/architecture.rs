//! Every test that the tables of invariants and faults cite exists, and every torture fault is listed.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

const TEST_INDEX: &str = "docs/contributing/test-index.md";

/// Appends all Rust sources below a folder to `text`.
fn sources(folder: &Path, text: &mut String) {
    for entry in fs::read_dir(folder).expect("a folder of the tree") {
        let path = entry.expect("an entry").path();
        if path.is_dir() && !path.ends_with("target") {
            sources(&path, text);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            text.push_str(&fs::read_to_string(&path).expect("a source"));
        }
    }
}

/// Returns all Rust sources below these folders of the repository.
fn sources_of(folders: &[&str]) -> String {
    let mut text = String::new();
    for folder in folders {
        sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join(folder), &mut text);
    }
    text
}

/// Returns the rows of the first table after a heading.
fn table(document: &str, heading: &str) -> Vec<String> {
    let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(document)).expect("a document");
    let section = text.split(heading).nth(1).expect("the section").to_owned();
    let rows =
        section.lines().skip_while(|line| !line.starts_with('|')).take_while(|line| line.starts_with('|'));
    rows.skip(2).map(str::to_owned).collect()
}

/// Returns the names between backticks in a column. Columns are counted from the right, starting at 1.
fn names(row: &str, column: usize) -> impl Iterator<Item = &str> {
    row.rsplit('|').nth(column).unwrap_or_default().split('`').skip(1).step_by(2)
}

/// Returns the names of all functions and modules.
fn defined_names() -> BTreeSet<String> {
    let text = sources_of(&["framework", "connectors", "src", "tests"]);
    let named = text.lines().filter_map(|line| {
        let mut words = line.split_ascii_whitespace().skip_while(|word| !matches!(*word, "fn" | "mod"));
        let name = words.nth(1)?;
        Some(name.split(|c: char| !c.is_alphanumeric() && c != '_').next()?.to_owned())
    });
    named.collect()
}

/// Checks that the tests named in a column exist, and returns their number. A trailing `*` marks a prefix.
fn tests_named(rows: &[String], column: usize, defined: &BTreeSet<String>) -> usize {
    let mut named = 0;
    for row in rows {
        for name in names(row, column).filter(|name| name.contains("::") || name.ends_with('*')) {
            let last = name.trim_end_matches('*').trim_end_matches("::").rsplit("::").next().expect("a name");
            let found = match name.ends_with('*') {
                true => defined.range(last.to_owned()..).next().is_some_and(|first| first.starts_with(last)),
                false => defined.contains(last),
            };
            assert!(found, "{name} does not exist: {row}");
            named += 1;
        }
    }
    named
}

/// Counts the rows that are not group headings.
fn entries(rows: &[String]) -> usize {
    rows.iter().filter(|row| !row.starts_with("| **")).count()
}

#[test]
fn every_invariant_names_an_existing_test() {
    let defined = defined_names();
    let rows = table("ARCHITECTURE.md", "## Invariants");
    assert!(entries(&rows) >= 10, "{} invariants", entries(&rows));
    for row in rows.iter().filter(|row| !row.starts_with("| **")) {
        assert!(tests_named(std::slice::from_ref(row), 1, &defined) > 0, "no test: {row}");
    }
}

#[test]
fn every_listed_failure_names_an_existing_test() {
    let rows = table(TEST_INDEX, "## Failures");
    let named = tests_named(&rows, 2, &defined_names());
    assert!(named >= entries(&rows), "{named} names were found");
}

#[test]
fn test_index_lists_exactly_the_faults_of_the_torture_program() {
    let rows = table(TEST_INDEX, "## Failures");
    let documented: BTreeSet<&str> = rows.iter().flat_map(|row| names(row, 1)).collect();

    let text = sources_of(&["tests/torture/src/fault"]);
    let kinds = text.split("Kind::new(").skip(1).filter_map(|after| after.trim_start().strip_prefix('"'));
    let known: BTreeSet<&str> =
        kinds.filter_map(|after| after.split('"').next()).filter(|name| *name != "name").collect();

    assert!(known.len() > 20, "{known:?}");
    assert_eq!(documented, known);
}

/// An internal item is exported only from `internal`. A member has no path of its own, and an exported macro
/// is always at the root of its crate.
#[test]
fn only_internal_modules_members_and_macros_are_hidden() {
    fn check(folder: &Path, hidden: &mut usize) {
        for entry in fs::read_dir(folder).expect("a folder of the tree") {
            let path = entry.expect("an entry").path();
            if path.is_dir() {
                check(&path, hidden);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                let text = fs::read_to_string(&path).expect("a source");
                for after in text.split("\n#[doc(hidden)]\n").skip(1) {
                    let item = after.lines().find(|line| !line.starts_with("#[")).unwrap_or_default();
                    let allowed = ["pub mod internal;", "impl", "macro_rules!"];
                    assert!(
                        allowed.iter().any(|start| item.starts_with(start)),
                        "{}: {item}",
                        path.display()
                    );
                    *hidden += 1;
                }
            }
        }
    }

    let mut hidden = 0;
    for folder in ["framework", "connectors"] {
        check(&Path::new(env!("CARGO_MANIFEST_DIR")).join(folder), &mut hidden);
    }
    assert!(hidden > 0);
}

/// A new database should need only a folder in `connectors/` and an entry in the registry.
#[test]
fn engine_does_not_name_any_database() {
    /// This file only has the headings of the manual.
    const MANUAL: &str = "util/manual.rs";

    fn code(folder: &Path, found: &mut usize) {
        for entry in fs::read_dir(folder).expect("a folder of the tree") {
            let path = entry.expect("an entry").path();
            let name = path.file_name().expect("a name").to_string_lossy().into_owned();
            if path.is_dir() {
                // The model check is a test too.
                if !["tests", "model_check"].contains(&&*name) {
                    code(&path, found);
                }
            } else if name.ends_with(".rs") && name != "tests.rs" && !path.ends_with(MANUAL) {
                let text = fs::read_to_string(&path).expect("a source");
                let product = text.split("#[cfg(test)]\nmod tests").next().unwrap_or_default();
                for line in product.lines().filter(|line| !line.trim_start().starts_with("//")) {
                    let line = line.to_lowercase();
                    let named = ["postgres", "mysql", "sqlite"].iter().find(|name| line.contains(*name));
                    assert_eq!(named, None, "{}: {line}", path.display());
                    *found += 1;
                }
            }
        }
    }

    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut lines = 0;
    code(&root.join("framework/engine/src"), &mut lines);
    assert!(lines > 5_000, "{lines} lines were checked");

    // The engine's dependencies must not enable a database driver either.
    for manifest in ["Cargo.toml", "framework/engine/Cargo.toml"] {
        let text = fs::read_to_string(root.join(manifest)).expect("a manifest");
        let sqlx = text.lines().find(|line| line.starts_with("sqlx = {")).expect("the entry of sqlx");
        assert!(
            !["postgres", "mysql", "sqlite"].iter().any(|name| sqlx.contains(name)),
            "{manifest}: {sqlx}"
        );
    }
}
