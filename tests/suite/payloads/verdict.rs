//! Tables and dead letters against what a case says of them: nothing is missing, and nothing else is there.

use oncesink_test_support::database::{Printed, Session};
use serde::Deserialize;
use serde_json::Value;

use super::case::from_hex;
use super::names::Named;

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
    /// Of a dead letter, what the case does not name.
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

/// A line for each.
pub(super) async fn differences(named: &Named<'_>, session: &mut Session) -> Vec<String> {
    let Named { case, database, suffix, .. } = named;
    let mut lines = Vec::new();
    for (name, table) in &case.rows {
        let found =
            session.printed(&named.sql(&format!("SELECT {} FROM {name}", table.columns.join(", ")))).await;
        lines.extend(compare(name, table.rows.on(database), found, suffix));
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
