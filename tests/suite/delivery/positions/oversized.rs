//! A record that exceeds the client's size limit stops only its partition, and the log names the limit and
//! its option. With a higher limit, every record is read.

use oncesink_test_support::kafka::Record;

use super::{end, says, seqs, stands_at, stops};
use crate::harness::TestPipeline;

/// What the client takes, in bytes. librdkafka wants the other two not to be above it.
const LIMIT: &str =
    "receive.message.max.bytes = 200_000\nfetch.max.bytes = 100_000\nmessage.max.bytes = 100_000\n";

#[tokio::test(flavor = "multi_thread")]
async fn a_record_that_the_client_does_not_take_is_named_with_the_limit_and_nothing_behind_it_is_lost() {
    let mut pipeline = TestPipeline::new("oversized", 2).await;
    pipeline.kafka_lines = LIMIT.to_owned();
    let before = [pipeline.records(0, 100), pipeline.records(1, 10)].concat();
    pipeline.kafka.produce(&pipeline.topic, before).await;
    let _ = pipeline.records(1, 1);
    let large = format!("{{\"partition_id\":1,\"seq\":10,\"note\":\"{}\"}}", "n".repeat(500_000));
    pipeline.kafka.produce(&pipeline.topic, [Record::to(1).value(large)]).await;
    let behind = pipeline.records(1, 10);
    pipeline.kafka.produce(&pipeline.topic, behind).await;

    let process = pipeline.run();
    let reason = stops(&pipeline, &pipeline.topic, 1).await;
    assert!(reason.contains("receive.message.max.bytes") && reason.contains("200000"), "{reason}");
    says(
        &process,
        &[
            &format!("{}/1@10 stopped", pipeline.topic),
            &reason,
            "1 other partition is still running",
            "skip ledger",
        ],
    )
    .await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 1).await, (0..10).collect::<Vec<i64>>());
    let more = pipeline.records(0, 10);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    stands_at(&pipeline, &pipeline.topic, 0, 110).await;
    end(process).await;

    pipeline.kafka_lines = LIMIT.replace("200_000", "2_000_000");
    let process = pipeline.run();
    pipeline.all_once().await;
    end(process).await;
}
