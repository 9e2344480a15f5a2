//! Generates the reference page of Debezium's types from `types.toml`.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::table::{Case, Form, SOURCES, Table};
use crate::mapping::capabilities::manual::assert_current;

const INTRODUCTION: &str = r#"# Debezium types

This page lists the source types that need an option or lose information. To choose their [column
types](../guides/schema-evolution.md#column-types), run `oncesink preview --ddl`.

For example, SQL Server's `datetime2(7)` needs these options if its events have no schema:

```toml
[sinks.shop.table]
format = "debezium"
times = "adaptive"
columns.updated_at = { as = "epoch-ns" }
```

See [Replicating tables with Debezium](../guides/debezium.md) for the rest of the configuration.
"MySQL" includes MariaDB. Events from MongoDB must be flattened with `ExtractNewDocumentState`. The
[test data](../../tests/suite/mapping/debezium_types/types.toml) shows the schema and the JSON that
Debezium sends for each type.

<!-- This page is generated: ONCESINK_WRITE_MANUAL=1 scripts/test debezium_types::manual -->

## Required options

The options depend on the *mode*, which is the value of one of these Debezium connector properties.
Only recent releases of Debezium have the time mode `structured`.

| Connector property | Affects | Default |
|---|---|---|
| `time.precision.mode` | Dates and times | `adaptive_time_microseconds` for MySQL, and `adaptive` for the other sources |
| `decimal.handling.mode` | Decimals and money | `precise` |
| `binary.handling.mode` | Binary types | `bytes` |
| `interval.handling.mode` | Intervals | `numeric` |
| `hstore.handling.mode` | `hstore` | `json` |
| `bigint.unsigned.handling.mode` | `bigint unsigned` | `long` |

Types and modes that are not listed need no option, except for
[special values](#special-values-and-losses). If you omit a required option, oncesink rejects the
record or [warns about the column](../guides/debezium.md#warnings-about-misread-columns), and names
the option. A row without source types continues the row above it.

| Source types | Modes | Without a schema | With a schema |
|---|---|---|---|
"#;

const NOTES: &str = r#"
## Special values and losses

"The source" is the Debezium connector. "On MySQL" and similar phrases refer to the target database.
A note that begins with modes in parentheses applies only in those modes.

| Source types | Example values | Note |
|---|---|---|
"#;

const STORED_AS_SENT: &str =
    "If the event has no schema, a JSON or integer column stores the value as it was sent.";

const DATABASES: [&str; 3] = ["Postgres", "MySQL", "SQLite"];

fn code(text: &str) -> String {
    format!("`{text}`")
}

fn codes<S: AsRef<str>>(texts: &[S]) -> String {
    texts.iter().map(|text| code(text.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Removes repetitions and keeps the order.
fn distinct<T: Ord + Clone>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut seen = BTreeSet::new();
    items.filter(|item| seen.insert(item.clone())).collect()
}

/// Collects the cases that have the same description, in the order of their first appearance.
fn grouped<'c, T: PartialEq>(described: impl IntoIterator<Item = (T, &'c Case)>) -> Vec<(T, Vec<&'c Case>)> {
    let mut groups: Vec<(T, Vec<&Case>)> = Vec::new();
    for (description, case) in described {
        match groups.iter_mut().find(|(other, _)| *other == description) {
            Some((_, cases)) => cases.push(case),
            None => groups.push((description, vec![case])),
        }
    }
    groups
}

fn source_types(cases: &[&Case]) -> String {
    let lists = SOURCES.iter().filter_map(|source| {
        let types = distinct(cases.iter().filter_map(|case| case.types.get(source.key)).flatten());
        (!types.is_empty()).then(|| format!("{} {}", source.title, codes(&types)))
    });
    lists.collect::<Vec<_>>().join("; ")
}

fn modes<'t>(table: &'t Table, case: &Case, form: &Form) -> Vec<&'t str> {
    distinct(case.sources().flat_map(|source| table.modes(case, form, source)))
}

/// Returns the modes of a form and its further condition, such as a snapshot.
fn condition(table: &Table, case: &Case, form: &Form) -> String {
    let modes = codes(&modes(table, case, form));
    match &form.when {
        Some(when) if modes.is_empty() => when.clone(),
        Some(when) => format!("{modes} in {when}"),
        None => modes,
    }
}

/// Returns the first case that has all the source types of `case`. Later ones are its special values.
fn ordinary_case<'t>(table: &'t Table, case: &Case) -> &'t Case {
    let has_all_types = |other: &&Case| {
        case.types.iter().all(|(source, types)| {
            other.types.get(source).is_some_and(|known| types.iter().all(|name| known.contains(name)))
        })
    };
    table.cases.iter().find(has_all_types).expect("a case has its own types")
}

