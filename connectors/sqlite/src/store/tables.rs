//! The SQLite dialect and transactions for the shared statements in [`oncesink_sql::internal::offsets`], and
//! the startup checks.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::Failure;
use oncesink_engine::inbox::EventIdEntry;
use oncesink_engine::internal::store::{StoreCheckWithCause, StoredState};
use oncesink_engine::store::operator_rules::{StatusRow, StoreCheckReport};
use oncesink_sql::internal::bookkeeping::{self, Migrations};
use oncesink_sql::internal::offsets::inbox::InboxSql;
use oncesink_sql::internal::offsets::{
    self, Dialect, OwnTableNames, QueryParameter, ResultRow, ResultValue, SqlStore, SqlTransaction, Summaries,
};
use sqlx::query::Query;
use sqlx::sqlite::{SqliteArguments, SqliteRow};
use sqlx::{AssertSqlSafe, Executor, Row as _, TypeInfo, ValueRef};

use super::control_transaction::ControlTransaction;
use super::names::quote;
use super::tx::Tx;
use super::{NOW, Sqlite, inbox, lock};

pub(super) const DIALECT: Dialect = Dialect {
    quote,
    text: |text| format!("'{}'", text.replace('\'', "''")),
    fits: |_| true,
    one_schema: true,
    form: "table",
    now: NOW,
    // No row locks are needed, because a write transaction locks the whole file.
    lock: "",
    on_conflict_keep: |_| "ON CONFLICT DO NOTHING".to_owned(),
    milliseconds: |column| format!("CAST(round(unixepoch({column}, 'subsec') * 1000) AS INTEGER)"),
    same_table: "offsets_table = $1 COLLATE NOCASE",
    plain_columns: "topic, partition_id, last_offset",
    lost_race: |_| false,
    may_not_create: |_| false,
    cascading_keys: Some(super::sql_transaction::CASCADING_KEYS),
};

const MIGRATIONS: &Migrations = &Migrations {
    bookkeeping: include_str!("../../migrations/bookkeeping.sql"),
    versions: &[
        (1, include_str!("../../migrations/0001_offsets.sql")),
        (2, include_str!("../../migrations/0002_completeness.sql")),
    ],
};

oncesink_sql::operator_methods!(Sqlite, MIGRATIONS);

impl Sqlite {
    /// Returns a script with which a DBA can create oncesink's tables. It does not open the file.
    pub fn print(&self) -> String {
        format!(
            "PRAGMA journal_mode = WAL;\n\nBEGIN IMMEDIATE;\n\n{}\nCOMMIT;\n",
            offsets::migration_text(&DIALECT, &self.names, MIGRATIONS)
        )
    }

    /// Checks oncesink's own tables without changing anything.
    ///
    /// # Errors
    /// Fails if opening the file or a query fails. Problems that an operator must fix are listed in the
    /// result instead.
    pub async fn preflight(&self) -> Result<StoreCheckReport, Failure> {
        Ok(self.preflight_with_cause().await?.0)
    }

    /// Does the same as [`Self::preflight`], and also returns why the offsets table cannot be used.
    #[doc(hidden)]
    pub async fn preflight_with_cause(&self) -> Result<StoreCheckWithCause, Failure> {
        let mut control = self.begin_on_spare().await?;
        let version: String = sqlx::query_scalar("SELECT sqlite_version()").fetch_one(control.sql()).await?;
        let offsets = self.names.display();
        let applied = offsets::versions(&mut control).await?;

        let mut problems = Vec::new();
        let existing = offsets::present(&mut control).await?;
        match existing.problem(&offsets, &applied) {
            Some(problem) => problems.push(problem),
            None => {
                for (table, _) in bookkeeping::needed(&self.names.table, &applied) {
                    if control.columns(table).await?.is_empty() {
                        problems.push(bookkeeping::no_table(table));
                    }
                }
            }
        }
        if problems.is_empty() {
            problems.extend(bookkeeping::version_problem(&offsets, &applied, MIGRATIONS));
        }

        self.finish(control).await?;
        let server_version = format!("SQLite {version}");
        let found = StoreCheckReport { server_version, offsets, role: None, encryption: None, problems };
        Ok((found, existing.absence(&applied)))
    }
}

