//! Start policies: resolved once, for all partitions of a topic, at its first claim.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use oncesink_test_support::kafka::Record;

use super::{
    QUICK_METADATA, column, command_with, end, ledger, numbered, rows_reach, run_command, says, seqs,
    stands_at, with_topic,
};
use crate::harness::{TestDatabaseServer, TestPipeline, on_both, row};

on_both!(
    #[slow_on(mysql)]
    latest_is_resolved_once_and_another_policy_changes_nothing,
    #[slow_on(mysql)]
    c095_records_of_a_new_partition_are_read_from_its_beginning_whatever_the_policy,
    #[slow_on(mysql)]
    a_missing_row_below_the_recorded_count_stops_its_partition_until_a_reset,
);

async fn latest_is_resolved_once_and_another_policy_changes_nothing<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("latest", 2).await;
    pipeline.produce(10).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();
    let process = pipeline.run();
    for partition in 0..2 {
        stands_at(&pipeline, &pipeline.topic, partition, 10).await;
    }
    end(process).await;

    pipeline.produce(5).await;
    pipeline.sink_lines = "start = \"earliest\"".to_owned();
    pipeline.run_until_end().await;
    for partition in 0..2 {
        assert_eq!(seqs(&pipeline, &pipeline.topic, partition).await, [10, 11, 12, 13, 14]);
    }
    assert_eq!(pipeline.schema.texts("SELECT start_policy FROM oncesink_topics").await, ["latest"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn latest_is_before_a_transaction_that_is_open() {
    let mut pipeline = TestPipeline::new("latest_open", 1).await;
    pipeline.produce(10).await;
    let mut open = pipeline.kafka.begin(Duration::from_secs(60)).await;
    let records = pipeline.records(0, 5);
    open.produce(&pipeline.topic, records).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();
    let process = pipeline.run();
    stands_at(&pipeline, &pipeline.topic, 0, 10).await;
    open.commit().await;
    rows_reach(&pipeline, &pipeline.topic, 5).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, [10, 11, 12, 13, 14]);
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_timestamp_finds_records_of_open_transactions_and_none_means_the_end() {
    let mut pipeline = TestPipeline::new("timestamp", 2).await;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() as i64;
    let at = |partition: i32, seq: i64, seconds: i64| {
        Record::to(partition).value(row(partition, seq)).timestamp((now - 3600 + seconds) * 1000)
    };
    pipeline.kafka.produce(&pipeline.topic, [at(0, 0, 10), at(0, 1, 20), at(1, 0, 10), at(1, 1, 20)]).await;
    // In partition 0 the first record at or after the time is one of an open transaction; in partition 1
    // there is none, but an open one stands at its end.
    let mut open = pipeline.kafka.begin(Duration::from_secs(60)).await;
    open.produce(&pipeline.topic, [at(0, 2, 30), at(1, 2, 21)]).await;
    let time: String = pipeline
        .schema
        .value(&format!(
            "SELECT to_char(to_timestamp({}) AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"')",
            now - 3600 + 25
        ))
        .await;
    pipeline.sink_lines = format!("start = \"{time}\"");
    let process = pipeline.run();
    stands_at(&pipeline, &pipeline.topic, 0, 2).await;
    stands_at(&pipeline, &pipeline.topic, 1, 3).await;
    open.commit().await;
    pipeline.kafka.produce(&pipeline.topic, [at(1, 3, 0)]).await;
    rows_reach(&pipeline, &pipeline.topic, 2).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, [2]);
    assert_eq!(seqs(&pipeline, &pipeline.topic, 1).await, [3]);
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn of_two_racing_instances_one_resolves_the_start_of_all_partitions() {
    let mut pipeline = TestPipeline::new("racing", 4).await;
    pipeline.produce(10).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();
    let one = pipeline.run();
    pipeline.sink_lines = "start = \"earliest\"".to_owned();
    let two = pipeline.run();
    says(&one, &[" claimed from "]).await;
    says(&two, &[" claimed from "]).await;
    pipeline.produce(5).await;
    for partition in 0..4 {
        stands_at(&pipeline, &pipeline.topic, partition, 15).await;
    }
    end(one).await;
    end(two).await;
    let policy: String = pipeline.schema.value("SELECT start_policy FROM oncesink_topics").await;
    let first = if policy == "latest" { 10 } else { 0 };
    for partition in 0..4 {
        assert_eq!(
            seqs(&pipeline, &pipeline.topic, partition).await,
            (first..15).collect::<Vec<i64>>(),
            "{policy}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_added_later_follows_the_policy_at_its_own_first_claim() {
    let mut pipeline = TestPipeline::new("added", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    let added = pipeline.kafka.topic("added_later", 1).await;
    ledger(&pipeline, &added).await;
    pipeline.kafka.produce(&added, numbered(0, 0..7)).await;
    pipeline.produce(1).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();
    let process = command_with(&with_topic(&pipeline, &added), &["run"]).start();
    stands_at(&pipeline, &added, 0, 7).await;
    pipeline.kafka.produce(&added, numbered(0, 7..9)).await;
    rows_reach(&pipeline, &added, 2).await;
    assert_eq!(seqs(&pipeline, &added, 0).await, [7, 8]);
    // The topic that was there before went on where it stood.
    pipeline.all_once().await;
    end(process).await;
}

async fn c095_records_of_a_new_partition_are_read_from_its_beginning_whatever_the_policy<
    P: TestDatabaseServer,
>() {
    let mut pipeline = TestPipeline::<P>::of("c095", 2).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();
    pipeline.kafka_lines = QUICK_METADATA.to_owned();
    let process = pipeline.run();
    stands_at(&pipeline, &pipeline.topic, 1, 0).await;
    pipeline.kafka.grow(&pipeline.topic, 4).await;
    pipeline.kafka.produce(&pipeline.topic, numbered(3, 0..100)).await;
    rows_reach(&pipeline, &pipeline.topic, 100).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 3).await, (0..100).collect::<Vec<i64>>());
    stands_at(&pipeline, &pipeline.topic, 2, 0).await;
    assert_eq!(pipeline.schema.number("SELECT partition_count FROM oncesink_topics").await, 4);
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_that_did_not_exist_is_recorded_and_read_from_its_beginning() {
    let mut pipeline = TestPipeline::new("absent", 1).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();
    pipeline.kafka_lines = QUICK_METADATA.to_owned();
    let late = oncesink_test_support::topic("late");
    ledger(&pipeline, &late).await;
    let process = command_with(&with_topic(&pipeline, &late), &["run"]).start();
    says(&process, &["does not exist", &late]).await;
    stands_at(&pipeline, &pipeline.topic, 0, 0).await;
    let recorded = format!("SELECT partition_count FROM oncesink_topics WHERE topic = '{late}'");
    assert_eq!(pipeline.schema.value::<i32>(&recorded).await, 0);

    pipeline.kafka.create_topic(&late, 2, &[]).await;
    let records = [numbered(0, 0..20), numbered(1, 0..20)].concat();
    pipeline.kafka.produce(&late, records).await;
    rows_reach(&pipeline, &late, 40).await;
    for partition in 0..2 {
        assert_eq!(seqs(&pipeline, &late, partition).await, (0..20).collect::<Vec<i64>>());
    }
    assert_eq!(pipeline.schema.value::<i32>(&recorded).await, 2);
    end(process).await;
}

async fn a_missing_row_below_the_recorded_count_stops_its_partition_until_a_reset<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("missing", 2).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("DELETE FROM kafka_offsets WHERE partition_id = 1").await;
    pipeline.produce(5).await;
    let process = pipeline.run();
    says(&process, &[&format!("{}/1", pipeline.topic), "stopped", "its offset row is missing"]).await;
    stands_at(&pipeline, &pipeline.topic, 0, 15).await;
    assert_eq!(column(&pipeline, &pipeline.topic, 1, "last_offset").await, None);
    assert_eq!(seqs(&pipeline, &pipeline.topic, 1).await.len(), 10);

    let place = format!("{}/1", pipeline.topic);
    run_command(&pipeline, &["reset", &place, "--to", "10", "--reason", "the row was deleted"]).await;
    pipeline.all_once().await;
    end(process).await;
}
