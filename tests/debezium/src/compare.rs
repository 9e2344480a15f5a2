//! Compares a copy with its source. Keys and values are compared as text. If both are on the same server,
//! they are also compared with EXCEPT in both directions.
//!
//! The text comparison is needed even then. It names the column that differs, and EXCEPT ignores case if the
//! collation does.

use std::collections::BTreeMap;

use crate::place::Place;
use crate::source::Source;
use crate::tables::{self, Table};

/// Returns the number of rows if all are equal, and otherwise a description of all differences.
pub(crate) async fn tables(source: &Source<'_>, copy: &Place) -> Result<usize, String> {
    let mut rows = 0;
    let mut report = String::new();
    for table in tables::of(source.stream, true).iter().filter(|table| table.fits(copy.kind)) {
        let expected = texts(table, &source.place).await;
        let actual = texts(table, copy).await;
        assert!(
            !expected.is_empty(),
            "{} is empty at the source, so comparing it proves nothing",
            table.name
        );
        rows += expected.len();

        let mut lines = differences(table, &expected, &actual);
        if copy.kind == source.place.kind {
            lines.extend(except(table, &source.place, copy).await);
            lines.extend(except(table, copy, &source.place).await);
        }
        report.extend(lines.iter().map(|line| format!("\n  {}: {line}", table.name)));
    }
    if report.is_empty() { Ok(rows) } else { Err(report) }
}

/// The normalized values of each row, by its key and version.
type Texts = BTreeMap<String, Vec<Option<String>>>;

async fn texts(table: &Table, place: &Place) -> Texts {
    let columns: Vec<String> = table.columns.iter().map(|column| column.printable(place.kind)).collect();
    let key = format!("concat_ws(' ', {}, 'version', version)", table.key_columns());
    let rows = place
        .session()
        .await
        .printed(&format!("SELECT {key}, {} FROM {}", columns.join(", "), table.name))
        .await;

    let rows = rows.iter().map(|row| {
        let values =
            table.columns.iter().zip(&row[1..]).map(|(column, value)| Some(column.text(value.as_ref()?)));
        (String::from_utf8_lossy(row[0].as_ref().expect("a key")).into_owned(), values.collect())
    });
    rows.collect()
}

/// Returns a line for each kind of difference, with its count and the first row that has it.
fn differences(table: &Table, expected: &Texts, actual: &Texts) -> Vec<String> {
    let mut kinds = BTreeMap::new();
    let mut add_difference = |kind, example: String| kinds.entry(kind).or_insert((0, example)).0 += 1;
    let quote =
        |value: &Option<String>| value.as_ref().map_or("NULL".to_owned(), |text| format!("'{text:.80}'"));

    for (key, row) in expected {
        let Some(other) = actual.get(key) else {
            add_difference("missing", key.clone());
            continue;
        };
        for (column, (expected, actual)) in table.columns.iter().zip(row.iter().zip(other)) {
            if expected != actual {
                add_difference(column.name, format!("{key}: {} became {}", quote(expected), quote(actual)));
            }
        }
    }
    for key in actual.keys().filter(|key| !expected.contains_key(*key)) {
        add_difference("not at the source", key.clone());
    }

    kinds.iter().map(|(kind, (rows, example))| format!("{kind}: {rows} rows, such as {example}")).collect()
}

async fn except(table: &Table, one: &Place, other: &Place) -> Option<String> {
    let columns: Vec<String> = table.columns.iter().map(|column| column.comparable(one.kind)).collect();
    let select = |place: &Place| {
        format!(
            "SELECT {}, version, {} FROM {}.{}",
            table.key_columns(),
            columns.join(", "),
            place.name,
            table.name
        )
    };
    let rows = one.session().await.printed(&format!("{} EXCEPT {}", select(one), select(other))).await;
    (!rows.is_empty()).then(|| format!("{} EXCEPT {}: {} rows", one.name, other.name, rows.len()))
}
