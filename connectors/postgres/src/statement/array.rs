//! Passes rows to a statement as one binary array for each column.

use oncesink_sql::internal::sink::StepRow;

use super::{BinaryParameter, BoundStatement, StatementReuse};
use crate::catalog::Table;

/// A FROM item that provides some columns of some rows, together with its parameters.
///
/// UNNEST is in a select list, where the server streams the rows instead of storing them first. It flattens
/// nested arrays completely, so none of the columns may be an array.
#[derive(Debug)]
pub(crate) struct RowSource {
    select_list: String,
    parameters: Vec<BinaryParameter>,
}

impl RowSource {
    pub(crate) fn new(table: &Table, rows: &[StepRow<'_>], columns: &[usize]) -> Self {
        let mut selected = Vec::new();
        let mut parameters = Vec::new();
        for column_type in table.column_types(columns) {
            parameters.push(BinaryParameter::array(column_type.array_oid, column_type.oid, rows.len()));
            let cast = column_type.cast.as_ref().map(|cast| format!("::{}", cast.sql)).unwrap_or_default();
            selected.push(format!("UNNEST(${}::{}[]){cast}", parameters.len(), column_type.sql));
        }
        for row in rows {
            for (cell, array) in row.cells(columns).zip(&mut parameters) {
                append_cell(cell, &mut array.bytes);
            }
        }
        Self { select_list: selected.join(", "), parameters }
    }

    /// Returns the SQL of the FROM item, without an alias.
    pub(crate) fn from(&self) -> String {
        format!("(SELECT {})", self.select_list)
    }

    /// Returns [`Self::from`] with one more column, which numbers the rows from 1.
    pub(super) fn numbered(&self) -> String {
        format!("(SELECT {}, generate_series(1, cardinality($1)))", self.select_list)
    }

    /// Combines this SQL with the source's parameters.
    pub(crate) fn bound(self, sql: String) -> BoundStatement {
        BoundStatement { sql, parameters: self.parameters, prepared: StatementReuse::Named }
    }
}

impl BinaryParameter {
    /// Begins a one-dimensional array in the format of `array_send`: the number of dimensions, a flag that
    /// allows NULL, the element type, the length and the lower bound. The caller appends the elements.
    pub(crate) fn array(oid: u32, element: u32, length: usize) -> Self {
        Self { oid, bytes: [1, 1, element, length as u32, 1].map(u32::to_be_bytes).concat() }
    }
}

/// Appends a value with its length, as both an array and a binary COPY expect it.
#[inline]
pub(crate) fn append_cell(cell: Option<&[u8]>, out: &mut Vec<u8>) {
    out.extend_from_slice(&cell.map_or(-1, |value| value.len() as i32).to_be_bytes());
    out.extend_from_slice(cell.unwrap_or_default());
}
