//! Checks that a table in a logical replication publication has the replica identity that updates and deletes
//! need.
//!
//! Without one, the server rejects every UPDATE and DELETE, and rejects an upsert even for a new row. Only
//! the table's owner can fix that.

use oncesink_engine::{Failure, SinkError};
use sqlx::postgres::types::Oid;
use sqlx::{AssertSqlSafe, Row};

use super::requirements::RequiredOperations;
use super::{Table, partitions_of};
use crate::store::Tx;

/// Finds the table, or its leaf partitions, if they have no replica identity. Each comes with a unique index
/// on exactly the key columns that could serve as one, if there is such an index.
const TABLES_WITHOUT_IDENTITY: &str = "
    SELECT c.oid AS oid, format('%I.%I', n.nspname, c.relname) AS name,
           (SELECT quote_ident(min(x.relname::text))
              FROM pg_catalog.pg_index i JOIN pg_catalog.pg_class x ON x.oid = i.indexrelid
             WHERE i.indrelid = c.oid AND i.indisunique AND i.indimmediate AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL
               AND i.indnkeyatts = cardinality($2::text[])
               AND NOT EXISTS (SELECT FROM UNNEST(i.indkey::int2[]) WITH ORDINALITY AS k (attnum, place)
                                 JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
                                WHERE k.place <= i.indnkeyatts AND (NOT a.attnotnull OR a.attname::text <> ALL ($2)))) AS index
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
     WHERE c.relkind = 'r' AND c.oid = ANY ($1::oid || @partitions)
       AND c.relreplident <> 'f'
       AND NOT EXISTS (SELECT FROM pg_catalog.pg_index i
                        WHERE i.indrelid = c.oid AND i.indisvalid AND i.indimmediate
                          AND CASE c.relreplident WHEN 'd' THEN i.indisprimary WHEN 'i' THEN i.indisreplident ELSE false END)
     ORDER BY 2";

/// Finds out whether any publication publishes the updates or deletes of a table or its ancestors.
const PUBLISHED_OPERATIONS: &str = "
    SELECT COALESCE(bool_or(p.pubupdate), false) AS updates, COALESCE(bool_or(p.pubdelete), false) AS deletes
      FROM pg_catalog.pg_publication p JOIN pg_catalog.pg_publication_tables t ON t.pubname = p.pubname
     WHERE (t.schemaname, t.tablename) IN
           (SELECT n.nspname, c.relname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
             WHERE c.oid = ANY ($1::oid || ARRAY(SELECT a.relid::oid FROM pg_catalog.pg_partition_ancestors($1) a)))";

/// Fails if the server would reject our updates or deletes for lack of a replica identity. The message
/// includes the statement that fixes it.
pub(crate) async fn check_replica_identity(
    tx: &mut Tx,
    table: &Table,
    needs: RequiredOperations,
    key: &[String],
) -> Result<(), SinkError> {
    if !needs.modifies_existing_rows() || !table.may_be_published {
        return Ok(());
    }

    let query = TABLES_WITHOUT_IDENTITY.replace("@partitions", &partitions_of("$1::oid"));
    let without = sqlx::query(AssertSqlSafe(query))
        .persistent(!tx.is_pooled())
        .bind(table.oid)
        .bind(key)
        .fetch_all(tx.sql())
        .await?;

    let mut fixes = Vec::new();
    for row in without {
        let (oid, name): (Oid, String) = (row.try_get("oid")?, row.try_get("name")?);
        let published = sqlx::query(PUBLISHED_OPERATIONS)
            .persistent(!tx.is_pooled())
            .bind(oid)
            .fetch_one(tx.sql())
            .await?;
        let (updates, deletes) = (published.try_get("updates")?, published.try_get("deletes")?);
        if !needs.needs_replica_identity(updates, deletes) {
            continue;
        }
        let identity = match row.try_get::<Option<String>, _>("index")? {
            Some(index) => format!("USING INDEX {index}"),
            None => "FULL".to_owned(),
        };
        fixes.push(format!("ALTER TABLE {name} REPLICA IDENTITY {identity}"));
    }

    if fixes.is_empty() {
        return Ok(());
    }
    Err(Failure::fatal(format!(
        "table {} is in a publication that publishes updates or deletes, but has no replica identity, so \
         the server refuses to change its rows. {}",
        oncesink_sql::plan::Table::display(table),
        fixes.join("; ")
    ))
    .into())
}
