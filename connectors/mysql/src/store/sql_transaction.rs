//! Runs the shared statements and the DDL of a sink in a control transaction. It also takes the locks and
//! checks the privileges that they need.

use std::sync::Arc;

use async_trait::async_trait;
use oncesink_engine::internal::FailureCause;
use oncesink_engine::tables::TableAlteration;
use oncesink_engine::{Class, Failure};
use oncesink_sql::internal::dialect::MYSQL;
use oncesink_sql::internal::offline::{self, FEWER_COLUMNS};
use oncesink_sql::internal::offsets::{
    Dialect, OwnTableNames, QueryParameter, ResultRow, SqlTransaction, table_id,
};
use sqlx::{AssertSqlSafe, Executor, Row, SqlSafeStr};

use super::classify;
use super::control_transaction::ControlTransaction;
use super::names::literal;
use super::row_size::RowSizeRules;
use super::tables::{DIALECT, filled, row};
use crate::error_numbers::{
    ER_BAD_DB_ERROR, ER_NO_SUCH_TABLE, ER_TABLEACCESS_DENIED_ERROR, ER_TOO_BIG_ROWSIZE,
};

/// See [`Dialect::cascading_keys`].
pub(super) const CASCADING_KEYS: &str =
    "SELECT k.TABLE_SCHEMA, k.TABLE_NAME, k.CONSTRAINT_NAME, k.COLUMN_NAME, k.REFERENCED_COLUMN_NAME
       FROM information_schema.KEY_COLUMN_USAGE k
       LEFT JOIN information_schema.REFERENTIAL_CONSTRAINTS r USING (CONSTRAINT_SCHEMA, TABLE_NAME, CONSTRAINT_NAME)
      WHERE CAST(CONCAT(k.REFERENCED_TABLE_SCHEMA, '.', k.REFERENCED_TABLE_NAME) AS BINARY) = $1
        AND COALESCE(r.DELETE_RULE, '') NOT IN ('RESTRICT', 'NO ACTION')";

