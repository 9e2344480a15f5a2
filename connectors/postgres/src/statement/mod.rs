//! Chooses the statements that write a run, which is a sequence of rows of one step that have the same columns.
//!
//! [`for_run`] decides whether the whole run can be written at once. Many plain inserts then use binary COPY, and
//! all other rows are passed as parameters. Otherwise the rows are written one at a time, in a PL/pgSQL block
//! whose statements come from [`single_row`].
//!
//! Invariants: SQL text contains only quoted table, column and type names, parameter numbers, OIDs and the
//! expressions from the configuration and the catalog. Existing rows are updated in place and never deleted
//! and inserted again. Columns that no record sets therefore keep their values, and child rows are preserved.

mod array;
mod by_key;
mod expression;
mod insert;
mod lookup;
mod partitioned;
pub(crate) mod replanning;
pub(crate) mod single_row;

pub(crate) use array::{RowSource, append_cell};

use oncesink_sql::internal::sink::{MissingRow, Operation};
use oncesink_sql::plan::Mode;

use crate::sink::{Run, TableChanges};

/// The maximum number of parameters in one statement. The protocol counts them in 16 bits.
pub(crate) const PARAMETERS_MAX: usize = 32_000;

/// One write operation on a table, ready to be sent.
#[derive(Debug)]
pub(crate) enum WriteStatement {
    /// A `COPY ... FROM STDIN` with its complete data.
    Copy { sql: String, bytes: Vec<u8> },
    /// A statement with parameters in binary form.
    Bound(BoundStatement),
    /// A statement that looks its rows up and locks them, which not every table supports.
    WithLookup(BoundStatement),
    /// A query that takes a list of keys, and returns the positions of those that have a row. `sources` pairs
    /// each position with the records that are bad if its row is missing.
    Probe { query: BoundStatement, sources: Vec<(i32, MissingRow)> },
    /// A query that only parses the values of a column.
    Parse { column: usize, query: BoundStatement },
}

/// A statement with parameters in binary form.
#[derive(Debug)]
pub(crate) struct BoundStatement {
    pub(crate) sql: String,
    pub(crate) parameters: Vec<BinaryParameter>,
    pub(crate) prepared: StatementReuse,
}

/// Whether a statement is prepared under a name for reuse, or its text is used only once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StatementReuse {
    Named,
    Once,
}

/// The type of a bind parameter, and its value in binary form.
#[derive(Debug)]
pub(crate) struct BinaryParameter {
    pub(crate) oid: u32,
    pub(crate) bytes: Vec<u8>,
    pub(crate) is_null: bool,
}

/// Returns whether the rows of a run may refer to each other. They may then be valid only in one statement,
/// because the server checks foreign keys at its end.
pub(crate) fn is_self_referential(run: &Run<'_>) -> bool {
    let table = &*run.step.table_changes.table;
    run.rows.len() > 1 && table.behaviour.may_refer_to(table)
}

/// Returns the statements for a whole run, or `None` if it can only be written row by row.
pub(crate) fn for_run(run: &Run<'_>) -> Option<Vec<WriteStatement>> {
    let table = &*run.step.table_changes.table;
    let operation = run.step.operation;

    let may_insert = matches!(operation, Operation::Insert | Operation::UpdateOrInsert);
    if may_insert && inserts_need_single_rows(run) {
        return None;
    }

    if operation == Operation::Insert && insert::is_worth_a_copy(run) {
        return Some(vec![insert::copy(run)]);
    }

    // All other statements pass the values as parameters, which need the types of their columns.
    if run.columns.iter().any(|column| table.column_type(*column).is_none()) {
        return None;
    }

    match operation {
        Operation::Truncate | Operation::Custom => None,
        Operation::Insert => inserts(run),
        Operation::UpdateOrInsert => lookup::update_and_insert(run),
        Operation::Lock => lookup::locks(run).or_else(|| Some(by_key::probes(run))),
        Operation::Find => Some(by_key::probes(run)),
        Operation::Delete => deletes(run),
        Operation::Update => updates(run),
    }
}

