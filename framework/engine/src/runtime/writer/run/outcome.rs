//! Turns the outcome of a write attempt into an event for the state machine, and logs its failure.
//!
//! The event says how much is known about the cause of a rollback:
//!
//! - `Bad`: these records can never be written, for example because they are not valid JSON.
//! - `Rejected`: these records have failed, but perhaps only because of an earlier one in the batch.
//! - `UnidentifiedBadRecord`: the database has refused the data of some record, without saying which.
//! - `Suspect`: the error does not say whether a record has caused it.
//! - `LockTimeout`: another transaction holds a lock on a table or on a row.
//! - `RolledBack`: no record is to blame, as in an outage or a deadlock.
//!
//! A *conflict* is a failure that a concurrent transaction has caused, such as a deadlock. It is normally
//! logged like an outage. Where conflicts are routine, the first few in a row are retried silently.

use std::time::Instant;

use tokio::task::JoinError;

use super::outage::{DatabaseOutage, SlowRecord};
use super::{InDoubtBatch, WriterLoop, WriterMessage};
use crate::model::batch::Batch;
use crate::model::commit_refusal::CommitRefusal;
use crate::model::error::{BadRecord, Class, DataError, Failure, FailureCause, Reason};
use crate::model::store::Store;
use crate::model::{inbox, position};
use crate::runtime::metrics::emit;
use crate::runtime::writer::attempt::EndedAttempt;
use crate::runtime::writer::schema_wait::SchemaWait;
use crate::runtime::writer::state::{DataErrorDescription, WriterEvent};
use crate::runtime::writer::transaction::TransactionOutcome;

/// The number of conflicts in a row that are retried silently, for a store that takes no locks and detects a
/// conflict at COMMIT, as Redis does.
const UNREPORTED_COMMIT_CONFLICTS: u32 = 5;
/// The same number for SQL transactions that expect conflicts, such as serializable ones. It is higher,
/// because such a transaction is halved after each conflict, and may need several attempts to become small
/// enough.
const UNREPORTED_EXPECTED_CONFLICTS: u32 = 10;

impl WriterLoop {
    /// Handles the result of the task that ran a write attempt.
    pub(super) fn on_attempt_ended(&mut self, result: Result<EndedAttempt, JoinError>) {
        self.attempt_task = None;
        let EndedAttempt { attempt, connection, mut outcome, reopening } = match result {
            Ok(ended) => ended,
            Err(error) if self.gate.passed() => {
                tracing::error!("the task that ran the transaction failed after COMMIT was sent: {error}");
                return self.step(WriterEvent::InDoubt);
            }
            Err(error) => return self.on_connector_panic(&error),
        };

        self.keep_connection(connection);
        self.reopening_if_distrusted = reopening;
        if attempt.sink.is_some() {
            self.sink = attempt.sink;
        }

        let mut batch = attempt.batch;
        self.count_added_columns(&mut batch);
        if let Some(bad) = self.reject_if_retried_too_long(&outcome, &batch) {
            outcome = TransactionOutcome::Bad(vec![bad]);
        }
        self.replace_error_of_slow_sink(&mut outcome, &batch, attempt.took.write);

        self.adapt_size(&outcome, &batch, &attempt.took);
        self.count_outcome(&outcome, &batch, &attempt.took);
        let slow_record = SlowRecord::of(&outcome, &batch, &attempt.took);
        self.pass_outcome_on(outcome, batch, slow_record);
    }

    /// Passes an outcome to the state machine.
    fn pass_outcome_on(
        &mut self,
        outcome: TransactionOutcome,
        batch: Batch,
        slow_record: Option<SlowRecord>,
    ) {
        let event = match outcome {
            TransactionOutcome::Committed(_) => WriterEvent::Committed,
            TransactionOutcome::NotMine(matched) => WriterEvent::NotMine { matched },
            TransactionOutcome::Contended(locked) => WriterEvent::Contended { locked },
            TransactionOutcome::DeadLetterTooLarge(records) => WriterEvent::DeadLetterTooLarge { records },
            TransactionOutcome::PurgedGap(place, reason) => WriterEvent::PurgedGap { place, reason },
            TransactionOutcome::Withdrawn => WriterEvent::Withdrawn,
            TransactionOutcome::DuplicateId => self.event_for_rollback(inbox::duplicate_id_failure(), None),
            TransactionOutcome::RolledBack(failure) => self.event_for_rollback(failure, slow_record),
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
                // If the encoding has failed, the batch remembers why, so a retry need only confirm that.
                let reusable_batch = batch.encoding_failed().then_some(batch);
                return self.step_with_batch(event, reusable_batch);
            }
        };

