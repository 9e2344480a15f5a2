//! Runs one transaction. It begins, advances the offsets, stores the event ids, writes the rows and the dead
//! letters, lets the store check the transaction, and commits.
//!
//! Invariants: the offsets are advanced first, so that a stale owner stops before it writes and a new claim
//! waits for the outcome. COMMIT is sent at most once. A transaction that does not commit is rolled back, or
//! its connection is closed. Cancelling a statement ends its session.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::model::accounting::{TopicCounts, Written};
use crate::model::commit_refusal::CommitRefusal;
use crate::model::custom_sink::{classify_guard_failure, classify_missing_row, is_cancelled};
use crate::model::error::{BadRecord, Class, CommitFailure, Failure, FailureCause, SinkError};
use crate::model::inbox::{self, EventIdEntry};
use crate::model::record::TopicPartition;
use crate::model::schemas::are_unfetched;
use crate::model::sink::Sink;
use crate::model::store::{Store, begin_for};
use crate::runtime::writer::attempt::WriteAttempt;

/// How long a rollback may take before its connection is closed instead.
const ROLLBACK_MAX: Duration = Duration::from_secs(1);

/// How a transaction ended.
#[derive(Debug)]
pub enum TransactionOutcome {
    /// The rows and offsets are committed. Holds the record counts of each topic.
    Committed(Vec<TopicCounts>),
    /// It was rolled back because some offset rows have another owner or an unexpected offset. Holds whether
    /// each row matched.
    NotMine(Vec<bool>),
    /// It was rolled back because other transactions have locked these offset rows.
    Contended(Vec<TopicPartition>),
    /// It was rolled back because one of the event ids is already stored.
    DuplicateId,
    /// It was rolled back or never began, because the sink needs schemas that have not been fetched yet.
    SchemasMissing,
    /// It was rolled back because these records are bad.
    Bad(Vec<BadRecord>),
    /// It was rolled back because these bad records are too large to store as dead letters.
    DeadLetterTooLarge(Vec<BadRecord>),
    /// It was rolled back or rejected by the server. The failure's class decides what happens next.
    RolledBack(Failure),
    /// It was abandoned before COMMIT was sent.
    Withdrawn,
    /// COMMIT was sent, but its outcome is unknown. The record counts apply if it turns out to have
    /// committed.
    InDoubt(Failure, Option<Box<[TopicCounts]>>),
}

