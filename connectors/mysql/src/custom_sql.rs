//! Validates custom statements, and describes their parameters.

use oncesink_engine::SinkError;
use oncesink_sql::internal::sink::StepRow;
use oncesink_sql::plan::capability::Class;
use oncesink_sql::statement::{NAME, Statement};
use sqlx::{AssertSqlSafe, Executor, SqlSafeStr};

use crate::catalog::{PARAMETER_TYPE, Table, committing_procedures};
use crate::store::Tx;
use crate::types::ColumnType;
use crate::value::WireType;
use crate::value::any::{self, ValueKind};

/// Returns the SQL of a custom statement, with placeholders for its parameters.
pub(crate) fn text(statement: &Statement) -> String {
    statement.text(|_| "?".to_owned())
}

/// Has the server validate a custom statement.
pub(crate) async fn prepare(tx: &mut Tx, statement: Statement) -> Result<Table, SinkError> {
    let sql = text(&statement);
    tx.sql().describe(AssertSqlSafe(sql.as_str()).into_sql_str()).await?;

    let objects = committing_procedures(tx, &sql).await?;
    let mut table = Table { name: NAME.to_owned(), objects, ..Table::default() };
    for parameter in &statement.parameters {
        let kind = match parameter.class {
            Class::Date => ColumnType::Date,
            Class::Instant => ColumnType::Datetime(6),
            Class::Bytes => ColumnType::Bytes(u64::MAX),
            _ => ColumnType::Any,
        };
        table.columns.push(parameter.column(PARAMETER_TYPE, kind.takes()));
        table.wire_types.push(WireType::for_column(&kind));
        table.kinds.push(Some(kind));
    }
    Ok(Table { statement: Some(statement), ..table })
}

/// Returns the kind of each parameter's value in a row of a custom statement.
pub(crate) fn kinds(table: &Table, row: StepRow<'_>) -> Vec<ValueKind> {
    let kind = |column| match (row.cell(column), table.kind(column)) {
        (None, _) => ValueKind::Null,
        (Some(cell), Some(ColumnType::Any)) => any::kind(cell),
        (Some(_), _) => ValueKind::String,
    };
    (0..table.columns.len()).map(kind).collect()
}

/// Returns the type to which a parameter is cast, and the bytes that are bound for it.
pub(crate) fn typed<'c>(table: &Table, column: usize, cell: Option<&'c [u8]>) -> (String, &'c [u8]) {
    match table.kind(column) {
        Some(ColumnType::Any) => any::typed(cell.unwrap_or_default()),
        Some(ColumnType::Bytes(_)) => ("BINARY".to_owned(), cell.unwrap_or_default()),
        _ => ("CHAR".to_owned(), cell.unwrap_or_default()),
    }
}
