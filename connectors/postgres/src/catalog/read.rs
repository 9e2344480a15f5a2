//! The catalog queries that describe a table, and the startup checks on it. Each error names the object and
//! the fix.
//!
//! The queries use `= ANY (ARRAY(..))` instead of joins. The planner assumes that a function returns 1,000
//! rows, and would scan a whole catalog table to join them.

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::sink::NewRowRules;
use oncesink_sql::plan::{AcceptedValueKind, Column, Mode, TableMappingSection, TableName};
use sqlx::Row;
use sqlx::postgres::PgRow;
use sqlx::postgres::types::Oid;

use super::omission::{self, Omission};
use super::triggers::{self, TRIGGERS, with_user_triggers};
use super::types::TypeCatalog;
use super::user_code::{REACHED_TABLES, RUNS_USER_CODE};
use super::{Table, fingerprint, partitions_of};
use crate::store::Tx;
use crate::{quote, value};

/// Finds the relation with a given name, together with our privileges on it. Names are bound as parameters.
/// Without a schema, the session's `search_path` decides. `$3` says whether the store is in replica mode.
const RELATION: &str = "
    SELECT c.oid AS oid, n.nspname::text AS schema, c.relname::text AS name, c.relkind::text AS kind, c.relpersistence::text AS persistence,
           has_schema_privilege(n.oid, 'USAGE') AS reachable,
           has_any_column_privilege(c.oid, 'SELECT') AS may_select, has_any_column_privilege(c.oid, 'INSERT') AS may_insert,
           has_any_column_privilege(c.oid, 'UPDATE') AS may_update, has_table_privilege(c.oid, 'DELETE') AS may_delete,
           has_table_privilege(c.oid, 'INSERT, UPDATE, DELETE') AS may_lock,
           (SELECT has_language_privilege(l.oid, 'USAGE') FROM pg_catalog.pg_language l WHERE l.lanname = 'plpgsql') IS NOT TRUE AS lacks_plpgsql,
           row_security_active(c.oid) AS row_security, c.relkind = 'r' AND c.relhassubclass AS has_children,
           (WITH RECURSIVE reached (oid) AS (
                SELECT k.confrelid FROM pg_catalog.pg_constraint k WHERE k.contype = 'f' AND k.confdeltype IN ('c', 'n', 'd') AND k.conrelid = c.oid
                UNION
                SELECT UNNEST(ARRAY(SELECT k.confrelid FROM pg_catalog.pg_constraint k
                                     WHERE k.contype = 'f' AND k.confdeltype IN ('c', 'n', 'd') AND k.conrelid = r.oid)) FROM reached r)
            SELECT EXISTS (SELECT FROM reached WHERE reached.oid = c.oid)) AS cascades,
           ARRAY(SELECT DISTINCT r.ev_type::text FROM pg_catalog.pg_rewrite r WHERE r.ev_class = c.oid) AS rules,
           EXISTS (SELECT FROM pg_catalog.pg_trigger t WHERE t.tgrelid = c.oid AND t.tgtype & 7 = 7 AND @is_user_trigger
                      AND (NOT $3 OR t.tgenabled IN ('A', 'R'))) AS filled,
           (SELECT min(l.oid::regclass::text) FROM pg_catalog.pg_class l
             WHERE c.relkind = 'p' AND l.oid = ANY (@partitions)
               AND (l.relkind = 'f' OR l.relpersistence <> 'p')) AS unfit_partition,
           EXISTS (SELECT FROM pg_catalog.pg_publication) AS has_publications, current_user::text AS role
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
     WHERE c.relname = $2::text AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
       AND c.relnamespace = ANY (ARRAY(SELECT s.oid FROM pg_catalog.pg_namespace s WHERE s.nspname = ANY (current_schemas(true) || $1::text::name)))
       AND CASE WHEN $1::text IS NULL THEN pg_catalog.pg_table_is_visible(c.oid) ELSE n.nspname::text = $1 END";

