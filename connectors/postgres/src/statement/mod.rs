//! From encoded rows to statements: binary COPY for many rows, UNNEST for few, a staging table where rows are written by key.
//!
//! Invariant: the text of a statement is made of quoted catalog names, of tables and types, of parameter numbers and object ids, of nothing else. Rows that are there are
//! changed in place: nothing is ever deleted and copied anew, so that columns that no record carries keep their values and child rows stay.

mod array;
mod by_key;
mod insert;
mod stage;

pub(crate) use array::parse_only;
pub(crate) use insert::{COPY_HEADER, COPY_TRAILER};

use std::ops::Range;

use oncesink_sql::plan::{Changes, Chosen, Mode, RecordAt, Target};

use crate::catalog::Table;
use crate::run;

/// Rows of one UNNEST: longer arrays were slower.
const UNNEST_CHUNK: usize = 1000;
/// Rows of one list of VALUES.
const VALUES_ROWS_MAX: usize = 500;
/// Parameters of one list of VALUES; the protocol counts them in 16 bits.
const VALUES_PARAMETERS_MAX: usize = 32_000;

/// One statement, ready to be sent.
#[derive(Debug)]
pub(crate) enum Statement {
    /// A COPY ... FROM STDIN and its whole stream.
    Copy { sql: String, bytes: Vec<u8> },
    /// A statement with parameters in binary form.
    Bound(Bound),
    /// Rows by way of a temporary table that stays with the connection.
    Staged { create: String, copy: String, bytes: Vec<u8>, merge: String },
    /// Returns the keys that have a row. The records of the other keys are bad.
    Probe { ask: Bound, sources: Vec<Vec<RecordAt>> },
    /// Hands over the parameters of some runs of the file's statement, which follow.
    Run { load: Bound, sources: Vec<Vec<RecordAt>> },
}

/// A statement with parameters in binary form.
#[derive(Debug)]
pub(crate) struct Bound {
    pub(crate) sql: String,
    pub(crate) parameters: Vec<Parameter>,
    pub(crate) bytes: Vec<u8>,
    pub(crate) prepared: Prepared,
}

impl Bound {
    /// Without parameters.
    fn plain(sql: String) -> Self {
        Self { sql, parameters: Vec::new(), bytes: Vec::new(), prepared: Prepared::Named }
    }
}

/// Whether a statement's text will come again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Prepared {
    Named,
    Once,
}

/// A parameter: its type, and where its bytes are; none is NULL.
#[derive(Clone, Debug)]
pub(crate) struct Parameter {
    pub(crate) oid: u32,
    pub(crate) value: Option<Range<usize>>,
}

/// The statements that write a target's changes. `nth` tells this turn of the table from others in the same transaction: what one has staged must not be
/// taken up by the next.
pub(crate) fn plan(target: &Target<Table>, changes: &Changes, nth: usize) -> Vec<Statement> {
    let table = &*target.table;
    if table.statement.is_some() {
        return changes.groups().flat_map(|chosen| runs(table, chosen)).collect();
    }
    let merge = changes.merge();
    // No TRUNCATE: it would wait for every reader, and hide the rows from older snapshots.
    let truncate = changes.truncate().map(|_| Bound::plain(format!("DELETE FROM {}", table.sql())));
    let mut statements: Vec<Statement> = truncate.map(Statement::Bound).into_iter().collect();
    statements.extend(by_key::probe(table, &target.key, changes.changed_before_deletes()));
    statements.extend(by_key::deletes(target, merge, changes.deletes()));
    match target.mode {
        Mode::Insert => insert::plan(table, changes, &mut statements),
        // Rows of several shapes, of which a row may exclude another: the first one stays, so they go in the order of their records.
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
    // All keys are looked for before the first row is changed.
    let updates: Vec<Chosen<'_>> =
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
) -> impl Iterator<Item = (Chosen<'c>, usize)> {
    let all = changes.groups().chain(changes.updates()).chain([changes.deletes()]);
    all.filter(|chosen| !chosen.is_empty()).flat_map(move |chosen| {
        let columns = chosen.group.columns.iter().copied();
        columns.filter(move |column| table.cast(*column).is_some()).map(move |column| (chosen, column))
    })
}

/// A statement of the file for each of these rows.
fn runs(table: &Table, chosen: Chosen<'_>) -> Vec<Statement> {
    let columns = &chosen.group.columns;
    if columns.is_empty() {
        let load = Bound::plain(run::load(0, &format!("generate_series(1, {})", chosen.len())));
        return vec![Statement::Run { load, sources: chosen.sources.to_vec() }];
    }
    let run = |source: array::Source| {
        let (sql, sources) =
            (run::load(columns.len(), &source.from), chosen.sources[source.rows.clone()].to_vec());
        Statement::Run { load: source.bound(sql), sources }
    };
    array::usual(table, chosen, columns).map(run).collect()
}
