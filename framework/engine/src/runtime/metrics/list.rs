//! The complete list of the metrics that go through the `metrics` facade, each with its name, kind, labels,
//! unit and help text.
//!
//! No label may have values that grow with the records, such as a key or a SQLSTATE. Those belong in the log.

use metrics::{Unit, describe_counter, describe_gauge, describe_histogram};

/// The names of the metrics.
pub mod names {
    /// See [`super::LIST`].
    pub const RECORDS_READ: &str = "oncesink_records_read_total";
    /// See [`super::LIST`].
    pub const RECORDS_WRITTEN: &str = "oncesink_records_written_total";
    /// See [`super::LIST`].
    pub const RECORDS_COLLAPSED: &str = "oncesink_records_collapsed_total";
    /// See [`super::LIST`].
    pub const ROWS: &str = "oncesink_rows_total";
    /// See [`super::LIST`].
    pub const RECORDS_DELETED: &str = "oncesink_records_deleted_total";
    /// See [`super::LIST`].
    pub const RECORDS_SKIPPED: &str = "oncesink_records_skipped_total";
    /// See [`super::LIST`].
    pub const BAD_RECORDS_SKIPPED: &str = "oncesink_bad_records_skipped_total";
    /// See [`super::LIST`].
    pub const RECORDS_DUPLICATE: &str = "oncesink_records_duplicate_total";
    /// See [`super::LIST`].
    pub const RECORDS_DEAD_LETTERED: &str = "oncesink_records_dead_lettered_total";
    /// See [`super::LIST`].
    pub const UNKNOWN_FIELDS: &str = "oncesink_unknown_fields_total";
    /// See [`super::LIST`].
    pub const TRANSACTIONS: &str = "oncesink_transactions_total";
    /// See [`super::LIST`].
    pub const RETRIES: &str = "oncesink_retries_total";
    /// See [`super::LIST`].
    pub const FENCED: &str = "oncesink_fenced_total";
    /// See [`super::LIST`].
    pub const REWOUND: &str = "oncesink_rewound_total";
    /// See [`super::LIST`].
    pub const IN_DOUBT: &str = "oncesink_in_doubt_total";
    /// See [`super::LIST`].
    pub const REBALANCES: &str = "oncesink_rebalances_total";
    /// See [`super::LIST`].
    pub const CLIENTS_REPLACED: &str = "oncesink_clients_replaced_total";
    /// See [`super::LIST`].
    pub const OFFSET_GAPS: &str = "oncesink_offset_gaps_total";
    /// See [`super::LIST`].
    pub const WRITE_GAPS: &str = "oncesink_write_gaps_total";
    /// See [`super::LIST`].
    pub const TRANSACTION_SECONDS: &str = "oncesink_transaction_seconds";
    /// See [`super::LIST`].
    pub const BATCH_ROWS: &str = "oncesink_batch_rows";
    /// See [`super::LIST`].
    pub const BATCH_BYTES: &str = "oncesink_batch_bytes";
    /// See [`super::LIST`].
    pub const COMMIT_LATENCY_SECONDS: &str = "oncesink_commit_latency_seconds";
    /// See [`super::LIST`].
    pub const CLAIM_SECONDS: &str = "oncesink_claim_seconds";
    /// See [`super::LIST`].
    pub const REBALANCE_STALL_SECONDS: &str = "oncesink_rebalance_stall_seconds";
    /// See [`super::LIST`].
    pub const INFO: &str = "oncesink_info";
}

/// The type of a metric.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum MetricKind {
    /// A value that only increases.
    Counter,
    /// A value that can go up and down.
    Gauge,
    /// A histogram with these upper bucket bounds.
    Histogram(&'static [f64]),
}

/// The definition of one metric.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Metric {
    /// The metric's name, which includes its unit.
    pub name: &'static str,
    /// Whether the metric is a counter, a gauge or a histogram.
    pub kind: MetricKind,
    /// The names of the metric's labels.
    pub labels: &'static [&'static str],
    /// The metric's unit.
    pub unit: Unit,
    /// The metric's help text.
    pub help: &'static str,
}

pub(super) const SECONDS: &[f64] =
    &[0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0];
