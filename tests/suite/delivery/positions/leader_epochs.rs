//! Every stored offset above 0 has a leader epoch, which shows later whether the log was truncated below it.

use oncesink_test_support::kafka::{ApiKey, Kafka, KafkaCluster, KafkaOptions, Network};
use oncesink_test_support::{Servers, eventually_within};

use super::{numbered_records, shut_down, wait_for_log, wait_for_stop};
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    the_end_of_a_partition_is_stored_with_an_epoch,
    #[slow_on(postgres, mysql)]
    first_offsets_and_resets_are_stored_with_an_epoch,
);

/// Waits until a partition is at this offset, and returns the epoch that is stored with it, or -1.
async fn epoch_at<P: TestDatabase>(pipeline: &TestPipeline<P>, partition: i32, offset: i64) -> i64 {
    let sql = format!(
        "SELECT COALESCE(max(COALESCE(leader_epoch, -1)), -2) FROM kafka_offsets
         WHERE partition_id = {partition} AND last_offset = {offset}"
    );
    eventually_within(TIMEOUT, || pipeline.schema.number(&sql), |epoch| *epoch != -2).await
}

async fn the_end_of_a_partition_is_stored_with_an_epoch<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("end_epoch", 1).await;
    let (kafka, topic) = (pipeline.kafka, pipeline.topic.clone());
    let process = pipeline.run();

    kafka.produce_committed(&topic, pipeline.records(0, 3)).await;
    assert_eq!(epoch_at(&pipeline, 0, 4).await, 0, "after a marker");

    // The marker of the aborted records lies beyond the open transaction, so the consumer does not reach it.
    let (mut aborted, mut open) = (kafka.begin(TIMEOUT).await, kafka.begin(TIMEOUT).await);
    aborted.produce(&topic, numbered_records(0, 100..102)).await;
    assert_eq!(open.produce(&topic, pipeline.records(0, 1)).await, [6]);
    aborted.abort().await;
    assert_eq!(epoch_at(&pipeline, 0, 6).await, 0, "after aborted records");

    open.commit().await;
    assert_eq!(epoch_at(&pipeline, 0, 9).await, 0);
    pipeline.assert_exactly_once().await;
    shut_down(process).await;
}

async fn first_offsets_and_resets_are_stored_with_an_epoch<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("reset_epoch", 3).await;
    pipeline.sink_lines = "start = \"latest\"\non_expired = \"earliest\"".into();
    for partition in 0..3 {
        pipeline
            .kafka
            .produce(&pipeline.topic, numbered_records(partition, 0..10 + i64::from(partition)))
            .await;
    }
    let epochs_at = async |offsets: [i64; 3]| {
        let mut epochs = Vec::new();
        for (partition, offset) in (0..).zip(offsets) {
            epochs.push(epoch_at(&pipeline, partition, offset).await);
        }
        epochs
    };

    pipeline.run_until_end().await;
    assert_eq!(epochs_at([10, 11, 12]).await, [0; 3], "at the first start");

    pipeline.schema.execute("UPDATE kafka_offsets SET leader_epoch = 7").await;
    pipeline.cli("reset @/1 --to 5 --reason test").await.assert_success();
    assert_eq!(epochs_at([10, 5, 12]).await, [7, 0, 7], "after the reset of a partition");
    pipeline.cli("reset @ --to stored --reason test").await.assert_success();
    assert_eq!(epochs_at([10, 5, 12]).await, [7, 0, 7], "if the offsets stay");
    pipeline.cli("reset @ --to latest --reason test").await.assert_success();
    assert_eq!(epochs_at([10, 11, 12]).await, [0; 3], "after the reset of a topic");

    pipeline.kafka.produce(&pipeline.topic, numbered_records(0, 10..20)).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 20).await;
    pipeline.run_until_end().await;
    assert_eq!(epochs_at([20, 11, 12]).await, [0; 3], "after expired records");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_old_row_gets_an_epoch_at_its_claim_and_the_client_validates_it() {
    let mut pipeline = TestPipeline::new("claim_epoch", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("UPDATE kafka_offsets SET leader_epoch = NULL").await;

    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    pipeline.run_until_end().await;

    assert_eq!(epoch_at(&pipeline, 0, 10).await, 0);
    assert!(network.requests("oncesink", ApiKey::OffsetForLeaderEpoch) > 0);
}

/// Stores ten records, and an epoch that their leader has never heard of. A leader that was replaced answers in
/// the same way for the epoch of its successor.
async fn pipeline_with_unknown_epoch() -> TestPipeline {
    let mut pipeline = TestPipeline::new("unknown_epoch", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute("UPDATE kafka_offsets SET leader_epoch = 7").await;
    pipeline.produce(10).await;
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_waits_while_its_leader_does_not_know_the_stored_epoch() {
    let pipeline = pipeline_with_unknown_epoch().await;
    let process = pipeline.run();
    let line = wait_for_log(&process, &[&format!("{}/0", pipeline.topic), "the stored offset"]).await;
    assert!(line.text.contains("does not know the leader epoch"), "{}", line.text);
    assert_eq!(pipeline.count().await, 10);

    pipeline.schema.execute("UPDATE kafka_offsets SET leader_epoch = 0").await;
    pipeline.wait_for_all_rows().await;
    assert!(!process.text().contains("truncated"), "{}", process.text());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_epoch_stops_at_once_if_the_topic_has_no_id() {
    let mut pipeline = pipeline_with_unknown_epoch().await;
    let forget_id = "UPDATE kafka_offsets SET topic_id = NULL; UPDATE oncesink_topics SET topic_id = NULL";
    pipeline.schema.execute(forget_id).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    network.limit_versions("oncesink", ApiKey::Metadata, Some(9));
    network.limit_versions("oncesink", ApiKey::Fetch, Some(12));
    pipeline.brokers = network.bootstrap();

    let _process = pipeline.run();
    let reason = wait_for_stop(&pipeline, &pipeline.topic, 0).await;
    assert!(reason.contains("the log was truncated below the stored offset"), "{reason}");
    assert_eq!(pipeline.count().await, 10);
}

/// The epoch of the last record ends before these offsets, so it would stop a healthy partition.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn markers_and_aborted_records_after_a_leader_change_get_the_new_epoch() {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "new_epoch", 2).await;
    let topic = pipeline.topic.clone();

    let mut straddling = kafka.begin(TIMEOUT).await;
    straddling.produce(&topic, pipeline.records(0, 3)).await;
    kafka.produce(&topic, pipeline.records(1, 3)).await;
    cluster.broker(1).stop().await;
    cluster.broker(1).restart().await;
    straddling.commit().await;

    let (mut aborted, mut open) = (kafka.begin(TIMEOUT).await, kafka.begin(TIMEOUT).await);
    aborted.produce(&topic, numbered_records(1, 100..102)).await;
    open.produce(&topic, pipeline.records(1, 1)).await;
    aborted.abort().await;

    let process = pipeline.run();
    assert!(epoch_at(&pipeline, 0, 4).await > 0 && epoch_at(&pipeline, 1, 5).await > 0);
    process.kill9();

    open.commit().await;
    pipeline.produce(2).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    shut_down(process).await;
}
