//! Brokers that split a transaction (KAFKA-21349), forget its markers (KAFKA-20734), or use extra offsets.

use oncesink_test_support::kafka::{ApiKey, Marker, OpenTransaction, Record};

use super::*;

/// The partitions that receive a marker before the coordinator has decided.
#[derive(Clone, Copy, Debug)]
enum Where {
    AllEvents,
    OneEventPartition,
    Ledger,
}

/// Returns a shop behind the network of a cluster that it shares with others.
async fn shop_on(cluster: &KafkaCluster) -> Shop {
    let shop = Shop::on(cluster, Schema::make("bugs").await, "bugs").await;
    Shop { brokers: cluster.network().bootstrap(), ..shop }
}

/// Starts a relay whose `client.id` is its name.
fn start(shop: &Shop) -> Process {
    shop.command(&["run"]).env("ONCESINK_KAFKA__CLIENT__ID", &shop.name).start()
}

/// After an abort marker the commit passes. After a commit marker the relay is killed, and the rest is
/// aborted.
async fn split(cluster: &KafkaCluster, marker: Marker, place: Where, says: &str) {
    let (shop, broker) = (shop_on(cluster).await, &cluster.brokers()[0]);
    let mut relay = start(&shop);
    shop.write(1..=20).await;
    shop.once(1..=20).await;

    let commit = cluster.network().hold(&shop.name, ApiKey::EndTxn);
    shop.write(21..=60).await;
    commit.wait_until_caught().await;
    let mut open = broker.open_transactions(&shop.topic());
    assert_eq!(open.len(), 2);
    match place {
        Where::AllEvents => {}
        Where::OneEventPartition => open.truncate(1),
        Where::Ledger => open = broker.open_transactions(&shop.ledger()),
    }
    open.iter().for_each(|open| broker.write_marker(open, marker));
    if marker == Marker::Commit {
        relay.kill9();
        relay = start(&shop);
    }
    // The client sends the commit again, as it does after a change of the coordinator.
    commit.discard();
    shop.write(61..=80).await;
    shop.once(1..=80).await;
    assert!(relay.text().contains(says), "{marker:?} on {place:?}: {}", relay.text());
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_split_transaction_is_repaired() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let (published_again, recorded_again) = ("are published again", "aborted their ledger record");
    tokio::join!(
        split(&cluster, Marker::Abort, Where::AllEvents, published_again),
        split(&cluster, Marker::Abort, Where::OneEventPartition, published_again),
        split(&cluster, Marker::Commit, Where::Ledger, published_again),
        split(&cluster, Marker::Abort, Where::Ledger, recorded_again),
        split(&cluster, Marker::Commit, Where::AllEvents, recorded_again),
        split(&cluster, Marker::Commit, Where::OneEventPartition, recorded_again),
    );
}

/// Redpanda writes a control batch when a partition joins a transaction. Here a marker takes its place.
#[tokio::test(flavor = "multi_thread")]
async fn an_offset_without_a_record_before_the_ledger_record_aborts_nothing() {
    let (shop, cluster) = <Shop>::across("gap").await;
    let relay = shop.run();
    shop.write(1..=1).await;
    shop.once([1]).await;
    for number in 2..=3 {
        let joining = cluster.network().hold("oncesink", ApiKey::AddPartitionsToTxn);
        shop.write(number..=number).await;
        joining.wait_until_caught().await;
        let control = OpenTransaction {
            topic: shop.ledger(),
            partition: 0,
            producer: 4711,
            epoch: 0,
            coordinator_epoch: 0,
        };
        cluster.brokers()[0].write_marker(&control, Marker::Abort);
        joining.release();
        shop.once(1..=number).await;
    }
    let records = cluster.brokers()[0].ended_records(&shop.ledger(), 0);
    assert!(records.len() == 3 && records.iter().all(|record| record.is_committed), "{}", relay.text());
}

/// The relay cannot tell this transaction from one of its predecessor that has lost its abort marker.
#[tokio::test(flavor = "multi_thread")]
async fn an_older_open_transaction_in_a_topic_causes_exactly_one_abort() {
    let shop = <Shop>::new("leftover").await;
    let mut other = shop.kafka.begin(PATIENCE).await;
    other.produce(&shop.topic(), [0, 1].map(|partition| Record::to(partition).value("0"))).await;
    shop.write(1..=1).await;
    shop.run_until_end().await;
    other.abort().await;
    shop.once([1]).await;
    let ends = [
        shop.kafka.high_watermark(&shop.topic(), 0).await,
        shop.kafka.high_watermark(&shop.topic(), 1).await,
    ];
    assert_eq!(ends.iter().sum::<i64>(), 2 * 2 + 2 * 2, "two records of each producer, with their markers");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ten_kills_of_the_only_broker_during_transactions() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let shops = [shop_on(&cluster).await, shop_on(&cluster).await];
    let relays = shops.each_ref().map(start);
    let mut last = 0;
    for _ in 0..10 {
        let mut held = Vec::new();
        // The first relay is stopped before its commit, and the second before its ledger record.
        for (shop, requests) in shops.iter().zip([ApiKey::EndTxn, ApiKey::AddPartitionsToTxn]) {
            shop.write(last + 1..=last + 20).await;
            shop.once(1..=last + 20).await;
            let first = cluster.network().hold(&shop.name, ApiKey::Produce);
            shop.write(last + 21..=last + 40).await;
            first.wait_until_caught().await;
            let snare = cluster.network().hold(&shop.name, requests);
            first.release();
            snare.wait_until_caught().await;
            held.push(snare);
        }
        last += 40;
        crate::harness::restart_during_transactions(&cluster, &held).await;
    }
    for (shop, relay) in shops.iter().zip(&relays) {
        shop.write(last + 1..=last + 20).await;
        shop.once(1..=last + 20).await;
        assert!(!relay.text().contains("events are lost"), "{}", relay.text());
    }
}
