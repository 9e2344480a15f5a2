//! Checks that the tables and dead letters contain exactly what a case expects.

use oncesink_test_support::database::{Printed, Session};
use serde::Deserialize;
use serde_json::Value;

use super::case::from_hex;
use super::names::Named;

/// Type names as Postgres and MariaDB print them, and their usual spellings.
const SPELLINGS: [(&str, &str); 8] = [
    ("character varying", "varchar"),
    (" without time zone", ""),
    (" with time zone", "tz"),
    ("int(6)", "int"),
    ("int(10)", "int"),
    ("int(11)", "int"),
    ("int(20)", "int"),
    ("year(4)", "year"),
];

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Bad {
    topic: Option<String>,
    #[serde(default)]
    partition: i32,
    offset: i64,
    reason: String,
    column: Option<String>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Cell {
    Json(Value),
    Hex(String),
    /// Matches any value. It stands for a part of a dead letter that the case leaves unspecified.
    #[serde(skip)]
    Any,
    #[serde(untagged)]
    Text(Option<String>),
}

impl Cell {
    fn is(&self, found: Option<&[u8]>, suffix: &str) -> bool {
        match (self, found) {
            (Self::Any, _) | (Self::Text(None), None) => true,
            (Self::Json(value), Some(found)) => {
                serde_json::from_slice::<Value>(found).is_ok_and(|found| found == *value)
            }
            (Self::Hex(digits), Some(found)) => from_hex(digits) == found,
            // A column may hold the name of a topic.
            (Self::Text(Some(text)), Some(found)) => {
                text.as_bytes() == found.strip_suffix(suffix.as_bytes()).unwrap_or(found)
            }
            _ => false,
        }
    }

    fn shown(&self) -> String {
        match self {
            Self::Json(value) => value.to_string(),
            Self::Hex(digits) => shown(Some(&from_hex(digits))),
            Self::Any => "*".to_owned(),
            Self::Text(text) => shown(text.as_deref().map(str::as_bytes)),
        }
    }
}

fn shown(value: Option<&[u8]>) -> String {
    value.map_or("null".to_owned(), |bytes| format!("\"{}\"", bytes.escape_ascii()))
}

/// Returns a line for each difference between the database and the case's expectations.
pub(super) async fn differences(named: &Named<'_>, session: &mut Session) -> Vec<String> {
    let Named { case, database, suffix, .. } = named;
    let mut lines = Vec::new();
    for (name, table) in &case.rows {
        let found =
            session.printed(&named.sql(&format!("SELECT {} FROM {name}", table.columns.join(", ")))).await;
        lines.extend(compare(name, table.rows.on(database), found, suffix));
    }
    for (name, types) in &case.types {
        lines.extend(other_types(named, session, name, types.on(database)).await);
    }
    let bad: Vec<Bad> = case.bad.as_ref().map(|bad| bad.on(database)).unwrap_or_default();
    let expected = bad.into_iter().map(|Bad { topic, partition, offset, reason, column }| {
        let attempts = Some("1".to_owned());
        let named =
            [topic, Some(partition.to_string()), Some(offset.to_string()), Some(reason), column, attempts];
        named.map(|text| if text.is_some() { Cell::Text(text) } else { Cell::Any }).into()
    });
    let letters = format!(
        "SELECT topic, partition_id, record_offset, reason, target_column, attempts FROM oncesink_dead_letters WHERE topic LIKE '%{suffix}'"
    );
    lines.extend(compare("dead letters", expected.collect(), session.printed(&letters).await, suffix));
    lines
}

/// Compares the types of all columns, in their order.
async fn other_types(
    named: &Named<'_>,
    session: &mut Session,
    table: &str,
    mut expected: Vec<String>,
) -> Option<String> {
    let name = named.sql(table);
    let sql = match named.database {
        "postgres" => format!(
            "SELECT format_type(atttypid, atttypmod) FROM pg_attribute WHERE attrelid = '{name}'::regclass AND attnum > 0 ORDER BY attnum"
        ),
        "mysql" => format!(
            "SELECT column_type, version() FROM information_schema.columns WHERE table_schema = database() AND table_name = '{name}' ORDER BY ordinal_position"
        ),
        _ => format!("SELECT type FROM pragma_table_info('{name}') ORDER BY cid"),
    };
    let rows = session.printed(&sql).await;
    let text =
        |value: &Option<Vec<u8>>| String::from_utf8_lossy(value.as_deref().unwrap_or_default()).into_owned();
    if rows.iter().flatten().any(|value| text(value).contains("MariaDB")) {
        expected.iter_mut().filter(|name| *name == "json").for_each(|name| *name = "longtext".into());
    }
    let short =
        |row: &Printed| SPELLINGS.iter().fold(text(&row[0]), |name, (long, short)| name.replace(long, short));
    let found: Vec<String> = rows.iter().map(short).collect();
    (found != expected).then(|| format!("{table}: types {found:?}, not {expected:?}"))
}

fn compare(name: &str, expected: Vec<Vec<Cell>>, mut found: Vec<Printed>, suffix: &str) -> Vec<String> {
    let line = |what, cells: Vec<String>| format!("{name}: {what} [{}]", cells.join(", "));
    let mut lines = Vec::new();
    for row in expected {
        let same = |other: &Printed| {
            row.len() == other.len()
                && row.iter().zip(other).all(|(cell, found)| cell.is(found.as_deref(), suffix))
        };
        match found.iter().position(same) {
            Some(at) => drop(found.remove(at)),
            None => lines.push(line("missing   ", row.iter().map(Cell::shown).collect())),
        }
    }
    let others = found.iter().map(|row| row.iter().map(|value| shown(value.as_deref())).collect());
    lines.extend(others.map(|cells| line("unexpected", cells)));
    lines
}
