//! Creates the scratch tables of `oncesink verify` on Postgres, and writes the SQL of the comparison.
//!
//! A scratch table is built from the catalog, because `LIKE` would lock the real table until the transaction
//! ends and would copy defaults that advance its sequences.

use async_trait::async_trait;
use futures_util::TryStreamExt;
use oncesink_engine::Failure;
use oncesink_sql::verify::{RealTableBehaviour, RowVisitor, ScratchOptions, VerifiableDatabase};
use sqlx::postgres::types::Oid;
use sqlx::{Executor, Row};

use crate::catalog::{FINGERPRINTS, Table, TypeCatalog, omissions};
use crate::quote;
use crate::sink::Postgres;
use crate::store::{self, Tx};

/// The SQLSTATE insufficient_privilege.
const DENIED: &str = "42501";
/// The type of the columns that only a scratch table has.
const BIGINT: Oid = Oid(20);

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

/// A query for the unique indexes from `USING` on, the check constraints, and whatever else can reject or
/// remove a row.
const RULES: &str = r"
    SELECT ARRAY(SELECT substring(pg_get_indexdef(i.indexrelid) FROM ' USING \w+ \(.*$')
                   FROM pg_catalog.pg_index i WHERE i.indrelid = $1 AND i.indisunique) AS indexes,
           ARRAY(SELECT pg_get_constraintdef(k.oid)
                   FROM pg_catalog.pg_constraint k WHERE k.conrelid = $1 AND k.contype = 'c') AS checks,
           EXISTS (SELECT FROM pg_catalog.pg_constraint k
                    WHERE k.conrelid = $1 AND k.contype = 'x') AS has_exclusions,
           EXISTS (SELECT FROM pg_catalog.pg_constraint k WHERE k.conrelid = $1 AND k.contype = 'f')
               OR EXISTS (SELECT FROM pg_catalog.pg_trigger t WHERE t.tgrelid = $1 AND NOT t.tgisinternal)
               OR EXISTS (SELECT FROM pg_catalog.pg_inherits h WHERE h.inhparent = $1) AS has_others,
           ARRAY(SELECT n.nspname || '.' || c.relname
                   FROM pg_catalog.pg_constraint k
                   JOIN pg_catalog.pg_class c ON c.oid = k.confrelid
                   JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
                  WHERE k.conrelid = $1 AND k.contype = 'f' AND k.confdeltype IN ('c', 'n', 'd')) AS parents";

#[async_trait]
impl VerifiableDatabase for Postgres {
    type Store = store::Postgres;

    const READ_ONLY: Option<&'static str> = Some("SET TRANSACTION READ ONLY");

    async fn snapshot(store: &store::Postgres) -> Result<Tx, Failure> {
        let mut tx = store.begin_snapshot().await?;
        // The scratch tables grow from empty and have no statistics, so a cached plan would become slow.
        let settings = "SET LOCAL statement_timeout = 0; SET LOCAL idle_in_transaction_session_timeout = '10min'; \
                        SET LOCAL plan_cache_mode = force_custom_plan; SET LOCAL jit = off; \
                        SET LOCAL work_mem = '64MB'; SET LOCAL extra_float_digits = 3";
        tx.sql().execute(settings).await?;
        Ok(tx)
    }

