//! The metric series of the currently assigned partitions, which are formatted as Prometheus text for each
//! scrape.
//!
//! Invariants: a series with an unknown value is omitted, a lag is never negative, and the lines of each
//! metric are grouped under one HELP and TYPE.

use std::fmt::Write;

use super::list::{Metric, gauge};
use super::sinks::SinkMetrics;

/// A snapshot of the metric values of one partition. An unknown value is `None`, and is omitted from the
/// output.
#[derive(Clone, Debug, PartialEq)]
pub struct PartitionMetrics {
    /// The Kafka consumer group.
    pub group: String,
    /// The topic's name.
    pub topic: String,
    /// Partition number.
    pub partition: i32,
    /// The high watermark minus the stored offset.
    pub lag_records: Option<i64>,
    /// The last stable offset minus the stored offset, which is the part of the lag that can be read now.
    pub lag_readable_records: Option<i64>,
    /// The age in seconds of the first record that is not stored yet, or 0 if there is no lag. It is `None`
    /// if that record has no timestamp.
    pub lag_seconds: Option<f64>,
    /// The next offset to read, as stored in the database.
    pub stored_offset: Option<i64>,
    /// The offset that the next produced record will get.
    pub high_watermark: Option<i64>,
    /// The first offset of the oldest open transaction, or the high watermark if there is none.
    pub last_stable_offset: Option<i64>,
    /// The first offset that the broker still has.
    pub log_start_offset: Option<i64>,
    /// The number of records that are read but not yet committed.
    pub buffered_records: u64,
    /// The partition's state: `claiming`, `running`, `blocked`, `stopped`, `paused` or `refused`. It is
    /// `elsewhere` if the partition is assigned to a group member that is not a sink.
    pub state: &'static str,
}

/// The current status of running sinks. Its methods can be called at any time and do not block.
pub trait LiveMetricsSource: Send + Sync + 'static {
    /// Returns the series of the currently assigned partitions, in any order.
    fn partition_series(&self) -> Vec<PartitionMetrics>;

    /// Checks that the poll loops and the writers are responsive.
    ///
    /// # Errors
    /// Returns a message that says what is hanging. A stopped partition is not an error here, because a
    /// restart would not help.
    fn healthy(&self) -> Result<(), String>;

    /// Checks that each sink works as a whole. It must be connected, have joined its consumer group and have
    /// claimed its partitions, and some of them must make progress. A sink without assigned partitions is
    /// ready.
    ///
    /// # Errors
    /// Returns a message that says what the sink is waiting for, and how to fix it.
    fn ready(&self) -> Result<(), String>;

    /// Returns one line for each stall, with its fix. It includes the stalls of sinks that work as a whole.
    fn standing(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns the series that describe each sink as a whole.
    fn sink_series(&self) -> Vec<SinkMetrics> {
        Vec::new()
    }
}

type GaugeValue = fn(&PartitionMetrics) -> Option<f64>;

/// The name, help text and value of each per-partition gauge. They all have the labels group, topic and
/// partition.
pub(super) const GAUGES: [(&str, &str, GaugeValue); 8] = [
    ("oncesink_lag_records", "High watermark minus stored offset.", |p| p.lag_records.map(not_negative)),
    ("oncesink_lag_readable_records", "Last stable offset minus stored offset.", |p| {
        p.lag_readable_records.map(not_negative)
    }),
    ("oncesink_lag_seconds", "Age of the first record not yet stored; 0 when there is no lag.", |p| {
        p.lag_seconds.map(|seconds| seconds.max(0.0))
    }),
    ("oncesink_stored_offset", "Next offset to read, as stored in the database.", |p| {
        p.stored_offset.map(float)
    }),
    (
        "oncesink_high_watermark_offset",
        "High watermark: the offset that the next produced record will get.",
        |p| p.high_watermark.map(float),
    ),
    (
        "oncesink_last_stable_offset",
        "Last stable offset: the first offset that a read_committed consumer cannot read yet.",
        |p| p.last_stable_offset.map(float),
    ),
    ("oncesink_log_start_offset", "First offset that the broker still has.", |p| {
        p.log_start_offset.map(float)
    }),
    ("oncesink_buffered_records", "Records read and not yet committed.", |p| Some(p.buffered_records as f64)),
];

pub(super) const STATE: (&str, &str) = (
    "oncesink_partition_state",
    "1 for the series whose state label is the current state of the partition: claiming, running, blocked, \
     stopped, paused (by an operator), refused or elsewhere (assigned to another consumer).",
);

