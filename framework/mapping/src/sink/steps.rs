//! Turns the changes of a batch into the one ordered list of steps that every SQL connector writes.
//!
//! A [`Step`] here is one SQL operation on many rows of a table. It is not a
//! [`RowStep`](crate::route::step::RowStep), which is what a single record asks for. The input has one
//! *entry*, a [`TableChanges`], for each pass of each [stage](crate::batch::stages). Its rows are stored in
//! *groups*, and the rows of a group have the same columns.
//!
//! The [`WriteOrder`] of an entry decides which entries of its stage are sorted together with it, and how.
//! Each run of sorted rows from one entry with one operation then becomes a step.
//!
//! | `WriteOrder`   | Sorted together with              | Sorted by                  | Ordered steps |
//! |----------------|-----------------------------------|----------------------------|---------------|
//! | `ByKey`        | no other entry                    | operation, then key        | none          |
//! | `RowsByRecord` | the other passes of its target    | deletes first, then record | the writes    |
//! | `AllByRecord`  | adjacent entries with this order  | record                     | all but locks |
//!
//! For example, the records of a stage write key 3, delete key 2 and write key 1. `ByKey` gives `Delete [2]`
//! and `Insert [1, 3]`. `AllByRecord` gives `Lock [1, 2, 3]`, `Insert [3]`, `Delete [2]` and `Insert [1]`.
//!
//! Invariant: a connector runs the steps in order, and decides only how to send them.

use std::borrow::Cow;

use super::changes::{BatchChanges, TableChanges};
use super::lookup::{operation_per_group, plain_write_operation};
use crate::batch::changes::{RecordPosition, RowSet, SequencedRow};
use crate::batch::encode::append_key;
use crate::batch::order::{ChangeSequence, WriteOrder};
use crate::batch::rows::RowGroup;
use crate::table::column::Table;
use crate::table::mode::Mode;

/// What a step does with its rows. Changes that need no other order run in the order of these variants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Operation {
    /// Locks the rows that exist.
    Lock,
    /// Deletes all rows of the table. The step has one row without columns.
    Truncate,
    /// Locks the rows, and reports those that do not exist.
    Find,
    Delete,
    /// Updates the rows, and reports those that do not exist.
    Update,
    /// Looks each row up. If it exists, it is updated or left unchanged, as the mode says. Otherwise it is
    /// written as by `Insert`, which also handles a row that another transaction has inserted meanwhile.
    UpdateOrInsert,
    /// Inserts the rows, and lets the server handle conflicts as the mode says.
    Insert,
    /// Runs a custom statement for each row.
    Custom,
}

impl Operation {
    /// Returns the words that precede the name of the table in an error message.
    pub fn keywords(self) -> &'static str {
        match self {
            Self::Lock | Self::Find => "SELECT FROM",
            Self::Truncate | Self::Delete => "DELETE FROM",
            Self::Update => "UPDATE",
            Self::UpdateOrInsert | Self::Insert => "INSERT INTO",
            Self::Custom => "the statement in",
        }
    }

    fn writes_rows(self) -> bool {
        matches!(self, Self::Update | Self::UpdateOrInsert | Self::Insert | Self::Custom)
    }
}

/// One operation on some rows of a target.
#[non_exhaustive]
pub struct Step<'p, T> {
    pub table_changes: &'p TableChanges<T>,
    /// The index of `table_changes` in [`BatchChanges::table_changes`]. An ordered `Insert` or `Custom` can
    /// continue with rows of later entries for the same target, and then names the first entry.
    pub changes_index: usize,
    pub operation: Operation,
    /// There is at least one row. Only in an ordered `Insert` can a key be written twice, and then the two
    /// rows are in different groups.
    pub rows: Vec<StepRow<'p>>,
    /// Whether the rows must take effect one after another. If not, they are sorted by key.
    pub is_ordered: bool,
    /// Whether the connector repeats the step as `UpdateOrInsert` if the server rejects it. That repetition
    /// is its *fallback*. This is set only by a [`Search`](super::Search), which writes a rejected batch
    /// again row by row.
    pub has_fallback: bool,
}

