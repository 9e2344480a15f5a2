//! Turns the changes of a batch into the one ordered list of steps that every SQL connector writes.
//!
//! A [`Step`] here is one SQL operation on many rows of a table. It is not a
//! [`RowStep`](crate::route::step::RowStep), which is what a single record asks for. The input is a list of
//! [`TableChanges`], one for each pass of each [stage](crate::batch::stages). Their rows are stored in
//! *groups*, and the rows of a group have the same columns.
//!
//! Invariants:
//!
//! - A connector runs the steps in order, and decides only how to send them.
//! - A record with all columns has the effect of the server's own upsert.
//! - A record that omits columns is checked together with the stored row. The server's upsert would give
//!   constraints and triggers the defaults of those columns instead, so the row is looked up first if a
//!   constraint or a trigger reads an omitted column.

use std::borrow::Cow;

use super::changes::{BatchChanges, TableChanges};
use crate::batch::changes::{RecordPosition, RowSet, SequencedRow};
use crate::batch::encode::append_key;
use crate::batch::order::{ChangeSequence, WriteOrder};
use crate::batch::rows::RowGroup;
use crate::table::column::{AcceptedValueKind, Table};
use crate::table::insert_triggers::InsertTriggers;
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
    /// The index of `table_changes` in [`BatchChanges::table_changes`].
    pub changes_index: usize,
    pub operation: Operation,
    /// There is at least one row. Only in an ordered `Insert` can a key be written twice, and then the two
    /// rows are in different groups.
    pub rows: Vec<StepRow<'p>>,
    /// Whether the rows must take effect one after another. If not, they are sorted by key.
    pub is_ordered: bool,
    /// Whether the step is repeated as `UpdateOrInsert` if the server rejects it. That repetition is its
    /// *fallback*. Only the steps of a [`Search`](super::Search) have one.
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

        for interleaved in self.table_changes.chunk_by(are_interleaved) {
            // The rows of plain inserts are already in order, and sorting them would cost a copy.
            if let [table_changes] = interleaved
                && table_changes.changes.has_one_row_per_record
                && table_changes.changes.truncate.is_none()
            {
                let rows = table_changes.changes.order.iter().map(|row| step_row(table_changes, row));
                self.append(&mut steps, first_index, write_operation(table_changes), rows);
            } else {
                self.append_interleaved(&mut steps, first_index, interleaved);
            }
            first_index += interleaved.len();
        }

        steps
    }

    /// Sorts the rows of consecutive changes into one order, and appends their steps. `interleaved` begins at
    /// `first_index` of `self.table_changes`.
    fn append_interleaved<'p>(
        &'p self,
        steps: &mut Vec<Step<'p, T>>,
        first_index: usize,
        interleaved: &'p [TableChanges<T>],
    ) {
        let mut rows = Vec::new();
        for (changes_index, table_changes) in (first_index..).zip(interleaved) {
            steps.extend(lock_step(table_changes, changes_index));
            self.collect_rows(changes_index, &mut rows);
        }

        match interleaved[0].changes.write_order {
            // The sort is stable, so the rows of each operation stay in the order of their keys.
            WriteOrder::ByKey => rows.sort_by_key(|row| row.operation),
            WriteOrder::RowsByRecord | WriteOrder::AllByRecord => rows.sort_by_key(PendingRow::record_order),
        }

        for run in rows.chunk_by(PendingRow::can_share_step) {
            self.append(steps, run[0].changes_index, run[0].operation, run.iter().map(|pending| pending.row));
        }
    }

    /// Adds the rows of one entry of `self.table_changes` to `rows`, each with its operation.
    fn collect_rows<'p>(&'p self, changes_index: usize, rows: &mut Vec<PendingRow<'p>>) {
        let table_changes = &self.table_changes[changes_index];
        let changes = &table_changes.changes;
        let operation_of_group = write_operations(table_changes);

        let deletes_come_first = changes.is_first_pass && changes.write_order == WriteOrder::RowsByRecord;
        let pending = |operation: Operation, sequence, row| {
            let runs_first = deletes_come_first && !operation.writes_rows();
            let sequence = if runs_first { ChangeSequence::BEFORE_ALL } else { sequence };
            PendingRow { sequence, changes_index, operation, row }
        };

        if let Some((_, sequence)) = changes.truncate {
            static NO_COLUMNS: RowGroup = RowGroup::EMPTY;
            rows.push(pending(
                Operation::Truncate,
                sequence,
                StepRow { group: &NO_COLUMNS, index: 0, sources: &[] },
            ));
        }

        rows.extend(changes.order.iter().map(|row| {
            let operation = match row.set {
                RowSet::ChangedBeforeDeletes => Operation::Find,
                RowSet::Deletes => Operation::Delete,
                RowSet::UpdateOnly => Operation::Update,
                RowSet::Writes => operation_of_group[row.group],
            };
            pending(operation, row.sequence, step_row(table_changes, row))
        }));
    }

    /// Appends a step with these rows. Ordered inserts and custom statements extend a last step of the same
    /// kind instead, because every server applies their rows strictly one after another.
    fn append<'p>(
        &'p self,
        steps: &mut Vec<Step<'p, T>>,
        changes_index: usize,
        operation: Operation,
        rows: impl ExactSizeIterator<Item = StepRow<'p>>,
    ) {
        if rows.len() == 0 {
            return;
        }

        let table_changes = &self.table_changes[changes_index];
        let is_ordered = match table_changes.changes.write_order {
            WriteOrder::ByKey => false,
            WriteOrder::RowsByRecord => operation.writes_rows(),
            WriteOrder::AllByRecord => true,
        };
        let can_extend = |last: &Step<'_, T>| {
            is_ordered
                && matches!(operation, Operation::Insert | Operation::Custom)
                && last.operation == operation
                && have_same_target_record_and_version(last.table_changes, table_changes)
        };

        match steps.last_mut() {
            Some(last) if can_extend(last) => last.rows.extend(rows),
            _ => steps.push(Step {
                table_changes,
                changes_index,
                operation,
                rows: rows.collect(),
                is_ordered,
                has_fallback: false,
            }),
        }
    }
}

