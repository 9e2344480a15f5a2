//! Prepares a custom statement.

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::dialect::SQLITE;
use oncesink_sql::plan::capability::Class;
use oncesink_sql::statement::{NAME, Statement};
use sqlx::{AssertSqlSafe, Executor, SqlSafeStr};

use crate::catalog::Table;
use crate::store::Tx;
use crate::types::ColumnType;

pub(crate) fn text(statement: &Statement) -> String {
    statement.text(|index| format!("?{}", index + 1))
}

/// Has SQLite validate a custom statement. SQLite reports no types for its parameters.
pub(crate) async fn prepare(tx: &mut Tx, statement: Statement) -> Result<Table, SinkError> {
    let sql = text(&statement);

    // Nothing is bound yet, so SQLite's message cannot quote a record.
    tx.sql().prepare(AssertSqlSafe(sql.as_str()).into_sql_str()).await.map_err(|error| {
        match error.as_database_error() {
            Some(refusal) => Failure::fatal(refusal.message()),
            None => error.into(),
        }
    })?;

    // Other statements get `7.0` as an integer, because as a real it would not match the text key `7`.
    let has_division = SQLITE.tokens(&sql).any(|token| token.text == "/");

    let mut table = Table { name: NAME.to_owned(), ..Table::default() };
    for parameter in &statement.parameters {
        let kind = match parameter.class {
            Class::Date => ColumnType::Date,
            Class::Instant => ColumnType::TimestampTz(6),
            Class::Bytes => ColumnType::Blob(None),
            _ if has_division => ColumnType::Operand,
            _ => ColumnType::Any,
        };
        table.columns.push(parameter.column("(a parameter)", kind.takes()));
        table.kinds.push(Some(kind));
    }
    Ok(Table { statement: Some(statement), ..table })
}
