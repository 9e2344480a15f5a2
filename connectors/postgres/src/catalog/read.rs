//! Builds a [`Table`] from the catalog. [`read`] runs the queries in order, starting with [`relation_query`].
//!
//! A word such as `@partitions` in a query is a placeholder, and is replaced with SQL before the query runs.
//! The function that uses the query does this.
//!
//! The queries use `= ANY (ARRAY(..))` instead of joins. The planner assumes that a function returns 1,000
//! rows, and would scan a whole catalog table to join them.

use oncesink_engine::{Failure, SinkError};
use oncesink_sql::internal::dialect::WrittenTable;
use oncesink_sql::internal::replica::{TableObject, require_policies};
use oncesink_sql::internal::sink::NewRowRules;
use oncesink_sql::plan::{AcceptedValueKind, Column, TableName};
use sqlx::postgres::PgRow;
use sqlx::postgres::types::Oid;
use sqlx::{AssertSqlSafe, Row};

use super::fingerprint::SERVER_START;
use super::omission::{self, Omission};
use super::requirements::{RequiredOperations, check_durability, check_relation, table_error};
use super::triggers::{self, TRIGGERS, with_user_triggers};
use super::types::TypeCatalog;
use super::user_code::{REACHED_TABLES, RUNS_USER_CODE};
use super::{Table, fingerprint, partitions_of};
use crate::store::{IDENTIFIER_MAX, Tx};
use crate::value;

/// Finds a relation by its name, together with our privileges on it. [`relation_query`] lists the parameters.
///
/// [`table_from_relation`] and [`check_relation`] read the result by column name. Two names need explaining:
/// - `rules` lists the events, such as INSERT, for which the relation has a rewrite rule.
/// - `unfit_partition` names a partition that is foreign or not permanent, or is NULL if there is none.
///
/// The final CASE decides which schema matches. The condition on `relnamespace` before it only narrows the
/// search, because many schemas may have a table of this name.
///
/// The catalog's codes have these meanings:
/// - `relkind`: `r` is a table, `p` a partitioned table, `v` a view, `m` a materialized view and `f` a
///   foreign table.
/// - `relpersistence`: `p` is permanent, `u` unlogged and `t` temporary.
/// - `tgtype & 7 = 7`: the trigger is BEFORE INSERT FOR EACH ROW, so it can fill in any column.
/// - `tgenabled`: `A` and `R` are the triggers that fire in replica mode.
///
/// A backslash at the end of a line only joins it to the next. It does not affect the meaning of the SQL.
const RELATION: &str = "
    SELECT c.oid AS oid, n.nspname::text AS schema, c.relname::text AS name, \
           c.relkind::text AS kind, c.relpersistence::text AS persistence,
           has_schema_privilege(n.oid, 'USAGE') AS may_use_schema,
           has_any_column_privilege(c.oid, 'SELECT') AS may_select, \
           has_any_column_privilege(c.oid, 'INSERT') AS may_insert,
           has_any_column_privilege(c.oid, 'UPDATE') AS may_update, \
           has_table_privilege(c.oid, 'DELETE') AS may_delete,
           has_table_privilege(c.oid, 'INSERT, UPDATE, DELETE') AS may_lock,
           (SELECT has_language_privilege(l.oid, 'USAGE') FROM pg_catalog.pg_language l WHERE l.lanname = 'plpgsql') \
               IS NOT TRUE AS lacks_plpgsql,
           row_security_active(c.oid) AS row_security, c.relrowsecurity AS restricts_roles, \
           c.relkind = 'r' AND c.relhassubclass AS has_children,
           @cascades AS cascades,
           ARRAY(SELECT DISTINCT r.ev_type::text FROM pg_catalog.pg_rewrite r WHERE r.ev_class = c.oid) AS rules,
           EXISTS (SELECT FROM pg_catalog.pg_trigger t WHERE t.tgrelid = c.oid AND t.tgtype & 7 = 7 AND @is_user_trigger
                      AND (NOT $3 OR t.tgenabled IN ('A', 'R'))) AS has_before_insert_trigger,
           (SELECT min(l.oid::regclass::text) FROM pg_catalog.pg_class l
             WHERE c.relkind = 'p' AND l.oid = ANY (@partitions)
               AND (l.relkind = 'f' OR l.relpersistence <> 'p')) AS unfit_partition,
           EXISTS (SELECT FROM pg_catalog.pg_publication) AS has_publications, current_user::text AS role
      FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
     WHERE c.relname = $2::text AND c.relkind IN ('r', 'p', 'v', 'm', 'f')
       AND c.relnamespace = ANY (ARRAY(SELECT s.oid FROM pg_catalog.pg_namespace s \
                                       WHERE s.nspname = ANY (current_schemas(true) || $1::text::name)))
       AND CASE WHEN $1::text IS NULL THEN pg_catalog.pg_table_is_visible(c.oid) ELSE n.nspname::text = $1 END";

