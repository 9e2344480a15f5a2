//! Keeps the row locks of a table with a timestamp trigger in the order of its keys.
//!
//! A batch can pass through the keys of a table several times. For example, `Delete [20]` followed by
//! `Insert [10]` deadlocks with a transaction that changes key 10 and then key 20. Such a batch first gets the
//! step `Lock [10, 20]`. Partial records, stages and several mappings of one table also cause further passes.
//!
//! Invariants:
//!
//! - A batch that reaches its keys in ascending order gets no further step.
//! - Tables are locked in the order of their mappings. A table without a timestamp trigger is therefore
//!   locked too, but only if the lock step of a later table would otherwise overtake its rows.
//!
//! A row that does not exist cannot be locked, so the order does not cover new rows.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::internal::ordered_map;

use super::steps::{Operation, Step, StepRow};
use crate::batch::order::WriteOrder;
use crate::table::column::Table;

/// Adds the lock steps that a batch needs, once its rows are in their final order. `locks_in_order` says
/// whether the connector's statements for a step lock its rows in the order in which they are listed.
pub fn add_lock_steps<T: Table>(steps: &mut Vec<Step<'_, T>>, locks_in_order: impl Fn(&Step<'_, T>) -> bool) {
    if !steps.iter().any(has_timestamp_trigger) {
        return;
    }

    let ranks = rank_by_target(steps);
    let rank_of = |step: &Step<'_, T>| ranks[&step.table_changes.target];
    let mut first_lock = steps.len();

    // The last table comes first, because its lock step can make those of earlier tables necessary.
    for &rank in BTreeSet::from_iter(ranks.values()).into_iter().rev() {
        let is_own = |step: &Step<'_, T>| rank_of(step) == rank && can_be_locked(step);
        let Some(last) = steps.iter().rposition(is_own) else { continue };
        let first = steps.iter().take_while(|step| rank_of(step) < rank).count();
        let own_steps = Vec::from_iter(steps.iter().filter(|step| is_own(step)));

        let needs_lock = if own_steps.iter().copied().any(has_timestamp_trigger) {
            let follows_later_table = steps[first..last].iter().any(|step| rank_of(step) > rank);
            follows_later_table || !keys_ascend(&own_steps, &locks_in_order)
        } else {
            first_lock < last
        };

        if needs_lock {
            let lock = lock_all(&own_steps);
            steps.retain(|step| step.operation != Operation::Lock || !is_own(step));
            steps.insert(first, lock);
            first_lock = first;
        }
    }
}

fn has_timestamp_trigger<T: Table>(step: &Step<'_, T>) -> bool {
    step.table_changes.table.behaviour().triggers.iter().any(|trigger| trigger.is_timestamp)
}

/// A truncation has no key, and the modes that only insert lack the privilege to lock a row. A record
/// key need not have an index.
fn can_be_locked<T>(step: &Step<'_, T>) -> bool {
    let entry = step.table_changes;
    entry.mode.folds() && step.operation != Operation::Truncate && entry.changes.search.is_none()
}

/// Returns the *rank* of each target, which is the first target that has the same table and key columns.
fn rank_by_target<T: Table>(steps: &[Step<'_, T>]) -> BTreeMap<usize, usize> {
    let targets = ordered_map(steps.iter().map(|step| (step.table_changes.target, step.table_changes)));
    let mut first_targets = BTreeMap::new();

    let with_rank = targets.into_iter().map(|(target, entry)| {
        let rank = first_targets.entry((entry.table.display(), &entry.key)).or_insert(target);
        (target, *rank)
    });
    ordered_map(with_rank)
}

/// Returns whether these steps lock each key before any higher one. A key that occurs again is locked already.
fn keys_ascend<T: Table>(steps: &[&Step<'_, T>], locks_in_order: impl Fn(&Step<'_, T>) -> bool) -> bool {
    let mut locked: Vec<Vec<u8>> = Vec::new();

    for step in steps {
        let locked_before = locked.len();
        for key in step.rows.iter().map(|row| row.key(step.table_changes)) {
            if locked.last().is_none_or(|highest| *highest < key) {
                locked.push(key);
            } else if locked.binary_search(&key).is_err() {
                return false;
            }
        }

        if locked.len() > locked_before + 1 && !locks_in_order(step) {
            return false;
        }
    }
    true
}

/// Returns one step that locks the rows of all these steps in the order of their keys.
fn lock_all<'p, T: Table>(steps: &[&Step<'p, T>]) -> Step<'p, T> {
    let table_changes = steps[0].table_changes;
    let rows = steps.iter().flat_map(|step| &step.rows);
    let by_key =
        BTreeMap::from_iter(rows.map(|row| (row.key(table_changes), StepRow { sources: &[], ..*row })));

    Step {
        operation: Operation::Lock,
        rows: by_key.into_values().collect(),
        // Other batches write such a table without a lock step, so both must have exactly the same order.
        is_ordered: table_changes.changes.write_order == WriteOrder::ByKey,
        ..*steps[0]
    }
}
