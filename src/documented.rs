//! Tests that every `oncesink` command in the documentation parses.

mod reference;

use clap::Parser;
use oncesink_test_support::documents;

use crate::arguments::CliArguments;

#[test]
fn every_documented_command_line_parses() {
    let mut names = std::collections::BTreeSet::new();
    for page in documents::pages() {
        let commands = page.commands().into_iter().filter(|words| words[0] == "oncesink" && words.len() > 1);
        for words in commands {
            let parsed = CliArguments::try_parse_from(words.iter().take_while(|word| *word != ">"));
            // clap returns --version and --help as errors with the exit code 0.
            let error = parsed.err().filter(|error| error.exit_code() != 0);
            assert!(error.is_none(), "{}: {words:?}: {error:?}", page.name);
            names.extend(words.into_iter().nth(1).filter(|word| word != "--version"));
        }
    }

    let shown = [
        "check",
        "completions",
        "config",
        "dead-letters",
        "dedupe",
        "demo",
        "events",
        "import",
        "init",
        "migrate",
        "monitor",
        "pause",
        "preview",
        "reset",
        "resume",
        "run",
        "skip",
        "status",
        "test",
        "verify",
    ];
    assert_eq!(names.into_iter().collect::<Vec<_>>(), shown);
}
