//! Chooses the operation that writes a row, above all whether an upsert must look its row up first.
//!
//! The server's own upsert, [`Operation::Insert`], first treats the record as a new row. Constraints and
//! BEFORE INSERT triggers then see the default of an omitted column, or the amount that a running total adds.
//! For example, `CHECK (balance >= 0)` rejects a record that adds -5 to a balance of 50. With a *lookup*,
//! [`Operation::UpdateOrInsert`], an existing row is updated instead, and the check sees 45. The price is
//! that this update bypasses the BEFORE INSERT triggers.
//!
//! Invariants:
//!
//! - A record with all columns has the effect of the server's own upsert.
//! - A record that omits columns is checked together with the stored row.

use super::changes::TableChanges;
use super::steps::Operation;
use crate::dialect::mode::Mode;
use crate::row::groups::RowGroup;
use crate::table::column::{AcceptedValueKind, Table};
use crate::table::insert_triggers::InsertTriggers;

/// Returns the operation that writes a row that needs no lookup.
pub(super) fn plain_write_operation<T>(table_changes: &TableChanges<T>) -> Operation {
    if table_changes.changes.is_statement {
        Operation::Custom
    } else if table_changes.mode == Mode::Update {
        Operation::Update
    } else {
        Operation::Insert
    }
}

/// Returns the operation that writes the rows of each group, indexed by group. The rows of a group have the
/// same columns, so they need the same operation.
pub(super) fn operation_per_group<T: Table>(table_changes: &TableChanges<T>) -> Vec<Operation> {
    let all_groups = table_changes.changes.groups.groups();
    if !table_changes.may_conflict_on_key() {
        return vec![plain_write_operation(table_changes); all_groups.len()];
    }

    // A needless lookup would bypass the insert triggers, so each group is decided separately.
    let operation = |needs_lookup| if needs_lookup { Operation::UpdateOrInsert } else { Operation::Insert };
    if let Some(triggers) = &table_changes.table.behaviour().insert_triggers {
        let needs_lookup = |group| needs_lookup_with_insert_triggers(table_changes, group, triggers);
        return all_groups.iter().map(|group| operation(needs_lookup(group))).collect();
    }

    // Without insert triggers, a needless lookup does not change the result. If one group needs a lookup, all
    // groups therefore get it, so that their rows can share a step.
    let mut groups_with_writes = table_changes.changes.groups();
    let needs_lookup =
        groups_with_writes.any(|rows| needs_lookup_without_insert_triggers(table_changes, rows.group));
    vec![operation(needs_lookup); all_groups.len()]
}

/// Returns whether the rows of a group must be looked up, in a table with BEFORE INSERT triggers.
fn needs_lookup_with_insert_triggers<T: Table>(
    table_changes: &TableChanges<T>,
    group: &RowGroup,
    triggers: &InsertTriggers,
) -> bool {
    let written = table_changes.changes.merge.stored_columns(&group.columns);

    // The server could reject the row as a new one, although it is valid as an update. A new row *needs*, for
    // example, a NOT NULL column without a default. A *checked* column is read by a constraint or a policy.
    let checked_columns = &table_changes.table.behaviour().checked_columns;
    if omits_any(table_changes, &written, &triggers.needed_columns)
        || adds_to_any(table_changes, &written, checked_columns)
    {
        return true;
    }

    // A lookup is optional from here on, so it must not skip a trigger's code. An *insert-only* trigger has
    // code that an UPDATE may not run, and a record that has only its key causes no UPDATE at all.
    let update_runs_triggers = table_changes.mode == Mode::Upsert && triggers.insert_only.is_empty();
    let causes_update = group.columns.len() > table_changes.key.len();
    if !update_runs_triggers || !causes_update {
        return false;
    }

    // A trigger that reads `NEW.balance`, for example, must see the final value of that column.
    lacks_final_value(table_changes, &written, &triggers.read_columns)
}

/// Returns whether the rows of a group must be looked up, in a table without BEFORE INSERT triggers.
fn needs_lookup_without_insert_triggers<T: Table>(table_changes: &TableChanges<T>, group: &RowGroup) -> bool {
    let behaviour = table_changes.table.behaviour();
    let has_only_key = group.columns.len() == table_changes.key.len();
    let may_leave_row_unchanged = table_changes.may_ignore_rows() || has_only_key;

    // MySQL's upsert, for example, fires the update triggers even for a row that it does not change.
    if behaviour.conflicts_fire_triggers && may_leave_row_unchanged {
        return true;
    }

    // A constraint or a policy must see the final values of the columns that it checks.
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
