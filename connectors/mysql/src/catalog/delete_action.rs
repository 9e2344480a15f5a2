//! Finds a foreign key whose action fires when a row of a table is deleted.

use sqlx::Row;

use super::Table;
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