impl TransactionOutcome {
    /// Returns whether custom code has ended the transaction, and may have committed some of its rows.
    pub(super) fn is_stray_commit(&self) -> bool {
        matches!(self, Self::RolledBack(failure) if failure.has_cause(FailureCause::StrayCommit))
    }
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

/// Why a transaction ended before COMMIT, which decides whether its session can be reused.
enum TransactionAbortReason {
    /// A call failed, and the transaction can be rolled back.
    Outcome(TransactionOutcome),
    /// A call was cancelled while it was running, so the session is unusable.
    Dropped(TransactionOutcome),
    /// The failure came during or after the connector's write. The transaction is rolled back and the session
    /// is closed, because it may hold a half-read response. The session is kept only if data was rejected
    /// cleanly and the session still responds after the rollback.
    Write(TransactionOutcome),
}

/// Runs one transaction. Returns its outcome, and the session if that can be reused.
pub(crate) async fn transaction<S: Store, K: Sink<S>>(
    attempt: &WriteAttempt<S, K>,
    sink: &K,
    session: S::Session,
    ids: &[EventIdEntry],
    took: &mut PhaseDurations,
) -> (TransactionOutcome, Option<S::Session>) {
    let store = &attempt.store;
    let id = S::session_id(&session);
    let mut tx = match attempt.call("BEGIN", begin_for(&**store, sink, session)).await {
        Ok(Ok(tx)) => tx,
        Ok(Err(failure)) => return (TransactionOutcome::RolledBack(failure.context("BEGIN")), None),
        Err(outcome) => return (outcome, abandon(store, id)),
    };

    let topic_counts = match attempt.body(sink, &mut tx, ids, took).await {
        Ok(topic_counts) => topic_counts,
        Err(stop) => return end_early(store, tx, id, stop).await,
    };
    if !attempt.gate.pass() {
        return (TransactionOutcome::Withdrawn, roll_back(store, tx).await);
    }

    let began = Instant::now();
    let answer = tokio::time::timeout(attempt.call_max, store.commit(tx)).await;
    took.commit = began.elapsed();
    match answer {
        Ok(Ok(session)) => (TransactionOutcome::Committed(topic_counts), Some(session)),
        Ok(Err(CommitFailure::RolledBack(failure))) => (attempt.refused_commit(failure), None),
        Ok(Err(CommitFailure::InDoubt(failure))) => {
            (TransactionOutcome::InDoubt(failure.context("COMMIT"), Some(topic_counts.into())), None)
        }
        Err(_) => (
            TransactionOutcome::InDoubt(no_answer("COMMIT", attempt.call_max), Some(topic_counts.into())),
            None,
        ),
    }
}

/// Runs a transaction up to its COMMIT and rolls it back. Returns what it would have committed.
pub(super) async fn trial<S: Store, K: Sink<S>>(
    attempt: &WriteAttempt<S, K>,
    sink: &K,
    session: S::Session,
) -> (Result<Vec<TopicCounts>, TransactionOutcome>, Option<S::Session>) {
    let store = &attempt.store;
    let id = S::session_id(&session);
    let mut tx = match attempt.call("BEGIN", begin_for(&**store, sink, session)).await {
        Ok(Ok(tx)) => tx,
        Ok(Err(failure)) => return (Err(TransactionOutcome::RolledBack(failure.context("BEGIN"))), None),
        Err(outcome) => return (Err(outcome), abandon(store, id)),
    };
    let mut took = PhaseDurations::default();
    match attempt.body(sink, &mut tx, &[], &mut took).await {
        Ok(topics) => (Ok(topics), roll_back(store, tx).await),
        Err(stop) => {
            let (outcome, session) = end_early(store, tx, id, stop).await;
            if outcome.is_stray_commit() {
                return (Err(attempt.stop_partitions(outcome).await), None);
            }
            (Err(outcome), session)
        }
    }
}

/// Ends a transaction that stopped before COMMIT. Returns the session if it can be used again.
async fn end_early<S: Store>(
    store: &Arc<S>,
    tx: S::Tx,
    id: S::SessionId,
    stop: TransactionAbortReason,
) -> (TransactionOutcome, Option<S::Session>) {
    match stop {
        TransactionAbortReason::Outcome(outcome) => {
            let session = roll_back(store, tx).await;
            // Drop the session of a server that no longer accepts writes. The next connection looks for a
            // writable one.
            let is_wrong_server = matches!(&outcome, TransactionOutcome::RolledBack(failure) if failure.class == Class::WrongServer);
            (outcome, if is_wrong_server { None } else { session })
        }
        TransactionAbortReason::Write(outcome) => {
            let keeps_session = is_clean_rejection(&outcome);
            let session = roll_back(store, tx).await;
            (outcome, if keeps_session { session } else { None })
        }
        TransactionAbortReason::Dropped(outcome) => {
            drop(tx);
            (outcome, abandon(store, id))
        }
    }
}

impl<S: Store, K: Sink<S>> WriteAttempt<S, K> {
    /// Does everything between BEGIN and COMMIT, and returns the record counts of each topic.
    async fn body(
        &self,
        sink: &K,
        tx: &mut S::Tx,
        ids: &[EventIdEntry],
        took: &mut PhaseDurations,
    ) -> Result<Vec<TopicCounts>, TransactionAbortReason> {
        let began = Instant::now();
        let matched = self
            .call("advance", self.store.advance(tx, &self.steps))
            .await
            .map_err(TransactionAbortReason::Dropped)?;
        took.advance = began.elapsed();
        let matched = match matched {
            Ok(matched) => matched,
            Err(failure) if failure.class == Class::SickObject => return Err(self.contended(failure).await),
            // No record is at fault if the offsets table rejects the update, for example through an added
            // trigger or check.
            Err(failure) if failure.class == Class::BadRecord => {
                let failure = Failure { class: Class::SickObject, ..failure };
                return Err(TransactionAbortReason::Outcome(TransactionOutcome::RolledBack(
                    failure.context("advance"),
                )));
            }
            Err(failure) => {
                return Err(TransactionAbortReason::Outcome(TransactionOutcome::RolledBack(
                    failure.context("advance"),
                )));
            }
        };
        if matched.len() != self.steps.len() || matched.contains(&false) {
            return Err(TransactionAbortReason::Outcome(TransactionOutcome::NotMine(matched)));
        }

        let began = Instant::now();
        self.note_ids(tx, ids).await?;
        let written = self.call("write", sink.write(tx, &self.batch)).await;
        took.write = began.elapsed();
        let written = match written.map_err(TransactionAbortReason::Dropped)? {
            _ if are_unfetched(self.batch.parts()) => {
                return Err(TransactionAbortReason::Write(TransactionOutcome::SchemasMissing));
            }
            Ok(written) => written,
            Err(SinkError::Bad(records)) => {
                return Err(TransactionAbortReason::Write(TransactionOutcome::Bad(records)));
            }
            Err(SinkError::Failed(failure)) => return Err(self.failed_write(failure)),
        };
        self.keep_dead_letters(tx).await?;
        took.write = began.elapsed();

        let began = Instant::now();
        let guarded =
            self.call("guard", self.store.guard(tx)).await.map_err(TransactionAbortReason::Dropped)?;
        took.guard = began.elapsed();
        guarded.map_err(|mut failure| {
            if !K::is_built_in_on(&self.store) {
                failure = classify_guard_failure(failure, K::kind_on(&self.store));
            }
            // The connector may have committed a part of the batch, and would do so again.
            if failure.class == Class::Fatal && !failure.has_cause(FailureCause::StrayCommit) {
                failure = failure.with_source(FailureCause::UnsafeToRestart);
            }
            TransactionAbortReason::Write(TransactionOutcome::RolledBack(self.during("guard", failure)))
        })?;
        self.check_counts(&written)
    }

