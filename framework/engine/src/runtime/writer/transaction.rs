//! Runs one transaction. It begins, advances the offsets, stores the event ids, writes the rows and the dead
//! letters, lets the store check the transaction, and commits.
//!
//! The store's check is called the *guard*. It finds out whether the connector has ended the transaction or
//! ignored an error. The writer can *withdraw* a transaction through its `CommitGate` until COMMIT is sent. A
//! *session* is a database connection, and *event ids* are stored only by a sink that removes duplicates.
//!
//! Invariants: the offsets are advanced first, so that a stale owner stops before it writes and a new claim
//! waits for the outcome. COMMIT is sent at most once. A transaction that does not commit is rolled back, or
//! its connection is closed. Cancelling a statement ends its session.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::model::accounting::{TopicCounts, Written};
use crate::model::batch::Batch;
use crate::model::commit_refusal::CommitRefusal;
use crate::model::custom_sink::{classify_guard_failure, classify_missing_row, is_cancelled};
use crate::model::error::{BadRecord, Class, CommitFailure, Failure, FailureCause, SinkError};
use crate::model::inbox::{self, EventIdEntry};
use crate::model::record::TopicPartition;
use crate::model::schemas::are_unfetched;
use crate::model::store::Store;
use crate::runtime::erased::{ErasedHandle, ErasedSessionId, ErasedStore, OpenSink};
use crate::runtime::writer::attempt::WriteAttempt;
use crate::util::progress::timeout_for_each_step;

/// What errors call the phases `advance` and `guard`.
const STORING_OFFSETS: &str = "storing the offsets";
const CHECKING_TRANSACTION: &str = "checking the transaction";

/// How long a rollback may take before its session is ended instead.
const ROLLBACK_MAX: Duration = Duration::from_secs(1);
/// How long it may take to end an abandoned session from another connection.
const END_SESSION_MAX: Duration = Duration::from_secs(10);

/// How a transaction ended.
#[derive(Debug)]
pub enum TransactionOutcome {
    /// The rows and offsets are committed. Holds the record counts of each topic.
    Committed(Vec<TopicCounts>),
    /// It was rolled back because some offset rows have another owner or an unexpected offset. Holds whether
    /// each row matched, in the order of the transaction's steps.
    NotMine(Vec<bool>),
    /// It was rolled back because other transactions have locked these offset rows. The list is empty if the
    /// locks were gone before they could be identified.
    Contended(Vec<TopicPartition>),
    /// It was rolled back because one of the event ids is already stored.
    DuplicateId,
    /// It was rolled back or never began, because the sink needs schemas that have not been fetched yet.
    SchemasMissing,
    /// It never began, because Kafka may have purged a tombstone from a gap in this partition. Holds the reason.
    PurgedGap(TopicPartition, String),
    /// It was rolled back because these records are bad.
    Bad(Vec<BadRecord>),
    /// It was rolled back because these bad records are too large to store as dead letters.
    DeadLetterTooLarge(Vec<BadRecord>),
    /// It was rolled back or rejected by the server. The failure's class decides what happens next.
    RolledBack(Failure),
    /// It was abandoned before COMMIT was sent.
    Withdrawn,
    /// COMMIT was sent, but its outcome is unknown. Holds the failure, and the record counts that apply if it
    /// turns out to have committed.
    InDoubt(Failure, Box<[TopicCounts]>),
}

impl TransactionOutcome {
    /// Returns whether custom code has ended the transaction, and may have committed some of its rows.
    pub(super) fn is_stray_commit(&self) -> bool {
        matches!(self, Self::RolledBack(failure) if failure.has_cause(FailureCause::StrayCommit))
    }
}

/// The outcome of a transaction, and its session if the next transaction can use it.
pub(super) struct TransactionEnd<Session> {
    pub(super) outcome: TransactionOutcome,
    pub(super) reusable_session: Option<Session>,
}

impl<Session> TransactionEnd<Session> {
    pub(super) fn with_session(outcome: TransactionOutcome, session: Session) -> Self {
        Self { outcome, reusable_session: Some(session) }
    }

