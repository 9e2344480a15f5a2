//! Fills the cells that find a row by its [record key](crate::map::moved_rows), if its key may have changed.

use super::{RowBuilder, reject_column};
use crate::map::source::ColumnSource;
use crate::route::filter::is_blank_text;
use crate::route::step::{RecordResult, RowAction, RowStep, StepKind};

impl<'b> RowBuilder<'b> {
    /// Sets `record_key`, and gives a delete or a lookup the cells of those columns.
    pub(super) fn fill_record_key(&mut self, step: &RowStep<'_, 'b>) -> RecordResult {
        let mapping = step.mapping;
        self.record_key.clear();

        // A lone tombstone has its own decision.
        let is_watched = step.kind != StepKind::LoneTombstone || mapping.removes_moved_rows();
        let Some(key) = step.input.key.as_ref().ok().filter(|_| is_watched) else { return Ok(()) };
        mapping.find_record_key_columns(key, &mut self.record_key);

        if step.action != RowAction::Write {
            for nth in 0..self.record_key.len() {
                self.fill_from_record_key(step, self.record_key[nth])?;
            }
        }

        if self.record_key.iter().any(|column| self.cells[*column].is_none_or(|cell| cell.is_null())) {
            self.record_key.clear();
        }
        if self.has_only_record_key(step) {
            for column in mapping.key.iter().filter(|column| !self.record_key.contains(column)) {
                self.cells[*column] = None;
            }
        }
        Ok(())
    }

    /// Returns whether a step concerns all rows with its record key, whatever their other key columns are.
    #[inline]
    pub(crate) fn has_only_record_key(&self, step: &RowStep<'_, '_>) -> bool {
        !self.record_key.is_empty()
            && (step.action == RowAction::ExpectNoRow
                || (step.action == RowAction::Delete && step.mapping.removes_moved_rows()))
    }

    /// Returns whether a column of the record key is not a key column, so that a row with the step's key may
    /// belong to another record key.
    pub(crate) fn has_record_key_outside_key(&self, step: &RowStep<'_, '_>) -> bool {
        self.record_key.iter().any(|column| !step.mapping.key.contains(column))
    }

    /// Returns whether the record key has a blank, as that of a delete does for a column that is not logged.
    pub(crate) fn has_blank_record_key(&self, step: &RowStep<'_, '_>) -> bool {
        let mut cells = self.record_key.iter().filter_map(|column| self.json_cell(step.mapping, *column));
        cells.any(|json| is_blank_text(json.trim_matches('"')))
    }

    /// The old row of a delete can be missing, so the record key takes the place of its fields.
    fn fill_from_record_key(&mut self, step: &RowStep<'_, 'b>, column: usize) -> RecordResult {
        let mapping = step.mapping;
        let key = step.input.key.as_ref().ok().and_then(|key| key.as_object()?.object().ok());

        match &mapping.sources[column] {
            Some(ColumnSource::Field(slot)) => {
                let mut fields = key.into_iter().flat_map(|key| key.fields());
                if let Some((_, field)) = fields.find(|(name, _)| mapping.slot_for(name) == Some(*slot)) {
                    let context = self.conversion_context(step);
                    self.cells[column] = Some(mapping.converters[column].convert(&field, context));
                }
            }
            Some(source) => {
                self.cells[column] = self
                    .find_cell(step, column, source)
                    .map_err(|error| reject_column(step, column, error))?;
            }
            None => {}
        }
        Ok(())
    }
}