    /// Decides how the transaction ends after the sink has returned a failure.
    fn failed_write(&self, failure: Failure) -> TransactionAbortReason {
        let failure = if K::is_built_in_on(&self.store) { failure } else { classify_missing_row(failure) };
        let reason = if is_cancelled(&failure) {
            TransactionAbortReason::Dropped
        } else if self.batch.has_record_handler() && failure.session_alive && self.store.is_conflict(&failure)
        {
            // These conflicts are too frequent to open a new connection for each.
            TransactionAbortReason::Outcome
        } else {
            TransactionAbortReason::Write
        };
        reason(TransactionOutcome::RolledBack(self.during("write", failure)))
    }

    /// Stores the event ids. This precedes the rows, so that the target table never rejects a duplicate and a
    /// writer that waits for an id holds no lock on a target row.
    async fn note_ids(&self, tx: &mut S::Tx, ids: &[EventIdEntry]) -> Result<(), TransactionAbortReason> {
        if ids.is_empty() {
            return Ok(());
        }
        let noting = async { inbox::of(&*self.store)?.note(tx, ids).await };
        match self.call("event ids", noting).await.map_err(TransactionAbortReason::Dropped)? {
            Ok(true) => Ok(()),
            Ok(false) => Err(TransactionAbortReason::Outcome(TransactionOutcome::DuplicateId)),
            Err(failure) => Err(TransactionAbortReason::Write(TransactionOutcome::RolledBack(
                inbox::of_the_table(failure),
            ))),
        }
    }

    /// Returns the outcome of a COMMIT that the store has refused.
    fn refused_commit(&self, failure: Failure) -> TransactionOutcome {
        match failure.commit_refusal() {
            Some(CommitRefusal::Fenced(lost)) if self.steps.iter().any(|step| lost.contains(&step.place)) => {
                TransactionOutcome::NotMine(
                    self.steps.iter().map(|step| !lost.contains(&step.place)).collect(),
                )
            }
            Some(CommitRefusal::Bad(records)) => TransactionOutcome::Bad(records.clone()),
            _ => TransactionOutcome::RolledBack(self.during("COMMIT", failure)),
        }
    }

    /// Adds the phase to a failure from writing records. A fatal one also names the connector.
    fn during(&self, phase: &str, failure: Failure) -> Failure {
        let failure = failure.caused_by_writing();
        match failure.class {
            Class::Fatal => failure.context(&format!("the connector {:?}: {phase}", K::kind_on(&self.store))),
            _ => failure.context(phase),
        }
    }

