//! A client that makes no progress is replaced, but only while the brokers are reachable.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{ApiKey, Loss, Reply};
use oncesink_test_support::scrape::Http;

use super::{CLIENT, behind_proxy};
use crate::harness::{TIMEOUT, TestPipeline};

const REPLACED: &str = "oncesink_clients_replaced_total";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_consumer_that_does_not_join_is_replaced() {
    let mut pipeline = TestPipeline::new("stalled_join", 1).await;
    let network = behind_proxy(&mut pipeline);
    // librdkafka would wait this long for the reply.
    pipeline.kafka_lines = "max.poll.interval.ms = 900000".into();
    network.lose_reply(
        CLIENT,
        Reply { api: ApiKey::JoinGroup, containing: Vec::new(), nth: 1 },
        Loss::Swallow,
    );

    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    assert_eq!(Http::of(&process).await.scrape().await.sum(REPLACED, &[("cause", "join")]), 1.0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_sink_recovers_from_metadata_without_brokers() {
    let mut pipeline = TestPipeline::new("stalled_metadata", 2).await;
    let network = behind_proxy(&mut pipeline);
    pipeline.produce(10).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    pipeline.wait_for_all_rows().await;

    network.hide_brokers(CLIENT, true);
    network.cut(CLIENT);
    process.wait_for_line(|line| line.text.contains("Kafka does not answer"), TIMEOUT).await;
    assert_eq!(http.scrape().await.sum(REPLACED, &[]), 0.0, "a new consumer would not help yet");

    network.hide_brokers(CLIENT, false);
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;
    http.scrape_until(TIMEOUT, |scrape| scrape.sum("oncesink_high_watermark_offset", &[]) == 40.0).await;
    eventually_within(TIMEOUT, || http.get("/readyz"), |(_, text)| text == "ok\n").await;
}
