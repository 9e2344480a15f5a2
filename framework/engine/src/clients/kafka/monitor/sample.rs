//! Reads a sample of the first records of a topic, for checks and previews.
//!
//! Invariants: partitions are assigned and never subscribed to, so no group is joined or rebalanced. Nothing
//! is committed. A sample must not be used for writing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer;
use rdkafka::error::KafkaError;
use rdkafka::message::Message;
use rdkafka::{Offset, TopicPartitionList};
use tokio::sync::oneshot;

use super::{Monitor, MonitorClient, MonitorError, PartitionBounds, client_of, config, locked};
use crate::clients::kafka::ffi::RawRecord;
use crate::model::batch::{Part, SliceBuilder};
use crate::model::position::after;
use crate::model::record::TopicPartition;

/// The maximum time to wait for the records of one topic.
const READ_MAX: Duration = Duration::from_secs(10);
/// The properties of a consumer that reads outside a group. It still needs a `group.id`, because librdkafka
/// assigns nothing without one.
pub(super) const READING: [(&str, &str); 9] = [
    ("enable.auto.commit", "false"),
    ("enable.auto.offset.store", "false"),
    ("auto.offset.reset", "error"),
    ("isolation.level", "read_committed"),
    ("enable.partition.eof", "true"),
    ("check.crcs", "true"),
    ("queued.max.messages.kbytes", "1024"),
    ("fetch.wait.max.ms", "50"),
    // By default, librdkafka waits for a second before it fetches again after its queue was full.
    ("fetch.queue.backoff.ms", "5"),
];

/// The properties of a consumer that needs only a few records. A response is decompressed as a whole, so it is
/// kept small. librdkafka requires `message.max.bytes` to follow, which does not limit the size of a record.
pub(super) const SMALL_RESPONSES: [(&str, &str); 2] =
    [("fetch.max.bytes", "65536"), ("message.max.bytes", "65536")];

impl Monitor {
    /// Returns up to `each` records from the start of each partition. A partition that delivers none in time
    /// is left out. The consumer group is named for brokers that check it, and is not joined.
    ///
    /// # Errors
    /// Fails if a topic has records but none of its partitions delivers any.
    pub async fn first_records(
        &self,
        group: &str,
        partitions: &[(TopicPartition, PartitionBounds)],
        each: usize,
    ) -> Result<Vec<Part>, MonitorError> {
        let mut config = config(&locked(&self.0.properties));
        config.set("group.id", group);
        for (key, value) in READING.into_iter().chain(SMALL_RESPONSES) {
            config.set(key, value);
        }
        let wanted: Vec<(TopicPartition, PartitionBounds)> =
            partitions.iter().filter(|(_, ends)| ends.log_start < ends.last_stable).cloned().collect();
        if wanted.is_empty() || each == 0 {
            return Ok(Vec::new());
        }
        let (sender, sample) = oneshot::channel();
        tokio::task::spawn_blocking(move || {
            // The sample is sent before the client is closed, which takes a tenth of a second.
            let client = client_of(&config);
            let is_cancelled = || sender.is_closed();
            let parts =
                client.as_ref().map_err(failed).and_then(|client| read(client, &wanted, each, &is_cancelled));
            let _ = sender.send(parts);
        });
        sample.await.unwrap_or_else(|_| Err(MonitorError::Transient("the read was cancelled".into())))
    }
}

fn failed(error: impl ToString) -> MonitorError {
    MonitorError::Transient(error.to_string())
}

fn read(
    client: &MonitorClient,
    wanted: &[(TopicPartition, PartitionBounds)],
    each: usize,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Vec<Part>, MonitorError> {
    let mut parts = Vec::new();
    let mut topics: BTreeMap<&str, Vec<&(TopicPartition, PartitionBounds)>> = BTreeMap::new();
    for partition in wanted {
        topics.entry(&partition.0.topic).or_default().push(partition);
    }
    // Topics are read one at a time, because an end-of-partition event does not name its topic.
    for partitions in topics.values() {
        let mut list = TopicPartitionList::new();
        for (place, ends) in partitions {
            let start = Offset::Offset(ends.log_start);
            list.add_partition_offset(&place.topic, place.partition, start).map_err(failed)?;
        }
        client.assign(&list).map_err(failed)?;
        parts.append(&mut records(client, partitions, each, is_cancelled)?);
    }
    Ok(parts)
}

fn records(
    client: &MonitorClient,
    partitions: &[&(TopicPartition, PartitionBounds)],
    each: usize,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Vec<Part>, MonitorError> {
    let mut open: BTreeSet<i32> = partitions.iter().map(|(place, _)| place.partition).collect();
    let mut slices: BTreeMap<i32, (SliceBuilder, i64)> = partitions
        .iter()
        .map(|(place, ends)| {
            (place.partition, (SliceBuilder::new(place.clone(), ends.log_start), ends.last_stable))
        })
        .collect();
    let (deadline, mut trouble) = (Instant::now() + READ_MAX, None);
    while !open.is_empty() && Instant::now() < deadline && !is_cancelled() {
        match client.poll(Duration::from_millis(100)) {
            None => {}
            Some(Err(KafkaError::PartitionEOF(partition))) => drop(open.remove(&partition)),
            Some(Err(error)) => trouble = Some(error.to_string()),
            Some(Ok(message)) => {
                let Some((slice, end)) = slices.get_mut(&message.partition()) else { continue };
                let record = RawRecord::of(&message);
                if slice.len() < each && record.offset() >= slice.to() {
                    let (offset, timestamp) = (record.offset(), record.timestamp());
                    slice.push(
                        offset,
                        timestamp,
                        record.leader_epoch(),
                        record.key(),
                        record.value(),
                        record.headers(),
                    );
                }
                if slice.len() >= each || after(record.offset()) >= *end {
                    open.remove(&message.partition());
                    // A partition with a backlog would keep filling the queue, and delay the others.
                    let mut done = TopicPartitionList::new();
                    done.add_partition(message.topic(), message.partition());
                    client.pause(&done).map_err(failed)?;
                }
            }
        }
    }
    let read: Vec<Part> = slices
        .into_values()
        .filter(|(slice, _)| !slice.is_empty())
        .map(|(slice, _)| Part::whole(Arc::new(slice.build())))
        .collect();
    // It is not an error if every partition reached its end, because all remaining records may belong to
    // aborted transactions.
    if read.is_empty() && !open.is_empty() {
        let seconds = READ_MAX.as_secs();
        return Err(MonitorError::Transient(
            trouble.unwrap_or_else(|| format!("no record arrived within {seconds} s")),
        ));
    }
    Ok(read)
}
