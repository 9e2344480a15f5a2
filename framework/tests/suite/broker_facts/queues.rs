//! Tests what happens when the queue that a partition is forwarded to is detached, destroyed or leaked.

use std::time::{Duration, Instant};

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::{Servers, eventually};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::{Offset, TopicPartitionList};

use super::native::{RawQueue, SilentContext, consumer};
use crate::member::DEADLINE;

fn partition_at(topic: &str, offset: i64) -> TopicPartitionList {
    let mut list = TopicPartitionList::new();
    list.add_partition_offset(topic, 0, Offset::Offset(offset)).expect("an offset");
    list
}

async fn topic_with_records(kafka: &Kafka, records: usize) -> String {
    let topic = kafka.topic("queues", 1).await;
    kafka.produce(&topic, (0..records).map(|_| Record::to(0).value("v"))).await;
    topic
}

/// Reads `queue` up to offset `last` and returns the offsets. Asserts that no record arrives on the
/// consumer's own queue.
async fn read_to(consumer: &BaseConsumer<SilentContext>, queue: &RawQueue, last: i64) -> Vec<i64> {
    let started_at = Instant::now();
    let mut read = Vec::new();
    while read.last() != Some(&last) {
        assert!(started_at.elapsed() < DEADLINE, "read {} up to {:?}", read.len(), read.last());
        assert!(
            !matches!(consumer.poll(Duration::ZERO), Some(Ok(_))),
            "a record on the consumer's own queue"
        );
        read.extend(std::iter::from_fn(|| queue.poll()));
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    read
}

#[tokio::test]
#[ignore = "slow"]
async fn partition_must_be_forwarded_again_after_unassign() {
    let kafka = Servers::shared().await.kafka();
    let topic = topic_with_records(kafka, 100).await;
    let consumer = consumer(kafka.bootstrap(), &[]);
    let queue = RawQueue::new(&consumer);
    queue.forward(&consumer, &topic, 0);
    consumer.incremental_assign(&partition_at(&topic, 0)).expect("assigning");
    assert_eq!(read_to(&consumer, &queue, 99).await, Vec::from_iter(0..100));

    consumer.incremental_unassign(&partition_at(&topic, 0)).expect("unassigning");

    // librdkafka's own thread handles the empty assignment after it has stopped the partition, which removes
    // the forwarding.
    consumer.incremental_assign(&TopicPartitionList::new()).expect("assigning nothing");
    consumer.incremental_assign(&partition_at(&topic, 0)).expect("assigning");

    let started_at = Instant::now();
    while started_at.elapsed() < Duration::from_millis(800) {
        assert!(
            !matches!(consumer.poll(Duration::ZERO), Some(Ok(_))),
            "a record on the consumer's own queue"
        );
        assert_eq!(queue.poll(), None, "the partition is still forwarded");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }

    queue.forward(&consumer, &topic, 0);
    assert_eq!(read_to(&consumer, &queue, 99).await, Vec::from_iter(0..100));

    consumer.incremental_unassign(&partition_at(&topic, 0)).expect("unassigning");
    drop(queue);
    tokio::task::spawn_blocking(move || drop(consumer)).await.expect("closing");
}

#[tokio::test]
#[ignore = "slow"]
async fn destroying_queue_of_assigned_partition_loses_records() {
    let kafka = Servers::shared().await.kafka();
    let topic = topic_with_records(kafka, 100).await;
    let consumer = consumer(kafka.bootstrap(), &[]);
    let queue = RawQueue::new(&consumer);
    queue.forward(&consumer, &topic, 0);
    consumer.incremental_assign(&partition_at(&topic, 0)).expect("assigning");
    read_to(&consumer, &queue, 99).await;

    drop(queue);
    kafka.produce(&topic, (0..100).map(|_| Record::to(0).value("v"))).await;

    // The consumer keeps fetching during this wait, although there is no queue to receive the records.
    tokio::time::sleep(Duration::from_millis(1500)).await;

    let queue = RawQueue::new(&consumer);
    queue.forward(&consumer, &topic, 0);
    kafka.produce(&topic, [Record::to(0).value("v")]).await;
    let read = read_to(&consumer, &queue, 200).await;
    assert_ne!(read.first(), Some(&100), "no record was lost, so destroying a queue has become safe");

    consumer.incremental_unassign(&partition_at(&topic, 0)).expect("unassigning");
    drop(queue);
    tokio::task::spawn_blocking(move || drop(consumer)).await.expect("closing");
}

#[tokio::test]
#[ignore = "slow"]
async fn consumer_hangs_on_close_if_a_queue_outlives_it() {
    let kafka = Servers::shared().await.kafka();
    let topic = topic_with_records(kafka, 100).await;
    let close = |leak_queue: bool| {
        let topic = topic.clone();
        let bootstrap = kafka.bootstrap().to_owned();
        async move {
            let consumer = consumer(&bootstrap, &[]);
            let queue = RawQueue::new(&consumer);
            queue.forward(&consumer, &topic, 0);
            consumer.incremental_assign(&partition_at(&topic, 0)).expect("assigning");
            read_to(&consumer, &queue, 99).await;

            consumer.incremental_unassign(&partition_at(&topic, 0)).expect("unassigning");
            if leak_queue {
                std::mem::forget(queue);
            } else {
                drop(queue);
            }
            // A plain thread is used because one that hangs does not prevent the process from exiting.
            let closing = std::thread::spawn(move || drop(consumer));
            (closing, Instant::now())
        }
    };

    let (closing, _) = close(false).await;
    eventually(DEADLINE, || async { closing.is_finished().then_some(()) }).await;

    let (closing, started_at) = close(true).await;
    while started_at.elapsed() < Duration::from_secs(3) {
        assert!(
            !closing.is_finished(),
            "the consumer closed despite a leaked queue, so the order of closing no longer matters"
        );
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}