/// The bucket bounds for commit latencies, from an immediate commit to a backlog of one day.
const LATENCIES: &[f64] =
    &[0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 60.0, 300.0, 3600.0, 86400.0];
const ROWS: &[f64] = &[1.0, 10.0, 50.0, 100.0, 200.0, 500.0, 1e3, 2e3, 5e3, 1e4, 2e4, 5e4, 1e5];
const BYTES: &[f64] =
    &[1024.0, 16384.0, 65536.0, 262144.0, 1048576.0, 2097152.0, 4194304.0, 8388608.0, 33554432.0];

pub(super) const fn counter(
    name: &'static str,
    labels: &'static [&'static str],
    help: &'static str,
) -> Metric {
    Metric { name, kind: MetricKind::Counter, labels, unit: Unit::Count, help }
}

pub(super) fn gauge((name, help): (&'static str, &'static str), labels: &'static [&'static str]) -> Metric {
    let unit = if name.ends_with("_seconds") { Unit::Seconds } else { Unit::Count };
    Metric { name, kind: MetricKind::Gauge, labels, unit, help }
}

pub(super) const fn histogram(
    name: &'static str,
    labels: &'static [&'static str],
    unit: Unit,
    bounds: &'static [f64],
    help: &'static str,
) -> Metric {
    Metric { name, kind: MetricKind::Histogram(bounds), labels, unit, help }
}

