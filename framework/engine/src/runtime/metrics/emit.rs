//! Functions that emit the counters and histograms in the list of metrics, with the labels that it defines.
//!
//! This module must not emit a metric that is not in the list.

use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use metrics::{Counter, Histogram, counter, gauge, histogram};

use super::names;
use crate::model::accounting::TopicCounts;
use crate::model::batch::{Batch, Part};
use crate::model::error::{BadRecord, Class};
use crate::model::settings::OnBadRecord;
use crate::model::store::events::FieldOutcome;

/// Why a record did not have the next expected offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OffsetGapCause {
    /// Some offsets were not delivered, because they belong to control records or to aborted or compacted
    /// records.
    Missing,
    /// The record was below the next expected offset, and was dropped.
    Below,
    /// The record belonged to a partition that this writer does not have, and was dropped.
    Unwanted,
}

/// The metric handles of one topic, which are looked up once and not for each record.
pub(crate) struct TopicMetricHandles {
    read: Counter,
    written: Counter,
    rows: Counter,
    collapsed: Counter,
    deleted: Counter,
    skipped: Counter,
    skipped_bad: Counter,
    duplicate: Counter,
    labels: (Arc<str>, Arc<str>),
    gaps: [Counter; 3],
    unknown_fields: [Counter; FieldOutcome::ALL.len()],
    latency: Histogram,
}

impl TopicMetricHandles {
    pub(crate) fn new(group: &Arc<str>, topic: &Arc<str>, policy: OnBadRecord) -> Self {
        let count = |name| counter!(name, "group" => Arc::clone(group), "topic" => Arc::clone(topic));
        count(names::FENCED).absolute(0);
        count(names::REWOUND).absolute(0);
        count(names::WRITE_GAPS).absolute(0);
        if policy == OnBadRecord::DeadLetter {
            for reason in BadRecord::codes() {
                dead_lettered(group, topic, reason).absolute(0);
            }
        }

        let gap = |cause: &'static str| counter!(names::OFFSET_GAPS, "group" => Arc::clone(group), "topic" => Arc::clone(topic), "cause" => cause);
        let unknown_fields = |outcome: FieldOutcome| counter!(names::UNKNOWN_FIELDS, "group" => Arc::clone(group), "topic" => Arc::clone(topic), "outcome" => outcome.label());
        Self {
            read: count(names::RECORDS_READ),
            written: count(names::RECORDS_WRITTEN),
            rows: count(names::ROWS),
            collapsed: count(names::RECORDS_COLLAPSED),
            deleted: count(names::RECORDS_DELETED),
            skipped: count(names::RECORDS_SKIPPED),
            skipped_bad: count(names::BAD_RECORDS_SKIPPED),
            duplicate: count(names::RECORDS_DUPLICATE),
            labels: (Arc::clone(group), Arc::clone(topic)),
            gaps: [gap("missing"), gap("below"), gap("unwanted")],
            unknown_fields: FieldOutcome::ALL.map(unknown_fields),
            latency: histogram!(names::COMMIT_LATENCY_SECONDS, "group" => Arc::clone(group), "topic" => Arc::clone(topic)),
        }
    }

    pub(crate) fn gap(&self, cause: OffsetGapCause) {
        let index = match cause {
            OffsetGapCause::Missing => 0,
            OffsetGapCause::Below => 1,
            OffsetGapCause::Unwanted => 2,
        };
        if let Some(counter) = self.gaps.get(index) {
            counter.increment(1);
        }
    }

    /// Counts the records of a topic in a committed transaction.
    pub(crate) fn committed(&self, topic_counts: &TopicCounts) {
        let TopicCounts { read, counts, dead_lettered, .. } = topic_counts;
        self.read.increment(*read as u64);
        self.written.increment(counts.records as u64);
        self.rows.increment(topic_counts.rows as u64);
        self.collapsed.increment(counts.collapsed as u64);
        self.deleted.increment(counts.deleted as u64);
        self.skipped.increment(counts.skipped as u64);
        self.skipped_bad.increment(topic_counts.skipped_bad as u64);
        self.duplicate.increment(topic_counts.duplicates as u64);
        let (group, topic) = &self.labels;
        for (reason, records) in dead_lettered {
            self::dead_lettered(group, topic, reason).increment(*records as u64);
        }
        for outcome in FieldOutcome::ALL {
            self.unknown_fields(outcome, topic_counts.unknown_fields.occurrences(outcome));
        }
    }

    /// Counts fields that had no column.
    pub(crate) fn unknown_fields(&self, outcome: FieldOutcome, occurrences: usize) {
        self.unknown_fields[outcome as usize].increment(occurrences as u64);
    }

    /// Records the time from the last record's timestamp until now.
    pub(crate) fn latency(&self, part: &Part) {
        let Some(timestamp) = part.end().timestamp else { return };
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let then = Duration::from_millis(u64::try_from(timestamp).unwrap_or(0));
        self.latency.record(now.saturating_sub(then).as_secs_f64());
    }
}

