//! Situations in which records are not written, although the offsets alone look healthy.

use std::time::Duration;

use oncesink_test_support::kafka::Record;

use super::*;
use crate::harness::{Sqlite, on_all, row};

on_all!(several_rows_for_one_partition_give_a_warning_and_no_lag);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_open_transaction_has_an_age_and_is_named() {
    let mut pipeline = TestPipeline::new("monitor_open", 1).await;
    pipeline.produce(2).await;
    let process = pipeline.run();
    let sink = Http::of(&process).await;
    pipeline.wait_for_all_rows().await;
    let mut open = pipeline.kafka.begin(Duration::from_secs(600)).await;
    open.produce(&pipeline.topic, [Record::to(0).value(row(0, 99)).timestamp(timestamp_seconds_ago(1000))])
        .await;
    pipeline.produce(3).await;
    let (_monitor, http) = monitor(&pipeline, &[]).await;
    scrape_until(&http, |scrape| scrape.value(LAG_SECONDS, &[]) >= Some(1000.0)).await;
    let reason = "a producer's transaction at offset 2 is still open";
    pipeline.cli("status --check").await.assert_failure(1, reason);
    status(&http, |status| {
        status["problems"][0]["reason"].as_str().is_some_and(|text| text.contains(reason))
    })
    .await;
    sink.scrape_until(TIMEOUT, |scrape| scrape.value("oncesink_lag_seconds", &[]) >= Some(1000.0)).await;
    open.abort().await;
    pipeline.wait_for_all_rows().await;
    sink.scrape_until(TIMEOUT, |scrape| scrape.value("oncesink_lag_seconds", &[]) == Some(0.0)).await;
    scrape_until(&http, |scrape| {
        scrape.value(LAG_SECONDS, &[]) == Some(0.0) && scrape.sum(STATE, &[("state", "running")]) == 1.0
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn offsets_that_expire_during_a_pause_or_an_outage_are_critical() {
    let mut pipeline = TestPipeline::<Sqlite>::create("monitor_expired", 2).await;
    pipeline.produce(2).await;
    pipeline.run_until_end().await;
    pipeline.cli("pause @/0 --reason test").await.assert_success();
    pipeline.produce(5).await;
    for partition in [0, 1] {
        pipeline.kafka.delete_records(&pipeline.topic, partition, 5).await;
    }
    let (_monitor, http) = monitor(&pipeline, &[]).await;
    let is_loss = |problem: &Value| {
        problem["level"] == "critical" && problem["reason"].to_string().contains("deleted offsets 2 to 4")
    };
    status(&http, |status| is_loss(&status["problems"][0]) && is_loss(&status["problems"][1])).await;
    pipeline.cli("resume @/0").await.assert_failure(1, "--to earliest");
    pipeline.sink_lines = "on_expired = 'earliest'".to_owned();
    pipeline.cli("resume @/0").await.assert_success();
}

async fn several_rows_for_one_partition_give_a_warning_and_no_lag<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("monitor_groups", 1).await;
    pipeline.produce(10).await;
    let topic = &pipeline.topic;
    let tables = format!(
        "CREATE TABLE plain (topic varchar(99), group_id varchar(99), partition_id integer, last_offset bigint);
         INSERT INTO plain VALUES ('{topic}', 'g', 0, 4), ('{topic}', '{topic}', 0, 9);
         CREATE VIEW named AS SELECT group_id AS consumer_group, topic, partition_id, last_offset FROM plain"
    );
    pipeline.schema.execute(&tables).await;
    let (_plain, plain) = monitor(&pipeline, &["--offsets", "plain", "--group", topic]).await;
    let (_named, named) = monitor(&pipeline, &["--offsets", "named", "--group", topic]).await;
    status(&plain, |status| status["problems"][0]["reason"].to_string().contains("CREATE VIEW")).await;
    assert_eq!(scrape_until(&plain, |_| true).await.of(LAG, &[]).count(), 0);
    scrape_until(&named, |scrape| scrape.value(LAG, &[]) == Some(1.0)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn no_command_is_offered_for_a_group_that_the_configuration_lacks() {
    let pipeline = TestPipeline::<Sqlite>::create("monitor_retired", 1).await;
    let retired = "INSERT INTO kafka_offsets (consumer_group, topic, partition_id, last_offset)";
    pipeline.schema.execute(&format!("{retired} VALUES ('old-{0}', '{0}', 0, 0)", pipeline.topic)).await;
    let process = pipeline.command(&["monitor", "--interval", "1"]).start();
    let is_retired = |problem: &Value| {
        problem["reason"].to_string().contains("has no sink with this consumer group")
            && problem["fixes"][0].is_null()
    };
    status(&Http::of(&process).await, |status| {
        status["problems"].as_array().is_some_and(|all| all.iter().any(is_retired))
    })
    .await;
}
