//! Generates the capabilities page from the table in the code, and the list of database differences from the
//! shared test cases. To update both pages, run:
//! `ONCESINK_WRITE_MANUAL=1 cargo test -p oncesink-cli --test suite -- capabilities::manual`

use std::fmt::Write as _;
use std::path::Path;

use oncesink::plan::Mode;
use oncesink::plan::capability::{self, CapabilityRow, Class, OptionRule, OptionalFeature, Support, Target};

use crate::mapping::behaviour;

const CAPABILITIES: &str = r#"# Capabilities by database

Use this page to check whether a mode, an option or a column type works on your database. For
example, the tables below show that this configuration works on Postgres but not on MySQL, which
does not support `pooler`:

```toml
[sinks.orders]
topics = ["orders"]
target = { kind = "postgres", url = "postgres://app@pgbouncer/shop", pooler = true }
table = { mode = "upsert", delete = "tombstone" }
```

oncesink refuses to start with an unsupported mode or option. All
[record formats](../guides/formats.md) and the `flatten` option work on every database. See
[Compatibility](compatibility.md) for the supported server versions.

<!-- This page is generated: ONCESINK_WRITE_MANUAL=1 scripts/test capabilities::manual -->
"#;

const OTHER_MODES: &str = "
In the modes `upsert` and `update`, you can omit `delete` if the mapping sets the option
[`newer`](../guides/upserts-and-deletes.md#ignoring-out-of-order-records) or
[`add`](../guides/sums-and-custom-sql.md#keeping-running-totals). The modes
[`replace` and `skip`](../guides/filtering-and-routing.md) work on every database.
";

const COLUMN_TYPES: &str = "
## Column types

A target table can have columns of an unsupported type, as long as no record has a value for them.
In the lists below, \"As key\" shows whether a column of that type can be named in the `key` option.
If a mapping has key columns, the target table needs a unique index on exactly those columns, except
in `replace` mode.

The pages for [Postgres](../../connectors/postgres/README.md),
[MySQL and MariaDB](../../connectors/mysql/README.md) and
[SQLite](../../connectors/sqlite/README.md) describe which values each type accepts.
";

const DIFFERENCES: &str = "# Database differences in the tests

The cases in `tests/suite/mapping/behaviour` write the same records to every database and expect
the same result. This page lists the exceptions, so that you can tell an intended difference from a
bug. To run the cases:

```console
$ scripts/test behaviour::
```

<!-- This page is generated: ONCESINK_WRITE_MANUAL=1 scripts/test capabilities::manual -->

| Case | Database | Why the result differs or the case is not run |
|---|---|---|
";

/// Formats a list item and wraps it at 100 columns. Text in backticks is not broken.
fn item(text: &str) -> String {
    let mut words: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match words.last_mut() {
            Some(last) if last.matches('`').count() % 2 == 1 => *last = format!("{last} {word}"),
            _ => words.push(word.to_owned()),
        }
    }
    let (mut wrapped, mut line) = (String::new(), "-".to_owned());
    for word in words {
        if line.chars().count() + 1 + word.chars().count() > 100 {
            let _ = writeln!(wrapped, "{line}");
            line = " ".to_owned();
        }
        let _ = write!(line, " {word}");
    }
    format!("{wrapped}{line}\n")
}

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

/// Appends a table with one column per database, followed by the notes for each database.
fn comparison(text: &mut String, heading: &str, rows: &[(String, CapabilityRow)]) {
    let names: Vec<&str> = Target::ALL.iter().map(|target| target.name()).collect();
    let _ = writeln!(text, "\n| {heading} | {} |\n|---|{}", names.join(" | "), "---|".repeat(names.len()));
    for (name, row) in rows {
        let cells: Vec<&str> = Target::ALL.iter().map(|target| yes_or_no(row.on(*target).holds())).collect();
        let _ = writeln!(text, "| {} | {} |", capitalized(name), cells.join(" | "));
    }
    for target in Target::ALL {
        let _ = writeln!(text, "\nNotes for {}:\n", target.name().replace(", ", " and "));
        for (name, row) in rows {
            if let Some(note) = note(row.on(*target)) {
                text.push_str(&item(&format!("**{}**: {note}", capitalized(name))));
            }
        }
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

fn column_type(text: &mut String, class: Class, target: Target) {
    let (written, as_key) = (capability::written(class).on(target), capability::as_key(class).on(target));
    let types: Vec<String> = class.types(target).iter().map(|name| type_name(name)).collect();
    // Other databases have nothing that corresponds to SQLite's misleading type names.
    if class == Class::Misread && types.is_empty() {
        return;
    }
    let types = if types.is_empty() { "None".to_owned() } else { capitalized(&types.join(", ")) };
    let key_note = note(as_key).filter(|_| written.holds());
    let notes: Vec<String> = note(written).into_iter().chain(key_note).collect();
    let supported = [written, as_key].map(|holds| yes_or_no(holds.holds())).join(" | ");
    let _ = writeln!(text, "| {} | {types} | {supported} | {} |", capitalized(class.name()), notes.join(" "));
}

fn column_types(text: &mut String) {
    text.push_str(COLUMN_TYPES);
    for target in Target::ALL {
        let _ = writeln!(text, "\n### {}\n", target.name().replace(", ", " and "));
        text.push_str("| Data | Column types | Supported | As key | Notes |\n|---|---|---|---|---|\n");
        for class in Class::ALL {
            column_type(text, *class, *target);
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
fn the_manual_is_what_the_table_says() {
    let mut text = CAPABILITIES.to_owned();
    for part in [modes, options, column_types] {
        part(&mut text);
    }
    assert_current("docs/reference/capabilities.md", &text);
}

#[test]
fn the_list_of_database_differences_is_current() {
    let mut text = DIFFERENCES.to_owned();
    for (name, target, why) in behaviour::differences() {
        let _ = writeln!(text, "| `{name}` | {} | {}. |", target.name(), capitalized(why));
    }
    assert_current("docs/contributing/database-differences.md", &text);
}
