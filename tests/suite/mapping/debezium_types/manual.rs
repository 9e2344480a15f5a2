//! Generates the reference page of Debezium's types from `types.toml`.

use std::fmt::Write as _;

use super::table::{Case, Form, SOURCES, Source, Table};
use crate::mapping::capabilities::manual::assert_current;

const INTRODUCTION: &str = r#"# Debezium types

Use this page to look up what Debezium sends for a column type, and whether oncesink needs an option
to write it. For example, the row for SQL Server's `datetime2(7)` shows that events without a schema
need `as = "epoch-ns"` for such a column:

```toml
[sinks.shop.table]
format = "debezium"
times = "adaptive"
columns.updated_at = { as = "epoch-ns" }
```

See [Replicating tables with Debezium](../guides/debezium.md) for the rest of the configuration.

<!-- This page is generated: ONCESINK_WRITE_MANUAL=1 scripts/test debezium_types::manual -->

## How to read the tables

Each section lists the column types of one source database. oncesink's tests write every example to
Postgres, MySQL and SQLite, from events with and without a schema. The tables have these headings:

| Heading | Meaning |
|---|---|
| Source type, Example | A column type in the source database, and an example of a value. Some types have additional rows for special values. If both cells are empty, the row continues the example above it. |
| Target types | A suitable column type in Postgres, MySQL and SQLite, in this order. |
| Mode | The value of the Debezium connector property that determines how this type is sent. The next table lists these properties. An example can have one row for each mode. "The other modes" stands for all modes that have no row of their own. A condition in parentheses restricts the row, for example to older releases of Debezium or to events from a snapshot. |
| Schema | The type of the field in the event's schema. The type is the same in JSON and Avro events. |
| Sent as | The example value as it appears in a JSON event. |
| Options | The options that you must set in the table mapping. Set `as` in the column's entry in `columns`, as in the example above. |
| Notes | Exceptions and losses of information. In a note, "the source" is the Debezium source connector. "On MySQL" and similar phrases refer to the target database. A note that applies to all rows of an example appears only in its first row. |

| Connector property | Affects | Default |
|---|---|---|
| `time.precision.mode` | Dates and times | `adaptive_time_microseconds` for MySQL, and `adaptive` for the other sources |
| `decimal.handling.mode` | Decimals and money | `precise` |
| `binary.handling.mode` | Binary types | `bytes` |
| `interval.handling.mode` | Intervals | `numeric` |
| `hstore.handling.mode` | `hstore` | `json` |
| `bigint.unsigned.handling.mode` | `bigint unsigned` | `long` |

If you omit a required option, oncesink rejects the record or [warns about the
column](../guides/debezium.md#warnings-about-misread-columns). The message names the missing option.
In a few cases, oncesink cannot detect that the option is missing, and the note in that row says so.

Events from MongoDB must be flattened with the transform `ExtractNewDocumentState`. The value
`structured` of `time.precision.mode` exists only in recent releases of Debezium.
"#;

const DATABASES: [&str; 3] = ["Postgres", "MySQL", "SQLite"];

fn code(text: &str) -> String {
    format!("`{text}`")
}

fn codes<S: AsRef<str>>(texts: &[S]) -> String {
    texts.iter().map(|text| code(text.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Long objects and arrays would make the tables too wide.
fn shortened(json: &str) -> String {
    const WIDTH: usize = 48;
    let is_long = json.chars().count() > WIDTH;
    code(&if is_long { json.chars().take(WIDTH - 3).chain("...".chars()).collect() } else { json.to_owned() })
}

fn options(form: &Form) -> String {
    let (with, without) = (form.options(true), form.options(false));
    if with == without {
        return codes(&with);
    }
    let listed = [("With", with), ("Without", without)].into_iter().filter(|(_, all)| !all.is_empty());
    listed.map(|(word, all)| format!("{word} a schema: {}.", codes(&all))).collect::<Vec<_>>().join(" ")
}

/// Returns the notes that apply to all forms of a case. Databases with the same note share it.
fn case_notes(case: &Case) -> Vec<String> {
    let mut notes: Vec<(Vec<&str>, String)> = Vec::new();
    for (database, target) in DATABASES.into_iter().zip(case.targets()) {
        let needs = [target.needs, target.with_schema].concat();
        let note = match target.rejected {
            Some(advice) => format!("oncesink rejects the record; {advice}"),
            None if !needs.is_empty() => format!("set {}", codes(&needs)),
            None if target.undetected => "a missing option is not detected".to_owned(),
            None => continue,
        };
        match notes.iter_mut().find(|(_, other)| *other == note) {
            Some((databases, _)) => databases.push(database),
            None => notes.push((vec![database], note)),
        }
    }
    let notes = notes.into_iter().map(|(databases, note)| match databases.len() == DATABASES.len() {
        true => format!("On every target, {note}."),
        false => format!("On {}, {note}.", databases.join(" and ")),
    });
    case.note.iter().cloned().chain(notes).collect()
}

fn rows(text: &mut String, table: &Table, case: &Case, source: Source) {
    let columns = case.targets().map(|target| target.column.replace("public.", ""));
    let mut first =
        Some([codes(&case.types[source.key]), shortened(&case.value), codes(&columns)].join(" | "));
    for form in &case.sends {
        let modes = table.modes(case, form, source);
        let mut mode = if modes.len() > 3 { "The other modes".to_owned() } else { codes(&modes) };
        if let Some(when) = &form.when {
            mode = format!("{mode} ({when})").trim_start().to_owned();
        }
        let mut notes = if first.is_some() { case_notes(case) } else { Vec::new() };
        notes.extend(form.null.iter().chain(&form.lost).cloned());
        notes.extend(form.undetected.then(|| "A missing option is not detected.".to_owned()));
        if form.schemaless_stored.is_some() {
            notes.push(
                "If the event has no schema, a target column of a JSON or integer type stores the value \
                 that the source sent, without conversion."
                    .to_owned(),
            );
        }
        let sent = match form.null {
            Some(_) => " | Null, or an error in the source".to_owned(),
            None => format!("{} | {}", code(&form.schema), shortened(&form.json)),
        };
        let start = first.take().unwrap_or_else(|| " | | ".to_owned());
        let line = format!("| {start} | {mode} | {sent} | {} | {} |", options(form), notes.join(" "));
        let _ = writeln!(
            text,
            "{}",
            line.split(' ').filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
        );
    }
}

#[test]
fn the_reference_page_is_what_the_table_says() {
    let (table, mut text) = (Table::read(), INTRODUCTION.to_owned());
    for source in SOURCES {
        let _ = writeln!(text, "\n## {}\n", source.title);
        text.push_str(
            "| Source type | Example | Target types | Mode | Schema | Sent as | Options | Notes |\n",
        );
        text.push_str("|---|---|---|---|---|---|---|---|\n");
        for case in table.cases.iter().filter(|case| case.types.contains_key(source.key)) {
            rows(&mut text, &table, case, source);
        }
    }
    assert_current("docs/reference/debezium-types.md", &text);
}