    pub(super) fn without_session(outcome: TransactionOutcome) -> Self {
        Self { outcome, reusable_session: None }
    }
}

/// The result of [`run_trial`].
pub(super) struct TrialEnd<Session> {
    /// The record counts that would have been committed, or the outcome of a trial that has failed.
    pub(super) result: Result<Vec<TopicCounts>, TransactionOutcome>,
    pub(super) reusable_session: Option<Session>,
}

/// The duration of each phase of a transaction, for the metrics.
#[derive(Clone, Copy, Debug, Default)]
pub struct PhaseDurations {
    /// The time spent advancing the offsets.
    pub advance: Duration,
    /// The time spent writing rows and dead letters.
    pub write: Duration,
    /// The time spent checking that the connector left the transaction intact.
    pub guard: Duration,
    /// The time spent on COMMIT.
    pub commit: Duration,
}

impl PhaseDurations {
    /// Returns the label and duration of each phase.
    pub fn phases(&self) -> [(&'static str, Duration); 4] {
        [("advance", self.advance), ("write", self.write), ("guard", self.guard), ("commit", self.commit)]
    }
}

/// How to end a transaction that cannot reach COMMIT. Each variant holds the outcome to report.
enum Abort {
    /// Roll back, and keep the session unless its server no longer accepts writes.
    RollBack(TransactionOutcome),
    /// Roll back and close the session, because a failed write may have left a half-read response in it. The
    /// session is kept only after a [clean rejection](is_clean_rejection).
    RollBackAndClose(TransactionOutcome),
    /// Drop the session without a rollback, because a call was cancelled while it was running.
    AbandonSession(TransactionOutcome),
}

/// Runs one transaction, and records the duration of its phases in `took`.
pub(super) async fn run_transaction(
    attempt: &WriteAttempt,
    sink: &dyn OpenSink,
    session: ErasedHandle,
    event_ids: &[EventIdEntry],
    took: &mut PhaseDurations,
) -> TransactionEnd<ErasedHandle> {
    let store = &attempt.store;
    let session_id = ErasedStore::session_id(&session);
    let mut tx = match attempt.begin(sink, session, &session_id).await {
        Ok(tx) => tx,
        Err(outcome) => return TransactionEnd::without_session(outcome),
    };

    let topic_counts = match attempt.run_statements(sink, &mut tx, event_ids, took).await {
        Ok(topic_counts) => topic_counts,
        Err(abort) => return end_early(store, tx, session_id, abort).await,
    };

    let may_commit = attempt.gate.pass();
    if !may_commit {
        let reusable_session = roll_back(store, tx).await;
        return TransactionEnd { outcome: TransactionOutcome::Withdrawn, reusable_session };
    }

    attempt.commit(tx, topic_counts, took).await
}

/// Runs a transaction up to its COMMIT and rolls it back, to find out whether its records can be written.
pub(super) async fn run_trial(
    attempt: &WriteAttempt,
    sink: &dyn OpenSink,
    session: ErasedHandle,
) -> TrialEnd<ErasedHandle> {
    let store = &attempt.store;
    let session_id = ErasedStore::session_id(&session);
    let mut tx = match attempt.begin(sink, session, &session_id).await {
        Ok(tx) => tx,
        Err(outcome) => return TrialEnd { result: Err(outcome), reusable_session: None },
    };

    let no_event_ids = &[];
    match attempt.run_statements(sink, &mut tx, no_event_ids, &mut PhaseDurations::default()).await {
        Ok(topic_counts) => {
            TrialEnd { result: Ok(topic_counts), reusable_session: roll_back(store, tx).await }
        }
        Err(abort) => {
            let TransactionEnd { outcome, reusable_session } = end_early(store, tx, session_id, abort).await;
            if outcome.is_stray_commit() {
                let outcome = attempt.stop_partitions(outcome).await;
                return TrialEnd { result: Err(outcome), reusable_session: None };
            }
            TrialEnd { result: Err(outcome), reusable_session }
        }
    }
}

/// Ends a transaction before COMMIT, in the way that `abort` prescribes.
async fn end_early<S: Store>(
    store: &Arc<S>,
    tx: S::Tx,
    session_id: S::SessionId,
    abort: Abort,
) -> TransactionEnd<S::Session> {
    match abort {
        Abort::RollBack(outcome) => {
            let session = roll_back(store, tx).await;
            // The next connection looks for a server that accepts writes.
            let reusable_session = if is_wrong_server(&outcome) { None } else { session };
            TransactionEnd { outcome, reusable_session }
        }
        Abort::RollBackAndClose(outcome) => {
            let session = roll_back(store, tx).await;
            let reusable_session = if is_clean_rejection(&outcome) { session } else { None };
            TransactionEnd { outcome, reusable_session }
        }
        Abort::AbandonSession(outcome) => {
            drop(tx);
            abandon_session(store, session_id);
            TransactionEnd::without_session(outcome)
        }
    }
}

impl WriteAttempt {
    /// Begins a transaction. If that fails, the session is lost.
    async fn begin(
        &self,
        sink: &dyn OpenSink,
        session: ErasedHandle,
        session_id: &ErasedSessionId,
    ) -> Result<ErasedHandle, TransactionOutcome> {
        match self.call("BEGIN", sink.transaction_kind().begin(&*self.store, session)).await {
            Ok(result) => result.map_err(|failure| TransactionOutcome::RolledBack(failure.context("BEGIN"))),
            Err(cancelled) => {
                abandon_session(&self.store, session_id.clone());
                Err(cancelled)
            }
        }
    }

