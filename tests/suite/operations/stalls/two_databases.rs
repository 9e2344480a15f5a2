//! Sinks for two databases that share a consumer group. A new one waits outside the group. If both have offsets,
//! each gets only part of the records, and says so.

use std::time::Instant;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{ApiKey, Loss, Network, Reply};
use oncesink_test_support::process::Process;
use oncesink_test_support::scrape::Http;

use super::{RECORDS_PER_PARTITION, wait_for_readyz, wait_until_ready};
use crate::harness::{Mysql, Sqlite, TIMEOUT, TestDatabase, TestPipeline};

const CONFLICT: &str = "has partitions, but does not write them to this database";
const WAITS: &str = "This process waits outside the group";

/// Returns a pipeline with the same topic and consumer group, but another database.
async fn second_database<P: TestDatabase>(first: &TestPipeline) -> TestPipeline<P> {
    let mut second = TestPipeline::<P>::create("second_database", first.partitions).await;
    second.schema.execute(&format!("ALTER TABLE \"{}\" RENAME TO \"{}\"", second.topic, first.topic)).await;
    second.topic.clone_from(&first.topic);
    second.kafka_lines.clone_from(&first.kafka_lines);
    second
}

/// Starts a sink, and returns it with a pipeline for a second database once it has written its records.
async fn live_sink_and_second_database(kafka_lines: &str) -> (TestPipeline, Process, TestPipeline<Sqlite>) {
    let mut first = TestPipeline::new("newcomer", 2).await;
    first.kafka_lines = kafka_lines.into();
    let second = second_database(&first).await;
    first.produce(RECORDS_PER_PARTITION).await;
    let process = first.run();
    first.wait_for_all_rows().await;
    (first, process, second)
}

async fn start_waiting(pipeline: &TestPipeline<Sqlite>) -> (Process, Http) {
    let process = pipeline.run();
    let http = Http::of(&process).await;
    wait_for_readyz(&http, 503, WAITS).await;
    assert_eq!(http.get("/startedz").await.0, 200);
    (process, http)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_new_sink_for_another_database_takes_no_partitions_and_runs_in_its_own_group() {
    let (mut first, _live, second) = live_sink_and_second_database("").await;
    let advice = "set sinks.ledger.group to a new name";
    let ((waiting, _), check) = tokio::join!(start_waiting(&second), second.cli("check"));
    check.assert_failure(3, advice);
    first.produce(RECORDS_PER_PARTITION).await;
    first.wait_for_all_rows().await;

    waiting.terminate();
    assert_eq!(waiting.wait_exit(TIMEOUT).await, 0);
    assert_eq!(second.schema.count("kafka_offsets").await, 0);

    assert!(waiting.text().contains(advice), "{}", waiting.text());
    let own_group = second.config().replace("group = \"", "group = \"copy_of_");
    let (code, lines) =
        second.command(&["run", "--until-end"]).file("oncesink.toml", &own_group).run(TIMEOUT).await;
    assert_eq!((code, second.count().await), (0, first.expected_rows()), "{lines:#?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_new_batch_job_fails_and_a_waiting_sink_joins_once_it_has_offsets() {
    let (_first, _live, second) = live_sink_and_second_database("group.protocol = 'consumer'").await;
    second.cli("run --until-end").await.assert_failure(3, CONFLICT);

    let _waiting = start_waiting(&second).await;
    second.cli("reset @ --to earliest --reason test").await.assert_success();
    second.wait_for_rows(RECORDS_PER_PARTITION).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_wait_outlasts_a_restart_and_an_outage_and_ends_when_the_group_stays_empty() {
    let (mut first, live, mut second) = live_sink_and_second_database("").await;
    let network = Network::in_front_of(first.kafka.bootstrap());
    second.brokers = network.bootstrap();
    let (_waiting, http) = start_waiting(&second).await;
    let see_group_twice = async || {
        let looks = async || network.requests("oncesink", ApiKey::DescribeGroups);
        let before = looks().await;
        eventually_within(TIMEOUT, looks, |looks| *looks >= before + 2).await;
    };

    live.terminate();
    assert_eq!(live.wait_exit(TIMEOUT).await, 0);
    see_group_twice().await;
    let live = first.run();
    first.produce(RECORDS_PER_PARTITION).await;
    first.wait_for_all_rows().await;

    let lost = Reply { api: ApiKey::DescribeGroups, containing: Vec::new(), nth: 1 };
    let lost = network.lose_reply("oncesink", lost, Loss::Swallow);
    eventually_within(TIMEOUT, async || lost.has_happened(), |is_lost| *is_lost).await;
    see_group_twice().await;
    wait_for_readyz(&http, 503, WAITS).await;

    live.terminate();
    let stopped = Instant::now();
    eventually_within(TIMEOUT * 2, || second.count(), |count| *count == first.expected_rows()).await;
    assert!(stopped.elapsed().as_secs() >= 60);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_start_that_would_be_refused_does_not_wait() {
    let (first, _live, second) = live_sink_and_second_database("").await;
    second
        .schema
        .execute(&format!("INSERT INTO \"{}\" (partition_id, seq) VALUES (0, 0)", first.topic))
        .await;
    second.cli("run").await.assert_failure(3, "The sink has run before");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_static_member_does_not_wait_for_its_own_last_run() {
    let mut first = TestPipeline::new("static_again", 1).await;
    first.kafka_lines = "group.instance.id = 'app'\nsession.timeout.ms = 300000".into();
    let second = second_database::<Sqlite>(&first).await;
    first.produce(RECORDS_PER_PARTITION).await;

    first.run_until_end().await;
    second.run_until_end().await;
    assert_eq!(second.count().await, RECORDS_PER_PARTITION);
}

#[tokio::test(flavor = "multi_thread")]
async fn replicas_that_start_together_do_not_wait() {
    let mut pipeline = TestPipeline::new("replicas", 3).await;
    pipeline.produce(RECORDS_PER_PARTITION).await;
    let replicas = [(); 3].map(|()| pipeline.run());
    pipeline.wait_until_shared_by(&replicas.each_ref()).await;
    pipeline.wait_for_all_rows().await;
    for replica in replicas {
        assert!(!replica.text().contains(CONFLICT), "{}", replica.text());
    }
}

async fn both_sides_report_the_conflict<P: TestDatabase>(kafka_lines: &str) {
    let mut first = TestPipeline::new("two_databases", 2).await;
    first.kafka_lines = kafka_lines.into();
    let second = second_database::<P>(&first).await;
    second.run_until_end().await;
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
#[ignore = "slow"]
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
