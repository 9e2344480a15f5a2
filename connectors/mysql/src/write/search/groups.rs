//! Writes the plain inserts of a search several rows at a time, to narrow down where the next rejection is.
//!
//! InnoDB checks and writes the rows of an INSERT one after another, and rolls all of them back if one fails.
//! A group that succeeds therefore has the effect of its single rows, and one that fails leaves nothing.
//!
//! Invariant: the error of a group is never the verdict on a record.

use std::collections::HashSet;
use std::ops::Range;

use oncesink_engine::Failure;
use oncesink_sql::internal::sink::Operation;
use oncesink_sql::plan::Mode;

use crate::changes::Step;
use crate::store::Tx;
use crate::write::insert;
use crate::write::preflight::IndexedOperations;
use crate::write::replies::Check;
use crate::write::script::{PartOutcome, Script};
use crate::write::sql_builder::SqlBuilder;

/// The maximum number of rows in a group. It minimizes the statements if 1 % of the rows are rejected.
pub(super) const GROUP_ROWS: usize = 10;

/// Returns for each step whether it may be written in a group.
///
/// A failed group uses up more generated IDs than a failed row. That could change a verdict if other rows
/// bring their own IDs, or refer to a generated one in the same table.
pub(super) fn eligible_steps(steps: &[Step<'_>]) -> Vec<bool> {
    let names_ids = |step: &&Step<'_>| {
        let table = &step.table_changes.table;
        table.behaviour.parents.contains(&table.name)
            || table.behaviour.sequence_columns.iter().any(|id| step.rows[0].cell(*id).is_some())
    };
    let tables_with_named_ids: HashSet<&String> =
        steps.iter().filter(names_ids).map(|step| &step.table_changes.table.name).collect();

    let is_eligible = |step: &Step<'_>| {
        let table = &step.table_changes.table;
        let generates_id = table.behaviour.sequence_columns.iter().any(|id| step.rows[0].cell(*id).is_none());
        is_plain_insert(step) && !(generates_id && tables_with_named_ids.contains(&table.name))
    };
    steps.iter().map(is_eligible).collect()
}

/// A trigger or an expression could tell a group from its single rows.
fn is_plain_insert(step: &Step<'_>) -> bool {
    let table_changes = step.table_changes;
    step.operation == Operation::Insert
        && table_changes.mode == Mode::Insert
        && !table_changes.table.behaviour.has_row_triggers()
        && !table_changes.changes.merge().has_expressions()
}

/// Writes the eligible steps at these positions in order, until a group fails. Returns the positions of that
/// group's steps, and its error.
pub(super) async fn write_until_failure(
    tx: &mut Tx,
    steps: &[Step<'_>],
    positions: Range<usize>,
) -> Result<Option<(Range<usize>, Failure)>, Failure> {
    let mut script = Script::new(tx.server(), IndexedOperations::new());
    let mut groups = Vec::new();
    let mut start = positions.start;
    for same_target in
        steps[positions].chunk_by(|one, next| one.table_changes.target == next.table_changes.target)
    {
        for rows in add_groups(&mut script, same_target)? {
            groups.push(start..start + rows);
            start += rows;
        }
    }

    let PartOutcome { reached, result } = script.run_part(tx, 0..script.len(), &mut Vec::new()).await;
    match (result, groups.get(reached)) {
        (Ok(()), _) => Ok(None),
        (Err(failure), Some(group)) => Ok(Some((group.clone(), failure))),
        (Err(failure), None) => Err(failure),
    }
}

/// Adds one statement for each group of these steps, which have the same target. Returns the groups' sizes.
fn add_groups<'p>(script: &mut Script<'p>, steps: &'p [Step<'p>]) -> Result<Vec<usize>, Failure> {
    let (first, rows) = (&steps[0], Vec::from_iter(steps.iter().map(|step| step.rows[0])));
    let may_omit = |column| insert::may_omit(first.table_changes, column);

    let mut sizes = Vec::new();
    for run in first.table_changes.compatible_runs(&rows, may_omit) {
        for (group, command) in script.build(first, run, GROUP_ROWS, &SqlBuilder::insert)? {
            script.add(first, command, Check::Nothing);
            sizes.push(group.len());
        }
    }
    Ok(sizes)
}
