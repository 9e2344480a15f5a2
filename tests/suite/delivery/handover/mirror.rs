//! Tests `mirror_offsets`, with which a sink also commits its stored offsets to its Kafka consumer group.

use std::time::Duration;

use oncesink::kafka::MockCluster;
use oncesink_test_support::kafka::{ApiKey, Network};
use oncesink_test_support::scrape::{Http, Scrape};
use oncesink_test_support::{eventually, eventually_within};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::{Offset, TopicPartitionList};

use super::{RUN_UNTIL_END, assert_exit, command_with_config, join_as_connect, write_as_other_program};
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, row};

/// Creates a pipeline that mirrors its offsets, with ten records in each partition.
async fn mirroring_pipeline(partitions: i32) -> TestPipeline {
    let mut pipeline = TestPipeline::new("mirror", partitions).await;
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

#[tokio::test(flavor = "multi_thread")]
async fn a_start_waits_for_a_commit_instead_of_failing() {
    let mut pipeline = mirroring_pipeline(2).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    // Heartbeats wait behind the commit.
    pipeline.kafka_lines = "session.timeout.ms = 60000".into();
    let process = pipeline.run();
    let http = Http::of(&process).await;
    wait_for_mirrored_offsets(&pipeline, vec![10, 10]).await;

    pipeline.cli("pause @/1 --reason test").await.assert_success();
    let state = |scrape: &Scrape| scrape.state(&pipeline.topic, 1);
    http.scrape_until(TIMEOUT, |scrape| state(scrape).as_deref() == Some("paused")).await;
    let commit = network.hold("oncesink", ApiKey::OffsetCommit);
    pipeline.produce(1).await;
    commit.wait_until_caught().await;

    // Each failed start would be followed by another claim, which raises the epoch.
    pipeline.cli("resume @/1").await.assert_success();
    let epoch =
        async || pipeline.schema.number("SELECT owner_epoch FROM kafka_offsets WHERE partition_id = 1").await;
    let resumed = epoch().await;
    let polls = network.requests("oncesink", ApiKey::ListOffsets);
    let polls_since = async || network.requests("oncesink", ApiKey::ListOffsets) - polls;
    eventually_within(TIMEOUT, polls_since, |polls| *polls >= 15).await;

    commit.release();
    pipeline.wait_for_all_rows().await;
    assert!(epoch().await <= resumed + 1, "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_statistics_interval_does_not_make_the_memory_grow() {
    let mut pipeline = mirroring_pipeline(1).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    pipeline.kafka_lines = "statistics.interval.ms = 1".into();
    let process = pipeline.run();
    wait_for_mirrored_offsets(&pipeline, vec![10]).await;

    let before = process.anonymous_mb().unwrap();
    let heartbeats = async || network.requests("oncesink", ApiKey::Heartbeat);
    let first = heartbeats().await;
    eventually_within(TIMEOUT, heartbeats, |count| *count >= first + 15).await;
    let growth = process.anonymous_mb().unwrap() - before;
    assert!(growth < 10.0, "{growth} MB");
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
    assert_exit(pipeline.command(&["check"]), 3, &["/0 at 15 (stored: 10)"]).await;
    assert_exit(command_with_config(&successor_config(&pipeline), RUN_UNTIL_END), 0, &[]).await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_running_sink_ends_when_connect_gets_a_partition() {
    let pipeline = mirroring_pipeline(2).await;
    let process = pipeline.run();
    wait_for_mirrored_offsets(&pipeline, vec![10, 10]).await;

    let mut config = pipeline.kafka.client_config();
    config.set("group.id", &pipeline.topic).set("client.id", "connector-consumer-old-0");
    config.set("partition.assignment.strategy", "cooperative-sticky").set("enable.auto.commit", "false");
    let connect: BaseConsumer = config.create().unwrap();
    connect.subscribe(&[&pipeline.topic]).unwrap();

    let has_noticed = async || {
        connect.poll(Duration::ZERO);
        process.text().contains("has Kafka Connect as a member").then_some(())
    };
    eventually(TIMEOUT, has_noticed).await;
    assert_ne!(process.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_an_unknown_group_nor_failed_commits_keep_the_sink_from_writing() {
    let mut pipeline = TestPipeline::new("mirror_refused", 1).await;
    let cluster = MockCluster::start().unwrap();
    cluster.create_topic(&pipeline.topic, 1).unwrap();
    cluster.produce(&pipeline.topic, 0, None, Some(row(0, 0).as_bytes())).unwrap();
    cluster.flush().unwrap();

    cluster.fail_group_offsets(200).unwrap();
    pipeline.brokers = cluster.brokers().to_owned();
    assert_exit(pipeline.command(RUN_UNTIL_END), 0, &["the last offsets were not mirrored"]).await;
    assert_eq!(pipeline.count().await, 1);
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
    let mut pipeline = mirroring_pipeline(2).await;
    pipeline.sink_lines = "mirror_offsets = false".to_owned();
    pipeline.run_until_end().await;
    pipeline.sink_lines.clear();
    assert_eq!(
        mirrored_offsets(&pipeline).await,
        Some(vec![0, 0]),
        "no offset must be mirrored if the option is off"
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