        self.step(event);
    }

    /// If a handler has asked to retry a record for a limited time, notes this attempt. Returns the record as
    /// a bad one once that time is up.
    fn reject_if_retried_too_long(&self, outcome: &TransactionOutcome, batch: &Batch) -> Option<BadRecord> {
        let TransactionOutcome::RolledBack(failure) = outcome else { return None };
        let limit = failure.retry_limit()?;
        let (place, offset) = failure.named_record()?;
        let record =
            batch.records().find(|record| record.offset() == offset && *record.topic_partition() == place)?;

        // The time also counts for the records that were read behind this one. Otherwise each of them could
        // stall the partition for the whole limit again.
        let read_until = self.state.read_until(&place).unwrap_or(position::after(offset));
        let has_reached_limit =
            self.settings.retry_waits.note_attempt(&place, offset..read_until, limit, Instant::now());
        has_reached_limit.then(|| record.bad_record(limit.reason, limit.reason.code()))
    }

    /// Ends the sink because the task that ran the connector has failed.
    pub(super) fn on_connector_panic(&mut self, error: &JoinError) {
        self.report_fatal(Failure::fatal(format!(
            "the connector {:?} panicked or was cancelled: {error}",
            self.config.connector.kind
        )));
        self.step(WriterEvent::RolledBack { class: Class::Fatal });
    }

    /// Makes the state machine wait until the missing schemas have arrived.
    ///
    /// To the state machine, this is an ordinary back-off. While `schema_wait` is set, however, the timer of
    /// that back-off only makes the loop look for the schemas.
    fn wait_for_schemas(&mut self) {
        self.step(WriterEvent::RolledBack { class: Class::Transient });
        if let Some(parts) = self.state.parts_awaiting_retry() {
            self.schema_wait = Some(SchemaWait::new(parts));
            // Look for the schemas at once.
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
                self.config.connector.kind
            )));
            return WriterEvent::RolledBack { class: Class::Fatal };
        }

        // A record that cannot be encoded, or lacks its event id or headers, is bad whatever precedes it.
        let failed_to_encode = !batch.is_encoded();
        let are_incomplete =
            records.iter().all(|bad| matches!(bad.reason, Reason::NoId | Reason::UnreadableHeaders));
        if failed_to_encode || are_incomplete {
            return WriterEvent::Bad { records };
        }

        // A custom sink that names only one record may not have looked at the later ones.
        let may_have_more = !self.config.connector.is_built_in() && records.len() == 1;
        WriterEvent::Rejected { records, may_have_more }
    }

    /// Counts and logs a failure that has rolled a transaction back, and returns its event.
    fn event_for_rollback(&mut self, failure: Failure, slow_record: Option<SlowRecord>) -> WriterEvent {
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
                self.report_database_down(&failure, slow_record);
                WriterEvent::RolledBack { class }
            }
        }
    }

    /// Returns the event for a silent retry, if this is a routine conflict and there have not been too many.
    fn event_for_routine_conflict(&mut self, failure: &Failure) -> Option<WriterEvent> {
        let is_refused_commit = matches!(failure.commit_refusal(), Some(CommitRefusal::Conflict));
        if is_refused_commit && self.count_conflict() <= UNREPORTED_COMMIT_CONFLICTS {
            return Some(WriterEvent::RolledBack { class: failure.class });
        }

        // A lock timeout normally counts as a problem of its table. Here it is routine, and so transient.
        if self.is_expected_conflict(failure) && self.count_conflict() <= UNREPORTED_EXPECTED_CONFLICTS {
            return Some(WriterEvent::RolledBack { class: Class::Transient });
        }

        None
    }

    /// Counts a routine conflict, and returns how many have occurred in a row.
    fn count_conflict(&mut self) -> u32 {
        self.conflicts = self.conflicts.saturating_add(1);
        self.conflicts
    }

    /// Handles a failure that concerns one table or other object, and not the whole server. Its text is kept,
    /// and is reported for each affected partition once that partition fails alone.
    fn event_for_object_failure(&mut self, failure: &Failure) -> WriterEvent {
        let class = failure.class;
        tracing::debug!(class = class.label(), "{failure}");
        self.last_object_error = failure.to_string();
        self.last_object_sql_state.clone_from(&failure.sql_state);

        // A deadlock is transient, so the only conflict that gets here is a lock timeout.
        let is_locked = self.store.is_conflict(failure);
        if is_locked { WriterEvent::LockTimeout } else { WriterEvent::RolledBack { class } }
    }

    /// Logs and reports a database failure once per kind, not once per attempt.
    pub(super) fn report_database_down(&mut self, failure: &Failure, slow_record: Option<SlowRecord>) {
        // The time that a handler has allowed for retrying a record starts again after a real outage.
        if !self.store.is_conflict(failure) {
            self.settings.retry_waits.forget_all();
        }

        let outage = self.database_outage.get_or_insert_with(DatabaseOutage::begin);
        if let Some(message) = outage.note(failure, slow_record, self.settings.timeout) {
            tracing::warn!(class = failure.class.label(), "{message}; rolled back, trying again");
            self.send_message(WriterMessage::DatabaseDown(message));
        }
    }

    /// Logs and reports the end of an outage, if there was one.
    pub(super) fn report_database_up(&mut self) {
        if let Some(outage) = self.database_outage.take() {
            self.send_message(WriterMessage::DatabaseUp);
            tracing::info!(
                class = outage.last_class().map(Class::label),
                "committing again after {:.1} s",
                outage.since.elapsed().as_secs_f64()
            );
        }
    }
}

/// Converts a server's data error into the description of a bad record that has yet to be identified.
pub(super) fn describe_data_error(failure: Failure) -> DataErrorDescription {
    let decision = failure.decision();
    let Failure { message, sql_state, data, .. } = failure;
    let unknown = || DataError { reason: Reason::ServerData, table: None, column: None };
    let DataError { reason, table, column } = data.map_or_else(unknown, |data| *data);
    DataErrorDescription { reason, decision, message, sql_state, table, column }
}
