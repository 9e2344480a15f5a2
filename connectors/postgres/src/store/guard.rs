//! Keeps the rows of a transaction together with its offsets, whatever custom code sends. Our own driver and
//! those of applications share this.
//!
//! A cursor makes COMMIT fail until we close it. Nothing can prevent a ROLLBACK, after which each statement
//! commits by itself. A savepoint shows whether that has happened.
//!
//! Code may roll back and then return an error, because it then expects nothing to be stored. If it returns
//! success instead, its later statements count as a stray commit. A successful call is normally not checked,
//! because that costs a round trip. If a later call fails and finds the transaction ended, either may have
//! ended it, so that counts as a stray commit too.

use oncesink_engine::internal::FailureCause;
use oncesink_engine::internal::custom_sink::{self, stray_commit};
use oncesink_engine::store::Step;
use oncesink_engine::{Class, Failure, SinkError};
use oncesink_sql::internal::driver::ScriptConnection;

use super::classify::IN_FAILED_TRANSACTION;
use super::left_savepoints::{self, LeftSavepoints};

/// The name of the savepoint and of the cursor. A random name would add an entry to the server's statement
/// statistics for each transaction.
const NAME: &str = "oncesink_guard";

/// The unknown setting that the cursor reads. The server quotes it in the error of a COMMIT.
pub(super) const REFUSED_COMMIT: &str = "a handler must not send COMMIT";

const DIVISION_BY_ZERO: &str = "22012";
const NO_SUCH_CURSOR: &str = "34000";
const NO_SUCH_SAVEPOINT: &str = "3B001";
const NO_TRANSACTION: &str = "25P01";
const UNDEFINED_OBJECT: &str = "42704";

/// How many errors of abandoned statements and nested transactions a call may have left unread.
const UNREAD_ERRORS_MAX: usize = 4;

/// The protection of one transaction. The default is for statements that cannot end it.
#[derive(Clone, Default)]
pub(super) struct Guard {
    has_custom_code: bool,
    /// Whether we still have to close the cursor.
    must_close_cursor: bool,
    /// A query that divides by zero if the offsets of the transaction have been committed.
    unless_committed: String,
    left_savepoints: LeftSavepoints,
    /// A statement that fails if a call has left a savepoint. Without it, each call is checked instead.
    unless_savepoint_left: Option<String>,
    /// How many calls have succeeded without a check.
    unchecked_calls: usize,
    /// Whether custom code is known to have ended the transaction.
    pub(super) was_ended: bool,
}

impl Guard {
    /// Returns the guard for code that could end the transaction.
    pub(super) fn for_custom_code(left_savepoints: &LeftSavepoints) -> Self {
        let left_savepoints = left_savepoints.clone();
        Self { has_custom_code: true, must_close_cursor: true, left_savepoints, ..Self::default() }
    }

