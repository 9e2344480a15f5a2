//! During any registry failure, records wait and are not treated as bad.

use std::time::Duration;

use oncesink_test_support::process::Process;
use oncesink_test_support::registry::{Registry, RegistryMode};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Stopwatch, eventually};

use super::{PASSWORD, RegistryPipeline, new_schema, records, schema_named, section, section_with_defaults};
use crate::harness::{TIMEOUT, TestDatabase};

impl RegistryPipeline {
    async fn wait_for_log(&self, process: &Process, words: &str) {
        eventually(TIMEOUT, || async {
            assert_eq!(self.dead_letters().await, 0, "{}", process.text());
            process.text().contains(words).then_some(())
        })
        .await;
    }

    /// Waits until `/readyz`, the metric and `status` all report the problem, or until none of them does.
    async fn shown(&self, http: &Http, words: &str, is_shown: bool) {
        eventually(TIMEOUT, || async {
            let places = [
                http.get("/readyz").await.1.contains(words),
                http.scrape().await.sum("oncesink_standstills", &[("cause", "registry")]) > 0.0,
                self.run_command("status").await.1.contains(words),
            ];
            (places == [is_shown; 3]).then_some(())
        })
        .await;
    }

    async fn assert_all_records_are_rows(&self) {
        assert_eq!(self.dead_letters().await, 0);
        self.pipeline.wait_for_all_rows().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn records_wait_for_an_unavailable_registry() {
    let registry = Registry::shared().await;
    let mut fixture = RegistryPipeline::new(registry, 2).await;
    fixture.front.set_mode(RegistryMode::Unavailable);
    fixture.send(new_schema(registry).await).await;

    let process = fixture.pipeline.run();
    fixture.wait_for_log(&process, "HTTP 503").await;

    fixture.front.set_mode(RegistryMode::RequiresLogin("sink:first-4711"));
    fixture.assert_all_records_are_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn registry_stall_is_shown_in_log_readiness_metrics_and_status() {
    let registry = Registry::shared().await;
    let mut fixture = RegistryPipeline::new(registry, 2).await;
    let process = fixture.pipeline.run();
    let http = Http::of(&process).await;
    // An outage during the start is also logged by the check of the first records.
    fixture.wait_for_log(&process, "2 partitions claimed").await;

    for (mode, words) in [
        (RegistryMode::Unavailable, "is not available"),
        (RegistryMode::RequiresLogin("sink:other"), "refuses the login"),
        (RegistryMode::Unresponsive, "is slow to answer"),
    ] {
        fixture.front.set_mode(mode);
        let before = process.text().matches(words).count();
        fixture.send(new_schema(registry).await).await;
        fixture.shown(&http, words, true).await;
        fixture.front.set_mode(RegistryMode::Healthy);
        fixture.assert_all_records_are_rows().await;
        fixture.shown(&http, words, false).await;
        assert_eq!(process.text().matches(words).count(), before + 1, "{}", process.text());
    }
    assert!(!process.text().contains(PASSWORD));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_follower_that_lacks_a_schema_for_eight_seconds_causes_no_bad_record() {
    let registry = Registry::shared().await;
    let mut fixture = RegistryPipeline::new(registry, 1).await;
    fixture.pipeline.kafka_lines = section_with_defaults(fixture.front.url());
    fixture.send(new_schema(registry).await).await;
    let process = fixture.pipeline.run();
    fixture.assert_all_records_are_rows().await;
    let schema = new_schema(registry).await;
    fixture.front.set_mode(RegistryMode::MissingSchema(schema));
    fixture.send(schema).await;
    tokio::join!(
        tokio::time::sleep(Duration::from_secs(8)),
        fixture.wait_for_log(&process, "up to 1 min for it to catch up")
    );
    fixture.front.set_mode(RegistryMode::Healthy);
    fixture.assert_all_records_are_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_outage_of_two_minutes_and_a_restart_make_no_bad_record() {
    let mut registry = Registry::start().await;
    let mut fixture = RegistryPipeline::new(&registry, 2).await;
    fixture.pipeline.kafka_lines = section(registry.url());
    let both = async |registry: &Registry| {
        [schema_named(registry, "old").await, schema_named(registry, "new").await]
    };

    let [old, new] = both(&registry).await;
    fixture.send(old).await;
    let process = fixture.pipeline.run();
    fixture.assert_all_records_are_rows().await;

    registry.kill();
    fixture.send(old).await;
    fixture.assert_all_records_are_rows().await;
    fixture.send(new).await;
    fixture.wait_for_log(&process, "does not answer").await;
    tokio::time::sleep(Duration::from_secs(120)).await;

    registry.restart().await;
    fixture.wait_for_log(&process, "has lost schemas").await;
    // The registry stays empty for longer than the sink waits for a lagging one.
    tokio::time::sleep(Duration::from_secs(12)).await;
    assert_eq!(both(&registry).await, [old, new]);
    fixture.assert_all_records_are_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn unresponsive_registry_delays_neither_a_rebalance_nor_a_shutdown() {
    let registry = Registry::shared().await;
    let mut fixture = RegistryPipeline::new(registry, 2).await;
    fixture.send(new_schema(registry).await).await;
    let waiting = fixture.pipeline.run();
    fixture.assert_all_records_are_rows().await;

    fixture.front.set_mode(RegistryMode::Unresponsive);
    fixture.send(new_schema(registry).await).await;
    fixture.wait_for_log(&waiting, "is slow to answer").await;

    fixture.pipeline.kafka_lines = section(registry.url());
    let _other = fixture.pipeline.run();
    fixture.pipeline.wait_for_rows(fixture.pipeline.expected_rows() - 3).await;

    let shutdown = Stopwatch::start();
    waiting.terminate();
    assert_eq!(waiting.wait_exit(TIMEOUT).await, 0);
    assert!(shutdown.elapsed() < Duration::from_secs(5), "{:?}", shutdown.elapsed());
    fixture.assert_all_records_are_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_hundred_unknown_ids_do_not_cost_seconds_each() {
    let registry = Registry::shared().await;
    let mut fixture = RegistryPipeline::new(registry, 1).await;
    fixture.pipeline.sink_lines += "batch.rows = 1";
    fixture.send(new_schema(registry).await).await;
    let unknown = (1_000_000..1_000_100).flat_map(|schema| records(schema, 0, 0..1));
    fixture.pipeline.kafka.produce(&fixture.pipeline.topic, Vec::from_iter(unknown)).await;
    fixture.send(new_schema(registry).await).await;

    // With a wait of 2 s for each id, this run would miss its deadline.
    fixture.pipeline.run_until_end().await;
    fixture.pipeline.assert_exactly_once().await;
    assert_eq!(
        fixture.pipeline.schema.texts("SELECT reason FROM oncesink_dead_letters").await,
        ["unknown_schema"; 100]
    );
}
