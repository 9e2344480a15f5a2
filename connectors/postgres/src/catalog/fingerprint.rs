//! Computes the fingerprints by which each transaction notices that a table was altered.

use std::sync::LazyLock;

use sqlx::Row;
use sqlx::postgres::PgRow;
use sqlx::postgres::types::Oid;

use super::{Table, partitions_of, with_user_triggers};
use crate::store::Tx;

/// The query for the fingerprints of the tables `$1`.
pub(crate) static FINGERPRINTS: LazyLock<String> = LazyLock::new(|| query("$1::oid[]"));

/// Computes a fingerprint for each table. It covers everything that the bytes of a COPY depend on. It also
/// covers whatever could silently lose or reorder rows: being unlogged, rules, triggers, security policies,
/// and foreign or unlogged partitions. Tables are looked up by OID, which is indexed. The name is returned
/// too, because another table may have taken it. A new default or check counts too, since it may call a
/// user's function. Setting a default rewrites the column's row in `pg_attribute`, and replacing a trigger's
/// function rewrites its row in `pg_proc`. Another partition with the same triggers changes nothing.
///
/// Unique indexes, collations and cascading foreign keys decide which rows a key selects, and in which order
/// they must be written. An index counts by its definition, because REINDEX CONCURRENTLY changes its OID, and
/// the text positions in its expressions. Printing those as SQL would depend on the session's settings. A
/// foreign key has a copy for each partition that it refers to, and those are left out.
///
/// Every transaction runs this query. The inner SELECT hides the number of tables from the planner. Otherwise
/// the server would plan the query each time, which costs more than the rest of a small transaction. LATERAL
/// makes the cached plan use the indexes.
const QUERY: &str = "
    SELECT f.* FROM pg_catalog.unnest((SELECT @tables)) AS t (oid), LATERAL (
    SELECT n.nspname::text AS schema, c.relname::text AS name,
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
               || ARRAY(SELECT DISTINCT format('%s/%s %s %s%s %s', i.indkey, i.indnkeyatts, i.indcollation, i.indisprimary, i.indimmediate,
                                               regexp_replace(concat(i.indexprs, '/', i.indpred), ':location -?[0-9]+', '', 'g'))
                          FROM pg_catalog.pg_index i WHERE i.indrelid = c.oid AND i.indisunique AND i.indisvalid ORDER BY 1)::text
               || string_agg(format(' %s %I %s %s %s %s %s%s %s', a.attnum, a.attname, a.atttypid, a.atttypmod, a.attcollation, a.attnotnull, a.attgenerated,
                                            a.attidentity, CASE WHEN a.atthasdef THEN a.xmin END), '' ORDER BY a.attnum) AS fingerprint
      FROM pg_catalog.pg_class c
      JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
      JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
     WHERE c.oid = t.oid
     GROUP BY c.oid, c.relname, c.relpersistence, c.relhasrules, c.relhastriggers, c.relhassubclass, c.relkind, c.relispartition, c.relchecks, c.relrowsecurity, n.nspname, may_defer) f";

/// Returns the query for the fingerprints of the tables in an array of OIDs.
pub(super) fn query(tables: &str) -> String {
    with_user_triggers(QUERY).replace("@tables", tables).replace("@partitions", &partitions_of("c.oid"))
}

/// The current name and fingerprint of a table.
#[derive(Debug)]
pub(crate) struct TableFingerprint {
    schema: String,
    name: String,
    fingerprint: String,
    /// Whether a write can leave work for COMMIT. Deferrable constraints are implemented as triggers.
    pub(crate) may_defer: bool,
    /// See [`Table::has_children`]. It is not in the fingerprint, because a write can create the first child.
    pub(crate) has_children: bool,
}

impl TableFingerprint {
    /// Reads a row of [`FINGERPRINTS`].
    fn from_row(row: &PgRow) -> Result<Self, sqlx::Error> {
        Ok(Self {
            schema: row.try_get("schema")?,
            name: row.try_get("name")?,
            fingerprint: row.try_get("fingerprint")?,
            may_defer: row.try_get("may_defer")?,
            has_children: row.try_get("has_children")?,
        })
    }

    /// Returns whether this is the table that was read, unchanged and with the same name.
    pub(crate) fn is(&self, table: &Table) -> bool {
        self.fingerprint == table.fingerprint && self.schema == table.schema && self.name == table.name
    }
}

/// Returns the current fingerprints of these tables. Dropped tables are left out.
pub(crate) async fn fingerprints(tx: &mut Tx, oids: &[Oid]) -> Result<Vec<TableFingerprint>, sqlx::Error> {
    let rows =
        sqlx::query(FINGERPRINTS.as_str()).persistent(!tx.is_pooled()).bind(oids).fetch_all(tx.sql()).await?;
    rows.iter().map(TableFingerprint::from_row).collect()
}
