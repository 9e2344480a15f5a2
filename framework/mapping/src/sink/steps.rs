//! Turns the changes of a batch into the one ordered list of steps that every SQL connector writes.
//!
//! A [`Step`] is one SQL operation on many rows of a table. For example, three records write key 3, delete
//! key 2 and write key 1. Their steps depend on the [`WriteOrder`] that the table needs:
//!
//! | `WriteOrder`   | Steps                                                      |
//! |----------------|------------------------------------------------------------|
//! | `ByKey`        | `Delete [2]`, `Insert [1, 3]`                              |
//! | `RowsByRecord` | `Lock [1, 2, 3]`, `Delete [2]`, `Insert [3, 1]`            |
//! | `AllByRecord`  | `Lock [1, 2, 3]`, `Insert [3]`, `Delete [2]`, `Insert [1]` |
//!
//! The input is a list of *entries*, the [`TableChanges`]. Each has rows for one table mapping, and they are
//! normally written one entry after another. If a key has changes that could not be merged, the later ones
//! are in a further entry, which is called a later [pass](crate::batch::stages).
//!
//! [`BatchChanges::steps`] works in three parts:
//!
//! 1. It finds the consecutive entries whose rows must be brought into one order.
//! 2. It gives each of their rows an operation, and sorts the rows.
//! 3. It makes one step of the consecutive rows that have the same entry and the same operation.
//!
//! A connector with row locks then calls [`add_lock_steps`](super::add_lock_steps), because only it knows in
//! which order its statements lock rows.
//!
//! Invariant: a connector runs the steps in order, and decides only how to send them.

use std::borrow::Cow;

use super::changes::{BatchChanges, TableChanges};
use super::lookup::{operation_per_group, plain_write_operation};
use crate::batch::changes::{RecordPosition, RowSet, SequencedRow};
use crate::batch::order::{ChangeSequence, WriteOrder};
use crate::row::append_key;
use crate::row::groups::RowGroup;
use crate::table::column::Table;

/// What a step does with its rows. The variants are listed in the order in which they run, unless the order
/// of the records decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(missing_docs)]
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
#[allow(missing_docs)]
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
    /// Whether the connector repeats the step as `UpdateOrInsert` if the server rejects it. Only the steps of
    /// a [`Search`](super::Search) for rejected records do that.
    pub has_fallback: bool,
}

/// An encoded row or key.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct StepRow<'p> {
    /// The encoded rows that have the same columns as this one.
    pub group: &'p RowGroup,
    /// The index of the row in `group`.
    pub index: usize,
    /// The records that are bad if the row does not exist.
    pub sources: &'p [RecordPosition],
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
        let (mut unread, mut cells) = (self.group.columns.as_slice(), self.group.cells(self.index));
        // All columns from this one on are still unread.
        let mut lowest = 0;

        columns.iter().map(move |column| {
            if *column < lowest {
                return self.cell(*column);
            }

            lowest = column + 1;
            while let Some((next, later)) = unread.split_first().filter(|(next, _)| *next <= column) {
                unread = later;
                let cell = cells.next()?;
                if next == column {
                    return cell;
                }
            }
            None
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

    /// Returns whether two rows have values for the same columns.
    #[inline]
    pub fn has_same_columns(&self, other: &Self) -> bool {
        std::ptr::eq(self.group, other.group) || self.group.columns == other.group.columns
    }
}

/// A row that has not been put into a step yet.
struct PendingRow<'p> {
    /// When the row is written, if its table keeps the order of the records. See [`turn_of`].
    turn: ChangeSequence,
    entry_index: usize,
    operation: Operation,
    row: StepRow<'p>,
}

impl PendingRow<'_> {
    fn can_share_step(&self, next: &Self) -> bool {
        self.entry_index == next.entry_index && self.operation == next.operation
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
                let rows = entry.changes.all_rows.iter().map(|row| step_row(entry, row));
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
        for (entry_index, entry) in (first_index..).zip(entries) {
            if needs_lock_step(entry) {
                steps.push(lock_step(entry, entry_index));
            }
            collect_rows(entry, entry_index, &mut rows);
        }

        // Both sorts are stable, so rows that compare equal keep the order of their keys.
        if entries[0].changes.write_order == WriteOrder::ByKey {
            rows.sort_by_key(|row| row.operation);
        } else {
            rows.sort_by_key(|row| (row.turn, row.entry_index, row.operation));
        }

        for same_step in rows.chunk_by(PendingRow::can_share_step) {
            let PendingRow { entry_index, operation, .. } = same_step[0];
            self.append_step(steps, entry_index, operation, same_step.iter().map(|pending| pending.row));
        }
    }

    /// Appends a step with these rows. Ordered inserts and custom statements extend a last step of the same
    /// kind instead, because every server applies their rows strictly one after another.
    fn append_step<'p>(
        &'p self,
        steps: &mut Vec<Step<'p, T>>,
        entry_index: usize,
        operation: Operation,
        rows: impl ExactSizeIterator<Item = StepRow<'p>>,
    ) {
        if rows.len() == 0 {
            return;
        }

        let entry = &self.table_changes[entry_index];
        let is_ordered = match entry.changes.write_order {
            // The first pass of unmerged totals has locked their rows, so the others can share a statement.
            WriteOrder::ByKey => {
                !entry.changes.is_merged && !entry.changes.is_first_pass && operation == Operation::Insert
            }
            WriteOrder::RowsByRecord => operation.writes_rows(),
            WriteOrder::AllByRecord => true,
        };
        let can_extend = |last: &Step<'_, T>| {
            is_ordered
                && last.is_ordered
                && matches!(operation, Operation::Insert | Operation::Custom)
                && last.operation == operation
                && can_share_statement(last.table_changes, entry)
        };

        match steps.last_mut() {
            Some(last) if can_extend(last) => last.rows.extend(rows),
            _ => steps.push(Step {
                table_changes: entry,
                changes_index: entry_index,
                operation,
                rows: rows.collect(),
                is_ordered,
                has_fallback: false,
            }),
        }
    }
}