/// Says whether a delete in a table can come back to it through a chain of foreign keys. It is a subquery of
/// [`RELATION`], where `c` is the table's row in `pg_class`.
///
/// The codes `'c'`, `'n'` and `'d'` of `confdeltype` are ON DELETE CASCADE, SET NULL and SET DEFAULT.
const CASCADES: &str = "\
           (WITH RECURSIVE reached (oid) AS (
                SELECT k.confrelid FROM pg_catalog.pg_constraint k \
                 WHERE k.contype = 'f' AND k.confdeltype IN ('c', 'n', 'd') AND k.conrelid = c.oid
                UNION
                SELECT UNNEST(ARRAY(SELECT k.confrelid FROM pg_catalog.pg_constraint k
                                     WHERE k.contype = 'f' AND k.confdeltype IN ('c', 'n', 'd') AND k.conrelid = r.oid)) FROM reached r)
            SELECT EXISTS (SELECT FROM reached WHERE reached.oid = c.oid))";

/// Lists the columns of the table `$1` in their order.
///
/// `not_null` is the column's own constraint. `needs_value` and `has_default` also look at the column's type,
/// because a domain can be NOT NULL and have a default.
const COLUMNS: &str = "
    SELECT a.attname::text AS name, a.atttypid AS type_oid, a.atttypmod AS modifier, \
           a.attnotnull AS not_null,
           a.attgenerated::text AS generated, a.attidentity::text AS identity, \
           format_type(a.atttypid, a.atttypmod) AS type_name,
           a.atthasdef OR a.attidentity <> '' OR t.typdefault IS NOT NULL AS has_default,
           a.attnotnull OR t.typnotnull AS needs_value, \
           has_column_privilege(a.attrelid, a.attnum, 'SELECT') AS readable,
           has_column_privilege(a.attrelid, a.attnum, 'INSERT') AS insertable, \
           has_column_privilege(a.attrelid, a.attnum, 'UPDATE') AS updatable,
           EXISTS (SELECT FROM pg_catalog.pg_collation c WHERE c.oid = a.attcollation AND NOT c.collisdeterministic) \
               AS is_nondeterministic,
           (SELECT format('%s.%I', c.collnamespace::regnamespace, c.collname) FROM pg_catalog.pg_collation c
             WHERE c.oid = a.attcollation AND c.oid <> t.typcollation) AS own_collation,
           @omission
      FROM pg_catalog.pg_attribute a JOIN pg_catalog.pg_type t ON t.oid = a.atttypid
     WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped
     ORDER BY a.attnum";

/// Lists the key columns of each unique index that is not partial, deferrable or on an expression. INCLUDE
/// columns are left out. It is a subquery of [`relation_query`], where `found` is the row of [`RELATION`].
const UNIQUE: &str = "
    SELECT ARRAY(SELECT a.attname::text FROM UNNEST(i.indkey::int2[]) WITH ORDINALITY AS k (attnum, place)
                   JOIN pg_catalog.pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = k.attnum
                  WHERE k.place <= i.indnkeyatts ORDER BY k.place) AS columns, i.indisprimary AS is_primary,
           (SELECT x.relname::text FROM pg_catalog.pg_class x WHERE x.oid = i.indexrelid
               AND EXISTS (SELECT FROM pg_catalog.pg_collation c
                            WHERE c.oid = ANY (i.indcollation::oid[]) AND NOT c.collisdeterministic)) AS nondeterministic_name
      FROM pg_catalog.pg_index i
     WHERE i.indrelid = found.oid AND i.indisunique AND i.indimmediate AND i.indisvalid \
       AND i.indpred IS NULL AND i.indexprs IS NULL";

/// Lists the columns by which the table `$1` and its partitions are partitioned. Each row has the column's
/// name (NULL for an expression), whether it is hashed together with others, and the number of partitions.
const PARTITION_COLUMNS: &str = "
    SELECT a.attname::text, bool_or(p.partstrat = 'h' AND p.partnatts > 1), cardinality(@partitions)
      FROM pg_catalog.pg_partitioned_table p
     CROSS JOIN UNNEST(p.partattrs::int2[]) AS k (attnum)
      LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = p.partrelid AND a.attnum = k.attnum
     WHERE p.partrelid = ANY ($1::oid || @partitions)
     GROUP BY 1 ORDER BY 1";

