//! The metrics of sinks and relays.
//!
//! [`crate::metrics`] describes what users see of it.
//!
//! Invariant: every metric that is emitted is in [`LIST`] or [`RELAY_METRICS`]. A test of the command
//! compares a scrape with them.

mod gauges;
pub(crate) use gauges::GaugeRecorder;
mod list;
pub use list::{LIST, Metric, MetricKind, describe, names};
mod partitions;
pub use partitions::{LiveMetricsSource, PARTITION_METRICS, PartitionMetrics, render};
pub(crate) mod relays;
pub use relays::RELAY_METRICS;
mod sinks;
pub use sinks::{SINK_METRICS, SinkMetrics, render_sinks};

pub(crate) mod emit;

/// Returns the name and the bucket bounds of each histogram. Give them to the exporter before installing it,
/// because the dashboard needs these buckets.
pub fn buckets() -> impl Iterator<Item = (&'static str, &'static [f64])> {
    LIST.iter().chain(RELAY_METRICS).filter_map(|metric| match metric.kind {
        MetricKind::Histogram(bounds) => Some((metric.name, bounds)),
        _ => None,
    })
}

/// Returns all metrics, grouped by subject.
pub fn catalog() -> [(&'static str, Vec<Metric>); 4] {
    [
        ("Sinks", sinks::listed()),
        ("Partitions", partitions::listed()),
        ("Records and transactions", LIST.to_vec()),
        ("Relays", RELAY_METRICS.to_vec()),
    ]
}
