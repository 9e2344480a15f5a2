//! Computes the fingerprints by which each transaction notices that a table was altered.

use std::collections::HashMap;
use std::sync::LazyLock;

use sqlx::postgres::PgRow;
use sqlx::postgres::types::Oid;
use sqlx::{Connection, Row};

use super::{Table, partitions_of, with_user_triggers};
use crate::store::Tx;

/// The query for the fingerprints of the tables `$1`. It also reads the sizes of those in `$2`, which locks
/// them.
pub(crate) static FINGERPRINTS: LazyLock<String> = LazyLock::new(|| {
    format!(
        "SELECT f.*, CASE WHEN f.oid = ANY ((SELECT $2::oid[])::oid[]) THEN pg_catalog.pg_relation_size(f.oid) END AS bytes,
                (SELECT {SERVER_START}) AS server_start
           FROM ({}) f",
        query("$1::oid[]")
    )
});

/// An expression for [`Table::server_start`].
pub(super) const SERVER_START: &str = "EXTRACT(EPOCH FROM pg_catalog.pg_postmaster_start_time())::text";

/// Computes a fingerprint for each table. It covers everything that the bytes of a COPY depend on. It also
/// covers whatever could silently lose or reorder rows: being unlogged, rules, triggers, security policies,
/// and foreign or unlogged partitions. Tables are looked up by OID, which is indexed. The name is returned
/// too, because another table may have taken it. A new check counts too, since it may call a user's function.
/// Replacing a trigger's function rewrites its row in `pg_proc`. Another partition with the same triggers
/// changes nothing.
///
/// A column counts by the transaction that last wrote its row in `pg_attribute`. Any change of its name,
/// type, collation, default or other property rewrites that row, and printing them all would take twice as
/// long as the rest of the query.
///
/// Unique indexes, collations and cascading foreign keys decide which rows a key selects, and in which order
/// they must be written. An index counts by its definition, because REINDEX CONCURRENTLY changes its OID, and
/// the text positions in its expressions. Printing those as SQL would depend on the session's settings. A
/// foreign key has a copy for each partition that it refers to, and those are left out.
///
/// Every transaction runs this query. The inner SELECT hides the number of tables from the planner. Otherwise
/// the server would plan the query each time, which costs more than the rest of a small transaction. LATERAL
/// and OFFSET make the cached plan use the indexes.
const QUERY: &str = "
    SELECT f.* FROM pg_catalog.unnest((SELECT @tables)) AS t (oid), LATERAL (
    SELECT c.oid, (SELECT n.nspname::text FROM pg_catalog.pg_namespace n WHERE n.oid = c.relnamespace) AS schema, c.relname::text AS name,
           c.relkind <> 'r' OR c.relhastriggers OR c.relhasrules OR c.relhassubclass AS may_defer,
           c.relkind = 'r' AND c.relhassubclass AS has_children,
           c.oid::text || c.relpersistence::text || row_security_active(c.oid)::text || c.relchecks::text
               || CASE WHEN c.relrowsecurity THEN
                      ARRAY(SELECT format('%s %s', p.oid, p.xmin) FROM pg_catalog.pg_policy p WHERE p.polrelid = c.oid ORDER BY 1)::text
                  ELSE '' END
               || CASE WHEN c.relhasrules THEN
                      (SELECT COALESCE(string_agg(r.oid::text, ',' ORDER BY r.oid), '') FROM pg_catalog.pg_rewrite r WHERE r.ev_class = c.oid)
                  ELSE '' END
               || CASE WHEN c.relhastriggers OR c.relkind = 'p' THEN
                      (SELECT array_to_string(ARRAY(
                                  SELECT format(' %s %s', g, (SELECT p.xmin FROM pg_catalog.pg_proc p WHERE p.oid = g.tgfoid))
                                    FROM (SELECT DISTINCT tgtype, tgenabled, tgfoid, tgqual IS NULL, tgattr::text = '' AS has_no_columns,
                                                 CASE WHEN tgrelid = c.oid THEN xmin::text END
                                            FROM pg_catalog.pg_trigger WHERE tgrelid = ANY (c.oid || tree.oids) AND @is_user_trigger) g
                                   ORDER BY 1), '')
                              || (SELECT COALESCE(min(l.oid)::text, '') FROM pg_catalog.pg_class l
                                   WHERE l.oid = ANY (tree.oids) AND (l.relkind = 'f' OR l.relpersistence <> 'p'))
                         FROM (SELECT @partitions AS oids OFFSET 0) tree)
                      || ARRAY(SELECT format('%s %s %s%s', k.confrelid, k.conkey, k.confdeltype, k.confupdtype) FROM pg_catalog.pg_constraint k
                                WHERE k.conrelid = c.oid AND k.contype = 'f' AND (k.conparentid = 0 OR c.relispartition)
                                  AND (k.confdeltype IN ('c', 'n', 'd') OR k.confupdtype IN ('c', 'n', 'd')) ORDER BY 1)::text
                  ELSE '{}' END
               || ARRAY(SELECT DISTINCT concat(i.indkey, '/', i.indnkeyatts, ' ', i.indcollation, ' ', i.indisprimary, i.indimmediate,
                                               regexp_replace('/' || i.indexprs::text, ':location -?[0-9]+', '', 'g'),
                                               regexp_replace(' ' || i.indpred::text, ':location -?[0-9]+', '', 'g'))
                          FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indisunique AND i.indisvalid ORDER BY 1)::text
               || ARRAY(SELECT a.xmin FROM pg_catalog.pg_attribute a
                         WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attnum)::text AS fingerprint
      FROM pg_catalog.pg_class c
     WHERE c.oid = t.oid OFFSET 0) f";

