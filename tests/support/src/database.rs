//! Connections for harnesses that run the same queries on every database. Results are integers or text.
//!
//! The caller supplies the SQL. If a query fails, the `try_` methods return the error, and their plain
//! counterparts panic.

use std::time::Duration;

use sqlx::mysql::{MySqlConnection, MySqlPool, MySqlPoolOptions};
use sqlx::postgres::{PgConnection, PgPool, PgPoolOptions};
use sqlx::sqlite::{SqliteConnectOptions, SqliteConnection, SqlitePool, SqlitePoolOptions};
use sqlx::{AssertSqlSafe, Column, ConnectOptions, Connection, Executor, Row, TypeInfo};

/// How long a query waits for a connection or for a file lock.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(120);

/// A small connection pool.
#[derive(Debug, Clone)]
pub enum Database {
    /// A Postgres pool.
    Postgres(PgPool),
    /// A MySQL or MariaDB pool.
    Mysql(MySqlPool),
    /// A SQLite pool.
    Sqlite(SqlitePool),
}

/// Runs `$work` with the pool, whichever it is.
macro_rules! with_pool {
    ($database:expr, $pool:ident => $work:expr) => {
        match $database {
            Database::Postgres($pool) => $work,
            Database::Mysql($pool) => $work,
            Database::Sqlite($pool) => $work,
        }
    };
}

impl Database {
    /// Connects to a `postgres://`, `mysql://` or `sqlite://` URL; a missing SQLite file is created.
    pub async fn connect(url: &str) -> Self {
        if url.starts_with("mysql:") {
            let pool = MySqlPoolOptions::new().max_connections(4).acquire_timeout(TIMEOUT);
            Self::Mysql(pool.connect(url).await.expect("connecting"))
        } else if let Some(path) = url.strip_prefix("sqlite://") {
            let file = SqliteConnectOptions::new().filename(path).create_if_missing(true);
            let pool = SqlitePoolOptions::new().max_connections(2).acquire_timeout(TIMEOUT);
            Self::Sqlite(pool.connect_with(file.busy_timeout(TIMEOUT)).await.expect("opening the file"))
        } else {
            let pool = PgPoolOptions::new().max_connections(4).acquire_timeout(TIMEOUT);
            Self::Postgres(pool.connect(url).await.expect("connecting"))
        }
    }

    /// Runs statements without a result.
    pub async fn execute(&self, sql: &str) {
        self.try_execute(sql).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
    }

    /// Like [`Self::execute`], for a server that may be down.
    ///
    /// # Errors
    /// Returns the driver's error.
    pub async fn try_execute(&self, sql: &str) -> sqlx::Result<()> {
        with_pool!(self, pool => pool.execute(sqlx::raw_sql(AssertSqlSafe(sql))).await.map(drop))
    }

    /// Returns the first column of each row.
    pub async fn integers(&self, sql: &str) -> Vec<i64> {
        self.table::<1>(sql).await.into_iter().map(|[value]| value).collect()
    }

    /// Returns rows of integers of any size. NULL is returned as 0.
    pub async fn table<const N: usize>(&self, sql: &str) -> Vec<[i64; N]> {
        self.try_table(sql).await.unwrap_or_else(|e| panic!("{sql}: {e}"))
    }

    /// Like [`Self::table`], for a server that may be down.
    ///
    /// # Errors
    /// Returns the driver's error.
    pub async fn try_table<const N: usize>(&self, sql: &str) -> sqlx::Result<Vec<[i64; N]>> {
        with_pool!(self, pool => {
            let rows = sqlx::query(AssertSqlSafe(sql)).fetch_all(pool).await?;
            rows.iter().map(|row| {
                let mut values = [0; N];
                for (index, value) in values.iter_mut().enumerate() {
                    let narrow = |_| row.try_get::<Option<i32>, _>(index).map(|value| value.map(i64::from));
                    *value = row.try_get::<Option<i64>, _>(index).or_else(narrow)?.unwrap_or(0);
                }
                Ok(values)
            }).collect()
        })
    }

    /// Returns the first column as lines for a report, or the error text if the query fails.
    pub async fn lines(&self, sql: &str) -> Vec<String> {
        let lines = with_pool!(self, pool => sqlx::query_scalar(AssertSqlSafe(sql)).fetch_all(pool).await);
        lines.unwrap_or_else(|error| vec![error.to_string()])
    }
}

