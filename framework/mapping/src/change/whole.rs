//! Reads a whole event of Debezium, which has its rows in the fields `before` and `after`.

use oncesink_engine::Reason;

use super::{Change, Notation, OldRow, Op};
use crate::decode::debezium::DELETED;
use crate::decode::document::{Document, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::object::Object;

static WHOLE: Notation = Notation {
    row_field: Some("after"),
    old_row_field: Some(("before", OldRow::Logged)),
    has_arrays: false,
    marks_deletes: true,
    has_blank_deletes: false,
    has_columns_in_key: true,
    is_from_table: true,
};

/// The fields that describe the change, and not the row.
pub(super) const METADATA: [&str; 6] = ["op", "source", "transaction", "ts_ms", "ts_us", "ts_ns"];

/// Returns whether a value has the fields of a whole event. A flattened row may have a column called `op`.
pub(super) fn has_fields_of_event(object: &Object<'_>) -> bool {
    let has_rows = object.has("before") && object.has("after");
    match object.has("op") {
        true => has_rows || has_objects(object),
        false => has_rows && object.get("source").is_some_and(|source| source.value.is_object()),
    }
}

/// Returns whether a value is certainly a whole event. A row can have columns named `op`, `before` and
/// `after`, but only an event has objects in them.
pub(super) fn is_certain(object: &Object<'_>) -> bool {
    object.has("op") && has_objects(object)
}

fn has_objects(object: &Object<'_>) -> bool {
    ["source", "after", "before"]
        .into_iter()
        .filter_map(|name| object.get(name))
        .any(|field| field.value.is_object())
}

/// Returns whether a value with the fields of a whole event is really a flattened row of a table that has
/// columns such as `op`, `before` and `after`.
pub(super) fn is_audit_row(object: &Object<'_>, is_column: &dyn Fn(&str) -> bool) -> bool {
    let is_of_row = |name: &str| match name {
        "before" | "after" => false,
        DELETED | "__op" => true,
        _ => !METADATA.contains(&name) && is_column("op") && is_column(name),
    };
    let names_connector = || object.get("source").and_then(|source| source.below(&["connector"])).is_some();
    object.names().iter().any(|name| is_of_row(name)) && !names_connector()
}

pub(super) fn read<'b>(value: &Document<'b>) -> Result<Change<'b>, RecordError> {
    let op = parse_op(value.field("op")?.map_or("", |op| op.raw))?;
    let object = value.object()?;
    let row_in = |field| object.get(field).filter(|row| !row.value.is_null());

    let row = match op {
        Op::Truncate | Op::Other => None,
        Op::Delete => row_in("before"),
        _ => match row_in("after") {
            Some(after) if after.value.is_object() => Some(after),
            Some(after) if after.value.is_string() => {
                return Err(malformed(
                    "whose after field is a string, as with MongoDB; flatten the events in the source \
                     connector (ExtractNewDocumentState)",
                ));
            }
            _ => return Err(malformed("without a row in its after field")),
        },
    };
    Ok(Change { op, row: row.map(RowLocation::Nested), notation: &WHOLE })
}

/// Parses the JSON of the field `op`, which a flattened event repeats in `__op`.
pub(super) fn parse_op(raw: &str) -> Result<Op, RecordError> {
    let letter = raw.strip_prefix('"').and_then(|raw| raw.strip_suffix('"'));
    letter.and_then(Op::from_letter).ok_or_else(|| malformed("whose op is not c, r, u, d, t or m"))
}

#[cold]
fn malformed(what: &str) -> RecordError {
    RecordError::new(Reason::InvalidJson, format!("a change event {what}"))
}
