//! A running process exports exactly the listed metric names, types and labels.

use std::collections::{BTreeMap, BTreeSet};

use oncesink::internal::metrics::catalog;
use oncesink::metrics::{MetricKind, RELAY_METRICS};

use super::{is_caught_up, scrape_until, start_sink};
use crate::harness::TestPipeline;

#[tokio::test(flavor = "multi_thread")]
async fn a_running_sink_exports_exactly_the_listed_metrics() {
    let mut pipeline = TestPipeline::new("closed", 2).await;
    // The dead-letter counter exists only with this policy.
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"".to_owned();
    let (process, http) = start_sink(&pipeline).await;
    // The counter is exported as soon as a partition is claimed, so that the first dead letter is an
    // increase.
    scrape_until(&http, |scrape| scrape.types.contains_key("oncesink_records_dead_lettered_total")).await;
    pipeline.produce(100).await;
    scrape_until(&http, |scrape| scrape.sum("oncesink_records_read_total", &[]) == 200.0).await;
    let scrape =
        scrape_until(&http, |scrape| is_caught_up(&pipeline, scrape) && scrape.types.len() > 20).await;

    let mut expected: BTreeMap<&str, (&str, BTreeSet<&str>)> = BTreeMap::new();
    for metric in
        catalog().iter().flat_map(|(_, metrics)| metrics).filter(|metric| !RELAY_METRICS.contains(metric))
    {
        let kind = match metric.kind {
            MetricKind::Counter => "counter",
            MetricKind::Gauge => "gauge",
            MetricKind::Histogram(_) => "histogram",
        };
        expected.insert(metric.name, (kind, metric.labels.iter().copied().collect()));
    }

    let types: BTreeMap<&str, &str> = scrape.types.iter().map(|(name, kind)| (&**name, &**kind)).collect();
    let wanted: BTreeMap<&str, &str> = expected.iter().map(|(name, (kind, _))| (*name, *kind)).collect();
    assert_eq!(types, wanted);
    let with_help: BTreeSet<&str> = scrape.families_with_help.iter().map(|name| &**name).collect();
    assert_eq!(with_help, wanted.keys().copied().collect());

    let mut seen = BTreeSet::new();
    for sample in &scrape.samples {
        let (family, (kind, labels)) = expected
            .iter()
            .find(|(name, (kind, _))| {
                let part = sample.name.strip_prefix(**name);
                part == Some("")
                    || (*kind == "histogram" && matches!(part, Some("_bucket" | "_sum" | "_count")))
            })
            .unwrap_or_else(|| panic!("{} is not in the list", sample.name));
        let mut label_names: BTreeSet<&str> = sample.labels.keys().map(|label| &**label).collect();
        assert_eq!(
            label_names.remove("le"),
            *kind == "histogram" && sample.name.ends_with("_bucket"),
            "{sample:?}"
        );
        assert_eq!(&label_names, labels, "{sample:?}");
        assert_eq!(sample.labels.get("group"), Some(&pipeline.topic), "{sample:?}");
        seen.insert(*family);
    }
    assert_eq!(seen, expected.keys().copied().collect(), "every metric must have a sample");

    let info: Vec<_> = scrape.of("oncesink_info", &[]).collect();
    assert_eq!(info.len(), 1);
    let label = |name: &str| info[0].labels[name].clone();
    assert_eq!(info[0].value, 1.0);
    assert_eq!(label("owner"), format!("{}/{}", label("host"), process.pid()));
    assert_eq!(label("version"), env!("CARGO_PKG_VERSION"));
    let owner: String = pipeline.schema.value("SELECT DISTINCT owner FROM kafka_offsets").await;
    assert_eq!(owner, label("owner"), "the label must match the owner in the database");
}
