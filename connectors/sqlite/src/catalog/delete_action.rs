//! Finds a foreign key whose action fires when a row of a table is deleted.

use super::Table;
use crate::store::Tx;

/// The catalog has no names for foreign keys, so they are named by their first column.
const ACTION: &str = "
    SELECT 'on ' || f.\"from\" || ' of ' || s.name
      FROM main.sqlite_schema AS s JOIN pragma_foreign_key_list(s.name, 'main') AS f
     WHERE s.type = 'table' AND f.\"table\" = ?1 COLLATE NOCASE AND f.on_delete NOT IN ('RESTRICT', 'NO ACTION')
     ORDER BY s.name, f.seq LIMIT 1";

/// Returns the name and the table of such a foreign key. None fires in replica mode.
pub(crate) async fn delete_action(tx: &mut Tx, table: &Table) -> Result<Option<String>, sqlx::Error> {
    if tx.is_replica() {
        return Ok(None);
    }

    sqlx::query_scalar(ACTION).bind(&table.name).fetch_optional(tx.sql()).await
}
