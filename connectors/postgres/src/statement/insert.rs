//! Builds the statements for plain inserts. It uses COPY for many rows and UNNEST for few.

use oncesink_sql::plan::{MergeRules, SelectedRows};

use super::{WriteStatement, array, expression};
use crate::catalog::Table;
use crate::quote;

/// The header of a binary COPY: the signature, no flags and no extension. See "Binary Format" in the Postgres
/// documentation of COPY.
const COPY_HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";
/// The trailer of a binary COPY, which is a field count of -1.
const COPY_TRAILER: [u8; 2] = (-1_i16).to_be_bytes();
/// A group with more rows than this uses COPY. For fewer rows, its extra round trips cost more than it saves.
const UNNEST_ROWS_MAX: usize = 200;

/// Returns the statements that insert the chosen rows.
pub(super) fn insert(table: &Table, merge: &MergeRules, chosen: SelectedRows<'_>) -> Vec<WriteStatement> {
    let columns = &chosen.group.columns;
    let may_copy = !table.row_security && !merge.has_expressions() && !has_cast(table, columns);
    if chosen.len() > UNNEST_ROWS_MAX && may_copy {
        let sql = format!(
            "COPY {} ({}) FROM STDIN (FORMAT binary)",
            table.sql(),
            quote::list(table.names(columns))
        );
        return vec![WriteStatement::Copy { sql, bytes: copy_bytes(chosen) }];
    }
    let into = into(table, &merge.stored_columns(columns));
    let insert = |source: array::RowSource| {
        let select = expression::select(table, merge, columns, &source.from);
        source.statement(format!("INSERT INTO {into} {select}"))
    };
    array::default_chunks(table, chosen, columns).map(insert).collect()
}

/// Whether the server parses some of these columns, which a binary COPY cannot ask it to do.
fn has_cast(table: &Table, columns: &[usize]) -> bool {
    columns.iter().any(|column| table.cast(*column).is_some())
}

/// Returns the target of an INSERT: the table, the columns and, if needed, `OVERRIDING SYSTEM VALUE`.
pub(super) fn into(table: &Table, columns: &[usize]) -> String {
    let overriding = if table.overriding { " OVERRIDING SYSTEM VALUE" } else { "" };
    format!("{} AS t ({}){overriding}", table.sql(), quote::list(table.names(columns)))
}

/// Returns the complete binary COPY stream for the chosen rows.
pub(super) fn copy_bytes(chosen: SelectedRows<'_>) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(COPY_HEADER.len() + chosen.group.bytes().len() + COPY_TRAILER.len());
    bytes.extend_from_slice(COPY_HEADER);
    if chosen.len() == chosen.group.len() && chosen.rows.is_sorted() {
        bytes.extend_from_slice(chosen.group.bytes());
    } else {
        chosen.rows.iter().for_each(|row| bytes.extend_from_slice(chosen.group.row(*row)));
    }
    bytes.extend_from_slice(&COPY_TRAILER);
    bytes
}
