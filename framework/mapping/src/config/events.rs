//! The options `flattened` and `delete_events`, which change what `format = "debezium"` makes of a record.

use serde::Deserialize;

use crate::decode::debezium::{ChangeEvent, has_event_objects};
use crate::decode::document::{Document, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::key::RecordKey;

/// How a record that is not a full change event is read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum FlattenedRecordOption {
    /// `__deleted` and `__op` say what happened to the row.
    Event,
    /// Every field is a column.
    Row,
}

/// What a delete event does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum DeleteEventAction {
    /// It does what `delete` says.
    Apply,
    /// It does what `delete` says, but tombstones are skipped.
    ApplyOnly,
    Skip,
    /// The deleted row is written like any other.
    Write,
}

/// The two options of a table mapping.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ChangeEventOptions {
    pub(super) flattened: Option<FlattenedRecordOption>,
    pub(super) deletes: Option<DeleteEventAction>,
}

impl ChangeEventOptions {
    /// Returns the event that a record counts as.
    pub(crate) fn read<'b>(
        self,
        value: &Document<'b>,
        key: Option<&RecordKey<'b>>,
        is_column: &dyn Fn(&str) -> bool,
    ) -> Result<ChangeEvent<'b>, RecordError> {
        if self.keeps_flat_rows() && !is_full_event(value)? {
            return Ok(ChangeEvent::Bare(RowLocation::TopLevel));
        }
        Ok(match (ChangeEvent::read_for_table(value, key, is_column)?, self.deletes) {
            (ChangeEvent::Delete(Some(row)), Some(DeleteEventAction::Write)) => ChangeEvent::Row(row),
            (ChangeEvent::Delete(_), Some(DeleteEventAction::Skip)) => ChangeEvent::Other,
            (event, _) => event,
        })
    }

    /// Returns whether a record that is written as a row stands for a deleted one.
    pub(crate) fn writes_deleted_row(self, value: &Document<'_>) -> bool {
        (self.keeps_flat_rows() || self.writes_deletes())
            && matches!(ChangeEvent::read(value, None), Ok(ChangeEvent::Delete(_)))
    }

    pub(crate) fn keeps_flat_rows(self) -> bool {
        self.flattened == Some(FlattenedRecordOption::Row)
    }

    pub(crate) fn writes_deletes(self) -> bool {
        self.deletes == Some(DeleteEventAction::Write)
    }

    pub(crate) fn skips_deletes(self) -> bool {
        self.deletes == Some(DeleteEventAction::Skip)
    }

    pub(crate) fn skips_tombstones(self) -> bool {
        self.deletes == Some(DeleteEventAction::ApplyOnly)
    }
}

/// Returns whether a value is a full change event. A row can have columns named `op`, `before` and `after`,
/// but only an event has objects in them.
fn is_full_event(value: &Document<'_>) -> Result<bool, RecordError> {
    let object = value.object()?;
    Ok(object.has("op") && has_event_objects(object))
}
