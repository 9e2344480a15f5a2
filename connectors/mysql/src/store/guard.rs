//! Keeps the rows of a transaction together with its offsets, whatever custom code sends. Our own driver and
//! those of applications share this.
//!
//! Only XA could make the server refuse a COMMIT, but XA breaks crash recovery, replicas and readers of the
//! binary log. A transaction whose code could commit therefore first *marks* its offset rows as stopped. It
//! moves the offsets and removes the marks in the round trip of its own COMMIT. Any other commit stores the
//! stop, even if the process dies at once.
//!
//! A savepoint shows whether the transaction has ended, and the server's counters show how. Statements after
//! a rollback are not stored without a commit, because `autocommit` is off.
//!
//! Invariant: the savepoint is released before the offsets move, so they never move in another transaction.

use std::fmt::Write;

use async_trait::async_trait;
use oncesink_engine::internal::FailureCause;
use oncesink_engine::internal::custom_sink::{self, stray_commit};
use oncesink_engine::store::Step;
use oncesink_engine::{Class, CommitFailure, Failure, SinkError, TopicPartition};

use super::advance::{OffsetRows, for_each_partition, partitions};
use super::classify;
use super::names::literal;
use super::sql::is_conflict_or_outage;
use crate::error_numbers::{ER_LOCK_DEADLOCK, ER_SP_DOES_NOT_EXIST};

/// The name is constant, because each name would get a digest in the server's statement statistics.
pub(super) const SAVEPOINT_NAME: &str = "oncesink_guard";

/// Ends a transaction, whatever `completion_type` is.
pub(super) const ROLLBACK: &str = "ROLLBACK AND NO CHAIN NO RELEASE";

/// The status variables that count how transactions were ended, also inside procedures.
pub(super) const ENDINGS: [&str; 3] = ["Com_begin", "Com_commit", "Com_rollback"];

/// A mark keeps the state and the reason that it replaces after this text.
const EARLIER_STATE: &str = ". Its earlier state was ";

/// What the guard needs from a driver.
#[async_trait]
pub(super) trait GuardedConnection: Send {
    /// Runs statements that have no parameters, until one fails.
    async fn run_script(&mut self, script: &str) -> Result<(), Failure>;

    /// Evaluates a condition.
    async fn holds(&mut self, condition: &str) -> Result<bool, Failure>;

    /// Returns by how much each of [`ENDINGS`] has grown since the transaction began.
    async fn endings(&mut self) -> Result<[u64; 3], Failure>;

    /// Returns whether the driver may have sent those statements by itself, because it could not begin a
    /// nested transaction. Call it after [`Self::endings`].
    async fn may_have_lost_nesting(&mut self) -> Result<bool, Failure> {
        Ok(false)
    }
}

/// The protection of one transaction with custom code.
#[derive(Default)]
pub(super) struct Guard {
    /// The statements that move the offsets and remove the marks.
    before_commit: Vec<String>,
    /// A condition that holds while one of the marks exists.
    has_mark: Option<String>,
}

impl Guard {
    /// Returns the statement that marks the rows which have the fences and the offsets of these steps.
    pub(super) fn mark(&mut self, rows: &OffsetRows<'_>, topic: &str, steps: &[&Step]) -> String {
        let reasons = for_each_partition(steps, |step| format!("'{}'", stray_commit::reason(step.interval)));

        self.unmark_later(rows, topic, &partitions(steps), &format!("{}, ", OffsetRows::moved(steps)));
        rows.update(&marked(&reasons), &rows.owned(topic, steps))
    }

    /// Returns the statement that marks a row which a replay has locked.
    pub(super) fn mark_for_replay(
        &mut self,
        rows: &OffsetRows<'_>,
        place: &TopicPartition,
        reason: &str,
    ) -> String {
        let topic = literal(&place.topic);
        let reason = format!("'{}'", reason.replace('\'', "''"));

        self.unmark_later(rows, &topic, &[place.partition], "");
        rows.update(&marked(&reason), &rows.listed(&topic, &[place.partition]))
    }

