//! Source files that differ only in what their functions do, made into one that does what any of them does.
//!
//! Bodies are cut from the files as they stand. Around them nothing changes, so that each is compiled as in its own file.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::ops::Range;

use proc_macro2::TokenStream;
use syn::visit::{self, Visit};
use syn::{Block, Signature};

/// A source file, taken apart.
pub(crate) struct Source {
    text: String,
    /// Where the bodies of functions stand, in order, with their braces. A body within another one is a part of it.
    bodies: Vec<Range<usize>>,
    /// Everything else, without spaces and comments.
    frame: String,
}

/// What a function does in the version of a file that a patch makes.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Change {
    name: String,
    /// Which of the file's functions it is.
    function: usize,
    body: String,
}

impl Source {
    /// # Errors
    /// What is no Rust.
    pub(crate) fn new(text: String) -> syn::Result<Self> {
        let mut found = Bodies::default();
        found.visit_file(&syn::parse2(text.parse::<TokenStream>()?)?);
        let bodies = found.0;
        let mut frame = String::new();
        let mut at = 0;
        for body in &bodies {
            frame.push_str(&text[at..body.start]);
            frame.push_str("{}");
            at = body.end;
        }
        frame.push_str(&text[at..]);
        let frame = frame.parse::<TokenStream>()?.to_string();
        Ok(Self { text, bodies, frame })
    }

    fn body(&self, function: usize) -> &str {
        self.bodies.get(function).map_or("", |body| &self.text[body.clone()])
    }

    /// What functions do otherwise in another version of the file, that of the patch `name`. Nothing when the two differ elsewhere, too, or nowhere.
    pub(crate) fn changes(&self, name: &str, other: &Self) -> Option<Vec<Change>> {
        if self.frame != other.frame {
            return None;
        }
        let changes: Vec<Change> = (0..self.bodies.len())
            .filter(|function| self.body(*function) != other.body(*function))
            .map(|function| Change { name: name.to_owned(), function, body: other.body(function).to_owned() })
            .collect();
        (!changes.is_empty()).then_some(changes)
    }
}

/// The file with all these changes, each of which is made where the variable `ONCESINK_MUTANT` has its name.
///
/// A line that begins a body says whose it is: `scripts/mutants` finds by it which one does not compile.
pub(crate) fn weave(source: &Source, changes: &[Change]) -> String {
    let mut of_function: BTreeMap<usize, Vec<&Change>> = BTreeMap::new();
    for change in changes {
        of_function.entry(change.function).or_default().push(change);
    }
    let mut woven = String::new();
    let mut at = 0;
    for (function, changes) in of_function {
        let Some(body) = source.bodies.get(function) else { continue };
        woven.push_str(&source.text[at..body.start]);
        woven.push_str(
            "{ static MUTANT: ::std::sync::LazyLock<::std::string::String> = ::std::sync::LazyLock::new(|| \
             ::std::env::var(\"ONCESINK_MUTANT\").unwrap_or_default()); match MUTANT.as_str() {\n",
        );
        for Change { name, body, .. } in changes {
            let _ = writeln!(woven, "/* mutant {name} */ {name:?} => {body}");
        }
        let _ = write!(woven, "/* mutant - */ _ => {} }} }}", source.body(function));
        at = body.end;
    }
    woven.push_str(&source.text[at..]);
    woven
}

/// The bodies that can be exchanged when the program runs.
#[derive(Default)]
struct Bodies(Vec<Range<usize>>);

impl Bodies {
    /// Whether it was taken. A constant function reads no variable, and one that returns `impl Trait` returns one type only.
    fn take(&mut self, signature: &Signature, body: &Block) -> bool {
        let mut opaque = Opaque(false);
        opaque.visit_return_type(&signature.output);
        let can_be = signature.constness.is_none() && !opaque.0;
        if can_be {
            let braces = body.brace_token.span;
            self.0.push(braces.open().byte_range().start..braces.close().byte_range().end);
        }
        can_be
    }
}

impl<'ast> Visit<'ast> for Bodies {
    fn visit_item_fn(&mut self, function: &'ast syn::ItemFn) {
        if !self.take(&function.sig, &function.block) {
            visit::visit_item_fn(self, function);
        }
    }