    async fn create(
        tx: &mut Tx,
        mut table: Table,
        options: &ScratchOptions,
    ) -> Result<(Table, RealTableBehaviour), Failure> {
        // Printing a definition can lock its table, and the rollback releases that lock.
        tx.sql().execute("SAVEPOINT oncesink_catalog").await?;
        let columns = sqlx::query(COLUMNS).persistent(false).bind(table.oid).fetch_all(tx.sql()).await?;
        let rules = sqlx::query(RULES).persistent(false).bind(table.oid).fetch_one(tx.sql()).await?;
        tx.sql()
            .execute("ROLLBACK TO SAVEPOINT oncesink_catalog; RELEASE SAVEPOINT oncesink_catalog")
            .await?;
        let (indexes, checks): (Vec<String>, Vec<String>) =
            (rules.try_get("indexes")?, rules.try_get("checks")?);

        let mut facts = RealTableBehaviour::default();
        facts.hides_rows = table.row_security;
        facts.cascades_from = rules.try_get("parents")?;
        facts.has_other_unique_indexes = rules.try_get("has_exclusions")?
            || (!options.copies_unique_indexes && indexes.len() > options.keys.len());
        facts.has_other_constraints =
            rules.try_get("has_others")? || (!options.copies_checks && !checks.is_empty());
        let mut items = Vec::new();
        for (index, column) in table.columns.iter().enumerate() {
            let name = quote::identifier(&column.name);
            if index >= options.real_columns {
                items.push(format!("{name} bigint"));
                continue;
            }
            let row =
                columns.iter().find(|row| row.try_get::<&str, _>("name").is_ok_and(|of| of == column.name));
            let row = row.ok_or_else(|| Failure::fatal("the table was altered; run the command again"))?;
            let mut item = format!("{name} {}", row.try_get::<&str, _>("type")?);
            facts.has_other_constraints |= row.try_get::<bool, _>("has_rules")?;
            if !row.try_get::<bool, _>("is_constant")? {
                facts.generated_defaults.push(index);
            } else if let (Some(default), false) =
                (row.try_get::<Option<&str>, _>("expression")?, options.is_partial)
            {
                item = format!("{item} DEFAULT ({default})");
            }
            items.push(item);
        }
        items.extend(checks.into_iter().filter(|_| options.copies_checks));

        let name = Self::temporary(tx, &options.name);
        let index = |kind: &str, columns: &Vec<usize>| {
            format!("CREATE {kind} ON {name} ({})", quote::list(table.names(columns)))
        };
        let mut statements = vec![format!("CREATE TEMPORARY TABLE {name} ({})", items.join(", "))];
        statements.extend(options.indexes.iter().map(|columns| index("INDEX", columns)));
        if options.copies_unique_indexes {
            statements.extend(indexes.iter().map(|using| format!("CREATE UNIQUE INDEX ON {name}{using}")));
        } else {
            statements.extend(options.keys.iter().map(|columns| index("UNIQUE INDEX", columns)));
        }
        tx.sql().execute(&*statements.join("; ")).await.map_err(with_grant)?;

        let oid = sqlx::query_scalar("SELECT $1::text::regclass::oid").persistent(false).bind(&name);
        table.oid = oid.fetch_one(tx.sql()).await?;
        let present =
            sqlx::query(FINGERPRINTS).persistent(false).bind(vec![table.oid]).fetch_one(tx.sql()).await?;
        table.schema = present.try_get("schema")?;
        table.name = present.try_get("name")?;
        table.fingerprint = present.try_get("fingerprint")?;
        table.omissions = omissions(tx, &[table.oid]).await?.remove(&table.oid).unwrap_or_default();
        let bigint = TypeCatalog::read(tx, &[BIGINT]).await?.resolve(BIGINT.0, -1);
        table.types[options.real_columns..].fill(bigint);
        // A staging table is emptied only by a commit.
        table.may_stage = false;
        (table.row_security, table.has_children, table.overriding) = (false, false, false);
        table.rejects_row_locks = Default::default();
        options.adapt(&mut table.columns);
        Ok((table, facts))
    }

    fn temporary(_: &Tx, name: &str) -> String {
        format!("pg_temp.{name}")
    }

    fn drop_statement(_: &str) -> Option<String> {
        None
    }

    async fn execute(tx: &mut Tx, sql: &str) -> Result<(), Failure> {
        tx.sql().execute(sql).await?;
        Ok(())
    }

    async fn scan(tx: &mut Tx, sql: &str, visit: &mut RowVisitor<'_>) -> Result<(), Failure> {
        let mut rows = tx.sql().fetch(sql);
        while let Some(row) = rows.try_next().await? {
            let cell = |nth| Ok(row.try_get_unchecked::<Option<&str>, _>(nth)?.map(str::as_bytes));
            visit(&(0..row.len()).map(cell).collect::<Result<Vec<_>, sqlx::Error>>()?);
        }
        Ok(())
    }

    fn text(table: &Table, column: usize) -> String {
        format!("{}::text COLLATE \"C\"", quote::list(table.names(&[column])))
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
        failure
            .message
            .push_str(". The role needs the TEMPORARY privilege: GRANT TEMPORARY ON DATABASE ... TO ...");
    }
    failure
}
