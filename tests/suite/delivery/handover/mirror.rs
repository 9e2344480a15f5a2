//! Tests `mirror_offsets`, with which a sink also commits its stored offsets to its Kafka consumer group.

use std::time::Duration;

use oncesink_test_support::{eventually, eventually_within};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::{Offset, TopicPartitionList};

use super::{RUN_UNTIL_END, assert_exit, command_with_config, join_as_connect, write_as_other_program};
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    foreign_commits_are_detected_after_mirroring_is_disabled
);

/// Creates a pipeline that mirrors its offsets, with ten records in each partition.
async fn mirroring_pipeline(partitions: i32) -> TestPipeline {
    let mut pipeline = TestPipeline::new("mirror", partitions).await;
    pipeline.sink_lines = "mirror_offsets = true".to_owned();
    pipeline.produce(10).await;
    pipeline
}

/// Returns the offsets that the pipeline's group has committed in Kafka.
async fn mirrored_offsets(pipeline: &TestPipeline) -> Option<Vec<i64>> {
    pipeline.kafka.group_offsets(&pipeline.topic).of(&pipeline.topic, pipeline.partitions).await
}

async fn wait_for_mirrored_offsets(pipeline: &TestPipeline, offsets: Vec<i64>) {
    eventually_within(TIMEOUT, || mirrored_offsets(pipeline), |found| found.as_ref() == Some(&offsets)).await;
}

/// Returns the configuration file of a sink that takes over the offsets of the pipeline's group.
fn successor_config(pipeline: &TestPipeline) -> String {
    pipeline.config().replace("group = \"", &format!("start = \"group:{}\"\ngroup = \"new_", pipeline.topic))
}

#[tokio::test(flavor = "multi_thread")]
async fn shutdown_mirrors_stored_offsets_and_takeover_refuses_them() {
    let mut pipeline = mirroring_pipeline(2).await;
    pipeline.sink_lines += "\nbatch.rows = 1";
    pipeline.produce(2_000).await;

    let process = pipeline.run();
    pipeline.wait_for_rows(20).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);

    assert_eq!(mirrored_offsets(&pipeline).await, Some(pipeline.stored_offsets().await));
    assert_exit(
        command_with_config(&successor_config(&pipeline), RUN_UNTIL_END),
        3,
        &["only offsets that oncesink mirrored"],
    )
    .await;
}

/// Kafka Connect continues in the sink's group, which makes the stored offsets outdated. Only a sink with a
/// new group may take over again.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn stored_offsets_are_refused_after_migrating_back_to_connect() {
    let mut pipeline = mirroring_pipeline(2).await;
    pipeline.run_until_end().await;
    pipeline.produce(10).await;

    let member = join_as_connect(&pipeline, &pipeline.topic, "classic").await;
    assert_exit(pipeline.command(&["check"]), 3, &["FIX"]).await;
    assert_exit(pipeline.command(RUN_UNTIL_END), 3, &["has Kafka Connect as a member"]).await;

    drop(member);
    write_as_other_program(&pipeline, &pipeline.topic, 0, 10..15).await;
    assert_exit(pipeline.command(RUN_UNTIL_END), 3, &["/0 at 15 (stored: 10)", "set group to a new name"])
        .await;
    assert_exit(command_with_config(&successor_config(&pipeline), RUN_UNTIL_END), 0, &[]).await;
    pipeline.assert_exactly_once().await;
}