/// The names of all per-partition metrics.
pub const PARTITION_METRICS: [&str; 9] = [
    GAUGES[0].0,
    GAUGES[1].0,
    GAUGES[2].0,
    GAUGES[3].0,
    GAUGES[4].0,
    GAUGES[5].0,
    GAUGES[6].0,
    GAUGES[7].0,
    STATE.0,
];

pub(super) fn listed() -> Vec<Metric> {
    let gauges = GAUGES.map(|(name, help, _)| gauge((name, help), &["group", "topic", "partition"]));
    gauges.into_iter().chain([gauge(STATE, &["group", "topic", "partition", "state"])]).collect()
}

/// Formats the partition series as Prometheus text, to be appended to an exporter's output.
pub fn render(series: &[PartitionMetrics]) -> String {
    let mut sorted: Vec<&PartitionMetrics> = series.iter().collect();
    sorted.sort_by(|a, b| (&a.group, &a.topic, a.partition).cmp(&(&b.group, &b.topic, b.partition)));
    let labels: Vec<String> = sorted.iter().map(|partition| labels(partition)).collect();

    let mut text = String::new();
    for (name, help, value) in GAUGES {
        let mut lines = String::new();
        for (partition, labels) in sorted.iter().zip(&labels) {
            if let Some(value) = value(partition) {
                let _ = writeln!(lines, "{name}{{{labels}}} {value}");
            }
        }
        family(&mut text, name, help, &lines);
    }
    let mut lines = String::new();
    for (partition, labels) in sorted.iter().zip(&labels) {
        let _ = writeln!(lines, "{}{{{labels},state=\"{}\"}} 1", STATE.0, escaped(partition.state));
    }
    family(&mut text, STATE.0, STATE.1, &lines);
    text
}

pub(super) fn family(text: &mut String, name: &str, help: &str, lines: &str) {
    if !lines.is_empty() {
        let _ = write!(text, "# HELP {name} {help}\n# TYPE {name} gauge\n{lines}\n");
    }
}

fn labels(partition: &PartitionMetrics) -> String {
    format!(
        "group=\"{}\",topic=\"{}\",partition=\"{}\"",
        escaped(&partition.group),
        escaped(&partition.topic),
        partition.partition
    )
}

/// Escapes backslashes, quotes and line feeds in a label value, as the text format requires.
pub(super) fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}

/// Converts an offset to a double, which is what Prometheus stores. It is exact up to 2^53.
fn float(offset: i64) -> f64 {
    offset as f64
}

fn not_negative(records: i64) -> f64 {
    float(records.max(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn partition(partition: i32) -> PartitionMetrics {
        PartitionMetrics {
            group: "g".into(),
            topic: "t".into(),
            partition,
            lag_records: Some(7),
            lag_readable_records: Some(-3),
            lag_seconds: None,
            stored_offset: Some(9_007_199_254_740_991),
            high_watermark: Some(50),
            last_stable_offset: None,
            log_start_offset: Some(0),
            buffered_records: 2,
            state: "running",
        }
    }

    #[test]
    fn rendering_groups_families_omits_unknown_values_and_clamps_negative_ones() {
        let text = render(&[partition(10), partition(9)]);
        let expected = "# HELP oncesink_lag_records High watermark minus stored offset.\n\
            # TYPE oncesink_lag_records gauge\n\
            oncesink_lag_records{group=\"g\",topic=\"t\",partition=\"9\"} 7\n\
            oncesink_lag_records{group=\"g\",topic=\"t\",partition=\"10\"} 7\n\n";
        assert!(text.starts_with(expected), "{text}");
        assert!(text.contains("oncesink_lag_readable_records{group=\"g\",topic=\"t\",partition=\"9\"} 0\n"));
        assert!(
            text.contains(
                "oncesink_stored_offset{group=\"g\",topic=\"t\",partition=\"9\"} 9007199254740991\n"
            )
        );
        assert!(!text.contains("lag_seconds") && !text.contains("last_stable"));
        assert!(text.contains(
            "oncesink_partition_state{group=\"g\",topic=\"t\",partition=\"9\",state=\"running\"} 1\n"
        ));
        assert_eq!(text.matches("# TYPE").count(), 7);
    }

    #[test]
    fn labels_are_escaped() {
        let odd = PartitionMetrics { group: "a\"b\\c\nd".into(), ..partition(0) };
        assert!(render(&[odd]).contains("{group=\"a\\\"b\\\\c\\nd\",topic"));
    }

    #[test]
    fn empty_partition_list_renders_nothing() {
        assert_eq!(render(&[]), "");
    }
}
