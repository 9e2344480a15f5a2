//! Runs the handlers of oncesink in the transactions of a sqlx 0.9 pool, on Postgres and MySQL.
//!
//! ```no_run
//! use oncesink::handler::Consumer;
//! use oncesink_sqlx::Sqlx;
//! use sqlx::{PgPool, Postgres, Transaction};
//!
//! async fn visit(tx: &mut Transaction<'_, Postgres>, page: String) -> anyhow::Result<()> {
//!     sqlx::query("INSERT INTO visits VALUES ($1)").bind(page).execute(&mut **tx).await?;
//!     Ok(())
//! }
//!
//! # async fn run() -> anyhow::Result<()> {
//! let url = "postgres://app@localhost/shop";
//! let pool = PgPool::connect(url).await?;
//! let consumer = Consumer::with_driver("visits", "localhost:9092", url, Sqlx::new(pool));
//! consumer.on("visits", visit).migrate().run().await?;
//! # Ok(())
//! # }
//! ```

#[cfg(not(any(feature = "mysql", feature = "postgres")))]
compile_error!("enable the feature `postgres` or `mysql` of oncesink-sqlx");

#[doc(hidden)]
pub mod internal;
mod outbox;

use std::error::Error;

use oncesink::async_trait;
use oncesink::handler::driver::{BoxError, Driver, DriverError};
use sqlx::{AssertSqlSafe, Connection, Database, Pool, Row, Transaction};

pub use self::outbox::{OutboxConnection, emit, emit_with_headers};

/// A driver for [`Consumer::with_driver`](oncesink::handler::Consumer::with_driver). Its handlers take
/// `&mut sqlx::Transaction<'_, DB>`.
#[derive(Debug)]
pub struct Sqlx<DB: Database>(Pool<DB>);

impl<DB: Database> Sqlx<DB> {
    /// Creates a driver that takes a connection from this pool for each transaction.
    pub fn new(pool: Pool<DB>) -> Self {
        Self(pool)
    }
}

macro_rules! driver {
    ($sqlx:ty, $oncesink:ty, $server_error:path) => {
        #[async_trait]
        impl Driver for Sqlx<$sqlx> {
            type Database = $oncesink;
            type Transaction = Transaction<'static, $sqlx>;

            async fn begin(&self) -> Result<Self::Transaction, BoxError> {
                Ok(self.0.begin().await?)
            }

            async fn execute(tx: &mut Self::Transaction, script: &str) -> Result<(), BoxError> {
                sqlx::raw_sql(AssertSqlSafe(script)).execute(&mut **tx).await?;
                Ok(())
            }

            async fn query(
                tx: &mut Self::Transaction,
                statement: &str,
                parameters: &[Option<&str>],
            ) -> Result<Vec<String>, BoxError> {
                let rows = if parameters.is_empty() {
                    sqlx::raw_sql(AssertSqlSafe(statement)).fetch_all(&mut **tx).await?
                } else {
                    // A cached statement would not work behind every pooler.
                    let query = sqlx::query(AssertSqlSafe(statement)).persistent(false);
                    let query = parameters.iter().fold(query, |query, parameter| query.bind(*parameter));
                    query.fetch_all(&mut **tx).await?
                };
                Ok(rows.iter().map(|row| row.try_get_unchecked(0)).collect::<Result<_, _>>()?)
            }

            fn is_open(tx: &Self::Transaction) -> bool {
                tx.is_in_transaction()
            }

            async fn release(tx: Self::Transaction) -> Result<(), BoxError> {
                Ok(tx.commit().await?)
            }

            fn discard(tx: Self::Transaction) {
                internal::close_connection_of(tx);
            }

            fn classify(error: &(dyn Error + 'static)) -> Option<DriverError> {
                internal::classify(error, $server_error)
            }
        }
    };
}

#[cfg(feature = "postgres")]
driver!(sqlx::Postgres, oncesink::postgres::Postgres, internal::postgres_error);
#[cfg(feature = "mysql")]
driver!(sqlx::MySql, oncesink::mysql::Mysql, internal::mysql_error);
