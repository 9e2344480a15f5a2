//! Notes a doubt if a column would narrow a key or a version.
//!
//! Two keys that differ only in what their column drops would become one row, and two such versions would be
//! equal or change places.

use oncesink_engine::internal::Decision;

use super::RowBuilder;
use crate::convert::narrowing::Narrowing;
use crate::route::step::RowStep;
use crate::row::append_key;

/// Columns with times, each with the nanoseconds that follow its last whole second.
type Fractions = Vec<(usize, i64)>;

impl<'b> RowBuilder<'b> {
    /// Notes a doubt about each narrowed cell, and sets `has_nanoseconds`.
    #[inline(always)]
    pub(super) fn note_narrowed_cells(&mut self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        self.has_nanoseconds = false;

        for column in &mapping.exact_columns {
            match self.cells[*column].and_then(|cell| mapping.converters[*column].narrowing(cell, self.arena))
            {
                None => {}
                Some(Narrowing::Nanoseconds) => {
                    self.has_nanoseconds |= mapping.merge.version != Some(*column)
                }
                Some(loss) => step.doubt_column(Decision::NarrowedKey, *column, || {
                    mapping.describe_narrowing(*column, loss)
                }),
            }
        }
    }

    /// Returns one of `keys_with_times` as the table stores it, and the fraction of a second of each time in
    /// it. Returns `None` if the row lacks a column of that key.
    pub(crate) fn key_and_fractions(
        &self,
        step: &RowStep<'_, 'b>,
        columns: &[usize],
    ) -> Option<(Vec<u8>, Fractions)> {
        let mapping = step.mapping;
        let (mut key, mut fractions) = (Vec::new(), Vec::new());

        for column in columns {
            append_key(&*mapping.table, *column, &self.encoded(step, *column).ok()??, &mut key);

            let converter = &mapping.converters[*column];
            if converter.has_seconds() && mapping.exact_columns.contains(column) {
                fractions.push((*column, converter.fraction_in_nanos(self.cells[*column]?, self.arena)));
            }
        }
        Some((key, fractions))
    }
}
