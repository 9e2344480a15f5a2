//! The calls that change the client's assignment.
//!
//! Invariants: an unassign names only assigned partitions, because one unknown partition makes librdkafka
//! reject the whole list and blocks the group. A start has an absolute offset, and its partition is forwarded
//! to its writer both before and after the assign. A partition whose start failed is not assigned.
//!
//! Every start ends with a seek to its own offset, and no writer polls from before the assign until after
//! that seek. There are two reasons:
//!
//! - librdkafka pauses all partitions during a rebalance, and continues each one after the last record that
//!   was taken from a queue. A writer can take a record just after its partition was unassigned. Only a seek
//!   clears that position, which would otherwise skip records in the next assignment.
//! - Only a seek makes librdkafka validate the leader epoch. It also invalidates the records that were
//!   fetched since the assign, which may come from a truncated log.
//!
//! A list from `assignment()` holds references to its partitions, so it is dropped at once. If it outlived
//! the client, closing would hang.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaResult;
use rdkafka::{Offset, TopicPartitionList};

use super::context::{CallbackContext, places};
use super::events::{ConsumerEvent, FetchStart};
use super::ffi::{SharedClient, set_leader_epoch, wake_leaders};
use super::writer_queue::{RacePoint, WriterQueue};
use crate::model::record::TopicPartition;

/// The timeout of a seek. It involves only librdkafka's own thread, and takes milliseconds. The limit allows
/// for thousands of partitions on a busy machine, because all of them fail if it is reached.
const SEEK: Duration = Duration::from_secs(5);

/// Returns the partitions that are currently assigned.
pub(super) fn assigned(client: &SharedClient) -> Vec<TopicPartition> {
    client.assignment().map(|list| places(&list)).unwrap_or_default()
}

fn list_of<'a>(wanted: impl IntoIterator<Item = &'a TopicPartition>) -> TopicPartitionList {
    let mut list = TopicPartitionList::new();
    for place in wanted {
        list.add_partition(&place.topic, place.partition);
    }
    list
}

fn intersection(client: &SharedClient, wanted: &[TopicPartition]) -> Vec<TopicPartition> {
    let wanted: BTreeSet<&TopicPartition> = wanted.iter().collect();
    assigned(client).into_iter().filter(|place| wanted.contains(place)).collect()
}

fn remove_from_queues(queues: &[Arc<WriterQueue>], places: &[TopicPartition]) {
    let places: BTreeSet<&TopicPartition> = places.iter().collect();
    queues.iter().for_each(|queue| queue.retain(|place| !places.contains(place)));
}

/// Answers an assignment with an empty list. The partitions are assigned later, once they are claimed.
pub(super) fn answer_assign(client: &SharedClient) {
    answer_assign_with_nothing(client);
    wake_brokers(client, &assigned(client));
}

/// Answers a revocation by unassigning those of its partitions that are assigned, even if that is none.
pub(super) fn answer_revoke(client: &SharedClient, queues: &[Arc<WriterQueue>], revoked: &[TopicPartition]) {
    remove_from_queues(queues, revoked);
    let ours = intersection(client, revoked);
    if let Err(error) = client.incremental_unassign(&list_of(&ours)) {
        tracing::warn!(%error, "a partition revocation failed; retrying with an empty partition list");
        // Without any answer, the whole group would wait for us forever.
        answer_revoke_with_nothing(client);
    }
    wake_brokers(client, &assigned(client));
}

/// Answers a revocation with an empty list. A closing client must make no other call. This answer may end
/// librdkafka's group handler, and a later query of the assignment would wait forever.
pub(super) fn answer_revoke_with_nothing(client: &BaseConsumer<CallbackContext>) {
    if let Err(error) = client.incremental_unassign(&TopicPartitionList::new()) {
        tracing::warn!(%error, "a partition revocation could not be acknowledged");
    }
}

/// Answers an assignment with an empty list and makes no other call, as a closing client requires.
pub(super) fn answer_assign_with_nothing(client: &BaseConsumer<CallbackContext>) {
    if let Err(error) = client.incremental_assign(&TopicPartitionList::new()) {
        tracing::warn!(%error, "a partition assignment could not be acknowledged");
    }
}

/// Unassigns those of the partitions that are assigned, outside a rebalance.
pub(super) fn unassign(client: &SharedClient, queues: &[Arc<WriterQueue>], wanted: &[TopicPartition]) {
    remove_from_queues(queues, wanted);
    let ours = intersection(client, wanted);
    if ours.is_empty() {
        return;
    }
    if let Err(error) = client.incremental_unassign(&list_of(&ours)) {
        tracing::warn!(%error, "partitions could not be unassigned");
    }
}

