//! [`Misfit`], a value that its column does not accept.
//!
//! It owns all that the [advice](super::advice) needs to know about its record, so that the advice can be
//! composed after the row is gone.

use oncesink_engine::Reason;

use crate::route::step::RowStep;
use crate::row::RowBuilder;
use crate::value::{ColumnReadOptions, Value};

/// A cell that cannot be encoded.
pub(super) struct Misfit {
    /// The index of its column.
    pub(super) index: usize,
    pub(super) reason: Reason,
    /// The JSON of the value and the form in which the connector reads it, if it has JSON.
    json: Option<(String, ColumnReadOptions)>,
    /// Whether the value is a time to which the configured zone does not apply.
    pub(super) ignores_zone: bool,
    /// Whether the value may be a MySQL set in an event of Maxwell or Canal.
    pub(super) may_be_set: bool,
}

impl Misfit {
    /// Describes the cell of a column, whose encoding has failed for this reason.
    pub(super) fn new(step: &RowStep<'_, '_>, row: &RowBuilder<'_>, index: usize, reason: Reason) -> Self {
        let (converter, cell) = (&step.mapping.converters[index], row.cells[index]);
        let json = cell.and_then(|cell| converter.json_and_form(cell, row.arena));
        let has_labels = json.as_ref().is_some_and(|(raw, _)| *raw == "[]" || raw.starts_with("[\""));

        Self {
            index,
            reason,
            json: json.map(|(raw, form)| (raw.to_owned(), form.into_owned())),
            ignores_zone: matches!(
                row.untyped_cell(step.mapping, index),
                Some(Value::Formatted { uses_zone: false, .. })
            ),
            may_be_set: has_labels && step.binlog_tool().is_some(),
        }
    }

    pub(super) fn json(&self) -> Option<(&str, &ColumnReadOptions)> {
        self.json.as_ref().map(|(raw, form)| (raw.as_str(), form))
    }
}
