//! Decides which columns a shared upsert keeps on Postgres, in addition to the rules of
//! [`Step::may_keep`](oncesink_sql::internal::sink::Step::may_keep).
//!
//! Invariant: the statement for a shared run has the effect of writing its rows one at a time. That includes
//! the numbers that they draw from sequences.

use std::sync::PoisonError;

use oncesink_sql::internal::sink::StepRow;

use super::{RowSource, lookup};
use crate::catalog::{self, SequenceColumn};
use crate::changes::{Step, TableChanges};

/// Returns the columns to keep, in ascending order. There are none unless the rows of the step differ.
pub(crate) fn kept_columns(step: &Step<'_>) -> Vec<usize> {
    let table = &*step.table_changes.table;
    let mut columns = step.columns_to_keep();
    columns.retain(|column| table.can_keep(*column));

    // A user's code could see the rows that its statement has written, or miss them.
    if columns.is_empty() || catalog::may_run_queries(table) {
        return Vec::new();
    }

    // Without arrays, each omitted value would be a parameter of its own, which can be slower than a block.
    let stored = step.table_changes.all_columns(&step.rows);
    if !RowSource::uses_arrays(table, &stored) || !spares_sequences(step.table_changes) {
        return Vec::new();
    }

    // Some unique indexes and foreign keys are checked at the end of a statement, and would see the later
    // rows.
    if lookup::order_of_updates_matters(step.table_changes, &stored) || would_lock_more_rows(step) {
        return Vec::new();
    }

    // The server writes some values again when they are kept, so their columns are kept only as needed.
    let is_costly =
        |column: &usize| table.has_large_modifier(*column) && needs_separate_update(step.table_changes);
    let mut ever_kept = table.kept_columns.lock().unwrap_or_else(PoisonError::into_inner);
    ever_kept.extend(columns.iter().filter(|column| !is_costly(column)));

    columns.extend(ever_kept.iter().filter(|column| step.may_keep(**column) && !is_costly(column)));
    columns.sort_unstable();
    columns.dedup();
    columns
}

/// Returns whether the rows are written by [`lookup::update_and_insert`]. Its new values have no type
/// modifier, so neither has a kept one. To apply the modifier again, the server must copy the stored value.
fn needs_separate_update(table_changes: &TableChanges) -> bool {
    !lookup::sequences_to_spare(table_changes, &table_changes.key).iter().all(can_be_proposed)
}

fn can_be_proposed(sequence: &&SequenceColumn) -> bool {
    sequence.callable.is_some() && sequence.may_reuse_id
}

/// Returns whether a row has nothing but its key. By itself, it locks no existing row, whereas a shared
/// upsert locks all. With a timestamp trigger, a batch of single rows locks them all in advance.
fn would_lock_more_rows(step: &Step<'_>) -> bool {
    let TableChanges { table, key, .. } = step.table_changes;
    let has_only_key = |row: &StepRow<'_>| row.group.columns.iter().all(|column| key.contains(column));

    table.behaviour.triggers.is_empty() && step.rows.iter().any(has_only_key)
}

/// Returns whether one statement can leave the sequences alone for existing rows, as single rows do, and
/// takes no further locks for that.
fn spares_sequences(table_changes: &TableChanges) -> bool {
    let TableChanges { table, key, .. } = table_changes;
    let sequences = lookup::sequences_to_spare(table_changes, key);
    if sequences.is_empty() {
        return true;
    }

    let may_update = table.behaviour.insert_triggers.is_none();

    table.has_plain_lookups() && (may_update || sequences.iter().all(can_be_proposed))
}
