//! Builds the statements for plain inserts. It uses COPY for many rows and UNNEST for few. If the rows have
//! many different sets of columns, it uses VALUES with DEFAULT.

use std::collections::HashMap;
use std::fmt::Write;

use oncesink_sql::plan::{Changes, ColumnExpression, MergeRules, RowGroup, SelectedRows};

use super::{
    BinaryParameter, BoundStatement, StatementReuse, VALUES_PARAMETERS_MAX, VALUES_ROWS_MAX, WriteStatement,
    array, expression,
};
use crate::catalog::{ColumnType, Table};
use crate::quote;

/// The header of a binary COPY: the signature, no flags and no extension. See "Binary Format" in the Postgres
/// documentation of COPY.
pub(crate) const COPY_HEADER: &[u8] = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0";
/// The trailer of a binary COPY, which is a field count of -1.
pub(crate) const COPY_TRAILER: [u8; 2] = (-1_i16).to_be_bytes();
/// A group with more rows than this uses COPY. For fewer rows, its extra round trips cost more than it saves.
const UNNEST_ROWS_MAX: usize = 200;
/// If a batch has more groups of rows than this, all rows of the table are sent as VALUES.
const GROUPS_MAX: usize = 16;

pub(super) fn plan(table: &Table, changes: &Changes, statements: &mut Vec<WriteStatement>) {
    let groups: Vec<SelectedRows<'_>> = changes.groups().collect();
    let merge = changes.merge();
    let may_copy = !table.row_security && !merge.has_expressions();
    if groups.len() > GROUPS_MAX {
        return values(table, merge, &groups, statements);
    }
    for chosen in groups {
        let columns = &chosen.group.columns;
        let stored = merge.stored_columns(columns);
        if columns.is_empty() || stored.is_empty() {
            values(table, merge, &[chosen], statements);
        } else if chosen.len() > UNNEST_ROWS_MAX && may_copy && !has_cast(table, columns) {
            let sql = format!(
                "COPY {} ({}) FROM STDIN (FORMAT binary)",
                table.sql(),
                quote::list(table.names(columns))
            );
            statements.push(WriteStatement::Copy { sql, bytes: copy_bytes(chosen) });
        } else {
            let into = into(table, &stored);
            statements.extend(array::default_chunks(table, chosen, columns).map(|source| {
                let select = expression::select(table, merge, columns, Some(&source.from));
                source.statement(format!("INSERT INTO {into} {select}"))
            }));
        }
    }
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

/// Adds INSERT statements with VALUES for rows with any columns, one group after another.
fn values(
    table: &Table,
    merge: &MergeRules,
    groups: &[SelectedRows<'_>],
    statements: &mut Vec<WriteStatement>,
) {
    let shapes = groups.iter().map(|chosen| chosen.group.columns.as_slice());
    let rows = groups.iter().flat_map(|chosen| chosen.rows.iter().map(|row| (chosen.group, *row)));
    each_row(table, merge, shapes, rows, "", statements);
}

/// Adds INSERT statements that keep the rows in the order of their records and end with `clause`.
pub(super) fn in_order(
    table: &Table,
    changes: &Changes,
    clause: &'static str,
    statements: &mut Vec<WriteStatement>,
) {
    let groups: Vec<SelectedRows<'_>> = changes.groups().collect();
    let shapes = groups.iter().map(|chosen| chosen.group.columns.as_slice());
    each_row(table, changes.merge(), shapes, changes.in_order(), clause, statements);
}

/// Adds INSERT statements that list every column that any row has. A row gets DEFAULT for the columns that it
/// lacks.
fn each_row<'c>(
    table: &Table,
    merge: &MergeRules,
    shapes: impl Iterator<Item = &'c [usize]>,
    rows: impl Iterator<Item = (&'c RowGroup, usize)>,
    clause: &'static str,
    statements: &mut Vec<WriteStatement>,
) {
    let mut columns: Vec<usize> = shapes.flat_map(|shape| merge.stored_columns(shape).into_owned()).collect();
    columns.sort_unstable();
    columns.dedup();
    if columns.is_empty() {
        // All rows consist only of defaults, so name any insertable column.
        columns.extend(table.columns.iter().position(|column| column.insertable));
    }
    let mut chunk = ValuesBuilder::new(table, &columns);
    for (group, row) in rows {
        if chunk.is_full(group.columns.len()) {
            let full = std::mem::replace(&mut chunk, ValuesBuilder::new(table, &columns));
            statements.push(full.finish(clause));
        }
        chunk.row(table, merge, &columns, group, row);
    }
    if chunk.rows > 0 {
        statements.push(chunk.finish(clause));
    }
}

struct ValuesBuilder {
    sql: String,
    rows: usize,
    parameters: Vec<BinaryParameter>,
    bytes: Vec<u8>,
}

impl ValuesBuilder {
    fn new(table: &Table, columns: &[usize]) -> Self {
        let sql = format!("INSERT INTO {} VALUES ", into(table, columns));
        Self { sql, rows: 0, parameters: Vec::new(), bytes: Vec::new() }
    }

    fn is_full(&self, next: usize) -> bool {
        self.rows == VALUES_ROWS_MAX || self.parameters.len() + next > VALUES_PARAMETERS_MAX
    }

    fn row(&mut self, table: &Table, merge: &MergeRules, columns: &[usize], group: &RowGroup, row: usize) {
        self.sql.push_str(if self.rows == 0 { "(" } else { ", (" });
        let mut carried = group.columns.iter().zip(group.cells(row)).peekable();
        for (nth, column) in columns.iter().enumerate() {
            if nth > 0 {
                self.sql.push_str(", ");
            }
            if let Some(expression) = merge.expression(*column).filter(|one| one.applies_to(&group.columns)) {
                self.expression(table, expression, group, row);
                continue;
            }
            match (carried.next_if(|(index, _)| *index == column), table.column_type(*column)) {
                (Some((_, cell)), Some(column_type)) => self.parameter(column_type, cell),
                _ => self.sql.push_str("DEFAULT"),
            }
        }
        self.sql.push(')');
        self.rows += 1;
    }

    /// Appends an expression, and binds each of its parameters once.
    fn expression(&mut self, table: &Table, expression: &ColumnExpression, group: &RowGroup, row: usize) {
        let (start, mut placeholders) = (self.sql.len(), HashMap::new());
        for (column, cell) in group.columns.iter().zip(group.cells(row)) {
            if let Some(column_type) =
                table.column_type(*column).filter(|_| expression.parameters.contains(column))
            {
                self.parameter(column_type, cell);
                placeholders.insert(*column, format!("({})", self.sql.split_off(start)));
            }
        }
        // A parameter of an unsupported type can only be NULL.
        let placeholder = |column| placeholders.get(&column).map_or("NULL", String::as_str).to_owned();
        self.sql.push_str(&expression.sql(placeholder));
    }

    fn parameter(&mut self, column_type: &ColumnType, value: Option<&[u8]>) {
        let start = self.bytes.len();
        let value = value.map(|value| {
            self.bytes.extend_from_slice(value);
            start..self.bytes.len()
        });
        self.parameters.push(BinaryParameter { oid: column_type.oid, value });
        // Writing to a String cannot fail.
        let _ = write!(self.sql, "${}", self.parameters.len());
        if let Some(cast) = &column_type.cast {
            let _ = write!(self.sql, "::{}", cast.sql);
        }
    }

    fn finish(self, clause: &str) -> WriteStatement {
        let Self { mut sql, parameters, bytes, .. } = self;
        sql.push_str(clause);
        WriteStatement::Bound(BoundStatement { sql, parameters, bytes, prepared: StatementReuse::Once })
    }
}
