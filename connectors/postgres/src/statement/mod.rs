//! Turns encoded rows into statements. It uses binary COPY for many rows, UNNEST for few, and a staging table
//! for many rows that are written by key. [`single_row`] has the statements for the steps of a block.
//!
//! Invariants: SQL text contains only quoted table, column and type names, parameter numbers, OIDs and the
//! expressions from the configuration and the catalog. Existing rows are updated in place and never deleted
//! and inserted again. Columns that no record sets therefore keep their values, and child rows are preserved.

mod array;
mod by_key;
mod expression;
mod insert;
pub(crate) mod single_row;
mod stage;

pub(crate) use array::array;

use std::ops::Range;

use oncesink_sql::plan::{MergeRules, Mode, RecordPosition, SelectedRows, WriteTarget};

use crate::catalog::Table;

/// The maximum number of rows in one UNNEST. Longer arrays were measured to be slower.
const UNNEST_CHUNK: usize = 1000;
/// The maximum number of rows in one VALUES list.
const VALUES_ROWS_MAX: usize = 500;
/// The maximum number of parameters in one VALUES list. The protocol counts them in 16 bits.
pub(crate) const VALUES_PARAMETERS_MAX: usize = 32_000;

/// One write operation on a table, ready to be sent.
#[derive(Debug)]
pub(crate) enum WriteStatement {
    /// A `COPY ... FROM STDIN` with its complete data.
    Copy { sql: String, bytes: Vec<u8> },
    /// A statement with parameters in binary form.
    Bound(BoundStatement),
    /// A COPY into the session's temporary staging table, followed by a statement that reads from it.
    Staged { create: String, copy: String, bytes: Vec<u8>, merge: String },
    /// A query for the keys that have a row. The records of the other keys are bad.
    Probe { ask: BoundStatement, sources: Vec<Vec<RecordPosition>> },
}

/// A statement with parameters in binary form.
#[derive(Debug)]
pub(crate) struct BoundStatement {
    pub(crate) sql: String,
    pub(crate) parameters: Vec<BinaryParameter>,
    pub(crate) bytes: Vec<u8>,
    pub(crate) prepared: StatementReuse,
}

impl BoundStatement {
    /// Creates a statement without parameters.
    pub(crate) fn plain(sql: String) -> Self {
        Self { sql, parameters: Vec::new(), bytes: Vec::new(), prepared: StatementReuse::Named }
    }
}

/// Whether a statement is prepared under a name for reuse, or its text is used only once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StatementReuse {
    Named,
    Once,
}

/// The type of a bind parameter and the range of its bytes. `None` means NULL.
#[derive(Clone, Debug)]
pub(crate) struct BinaryParameter {
    pub(crate) oid: u32,
    pub(crate) value: Option<Range<usize>>,
}

/// What a statement does with its rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Action {
    /// Deletes all rows of the table.
    Truncate,
    /// Locks the rows, and reports those that do not exist.
    Probe,
    Delete,
    /// Inserts the rows, and handles conflicts as the write mode says.
    Insert,
    Update,
    /// Runs the custom statement.
    Custom,
}

impl Action {
    /// Returns whether a record is bad if this action finds no row for it.
    pub(crate) fn needs_row(self, table: &Table) -> bool {
        self == Self::Probe || table.statement.as_ref().is_some_and(|custom| custom.needs_row)
    }

    /// Returns the words that precede the name of the table in an error message.
    pub(crate) fn keywords(self) -> &'static str {
        match self {
            Self::Truncate | Self::Delete => "DELETE FROM",
            Self::Probe => "SELECT FROM",
            Self::Insert => "INSERT INTO",
            Self::Update => "UPDATE",
            Self::Custom => "the statement in",
        }
    }
}

/// Returns the statements that apply an action to a whole group of rows, or `None` if it can only be applied
/// row by row. `nth` distinguishes several writes to one table in the same transaction, so that none reads the
/// rows that another has staged.
pub(crate) fn for_group(
    target: &WriteTarget<Table>,
    merge: &MergeRules,
    action: Action,
    chosen: SelectedRows<'_>,
    nth: usize,
) -> Option<Vec<WriteStatement>> {
    let (table, columns) = (&*target.table, &chosen.group.columns);
    let mut statements = Vec::new();
    match action {
        Action::Truncate | Action::Custom => return None,
        Action::Insert if columns.is_empty() || merge.stored_columns(columns).is_empty() => return None,
        Action::Probe => statements.extend(by_key::probe(table, &target.key, chosen)),
        Action::Delete => statements = by_key::deletes(target, merge, chosen),
        Action::Insert if target.mode == Mode::Insert => statements = insert::insert(table, merge, chosen),
        Action::Insert => by_key::upsert(target, merge, chosen, nth, &mut statements),
        Action::Update => by_key::update(target, merge, chosen, nth, &mut statements),
    }
    Some(statements)
}