/// Returns whether the run has several rows, and they must take effect one after another.
fn must_keep_order(run: &Run<'_>) -> bool {
    run.step.is_ordered && run.rows.len() > 1
}

/// Returns whether each row needs its own INSERT, because of the table's triggers or because it sets no column.
fn inserts_need_single_rows(run: &Run<'_>) -> bool {
    let TableChanges { table, mode, changes, .. } = run.step.table_changes;
    let is_needed_by_triggers = must_keep_order(run)
        && table.triggers_need_single_rows(*mode == Mode::Upsert)
        && !is_self_referential(run);

    is_needed_by_triggers || changes.merge().stored_columns(&run.columns).is_empty()
}

/// Returns whether one statement for all rows could not tell the planner which child tables to skip. That needs
/// the keys as arrays. Single rows are then better, provided that our role may run a block.
fn lacks_key_filter(run: &Run<'_>) -> bool {
    let table = &*run.step.table_changes.table;
    table.has_children && !RowSource::uses_arrays(table, &run.columns) && !table.lacks_plpgsql
}

/// Returns the statements that delete all rows of a run, or `None` if they must be deleted one at a time.
fn deletes(run: &Run<'_>) -> Option<Vec<WriteStatement>> {
    let table = &*run.step.table_changes.table;
    if is_self_referential(run) && !table.triggers_see_deleted_rows() {
        return Some(by_key::deletes(run));
    }

    // The planner chooses the order in which a join changes its rows.
    if must_keep_order(run) || lacks_key_filter(run) {
        return None;
    }
    Some(by_key::deletes(run))
}

/// Returns the statements that find the missing rows of a run and update the others, or `None` if the rows must be
/// updated one at a time.
fn updates(run: &Run<'_>) -> Option<Vec<WriteStatement>> {
    // The planner chooses the order in which a join changes its rows.
    if (must_keep_order(run) && !prefers_joined_update(run)) || lacks_key_filter(run) {
        return None;
    }
    Some(by_key::probes(run).into_iter().chain(by_key::updates(run)).collect())
}

/// Returns whether ordered updates of a partitioned table should be one statement, because their order cannot
/// matter. A generated ID, for example, needs only the order of inserts. For a single row, the planner sees
/// the value of the partition column, and chooses that column's index if the statistics lack the value.
fn prefers_joined_update(run: &Run<'_>) -> bool {
    let table_changes = run.step.table_changes;
    let table = &*table_changes.table;
    let stored = table_changes.changes.merge().stored_columns(&run.columns);

    table.finds_partition_of(&table_changes.key)
        && !table.behaviour.triggers_observe_order(&table.columns)
        && !lookup::order_of_updates_matters(run, &stored)
}

/// Returns statements with the effect of the server's own insert or upsert, or `None` if only single rows will do.
///
/// ON CONFLICT draws a number from each sequence even if the row exists, which could use the sequence up. The
/// statements therefore avoid that if they can.
fn inserts(run: &Run<'_>) -> Option<Vec<WriteStatement>> {
    let table_changes = run.step.table_changes;
    let table = &*table_changes.table;
    let sequences = lookup::sequences_to_spare(
        table_changes,
        &table_changes.changes.merge().stored_columns(&run.columns),
    );
    if sequences.is_empty() {
        return Some(insert::from_parameters(run));
    }

    // Existing rows draw no number if they are inserted with the IDs that they already have.
    if let Some(statements) = lookup::with_stored_ids(run, &sequences) {
        return Some(statements);
    }

    // They also draw none if they are updated instead, but that would bypass the insert triggers.
    let may_update = table.behaviour.insert_triggers.is_none();
    if may_update && let Some(statements) = lookup::update_and_insert(run) {
        return Some(statements);
    }

    // Single rows are slow, so they are used only to spare a sequence that can run out.
    let single_rows_help = sequences
        .iter()
        .any(|sequence| sequence.can_run_out && (may_update || (sequence.may_copy && !table.lacks_plpgsql)));
    if single_rows_help { None } else { Some(insert::from_parameters(run)) }
}
