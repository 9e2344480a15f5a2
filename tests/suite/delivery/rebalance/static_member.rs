//! Tests static members of a consumer group, which have a `group.instance.id`.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use crate::harness::{MockPipeline, TIMEOUT, TestPipeline, row};

const NEW_MEMBER: &str = "joining the consumer group as a new member";

/// The group forgets its only member, and mistakes it for a duplicate when it rejoins.
#[tokio::test(flavor = "multi_thread")]
async fn static_member_fenced_by_its_own_earlier_request_rejoins() {
    let mut pipeline = MockPipeline::<Schema>::new("mistaken", 0).await;
    pipeline.kafka_lines = "group.instance.id = \"one\"";
    pipeline.produce(0..100);
    let process = pipeline.launch(&["run"]).start();
    pipeline.wait_for_rows(100).await;

    pipeline.cluster.mistakes_a_member().expect("injecting the group errors");
    process.wait_for_line(|line| line.text.contains("creating a new client"), TIMEOUT).await;

    pipeline.produce(100..150);
    pipeline.wait_for_rows(150).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}

/// Returns a pipeline whose static member has written all records and has stopped. The group remembers the
/// member for longer than a test waits.
async fn stopped_static_member(name: &str) -> TestPipeline {
    let mut pipeline = TestPipeline::new(name, 2).await;
    pipeline.kafka_lines = "group.instance.id = \"one\"\nsession.timeout.ms = 600000".to_owned();
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline
}

/// Runs the sink until `table` has this many rows, and returns whether it has joined as a new member.
async fn joins_as_new_member(pipeline: &TestPipeline, table: &str, rows: i64) -> bool {
    let process = pipeline.run();
    pipeline.wait_for_rows_in(table, rows).await;

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert!(!process.text().contains("outdated assignment"), "{}", process.text());
    process.text().contains(NEW_MEMBER)
}

#[tokio::test(flavor = "multi_thread")]
async fn static_member_joins_anew_only_when_a_topic_is_added_or_removed() {
    let mut pipeline = stopped_static_member("static_topics").await;
    let (first, second) = (pipeline.topic.clone(), pipeline.kafka.topic("static_added", 1).await);
    pipeline.schema.execute(&format!("CREATE TABLE \"{second}\" (LIKE \"{first}\")")).await;
    pipeline.kafka.produce(&second, [Record::to(0).value(row(0, 0))]).await;

    pipeline.more_topics = format!(", \"{second}\"");
    assert!(joins_as_new_member(&pipeline, &second, 1).await);

    pipeline.produce(10).await;
    assert!(!joins_as_new_member(&pipeline, &first, 40).await);

    pipeline.more_topics.clear();
    pipeline.produce(10).await;
    assert!(joins_as_new_member(&pipeline, &first, 60).await);
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn static_member_gets_a_new_assignment_after_a_confirmed_rename() {
    let mut pipeline = stopped_static_member("static_renamed").await;
    pipeline.kafka.grow(&pipeline.topic, 3).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(2).value(row(2, 0))]).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" RENAME TO renamed", pipeline.topic)).await;
    pipeline.sink_lines = "table.table = 'renamed'".to_owned();

    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("sink differs"), TIMEOUT).await;
    pipeline.cli("reset @ --to stored --reason renamed").await.assert_success();

    pipeline.wait_for_rows_in("renamed", 21).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn static_member_reads_a_partition_that_was_added_while_it_was_stopped() {
    let pipeline = stopped_static_member("static_partitions").await;
    pipeline.kafka.grow(&pipeline.topic, 3).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(2).value(row(2, 0))]).await;

    pipeline.run_until_end().await;

    assert_eq!(pipeline.count().await, 21);
}
