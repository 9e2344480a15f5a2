//! Chooses the statements that write a run. A *step* applies one operation, such as an insert, to rows of one
//! table. A *run* is a sequence of a step's rows for which a statement names the same columns.
//!
//! [`for_run`] decides whether the whole run can be written at once. Many plain inserts then use binary COPY,
//! and all other rows are passed as parameters. Otherwise the rows are written one at a time, in a PL/pgSQL
//! block whose statements come from [`single_row`].
//!
//! Invariants: SQL text contains only quoted table, column and type names, parameter numbers, OIDs and the
//! expressions from the configuration and the catalog. Existing rows are updated in place and never deleted
//! and inserted again. Columns that no record sets therefore keep their values, and child rows are preserved.

mod array;
mod by_key;
mod expression;
mod heirs;
mod insert;
mod lookup;
mod partitioned;
pub(crate) mod replanning;
mod shared_upsert;
pub(crate) mod single_row;
mod taken_ids;

pub(crate) use array::{RowSource, append_cell};
pub(crate) use heirs::is_upsert;
pub(crate) use shared_upsert::kept_columns;

use oncesink_sql::internal::sink::{MissingRow, Operation};
use oncesink_sql::plan::Mode;

use self::heirs::HeirLookup;
use self::taken_ids::IgnoredConflicts;
use crate::catalog::SequenceColumn;
use crate::changes::{Run, Step, TableChanges};

/// The maximum number of parameters in one statement. It fits the protocol's 16-bit count even if signed.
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
    Probe { query: BoundStatement, sources: Vec<(i32, MissingRow)>, locks_rows: bool },
    /// A query that only parses the values of a column, to find out whether the server accepts them.
    Parse { column: usize, query: BoundStatement },
}

