//! Takes the commands and settings from the guide, so that the test does what a reader does.

use oncesink_test_support::documents::Page;
use oncesink_test_support::process::{Launch, Stream};

use super::TIMEOUT;

const PAGES: [&str; 2] = ["docs/guides/copying-a-database.md", "docs/guides/cutover.md"];

/// Returns the block of the guide that contains `text`.
pub(super) fn block(language: &str, text: &str) -> String {
    let pages = PAGES.map(Page::read);
    let found = pages.iter().flat_map(|page| page.blocks(language)).find(|block| block.contains(text));
    found.unwrap_or_else(|| panic!("the guide has no {language} block with {text}")).to_owned()
}

/// Replaces an example address. It must be there, or the test would connect to a server that is not its own.
pub(super) fn replace(block: &str, example: &str, actual: &str) -> String {
    assert!(block.contains(example), "the guide lacks {example}");
    block.replace(example, actual)
}

/// The environment of the guide's shell commands.
pub(super) struct Shell<'s> {
    pub(super) source: &'s str,
    pub(super) copy: &'s str,
    /// The folder with the `psql` and `pg_dump` of the server's version.
    pub(super) programs: String,
}

impl Shell<'_> {
    /// Runs the commands of the block that contains `text`, and returns their output.
    pub(super) async fn run(&self, text: &str) -> Result<String, String> {
        let shell = Launch::new("bash")
            .args(["-eo", "pipefail", "-c", &block("console", text).replace("$ ", "")])
            .env("PATH", &format!("{}:{}", self.programs, std::env::var("PATH").unwrap_or_default()))
            .env("SOURCE", self.source)
            .env("COPY", self.copy)
            .file("publish.sql", include_str!("../../../../deploy/debezium/publish.sql"))
            .file("counts.sql", include_str!("../../../../deploy/debezium/counts.sql"))
            .file("sequences.sql", include_str!("../../../../deploy/debezium/sequences.sql"));
        match shell.run(TIMEOUT).await {
            (0, lines) => Ok(lines
                .into_iter()
                .filter(|line| line.stream == Stream::Out)
                .map(|line| line.text + "\n")
                .collect()),
            (code, lines) => Err(format!("the commands with {text} ended with {code}: {lines:#?}")),
        }
    }
}