fn dead_lettered(group: &Arc<str>, topic: &Arc<str>, reason: &'static str) -> Counter {
    counter!(names::RECORDS_DEAD_LETTERED, "group" => Arc::clone(group), "topic" => Arc::clone(topic), "reason" => reason)
}

/// Publishes the identity of this process, and sets every series with known labels to 0, so that its first
/// increment is visible as a rise.
pub(crate) fn begin(group: &Arc<str>, owner: &Arc<str>) {
    let host = owner.split('/').next().unwrap_or_default().to_owned();
    gauge!(names::INFO, "group" => Arc::clone(group), "owner" => Arc::clone(owner), "host" => host, "version" => env!("CARGO_PKG_VERSION"))
        .set(1.0);
    let zero = |name: &'static str, label: &'static str, values: &[&'static str]| {
        for value in values {
            counter!(name, "group" => Arc::clone(group), label => *value).absolute(0);
        }
    };
    zero(names::TRANSACTIONS, "outcome", &["committed", "rolled_back", "in_doubt"]);
    zero(names::RETRIES, "class", &RETRIED.map(Class::label));
    zero(names::IN_DOUBT, "settled", &["applied", "not_applied", "fenced", "rewound"]);
    zero(names::REBALANCES, "kind", &["assign", "revoke", "lost"]);
    zero(names::CLIENTS_REPLACED, "cause", &["starved", "join", "login", "died"]);
}

/// The failure classes after which a transaction is retried, whole or in parts.
const RETRIED: [Class; 6] = [
    Class::Transient,
    Class::WrongServer,
    Class::SickObject,
    Class::Timeout,
    Class::StaleCatalog,
    Class::BadRecord,
];

/// Counts a transaction that has ended.
pub(crate) fn transaction(group: &Arc<str>, outcome: &'static str) {
    counter!(names::TRANSACTIONS, "group" => Arc::clone(group), "outcome" => outcome).increment(1);
}

/// Records the duration of one phase of a committed transaction.
pub(crate) fn took(group: &Arc<str>, phase: &'static str, took: Duration) {
    histogram!(names::TRANSACTION_SECONDS, "group" => Arc::clone(group), "phase" => phase)
        .record(took.as_secs_f64());
}

/// Records the size of a committed batch.
pub(crate) fn batch(group: &Arc<str>, batch: &Batch) {
    histogram!(names::BATCH_ROWS, "group" => Arc::clone(group)).record(batch.read() as f64);
    histogram!(names::BATCH_BYTES, "group" => Arc::clone(group)).record(batch.bytes() as f64);
}

/// Counts a retry. A failure that ends the sink is not counted.
pub(crate) fn retry(group: &Arc<str>, class: Class) {
    if !RETRIED.contains(&class) {
        return;
    }
    counter!(names::RETRIES, "group" => Arc::clone(group), "class" => class.label()).increment(1);
}

/// Counts the outcome that a settle found for a commit in doubt.
pub(crate) fn settled(group: &Arc<str>, verdict: &'static str) {
    counter!(names::IN_DOUBT, "group" => Arc::clone(group), "settled" => verdict).increment(1);
}

/// Counts a partition whose offset row was no longer ours.
pub(crate) fn fenced(group: &Arc<str>, topic: &Arc<str>) {
    counter!(names::FENCED, "group" => Arc::clone(group), "topic" => Arc::clone(topic)).increment(1);
}

/// Counts a stored offset that was lower than expected.
pub(crate) fn rewound(group: &Arc<str>, topic: &Arc<str>) {
    counter!(names::REWOUND, "group" => Arc::clone(group), "topic" => Arc::clone(topic)).increment(1);
}

/// Counts a loss of records between the queue and the transaction.
pub(crate) fn write_gap(group: &Arc<str>, topic: &Arc<str>) {
    counter!(names::WRITE_GAPS, "group" => Arc::clone(group), "topic" => Arc::clone(topic)).increment(1);
}

/// Counts a change of this member's assignment.
pub(crate) fn rebalance(group: &Arc<str>, kind: &'static str) {
    counter!(names::REBALANCES, "group" => Arc::clone(group), "kind" => kind).increment(1);
}

/// Counts the replacement of a Kafka client.
pub(crate) fn client_replaced(group: &Arc<str>, cause: &'static str) {
    counter!(names::CLIENTS_REPLACED, "group" => Arc::clone(group), "cause" => cause).increment(1);
}

/// Records how long a rebalance stalled partitions.
pub(crate) fn stall(group: &Arc<str>, kind: &'static str, lasted: Duration) {
    histogram!(names::REBALANCE_STALL_SECONDS, "group" => Arc::clone(group), "kind" => kind)
        .record(lasted.as_secs_f64());
}

/// Records the time from requesting a claim until its result.
pub(crate) fn claim(group: &Arc<str>, lasted: Duration) {
    histogram!(names::CLAIM_SECONDS, "group" => Arc::clone(group)).record(lasted.as_secs_f64());
}
