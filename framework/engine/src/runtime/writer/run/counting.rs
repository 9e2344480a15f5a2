//! Adds the outcome of a write attempt to the metrics, and reports its bad records and its unmapped fields.

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Instant;

use super::{InDoubtBatch, WriterLoop, WriterMessage};
use crate::clients::schemas::AwaitedSchemas;
use crate::model::accounting::TopicCounts;
use crate::model::batch::{Batch, Part};
use crate::model::diagnostic::{Diagnostic, Shown};
use crate::model::error::{BadRecord, Reason};
use crate::model::inbox::DedupeOptions;
use crate::model::record::Record;
use crate::model::schemas::are_unfetched;
use crate::model::settings::OnBadRecord;
use crate::runtime::metrics::emit;
use crate::runtime::writer::state::SettleOutcome;
use crate::runtime::writer::transaction::{PhaseDurations, TransactionOutcome};

/// A field that is missing from fewer records than this is not reported.
const SAMPLE_MIN: usize = 10;
/// The most records of one topic whose fields are examined.
const SAMPLE_MAX: usize = 1_000;

impl WriterLoop {
    /// Returns the first bad record of each part at which the policy stops its partition.
    fn stopping_records(&self, batch: &Batch, records: &[BadRecord]) -> Vec<BadRecord> {
        let first_of = |part: &Part| {
            let own = records.iter().filter(|bad| bad.place == *part.topic_partition());
            own.filter(|bad| part.policy_for(bad, self.settings.policy) == OnBadRecord::Stop)
                .min_by_key(|bad| bad.offset)
        };
        batch.parts().iter().filter_map(first_of).cloned().collect()
    }

    /// Tells the supervisor which partitions can continue by themselves once the registry has their schema.
    fn report_unknown_schemas(&self, batch: &Batch, records: &[BadRecord]) {
        for part in batch.parts() {
            let place = part.topic_partition();
            let first = records.iter().filter(|bad| bad.place == *place).min_by_key(|bad| bad.offset);
            let Some(first) = first else { continue };

            let lacks_schema = first.reason == Reason::UnknownSchema;
            let schemas = if lacks_schema { AwaitedSchemas::of(&self.settings.schemas, part) } else { None };
            self.send_message(WriterMessage::AwaitsSchemas { place: place.clone(), schemas });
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
                    self.publish_buffered_counts();
                }
            }
            TransactionOutcome::DeadLetterTooLarge(records) => {
                emit::transaction(&group, "rolled_back");
                self.buffered_counts.bad(batch.parts(), records);
                self.publish_buffered_counts();
            }
            _ => emit::transaction(&group, "rolled_back"),
        }
    }

    pub(super) fn count_written(&mut self, batch: &Batch, topic_counts: &[TopicCounts]) {
        self.settings.after_commit.start(batch);
        emit::batch(&self.settings.group, batch);
        self.count_records(batch, topic_counts);
        self.send_message(WriterMessage::Committed { records: batch.parts().iter().map(Part::read).sum() });

        let now = Instant::now();
        for part in batch.parts() {
            self.settings.retry_waits.stored(part.topic_partition(), part.interval().to);
            for (_, bad) in part.bad_records() {
                let policy = part.policy_at(bad.offset, self.settings.policy);
                self.settings.bad_record_log.log_bad_records(policy, std::iter::once(bad), now);
            }
        }

        self.report_null_duplicates(batch);
        self.report_fields(batch);
        self.conflicts = 0;
        self.report_database_up();
    }

    /// Logs once for each topic that a null value was dropped as a duplicate.
    fn report_null_duplicates(&self, batch: &Batch) {
        for part in batch.parts() {
            let mut duplicates = part.duplicate_records();
            if let Some(text) = duplicates.find_map(|record| DedupeOptions::null_duplicate_warning(&record)) {
                let warning = Diagnostic::warning("null_duplicate", text).about("dedupe");
                self.settings.warning_log.log_once(&part.topic_partition().topic, &warning);
            }
        }
    }

    /// Logs once for each topic that a sampled event id is the text `null`.
    fn report_null_ids(&self, batch: &Batch) {
        let Some(inbox) = &self.settings.inbox else { return };
        for part in batch.parts() {
            let written = Vec::from_iter(part.records().take(SAMPLE_MAX));
            let duplicates = Vec::from_iter(part.duplicate_records().take(SAMPLE_MAX));
            if let Some(text) = inbox.dedupe.null_id_warning(&written, &duplicates) {
                let warning = Diagnostic::warning("null_id", text).about("dedupe");
                self.settings.warning_log.log_once(&part.topic_partition().topic, &warning);
            }
        }
    }

    /// Periodically compares a batch's records with the configured field paths, and logs missing and unmapped
    /// fields. Such fields do not make a record bad, so they would otherwise go unnoticed.
    fn report_fields(&self, batch: &Batch) {
        let Some(opened) = &self.sink else { return };
        let log = &self.settings.warning_log;
        if !log.is_sample_due(batch.len() >= SAMPLE_MIN, Instant::now()) {
            return;
        }
        self.report_null_ids(batch);

        let mut samples: BTreeMap<&str, Vec<Record<'_>>> = BTreeMap::new();
        for part in batch.parts() {
            let records = samples.entry(&part.topic_partition().topic).or_default();
            records.extend(part.records().take(SAMPLE_MAX.saturating_sub(records.len())));
        }

        for (topic, records) in samples.iter().filter(|(_, records)| !records.is_empty()) {
            let examine = AssertUnwindSafe(|| opened.sink.account(topic, records));
            let mut field_report = catch_unwind(examine).ok().flatten().unwrap_or_default();
            if are_unfetched(batch.parts()) {
                return;
            }

            field_report.left_out.retain(|field| log.is_new_field(topic, field));
            for diagnostic in field_report.about_sample() {
                if diagnostic.shown == Shown::Always || records.len() >= SAMPLE_MIN {
                    log.log_once(topic, &diagnostic);
                }
            }
        }
    }

    /// Counts a commit that was in doubt, now that its outcome is known.
    pub(super) fn count_settled(&mut self, verdict: SettleOutcome) {
        emit::settled(&self.settings.group, verdict.label());
        tracing::info!("result of the unanswered commit: {}", verdict.label().replace('_', " "));
        if let Some(InDoubtBatch { batch, topic_counts }) = self.in_doubt_batch.take()
            && verdict == SettleOutcome::Applied
        {
            self.count_written(&batch, &topic_counts);
        }
    }

    /// Adds a committed batch to the metrics of its topics.
    pub(super) fn count_records(&mut self, batch: &Batch, topic_counts: &[TopicCounts]) {
        for part in batch.parts() {
            self.metrics_for(&part.topic_partition().topic).latency(part);
        }
        for of_topic in topic_counts {
            self.metrics_for(&of_topic.topic).committed(of_topic);
            for field in of_topic.unknown_fields.fields() {
                self.settings.new_fields.report((Arc::clone(&of_topic.topic), field));
            }
        }
    }

    /// Reports the columns that an attempt has added. They stay even if its transaction is rolled back.
    pub(super) fn count_added_columns(&mut self, batch: &mut Batch) {
        for (topic, column) in std::mem::take(&mut batch.added_columns) {
            self.metrics_for(&topic).unknown_fields(column.outcome, 1);
            self.settings.new_fields.report((topic, column));
        }
    }
}