/// Lists the leading column of each non-unique index of the table `$1` and of its partitions.
const INDEXED_COLUMNS: &str = "
    SELECT DISTINCT (SELECT a.attname::text FROM pg_catalog.pg_attribute a WHERE a.attrelid = i.indrelid AND a.attnum = i.indkey[0])
      FROM pg_catalog.pg_index i
     WHERE i.indrelid = ANY ($1::oid || @partitions) AND NOT i.indisunique AND i.indkey[0] > 0";

/// Finds tables whose names differ only in case or schema, to suggest them in an error message.
const SIMILAR: &str = "
    SELECT string_agg(format('%I.%I', s.nspname, s.relname), ', '), current_setting('search_path')
      FROM (SELECT n.nspname, c.relname FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
             WHERE lower(c.relname::text) = lower($1) AND c.relkind IN ('r', 'p') ORDER BY 1, 2 LIMIT 3) s";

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

    let Some(relation) = find_relation(tx, name).await? else {
        return Err(missing_table_failure(tx, name, section).await?.into());
    };
    let mut table = table_from_relation(&relation, tx.is_replica())?;
    check_relation(&table, &relation, needs)?;

    triggers::add(&mut table, relation.try_get("triggers")?)?;
    let has_before_insert_trigger: bool = relation.try_get("has_before_insert_trigger")?;
    let new_row_rules = read_columns(tx, &mut table, has_before_insert_trigger).await?;
    super::behaviour::read(tx, &mut table, new_row_rules).await?;
    add_unique_indexes(&mut table, relation.try_get("unique_indexes")?)?;

    let is_partitioned = relation.try_get::<String, _>("kind")? == "p";
    if is_partitioned {
        read_partitioning(tx, &mut table).await?;
    }
    if table.has_children {
        table.heir_keys = super::heirs::read(tx, &table).await?;
    }

    if table.columns.is_empty() {
        let problem = format!("has no columns. Add them with ALTER TABLE {} ADD COLUMN ..", table.sql());
        return Err(table_error(&table, &problem));
    }
    Ok(table)
}

/// Checks a table that a custom statement writes, and returns the name that messages use for it.
///
/// # Errors
/// Returns a `Fatal` failure if its rows could be lost, or if a policy that the statement needs is missing.
pub(crate) async fn check_written_table(
    tx: &mut Tx,
    written: &WrittenTable,
) -> Result<Option<String>, SinkError> {
    let name = TableName { schema: written.schema.clone(), table: written.name.clone() };
    let Some(relation) = find_relation(tx, &name).await? else { return Ok(None) };
    let mut table = table_from_relation(&relation, tx.is_replica())?;
    check_durability(&table, &relation)?;

    let name = oncesink_sql::plan::Table::display(&table);
    super::require_private_tables(tx, &table).await?;
    super::obstacles::add_missing_policies(tx, &mut table).await?;
    require_policies(&name, &table.objects, |command| written.commands.contains(&command))?;
    Ok(Some(name))
}

/// Returns the row of [`relation_query`] for a name, or `None` if there is no such relation.
async fn find_relation(tx: &mut Tx, name: &TableName) -> Result<Option<PgRow>, sqlx::Error> {
    let own_schema = tx.names().schema.clone();
    sqlx::query(AssertSqlSafe(relation_query()))
        .persistent(!tx.is_pooled())
        .bind(&name.schema)
        .bind(&name.table)
        .bind(tx.is_replica())
        .bind(own_schema)
        .fetch_optional(tx.sql())
        .await
}

/// Returns a description of the table that has no columns, triggers or indexes yet.
fn table_from_relation(relation: &PgRow, is_replica: bool) -> Result<Table, sqlx::Error> {
    Ok(Table {
        oid: relation.try_get("oid")?,
        schema: relation.try_get("schema")?,
        name: relation.try_get("name")?,
        row_security: relation.try_get("row_security")?,
        restricts_roles: relation.try_get("restricts_roles")?,
        // Foreign keys have no effect in replica mode.
        cascades: relation.try_get("cascades")? && !is_replica,
        has_children: relation.try_get("has_children")?,
        may_lock: relation.try_get("may_lock")?,
        lacks_plpgsql: relation.try_get("lacks_plpgsql")?,
        may_be_published: relation.try_get("has_publications")?,
        runs_user_code: relation.try_get("runs_user_code")?,
        fingerprint: relation.try_get("fingerprint")?,
        server_start: relation.try_get("server_start")?,
        ..Table::default()
    })
}

