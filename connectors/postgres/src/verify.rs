//! Creates the scratch tables of `oncesink verify` on Postgres, and writes the SQL of the comparison.
//!
//! A scratch table is built from the catalog, because `LIKE` would lock the real table until the transaction
//! ends and would copy defaults that advance its sequences.

use std::sync::Arc;

use async_trait::async_trait;
use futures_util::TryStreamExt;
use oncesink_engine::{Class, Failure, SinkError};
use oncesink_sql::internal::definition;
use oncesink_sql::internal::replica::TableObject;
use oncesink_sql::internal::sink::BatchChanges;
use oncesink_sql::internal::verify::{RowVisitor, TableRules, VerifiableDatabase};
use oncesink_sql::plan::Changes;
use sqlx::postgres::types::Oid;
use sqlx::{AssertSqlSafe, Executor, Row};

use crate::catalog::{FINGERPRINTS, Table, TypeCatalog, omissions, read_objects, with_user_triggers};
use crate::encode::{Attempt, EncodedBatch};
use crate::sink::Postgres;
use crate::store::{self, Tx};
use crate::{quote, write};

/// The SQLSTATE insufficient_privilege.
const DENIED: &str = "42501";
/// The type of the column that only a scratch table has.
const TEXT: Oid = Oid(25);

/// A query for the columns with their base types, collations and defaults. A default is constant if it calls
/// only immutable functions.
const COLUMNS: &str = r"
    WITH RECURSIVE types (attnum, oid, modifier) AS (
        SELECT a.attnum, a.atttypid, a.atttypmod FROM pg_catalog.pg_attribute a WHERE a.attrelid = $1
        UNION ALL
        SELECT b.attnum, t.typbasetype, t.typtypmod
          FROM types b JOIN pg_catalog.pg_type t ON t.oid = b.oid WHERE t.typtype = 'd')
    SELECT a.attname::text AS name,
           format_type(b.oid, b.modifier)
               || COALESCE((SELECT format(' COLLATE %I.%I', n.nspname, c.collname)
                              FROM pg_catalog.pg_collation c
                              JOIN pg_catalog.pg_namespace n ON n.oid = c.collnamespace
                             WHERE c.oid = a.attcollation), '') AS type,
           CASE WHEN a.attgenerated = '' THEN pg_get_expr(e.tree, 0) END AS expression,
           a.attidentity = '' AND COALESCE(e.tree::text !~ 'SQLVALUEFUNCTION|COERCEVIAIO|NEXTVALUEEXPR', true)
               AND NOT EXISTS (SELECT FROM regexp_matches(e.tree::text, 'funcid (\d+)', 'g') AS m (id)
                                 JOIN pg_catalog.pg_proc p ON p.oid = m.id[1]::oid
                                WHERE p.provolatile <> 'i') AS is_constant,
           own.typtype = 'd' OR a.attgenerated <> '' AS has_rules
      FROM pg_catalog.pg_attribute a
      JOIN pg_catalog.pg_type own ON own.oid = a.atttypid
      JOIN types b ON b.attnum = a.attnum
      JOIN pg_catalog.pg_type base ON base.oid = b.oid AND base.typtype <> 'd'
      LEFT JOIN pg_catalog.pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
     CROSS JOIN LATERAL (SELECT COALESCE(d.adbin, own.typdefaultbin)) AS e (tree)
     WHERE a.attrelid = $1 AND a.attnum > 0 AND NOT a.attisdropped";

/// A query for the check constraints, and for whatever else can reject a row. A check that refers to the
/// whole row cannot be evaluated on another table.
const RULES: &str = r"
    SELECT (SELECT count(*) FROM pg_catalog.pg_index i WHERE i.indrelid = $1 AND i.indisunique) AS indexes,
           ARRAY(SELECT '(' || pg_get_expr(k.conbin, k.conrelid) || ')'
                   FROM pg_catalog.pg_constraint k WHERE k.conrelid = $1 AND k.contype = 'c') AS checks,
           EXISTS (SELECT FROM pg_catalog.pg_index i WHERE i.indrelid = $1
                      AND (i.indisexclusion OR pg_get_indexdef(i.indexrelid) ~ 'NULLS NOT DISTINCT')) AS has_exclusions,
           EXISTS (SELECT FROM pg_catalog.pg_constraint k
                    WHERE k.conrelid = $1 AND (k.contype = 'f' OR 1 > ANY (k.conkey)))
               OR EXISTS (SELECT FROM pg_catalog.pg_trigger t WHERE t.tgrelid = $1 AND @is_user_trigger)
               OR EXISTS (SELECT FROM pg_catalog.pg_inherits h WHERE h.inhparent = $1) AS has_others";

