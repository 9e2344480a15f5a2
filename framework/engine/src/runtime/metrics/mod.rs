//! What is measured: the closed list of metrics, and the series of the partitions that are here now.
//!
//! Counters and histograms go through the `metrics` facade, which an embedding program may record as it likes. The series of partitions do not: the
//! facade cannot take a series back, and a partition that went elsewhere must be gone at once, so that sums over instances are right. They are a snapshot
//! ([`Live`]), as are those of the sinks; [`render`] and [`render_sinks`] write it as text behind what a Prometheus exporter of the facade says.
//!
//! Invariant: nothing is emitted that is not in [`LIST`] or [`RELAY_METRICS`]; a test of the command compares a scrape with it.

mod list;
pub use list::{Kind, LIST, Metric, describe, names};
mod partitions;
pub use partitions::{Live, PARTITION_METRICS, PartitionSeries, render};
pub(crate) mod relays;
pub use relays::RELAY_METRICS;
mod sinks;
pub use sinks::{SINK_METRICS, SinkSeries, render_sinks};

pub(crate) mod emit;

/// Every metric there is, by what it tells of.
#[doc(hidden)]
pub fn catalog() -> [(&'static str, Vec<Metric>); 4] {
    [
        ("Sinks", sinks::listed()),
        ("Partitions", partitions::listed()),
        ("Records and transactions", LIST.to_vec()),
        ("Relays", RELAY_METRICS.to_vec()),
    ]
}
