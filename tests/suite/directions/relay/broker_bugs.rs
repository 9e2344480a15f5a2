//! Brokers that split a transaction (KAFKA-21349), forget its markers (KAFKA-20734), or use extra offsets.

use oncesink_test_support::kafka::{ApiKey, Marker, OpenTransaction, Record};

use super::*;

/// The partitions that receive a marker before the coordinator has decided.
#[derive(Clone, Copy, Debug)]
enum MarkerTarget {
    AllEvents,
    OneEventPartition,
    Ledger,
}

/// Returns a pipeline whose relay connects through the proxy of a shared cluster.
async fn pipeline_on(cluster: &KafkaCluster) -> RelayPipeline {
    let pipeline = RelayPipeline::on(cluster, Schema::make("bugs").await, "bugs").await;
    RelayPipeline { brokers: cluster.network().bootstrap(), ..pipeline }
}

/// Starts a relay whose `client.id` is its name.
fn start(pipeline: &RelayPipeline) -> Process {
    pipeline.command(&["run"]).env("ONCESINK_KAFKA__CLIENT__ID", &pipeline.name).start()
}

/// After an abort marker the commit passes. After a commit marker the relay is killed, and the rest is
/// aborted.
async fn split(cluster: &KafkaCluster, marker: Marker, place: MarkerTarget, expected: &str) {
    let (pipeline, broker) = (pipeline_on(cluster).await, &cluster.brokers()[0]);
    let mut relay = start(&pipeline);
    pipeline.write(1..=20).await;
    pipeline.assert_published_once(1..=20).await;

    let commit = cluster.network().hold(&pipeline.name, ApiKey::EndTxn);
    pipeline.write(21..=60).await;
    commit.wait_until_caught().await;
    let mut open = broker.open_transactions(&pipeline.topic());
    assert_eq!(open.len(), 2);
    match place {
        MarkerTarget::AllEvents => {}
        MarkerTarget::OneEventPartition => open.truncate(1),
        MarkerTarget::Ledger => open = broker.open_transactions(&pipeline.ledger()),
    }
    open.iter().for_each(|open| broker.write_marker(open, marker));

    if marker == Marker::Commit {
        relay.kill9();
        relay = start(&pipeline);
    }
    // The client sends the commit again, as it does after a change of the coordinator.
    commit.discard();

    pipeline.write(61..=80).await;
    pipeline.assert_published_once(1..=80).await;
    assert!(relay.text().contains(expected), "{marker:?} on {place:?}: {}", relay.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_split_transaction_is_repaired() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let (published_again, recorded_again) = ("are published again", "aborted their ledger record");
    tokio::join!(
        split(&cluster, Marker::Abort, MarkerTarget::AllEvents, published_again),
        split(&cluster, Marker::Abort, MarkerTarget::OneEventPartition, published_again),
        split(&cluster, Marker::Commit, MarkerTarget::Ledger, published_again),
        split(&cluster, Marker::Abort, MarkerTarget::Ledger, recorded_again),
        split(&cluster, Marker::Commit, MarkerTarget::AllEvents, recorded_again),
        split(&cluster, Marker::Commit, MarkerTarget::OneEventPartition, recorded_again),
    );
}

/// Redpanda writes a control batch when a partition joins a transaction. Here a marker takes its place.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_offset_without_a_record_before_the_ledger_record_aborts_nothing() {
    let (pipeline, cluster) = <RelayPipeline>::behind_proxy("gap").await;
    let relay = pipeline.run();
    pipeline.write(1..=1).await;
    pipeline.assert_published_once([1]).await;

    for number in 2..=3 {
        let joining = cluster.network().hold("oncesink", ApiKey::AddPartitionsToTxn);
        pipeline.write(number..=number).await;
        joining.wait_until_caught().await;
        let control = OpenTransaction {
            topic: pipeline.ledger(),
            partition: 0,
            producer: 4711,
            epoch: 0,
            coordinator_epoch: 0,
        };
        cluster.brokers()[0].write_marker(&control, Marker::Abort);
        joining.release();
        pipeline.assert_published_once(1..=number).await;
    }

    let records = cluster.brokers()[0].ended_records(&pipeline.ledger(), 0);
    assert!(records.len() == 3 && records.iter().all(|record| record.is_committed), "{}", relay.text());
}

/// The relay cannot tell this transaction from one of its predecessor that has lost its abort marker.
#[tokio::test(flavor = "multi_thread")]
async fn an_older_open_transaction_in_a_topic_causes_exactly_one_abort() {
    let pipeline = <RelayPipeline>::new("leftover").await;
    let mut other = pipeline.kafka.begin(TIMEOUT).await;
    other.produce(&pipeline.topic(), [0, 1].map(|partition| Record::to(partition).value("0"))).await;

    pipeline.write(1..=1).await;
    pipeline.run_until_end().await;
    other.abort().await;
    pipeline.assert_published_once([1]).await;

    let ends = [
        pipeline.kafka.high_watermark(&pipeline.topic(), 0).await,
        pipeline.kafka.high_watermark(&pipeline.topic(), 1).await,
    ];
    assert_eq!(ends.iter().sum::<i64>(), 2 * 2 + 2 * 2, "two records of each producer, with their markers");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ten_kills_of_the_only_broker_during_transactions() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let pipelines = [pipeline_on(&cluster).await, pipeline_on(&cluster).await];
    let relays = pipelines.each_ref().map(start);

    let mut last = 0;
    for _ in 0..10 {
        let mut held = Vec::new();
        // The first relay is stopped before its commit, and the second before its ledger record.
        for (pipeline, requests) in pipelines.iter().zip([ApiKey::EndTxn, ApiKey::AddPartitionsToTxn]) {
            pipeline.write(last + 1..=last + 20).await;
            pipeline.assert_published_once(1..=last + 20).await;
            let first = cluster.network().hold(&pipeline.name, ApiKey::Produce);
            pipeline.write(last + 21..=last + 40).await;
            first.wait_until_caught().await;
            let fault = cluster.network().hold(&pipeline.name, requests);
            first.release();
            fault.wait_until_caught().await;
            held.push(fault);
        }
        last += 40;
        crate::harness::restart_during_transactions(&cluster, &held).await;
    }

    for (pipeline, relay) in pipelines.iter().zip(&relays) {
        pipeline.write(last + 1..=last + 20).await;
        pipeline.assert_published_once(1..=last + 20).await;
        assert!(!relay.text().contains("events are lost"), "{}", relay.text());
    }
}
