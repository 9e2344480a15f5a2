//! The options `flattened` and `delete_events`, which change what `format = "debezium"` makes of a record.

use serde::Deserialize;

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
