//! The messages that the troubleshooting page quotes still occur in the source.

use std::fs;
use std::path::{Path, PathBuf};

use oncesink_test_support::documents::{Page, root};

const PAGE: &str = "docs/operations/troubleshooting.md";
pub(super) const SOURCES: [&str; 8] = [
    "src",
    "framework/engine/src",
    "framework/mapping/src",
    "connectors/sql/src",
    "connectors/postgres/src",
    "connectors/mysql/src",
    "connectors/sqlite/src",
    "connectors/redis/src",
];

/// Returns the code of each file below a folder, without tests and comments. Continued string literals are
/// joined.
pub(super) fn source_files(folder: &Path) -> Vec<(PathBuf, String)> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).expect("a source folder") {
        let path = entry.expect("an entry").path();
        if path.ends_with("tests") || path.ends_with("tests.rs") {
            continue;
        }
        if path.is_dir() {
            files.extend(source_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let text = fs::read_to_string(&path).expect("a source file");
            let lines = text.split("#[cfg(test)]\nmod tests {").next().unwrap().lines().map(str::trim_start);
            let mut code = String::new();
            for line in lines.filter(|line| !line.starts_with("//")) {
                match line.strip_suffix('\\') {
                    Some(continued) => code.push_str(continued),
                    None => code.extend([line, "\n"]),
                }
            }
            files.push((path, code));
        }
    }
    files
}

#[test]
fn every_quoted_message_occurs_in_the_source() {
    let files = SOURCES.into_iter().flat_map(|folder| source_files(&root().join(folder)));
    let code: String = files.map(|(_, code)| code).collect();
    let page = Page::read(PAGE);
    let (_, section) = page.text.split_once("\n## Error messages\n").expect("the heading");
    let first_cells = section.lines().filter_map(|line| line.strip_prefix("| ")?.split(" |").next());
    let quoted: Vec<&str> = first_cells.flat_map(|cell| cell.split('`').skip(1).step_by(2)).collect();
    assert!(quoted.len() > 30, "{quoted:?}");
    let missing: Vec<&str> = quoted.into_iter().filter(|fragment| !code.contains(fragment)).collect();
    assert!(missing.is_empty(), "{PAGE} quotes messages that are not in the source: {missing:#?}");
}
