//! Reads the unique indexes of a table's *heirs*, which are the tables that inherit from it at any level.
//!
//! The chunks of TimescaleDB do not count, because it makes ON CONFLICT search them.

use std::collections::HashSet;

use oncesink_engine::SinkError;
use oncesink_engine::internal::store::StoredSinkName;
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::tables::target_tables;
use oncesink_sql::plan::TableMappingSection;
use sqlx::AssertSqlSafe;

use super::Table;
use super::requirements::table_error;
use crate::quote;
use crate::store::Tx;

/// The condition that the index `i` is unique for all rows, and has only columns.
pub(crate) const IS_PLAIN_UNIQUE: &str =
    "i.indisunique AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL";

/// The FROM clause for the key columns `a` of the index `i`.
pub(crate) const INDEXED_COLUMNS: &str = "FROM pg_catalog.pg_attribute AS a \
    WHERE a.attrelid = i.indrelid AND a.attnum = ANY ((i.indkey::pg_catalog.int2[])[0:i.indnkeyatts - 1])";

/// Finds the table `$1` and its heirs. Each step finds a whole level, as in
/// [`partitions_of`](crate::partitions::partitions_of).
const LEVELS: &str = "
    WITH RECURSIVE levels (oids) AS (
        SELECT ARRAY[$1::oid] WHERE NOT EXISTS (
            SELECT FROM pg_catalog.pg_inherits h
             WHERE h.inhparent = $1
               AND (SELECT starts_with(c.relname::text, '_hyper_') OR starts_with(c.relnamespace::regnamespace::text, '_timescaledb')
                      FROM pg_catalog.pg_class c WHERE c.oid = h.inhrelid))
        UNION ALL
        SELECT below.oids
          FROM (SELECT ARRAY(SELECT inhrelid FROM pg_catalog.pg_inherits WHERE inhparent = ANY (levels.oids)) AS oids
                  FROM levels WHERE levels.oids <> '{}' LIMIT 1) below)";

/// Lists the names of the heirs after [`LEVELS`]. Each row also says whether the tables `$2` and `$3` can be
/// read.
const HEIR_NAMES: &str = "
    SELECT n.nspname || '.' || c.relname,
           COALESCE(has_table_privilege(to_regclass($2), 'SELECT')
                    AND has_table_privilege(to_regclass($3), 'SELECT'), false)
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
     WHERE c.oid = ANY (ARRAY(SELECT pg_catalog.unnest(oids) FROM levels)) AND c.oid <> $1 AND NOT c.relispartition";

/// Lists the distinct sets of columns on which an heir has a unique index, after [`LEVELS`]. With `$2`, it
/// leaves out the heirs that this transaction has created, which it knows by their lock.
const HEIR_KEYS: &str = "
    SELECT DISTINCT ARRAY(SELECT a.attname::text @indexed_columns ORDER BY 1)
      FROM pg_catalog.pg_index i
     WHERE i.indrelid = ANY (ARRAY(SELECT pg_catalog.unnest(oids) FROM levels)) AND i.indrelid <> $1 AND @is_plain_unique
       AND (NOT $2 OR i.indrelid <> ALL (ARRAY(
               SELECT relation FROM pg_catalog.pg_locks
                WHERE pid = pg_backend_pid() AND locktype = 'relation' AND mode = 'AccessExclusiveLock')))";

/// Returns the value for [`Table::heir_keys`].
pub(super) async fn read(tx: &mut Tx, table: &Table) -> Result<Vec<Vec<String>>, sqlx::Error> {
    query(tx, table, false).await
}

/// A consumer group that has written a topic to a table.
struct StoredWrite<'w> {
    group: &'w str,
    topic: &'w str,
    table: &'w str,
}

