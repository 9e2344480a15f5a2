//! Partitions that are blocked or assigned to an unrelated consumer, while other partitions continue.

use std::time::Duration;

use oncesink_test_support::scrape::Http;
use oncesink_test_support::{eventually, eventually_within};
use rdkafka::consumer::{BaseConsumer, Consumer};

use super::{EACH, ready, readyz_says};
use crate::harness::{TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, command_output};

/// Another program in the sink's group, as a member that has what it was given.
pub(super) async fn member<P: TestDatabase>(pipeline: &TestPipeline<P>, assignor: &str) -> BaseConsumer {
    let mut config = pipeline.kafka.client_config();
    config
        .set("group.id", &pipeline.topic)
        .set("client.id", "stranger")
        .set("partition.assignment.strategy", assignor);
    let consumer: BaseConsumer = config.create().expect("a consumer");
    consumer.subscribe(&[&pipeline.topic]).expect("subscribing");
    let joined = async || {
        consumer.poll(Duration::ZERO);
        (consumer.assignment().expect("an assignment").count() > 0).then_some(())
    };
    eventually(TIMEOUT, joined).await;
    consumer
}

/// Another program gets a part of the partitions: its lag stays a metric, and it is named.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn partitions_in_a_strangers_hands_are_told_with_their_lag() {
    let mut pipeline = TestPipeline::new("still_stranger", 2).await;
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    pipeline.wait_for_all_rows().await;
    let stranger = member(&pipeline, "cooperative-sticky").await;
    let assignment = stranger.assignment().expect("an assignment");
    let partition = assignment.elements()[0].partition();
    pipeline.produce(EACH).await;
    let says = "the consumer group assigned it to stranger at ";
    process.wait_for_line(move |line| line.text.contains(says), TIMEOUT).await;
    readyz_says(&http, 200, says).await;
    let scrape = http
        .scrape_until(TIMEOUT, |scrape| {
            scrape.partition("oncesink_lag_records", &pipeline.topic, partition) == Some(EACH as f64)
        })
        .await;
    assert_eq!(scrape.state(&pipeline.topic, partition).as_deref(), Some("elsewhere"));
    // It leaves. Closing it would wait for callbacks that nobody serves any more.
    stranger.unsubscribe();
    let left = async || {
        stranger.poll(Duration::from_millis(10));
        pipeline.schema.count(&pipeline.topic).await
    };
    eventually_within(TIMEOUT, left, |rows| *rows >= pipeline.expected_rows()).await;
    std::mem::forget(stranger);
    pipeline.wait_for_all_rows().await;
    ready(&http).await;
    assert_eq!(http.scrape().await.state(&pipeline.topic, partition).as_deref(), Some("running"));
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_is_called_caught_up_while_a_partition_is_blocked_and_the_sink_is_named() {
    let mut pipeline = TestPipeline::new("still_caught", 2).await;
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    process.wait_for_line(|line| line.text.contains("caught up"), TIMEOUT).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{0}\" RENAME TO {0}_away", pipeline.topic)).await;
    let record = pipeline.records(0, 1);
    pipeline.kafka.produce(&pipeline.topic, record).await;
    let blocked = format!("{}/0: ", pipeline.topic);
    let line = process
        .wait_for_line(
            move |line| line.text.contains(&blocked) && line.text.contains("trying again"),
            TIMEOUT,
        )
        .await;
    assert!(line.text.contains("[sinks.ledger.table]") && !line.text.contains("<name>"), "{line:?}");
    let status = async || {
        let (_, lines) = pipeline.command(&["status"]).run(TIMEOUT).await;
        lines.into_iter().map(|line| line.text).find(|text| text.contains(&format!("{}/0", pipeline.topic)))
    };
    eventually(TIMEOUT, || async { status().await.filter(|text| text.contains("  blocked  ")) }).await;
    let said = process.lines().iter().filter(|line| line.text.contains("caught up")).count();
    assert_eq!(said, 1, "{}", process.text());
}

/// No state can be written into the rows then, and the partition of the other writer has nothing to fail with.
#[tokio::test(flavor = "multi_thread")]
async fn a_grant_on_the_offsets_that_is_taken_away_is_told_although_one_partition_is_idle() {
    let mut pipeline = TestPipeline::new("still_offsets", 2).await;
    pipeline.url = pipeline.schema.account("secret").await;
    pipeline.sink_lines = "writers = 2".into();
    pipeline.produce(EACH).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    pipeline.wait_for_all_rows().await;
    pipeline
        .schema
        .execute(&format!("REVOKE UPDATE ON kafka_offsets FROM s_{}", pipeline.schema.name()))
        .await;
    let record = pipeline.records(0, 1);
    pipeline.kafka.produce(&pipeline.topic, record).await;
    let says = "permission denied for table kafka_offsets. GRANT the missing privilege";
    process.wait_for_line(move |line| line.text.contains(says), TIMEOUT).await;
    readyz_says(&http, 503, says).await;
    let told = command_output(pipeline.command(&["status"]).run(TIMEOUT).await).assert_success();
    let line = told.lines().find(|line| line.contains("  blocked  ")).expect(&told);
    pipeline.schema.execute(line.split_once("Run: ").expect(line).1).await;
    pipeline.wait_for_all_rows().await;
    ready(&http).await;
}