/// Returns the options that a special value needs in addition to those of its ordinary case.
fn additional_options(table: &Table, case: &Case, form: &Form, has_schema: bool) -> Vec<String> {
    let ordinary = ordinary_case(table, case);
    let own_modes = modes(table, case, form);
    let shares_a_mode = |other: &&Form| {
        own_modes.is_empty() || modes(table, ordinary, other).iter().any(|mode| own_modes.contains(mode))
    };
    let mut options = form.options(has_schema);
    options.retain(|option| {
        !ordinary.sends.iter().filter(shares_a_mode).all(|other| other.options(has_schema).contains(option))
    });
    options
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

fn form_notes(table: &Table, case: &Case, form: &Form) -> Vec<String> {
    let mut notes: Vec<String> = form.lost.iter().cloned().collect();
    notes.extend(form.null.iter().map(|why| format!("The source sends null or fails. {why}")));
    for (has_schema, word) in [(false, "Without"), (true, "With")] {
        let options = additional_options(table, case, form, has_schema);
        if !options.is_empty() {
            notes.push(format!("{word} a schema, set {}.", codes(&options)));
        }
    }
    notes.extend(form.undetected.then(|| "A missing option is not detected.".to_owned()));
    notes.extend(form.schemaless_stored.as_ref().map(|_| STORED_AS_SENT.to_owned()));
    let condition = condition(table, case, form);
    if condition.is_empty() || notes.is_empty() {
        notes
    } else {
        vec![format!("({condition}) {}", notes.join(" "))]
    }
}

/// Returns the last three cells of each row that a case has in the table of required options.
fn option_cells(table: &Table, case: &Case) -> Vec<String> {
    let options = |form: &Form| [false, true].map(|has_schema| codes(&form.options(has_schema)));
    let combinations = distinct(case.sends.iter().map(options));
    let rows = combinations.iter().filter(|cells| !cells.concat().is_empty()).map(|cells| {
        let forms = case.sends.iter().filter(|form| options(form) == *cells);
        let conditions: Vec<String> = forms.map(|form| condition(table, case, form)).collect();
        format!("{} | {}", conditions.join(", "), cells.join(" | "))
    });
    rows.collect()
}

fn required_options(text: &mut String, table: &Table) {
    let ordinary = table.cases.iter().filter(|case| std::ptr::eq(*case, ordinary_case(table, case)));
    for (rows, cases) in grouped(ordinary.map(|case| (option_cells(table, case), case))) {
        let mut types = source_types(&cases);
        for row in rows {
            let _ = writeln!(text, "| {} | {row} |", std::mem::take(&mut types));
        }
    }
}

fn special_values(text: &mut String, table: &Table) {
    text.push_str(NOTES);
    let notes = table.cases.iter().flat_map(|case| {
        let of_forms = case.sends.iter().flat_map(move |form| form_notes(table, case, form));
        case_notes(case).into_iter().chain(of_forms).map(move |note| (note, case))
    });
    for (note, cases) in grouped(notes) {
        // A placeholder for an unchanged value does not depend on that value.
        let examples = cases.iter().filter(|case| case.sends.iter().all(|form| form.previous.is_none()));
        let values = codes(&distinct(examples.map(|case| &case.value)));
        let _ = writeln!(text, "| {} | {values} | {note} |", source_types(&cases));
    }
}

#[test]
fn the_reference_page_matches_the_table() {
    let table = Table::read();
    let mut text = INTRODUCTION.to_owned();
    for part in [required_options, special_values] {
        part(&mut text, &table);
    }
    assert_current("docs/reference/debezium-types.md", &text);
}
