//! Handles the outcome of an attempt: updates the metrics, logs it, and turns it into an event for the state
//! machine.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};

use super::*;
use crate::Account;
use crate::model::commit_refusal::CommitRefusal;
use crate::model::error::FailureCause;
use crate::model::record::Record;

/// A commit conflict is normal, so only a longer series of them is reported as a failure of the database.
const UNREPORTED_CONFLICTS: u32 = 5;
/// The same for serializable transactions, which are halved after each conflict.
const UNREPORTED_SERIALIZATION_FAILURES: u32 = 10;

impl<S: Store, K: Sink<S>> WriterLoop<S, K> {
    pub(super) fn ended(&mut self, ended: Result<EndedAttempt<S, K>, tokio::task::JoinError>) {
        self.attempt = None;
        let (attempt, connection, mut outcome) = match ended {
            Ok(ended) => ended,
            Err(error) if self.gate.passed() => {
                tracing::error!("the task that ran the transaction failed after COMMIT was sent: {error}");
                return self.step(WriterEvent::InDoubt);
            }
            Err(error) => return self.panicked(&error),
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
        let event = match outcome {
            TransactionOutcome::InDoubt(failure, topic_counts) => {
                tracing::warn!(
                    "commit in doubt: {failure}; reading the stored offset to find out whether it was applied"
                );
                self.in_doubt_batch = topic_counts.map(|topic_counts| (batch, topic_counts));
                WriterEvent::InDoubt
            }
            TransactionOutcome::Bad(records) => {
                let event = self.bad(records, &batch);
                // If the same parts are tried again, only their bad records have to be confirmed.
                self.next = Some(batch).filter(|batch| matches!(batch.encoded_by, Some((_, Err(_)))));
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
    pub(super) fn panicked(&mut self, error: &tokio::task::JoinError) {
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
            (self.schema_wait, self.wake_at) = (Some(SchemaWait::new(parts)), Some(Instant::now()));
        }
    }

    /// Returns the first bad record of each part at which the policy stops its partition.
    fn stopping_records(&self, batch: &Batch, records: &[BadRecord]) -> Vec<BadRecord> {
        let first_of = |part: &crate::Part| {
            let own = records.iter().filter(|bad| bad.place == *part.topic_partition());
            own.filter(|bad| part.policy_at(bad.offset, self.settings.policy) == OnBadRecord::Stop)
                .min_by_key(|bad| bad.offset)
        };
        batch.parts().iter().filter_map(first_of).cloned().collect()
    }

    /// Tells the supervisor which partitions can continue by themselves once the registry has their schema.
    fn report_unknown_schemas(&self, batch: &Batch, records: &[BadRecord]) {
        for part in batch.parts() {
            let place = part.topic_partition();
            let first = records.iter().filter(|bad| bad.place == *place).min_by_key(|bad| bad.offset);
            if let Some(first) = first {
                let schemas = AwaitedSchemas::of(&self.settings.schemas, part)
                    .filter(|_| first.code() == BadRecord::UNKNOWN_SCHEMA);
                self.send_message(WriterMessage::AwaitsSchemas { place: place.clone(), schemas });
            }
        }
    }

    pub(super) fn count_outcome(
        &mut self,
        outcome: &TransactionOutcome,
        batch: &Batch,
        took: &PhaseDurations,
    ) {
        let group = Arc::clone(&self.settings.group);
        match outcome {
            TransactionOutcome::Committed(topic_counts) => {
                emit::transaction(&group, "committed");
                for (phase, lasted) in took.phases() {
                    emit::took(&group, phase, lasted);
                }
                self.count_written(batch, topic_counts);
            }
            TransactionOutcome::SchemasMissing => {}
            TransactionOutcome::InDoubt(..) => emit::transaction(&group, "in_doubt"),
            TransactionOutcome::Bad(records) => {
                emit::transaction(&group, "rolled_back");
                let stopping = self.stopping_records(batch, records);
                if !stopping.is_empty() {
                    self.report_unknown_schemas(batch, &stopping);
                    self.buffered_counts.bad(batch.parts(), &stopping);
                    self.publish();
                }
            }
            TransactionOutcome::DeadLetterTooLarge(records) => {
                emit::transaction(&group, "rolled_back");
                self.buffered_counts.bad(batch.parts(), records);
                self.publish();
            }
            _ => emit::transaction(&group, "rolled_back"),
        }
    }

    pub(super) fn count_written(&mut self, batch: &Batch, topic_counts: &[TopicCounts]) {
        self.settings.after_commit.start(batch);
        emit::batch(&self.settings.group, batch);
        self.count_records(batch, topic_counts);
        let now = Instant::now();
        for part in batch.parts() {
            self.settings.retry_waits.stored(part.topic_partition(), part.interval().to);
            for (_, bad) in part.bad_records() {
                let policy = part.policy_at(bad.offset, self.settings.policy);
                self.settings.bad_record_log.log_bad_records(policy, std::iter::once(bad), now);
            }
        }
        self.account(batch);
        self.conflicts = 0;
        self.report_database_up();
    }

    /// Periodically compares a batch's records with the configured field paths, and logs missing and unmapped
    /// fields. Such fields do not make a record bad, so they would otherwise go unnoticed.
    fn account(&self, batch: &Batch) {
        /// A field that is missing from fewer records than this is not reported.
        const RECORDS_MIN: usize = 10;
        const RECORDS_MAX: usize = 1_000;
        let Some(opened) = &self.sink else { return };
        if !self.settings.bad_record_log.is_sample_due(batch.len() >= RECORDS_MIN, Instant::now()) {
            return;
        }
        let mut topics: BTreeMap<&str, Vec<Record<'_>>> = BTreeMap::new();
        for part in batch.parts() {
            let records = topics.entry(&part.topic_partition().topic).or_default();
            records.extend(part.records().take(RECORDS_MAX.saturating_sub(records.len())));
        }
        for (topic, records) in topics.iter().filter(|(_, records)| !records.is_empty()) {
            let account = AssertUnwindSafe(|| opened.sink.account(topic, records));
            let mut account = catch_unwind(account).ok().flatten().unwrap_or_default();
            if are_unfetched(batch.parts()) {
                return;
            }
            if records.len() < RECORDS_MIN {
                let Account { left_out, envelope_warnings, .. } = account;
                account = Account { left_out, envelope_warnings, ..Account::default() };
            }
            account.left_out.retain(|field| self.settings.bad_record_log.is_new_field(topic, field));
            for (name, text) in account.remarks() {
                self.settings.bad_record_log.remark(topic, &name, &text);
            }
        }
    }

    pub(super) fn verdict(&mut self, verdict: SettleOutcome) {
        emit::settled(&self.settings.group, verdict.label());
        tracing::info!("settled: {}", verdict.label().replace('_', " "));
        if let Some((batch, topic_counts)) = self.in_doubt_batch.take()
            && verdict == SettleOutcome::Applied
        {
            self.count_written(&batch, &topic_counts);
        }
    }

    /// Adds a committed batch to the metrics of its topics.
    pub(super) fn count_records(&mut self, batch: &Batch, topic_counts: &[TopicCounts]) {
        for part in batch.parts() {
            self.meter(&part.topic_partition().topic).latency(part);
        }
        for of_topic in topic_counts {
            self.meter(&of_topic.topic).committed(of_topic);
        }
    }

    /// Turns a connector's bad records into an event. The sink ends if none of them is in the batch, because
    /// the writer would otherwise search for them forever.
    pub(super) fn bad(&mut self, records: Vec<BadRecord>, batch: &Batch) -> WriterEvent {
        let known = |bad: &BadRecord| {
            batch.parts().iter().any(|part| *part.topic_partition() == bad.place && part.holds(bad.offset))
        };
        if records.iter().any(known) {
            // The verdicts of encoding and of reading event ids depend only on the record itself.
            let is_encoded = matches!(batch.encoded_by, Some((_, Ok(()))));
            if !is_encoded || records.iter().all(|bad| bad.code() == BadRecord::NO_ID) {
                return WriterEvent::Bad { records };
            }
            let is_partial = !K::is_built_in_on(&self.store) && records.len() == 1;
            return WriterEvent::Rejected { records, is_partial };
        }
        let named = records.first().map_or_else(|| "none".to_owned(), ToString::to_string);
        self.fatal(Failure::fatal(format!(
            "the connector {:?} reported bad records that are not in its batch: {named}",
            K::kind_on(&self.store)
        )));
        WriterEvent::RolledBack { class: Class::Fatal }
    }

    pub(super) fn event_of(&mut self, outcome: TransactionOutcome) -> WriterEvent {
        match outcome {
            TransactionOutcome::Committed(_) => WriterEvent::Committed,
            TransactionOutcome::NotMine(matched) => WriterEvent::NotMine { matched },
            TransactionOutcome::Contended(locked) => WriterEvent::Contended { locked },
            TransactionOutcome::Bad(records) => WriterEvent::Bad { records },
            TransactionOutcome::DeadLetterTooLarge(records) => WriterEvent::DeadLetterTooLarge { records },
            TransactionOutcome::Withdrawn => WriterEvent::Withdrawn,
            TransactionOutcome::DuplicateId => self.rolled_back(crate::model::inbox::overtaken()),
            // The caller handles this outcome, because it needs the batch.
            TransactionOutcome::InDoubt(..) => WriterEvent::InDoubt,
            TransactionOutcome::SchemasMissing => WriterEvent::RolledBack { class: Class::Transient },
            TransactionOutcome::RolledBack(failure) => self.rolled_back(failure),
        }
    }

    pub(super) fn rolled_back(&mut self, failure: Failure) -> WriterEvent {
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