    /// Notes the offsets that the transaction advances. Code that has run CLOSE ALL could commit them.
    pub(super) fn note_steps(&mut self, table: &str, group: &str, steps: &[Step]) {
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

            if !self.left_savepoints.were_found_recently() {
                self.unless_savepoint_left = Some(left_savepoints::check_statement(table, group, place));
            }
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
    /// cursor is never closed, so it cannot commit.
    pub(super) fn restart(&mut self) -> String {
        self.must_close_cursor = false;
        self.start()
    }

    /// Fails if a call is found to have ended the transaction. After a success, that usually needs no round
    /// trip.
    pub(super) async fn check_after_call(
        &mut self,
        db: &mut dyn ScriptConnection,
        error: Option<&SinkError>,
    ) -> Result<(), Failure> {
        if !self.must_close_cursor {
            return Ok(());
        }

        match error {
            Some(error) => self.check_failed_call(db, error).await,
            None if !db.is_open() => Err(self.ended()),
            None if self.unless_savepoint_left.is_some() => {
                self.unchecked_calls += 1;
                Ok(())
            }
            None => match db.execute(&renew_savepoint()).await {
                Ok(()) => Ok(()),
                Err(failure) => Err(self.explain(db, failure).await),
            },
        }
    }

    /// Fails if the transaction has ended, unless the call that has returned this error must have ended it.
    async fn check_failed_call(
        &mut self,
        db: &mut dyn ScriptConnection,
        error: &SinkError,
    ) -> Result<(), Failure> {
        if roll_back_to_start(db).await? {
            return Ok(());
        }

        self.was_ended = true;
        if self.unchecked_calls > 0 && may_have_ended_earlier(db, error) {
            return Err(self.ended());
        }

        db.execute(&format!("ROLLBACK; {}", self.unless_committed)).await.map_err(|failure| {
            let is_committed = failure.sql_state.as_deref() == Some(DIVISION_BY_ZERO);
            if is_committed { stray_commit::failure("CLOSE ALL and COMMIT") } else { failure }
        })
    }

    /// Checks that this is still our transaction and that none of its statements failed, and allows its COMMIT.
    /// It also checks deferred constraints now, so that a violation is not taken for a failed commit.
    pub(super) async fn check(&mut self, db: &mut dyn ScriptConnection) -> Result<(), Failure> {
        self.ensure_no_savepoint_left(db).await?;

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

    /// Fails if one call may have rolled back to the savepoint of another. See [`left_savepoints`].
    async fn ensure_no_savepoint_left(&mut self, db: &mut dyn ScriptConnection) -> Result<(), Failure> {
        let Some(statement) = self.unless_savepoint_left.take() else { return Ok(()) };
        if self.unchecked_calls < 2 {
            return Ok(());
        }
        let Err(failure) = db.execute(&statement).await else { return Ok(()) };

        // If the statement has failed for another reason, checking each call is just as safe.
        let failure = self.explain(db, failure).await;
        let is_explained = !failure.session_alive || failure.has_cause(FailureCause::IgnoredError);
        Err(if is_explained { failure } else { self.left_savepoints.note_found() })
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
            Ok(true) if failure.sql_state.as_deref() == Some(NO_SUCH_SAVEPOINT) => custom_sink::unavailable(
                "custom code has rolled back to a savepoint that does not exist. sqlx and SeaORM do that if the \
                 commit() of a nested transaction is cancelled, so keep it outside any timeout",
            ),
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
            stray_commit::failure("ROLLBACK, a refused COMMIT or a failed or cancelled begin()")
        } else {
            Failure::fatal("the connector ended the transaction by itself (COMMIT or ROLLBACK)")
        }
    }
}

/// Returns whether the error of a call leaves open that an earlier call has ended the transaction.
fn may_have_ended_earlier(db: &mut dyn ScriptConnection, error: &SinkError) -> bool {
    if let SinkError::Failed(failure) = error {
        match failure.sql_state.as_deref() {
            // Our cursor has refused a COMMIT of this call, so the transaction had lasted until then.
            Some(UNDEFINED_OBJECT) if failure.is_invalid_statement() => return false,
            // A nested `begin()` has found no transaction.
            Some(NO_TRANSACTION) => return true,
            _ => {}
        }
    }

    // If the driver had ended it earlier, we would have seen that after the earlier call.
    db.is_open()
}

/// Returns statements that fail unless the transaction is ours and has had no error. They also release all
/// savepoints of custom code.
fn renew_savepoint() -> String {
    format!("RELEASE SAVEPOINT {NAME}; SAVEPOINT {NAME}")
}

/// Rolls a transaction that cannot commit back to our savepoint. Returns false if it is no longer ours.
async fn roll_back_to_start(db: &mut dyn ScriptConnection) -> Result<bool, Failure> {
    let mut sql_state = None;

    // The driver returns each unread error in place of running a statement, and such an error can look like
    // that of our own.
    for _ in 0..=UNREAD_ERRORS_MAX {
        match db.execute(&format!("ROLLBACK TO SAVEPOINT {NAME}")).await {
            Ok(()) => return Ok(true),
            Err(failure) if failure.session_alive => sql_state = failure.sql_state,
            Err(failure) => return Err(failure),
        }
    }

    Ok(!matches!(sql_state.as_deref(), None | Some(NO_TRANSACTION | NO_SUCH_SAVEPOINT)))
}

/// Makes the failure of one of our statements fatal if it shows that the connector has ignored an error.
pub(super) fn blame_connector(failure: Failure) -> Failure {
    if failure.sql_state.as_deref() != Some(IN_FAILED_TRANSACTION) {
        return failure;
    }
    failure.context("the connector swallowed an error of a statement and continued").with_class(Class::Fatal)
}
