//! Turns the outcome of a write attempt into an event for the state machine, and logs its failure.
//!
//! A *bad* record is one that is known to be unwritable. A *suspect* error is one that a record may have
//! caused, although the error does not say so, and the state machine then searches for that record. A
//! *conflict* is a failure that a concurrent transaction has caused, such as a deadlock.

use std::time::Instant;

use tokio::task::JoinError;

use super::{DatabaseOutage, FailureKind, InDoubtBatch, WriterLoop, WriterMessage};
use crate::model::batch::Batch;
use crate::model::commit_refusal::CommitRefusal;
use crate::model::error::{BadRecord, Class, DataError, Failure, FailureCause, Reason};
use crate::model::sink::Sink;
use crate::model::store::Store;
use crate::model::{inbox, position};
use crate::runtime::metrics::emit;
use crate::runtime::writer::attempt::EndedAttempt;
use crate::runtime::writer::schema_wait::SchemaWait;
use crate::runtime::writer::state::{DataErrorDescription, WriterEvent};
use crate::runtime::writer::transaction::TransactionOutcome;

/// A store may refuse a COMMIT because of a conflict. That is normal, so this many in a row are not reported.
const UNREPORTED_COMMIT_CONFLICTS: u32 = 5;
/// The same limit for transactions that expect conflicts, such as serializable ones. It is higher, because
/// such a transaction is halved after each conflict, and may need several attempts to become small enough.
const UNREPORTED_EXPECTED_CONFLICTS: u32 = 10;

impl<S: Store, K: Sink<S>> WriterLoop<S, K> {
    /// Handles the result of the task that ran a write attempt.
    pub(super) fn on_attempt_ended(&mut self, result: Result<EndedAttempt<S, K>, JoinError>) {
        self.attempt_task = None;
        let EndedAttempt { attempt, connection, mut outcome } = match result {
            Ok(ended) => ended,
            Err(error) if self.gate.passed() => {
                tracing::error!("the task that ran the transaction failed after COMMIT was sent: {error}");
                return self.step(WriterEvent::InDoubt);
            }
            Err(error) => return self.on_connector_panic(&error),
        };

        self.keep_connection(connection);
        if attempt.sink.is_some() {
            self.sink = attempt.sink;
        }

        let batch = attempt.batch;
        if let Some(bad) = self.reject_if_retried_too_long(&outcome, &batch) {
            outcome = TransactionOutcome::Bad(vec![bad]);
        }

        self.explain_slow_sink(&mut outcome, &batch, attempt.took.write);
        self.adapt_size(&outcome, &batch, &attempt.took);
        self.count_outcome(&outcome, &batch, &attempt.took);
        self.pass_outcome_on(outcome, batch);
    }

    /// Passes an outcome to the state machine.
    fn pass_outcome_on(&mut self, outcome: TransactionOutcome, batch: Batch) {
        let event = match outcome {
            TransactionOutcome::Committed(_) => WriterEvent::Committed,
            TransactionOutcome::NotMine(matched) => WriterEvent::NotMine { matched },
            TransactionOutcome::Contended(locked) => WriterEvent::Contended { locked },
            TransactionOutcome::DeadLetterTooLarge(records) => WriterEvent::DeadLetterTooLarge { records },
            TransactionOutcome::Withdrawn => WriterEvent::Withdrawn,
            TransactionOutcome::DuplicateId => self.event_for_rollback(inbox::duplicate_id_failure()),
            TransactionOutcome::RolledBack(failure) => self.event_for_rollback(failure),
            TransactionOutcome::SchemasMissing => return self.wait_for_schemas(),
            TransactionOutcome::InDoubt(failure, topic_counts) => {
                tracing::warn!(
                    "commit in doubt: {failure}; reading the stored offset to find out whether it was applied"
                );
                self.in_doubt_batch = Some(InDoubtBatch { batch, topic_counts });
                WriterEvent::InDoubt
            }
            TransactionOutcome::Bad(records) => {
                let event = self.event_for_bad_records(records, &batch);
                // The batch remembers which records could not be encoded, so a retry need only confirm those.
                self.starting_batch = batch.encoding_failed().then_some(batch);
                event
            }
        };

        // `step` may start the retry, which takes `starting_batch`. Otherwise that batch is no longer needed.
        self.step(event);
        self.starting_batch = None;
    }

