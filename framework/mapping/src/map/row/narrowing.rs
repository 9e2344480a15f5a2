//! Notes a doubt if a column would narrow a key or a version.
//!
//! Two keys that differ only in what their column drops would become one row, and two such versions would be
//! equal or change places.

use super::RowBuilder;
use crate::batch::encode::append_key;
use crate::convert::narrowing::Narrowing;
use crate::dialect::capability::Class;
use crate::dialect::mode::Mode;
use crate::map::mapping::{Mapping, column_of};
use crate::route::step::RowStep;
use crate::table::column::Table;

/// Columns with times, each with the nanoseconds that follow its last whole second.
type Fractions = Vec<(usize, i64)>;

impl<T: Table> Mapping<T> {
    /// Sets `exact_columns` and `keys_with_times`. The converters and the merge rules must be complete.
    pub(in crate::map) fn choose_exact_columns(&mut self) {
        // Totals merge keys on purpose, an imported sink must write what its predecessor wrote, and a
        // `TableConfig` has no option that accepts the loss.
        let section = &self.section;
        if !self.merge.sums.is_empty() || section.convert_like.is_some() || section.is_table_config {
            return;
        }

        let mut keys = vec![self.key.clone()];
        if self.mode == Mode::InsertIgnore {
            let column = |name: &String| column_of(&*self.table, "key", name).ok();
            keys.extend(
                self.table.unique_indexes().iter().map(|names| names.iter().filter_map(column).collect()),
            );
        }
        keys.iter_mut().for_each(|key| key.sort_unstable());
        keys.sort_unstable();
        keys.dedup();

        // The seventh digit of a version does not matter, so most version columns need no check.
        let version = self.merge.version.filter(|column| {
            let converter = &self.converters[*column];
            converter.detail.digits < 6 || converter.has_repeated_times()
        });
        let is_compared =
            |column: &usize| version == Some(*column) || keys.iter().any(|key| key.contains(column));
        let exact = Vec::from_iter(
            (0..self.converters.len()).filter(is_compared).filter(|nth| self.can_narrow(*nth)),
        );

        keys.retain(|key| {
            key.iter().any(|column| exact.contains(column) && self.converters[*column].has_seconds())
        });
        (self.exact_columns, self.keys_with_times) = (exact, keys);
    }

    /// Returns whether a column can narrow a value, although no option allows that.
    fn can_narrow(&self, column: usize) -> bool {
        let converter = &self.converters[column];
        if self.sources[column].is_none() || converter.takes_any || converter.imitates_connect() {
            return false;
        }
        if converter.class == Class::Float {
            return !converter.rounds && converter.detail.element.is_none();
        }

        // Another connector need not report the precision of its columns.
        let has_precision = self.table.dialect().is_some() || converter.detail.digits > 0;
        let entry = self.section.columns.get(&self.table.columns()[column].name);
        converter.has_seconds() && has_precision && entry.is_none_or(|entry| entry.value.round != Some(true))
    }

    /// Returns the cause and the remedies for a value that a column would narrow.
    #[cold]
    pub(crate) fn describe_narrowing(&self, column: usize, narrowing: Narrowing) -> String {
        let (loss, remedy) = match narrowing {
            Narrowing::Fraction => {
                ("drop digits of this time's fraction of a second", "Give it a precision of up to 6")
            }
            Narrowing::Nanoseconds => (
                "drop the digits after the sixth, in which alone this time differs from that of another record",
                "Use an integer or text column",
            ),
            Narrowing::RepeatedTime => (
                "store a local time that also stands for an earlier instant, because the clocks were set back",
                "Use a column with a time zone",
            ),
            Narrowing::WholeNumber => ("change this whole number", "Use an integer or decimal column"),
        };
        let (harm, cost) = match self.merge.version == Some(column) {
            true => ("an older record could win", ""),
            false => {
                ("different keys could share a row", ", after which the stored keys may no longer match")
            }
        };
        format!(
            "the column would {loss}, so {harm}. {remedy}{cost}. To accept the loss, set round = true in {}",
            self.entry_name(column)
        )
    }
}

impl<'b> RowBuilder<'b> {
    /// Notes a doubt about each narrowed cell, and sets `has_nanoseconds`.
    #[inline]
    pub(super) fn note_narrowed_cells<T: Table>(&mut self, step: &RowStep<'_, 'b, T>) {
        let mapping = step.mapping;
        self.has_nanoseconds = false;

        for column in &mapping.exact_columns {
            match self.cells[*column].and_then(|cell| mapping.converters[*column].narrowing(cell, self.arena))
            {
                None => {}
                Some(Narrowing::Nanoseconds) => {
                    self.has_nanoseconds |= mapping.merge.version != Some(*column)
                }
                Some(loss) => step.doubt_column(*column, || mapping.describe_narrowing(*column, loss)),
            }
        }
    }

    /// Returns one of `keys_with_times` as the table stores it, and the fraction of a second of each time in
    /// it. Returns `None` if the row lacks a column of that key.
    pub(crate) fn key_and_fractions<T: Table>(
        &self,
        step: &RowStep<'_, 'b, T>,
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
