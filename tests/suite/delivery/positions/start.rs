//! Tests the start policies. A policy is resolved once for all partitions of a topic, at its first claim.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use oncesink_test_support::kafka::Record;

use super::{
    FAST_METADATA_REFRESH, command_with_config, config_with_topic, create_table, numbered_records,
    offset_column, run_command, sequence_numbers, shut_down, wait_for_log, wait_for_offset, wait_for_rows,
};
use crate::harness::{TestDatabaseServer, TestPipeline, on_both, row};

on_both!(
    #[slow_on(mysql)]
    start_policy_is_ignored_after_first_run,
    #[slow_on(mysql)]
    added_partition_is_read_from_beginning_despite_latest,
    #[slow_on(mysql)]
    missing_offset_row_stops_partition_until_reset,
);

async fn start_policy_is_ignored_after_first_run<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("latest", 2).await;
    pipeline.produce(10).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();
    let process = pipeline.run();
    for partition in 0..2 {
        wait_for_offset(&pipeline, &pipeline.topic, partition, 10).await;
    }
    shut_down(process).await;

    pipeline.produce(5).await;
    pipeline.sink_lines = "start = \"earliest\"".to_owned();
    pipeline.run_until_end().await;
    for partition in 0..2 {
        assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, partition).await, [10, 11, 12, 13, 14]);
    }
    assert_eq!(pipeline.schema.texts("SELECT start_policy FROM oncesink_topics").await, ["latest"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn latest_starts_before_open_transaction() {
    let mut pipeline = TestPipeline::new("latest_open", 1).await;
    pipeline.produce(10).await;
    let mut open = pipeline.kafka.begin(Duration::from_secs(600)).await;
    let records = pipeline.records(0, 5);
    open.produce(&pipeline.topic, records).await;

    pipeline.sink_lines = "start = \"latest\"".to_owned();
    let process = pipeline.run();
    wait_for_offset(&pipeline, &pipeline.topic, 0, 10).await;

    open.commit().await;
    wait_for_rows(&pipeline, &pipeline.topic, 5).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, [10, 11, 12, 13, 14]);
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn timestamp_starts_at_first_matching_record_or_log_end() {
    let mut pipeline = TestPipeline::new("timestamp", 2).await;
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() as i64;
    let record_at = |partition: i32, seq: i64, seconds: i64| {
        Record::to(partition).value(row(partition, seq)).timestamp((now - 3600 + seconds) * 1000)
    };
    pipeline
        .kafka
        .produce(
            &pipeline.topic,
            [record_at(0, 0, 10), record_at(0, 1, 20), record_at(1, 0, 10), record_at(1, 1, 20)],
        )
        .await;

    // The start time is second 25. In partition 0, the first record at or after it belongs to an open
    // transaction. Partition 1 has no such record, and ends with an earlier record of that transaction.
    let mut open = pipeline.kafka.begin(Duration::from_secs(600)).await;
    open.produce(&pipeline.topic, [record_at(0, 2, 30), record_at(1, 2, 21)]).await;

    let time: String = pipeline
        .schema
        .value(&format!(
            "SELECT to_char(to_timestamp({}) AT TIME ZONE 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"')",
            now - 3600 + 25
        ))
        .await;
    pipeline.sink_lines = format!("start = \"{time}\"");
    let process = pipeline.run();
    wait_for_offset(&pipeline, &pipeline.topic, 0, 2).await;
    wait_for_offset(&pipeline, &pipeline.topic, 1, 3).await;

    open.commit().await;
    pipeline.kafka.produce(&pipeline.topic, [record_at(1, 3, 0)]).await;
    wait_for_rows(&pipeline, &pipeline.topic, 2).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, [2]);
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 1).await, [3]);
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn racing_instances_apply_one_start_policy_to_all_partitions() {
    let mut pipeline = TestPipeline::new("racing", 4).await;
    pipeline.produce(10).await;

    pipeline.sink_lines = "start = \"latest\"".to_owned();
    let one = pipeline.run();
    pipeline.sink_lines = "start = \"earliest\"".to_owned();
    let two = pipeline.run();
    wait_for_log(&one, &[" claimed from "]).await;
    wait_for_log(&two, &[" claimed from "]).await;

    pipeline.produce(5).await;
    for partition in 0..4 {
        wait_for_offset(&pipeline, &pipeline.topic, partition, 15).await;
    }
    shut_down(one).await;
    shut_down(two).await;

    let policy: String = pipeline.schema.value("SELECT start_policy FROM oncesink_topics").await;
    let first = if policy == "latest" { 10 } else { 0 };
    for partition in 0..4 {
        assert_eq!(
            sequence_numbers(&pipeline, &pipeline.topic, partition).await,
            (first..15).collect::<Vec<i64>>(),
            "{policy}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn added_topic_uses_start_policy_at_its_first_claim() {
    let mut pipeline = TestPipeline::new("added", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    let added = pipeline.kafka.topic("added_later", 1).await;
    create_table(&pipeline, &added).await;
    pipeline.kafka.produce(&added, numbered_records(0, 0..7)).await;
    pipeline.produce(1).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();

    let process = command_with_config(&config_with_topic(&pipeline, &added), &["run"]).start();
    wait_for_offset(&pipeline, &added, 0, 7).await;
    pipeline.kafka.produce(&added, numbered_records(0, 7..9)).await;
    wait_for_rows(&pipeline, &added, 2).await;
    assert_eq!(sequence_numbers(&pipeline, &added, 0).await, [7, 8]);

    // The first topic continues from its stored offset.
    pipeline.wait_for_all_rows().await;
    shut_down(process).await;
}

async fn added_partition_is_read_from_beginning_despite_latest<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("added", 2).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();
    pipeline.kafka_lines = FAST_METADATA_REFRESH.to_owned();
    let process = pipeline.run();
    wait_for_offset(&pipeline, &pipeline.topic, 1, 0).await;

    pipeline.kafka.grow(&pipeline.topic, 4).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(3, 0..100)).await;

    wait_for_rows(&pipeline, &pipeline.topic, 100).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 3).await, (0..100).collect::<Vec<i64>>());
    wait_for_offset(&pipeline, &pipeline.topic, 2, 0).await;
    assert_eq!(pipeline.schema.number("SELECT partition_count FROM oncesink_topics").await, 4);
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn topic_created_after_startup_is_read_from_beginning() {
    let mut pipeline = TestPipeline::new("absent", 1).await;
    pipeline.sink_lines = "start = \"latest\"".to_owned();
    pipeline.kafka_lines = FAST_METADATA_REFRESH.to_owned();
    let late = oncesink_test_support::topic("late");
    create_table(&pipeline, &late).await;

    let process = command_with_config(&config_with_topic(&pipeline, &late), &["run"]).start();
    wait_for_log(&process, &["does not exist", &late]).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 0).await;
    let recorded = format!("SELECT partition_count FROM oncesink_topics WHERE topic = '{late}'");
    assert_eq!(pipeline.schema.value::<i32>(&recorded).await, 0);

    pipeline.kafka.create_topic(&late, 2, &[]).await;
    let records = [numbered_records(0, 0..20), numbered_records(1, 0..20)].concat();
    pipeline.kafka.produce(&late, records).await;
    wait_for_rows(&pipeline, &late, 40).await;
    for partition in 0..2 {
        assert_eq!(sequence_numbers(&pipeline, &late, partition).await, (0..20).collect::<Vec<i64>>());
    }
    assert_eq!(pipeline.schema.value::<i32>(&recorded).await, 2);
    shut_down(process).await;
}

/// The recorded partition count shows that the partition is not new, so its offset row must have been lost.
async fn missing_offset_row_stops_partition_until_reset<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("missing", 2).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("DELETE FROM kafka_offsets WHERE partition_id = 1").await;
    pipeline.produce(5).await;

    let process = pipeline.run();
    wait_for_log(&process, &[&format!("{}/1", pipeline.topic), "stopped", "its offset row is missing"]).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 15).await;
    assert_eq!(offset_column(&pipeline, &pipeline.topic, 1, "last_offset").await, None);
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 1).await.len(), 10);

    let topic_partition = format!("{}/1", pipeline.topic);
    run_command(&pipeline, &["reset", &topic_partition, "--to", "10", "--reason", "the row was deleted"])
        .await;
    pipeline.wait_for_all_rows().await;
    shut_down(process).await;
}
