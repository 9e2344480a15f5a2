//! Tests that assigning a partition again at another offset delivers no stale record and misses no new one.

use std::time::Duration;

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::{Servers, eventually, unique};

use crate::member::{DEADLINE, Member, offsets};

const RECORDS: i64 = 3000;

/// Returns a member whose first writer has all records from offset `start` in its queue.
async fn member_with_full_queue(kafka: &Kafka, writers: usize, start: i64) -> Member {
    let topic = kafka.topic("reassign", 1).await;
    kafka.produce(&topic, (0..RECORDS).map(|_| Record::to(0).value("v"))).await;
    let mut member = Member::join_with(kafka.bootstrap(), &topic, &unique("group"), writers, |_| {});
    member.wait_for_assignment(1).await;
    member.start_fetching_at(0, start).await;
    wait_until_queued(&member, 0, RECORDS - start).await;
    member
}

/// Waits until a writer's queue holds at least `records` items, without removing any.
async fn wait_until_queued(member: &Member, writer: usize, records: i64) {
    let enough = usize::try_from(records).expect("a count");
    eventually(DEADLINE, || async { (member.queues[writer].waiting() >= enough).then_some(()) }).await;
}

#[tokio::test]
#[ignore = "slow"]
async fn stale_records_are_not_delivered_after_reassignment() {
    let kafka = Servers::shared().await.kafka();
    for (old_start, new_start) in [(1000, 200), (1000, 1000), (200, 2500)] {
        let mut member = member_with_full_queue(kafka, 1, old_start).await;

        member.unassign([0], false).await;
        member.start_fetching_at(0, new_start).await;
        // The stale records still count towards the queue's limit, but they are never delivered.
        let items = member.read_until(|item| item.is_end(0, RECORDS)).await;
        assert_eq!(offsets(&items, 0), Vec::from_iter(new_start..RECORDS), "from {old_start} to {new_start}");
        assert!(member.stop().await);
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn stale_transaction_markers_do_not_move_a_kept_partition() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("rule_87", 2).await;
    for _ in 0..3 {
        kafka.produce_committed(&topic, (0..200).map(|n| Record::to(n % 2).value("v"))).await;
    }

    // Each partition has three transactions, each with 100 records and one marker.
    let end = 303;
    let group = unique("group");

    let mut first = Member::join(kafka, &topic, &group);
    first.wait_for_assignment(2).await;
    let starts = vec![first.fetch_start(0, 0), first.fetch_start(1, 0)];
    first.start_fetching(starts).await;
    wait_until_queued(&first, 0, 600).await;

    // Assign both partitions again while all records are queued. Before any of them is read, a rebalance
    // pauses and resumes the partition that this member keeps.
    first.unassign([0, 1], false).await;
    let starts = vec![first.fetch_start(0, 0), first.fetch_start(1, 0)];
    first.start_fetching(starts).await;
    let mut second = Member::join(kafka, &topic, &group);
    let revoked = first.wait_for_revocation().await;
    let mut items = first.drain();
    first.send_unassign(revoked.clone(), true).await;

    let kept = 1 - revoked[0].partition;
    if !items.iter().any(|item| item.is_end(kept, end)) {
        items.extend(first.read_until(|item| item.is_end(kept, end)).await);
    }
    let expected: Vec<i64> = (0..end).filter(|offset| offset % 101 != 100).collect();
    assert_eq!(offsets(&items, kept), expected);
    second.wait_for_assignment(1).await;

    assert!(second.stop().await && first.stop().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn every_reassignment_begins_at_its_start_offset() {
    let kafka = Servers::shared().await.kafka();
    let mut member = member_with_full_queue(kafka, 1, 0).await;
    for round in 0..40 {
        let start = (round * 977) % (RECORDS - 500);

        member.unassign([0], false).await;
        // A writer stops polling and discards its records of the partition before the partition is assigned
        // again. Every second round also empties the queue.
        if round % 2 == 0 {
            member.drain();
        }
        member.start_fetching_at(0, start).await;

        let items = member.read_until(|item| !item.is_broken()).await;
        let read = offsets(&items, 0);
        assert_eq!(read.first(), Some(&start), "round {round}");
        assert!(read.windows(2).all(|pair| pair[1] == pair[0] + 1), "round {round}");
    }

    assert!(member.errors().is_empty(), "an error was reported outside the writers' queues");

    assert!(member.stop().await);
}

#[tokio::test]
#[ignore = "slow"]
async fn reassignment_moves_a_partition_to_another_writer() {
    let kafka = Servers::shared().await.kafka();
    let mut member = member_with_full_queue(kafka, 2, 0).await;

    member.unassign([0], false).await;
    let mut start = member.fetch_start(0, 50);
    start.writer = 1;
    member.start_fetching(vec![start]).await;

    let mut items = Vec::new();
    eventually(DEADLINE, || {
        assert!(offsets(&member.drain_writer(0), 0).is_empty(), "the old writer got records");
        items.extend(member.drain_writer(1));
        let done = items.iter().any(|item| item.is_end(0, RECORDS));
        async move { done.then_some(()) }
    })
    .await;
    assert_eq!(offsets(&items, 0), Vec::from_iter(50..RECORDS));
    assert!(member.drain_writer(0).is_empty());
    assert!(member.handle.last_tick() < Duration::from_secs(5));

    assert!(member.stop().await);
}
