//! Reads the code of a trigger or procedure as the server runs it.
//!
//! MySQL removes the escapes of strings from the code in `information_schema` (its bug 58342). A quote within a
//! string then seems to end it, and the code behind it looks like another string. SHOW CREATE keeps them.

use sqlx::mysql::MySqlDatabaseError;
use sqlx::{AssertSqlSafe, Executor, Row};

use crate::error_numbers::{ER_SP_DOES_NOT_EXIST, ER_TRG_DOES_NOT_EXIST};
use crate::quote;
use crate::store::Tx;

/// Finds a procedure if our account may see its code.
const PROCEDURE: &str = "
    SELECT 1
      FROM information_schema.ROUTINES
     WHERE ROUTINE_SCHEMA = ? AND ROUTINE_NAME = ? AND ROUTINE_TYPE = 'PROCEDURE' AND ROUTINE_DEFINITION <> ''";

/// Returns the CREATE statement of a procedure, or `None` if it does not exist or our account cannot see it.
pub(super) async fn procedure(tx: &mut Tx, schema: &str, name: &str) -> Result<Option<String>, sqlx::Error> {
    let visible = sqlx::query(PROCEDURE).bind(schema).bind(name).fetch_all(tx.sql()).await?;
    if visible.is_empty() {
        return Ok(None);
    }
    create_statement(tx, "PROCEDURE", schema, name).await
}

/// Returns the CREATE statement of a `TRIGGER` or `PROCEDURE` whose code the catalog shows to our account.
/// Returns `None` if it has been dropped in the meantime.
pub(super) async fn create_statement(
    tx: &mut Tx,
    kind: &str,
    schema: &str,
    name: &str,
) -> Result<Option<String>, sqlx::Error> {
    let show = format!("SHOW CREATE {kind} {}.{}", quote::identifier(schema), quote::identifier(name));
    let row = match tx.sql().fetch_one(AssertSqlSafe(show)).await {
        Err(error) if is_dropped(&error) => return Ok(None),
        row => row?,
    };

    let sql_mode: &str = row.try_get_unchecked(1)?;
    let statement: Option<&[u8]> = row.try_get_unchecked(2)?;
    let statement = String::from_utf8_lossy(statement.unwrap_or_default());

    // The code keeps the SQL mode of its creation, but our tokens always treat a backslash as an escape.
    let has_escapes = !sql_mode.contains("NO_BACKSLASH_ESCAPES");
    Ok(Some(if has_escapes { statement.into_owned() } else { statement.replace('\\', r"\\") }))
}

fn is_dropped(error: &sqlx::Error) -> bool {
    let error = error.as_database_error().and_then(|error| error.try_downcast_ref::<MySqlDatabaseError>());
    error.is_some_and(|error| [ER_SP_DOES_NOT_EXIST, ER_TRG_DOES_NOT_EXIST].contains(&error.number()))
}