    fn visit_impl_item_fn(&mut self, function: &'ast syn::ImplItemFn) {
        if !self.take(&function.sig, &function.block) {
            visit::visit_impl_item_fn(self, function);
        }
    }

    fn visit_trait_item_fn(&mut self, function: &'ast syn::TraitItemFn) {
        if !function.default.as_ref().is_some_and(|body| self.take(&function.sig, body)) {
            visit::visit_trait_item_fn(self, function);
        }
    }
}

/// Whether `impl Trait` stands in a type.
struct Opaque(bool);

impl<'ast> Visit<'ast> for Opaque {
    fn visit_type_impl_trait(&mut self, _: &'ast syn::TypeImplTrait) {
        self.0 = true;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(text: &str) -> Source {
        Source::new(text.to_owned()).expect("Rust")
    }

    /// How many functions differ; nothing when more than these does.
    fn differ(text: &str, patched: &str) -> Option<usize> {
        source(text).changes("m", &source(patched)).map(|changes| changes.len())
    }

    #[test]
    fn each_mutated_body_is_selected_by_its_mutants_name() {
        let text = "/// Größe.\nfn a() -> u8 { 1 } // one\nimpl B { async fn c(&self) { d() } }\n";
        let file = source(text);
        let mut changes = file.changes("two", &source(&text.replace("{ 1 }", "{ 2 }"))).expect("a body");
        changes.extend(file.changes("three", &source(&text.replace("{ 1 }", "{ 3 }"))).expect("a body"));
        changes.extend(file.changes("gone", &source(&text.replace("d()", ""))).expect("a body"));
        let woven = weave(&file, &changes);
        let read = "{ static MUTANT: ::std::sync::LazyLock<::std::string::String> = ::std::sync::LazyLock::new(|| \
                    ::std::env::var(\"ONCESINK_MUTANT\").unwrap_or_default()); match MUTANT.as_str() {";
        let expected = format!(
            "/// Größe.\nfn a() -> u8 {read}\n\
             /* mutant two */ \"two\" => {{ 2 }}\n\
             /* mutant three */ \"three\" => {{ 3 }}\n\
             /* mutant - */ _ => {{ 1 }} }} }} // one\n\
             impl B {{ async fn c(&self) {read}\n\
             /* mutant gone */ \"gone\" => {{  }}\n\
             /* mutant - */ _ => {{ d() }} }} }} }}\n"
        );
        assert_eq!(woven, expected);
        assert!(Source::new(woven).is_ok());
    }

    #[test]
    fn only_changes_to_function_bodies_can_be_woven() {
        let text = "const N: u8 = 1;\nfn f(a: u8) -> u8 { a + N }\ntrait T { fn g(&self) -> u8 { 4 } }\n";
        assert_eq!(differ(text, &text.replace("a + N", "a")), Some(1));
        assert_eq!(differ(text, &text.replace("a + N", "a").replace('4', "5")), Some(2));
        assert_eq!(differ(text, &text.replace("= 1", "= 2")), None);
        assert_eq!(differ(text, &text.replace("(a: u8)", "(a: u16)")), None);
        assert_eq!(differ(text, &format!("{text}fn h() {{}}")), None);
        assert_eq!(differ(text, text), None);
    }

    #[test]
    fn const_functions_opaque_return_types_and_macros_cannot_be_woven() {
        assert_eq!(differ("const fn f() -> u8 { 1 }", "const fn f() -> u8 { 2 }"), None);
        assert_eq!(differ("fn f() -> Option<impl Fn()> { a }", "fn f() -> Option<impl Fn()> { b }"), None);
        assert_eq!(differ("fn f(a: impl Fn()) { a }", "fn f(a: impl Fn()) { b }"), Some(1));
        assert_eq!(differ("m! { fn f() { 1 } }", "m! { fn f() { 2 } }"), None);
        // Within such a function another one can.
        let outer = "const fn f() { fn g() { 1 } }";
        assert_eq!(differ(outer, &outer.replace('1', "2")), Some(1));
    }

    #[test]
    fn comments_and_spaces_outside_of_functions_are_no_difference() {
        assert_eq!(differ("fn f() { 1 }", "// one\nfn  f( ) { 2 }"), Some(1));
    }
}