    /// Stores the batch's dead letters in the same transaction. All of them must be stored, and a failure to
    /// do so is never blamed on a record.
    async fn keep_dead_letters(&self, tx: &mut S::Tx) -> Result<(), TransactionAbortReason> {
        let letters = self.batch.dead_letters_under(self.policy);
        if letters.is_empty() {
            return Ok(());
        }

        if let Some(limit) = self.store.letter_room(tx) {
            let too_large: Vec<BadRecord> =
                letters.iter().filter_map(|letter| letter.beyond(&limit)).collect();
            if !too_large.is_empty() {
                return Err(TransactionAbortReason::Write(TransactionOutcome::DeadLetterTooLarge(too_large)));
            }
        }

        let kept = self.store.dead_letters(tx, &letters);
        let kept = self.call("dead letters", kept).await.map_err(TransactionAbortReason::Dropped)?;
        kept.map_err(|failure| {
            let class = match failure.class {
                Class::BadRecord | Class::StaleCatalog => Class::SickObject,
                class => class,
            };
            TransactionAbortReason::Write(TransactionOutcome::RolledBack(Failure {
                class,
                ..failure.context("dead letters")
            }))
        })
    }

    /// Checks that every record that was read is accounted for, and returns the counts.
    fn check_counts(&self, written: &Written) -> Result<Vec<TopicCounts>, TransactionAbortReason> {
        written.reconcile(&self.batch, self.policy).map_err(|difference| {
            let message = format!(
                "the record counts do not add up: the connector {:?} {difference}. Its write method must count each record once",
                K::kind_on(&self.store)
            );
            TransactionAbortReason::Write(TransactionOutcome::RolledBack(Failure::fatal(message)))
        })
    }

    /// Handles a lock timeout on the offset rows. It finds the locked rows from outside the transaction, so
    /// that the other partitions can continue. Any other failure, such as a missing privilege, is reported.
    async fn contended(&self, failure: Failure) -> TransactionAbortReason {
        match self.call("looking for locks", self.store.locked(&self.steps)).await {
            Ok(Ok(locked)) if !locked.is_empty() || self.store.is_conflict(&failure) => {
                TransactionAbortReason::Outcome(TransactionOutcome::Contended(locked))
            }
            Err(TransactionOutcome::Withdrawn) => {
                TransactionAbortReason::Outcome(TransactionOutcome::Withdrawn)
            }
            _ => TransactionAbortReason::Outcome(TransactionOutcome::RolledBack(Failure {
                class: Class::Transient,
                ..failure.context("advance")
            })),
        }
    }

    /// Runs a call until it completes, times out or is withdrawn. A timeout or withdrawal cancels the call,
    /// which makes the session unusable.
    pub(super) async fn call<T>(
        &self,
        name: &'static str,
        call: impl Future<Output = T>,
    ) -> Result<T, TransactionOutcome> {
        tokio::select! {
            biased;
            answer = tokio::time::timeout(self.call_max, call) => {
                answer.map_err(|_| TransactionOutcome::RolledBack(no_answer(name, self.call_max)))
            }
            () = self.gate.withdrawn() => Err(TransactionOutcome::Withdrawn),
        }
    }
}

/// Returns whether the server or connector rejected data and the response was read completely. This happens
/// repeatedly during the search for a bad record, so the session is worth keeping.
fn is_clean_rejection(outcome: &TransactionOutcome) -> bool {
    match outcome {
        TransactionOutcome::Bad(_) => true,
        TransactionOutcome::RolledBack(failure) => {
            failure.session_alive && (failure.class == Class::BadRecord || failure.suspicion().is_some())
        }
        _ => false,
    }
}

fn no_answer(name: &str, after: Duration) -> Failure {
    Failure::new(Class::Timeout, format!("{name}: no answer within {} s", after.as_secs()))
}

async fn roll_back<S: Store>(store: &Arc<S>, tx: S::Tx) -> Option<S::Session> {
    tokio::time::timeout(ROLLBACK_MAX, store.rollback(tx)).await.unwrap_or(None)
}

/// Ends a session from another connection, in the background. A session that was dropped in the middle of a
/// statement may otherwise keep running on the server and hold its locks. Always returns `None`, as the session
/// that is left for the caller.
pub(super) fn abandon<S: Store>(store: &Arc<S>, id: S::SessionId) -> Option<S::Session> {
    let store = Arc::clone(store);
    tokio::spawn(async move {
        let ended = tokio::time::timeout(Duration::from_secs(10), store.end_session(id)).await;
        if !matches!(ended, Ok(Ok(_))) {
            tracing::debug!("an abandoned session could not be ended; its own timeouts will");
        }
    });
    None
}

#[cfg(test)]
mod tests;
