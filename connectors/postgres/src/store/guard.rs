//! Keeps the rows of a transaction together with its offsets, whatever custom code sends. Our own driver and
//! those of applications share this.
//!
//! A cursor makes COMMIT fail until we close it. Nothing can prevent a ROLLBACK, after which each statement
//! commits by itself. A savepoint shows whether that has happened.
//!
//! Code may roll back and then return an error, because it then expects nothing to be stored. If it returns
//! success instead, its later statements count as a stray commit.

use oncesink_engine::internal::custom_sink::{self, stray_commit};
use oncesink_engine::store::Step;
use oncesink_engine::{Class, Failure, SinkError};
use oncesink_sql::internal::driver::ScriptConnection;

use super::classify::IN_FAILED_TRANSACTION;
use super::serializable::is_conflict;

/// The name of the savepoint and of the cursor. A random name would add an entry to the server's statement
/// statistics for each transaction.
const NAME: &str = "oncesink_guard";

/// The unknown setting that the cursor reads. The server quotes it in the error of a COMMIT.
pub(super) const REFUSED_COMMIT: &str = "a handler must not send COMMIT";

const DIVISION_BY_ZERO: &str = "22012";
const NO_SUCH_CURSOR: &str = "34000";

/// The protection of one transaction. The default is for statements that cannot end it.
#[derive(Clone, Default)]
pub(super) struct Guard {
    has_custom_code: bool,
    /// Whether we still have to close the cursor.
    must_close_cursor: bool,
    /// A query that divides by zero if the offsets of the transaction have been committed.
    unless_committed: String,
    checks_each_call: bool,
    has_earlier_call: bool,
    /// Whether custom code is known to have ended the transaction.
    pub(super) was_ended: bool,
    /// Whether a failed call has found the transaction ended, which an earlier call may have done.
    pub(super) suspects_earlier_call: bool,
}

impl Guard {
    /// Returns the guard for code that could end the transaction.
    pub(super) fn for_custom_code() -> Self {
        Self { has_custom_code: true, must_close_cursor: true, ..Self::default() }
    }

    /// Notes the offsets that the transaction advances. Code that has run CLOSE ALL could commit them.
    pub(super) fn note_steps(&mut self, table: &str, steps: &[Step]) {
        if self.has_custom_code
            && let Some(Step { place, fence, interval, .. }) =
                steps.iter().find(|step| !step.interval.is_empty())
        {
            self.unless_committed = format!(
                "SELECT 1 / (1 - count(*)) FROM {table} \
                 WHERE owner_token = '{}' AND topic = '{}' AND partition_id = {} AND last_offset = {}",
                fence.token,
                place.topic.replace('\'', "''"),
                place.partition,
                interval.to
            );
        }
    }

    /// Returns the statements that follow BEGIN and its settings. COMMIT evaluates a cursor that is declared
    /// WITH HOLD, and this one then fails.
    pub(super) fn start(&self) -> String {
        if !self.has_custom_code {
            return format!("SAVEPOINT {NAME}");
        }
        format!(
            "DECLARE {NAME} NO SCROLL CURSOR WITH HOLD FOR SELECT current_setting('{REFUSED_COMMIT}'); \
             SAVEPOINT {NAME}"
        )
    }

    /// Does the same as [`Self::start`] for a transaction that replaces this one without its offsets. Its
    /// cursor is never closed, so it cannot commit. If an earlier call is suspected, each call is checked.
    pub(super) fn restart(&mut self) -> String {
        self.must_close_cursor = false;
        self.checks_each_call = std::mem::take(&mut self.suspects_earlier_call);
        self.start()
    }

