//! `demo query`: runs one read-only statement on the database that the sink wrote.
//!
//! Invariant: the database is opened read-only, so no statement can change it.

use std::path::Path;

use futures_util::TryStreamExt;
use oncesink::sqlx::sqlite::{SqliteRow, SqliteValueRef};
use oncesink::sqlx::{self, AssertSqlSafe, Column, ConnectOptions, Connection, Row, TypeInfo, ValueRef};
use serde_json::{Value, json};

use super::tables;
use crate::exit::{CliError, Exit};
use crate::output::ResultPrinter;
use crate::terminal::Terminal;

pub(super) fn run(path: &Path, sql: &str, output: ResultPrinter) -> Result<Exit, CliError> {
    if !path.exists() {
        let name = path.display();
        return Err(CliError::refused(format!(
            "there is no {name} in this directory. To create it, run: oncesink demo"
        )));
    }
    if !is_single(sql) {
        return Err(CliError::refused("give only one statement at a time"));
    }

    let rows = tables::runtime()?.block_on(async {
        let mut connection = tables::options(path).read_only(true).connect().await?;
        let rows: Vec<SqliteRow> =
            sqlx::query(AssertSqlSafe(sql)).fetch(&mut connection).try_collect().await?;
        connection.close().await?;
        Ok::<_, sqlx::Error>(rows)
    });
    let rows = rows.map_err(|error| CliError::refused(error_message(&error)))?;

    let names: Vec<String> = rows
        .first()
        .map(|row| row.columns().iter().map(|column| column.name().to_owned()).collect())
        .unwrap_or_default();
    let values: Vec<Vec<Value>> =
        rows.iter().map(|row| (0..names.len()).map(|index| value(row, index)).collect()).collect();

    let mut lines = vec![names.clone()];
    lines.extend(values.iter().map(|row| row.iter().map(format_value).collect()));
    let text = if rows.is_empty() { "no rows".to_owned() } else { Terminal::default().table(&lines) };
    output.print(&json!({ "columns": names, "rows": values }), &text)?;
    Ok(Exit::Done)
}

/// Returns SQLite's error message without the prefix that sqlx adds.
fn error_message(error: &sqlx::Error) -> String {
    error.as_database_error().map_or_else(|| error.to_string(), |error| error.message().to_owned())
}

/// Returns whether the text is a single statement. Semicolons inside SQL quotes or at the end do not count.
fn is_single(sql: &str) -> bool {
    let mut quote = None;
    let mut ended = false;
    for letter in sql.chars() {
        match (quote, letter) {
            (Some(open), letter) if letter == open => quote = None,
            (Some(_), _) => {}
            (None, letter) if letter.is_whitespace() => {}
            (None, ';') => ended = true,
            (None, _) if ended => return false,
            (None, '\'' | '"' | '`') => quote = Some(letter),
            (None, _) => {}
        }
    }
    true
}

fn value(row: &SqliteRow, index: usize) -> Value {
    let Ok(raw) = row.try_get_raw(index) else { return Value::Null };
    if raw.is_null() {
        return Value::Null;
    }
    match raw.type_info().name() {
        "INTEGER" | "BOOLEAN" => row.try_get_unchecked::<i64, _>(index).map_or(Value::Null, Value::from),
        "REAL" => row.try_get_unchecked::<f64, _>(index).map_or(Value::Null, Value::from),
        "BLOB" => blob(raw),
        _ => row.try_get_unchecked::<String, _>(index).map_or(Value::Null, Value::from),
    }
}

fn blob(raw: SqliteValueRef<'_>) -> Value {
    let bytes = <Vec<u8> as sqlx::Decode<'_, sqlx::Sqlite>>::decode(raw).unwrap_or_default();
    format!("x'{}'", hex::encode(bytes)).into()
}

fn format_value(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::String(text) => text.replace(char::is_control, " "),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_statement_may_end_with_a_semicolon() {
        for (sql, single) in [
            ("SELECT 1", true),
            ("SELECT 1; ", true),
            ("SELECT ';' AS \"a;b\"", true),
            ("SELECT 'it''s; fine'", true),
            ("SELECT 1; SELECT 2", false),
            ("SELECT 1;; DELETE FROM orders", false),
        ] {
            assert_eq!(is_single(sql), single, "{sql}");
        }
    }
}
