//! Passing over a large aborted transaction is progress, although the Kafka client delivers nothing.

use std::time::Duration;

use oncesink_test_support::kafka::{DistantBroker, Record};
use oncesink_test_support::scrape::Http;

use crate::harness::{TIMEOUT, TestPipeline};

const ROUND_TRIP: Duration = Duration::from_millis(100);

/// Appends an aborted transaction that takes this many seconds to pass with small fetches, and then committed
/// records. Returns the broker through which it takes that long.
async fn append_aborted(pipeline: &mut TestPipeline, seconds: usize) -> DistantBroker {
    let mut transaction = pipeline.kafka.begin_as(&[("batch.num.messages", "1")], TIMEOUT).await;
    let record = Record::to(0).value(vec![b'x'; 40_000]).timestamp(1_000_000);
    transaction.produce(&pipeline.topic, vec![record; seconds * 10]).await;
    transaction.abort().await;
    pipeline.produce(5).await;

    DistantBroker::in_front_of(pipeline.kafka.bootstrap(), ROUND_TRIP, Duration::ZERO)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn sink_passes_aborted_records_without_replacing_its_client() {
    let mut pipeline = TestPipeline::new("aborted_sink", 1).await;
    pipeline.produce(5).await;
    let broker = append_aborted(&mut pipeline, 14).await;
    pipeline.brokers = broker.bootstrap();
    // The watchdog allows twice the socket timeout. The fetch size must also work without further options.
    pipeline.kafka_lines = "socket.timeout.ms = 4000\nfetch.max.bytes = 1000".to_owned();

    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    assert!(!process.text().contains("creating a new client"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn verify_passes_aborted_records() {
    let mut pipeline = TestPipeline::new("aborted_verify", 1).await;
    pipeline.produce(5).await;
    let broker = append_aborted(&mut pipeline, 33).await;
    pipeline.run_until_end().await;

    pipeline.brokers = broker.bootstrap();
    pipeline.kafka_lines = "fetch.max.bytes = 1000".to_owned();
    let (code, lines) = pipeline.command(&["verify"]).run(3 * TIMEOUT).await;

    assert_eq!(code, 0, "{lines:#?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn lag_exporter_reports_an_age_in_front_of_aborted_records() {
    let mut pipeline = TestPipeline::new("aborted_monitor", 1).await;
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    let broker = append_aborted(&mut pipeline, 6).await;
    pipeline.brokers = broker.bootstrap();

    let monitor = pipeline.command(&["monitor", "--interval", "1"]).start();

    let http = Http::of(&monitor).await;
    http.scrape_until(TIMEOUT, |scrape| scrape.value("oncesink_group_lag_seconds", &[]) > Some(1e9)).await;
}
