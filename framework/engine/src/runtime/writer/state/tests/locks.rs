//! Tests how many lock timeouts the other topics have to wait for when one table is locked.

use std::sync::Arc;

use super::*;
use crate::model::batch::SliceBuilder;

/// The partitions 0 to 2 belong to the locked table's topic.
fn place_in_topic(partition: i32) -> TopicPartition {
    TopicPartition::new(if partition < 3 { "locked" } else { "other" }, partition)
}

fn hand_over(writer: &mut WriterState, partition: i32, claim: ClaimNumber, is_isolated: bool) {
    let place = place_in_topic(partition);
    writer.step(WriterEvent::HandedOver {
        place,
        claim,
        fence: fence(1),
        start: 0,
        is_isolated,
        foreign_key_waited_until: 0,
        dead_letter_until: 0,
    });
}

fn gather(writer: &mut WriterState, partitions: &[i32]) -> Vec<WriterEffect> {
    let mut parts = Vec::new();

    for place in partitions.iter().copied().map(place_in_topic) {
        writer.accept_record(&place, 0);
        let mut builder = SliceBuilder::new(place, 0);
        builder.push(0, None, Some(0), None, Some(b"v"), []);
        parts.push(Part::whole(Arc::new(builder.build())));
    }
    writer.step(WriterEvent::BatchClosed { parts })
}

#[test]
fn locked_table_delays_other_topics_by_at_most_two_timeouts() {
    let writer = &mut WriterState::new(OnBadRecord::Stop);
    (0..5).for_each(|partition| hand_over(writer, partition, claim(partition), false));
    gather(writer, &[0, 1, 3]);
    assert_eq!(transactions_started(&writer.step(WriterEvent::LockTimeout)), [[(0, 0, 1), (1, 0, 1)]]);

    let effects = writer.step(WriterEvent::LockTimeout);
    assert_eq!(
        removed_partitions(&effects),
        [(0, GiveUpReason::TableFailed), (1, GiveUpReason::TableFailed)]
    );
    assert_eq!(transactions_started(&effects), [[(3, 0, 1)]]);

    writer.step(WriterEvent::Committed);

    hand_over(writer, 0, ClaimNumber(10), true);
    assert_eq!(transactions_started(&gather(writer, &[0, 2, 4])), [[(4, 0, 1)]]);
    assert_eq!(
        transactions_started(&writer.step(WriterEvent::Committed)),
        [[(2, 0, 1)]],
        "the oldest claim goes first"
    );

    let effects = writer.step(WriterEvent::LockTimeout);
    assert_eq!(
        removed_partitions(&effects),
        [(0, GiveUpReason::TableFailed), (2, GiveUpReason::TableFailed)]
    );
    assert!(writer.is_idle());
}

#[test]
fn lock_timeout_with_one_topic_splits_the_batch_by_partition() {
    let (mut writer, _) = start_batch(2, 1);

    let effects = writer.step(WriterEvent::LockTimeout);
    assert_eq!(transactions_started(&effects), [[(0, 0, 1)]]);
    assert_eq!(removed_partitions(&effects), []);
}