    /// Fails if a successful call is found to have ended the transaction. That usually needs no round trip.
    pub(super) async fn check_after_call(
        &mut self,
        db: &mut dyn ScriptConnection,
        error: Option<&SinkError>,
    ) -> Result<(), Failure> {
        let has_earlier_call = std::mem::replace(&mut self.has_earlier_call, true);

        match error {
            None if self.checks_each_call => match db.execute(&renew_savepoint()).await {
                Ok(()) => Ok(()),
                Err(failure) => Err(self.explain(db, failure).await),
            },
            _ if !self.must_close_cursor => Ok(()),
            None if db.is_open() => Ok(()),
            None => Err(self.ended()),
            Some(SinkError::Failed(failure)) if is_conflict(failure) => Ok(()),
            Some(_) if roll_back_to_start(db).await? => Ok(()),
            Some(_) => {
                self.was_ended = true;
                db.execute(&format!("ROLLBACK; {}", self.unless_committed)).await.map_err(|failure| {
                    let is_committed = failure.sql_state.as_deref() == Some(DIVISION_BY_ZERO);
                    if is_committed { stray_commit::failure("CLOSE ALL and COMMIT") } else { failure }
                })?;

                self.suspects_earlier_call = has_earlier_call && db.is_open();
                Ok(())
            }
        }
    }

    /// Checks that this is still our transaction and that none of its statements failed, and allows its COMMIT.
    /// It also checks deferred constraints now, so that a violation is not taken for a failed commit.
    pub(super) async fn check(&mut self, db: &mut dyn ScriptConnection) -> Result<(), Failure> {
        let check = format!("{}; SET CONSTRAINTS ALL IMMEDIATE", renew_savepoint());
        let close = if self.must_close_cursor { format!("; CLOSE {NAME}") } else { String::new() };

        let mut checked = db.execute(&format!("{check}{close}")).await;
        // The code has run CLOSE ALL. Its rows precede the renewed savepoint.
        if checked.as_ref().is_err_and(|failure| failure.sql_state.as_deref() == Some(NO_SUCH_CURSOR)) {
            checked = db.execute(&format!("ROLLBACK TO SAVEPOINT {NAME}; {check}")).await;
        }

        if let Err(failure) = checked {
            return Err(self.explain(db, failure).await);
        }
        self.must_close_cursor = false;
        Ok(())
    }

    /// Runs [`Self::check`] if COMMIT would fail without it.
    pub(super) async fn allow_commit(&mut self, db: &mut dyn ScriptConnection) -> Result<(), Failure> {
        if self.must_close_cursor { self.check(db).await } else { Ok(()) }
    }

    /// Finds out why a check has failed. Its error does not tell, because some drivers report no SQLSTATE, and
    /// because the code may have begun another transaction.
    async fn explain(&mut self, db: &mut dyn ScriptConnection, failure: Failure) -> Failure {
        if !failure.session_alive {
            return failure;
        }

        match roll_back_to_start(db).await {
            Err(lost) => lost,
            Ok(false) => self.ended(),
            Ok(true) if failure.sql_state.is_some() => blame_connector(failure),
            Ok(true) => custom_sink::unavailable(
                "the handler continued after a statement had failed, or violated a deferred constraint",
            ),
        }
    }

    /// Returns the failure for code that has ended the transaction and has then continued.
    pub(super) fn ended(&mut self) -> Failure {
        self.was_ended = true;
        if self.has_custom_code {
            stray_commit::failure("ROLLBACK, a refused COMMIT or a cancelled begin()")
        } else {
            Failure::fatal("the connector ended the transaction by itself (COMMIT or ROLLBACK)")
        }
    }
}

/// Returns statements that fail unless the transaction is ours and has had no error.
fn renew_savepoint() -> String {
    format!("RELEASE SAVEPOINT {NAME}; SAVEPOINT {NAME}")
}

/// Undoes the work of a transaction that cannot commit. Returns false if it is no longer ours.
async fn roll_back_to_start(db: &mut dyn ScriptConnection) -> Result<bool, Failure> {
    match db.execute(&format!("ROLLBACK TO SAVEPOINT {NAME}")).await {
        Ok(()) => Ok(true),
        // Any other error is the unread reply to an abandoned statement.
        Err(failure) if failure.session_alive => {
            Ok(!matches!(failure.sql_state.as_deref(), None | Some("25P01" | "3B001")))
        }
        Err(failure) => Err(failure),
    }
}

/// Makes the failure of one of our statements fatal if it shows that the connector has ignored an error.
pub(super) fn blame_connector(failure: Failure) -> Failure {
    if failure.sql_state.as_deref() != Some(IN_FAILED_TRANSACTION) {
        return failure;
    }
    Failure {
        class: Class::Fatal,
        ..failure.context("the connector swallowed an error of a statement and continued")
    }
}
