//! Handlers on SQLite. A transaction holds the only write lock, so it has no conflicts.

use sqlx::sqlite::SqliteError;

use super::*;
use crate::sqlite::{Sqlite, Tx};

#[async_trait]
impl HandlerDatabase for Sqlite {
    type Connection = sqlx::SqliteConnection;

    fn connection(tx: &mut Tx) -> &mut Self::Connection {
        tx.sql()
    }

    /// Most errors undo only their own statement, so a handler may continue after them.
    async fn statement_error(tx: &mut Tx) -> Option<Failure> {
        tx.check_open().await.err()
    }
}

/// SQLite has no separate code for a syntax error.
pub(super) fn is_invalid_statement(error: &(dyn DatabaseError + 'static)) -> bool {
    const SYNTAX_ERRORS: [&str; 3] = ["near \"", "incomplete input", "unrecognized token"];
    error.try_downcast_ref::<SqliteError>().is_some()
        && SYNTAX_ERRORS.iter().any(|start| error.message().starts_with(start))
}
