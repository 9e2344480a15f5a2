//! Changes how the transaction of a handler waits for concurrent ones.

use std::time::Duration;

use oncesink_engine::Failure;
use sqlx::Executor;

use super::serializable::LOCK_TIMEOUT;
use super::tx::Tx;

impl Tx {
    /// Gives the transaction the short lock timeout that a serializable one has. Otherwise a deadlock would
    /// block the other transaction for a second.
    #[doc(hidden)]
    pub async fn shorten_lock_waits(&mut self) -> Result<(), Failure> {
        if !self.is_serializable {
            self.sql().execute(&*format!("SET LOCAL lock_timeout = '{LOCK_TIMEOUT}'")).await?;
        }
        Ok(())
    }

    /// Rolls back, and begins a transaction that has no serialization failures and no lock timeout. That one
    /// has not advanced the offsets. It lacks the guard's savepoint, and therefore cannot commit.
    #[doc(hidden)]
    pub async fn restart_without_conflicts(&mut self, patience: Duration) -> Result<(), Failure> {
        let begin = self.begin_text.replacen(
            "BEGIN ISOLATION LEVEL SERIALIZABLE",
            "BEGIN ISOLATION LEVEL READ COMMITTED",
            1,
        );
        // This is one message, so a pooler keeps the session and its prepared statements.
        let restart = format!(
            "ROLLBACK; {begin}{}; SET LOCAL lock_timeout = 0; SET LOCAL statement_timeout = '{} s'",
            self.session.id.mark(),
            patience.as_secs() + 2
        );
        self.sql().execute(&*restart).await?;
        Ok(())
    }
}
