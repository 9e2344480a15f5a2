//! Writes a record's own value for the column of a soft delete.
//!
//! Invariant: a record that is a delete always marks its row.

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::path::Path;

use super::RowBuilder;
use crate::config::{FieldPath, FoundField};
use crate::decode::document::JsonNode;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::table::column::AcceptedValueKind;

impl<'b> RowBuilder<'b> {
    /// Replaces the sink's mark with the field of the same name. Notes a doubt if that is unclear.
    #[inline(always)]
    pub(super) fn take_own_delete_mark(&mut self, step: &RowStep<'_, 'b>) {
        let Some((name, field)) = &self.fields.own_delete_mark else { return };
        let (mapping, is_debezium) = (step.mapping, step.mapping.section.is_debezium);
        let is_mark = |source: &Option<ColumnSource>| *source == Some(ColumnSource::DeleteMark);
        let Some(column) = mapping.sources.iter().position(is_mark) else { return };

        let found = FoundField::of_node(JsonNode { raw: self.arena.json(field.value), schema: field.schema });
        let Some(found) = found.filter(|found| !found.is_absent(true, is_debezium)) else { return };
        let own = match self.csv_format(mapping) {
            Some(csv) => self.csv_cell(mapping, csv, column, field.value),
            None => mapping.converters[column].convert(field, self.conversion_context(step)),
        };
        if own.is_null() || is_accounted_for(step, name) {
            return;
        }

        let is_time = mapping.table.columns()[column].takes == AcceptedValueKind::Time;
        let problem = match (self.encode_to_vec(step, column, &own), self.encoded(step, column)) {
            (Ok(own), Ok(Some(written))) if own == written => return,
            (Ok(_), _) => {
                found.doubt(is_debezium).map(|what| format!("is {what}, which may mean that it has none"))
            }
            (Err(_), _) if is_time => Some(
                "does not fit (a number needs the option times, and a local time may need zone)".to_owned(),
            ),
            (Err(_), _) => Some("does not fit".to_owned()),
        };

        // Any time marks a row, but a flag may not.
        match (problem, self.is_deleted(step).unwrap_or(false)) {
            (None, is_delete) if is_time || !is_delete => self.cells[column] = Some(own),
            (Some(problem), false) => note_unclear_mark(step, column, name, &problem),
            _ => {}
        }
    }
}

#[cold]
fn note_unclear_mark(step: &RowStep<'_, '_>, column: usize, field: &str, problem: &str) {
    step.doubt_column(Decision::Placeholder, column, || {
        format!(
            "the record's own value for this column of the option delete {problem}. To write the field like any \
             other, name another column in the option delete. To drop it from all records, which writes deleted \
             rows as not deleted, set {}",
            step.mapping.section.excluded.line_with(&[field.to_owned()])
        )
    });
}

/// Returns whether a field of the row is excluded, is tested by a condition, or describes a change event.
fn is_accounted_for(step: &RowStep<'_, '_>, name: &str) -> bool {
    let is_field = |place: &FieldPath| match place {
        FieldPath::Record(Path::Value(path)) if step.is_at_top() => *path == [name],
        _ => step.mapping.in_row(place).is_some_and(|path| path == [name]),
    };

    step.mapping.section.is_event_field(name)
        || step.mapping.section.filters().flat_map(|filter| filter.field_paths()).any(is_field)
        || step.exclusion(&[name.into()]).is_excluded
}
