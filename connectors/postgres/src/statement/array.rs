//! Passes rows to a statement as a FROM item, either as binary arrays for UNNEST or as a VALUES list.

use oncesink_sql::plan::SelectedRows;

use super::{
    BinaryParameter, BoundStatement, StatementReuse, UNNEST_CHUNK, VALUES_PARAMETERS_MAX, VALUES_ROWS_MAX,
    WriteStatement,
};
use crate::catalog::Table;

/// A FROM item that provides some columns of some rows, together with its parameters.
#[derive(Debug)]
pub(super) struct RowSource {
    /// The SQL of the FROM item, without an alias.
    pub(super) from: String,
    /// The FROM item without the casts of the columns that the server parses.
    uncast: String,
    /// The range of the chosen rows that it provides.
    pub(super) rows: std::ops::Range<usize>,
    parameters: Vec<BinaryParameter>,
    bytes: Vec<u8>,
    prepared: StatementReuse,
}

impl RowSource {
    /// Returns a [`WriteStatement`] with this SQL and the source's parameters.
    pub(super) fn statement(self, sql: String) -> WriteStatement {
        WriteStatement::Bound(self.bound(sql))
    }

    /// Returns a condition such as `= ANY ($1::int8[])` that holds for this source's values of one of its
    /// `columns`.
    pub(super) fn values_of(&self, table: &Table, columns: &[usize], column: usize) -> Option<String> {
        if table.cast(column).is_some() {
            return None;
        }
        let nth = columns
            .iter()
            .filter(|other| table.column_type(**other).is_some())
            .position(|at| *at == column)?;
        if self.prepared == StatementReuse::Named {
            return Some(format!("= ANY (${}::{}[])", nth + 1, table.column_type(column)?.sql));
        }
        let of_column = (nth..self.parameters.len()).step_by(table.column_types(columns).count());
        Some(format!("IN ({})", of_column.map(|at| format!("${}", at + 1)).collect::<Vec<_>>().join(", ")))
    }

    /// Returns [`Self::from`] with one more column, which numbers the rows from 1. The source must consist
    /// of arrays.
    pub(super) fn numbered(&self, table: &Table, columns: &[usize]) -> String {
        cast(table, columns, &format!("{} WITH ORDINALITY", self.uncast), 1)
    }

    /// Combines this SQL with the source's parameters.
    pub(super) fn bound(self, sql: String) -> BoundStatement {
        let Self { parameters, bytes, prepared, .. } = self;
        BoundStatement { sql, parameters, bytes, prepared }
    }
}

/// Splits the chosen rows into sources of the default size. UNNEST flattens nested arrays completely, so rows
/// with an array column are passed as VALUES.
pub(super) fn default_chunks<'c>(
    table: &'c Table,
    chosen: SelectedRows<'c>,
    columns: &'c [usize],
) -> Box<dyn Iterator<Item = RowSource> + 'c> {
    at_most(table, chosen, columns, usize::MAX)
}

/// Like [`default_chunks`], but with at most `rows` rows in each source.
pub(super) fn at_most<'c>(
    table: &'c Table,
    chosen: SelectedRows<'c>,
    columns: &'c [usize],
    rows: usize,
) -> Box<dyn Iterator<Item = RowSource> + 'c> {
    let fit = columns
        .iter()
        .all(|column| table.column_type(*column).is_some_and(|column_type| column_type.array_oid != 0));
    if fit {
        return Box::new(arrays(table, chosen, columns, UNNEST_CHUNK.min(rows)));
    }
    let chunk = VALUES_ROWS_MAX.min(VALUES_PARAMETERS_MAX / columns.len().max(1)).min(rows).max(1);
    Box::new(
        (0..chosen.len())
            .step_by(chunk)
            .map(move |first| values(table, chosen, columns, first..(first + chunk).min(chosen.len()))),
    )
}

