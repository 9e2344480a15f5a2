//! `docs/reference/capabilities.md` is what the table says, and nothing else: `ONCESINK_WRITE_MANUAL=1 cargo test -p oncesink-cli --test suite -- capabilities::manual` writes it.

use std::fmt::Write as _;
use std::path::Path;

use oncesink::plan::Mode;
use oncesink::plan::capability::{self, Choice, Class, Goes, Holds, Row, Target};

use crate::behaviour;

const HEAD: &str = "\
# What works on which database

For whoever chooses a mode, an option or the type of a column. The sink itself refuses by this table
(`connectors/sql/src/plan/capability`), in the same words, and a test tries every cell on the
databases.

MySQL means MySQL 8 and MariaDB from 10.11 on. What a column takes from a record is in the pages of
[Postgres](../connectors/postgres/README.md), [MySQL](../connectors/mysql/README.md) and
[SQLite](../connectors/sqlite/README.md).

Every [format](../guides/formats.md), text and CSV among them, and `flatten` work on each database.

`-` means that the database has no such thing. The note says what takes its place.
";

/// Columns of a line of prose.
const WIDTH: usize = 100;

/// Notes under a table, numbered as they are asked for; the same words are one note.
#[derive(Default)]
struct Notes(Vec<&'static str>);

impl Notes {
    fn of(&mut self, why: &'static str) -> usize {
        let at = self.0.iter().position(|known| *known == why);
        at.unwrap_or_else(|| {
            self.0.push(why);
            self.0.len() - 1
        }) + 1
    }

    /// A cell, with the types that it speaks of.
    fn cell(&mut self, holds: Holds, types: &[&str]) -> String {
        let types = types.iter().map(|name| quoted(name)).collect::<Vec<_>>().join(", ");
        let (word, why) = match holds {
            Holds::Yes => ("yes", None),
            Holds::With(why) => ("yes", Some(why)),
            Holds::No(why) => ("no", Some(why)),
            Holds::Absent(why) => ("-", Some(why)),
        };
        let said = match (types.as_str(), holds.holds()) {
            ("", _) => word.to_owned(),
            (types, true) => types.to_owned(),
            (types, false) => format!("{word}: {types}"),
        };
        match why {
            Some(why) => format!("{said} ({})", self.of(why)),
            None => said,
        }
    }

    fn row(&mut self, row: Row) -> String {
        Target::ALL.iter().map(|target| format!(" {} |", self.cell(row.on(*target), &[]))).collect()
    }

    fn end(self, text: &mut String) {
        text.push('\n');
        for (nth, note) in self.0.iter().enumerate() {
            let _ = writeln!(text, "{}", item(&format!("{}.", nth + 1), &format!("{}.", capital(note))));
        }
    }
}

/// An item of a list, in lines that are not too long. What is in backticks stays in one line.
fn item(label: &str, text: &str) -> String {
    let mut words: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match words.last_mut() {
            Some(last) if last.matches('`').count() % 2 == 1 => *last = format!("{last} {word}"),
            _ => words.push(word.to_owned()),
        }
    }
    let mut lines = vec![label.to_owned()];
    for word in words {
        if lines.last().is_some_and(|line| line.chars().count() + 1 + word.chars().count() > WIDTH) {
            lines.push(" ".repeat(label.len()));
        }
        if let Some(line) = lines.last_mut() {
            line.push(' ');
            line.push_str(&word);
        }
    }
    lines.join("\n")
}

/// A type as code; one that somebody makes in words.
fn quoted(name: &str) -> String {
    if name.starts_with("an ") || name.starts_with("a ") || name == "no type" {
        name.to_owned()
    } else {
        format!("`{name}`")
    }
}

fn capital(text: &str) -> String {
    let mut characters = text.chars();
    characters.next().map(|first| first.to_uppercase().chain(characters).collect()).unwrap_or_default()
}

fn head(text: &mut String, title: &str, words: &str, columns: &[&str]) {
    let names: Vec<&str> =
        columns.iter().copied().chain(Target::ALL.iter().map(|target| target.name())).collect();
    let _ = write!(text, "\n## {title}\n\n");
    if !words.is_empty() {
        let _ = write!(text, "{words}\n\n");
    }
    let _ = writeln!(text, "| {} |\n|{}", names.join(" | "), "---|".repeat(names.len()));
}