#[async_trait]
impl SqlTransaction for ControlTransaction {
    fn dialect(&self) -> &'static Dialect {
        &DIALECT
    }

    fn names(&self) -> Arc<OwnTableNames> {
        Self::names(self)
    }

    async fn execute(&mut self, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure> {
        let sql = filled(&Self::names(self), statement, values);
        Ok(self.sql().execute(AssertSqlSafe(sql)).await?.rows_affected())
    }

    async fn execute_on_target(
        &mut self,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<u64, Failure> {
        let sql = self.session().server().in_local_zone(filled(&Self::names(self), statement, values));
        Ok(self.sql().execute(AssertSqlSafe(sql)).await?.rows_affected())
    }

    async fn fetch(
        &mut self,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        let sql = filled(&Self::names(self), statement, values);
        let rows = self.sql().fetch_all(AssertSqlSafe(sql)).await?;
        Ok(rows.iter().map(row).collect::<Result<_, _>>()?)
    }

    async fn script(&mut self, text: &str) -> Result<(), Failure> {
        self.sql().execute(AssertSqlSafe(text)).await?;
        Ok(())
    }

    async fn columns(&mut self, table: &str) -> Result<Vec<String>, Failure> {
        let query = "SELECT LOWER(COLUMN_NAME) FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = ? AND TABLE_NAME = ?";
        let names = Self::names(self);
        let rows = sqlx::query(query).bind(&names.schema).bind(table).fetch_all(self.sql()).await?;
        Ok(rows.iter().map(|row| row.try_get_unchecked(0)).collect::<Result<_, _>>()?)
    }

    async fn rename_offsets(&mut self, to: &str) -> Result<(), Failure> {
        let names = Self::names(self);
        // An unqualified name would move the table to the connection's default database.
        let to = DIALECT.qualified(&names.schema, to);
        self.script(&format!("RENAME TABLE {} TO {to}", names.offsets)).await
    }

    /// Allows one migration of a database at a time, until the session ends. A server without named locks is
    /// accepted, because the statements are safe to run concurrently.
    async fn lock_migrations(&mut self) -> Result<(), Failure> {
        let query = format!(
            "SELECT GET_LOCK(CONCAT('oncesink_migrations/', CRC32({})), @@innodb_lock_wait_timeout)",
            (DIALECT.text)(&Self::names(self).schema)
        );
        match self.sql().fetch_one(AssertSqlSafe(query)).await {
            Ok(row) if row.try_get_unchecked::<Option<i64>, _>(0)? == Some(1) => Ok(()),
            Err(error) if classify::number(&error).is_none() => Err(error.into()),
            Err(_) => Ok(()),
            Ok(_) => Err(Failure::new(Class::Transient, "another migration of this database is in progress")),
        }
    }

    /// DDL commits implicitly, so commit explicitly and begin a new transaction.
    async fn checkpoint(&mut self) -> Result<(), Failure> {
        self.script("COMMIT; START TRANSACTION").await
    }

    /// A server without named locks is accepted. The second of two identical statements then fails, which has
    /// the same effect.
    async fn lock_name(&mut self, table: &str) -> Result<(), Failure> {
        let lock = format!(
            "SELECT GET_LOCK(CONCAT('oncesink_table/', CRC32({})), @@lock_wait_timeout)",
            literal(table)
        );
        match self.sql().fetch_one(AssertSqlSafe(lock)).await {
            Ok(row) if row.try_get_unchecked::<Option<i64>, _>(0)? == Some(1) => Ok(()),
            Ok(_) => Err(Failure::new(Class::SickObject, "another process is still altering it")),
            Err(error) if classify::number(&error).is_none() => Err(error.into()),
            Err(_) => Ok(()),
        }
    }

    /// The server checks the privileges for CREATE TABLE when it prepares the statement, but those for ALTER
    /// TABLE only when it runs.
    async fn forbids(&mut self, alteration: &TableAlteration) -> Result<Option<String>, Failure> {
        let (schema, statement) = alteration.split_schema();
        // An earlier statement creates the database of a table that is altered.
        let may_lack_database = schema.is_some() || !alteration.creates;

        let prepared = self.sql().prepare(AssertSqlSafe(statement).into_sql_str()).await;
        match prepared.map(drop).map_err(Failure::from) {
            Err(failure) if (DIALECT.may_not_create)(&failure) => Ok(Some(failure.message)),
            Err(failure)
                if may_lack_database && failure.has_cause(FailureCause::ErrorNumber(ER_BAD_DB_ERROR)) =>
            {
                Ok(None)
            }
            Err(failure) => Err(failure),
            Ok(()) => self.too_wide(alteration).await,
        }
    }

    /// InnoDB's own table id requires the PROCESS privilege, so the creation time takes its place.
    async fn table_id(&mut self, table: &str) -> Result<Option<String>, Failure> {
        let Some((schema, name)) = table.split_once('.') else { return Ok(None) };
        let filter = format!("TABLE_SCHEMA = {} AND TABLE_NAME = {}", literal(schema), literal(name));
        let query = format!(
            "SELECT CAST(CAST(UNIX_TIMESTAMP(CREATE_TIME) AS SIGNED) AS CHAR),
                    (SELECT CAST(GROUP_CONCAT(COLUMN_NAME ORDER BY ORDINAL_POSITION) AS CHAR)
                     FROM information_schema.COLUMNS WHERE {filter})
             FROM information_schema.TABLES WHERE {filter}"
        );
        let Some(row) = self.sql().fetch_optional(AssertSqlSafe(query)).await? else { return Ok(None) };
        let created: Option<String> = row.try_get_unchecked(0)?;
        let columns: Option<String> = row.try_get_unchecked(1)?;
        Ok(created.map(|created| table_id(&created, &columns.unwrap_or_default())))
    }

    fn advice(&self, failure: &Failure) -> Option<&'static str> {
        failure.has_cause(FailureCause::ErrorNumber(ER_TOO_BIG_ROWSIZE)).then_some(FEWER_COLUMNS)
    }
}

impl ControlTransaction {
    /// Returns the reason and the fix if the server would refuse the table because of its row size.
    async fn too_wide(&mut self, alteration: &TableAlteration) -> Result<Option<String>, Failure> {
        let settings = "SELECT CAST(@@innodb_strict_mode AS SIGNED), CAST(@@innodb_page_size AS SIGNED), \
            CAST(VERSION() LIKE '%MariaDB%' AS SIGNED)";
        let row = self.sql().fetch_one(settings).await?;
        let number = |nth: usize| row.try_get_unchecked::<i64, _>(nth);
        if number(0)? == 0 {
            return Ok(None);
        }

        let server = RowSizeRules {
            page_size: usize::try_from(number(1)?).unwrap_or(usize::MAX),
            is_mariadb: number(2)? != 0,
        };

        let mut sql = String::new();
        if !alteration.creates {
            match self
                .sql()
                .fetch_one(AssertSqlSafe(format!("SHOW CREATE TABLE {}", alteration.quoted)))
                .await
            {
                Ok(row) => sql = row.try_get_unchecked::<String, _>(1)? + ";",
                // An earlier statement creates the table, or the account may not see all of its columns.
                Err(error)
                    if matches!(
                        classify::number(&error),
                        Some(ER_NO_SUCH_TABLE | ER_BAD_DB_ERROR | ER_TABLEACCESS_DENIED_ERROR)
                    ) =>
                {
                    return Ok(None);
                }
                Err(error) => return Err(error.into()),
            }
        }

        let tables = offline::tables(&(sql + &alteration.sql), "", &MYSQL).unwrap_or_default();
        let excess = tables.first().and_then(|table| server.excess(table, alteration.creates));
        Ok(excess.map(|(size, limit)| {
            format!("a row could take {size} bytes, and InnoDB needs fewer than {limit}; {FEWER_COLUMNS}")
        }))
    }
}
