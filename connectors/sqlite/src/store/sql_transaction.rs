//! Runs the shared statements and the DDL of a sink in a control transaction. SQLite needs no extra lock or
//! privilege for DDL, because a write transaction has the whole file to itself.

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

/// See [`Dialect::cascading_keys`].
pub(super) const CASCADING_KEYS: &str =
    "SELECT 'main', t.name, CAST(k.id AS text), k.[from],
            COALESCE(k.[to], (SELECT name FROM pragma_table_info(k.[table], 'main') WHERE pk = k.seq + 1))
       FROM main.sqlite_schema t, pragma_foreign_key_list(t.name, 'main') k
      WHERE t.type = 'table' AND k.[table] = $1 COLLATE NOCASE AND k.on_delete NOT IN ('RESTRICT', 'NO ACTION')";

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

    /// SQLite compares the names of tables without regard to case.
    async fn columns(&mut self, table: &str) -> Result<Vec<String>, Failure> {
        let columns = sqlx::query_scalar("SELECT lower(name) FROM pragma_table_xinfo(?1, 'main')");
        Ok(columns.bind(table).fetch_all(self.sql()).await?)
    }

    /// Does nothing, because a write transaction already has the whole file to itself.
    async fn lock_migrations(&mut self) -> Result<(), Failure> {
        Ok(())
    }

    async fn lock_name(&mut self, _: &str) -> Result<(), Failure> {
        Ok(())
    }

    async fn forbids(&mut self, _: &TableAlteration) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    async fn table_id(&mut self, table: &str) -> Result<Option<String>, Failure> {
        let query = "SELECT rootpage, (SELECT group_concat(name) FROM pragma_table_xinfo(?1, 'main'))
                     FROM main.sqlite_schema WHERE type = 'table' AND name = ?1 COLLATE NOCASE";
        let found: Option<(i64, String)> =
            sqlx::query_as(query).bind(table).fetch_optional(self.sql()).await?;
        Ok(found.map(|(page, columns)| table_id(&page.to_string(), &columns)))
    }
}