    /// Does everything between BEGIN and COMMIT, and returns the record counts of each topic.
    async fn run_statements(
        &self,
        sink: &dyn OpenSink,
        tx: &mut ErasedHandle,
        event_ids: &[EventIdEntry],
        took: &mut PhaseDurations,
    ) -> Result<Vec<TopicCounts>, Abort> {
        self.advance_offsets(sink, tx, took).await?;
        let written = self.write_rows(sink, tx, event_ids, took).await?;
        self.run_guard(tx, took).await?;
        self.check_counts(&written)
            .map_err(|failure| Abort::RollBackAndClose(TransactionOutcome::RolledBack(failure)))
    }

    /// Advances the stored offset of every partition in the batch, which also locks their offset rows.
    async fn advance_offsets(
        &self,
        sink: &dyn OpenSink,
        tx: &mut ErasedHandle,
        took: &mut PhaseDurations,
    ) -> Result<(), Abort> {
        let began = Instant::now();
        let maybe_first = self.partitions_that_may_be_unwritten(sink);
        let advancing = async {
            if !maybe_first.is_empty() {
                self.store.note_first_rows(tx, &maybe_first).await?;
            }
            self.store.advance(tx, &self.steps).await
        };
        let result = self.call(STORING_OFFSETS, advancing).await.map_err(Abort::AbandonSession)?;
        took.advance = began.elapsed();

        let matched = match result {
            Ok(matched) => matched,
            Err(failure) => return Err(Abort::RollBack(self.outcome_of_failed_advance(failure).await)),
        };
        if matched.len() != self.steps.len() || matched.contains(&false) {
            return Err(Abort::RollBack(TransactionOutcome::NotMine(matched)));
        }
        Ok(())
    }

    async fn outcome_of_failed_advance(&self, failure: Failure) -> TransactionOutcome {
        match failure.class {
            // The offsets table is locked, missing or not permitted.
            Class::SickObject => self.look_for_locked_offsets(failure).await,
            // No record is at fault if the offsets table rejects the update, for example through an added
            // trigger or check.
            Class::BadRecord => {
                let failure = Failure { class: Class::SickObject, ..failure };
                TransactionOutcome::RolledBack(failure.context(STORING_OFFSETS))
            }
            _ => TransactionOutcome::RolledBack(failure.context(STORING_OFFSETS)),
        }
    }

