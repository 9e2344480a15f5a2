//! The MySQL dialect and transactions for the shared statements in [`oncesink_sql::offsets`].
//!
//! Text values are written as hexadecimal literals. A list of any length then takes one round trip and no
//! entry in the prepared statement cache. The values are also compared byte by byte, whatever the
//! connection's collation is.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::{Class, Failure};
use oncesink_sql::bookkeeping::Migrations;
use oncesink_sql::offsets::{
    self, Dialect, OwnTableNames, QueryParameter, ResultRow, ResultValue, SinkTransactionSql, SqlStore,
    SqlTransaction,
};
use sqlx::mysql::{MySqlColumn, MySqlConnectOptions, MySqlRow};
use sqlx::{Column, Executor, Row as _, TypeInfo};

use super::control_transaction::ControlTransaction;
use super::names::{self, literal, quote};
use super::tx::Tx;
use super::{Mysql, check, classify, url};

pub(super) const DIALECT: Dialect = Dialect {
    quote,
    text: |text| format!("'{}'", text.replace('\\', "\\\\").replace('\'', "''")),
    fits: names::fits,
    one_schema: false,
    form: "database.table",
    now: "CURRENT_TIMESTAMP(6)",
    lock: "FOR UPDATE",
    // INSERT IGNORE is avoided, because it deadlocks and truncates long values.
    on_conflict_keep: |column| format!("ON DUPLICATE KEY UPDATE {column} = {column}"),
    milliseconds: |column| format!("TIMESTAMPDIFF(MICROSECOND, '1970-01-01 00:00:00', {column}) DIV 1000"),
    same_table: "offsets_table = CONVERT($1 USING utf8mb4) COLLATE utf8mb4_general_ci",
    plain_columns: "CAST(CONVERT(topic USING utf8mb4) AS BINARY) AS topic, partition_id, last_offset",
    lost_race: |failure| {
        matches!(failure.sql_state.as_deref(), Some("23000" | "40001")) || failure.class == Class::SickObject
    },
    may_not_create: |failure| {
        // Access to the table, or to its database, is denied.
        [1142, 1044]
            .into_iter()
            .any(|number| failure.has_cause(oncesink_engine::FailureCause::ErrorNumber(number)))
    },
};

pub(super) const MIGRATIONS: &Migrations = &Migrations {
    bookkeeping: include_str!("../../migrations/bookkeeping.sql"),
    versions: &[
        (1, include_str!("../../migrations/0001_offsets.sql")),
        (2, include_str!("../../migrations/0002_completeness.sql")),
    ],
};

oncesink_sql::operator_methods!(Mysql, MIGRATIONS);

impl Mysql {
    /// Returns a script with which a DBA can create oncesink's tables. It does not connect.
    pub fn print(&self) -> String {
        format!("{}COMMIT;\n", offsets::migration_text::<ControlTransaction>(&self.names, MIGRATIONS))
    }

    /// Returns the script for a DBA, followed by the grants for our account. Only the server knows which host
    /// pattern the account has, so `%` is assumed if it cannot be reached.
    ///
    /// # Errors
    /// Fails if the URL can no longer be read.
    pub async fn print_with_grants(&self) -> Result<String, Failure> {
        let account = self.grantee().await?;
        let text = self.print();
        Ok(format!(
            "{text}-- The account as returned by SELECT CURRENT_USER().\n{}",
            check::grants(&self.names, &account)
        ))
    }

    pub(super) async fn grantee(&self) -> Result<String, Failure> {
        Ok(match self.begin_control().await {
            Ok(control) => {
                let account = control.session().server().account.clone();
                control.rollback().await?.close().await;
                account
            }
            Err(_) => {
                let servers = url::servers(&self.config)?;
                format!("{}@%", servers.first().map(MySqlConnectOptions::get_username).unwrap_or_default())
            }
        })
    }
}

