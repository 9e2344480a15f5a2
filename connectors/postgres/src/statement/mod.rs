//! Turns encoded rows into statements. It uses binary COPY for many rows, UNNEST for few, and a staging table
//! for many rows that are written by key.
//!
//! Invariants: SQL text contains only quoted table, column and type names, parameter numbers, OIDs and the
//! expressions from the configuration. Existing rows are updated in place and never deleted and inserted
//! again. Columns that no record sets therefore keep their values, and child rows are preserved.

mod array;
mod by_key;
mod expression;
mod insert;
mod stage;

pub(crate) use array::parse_only;
pub(crate) use insert::{COPY_HEADER, COPY_TRAILER};

use std::ops::Range;

use oncesink_sql::plan::{Changes, Mode, RecordPosition, SelectedRows, WriteTarget};

use crate::catalog::Table;
use crate::custom_sql;

/// The maximum number of rows in one UNNEST. Longer arrays were measured to be slower.
const UNNEST_CHUNK: usize = 1000;
/// The maximum number of rows in one VALUES list.
const VALUES_ROWS_MAX: usize = 500;
/// The maximum number of parameters in one VALUES list. The protocol counts them in 16 bits.
const VALUES_PARAMETERS_MAX: usize = 32_000;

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
    /// A statement that loads parameter rows, after which the custom statement runs once for each.
    Run { load: BoundStatement, sources: Vec<Vec<RecordPosition>> },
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
    fn plain(sql: String) -> Self {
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

/// Returns the statements that write a target's changes. `nth` distinguishes several writes to one table in
/// the same transaction, so that none reads the rows that another has staged.
pub(crate) fn plan(target: &WriteTarget<Table>, changes: &Changes, nth: usize) -> Vec<WriteStatement> {
    let table = &*target.table;
    if table.statement.is_some() {
        return changes.groups().flat_map(|chosen| runs(table, chosen)).collect();
    }
    let merge = changes.merge();
    // Use DELETE, because TRUNCATE would wait for all readers and hide the rows from older snapshots.
    let truncate = changes.truncate().map(|_| BoundStatement::plain(format!("DELETE FROM {}", table.sql())));
    let mut statements: Vec<WriteStatement> = truncate.map(WriteStatement::Bound).into_iter().collect();
    statements.extend(by_key::probe(table, &target.key, changes.changed_before_deletes()));
    statements.extend(by_key::deletes(target, merge, changes.deletes()));
    match target.mode {
        Mode::Insert => insert::plan(table, changes, &mut statements),
        // Rows from different groups can conflict. The first must win, so keep the order of the records.
        Mode::InsertIgnore if target.key.is_empty() && changes.groups().nth(1).is_some() => {
            insert::in_order(table, changes, " ON CONFLICT DO NOTHING", &mut statements);
        }
        Mode::InsertIgnore | Mode::Upsert => {
            for chosen in changes.groups() {
                by_key::upsert(target, merge, chosen, 2 * nth, &mut statements);
            }
        }
        Mode::Update => {}
    }
    // Check that all keys exist before updating any row.
    let updates: Vec<SelectedRows<'_>> =
        changes.groups().filter(|_| target.mode == Mode::Update).chain(changes.updates()).collect();
    statements.extend(updates.iter().filter_map(|chosen| by_key::probe(table, &target.key, *chosen)));
    for chosen in updates {
        by_key::update(target, merge, chosen, 2 * nth + 1, &mut statements);
    }
    statements
}

/// Lists the rows and columns of these changes whose values the server parses.
pub(crate) fn parsed_columns<'c>(
    table: &'c Table,
    changes: &'c Changes,
) -> impl Iterator<Item = (SelectedRows<'c>, usize)> {
    let all = changes.groups().chain(changes.updates()).chain([changes.deletes()]);
    all.filter(|chosen| !chosen.is_empty()).flat_map(move |chosen| {
        let columns = chosen.group.columns.iter().copied();
        columns.filter(move |column| table.cast(*column).is_some()).map(move |column| (chosen, column))
    })
}

/// Returns the statements that run the custom statement for each chosen row.
fn runs(table: &Table, chosen: SelectedRows<'_>) -> Vec<WriteStatement> {
    let columns = &chosen.group.columns;
    if columns.is_empty() {
        let load =
            BoundStatement::plain(custom_sql::load(0, &format!("generate_series(1, {})", chosen.len())));
        return vec![WriteStatement::Run { load, sources: chosen.sources.to_vec() }];
    }
    let run = |source: array::RowSource| {
        let (sql, sources) =
            (custom_sql::load(columns.len(), &source.from), chosen.sources[source.rows.clone()].to_vec());
        WriteStatement::Run { load: source.bound(sql), sources }
    };
    array::default_chunks(table, chosen, columns).map(run).collect()
}