/// Adds the rows of one entry to `rows`, each with its operation and its turn.
fn collect_rows<'p, T: Table>(
    entry: &'p TableChanges<T>,
    entry_index: usize,
    rows: &mut Vec<PendingRow<'p>>,
) {
    let pending = |operation, sequence, row| PendingRow {
        turn: turn_of(entry, operation, sequence),
        entry_index,
        operation,
        row,
    };

    if let Some((_record, sequence)) = entry.changes.truncate {
        static NO_COLUMNS: RowGroup = RowGroup::EMPTY;
        let empty_row = StepRow { group: &NO_COLUMNS, index: 0, sources: &[] };
        rows.push(pending(Operation::Truncate, sequence, empty_row));
    }

    // Whether a write must look its row up first depends on the columns that it has.
    let operation_of_group = operation_per_group(entry);
    rows.extend(entry.changes.all_rows.iter().map(|row| {
        let operation = match row.set {
            RowSet::ChangedBeforeDeletes => Operation::Find,
            RowSet::Deletes => Operation::Delete,
            RowSet::UpdateOnly => Operation::Update,
            RowSet::Writes => operation_of_group[row.group],
        };
        pending(operation, row.sequence, step_row(entry, row))
    }));
}

/// Returns when a change runs in a table that keeps the order of the records. `sequence` says where it occurs
/// in the batch. A write runs there, but a delete runs earlier, as do its `Find` and a truncation.
fn turn_of<T>(entry: &TableChanges<T>, operation: Operation, sequence: ChangeSequence) -> ChangeSequence {
    if operation.writes_rows() {
        return sequence;
    }

    // `RowsByRecord` runs the deletes before all writes. A delete in a later pass is the exception, because
    // it must follow an earlier change of its key.
    if entry.changes.write_order == WriteOrder::RowsByRecord && entry.changes.is_first_pass {
        return ChangeSequence::START_OF_BATCH;
    }

    // A record that replaces the lines of an order, for example, must delete the old ones first.
    sequence.start_of_value()
}

/// Returns whether one statement can write the rows of two entries.
fn can_share_statement<T>(one: &TableChanges<T>, other: &TableChanges<T>) -> bool {
    // `record` is set only during a search for rejected records, which writes each record by itself.
    let is_same_record = one.changes.record == other.changes.record;
    // An entry of snapshot events has no version column, because they are written whatever is stored.
    let is_same_version_column = one.changes.merge.version == other.changes.merge.version;

    one.target == other.target && is_same_record && is_same_version_column
}

/// Returns whether the rows of two consecutive entries are brought into one order, so that their steps may
/// alternate.
fn are_sorted_together<T>(one: &TableChanges<T>, next: &TableChanges<T>) -> bool {
    // A stage is a part of the batch that must be complete before the next one begins.
    if one.changes.stage != next.changes.stage {
        return false;
    }

    match one.changes.write_order {
        WriteOrder::ByKey => false,
        // This order holds among the passes of one table mapping.
        WriteOrder::RowsByRecord => one.target == next.target,
        // This order holds across tables.
        WriteOrder::AllByRecord => next.changes.write_order == WriteOrder::AllByRecord,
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

    // Where deletes cascade, they share no stage with writes, so no single step could lock all the rows.
    if entry.table.deletes_reach_other_rows() {
        return false;
    }

    // The rows are listed by key, so this compares the order of the keys with that of the records.
    let records_are_in_key_order = changes.all_rows.is_sorted_by_key(|row| row.sequence);
    !records_are_in_key_order
}

/// Returns a step that locks the rows of an entry in the order of their keys.
fn lock_step<T>(entry: &TableChanges<T>, entry_index: usize) -> Step<'_, T> {
    let rows = entry.changes.all_rows.iter().map(|row| StepRow { sources: &[], ..step_row(entry, row) });
    Step {
        table_changes: entry,
        changes_index: entry_index,
        operation: Operation::Lock,
        rows: rows.collect(),
        is_ordered: false,
        has_fallback: false,
    }
}

/// Finds the encoded data of a row, which `all_rows` gives only as the `nth` row of a set and a group.
#[inline]
fn step_row<'p, T>(entry: &'p TableChanges<T>, row: &SequencedRow) -> StepRow<'p> {
    let selected = entry.changes.selected(row.set, row.group);
    StepRow {
        group: selected.group,
        index: selected.rows[row.nth],
        sources: selected.sources.get(row.nth).map_or(&[], Vec::as_slice),
    }
}