/// Lists the columns in the table's order. A domain can have a default and be NOT NULL too.
const COLUMNS: &str = "
    SELECT a.attname::text AS name, a.atttypid AS type_oid, a.atttypmod AS modifier, a.attnotnull AS not_null,
           a.attgenerated::text AS generated, a.attidentity::text AS identity, format_type(a.atttypid, a.atttypmod) AS type_name,
           a.atthasdef OR a.attidentity <> '' OR t.typdefault IS NOT NULL AS filled,
           a.attnotnull OR t.typnotnull AS needs_value, has_column_privilege(a.attrelid, a.attnum, 'SELECT') AS readable,
           has_column_privilege(a.attrelid, a.attnum, 'INSERT') AS insertable, has_column_privilege(a.attrelid, a.attnum, 'UPDATE') AS updatable,
           EXISTS (SELECT FROM pg_catalog.pg_collation c WHERE c.oid = a.attcollation AND NOT c.collisdeterministic) AS loose,
           (SELECT format('%s.%I', c.collnamespace::regnamespace, c.collname) FROM pg_catalog.pg_collation c
             WHERE c.oid = a.attcollation AND c.oid <> t.typcollation) AS own_collation,
           @omission
      FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_type t ON t.oid = a.atttypid
     WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped
     ORDER BY a.attnum";

/// Lists the key columns of the unique indexes of the relation `found` that are not partial, deferrable or on an
/// expression. INCLUDE columns are left out.
const UNIQUE: &str = "
    SELECT ARRAY(SELECT a.attname::text FROM UNNEST(i.indkey::int2[]) WITH ORDINALITY AS k (attnum, place)
                   JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
                  WHERE k.place <= i.indnkeyatts ORDER BY k.place) AS columns, i.indisprimary AS is_primary
      FROM pg_catalog.pg_index i
     WHERE i.indrelid = found.oid AND i.indisunique AND i.indimmediate AND i.indisvalid AND i.indpred IS NULL AND i.indexprs IS NULL";

/// The partition columns of a table and of its partitions, whether each is hashed together with others,
/// and the number of partitions. An expression has no name.
const PARTITION_COLUMNS: &str = "
    SELECT a.attname::text, bool_or(p.partstrat = 'h' AND p.partnatts > 1), cardinality(@partitions)
      FROM pg_catalog.pg_partitioned_table p
     CROSS JOIN UNNEST(p.partattrs::int2[]) AS k (attnum)
      LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = p.partrelid AND a.attnum = k.attnum
     WHERE p.partrelid = ANY ($1::oid || @partitions)
     GROUP BY 1 ORDER BY 1";

/// The first columns of the indexes of a table and of its partitions that are not unique.
const INDEXED_COLUMNS: &str = "
    SELECT DISTINCT (SELECT a.attname::text FROM pg_catalog.pg_attribute a WHERE a.attrelid = i.indrelid AND a.attnum = i.indkey[0])
      FROM pg_catalog.pg_index i
     WHERE i.indrelid = ANY ($1::oid || @partitions) AND NOT i.indisunique AND i.indkey[0] > 0";

/// Finds tables whose names differ only in case or schema, to suggest them in an error message.
const SIMILAR: &str = "
    SELECT string_agg(format('%I.%I', s.nspname, s.relname), ', '), current_setting('search_path')
      FROM (SELECT n.nspname, c.relname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
             WHERE lower(c.relname::text) = lower($1) AND c.relkind IN ('r', 'p') ORDER BY 1, 2 LIMIT 3) s";

/// The SQL operations that a mapping performs on its table.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RequiredOperations {
    insert: bool,
    update: bool,
    delete: bool,
    select: bool,
}

impl RequiredOperations {
    /// Returns the operations that a section's options require.
    pub(crate) fn from_section(config: &TableMappingSection) -> Self {
        if config.is_read_only() {
            return Self { insert: false, update: false, delete: false, select: true };
        }

        let delete = config.deletes();
        Self {
            insert: config.mode() != Mode::Update,
            update: config.mode().folds(),
            delete,
            select: delete || config.mode() != Mode::Insert,
        }
    }

    /// Returns whether existing rows are updated or deleted.
    pub(super) const fn changes(self) -> bool {
        self.update || self.delete
    }

