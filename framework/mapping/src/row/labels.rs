//! Compares the option `labels` with the definition of the source's column, which each event from Canal has.
//!
//! A label that the source lacks is no contradiction, because it may be a translation.

use oncesink_engine::internal::Decision;

use super::RowBuilder;
use crate::decode::json;
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep};
use crate::value;

/// The field of an event that has the type of each column.
const TYPES: &str = "mysqlType";

const MOVED: &str = "an entry of labels has another position in the mysqlType of this event, so the event \
    would get a wrong label. Set labels to the order that the event declares";

impl RowStep<'_, '_> {
    /// Returns the MySQL type that an event from Canal gives for the field of a column, in lower case.
    pub(crate) fn source_type(&self, column: usize) -> Option<String> {
        let Some(ColumnSource::Field(slot)) = &self.mapping.sources[column] else { return None };
        let types = json::fields(self.input.value?.field(TYPES).ok()??.raw).ok()?;

        let (_, name) = types.iter().find(|(field, _)| self.mapping.slot_for(field) == Some(*slot))?;
        Some(value::text(name).ok()?.to_ascii_lowercase())
    }
}

impl<'b> RowBuilder<'b> {
    /// Notes a doubt if the event of a step contradicts the labels of a column that the step uses.
    #[inline(always)]
    pub(super) fn note_moved_labels(&mut self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        if mapping.labelled_columns.is_empty() {
            return;
        }
        let Some(types) = step.input.value.and_then(|event| event.field(TYPES).ok()?) else { return };

        // Consecutive events usually have the same types.
        if self.moved_labels.0 != types.raw {
            let has_moved = |column: &usize| {
                let labels = &mapping.converters[*column].labels;
                step.source_type(*column).is_some_and(|definition| has_moved_label(labels, &definition))
            };
            self.moved_labels =
                (types.raw, mapping.labelled_columns.iter().copied().filter(has_moved).collect());
        }

        let is_used = |column: &&usize| step.action == RowAction::Write || mapping.key.contains(column);
        if let Some(column) = self.moved_labels.1.iter().find(is_used) {
            step.doubt_column(Decision::MovedLabel, *column, || MOVED.to_owned());
        }
    }
}

/// Returns whether a definition in lower case, such as `enum('a','b')`, has one of the labels elsewhere.
fn has_moved_label(labels: &[String], definition: &str) -> bool {
    members(definition).iter().enumerate().any(|(position, member)| {
        let is_member = |label: &String| label.eq_ignore_ascii_case(member);
        labels.iter().any(is_member) && !labels.get(position).is_some_and(is_member)
    })
}

/// Returns the strings in a definition. A quote within a string is doubled.
fn members(definition: &str) -> Vec<String> {
    let mut members: Vec<String> = Vec::new();
    let mut pieces = definition.split('\'');

    while let (Some(between), Some(text)) = (pieces.next(), pieces.next()) {
        match members.last_mut() {
            Some(member) if between.is_empty() => member.extend(["'", text]),
            _ => members.push(text.to_owned()),
        }
    }
    members
}