/// A row returned by [`Session::printed`], with `None` for NULL.
pub type Printed = Vec<Option<Vec<u8>>>;

/// A single connection, which can keep a transaction open between statements. Dropping it ends the
/// transaction.
#[derive(Debug)]
pub enum Session {
    /// A Postgres connection.
    Postgres(PgConnection),
    /// A MySQL or MariaDB connection.
    Mysql(MySqlConnection),
    /// A SQLite connection.
    Sqlite(SqliteConnection),
}

impl Session {
    /// Opens a connection with the driver's default settings.
    ///
    /// # Errors
    /// Returns the driver's error.
    pub async fn open(url: &str) -> sqlx::Result<Self> {
        if url.starts_with("mysql:") {
            MySqlConnection::connect(url).await.map(Self::Mysql)
        } else if let Some(path) = url.strip_prefix("sqlite://") {
            let file = SqliteConnectOptions::new().filename(path).busy_timeout(TIMEOUT);
            file.connect().await.map(Self::Sqlite)
        } else {
            PgConnection::connect(url).await.map(Self::Postgres)
        }
    }

    /// Runs statements without a result.
    ///
    /// # Errors
    /// Returns the driver's error.
    pub async fn execute(&mut self, sql: &str) -> sqlx::Result<()> {
        match self {
            Self::Postgres(connection) => {
                connection.execute(sqlx::raw_sql(AssertSqlSafe(sql))).await.map(drop)
            }
            Self::Mysql(connection) => connection.execute(sqlx::raw_sql(AssertSqlSafe(sql))).await.map(drop),
            Self::Sqlite(connection) => connection.execute(sqlx::raw_sql(AssertSqlSafe(sql))).await.map(drop),
        }
    }

    /// Returns all rows as the database prints them. Times are in UTC, bytes are unchanged, and MySQL bit
    /// values are digits without leading zeros.
    pub async fn printed(&mut self, sql: &str) -> Vec<Printed> {
        macro_rules! rows {
            ($connection:expr, |$row:ident, $at:ident, $kind:pat_param| $value:expr) => {{
                // The statement is not prepared, so that the servers send text.
                let rows =
                    $connection.fetch_all(AssertSqlSafe(sql)).await.unwrap_or_else(|e| panic!("{sql}: {e}"));
                let printed = rows.iter().map(|$row| {
                    let kinds = $row.columns().iter().map(|column| column.type_info().name());
                    kinds.enumerate().map(|($at, $kind)| $value).collect()
                });
                printed.collect()
            }};
        }

        let digits = |bits: Vec<u8>| {
            format!("{:b}", bits.iter().fold(0, |all, byte| all << 8 | u64::from(*byte))).into_bytes()
        };
        match self {
            Self::Postgres(connection) => rows!(connection, |row, at, kind| match kind {
                "BYTEA" => row.get_unchecked(at),
                _ => row.get_unchecked::<Option<String>, _>(at).map(String::into_bytes),
            }),
            Self::Mysql(connection) => rows!(connection, |row, at, kind| match kind {
                "BIT" => row.get_unchecked::<Option<Vec<u8>>, _>(at).map(digits),
                _ => row.get_unchecked(at),
            }),
            Self::Sqlite(connection) => {
                rows!(connection, |row, at, _| row.get_unchecked::<Option<Vec<u8>>, _>(at))
            }
        }
    }

    /// Like [`Self::printed`], for a query that returns no binary values.
    pub async fn texts(&mut self, sql: &str) -> Vec<Vec<Option<String>>> {
        let text = |cell: Option<Vec<u8>>| cell.map(|bytes| String::from_utf8(bytes).expect("valid UTF-8"));
        self.printed(sql).await.into_iter().map(|row| row.into_iter().map(text).collect()).collect()
    }

    /// Closes the connection.
    ///
    /// # Errors
    /// Returns the driver's error.
    pub async fn close(self) -> sqlx::Result<()> {
        match self {
            Self::Postgres(connection) => connection.close().await,
            Self::Mysql(connection) => connection.close().await,
            Self::Sqlite(connection) => connection.close().await,
        }
    }
}