    /// Returns whether an operation needs a replica identity, given whether updates and deletes are
    /// published.
    pub(super) const fn is_refused(self, updates: bool, deletes: bool) -> bool {
        (self.update && updates) || (self.delete && deletes)
    }

    /// Returns three values for each required operation: its privilege, the column of [`RELATION`] that says
    /// whether it is granted, and the `ev_type` of a rule that would rewrite it.
    fn each(self) -> impl Iterator<Item = (&'static str, &'static str, &'static str)> {
        [
            (self.select, ("SELECT", "may_select", "")),
            (self.insert, ("INSERT", "may_insert", "3")),
            (self.update, ("UPDATE", "may_update", "2")),
            (self.delete, ("DELETE", "may_delete", "4")),
        ]
        .into_iter()
        .filter_map(|(needed, what)| needed.then_some(what))
    }
}

/// Reads a table from the catalog. `section` names the configuration section for error messages.
///
/// # Errors
/// Returns a `Fatal` failure if the table is missing, or if rows cannot be written to it exactly once.
pub(crate) async fn read(
    tx: &mut Tx,
    name: &TableName,
    section: &str,
    needs: RequiredOperations,
) -> Result<Table, SinkError> {
    tx.disable_jit().await?;

    let schema = tx.names().schema.clone();
    let relation = sqlx::query(&relation_query())
        .persistent(!tx.is_pooled())
        .bind(&name.schema)
        .bind(&name.table)
        .bind(tx.is_replica())
        .bind(schema)
        .fetch_optional(tx.sql())
        .await?;
    let Some(relation) = relation else {
        return Err(missing(tx, name, section).await?.into());
    };
    let mut table = Table {
        oid: relation.try_get("oid")?,
        schema: relation.try_get("schema")?,
        name: relation.try_get("name")?,
        row_security: relation.try_get("row_security")?,
        cascades: relation.try_get("cascades")? && !tx.is_replica(),
        has_children: relation.try_get("has_children")?,
        may_lock: relation.try_get("may_lock")?,
        lacks_plpgsql: relation.try_get("lacks_plpgsql")?,
        may_be_published: relation.try_get("has_publications")?,
        runs_user_code: relation.try_get("runs_user_code")?,
        fingerprint: relation.try_get("fingerprint")?,
        ..Table::default()
    };
    refuse_unfit(&table, &relation, needs)?;
    triggers::add(&mut table, relation.try_get("triggers")?)?;

    let filled_by_trigger: bool = relation.try_get("filled")?;
    let columns = COLUMNS.replace("@omission", &omission::select_list("$1::oid"));
    let columns =
        sqlx::query(&columns).persistent(!tx.is_pooled()).bind(table.oid).fetch_all(tx.sql()).await?;
    let oids = columns.iter().map(|row| row.try_get("type_oid")).collect::<Result<Vec<Oid>, _>>()?;
    let types = TypeCatalog::read(tx, &oids).await?;
    let mut rules = NewRowRules::default();
    for (column, row) in columns.iter().enumerate() {
        add_column(&mut table, row, &types, filled_by_trigger)?;
        if row.try_get("filled")? {
            rules.with_default.push(column);
        }
        if row.try_get("needs_value")? {
            rules.not_null.push(column);
        }
    }
    super::behaviour::read(tx, &mut table, rules).await?;

    let indexes: Vec<(Vec<String>, bool)> = serde_json::from_str(relation.try_get("unique_indexes")?)
        .map_err(|error| sqlx::Error::Decode(error.into()))?;
    for (columns, is_primary) in indexes {
        if is_primary {
            table.primary.clone_from(&columns);
        }
        table.unique.push(columns);
    }
    if relation.try_get::<String, _>("kind")? == "p" {
        let query = PARTITION_COLUMNS.replace("@partitions", &partitions_of("$1::oid"));
        let columns = sqlx::query_as(&query).persistent(!tx.is_pooled()).bind(table.oid);
        let columns: Vec<(Option<String>, bool, i32)> = columns.fetch_all(tx.sql()).await?;
        for (name, is_hashed_with_others, partition_count) in columns {
            table.partition_count = partition_count as usize;
            let Some(name) = name else {
                table.partitioning.forbids_unique_index = true;
                continue;
            };
            if is_hashed_with_others {
                table.composite_hash_columns.push(name.clone());
            }
            table.partitioning.columns.push(name);
        }

        let query = INDEXED_COLUMNS.replace("@partitions", &partitions_of("$1::oid"));
        let names = sqlx::query_scalar(&query).persistent(!tx.is_pooled()).bind(table.oid);
        table.indexed_columns = names.fetch_all(tx.sql()).await?;
    }

    if table.fingerprint.is_empty() {
        return Err(Failure::fatal(format!(
            "table {} has no columns. Add them with ALTER TABLE {} ADD COLUMN ..",
            oncesink_sql::plan::Table::display(&table),
            table.sql()
        ))
        .into());
    }
    Ok(table)
}