    /// Finds the locked offset rows from outside the transaction, so that the other partitions can continue.
    /// If no lock has caused the failure, as with a missing privilege, it is reported as a transient one.
    async fn look_for_locked_offsets(&self, failure: Failure) -> TransactionOutcome {
        match self.call("looking for locks", self.store.locked(&self.steps)).await {
            Ok(Ok(locked)) if !locked.is_empty() || self.store.is_conflict(&failure) => {
                TransactionOutcome::Contended(locked)
            }
            Err(TransactionOutcome::Withdrawn) => TransactionOutcome::Withdrawn,
            _ => TransactionOutcome::RolledBack(Failure {
                class: Class::Transient,
                ..failure.context(STORING_OFFSETS)
            }),
        }
    }

    /// Writes the event ids, the sink's rows and the dead letters. Returns what the sink says it has written.
    async fn write_rows(
        &self,
        sink: &dyn OpenSink,
        tx: &mut ErasedHandle,
        event_ids: &[EventIdEntry],
        took: &mut PhaseDurations,
    ) -> Result<Written, Abort> {
        let began = Instant::now();
        self.store_event_ids(tx, event_ids).await?;
        let call_result = self.call("write", sink.write(tx, &self.batch)).await;
        // The duration is also needed if the write has failed or timed out.
        took.write = began.elapsed();
        let result = call_result.map_err(Abort::AbandonSession)?;

        // If the sink has looked up a schema that is not fetched yet, even its success cannot be trusted.
        if are_unfetched(self.batch.parts()) {
            return Err(Abort::RollBackAndClose(TransactionOutcome::SchemasMissing));
        }
        let written = with_header_errors(result, &self.batch).map_err(|error| match error {
            SinkError::Bad(records) => Abort::RollBackAndClose(TransactionOutcome::Bad(records)),
            SinkError::Failed(failure) => self.abort_for_failed_write(failure),
        })?;

        self.store_dead_letters(tx).await?;
        took.write = began.elapsed();
        Ok(written)
    }

    /// Stores the event ids. This precedes the rows, so that the target table never rejects a duplicate and a
    /// writer that waits for an id holds no lock on a target row.
    async fn store_event_ids(&self, tx: &mut ErasedHandle, event_ids: &[EventIdEntry]) -> Result<(), Abort> {
        if event_ids.is_empty() {
            return Ok(());
        }

        let storing = async { inbox::of(&*self.store)?.note(tx, event_ids).await };
        let result = self.call("event ids", storing).await.map_err(Abort::AbandonSession)?;
        let are_all_new = result.map_err(|failure| {
            Abort::RollBackAndClose(TransactionOutcome::RolledBack(inbox::as_inbox_table_failure(failure)))
        })?;

        if are_all_new { Ok(()) } else { Err(Abort::RollBack(TransactionOutcome::DuplicateId)) }
    }

    /// Decides how the transaction ends after the sink has returned a failure.
    fn abort_for_failed_write(&self, failure: Failure) -> Abort {
        // If a query of custom code finds no row, that counts as a violated foreign key.
        let failure =
            if self.config.connector.is_built_in() { failure } else { classify_missing_row(failure) };
        let rolled_back =
            |failure| TransactionOutcome::RolledBack(self.redact_and_add_phase("write", failure));

        if is_cancelled(&failure) {
            return Abort::AbandonSession(rolled_back(failure));
        }
        // Handlers often conflict with their application, too often to open a new connection each time.
        if self.batch.has_record_handler() && failure.session_alive && self.store.is_conflict(&failure) {
            return Abort::RollBack(rolled_back(failure));
        }
        Abort::RollBackAndClose(rolled_back(failure))
    }

