//! Tests the framework on the in-process mock cluster that the demo and the examples use. The mock can also
//! imitate brokers older than Kafka 2.8.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use oncesink::TopicPartition;
use oncesink::internal::kafka::{Monitor, PartitionBounds, TopicState};
use oncesink::kafka::MockCluster;
use oncesink_test_support::{eventually, unique};

use crate::member::{DEADLINE, Member, PolledItem, offsets};

/// Starts a cluster with one topic, and produces `records` records to each of its partitions.
fn cluster(topic: &str, partitions: i32, records: usize) -> MockCluster {
    let cluster = MockCluster::start().expect("a cluster");
    cluster.create_topic(topic, partitions).expect("a topic");
    for partition in (0..partitions).flat_map(|partition| std::iter::repeat_n(partition, records)) {
        cluster.produce(topic, partition, None, Some(b"v")).expect("a record");
    }
    cluster.flush().expect("all records");
    cluster
}

fn monitor(cluster: &MockCluster) -> Monitor {
    let brokers = ("bootstrap.servers".to_owned(), cluster.brokers().to_owned());
    Monitor::new(&BTreeMap::from([brokers])).expect("a client")
}

async fn topic_states(monitor: &Monitor, names: &[&str]) -> Vec<TopicState> {
    let names: Vec<Arc<str>> = names.iter().map(|&name| name.into()).collect();
    monitor.topics(&names).await.expect("a response").into_iter().map(|facts| facts.state).collect()
}

#[tokio::test]
async fn monitor_returns_cluster_id_topics_and_partition_bounds() {
    let cluster = cluster("t", 2, 10);
    let monitor = monitor(&cluster);
    let facts = monitor.cluster().await.expect("a response");
    assert!(facts.id.starts_with("mockCluster"), "{facts:?}");

    let states = topic_states(&monitor, &["t", "missing"]).await;
    assert!(matches!(&states[0], TopicState::Exists { id: Some(_), partitions: 2 }), "{states:?}");
    assert_eq!(states[1], TopicState::Unknown);

    let ends = monitor.ends(&[TopicPartition::new("t", 0), TopicPartition::new("t", 7)]).await;
    let [existing, missing] = ends.expect("a response").try_into().expect("two results");
    assert_eq!(
        existing,
        Ok(PartitionBounds { log_start: 0, high_watermark: 10, last_stable: 10, leader_epoch: None })
    );
    assert!(missing.is_err(), "{missing:?}");
}

#[tokio::test]
async fn missing_topic_id_is_distinguished_from_unreachable_broker() {
    let cluster = cluster("t", 1, 1);
    let monitor = monitor(&cluster);
    let before = topic_states(&monitor, &["t"]).await;
    assert!(matches!(&before[0], TopicState::Exists { id: Some(_), .. }), "{before:?}");

    cluster.without_topic_ids().expect("an older cluster");

    // The existing connections are closed. A request may therefore fail, but a failure must never be reported
    // as a topic without an ID.
    let without_ids = eventually(DEADLINE, || async {
        let facts = monitor.topics(&["t".into(), "missing".into()]).await.ok()?;
        Some(facts.into_iter().map(|facts| facts.state).collect::<Vec<_>>())
    })
    .await;
    assert_eq!(without_ids, [TopicState::Exists { id: None, partitions: 1 }, TopicState::Unknown]);

    drop(cluster);
    let names = ["t".into()];
    monitor.topics(&names).await.expect_err("an unreachable cluster must cause an error");
}

#[tokio::test]
async fn consumer_joins_without_delay_and_reads_to_the_end() {
    let cluster = cluster("t", 2, 100);

    // By default, the first join of every group takes three seconds. A busy machine delays only some joins,
    // so one fast join shows that the delay is turned off.
    let mut member = eventually(DEADLINE, || async {
        let started_at = std::time::Instant::now();
        let mut member = Member::join_with(cluster.brokers(), "t", &unique("group"), 1, |_| {});
        member.wait_for_assignment(2).await;
        (started_at.elapsed() < Duration::from_millis(2_500)).then_some(member)
    })
    .await;

    member.start_fetching_at(0, 50).await;
    let items = member.read_until(|items| items.is_end(0, 100)).await;
    assert_eq!(offsets(&items, 0), Vec::from_iter(50..100));
    assert!(!items.iter().any(PolledItem::is_broken), "{items:?}");

    assert!(member.stop().await);
}