/// A query for the rules of a table, and for the triggers that may write it. The latter come with their
/// bodies.
const WRITERS: &str = r"
    SELECT r.rulename::text, NULL::text FROM pg_catalog.pg_rewrite r
     WHERE r.ev_class = $1 AND r.ev_type <> '1' AND r.ev_enabled::text IN ('A', $2)
    UNION
    SELECT t.tgname::text, p.prosrc
      FROM pg_catalog.pg_class own JOIN pg_catalog.pg_namespace n ON n.oid = own.relnamespace,
           pg_catalog.pg_trigger t JOIN pg_catalog.pg_proc p ON p.oid = t.tgfoid
      JOIN pg_catalog.pg_class c ON c.oid = t.tgrelid
     WHERE own.oid = $1 AND @is_user_trigger AND t.tgenabled::text IN ('A', $2)
       AND strpos(lower(p.prosrc), lower(own.relname::text)) > 0
       AND (c.relnamespace = n.oid OR n.nspname = 'public' OR strpos(lower(p.prosrc), lower(n.nspname::text)) > 0)";

/// A query for the settings that decide how values are read, printed and compared.
const VALUE_SETTINGS: &str = "
    SELECT name, current_setting(name)
      FROM unnest(ARRAY['timezone', 'datestyle', 'intervalstyle', 'extra_float_digits', 'bytea_output',
                        'lc_monetary', 'array_nulls', 'xmloption', 'search_path']) AS s (name)";

#[async_trait]
impl VerifiableDatabase for Postgres {
    type Store = store::Postgres;