    fn unmark_later(&mut self, rows: &OffsetRows<'_>, topic: &str, partitions: &[i32], assignments: &str) {
        let earlier = format!(
            "SUBSTRING(state_reason, LOCATE('{EARLIER_STATE}', state_reason) + {})",
            EARLIER_STATE.len()
        );
        let assignments = format!(
            "{assignments}state = NULLIF(SUBSTRING_INDEX({earlier}, ': ', 1), 'unknown'), \
             state_reason = SUBSTRING({earlier}, NULLIF(LOCATE(': ', {earlier}), 0) + 2)"
        );
        self.before_commit.push(rows.update(&assignments, &rows.held(topic, partitions)));

        // A search for several rows could wait for those of other writers.
        let first = partitions.get(..1).unwrap_or_default();
        self.has_mark.get_or_insert_with(|| format!("EXISTS ({})", rows.held_query(topic, first)));
    }

    /// Fails if a call that has returned this error has lost its transaction. Its verdict then does not
    /// count, because it may rest on a hidden deadlock.
    pub(super) async fn check_failed_call(
        &self,
        db: &mut dyn GuardedConnection,
        error: &SinkError,
    ) -> Result<(), Failure> {
        if is_retried(error) { Ok(()) } else { self.require_transaction(db).await }
    }

    /// Fails if the transaction has ended.
    pub(super) async fn require_transaction(&self, db: &mut dyn GuardedConnection) -> Result<(), Failure> {
        // Some drivers report no codes.
        let is_gone = |failure: &Failure| {
            failure.sql_state.is_none() || failure.has_cause(FailureCause::ErrorNumber(ER_SP_DOES_NOT_EXIST))
        };

        match db.run_script(&format!("RELEASE SAVEPOINT {SAVEPOINT_NAME}; SAVEPOINT {SAVEPOINT_NAME}")).await
        {
            Err(failure) if failure.session_alive && is_gone(&failure) => Err(self.explain_end(db).await?),
            // The release has succeeded, but MariaDB sets no savepoint once an Aria table has been read.
            Err(failure) if failure.sql_state.as_deref() == Some("42000") => Ok(()),
            other => other,
        }
    }

    /// Finds out why the savepoint is gone, and returns the failure to report.
    async fn explain_end(&self, db: &mut dyn GuardedConnection) -> Result<Failure, Failure> {
        let [begins, commits, rollbacks] = db.endings().await?;

        // DDL and LOCK TABLES commit without one of those statements.
        db.run_script(&format!("{ROLLBACK}; UNLOCK TABLES")).await?;
        let is_stored =
            db.holds(&format!("@@autocommit OR {}", self.has_mark.as_deref().unwrap_or("false"))).await?;

        // The driver sends one ROLLBACK before its first BEGIN, so all its transactions were read-only.
        // Without that ROLLBACK, its COMMIT would store the statements that have followed the deadlock.
        if !is_stored && db.may_have_lost_nesting().await? {
            if commits > 0 {
                return Ok(commit_after_deadlock());
            }
            if rollbacks > begins {
                return Ok(rollback_after_deadlock());
            }
        }

        Ok(if begins > 0 || commits > 0 || is_stored {
            stray_commit::failure("COMMIT, START TRANSACTION or DDL, perhaps in a procedure")
        } else if rollbacks > 0 {
            custom_sink::failed(
                "custom code ended the transaction by itself, with ROLLBACK, perhaps in a procedure. Nothing was \
                 stored. Return the error instead, or roll back to a savepoint",
            )
        } else {
            conflict("the server has ended the transaction, as it does after a deadlock or DDL")
        })
    }

