//! Turns a run of rows into statements. Many plain inserts use binary COPY, and all other rows are passed as
//! parameters. [`single_row`] has the statements for the steps of a block.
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

use crate::sink::{Run, Step};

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
    /// A query for the positions of the keys that have a row. `sources` has the records that need each position.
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
    let Step { table_changes, operation, .. } = *run.step;
    let table = &*table_changes.table;
    let has_types = run.columns.iter().all(|column| table.column_type(*column).is_some());
    let is_ordered = run.step.is_ordered && run.rows.len() > 1;
    let needs_single_rows = is_ordered
        && table.triggers_need_single_rows(table_changes.mode == Mode::Upsert)
        && !is_self_referential(run);
    let lacks_key_filter =
        table.has_children && !RowSource::uses_arrays(table, &run.columns) && !table.lacks_plpgsql;

    match operation {
        Operation::Truncate | Operation::Custom => None,
        Operation::Insert | Operation::UpdateOrInsert
            if needs_single_rows || table_changes.changes.merge().stored_columns(&run.columns).is_empty() =>
        {
            None
        }
        Operation::Insert if insert::is_worth_a_copy(run) => Some(vec![insert::copy(run)]),
        _ if !has_types => None,
        Operation::Insert => inserts(run),
        Operation::UpdateOrInsert => lookup::update_and_insert(run),
        Operation::Lock => lookup::locks(run).or_else(|| Some(by_key::probes(run))),
        Operation::Find => Some(by_key::probes(run)),
        Operation::Delete if is_self_referential(run) && !table.triggers_see_deleted_rows() => {
            Some(by_key::deletes(run))
        }
        // The planner chooses the order in which a join changes its rows.
        Operation::Delete if is_ordered || lacks_key_filter => None,
        Operation::Update if (is_ordered && !prefers_joined_update(run)) || lacks_key_filter => None,
        Operation::Delete => Some(by_key::deletes(run)),
        Operation::Update => Some(by_key::probes(run).into_iter().chain(by_key::updates(run)).collect()),
    }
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

/// Returns statements with the effect of the server's own insert or upsert. An existing row draws no number from
/// a sequence, unless the sequence is large and only single rows could avoid that.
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

    let may_update = table.behaviour.insert_triggers.is_none();
    if let Some(statements) = lookup::with_stored_ids(run, &sequences) {
        return Some(statements);
    }
    if may_update && let Some(statements) = lookup::update_and_insert(run) {
        return Some(statements);
    }

    let single_rows_help = sequences
        .iter()
        .any(|sequence| sequence.can_run_out && (may_update || (sequence.may_copy && !table.lacks_plpgsql)));
    (!single_rows_help).then(|| insert::from_parameters(run))
}
