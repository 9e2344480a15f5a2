//! Reads an event of Maxwell or Canal, which send MySQL's binary log as plain JSON.
//!
//! The field `data` has the row, and `old` has the former values of the columns that an update has changed. Canal
//! sends an array in both. An application's own event with these fields is read in the same way, but does not
//! count as the change of a table.

use super::{Change, Notation, OldRow, Op};
use crate::decode::document::{Document, RowLocation};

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
    let notation = if BinlogTool::of(value).is_some() { &BINLOG } else { &OWN_EVENT };
    Some(Change { op, row, notation })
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
