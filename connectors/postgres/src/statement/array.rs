//! Passes rows to a statement as a FROM item, either as binary arrays for UNNEST or as a VALUES list.

use oncesink_sql::plan::SelectedRows;

use super::{Bound, Parameter, Prepared, Statement, UNNEST_CHUNK, VALUES_PARAMETERS_MAX, VALUES_ROWS_MAX};
use crate::catalog::{Table, Type};

/// A FROM item that provides some columns of some rows, together with its parameters.
#[derive(Debug)]
pub(super) struct Source {
    /// The SQL of the FROM item, without an alias.
    pub(super) from: String,
    /// The FROM item without the casts of the columns that the server parses.
    uncast: String,
    /// The range of the chosen rows that it provides.
    pub(super) rows: std::ops::Range<usize>,
    parameters: Vec<Parameter>,
    bytes: Vec<u8>,
    prepared: Prepared,
}

impl Source {
    /// Returns a [`Statement`] with this SQL and the source's parameters.
    pub(super) fn statement(self, sql: String) -> Statement {
        Statement::Bound(self.bound(sql))
    }

    /// Returns a condition such as `= ANY ($1::int8[])` that holds for this source's values of one of its
    /// `columns`.
    pub(super) fn values_of(&self, table: &Table, columns: &[usize], column: usize) -> Option<String> {
        if table.cast(column).is_some() {
            return None;
        }
        let nth =
            columns.iter().filter(|other| table.sort(**other).is_some()).position(|at| *at == column)?;
        if self.prepared == Prepared::Named {
            return Some(format!("= ANY (${}::{}[])", nth + 1, table.sort(column)?.sql));
        }
        let of_column = (nth..self.parameters.len()).step_by(table.sorts(columns).count());
        Some(format!("IN ({})", of_column.map(|at| format!("${}", at + 1)).collect::<Vec<_>>().join(", ")))
    }

    /// Returns [`Self::from`] with one more column, which numbers the rows from 1. The source must consist
    /// of arrays.
    pub(super) fn numbered(&self, table: &Table, columns: &[usize]) -> String {
        cast(table, columns, &format!("{} WITH ORDINALITY", self.uncast), 1)
    }

    /// Combines this SQL with the source's parameters.
    pub(super) fn bound(self, sql: String) -> Bound {
        let Self { parameters, bytes, prepared, .. } = self;
        Bound { sql, parameters, bytes, prepared }
    }
}

/// Splits the chosen rows into sources of the default size. UNNEST flattens nested arrays completely, so rows
/// with an array column are passed as VALUES.
pub(super) fn usual<'c>(
    table: &'c Table,
    chosen: SelectedRows<'c>,
    columns: &'c [usize],
) -> Box<dyn Iterator<Item = Source> + 'c> {
    at_most(table, chosen, columns, usize::MAX)
}

/// Like [`usual`], but with at most `rows` rows in each source.
pub(super) fn at_most<'c>(
    table: &'c Table,
    chosen: SelectedRows<'c>,
    columns: &'c [usize],
    rows: usize,
) -> Box<dyn Iterator<Item = Source> + 'c> {
    let fit = columns.iter().all(|column| table.sort(*column).is_some_and(|sort| sort.array_oid != 0));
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
) -> impl Iterator<Item = Source> + 'c {
    (0..chosen.len()).step_by(chunk.max(1)).map(move |first| {
        let rows = first..first.saturating_add(chunk.max(1)).min(chosen.len());
        let mut parameters = Vec::with_capacity(columns.len());
        let mut bytes = Vec::new();
        for column in columns {
            let Some(sort) = table.sort(*column) else { continue };
            let nth = nth(chosen, *column);
            let cells = rows.clone().map(|row| chosen.cells(row).nth(nth).flatten());
            let start = bytes.len();
            array(sort, cells, &mut bytes);
            parameters.push(Parameter { oid: sort.array_oid, value: Some(start..bytes.len()) });
        }
        let uncast = unnest(table, columns);
        let from = cast(table, columns, &uncast, 0);
        Source { from, uncast, rows, parameters, bytes, prepared: Prepared::Named }
    })
}

