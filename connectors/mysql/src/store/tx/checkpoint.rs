//! Lets the table sink undo failed statements and still commit its transaction.
//!
//! Invariant: an error is forgotten only together with everything that was written since the checkpoint.
//! Errors from before the checkpoint still prevent the commit.

use oncesink_engine::Failure;
use sqlx::Executor;

use super::{
    ROLLBACK_COUNT, ROLLBACK_WARNINGS, TransactionProtection, Tx, incomplete_rollback,
    is_incomplete_rollback, rollback_count,
};

/// A state of a transaction to which it can return. Only the latest one is valid.
pub(crate) struct Checkpoint {
    had_failed: bool,
    /// The number of statements of this transaction that the server had rolled back, if they are counted.
    rolled_back: u64,
}

impl Tx {
    /// Remembers the current state.
    pub(crate) async fn checkpoint(&mut self) -> Result<Checkpoint, Failure> {
        const SET: &str = "SAVEPOINT oncesink_checkpoint";
        let mut checkpoint = Checkpoint { had_failed: self.sql.has_failed(), rolled_back: 0 };
        if let Some(expected) = self.protection.expected_rollbacks() {
            let rows = self.sql.fetch_all(&*format!("{SET}; {ROLLBACK_COUNT}")).await?;
            checkpoint.rolled_back = rollback_count(rows)?.wrapping_sub(*expected);
        } else {
            self.sql.execute(SET).await?;
        }
        Ok(checkpoint)
    }

    /// Undoes all statements since the checkpoint, and forgets their errors.
    pub(crate) async fn restore(&mut self, checkpoint: &Checkpoint) -> Result<(), Failure> {
        let undo = format!("ROLLBACK TO oncesink_checkpoint; {ROLLBACK_WARNINGS}");
        if is_incomplete_rollback(&self.sql.fetch_all(&*undo).await?) {
            return Err(incomplete_rollback());
        }
        if let Some(expected) = self.protection.expected_rollbacks() {
            let now = rollback_count(self.sql.fetch_all(ROLLBACK_COUNT).await?)?;
            *expected = now.wrapping_sub(checkpoint.rolled_back);
        }
        if !checkpoint.had_failed {
            self.sql.forget_error();
        }
        Ok(())
    }
}

impl TransactionProtection {
    /// Returns the count of rolled-back statements that the guard expects, if it checks that.
    fn expected_rollbacks(&mut self) -> Option<&mut u64> {
        match self {
            Self::Savepoint { .. } => None,
            Self::SavepointAndCount { rollbacks, .. } | Self::Xa { rollbacks, .. } => Some(rollbacks),
        }
    }
}
