//! Turns the changes of a batch into the one ordered list of steps that every SQL connector writes.
//!
//! Invariants: a connector runs the steps in order, and decides only how to send them. A complete record has the
//! effect of the server's own upsert. A partial one is judged by the row that results, so its row is looked up.

use std::borrow::Cow;

use super::changes::{BatchChanges, TableChanges};
use crate::batch::changes::{PlacedRow, RecordPosition, RowSet};
use crate::batch::encode::append_key;
use crate::batch::order::{BatchPlace, WriteOrder};
use crate::batch::rows::RowGroup;
use crate::table::column::{AcceptedValueKind, Table};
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
    /// Looks each row up. If it exists, it is updated or left unchanged, as the mode says. Otherwise it is written
    /// as by `Insert`, which also handles a row that another transaction has inserted meanwhile.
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
        self > Self::Delete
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
    /// Whether the step is repeated as `UpdateOrInsert` if the server rejects it. See [`Search`](super::Search).
    pub has_fallback: bool,
}

/// An encoded row or key.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct StepRow<'p> {
    pub group: &'p RowGroup,
    pub index: usize,
    /// The records that are bad if the row does not exist.
    pub sources: &'p [RecordPosition],
}

impl<T: Table> Step<'_, T> {
    /// Returns whether the fallback begins with a trial. See [`Search`](super::Search).
    pub fn needs_trial(&self) -> bool {
        self.has_fallback
            && self.table_changes.mode == Mode::Upsert
            && self.table_changes.table.behaviour().insert_triggers.is_some()
    }
}

impl<'p> StepRow<'p> {
    /// Returns the value of a column, or `None` if it is NULL or omitted.
    pub fn cell(self, column: usize) -> Option<&'p [u8]> {
        self.group.cells(self.index).nth(self.group.columns.binary_search(&column).ok()?).flatten()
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
    /// Where in the batch the change comes from.
    position: BatchPlace,
    changes_index: usize,
    operation: Operation,
    row: StepRow<'p>,
}

