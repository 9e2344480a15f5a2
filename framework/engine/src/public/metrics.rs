//! The metrics of sinks and relays.
//!
//! Counters and histograms go through the `metrics` facade, so an embedding program can record them as it
//! likes. The series of partitions and sinks do not, because the facade cannot remove a series. A partition
//! that has moved to another process must disappear at once, or sums across processes would be wrong.
//!
//! Those series are read as a snapshot from [`LiveMetricsSource`]. [`render`] and [`render_sinks`] format
//! them as text, to be appended to the output of a Prometheus exporter. Alternatively,
//! [`SinkTask::record_gauges`](crate::SinkTask::record_gauges) sends them through the facade too.

pub use crate::runtime::metrics::{
    LIST, LiveMetricsSource, Metric, MetricKind, PARTITION_METRICS, PartitionMetrics, RELAY_METRICS,
    SINK_METRICS, SinkMetrics, buckets, describe, names, render, render_sinks,
};
