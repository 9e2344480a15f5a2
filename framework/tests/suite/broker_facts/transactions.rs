//! Tests how transaction markers and open transactions affect the offsets that Kafka reports.

use std::collections::BTreeMap;
use std::time::Duration;

use oncesink::TopicPartition;
use oncesink::internal::kafka::{Monitor, PartitionBounds};
use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::{Servers, eventually_within, unique};

use crate::member::{DEADLINE, Member, PolledItem, offsets};

pub(super) fn monitor(kafka: &Kafka) -> Monitor {
    let properties = BTreeMap::from([("bootstrap.servers".to_owned(), kafka.bootstrap().to_owned())]);
    Monitor::new(&properties).expect("creating a monitor")
}

fn five_records(partition: i32) -> impl Iterator<Item = Record> {
    (0..5).map(move |_| Record::to(partition).value("v").timestamp(1_700_000_000_000))
}

#[tokio::test]
#[ignore = "slow"]
async fn end_of_partition_includes_trailing_transaction_markers() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_78", 4).await;

    // Partition 0 ends with a commit marker, and partition 1 with an abort marker. Partition 2 has only an
    // aborted transaction. Partition 3 is read from the offset of its marker.
    kafka.produce_committed(&topic, five_records(0)).await;
    kafka.produce(&topic, five_records(1)).await;
    kafka.produce_aborted(&topic, five_records(1)).await;
    kafka.produce_aborted(&topic, five_records(2)).await;
    kafka.produce_committed(&topic, five_records(3)).await;

    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(4).await;

    for (partition, start, end, records) in
        [(0, 0, 6, 5), (1, 0, 11, 5), (2, 0, 6, 0), (2, 3, 6, 0), (3, 5, 6, 0)]
    {
        member.start_fetching_at(partition, start).await;
        let items = member.read_until(|item| item.is_broken() || item.is_end(partition, end)).await;
        let watermarks = kafka.watermarks(&topic, partition).await;
        assert!(
            !items.iter().any(PolledItem::is_broken),
            "{partition} from {start}, {watermarks:?}: {items:?}"
        );
        assert_eq!(offsets(&items, partition).len(), records, "{partition} from {start}");
        member.unassign([partition], false).await;
    }

    assert!(member.stop().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn open_transaction_ends_partition_at_last_stable_offset() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_78_open", 1).await;

    // Offsets 5 to 9 belong to an open transaction. The records before and after them are not transactional.
    kafka.produce(&topic, five_records(0)).await;
    let mut open = kafka.begin(Duration::from_secs(600)).await;
    open.produce(&topic, five_records(0)).await;
    kafka.produce(&topic, five_records(0)).await;

    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, 0).await;
    let items = member.read_until(|item| item.is_end(0, 5)).await;
    assert_eq!(offsets(&items, 0), Vec::from_iter(0..5));

    // A consumer that starts between the last stable offset and the high watermark receives nothing, not even
    // the end of the partition.
    member.unassign([0], false).await;
    member.start_fetching_at(0, 7).await;
    tokio::time::sleep(Duration::from_millis(700)).await;
    assert!(member.drain().is_empty());

    open.abort().await;
    let items = member.read_until(|item| item.is_end(0, 16)).await;
    assert_eq!(offsets(&items, 0), Vec::from_iter(10..15));

    assert!(member.stop().await);
}

/// Offset lookups choose their own isolation level. They can therefore return both the last stable offset and
/// the high watermark.
#[tokio::test]
#[ignore = "slow"]
async fn offset_lookups_see_records_of_open_transactions() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_79", 2).await;
    kafka.produce(&topic, five_records(0)).await;
    let mut open = kafka.begin(Duration::from_secs(600)).await;
    let later_record = Record::to(0).value("v").timestamp(1_700_000_500_000);
    open.produce(&topic, [later_record]).await;
    let monitor = monitor(kafka);
    let partitions: Vec<TopicPartition> = (0..3).map(|p| TopicPartition::new(topic.as_str(), p)).collect();

    let ends = monitor.ends(&partitions).await.expect("a response");
    assert!(
        matches!(
            ends[0],
            Ok(PartitionBounds { log_start: 0, high_watermark: 6, last_stable: 5, leader_epoch: Some(_) })
        ),
        "{:?}",
        ends[0]
    );
    assert!(
        matches!(ends[1], Ok(PartitionBounds { log_start: 0, high_watermark: 0, last_stable: 0, .. })),
        "{:?}",
        ends[1]
    );
    assert!(ends[2].is_err(), "the partition does not exist: {:?}", ends[2]);

    // A lookup with `read_committed` would miss the record of the open transaction, so a start from a
    // timestamp would skip it.
    let offsets_at = async |time: i64| monitor.at_time(&partitions[..2], time).await.expect("a response");
    assert_eq!(offsets_at(1_700_000_400_000).await, [Some(5), None]);
    assert_eq!(offsets_at(0).await, [Some(0), None]);
    assert_eq!(offsets_at(1_800_000_000_000).await, [None, None]);
    monitor.at_time(&partitions[2..], 0).await.expect_err("the partition does not exist");

    open.commit().await;
    let ends =
        || async { monitor.ends(&partitions[..1]).await.expect("a response")[0].clone().expect("ends") };
    eventually_within(DEADLINE, ends, |ends| ends.last_stable == 7 && ends.high_watermark == 7).await;
}
