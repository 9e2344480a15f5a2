//! A corrupted batch on the broker's disk stops only its partition. Nothing in or after the batch is written
//! until it is repaired, and then every record arrives.

use std::fs::File;

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions};
use oncesink_test_support::scrape::Http;
use oncesink_test_support::{Servers, eventually_within};

use super::{end, numbered, says, seqs, stands_at, stops};
use crate::harness::{PATIENCE, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn a_flipped_byte_ends_the_intake_of_its_partition_until_it_is_mended() {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), "damaged", 2).await;
    let batches = [pipeline.records(0, 50), pipeline.records(0, 10)];
    for batch in batches {
        pipeline.kafka.produce(&pipeline.topic, batch).await;
    }
    // In the value of the last record.
    let flipped = cluster.broker(1).flip_bit(&pipeline.topic, 0, 9);
    let behind = [pipeline.records(0, 20), pipeline.records(1, 100)].concat();
    pipeline.kafka.produce(&pipeline.topic, behind).await;

    let process = pipeline.run();
    stands_at(&pipeline, &pipeline.topic, 1, 100).await;
    stands_at(&pipeline, &pipeline.topic, 0, 50).await;
    // Read again, and again in vain: told once, and then wherever somebody asks.
    says(&process, &[&format!("{}/0: ", pipeline.topic), "reading again from the stored offset"]).await;
    let http = Http::of(&process).await;
    let stands =
        async || http.get("/readyz").await.1.contains(&format!("{}/0: Error on its queue", pipeline.topic));
    eventually_within(PATIENCE, stands, |stands| *stands).await;
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..50).collect::<Vec<i64>>());
    assert_eq!(pipeline.stored(0).await, 50);
    let more = pipeline.records(1, 10);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    stands_at(&pipeline, &pipeline.topic, 1, 110).await;

    flipped.mend();
    pipeline.all_once().await;
    says(&process, &["metrics and health"]).await;
    end(process).await;
}

/// Behind a batch with a wrong checksum librdkafka goes on in a wrong place, that many bytes from the response's beginning as the batch is long. With one record it is
/// the head of the first batch, where librdkafka takes an idempotent producer's id for a format's number and ends the process by an assertion.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_damaged_batch_that_ends_the_process_costs_no_row() {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), "asserted", 1).await;
    for count in [50, 1] {
        let batch = pipeline.records(0, count);
        pipeline.send_idempotently(batch).await;
    }
    let flipped = cluster.broker(1).flip_bit(&pipeline.topic, 0, 9);
    let behind = pipeline.records(0, 20);
    pipeline.kafka.produce(&pipeline.topic, behind).await;

    let process = pipeline.run();
    // A librdkafka without this flaw reads again, as above.
    let came_to_it = || async { !process.is_running() || process.text().contains("reading again") };
    eventually_within(PATIENCE, came_to_it, |came| *came).await;
    assert!(pipeline.schema.count(&pipeline.topic).await <= 50);
    flipped.mend();
    let _next = (!process.is_running()).then(|| pipeline.run());
    pipeline.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_lost_its_tail_stops_its_partition_at_the_next_start_although_it_is_longer_again() {
    lost_tail(false).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_log_that_loses_its_tail_while_it_is_read_stops_its_partition() {
    lost_tail(true).await;
}

async fn lost_tail(running: bool) {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), "lost_tail", 2).await;
    let broker = cluster.broker(1);
    let segment = broker.segment(&pipeline.topic, 0);
    let kept = pipeline.records(0, 60);
    pipeline.kafka.produce(&pipeline.topic, kept).await;
    let length = std::fs::metadata(&segment).expect("a segment").len();
    let lost = [pipeline.records(0, 40), pipeline.records(1, 100)].concat();
    pipeline.kafka.produce(&pipeline.topic, lost).await;
    pipeline.run_until_end().await;
    let early = running.then(|| pipeline.run());
    if let Some(process) = &early {
        says(process, &["2 partitions claimed"]).await;
    }

    // What an unclean leader election does to a log: 60 to 99 are gone, and others take their offsets under a later leader epoch.
    broker.kill9();
    File::options()
        .write(true)
        .open(&segment)
        .expect("a segment")
        .set_len(length)
        .expect("cutting a segment");
    broker.restart().await;
    assert_eq!(pipeline.kafka.produce(&pipeline.topic, numbered(0, 1000..1100)).await[0], 60);

    let process = early.unwrap_or_else(|| pipeline.run());
    let reason = stops(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("the log was truncated below the stored offset"), "{reason}");
    assert_eq!(seqs(&pipeline, &pipeline.topic, 0).await, (0..100).collect::<Vec<i64>>());
    assert_eq!(pipeline.stored(0).await, 100);
    let more = pipeline.records(1, 10);
    pipeline.kafka.produce(&pipeline.topic, more).await;
    stands_at(&pipeline, &pipeline.topic, 1, 110).await;
    end(process).await;
}