/// Returns whether two changes have the same target and the same version column. If the batch was encoded
/// record by record, they must also come from the same record.
fn have_same_target_record_and_version<T>(one: &TableChanges<T>, other: &TableChanges<T>) -> bool {
    one.changes.record == other.changes.record
        && one.target == other.target
        && one.changes.merge.version == other.changes.merge.version
}

/// Returns whether the rows of two consecutive changes are sorted together, so that their steps may
/// alternate.
fn are_interleaved<T>(one: &TableChanges<T>, next: &TableChanges<T>) -> bool {
    one.changes.stage == next.changes.stage
        && match (one.changes.write_order, next.changes.write_order) {
            (WriteOrder::AllByRecord, WriteOrder::AllByRecord) => true,
            // This order holds only within one target, all of whose changes have the same order.
            (WriteOrder::RowsByRecord, _) => one.target == next.target,
            _ => false,
        }
}

/// Returns a step that locks rows in the order of their keys, if they are then changed in another order.
/// Transactions that change the same rows would otherwise deadlock.
fn lock_step<T: Table>(table_changes: &TableChanges<T>, changes_index: usize) -> Option<Step<'_, T>> {
    let changes = &table_changes.changes;
    // The first pass has every key of its stage, so later passes need no locks. A table with cascades has a
    // stage for every delete, so no single step could lock all of its rows. `changes.order` is sorted by key,
    // so the last condition compares the order of the keys with that of the records.
    let is_needed = table_changes.mode.folds()
        && changes.is_first_pass
        && changes.write_order != WriteOrder::ByKey
        && !table_changes.table.deletes_reach_other_rows()
        && !changes.order.is_sorted_by_key(|row| row.sequence);
    if !is_needed {
        return None;
    }

    let rows = changes.order.iter().map(|row| StepRow { sources: &[], ..step_row(table_changes, row) });
    Some(Step {
        table_changes,
        changes_index,
        operation: Operation::Lock,
        rows: rows.collect(),
        is_ordered: false,
        has_fallback: false,
    })
}

/// Returns the operation that writes a row that needs no lookup.
fn write_operation<T>(table_changes: &TableChanges<T>) -> Operation {
    if table_changes.changes.is_statement {
        Operation::Custom
    } else if table_changes.mode == Mode::Update {
        Operation::Update
    } else {
        Operation::Insert
    }
}

