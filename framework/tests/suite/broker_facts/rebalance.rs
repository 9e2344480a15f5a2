//! Tests the rebalance events of a consumer group, and the responses that librdkafka accepts.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use oncesink::internal::kafka::ConsumerEvent;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::{Servers, Stopwatch, unique};
use rdkafka::client::ClientContext;
use rdkafka::config::RDKafkaLogLevel;
use rdkafka::consumer::{BaseConsumer, Consumer, ConsumerContext};
use rdkafka::types::RDKafkaRespErr;
use rdkafka::{ClientConfig, TopicPartitionList};

use crate::member::{Member, PolledItem, offsets};

/// A context that assigns no partitions, and answers a revocation with the unchanged list of revoked
/// partitions. If librdkafka rejects that list, it answers with an empty one.
#[derive(Default)]
struct NaiveContext {
    assigned: AtomicBool,
    results: Mutex<Vec<Result<(), String>>>,
}

impl ClientContext for NaiveContext {
    fn log(&self, _level: RDKafkaLogLevel, _facility: &str, _message: &str) {}
}

impl ConsumerContext for NaiveContext {
    fn rebalance(&self, consumer: &BaseConsumer<Self>, code: RDKafkaRespErr, list: &mut TopicPartitionList) {
        let empty = TopicPartitionList::new();
        if code == RDKafkaRespErr::RD_KAFKA_RESP_ERR__ASSIGN_PARTITIONS {
            consumer.incremental_assign(&empty).expect("assigning nothing");
            self.assigned.fetch_or(list.count() > 0, Ordering::Relaxed);
            return;
        }
        let result = consumer.incremental_unassign(list).map_err(|error| error.to_string());
        if result.is_err() {
            consumer.incremental_unassign(&empty).expect("unassigning nothing");
        }
        self.results.lock().expect("the lock").push(result);
    }
}