async fn foreign_commits_are_detected_after_mirroring_is_disabled<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("unmirrored", 1).await;
    pipeline.produce(10).await;
    pipeline.sink_lines = "mirror_offsets = true".to_owned();
    pipeline.run_until_end().await;

    pipeline.sink_lines.clear();
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    let (code, lines) = pipeline.command(&["check"]).run(TIMEOUT).await;
    assert!(code == 0 && !lines.iter().any(|line| line.text.contains("Kafka lacks")), "{lines:?}");

    pipeline.produce(5).await;
    write_as_other_program(&pipeline, &pipeline.topic, 0, 15..20).await;
    let refusal = ["was advanced by another program", "/0 at 20 (stored: 15)"];
    assert_exit(pipeline.command(&["check"]), 3, &refusal).await;
    assert_exit(pipeline.command(RUN_UNTIL_END), 3, &refusal).await;

    // Earlier releases did not record in `oncesink_topics` that the group was mirrored. Even a refused start
    // records it.
    pipeline.schema.execute("DELETE FROM oncesink_topics WHERE partition_count = 0").await;
    for lines in ["mirror_offsets = true", ""] {
        pipeline.sink_lines = lines.to_owned();
        assert_exit(pipeline.command(RUN_UNTIL_END), 3, &refusal).await;
    }
    assert_eq!(pipeline.schema.count(&format!("\"{}\"", pipeline.topic)).await, 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_written_by_temporary_group_member_are_not_duplicated() {
    let mut pipeline = mirroring_pipeline(2).await;
    let process = pipeline.run();
    wait_for_mirrored_offsets(&pipeline, vec![10, 10]).await;

    // Another program joins the group, writes one record, commits its offset and leaves.
    let mut config = pipeline.kafka.client_config();
    config.set("group.id", &pipeline.topic).set("enable.auto.commit", "false");
    config.set("partition.assignment.strategy", "cooperative-sticky").set("heartbeat.interval.ms", "200");
    let other_member: BaseConsumer = config.create().unwrap();
    other_member.subscribe(&[&pipeline.topic]).unwrap();
    let assigned = async || {
        other_member.poll(Duration::ZERO);
        other_member.assignment().unwrap().elements().first().map(|element| element.partition())
    };
    let partition = eventually(TIMEOUT, assigned).await;

    pipeline.produce(2).await;
    pipeline
        .schema
        .execute(&format!("INSERT INTO {} (partition_id, seq) VALUES ({partition}, 10)", pipeline.topic))
        .await;
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset(&pipeline.topic, partition, Offset::Offset(11)).unwrap();
    other_member.commit(&offsets, CommitMode::Sync).unwrap();
    drop(other_member);

    // The sink logs the `reset` that skips this record, and the test runs it.
    let reset = format!("reset ledger {}/{partition} --to 11 --reason", pipeline.topic);
    let expected = reset.clone();
    process.wait_for_line(move |line| line.text.contains(&expected), TIMEOUT).await;
    assert_exit(pipeline.command(&Vec::from_iter(reset.split(' ').chain(["visitor"]))), 0, &[]).await;
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn stored_offsets_take_precedence_over_mirrored_offsets() {
    let pipeline = mirroring_pipeline(1).await;
    pipeline.run_until_end().await;

    // After a restore, the offset in Kafka is ahead of the stored offset.
    let restore =
        format!("DELETE FROM {} WHERE seq >= 4; UPDATE kafka_offsets SET last_offset = 4", pipeline.topic);
    pipeline.schema.execute_unguarded(&restore).await;
    assert_exit(pipeline.command(&["check"]), 0, &["WARN", "lacks the stored offsets"]).await;
    pipeline.run_until_end().await;

    // Now the offset in Kafka is behind the stored offset.
    pipeline.kafka.commit_offsets(&pipeline.topic, &pipeline.topic, &[(0, 2)]).await;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
    assert_exit(pipeline.command(&["check"]), 0, &["has the stored offsets of 1 partition"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn replaced_owner_does_not_rewind_mirrored_offsets() {
    for kafka_lines in ["session.timeout.ms = 3000", "group.protocol = \"consumer\""] {
        let mut pipeline = mirroring_pipeline(2).await;
        pipeline.kafka_lines = kafka_lines.to_owned();
        let first = pipeline.run();
        wait_for_mirrored_offsets(&pipeline, vec![10, 10]).await;

        first.freeze();
        let second = pipeline.run();
        pipeline.produce(10).await;
        wait_for_mirrored_offsets(&pipeline, vec![20, 20]).await;

        first.thaw();
        pipeline.wait_until_shared_by(&[&first, &second]).await;
        for process in [second, first] {
            process.terminate();
            assert_eq!(process.wait_exit(TIMEOUT).await, 0);
            assert_eq!(mirrored_offsets(&pipeline).await, Some(vec![20, 20]));
        }
        pipeline.assert_exactly_once().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn stopped_partition_is_mirrored_unless_offset_is_beyond_log() {
    let pipeline = mirroring_pipeline(2).await;
    assert_exit(command_with_config(&pipeline.config().replace("= true", "= false"), RUN_UNTIL_END), 0, &[])
        .await;
    assert_eq!(
        mirrored_offsets(&pipeline).await,
        Some(vec![0, 0]),
        "no offset must be mirrored without the option"
    );

    // Partition 0 stops at a bad record, and partition 1 stops because its offset is beyond the log.
    pipeline.kafka.produce(&pipeline.topic, [oncesink_test_support::kafka::Record::to(0).value("bad")]).await;
    pipeline
        .schema
        .execute("UPDATE kafka_offsets SET last_offset = 50, leader_epoch = NULL WHERE partition_id = 1")
        .await;

    assert_exit(pipeline.command(RUN_UNTIL_END), 4, &["above the high watermark"]).await;
    assert_eq!(mirrored_offsets(&pipeline).await, Some(vec![10, 0]));
}
