//! The Prometheus recorder that the command and the exporter share.

use metrics_exporter_prometheus::{BuildError, Matcher, PrometheusBuilder};

/// Returns a builder that has the bucket bounds of every histogram.
pub fn recorder_builder() -> Result<PrometheusBuilder, BuildError> {
    let mut builder = PrometheusBuilder::new();
    for (name, bounds) in crate::metrics::buckets() {
        builder = builder.set_buckets_for_metric(Matcher::Full(name.to_owned()), bounds)?;
    }
    Ok(builder)
}
