//! Builds writers and events for the tests of the state machine, and summarizes the resulting effects.

use std::sync::Arc;

use uuid::Uuid;

use crate::model::batch::SliceBuilder;
use crate::model::error::{BadRecord, Reason};
use crate::runtime::writer::state::*;

pub(super) fn topic_partition(partition: i32) -> TopicPartition {
    TopicPartition::new("t", partition)
}

pub(super) fn fence(epoch: i64) -> Fence {
    Fence { epoch, token: Uuid::from_u128(epoch as u128) }
}

/// Builds a part with a record at every offset in `from..to`.
pub(super) fn part(partition: i32, from: i64, to: i64) -> Part {
    let mut builder = SliceBuilder::new(topic_partition(partition), from);

    for offset in from..to {
        builder.push(offset, Some(offset), Some(0), None, Some(b"v"), []);
    }
    Part::whole(Arc::new(builder.build()))
}

/// Builds a writer that holds the partitions from offset 0 and has accepted `records` records of each.
pub(super) fn writer_with_records(partitions: i32, records: i64) -> WriterState {
    writer_with_policy(OnBadRecord::Stop, partitions, records)
}

pub(super) fn writer_with_policy(policy: OnBadRecord, partitions: i32, records: i64) -> WriterState {
    let mut writer = WriterState::new(policy);

    for partition in 0..partitions {
        let claim = ClaimNumber(partition as u64 + 1);
        writer.step(WriterEvent::HandedOver {
            place: topic_partition(partition),
            claim,
            fence: fence(1),
            start: 0,
            is_isolated: false,
            foreign_key_waited_until: 0,
            dead_letter_until: 0,
        });
        for offset in 0..records {
            assert_eq!(
                writer.accept_record(&topic_partition(partition), offset),
                RecordAcceptance::From(offset)
            );
        }
    }
    writer
}

/// Builds a writer that has begun to write `records` records of each partition, and returns its effects too.
pub(super) fn start_batch(partitions: i32, records: i64) -> (WriterState, Vec<WriterEffect>) {
    start_batch_with_policy(OnBadRecord::Stop, partitions, records)
}

pub(super) fn start_batch_with_policy(
    policy: OnBadRecord,
    partitions: i32,
    records: i64,
) -> (WriterState, Vec<WriterEffect>) {
    let mut writer = writer_with_policy(policy, partitions, records);
    let parts = (0..partitions).map(|partition| part(partition, 0, records)).collect();
    let effects = writer.step(WriterEvent::BatchClosed { parts });
    (writer, effects)
}

pub(super) fn claim(partition: i32) -> ClaimNumber {
    ClaimNumber(partition as u64 + 1)
}

pub(super) fn bad_record(partition: i32, offset: i64) -> BadRecord {
    BadRecord::new(topic_partition(partition), offset, Reason::Rejected, "no")
}

/// The records in these tests have leader epoch 0.
pub(super) fn stopped_at(partition: i32, offset: i64) -> GiveUpReason {
    GiveUpReason::Stopped { bad: bad_record(partition, offset), leader_epoch: Some(0) }
}

pub(super) fn check_violation() -> DataErrorDescription {
    data_error(Reason::Check)
}

pub(super) fn data_error(reason: Reason) -> DataErrorDescription {
    let (message, sql_state) = ("check".into(), Some("23514".into()));
    DataErrorDescription { reason, decision: None, message, sql_state, table: Some("t".into()), column: None }
}

/// Returns the intervals of every transaction that the effects start, in order.
pub(super) fn transactions_started(effects: &[WriterEffect]) -> Vec<Vec<(i32, i64, i64)>> {
    let interval = |part: &Part| (part.topic_partition().partition, part.interval().from, part.interval().to);
    effects
        .iter()
        .filter_map(|effect| match effect {
            WriterEffect::Run { parts, .. } => Some(parts.iter().map(interval).collect()),
            _ => None,
        })
        .collect()
}

/// Returns the partitions that the writer stopped writing, each with the reason.
pub(super) fn removed_partitions(effects: &[WriterEffect]) -> Vec<(i32, GiveUpReason)> {
    effects
        .iter()
        .filter_map(|effect| match effect {
            WriterEffect::Report(WriterReport::Gone { place, reason, .. }) => {
                Some((place.partition, reason.clone()))
            }
            _ => None,
        })
        .collect()
}

/// Returns each partition and offset that the effects report as stored.
pub(super) fn stored_offsets(effects: &[WriterEffect]) -> Vec<(i32, i64)> {
    effects
        .iter()
        .filter_map(|effect| match effect {
            WriterEffect::Report(WriterReport::Stored { place, offset, .. }) => {
                Some((place.partition, *offset))
            }
            _ => None,
        })
        .collect()
}

pub(super) fn release_is_acknowledged(effects: &[WriterEffect], partition: i32) -> bool {
    let expected =
        WriterEffect::AcknowledgeRelease { place: topic_partition(partition), claim: claim(partition) };
    effects.contains(&expected)
}

/// Returns the result of resolving a commit when this process still owns the row and finds `offset` in it.
pub(super) fn still_owned_at(offset: i64) -> Settled {
    Settled::Mine { offset, fence: fence(2) }
}
