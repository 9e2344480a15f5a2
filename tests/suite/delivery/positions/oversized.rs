//! A record that exceeds the client's size limit stops only its partition, and the log names the limit and
//! its option. With a higher limit, every record is read. The same holds for a zstd batch that exceeds the
//! limit only when it is decompressed.

use std::time::Duration;

use oncesink_test_support::kafka::Record;

use super::{sequence_numbers, shut_down, wait_for_log, wait_for_offset, wait_for_stop};
use crate::harness::{TestPipeline, row};

/// The size limits of the client in bytes. librdkafka requires that the other two do not exceed the first.
const SIZE_LIMITS: &str =
    "receive.message.max.bytes = 200_000\nfetch.max.bytes = 100_000\nmessage.max.bytes = 100_000\n";

#[tokio::test(flavor = "multi_thread")]
async fn oversized_record_stops_partition_until_limit_is_raised() {
    let mut pipeline = TestPipeline::new("oversized", 2).await;
    pipeline.kafka_lines = SIZE_LIMITS.to_owned();
    let before = [pipeline.records(0, 100), pipeline.records(1, 10)].concat();
    pipeline.kafka.produce(&pipeline.topic, before).await;

    // This counts the oversized record as produced, with sequence number 10.
    let _ = pipeline.records(1, 1);
    let large = format!("{{\"partition_id\":1,\"seq\":10,\"note\":\"{}\"}}", "n".repeat(500_000));
    pipeline.kafka.produce(&pipeline.topic, [Record::to(1).value(large)]).await;
    let after = pipeline.records(1, 10);
    pipeline.kafka.produce(&pipeline.topic, after).await;

    let process = pipeline.run();
    let reason = wait_for_stop(&pipeline, &pipeline.topic, 1).await;
    assert!(reason.contains("receive.message.max.bytes") && reason.contains("200000"), "{reason}");
    wait_for_log(
        &process,
        &[
            &format!("{}/1@10 stopped", pipeline.topic),
            &reason,
            "1 other partition is still running",
            "skip ledger",
        ],
    )
    .await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 1).await, (0..10).collect::<Vec<i64>>());

    let more = pipeline.records(0, 10);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 110).await;
    shut_down(process).await;

    pipeline.kafka_lines = SIZE_LIMITS.replace("200_000", "2_000_000");
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    shut_down(process).await;
}

/// Produces ten records to both partitions. Partition 1 then gets a zstd batch that expands beyond the limit,
/// and ten more records.
async fn pipeline_with_large_zstd_batch(name: &str) -> TestPipeline {
    let mut pipeline = TestPipeline::new(name, 2).await;
    pipeline.kafka_lines = SIZE_LIMITS.to_owned();
    pipeline.produce(10).await;

    // This counts the large record as produced, with sequence number 10.
    let _ = pipeline.records(1, 1);
    let large = Record::to(1).value(row(1, 10).replace("n-10", &"n".repeat(500_000)));
    let zstd = [("compression.type", "zstd")];
    pipeline.kafka.produce_to_each_as(&zstd, vec![(pipeline.topic.clone(), large)], Duration::ZERO).await;

    let after = pipeline.records(1, 10);
    pipeline.kafka.produce(&pipeline.topic, after).await;
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn large_zstd_batch_stops_partition_until_limit_is_raised() {
    let mut pipeline = pipeline_with_large_zstd_batch("zstd_raised").await;
    pipeline.cli("check").await.assert_failure(3, "raise receive.message.max.bytes");

    let process = pipeline.run();
    let reason = wait_for_stop(&pipeline, &pipeline.topic, 1).await;
    assert!(reason.starts_with("the record batch at offset 10 cannot be decompressed"), "{reason}");
    assert!(reason.contains("raise receive.message.max.bytes"), "{reason}");
    wait_for_log(&process, &[&format!("{}/1@10 stopped", pipeline.topic), &reason]).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 1).await, (0..10).collect::<Vec<i64>>());

    let status = pipeline.cli("status").await.out;
    assert!(status.contains("offset 10") && status.contains("receive.message.max.bytes"), "{status}");

    let more = pipeline.records(0, 10);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 20).await;
    shut_down(process).await;

    pipeline.kafka_lines = SIZE_LIMITS.replace("200_000", "1_600_000");
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;

    // A command that reads the log gives the same advice.
    pipeline.kafka_lines = SIZE_LIMITS.to_owned();
    pipeline.cli("verify ledger").await.assert_failure(3, "raise receive.message.max.bytes");
}

#[tokio::test(flavor = "multi_thread")]
async fn reset_passes_a_batch_that_cannot_be_decompressed() {
    let pipeline = pipeline_with_large_zstd_batch("zstd_reset").await;
    let process = pipeline.run();
    let reason = wait_for_stop(&pipeline, &pipeline.topic, 1).await;
    assert!(reason.contains("reset the partition to an offset after it"), "{reason}");

    pipeline.cli("reset ledger @/1 --to 11 --reason corrupt").await.assert_success();
    wait_for_offset(&pipeline, &pipeline.topic, 1, 21).await;
    shut_down(process).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 1).await, Vec::from_iter((0..10).chain(11..21)));
}