/// Returns [`RELATION`] with the other facts that need only the table's OID, which saves their round trips.
///
/// The fingerprint is thus read before the columns. If the table is altered between the two queries, the first
/// transaction finds the description outdated.
fn relation_query() -> String {
    let fingerprint = fingerprint::query("ARRAY[found.oid]");
    let relation = RELATION.replace("@partitions", &partitions_of("c.oid"));
    with_user_triggers(&format!(
        "SELECT found.*, ({REACHED_TABLES}, {RUNS_USER_CODE}) AS runs_user_code,
                ({REACHED_TABLES} {TRIGGERS}) AS triggers,
                COALESCE((SELECT f.fingerprint FROM ({fingerprint}) f), '') AS fingerprint,
                to_json(ARRAY(SELECT json_build_array(u.columns, u.is_primary) FROM ({UNIQUE}) u))::text AS unique_indexes
           FROM ({relation}) found"
    ))
}

/// Returns the full name that a new table would have, or `None` if the name is taken.
pub(crate) async fn free_table_name(tx: &mut Tx, name: &TableName) -> Result<Option<TableName>, sqlx::Error> {
    const VACANT: &str = "
        SELECT COALESCE($1, current_schema()::text)
         WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                            WHERE c.relname = $2::text
                              AND CASE WHEN $1::text IS NULL THEN pg_catalog.pg_table_is_visible(c.oid) ELSE n.nspname::text = $1 END)";
    let asked = sqlx::query_scalar(VACANT).persistent(false).bind(&name.schema).bind(&name.table);
    let schema: Option<String> = asked.fetch_optional(tx.sql()).await?.flatten();
    Ok(schema.map(|schema| TableName { schema: Some(schema), table: name.table.clone() }))
}

/// Returns the failure for a table that does not exist, with the names of similar ones.
async fn missing(tx: &mut Tx, name: &TableName, section: &str) -> Result<Failure, sqlx::Error> {
    let row = sqlx::query(SIMILAR).persistent(false).bind(&name.table).fetch_one(tx.sql()).await?;
    let similar: Option<String> = row.try_get(0)?;
    let path: String = row.try_get(1)?;
    let searched = match name.schema {
        Some(_) => String::new(),
        None => format!(" on the search_path ({path})"),
    };
    let hint = match similar {
        Some(similar) => format!("; there is {similar}: names are compared exactly, including the schema"),
        None => String::new(),
    };
    Ok(Failure::fatal(format!(
        "no table {}{searched}{hint}. Create it, or name another in {section} table = \"schema.table\"",
        name.display()
    )))
}

