//! Builds the statements that insert or upsert a run of rows. Both write the rows in the order of the run.

use oncesink_sql::plan::{Mode, RowGroup};

use super::{RowSource, WriteStatement, by_key, expression, has_parsed_values};
use crate::catalog::Table;
use crate::changes::Run;
use crate::quote;

/// The header of a binary COPY: the signature, no flags and no extension. See "Binary Format" in the Postgres
/// documentation of COPY.
const COPY_HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";
/// The trailer of a binary COPY, which is a field count of -1.
const COPY_TRAILER: [u8; 2] = (-1_i16).to_be_bytes();
/// A run with more rows than this uses COPY. For fewer rows, its extra round trips cost more than it saves.
const UNNEST_ROWS_MAX: usize = 200;

/// A binary COPY cannot handle conflicts, apply policies, evaluate expressions or parse text.
pub(super) fn is_worth_a_copy(run: &Run<'_>) -> bool {
    let table_changes = run.step.table_changes;
    run.rows.len() > UNNEST_ROWS_MAX
        && table_changes.mode == Mode::Insert
        && !table_changes.table.row_security
        && !table_changes.changes.merge().has_expressions()
        && !has_parsed_values(run)
}

pub(super) fn copy(run: &Run<'_>) -> WriteStatement {
    let table = &run.step.table_changes.table;
    let nulls = |group: &RowGroup| run.columns.len().saturating_sub(group.columns.len());
    let sizes =
        run.rows.iter().map(|row| row.group.row(row.index).len() + nulls(row.group) * size_of::<i32>());
    let size: usize = sizes.sum();

    let mut bytes = Vec::with_capacity(COPY_HEADER.len() + size + COPY_TRAILER.len());
    bytes.extend_from_slice(COPY_HEADER);
    for row in run.rows {
        if row.group.columns.len() == run.columns.len() {
            bytes.extend_from_slice(row.group.row(row.index));
        } else {
            row.group.append_padded_row(row.index, &run.columns, &mut bytes);
        }
    }
    bytes.extend_from_slice(&COPY_TRAILER);
    let names = quote::list(table.names(&run.columns));
    WriteStatement::Copy { sql: format!("COPY {} ({names}) FROM STDIN (FORMAT binary)", table.sql()), bytes }
}

/// Returns the statements that insert the rows, and handle conflicts as the mode says.
pub(super) fn from_parameters(run: &Run<'_>) -> Vec<WriteStatement> {
    let table_changes = run.step.table_changes;
    let stored = table_changes.changes.merge().stored_columns(&run.columns);
    let into = into(&table_changes.table, &stored);
    let conflict = by_key::on_conflict(table_changes, &stored, &[], &run.kept);
    let insert = |rows| {
        let source = RowSource::new(&table_changes.table, rows, &run.columns);
        let select = expression::select(
            &table_changes.table,
            table_changes.changes.merge(),
            &run.columns,
            &source.from(),
        );
        WriteStatement::Bound(source.bound(format!("INSERT INTO {into} {select}{conflict}")))
    };
    run.rows.chunks(RowSource::rows_max(&table_changes.table, &run.columns)).map(insert).collect()
}

/// Returns the target of an INSERT: the table, the columns and, if needed, `OVERRIDING SYSTEM VALUE`.
pub(super) fn into(table: &Table, columns: &[usize]) -> String {
    let overriding = if table.has_always_identity { " OVERRIDING SYSTEM VALUE" } else { "" };
    format!("{} AS t ({}){overriding}", table.sql(), quote::list(table.names(columns)))
}