impl WriteStatement {
    /// Returns the statement with its parameters, unless it is a COPY.
    pub(crate) fn bound(&self) -> Option<&BoundStatement> {
        match self {
            Self::Copy { .. } => None,
            Self::Bound(bound) | Self::WithLookup(bound) => Some(bound),
            Self::Probe { query, .. } | Self::Parse { query, .. } => Some(query),
        }
    }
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

/// Returns whether the server parses the text of some column of a run.
pub(crate) fn has_parsed_values(run: &Run<'_>) -> bool {
    run.columns.iter().any(|column| run.step.table_changes.table.cast(*column).is_some())
}

/// Returns whether the rows of a run that exist already should draw no number from some sequence.
pub(crate) fn has_sequences_to_spare(run: &Run<'_>) -> bool {
    let table_changes = run.step.table_changes;
    let stored = || table_changes.changes.merge().stored_columns(&run.columns);

    run.step.operation == Operation::Insert
        && !table_changes.table.sequences.is_empty()
        && !lookup::sequences_to_spare(table_changes, &stored()).is_empty()
}

/// Returns the statements for a whole run, or `None` if it can only be written row by row. `may_leave_gaps`
/// says whether they may draw numbers from a 64-bit sequence that single rows would spare.
pub(crate) fn for_run(run: &Run<'_>, may_leave_gaps: bool) -> Option<Vec<WriteStatement>> {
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

    if let Some(heirs) = HeirLookup::new(run.step, &run.columns) {
        return lookup::with_heirs(run, &heirs);
    }

    match operation {
        Operation::Truncate | Operation::Custom => None,
        Operation::Insert => inserts(run, may_leave_gaps),
        Operation::UpdateOrInsert => lookup::update_and_insert(run),
        Operation::Lock => lookup::locks(run).or_else(|| Some(by_key::probes(run))),
        Operation::Find => Some(by_key::probes(run)),
        Operation::Delete => deletes(run),
        Operation::Update => updates(run),
    }
}

/// Returns whether the statements for a step lock its rows in the order in which they are listed. A DELETE of
/// several rows takes them in an order that the planner chooses, whereas an UPDATE follows a locking query.
pub(crate) fn locks_in_order(step: &Step<'_>) -> bool {
    step.operation != Operation::Delete || step.is_ordered
}

/// Returns whether the run has several rows, and they must take effect one after another.
fn must_keep_order(run: &Run<'_>) -> bool {
    run.step.is_ordered && run.rows.len() > 1
}

/// Returns whether each row needs its own INSERT. That is so if the rows set no column, if an AFTER trigger
/// would otherwise see later rows, or if ignored rows must be examined. Rows that may refer to each other
/// stay together in the last two cases.
fn inserts_need_single_rows(run: &Run<'_>) -> bool {
    let TableChanges { table, mode, changes, .. } = run.step.table_changes;
    let is_upsert = *mode == Mode::Upsert;
    let stored = changes.merge().stored_columns(&run.columns);

    let is_needed_by_triggers = must_keep_order(run) && table.triggers_need_single_rows(is_upsert);
    let is_examined = !table.lacks_plpgsql
        && matches!(IgnoredConflicts::new(run.step.table_changes, &stored), IgnoredConflicts::Examined(_));

    ((is_needed_by_triggers || is_examined) && !is_self_referential(run)) || stored.is_empty()
}

/// Returns whether a statement for all rows would have to search every child table. The planner skips a child
/// only if the keys are passed as arrays, which not all column types allow. Single rows are then faster,
/// provided that our role may run the PL/pgSQL block for them.
fn children_need_single_rows(run: &Run<'_>) -> bool {
    let table = &*run.step.table_changes.table;
    table.has_children && !RowSource::uses_arrays(table, &run.columns) && !table.lacks_plpgsql
}

/// Returns the statements that delete all rows of a run, or `None` if they must be deleted one at a time.
fn deletes(run: &Run<'_>) -> Option<Vec<WriteStatement>> {
    let table = &*run.step.table_changes.table;

    // Rows that refer to each other are deleted together, unless a trigger could observe their order.
    if is_self_referential(run) && !table.triggers_see_deleted_rows() {
        return Some(by_key::deletes(run));
    }

    // A statement for several rows is a join, which changes them in an order that the planner chooses.
    if must_keep_order(run) || children_need_single_rows(run) {
        return None;
    }
    Some(by_key::deletes(run))
}

/// Returns the statements that find the missing rows of a run and update the others, or `None` if the rows
/// must be updated one at a time.
fn updates(run: &Run<'_>) -> Option<Vec<WriteStatement>> {
    // A statement for several rows is a join, which changes them in an order that the planner chooses.
    if (must_keep_order(run) && !prefers_joined_update(run)) || children_need_single_rows(run) {
        return None;
    }
    Some(by_key::probes(run).into_iter().chain(by_key::updates(run)).collect())
}

/// Returns whether the updates of a partitioned table should be one join, although their step is ordered.
///
/// That is safe if nothing can observe the order of the updates. For example, a step may be ordered only so
/// that its inserts get their IDs in order.
///
/// It is also faster. In a single-row UPDATE, the planner sees the value of the partition column. If the
/// statistics lack that value, it searches that column's index instead of the key's, and reads many rows.
fn prefers_joined_update(run: &Run<'_>) -> bool {
    let table_changes = run.step.table_changes;
    let table = &*table_changes.table;
    let stored = table_changes.changes.merge().stored_columns(&run.columns);

    table.finds_partition_of(&table_changes.key)
        && !table.behaviour.triggers_observe_order(&table.columns)
        && !lookup::order_of_updates_matters(table_changes, &stored)
}

/// Returns the statements that insert or upsert all rows of a run, or `None` if the rows must be written one
/// at a time.
///
/// ON CONFLICT draws a number from each sequence even if the row exists, which could use the sequence up. The
/// statements therefore *spare* the sequences if they can, so that only new rows draw numbers.
fn inserts(run: &Run<'_>, may_leave_gaps: bool) -> Option<Vec<WriteStatement>> {
    let table_changes = run.step.table_changes;
    let table = &*table_changes.table;
    let stored = table_changes.changes.merge().stored_columns(&run.columns);
    let sequences = lookup::sequences_to_spare(table_changes, &stored);
    if sequences.is_empty() {
        return Some(insert::from_parameters(run));
    }

    // Only upserts have distinct keys. A statement would draw a number for each row that repeats a new key.
    if !may_leave_gaps && table_changes.mode != Mode::Upsert && run.rows.len() > 1 {
        return None;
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

    // A single row spares a sequence in the same two ways: by an update, or by reusing its stored ID.
    let can_be_spared =
        |sequence: &SequenceColumn| may_update || (sequence.may_reuse_id && !table.lacks_plpgsql);

    // Single rows are slow, so gaps are accepted unless the sequence can run out.
    let single_rows_help =
        sequences.iter().any(|sequence| (sequence.can_run_out || !may_leave_gaps) && can_be_spared(sequence));
    if single_rows_help { None } else { Some(insert::from_parameters(run)) }
}
