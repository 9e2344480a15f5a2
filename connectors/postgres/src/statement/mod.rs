//! Turns a run of rows into statements. Many plain inserts use binary COPY, and all other rows are passed as
//! arrays. [`single_row`] has the statements for the steps of a block.
//!
//! Invariants: SQL text contains only quoted table, column and type names, parameter numbers, OIDs and the
//! expressions from the configuration and the catalog. Existing rows are updated in place and never deleted
//! and inserted again. Columns that no record sets therefore keep their values, and child rows are preserved.

mod array;
mod by_key;
mod expression;
mod insert;
pub(crate) mod single_row;

pub(crate) use array::{RowSource, append_cell};

use oncesink_sql::internal::sink::{MissingRow, Operation};
use oncesink_sql::plan::Mode;

use crate::sink::{Run, Step};

/// The maximum number of rows whose values are in the arrays of one statement.
const ARRAY_ROWS_MAX: usize = 10_000;

/// One write operation on a table, ready to be sent.
#[derive(Debug)]
pub(crate) enum WriteStatement {
    /// A `COPY ... FROM STDIN` with its complete data.
    Copy { sql: String, bytes: Vec<u8> },
    /// A statement with parameters in binary form.
    Bound(BoundStatement),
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
}

/// Returns whether a step locks the rows that it looks up. `insert-ignore` lacks the privilege for that.
pub(crate) fn locks_rows(step: &Step<'_>) -> bool {
    use Operation::{Find, Lock, Update, UpdateOrInsert};
    step.work.mode.folds() && matches!(step.operation, Lock | Find | Update | UpdateOrInsert)
}

/// Returns the statements for a whole run, or `None` if it can only be written row by row.
pub(crate) fn for_run(run: &Run<'_>) -> Option<Vec<WriteStatement>> {
    let Step { work, operation, is_ordered, .. } = *run.step;
    let table = &*work.table;
    let fits_arrays =
        run.columns.iter().all(|column| table.column_type(*column).is_some_and(|of| of.array_oid != 0));
    // Rows that refer to each other may be valid only in one statement.
    let needs_single_rows = is_ordered
        && table.triggers.need_single_rows(work.mode == Mode::Upsert)
        && !table.behaviour.may_refer_to(table);
    match operation {
        Operation::Truncate | Operation::UpdateOrInsert | Operation::Custom => None,
        Operation::Insert
            if needs_single_rows || work.changes.merge().stored_columns(&run.columns).is_empty() =>
        {
            None
        }
        Operation::Insert if insert::is_worth_a_copy(run) => Some(vec![insert::copy(run)]),
        _ if !fits_arrays => None,
        Operation::Insert => Some(insert::from_arrays(run)),
        Operation::Lock | Operation::Find => Some(vec![by_key::probe(run)]),
        // The planner chooses the order in which a join changes its rows.
        Operation::Delete | Operation::Update if is_ordered => None,
        Operation::Delete => Some(by_key::deletes(run)),
        Operation::Update => Some([by_key::probe(run)].into_iter().chain(by_key::updates(run)).collect()),
    }
}