/// Rejects a relation whose rows would not commit and survive a crash together with the offsets, or that our
/// role cannot write with plain statements.
fn refuse_unfit(table: &Table, relation: &PgRow, needs: RequiredOperations) -> Result<(), SinkError> {
    let kind: String = relation.try_get("kind")?;
    let persistence: String = relation.try_get("persistence")?;
    let unfit_partition: Option<String> = relation.try_get("unfit_partition")?;

    let problem = match (kind.as_str(), persistence.as_str(), unfit_partition) {
        ("v", _, _) => "is a view; name its underlying table".to_owned(),
        ("m", _, _) => "is a materialized view; name a table".to_owned(),
        ("f", _, _) => {
            "is a foreign table, so its rows are not written in the same transaction as the offsets; name a \
             table on this server"
                .to_owned()
        }
        (_, "u", _) => format!(
            "is unlogged: a crash would empty it and keep the offsets. ALTER TABLE {} SET LOGGED",
            table.sql()
        ),
        (_, "t", _) => {
            "is a temporary table, which is dropped when its session ends; name a permanent one".to_owned()
        }
        (_, _, Some(partition)) => format!(
            "has a partition {partition} that is foreign or unlogged: its rows could be lost while the \
             offsets remain. ALTER TABLE {partition} SET LOGGED, or detach it"
        ),
        _ if !relation.try_get::<bool, _>("reachable")? => {
            let role: String = relation.try_get("role")?;
            let schema = quote::identifier(&table.schema);
            format!(
                "is in a schema that role {role} may not use. GRANT USAGE ON SCHEMA {schema} TO {}",
                quote::identifier(&role)
            )
        }
        _ => return refuse_forbidden(table, relation, needs),
    };
    Err(unfit(table, &problem))
}

fn unfit(table: &Table, problem: &str) -> SinkError {
    Failure::fatal(format!("table {} {problem}", oncesink_sql::plan::Table::display(table))).into()
}

/// Rejects a table that has a rule on one of our operations, because the rule would rewrite it. Otherwise it
/// reports all missing privileges at once.
fn refuse_forbidden(table: &Table, relation: &PgRow, needs: RequiredOperations) -> Result<(), SinkError> {
    let rules: Vec<String> = relation.try_get("rules")?;
    let role: String = relation.try_get("role")?;

    let mut lacking = Vec::new();
    for (privilege, granted, rule) in needs.each() {
        if rules.iter().any(|kind| kind == rule) {
            let problem = format!(
                "has a rule on {privilege}; COPY and ON CONFLICT do not work with rules. Replace it with a \
                 trigger"
            );
            return Err(unfit(table, &problem));
        }
        if !relation.try_get::<bool, _>(granted)? {
            lacking.push(privilege);
        }
    }
    if lacking.is_empty() {
        return Ok(());
    }

    // Writing may not need SELECT, but the first start does to check for existing rows. Report it now, to
    // save the operator a second attempt.
    if !lacking.contains(&"SELECT") && !relation.try_get::<bool, _>("may_select")? {
        lacking.push("SELECT");
    }

    let privileges = lacking.join(", ");
    let role_sql = quote::identifier(&role);
    Err(unfit(
        table,
        &format!("does not let role {role} write. GRANT {privileges} ON {} TO {role_sql}", table.sql()),
    ))
}

fn add_column(
    table: &mut Table,
    row: &PgRow,
    types: &TypeCatalog,
    filled_by_trigger: bool,
) -> Result<(), sqlx::Error> {
    let generated: String = row.try_get("generated")?;
    let identity: String = row.try_get("identity")?;
    let type_oid: Oid = row.try_get("type_oid")?;
    let column_type = types.resolve(type_oid.0, row.try_get("modifier")?);
    let takes = match &column_type {
        _ if !generated.is_empty() => AcceptedValueKind::Generated,
        Some(column_type) => value::takes(column_type),
        None => AcceptedValueKind::Unsupported,
    };
    let not_null = row.try_get::<bool, _>("not_null")? && !filled_by_trigger;
    let name: String = row.try_get("name")?;

    if row.try_get("loose")? {
        table.nondeterministic.push(name.clone());
    }
    if row.try_get("readable")? && row.try_get("insertable")? {
        table.copyable.push(table.columns.len());
    }
    table.collations.push(row.try_get("own_collation")?);
    table.overriding |= identity == "a";
    table.omissions.push(Omission::from_row(row)?);
    table.types.push(column_type);

    table.columns.push(Column {
        name,
        type_name: row.try_get("type_name")?,
        takes,
        not_null,
        required: row.try_get("needs_value")?
            && !filled_by_trigger
            && generated.is_empty()
            && !row.try_get::<bool, _>("filled")?,
        insert_only: identity == "a",
        insertable: row.try_get("insertable")?,
        updatable: row.try_get("updatable")?,
    });
    Ok(())
}
