//! Notes a doubt if a record has its own value for the column of a soft delete, and the sink writes another.

use oncesink_engine::internal::Decision;
use oncesink_engine::internal::path::Path;

use super::RowBuilder;
use crate::config::{FieldPath, FoundField};
use crate::decode::document::JsonNode;
use crate::decode::object::FieldValue;
use crate::route::step::RowStep;
use crate::table::column::Table;

impl<'b> RowBuilder<'b> {
    #[inline]
    pub(super) fn note_own_delete_mark<T: Table>(&self, step: &RowStep<'_, 'b, T>) {
        let Some((name, field)) = &self.fields.own_delete_mark else { return };
        let Some(column) = step.mapping.delete_mark_column() else { return };

        if !is_accounted_for(step, name) && self.differs_from_cell(step, column, field) {
            step.doubt_column(Decision::OwnDeleteMark, column, || {
                let advice = step.mapping.delete_mark_advice(
                    name,
                    self.arena.json(field.value),
                    step.element.is_some(),
                );
                format!(
                    "the record has its own value for this column, which the option delete fills. {advice}"
                )
            });
        }
    }

    fn differs_from_cell<T: Table>(
        &self,
        step: &RowStep<'_, 'b, T>,
        column: usize,
        field: &FieldValue<'b>,
    ) -> bool {
        let mapping = step.mapping;
        let node = JsonNode { raw: self.arena.json(field.value), schema: field.schema };
        if FoundField::of_node(node).is_none_or(|found| found.is_absent(true, mapping.section.is_debezium)) {
            return false;
        }

        let own = match self.csv_format(mapping) {
            Some(csv) => self.csv_cell(mapping, csv, column, field.value),
            None => mapping.converters[column].convert(field, self.conversion_context(step)),
        };
        !own.is_null()
            && match (self.encode_to_vec(step, column, &own), self.encoded(step, column)) {
                (Ok(own), Ok(Some(written))) => own != written,
                _ => true,
            }
    }
}

/// Returns whether a field of the row is excluded, is tested by a condition, or describes a change event.
fn is_accounted_for<T: Table>(step: &RowStep<'_, '_, T>, name: &str) -> bool {
    let is_field = |place: &FieldPath| match place {
        FieldPath::Record(Path::Value(path)) if step.is_at_top() => *path == [name],
        _ => step.mapping.in_row(place).is_some_and(|path| path == [name]),
    };

    step.mapping.section.is_event_field(name)
        || step.mapping.section.filters().flat_map(|filter| filter.field_paths()).any(is_field)
        || step.exclusion(&[name.into()]).is_excluded
}