impl<T: Table> BatchChanges<T> {
    /// Returns the steps that apply these changes.
    pub fn steps(&self) -> Vec<Step<'_, T>> {
        let mut steps = Vec::new();
        let mut changes_index = 0;
        for interleaved in self.table_changes.chunk_by(are_interleaved) {
            // The rows of plain inserts are already in order, and sorting them would cost a copy.
            if let [table_changes] = interleaved
                && table_changes.changes.is_one_each
                && table_changes.changes.truncate.is_none()
            {
                let rows = table_changes.changes.order.iter().map(|row| step_row(table_changes, row));
                self.append(&mut steps, changes_index, write_operation(table_changes), rows);
                changes_index += 1;
                continue;
            }

            let mut rows = Vec::new();
            for table_changes in interleaved {
                steps.extend(lock_step(table_changes, changes_index));
                self.collect_rows(changes_index, &mut rows);
                changes_index += 1;
            }
            match interleaved[0].changes.write_order {
                WriteOrder::ByKey => rows.sort_by_key(|row| row.operation),
                // The deletes of one value come before its rows.
                WriteOrder::RowsByRecord | WriteOrder::AllByRecord => rows.sort_by_key(|row| {
                    let change = row.operation.writes_rows().then_some(row.position.change);
                    (row.position.value, change, row.changes_index, row.operation)
                }),
            }

            for run in rows.chunk_by(|one, next| {
                (one.changes_index, one.operation) == (next.changes_index, next.operation)
            }) {
                self.append(
                    &mut steps,
                    run[0].changes_index,
                    run[0].operation,
                    run.iter().map(|pending| pending.row),
                );
            }
        }
        steps
    }

    fn collect_rows<'p>(&'p self, changes_index: usize, rows: &mut Vec<PendingRow<'p>>) {
        let table_changes = &self.table_changes[changes_index];
        let changes = &table_changes.changes;
        let writes = write_operations(table_changes);
        let deletes_come_first = changes.is_first_pass && changes.write_order == WriteOrder::RowsByRecord;
        let pending = |operation: Operation, position, row| {
            let position =
                if deletes_come_first && !operation.writes_rows() { BatchPlace::default() } else { position };
            PendingRow { position, changes_index, operation, row }
        };

        if let Some((_, position)) = changes.truncate {
            static NO_COLUMNS: RowGroup = RowGroup::EMPTY;
            rows.push(pending(
                Operation::Truncate,
                position,
                StepRow { group: &NO_COLUMNS, index: 0, sources: &[] },
            ));
        }

        rows.extend(changes.order.iter().map(|row| {
            let operation = match row.set {
                RowSet::ChangedBeforeDeletes => Operation::Find,
                RowSet::Deletes => Operation::Delete,
                RowSet::Updates => Operation::Update,
                RowSet::Groups => writes[row.group],
            };
            pending(operation, row.place, step_row(table_changes, row))
        }));
    }

    /// Appends a step, or extends the last one if every server applies such rows strictly one after another.
    fn append<'p>(
        &'p self,
        steps: &mut Vec<Step<'p, T>>,
        changes_index: usize,
        operation: Operation,
        rows: impl ExactSizeIterator<Item = StepRow<'p>>,
    ) {
        let table_changes = &self.table_changes[changes_index];
        let is_ordered = match table_changes.changes.write_order {
            WriteOrder::ByKey => false,
            WriteOrder::RowsByRecord => operation.writes_rows(),
            WriteOrder::AllByRecord => true,
        };
        let continues = |last: &&mut Step<'_, T>| {
            is_ordered
                && matches!(operation, Operation::Insert | Operation::Custom)
                && last.operation == operation
                && last.table_changes.changes.record == table_changes.changes.record
                && last.table_changes.target == table_changes.target
                && last.table_changes.changes.merge.version == table_changes.changes.merge.version
        };

        match steps.last_mut().filter(continues) {
            _ if rows.len() == 0 => {}
            Some(last) => last.rows.extend(rows),
            None => steps.push(Step {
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

/// Returns whether the rows of two consecutive changes are brought into one order.
fn are_interleaved<T>(one: &TableChanges<T>, next: &TableChanges<T>) -> bool {
    one.changes.stage == next.changes.stage
        && match (one.changes.write_order, next.changes.write_order) {
            (WriteOrder::AllByRecord, WriteOrder::AllByRecord) => true,
            (WriteOrder::RowsByRecord, _) => one.target == next.target,
            _ => false,
        }
}

/// Returns a step that locks rows in the order of their keys, if they are then changed in another order.
/// Transactions that change the same rows would otherwise deadlock.
fn lock_step<T: Table>(table_changes: &TableChanges<T>, changes_index: usize) -> Option<Step<'_, T>> {
    let changes = &table_changes.changes;
    // A table with cascades has a stage for every delete, so no single step could lock all of its rows.
    let is_needed = table_changes.mode.folds()
        && changes.is_first_pass
        && changes.write_order != WriteOrder::ByKey
        && !table_changes.table.deletes_reach_other_rows()
        && !changes.order.is_sorted_by_key(|row| row.place);
    is_needed.then(|| {
        let rows = changes
            .order
            .iter()
            .map(|row| StepRow { sources: &[], ..step_row(table_changes, row) })
            .collect();
        Step {
            table_changes,
            changes_index,
            operation: Operation::Lock,
            rows,
            is_ordered: false,
            has_fallback: false,
        }
    })
}

/// Returns the operation that writes a complete row.
fn write_operation<T>(table_changes: &TableChanges<T>) -> Operation {
    match table_changes.mode {
        _ if table_changes.changes.is_statement => Operation::Custom,
        Mode::Update => Operation::Update,
        _ => Operation::Insert,
    }
}

/// Returns the operation that writes the rows of each group.
fn write_operations<T: Table>(table_changes: &TableChanges<T>) -> Vec<Operation> {
    let groups = table_changes.changes.groups.groups();
    if !table_changes.may_meet_own_row() {
        return vec![write_operation(table_changes); groups.len()];
    }

    let operation = |looks_up| if looks_up { Operation::UpdateOrInsert } else { Operation::Insert };
    let behaviour = table_changes.table.behaviour();
    if let Some(triggers) = &behaviour.insert_triggers {
        let update_runs_triggers = table_changes.mode == Mode::Upsert && triggers.insert_only.is_empty();
        let needs_lookup = |group: &RowGroup| {
            // A record that has only its key causes no UPDATE, so it would reach no trigger at all.
            let has_changes = group.columns.len() > table_changes.key.len();
            is_partial(table_changes, group, &triggers.needed_columns, &behaviour.checked_columns)
                || (update_runs_triggers
                    && has_changes
                    && is_partial(table_changes, group, &triggers.read_columns, &triggers.read_columns))
        };
        return groups.iter().map(|group| operation(needs_lookup(group))).collect();
    }

    // Without such triggers, a lookup does not change the result of a complete row, so all rows share a step.
    let needs_lookup = |group: &RowGroup| {
        let may_leave_row_unchanged =
            table_changes.may_ignore_rows() || group.columns.len() == table_changes.key.len();
        (behaviour.conflicts_fire_triggers && may_leave_row_unchanged)
            || is_partial(table_changes, group, &behaviour.checked_columns, &behaviour.checked_columns)
    };
    vec![operation(table_changes.changes.groups().any(|rows| needs_lookup(rows.group))); groups.len()]
}

/// Returns whether the rows of a group omit one of the `needed` columns, or add to an `inspected` one.
fn is_partial<T: Table>(
    table_changes: &TableChanges<T>,
    group: &RowGroup,
    needed: &[usize],
    inspected: &[usize],
) -> bool {
    let merge = &table_changes.changes.merge;
    let stored = merge.stored_columns(&group.columns);
    let is_omitted = |column: &usize| {
        table_changes.table.columns()[*column].takes != AcceptedValueKind::Generated
            && !stored.contains(column)
    };
    needed.iter().any(is_omitted)
        || merge.accumulated_columns().any(|column| stored.contains(column) && inspected.contains(column))
}

#[inline]
fn step_row<'p, T>(table_changes: &'p TableChanges<T>, row: &PlacedRow) -> StepRow<'p> {
    let selected = table_changes.changes.selected(row.set, row.group);
    StepRow {
        group: selected.group,
        index: selected.rows[row.nth],
        sources: selected.sources.get(row.nth).map_or(&[], Vec::as_slice),
    }
}