/// An encoded row or key.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct StepRow<'p> {
    pub group: &'p RowGroup,
    /// The index of the row in `group`.
    pub index: usize,
    /// The records that are bad if the row does not exist.
    pub sources: &'p [RecordPosition],
}

impl<T: Table> Step<'_, T> {
    /// Returns whether the fallback must begin with a *trial*: an upsert of the row, completed with its
    /// stored values, that is rolled back. It lets the BEFORE INSERT triggers reject the record, which an
    /// update would not run.
    pub fn needs_trial(&self) -> bool {
        self.has_fallback
            && self.table_changes.mode == Mode::Upsert
            && self.table_changes.table.behaviour().insert_triggers.is_some()
    }
}

impl<'p> StepRow<'p> {
    /// Returns the value of a column, or `None` if it is NULL or omitted.
    pub fn cell(self, column: usize) -> Option<&'p [u8]> {
        let nth = self.group.columns.binary_search(&column).ok()?;
        self.group.cells(self.index).nth(nth).flatten()
    }

    /// Returns [`Self::cell`] for each of these columns. It is fastest if they ascend.
    #[inline]
    pub fn cells(self, columns: &[usize]) -> impl Iterator<Item = Option<&'p [u8]>> {
        let mut cells = self.group.columns.iter().zip(self.group.cells(self.index)).peekable();
        columns.iter().map(move |column| match cells.next_if(|(next, _)| *next == column) {
            Some((_, cell)) => cell,
            None => self.cell(*column),
        })
    }

    /// Returns the key of the row, in the form in which the keys of a batch are compared.
    pub fn key<T: Table>(self, table_changes: &TableChanges<T>) -> Vec<u8> {
        let mut key = Vec::new();
        for column in &table_changes.key {
            append_key(&*table_changes.table, *column, self.cell(*column).unwrap_or_default(), &mut key);
        }
        key
    }

    /// Returns the columns of the table that the row sets, in ascending order.
    pub fn columns<T>(self, table_changes: &TableChanges<T>) -> Cow<'p, [usize]> {
        table_changes.changes.merge.stored_columns(&self.group.columns)
    }

    /// Returns whether the row has a value or an expression for a column of the table.
    pub fn sets<T>(self, table_changes: &TableChanges<T>, column: usize) -> bool {
        match table_changes.changes.merge.expression(column) {
            Some(expression) => expression.applies_to(&self.group.columns),
            None => self.group.columns.binary_search(&column).is_ok(),
        }
    }

    /// Returns whether the row sets any column besides its key.
    pub fn has_changes<T>(self, table_changes: &TableChanges<T>) -> bool {
        self.columns(table_changes).iter().any(|column| !table_changes.key.contains(column))
    }

    #[inline]
    pub fn has_same_columns(&self, other: &Self) -> bool {
        std::ptr::eq(self.group, other.group) || self.group.columns == other.group.columns
    }
}

/// A row that has not been put into a step yet.
struct PendingRow<'p> {
    /// When the change occurs in the batch.
    sequence: ChangeSequence,
    /// The index of the row's entry.
    changes_index: usize,
    operation: Operation,
    row: StepRow<'p>,
}

/// The sort key for rows that are written in the order of their records. The fields are compared from the
/// top.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RecordOrder {
    /// The number of the record value that the row comes from.
    value_number: u32,
    phase: Phase,
    changes_index: usize,
    operation: Operation,
}

/// The order among the changes of one record value: first all its deletes, and then its writes one by one.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Deleting,
    Writing { change_number: u32 },
}

