//! Links lead to existing files and headings, scripts exist, and prose is wrapped.

use std::path::Path;

use oncesink_test_support::documents::{Page, pages, root};

/// The maximum length of a line of prose. Tables, code and link definitions may be longer.
pub(super) const WIDTH: usize = 100;
/// The table of contents of the manual.
const INDEX: &str = "docs/README.md";
/// The prefix with which the published crates link to this repository.
const PUBLISHED: &str = "https://github.com/oncesink/oncesink/blob/main/";

/// Returns the targets of a page's links.
fn links(page: &Page) -> Vec<&str> {
    let lines = page.prose().into_iter().map(|(_, line)| line);
    let links = lines.flat_map(|line| {
        let inline = line.split("](").skip(1).filter_map(|rest| rest.split(')').next());
        let defined = line.strip_prefix('[').and_then(|line| line.split_once("]: "));
        inline.chain(defined.map(|(_, target)| target))
    });
    links.collect()
}

/// Returns the anchor that Markdown viewers generate for a heading.
pub(super) fn anchor(heading: &str) -> String {
    let kept = heading.chars().filter(|letter| letter.is_alphanumeric() || " -_".contains(*letter));
    kept.collect::<String>().trim().to_lowercase().replace(' ', "-")
}

pub(super) fn has_heading(page: &Page, wanted: &str) -> bool {
    page.prose().iter().any(|(_, line)| line.starts_with('#') && anchor(line) == wanted)
}

#[test]
fn every_link_has_an_existing_target() {
    let mut followed = 0;
    for page in pages() {
        let folder = Path::new(&page.name).parent().expect("its folder");
        for link in links(&page) {
            let (path, heading) = link.split_once('#').unwrap_or((link, ""));
            let path = match path.strip_prefix(PUBLISHED) {
                Some(path) => path.to_owned(),
                None if path.starts_with("https://") => continue,
                None if path.is_empty() => page.name.clone(),
                None => folder.join(path).display().to_string(),
            };
            assert!(root().join(&path).exists(), "{}: {link}: no such file", page.name);
            let found = heading.is_empty() || has_heading(&Page::read(&path), heading);
            assert!(found, "{}: {link}: no such heading", page.name);
            followed += 1;
        }
    }
    assert!(followed > 50, "{followed}");
}

#[test]
fn every_page_is_linked_from_the_index() {
    assert!(links(&Page::read("README.md")).contains(&INDEX), "the README links to the index");
    let index = Page::read(INDEX);
    let links = links(&index);
    for page in pages().iter().filter(|page| page.name != INDEX) {
        let Some(path) = page.name.strip_prefix("docs/") else { continue };
        assert!(links.contains(&path), "{INDEX} has no link to {path}");
    }
}

#[test]
fn every_documented_script_exists() {
    let mut shown = 0;
    for page in pages() {
        for words in page.commands().iter().filter(|words| words[0].starts_with("scripts/")) {
            assert!(root().join(&words[0]).exists(), "{}: {}", page.name, words[0]);
            shown += 1;
        }
    }
    assert!(shown > 20, "{shown}");
}

#[test]
fn prose_is_wrapped() {
    let mut long = Vec::new();
    for page in pages() {
        for (number, line) in page.prose() {
            let may_be_long = line.starts_with('|') || line.starts_with('[') && line.contains("]: ");
            if !may_be_long && line.chars().count() > WIDTH {
                long.push(format!("{}:{number}", page.name));
            }
        }
    }
    assert!(long.is_empty(), "lines of more than {WIDTH} columns: {long:?}");
}