    /// Stores the batch's dead letters in the same transaction. All of them must be stored, and a failure to
    /// do so is never blamed on a record.
    async fn store_dead_letters(&self, tx: &mut ErasedHandle) -> Result<(), Abort> {
        let letters = self.batch.dead_letters_under(self.policy);
        if letters.is_empty() {
            return Ok(());
        }

        if let Some(size_limit) = self.store.letter_room(tx) {
            let too_large: Vec<BadRecord> =
                letters.iter().filter_map(|letter| letter.error_if_exceeds(&size_limit)).collect();
            if !too_large.is_empty() {
                return Err(Abort::RollBackAndClose(TransactionOutcome::DeadLetterTooLarge(too_large)));
            }
        }

        let storing = self.store.dead_letters(tx, &letters);
        let result = self.call("dead letters", storing).await.map_err(Abort::AbandonSession)?;
        result.map_err(|failure| {
            let class = match failure.class {
                Class::BadRecord | Class::StaleCatalog => Class::SickObject,
                class => class,
            };
            let failure = Failure { class, ..failure.context("dead letters") };
            Abort::RollBackAndClose(TransactionOutcome::RolledBack(failure))
        })
    }

    /// Lets the store check that the connector has left the transaction intact.
    async fn run_guard(&self, tx: &mut ErasedHandle, took: &mut PhaseDurations) -> Result<(), Abort> {
        let began = Instant::now();
        let result =
            self.call(CHECKING_TRANSACTION, self.store.guard(tx)).await.map_err(Abort::AbandonSession)?;
        took.guard = began.elapsed();
        let Err(mut failure) = result else { return Ok(()) };

        if !self.config.connector.is_built_in() {
            failure = classify_guard_failure(failure, self.config.connector.kind);
        }
        // The connector may have committed a part of the batch, and would do so again after a restart. A
        // stray commit is exempt, because its partitions are stored as stopped.
        if failure.class == Class::Fatal && !failure.has_cause(FailureCause::StrayCommit) {
            failure = failure.without_suspicion().with_cause(FailureCause::UnsafeToRestart);
        }
        Err(Abort::RollBackAndClose(TransactionOutcome::RolledBack(
            self.redact_and_add_phase(CHECKING_TRANSACTION, failure),
        )))
    }

    /// Checks that every record that was read is accounted for, and returns the counts.
    fn check_counts(&self, written: &Written) -> Result<Vec<TopicCounts>, Failure> {
        written.reconcile(&self.batch, self.policy).map_err(|difference| {
            let message = format!(
                "the record counts do not add up: the connector {:?} {difference}. Its write method must \
                 count each record once",
                self.config.connector.kind
            );
            Failure::fatal(message)
        })
    }

    /// Sends COMMIT. It does not use [`Self::call`], because the transaction can no longer be withdrawn.
    async fn commit(
        &self,
        tx: ErasedHandle,
        topic_counts: Vec<TopicCounts>,
        took: &mut PhaseDurations,
    ) -> TransactionEnd<ErasedHandle> {
        let began = Instant::now();
        let answer = tokio::time::timeout(self.call_max, self.store.commit(tx)).await;
        took.commit = began.elapsed();

        let outcome = match answer {
            Ok(Ok(session)) => {
                return TransactionEnd::with_session(TransactionOutcome::Committed(topic_counts), session);
            }
            Ok(Err(CommitFailure::RolledBack(failure))) => self.outcome_of_refused_commit(failure),
            Ok(Err(CommitFailure::InDoubt(failure))) => {
                TransactionOutcome::InDoubt(failure.context("COMMIT"), topic_counts.into())
            }
            Err(_timeout) => {
                TransactionOutcome::InDoubt(timeout_failure("COMMIT", self.call_max), topic_counts.into())
            }
        };
        TransactionEnd::without_session(outcome)
    }

    /// Interprets a refused COMMIT. Some stores detect a lost partition or a bad record only at this point.
    fn outcome_of_refused_commit(&self, failure: Failure) -> TransactionOutcome {
        match failure.commit_refusal() {
            Some(CommitRefusal::Fenced(lost)) if self.steps.iter().any(|step| lost.contains(&step.place)) => {
                let matched = self.steps.iter().map(|step| !lost.contains(&step.place)).collect();
                TransactionOutcome::NotMine(matched)
            }
            Some(CommitRefusal::Bad(records)) => TransactionOutcome::Bad(records.clone()),
            _ => TransactionOutcome::RolledBack(self.redact_and_add_phase("COMMIT", failure)),
        }
    }

