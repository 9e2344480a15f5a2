//! Messages cite only pages and headings that the manual has.

use oncesink::internal::manual;
use oncesink_test_support::documents::{Page, root};

use super::form::has_heading;
use super::troubleshooting::{SOURCES, source_files};

/// The code that may name a page: the list of sections, and what generates pages.
const EXEMPT: [&str; 3] = ["framework/engine/src/util/manual.rs", "src/documented", "src/options"];

#[test]
fn every_cited_section_exists() {
    for citation in manual::ALL.iter().map(ToString::to_string) {
        let exists = if let Some((heading, page)) = citation.split_once("\" in ") {
            let page = Page::read(page);
            let headings = page.prose().into_iter().filter_map(|(_, line)| line.strip_prefix('#'));
            headings.map(|line| line.trim_start_matches(['#', ' '])).any(|line| line == &heading[1..])
        } else if let Some((page, anchor)) = citation.split_once('#') {
            has_heading(&Page::read(page), anchor)
        } else {
            root().join(&citation).is_file()
        };
        assert!(exists, "a message cites {citation}, which does not exist");
    }
}

#[test]
fn no_message_names_a_page_itself() {
    let folders = SOURCES.into_iter().chain(["framework/src"]);
    let mut files = Vec::from_iter(folders.flat_map(|folder| source_files(&root().join(folder))));
    assert!(files.len() > 500, "{}", files.len());

    files.retain(|(path, code)| {
        code.contains("docs/") && !EXEMPT.iter().any(|exempt| path.starts_with(root().join(exempt)))
    });
    let paths = Vec::from_iter(files.iter().map(|(path, _)| path));
    assert!(paths.is_empty(), "these files must cite the manual through a ManualSection: {paths:#?}");
}