const fn goes(goes: Goes) -> &'static str {
    match goes {
        Goes::Must => "must be given",
        Goes::May => "may be given",
        Goes::Not => "no",
    }
}

fn modes(text: &mut String) {
    let mut notes = Notes::default();
    let columns = ["mode", "`key`", "`delete`", "`delete = \"tombstone\"`"];
    head(text, "Ways of writing", "", &columns);
    for mode in Mode::ALL {
        let rules = capability::rules(*mode);
        let tombstone = if rules.tombstone == Goes::Not { "no" } else { "yes" };
        let cells = [goes(rules.key), goes(rules.delete), tombstone].join(" | ");
        let _ = writeln!(text, "| `{}` | {cells} |{}", mode.name(), notes.row(capability::mode(*mode)));
    }
    notes.end(text);
}

fn choices(text: &mut String) {
    let mut notes = Notes::default();
    head(text, "What else may be asked for", "", &["what"]);
    for choice in Choice::ALL {
        let _ = writeln!(text, "| {} |{}", choice.name(), notes.row(capability::option(*choice)));
    }
    notes.end(text);
}

fn classes(text: &mut String) {
    let mut notes = Notes::default();
    let words = "A column of a type that is not written is fine as long as no record brings a value for it.";
    head(text, "Column types", words, &["values"]);
    for class in Class::ALL {
        let _ = write!(text, "| {} |", class.name());
        for target in Target::ALL {
            let _ = write!(
                text,
                " {} |",
                notes.cell(capability::written(*class).on(*target), class.types(*target))
            );
        }
        text.push('\n');
    }
    notes.end(text);
}

fn keys(text: &mut String) {
    let mut notes = Notes::default();
    let words = "Columns that a key may consist of, of those types that are written. A unique index on exactly the\nkey's columns is needed everywhere.";
    head(text, "Key columns", words, &["values"]);
    let written =
        |class: &&Class| Target::ALL.iter().any(|target| capability::written(**class).on(*target).holds());
    for class in Class::ALL.iter().filter(written) {
        let _ = write!(text, "| {} |", class.name());
        for target in Target::ALL {
            // What stands in for a type that is not there was told above.
            let cell = match capability::as_key(*class).on(*target) {
                Holds::Absent(_) => "-".to_owned(),
                holds => notes.cell(holds, &[]),
            };
            let _ = write!(text, " {cell} |");
        }
        text.push('\n');
    }
    notes.end(text);
}

fn differences(text: &mut String) {
    text.push_str(
        "\n## Where the same record ends differently\n\nThe tests run the same records on every database (`tests/suite/behaviour`). These end differently.\n\n\
         | case | database | what differs, and why |\n|---|---|---|\n",
    );
    for (name, target, why) in behaviour::differences() {
        let _ = writeln!(text, "| {} | {} | {why} |", spoken(name), target.name());
    }
}

/// `c023_an_instant_stays` as words.
fn spoken(name: &str) -> String {
    let bare = match name.split_once('_') {
        Some((case, rest)) if case.len() == 4 && case[1..].chars().all(|c| c.is_ascii_digit()) => rest,
        _ => name,
    };
    bare.replace('_', " ")
}

fn manual() -> String {
    let mut text = HEAD.to_owned();
    for part in [modes, choices, classes, keys, differences] {
        part(&mut text);
    }
    text
}

#[test]
fn the_manual_is_what_the_table_says() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/reference/capabilities.md");
    let text = manual();
    if std::env::var_os("ONCESINK_WRITE_MANUAL").is_some() {
        std::fs::write(&path, &text).expect("writing the manual");
    }
    let there = std::fs::read_to_string(&path).unwrap_or_default();
    let differs = text.lines().zip(there.lines()).find(|(now, then)| now != then);
    assert!(
        text == there,
        "docs/reference/capabilities.md is not what the table says, first here: {differs:?}. Write it again: ONCESINK_WRITE_MANUAL=1 cargo test -p oncesink-cli --test suite -- capabilities::manual"
    );
}
