//! Reads a flattened event of Debezium, which is the row itself, with further fields that begin with `__`.
//!
//! Invariant: a record is only skipped if it has exactly the form of a record that Debezium writes about
//! something other than a row.

use oncesink_engine::Reason;

use super::whole::parse_op;
use super::{Change, Notation, Op};
use crate::decode::debezium::{DELETED, invalid_delete_mark};
use crate::decode::document::{Document, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::key::RecordKey;
use crate::decode::object::Object;

/// The events of a source that sets `__deleted`.
static MARKED: Notation = Notation {
    row_field: None,
    old_row_field: None,
    has_arrays: false,
    marks_deletes: true,
    has_blank_deletes: true,
    has_columns_in_key: true,
    is_from_table: true,
};
static UNMARKED: Notation = Notation { marks_deletes: false, ..MARKED };

/// Returns whether a top-level field belongs to the row, and does not describe the event.
pub(super) fn is_column(field: &str) -> bool {
    !field.starts_with("__")
}

/// Returns the change of a value that is taken for a row, whatever its fields say.
pub(super) fn plain_row<'b>() -> Change<'b> {
    Change { op: Op::Unknown, row: Some(RowLocation::TopLevel), notation: &UNMARKED }
}

pub(super) fn read<'b>(value: &Document<'b>, key: Option<&RecordKey<'b>>) -> Result<Change<'b>, RecordError> {
    let object = value.object()?;
    if object.has("iodebeziumop") && object.has("specversion") {
        let message = "a change event from Debezium's CloudEvents converter, which is not supported; configure \
             another converter on the source connector. If deletes do not matter, remove format and set \
             rows = \"value.data.after\", with which deleted rows stay in the table";
        return Err(RecordError::new(Reason::Rejected, message));
    }

    let field = |name| Ok::<_, RecordError>(value.field(name)?.map(|node| node.raw));
    let (mark, op) = (field(DELETED)?, field("__op")?);
    let stated_op = || op.map_or(Ok(Op::Unknown), parse_op);

    let (op, notation) = match mark {
        Some("true" | "\"true\"") => (Op::Delete, &MARKED),
        Some("false" | "\"false\"") => (stated_op()?, &MARKED),
        None if op.is_none() && is_about_no_row(object, key) => (Op::Other, &UNMARKED),
        None | Some("null") => (stated_op()?, &UNMARKED),
        Some(_) => return Err(invalid_delete_mark()),
    };
    let has_row = !matches!(op, Op::Truncate | Op::Other);
    Ok(Change { op, row: has_row.then_some(RowLocation::TopLevel), notation })
}

/// Returns whether a value is a transaction boundary, a schema change or a heartbeat.
fn is_about_no_row(object: &Object<'_>, key: Option<&RecordKey<'_>>) -> bool {
    let has = |names: &[&str]| names.iter().all(|name| object.has(name));
    has(&["status", "id", "event_count", "data_collections"])
        || has(&["ddl", "databaseName", "tableChanges"])
        || (object.values.len() == 1 && has(&["ts_ms"]) && key.is_some_and(|key| key.has_field("serverName")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decode::arena::RecordArena;
    use crate::decode::document::{DocumentDecoder, JsonNode};

    #[test]
    fn a_cloud_event_is_not_taken_for_a_flattened_row() {
        let raw = r#"{"id":"1","specversion":"1.0","iodebeziumop":"d","data":{"before":{"id":1}}}"#;
        let arena = RecordArena::default();
        let value = DocumentDecoder::new(true, &arena).document(JsonNode { raw, schema: None });
        assert!(read(&value, None).unwrap_err().message.contains("CloudEvents converter"));
    }
}
