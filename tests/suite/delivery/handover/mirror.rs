//! `mirror_offsets`.

use std::time::Duration;

use oncesink_test_support::{eventually, eventually_within};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::{Offset, TopicPartitionList};

use super::{RUN, ends, member, with_file, written_by};
use crate::harness::{PATIENCE, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    the_guard_stays_when_the_option_is_removed
);

async fn mirroring(partitions: i32) -> TestPipeline {
    let mut pipeline = TestPipeline::new("mirror", partitions).await;
    pipeline.sink_lines = "mirror_offsets = true".to_owned();
    pipeline.produce(10).await;
    pipeline
}

async fn mirrored(pipeline: &TestPipeline) -> Option<Vec<i64>> {
    pipeline.kafka.group_offsets(&pipeline.topic).of(&pipeline.topic, pipeline.partitions).await
}

async fn comes_to(pipeline: &TestPipeline, offsets: Vec<i64>) {
    eventually_within(PATIENCE, || mirrored(pipeline), |found| found.as_ref() == Some(&offsets)).await;
}

/// The file of a sink that begins where the pipeline's group stopped.
fn successor(pipeline: &TestPipeline) -> String {
    pipeline.config().replace("group = \"", &format!("start = \"group:{}\"\ngroup = \"new_", pipeline.topic))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_amid_rows_leaves_the_stored_offsets_which_are_no_start() {
    let mut pipeline = mirroring(2).await;
    pipeline.sink_lines += "\nbatch.rows = 1";
    pipeline.produce(2_000).await;
    let process = pipeline.run();
    pipeline.rows_reach(20).await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
    assert_eq!(mirrored(&pipeline).await, Some(pipeline.stored_all().await));
    ends(with_file(&successor(&pipeline), RUN), 3, &["only offsets that oncesink mirrored"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn after_the_way_back_the_stored_offsets_are_refused() {
    let mut pipeline = mirroring(2).await;
    pipeline.run_until_end().await;
    pipeline.produce(10).await;
    let member = member(&pipeline, &pipeline.topic, "classic").await;
    ends(pipeline.command(&["check"]), 3, &["FIX"]).await;
    ends(pipeline.command(RUN), 3, &["has Kafka Connect as a member"]).await;
    drop(member);
    written_by(&pipeline, &pipeline.topic, 0, 10..15).await;
    ends(pipeline.command(RUN), 3, &["/0 at 15 (stored: 10)", "set group to a new name"]).await;
    ends(with_file(&successor(&pipeline), RUN), 0, &[]).await;
    pipeline.each_once().await;
}

async fn the_guard_stays_when_the_option_is_removed<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::of("unmirrored", 1).await;
    pipeline.produce(10).await;
    pipeline.sink_lines = "mirror_offsets = true".to_owned();
    pipeline.run_until_end().await;
    pipeline.sink_lines.clear();
    pipeline.produce(5).await;
    pipeline.run_until_end().await;
    let (code, lines) = pipeline.command(&["check"]).run(PATIENCE).await;
    assert!(code == 0 && !lines.iter().any(|line| line.text.contains("Kafka lacks")), "{lines:?}");

    pipeline.produce(5).await;
    written_by(&pipeline, &pipeline.topic, 0, 15..20).await;
    let refusal = ["was advanced by another program", "/0 at 20 (stored: 15)"];
    ends(pipeline.command(&["check"]), 3, &refusal).await;
    ends(pipeline.command(RUN), 3, &refusal).await;

    // Earlier releases wrote no note. Even a start that is refused writes it.
    pipeline.schema.execute("DELETE FROM oncesink_topics WHERE partition_count = 0").await;
    for lines in ["mirror_offsets = true", ""] {
        pipeline.sink_lines = lines.to_owned();
        ends(pipeline.command(RUN), 3, &refusal).await;
    }
    assert_eq!(pipeline.schema.count(&format!("\"{}\"", pipeline.topic)).await, 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_visitor_of_the_group_wrote_is_not_written_again() {
    let mut pipeline = mirroring(2).await;
    let process = pipeline.run();
    comes_to(&pipeline, vec![10, 10]).await;
    let mut config = pipeline.kafka.client_config();
    config.set("group.id", &pipeline.topic).set("enable.auto.commit", "false");
    config.set("partition.assignment.strategy", "cooperative-sticky").set("heartbeat.interval.ms", "200");
    let visitor: BaseConsumer = config.create().unwrap();
    visitor.subscribe(&[&pipeline.topic]).unwrap();
    let assigned = async || {
        visitor.poll(Duration::ZERO);
        visitor.assignment().unwrap().elements().first().map(|place| place.partition())
    };
    let partition = eventually(PATIENCE, assigned).await;
    pipeline.produce(2).await;
    pipeline
        .schema
        .execute(&format!("INSERT INTO {} (partition_id, seq) VALUES ({partition}, 10)", pipeline.topic))
        .await;
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset(&pipeline.topic, partition, Offset::Offset(11)).unwrap();
    visitor.commit(&offsets, CommitMode::Sync).unwrap();
    drop(visitor);

    let reset = format!("reset ledger {}/{partition} --to 11 --reason", pipeline.topic);
    let words = reset.clone();
    process.wait_for_line(move |line| line.text.contains(&words), PATIENCE).await;
    ends(pipeline.command(&Vec::from_iter(reset.split(' ').chain(["visitor"]))), 0, &[]).await;
    pipeline.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_database_decides_whatever_was_mirrored() {
    let pipeline = mirroring(1).await;
    pipeline.run_until_end().await;
    let restore =
        format!("DELETE FROM {} WHERE seq >= 4; UPDATE kafka_offsets SET last_offset = 4", pipeline.topic);
    pipeline.schema.execute_unguarded(&restore).await;
    ends(pipeline.command(&["check"]), 0, &["WARN", "lacks the stored offsets"]).await;
    pipeline.run_until_end().await;
    pipeline.kafka.commit_offsets(&pipeline.topic, &pipeline.topic, &[(0, 2)]).await;
    pipeline.run_until_end().await;
    pipeline.each_once().await;
    ends(pipeline.command(&["check"]), 0, &["has the stored offsets of 1 partition"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_owner_that_was_replaced_takes_nothing_back() {
    for kafka_lines in ["session.timeout.ms = 3000", "group.protocol = \"consumer\""] {
        let mut pipeline = mirroring(2).await;
        pipeline.kafka_lines = kafka_lines.to_owned();
        let first = pipeline.run();
        comes_to(&pipeline, vec![10, 10]).await;
        first.freeze();
        let second = pipeline.run();
        pipeline.produce(10).await;
        comes_to(&pipeline, vec![20, 20]).await;
        first.thaw();
        pipeline.shared_by(&[&first, &second]).await;
        for process in [second, first] {
            process.terminate();
            assert_eq!(process.wait_exit(PATIENCE).await, 0);
            assert_eq!(mirrored(&pipeline).await, Some(vec![20, 20]));
        }
        pipeline.each_once().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_offset_before_a_bad_record_is_told_and_none_beyond_the_log() {
    let pipeline = mirroring(2).await;
    ends(with_file(&pipeline.config().replace("= true", "= false"), RUN), 0, &[]).await;
    assert_eq!(mirrored(&pipeline).await, Some(vec![0, 0]), "nothing is told unasked");
    pipeline.kafka.produce(&pipeline.topic, [oncesink_test_support::kafka::Record::to(0).value("bad")]).await;
    pipeline
        .schema
        .execute("UPDATE kafka_offsets SET last_offset = 50, leader_epoch = NULL WHERE partition_id = 1")
        .await;
    ends(pipeline.command(RUN), 4, &["above the high watermark"]).await;
    assert_eq!(mirrored(&pipeline).await, Some(vec![10, 0]));
}
