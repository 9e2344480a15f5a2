//! Changes how the transaction of a handler waits for concurrent ones.

use std::time::Duration;

use oncesink_engine::Failure;
use sqlx::{AssertSqlSafe, Executor};

use super::serializable::LOCK_TIMEOUT;
use super::tx::Tx;

impl Tx {
    /// Gives the transaction the short lock timeout that a serializable one has. Otherwise a deadlock would
    /// block the other transaction for a second.
    #[doc(hidden)]
    pub async fn shorten_lock_waits(&mut self) -> Result<(), Failure> {
        if !self.is_serializable {
            self.sql().execute(AssertSqlSafe(short_lock_timeout())).await?;
        }
        Ok(())
    }

    /// Rolls back, and begins a transaction that has no serialization failures and no lock timeout. That one
    /// has not advanced the offsets, and cannot commit.
    #[doc(hidden)]
    pub async fn restart_without_conflicts(&mut self, patience: Duration) -> Result<(), Failure> {
        let begin = self.begin_text.replacen(
            "BEGIN ISOLATION LEVEL SERIALIZABLE",
            "BEGIN ISOLATION LEVEL READ COMMITTED",
            1,
        );
        let begin = format!("{begin}{}; {}", self.session.id.mark(), self.guard.restart());
        let restart = restart_statement(&begin, patience);
        self.sql().execute(AssertSqlSafe(restart)).await?;
        Ok(())
    }
}

pub(super) fn short_lock_timeout() -> String {
    format!("SET LOCAL lock_timeout = '{LOCK_TIMEOUT}'")
}

/// This is one message, so a pooler keeps the session and its prepared statements.
pub(super) fn restart_statement(begin: &str, patience: Duration) -> String {
    let seconds = patience.as_secs() + 2;
    format!("ROLLBACK; {begin}; SET LOCAL lock_timeout = 0; SET LOCAL statement_timeout = '{seconds} s'")
}