#[async_trait]
impl SqlStore for Mysql {
    type Transaction = ControlTransaction;

    fn group(&self) -> &str {
        &self.group
    }

    fn who(&self) -> &str {
        &self.who
    }

    async fn begin_read(&self) -> Result<ControlTransaction, Failure> {
        self.begin_on_spare().await
    }

    async fn begin_write(&self) -> Result<ControlTransaction, Failure> {
        self.begin_on_spare().await
    }

    async fn begin_with_lock_timeout(&self, lock: Duration) -> Result<ControlTransaction, Failure> {
        ControlTransaction::begin_with_lock_timeout(self.session().await?, Arc::clone(&self.names), lock)
            .await
    }

    async fn finish(&self, control: ControlTransaction) -> Result<(), Failure> {
        let has_custom_timeout = control.has_custom_timeout();
        let session = control.commit().await?;
        if has_custom_timeout {
            session.close().await;
        } else {
            self.keep_spare(session);
        }
        Ok(())
    }
}

#[async_trait]
impl SqlTransaction for ControlTransaction {
    const DIALECT: Dialect = DIALECT;

    fn names(&self) -> Arc<OwnTableNames> {
        Self::names(self)
    }

    async fn execute(&mut self, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure> {
        let sql = filled(&Self::names(self), statement, values);
        Ok(self.sql().execute(&*sql).await?.rows_affected())
    }

    async fn fetch(
        &mut self,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        let sql = filled(&Self::names(self), statement, values);
        let rows = self.sql().fetch_all(&*sql).await?;
        Ok(rows.iter().map(row).collect::<Result<_, _>>()?)
    }

    async fn script(&mut self, text: &str) -> Result<(), Failure> {
        self.sql().execute(text).await?;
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
            "SELECT GET_LOCK(CONCAT('oncesink_migrations/', MD5({})), @@innodb_lock_wait_timeout)",
            (DIALECT.text)(&Self::names(self).schema)
        );
        match self.sql().fetch_one(&*query).await {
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
}

#[async_trait]
impl SinkTransactionSql for Mysql {
    async fn execute(tx: &mut Tx, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure> {
        let sql = filled(&tx.names, statement, values);
        Ok(tx.connection().execute(&*sql).await?.rows_affected())
    }

    async fn fetch(
        tx: &mut Tx,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        let sql = filled(&tx.names, statement, values);
        let rows = tx.connection().fetch_all(&*sql).await?;
        Ok(rows.iter().map(row).collect::<Result<_, _>>()?)
    }
}

fn filled(names: &OwnTableNames, statement: &str, values: &[QueryParameter<'_>]) -> String {
    offsets::fill(statement, names, &DIALECT, |number| match values.get(number.wrapping_sub(1)) {
        Some(QueryParameter::Text(Some(text))) => literal(text),
        Some(QueryParameter::Int(Some(number))) => number.to_string(),
        Some(QueryParameter::Token(token)) => format!("'{token}'"),
        Some(QueryParameter::Text(None) | QueryParameter::Int(None)) | None => "NULL".to_owned(),
    })
}

pub(super) fn row(row: &MySqlRow) -> Result<ResultRow, sqlx::Error> {
    let cell = |column: &MySqlColumn| {
        let nth = column.ordinal();
        Ok(if column.type_info().name().contains("INT") {
            row.try_get_unchecked::<Option<i64>, _>(nth)?.map(ResultValue::Int)
        } else {
            // Both names and record data are in binary columns, so the type does not tell them apart.
            let text = row.try_get_unchecked::<Option<Vec<u8>>, _>(nth)?.map(String::from_utf8);
            text.map(|text| {
                text.map_or_else(|other| ResultValue::Bytes(other.into_bytes()), ResultValue::Text)
            })
        }
        .unwrap_or(ResultValue::Null))
    };
    Ok(ResultRow(row.columns().iter().map(cell).collect::<Result<_, sqlx::Error>>()?))
}
