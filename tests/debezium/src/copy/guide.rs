//! Takes the commands and settings from the guide, so that the test does what a reader does.

use oncesink_test_support::documents::Page;
use oncesink_test_support::process::Launch;

use super::PATIENCE;

/// Returns the block of the guide that contains `text`.
pub(super) fn block(language: &str, text: &str) -> String {
    let page = Page::read("docs/guides/copying-a-database.md");
    let found = page.blocks(language).into_iter().find(|block| block.contains(text));
    found.unwrap_or_else(|| panic!("the guide has no {language} block with {text}")).to_owned()
}

/// Replaces an example address. It must be there, or the test would connect to a server that is not its own.
pub(super) fn replace(block: &str, example: &str, actual: &str) -> String {
    assert!(block.contains(example), "the guide lacks {example}");
    block.replace(example, actual)
}

/// Runs the shell commands of the block that contains `text`.
pub(super) async fn run_commands(text: &str, source: &str, copy: &str) -> Result<(), String> {
    let shell =
        Launch::new("bash").args(["-eo", "pipefail", "-c", &block("console", text).replace("$ ", "")]);
    let shell =
        shell.env("SOURCE", source).env("COPY", copy).file("sequences.sql", &block("sql", "pg_sequences"));
    match shell.run(PATIENCE).await {
        (0, _) => Ok(()),
        (code, lines) => Err(format!("the commands with {text} ended with {code}: {lines:#?}")),
    }
}
