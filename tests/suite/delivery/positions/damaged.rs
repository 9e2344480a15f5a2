//! A corrupted batch on the broker's disk stops only its partition. Nothing in or after the batch is written
//! until it is repaired, and then every record arrives.

use std::fs::File;

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually_within};

use super::{numbered_records, sequence_numbers, shut_down, wait_for_log, wait_for_offset, wait_for_stop};
use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn corrupted_batch_blocks_its_partition_until_repaired() {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "damaged", 2).await;
    let batches = [pipeline.records(0, 50), pipeline.records(0, 10)];
    for batch in batches {
        pipeline.kafka.produce(&pipeline.topic, batch).await;
    }

    // The flipped bit is in the value of the last record, so it corrupts the batch with offsets 50 to 59.
    let flipped = cluster.broker(1).flip_bit(&pipeline.topic, 0, 9);
    let after = [pipeline.records(0, 20), pipeline.records(1, 100)].concat();
    pipeline.kafka.produce(&pipeline.topic, after).await;

    let process = pipeline.run();
    wait_for_offset(&pipeline, &pipeline.topic, 1, 100).await;
    wait_for_offset(&pipeline, &pipeline.topic, 0, 50).await;

    // Every retry fails. The error is logged, and `/readyz` continues to report it.
    wait_for_log(&process, &[&format!("{}/0: ", pipeline.topic), "reading again from the stored offset"])
        .await;
    let http = Http::of(&process).await;
    let reason = format!("{}/0: its next records cannot be read: MessageSet at offset 50", pipeline.topic);
    wait_for_log(&process, &[&reason, "failed CRC32C check"]).await;
    let is_reported = async || http.get("/readyz").await.1.contains(&reason);
    eventually_within(TIMEOUT, is_reported, |is_reported| *is_reported).await;
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, (0..50).collect::<Vec<i64>>());
    assert_eq!(pipeline.stored_offset(0).await, 50);

    let more = pipeline.records(1, 10);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    wait_for_offset(&pipeline, &pipeline.topic, 1, 110).await;

    flipped.restore();
    pipeline.wait_for_all_rows().await;
    wait_for_log(&process, &["metrics and health"]).await;
    shut_down(process).await;
}

/// After a batch with a wrong checksum, librdkafka continues at a wrong position: the length of that batch,
/// counted from the start of the response. If the batch has one record, this position is in the header of the
/// first batch. librdkafka then reads the id of an idempotent producer as a format version, and a failed
/// assertion aborts the process.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn corrupted_batch_that_crashes_the_process_loses_no_rows() {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "asserted", 1).await;
    for count in [50, 1] {
        let batch = pipeline.records(0, count);
        pipeline.send_idempotently(batch).await;
    }
    let flipped = cluster.broker(1).flip_bit(&pipeline.topic, 0, 9);
    let after = pipeline.records(0, 20);
    pipeline.kafka.produce(&pipeline.topic, after).await;

    let process = pipeline.run();
    // A version of librdkafka without this bug retries instead, as in the previous test.
    let has_reached_batch = || async { !process.is_running() || process.text().contains("reading again") };
    eventually_within(TIMEOUT, has_reached_batch, |has_reached| *has_reached).await;
    assert!(pipeline.schema.count(&pipeline.topic).await <= 50);

    flipped.restore();
    let _next = (!process.is_running()).then(|| pipeline.run());
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn truncated_log_stops_partition_at_startup_even_after_regrowing() {
    assert_truncation_stops_partition(false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn truncated_log_stops_partition_of_running_sink() {
    assert_truncation_stops_partition(true).await;
}

/// Truncates the log of partition 0 below the stored offset, and asserts that only this partition stops.
/// `running` selects whether the sink runs during the truncation or starts afterwards.
async fn assert_truncation_stops_partition(running: bool) {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "lost_tail", 2).await;
    let broker = cluster.broker(1);
    let segment = broker.segment(&pipeline.topic, 0);

    let kept = pipeline.records(0, 60);
    pipeline.kafka.produce(&pipeline.topic, kept).await;
    let length = std::fs::metadata(&segment).expect("a segment").len();
    let lost = [pipeline.records(0, 40), pipeline.records(1, 100)].concat();
    pipeline.kafka.produce(&pipeline.topic, lost).await;
    pipeline.run_until_end().await;
    let running_sink = running.then(|| pipeline.run());
    if let Some(process) = &running_sink {
        wait_for_log(process, &["2 partitions claimed"]).await;
    }

    // This has the effect of an unclean leader election. Offsets 60 to 99 are lost, and new records reuse
    // them under a later leader epoch.
    broker.kill9();
    File::options()
        .write(true)
        .open(&segment)
        .expect("a segment")
        .set_len(length)
        .expect("cutting a segment");
    broker.restart().await;
    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 1000..1100)).await[0], 60);

    let process = running_sink.unwrap_or_else(|| pipeline.run());
    let reason = wait_for_stop(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("the log was truncated below the stored offset"), "{reason}");
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 0).await, (0..100).collect::<Vec<i64>>());
    assert_eq!(pipeline.stored_offset(0).await, 100);

    let more = pipeline.records(1, 10);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    wait_for_offset(&pipeline, &pipeline.topic, 1, 110).await;
    shut_down(process).await;
}
