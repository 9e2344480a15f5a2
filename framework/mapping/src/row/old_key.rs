//! Builds the two rows of an update from Maxwell or Canal that [changes a key](crate::route::changed_keys).

use oncesink_engine::internal::Decision;

use super::RowBuilder;
use crate::decode::document::JsonNode;
use crate::decode::json;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;

impl<'b> RowBuilder<'b> {
    /// Fills the key columns that come from the record key with the row's fields of their names, because the
    /// record key has the new values.
    #[cold]
    pub(super) fn take_old_key_from_row(&mut self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        let Some(row) = step.row() else { return };
        let fields = json::fields(row.raw).unwrap_or_default();

        for column in &mapping.key {
            let found = fields.iter().find(|(name, _)| mapping.is_copied_to_record_key(name, *column));
            if let Some((name, raw)) = found {
                let field = JsonNode { raw, schema: row.schema.and_then(|schema| schema.field(name)) };
                let context = self.conversion_context(step);
                self.cells[*column] = Some(mapping.converters[*column].convert(&field.into(), context));
            }
        }
    }

    /// Notes a doubt if the row with the new key lacks a column, whose value would be lost with the old row.
    #[cold]
    pub(super) fn note_incomplete_row(&self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        let is_lacking = |column: &usize| {
            let entry = mapping.section.columns.get(&mapping.table.columns()[*column].name);
            matches!(mapping.sources[*column], Some(ColumnSource::Field(_)))
                && entry.is_none_or(|entry| !entry.value.has_source())
                && !self.carries(*column)
        };

        if let Some(column) = (0..self.cells.len()).find(is_lacking) {
            step.doubt_column(Decision::IncompleteRow, column, || {
                format!(
                    "this event changes a key but lacks the column, whose value would be lost with the old \
                     row. If the source has the column, set binlog_row_image = FULL there, and correct this \
                     row yourself. Otherwise list the column in exclude, or set optional = true in {}, which \
                     accepts the loss",
                    mapping.entry_name(column)
                )
            });
        }
    }
}
