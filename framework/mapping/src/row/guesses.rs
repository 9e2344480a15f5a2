//! Notes a doubt about a value that a column would change, if `init` has only guessed the column's type.

use oncesink_engine::internal::Decision;

use super::RowBuilder;
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;

impl<'b> RowBuilder<'b> {
    #[inline(always)]
    pub(super) fn note_contradicted_guesses(&self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        for &column in &mapping.guessed_columns {
            if let Some(loss) =
                self.cells[column].and_then(|cell| mapping.converters[column].guess_loss(cell))
                && !self.has_schema(step, column)
            {
                step.doubt_column(Decision::GuessedType, column, || {
                    mapping.describe_guess_loss(column, loss)
                });
            }
        }
    }

    /// Returns whether a schema declares the value that fills a column.
    #[cold]
    fn has_schema(&self, step: &RowStep<'_, 'b>, column: usize) -> bool {
        let mut sources = step.mapping.sources[column].iter().flat_map(ColumnSource::each);
        let schema = sources.find_map(|source| match source {
            ColumnSource::Key(path) => Some(step.input.key.as_ref().ok()?.at(path)?.schema),
            ColumnSource::KeyColumn { .. } => Some(step.input.key.as_ref().ok()?.at(&[])?.schema),
            ColumnSource::Row => Some(step.row()?.schema),
            _ => self.field_of(step, source).filter(|field| !field.value.is_null()).map(|field| field.schema),
        });
        schema.flatten().is_some()
    }
}
