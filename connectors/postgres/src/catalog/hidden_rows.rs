//! Decides whether a table in which our role sees no rows can have any.

use super::Table;
use crate::store::Tx;

/// Says whether the policies of the table `$1` show every row to our role. The role 0 is PUBLIC.
const SHOWS_ALL_ROWS: &str = "
    SELECT COALESCE(bool_and(p.polpermissive) AND bool_or(pg_get_expr(p.polqual, p.polrelid) = 'true'), false)
      FROM pg_catalog.pg_policy p
     WHERE p.polrelid = $1 AND p.polcmd IN ('r', '*') AND p.polqual IS NOT NULL
       AND EXISTS (SELECT FROM UNNEST(p.polroles) AS r (oid)
                    WHERE CASE WHEN r.oid = 0 THEN true ELSE pg_has_role(r.oid, 'USAGE') END)";

/// Says whether the table `$1`, or a table that inherits from it, has any pages. The rows of a foreign table
/// are elsewhere, so its size proves nothing.
const HAS_PAGES: &str = "
    WITH RECURSIVE tree (oid) AS (
        SELECT $1::oid
        UNION SELECT i.inhrelid FROM pg_catalog.pg_inherits i JOIN tree ON i.inhparent = tree.oid)
    SELECT EXISTS (SELECT FROM tree
                    WHERE pg_relation_size(tree.oid) > 0
                       OR (SELECT c.relkind FROM pg_catalog.pg_class c WHERE c.oid = tree.oid) = 'f')";

/// Returns whether row-level security may hide rows of a table from our role.
pub(crate) async fn may_hide_rows(tx: &mut Tx, table: &Table) -> Result<bool, sqlx::Error> {
    Ok(table.row_security && !ask(tx, SHOWS_ALL_ROWS, table).await? && ask(tx, HAS_PAGES, table).await?)
}

async fn ask(tx: &mut Tx, query: &'static str, table: &Table) -> Result<bool, sqlx::Error> {
    sqlx::query_scalar(query).persistent(false).bind(table.oid).fetch_one(tx.sql()).await
}
