//! Turns the outcome of a write attempt into an event for the state machine, and logs its failure.

use super::*;
use crate::model::commit_refusal::CommitRefusal;
use crate::model::error::FailureCause;

/// A commit conflict is normal, so only a longer series of them is reported as a failure of the database.
const UNREPORTED_CONFLICTS: u32 = 5;
/// The same for serializable transactions, which are halved after each conflict.
const UNREPORTED_SERIALIZATION_FAILURES: u32 = 10;

impl<S: Store, K: Sink<S>> WriterLoop<S, K> {
    /// Handles the result of the task that ran a write attempt.
    pub(super) fn on_attempt_ended(&mut self, result: Result<EndedAttempt<S, K>, tokio::task::JoinError>) {
        self.attempt = None;
        let (attempt, connection, mut outcome) = match result {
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
        if let Some(bad) = self.retried_too_long(&outcome, &batch) {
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
            TransactionOutcome::InDoubt(failure, topic_counts) => {
                tracing::warn!(
                    "commit in doubt: {failure}; reading the stored offset to find out whether it was applied"
                );
                self.in_doubt_batch = topic_counts.map(|topic_counts| (batch, topic_counts));
                WriterEvent::InDoubt
            }
            TransactionOutcome::Bad(records) => {
                let event = self.event_for_bad_records(records, &batch);

                // If the same parts are tried again, only their bad records have to be confirmed.
                let has_failed_encoding = matches!(batch.encoded_by, Some((_, Err(_))));
                self.next = has_failed_encoding.then_some(batch);
                event
            }
            TransactionOutcome::SchemasMissing => return self.wait_for_schemas(),
            outcome => self.event_of(outcome),
        };

        self.step(event);
        self.next = None;
    }

    /// Returns the record for which a handler has asked for a retry, if the limit of that retry is reached.
    fn retried_too_long(&self, outcome: &TransactionOutcome, batch: &Batch) -> Option<BadRecord> {
        let TransactionOutcome::RolledBack(failure) = outcome else { return None };
        let (limit, code) = failure.retry_limit()?;
        let (place, offset) = failure.named_record()?;
        let record = batch.records().find(|it| it.offset() == offset && *it.topic_partition() == place)?;

        let read = self.state.read_until(&place).unwrap_or(crate::model::position::after(offset));
        let is_over = self.settings.retry_waits.is_over(&place, offset..read, (limit, code), Instant::now());
        is_over.then(|| record.bad_record(Reason::Rejected, code))
    }

    /// Ends the sink because the task that ran the connector has failed.
    pub(super) fn on_connector_panic(&mut self, error: &tokio::task::JoinError) {
        self.fatal(Failure::fatal(format!(
            "the connector {:?} panicked or was cancelled: {error}",
            K::kind_on(&self.store)
        )));
        self.step(WriterEvent::RolledBack { class: Class::Fatal });
    }

    /// Starts waiting for the schemas of the parts that are still to be written.
    fn wait_for_schemas(&mut self) {
        self.step(WriterEvent::RolledBack { class: Class::Transient });
        if let Some(parts) = self.state.backing_off() {
            self.schema_wait = Some(SchemaWait::new(parts));
            self.wake_at = Some(Instant::now());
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
            self.fatal(Failure::fatal(format!(
                "the connector {:?} reported bad records that are not in its batch: {first}",
                K::kind_on(&self.store)
            )));
            return WriterEvent::RolledBack { class: Class::Fatal };
        }

        // A record that cannot be encoded, or has no event id, is bad whatever records precede it.
        let is_encoded = matches!(batch.encoded_by, Some((_, Ok(()))));
        if !is_encoded || records.iter().all(|bad| bad.code() == BadRecord::NO_ID) {
            return WriterEvent::Bad { records };
        }

        // A custom sink that names one record may not have looked at the later ones.
        let is_partial = !K::is_built_in_on(&self.store) && records.len() == 1;
        WriterEvent::Rejected { records, is_partial }
    }

    pub(super) fn event_of(&mut self, outcome: TransactionOutcome) -> WriterEvent {
        match outcome {
            TransactionOutcome::Committed(_) => WriterEvent::Committed,
            TransactionOutcome::NotMine(matched) => WriterEvent::NotMine { matched },
            TransactionOutcome::Contended(locked) => WriterEvent::Contended { locked },
            TransactionOutcome::Bad(records) => WriterEvent::Bad { records },
            TransactionOutcome::DeadLetterTooLarge(records) => WriterEvent::DeadLetterTooLarge { records },
            TransactionOutcome::Withdrawn => WriterEvent::Withdrawn,
            TransactionOutcome::DuplicateId => self.event_for_rollback(crate::model::inbox::overtaken()),
            // The caller handles this outcome, because it needs the batch.
            TransactionOutcome::InDoubt(..) => WriterEvent::InDoubt,
            TransactionOutcome::SchemasMissing => WriterEvent::RolledBack { class: Class::Transient },
            TransactionOutcome::RolledBack(failure) => self.event_for_rollback(failure),
        }
    }

    /// Counts and logs a failure that has rolled a transaction back, and returns its event.
    fn event_for_rollback(&mut self, failure: Failure) -> WriterEvent {
        let class = failure.class;
        if class != Class::Fatal {
            emit::retry(&self.settings.group, class);
            if let Some((suspicion, code)) = failure.suspicion() {
                let code = code.to_owned();
                return self.suspect(failure, suspicion, code);
            }
        }

        if matches!(failure.commit_refusal(), Some(CommitRefusal::Conflict)) {
            self.conflicts = self.conflicts.saturating_add(1);
            if self.conflicts <= UNREPORTED_CONFLICTS {
                return WriterEvent::RolledBack { class };
            }
        }
        if self.is_conflict(&failure) {
            self.conflicts = self.conflicts.saturating_add(1);
            if self.conflicts <= UNREPORTED_SERIALIZATION_FAILURES {
                return WriterEvent::RolledBack { class: Class::Transient };
            }
        }

        match class {
            Class::BadRecord => WriterEvent::UnidentifiedBadRecord { description: describe(failure) },
            Class::Fatal if failure.has_cause(FailureCause::StrayCommit) => {
                tracing::error!("group {}: {failure}", self.settings.group);
                WriterEvent::StrayCommit
            }
            Class::Fatal => {
                self.fatal(failure);
                WriterEvent::RolledBack { class }
            }
            // The problem is one object and not the server. It is reported for each affected partition once
            // that partition fails alone.
            Class::SickObject | Class::StaleCatalog => {
                tracing::debug!(class = class.label(), "{failure}");
                self.last_object_error = failure.to_string();
                self.last_object_sql_state.clone_from(&failure.sql_state);
                if self.store.is_conflict(&failure) {
                    WriterEvent::LockTimeout
                } else {
                    WriterEvent::RolledBack { class }
                }
            }
            Class::Transient | Class::WrongServer | Class::Timeout => {
                self.report_database_down(&failure);
                WriterEvent::RolledBack { class }
            }
        }
    }

    /// Logs and reports a database failure once per kind, not once per attempt. A different response from the
    /// server is a new kind, because an outage can turn into denied access, which an operator must fix.
    pub(super) fn report_database_down(&mut self, failure: &Failure) {
        if !self.store.is_conflict(failure) {
            self.settings.retry_waits.forget_all();
        }

        let kind = (failure.class, failure.refused, failure.sql_state.clone());
        let (_, logged_kinds) = self.database_failures.get_or_insert_with(|| (Instant::now(), Vec::new()));
        if !logged_kinds.contains(&kind) {
            tracing::warn!(class = failure.class.label(), "{failure}; rolled back, trying again");
            logged_kinds.push(kind);
            self.send_message(WriterMessage::DatabaseDown(failure.to_string()));
        }
    }

    pub(super) fn report_database_up(&mut self) {
        if let Some((since, logged_kinds)) = self.database_failures.take() {
            self.send_message(WriterMessage::DatabaseUp);
            tracing::info!(
                class = logged_kinds.last().map(|(class, ..)| class.label()),
                "committing again after {:.1} s",
                since.elapsed().as_secs_f64()
            );
        }
    }
}

/// Converts a server's data error into the description of a bad record that has yet to be identified.
pub(super) fn describe(failure: Failure) -> DataErrorDescription {
    let Failure { message, sql_state, data, .. } = failure;
    let unknown = || DataError { reason: Reason::ServerData, table: None, column: None };
    let DataError { reason, table, column } = data.map_or_else(unknown, |data| *data);
    DataErrorDescription { reason, message, sql_state, table, column }
}
