//! Reads an event of Maxwell or Canal, which send MySQL's binary log as plain JSON.
//!
//! The field `data` has the row, and `old` has the former values of the columns that an update has changed.
//! Canal sends an array in both. An application's own event with these fields is read in the same way, but
//! does not count as the change of a table.

use super::{Change, Notation, OldRow, Op};
use crate::decode::document::{Document, JsonNode, RowLocation};

/// The top-level field with the rows.
pub(crate) const ROWS: &str = "data";
/// The top-level field with the changed columns.
pub(crate) const OLD_ROWS: &str = "old";

static BINLOG: Notation = Notation {
    row_field: Some(ROWS),
    old_row_field: Some((OLD_ROWS, OldRow::Changed)),
    has_arrays: true,
    marks_deletes: true,
    has_blank_deletes: false,
    has_columns_in_key: false,
    is_from_table: true,
};
static OWN_EVENT: Notation = Notation { is_from_table: false, ..BINLOG };

/// A program that sends the binary log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BinlogTool {
    Maxwell,
    Canal,
}

impl BinlogTool {
    /// Recognizes the program by the fields around the rows.
    pub(crate) fn of(value: &Document<'_>) -> Option<Self> {
        let object = value.object().ok()?;
        Self::with_fields(|name| object.has(name))
    }

    /// `has` returns whether the value has a top-level field.
    pub(super) fn with_fields(has: impl Fn(&str) -> bool) -> Option<Self> {
        if !["database", "table", "type"].into_iter().all(&has) {
            return None;
        }
        if has("isDdl") { Some(Self::Canal) } else { (has("ts") && has(ROWS)).then_some(Self::Maxwell) }
    }
}

/// Returns `None` if the value is not a valid object.
pub(crate) fn read<'b>(value: &Document<'b>) -> Option<Change<'b>> {
    let object = value.object().ok()?;
    let op = match object.get("type").and_then(|kind| kind.value.as_text()) {
        Some("insert" | "INSERT") => Op::Create,
        Some("bootstrap-insert") => Op::Read,
        Some("update" | "UPDATE") => Op::Update,
        Some("delete" | "DELETE") => Op::Delete,
        Some("TRUNCATE") if object.has("database") && object.has("table") => Op::Truncate,
        _ => Op::Unknown,
    };

    let row = object.get(ROWS).filter(|rows| !rows.value.is_null()).map(RowLocation::Nested);
    let notation = if op != Op::Unknown && BinlogTool::of(value).is_some() { &BINLOG } else { &OWN_EVENT };
    Some(Change { op, row, notation })
}

/// One of the rows of an event that has an array of them.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SingleRow<'b> {
    pub(crate) position: usize,
    pub(crate) row: JsonNode<'b>,
    /// Its changed columns, unless `old` lacks one entry for each row.
    pub(crate) old: Option<&'b str>,
}

impl<'b> SingleRow<'b> {
    /// Returns all rows of an event, or none if it has no array of them.
    pub(crate) fn all(change: &Change<'b>, value: &Document<'b>) -> Vec<Self> {
        let Some(rows) = change.array_of_rows().and_then(|rows| rows.elements().ok()) else {
            return Vec::new();
        };
        let old = change.old_row(value).and_then(|(old, _)| old.elements().ok());
        let old = old.filter(|old| old.len() == rows.len());

        let single = |(position, row)| Self { position, row, old: old.as_ref().map(|old| old[position].raw) };
        rows.into_iter().enumerate().map(single).collect()
    }

    /// If a path in the value leads into the first row, which stands for each, returns the rest of that path.
    pub(crate) fn path_in_row(path: &[String]) -> Option<&[String]> {
        match path {
            [field, position, rest @ ..] if field == ROWS && position == "0" => Some(rest),
            _ => None,
        }
    }
}

/// Returns whether a top-level field names the source table.
pub(crate) fn names_table(field: &str) -> bool {
    matches!(field, "database" | "table")
}

/// Returns the columns of the source's primary key, as far as the event or Maxwell's record key names them.
pub(crate) fn source_key(value: &Document<'_>, record_key: Option<&[u8]>) -> Vec<String> {
    let listed = |field| serde_json::from_str::<Vec<String>>(value.field(field).ok()??.raw).ok();
    let in_record_key = || {
        let key: serde_json::Map<String, serde_json::Value> = serde_json::from_slice(record_key?).ok()?;
        Some(key.keys().filter_map(|name| Some(name.strip_prefix("pk.")?.to_owned())).collect())
    };
    listed("pkNames").or_else(|| listed("primary_key_columns")).or_else(in_record_key).unwrap_or_default()
}
