//! Looks up the tables that records name.

use oncesink_sql::internal::sink::FoundTable;
use oncesink_sql::plan::TableName;

use crate::store::Tx;

/// Returns a row for each name in `$1` and `$2`: its schema, whether it is taken, and whether by a partition.
/// A name without a schema is resolved by the search path, and a new table would be in the first schema of
/// that.
const FIND: &str = "
    SELECT COALESCE(found.schema, wanted.schema, current_schema()::text), found.schema IS NOT NULL,
           found.relispartition IS TRUE
      FROM unnest($1::text[], $2::text[]) WITH ORDINALITY AS wanted (schema, name, place)
      LEFT JOIN LATERAL (
           SELECT n.nspname::text AS schema, c.relispartition
             FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
            WHERE c.relname = wanted.name::name
              AND CASE WHEN wanted.schema IS NULL THEN pg_catalog.pg_table_is_visible(c.oid)
                       ELSE n.nspname::text = wanted.schema END
            LIMIT 1) found ON true
     ORDER BY wanted.place";

/// See [`oncesink_sql::Database::find_tables`].
pub(crate) async fn find_tables(tx: &mut Tx, names: &[TableName]) -> Result<Vec<FoundTable>, sqlx::Error> {
    let schemas = Vec::from_iter(names.iter().map(|name| name.schema.as_deref()));
    let tables = Vec::from_iter(names.iter().map(|name| name.table.as_str()));
    let rows: Vec<(Option<String>, bool, bool)> =
        sqlx::query_as(FIND).persistent(false).bind(schemas).bind(tables).fetch_all(tx.sql()).await?;

    let found = names.iter().zip(rows).map(|(name, (schema, exists, is_partition))| FoundTable {
        name: TableName { schema, table: name.table.clone() },
        exists,
        forbidden: match is_partition {
            true => Some("is a partition of another table"),
            false => tx.names().has(&name.table).then_some(FoundTable::INTERNAL),
        },
    });
    Ok(found.collect())
}
