//! The sinks of one process neither stall each other nor keep each other from recovering.

use oncesink_test_support::fleet::{Fleet, record};
use oncesink_test_support::kafka::{ApiKey, Kafka, Network};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually};

use crate::harness::{TIMEOUT, TestDatabase};

/// This mapping cannot start until the table has a unique index on `id`.
const UPSERT: &str = "table = { mode = 'upsert', key = ['id'], key_from = 'value', delete = 'none' }";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sinks_poll_the_end_offsets_together() {
    const SINKS: u64 = 10;
    let network = Network::in_front_of(Servers::shared().await.kafka().bootstrap());
    let kafka = Kafka::connect(&network.bootstrap());
    let schema = Schema::make("polls").await;
    let mut fleet = Fleet::new(&kafka, schema.url(), schema.url()).await;
    let topics = fleet.topics(SINKS as usize, 1).await;
    topics.chunks(1).for_each(|topic| fleet.add_sink(topic, ""));
    let _process = fleet.run().await;
    fleet.stream(&topics, 1, 1).await;

    // Each sink sends one heartbeat a second. Alone, it would send four requests for offsets in that time.
    let requests = || [ApiKey::Heartbeat, ApiKey::ListOffsets].map(|api| network.requests("oncesink", api));
    let before = requests();
    eventually(TIMEOUT, async || (requests()[0] >= before[0] + 5 * SINKS).then_some(())).await;

    let after = requests();
    let [heartbeats, polls] = [0, 1].map(|kind| after[kind] - before[kind]);
    assert!((1..2 * heartbeats).contains(&polls), "{polls} requests for offsets and {heartbeats} heartbeats");
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_sink_starts_again_and_halts_a_rollout_until_then() {
    let kafka = Servers::shared().await.kafka();
    let schema = Schema::make("restart").await;
    let mut fleet = Fleet::new(kafka, schema.url(), schema.url()).await;
    let topics = fleet.topics(2, 1).await;
    let (failing, healthy) = topics.split_at(1);
    fleet.add_sink(failing, UPSERT);
    fleet.add_sink(healthy, "");
    kafka.fill(&failing[0], 1, 3, record).await;

    let process = fleet.run().await;
    let http = Http::of(&process).await;
    fleet.stream(healthy, 1, 3).await;
    process.wait_for_line(|line| line.text.contains("starting it again in 4 s"), TIMEOUT).await;
    let (status, reason) = http.get("/startedz").await;
    assert!(status == 503 && reason.contains("unique"), "{status}: {reason}");

    schema.execute(&format!("CREATE UNIQUE INDEX ON {} (id)", failing[0])).await;
    fleet.wait_for_rows(&topics, 3).await;
    eventually(TIMEOUT, async || (http.get("/startedz").await.0 == 200).then_some(())).await;
    http.scrape_until(TIMEOUT, |scrape| scrape.sum("oncesink_sink_up", &[]) == 2.0).await;

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn process_exits_once_all_sinks_have_failed() {
    let schema = Schema::make("all_failed").await;
    let mut fleet = Fleet::new(Servers::shared().await.kafka(), schema.url(), schema.url()).await;
    for topic in fleet.topics(2, 1).await.chunks(1) {
        fleet.add_sink(topic, UPSERT);
    }

    let process = fleet.run().await;

    assert_eq!(process.wait_exit(TIMEOUT).await, 3, "{}", process.text());
}