/// Adds the columns to the table, and returns which of them have a default and which need a value.
async fn read_columns(
    tx: &mut Tx,
    table: &mut Table,
    has_before_insert_trigger: bool,
) -> Result<NewRowRules, SinkError> {
    let query = COLUMNS.replace("@omission", &omission::select_list("$1::oid"));
    let rows = sqlx::query(AssertSqlSafe(query))
        .persistent(!tx.is_pooled())
        .bind(table.oid)
        .fetch_all(tx.sql())
        .await?;

    let type_oids = rows.iter().map(|row| row.try_get("type_oid")).collect::<Result<Vec<Oid>, _>>()?;
    let types = TypeCatalog::read(tx, &type_oids).await?;

    let mut new_row_rules = NewRowRules::default();
    for (column, row) in rows.iter().enumerate() {
        add_column(table, row, &types, has_before_insert_trigger)?;
        if row.try_get("has_default")? {
            new_row_rules.with_default.push(column);
        }
        if row.try_get("needs_value")? {
            new_row_rules.not_null.push(column);
        }
    }
    Ok(new_row_rules)
}

/// Adds the column that a row of [`COLUMNS`] describes. A BEFORE INSERT trigger can fill in any column, so
/// with such a trigger it is left to the server to reject a missing value.
fn add_column(
    table: &mut Table,
    row: &PgRow,
    types: &TypeCatalog,
    has_before_insert_trigger: bool,
) -> Result<(), sqlx::Error> {
    let is_generated = !row.try_get::<String, _>("generated")?.is_empty();
    // `a` stands for GENERATED ALWAYS AS IDENTITY.
    let is_always_identity = row.try_get::<String, _>("identity")? == "a";
    let type_oid: Oid = row.try_get("type_oid")?;
    let column_type = types.resolve(type_oid.0, row.try_get("modifier")?);
    let takes = match &column_type {
        _ if is_generated => AcceptedValueKind::Generated,
        Some(column_type) => value::takes(column_type),
        None => AcceptedValueKind::Unsupported,
    };

    // `not_null` makes a record bad if it sets the column to null. `required`, below, is about a new row that
    // omits the column, so it is false if a default would fill it.
    let not_null = row.try_get::<bool, _>("not_null")? && !has_before_insert_trigger;
    let name: String = row.try_get("name")?;

    if row.try_get("is_nondeterministic")? {
        table.nondeterministic.push(name.clone());
    }
    if row.try_get("readable")? && row.try_get("insertable")? {
        table.readable_and_insertable.push(table.columns.len());
    }
    table.collations.push(row.try_get("own_collation")?);
    table.has_always_identity |= is_always_identity;
    table.omissions.push(Omission::from_row(row)?);
    table.types.push(column_type);

    table.columns.push(Column {
        name,
        type_name: row.try_get("type_name")?,
        takes,
        not_null,
        required: row.try_get("needs_value")?
            && !has_before_insert_trigger
            && !is_generated
            && !row.try_get::<bool, _>("has_default")?,
        insert_only: is_always_identity,
        insertable: row.try_get("insertable")?,
        updatable: row.try_get("updatable")?,
    });
    Ok(())
}

/// Adds the unique indexes and the primary key. `json` has an array for each row of [`UNIQUE`], with the
/// columns, whether they are the primary key, and the index's name if it has a nondeterministic collation. An
/// example is `[[["id"], true, null], [["a", "b"], false, "t_a_b_idx"]]`.
fn add_unique_indexes(table: &mut Table, json: &str) -> Result<(), sqlx::Error> {
    let indexes: Vec<(Vec<String>, bool, Option<String>)> =
        serde_json::from_str(json).map_err(|error| sqlx::Error::Decode(error.into()))?;

    for (columns, is_primary, nondeterministic_name) in indexes {
        if let Some(name) = nondeterministic_name {
            table.objects.push(TableObject::NondeterministicIndex { name, columns: columns.clone() });
        }
        if is_primary {
            table.primary.clone_from(&columns);
        }
        table.unique.push(columns);
    }
    Ok(())
}