    /// Sends COMMIT exactly once, followed by the statements in `afterwards`. A failure counts as a rollback
    /// only if the server says so.
    pub(super) async fn commit(
        &self,
        db: &mut dyn GuardedConnection,
        afterwards: &str,
    ) -> Result<(), CommitFailure> {
        let mut script = format!("RELEASE SAVEPOINT {SAVEPOINT_NAME}; ");
        for statement in &self.before_commit {
            let _ = write!(script, "{statement}; ");
        }
        let _ = write!(script, "COMMIT AND NO CHAIN NO RELEASE{afterwards}");

        let Err(failure) = db.run_script(&script).await else { return Ok(()) };
        if failure.has_cause(FailureCause::ErrorNumber(ER_SP_DOES_NOT_EXIST)) {
            let (Ok(failure) | Err(failure)) = self.explain_end(db).await;
            return Err(CommitFailure::RolledBack(failure));
        }
        Err(commit_failure(failure))
    }
}

/// Returns the assignments of a mark. MySQL evaluates them from left to right.
fn marked(reason: &str) -> String {
    format!(
        "state_reason = CONCAT({reason}, '{EARLIER_STATE}', CONCAT_WS(': ', COALESCE(state, 'unknown'), state_reason)), \
         state = 'paused'"
    )
}

/// Returns whether a call has returned a conflict or an outage.
pub(super) fn is_retried(error: &SinkError) -> bool {
    matches!(error, SinkError::Failed(failure) if is_conflict_or_outage(failure))
}

/// Returns a failure that is retried like a deadlock.
pub(super) fn conflict(message: &str) -> Failure {
    let mut failure = classify::classify_error(ER_LOCK_DEADLOCK, "40001", "");
    message.clone_into(&mut failure.message);
    failure
}

/// Returns the failure for a transaction that the driver has probably rolled back after a deadlock. It is not
/// a conflict, because a ROLLBACK in the handler looks the same, and would then hold up all partitions for
/// good.
fn rollback_after_deadlock() -> Failure {
    custom_sink::unavailable(
        "the transaction was rolled back, probably by a deadlock, and the handler has continued with a nested \
         transaction. Nothing was stored. If this lasts, look for a ROLLBACK in the handler and its procedures",
    )
}

/// Returns the failure for a COMMIT that the driver has probably sent for a nested transaction.
fn commit_after_deadlock() -> Failure {
    let message = "the handler has continued after a deadlock or a ROLLBACK, and has then committed, probably a \
                   nested transaction. The driver sends a real COMMIT for that, which may have stored rows without \
                   their offsets. Return the errors of nested transactions";
    Failure::fatal(message).with_cause(FailureCause::StrayCommit)
}

/// Returns the failure for a statement that the server has rolled back, in a transaction that is still open.
pub(super) fn hidden_error() -> Failure {
    let failure = Failure::fatal(
        "the server has rolled back a statement, and its error was not returned. If a procedure or a trigger \
         swallowed an error of one of its statements, such as a lock timeout or a duplicate key, remove its \
         CONTINUE HANDLER",
    );
    failure.with_cause(FailureCause::IgnoredError).with_live_session()
}

/// Decides what an error in the round trip of COMMIT says about a transaction that still had its savepoint.
pub(super) fn commit_failure(failure: Failure) -> CommitFailure {
    if failure.has_cause(FailureCause::ErrorNumber(ER_LOCK_DEADLOCK)) {
        return CommitFailure::RolledBack(failure);
    }
    // A trigger or a check of the offsets table has rejected the update, for which no record is to blame.
    if failure.class == Class::BadRecord {
        return CommitFailure::RolledBack(failure.with_class(Class::SickObject));
    }
    CommitFailure::InDoubt(failure)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_definite_errors_prove_a_rollback() {
        let is_rollback = |number| {
            matches!(commit_failure(classify::classify_error(number, "", "")), CommitFailure::RolledBack(_))
        };

        assert!([1213, 1644].into_iter().all(is_rollback));
        // A timeout, a KILL, a shutdown or a read-only server does not prove a rollback.
        assert!(![1205, 1317, 1969, 1180, 1053, 1927, 4031, 1290].into_iter().any(is_rollback));
    }
}
