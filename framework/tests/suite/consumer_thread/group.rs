//! Tests joining a consumer group, and the assignment and revocation of partitions.

use std::time::{Duration, Instant};

use oncesink::internal::kafka::{ConsumerCommand, ConsumerEvent};
use oncesink::kafka::GroupProtocol;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::{Servers, eventually, unique};

use crate::member::{DEADLINE, Member, offsets};

/// A second member joins and takes two of four partitions. When it leaves, they return to the first member.
async fn assert_rebalance_on_join_and_leave(protocol: GroupProtocol) {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("share", 4).await;
    kafka.produce(&topic, (0..40).map(|n| Record::to(n % 4).value("v"))).await;
    let group = unique("group");
    let join =
        || Member::join_with(kafka.bootstrap(), &topic, &group, 1, |settings| settings.protocol = protocol);
    let mut first = join();
    assert_eq!(first.wait_for_assignment(4).await, first.topic_partitions(0..4));

    // Only two of the four partitions are started, so the revocation can name partitions that were never
    // started.
    let starts = vec![first.fetch_start(0, 0), first.fetch_start(2, 0)];
    first.start_fetching(starts).await;

    let mut second = join();
    let revoked = first.wait_for_revocation().await;
    assert_eq!(revoked.len(), 2, "{revoked:?}");
    first.send_unassign(revoked.clone(), true).await;
    let mut assigned = second.wait_for_assignment(2).await;
    assigned.sort();
    let mut expected = revoked.clone();
    expected.sort();
    assert_eq!(assigned, expected);
    for moved in &assigned {
        second.start_fetching_at(moved.partition, 3).await;
        let items = second.read_until(|item| item.is_end(moved.partition, 10)).await;
        assert_eq!(offsets(&items, moved.partition), Vec::from_iter(3..10));
    }

    assert!(second.stop().await);
    first.wait_for_assignment(2).await;
    for moved in &assigned {
        first.start_fetching_at(moved.partition, 9).await;
        let items = first.read_until(|item| item.is_end(moved.partition, 10)).await;
        assert_eq!(offsets(&items, moved.partition).last(), Some(&9));
    }

    assert!(first.stop().await);
}

#[tokio::test]
async fn partitions_move_when_a_member_joins_and_leaves() {
    assert_rebalance_on_join_and_leave(GroupProtocol::Cooperative).await;
}

#[tokio::test]
async fn partitions_move_on_join_and_leave_with_kip_848() {
    assert_rebalance_on_join_and_leave(GroupProtocol::Consumer).await;
}

#[tokio::test]
async fn start_waits_for_revocation_and_is_refused_if_revoked() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("held", 2).await;
    kafka.produce(&topic, (0..20).map(|n| Record::to(n % 2).value("v"))).await;
    let group = unique("group");
    let mut first = Member::join(kafka, &topic, &group);
    first.wait_for_assignment(2).await;

    let mut second = Member::join(kafka, &topic, &group);
    let revoked = first.wait_for_revocation().await;
    let moved = revoked[0].partition;
    let kept = 1 - moved;

    // Both starts arrive before the answer to the revocation.
    let moved_start = first.fetch_start(moved, 0);
    let kept_start = first.fetch_start(kept, 0);
    let moved_claim = moved_start.claim;
    let kept_claim = kept_start.claim;
    first.handle.send(ConsumerCommand::Assign(vec![moved_start, kept_start]));
    first.handle.send(ConsumerCommand::Unassign { places: revoked.clone(), revoke: true });

    assert_eq!(first.next_event().await, ConsumerEvent::Unassigned { places: revoked });
    match first.next_event().await {
        ConsumerEvent::Refused { place, claim, .. } => {
            assert_eq!((place.partition, claim), (moved, moved_claim))
        }
        other => panic!("{other:?}"),
    }
    assert_eq!(
        first.next_event().await,
        ConsumerEvent::Positioned { place: first.topic_partition(kept), claim: kept_claim }
    );
    let items = first.read_until(|item| item.is_end(kept, 10)).await;
    assert_eq!(offsets(&items, kept), Vec::from_iter(0..10));
    second.wait_for_assignment(1).await;

    assert!(second.stop().await && first.stop().await);
}

