//! A fenced broker answers with metadata that lists no brokers.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::ApiKey;
use oncesink_test_support::scrape::Http;

use super::{CLIENT, behind_proxy};
use crate::harness::{TIMEOUT, TestPipeline};

const UNAVAILABLE: &str = "Kafka is unavailable";

async fn wait_for_page(http: &Http, condition: impl Fn(&str) -> bool) {
    eventually_within(TIMEOUT, || http.get("/"), |(_, page)| condition(page)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_whose_page_is_viewed_survives_and_lists_no_other_topics() {
    let mut pipeline = TestPipeline::new("no_brokers", 1).await;
    let network = behind_proxy(&mut pipeline);
    pipeline.produce(10).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    pipeline.wait_for_all_rows().await;

    // Each refresh of the page describes the group.
    let describes = || network.requests(CLIENT, ApiKey::DescribeGroups);
    let (listings_before, describes_before) = (network.topic_listings(CLIENT), describes());
    wait_for_page(&http, |page| page.contains(&pipeline.topic) && describes() >= describes_before + 2).await;
    assert_eq!(network.topic_listings(CLIENT), listings_before);

    network.hide_brokers(CLIENT, true);
    wait_for_page(&http, |page| page.contains(UNAVAILABLE)).await;

    network.hide_brokers(CLIENT, false);
    pipeline.produce(10).await;
    pipeline.wait_for_all_rows().await;
    wait_for_page(&http, |page| page.contains(&pipeline.topic) && !page.contains(UNAVAILABLE)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn commands_fail_and_a_start_waits() {
    let mut pipeline = TestPipeline::new("no_brokers_start", 1).await;
    let network = behind_proxy(&mut pipeline);
    network.hide_brokers(CLIENT, true);
    pipeline.produce(10).await;

    let process = pipeline.run();
    pipeline.cli("check").await.assert_failure(3, "Kafka does not answer");
    pipeline.cli("status --check").await.assert_failure(1, "Kafka does not answer");
    process.wait_for_line(|line| line.text.contains("waiting for Kafka"), TIMEOUT).await;

    network.hide_brokers(CLIENT, false);
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_page_notices_an_outage_of_kafka_while_the_database_is_down() {
    let mut pipeline = TestPipeline::new("both_down", 1).await;
    let network = behind_proxy(&mut pipeline);
    pipeline.url = format!("postgres://app@127.0.0.1:{}/shop", oncesink_test_support::free_port());
    let process = pipeline.command(&["monitor", "--interval", "1"]).start();
    let http = Http::of(&process).await;
    let is_kafka_up = async || {
        let status: serde_json::Value = serde_json::from_str(&http.get("/status").await.1).ok()?;
        status["connections"][0]["up"].as_bool()
    };

    eventually_within(TIMEOUT, is_kafka_up, |is_up| *is_up == Some(true)).await;
    network.silence(CLIENT);
    eventually_within(TIMEOUT, is_kafka_up, |is_up| *is_up == Some(false)).await;
}
