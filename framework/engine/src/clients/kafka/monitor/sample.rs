//! Reads a sample of the first records of a topic, for checks and previews.
//!
//! A sample may be incomplete, and must not be used for writing.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rdkafka::TopicPartitionList;
use rdkafka::consumer::Consumer;
use rdkafka::message::Message;
use tokio::sync::oneshot;

use super::reader::{PartitionReader, ReaderEvent, SMALL_RESPONSES};
use super::{Monitor, MonitorError, PartitionBounds};
use crate::clients::kafka::ffi::RawRecord;
use crate::model::batch::{Part, SliceBuilder};
use crate::model::position::after;
use crate::model::record::TopicPartition;

/// The maximum time to wait for the records of one topic.
const READ_MAX: Duration = Duration::from_secs(10);
/// The sample of a topic ends once its compressed frames of AWS Glue amount to this many bytes.
const INFLATED_MAX: usize = 12 << 20;

/// The first records of some partitions.
#[derive(Default)]
struct Sample {
    parts: Vec<Part>,
    /// The messages about the batches that could not be decompressed.
    failed_batches: BTreeSet<String>,
}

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
        self.sample(group, partitions, each, false).await
    }

    /// Like [`first_records`](Self::first_records), but also returns the message about a batch that could not
    /// be decompressed, at which a sink would stop.
    ///
    /// # Errors
    /// Fails like [`first_records`](Self::first_records).
    pub async fn first_records_and_failed_batch(
        &self,
        group: &str,
        partitions: &[(TopicPartition, PartitionBounds)],
        each: usize,
    ) -> Result<(Vec<Part>, Option<String>), MonitorError> {
        let mut sample = self.read_sample(group, partitions, each, false).await?;
        Ok((sample.parts, sample.failed_batches.pop_first()))
    }

    /// Like [`first_records`](Self::first_records). If `inflates` is set, it decompresses the frames of AWS
    /// Glue, and returns fewer records if they are large.
    pub(crate) async fn sample(
        &self,
        group: &str,
        partitions: &[(TopicPartition, PartitionBounds)],
        each: usize,
        inflates: bool,
    ) -> Result<Vec<Part>, MonitorError> {
        Ok(self.read_sample(group, partitions, each, inflates).await?.parts)
    }

    async fn read_sample(
        &self,
        group: &str,
        partitions: &[(TopicPartition, PartitionBounds)],
        each: usize,
        inflates: bool,
    ) -> Result<Sample, MonitorError> {
        let config = self.reader_config(group, &SMALL_RESPONSES);
        let wanted: Vec<(TopicPartition, PartitionBounds)> =
            partitions.iter().filter(|(_, ends)| ends.log_start < ends.last_stable).cloned().collect();
        if wanted.is_empty() || each == 0 {
            return Ok(Sample::default());
        }

        let (sender, sample) = oneshot::channel();
        tokio::task::spawn_blocking(move || {
            // The sample is sent before the client is closed, which takes a tenth of a second.
            let reader = PartitionReader::new(&config);
            let is_cancelled = || sender.is_closed();
            let parts = reader
                .as_ref()
                .map_err(failed)
                .and_then(|reader| read(reader, &wanted, each, inflates, &is_cancelled));
            let _ = sender.send(parts);
        });
        let sample: Sample = sample.await.unwrap_or_else(|_| Err(failed("the read was cancelled")))?;

        for slice in sample.parts.iter().map(Part::slice).filter(|slice| slice.has_tombstone_after_gap()) {
            if self.is_compacted(&slice.topic_partition().topic).await? == Some(false) {
                slice.rule_out_compaction();
            }
        }
        Ok(sample)
    }
}

fn failed(error: impl ToString) -> MonitorError {
    MonitorError::Transient(error.to_string())
}

fn read(
    reader: &PartitionReader,
    wanted: &[(TopicPartition, PartitionBounds)],
    each: usize,
    inflates: bool,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Sample, MonitorError> {
    let mut sample = Sample::default();
    let mut topics: BTreeMap<&str, Vec<&(TopicPartition, PartitionBounds)>> = BTreeMap::new();
    for partition in wanted {
        topics.entry(&partition.0.topic).or_default().push(partition);
    }
    for (topic, partitions) in &topics {
        let starts = partitions.iter().map(|(place, ends)| (place.partition, ends.log_start));
        reader.assign(topic, starts).map_err(failed)?;
        let of_topic = records(reader, partitions, each, inflates, is_cancelled)?;
        sample.parts.extend(of_topic.parts);
        sample.failed_batches.extend(of_topic.failed_batches);
    }
    Ok(sample)
}

fn records(
    reader: &PartitionReader,
    partitions: &[&(TopicPartition, PartitionBounds)],
    each: usize,
    inflates: bool,
    is_cancelled: &dyn Fn() -> bool,
) -> Result<Sample, MonitorError> {
    let mut open: BTreeSet<i32> = partitions.iter().map(|(partition, _)| partition.partition).collect();
    let mut slices: BTreeMap<i32, (SliceBuilder, i64)> = partitions
        .iter()
        .map(|(partition, ends)| {
            let slice = SliceBuilder::new(partition.clone(), ends.log_start).inflating(inflates);
            (partition.partition, (slice, ends.last_stable))
        })
        .collect();

    let deadline = Instant::now() + READ_MAX;
    let mut last_error = None;
    let mut inflated = 0;
    let mut failed_batches = BTreeSet::new();
    // An error does not name its partition, but each of these batches keeps one from delivering more.
    while open.len() > failed_batches.len()
        && inflated < INFLATED_MAX
        && Instant::now() < deadline
        && !is_cancelled()
    {
        match reader.poll() {
            ReaderEvent::Idle => {}
            ReaderEvent::End(partition) => drop(open.remove(&partition)),
            ReaderEvent::Disconnected(error) | ReaderEvent::Failed(error) => {
                failed_batches.extend(reader.describe_failed_decompression(&error));
                last_error = Some(reader.describe(&error));
            }
            ReaderEvent::Record(message) => {
                let Some((slice, end)) = slices.get_mut(&message.partition()) else { continue };
                let record = RawRecord::of(&message);
                if slice.len() < each && record.offset() >= slice.to() {
                    let before = slice.inflated_bytes();
                    record.copy_to(slice, record.leader_epoch());
                    inflated += slice.inflated_bytes() - before;
                }

                if slice.len() >= each || after(record.offset()) >= *end {
                    open.remove(&message.partition());
                    // A partition with a backlog would keep filling the queue, and delay the others.
                    let mut done = TopicPartitionList::new();
                    done.add_partition(message.topic(), message.partition());
                    reader.client.pause(&done).map_err(failed)?;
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
            last_error.unwrap_or_else(|| format!("no record arrived within {seconds} s")),
        ));
    }
    Ok(Sample { parts: read, failed_batches })
}