/// The metrics that every sink emits through the `metrics` facade.
pub const LIST: &[Metric] = &[
    counter(
        names::RECORDS_READ,
        &["group", "topic"],
        "Records processed in committed transactions. This is the sum of the counters for written, \
         collapsed, deleted, skipped, dead-lettered and duplicate records.",
    ),
    counter(names::RECORDS_WRITTEN, &["group", "topic"], "Records that became rows."),
    counter(
        names::ROWS,
        &["group", "topic"],
        "Rows produced from the records, before rows with the same key were merged.",
    ),
    counter(
        names::RECORDS_COLLAPSED,
        &["group", "topic"],
        "Records merged into a later record with the same key.",
    ),
    counter(names::RECORDS_DELETED, &["group", "topic"], "Records that deleted a row."),
    counter(names::RECORDS_DUPLICATE, &["group", "topic"], "Records dropped as duplicates by dedupe."),
    counter(
        names::RECORDS_SKIPPED,
        &["group", "topic"],
        "Records skipped by the configuration, including bad records when on_bad_record = \"skip\".",
    ),
    counter(
        names::BAD_RECORDS_SKIPPED,
        &["group", "topic"],
        "Bad records that were dropped because of on_bad_record = \"skip\".",
    ),
    counter(
        names::RECORDS_DEAD_LETTERED,
        &["group", "topic", "reason"],
        "Bad records stored as dead letters, by reason code, such as not_a_number or unique; only with \
         on_bad_record = \"dead-letter\".",
    ),
    counter(
        names::UNKNOWN_FIELDS,
        &["group", "topic", "outcome"],
        "Fields that had no column, by outcome: collected and ignored count each field in each row, and added \
         counts each column that the sink has added. Excluded fields do not count.",
    ),
    counter(
        names::TRANSACTIONS,
        &["group", "outcome"],
        "Transactions by outcome: committed, rolled_back, in_doubt (the COMMIT got no response).",
    ),
    counter(
        names::RETRIES,
        &["group", "class"],
        "Retried transactions, by class: transient (such as a lost connection or a deadlock), wrong_server \
         (the server is read-only or recovering), sick_object (a table is locked, missing or not \
         accessible), timeout, stale_catalog (a table definition has changed), and bad_record (while a \
         batch is split to find the bad record).",
    ),
    counter(
        names::FENCED,
        &["group", "topic"],
        "Writes that were rejected because another process or an operator had taken over the partition. \
         Each partition of a rejected batch counts once.",
    ),
    counter(
        names::REWOUND,
        &["group", "topic"],
        "Times that a stored offset was lower than expected, after a database failover or restore.",
    ),
    counter(
        names::IN_DOUBT,
        &["group", "settled"],
        "Transactions whose COMMIT got no response, by the outcome determined afterwards: applied, \
         not_applied, fenced (the partition has a new owner), rewound (the stored offset has moved back).",
    ),
    counter(
        names::REBALANCES,
        &["group", "kind"],
        "Consumer group rebalances, by kind: assign, revoke, lost.",
    ),
    counter(
        names::CLIENTS_REPLACED,
        &["group", "cause"],
        "Kafka clients that were replaced, by cause: starved (a partition had lag but received no records), \
         join (the client did not join its consumer group), login (secrets or certificates have changed), \
         died (the client failed or stopped unexpectedly).",
    ),
    counter(
        names::OFFSET_GAPS,
        &["group", "topic", "cause"],
        "Times that the sink passed over offsets or ignored a fetched record. No data is lost in these \
         cases. The causes are missing (the offsets belong to transaction markers, or to aborted or compacted \
         records), below (the record's offset was lower than the next expected one), and unwanted (the record \
         came from a partition that the sink is not currently processing).",
    ),
    counter(
        names::WRITE_GAPS,
        &["group", "topic"],
        "Times that records were lost after they were read and before they reached a transaction. Only a bug \
         can cause such a gap, so this counter should stay 0. If a gap occurs, the partition stops before \
         the gap.",
    ),
    histogram(
        names::TRANSACTION_SECONDS,
        &["group", "phase"],
        Unit::Seconds,
        SECONDS,
        "Duration of a transaction by phase: advance (updating the stored offsets), write (writing the \
         rows), guard (checking that the transaction is still intact and that deferred constraints are \
         satisfied), commit.",
    ),
    histogram(names::BATCH_ROWS, &["group"], Unit::Count, ROWS, "Records in a transaction."),
    histogram(names::BATCH_BYTES, &["group"], Unit::Bytes, BYTES, "Bytes of the records in a transaction."),
    histogram(
        names::COMMIT_LATENCY_SECONDS,
        &["group", "topic"],
        Unit::Seconds,
        LATENCIES,
        "Time from a record's timestamp until the record is committed. It is measured for the last record of \
         each partition in a batch.",
    ),
    histogram(
        names::CLAIM_SECONDS,
        &["group"],
        Unit::Seconds,
        SECONDS,
        "Time from the assignment of a partition until it is claimed in the database.",
    ),
    histogram(
        names::REBALANCE_STALL_SECONDS,
        &["group", "kind"],
        Unit::Seconds,
        SECONDS,
        "How long a rebalance interrupted the processing of partitions, by kind: assign (until all assigned \
         partitions are claimed), revoke (until the process acknowledges the revocation), lost (until the \
         partitions of the next assignment are claimed).",
    ),
    Metric {
        name: names::INFO,
        kind: MetricKind::Gauge,
        labels: &["group", "owner", "host", "version"],
        unit: Unit::Count,
        help: "Always 1; the labels identify this process.",
    },
];

/// Registers the help text and unit of every metric. Call it once, after installing a recorder.
pub fn describe() {
    for metric in LIST.iter().chain(super::RELAY_METRICS) {
        match metric.kind {
            MetricKind::Counter => describe_counter!(metric.name, metric.unit, metric.help),
            MetricKind::Gauge => describe_gauge!(metric.name, metric.unit, metric.help),
            MetricKind::Histogram(_) => describe_histogram!(metric.name, metric.unit, metric.help),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn metric_names_follow_the_naming_conventions() {
        let mut seen = BTreeSet::new();
        for metric in LIST {
            assert!(seen.insert(metric.name), "{} twice", metric.name);
            assert!(metric.name.starts_with("oncesink_"), "{}", metric.name);
            assert!(metric.labels.contains(&"group"), "{}", metric.name);
            assert_eq!(
                metric.name.ends_with("_total"),
                metric.kind == MetricKind::Counter,
                "{}",
                metric.name
            );
            assert_eq!(metric.name.ends_with("_seconds"), metric.unit == Unit::Seconds, "{}", metric.name);
            if let MetricKind::Histogram(bounds) = metric.kind {
                assert!(bounds.is_sorted_by(|a, b| a < b), "{}", metric.name);
            }
        }
    }
}
