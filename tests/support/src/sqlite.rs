//! A SQLite file for one test. Each query of the test uses a new connection.
//!
//! While a store in this process has the file open, open it only through SQLite. Closing any other descriptor
//! of the file releases SQLite's locks.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use sqlx::sqlite::{SqliteConnectOptions, SqliteRow};
use sqlx::{AssertSqlSafe, ConnectOptions, Executor, Row, Sqlite as Database, SqliteConnection, Type};

use crate::database::TIMEOUT;
use crate::workdir::Workdir;

/// A trigger that rejects any rewind of a stored offset that no event records. SQLite cannot tell which
/// transaction wrote a row, so the partition's last event must name the offset. Rejections are not counted,
/// because a rollback would undo the count, so a test has to notice the error itself.
const GUARD: &str = "
CREATE TRIGGER refuse_silent_rewind BEFORE UPDATE ON kafka_offsets
WHEN NEW.last_offset < OLD.last_offset
 AND NOT EXISTS (
    SELECT 1 FROM oncesink_events AS e
    WHERE e.consumer_group = NEW.consumer_group AND e.topic = NEW.topic AND e.partition_id = NEW.partition_id
      AND e.new_offset = NEW.last_offset
      AND e.id = (SELECT max(id) FROM oncesink_events AS m
                  WHERE m.consumer_group = NEW.consumer_group AND m.topic = NEW.topic AND m.partition_id = NEW.partition_id))
BEGIN
    SELECT RAISE(ABORT, 'silent rewind');
END";

/// A database file in its own folder, which is removed when the last clone is dropped.
#[derive(Debug, Clone)]
pub struct File {
    folder: Arc<Workdir>,
}

impl File {
    /// Creates the folder, but not the file.
    pub fn new(prefix: &str) -> Self {
        Self { folder: Arc::new(Workdir::new(prefix)) }
    }

    /// Returns the folder.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the path of the file, which may not exist yet.
    pub fn path(&self) -> PathBuf {
        self.folder.path().join("rows.db")
    }

    /// Returns the URL of the file.
    pub fn url(&self) -> String {
        format!("sqlite://{}", self.path().display())
    }

    /// Opens a connection, and creates the file if it is missing.
    pub async fn connection(&self) -> SqliteConnection {
        SqliteConnectOptions::new()
            .filename(self.path())
            .create_if_missing(true)
            .busy_timeout(TIMEOUT)
            .connect()
            .await
            .expect("opening the file")
    }

    /// Runs one or more statements, separated by semicolons.
    pub async fn execute(&self, sql: &str) {
        let mut connection = self.connection().await;
        connection.execute(AssertSqlSafe(sql)).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
        close(connection).await;
    }

    /// Returns the value of a query with one row and one column.
    pub async fn value<T>(&self, sql: &str) -> T
    where
        T: for<'r> sqlx::Decode<'r, Database> + Type<Database> + Send + Unpin,
    {
        let mut values = self.column(sql).await;
        assert_eq!(values.len(), 1, "{sql}");
        values.remove(0)
    }

    /// Returns the values of the first column.
    pub async fn column<T>(&self, sql: &str) -> Vec<T>
    where
        T: for<'r> sqlx::Decode<'r, Database> + Type<Database> + Send + Unpin,
    {
        self.rows(sql)
            .await
            .iter()
            .map(|row| row.try_get(0).unwrap_or_else(|e| panic!("{sql}: {e}")))
            .collect()
    }

    /// Returns all rows of a query.
    pub async fn rows(&self, sql: &str) -> Vec<SqliteRow> {
        let mut connection = self.connection().await;
        let rows = connection.fetch_all(AssertSqlSafe(sql)).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
        close(connection).await;
        rows
    }

    /// Returns the number of rows in a table.
    pub async fn count(&self, table: &str) -> i64 {
        self.value(&format!("SELECT count(*) FROM {table}")).await
    }

    /// Returns a copy of the file without its log. Another process makes it, so that this one keeps its locks.
    pub fn copy_without_log(&self) -> Self {
        let copy = Self::new("copy");
        let copied = std::process::Command::new("cp").arg(self.path()).arg(copy.path()).status();
        assert!(copied.expect("running cp").success(), "copying {}", self.path().display());
        copy
    }

    /// Installs a trigger that rejects any rewind of a stored offset that no event records. The tables
    /// `kafka_offsets` and `oncesink_events` must exist.
    pub async fn guard_offsets(&self) {
        self.execute(GUARD).await;
    }
}

async fn close(connection: SqliteConnection) {
    sqlx::Connection::close(connection).await.expect("closing the file");
}