impl PendingRow<'_> {
    fn record_order(&self) -> RecordOrder {
        let ChangeSequence { value_number, change_number } = self.sequence;
        let phase =
            if self.operation.writes_rows() { Phase::Writing { change_number } } else { Phase::Deleting };
        RecordOrder { value_number, phase, changes_index: self.changes_index, operation: self.operation }
    }

    fn can_share_step(&self, next: &Self) -> bool {
        self.changes_index == next.changes_index && self.operation == next.operation
    }
}

impl<T: Table> BatchChanges<T> {
    /// Returns the steps that apply these changes.
    pub fn steps(&self) -> Vec<Step<'_, T>> {
        let mut steps = Vec::new();
        let mut first_index = 0;

        for entries in self.table_changes.chunk_by(are_sorted_together) {
            // The rows of plain inserts are already in the order of their records. Sorting would copy them.
            if let [entry] = entries
                && entry.changes.has_one_row_per_record
                && entry.changes.truncate.is_none()
            {
                let rows = entry.changes.order.iter().map(|row| step_row(entry, row));
                self.append_step(&mut steps, first_index, plain_write_operation(entry), rows);
            } else {
                self.sort_and_append(&mut steps, first_index, entries);
            }
            first_index += entries.len();
        }

        steps
    }

    /// Sorts the rows of consecutive entries into one order, and appends their steps. `first_index` is the
    /// index of the first of these entries.
    fn sort_and_append<'p>(
        &'p self,
        steps: &mut Vec<Step<'p, T>>,
        first_index: usize,
        entries: &'p [TableChanges<T>],
    ) {
        let mut rows = Vec::new();
        for (changes_index, entry) in (first_index..).zip(entries) {
            if needs_lock_step(entry) {
                steps.push(lock_step(entry, changes_index));
            }
            self.collect_rows(changes_index, &mut rows);
        }

        match entries[0].changes.write_order {
            // The rows were collected in the order of their keys, which this stable sort keeps.
            WriteOrder::ByKey => rows.sort_by_key(|row| row.operation),
            WriteOrder::RowsByRecord | WriteOrder::AllByRecord => rows.sort_by_key(PendingRow::record_order),
        }

        for run in rows.chunk_by(PendingRow::can_share_step) {
            let step_rows = run.iter().map(|pending| pending.row);
            self.append_step(steps, run[0].changes_index, run[0].operation, step_rows);
        }
    }

    /// Adds the rows of one entry to `rows`, each with its operation.
    fn collect_rows<'p>(&'p self, changes_index: usize, rows: &mut Vec<PendingRow<'p>>) {
        let entry = &self.table_changes[changes_index];
        let changes = &entry.changes;
        let operation_of_group = operation_per_group(entry);

        // `RowsByRecord` keeps only the writes in the order of their records. Its deletes all get the
        // earliest sequence, so they run first and stay in the order of their keys. A change in a later pass
        // keeps its own sequence, because it must follow an earlier change of its key.
        let deletes_come_first = changes.is_first_pass && changes.write_order == WriteOrder::RowsByRecord;
        let pending = |operation: Operation, sequence, row| {
            let runs_first = deletes_come_first && !operation.writes_rows();
            let sequence = if runs_first { ChangeSequence::BEFORE_ALL } else { sequence };
            PendingRow { sequence, changes_index, operation, row }
        };

        if let Some((_, sequence)) = changes.truncate {
            static NO_COLUMNS: RowGroup = RowGroup::EMPTY;
            let empty_row = StepRow { group: &NO_COLUMNS, index: 0, sources: &[] };
            rows.push(pending(Operation::Truncate, sequence, empty_row));
        }

        rows.extend(changes.order.iter().map(|row| {
            let operation = match row.set {
                RowSet::ChangedBeforeDeletes => Operation::Find,
                RowSet::Deletes => Operation::Delete,
                RowSet::UpdateOnly => Operation::Update,
                RowSet::Writes => operation_of_group[row.group],
            };
            pending(operation, row.sequence, step_row(entry, row))
        }));
    }

    /// Appends a step with these rows. Ordered inserts and custom statements extend a last step of the same
    /// kind instead, because every server applies their rows strictly one after another.
    fn append_step<'p>(
        &'p self,
        steps: &mut Vec<Step<'p, T>>,
        changes_index: usize,
        operation: Operation,
        rows: impl ExactSizeIterator<Item = StepRow<'p>>,
    ) {
        if rows.len() == 0 {
            return;
        }

        let entry = &self.table_changes[changes_index];
        let is_ordered = match entry.changes.write_order {
            WriteOrder::ByKey => false,
            WriteOrder::RowsByRecord => operation.writes_rows(),
            WriteOrder::AllByRecord => true,
        };
        let can_extend = |last: &Step<'_, T>| {
            is_ordered
                && matches!(operation, Operation::Insert | Operation::Custom)
                && last.operation == operation
                && have_same_target_record_and_version(last.table_changes, entry)
        };

        match steps.last_mut() {
            Some(last) if can_extend(last) => last.rows.extend(rows),
            _ => steps.push(Step {
                table_changes: entry,
                changes_index,
                operation,
                rows: rows.collect(),
                is_ordered,
                has_fallback: false,
            }),
        }
    }
}