/// No format is stored, so another group counts only if its topic ends with the heir's name, as Debezium's
/// do. It might otherwise have filled a partition with plain records.
fn is_any_copied(writes: &[StoredWrite<'_>], parent: &str, heirs: &HashSet<&str>) -> bool {
    let of_parent = writes.iter().filter(|write| write.table == parent);
    let own_groups = HashSet::<&str>::from_iter(of_parent.map(|write| write.group));
    let last_part = |name: &str| name.rsplit_once('.').map(|(_, last)| last.to_owned());

    let mut of_heirs = writes.iter().filter(|write| heirs.contains(write.table));
    of_heirs.any(|write| own_groups.contains(write.group) || last_part(write.topic) == last_part(write.table))
}

/// Limits the statements of a copy to its own rows, if an heir is copied from a topic of its own. The source
/// sends the changes of each row to the topic of the table that has it, and equal keys are then different
/// rows.
pub(crate) async fn spare_copied_heirs(
    tx: &mut Tx,
    table: &mut Table,
    options: &TableMappingSection,
) -> Result<(), sqlx::Error> {
    if !options.is_copy() || !table.has_children || !table.partitioning.columns.is_empty() {
        return Ok(());
    }

    let (offsets, events) = (tx.names().offsets.clone(), tx.names().events.clone());
    let query = sqlx::query_as(AssertSqlSafe(format!("{LEVELS}{HEIR_NAMES}"))).persistent(false);
    let heirs: Vec<(String, bool)> =
        query.bind(table.oid).bind(&offsets).bind(&events).fetch_all(tx.sql()).await?;
    table.has_copied_heir = heirs.iter().any(|(name, _)| options.accepts_in_copy(name));

    // An heir needs no entry in `accept_in_copy` once its topic has offsets, or a pattern has written it.
    if !table.has_copied_heir && heirs.iter().any(|(_, has_own_tables)| *has_own_tables) {
        let sql = format!(
            "SELECT consumer_group, topic, sink, false FROM {offsets} WHERE sink IS NOT NULL
             UNION SELECT consumer_group, topic, reason, true FROM {events} WHERE kind = '{}'",
            EventKind::TableUsed.name()
        );
        let rows: Vec<(String, String, String, bool)> =
            sqlx::query_as(AssertSqlSafe(sql)).persistent(false).fetch_all(tx.sql()).await?;

        let writes = rows.iter().flat_map(|(group, topic, text, is_table)| {
            let target =
                if *is_table { Some(&**text) } else { StoredSinkName::parse(text).map(|sink| sink.target) };
            target.into_iter().flat_map(target_tables).map(move |table| StoredWrite { group, topic, table })
        });
        let heirs = HashSet::from_iter(heirs.iter().map(|(name, _)| name.as_str()));
        let parent = format!("{}.{}", table.schema, table.name);
        table.has_copied_heir = is_any_copied(&Vec::from_iter(writes), &parent, &heirs);
    }

    if table.has_copied_heir {
        table.heir_keys.clear();
    }
    Ok(())
}

impl Table {
    /// Returns the table as a statement names it that finds stored rows.
    pub(crate) fn stored_rows(&self) -> String {
        if self.has_copied_heir { format!("ONLY {}", self.sql()) } else { self.sql() }
    }

    /// Returns whether an upsert with these key columns looks for its row in the heirs.
    pub(crate) fn finds_key_in_heirs(&self, is_in_key: impl Fn(&String) -> bool) -> bool {
        self.heir_keys.iter().any(|index| index.iter().all(&is_in_key))
            && !self.triggers_must_see_every_upsert()
    }
}

/// Fails if an upsert with this key must know the table of a row, and column privileges hide that.
pub(crate) async fn require_tableoid(tx: &mut Tx, table: &Table, key: &[String]) -> Result<(), SinkError> {
    const PRIVILEGE: &str = "SELECT has_column_privilege($1::oid, 'tableoid', 'SELECT'), current_user::text";

    if !table.finds_key_in_heirs(|column| key.contains(column)) {
        return Ok(());
    }

    let query = sqlx::query_as(PRIVILEGE).persistent(false).bind(table.oid);
    let (is_granted, role): (bool, String) = query.fetch_one(tx.sql()).await?;
    if is_granted {
        return Ok(());
    }

    let problem = format!(
        "has inheriting tables, and role {role} cannot see which of them has a row. GRANT SELECT (tableoid) ON {} \
         TO {}",
        table.sql(),
        quote::identifier(&role)
    );
    Err(table_error(table, &problem))
}

/// Returns whether an heir has a unique index that none had when the table was read.
///
/// A trigger may have created the heir in this transaction. That does not count, because the rollback would
/// remove the heir, and every attempt would fail in the same way. Listing the locks is costly, so it is left
/// to a second query.
pub(crate) async fn has_new_heir_key(tx: &mut Tx, table: &Table) -> Result<bool, sqlx::Error> {
    let has_new = |keys: Vec<Vec<String>>| keys.iter().any(|key| !table.heir_keys.contains(key));
    Ok(!table.has_copied_heir
        && has_new(query(tx, table, false).await?)
        && has_new(query(tx, table, true).await?))
}

async fn query(tx: &mut Tx, table: &Table, ignores_own: bool) -> Result<Vec<Vec<String>>, sqlx::Error> {
    let keys =
        HEIR_KEYS.replace("@indexed_columns", INDEXED_COLUMNS).replace("@is_plain_unique", IS_PLAIN_UNIQUE);
    let sql = format!("{LEVELS}{keys}");
    let query = sqlx::query_scalar(AssertSqlSafe(sql)).persistent(!tx.is_pooled());
    query.bind(table.oid).bind(ignores_own).fetch_all(tx.sql()).await
}
