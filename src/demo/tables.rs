//! Creates the demo's SQLite files, watches them and counts their rows. The sink does not use this module. It
//! opens its file through its own store.

use std::path::Path;
use std::time::Duration;

use oncesink::sqlx::sqlite::{SqliteConnectOptions, SqliteConnection, SqliteJournalMode};
use oncesink::sqlx::{self, AssertSqlSafe, ConnectOptions, Connection};
use tokio::runtime::Runtime;

use super::workload::DemoTable;
use crate::exit::CliError;

/// The `application_id` that marks a SQLite file as created by the demo. It spells `once` in ASCII.
pub(super) const APPLICATION_ID: i64 = 0x6f6e_6365;

/// How long to wait for another connection's checkpoint. A checkpoint takes far less time.
const BUSY_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) fn failed(path: &Path, error: &sqlx::Error) -> CliError {
    CliError::preflight(format!("{}: {error}", path.display()))
}

pub(super) fn runtime() -> Result<Runtime, CliError> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| CliError::preflight(format!("cannot start threads: {error}")))
}

/// Returns the connection options for a SQLite file of the demo.
pub(super) fn options(path: &Path) -> SqliteConnectOptions {
    SqliteConnectOptions::new().filename(path).busy_timeout(BUSY_TIMEOUT).disable_statement_logging()
}

/// Creates a SQLite file and runs the statement that creates its table.
pub(super) fn create(path: &Path, table: &str) -> Result<(), CliError> {
    let made = runtime()?.block_on(async {
        let mut connection =
            options(path).create_if_missing(true).journal_mode(SqliteJournalMode::Wal).connect().await?;
        sqlx::raw_sql(AssertSqlSafe(format!("PRAGMA application_id = {APPLICATION_ID}; {table}")))
            .execute(&mut connection)
            .await?;
        connection.close().await
    });
    made.map_err(|error| failed(path, &error))
}

/// Returns whether an existing file was created by a demo.
pub(super) fn is_marked(path: &Path) -> Result<bool, CliError> {
    let mark = runtime()?.block_on(async {
        let mut connection = options(path).read_only(true).connect().await?;
        let mark: i64 = sqlx::query_scalar("PRAGMA application_id").fetch_one(&mut connection).await?;
        connection.close().await?;
        Ok::<_, sqlx::Error>(mark)
    });
    // An error means that the file is not the demo's, and perhaps not a SQLite database at all.
    Ok(mark.is_ok_and(|mark| mark == APPLICATION_ID))
}

/// Returns the ids of all rows, and leaves the file complete without its log.
pub(super) fn ids(path: &Path, DemoTable { name, id }: DemoTable) -> Result<Vec<String>, CliError> {
    let ids = runtime()?.block_on(async {
        let mut connection = options(path).connect().await?;
        sqlx::raw_sql("PRAGMA wal_checkpoint(TRUNCATE)").execute(&mut connection).await?;

        let ids = sqlx::query_scalar(AssertSqlSafe(format!("SELECT {id} FROM {name}")))
            .fetch_all(&mut connection)
            .await?;
        connection.close().await?;
        Ok::<_, sqlx::Error>(ids)
    });
    ids.map_err(|error| failed(path, &error))
}

/// Watches the row count and the write lock of a SQLite file while a child process writes to it.
pub(super) struct SqliteWatcher {
    runtime: Runtime,
    demo_table: DemoTable,
    reader: SqliteConnection,
    /// The connection that tests the write lock. It has no busy timeout, so that a held lock is reported at
    /// once.
    lock_probe: SqliteConnection,
}

impl SqliteWatcher {
    pub(super) fn open(path: &Path, demo_table: DemoTable) -> Result<Self, CliError> {
        let runtime = runtime()?;
        let (reader, lock_probe) = (options(path), options(path).busy_timeout(Duration::ZERO));
        let connected =
            runtime.block_on(async { Ok((reader.connect().await?, lock_probe.connect().await?)) });
        let (reader, lock_probe) = connected.map_err(|error| failed(path, &error))?;
        Ok(Self { runtime, demo_table, reader, lock_probe })
    }

    /// Returns the number of committed rows. No row is ever deleted, so the highest rowid equals the count.
    pub(super) fn rows(&mut self) -> Result<i64, CliError> {
        self.number(&format!("SELECT COALESCE(MAX(rowid), 0) FROM {}", self.demo_table.name))
    }

    /// Returns the number of rows that repeat an earlier row's id.
    pub(super) fn duplicates(&mut self) -> Result<i64, CliError> {
        self.number(&format!(
            "SELECT COUNT(*) - COUNT(DISTINCT {}) FROM {}",
            self.demo_table.id, self.demo_table.name
        ))
    }

    fn number(&mut self, sql: &str) -> Result<i64, CliError> {
        let number =
            self.runtime.block_on(sqlx::query_scalar(AssertSqlSafe(sql)).fetch_one(&mut self.reader));
        number.map_err(|error| CliError::preflight(format!("cannot count the rows: {error}")))
    }

    /// Returns whether another connection holds the write lock, which means that it has a write transaction
    /// open.
    pub(super) fn is_locked(&mut self) -> bool {
        self.runtime.block_on(async {
            match sqlx::raw_sql("BEGIN IMMEDIATE").execute(&mut self.lock_probe).await {
                Ok(_) => {
                    let _ = sqlx::raw_sql("ROLLBACK").execute(&mut self.lock_probe).await;
                    false
                }
                Err(error) => {
                    error.as_database_error().is_some_and(|error| error.code().as_deref() == Some("5"))
                }
            }
        })
    }
}