    /// If a handler has asked to retry a record for a limited time, notes this attempt. Returns the record as
    /// a bad one once that time is up.
    fn reject_if_retried_too_long(&self, outcome: &TransactionOutcome, batch: &Batch) -> Option<BadRecord> {
        let TransactionOutcome::RolledBack(failure) = outcome else { return None };
        let limit = failure.retry_limit()?;
        let (place, offset) = failure.named_record()?;
        let record =
            batch.records().find(|record| record.offset() == offset && *record.topic_partition() == place)?;

        // The later records that have been read wait along with this one, and need not wait again after it.
        let read_until = self.state.read_until(&place).unwrap_or(position::after(offset));
        let has_reached_limit =
            self.settings.retry_waits.note_attempt(&place, offset..read_until, limit, Instant::now());
        has_reached_limit.then(|| record.bad_record(Reason::Rejected, limit.code))
    }

    /// Ends the sink because the task that ran the connector has failed.
    pub(super) fn on_connector_panic(&mut self, error: &JoinError) {
        self.report_fatal(Failure::fatal(format!(
            "the connector {:?} panicked or was cancelled: {error}",
            K::kind_on(&self.store)
        )));
        self.step(WriterEvent::RolledBack { class: Class::Fatal });
    }

    /// Makes the state machine back off, and prolongs that back-off until the missing schemas have arrived.
    fn wait_for_schemas(&mut self) {
        self.step(WriterEvent::RolledBack { class: Class::Transient });
        if let Some(parts) = self.state.parts_awaiting_retry() {
            self.schema_wait = Some(SchemaWait::new(parts));
            // Ask the registry at once.
            self.back_off_until = Some(Instant::now());
        }
    }

    /// Turns a connector's bad records into an event. The sink ends if none of them is in the batch, because
    /// the writer would otherwise search for them forever.
    fn event_for_bad_records(&mut self, records: Vec<BadRecord>, batch: &Batch) -> WriterEvent {
        let is_in_batch = |bad: &BadRecord| {
            batch.parts().iter().any(|part| *part.topic_partition() == bad.place && part.holds(bad.offset))
        };
        if !records.iter().any(is_in_batch) {
            let first = records.first().map_or_else(|| "none".to_owned(), ToString::to_string);
            self.report_fatal(Failure::fatal(format!(
                "the connector {:?} reported bad records that are not in its batch: {first}",
                K::kind_on(&self.store)
            )));
            return WriterEvent::RolledBack { class: Class::Fatal };
        }

        // A record that cannot be encoded, or has no event id, is bad whatever records precede it.
        if !batch.is_encoded() || records.iter().all(|bad| bad.code() == BadRecord::NO_ID) {
            return WriterEvent::Bad { records };
        }

        // `Rejected` is provisional, unlike `Bad`, because an earlier record of the transaction may be the
        // cause. A custom sink that names only one record may not have looked at the later ones.
        let may_have_more = !K::is_built_in_on(&self.store) && records.len() == 1;
        WriterEvent::Rejected { records, may_have_more }
    }

    /// Counts and logs a failure that has rolled a transaction back, and returns its event.
    fn event_for_rollback(&mut self, failure: Failure) -> WriterEvent {
        let class = failure.class;
        if class != Class::Fatal {
            emit::retry(&self.settings.group, class);
            if let Some((suspected_cause, error_code)) = failure.suspicion() {
                let error_code = error_code.to_owned();
                return self.event_for_suspect_error(failure, suspected_cause, error_code);
            }
        }

        if let Some(event) = self.event_for_routine_conflict(&failure) {
            return event;
        }

        match class {
            Class::BadRecord => {
                WriterEvent::UnidentifiedBadRecord { description: describe_data_error(failure) }
            }
            // Custom code has ended the transaction itself. That stops its partitions, but not the sink.
            Class::Fatal if failure.has_cause(FailureCause::StrayCommit) => {
                tracing::error!("group {}: {failure}", self.settings.group);
                WriterEvent::StrayCommit
            }
            Class::Fatal => {
                self.report_fatal(failure);
                WriterEvent::RolledBack { class }
            }
            Class::SickObject | Class::StaleCatalog => self.event_for_object_failure(&failure),
            Class::Transient | Class::WrongServer | Class::Timeout => {
                self.report_database_down(&failure);
                WriterEvent::RolledBack { class }
            }
        }
    }