/// Returns the operation that writes the rows of each group.
fn write_operations<T: Table>(table_changes: &TableChanges<T>) -> Vec<Operation> {
    let groups = table_changes.changes.groups.groups();
    if !table_changes.may_conflict_on_key() {
        return vec![write_operation(table_changes); groups.len()];
    }

    let operation = |needs_lookup| if needs_lookup { Operation::UpdateOrInsert } else { Operation::Insert };
    if let Some(triggers) = &table_changes.table.behaviour().insert_triggers {
        let needs_lookup = |group| needs_lookup_with_insert_triggers(table_changes, group, triggers);
        return groups.iter().map(|group| operation(needs_lookup(group))).collect();
    }

    // Without insert triggers, a lookup does not change the result of any other row, so all rows share a
    // step.
    let mut written_groups = table_changes.changes.groups();
    let needs_lookup =
        written_groups.any(|rows| needs_lookup_without_insert_triggers(table_changes, rows.group));
    vec![operation(needs_lookup); groups.len()]
}

/// Returns whether the rows of a group must be looked up, in a table with BEFORE INSERT triggers. A row that
/// is found is updated, and so bypasses those triggers.
fn needs_lookup_with_insert_triggers<T: Table>(
    table_changes: &TableChanges<T>,
    group: &RowGroup,
    triggers: &InsertTriggers,
) -> bool {
    let written = table_changes.changes.merge.stored_columns(&group.columns);

    // The server could reject such a row as a new one, although it is valid as an update.
    let checked_columns = &table_changes.table.behaviour().checked_columns;
    if omits_any(table_changes, &written, &triggers.needed_columns)
        || adds_to_any(table_changes, &written, checked_columns)
    {
        return true;
    }

    // A BEFORE INSERT trigger would see the default of an omitted column, or the amount to add, instead of
    // the column's final value. An update avoids that, but is used only if it runs the same triggers. A
    // record that has only its key causes no UPDATE, and would run none.
    let update_runs_triggers = table_changes.mode == Mode::Upsert && triggers.insert_only.is_empty();
    let has_changes = group.columns.len() > table_changes.key.len();
    update_runs_triggers && has_changes && lacks_final_value(table_changes, &written, &triggers.read_columns)
}

/// Returns whether the rows of a group must be looked up, in a table without BEFORE INSERT triggers.
fn needs_lookup_without_insert_triggers<T: Table>(table_changes: &TableChanges<T>, group: &RowGroup) -> bool {
    let behaviour = table_changes.table.behaviour();
    let has_only_key = group.columns.len() == table_changes.key.len();
    let may_leave_row_unchanged = table_changes.may_ignore_rows() || has_only_key;
    // The server's upsert would fire the update triggers for a row that it does not change.
    if behaviour.conflicts_fire_triggers && may_leave_row_unchanged {
        return true;
    }

    let written = table_changes.changes.merge.stored_columns(&group.columns);
    lacks_final_value(table_changes, &written, &behaviour.checked_columns)
}

/// Returns whether the final value of one of `columns` depends on the existing row, if a write sets
/// `written`.
fn lacks_final_value<T: Table>(
    table_changes: &TableChanges<T>,
    written: &[usize],
    columns: &[usize],
) -> bool {
    omits_any(table_changes, written, columns) || adds_to_any(table_changes, written, columns)
}

/// Returns whether one of `columns` is not among the `written` ones. Generated columns do not count.
fn omits_any<T: Table>(table_changes: &TableChanges<T>, written: &[usize], columns: &[usize]) -> bool {
    let is_generated =
        |column: usize| table_changes.table.columns()[column].takes == AcceptedValueKind::Generated;
    columns.iter().any(|column| !is_generated(*column) && !written.contains(column))
}

/// Returns whether one of `columns` is `written` by adding to its existing value, instead of replacing it.
fn adds_to_any<T>(table_changes: &TableChanges<T>, written: &[usize], columns: &[usize]) -> bool {
    let mut accumulated = table_changes.changes.merge.accumulated_columns();
    accumulated.any(|column| written.contains(column) && columns.contains(column))
}

#[inline]
fn step_row<'p, T>(table_changes: &'p TableChanges<T>, row: &SequencedRow) -> StepRow<'p> {
    let selected = table_changes.changes.selected(row.set, row.group);
    StepRow {
        group: selected.group,
        index: selected.rows[row.nth],
        sources: selected.sources.get(row.nth).map_or(&[], Vec::as_slice),
    }
}