/// Splits the chosen rows into UNNEST sources of at most `chunk` rows. None of the columns may be an array.
pub(super) fn arrays<'c>(
    table: &'c Table,
    chosen: SelectedRows<'c>,
    columns: &'c [usize],
    chunk: usize,
) -> impl Iterator<Item = RowSource> + 'c {
    (0..chosen.len()).step_by(chunk.max(1)).map(move |first| {
        let rows = first..first.saturating_add(chunk.max(1)).min(chosen.len());
        let mut parameters = Vec::with_capacity(columns.len());
        let mut bytes = Vec::new();
        for column in columns {
            let Some(column_type) = table.column_type(*column) else { continue };
            let nth = nth(chosen, *column);
            let cells = rows.clone().map(|row| chosen.cells(row).nth(nth).flatten());
            let start = bytes.len();
            array(column_type.oid, cells, &mut bytes);
            parameters.push(BinaryParameter { oid: column_type.array_oid, value: Some(start..bytes.len()) });
        }
        let uncast = unnest(table, columns);
        let from = cast(table, columns, &uncast, 0);
        RowSource { from, uncast, rows, parameters, bytes, prepared: StatementReuse::Named }
    })
}

/// Wraps a source in a query that casts the columns that the server parses. Returns the source itself if
/// there are none. It has `extra` more columns after `columns`.
fn cast(table: &Table, columns: &[usize], from: &str, extra: usize) -> String {
    if table.column_types(columns).all(|column_type| column_type.cast.is_none()) {
        return from.to_owned();
    }
    let casts = table
        .column_types(columns)
        .map(|column_type| column_type.cast.as_ref())
        .chain(std::iter::repeat_n(None, extra));
    let (mut names, mut selected) = (Vec::new(), Vec::new());
    for (nth, cast) in casts.enumerate() {
        names.push(format!("c{nth}"));
        selected.push(cast.map_or_else(|| format!("c{nth}"), |cast| format!("c{nth}::{}", cast.sql)));
    }
    format!("(SELECT {} FROM {from} AS u ({}))", selected.join(", "), names.join(", "))
}

/// Returns `UNNEST($1::type[], ...)` for these columns.
fn unnest(table: &Table, columns: &[usize]) -> String {
    let column_types = columns.iter().filter_map(|column| table.column_type(*column));
    let arrays: Vec<_> = column_types
        .enumerate()
        .map(|(nth, column_type)| format!("${}::{}[]", nth + 1, column_type.sql))
        .collect();
    format!("UNNEST({})", arrays.join(", "))
}

/// Builds the source `(VALUES ($1, $2), ...)`. It needs no casts for binary values, because each parameter
/// has its own type.
fn values(
    table: &Table,
    chosen: SelectedRows<'_>,
    columns: &[usize],
    rows: std::ops::Range<usize>,
) -> RowSource {
    let (mut lines, mut parameters, mut bytes) = (Vec::with_capacity(rows.len()), Vec::new(), Vec::new());
    for row in rows.clone() {
        let first = parameters.len();
        for column in columns {
            let Some(column_type) = table.column_type(*column) else { continue };
            let value = chosen.cells(row).nth(nth(chosen, *column)).flatten().map(|cell| {
                let start = bytes.len();
                bytes.extend_from_slice(cell);
                start..bytes.len()
            });
            parameters.push(BinaryParameter { oid: column_type.oid, value });
        }
        let names: Vec<_> = (first..parameters.len()).map(|nth| format!("${}", nth + 1)).collect();
        lines.push(format!("({})", names.join(", ")));
    }
    let uncast = format!("(VALUES {})", lines.join(", "));
    RowSource {
        from: cast(table, columns, &uncast, 0),
        uncast,
        rows,
        parameters,
        bytes,
        prepared: StatementReuse::Once,
    }
}

/// Returns the position of a column within the rows of its group.
fn nth(chosen: SelectedRows<'_>, column: usize) -> usize {
    chosen.group.columns.binary_search(&column).unwrap_or(usize::MAX)
}

/// Appends a one-dimensional array in the format of `array_send`: the number of dimensions, the NULL flag,
/// the element type, the length, the lower bound and the elements.
pub(crate) fn array<'c>(
    element: u32,
    cells: impl ExactSizeIterator<Item = Option<&'c [u8]>> + Clone,
    out: &mut Vec<u8>,
) {
    let nulls = cells.clone().any(|cell| cell.is_none());
    for word in [1, u32::from(nulls), element, cells.len() as u32, 1] {
        out.extend_from_slice(&word.to_be_bytes());
    }
    for cell in cells {
        match cell {
            Some(value) => {
                out.extend_from_slice(&(value.len() as i32).to_be_bytes());
                out.extend_from_slice(value);
            }
            None => out.extend_from_slice(&(-1_i32).to_be_bytes()),
        }
    }
}
