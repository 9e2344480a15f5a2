//! Determines the version of a row, for a mapping with the option `newer`.
//!
//! The *version* is the value of the column that `newer` names. A change with a lower version than the stored
//! row is ignored.

use oncesink_engine::Reason;

use super::RowBuilder;
use crate::map::merge::RowVersion;
use crate::map::source::ColumnSource;
use crate::route::snapshot::SnapshotVersion;
use crate::route::step::{RecordResult, RowAction, RowStep};

impl<'b> RowBuilder<'b> {
    /// Checks a row whose version is in `column`, and sets `version` and `clears_version`.
    #[inline]
    pub(super) fn check_and_set_version(&mut self, step: &RowStep<'_, 'b>, column: usize) -> RecordResult {
        let Some(snapshot) = step.snapshot_version(column, self.cells[column]) else {
            // This is an ordinary change, which has its own version.
            step.doubt_hidden_snapshot(column);
            self.clears_version = false;
            self.check(step)?;
            return self.read_version(step, column);
        };

        // A snapshot event has no usable version, so it is always written. Its version cell is replaced
        // first, because the check must see the cell that will be written.
        self.version = None;
        self.clears_version = snapshot == SnapshotVersion::Clear;
        self.cells[column] = match snapshot {
            SnapshotVersion::Clear => Some(step.mapping.cleared_version(column)),
            SnapshotVersion::Keep => None,
        };
        self.check(step)
    }

    /// Reads the version from its cell. A written row must have one. A delete without one applies to any row.
    fn read_version(&mut self, step: &RowStep<'_, 'b>, column: usize) -> RecordResult {
        let mapping = step.mapping;
        let record = step.input.record;

        let cell = self.cells[column].filter(|cell| !cell.is_null());
        let version = cell.map(|cell| RowVersion::from_value(cell, &mapping.converters[column], self.arena));
        self.version = version.transpose().map_err(|fault| mapping.value_error(record, column, &fault))?;

        if step.action == RowAction::Write {
            if self.version.is_none() {
                let reason = "determines which record is newer, but this record has no value for it";
                return Err(Box::new(mapping.column_error(record, column, Reason::MissingField, reason)));
            }
            return Ok(());
        }

        // The row of a Debezium delete is its field `before`, which can have placeholders for unknown values.
        let is_from_before = mapping.section.is_debezium
            && mapping.sources[column].as_ref().is_some_and(ColumnSource::is_in_row);
        let is_unknown =
            self.version.as_ref().is_none_or(|version| is_from_before && version.is_placeholder());
        if is_unknown {
            self.version = None;
            self.cells[column] = None;
        }
        Ok(())
    }
}
