//! Formats the commands that messages suggest, so that the user can paste them into a shell.
//!
//! Invariant: every command in a message is built here, so that it has the program name and the configuration
//! file of this process. That matters because a third party's program can have connectors that `oncesink`
//! lacks. An embedding program sets neither, so its messages name `oncesink` with the default file.

use std::fmt::Display;
use std::path::Path;
use std::sync::OnceLock;

use crate::util::manual::RECOVERING_OFFSETS;

static CONFIG: OnceLock<String> = OnceLock::new();
static PROGRAM: OnceLock<String> = OnceLock::new();
static IMPLIED_SINKS: OnceLock<(Vec<String>, bool)> = OnceLock::new();

/// The configuration file that is used if none is given.
pub const DEFAULT_CONFIG: &str = "oncesink.toml";

/// Sets the configuration file for suggested commands. Only the first call has an effect.
pub fn name_config(path: &Path) {
    let path = path.display().to_string();
    if path != DEFAULT_CONFIG {
        // A second command line in the same process was not typed by a user, so it is ignored.
        let _ = CONFIG.set(format!(" --config {}", quoted(&path)));
    }
}

/// Sets the program name for suggested commands from the path of the executable. Only the first call has an
/// effect.
pub fn name_program(path: &Path) {
    if let Some(name) = path.file_name().and_then(|name| name.to_str()) {
        let _ = PROGRAM.set(quoted(name));
    }
}

/// Remembers the sinks that a command line selects by the topic of the same name, and whether the
/// configuration has only one sink. Only the first call counts.
pub fn name_implied_sinks(sinks: Vec<String>, has_one_sink: bool) {
    let _ = IMPLIED_SINKS.set((sinks, has_one_sink));
}

/// Returns the name of the program in suggested commands.
pub fn program() -> &'static str {
    PROGRAM.get().map_or("oncesink", String::as_str)
}

/// Returns a complete command line. For example, `migrate` becomes `oncesink migrate`, followed by `--config`
/// if a file was given.
pub fn command(words: impl Display) -> String {
    let mut words = words.to_string();
    if let Some((implied, has_one_sink)) = IMPLIED_SINKS.get() {
        words = without_implied_sink(&words, implied, *has_one_sink);
    }
    format!("{} {words}{}", program(), CONFIG.get().map_or("", String::as_str))
}

/// Returns whether a text begins with a command of this program, or with one of Kafka's tools.
pub fn begins_with_command(text: &str) -> bool {
    text.strip_prefix(program()).is_some_and(|rest| rest.starts_with(' ')) || text.starts_with("kafka-")
}

/// Splits a line of a message into its prose and its SQL, which is empty if it has none.
///
/// A message marks SQL with `run: `. Unless a command follows those words, the rest of the line is SQL. The
/// mark has to be in the text, because `status` also prints the reasons that other processes have stored.
pub fn split_at_sql(line: &str) -> (&str, &str) {
    let marks = ["Run: ", "run: "].into_iter().flat_map(|mark| line.match_indices(mark));
    let ends = marks.map(|(start, mark)| start + mark.len());
    line.split_at(ends.filter(|end| !begins_with_command(&line[*end..])).min().unwrap_or(line.len()))
}

/// Returns the advice for a missing internal table. New tables would make lost offsets look like a first start.
pub fn migrate_advice() -> String {
    let [ours, dba] = ["migrate", "migrate --print"].map(command);
    format!(
        "Run: {ours} (for your DBA: {dba}). If the sink has run before, its offsets may be lost, so first see \
         {RECOVERING_OFFSETS}"
    )
}

/// Returns the advice for a topic without stored offsets. It names no command, because the one for a first
/// start would repeat every record after a loss.
pub fn position_advice() -> String {
    format!("To give it a position, at a first start or after a loss, see {RECOVERING_OFFSETS}")
}

/// Shortens `resume orders orders/1` to `resume orders/1` if both mean the same. Among several sinks,
/// `resume orders` would mean the whole sink and not its topic. So would `reset orders --to copy`.
fn without_implied_sink(line: &str, implied: &[String], is_only_sink: bool) -> String {
    let mut words: Vec<&str> = line.split(' ').collect();
    if let [command, sink, argument, rest @ ..] = &words[..]
        && implied.iter().any(|name| name == sink)
        && rest.first().is_none_or(|next| next.starts_with("--"))
        && !rest.starts_with(&["--to", "copy"])
        && argument.split_once('/').map_or(
            (*command == "reset" || (*command == "resume" && is_only_sink)) && argument == sink,
            |(topic, _)| topic == *sink,
        )
    {
        words.remove(1);
    }
    words.join(" ")
}

/// Quotes a word for a shell, if it needs quoting.
pub fn quoted(path: &str) -> String {
    let plain = |c: char| {
        c.is_ascii_alphanumeric() || matches!(c, '/' | '.' | '_' | '-' | '+' | '=' | ':' | ',' | '@')
    };
    if !path.is_empty() && path.chars().all(plain) {
        path.to_owned()
    } else {
        format!("'{}'", path.replace('\'', "'\\''"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sink_is_omitted_only_if_the_meaning_stays_the_same() {
        let shortened = |line| without_implied_sink(line, &["orders".to_owned()], false);
        assert_eq!(without_implied_sink("resume t t", &["t".to_owned()], true), "resume t");
        assert_eq!(shortened("resume orders orders/1"), "resume orders/1");
        assert_eq!(shortened("reset orders orders --to stored"), "reset orders --to stored");
        for line in [
            "resume orders refunds/1",
            "resume orders orders",
            "resume web web/1",
            "reset orders orders refunds",
            "reset orders orders --to copy",
        ] {
            assert_eq!(shortened(line), line);
        }
    }

    #[test]
    fn paths_with_shell_metacharacters_are_quoted() {
        for (path, expected) in [
            ("/etc/oncesink/shop.toml", "/etc/oncesink/shop.toml"),
            ("my file.toml", "'my file.toml'"),
            ("it's.toml", "'it'\\''s.toml'"),
            ("$(x).toml", "'$(x).toml'"),
        ] {
            assert_eq!(quoted(path), expected);
        }
        assert!(command("migrate").starts_with("oncesink migrate"));
    }
}
