//! A copy against its source: keys and values as text, and where both are of one kind also EXCEPT, both ways.
//!
//! Texts are compared there too, since they name the column, and since EXCEPT takes `a` for `A` where a collation does.

use std::collections::BTreeMap;

use crate::place::Place;
use crate::source::Source;
use crate::tables::{self, Table};

/// How many rows are equal, or all differences.
pub(crate) async fn tables(source: &Source<'_>, copy: &Place) -> Result<usize, String> {
    let (mut rows, mut told) = (0, String::new());
    for table in tables::of(source.stream, true).iter().filter(|table| table.fits(copy.kind)) {
        let (wanted, found) = (texts(table, &source.place).await, texts(table, copy).await);
        assert!(!wanted.is_empty(), "{} is empty at the source, and proves nothing", table.name);
        rows += wanted.len();
        let mut lines = differences(table, &wanted, &found);
        if copy.kind == source.place.kind {
            lines.extend(except(table, &source.place, copy).await);
            lines.extend(except(table, copy, &source.place).await);
        }
        told.extend(lines.iter().map(|line| format!("\n  {}: {line}", table.name)));
    }
    if told.is_empty() { Ok(rows) } else { Err(told) }
}

/// Values by key and version.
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

/// A line for each kind of difference, with its count and the first row that has it.
fn differences(table: &Table, wanted: &Texts, found: &Texts) -> Vec<String> {
    let mut kinds = BTreeMap::new();
    let mut note = |kind, example: String| kinds.entry(kind).or_insert((0, example)).0 += 1;
    let shown =
        |value: &Option<String>| value.as_ref().map_or("NULL".to_owned(), |text| format!("'{text:.80}'"));
    for (key, row) in wanted {
        let Some(other) = found.get(key) else {
            note("missing", key.clone());
            continue;
        };
        for (column, (wanted, found)) in table.columns.iter().zip(row.iter().zip(other)) {
            if wanted != found {
                note(column.name, format!("{key}: {} became {}", shown(wanted), shown(found)));
            }
        }
    }
    for key in found.keys().filter(|key| !wanted.contains_key(*key)) {
        note("not at the source", key.clone());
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
