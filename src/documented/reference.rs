//! Generates `docs/reference/commands.md` from the clap definitions, and checks the copy in the repository.

use clap::{Arg, Command, CommandFactory};
use oncesink_test_support::documents;

use crate::arguments::CliArguments;

const REGENERATE: &str = "ONCESINK_WRITE_MANUAL=1 cargo test -p oncesink-cli --lib -- documented::reference";
const WIDTH: usize = 100;

const INTRODUCTION: &str = "\
This page describes every command. To see the same text in a terminal, add `--help` to a command.
";

const OUTPUT: &str = "\
## Output and logging

Commands print their result to standard output and their log to standard error. On a terminal, help
and tables wrap at the terminal's width. Log levels, partition states and results such as ok and
WARN are coloured. Set `NO_COLOR=1` to turn colours off. Results that go to a pipe or a file are not
coloured, and only lines of `check` and `status` above 400 characters are wrapped there.

On a terminal, each log line is text that begins with the time in UTC. Otherwise, each line is a
JSON object with the members `timestamp`, `level`, `message` and `target`. A warning or an error
about one partition also has `topic`, `partition` and, if it is known, `offset`. Set `ONCESINK_LOG`
to change the log level, for example to `debug`.
";

/// Returns the visible commands below `command`, each with its words, such as `dead-letters list`.
fn commands<'c>(command: &'c Command, path: &str) -> Vec<(String, &'c Command)> {
    let visible = command.get_subcommands().filter(|sub| !sub.is_hide_set() && sub.get_name() != "help");
    let with_descendants = |sub: &'c Command| {
        let path = format!("{path} {}", sub.get_name()).trim().to_owned();
        let descendants = commands(sub, &path);
        [(path, sub)].into_iter().chain(descendants)
    };
    visible.flat_map(with_descendants).collect()
}

fn page() -> String {
    let mut root = CliArguments::command();
    root.build();
    let commands = commands(&root, "");
    let mut page = format!(
        "# Commands\n\n<!-- Generated from src/arguments.rs. To update this page, run\n{REGENERATE} -->\n\n\
         {INTRODUCTION}\n"
    );
    let top_level = commands.iter().filter(|(path, _)| !path.contains(' '));
    let links: Vec<String> = top_level.map(|(path, _)| format!("[`{path}`](#{path})")).collect();
    page += &wrapped(&format!("The commands are {}.", links.join(", ")));
    page += "\n\n## Global options\n\nEvery command accepts these options.\n\n";
    page += &arguments(root.get_arguments().filter(|argument| argument.is_global_set()));
    page.extend(commands.iter().map(|(path, command)| section(path, command)));
    page + OUTPUT
}

fn section(path: &str, command: &Command) -> String {
    let mut text = format!("{} {path}\n\n", if path.contains(' ') { "###" } else { "##" });
    let about = command.get_long_about().or(command.get_about()).expect(path).to_string();
    text.extend(about.split("\n\n").map(|paragraph| wrapped(&sentence(paragraph)) + "\n\n"));
    text += &format!("```text\n{}\n```\n\n", command.clone().render_usage());
    let is_own = |argument: &&Arg| !argument.is_global_set() && argument.get_id() != "help";
    text += &arguments(command.get_arguments().filter(is_own));

    let after_help = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    let examples: Vec<&str> = after_help.lines().skip(1).map(str::trim).collect();
    assert!(
        examples.iter().any(|example| example.starts_with(&format!("oncesink {path}"))),
        "{path} needs an example: add #[command(after_help = examples(&[\"{path} ...\"]))]"
    );
    text + &format!("```console\n$ {}\n```\n\n", examples.join("\n$ "))
}

/// Returns a table of arguments, or nothing if there are none. It includes the aliases that the help hides.
fn arguments<'a>(arguments: impl Iterator<Item = &'a Arg>) -> String {
    let rows: String = arguments.map(row).collect();
    if rows.is_empty() { rows } else { format!("| Argument | Description |\n|---|---|\n{rows}\n") }
}

fn row(argument: &Arg) -> String {
    let help = argument.get_long_help().or(argument.get_help());
    let help = help.unwrap_or_else(|| panic!("{argument} needs a documentation comment")).to_string();
    let mut sentences: Vec<String> = help.split("\n\n").map(sentence).collect();
    if argument.get_action().takes_values() {
        let values = argument.get_possible_values();
        let values = values.iter().map(|value| match value.get_help() {
            Some(help) => format!("`{}` ({})", value.get_name(), help.to_string().to_lowercase()),
            None => format!("`{}`", value.get_name()),
        });
        let values: Vec<String> = values.collect();
        if !values.is_empty() && !argument.is_hide_possible_values_set() {
            sentences.push(format!("Possible values: {}.", values.join(", ")));
        }
        let defaults = argument.get_default_values().iter();
        sentences.extend(defaults.map(|default| format!("Default: `{}`.", default.display())));
    }
    format!("| `{argument}` | {} |\n", sentences.join(" "))
}

/// clap removes the full stop from some texts, and a summary is written without one.
fn sentence(text: &str) -> String {
    markdown(text.trim_end_matches('.')) + "."
}

/// Formats flags, placeholders, identifiers and URLs as code.
fn markdown(text: &str) -> String {
    let format_word = |word: &str| {
        let bare = word.trim_end_matches(['.', ',', ':']);
        let is_code = bare.starts_with("--") || bare.contains(['_', '/', '<', '^', ':', '.']);
        if is_code && !word.contains('`') {
            format!("`{bare}`{}", &word[bare.len()..])
        } else {
            word.to_owned()
        }
    };
    text.split_whitespace().map(format_word).collect::<Vec<_>>().join(" ")
}

fn wrapped(paragraph: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in paragraph.split(' ') {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < WIDTH => *line += &format!(" {word}"),
            _ => lines.push(word.to_owned()),
        }
    }
    lines.join("\n")
}

#[test]
fn the_command_reference_matches_the_code() {
    let (path, page) = (documents::root().join("docs/reference/commands.md"), page());
    if std::env::var_os("ONCESINK_WRITE_MANUAL").is_some() {
        std::fs::write(&path, &page).expect("writing the reference");
    }
    let current = std::fs::read_to_string(&path).unwrap_or_default();
    assert!(current == page, "docs/reference/commands.md is out of date. Run: {REGENERATE}");
}