    const ROW_ADDRESS: &'static [&'static str] = &["tableoid", "ctid"];
    const OVERRIDING: &'static str = "OVERRIDING SYSTEM VALUE";

    fn for_reading(store: store::Postgres) -> store::Postgres {
        store.read_only()
    }

    async fn snapshot(store: &store::Postgres) -> Result<Tx, Failure> {
        let mut tx = store.begin_snapshot().await?;
        let settings = "SET LOCAL statement_timeout = 0; SET LOCAL idle_in_transaction_session_timeout = '10min'; \
                        SET LOCAL work_mem = '64MB'; SET LOCAL extra_float_digits = 3";
        tx.sql().execute(settings).await?;
        Ok(tx)
    }

    async fn rules(tx: &mut Tx, table: &Table) -> Result<TableRules, Failure> {
        // Printing a definition can lock its table, and the rollback releases that lock.
        tx.sql().execute("SAVEPOINT oncesink_catalog").await?;
        let columns = sqlx::query(COLUMNS).persistent(false).bind(table.oid).fetch_all(tx.sql()).await?;
        let found = sqlx::query(AssertSqlSafe(with_user_triggers(RULES)))
            .persistent(false)
            .bind(table.oid)
            .fetch_one(tx.sql())
            .await?;
        tx.sql()
            .execute("ROLLBACK TO SAVEPOINT oncesink_catalog; RELEASE SAVEPOINT oncesink_catalog")
            .await?;

        let mut rules = TableRules::default();
        (rules.hides_rows, rules.checks) = (table.row_security, found.try_get("checks")?);
        rules.has_other_constraints = found.try_get("has_others")?;
        rules.has_other_unique_indexes = found.try_get("has_exclusions")?
            || found.try_get::<i64, _>("indexes")? > table.unique.len() as i64;
        table.unique.iter().for_each(|index| rules.add_unique_index(&table.columns, index.iter().map(Some)));
        for column in &table.columns {
            let row =
                columns.iter().find(|row| row.try_get::<&str, _>("name").is_ok_and(|of| of == column.name));
            let row = row.ok_or_else(|| Failure::fatal("the table was altered; run the command again"))?;
            let item = format!("{} {}", quote::identifier(&column.name), row.try_get::<&str, _>("type")?);
            let default = row.try_get::<Option<&str>, _>("expression")?.map(|default| format!("({default})"));
            rules.add_column(item, default.as_deref(), !row.try_get::<bool, _>("is_constant")?);
            rules.has_other_constraints |= row.try_get::<bool, _>("has_rules")?;
        }
        Ok(rules)
    }

    async fn objects(tx: &mut Tx, table: &Table) -> Result<Vec<TableObject>, Failure> {
        let mut objects = read_objects(tx, table).await?;
        let enabled = if tx.is_replica() { "R" } else { "O" };
        let writers: Vec<(String, Option<String>)> =
            sqlx::query_as(AssertSqlSafe(with_user_triggers(WRITERS)))
                .persistent(false)
                .bind(table.oid)
                .bind(enabled)
                .fetch_all(tx.sql())
                .await?;
        for (name, body) in writers {
            if body.is_none_or(|body| definition::writes_table(&body, &table.name)) {
                objects.push(TableObject::Trigger { name, fix: None });
            }
        }
        Ok(objects)
    }

    async fn script_start(tx: &mut Tx) -> Result<String, Failure> {
        let mut settings = Vec::new();
        for row in tx.sql().fetch_all(VALUE_SETTINGS).await? {
            let name: &str = row.try_get(0)?;
            let value = Self::text_literal(row.try_get::<&str, _>(1)?.as_bytes());
            settings.push(format!("set_config('{name}', {value}, true)"));
        }
        let mut start =
            format!("BEGIN;\nSET LOCAL client_encoding = 'UTF8';\nSELECT {};\n", settings.join(",\n       "));
        if tx.is_replica() {
            // Setting the parameter needs a privilege even if it has this value already.
            start += "SELECT set_config('session_replication_role', 'replica', true)\n \
                      WHERE current_setting('session_replication_role') <> 'replica';\n";
        }
        Ok(start)
    }

    async fn create(
        tx: &mut Tx,
        mut table: Table,
        name: &str,
        rules: &TableRules,
        indexed: &[usize],
    ) -> Result<Table, Failure> {
        let (name, notes) = (format!("pg_temp.{name}"), rules.definitions.len());
        let columns =
            format!("{}, {} text", rules.definitions.join(", "), quote::list(table.names(&[notes])));
        let mut statements = format!("CREATE TEMPORARY TABLE {name} ({columns})");
        if !indexed.is_empty() {
            statements += &format!("; CREATE INDEX ON {name} ({})", quote::list(table.names(indexed)));
        }
        tx.sql().execute(AssertSqlSafe(statements)).await.map_err(with_grant)?;

        let oid = sqlx::query_scalar("SELECT $1::text::regclass::oid").persistent(false).bind(&name);
        table.oid = oid.fetch_one(tx.sql()).await?;
        let present = sqlx::query(AssertSqlSafe(FINGERPRINTS.as_str()))
            .persistent(false)
            .bind(vec![table.oid])
            .bind(Vec::<Oid>::new())
            .fetch_one(tx.sql())
            .await?;
        table.schema = present.try_get("schema")?;
        table.name = present.try_get("name")?;
        table.fingerprint = present.try_get("fingerprint")?;
        table.omissions = omissions(tx, &[table.oid]).await?.remove(&table.oid).unwrap_or_default();
        table.types[notes] = TypeCatalog::read(tx, &[TEXT]).await?.resolve(TEXT.0, -1);
        (table.row_security, table.has_children, table.has_always_identity) = (false, false, false);
        table.heir_keys.clear();
        table.rejects_row_locks = Default::default();
        Ok(table)
    }

    async fn insert(tx: &mut Tx, table: &Arc<Table>, rows: Changes) -> Result<(), SinkError> {
        let plan = EncodedBatch::new(&BatchChanges::inserting(table, rows), Attempt::First, 1);
        write::send(tx, &plan, &mut Default::default()).await
    }

    fn drop_statement(_: &str) -> Option<String> {
        None
    }

    async fn execute(tx: &mut Tx, sql: &str) -> Result<u64, Failure> {
        Ok(tx.sql().execute(AssertSqlSafe(sql)).await?.rows_affected())
    }

    async fn scan(tx: &mut Tx, sql: &str, visit: &mut RowVisitor<'_>) -> Result<(), Failure> {
        let mut rows = tx.sql().fetch(AssertSqlSafe(sql));
        while let Some(row) = rows.try_next().await? {
            let cell = |nth| Ok(row.try_get_unchecked::<Option<&str>, _>(nth)?.map(str::as_bytes));
            visit(&(0..row.len()).map(cell).collect::<Result<Vec<_>, sqlx::Error>>()?);
        }
        Ok(())
    }

    fn text(table: &Table, column: usize) -> String {
        format!("{}::text COLLATE \"C\"", quote::list(table.names(&[column])))
    }

    fn decimal_sort_key(text: &str) -> String {
        format!("CASE WHEN strpos({text}, '.') > 0 THEN rtrim(rtrim({text}, '0'), '.') ELSE {text} END")
    }

    fn text_literal(text: &[u8]) -> String {
        // An escape string means the same whatever standard_conforming_strings is.
        let mut literal = "E'".to_owned();
        for character in String::from_utf8_lossy(text).chars() {
            match character {
                '\\' | '\'' => literal.extend([character; 2]),
                _ if character.is_ascii_control() => literal += &format!("\\x{:02x}", u32::from(character)),
                _ => literal.push(character),
            }
        }
        literal + "'"
    }

    fn value_literal(_: &Table, _: usize, text: &[u8]) -> String {
        Self::text_literal(text)
    }

    fn checksum(table: &Table, columns: &[usize], seed: i32) -> String {
        format!(
            "SELECT count(*), COALESCE(sum(hashtextextended(ROW({})::text, {seed})), 0) FROM {}",
            quote::list(table.names(columns)),
            table.sql()
        )
    }

    fn order(columns: &[String]) -> String {
        columns.join(", ")
    }
}

fn with_grant(error: sqlx::Error) -> Failure {
    let mut failure = Failure::from(error);
    if failure.sql_state.as_deref() == Some(DENIED) {
        failure.class = Class::Fatal;
        failure
            .message
            .push_str(". The role needs the TEMPORARY privilege: GRANT TEMPORARY ON DATABASE ... TO ...");
    }
    failure
}
