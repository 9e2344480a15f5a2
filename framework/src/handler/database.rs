//! The databases that handlers can write to.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::{Failure, OperableStore};

/// A store that gives handlers a connection. It is implemented for Postgres, MySQL and SQLite, and for an
/// application's own driver.
#[async_trait]
pub trait HandlerDatabase: OperableStore {
    /// The type of a handler's first parameter.
    type Connection: Send + 'static;

    /// Returns the connection of an open transaction.
    fn connection(tx: &mut Self::Tx) -> &mut Self::Connection;

    /// Prepares a transaction that holds the locks of several calls, so that a deadlock ends quickly.
    #[doc(hidden)]
    async fn shorten_lock_waits(_tx: &mut Self::Tx) -> Result<(), Failure> {
        Ok(())
    }

    /// If a handler can hide a conflict, rolls back and returns true. The connection is then in a new
    /// transaction that cannot commit, and whose statements wait for concurrent ones for at least `patience`.
    #[doc(hidden)]
    async fn restart_without_conflicts(_tx: &mut Self::Tx, _patience: Duration) -> Result<bool, Failure> {
        Ok(false)
    }

    /// Returns the qualified name of the outbox, if the connection would not find it otherwise.
    #[doc(hidden)]
    fn outbox(_tx: &Self::Tx) -> Option<Arc<str>> {
        None
    }
}

/// Handlers get the driver's own connection, so only the errors that they return are seen.
#[cfg(feature = "postgres")]
#[async_trait]
impl HandlerDatabase for crate::postgres::Postgres {
    type Connection = sqlx::PgConnection;

    fn connection(tx: &mut Self::Tx) -> &mut Self::Connection {
        tx.sql()
    }

    async fn shorten_lock_waits(tx: &mut Self::Tx) -> Result<(), Failure> {
        tx.shorten_lock_waits().await
    }

    async fn restart_without_conflicts(tx: &mut Self::Tx, patience: Duration) -> Result<bool, Failure> {
        tx.restart_without_conflicts(patience).await?;
        Ok(true)
    }
}

/// The connection records every error, so handlers cannot hide a conflict.
#[cfg(feature = "mysql")]
impl HandlerDatabase for crate::mysql::Mysql {
    type Connection = crate::mysql::SqlExecutor;

    fn connection(tx: &mut Self::Tx) -> &mut Self::Connection {
        tx.sql()
    }
}

/// A transaction holds the only write lock, so it has no conflicts.
#[cfg(feature = "sqlite")]
impl HandlerDatabase for crate::sqlite::Sqlite {
    type Connection = sqlx::SqliteConnection;

    fn connection(tx: &mut Self::Tx) -> &mut Self::Connection {
        tx.sql()
    }
}
