//! Finds a foreign key whose action fires when a row of a table is deleted.

use sqlx::AssertSqlSafe;

use super::{Table, partitions_of};
use crate::store::Tx;

/// The codes of `confdeltype` are CASCADE, SET NULL and SET DEFAULT.
const ACTION: &str = "
    SELECT format('%I of %s', conname, conrelid::regclass) FROM pg_catalog.pg_constraint
     WHERE contype = 'f' AND confdeltype IN ('c', 'n', 'd') AND confrelid = ANY ($1::oid || @partitions)
     ORDER BY conparentid, conname LIMIT 1";

/// Returns the name and the table of such a foreign key. None fires in replica mode.
pub(crate) async fn delete_action(tx: &mut Tx, table: &Table) -> Result<Option<String>, sqlx::Error> {
    if tx.is_replica() {
        return Ok(None);
    }

    let sql = ACTION.replace("@partitions", &partitions_of("$1::oid"));
    let query = sqlx::query_scalar(AssertSqlSafe(sql)).persistent(!tx.is_pooled()).bind(table.oid);
    query.fetch_optional(tx.sql()).await
}
