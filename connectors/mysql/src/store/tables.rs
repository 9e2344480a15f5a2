//! The MySQL dialect and transactions for the shared statements in [`oncesink_sql::internal::offsets`].
//!
//! Text values are written as hexadecimal literals. A list of any length then takes one round trip and no
//! entry in the prepared statement cache. The values are also compared byte by byte, whatever the
//! connection's collation is.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_engine::store::Store;
use oncesink_engine::{Class, Failure, Statements, TopicPartition};
use oncesink_sql::internal::bookkeeping::Migrations;
use oncesink_sql::internal::offsets::inbox::InboxSql;
use oncesink_sql::internal::offsets::{
    self, Dialect, OwnTableNames, QueryParameter, ResultRow, ResultValue, SqlStore, Summaries,
};
use oncesink_sql::internal::pool::Purpose;
use oncesink_sql::internal::time_zone::DatabaseZone;
use sqlx::mysql::{MySqlColumn, MySqlConnectOptions, MySqlRow};
use sqlx::{AssertSqlSafe, Column, Executor, Row as _, TypeInfo};

use super::advance::OffsetRows;
use super::control_transaction::ControlTransaction;
use super::names::{self, literal, quote};
use super::tx::Tx;
use super::{Mysql, check, inbox, url};
use crate::error_numbers::{ER_DBACCESS_DENIED_ERROR, ER_TABLEACCESS_DENIED_ERROR};

pub(super) const DIALECT: Dialect = Dialect {
    quote,
    text: |text| format!("'{}'", text.replace('\\', "\\\\").replace('\'', "''")),
    fits: names::fits,
    one_schema: false,
    form: "database.table",
    now: "UTC_TIMESTAMP(6)",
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
        [ER_TABLEACCESS_DENIED_ERROR, ER_DBACCESS_DENIED_ERROR]
            .into_iter()
            .any(|number| failure.has_cause(oncesink_engine::internal::FailureCause::ErrorNumber(number)))
    },
    cascading_keys: Some(super::sql_transaction::CASCADING_KEYS),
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
        format!("{}COMMIT;\n", offsets::migration_text(&DIALECT, &self.names, MIGRATIONS))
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

    const DIALECT: &'static Dialect = &DIALECT;
    const INBOX: InboxSql = inbox::SQL;
    const COMMITS_DDL: bool = true;

    fn group(&self) -> &str {
        &self.group
    }

    fn is_replica(&self) -> bool {
        self.is_replica
    }

    fn summaries(&self) -> &Summaries {
        &self.summaries
    }

    fn who(&self) -> &str {
        &self.event_author
    }

    async fn begin_read(&self) -> Result<ControlTransaction, Failure> {
        self.begin_query().await
    }

    async fn begin_write(&self) -> Result<ControlTransaction, Failure> {
        self.begin_query().await
    }

    async fn begin_with_lock_timeout(&self, lock: Duration) -> Result<ControlTransaction, Failure> {
        ControlTransaction::begin_with_lock_timeout(
            self.session(Purpose::Control).await?,
            Arc::clone(&self.names),
            lock,
        )
        .await
    }

    async fn finish(&self, control: ControlTransaction) -> Result<(), Failure> {
        let has_custom_timeout = control.has_custom_timeout();
        let session = control.commit().await?;
        if has_custom_timeout {
            session.close().await;
        } else {
            session.connection.release();
        }
        Ok(())
    }

    async fn execute(tx: &mut Tx, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure> {
        let sql = tx.server().in_utc(filled(&tx.names, statement, values));
        Ok(tx.connection().execute(AssertSqlSafe(sql)).await?.rows_affected())
    }

    async fn fetch(
        tx: &mut Tx,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        let sql = filled(&tx.names, statement, values);
        let rows = tx.connection().fetch_all(AssertSqlSafe(sql)).await?;
        Ok(rows.iter().map(row).collect::<Result<_, _>>()?)
    }

    async fn prepare_stop(&self, tx: &mut Tx, place: &TopicPartition, reason: &str) -> Result<bool, Failure> {
        let rows = OffsetRows::new(&self.names.offsets, &self.group, &tx.session_id());
        let Some(guard) = tx.marking_guard() else { return Ok(false) };

        let mark = guard.mark_for_replay(&rows, place, reason);
        tx.connection().execute(AssertSqlSafe(mark)).await?;
        Ok(true)
    }

    async fn run_ddl(tx: &mut Tx, script: &str) -> Result<(), String> {
        tx.sql().execute(AssertSqlSafe(script)).await.map(drop).map_err(|error| error.to_string())
    }

    async fn requires_primary_key(&self) -> Result<bool, Failure> {
        let mut tx = self.begin(self.connect().await?, Statements::Known).await?;
        let is_required = super::requires_primary_key(&mut tx).await;
        self.rollback(tx).await;
        is_required
    }

    async fn other_time_zone(&self) -> Result<Option<DatabaseZone>, Failure> {
        let tx = self.begin(self.connect().await?, Statements::Known).await?;
        let zone = tx.other_time_zone();
        self.rollback(tx).await;
        Ok(zone)
    }

    async fn insert_event_ids(&self, tx: &mut Tx, rows: &[(&EventIdEntry, &str)]) -> Result<u64, Failure> {
        inbox::insert(self, tx, rows).await
    }

    async fn inbox_problem(control: &mut ControlTransaction) -> Result<Option<String>, Failure> {
        inbox::problem(control).await
    }

    async fn inbox_migration_text(&self) -> Result<String, Failure> {
        inbox::migration_text(self).await
    }
}

pub(super) fn filled(names: &OwnTableNames, statement: &str, values: &[QueryParameter<'_>]) -> String {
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
