//! Splits the rows of a step into runs that one statement can write.

use std::collections::HashSet;

use super::changes::TableChanges;
use super::steps::{Operation, Step, StepRow};
use crate::dialect::mode::Mode;
use crate::table::column::Table;

/// Consecutive rows of a step, with the columns that a statement binds for each of them.
#[non_exhaustive]
#[allow(missing_docs)]
pub struct Run<'s, T> {
    pub step: &'s Step<'s, T>,
    pub rows: &'s [StepRow<'s>],
    /// A row that omits one of these columns sends NULL for it.
    pub columns: Vec<usize>,
    /// The columns in which NULL leaves the stored value unchanged. Only a [shared
    /// upsert](super::share_upserts) has any.
    pub kept: Vec<usize>,
}

impl<T> Run<'_, T> {
    /// Returns a run with one of the rows.
    pub fn only(&self, nth: usize) -> Self {
        Self { rows: &self.rows[nth..=nth], columns: self.columns.clone(), kept: self.kept.clone(), ..*self }
    }
}

impl<T: Table> TableChanges<T> {
    /// Returns the columns of the table that any of the rows sets, in ascending order.
    pub fn all_columns(&self, rows: &[StepRow<'_>]) -> Vec<usize> {
        self.columns_by_count(rows, |count| count > 0)
    }

    /// Returns the columns that only some of the rows set, in ascending order.
    pub fn optional_columns(&self, rows: &[StepRow<'_>]) -> Vec<usize> {
        self.columns_by_count(rows, |count| count > 0 && count < rows.len())
    }

    /// Returns the columns for which the number of rows that set them passes a test.
    fn columns_by_count(&self, rows: &[StepRow<'_>], passes: impl Fn(usize) -> bool) -> Vec<usize> {
        let mut counts = vec![0; self.table.columns().len()];
        for alike in rows.chunk_by(StepRow::has_same_columns) {
            alike[0].columns(self).iter().for_each(|column| counts[*column] += alike.len());
        }
        (0..counts.len()).filter(|column| passes(counts[*column])).collect()
    }

    /// Splits rows where they cannot share a statement. `may_omit` says whether a statement can name a column
    /// although some of its rows do not set it.
    pub fn compatible_runs<'r, 'p>(
        &self,
        rows: &'r [StepRow<'p>],
        may_omit: impl Fn(usize) -> bool,
    ) -> Vec<&'r [StepRow<'p>]> {
        let mut required = self.optional_columns(rows);
        required.retain(|column| !may_omit(*column));
        let are_compatible = |one: &StepRow<'p>, next: &StepRow<'p>| {
            required.is_empty()
                || one.has_same_columns(next)
                || required.iter().all(|column| one.sets(self, *column) == next.sets(self, *column))
        };
        rows.chunk_by(are_compatible).collect()
    }

    /// Splits rows where their columns change, and where a key of the current run occurs again.
    fn runs_with_distinct_keys<'r, 'p>(&self, rows: &'r [StepRow<'p>]) -> Vec<&'r [StepRow<'p>]> {
        let mut keys = HashSet::new();
        let continues_run = |one: &StepRow<'p>, next: &StepRow<'p>| {
            keys.insert(one.key(self));
            let continues = one.has_same_columns(next) && !keys.contains(&next.key(self));
            if !continues {
                keys.clear();
            }
            continues
        };
        rows.chunk_by(continues_run).collect()
    }
}

impl<T: Table> Step<'_, T> {
    /// Puts the rows of each group with at least `rows_min` rows next to each other, if their order is free.
    pub fn gather_groups(&mut self, rows_min: usize) {
        if !self.is_ordered && matches!(self.operation, Operation::Insert | Operation::Update) {
            self.rows
                .sort_by_key(|row| (row.group.len() >= rows_min).then_some(std::ptr::from_ref(row.group)));
        }
    }

    /// Splits the rows for a database whose statements bind the same columns for every row. No run updates a
    /// key twice.
    pub fn runs(&self, defaults_to_null: impl Fn(usize) -> bool) -> Vec<Run<'_, T>> {
        let table_changes = self.table_changes;
        let run = |rows, columns| Run { step: self, rows, columns, kept: Vec::new() };
        match self.operation {
            Operation::Lock | Operation::Find if table_changes.spared_columns().is_empty() => {
                vec![run(&self.rows[..], table_changes.key.clone())]
            }
            Operation::Insert
                if table_changes.mode != Mode::Upsert && !table_changes.changes.merge.has_expressions() =>
            {
                let runs = table_changes.compatible_runs(&self.rows, defaults_to_null);
                runs.into_iter().map(|rows| run(rows, table_changes.all_columns(rows))).collect()
            }
            Operation::Insert if !table_changes.changes.is_merged && table_changes.mode == Mode::Upsert => {
                let runs = table_changes.runs_with_distinct_keys(&self.rows);
                runs.into_iter().map(|rows| run(rows, rows[0].group.columns.clone())).collect()
            }
            _ => {
                let runs = self.rows.chunk_by(|one, next| std::ptr::eq(one.group, next.group));
                runs.map(|rows| run(rows, rows[0].group.columns.clone())).collect()
            }
        }
    }
}