    /// Counts a conflict, and returns the event for a silent retry. Returns `None` for any other failure, and
    /// once there have been too many conflicts in a row. The two kinds share a counter, because none of our
    /// stores reports both.
    fn event_for_routine_conflict(&mut self, failure: &Failure) -> Option<WriterEvent> {
        // The store has refused the COMMIT because of a conflict.
        if matches!(failure.commit_refusal(), Some(CommitRefusal::Conflict)) {
            self.conflicts = self.conflicts.saturating_add(1);
            if self.conflicts <= UNREPORTED_COMMIT_CONFLICTS {
                return Some(WriterEvent::RolledBack { class: failure.class });
            }
        }

        // The transaction expects conflicts. Whatever class the store has given this one, a retry can
        // succeed.
        if self.is_expected_conflict(failure) {
            self.conflicts = self.conflicts.saturating_add(1);
            if self.conflicts <= UNREPORTED_EXPECTED_CONFLICTS {
                return Some(WriterEvent::RolledBack { class: Class::Transient });
            }
        }

        None
    }

    /// Handles a failure that concerns one table or other object, and not the whole server. Its text is kept,
    /// and is reported for each affected partition once that partition fails alone.
    fn event_for_object_failure(&mut self, failure: &Failure) -> WriterEvent {
        let class = failure.class;
        tracing::debug!(class = class.label(), "{failure}");
        self.last_object_error = failure.to_string();
        self.last_object_sql_state.clone_from(&failure.sql_state);

        // A conflict over a single object means that another transaction holds a lock on it.
        let is_locked = self.store.is_conflict(failure);
        if is_locked { WriterEvent::LockTimeout } else { WriterEvent::RolledBack { class } }
    }

    /// Logs and reports a database failure once per kind, not once per attempt. A different response from the
    /// server is a new kind, because an outage can turn into denied access, which an operator must fix.
    pub(super) fn report_database_down(&mut self, failure: &Failure) {
        // An outage must not use up the retry time of a handler's record. A conflict is no outage.
        if !self.store.is_conflict(failure) {
            self.settings.retry_waits.forget_all();
        }

        let kind = FailureKind {
            class: failure.class,
            is_denied: failure.refused,
            sql_state: failure.sql_state.clone(),
        };
        let outage = self
            .database_outage
            .get_or_insert_with(|| DatabaseOutage { since: Instant::now(), logged_kinds: Vec::new() });
        if !outage.logged_kinds.contains(&kind) {
            tracing::warn!(class = failure.class.label(), "{failure}; rolled back, trying again");
            outage.logged_kinds.push(kind);
            self.send_message(WriterMessage::DatabaseDown(failure.to_string()));
        }
    }

    /// Logs and reports the end of an outage, if there was one.
    pub(super) fn report_database_up(&mut self) {
        if let Some(DatabaseOutage { since, logged_kinds }) = self.database_outage.take() {
            self.send_message(WriterMessage::DatabaseUp);
            tracing::info!(
                class = logged_kinds.last().map(|kind| kind.class.label()),
                "committing again after {:.1} s",
                since.elapsed().as_secs_f64()
            );
        }
    }
}

/// Converts a server's data error into the description of a bad record that has yet to be identified.
pub(super) fn describe_data_error(failure: Failure) -> DataErrorDescription {
    let Failure { message, sql_state, data, .. } = failure;
    let unknown = || DataError { reason: Reason::ServerData, table: None, column: None };
    let DataError { reason, table, column } = data.map_or_else(unknown, |data| *data);
    DataErrorDescription { reason, message, sql_state, table, column }
}