#[async_trait]
impl SqlStore for Sqlite {
    type Transaction = ControlTransaction;

    const DIALECT: &'static Dialect = &DIALECT;
    const INBOX: InboxSql = inbox::SQL;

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
        &self.who
    }

    async fn begin_read(&self) -> Result<ControlTransaction, Failure> {
        self.begin_on_spare().await
    }

    async fn begin_write(&self) -> Result<ControlTransaction, Failure> {
        self.begin_control().await
    }

    async fn begin_with_lock_timeout(&self, lock: Duration) -> Result<ControlTransaction, Failure> {
        self.write(lock, false).await
    }

    async fn begin_migration(&self, lock: Duration) -> Result<ControlTransaction, Failure> {
        self.write(lock, true).await
    }

    async fn finish(&self, control: ControlTransaction) -> Result<(), Failure> {
        let writes = control.writes();
        let session = control.commit().await?;
        // A reader that kept its connection would not notice that the file has been replaced.
        if writes || self.read_only {
            session.close().await;
        } else {
            self.keep_spare(session);
        }
        Ok(())
    }

    /// Shows a running partition as blocked if the lock file says that the database is not writable.
    fn complete_status(&self, row: StatusRow) -> StatusRow {
        let runs = matches!(row.stored_state(), Some(StoredState::Running | StoredState::Blocked));
        let why = if runs { lock::recorded_error(&self.path) } else { None };
        row.unclaimed(why)
    }

    async fn execute(tx: &mut Tx, statement: &str, values: &[QueryParameter<'_>]) -> Result<u64, Failure> {
        let sql = filled(&tx.names, statement);
        Ok(query(&sql, values).execute(tx.sql()).await?.rows_affected())
    }

    async fn fetch(
        tx: &mut Tx,
        statement: &str,
        values: &[QueryParameter<'_>],
    ) -> Result<Vec<ResultRow>, Failure> {
        let sql = filled(&tx.names, statement);
        let rows = query(&sql, values).fetch_all(tx.sql()).await?;
        Ok(rows.iter().map(row).collect::<Result<_, _>>()?)
    }

    async fn run_ddl(tx: &mut Tx, script: &str) -> Result<(), String> {
        tx.sql().execute(AssertSqlSafe(script)).await.map(drop).map_err(|error| error.to_string())
    }

    async fn insert_event_ids(&self, tx: &mut Tx, rows: &[(&EventIdEntry, &str)]) -> Result<u64, Failure> {
        inbox::insert(self, tx, rows).await
    }

    /// Finds no problems, because SQLite has no privileges and only one storage engine.
    async fn inbox_problem(_: &mut ControlTransaction) -> Result<Option<String>, Failure> {
        Ok(None)
    }

    async fn inbox_migration_text(&self) -> Result<String, Failure> {
        Ok(inbox::SQL.table.text(&DIALECT, &self.names))
    }
}

pub(super) fn filled(names: &OwnTableNames, statement: &str) -> String {
    offsets::fill(statement, names, &DIALECT, |number| format!("?{number}"))
}

pub(super) fn query<'q>(
    sql: &'q str,
    values: &[QueryParameter<'q>],
) -> Query<'q, sqlx::Sqlite, SqliteArguments> {
    values.iter().fold(sqlx::query(AssertSqlSafe(sql)).persistent(false), |query, value| match *value {
        QueryParameter::Text(text) => query.bind(text),
        QueryParameter::Int(number) => query.bind(number),
        QueryParameter::Token(token) => query.bind(token.to_string()),
    })
}

pub(super) fn row(row: &SqliteRow) -> Result<ResultRow, sqlx::Error> {
    let cell = |nth| {
        let raw = row.try_get_raw(nth)?;
        if raw.is_null() {
            return Ok(ResultValue::Null);
        }
        Ok(match raw.type_info().name() {
            "INTEGER" => ResultValue::Int(row.try_get(nth)?),
            "BLOB" => ResultValue::Bytes(row.try_get(nth)?),
            _ => ResultValue::Text(row.try_get(nth)?),
        })
    };
    Ok(ResultRow((0..row.len()).map(cell).collect::<Result<_, sqlx::Error>>()?))
}
