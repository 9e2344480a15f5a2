//! Passes rows to a statement as binary parameters.

use oncesink_sql::internal::sink::StepRow;

use super::{BinaryParameter, BoundStatement, PARAMETERS_MAX, StatementReuse, by_key, partitioned};
use crate::catalog::Table;
use crate::changes::TableChanges;
use crate::types::ColumnType;

/// The maximum number of rows whose values are in the arrays of one statement.
const ARRAY_ROWS_MAX: usize = 10_000;

/// A FROM item that provides some columns of some rows, together with its parameters.
///
/// Each column is one array. UNNEST is in a select list, where the server streams the rows instead of storing
/// them first. It flattens nested arrays completely, so rows with an array column are a VALUES list instead.
#[derive(Debug)]
pub(crate) struct RowSource {
    /// The select list for the arrays, or else the list of values of each row.
    lists: Vec<String>,
    has_arrays: bool,
    parameters: Vec<BinaryParameter>,
    /// If the rows are looked up in a partitioned table, the condition that finds them there.
    partitioned_key: Option<String>,
    /// Whether the rows are looked up in a table that has partitions or other children.
    searches_children: bool,
}

impl RowSource {
    /// Returns whether each of these columns is passed as one array.
    pub(super) fn uses_arrays(table: &Table, columns: &[usize]) -> bool {
        table.column_types(columns).all(|column_type| column_type.array_oid != 0)
    }

    /// Returns the maximum number of rows in one source.
    pub(super) fn rows_max(table: &Table, columns: &[usize]) -> usize {
        if Self::uses_arrays(table, columns) { ARRAY_ROWS_MAX } else { PARAMETERS_MAX / columns.len() }
    }

    pub(crate) fn new(table: &Table, rows: &[StepRow<'_>], columns: &[usize]) -> Self {
        if !Self::uses_arrays(table, columns) {
            return Self::values(table, rows, columns);
        }

        let mut selected = Vec::new();
        let mut parameters = Vec::new();
        for column_type in table.column_types(columns) {
            parameters.push(BinaryParameter::array(column_type.array_oid, column_type.oid, rows.len()));
            selected.push(format!(
                "UNNEST(${}::{}[]){}",
                parameters.len(),
                column_type.sql,
                cast(column_type)
            ));
        }
        for row in rows {
            for (cell, array) in row.cells(columns).zip(&mut parameters) {
                append_cell(cell, &mut array.bytes);
            }
        }
        Self {
            lists: vec![selected.join(", ")],
            has_arrays: true,
            parameters,
            partitioned_key: None,
            searches_children: false,
        }
    }

    /// Does the same as [`Self::new`] for a statement that searches the table.
    pub(super) fn of_keys(table: &Table, rows: &[StepRow<'_>], columns: &[usize]) -> Self {
        let searches_children = table.has_children || table.partition_count > 0;
        Self { searches_children, ..Self::new(table, rows, columns) }
    }

    /// Does the same as [`Self::of_keys`], and lets each key of a partitioned table select its partition.
    pub(super) fn for_lookup(
        table_changes: &TableChanges,
        rows: &[StepRow<'_>],
        columns: &[usize],
        form: partitioned::LookupForm,
    ) -> Self {
        let table = &*table_changes.table;
        let mut source = Self::of_keys(table, rows, columns);
        if table.finds_partition_of(&table_changes.key) {
            source.partitioned_key =
                Some(partitioned::same_key(table_changes, rows, form, &mut source.parameters));
        }
        source
    }

    /// Returns the condition that the stored row `t` has the key of the source's row `k`.
    pub(super) fn same_key(&self, table_changes: &TableChanges) -> String {
        let plain = || {
            by_key::same_key(
                &table_changes.table,
                &table_changes.key,
                by_key::column_of(&table_changes.table, "k"),
            )
        };
        self.partitioned_key.clone().unwrap_or_else(plain)
    }

    fn values(table: &Table, rows: &[StepRow<'_>], columns: &[usize]) -> Self {
        let mut lists = Vec::new();
        let mut parameters = Vec::new();
        for row in rows {
            let values = row.cells(columns).zip(table.column_types(columns)).map(|(cell, column_type)| {
                parameters.push(BinaryParameter::value(column_type.oid, cell));
                format!("${}{}", parameters.len(), cast(column_type))
            });
            lists.push(Vec::from_iter(values).join(", "));
        }
        Self { lists, has_arrays: false, parameters, partitioned_key: None, searches_children: false }
    }

    /// Returns the SQL of the FROM item, without an alias.
    pub(crate) fn from(&self) -> String {
        if self.has_arrays {
            return self.item(format!("(SELECT {})", self.lists[0]));
        }
        self.item(format!("(VALUES ({}))", self.lists.join("), (")))
    }

    /// Returns [`Self::from`] with one more column, which numbers the rows from 1.
    pub(super) fn numbered(&self) -> String {
        if self.has_arrays {
            return self.item(format!("(SELECT {}, generate_series(1, cardinality($1)))", self.lists[0]));
        }
        let rows = self.lists.iter().zip(1..).map(|(list, number)| format!("({list}, {number})"));
        self.item(format!("(VALUES {})", Vec::from_iter(rows).join(", ")))
    }

    fn item(&self, from: String) -> String {
        if self.partitioned_key.is_some() { partitioned::as_single_row(&from) } else { from }
    }

    /// Combines this SQL with the source's parameters.
    pub(crate) fn bound(self, sql: String) -> BoundStatement {
        // A plan that is reused has to include all children, and is not renewed when they grow.
        let is_reusable = self.has_arrays && self.partitioned_key.is_none() && !self.searches_children;
        let prepared = if is_reusable { StatementReuse::Named } else { StatementReuse::Once };
        BoundStatement { sql, parameters: self.parameters, prepared }
    }
}

/// Returns the cast of a value that the server parses.
fn cast(column_type: &ColumnType) -> String {
    column_type.cast.as_ref().map(|cast| format!("::{}", cast.sql)).unwrap_or_default()
}

impl BinaryParameter {
    pub(crate) fn value(oid: u32, cell: Option<&[u8]>) -> Self {
        Self { oid, bytes: cell.unwrap_or_default().to_vec(), is_null: cell.is_none() }
    }

    /// Begins a one-dimensional array in the format of `array_send`: the number of dimensions, a flag that
    /// allows NULL, the element type, the length and the lower bound. The caller appends the elements.
    pub(crate) fn array(oid: u32, element: u32, length: usize) -> Self {
        Self { oid, bytes: [1, 1, element, length as u32, 1].map(u32::to_be_bytes).concat(), is_null: false }
    }
}

/// Appends a value with its length, as both an array and a binary COPY expect it.
#[inline]
pub(crate) fn append_cell(cell: Option<&[u8]>, out: &mut Vec<u8>) {
    out.extend_from_slice(&cell.map_or(-1, |value| value.len() as i32).to_be_bytes());
    out.extend_from_slice(cell.unwrap_or_default());
}