/// Adds the partition columns and the non-unique indexes of a partitioned table.
async fn read_partitioning(tx: &mut Tx, table: &mut Table) -> Result<(), sqlx::Error> {
    let sql = PARTITION_COLUMNS.replace("@partitions", &partitions_of("$1::oid"));
    let query = sqlx::query_as(AssertSqlSafe(sql)).persistent(!tx.is_pooled()).bind(table.oid);
    let columns: Vec<(Option<String>, bool, i32)> = query.fetch_all(tx.sql()).await?;

    for (name, is_hashed_with_others, partition_count) in columns {
        table.partition_count = partition_count as usize;
        let Some(name) = name else {
            // Postgres allows no unique index on a table that is partitioned by an expression.
            table.partitioning.forbids_unique_index = true;
            continue;
        };
        if is_hashed_with_others {
            table.composite_hash_columns.push(name.clone());
        }
        table.partitioning.columns.push(name);
    }

    let sql = INDEXED_COLUMNS.replace("@partitions", &partitions_of("$1::oid"));
    let query = sqlx::query_scalar(AssertSqlSafe(sql)).persistent(!tx.is_pooled()).bind(table.oid);
    table.indexed_columns = query.fetch_all(tx.sql()).await?;
    Ok(())
}

/// Returns one query that extends [`RELATION`] with several others, to save round trips. It has this shape:
///
/// ```text
/// SELECT found.*,
///        (WITH RECURSIVE reached AS (..), tree AS (..), .. SELECT ..) AS runs_user_code,
///        (WITH RECURSIVE reached AS (..) SELECT ..) AS triggers,
///        .. AS fingerprint, .. AS server_start, .. AS unique_indexes
///   FROM (RELATION) found
/// ```
///
/// `$1` is the schema, or NULL to use the `search_path`. `$2` is the table's name, and `$3` says whether the
/// store is in replica mode. `$4` is the schema of our own tables, for [`REACHED_TABLES`].
///
/// The query is assembled from the inside out. [`RELATION`] is completed first, and becomes the row `found`
/// that the other subqueries refer to. [`with_user_triggers`] then replaces `@is_user_trigger` everywhere.
///
/// The fingerprint is read before the columns. If the table is altered between the two queries, the first
/// transaction therefore notices that the description is outdated, instead of trusting it.
fn relation_query() -> String {
    let fingerprint = fingerprint::query("ARRAY[found.oid]");
    let relation = RELATION.replace("@cascades", CASCADES).replace("@partitions", &partitions_of("c.oid"));

    with_user_triggers(&format!(
        "SELECT found.*, ({REACHED_TABLES}, {RUNS_USER_CODE}) AS runs_user_code,
                ({REACHED_TABLES} {TRIGGERS}) AS triggers,
                (SELECT f.fingerprint FROM ({fingerprint}) f) AS fingerprint, {SERVER_START} AS server_start,
                to_json(ARRAY(SELECT json_build_array(u.columns, u.is_primary, u.nondeterministic_name)
                                FROM ({UNIQUE}) u))::text AS unique_indexes
           FROM ({relation}) found"
    ))
}

/// Returns the full name that a new table would have, or `None` if the name is taken.
pub(crate) async fn free_table_name(tx: &mut Tx, name: &TableName) -> Result<Option<TableName>, sqlx::Error> {
    const SCHEMA_IF_FREE: &str = "
        SELECT COALESCE($1, current_schema()::text)
         WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                            WHERE c.relname = $2::text
                              AND CASE WHEN $1::text IS NULL THEN pg_catalog.pg_table_is_visible(c.oid) ELSE n.nspname::text = $1 END)";
    let query = sqlx::query_scalar(SCHEMA_IF_FREE).persistent(false).bind(&name.schema).bind(&name.table);
    let schema: Option<String> = query.fetch_optional(tx.sql()).await?.flatten();
    Ok(schema.map(|schema| TableName { schema: Some(schema), table: name.table.clone() }))
}

/// Returns the failure for a table that does not exist, with the names of similar ones.
async fn missing_table_failure(tx: &mut Tx, name: &TableName, section: &str) -> Result<Failure, sqlx::Error> {
    if name.table.len() > IDENTIFIER_MAX {
        return Ok(Failure::fatal(format!(
            "no table {}, because Postgres shortens a name to {IDENTIFIER_MAX} bytes. Write the table's actual \
             name in {section} table = \"schema.table\"",
            name.display()
        )));
    }

    let row = sqlx::query(SIMILAR).persistent(false).bind(&name.table).fetch_one(tx.sql()).await?;
    let similar: Option<String> = row.try_get(0)?;
    let search_path: String = row.try_get(1)?;

    let searched = match name.schema {
        Some(_) => String::new(),
        None => format!(" on the search_path ({search_path})"),
    };
    let hint = match similar {
        Some(similar) => format!("; there is {similar}: names are compared exactly, including the schema"),
        None => String::new(),
    };
    Ok(Failure::fatal(format!(
        "no table {}{searched}{hint}. Create it, or name another in {section} table = \"schema.table\"; a \
         new table does not get the records that the sink has already written",
        name.display()
    )))
}