/// Returns whether two entries have the same target and the same version column. If the batch was encoded
/// record by record, they must also come from the same record.
fn have_same_target_record_and_version<T>(one: &TableChanges<T>, other: &TableChanges<T>) -> bool {
    one.changes.record == other.changes.record
        && one.target == other.target
        && one.changes.merge.version == other.changes.merge.version
}

/// Returns whether the rows of two consecutive entries are sorted together, so that their steps may
/// alternate.
fn are_sorted_together<T>(one: &TableChanges<T>, next: &TableChanges<T>) -> bool {
    one.changes.stage == next.changes.stage
        && match (one.changes.write_order, next.changes.write_order) {
            (WriteOrder::AllByRecord, WriteOrder::AllByRecord) => true,
            // This order holds only within one target, all of whose entries have the same order.
            (WriteOrder::RowsByRecord, _) => one.target == next.target,
            _ => false,
        }
}

/// Returns whether an entry changes rows in another order than that of their keys, and can lock them by key
/// beforehand. Transactions that change the same rows would otherwise deadlock.
fn needs_lock_step<T: Table>(entry: &TableChanges<T>) -> bool {
    let changes = &entry.changes;
    let changes_rows_by_key = entry.mode.folds();
    let follows_records = changes.write_order != WriteOrder::ByKey;
    // The first pass has every key of its stage, so later passes need no locks.
    if !changes_rows_by_key || !follows_records || !changes.is_first_pass {
        return false;
    }

    // Such a table has a stage for every delete, so no single step could lock all of its rows.
    if entry.table.deletes_reach_other_rows() {
        return false;
    }

    // In these modes, `changes.order` lists the rows by key.
    let records_are_in_key_order = changes.order.is_sorted_by_key(|row| row.sequence);
    !records_are_in_key_order
}

/// Returns a step that locks the rows of an entry in the order of their keys.
fn lock_step<T>(entry: &TableChanges<T>, changes_index: usize) -> Step<'_, T> {
    let rows = entry.changes.order.iter().map(|row| StepRow { sources: &[], ..step_row(entry, row) });
    Step {
        table_changes: entry,
        changes_index,
        operation: Operation::Lock,
        rows: rows.collect(),
        is_ordered: false,
        has_fallback: false,
    }
}

#[inline]
fn step_row<'p, T>(entry: &'p TableChanges<T>, row: &SequencedRow) -> StepRow<'p> {
    let selected = entry.changes.selected(row.set, row.group);
    StepRow {
        group: selected.group,
        index: selected.rows[row.nth],
        sources: selected.sources.get(row.nth).map_or(&[], Vec::as_slice),
    }
}
