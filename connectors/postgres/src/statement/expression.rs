//! Places the SQL expressions of columns in statements that read their rows from a FROM item `k`.

use oncesink_sql::plan::MergeRules;

use crate::catalog::Table;
use crate::quote;

/// Returns the name of a column in `k`. A parameter is named by its index, so that it is unique and needs no
/// qualifier, which an alias inside the expression could hide.
fn alias(table: &Table, merge: &MergeRules, column: usize) -> String {
    if merge.is_parameter(column) {
        format!("\"oncesink parameter {column}\"")
    } else {
        quote::identifier(&table.columns[column].name)
    }
}

/// Returns the column list of `k` for rows that have these columns.
pub(super) fn aliases(table: &Table, merge: &MergeRules, columns: &[usize]) -> String {
    columns.iter().map(|column| alias(table, merge, *column)).collect::<Vec<_>>().join(", ")
}

/// Returns the new value of a stored column.
pub(super) fn value(table: &Table, merge: &MergeRules, column: usize) -> String {
    match merge.expression(column) {
        Some(expression) => expression.sql(|parameter| alias(table, merge, parameter)),
        None => format!("k.{}", alias(table, merge, column)),
    }
}

/// Returns the query that gives the stored columns for rows that have `columns`.
pub(super) fn select(table: &Table, merge: &MergeRules, columns: &[usize], from: &str) -> String {
    if !merge.has_expressions() {
        return format!("SELECT * FROM {from} AS k");
    }
    let stored = merge.stored_columns(columns);
    let values: Vec<String> = stored.iter().map(|column| value(table, merge, *column)).collect();
    format!("SELECT {} FROM {from} AS k ({})", values.join(", "), aliases(table, merge, columns))
}
