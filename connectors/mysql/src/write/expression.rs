//! Writes rows that have columns with SQL expressions.
//!
//! MySQL does not report the types of parameters, so each one is cast to the type that its value has, as in a
//! custom statement. The text of a statement therefore depends on the types in its rows, but never contains a
//! value.

use oncesink_engine::SinkError;
use oncesink_sql::plan::SelectedRows;

use super::{TableWriter, cell};
use crate::custom_sql;
use crate::sink::TableChanges;
use crate::statement::{self, ROWS};

/// The most bytes that a cast adds to the text of a placeholder.
const CAST_BYTES: usize = 32;

impl TableWriter<'_> {
    /// Inserts or upserts rows.
    pub(super) async fn insert_with_expressions(
        &mut self,
        chosen: SelectedRows<'_>,
    ) -> Result<(), SinkError> {
        const OPERATION: &str = "INSERT INTO";
        let TableChanges { table, mode, key, changes, .. } = self.work;
        let stored = changes.merge().stored_columns(&chosen.group.columns);
        let bound = changes.merge().bound_columns(&stored);
        let work = self.work;
        let row_sql = |row: usize| {
            let values: Vec<String> = stored.iter().map(|column| value(work, chosen, row, *column)).collect();
            format!("({})", values.join(","))
        };
        let mut first = 0;
        while first < chosen.len() {
            // The text is sent in a packet of its own, of which the rows may fill half.
            let most = self.limit / 2 / (row_sql(first).len() + CAST_BYTES * bound.len());
            let rows = first..first + self.rows_of_next(chosen, first, &bound, most.clamp(1, ROWS[0]))?;
            first = rows.end;
            let values = rows.clone().map(row_sql).collect::<Vec<_>>().join(",");
            let append = |sql: &mut String| sql.push_str(&values);
            let sql = statement::insert_values(table, *mode, key, changes.merge(), &stored, append);
            let arguments = self.arguments(chosen, &bound, rows.clone(), OPERATION)?;
            // The text for several rows is rarely repeated, and would push others out of the cache.
            let query = sqlx::query_with(&sql, arguments).persistent(rows.len() == 1);
            query.execute(self.tx.sql()).await.map_err(|error| self.failed(OPERATION, error))?;
        }
        Ok(())
    }
}

/// Returns the SQL for the value of a stored column in one row.
pub(super) fn value(work: &TableChanges, chosen: SelectedRows<'_>, row: usize, column: usize) -> String {
    let Some(expression) = work.changes.merge().expression(column) else { return "?".to_owned() };
    expression.sql(|parameter| {
        let (type_name, _) = custom_sql::typed(&work.table, parameter, cell(chosen, row, parameter));
        format!(" CAST(? AS {type_name})")
    })
}
