//! Finds a foreign key whose action fires when a row of a table is deleted.

use sqlx::{AssertSqlSafe, Executor, Row};

use super::Table;
use super::objects::Grants;
use super::read::grantee;
use crate::quote;
use crate::store::Tx;

/// The server lists only the foreign keys of tables on which our account has a privilege.
const ACTION: &str = "
    SELECT CONCAT(CONSTRAINT_NAME, ' of ', CONSTRAINT_SCHEMA, '.', TABLE_NAME)
      FROM information_schema.REFERENTIAL_CONSTRAINTS
     WHERE UNIQUE_CONSTRAINT_SCHEMA = ? AND REFERENCED_TABLE_NAME = ? AND DELETE_RULE NOT IN ('RESTRICT', 'NO ACTION')
     ORDER BY 1 LIMIT 1";

/// Returns the name and the table of such a foreign key. None fires in replica mode.
pub(crate) async fn delete_action(tx: &mut Tx, table: &Table) -> Result<Option<String>, sqlx::Error> {
    if tx.is_replica() {
        return Ok(None);
    }

    let row = sqlx::query(ACTION).bind(&table.schema).bind(&table.name).fetch_optional(tx.sql()).await?;
    row.map(|row| row.try_get_unchecked(0)).transpose()
}

/// Returns the statement that lets our account write the whole database of a table, unless it may already. That
/// shows it the foreign keys of all these tables. On MariaDB, the SELECT privilege does not.
pub(crate) async fn grant_for_foreign_keys(
    tx: &mut Tx,
    table: &Table,
) -> Result<Option<String>, sqlx::Error> {
    if tx.is_replica() {
        return Ok(None);
    }

    let database = quote::identifier(&table.schema);
    let grants = Grants::read(tx).await?;
    if !["INSERT", "UPDATE", "DELETE"].iter().any(|privilege| grants.cover_database(privilege, table)) {
        return Ok(Some(format!("GRANT INSERT ON {database}.* TO {};", grantee(&tx.server().account))));
    }

    // SHOW GRANTS has a new privilege at once, but a session gets one on its current database only with USE.
    let current: Option<String> = tx.sql().fetch_one("SELECT DATABASE()").await?.try_get_unchecked(0)?;
    if current.as_ref() == Some(&table.schema) {
        tx.sql().execute(AssertSqlSafe(format!("USE {database}"))).await?;
    }
    Ok(None)
}
