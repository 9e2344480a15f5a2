//! Finds the ways in which a table will differ after the sink has written its records again.
//!
//! These are warnings and not obstacles, because an undo is meant to change the table. A column with a default
//! also looks the same as one that an application has filled.

use oncesink_engine::Failure;
use oncesink_engine::internal::names;
use oncesink_mapping::internal::ProducedTableRows;

use super::obstacles::rows;
use super::{OffsetRanges, TableWithSourceOffsets, condition};
use crate::offsets::Session;
use crate::offsets::statement::verbatim;

/// Compares what one table has in the checked ranges with what the records produce.
pub(super) struct TableEffects<'t> {
    table: &'t TableWithSourceOffsets,
    /// For each column, the number of stored values minus the number that the records of those rows have.
    surplus_values: Vec<i64>,
    /// The number of rows that the records produce and that the table lacks.
    absent_rows: u64,
}

impl<'t> TableEffects<'t> {
    pub(super) fn new(table: &'t TableWithSourceOffsets) -> Self {
        Self { table, surplus_values: vec![0; table.columns.len()], absent_rows: 0 }
    }

    /// Counts the values other than NULL that each column has in some ranges.
    pub(super) async fn add_stored(
        &mut self,
        session: &mut Session<'_>,
        topic: &str,
        ranges: &OffsetRanges,
    ) -> Result<(), Failure> {
        let count = |column: &String| format!("count({})", verbatim(&(session.dialect().quote)(column)));
        let counts = Vec::from_iter(self.table.columns.iter().map(count)).join(", ");
        let (condition, values) = condition(self.table, topic, ranges);
        let query = format!("SELECT {counts} FROM {} WHERE {condition}", verbatim(&self.table.origin.table));
        for row in session.fetch(&query, &values).await? {
            for (column, surplus) in self.surplus_values.iter_mut().enumerate() {
                *surplus += row.int(column)?;
            }
        }
        Ok(())
    }

    /// Adds a record for which the table has `stored` rows.
    pub(super) fn add_record(&mut self, produced: &ProducedTableRows, stored: u64) {
        self.absent_rows += produced.rows.saturating_sub(stored);
        for (surplus, values) in self.surplus_values.iter_mut().zip(&produced.values) {
            *surplus = surplus.saturating_sub_unsigned(stored.min(*values));
        }
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let table = &self.table.name;
        let columns = self.table.columns.iter().zip(&self.surplus_values);
        let lost =
            Vec::from_iter(columns.filter(|(_, surplus)| **surplus > 0).map(|(name, _)| name.as_str()));
        let mut warnings = Vec::new();
        if !lost.is_empty() {
            warnings.push(format!(
                "the rows of {table} have values that the sink will not write again, in these columns: {}. The \
                 new rows get NULL or the column's default",
                names::list(&lost)
            ));
        }
        if self.absent_rows > 0 {
            warnings.push(format!(
                "the sink will also write {} that {table} does not have now. If rows were deleted on purpose, \
                 for example for an erasure request, delete them again afterwards",
                rows(self.absent_rows)
            ));
        }
        warnings
    }
}
