//! A record that exceeds the client's size limit stops only its partition, and the log names the limit and
//! its option. With a higher limit, every record is read.

use oncesink_test_support::kafka::Record;

use super::{sequence_numbers, shut_down, wait_for_log, wait_for_offset, wait_for_stop};
use crate::harness::TestPipeline;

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
