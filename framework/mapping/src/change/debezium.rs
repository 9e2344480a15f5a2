//! Reads a record of a Debezium topic, which has a [whole](super::whole) or a [flattened](super::flattened)
//! event in any format.

use super::{Change, flattened, whole};
use crate::decode::debezium::DELETED;
use crate::decode::document::Document;
use crate::decode::error::RecordError;
use crate::decode::key::RecordKey;

/// The top-level fields that tell a delete from other events.
pub(crate) const OPERATION_FIELDS: [&str; 3] = ["op", "__op", DELETED];

/// Reads an event without regard to the table that it is written to.
pub(crate) fn read<'b>(value: &Document<'b>, key: Option<&RecordKey<'b>>) -> Result<Change<'b>, RecordError> {
    read_for_table(value, key, &|_| false)
}

/// `is_column` returns whether the target table has a column for a field.
pub(crate) fn read_for_table<'b>(
    value: &Document<'b>,
    key: Option<&RecordKey<'b>>,
    is_column: &dyn Fn(&str) -> bool,
) -> Result<Change<'b>, RecordError> {
    let object = value.object()?;
    if whole::has_fields_of_event(object) && !whole::is_audit_row(object, is_column) {
        whole::read(value)
    } else {
        flattened::read(value, key)
    }
}

/// Returns whether [`read_for_table`] can have another result than `change`, which is that of [`read`].
pub(crate) fn depends_on_table(change: &Change<'_>, value: &Document<'_>) -> bool {
    !change.is_flattened() && value.object().is_ok_and(|object| whole::is_audit_row(object, &|_| true))
}

/// Takes a value for a row whose every field is a column, unless it is certainly a whole event.
pub(crate) fn read_as_row<'b>(value: &Document<'b>) -> Result<Option<Change<'b>>, RecordError> {
    Ok((!whole::is_certain(value.object()?)).then(flattened::plain_row))
}

/// Returns whether a top-level field can be in the row of a flattened event.
pub(crate) fn may_be_column(field: &str) -> bool {
    flattened::is_column(field)
}

/// Returns whether a top-level field describes the change in either notation, so that even a truncate has it.
pub(crate) fn is_metadata(field: &str) -> bool {
    !flattened::is_column(field) || whole::METADATA.contains(&field)
}