    /// Adds the phase to a failure from writing records. A fatal failure also names the connector.
    ///
    /// If the store suspects that a record has caused the failure, the writer will now search for that
    /// record. The server's text is then removed from the message, because it may quote the record.
    fn redact_and_add_phase(&self, phase: &str, failure: Failure) -> Failure {
        let failure = failure.caused_by_writing();
        match failure.class {
            Class::Fatal => {
                failure.context(&format!("the connector {:?}: {phase}", self.config.connector.kind))
            }
            _ => failure.context(phase),
        }
    }

    /// Runs a call until it completes, times out or is withdrawn. `Ok` holds the call's own result, even if
    /// that is an error. `Err` means that the call was cancelled, which makes the session unusable.
    pub(super) async fn call<T>(
        &self,
        name: &'static str,
        call: impl Future<Output = T>,
    ) -> Result<T, TransactionOutcome> {
        tokio::select! {
            biased;
            answer = timeout_for_each_step(self.call_max, call) => {
                answer.map_err(|_| TransactionOutcome::RolledBack(timeout_failure(name, self.call_max)))
            }
            () = self.gate.withdrawn() => Err(TransactionOutcome::Withdrawn),
        }
    }
}

/// Replaces the result of a write that has taken unreadable headers for absent ones. A fatal failure and a
/// lost session are kept, because they need their own handling. The next encoding then reports the headers.
fn with_header_errors(result: Result<Written, SinkError>, batch: &Batch) -> Result<Written, SinkError> {
    let header_errors = batch.header_errors();
    match &result {
        _ if header_errors.is_empty() => result,
        Err(SinkError::Failed(failure)) if failure.class == Class::Fatal || !failure.session_alive => result,
        _ => Err(SinkError::Bad(header_errors)),
    }
}

/// Returns whether the server no longer accepts writes, as after a failover.
fn is_wrong_server(outcome: &TransactionOutcome) -> bool {
    matches!(outcome, TransactionOutcome::RolledBack(failure) if failure.class == Class::WrongServer)
}

/// Returns whether the server or connector rejected data and the response was read completely. This happens
/// repeatedly during the search for a bad record, so the session is worth keeping.
fn is_clean_rejection(outcome: &TransactionOutcome) -> bool {
    match outcome {
        TransactionOutcome::Bad(_) => true,
        TransactionOutcome::RolledBack(failure) => {
            // A failure has a suspicion if the store cannot explain it, so that a record may be the cause.
            let may_be_about_a_record = failure.class == Class::BadRecord || failure.suspicion().is_some();
            failure.session_alive && may_be_about_a_record
        }
        _ => false,
    }
}

fn timeout_failure(name: &str, after: Duration) -> Failure {
    Failure::new(Class::Timeout, format!("{name}: no answer within {} s", after.as_secs()))
}

/// Rolls back, and returns the session if that has succeeded in time. A rollback that takes longer may be
/// waiting for a statement that custom code has left running, so its session is ended.
async fn roll_back<S: Store>(store: &Arc<S>, tx: S::Tx) -> Option<S::Session> {
    let session_id = S::tx_session_id(&tx);

    match tokio::time::timeout(ROLLBACK_MAX, store.rollback(tx)).await {
        Ok(session) => session,
        Err(_timeout) => {
            abandon_session(store, session_id);
            None
        }
    }
}

/// Ends a session from another connection, in the background. A session that was dropped in the middle of a
/// statement may otherwise keep running on the server and hold its locks.
pub(super) fn abandon_session<S: Store>(store: &Arc<S>, session_id: S::SessionId) {
    let store = Arc::clone(store);
    tokio::spawn(async move {
        let ended = tokio::time::timeout(END_SESSION_MAX, store.end_session(session_id)).await;
        if !matches!(ended, Ok(Ok(_))) {
            tracing::debug!("an abandoned session could not be ended; its own timeouts will");
        }
    });
}

#[cfg(test)]
mod tests;
