//! Reads every index on which an insert can conflict, for a table whose IDs come from a sequence.

use sqlx::Row;

use super::{Table, partitions_of};
use crate::store::Tx;

/// Lists the unique indexes and exclusion constraints of the table `$1` and of its partitions.
const INDEXES: &str = "
    SELECT (SELECT c.relname::text FROM pg_catalog.pg_class c WHERE c.oid = i.indexrelid) AS name,
           (SELECT (SELECT n.nspname FROM pg_catalog.pg_namespace n WHERE n.oid = c.relnamespace) || '.' || c.relname
              FROM pg_catalog.pg_class c WHERE c.oid = i.indrelid) AS relation,
           ARRAY(SELECT COALESCE((SELECT a.attname::text FROM pg_catalog.pg_attribute a
                                   WHERE a.attrelid = i.indrelid AND a.attnum = number), '')
                   FROM UNNEST((i.indkey::int2[])[0:i.indnkeyatts - 1]) AS number) AS columns,
           i.indisunique AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL AS is_plain
      FROM pg_catalog.pg_index i
     WHERE i.indrelid = ANY ($1::oid || @partitions) AND (i.indisunique OR i.indisexclusion)
     ORDER BY 1";

/// A unique index or an exclusion constraint.
#[derive(Clone, Debug)]
pub(crate) struct ConflictIndex {
    pub(crate) name: String,
    /// The table or the partition that has the index, as an error names it.
    pub(crate) relation: String,
    /// The indexed columns, with an empty name for an expression.
    pub(crate) columns: Vec<String>,
    /// Whether it is a valid unique index without a predicate or an expression.
    pub(crate) is_plain: bool,
}

pub(super) async fn read(tx: &mut Tx, table: &Table) -> Result<Vec<ConflictIndex>, sqlx::Error> {
    let sql = INDEXES.replace("@partitions", &partitions_of("$1::oid"));
    let rows = sqlx::query(&sql).persistent(!tx.is_pooled()).bind(table.oid).fetch_all(tx.sql()).await?;

    let mut indexes = Vec::new();
    for row in rows {
        indexes.push(ConflictIndex {
            name: row.try_get("name")?,
            relation: row.try_get("relation")?,
            columns: row.try_get("columns")?,
            is_plain: row.try_get("is_plain")?,
        });
    }
    Ok(indexes)
}
