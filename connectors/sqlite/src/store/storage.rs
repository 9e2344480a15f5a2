//! Checks that a table's rows survive a crash together with the offsets. That holds only for an ordinary
//! table in the main file.

use oncesink_engine::Failure;
use sqlx::Row;

use super::tx::Tx;

/// Returns the reason why a table cannot be a target, or `None` for an ordinary table. Names are compared
/// case-insensitively, as in SQLite.
///
/// # Errors
/// Returns the classified database error.
pub async fn unfit(tx: &mut Tx, table: &str) -> Result<Option<String>, Failure> {
    let temporary: bool = sqlx::query_scalar(
        "SELECT EXISTS (SELECT 1 FROM temp.sqlite_schema WHERE type IN ('table', 'view') AND name = ?1 COLLATE NOCASE)",
    )
    .bind(table)
    .fetch_one(tx.sql())
    .await?;
    if temporary {
        return Ok(Some(format!(
            "{table} is a temporary table, which is dropped when its connection closes"
        )));
    }

    let found = sqlx::query(
        "SELECT type, COALESCE(sql LIKE 'CREATE VIRTUAL%', false) FROM main.sqlite_schema
         WHERE type IN ('table', 'view') AND name = ?1 COLLATE NOCASE",
    )
    .bind(table)
    .fetch_optional(tx.sql())
    .await?;
    let Some(row) = found else { return Ok(Some(format!("{table}: no such table"))) };

    let (kind, is_virtual): (String, bool) = (row.try_get(0)?, row.try_get(1)?);
    Ok(match (kind.as_str(), is_virtual) {
        ("table", false) => None,
        ("table", true) => {
            Some(format!("{table} is a virtual table, whose rows may not commit together with the offsets"))
        }
        _ => Some(format!("{table} is a view; name the table itself")),
    })
}