/// Returns statements that only parse the values of one column, and write nothing.
pub(crate) fn parse_only(table: &Table, chosen: SelectedRows<'_>, column: usize) -> Vec<Bound> {
    let Some(cast) = table.cast(column) else { return Vec::new() };
    // The modifier of a column is checked too, such as the dimensions of a vector.
    let name = if table.statement.is_some() { &cast.sql } else { &table.columns[column].type_name };
    let bound = |source: Source| {
        let sql = format!("SELECT count(v::{name}) FROM {} AS k (v) WHERE v IS NOT NULL", source.uncast);
        source.bound(sql)
    };
    arrays(table, chosen, &[column], UNNEST_CHUNK).map(bound).collect()
}

/// Wraps a source in a query that casts the columns that the server parses. Returns the source itself if
/// there are none. It has `extra` more columns after `columns`.
fn cast(table: &Table, columns: &[usize], from: &str, extra: usize) -> String {
    if table.sorts(columns).all(|sort| sort.cast.is_none()) {
        return from.to_owned();
    }
    let casts = table.sorts(columns).map(|sort| sort.cast.as_ref()).chain(std::iter::repeat_n(None, extra));
    let (mut names, mut selected) = (Vec::new(), Vec::new());
    for (nth, cast) in casts.enumerate() {
        names.push(format!("c{nth}"));
        selected.push(cast.map_or_else(|| format!("c{nth}"), |cast| format!("c{nth}::{}", cast.sql)));
    }
    format!("(SELECT {} FROM {from} AS u ({}))", selected.join(", "), names.join(", "))
}

/// Returns `UNNEST($1::type[], ...)` for these columns.
fn unnest(table: &Table, columns: &[usize]) -> String {
    let sorts = columns.iter().filter_map(|column| table.sort(*column));
    let arrays: Vec<_> =
        sorts.enumerate().map(|(nth, sort)| format!("${}::{}[]", nth + 1, sort.sql)).collect();
    format!("UNNEST({})", arrays.join(", "))
}

/// Builds the source `(VALUES ($1, $2), ...)`. It needs no casts for binary values, because each parameter
/// has its own type.
fn values(
    table: &Table,
    chosen: SelectedRows<'_>,
    columns: &[usize],
    rows: std::ops::Range<usize>,
) -> Source {
    let (mut lines, mut parameters, mut bytes) = (Vec::with_capacity(rows.len()), Vec::new(), Vec::new());
    for row in rows.clone() {
        let first = parameters.len();
        for column in columns {
            let Some(sort) = table.sort(*column) else { continue };
            let value = chosen.cells(row).nth(nth(chosen, *column)).flatten().map(|cell| {
                let start = bytes.len();
                bytes.extend_from_slice(cell);
                start..bytes.len()
            });
            parameters.push(Parameter { oid: sort.oid, value });
        }
        let names: Vec<_> = (first..parameters.len()).map(|nth| format!("${}", nth + 1)).collect();
        lines.push(format!("({})", names.join(", ")));
    }
    let uncast = format!("(VALUES {})", lines.join(", "));
    Source {
        from: cast(table, columns, &uncast, 0),
        uncast,
        rows,
        parameters,
        bytes,
        prepared: Prepared::Once,
    }
}

/// Returns the position of a column within the rows of its group.
fn nth(chosen: SelectedRows<'_>, column: usize) -> usize {
    chosen.group.columns.binary_search(&column).unwrap_or(usize::MAX)
}

/// Appends a one-dimensional array in the format of `array_send`: the number of dimensions, the NULL flag,
/// the element type, the length, the lower bound and the elements.
fn array<'c>(sort: &Type, cells: impl ExactSizeIterator<Item = Option<&'c [u8]>> + Clone, out: &mut Vec<u8>) {
    let nulls = cells.clone().any(|cell| cell.is_none());
    for word in [1, u32::from(nulls), sort.oid, cells.len() as u32, 1] {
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
