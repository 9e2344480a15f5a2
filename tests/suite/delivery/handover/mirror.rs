//! `mirror_offsets`.

use std::time::Duration;

use oncesink_test_support::{eventually, eventually_within};
use rdkafka::consumer::{BaseConsumer, CommitMode, Consumer};
use rdkafka::{Offset, TopicPartitionList};

use super::{RUN, ends, member, with_file, written_by};
use crate::harness::{Home, PATIENCE, Rig, on_all};

on_all!(the_guard_stays_when_the_option_is_removed);

async fn mirroring(partitions: i32) -> Rig {
    let mut rig = Rig::new("mirror", partitions).await;
    rig.sink_lines = "mirror_offsets = true".to_owned();
    rig.produce(10).await;
    rig
}

async fn mirrored(rig: &Rig) -> Option<Vec<i64>> {
    rig.kafka.group_offsets(&rig.topic).of(&rig.topic, rig.partitions).await
}

async fn comes_to(rig: &Rig, offsets: Vec<i64>) {
    eventually_within(PATIENCE, || mirrored(rig), |found| found.as_ref() == Some(&offsets)).await;
}

/// The file of a sink that begins where the rig's group stopped.
fn successor(rig: &Rig) -> String {
    rig.config().replace("group = \"", &format!("start = \"group:{}\"\ngroup = \"new_", rig.topic))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_amid_rows_leaves_the_stored_offsets_which_are_no_start() {
    let mut rig = mirroring(2).await;
    rig.sink_lines += "\nbatch.rows = 1";
    rig.produce(2_000).await;
    let process = rig.run();
    rig.rows_reach(20).await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
    assert_eq!(mirrored(&rig).await, Some(rig.stored_all().await));
    ends(with_file(&successor(&rig), RUN), 3, &["only offsets that oncesink mirrored"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn after_the_way_back_the_stored_offsets_are_refused() {
    let mut rig = mirroring(2).await;
    rig.run_until_end().await;
    rig.produce(10).await;
    let member = member(&rig, &rig.topic, "classic").await;
    ends(rig.command(&["check"]), 3, &["FIX"]).await;
    ends(rig.command(RUN), 3, &["has Kafka Connect as a member"]).await;
    drop(member);
    written_by(&rig, &rig.topic, 0, 10..15).await;
    ends(rig.command(RUN), 3, &["/0 at 15 (stored: 10)", "set group to a new name"]).await;
    ends(with_file(&successor(&rig), RUN), 0, &[]).await;
    rig.each_once().await;
}

async fn the_guard_stays_when_the_option_is_removed<P: Home>() {
    let mut rig = Rig::<P>::of("unmirrored", 1).await;
    rig.produce(10).await;
    rig.sink_lines = "mirror_offsets = true".to_owned();
    rig.run_until_end().await;
    rig.sink_lines.clear();
    rig.produce(5).await;
    rig.run_until_end().await;
    let (code, lines) = rig.command(&["check"]).run(PATIENCE).await;
    assert!(code == 0 && !lines.iter().any(|line| line.text.contains("Kafka lacks")), "{lines:?}");

    rig.produce(5).await;
    written_by(&rig, &rig.topic, 0, 15..20).await;
    let refusal = ["was advanced by another program", "/0 at 20 (stored: 15)"];
    ends(rig.command(&["check"]), 3, &refusal).await;
    ends(rig.command(RUN), 3, &refusal).await;

    // Earlier releases wrote no note. Even a start that is refused writes it.
    rig.schema.execute("DELETE FROM oncesink_topics WHERE partition_count = 0").await;
    for lines in ["mirror_offsets = true", ""] {
        rig.sink_lines = lines.to_owned();
        ends(rig.command(RUN), 3, &refusal).await;
    }
    assert_eq!(rig.schema.count(&format!("\"{}\"", rig.topic)).await, 20);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_visitor_of_the_group_wrote_is_not_written_again() {
    let mut rig = mirroring(2).await;
    let process = rig.run();
    comes_to(&rig, vec![10, 10]).await;
    let mut config = rig.kafka.client_config();
    config.set("group.id", &rig.topic).set("enable.auto.commit", "false");
    config.set("partition.assignment.strategy", "cooperative-sticky").set("heartbeat.interval.ms", "200");
    let visitor: BaseConsumer = config.create().unwrap();
    visitor.subscribe(&[&rig.topic]).unwrap();
    let assigned = async || {
        visitor.poll(Duration::ZERO);
        visitor.assignment().unwrap().elements().first().map(|place| place.partition())
    };
    let partition = eventually(PATIENCE, assigned).await;
    rig.produce(2).await;
    rig.schema
        .execute(&format!("INSERT INTO {} (partition_id, seq) VALUES ({partition}, 10)", rig.topic))
        .await;
    let mut offsets = TopicPartitionList::new();
    offsets.add_partition_offset(&rig.topic, partition, Offset::Offset(11)).unwrap();
    visitor.commit(&offsets, CommitMode::Sync).unwrap();
    drop(visitor);

    let reset = format!("reset ledger {}/{partition} --to 11 --reason", rig.topic);
    let words = reset.clone();
    process.wait_for_line(move |line| line.text.contains(&words), PATIENCE).await;
    ends(rig.command(&Vec::from_iter(reset.split(' ').chain(["visitor"]))), 0, &[]).await;
    rig.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_database_decides_whatever_was_mirrored() {
    let rig = mirroring(1).await;
    rig.run_until_end().await;
    let restore =
        format!("DELETE FROM {} WHERE seq >= 4; UPDATE kafka_offsets SET last_offset = 4", rig.topic);
    rig.schema.execute_unguarded(&restore).await;
    ends(rig.command(&["check"]), 0, &["WARN", "lacks the stored offsets"]).await;
    rig.run_until_end().await;
    rig.kafka.commit_offsets(&rig.topic, &rig.topic, &[(0, 2)]).await;
    rig.run_until_end().await;
    rig.each_once().await;
    ends(rig.command(&["check"]), 0, &["has the stored offsets of 1 partition"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_owner_that_was_replaced_takes_nothing_back() {
    for kafka_lines in ["session.timeout.ms = 3000", "group.protocol = \"consumer\""] {
        let mut rig = mirroring(2).await;
        rig.kafka_lines = kafka_lines.to_owned();
        let first = rig.run();
        comes_to(&rig, vec![10, 10]).await;
        first.freeze();
        let second = rig.run();
        rig.produce(10).await;
        comes_to(&rig, vec![20, 20]).await;
        first.thaw();
        rig.shared_by(&[&first, &second]).await;
        for process in [second, first] {
            process.terminate();
            assert_eq!(process.wait_exit(PATIENCE).await, 0);
            assert_eq!(mirrored(&rig).await, Some(vec![20, 20]));
        }
        rig.each_once().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_offset_before_a_bad_record_is_told_and_none_beyond_the_log() {
    let rig = mirroring(2).await;
    ends(with_file(&rig.config().replace("= true", "= false"), RUN), 0, &[]).await;
    assert_eq!(mirrored(&rig).await, Some(vec![0, 0]), "nothing is told unasked");
    rig.kafka.produce(&rig.topic, [oncesink_test_support::kafka::Record::to(0).value("bad")]).await;
    rig.schema
        .execute("UPDATE kafka_offsets SET last_offset = 50, leader_epoch = NULL WHERE partition_id = 1")
        .await;
    ends(rig.command(RUN), 4, &["above the high watermark"]).await;
    assert_eq!(mirrored(&rig).await, Some(vec![10, 0]));
}
