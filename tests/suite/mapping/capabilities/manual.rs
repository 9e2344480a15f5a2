//! Generates the capabilities page from the table in the code. To update the page, run:
//! `ONCESINK_WRITE_MANUAL=1 cargo test -p oncesink-cli --test suite -- capabilities::manual`

use std::fmt::Write as _;
use std::path::Path;

use oncesink::plan::Mode;
use oncesink::plan::capability::{self, CapabilityRow, Class, OptionRule, OptionalFeature, Support, Target};

const CAPABILITIES: &str = "# Capabilities by database

This page shows which modes, options and column types work on each SQL database. oncesink refuses to
start with an unsupported mode or option. All [record formats](../guides/formats.md) and the
`flatten` option work on every database. [Compatibility](compatibility.md) lists the server
versions.

<!-- This page is generated: ONCESINK_WRITE_MANUAL=1 scripts/test capabilities::manual -->
";

const OTHER_MODES: &str = "
In the modes `upsert` and `update`, you can omit `delete` if the mapping sets the option
[`newer`](../guides/upserts-and-deletes.md#ignoring-out-of-order-records) or
[`add`](../guides/sums-and-custom-sql.md#keeping-running-totals). The modes
[`replace` and `skip`](../guides/filtering-and-routing.md) work on every database.
";

const COLUMN_TYPES: &str = "
## Column types

A target table can have columns of an unsupported type, as long as no record has a value for them.
Some types cannot be used in the `key` option, because oncesink cannot tell reliably whether two of
their values are equal.

The pages for [Postgres](../../connectors/postgres/README.md),
[MySQL and MariaDB](../../connectors/mysql/README.md) and
[SQLite](../../connectors/sqlite/README.md) list the supported types and their values.

| Database | Types | Restriction |
|---|---|---|
";

fn capitalized(text: &str) -> String {
    if text.starts_with("oncesink") {
        return text.to_owned();
    }
    let mut characters = text.chars();
    characters.next().map(|first| first.to_uppercase().chain(characters).collect()).unwrap_or_default()
}

/// Returns the explanation of a cell as a sentence, if it has one.
fn note(holds: Support) -> Option<String> {
    match holds {
        Support::Yes => None,
        Support::With(why) | Support::No(why) | Support::Absent(why) => {
            Some(format!("{}.", capitalized(why)))
        }
    }
}

const fn yes_or_no(supported: bool) -> &'static str {
    if supported { "Yes" } else { "No" }
}

/// Starts a table with one column for each database.
fn header(text: &mut String, heading: &str) {
    let names: Vec<&str> = Target::ALL.iter().map(|target| target.name()).collect();
    let _ = writeln!(text, "\n| {heading} | {} |\n|---|{}", names.join(" | "), "---|".repeat(names.len()));
}

fn support_cell(support: Support) -> String {
    let answer = yes_or_no(support.holds());
    note(support).map_or_else(|| answer.to_owned(), |note| format!("{answer}. {note}"))
}

fn comparison(text: &mut String, heading: &str, rows: &[(String, CapabilityRow)]) {
    header(text, heading);
    for (name, row) in rows {
        let cells: Vec<String> = Target::ALL.iter().map(|target| support_cell(row.on(*target))).collect();
        let _ = writeln!(text, "| {} | {} |", capitalized(name), cells.join(" | "));
    }
}

const fn requirement(goes: OptionRule) -> &'static str {
    match goes {
        OptionRule::Must => "Required",
        OptionRule::May => "Optional",
        OptionRule::Not => "Not allowed",
    }
}

fn modes(text: &mut String) {
    text.push_str("\n## Write modes\n");
    let rows = Mode::ALL.iter().map(|mode| (format!("`{}`", mode.name()), capability::mode(*mode)));
    comparison(text, "Mode", &rows.collect::<Vec<_>>());
    text.push_str("\nThe mode determines which other options the table mapping needs:\n\n");
    text.push_str("| Mode | `key` | `delete` | Tombstones can delete rows |\n|---|---|---|---|\n");
    for mode in Mode::ALL {
        let rules = capability::rules(*mode);
        let cells = [
            requirement(rules.key),
            requirement(rules.delete),
            yes_or_no(rules.tombstone != OptionRule::Not),
        ];
        let _ = writeln!(text, "| `{}` | {} |", mode.name(), cells.join(" | "));
    }
    text.push_str(OTHER_MODES);
}

fn options(text: &mut String) {
    text.push_str("\n## Options and features\n");
    let rows =
        OptionalFeature::ALL.iter().map(|choice| (choice.name().to_owned(), capability::option(*choice)));
    comparison(text, "Feature", &rows.collect::<Vec<_>>());
}

/// Formats a type name as code, unless it is a description such as "an enum".
fn type_name(name: &str) -> String {
    if name.starts_with("an ") || name.starts_with("a ") || name == "no type" {
        name.to_owned()
    } else {
        format!("`{name}`")
    }
}

/// Returns what a database cannot do with the types of a class, if anything.
fn restriction(class: Class, target: Target) -> Option<String> {
    let written = capability::written(class).on(target);
    let as_key = capability::as_key(class).on(target);
    if !written.holds() {
        note(written).map(|why| format!("Not supported. {why}"))
    } else if as_key.holds() {
        note(as_key)
    } else {
        Some("Not supported in a key.".to_owned())
    }
}

fn column_types(text: &mut String) {
    text.push_str(COLUMN_TYPES);
    for target in Target::ALL {
        for class in Class::ALL {
            let types: Vec<String> = class.types(*target).iter().map(|name| type_name(name)).collect();
            if let Some(restriction) = restriction(*class, *target).filter(|_| !types.is_empty()) {
                let types = capitalized(&types.join(", "));
                let _ = writeln!(text, "| {} | {types} | {restriction} |", target.name());
            }
        }
    }
}

/// Compares a page with its generated text, after writing it if `ONCESINK_WRITE_MANUAL` is set.
pub(crate) fn assert_current(page: &str, text: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(page);
    if std::env::var_os("ONCESINK_WRITE_MANUAL").is_some() {
        std::fs::write(&path, text).expect("writing the page");
    }
    let stored = std::fs::read_to_string(&path).unwrap_or_default();
    let difference = text.lines().zip(stored.lines()).find(|(generated, stored)| generated != stored);
    assert!(
        text == stored,
        "{page} is out of date, first at {difference:?}. To update it, run: \
         ONCESINK_WRITE_MANUAL=1 scripts/test ::manual::"
    );
}

#[test]
fn manual_matches_the_capability_table() {
    let mut text = CAPABILITIES.to_owned();
    for part in [modes, options, column_types] {
        part(&mut text);
    }
    assert_current("docs/reference/capabilities.md", &text);
}
