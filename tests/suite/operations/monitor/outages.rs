//! If Kafka or the database does not answer, the monitor reports it and stops exporting the lag.

use std::time::Duration;

use oncesink_test_support::kafka::{DistantBroker, Network};
use oncesink_test_support::proxy::Proxy;

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn no_lag_is_served_while_a_side_does_not_answer() {
    let mut pipeline = TestPipeline::new("monitor_outage", 1).await;
    pipeline.produce(1).await;
    pipeline.run_until_end().await;
    pipeline.produce(2).await;
    let proxy = Proxy::start(&pipeline.url);
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    (pipeline.url, pipeline.brokers) = (proxy.url().to_owned(), network.bootstrap());

    // It also starts during an outage.
    proxy.refuse();
    let (process, http) = monitor(&pipeline, &[]).await;
    let is_down = async |side: &str, summary: &str| {
        let scrape = scrape_until(&http, |scrape| {
            scrape.value(UP, &[("side", side)]) == Some(0.0) && scrape.sum(UP, &[]) == 1.0
        })
        .await;
        assert_eq!(scrape.of(LAG, &[]).chain(scrape.of(LAG_SECONDS, &[])).count(), 0, "{scrape:?}");
        let found = status(&http, |status| status["summary"] == summary).await;
        assert!(
            found["flow"]["lag_records"].is_null() && found["problems"][0]["reason"].is_string(),
            "{found}"
        );
        assert_eq!((http.get("/readyz").await.0, http.get("/healthz").await.0), (503, 200));
    };
    let has_recovered = async || {
        scrape_until(&http, |scrape| scrape.value(LAG, &[]) == Some(2.0) && scrape.sum(UP, &[]) == 2.0).await;
    };
    is_down("database", "The database is unavailable").await;
    proxy.pass();
    has_recovered().await;

    network.silence("oncesink");
    is_down("kafka", "Kafka is unavailable").await;
    network.pass("oncesink");
    has_recovered().await;

    proxy.refuse();
    proxy.cut_sessions();
    is_down("database", "The database is unavailable").await;
    assert!(process.text().contains("available again"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_flags_get_one_clear_error() {
    for (flags, message) in [
        ("", "To monitor without a file, use --target"),
        ("--target http://db/shop", "--target: write a URL like"),
        ("--target sqlite:a.db --listen 9720", "expected an IP address and a port"),
        ("--brokers 127.0.0.1:1", "--target"),
    ] {
        let launch =
            Launch::new(env!("CARGO_BIN_EXE_oncesink")).arg("monitor").args(flags.split_whitespace());
        let (code, lines) = launch.run(TIMEOUT).await;
        assert!(
            code == 2 && lines.iter().any(|line| line.text.contains(message)),
            "{flags}: {code} {lines:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn forty_groups_are_described_by_a_slow_broker() {
    let mut pipeline = TestPipeline::new("monitor_slow", 1).await;
    let rows = format!(
        "INSERT INTO kafka_offsets (consumer_group, topic, partition_id, last_offset)
         SELECT '{0}_' || n, '{0}', 0, 0 FROM generate_series(1, 40) AS n",
        pipeline.topic
    );
    pipeline.schema.execute(&rows).await;
    let broker =
        DistantBroker::in_front_of(pipeline.kafka.bootstrap(), Duration::ZERO, Duration::from_millis(80));
    pipeline.brokers = broker.bootstrap();

    let (_process, http) = monitor(&pipeline, &[]).await;

    scrape_until(&http, |scrape| scrape.sum(STATE, &[("state", "no process")]) == 40.0).await;
}
