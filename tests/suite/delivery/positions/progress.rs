//! Tests offsets that produce no rows: transaction markers, aborted records and open transactions.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually_within;

use super::{
    metric, numbered_records, sequence_numbers, shut_down, wait_for_log, wait_for_offset, wait_for_rows,
};
use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn offsets_advance_past_trailing_markers_and_aborted_records() {
    let pipeline = TestPipeline::new("tails", 3).await;
    pipeline.kafka.produce_committed(&pipeline.topic, numbered_records(0, 0..5)).await;
    pipeline.kafka.produce_aborted(&pipeline.topic, numbered_records(1, 0..5)).await;
    pipeline.kafka.produce_committed(&pipeline.topic, numbered_records(2, 0..3)).await;
    pipeline.kafka.produce_aborted(&pipeline.topic, numbered_records(2, 100..102)).await;

    // This exits only when the stored offsets have reached the end offsets, which follow the markers.
    pipeline.run_until_end().await;

    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, [0, 1, 2, 3, 4]);
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 1).await, [0_i64; 0]);
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 2).await, [0, 1, 2]);
    for (partition, last) in [(0, 6), (1, 6), (2, 7)] {
        assert_eq!(pipeline.stored_offset(partition).await, last);
        assert_eq!(pipeline.kafka.high_watermark(&pipeline.topic, partition).await, last);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn aborted_ranges_between_records_are_skipped() {
    let pipeline = TestPipeline::new("progress", 1).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 0..7)).await;
    let process = pipeline.run();
    wait_for_offset(&pipeline, &pipeline.topic, 0, 7).await;

    // Offsets 7 and 8 are aborted, 9 is their marker, and 10 is a record. Offsets 11 to 18 are aborted, 19 is
    // their marker, and 20 is a record.
    pipeline.kafka.produce_aborted(&pipeline.topic, numbered_records(0, 100..102)).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 7..8)).await;
    pipeline.kafka.produce_aborted(&pipeline.topic, numbered_records(0, 102..110)).await;
    let last = pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 8..9)).await;
    assert_eq!(last, [20]);

    wait_for_offset(&pipeline, &pipeline.topic, 0, 21).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, (0..9).collect::<Vec<i64>>());
    shut_down(process).await;
}

/// The open transaction has three records and blocks the four that follow it, so the lag is 7.
#[tokio::test(flavor = "multi_thread")]
async fn open_transaction_counts_as_lag_but_not_readable_lag() {
    let pipeline = TestPipeline::new("hanging", 1).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 0..5)).await;
    let mut open = pipeline.kafka.begin(Duration::from_secs(600)).await;
    open.produce(&pipeline.topic, numbered_records(0, 5..8)).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 8..12)).await;

    let process = pipeline.run();
    wait_for_offset(&pipeline, &pipeline.topic, 0, 5).await;
    let lag = async |name: &str| metric(&process, &[&format!("{name}{{"), &pipeline.topic]).await;
    eventually_within(TIMEOUT, || lag("oncesink_lag_records"), |lag| *lag == Some(7.0)).await;
    assert_eq!(lag("oncesink_lag_readable_records").await, Some(0.0));
    assert_eq!(pipeline.stored_offset(0).await, 5);
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await.len(), 5);

    open.commit().await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 13).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, (0..12).collect::<Vec<i64>>());
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn offset_only_commits_are_limited_to_one_per_second() {
    let pipeline = TestPipeline::new("trickle", 1).await;
    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 0..1)).await;
    let process = pipeline.run();
    wait_for_rows(&pipeline, &pipeline.topic, 1).await;
    let committed = async || {
        metric(&process, &["oncesink_transactions_total", "committed"])
            .await
            .expect("a transaction was counted")
    };
    wait_for_log(&process, &[" claimed from "]).await;

    // Each aborted transaction takes two offsets, one for its record and one for its marker.
    let before = committed().await;
    let started = Instant::now();
    for seq in 0..15 {
        pipeline.kafka.produce_aborted(&pipeline.topic, numbered_records(0, seq + 100..seq + 101)).await;
    }
    wait_for_offset(&pipeline, &pipeline.topic, 0, 31).await;

    let transactions = committed().await - before;
    let seconds = started.elapsed().as_secs_f64();
    assert!(
        transactions >= 1.0 && transactions <= seconds + 2.0,
        "{transactions} transactions in {seconds} s"
    );
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, [0]);
    shut_down(process).await;
}
