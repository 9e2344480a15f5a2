//! Sinks for two databases that share a consumer group, so that each gets only part of the records.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{ApiKey, Network};
use oncesink_test_support::scrape::Http;

use super::{RECORDS_PER_PARTITION, wait_for_readyz, wait_until_ready};
use crate::harness::{Mysql, Sqlite, TIMEOUT, TestDatabase, TestPipeline};

const CONFLICT: &str = "has partitions, but does not write them to this database";

/// Returns a pipeline with the same topic and consumer group, but another database.
async fn second_database<P: TestDatabase>(first: &TestPipeline) -> TestPipeline<P> {
    let mut second = TestPipeline::<P>::create("second_database", first.partitions).await;
    second.schema.execute(&format!("ALTER TABLE \"{}\" RENAME TO \"{}\"", second.topic, first.topic)).await;
    second.topic.clone_from(&first.topic);
    second.kafka_lines.clone_from(&first.kafka_lines);
    second
}

async fn both_sides_report_the_conflict<P: TestDatabase>(kafka_lines: &str) {
    let mut first = TestPipeline::new("two_databases", 2).await;
    first.kafka_lines = kafka_lines.into();
    let second = second_database::<P>(&first).await;
    first.produce(RECORDS_PER_PARTITION).await;
    let first_process = first.run();
    first.wait_for_all_rows().await;
    first.cli("check").await.assert_success();
    second.cli("check").await.assert_failure(3, CONFLICT);

    let second_process = second.run();
    for process in [&first_process, &second_process] {
        wait_for_readyz(&Http::of(process).await, 503, CONFLICT).await;
        assert_eq!(process.text().matches(CONFLICT).count(), 1, "{}", process.text());
    }
    first.produce(RECORDS_PER_PARTITION).await;
    let http = Http::of(&first_process).await;
    http.scrape_until(TIMEOUT, |scrape| {
        scrape.sum("oncesink_lag_records", &[]) == RECORDS_PER_PARTITION as f64
    })
    .await;
    let stored_reasons =
        || first.schema.number("SELECT count(*) FROM oncesink_events WHERE kind = 'blocked'");
    eventually_within(TIMEOUT, stored_reasons, |count| *count > 0).await;
    let (check, first_status, second_status) =
        tokio::join!(first.cli("check"), first.cli("status --check"), second.cli("status --check"));
    check.assert_failure(3, CONFLICT);
    first_status.assert_failure(1, "writes to another database");
    second_status.assert_failure(1, "writes to another database");

    second_process.terminate();
    first.wait_for_all_rows().await;
    wait_until_ready(&http).await;
    first.cli("check").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn check_the_log_readyz_and_status_report_the_conflict() {
    both_sides_report_the_conflict::<Sqlite>("").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_conflict_is_reported_with_the_consumer_protocol_and_a_configured_client_id() {
    both_sides_report_the_conflict::<Mysql>("group.protocol = 'consumer'\nclient.id = 'shop'").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_batch_job_ends_although_its_rows_were_claimed_by_an_earlier_run() {
    let mut first = TestPipeline::new("two_databases_job", 1).await;
    let second = second_database::<Sqlite>(&first).await;
    first.produce(RECORDS_PER_PARTITION).await;
    second.run_until_end().await;
    first.produce(RECORDS_PER_PARTITION).await;
    let _process = first.run();
    first.wait_for_all_rows().await;
    second.cli("status --check").await.assert_failure(1, CONFLICT);
    second.cli("run --until-end").await.assert_failure(4, CONFLICT);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn peers_with_paused_partitions_and_different_urls_are_no_conflict() {
    let mut pipeline = TestPipeline::new("one_database", 2).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    pipeline.sink_lines = "timeout = '2 s'".into();
    pipeline.produce(RECORDS_PER_PARTITION).await;
    let first = pipeline.run();
    pipeline.wait_for_all_rows().await;
    pipeline.cli("pause @ --reason test").await.assert_success();
    pipeline.produce(RECORDS_PER_PARTITION).await;
    pipeline.url = pipeline.url.replace("127.0.0.1", "localhost");
    let second = pipeline.run();
    // Each process lists the group once per check.
    let checks = async || network.requests("oncesink", ApiKey::ListGroups);
    eventually_within(TIMEOUT, checks, |checks| *checks >= 12).await;
    pipeline.cli("check").await.assert_success();
    pipeline.cli("run --until-end").await.assert_failure(4, "stopped or paused");
    for process in [first, second] {
        assert!(!process.text().contains(CONFLICT), "{}", process.text());
    }
}
