//! Tests stored offsets that are below the start of the log, at its end, or beyond its end.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{
    events, metric, offset_column, run_command, sequence_numbers, shut_down, wait_for_log, wait_for_offset,
    wait_for_rows, wait_for_stop,
};
use crate::harness::{TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    on_expired_earliest_continues_at_log_start_and_records_loss,
    #[slow_on(mysql)]
    offset_above_high_watermark_stops_partition,
    #[slow_on(mysql)]
    unknown_leader_epoch_blocks_only_its_partition,
);

/// Creates a pipeline whose partition 0 has the stored offset 100, while its log has only offsets 500 to 900.
async fn pipeline_with_expired_offset<P: TestDatabaseServer>(name: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(name, 3).await;
    pipeline.produce(100).await;
    pipeline.run_until_end().await;

    let more = pipeline.records(0, 801);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 500).await;
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_partition_stops_and_others_continue_without_rebalance() {
    let mut pipeline = pipeline_with_expired_offset::<Schema>("expired").await;

    let process = pipeline.run();
    let reason = wait_for_stop(&pipeline, &pipeline.topic, 0).await;
    for part in ["100", "400 offsets", "500 to 900 exist"] {
        assert!(reason.contains(part), "{part} in {reason}");
    }
    wait_for_log(
        &process,
        &[
            &format!("{}/0@100 stopped", pipeline.topic),
            "400 offsets",
            "2 other partitions are still running",
        ],
    )
    .await;
    let rebalances = metric(&process, &["oncesink_rebalances_total"]).await;

    let more = [pipeline.records(1, 10), pipeline.records(2, 10)].concat();
    pipeline.kafka.produce(&pipeline.topic, more).await;
    for partition in [1, 2] {
        wait_for_offset(&pipeline, &pipeline.topic, partition, 110).await;
        assert_eq!(
            sequence_numbers(&pipeline, &pipeline.topic, partition).await,
            (0..110).collect::<Vec<i64>>()
        );
    }
    assert_eq!(metric(&process, &["oncesink_rebalances_total"]).await, rebalances);
    assert_eq!(offset_column(&pipeline, &pipeline.topic, 0, "last_offset").await.as_deref(), Some("100"));
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await.len(), 100);
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn offset_that_expires_while_running_stops_only_its_partition() {
    let mut pipeline = TestPipeline::new("retention", 2).await;
    pipeline.produce(100).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    // A bad record stops partition 0, and its stored offset then expires.
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("no object")]).await;
    let more = pipeline.records(0, 800);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    wait_for_stop(&pipeline, &pipeline.topic, 0).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 500).await;

    let rebalances = metric(&process, &["oncesink_rebalances_total"]).await;
    pipeline.cli("resume @/0").await.assert_failure(1, "The stored offset has expired");
    let more = pipeline.records(1, 10);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    wait_for_offset(&pipeline, &pipeline.topic, 1, 110).await;
    assert_eq!(metric(&process, &["oncesink_rebalances_total"]).await, rebalances);

    // The operator accepts the loss and resets the partition to the start of the log.
    run_command(
        &pipeline,
        &["reset", &format!("{}/0", pipeline.topic), "--to", "earliest", "--reason", "lost"],
    )
    .await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 901).await;
    // Offset 500 has sequence number 499, because the bad record took one offset.
    assert_eq!(
        sequence_numbers(&pipeline, &pipeline.topic, 0).await,
        (0..100).chain(499..900).collect::<Vec<i64>>()
    );
    shut_down(process).await;
}

async fn on_expired_earliest_continues_at_log_start_and_records_loss<P: TestDatabaseServer>() {
    let mut pipeline = pipeline_with_expired_offset::<P>("goes_on").await;
    pipeline.sink_lines = "on_expired = \"earliest\"".to_owned();

    pipeline.run_until_end().await;

    let expected: Vec<i64> = (0..100).chain(500..901).collect();
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, expected);
    assert_eq!(events(&pipeline).await, ["expired T/0 100->500"]);
    assert_eq!(pipeline.stored_offset(0).await, 901);
}

#[tokio::test(flavor = "multi_thread")]
async fn log_end_is_valid_position_even_in_empty_partition() {
    let mut pipeline = TestPipeline::new("deleted", 2).await;
    let first = pipeline.records(0, 42);
    pipeline.kafka.produce(&pipeline.topic, first).await;
    pipeline.run_until_end().await;
    assert_eq!((pipeline.stored_offset(0).await, pipeline.stored_offset(1).await), (42, 0));

    let process = pipeline.run();
    wait_for_log(&process, &["2 partitions claimed"]).await;
    pipeline.produce(1).await;
    pipeline.wait_for_all_rows().await;
    assert_eq!(events(&pipeline).await, [""; 0]);
    shut_down(process).await;
}

async fn offset_above_high_watermark_stops_partition<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("beyond", 2).await;
    pipeline.produce(20).await;
    pipeline.run_until_end().await;
    pipeline
        .schema
        .execute("UPDATE kafka_offsets SET last_offset = 1000, leader_epoch = NULL WHERE partition_id = 0")
        .await;
    pipeline.produce(5).await;

    let process = pipeline.run();
    let reason = wait_for_stop(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("1000") && reason.contains("high watermark 25"), "{reason}");
    wait_for_rows(&pipeline, &pipeline.topic, 45).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await.len(), 20);
    assert_eq!(pipeline.stored_offset(0).await, 1000);
    shut_down(process).await;
}

async fn unknown_leader_epoch_blocks_only_its_partition<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("truncated", 2).await;
    pipeline.produce(20).await;
    pipeline.run_until_end().await;
    assert_eq!(offset_column(&pipeline, &pipeline.topic, 0, "leader_epoch").await.as_deref(), Some("0"));

    // As after an unclean election, the log does not know the stored leader epoch, and has already grown
    // beyond the stored offset.
    pipeline.schema.execute("UPDATE kafka_offsets SET leader_epoch = 7 WHERE partition_id = 0").await;
    pipeline.produce(5).await;

    let process = pipeline.run();
    wait_for_log(&process, &[&format!("{}/0", pipeline.topic), "does not know the leader epoch"]).await;
    wait_for_offset(&pipeline, &pipeline.topic, 1, 25).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await.len(), 20);
    shut_down(process).await;
}
