//! The databases that handlers can write to, and what each can tell about a handler's statements.

#[cfg(feature = "mysql")]
mod mysql;
#[cfg(feature = "postgres")]
mod postgres;
#[cfg(feature = "sqlite")]
mod sqlite;

use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::{Failure, OperableStore};
use sqlx::error::DatabaseError;

/// A store that gives handlers a connection. It is implemented for Postgres, MySQL and SQLite.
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

    /// Returns the error from which the last call has not recovered, if the connection records its errors.
    #[doc(hidden)]
    async fn statement_error(_tx: &mut Self::Tx) -> Option<Failure> {
        None
    }

    /// Checks that the transaction can still commit. A fatal failure means that a handler has ignored an
    /// error.
    #[doc(hidden)]
    async fn check_transaction(_tx: &mut Self::Tx) -> Result<(), Failure> {
        Ok(())
    }

    /// If a handler can hide a conflict, rolls back and returns true. The connection is then in a new
    /// transaction that cannot commit, and whose statements wait for concurrent ones for at least `patience`.
    #[doc(hidden)]
    async fn restart_without_conflicts(_tx: &mut Self::Tx, _patience: Duration) -> Result<bool, Failure> {
        Ok(false)
    }
}

/// Returns whether only a change of the handler's code can fix the error, such as a syntax error or a
/// forgotten `bind`.
pub(super) fn is_invalid_statement(error: &(dyn DatabaseError + 'static)) -> bool {
    let verdicts = [
        #[cfg(feature = "mysql")]
        mysql::is_invalid_statement(error),
        #[cfg(feature = "postgres")]
        postgres::is_invalid_statement(error),
        #[cfg(feature = "sqlite")]
        sqlite::is_invalid_statement(error),
    ];
    verdicts.contains(&true)
}
