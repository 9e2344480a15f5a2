//! Runs the shared statements and the DDL of a sink in a control transaction. It also takes the locks and
//! checks the privileges that they need.

use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::tables::TableAlteration;
use oncesink_sql::internal::offsets::{
    Dialect, OwnTableNames, QueryParameter, ResultRow, SqlTransaction, table_id,
};
use sqlx::{AssertSqlSafe, Executor};

use super::control_transaction::ControlTransaction;
use super::tables::{DIALECT, filled, query, row};
use super::unnamed;

const MAY_NOT_CREATE: &str = "
    SELECT CASE WHEN n.oid IS NULL THEN format('there is no schema %I', s.name)
                ELSE format('role %1$I needs GRANT CREATE ON SCHEMA %2$I TO %1$I', current_user, s.name) END
      FROM (SELECT (parse_ident($1))[1] AS name) s LEFT JOIN pg_catalog.pg_namespace n ON n.nspname::text = s.name
     WHERE n.oid IS NULL OR NOT has_schema_privilege(n.oid, 'CREATE')";

const MAY_NOT_CREATE_SCHEMA: &str = "
    SELECT format('role %1$I needs GRANT CREATE ON DATABASE %2$I TO %1$I, to create the schema %3$I',
                  current_user, current_database(), (parse_ident($1))[1])
     WHERE NOT has_database_privilege(current_database(), 'CREATE')";

/// Finds a type that has the name of the new table, and so conflicts with its row type. Array types do not
/// count, because the server renames them.
const TYPE_IN_THE_WAY: &str = "
    SELECT format('a type named %I already exists; choose another name with table = \"...\"', t.typname)
      FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
     WHERE n.nspname = (parse_ident($1))[1]::name AND t.typname = (parse_ident($1))[2]::name
       AND t.typrelid = 0 AND t.typinput <> 'pg_catalog.array_in'::regproc";

const MAY_NOT_ADD: &str = "
    SELECT format('only its owner %s can add a column, and role %I is no member of it', c.relowner::regrole, current_user)
      FROM pg_catalog.pg_class c
     WHERE c.oid = to_regclass($1) AND NOT pg_has_role(c.relowner, 'USAGE')";

const TABLE_ID: &str = "
    SELECT c.oid::text, (SELECT COALESCE(string_agg(a.attname::text, ',' ORDER BY a.attnum), '')
                           FROM pg_catalog.pg_attribute a
                          WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped)
      FROM pg_catalog.pg_namespace n JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid
     WHERE starts_with($1, n.nspname::text || '.') AND c.relname = substr($1, length(n.nspname::text) + 2)::name";

/// See [`Dialect::cascading_keys`].
pub(super) const CASCADING_KEYS: &str =
    "SELECT n.nspname::text, c.relname::text, k.conname::text, a.attname::text, b.attname::text
       FROM pg_catalog.pg_class p JOIN pg_catalog.pg_namespace pn ON pn.oid = p.relnamespace
       JOIN pg_catalog.pg_constraint k
         ON k.confrelid = p.oid OR k.confrelid IN (SELECT relid FROM pg_catalog.pg_partition_tree(p.oid))
       JOIN pg_catalog.pg_class c ON c.oid = k.conrelid JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
      CROSS JOIN unnest(k.conkey, k.confkey) AS u (child, parent)
       JOIN pg_catalog.pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = u.child
       JOIN pg_catalog.pg_attribute b ON b.attrelid = k.confrelid AND b.attnum = u.parent
      WHERE pn.nspname || '.' || p.relname = $1 AND k.confdeltype IN ('c', 'n', 'd')
        AND (k.conparentid = 0 OR (k.confrelid = p.oid AND NOT c.relispartition))";

#[async_trait]
impl SqlTransaction for ControlTransaction {
    fn dialect(&self) -> &'static Dialect {
        &DIALECT
    }

    fn names(&self) -> Arc<OwnTableNames> {
        Self::names(self)
    }

    async fn execute(&mut self, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure> {
        let sql = filled(&Self::names(self), statement);
        Ok(query(&sql, values).execute(self.sql()).await?.rows_affected())
    }

    async fn fetch(
        &mut self,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        let sql = filled(&Self::names(self), statement);
        let rows = query(&sql, values).fetch_all(self.sql()).await?;
        Ok(rows.iter().map(row).collect::<Result<_, _>>()?)
    }

    async fn script(&mut self, text: &str) -> Result<(), Failure> {
        self.sql().execute(AssertSqlSafe(text)).await?;
        Ok(())
    }

    async fn columns(&mut self, table: &str) -> Result<Vec<String>, Failure> {
        let names = Self::names(self);
        let columns = unnamed::query_scalar(
            "SELECT a.attname::text
             FROM pg_catalog.pg_attribute AS a
             JOIN pg_catalog.pg_class AS c ON c.oid = a.attrelid
             JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
             WHERE n.nspname = $1 AND c.relname = $2 AND a.attnum > 0 AND NOT a.attisdropped",
        );
        Ok(columns.bind(&names.schema).bind(table).fetch_all(self.sql()).await?)
    }

    async fn lock_migrations(&mut self) -> Result<(), Failure> {
        let names = Self::names(self);
        unnamed::query("SELECT pg_advisory_xact_lock(hashtextextended($1, 0))")
            .bind(format!("oncesink_migrations {}", names.schema))
            .execute(self.sql())
            .await?;
        Ok(())
    }

    async fn lock_name(&mut self, table: &str) -> Result<(), Failure> {
        let lock = unnamed::query("SELECT pg_advisory_xact_lock(hashtextextended($1, 0))");
        lock.bind(format!("oncesink_table {table}")).execute(self.sql()).await?;
        Ok(())
    }

    async fn forbids(&mut self, alteration: &TableAlteration) -> Result<Option<String>, Failure> {
        let questions = match alteration.split_schema() {
            (Some(_), _) => &[MAY_NOT_CREATE_SCHEMA][..],
            _ if alteration.creates => &[MAY_NOT_CREATE, TYPE_IN_THE_WAY],
            _ => &[MAY_NOT_ADD],
        };
        for question in questions {
            let why =
                unnamed::query_scalar(question).bind(&alteration.quoted).fetch_optional(self.sql()).await?;
            if why.is_some() {
                return Ok(why);
            }
        }
        Ok(None)
    }

    async fn table_id(&mut self, table: &str) -> Result<Option<String>, Failure> {
        let query = sqlx::query_as(TABLE_ID).persistent(false).bind(table);
        let found: Option<(String, String)> = query.fetch_optional(self.sql()).await?;
        Ok(found.map(|(oid, columns)| table_id(&oid, &columns)))
    }

    async fn apply_replica_mode(&mut self) -> Result<(), Failure> {
        match self.session().replica_setting() {
            "" => Ok(()),
            setting => {
                self.script(setting).await.map_err(|failure| self.session().explain_replica_refusal(failure))
            }
        }
    }

    async fn forbid_hidden_rows(&mut self) -> Result<(), Failure> {
        self.script("SET LOCAL row_security = off").await
    }
}