/// Assigns partitions at their start offsets, and returns one event per start, in order.
pub(super) fn assign(
    client: &SharedClient,
    queues: &[Arc<WriterQueue>],
    starts: Vec<FetchStart>,
) -> Vec<ConsumerEvent> {
    let assigned: BTreeSet<TopicPartition> = assigned(client).into_iter().collect();
    // If librdkafka has dropped a partition by itself, the previous writer must not forward it any more.
    queues.iter().for_each(|queue| queue.retain(|place| assigned.contains(place)));
    let mut outcomes: Vec<Result<(), String>> =
        starts.iter().map(|start| prepare(queues, &assigned, start)).collect();

    let polling_locks = Vec::from_iter(queues.iter().map(|queue| queue.lock_polling()));
    let ready = succeeded(&outcomes);
    if incremental_assign(client, ready.iter().map(|&i| &starts[i])).is_err() {
        // librdkafka rejects the whole list, so retry one by one to keep a bad element from blocking the
        // others.
        for &i in &ready {
            outcomes[i] = incremental_assign(client, [&starts[i]]).map_err(|error| error.to_string());
        }
    }

    // An earlier unassign that has only just completed may have removed the first forward.
    let newly_assigned = succeeded(&outcomes);
    for &i in &newly_assigned {
        outcomes[i] = forward(queues, &starts[i]);
    }
    queues.iter().for_each(|queue| queue.reach(RacePoint::BeforeSeek));

    let forwarded = succeeded(&outcomes);
    let results = seek(client, &Vec::from_iter(forwarded.iter().map(|&i| &starts[i])));
    for (i, result) in forwarded.into_iter().zip(results) {
        outcomes[i] = result.map_err(|error| format!("the client cannot seek to its offset: {error}"));
    }

    let (begun, failed): (Vec<usize>, Vec<usize>) =
        newly_assigned.into_iter().partition(|&i| outcomes[i].is_ok());
    let places = |indexes: &[usize]| Vec::from_iter(indexes.iter().map(|&i| starts[i].place.clone()));
    if !failed.is_empty() {
        unassign(client, queues, &places(&failed));
    }
    drop(polling_locks);

    for start in begun.iter().map(|&i| &starts[i]) {
        queues[start.writer].add(&start.place, start.offset);
    }
    wake_brokers(client, &places(&begun));
    starts.into_iter().zip(outcomes).map(|(start, outcome)| answer(start, outcome)).collect()
}

/// Returns the indexes of the starts that have not failed so far.
fn succeeded(outcomes: &[Result<(), String>]) -> Vec<usize> {
    (0..outcomes.len()).filter(|&i| outcomes[i].is_ok()).collect()
}

/// Rejects a start that librdkafka would misinterpret, and forwards the partition to its writer's queue.
fn prepare(
    queues: &[Arc<WriterQueue>],
    assigned: &BTreeSet<TopicPartition>,
    start: &FetchStart,
) -> Result<(), String> {
    if start.offset < 0 {
        return Err(format!("{} is not an absolute offset", start.offset));
    }
    if assigned.contains(&start.place) {
        return Err("it is assigned already; it must be unassigned first".into());
    }
    forward(queues, start)
}

fn forward(queues: &[Arc<WriterQueue>], start: &FetchStart) -> Result<(), String> {
    let queue = queues.get(start.writer).ok_or_else(|| format!("there is no writer {}", start.writer))?;
    queue.main.receive(&start.place).then_some(()).ok_or_else(|| "librdkafka has no queue for it".into())
}

fn offsets_of<'a>(starts: impl IntoIterator<Item = &'a FetchStart>) -> KafkaResult<TopicPartitionList> {
    let mut list = TopicPartitionList::new();
    for start in starts {
        list.add_partition_offset(&start.place.topic, start.place.partition, Offset::Offset(start.offset))?;
    }
    Ok(list)
}

fn incremental_assign<'a>(
    client: &SharedClient,
    starts: impl IntoIterator<Item = &'a FetchStart>,
) -> KafkaResult<()> {
    let list = offsets_of(starts)?;
    if list.count() == 0 {
        return Ok(());
    }
    client.incremental_assign(&list)?;
    list.elements().iter().try_for_each(|element| element.error())
}

/// Seeks to the offsets at which the partitions start anyway, and returns one result for each. With a leader
/// epoch, librdkafka asks the leader whether the log was truncated, and reports that through the writer's
/// queue.
///
/// A seek fails if librdkafka has deferred the start, as it does until an earlier unassign is complete.
fn seek(client: &SharedClient, starts: &[&FetchStart]) -> Vec<KafkaResult<()>> {
    if starts.is_empty() {
        return Vec::new();
    }

    let sought = offsets_of(starts.iter().copied()).and_then(|mut list| {
        for (index, start) in starts.iter().enumerate() {
            if let Some(epoch) = start.leader_epoch {
                set_leader_epoch(&mut list, index, epoch);
            }
        }
        client.seek_partitions(list, SEEK)
    });
    match sought {
        Ok(list) => list.elements().iter().map(|element| element.error()).collect(),
        Err(error) => vec![Err(error); starts.len()],
    }
}

fn answer(start: FetchStart, outcome: Result<(), String>) -> ConsumerEvent {
    match outcome {
        Ok(()) => ConsumerEvent::Positioned { place: start.place, claim: start.claim },
        Err(reason) => ConsumerEvent::Refused { place: start.place, claim: start.claim, reason },
    }
}

/// Wakes librdkafka's broker threads by sending a request. They sleep for up to a second, and neither an
/// assign nor the end of a rebalance wakes them.
pub(super) fn wake_brokers(client: &SharedClient, wanted: &[TopicPartition]) {
    if !wanted.is_empty() {
        wake_leaders(client, wanted);
    }
}