/// Returns the query for the fingerprints of the tables in an array of OIDs.
pub(super) fn query(tables: &str) -> String {
    with_user_triggers(QUERY).replace("@tables", tables).replace("@partitions", &partitions_of("c.oid"))
}

/// The current name and fingerprint of a table.
#[derive(Debug)]
pub(crate) struct TableFingerprint {
    server_start: String,
    schema: String,
    name: String,
    fingerprint: String,
    /// Whether a write can leave work for COMMIT. Deferrable constraints are implemented as triggers.
    pub(crate) may_defer: bool,
    /// See [`Table::has_children`]. It is not in the fingerprint, because a write can create the first child.
    pub(crate) has_children: bool,
    /// The size of the table, if it was asked for.
    pub(crate) bytes: Option<i64>,
}

impl TableFingerprint {
    /// Reads a row of [`FINGERPRINTS`].
    fn from_row(row: &PgRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            server_start: row.try_get("server_start")?,
            schema: row.try_get("schema")?,
            name: row.try_get("name")?,
            fingerprint: row.try_get("fingerprint")?,
            may_defer: row.try_get("may_defer")?,
            has_children: row.try_get("has_children")?,
            bytes: row.try_get("bytes")?,
        })
    }

    /// Returns whether this is the table that was read, unchanged and with the same name.
    pub(crate) fn is(&self, table: &Table) -> bool {
        self.fingerprint == table.fingerprint && self.schema == table.schema && self.name == table.name
    }
}

/// Returns the current fingerprints of these tables, with the sizes of the `measured` ones. Dropped tables
/// are left out.
pub(crate) async fn fingerprints(
    tx: &mut Tx,
    oids: &[Oid],
    measured: &[Oid],
) -> Result<HashMap<Oid, TableFingerprint>, sqlx::Error> {
    let query = sqlx::query(FINGERPRINTS.as_str()).persistent(!tx.is_pooled());
    let rows = query.bind(oids).bind(measured).fetch_all(tx.sql()).await?;
    rows.iter().map(|row| Ok((row.try_get("oid")?, TableFingerprint::from_row(row)?))).collect()
}

/// Returns for each table whether it has been altered or dropped, or `None` if it was read from another
/// server.
pub(crate) async fn altered_tables(tx: &mut Tx, tables: &[&Table]) -> Result<Option<Vec<bool>>, sqlx::Error> {
    tx.disable_jit().await?;
    let now = fingerprints(tx, &Vec::from_iter(tables.iter().map(|table| table.oid)), &[]).await?;
    let present = |table: &Table| now.get(&table.oid);

    if tables.iter().any(|table| present(table).is_some_and(|now| now.server_start != table.server_start)) {
        return Ok(None);
    }

    let are_altered =
        Vec::from_iter(tables.iter().map(|table| !present(table).is_some_and(|now| now.is(table))));
    if are_altered.contains(&true) {
        // The server plans a prepared statement anew, but keeps the types of its parameters.
        tx.sql().clear_cached_statements().await?;
    }
    Ok(Some(are_altered))
}