/// A revocation lists partitions even if the application never assigned them. librdkafka rejects an unassign
/// call with that list.
#[tokio::test]
#[ignore = "slow"]
async fn unassigning_revoked_partitions_that_were_never_assigned_fails() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_71", 2).await;
    let group = unique("group");

    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", kafka.bootstrap())
        .set("group.id", &group)
        .set("partition.assignment.strategy", "cooperative-sticky")
        .set("session.timeout.ms", "2000")
        .set("heartbeat.interval.ms", "500");
    let first: BaseConsumer<NaiveContext> =
        config.create_with_context(NaiveContext::default()).expect("creating a consumer");
    first.subscribe(&[&topic]).expect("subscribing");

    let (first, second) = tokio::task::spawn_blocking(move || {
        while !first.context().assigned.load(Ordering::Relaxed) {
            first.poll(Duration::from_millis(20));
        }
        first
    })
    .await
    .map(|first| (first, Member::join(kafka, &topic, &group)))
    .expect("joining");

    let done = std::sync::Arc::new(AtomicBool::new(false));
    let should_stop = std::sync::Arc::clone(&done);
    let polling = tokio::task::spawn_blocking(move || {
        while !should_stop.load(Ordering::Relaxed) {
            first.poll(Duration::from_millis(20));
        }
        std::mem::take(&mut *first.context().results.lock().expect("the lock"))
    });

    let mut second = second;

    // The empty list completes the revocation, so the rebalance continues.
    second.wait_for_assignment(1).await;
    done.store(true, Ordering::Relaxed);
    let results = polling.await.expect("polling");
    assert_eq!(results.len(), 1, "{results:?}");
    assert!(results[0].as_ref().is_err_and(|error| error.contains("INVALID_ARG")), "{results:?}");

    assert!(second.stop().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn added_partitions_arrive_in_one_assignment_without_a_stall() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_72", 2).await;
    let mut member = Member::join_with(kafka.bootstrap(), &topic, &unique("group"), 1, |settings| {
        settings.properties.insert("topic.metadata.refresh.interval.ms".into(), "500".into());
    });
    member.wait_for_assignment(2).await;
    let starts = vec![member.fetch_start(0, 0), member.fetch_start(1, 0)];
    member.start_fetching(starts).await;
    member.read_until(|item| item.is_end(0, 0)).await;

    kafka.grow(&topic, 4).await;
    kafka.produce(&topic, (0..20).map(|n| Record::to(2 + n % 2).value("early"))).await;

    // Produce and read one record at a time in partition 0, and measure each delay. Continue for 20 records
    // after the new partitions are assigned.
    let mut slowest = Duration::ZERO;
    let mut assigned_at = None;
    let mut offset = 0;
    while assigned_at.is_none_or(|at| offset < at + 20) {
        kafka.produce(&topic, [Record::to(0).value("v")]).await;

        let started_at = Stopwatch::start();
        member
            .read_until(
                |item| matches!(item, PolledItem::Record { partition: 0, offset: o, .. } if *o == offset),
            )
            .await;
        slowest = slowest.max(started_at.elapsed());
        offset += 1;
        assert!(offset < 5000, "the new partitions were never assigned");

        if assigned_at.is_none()
            && let Some(event) = member.try_next_event()
        {
            match event {
                ConsumerEvent::Assigned { places, .. } => {
                    assert_eq!(
                        BTreeSet::from_iter(places),
                        BTreeSet::from_iter(member.topic_partitions([2, 3]))
                    );
                    assigned_at = Some(offset);
                }
                ConsumerEvent::Error { .. } => {}
                other => panic!("{other:?}"),
            }
        }
    }

    // If a partition is resumed without a request that wakes librdkafka's broker thread, it stalls for up to
    // a second.
    assert!(slowest < Duration::from_millis(700), "stalled for {slowest:?}");

    assert!(member.stop().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn partitions_started_long_after_assignment_miss_no_records() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_72_late", 2).await;
    let group = unique("group");
    let mut first = Member::join(kafka, &topic, &group);
    first.wait_for_assignment(2).await;
    kafka.produce(&topic, (0..20).map(|n| Record::to(n % 2).value("v"))).await;

    // The first member has not started any partition, but that does not delay the second member's assignment.
    let mut second = Member::join(kafka, &topic, &group);
    let revoked = first.wait_for_revocation().await;
    first.send_unassign(revoked.clone(), true).await;
    second.wait_for_assignment(1).await;

    let kept = 1 - revoked[0].partition;
    first.start_fetching_at(kept, 0).await;
    second.start_fetching_at(revoked[0].partition, 0).await;
    for (member, partition) in [(&mut first, kept), (&mut second, revoked[0].partition)] {
        let items = member.read_until(|item| item.is_end(partition, 10)).await;
        assert_eq!(offsets(&items, partition), Vec::from_iter(0..10));
    }

    assert!(second.stop().await && first.stop().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn kept_partition_resumes_as_soon_as_revocation_is_answered() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_70", 2).await;
    let group = unique("group");
    let mut first = Member::join(kafka, &topic, &group);
    first.wait_for_assignment(2).await;
    let starts = vec![first.fetch_start(0, 0), first.fetch_start(1, 0)];
    first.start_fetching(starts).await;
    first.read_until(|item| item.is_end(0, 0)).await;

    let mut slowest = Duration::ZERO;
    for _ in 0..4 {
        let mut second = Member::join(kafka, &topic, &group);
        let revoked = first.wait_for_revocation().await;
        let moved = revoked[0].partition;
        let kept = 1 - moved;

        // Wait longer than the broker holds a fetch request open. No request is then in flight, and
        // librdkafka's broker thread is asleep.
        tokio::time::sleep(Duration::from_millis(900)).await;
        let offset = kafka.produce(&topic, [Record::to(kept).value("v")]).await[0];
        assert!(offsets(&first.drain(), kept).is_empty(), "the kept partition was not paused");

        let started_at = Stopwatch::start();
        first.send_unassign(revoked, true).await;
        first.read_until(|item| matches!(item, PolledItem::Record { partition, offset: o, .. } if (*partition, *o) == (kept, offset))).await;
        slowest = slowest.max(started_at.elapsed());

        second.wait_for_assignment(1).await;
        assert!(second.stop().await);
        first.wait_for_assignment(1).await;
        let end = kafka.high_watermark(&topic, moved).await;
        first.start_fetching_at(moved, end).await;
    }

    // Without a request that wakes the broker thread, the delay is up to a second, and half a second on
    // average.
    assert!(slowest < Duration::from_millis(250), "stalled for {slowest:?} after the answer");

    assert!(first.stop().await);
}
