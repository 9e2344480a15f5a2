//! Tests the consumer with failed brokers and corrupted log files.

use std::fs;
use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink::internal::kafka::ErrorCode;
use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::unique;
use rdkafka::consumer::Consumer;
use rdkafka::{Message, Offset, TopicPartitionList};

use super::native;
use crate::member::{DEADLINE, Member, PolledItem, offsets};

#[tokio::test]
#[ignore = "slow"]
async fn corrupted_record_is_detected_only_with_crc_checks() {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let topic = cluster.topic("rule_80", 1).await;
    for n in 0..3 {
        cluster.produce(&topic, [Record::to(0).value(format!("value-{n}"))]).await;
    }

    // Change one byte of the second record in the broker's log file.
    let segment = cluster.brokers()[0].segment(&topic, 0);
    let mut bytes = fs::read(&segment).expect("reading the log");
    let position = bytes.windows(7).position(|window| window == b"value-1").expect("the record in the log");
    bytes[position] = b'V';
    fs::write(&segment, bytes).expect("writing the log");

    let mut member = Member::join(&cluster, &topic, &unique("group"));
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;
    let items = member.read_until(PolledItem::is_broken).await;
    let broken = items.iter().find(|item| item.is_broken());
    assert!(matches!(broken, Some(PolledItem::Broken { code: ErrorCode::BadMessage, .. })), "{broken:?}");
    assert_eq!(offsets(&items, 0), [0]);

    assert!(member.stop().await);

    // Without CRC checks, the corrupted record is delivered like any other.
    let address = cluster.bootstrap().to_owned();
    let value = tokio::task::spawn_blocking(move || {
        let consumer = native::consumer(&address, &[("check.crcs", "false")]);
        let mut list = TopicPartitionList::new();
        list.add_partition_offset(&topic, 0, Offset::Offset(1)).expect("an offset");
        consumer.assign(&list).expect("assigning");

        let started_at = Instant::now();
        loop {
            assert!(started_at.elapsed() < DEADLINE, "no record arrived");
            if let Some(Ok(message)) = consumer.poll(Duration::from_millis(100)) {
                return message.payload().map(Vec::from);
            }
        }
    });
    assert_eq!(value.await.expect("reading").as_deref(), Some(&b"Value-1"[..]));
}

#[tokio::test]
#[ignore = "slow"]
async fn killed_leader_causes_no_record_loss_and_no_rebalance() {
    let cluster = KafkaCluster::start(KafkaOptions::three()).await;
    let topic = cluster.topic("rule_81", 1).await;
    let mut member = Member::join_with(cluster.bootstrap(), &topic, &unique("group"), 1, |settings| {
        settings.session_timeout = Duration::from_secs(30);
    });
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;
    cluster.produce(&topic, (0..200).map(|_| Record::to(0).value("before"))).await;
    let mut items = member.read_until(|item| item.is_end(0, 200)).await;

    let leader = cluster.leader(&topic, 0).await;
    cluster.broker(leader).kill9();
    cluster.produce(&topic, (0..200).map(|_| Record::to(0).value("after"))).await;
    items.extend(member.read_until(|item| item.is_end(0, 400)).await);
    assert_eq!(offsets(&items, 0), Vec::from_iter(0..400));

    // This panics if there was a rebalance event.
    member.errors();

    assert!(member.stop().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn consumer_closes_while_its_broker_is_killed_or_frozen() {
    for freeze in [false, true] {
        let cluster = KafkaCluster::start(KafkaOptions::one()).await;
        let topic = cluster.topic("rule_82", 1).await;
        cluster.produce(&topic, (0..100).map(|_| Record::to(0).value("v"))).await;
        let mut member = Member::join(&cluster, &topic, &unique("group"));
        member.wait_for_assignment(1).await;
        member.start_fetching_at(0, 0).await;
        member.read_until(|item| item.is_end(0, 100)).await;

        let broker = Arc::clone(&cluster.brokers()[0]);
        if freeze {
            broker.freeze();
        } else {
            broker.kill9();
        }

        let started_at = Instant::now();
        let clean = member.stop().await;
        // With the classic protocol, closing was measured at 5 s for a frozen coordinator, and at a few
        // milliseconds for a killed one.
        assert!(
            clean && started_at.elapsed() < Duration::from_secs(25),
            "{clean} after {:?}",
            started_at.elapsed()
        );
        if freeze {
            broker.thaw();
        }
    }
}
