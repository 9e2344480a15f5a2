//! A partition without a leader or a reader is reported, and an ordinary rebalance is not.

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Network};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually_within};

use super::wait_until_ready;
use crate::harness::{TIMEOUT, TestPipeline};

async fn wait_for_stall(http: &Http, cause: &str) {
    http.scrape_until(TIMEOUT, |scrape| scrape.sum("oncesink_standstills", &[("cause", cause)]) == 1.0).await;
}

async fn wait_for_check(pipeline: &TestPipeline, code: i32, text: &str) {
    let check = async || {
        let output = pipeline.cli("status --check").await;
        (output.code, output.out)
    };
    eventually_within(TIMEOUT, check, |(found, out)| *found == code && out.contains(text)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_partition_without_a_leader_is_blocked_until_its_broker_returns() {
    let cluster = KafkaCluster::start(KafkaOptions::three()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "leader", 3).await;
    kafka.create_topic_on("single", &[3]).await;
    pipeline.more_topics = ", 'single'".to_owned();
    pipeline.sink_lines = format!("table.table = '{}'", pipeline.topic);
    let process = pipeline.run();
    let http = Http::of(&process).await;
    wait_until_ready(&http).await;

    // The replicated partitions elect another leader, and are not reported.
    cluster.broker(3).kill9();
    wait_for_stall(&http, "leader").await;
    wait_for_check(&pipeline, 1, "it has no leader").await;
    assert_eq!(http.scrape().await.state("single", 0).as_deref(), Some("blocked"));
    assert_eq!(process.text().matches("it has no leader").count(), 1, "{}", process.text());

    cluster.broker(3).restart().await;
    wait_until_ready(&http).await;
    wait_for_check(&pipeline, 0, "running").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_missed_assignment_is_reported_and_repaired() {
    let mut pipeline = TestPipeline::new("missed", 2).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    pipeline.kafka_lines = "group.protocol = 'consumer'".to_owned();
    let [staying, leaving] = [pipeline.run(), pipeline.run()];
    let http = Http::of(&staying).await;
    for http in [&Http::of(&leaving).await, &http] {
        http.scrape_until(TIMEOUT, |scrape| {
            scrape.sum("oncesink_partition_state", &[("state", "running")]) == 1.0
        })
        .await;
    }

    network.hide_assignments("oncesink", true);
    leaving.terminate();
    wait_for_stall(&http, "group").await;
    wait_for_check(&pipeline, 1, "nobody reads it").await;

    network.hide_assignments("oncesink", false);
    pipeline.produce(1).await;
    pipeline.wait_for_all_rows().await;
    wait_until_ready(&http).await;
    wait_for_check(&pipeline, 0, "running").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_check_waits_for_an_ordinary_rebalance() {
    let mut pipeline = TestPipeline::new("check_rebalance", 3).await;
    pipeline.kafka_lines = "session.timeout.ms = 6000".to_owned();
    let [staying, leaving, killed] = [(); 3].map(|()| pipeline.run());
    for process in [&staying, &leaving, &killed] {
        let http = Http::of(process).await;
        http.scrape_until(TIMEOUT, |scrape| scrape.partitions(&pipeline.topic).len() == 1).await;
    }

    // The rebalance lasts until the session of the killed process times out.
    killed.kill9();
    leaving.terminate();
    leaving.wait_exit(TIMEOUT).await;

    pipeline.cli("status --check").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_matched_topic_that_is_deleted_during_its_claim_leaves_no_stall() {
    let mut pipeline = TestPipeline::new("matched", 1).await;
    let matched = format!("{}_more", pipeline.topic);
    pipeline.more_topics = format!(", '^{matched}'");
    pipeline.sink_lines = format!("table.table = '{}'", pipeline.topic);
    let process = pipeline.run();
    let http = Http::of(&process).await;
    wait_until_ready(&http).await;

    // The claim is retried for as long as its offset row cannot be created.
    pipeline.schema.execute(&format!("ALTER TABLE kafka_offsets ADD CHECK (topic <> '{matched}')")).await;
    pipeline.kafka.create_topic(&matched, 1, &[]).await;
    process.wait_for_line(|line| line.text.contains("claim: "), TIMEOUT).await;
    pipeline.kafka.delete_topic(&matched).await;

    http.scrape_until(TIMEOUT, |scrape| scrape.partitions(&matched).is_empty()).await;
    wait_until_ready(&http).await;
}
