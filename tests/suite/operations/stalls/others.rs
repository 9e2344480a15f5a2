//! Partitions that are blocked or assigned to an unrelated consumer, while other partitions continue.

use std::time::Duration;

use oncesink_test_support::scrape::Http;
use oncesink_test_support::{eventually, eventually_within};
use rdkafka::consumer::{BaseConsumer, Consumer};

use super::{RECORDS_PER_PARTITION, wait_for_readyz, wait_until_ready};
use crate::harness::{TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline, command_output};

/// Joins the sink's consumer group as an unrelated consumer, and waits for an assignment.
pub(super) async fn join_group<P: TestDatabase>(pipeline: &TestPipeline<P>, assignor: &str) -> BaseConsumer {
    let mut config = pipeline.kafka.client_config();
    config
        .set("group.id", &pipeline.topic)
        .set("client.id", "other-client")
        .set("enable.auto.commit", "false")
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

/// The sink names the other consumer, and keeps exporting the lag of the partitions that it took.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn partitions_assigned_to_an_unrelated_consumer_are_reported_with_their_lag() {
    let mut pipeline = TestPipeline::new("other_member", 2).await;
    pipeline.produce(RECORDS_PER_PARTITION).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    pipeline.wait_for_all_rows().await;

    let other_consumer = join_group(&pipeline, "cooperative-sticky").await;
    let assignment = other_consumer.assignment().expect("an assignment");
    let partition = assignment.elements()[0].partition();
    pipeline.produce(RECORDS_PER_PARTITION).await;

    let expected = "the consumer group assigned it to other-client at ";
    process.wait_for_line(move |line| line.text.contains(expected), TIMEOUT).await;
    wait_for_readyz(&http, 200, expected).await;
    let scrape = http
        .scrape_until(TIMEOUT, |scrape| {
            scrape.partition("oncesink_lag_records", &pipeline.topic, partition)
                == Some(RECORDS_PER_PARTITION as f64)
        })
        .await;
    assert_eq!(scrape.state(&pipeline.topic, partition).as_deref(), Some("elsewhere"));

    // Unsubscribe instead of closing the consumer. Closing would wait for callbacks that nothing polls for.
    other_consumer.unsubscribe();
    let count_rows = async || {
        other_consumer.poll(Duration::from_millis(10));
        pipeline.schema.count(&pipeline.topic).await
    };
    eventually_within(TIMEOUT, count_rows, |rows| *rows >= pipeline.expected_rows()).await;
    std::mem::forget(other_consumer);
    pipeline.wait_for_all_rows().await;
    wait_until_ready(&http).await;
    assert_eq!(http.scrape().await.state(&pipeline.topic, partition).as_deref(), Some("running"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_partition_names_its_sink_and_is_not_reported_as_caught_up() {
    let mut pipeline = TestPipeline::new("still_caught", 2).await;
    pipeline.produce(RECORDS_PER_PARTITION).await;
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
    let caught_up_lines = process.lines().iter().filter(|line| line.text.contains("caught up")).count();
    assert_eq!(caught_up_lines, 1, "{}", process.text());
}

/// Without the privilege, the sink cannot store a partition's state. The idle partition's writer sees no
/// error.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_revoked_privilege_on_the_offsets_table_is_reported_despite_an_idle_partition() {
    let mut pipeline = TestPipeline::new("still_offsets", 2).await;
    pipeline.url = pipeline.schema.account("secret").await;
    pipeline.sink_lines = "writers = 2".into();
    pipeline.produce(RECORDS_PER_PARTITION).await;
    let process = pipeline.run();
    let http = Http::of(&process).await;
    pipeline.wait_for_all_rows().await;

    pipeline
        .schema
        .execute(&format!("REVOKE UPDATE ON kafka_offsets FROM s_{}", pipeline.schema.name()))
        .await;
    let record = pipeline.records(0, 1);
    pipeline.kafka.produce(&pipeline.topic, record).await;

    let expected = "permission denied for table kafka_offsets. GRANT the missing privilege";
    process.wait_for_line(move |line| line.text.contains(expected), TIMEOUT).await;
    wait_for_readyz(&http, 503, expected).await;

    let status = command_output(pipeline.command(&["status"]).run(TIMEOUT).await).assert_success();
    let line = status.lines().find(|line| line.contains("  blocked  ")).expect(&status);
    pipeline.schema.execute(line.split_once("Run: ").expect(line).1).await;
    pipeline.wait_for_all_rows().await;
    wait_until_ready(&http).await;
}
