//! Tests how a consumer can detect a recreated topic or a truncated log.

use std::sync::Arc;
use std::time::Duration;

use oncesink::internal::kafka::TopicState;
use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::{Servers, eventually, unique};

use super::transactions::monitor;
use crate::member::{DEADLINE, Member, PolledItem, offsets};

fn records(count: usize) -> impl Iterator<Item = Record> {
    (0..count).map(|_| Record::to(0).value("v"))
}

#[tokio::test]
#[ignore = "slow"]
async fn recreated_longer_topic_is_read_without_an_error() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_76", 1).await;
    kafka.produce(&topic, records(100)).await;
    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;
    member.read_until(|item| item.is_end(0, 100)).await;

    // Stop fetching while the topic is recreated. Otherwise, the consumer might see the new log while it is
    // still shorter than the old one.
    member.unassign([0], false).await;

    kafka.delete_topic(&topic).await;
    kafka.create_topic(&topic, 1, &[]).await;
    kafka.produce(&topic, records(200)).await;

    member.start_fetching_at(0, 100).await;
    let items = member.read_until(|item| item.is_broken() || item.is_end(0, 200)).await;
    assert_eq!(offsets(&items, 0), Vec::from_iter(100..200), "the first 100 new records are skipped");
    assert!(!items.iter().any(PolledItem::is_broken), "{items:?}");

    assert!(member.stop().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn recreated_shorter_topic_causes_offset_out_of_range() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_76_short", 1).await;
    kafka.produce(&topic, records(100)).await;
    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;
    member.read_until(|item| item.is_end(0, 100)).await;

    kafka.delete_topic(&topic).await;
    kafka.create_topic(&topic, 1, &[]).await;
    kafka.produce(&topic, records(50)).await;

    let items = member.read_until(PolledItem::is_broken).await;
    let broken = items.iter().find(|item| item.is_broken());
    assert!(
        matches!(broken, Some(PolledItem::Broken { out_of_range: true, truncated: false, .. })),
        "{broken:?}"
    );

    assert!(member.stop().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn recreated_topic_has_new_id_and_missing_topic_is_unknown() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_77", 3).await;
    let monitor = monitor(kafka);
    let names: [Arc<str>; 2] = [topic.as_str().into(), unique("missing").into()];

    let facts = monitor.topics(&names).await.expect("a response");
    assert_eq!((&facts[0].name, &facts[1].name), (&names[0], &names[1]));
    assert_eq!(facts[0].state, TopicState::Exists { id: Some(kafka.topic_id(&topic).await), partitions: 3 });
    assert_eq!(facts[1].state, TopicState::Unknown);

    kafka.delete_topic(&topic).await;
    kafka.create_topic(&topic, 3, &[]).await;
    let recreated = eventually(DEADLINE, || async {
        let facts = monitor.topics(&names[..1]).await.expect("a response");
        matches!(facts[0].state, TopicState::Exists { .. }).then_some(facts)
    })
    .await;
    assert_ne!(recreated[0].state, facts[0].state);
    assert_eq!(monitor.cluster_id().await.expect("a response"), kafka.cluster_id().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn truncated_and_regrown_log_is_detected_only_with_leader_epoch() {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let topic = cluster.topic("rule_77_cut", 1).await;
    cluster.produce(&topic, records(100)).await;

    // A restart elects a leader with a new epoch, so the old epoch ends at offset 100. Offset 120 with the
    // old epoch can therefore only refer to records that were truncated.
    let broker = Arc::clone(&cluster.brokers()[0]);
    broker.stop().await;
    broker.restart().await;
    cluster.produce(&topic, records(50)).await;

    let mut member = Member::join(&cluster, &topic, &unique("group"));
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;
    let items = member.read_until(|item| item.is_end(0, 150)).await;
    let epoch_at = |wanted: i64| {
        items.iter().find_map(|item| match item {
            PolledItem::Record { offset, epoch, .. } if *offset == wanted => *epoch,
            _ => None,
        })
    };
    let old_epoch = epoch_at(99).expect("an epoch");
    let new_epoch = epoch_at(149).expect("an epoch");
    assert!(new_epoch > old_epoch, "{new_epoch} after {old_epoch}");

    for (offset, epoch, expect_truncation) in [
        (120, None, false),
        (120, Some(old_epoch), true),
        (100, Some(old_epoch), false),
        (120, Some(new_epoch), false),
    ] {
        member.unassign([0], false).await;
        member.drain();
        let mut start = member.fetch_start(0, offset);
        start.leader_epoch = epoch;
        member.start_fetching(vec![start]).await;

        let items = member.read_until(|item| item.is_broken() || item.is_end(0, 150)).await;
        let broken = items.iter().find(|item| item.is_broken());
        assert_eq!(broken.is_some(), expect_truncation, "from {offset} with {epoch:?}: {broken:?}");
        match broken {
            Some(PolledItem::Broken { truncated, .. }) => assert!(truncated, "{broken:?}"),
            _ => assert_eq!(offsets(&items, 0), Vec::from_iter(offset..150)),
        }
    }

    assert!(tokio::time::timeout(Duration::from_secs(60), member.stop()).await.expect("stopping"));
}
