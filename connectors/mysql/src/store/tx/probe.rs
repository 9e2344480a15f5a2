//! Answers the engine's questions about a transaction after each call of a handler or a custom sink. The
//! engine asks them to decide whether a record is to blame for a failure.
//!
//! The [parent module](super) defines the terms.

use std::time::Duration;

use async_trait::async_trait;
use oncesink_engine::internal::FailureCause;
use oncesink_engine::internal::custom_sink::TransactionProbe;
use oncesink_engine::{Class, Failure, SinkError};
use sqlx::{AssertSqlSafe, Executor};

use super::{Protection, Tx};
use crate::error_numbers::{
    ER_COLUMNACCESS_DENIED_ERROR, ER_DBACCESS_DENIED_ERROR, ER_PROCACCESS_DENIED_ERROR,
    ER_TABLEACCESS_DENIED_ERROR,
};
use crate::store::guard::SAVEPOINT_NAME;
use crate::store::sql::is_conflict_or_outage;

#[async_trait]
impl TransactionProbe for Tx {
    /// Returns the unrecovered error, so that the engine can blame the record of the call for it. Returns
    /// `None` if there is no such error, or if the failed statement has ended the transaction.
    async fn unrecovered_error(&mut self) -> Option<Failure> {
        let failure = self.sql.unrecovered_error().await?;

        // A custom sink that declares `Statements::Known` has only the savepoint. It may still run DDL, which
        // commits the transaction and can then fail. The sink must end in that case, instead of continuing
        // without the record. It does, because the error stays recorded and fails the check before COMMIT.
        let may_have_committed = self.protection == Protection::Savepoint && !is_conflict_or_outage(&failure);
        if may_have_committed && !try_rollback_to_savepoint(self).await {
            return None;
        }

        Some(failure)
    }

    /// Fails if code that could commit has returned an error after its transaction had ended. For example, it
    /// may have ignored a deadlock, and have rejected a good record because the earlier rows were gone. After
    /// a successful call, the check is left to `commit`.
    async fn check_after_call(&mut self, error: Option<&SinkError>, _: Duration) -> Result<(), Failure> {
        let Some(error) = error else { return Ok(()) };
        if self.protection != Protection::Marks {
            return Ok(());
        }

        // The check would have to wait for a statement that the code has left running. That is necessary only
        // for a rejection. After any other failure, no record is skipped.
        let rejects_no_record =
            matches!(error, SinkError::Failed(failure) if failure.class != Class::BadRecord);
        if self.sql.is_busy() && rejects_no_record {
            return Ok(());
        }

        self.guard.check_failed_call(&mut self.sql, error).await
    }

    /// Returns whether the statement itself has caused this error, through its values, its names or a missing
    /// privilege, as opposed to a conflict or an outage.
    fn is_of_statement(&self, recorded: &Failure) -> bool {
        // A wrong name can also show as a denial, because that is how the server reports an unknown database
        // to an ordinary account.
        let is_denied = [
            ER_DBACCESS_DENIED_ERROR,
            ER_TABLEACCESS_DENIED_ERROR,
            ER_COLUMNACCESS_DENIED_ERROR,
            ER_PROCACCESS_DENIED_ERROR,
        ]
        .into_iter()
        .any(|number| recorded.has_cause(FailureCause::ErrorNumber(number)));
        is_denied || matches!(recorded.class, Class::BadRecord | Class::StaleCatalog)
    }

    async fn is_disconnected(&mut self) -> bool {
        let answer = self.connection().execute("DO 1").await.map_err(Failure::from);
        answer.is_err_and(|failure| failure.class != Class::Fatal && !failure.session_alive)
    }
}

/// Returns whether the transaction is still open, by rolling back to its savepoint. Use it only after an
/// unrecovered error, when the work of the transaction is lost anyway.
async fn try_rollback_to_savepoint(tx: &mut Tx) -> bool {
    tx.connection().execute(AssertSqlSafe(format!("ROLLBACK TO SAVEPOINT {SAVEPOINT_NAME}"))).await.is_ok()
}
