//! Tests the option `partition = "same"`, which copies each record to the partition with the same number.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use super::{KafkaPipeline, wait_for_log};
use crate::harness::TIMEOUT;

/// Sends records without a key, and records whose keys would hash to other partitions.
async fn produce_to(pipeline: &KafkaPipeline, partition: i32) {
    let records = (0..20).map(|n| match Record::to(partition).value(n.to_string()) {
        record if n % 2 == 0 => record.key(n.to_string()),
        record => record,
    });
    pipeline.kafka.produce(&pipeline.input, records).await;
}

async fn assert_copied_to_same_partitions(pipeline: &KafkaPipeline, partitions: i32) {
    let read = || pipeline.kafka.read_committed(&pipeline.output);
    let all = eventually_within(TIMEOUT, read, |all| all.len() >= 20 * partitions as usize).await;
    for partition in 0..partitions {
        let found = all.iter().filter(|read| read.partition == partition);
        let found: Vec<i32> = found.map(|read| read.value_text().parse().unwrap()).collect();
        assert_eq!(found, Vec::from_iter(0..20), "partition {partition}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn records_keep_their_partition_and_wait_for_a_missing_one() {
    let mut pipeline = KafkaPipeline::without_output("k_same").await;
    pipeline.target += ", partition = 'same'";
    pipeline.kafka.create_topic(&pipeline.output, 1, &[]).await;
    pipeline.assert_command_output("check", 3, "needs 2 partitions").await;
    pipeline.assert_command_output("run --until-end", 3, "--partitions 2").await;

    pipeline.kafka.grow(&pipeline.output, 2).await;
    for partition in 0..2 {
        produce_to(&pipeline, partition).await;
    }
    pipeline.sink_lines = "on_bad_record = 'skip'";
    let process = pipeline.run("oncesink");
    assert_copied_to_same_partitions(&pipeline, 2).await;

    pipeline.kafka.grow(&pipeline.input, 3).await;
    produce_to(&pipeline, 2).await;
    wait_for_log(&process, "needs 3 partitions").await;
    pipeline.kafka.grow(&pipeline.output, 3).await;
    assert_copied_to_same_partitions(&pipeline, 3).await;
}