#[tokio::test]
async fn unanswered_revocation_is_completed_after_its_deadline() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("silent", 2).await;
    let group = unique("group");
    let revoke_deadline = Duration::from_millis(400);
    let mut first = Member::join_with(kafka.bootstrap(), &topic, &group, 1, |settings| {
        settings.revoke_deadline = revoke_deadline
    });
    first.wait_for_assignment(2).await;

    // The time counts from the last poll before the revocation, so a delay of this test cannot shorten it.
    let mut started_at = Instant::now();
    let mut second = Member::join(kafka, &topic, &group);
    let revoked = eventually(DEADLINE, || {
        let polled_at = Instant::now();
        std::future::ready(match first.try_next_event() {
            Some(ConsumerEvent::Revoked(places)) => Some(places),
            Some(ConsumerEvent::Error { .. }) => None,
            Some(other) => panic!("expected a revocation, got {other:?}"),
            None => {
                started_at = polled_at;
                None
            }
        })
    })
    .await;

    assert_eq!(first.next_event().await, ConsumerEvent::Lost(revoked.clone()));
    assert!(
        started_at.elapsed() >= revoke_deadline / 2,
        "the partitions were lost too early: {:?}",
        started_at.elapsed()
    );
    assert_eq!(second.wait_for_assignment(1).await, revoked);

    // An answer after the deadline has no effect.
    first.send_unassign(revoked, true).await;

    assert!(second.stop().await && first.stop().await);
}

#[tokio::test]
async fn invalid_starts_are_refused_without_affecting_valid_ones() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("refused", 3).await;
    kafka.produce(&topic, (0..30).map(|n| Record::to(n % 3).value("v"))).await;
    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(3).await;
    member.start_fetching_at(0, 0).await;

    let duplicate = member.fetch_start(0, 5);
    let negative = member.fetch_start(1, -1);
    let mut unknown_writer = member.fetch_start(1, 0);
    unknown_writer.writer = 7;
    let good = member.fetch_start(2, 8);
    let good_claim = good.claim;
    let good_partition = good.place.clone();
    let bad = [duplicate.claim, negative.claim, unknown_writer.claim];
    member.handle.send(ConsumerCommand::Assign(vec![duplicate, negative, unknown_writer, good]));

    for expected in bad {
        match member.next_event().await {
            ConsumerEvent::Refused { claim, .. } => assert_eq!(claim, expected),
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(
        member.next_event().await,
        ConsumerEvent::Positioned { place: good_partition, claim: good_claim }
    );
    let items = member.read_until(|item| item.is_end(2, 10)).await;
    assert_eq!(offsets(&items, 2), [8, 9]);
    assert!(offsets(&items, 1).is_empty());

    assert!(member.stop().await);
}

#[tokio::test]
async fn commands_wake_the_consumer_thread() {
    let kafka = Servers::shared().await.kafka();
    let topic = kafka.topic("latency", 1).await;
    let mut member = Member::join(kafka, &topic, &unique("group"));
    member.wait_for_assignment(1).await;

    // If a command did not wake the thread, it would wait for the rest of a sleep of 100 ms. Nothing else wakes
    // the thread often enough for several fast rounds in a row. A busy machine only postpones such a series.
    let deadline = Instant::now() + DEADLINE;
    let mut fast_rounds = 0;
    while fast_rounds < 5 {
        let started_at = Instant::now();
        assert!(started_at < deadline, "the commands do not wake the thread");

        member.start_fetching_at(0, 0).await;
        member.unassign([0], false).await;
        let is_fast = started_at.elapsed() < Duration::from_millis(50);
        fast_rounds = if is_fast { fast_rounds + 1 } else { 0 };
    }
    assert!(member.handle.last_tick() < Duration::from_secs(5));

    assert!(member.stop().await);
}
