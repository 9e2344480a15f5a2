//! Flattens the changes of a batch into an ordered list of operations on rows.
//!
//! Invariant: the rows of one stage are in key order, whatever columns they have, so that transactions with
//! the same keys wait for each other instead of deadlocking. Rows without a key are in record order.

use std::borrow::Cow;

use oncesink_sql::plan::{Mode, RecordPosition, RowGroup, SelectedRows};

use crate::sink::TableChanges;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Operation {
    Truncate,
    /// Checks that the rows exist, and locks them.
    Find,
    Delete,
    Update,
    /// Inserts or upserts the rows, depending on the mode.
    Insert,
    /// Runs a custom statement for each row.
    Custom,
}

/// One operation on some rows of a target.
pub(super) struct Step<'p> {
    pub(super) work: &'p TableChanges,
    pub(super) operation: Operation,
    pub(super) rows: Vec<Row<'p>>,
}

/// An encoded row or key.
#[derive(Clone, Copy)]
pub(super) struct Row<'p> {
    pub(super) group: &'p RowGroup,
    pub(super) index: usize,
    /// The records that are bad if the row does not exist.
    pub(super) sources: &'p [RecordPosition],
}

impl<'p> Row<'p> {
    fn new((chosen, nth): (SelectedRows<'p>, usize)) -> Self {
        Self {
            group: chosen.group,
            index: chosen.rows[nth],
            sources: chosen.sources.get(nth).map_or(&[], Vec::as_slice),
        }
    }

    /// Returns the value of a column, or `None` if it is NULL or omitted.
    pub(super) fn cell(self, column: usize) -> Option<&'p [u8]> {
        self.group.cells(self.index).nth(self.group.columns.binary_search(&column).ok()?).flatten()
    }

    /// Returns the columns of the table that the row sets, in ascending order.
    pub(super) fn columns(self, work: &TableChanges) -> Cow<'p, [usize]> {
        work.changes.merge().stored_columns(&self.group.columns)
    }

    /// Returns whether the row has a value or an expression for a column of the table.
    pub(super) fn sets(self, work: &TableChanges, column: usize) -> bool {
        match work.changes.merge().expression(column) {
            Some(expression) => expression.applies_to(&self.group.columns),
            None => self.group.columns.binary_search(&column).is_ok(),
        }
    }

    /// Returns whether the row sets any column besides its key.
    pub(super) fn has_changes(self, work: &TableChanges) -> bool {
        self.columns(work).iter().any(|column| !work.key.contains(column))
    }

    pub(super) fn has_same_columns(&self, other: &Self) -> bool {
        std::ptr::eq(self.group, other.group) || self.group.columns == other.group.columns
    }
}

/// Returns the columns that any of the rows sets, in ascending order.
pub(super) fn all_columns(work: &TableChanges, rows: &[Row<'_>]) -> Vec<usize> {
    let mut is_set = vec![false; work.table.columns.len()];
    for alike in rows.chunk_by(Row::has_same_columns) {
        alike[0].columns(work).iter().for_each(|column| is_set[*column] = true);
    }
    (0..is_set.len()).filter(|column| is_set[*column]).collect()
}

/// Splits rows into runs that can share a statement. `may_omit` says whether a statement can name a column
/// although some of its rows do not set it.
pub(super) fn compatible_runs<'r, 'p>(
    work: &TableChanges,
    rows: &'r [Row<'p>],
    may_omit: impl Fn(usize) -> bool,
) -> Vec<&'r [Row<'p>]> {
    let required: Vec<usize> =
        all_columns(work, rows).into_iter().filter(|column| !may_omit(*column)).collect();
    let are_compatible = |one: &Row<'p>, next: &Row<'p>| {
        one.has_same_columns(next)
            || required.iter().all(|column| one.sets(work, *column) == next.sets(work, *column))
    };
    rows.chunk_by(are_compatible).collect()
}

/// Returns the steps that apply these changes in order.
pub(super) fn from_changes<'p>(all: impl IntoIterator<Item = &'p TableChanges>) -> Vec<Step<'p>> {
    let mut steps = Vec::new();
    for work in all {
        let changes = &work.changes;
        if changes.truncate().is_some() {
            steps.push(Step { work, operation: Operation::Truncate, rows: Vec::new() });
        }
        let mut add = |operation, rows| append(&mut steps, Step { work, operation, rows });
        add(Operation::Find, rows_of(changes.changed_before_deletes()).collect());
        add(Operation::Delete, rows_of(changes.deletes()).collect());
        add(Operation::Update, changes.each_update().into_iter().map(Row::new).collect());
        let operation = match work.mode {
            _ if work.table.statement.is_some() => Operation::Custom,
            Mode::Update => Operation::Update,
            _ => Operation::Insert,
        };
        add(operation, changes.each_row().into_iter().map(Row::new).collect());
    }
    steps
}

/// Appends a step, or extends the last one if the server applies its rows strictly one after another. All
/// other steps therefore have distinct keys.
fn append<'p>(steps: &mut Vec<Step<'p>>, step: Step<'p>) {
    let identity = |step: &Step<'_>| (step.operation, step.work.target, step.work.changes.merge().version);
    let is_sequential = matches!(step.operation, Operation::Insert | Operation::Custom);
    match steps.last_mut() {
        _ if step.rows.is_empty() => {}
        Some(last) if is_sequential && identity(last) == identity(&step) => last.rows.extend(step.rows),
        _ => steps.push(step),
    }
}

fn rows_of(chosen: SelectedRows<'_>) -> impl Iterator<Item = Row<'_>> {
    (0..chosen.len()).map(move |nth| Row::new((chosen, nth)))
}
