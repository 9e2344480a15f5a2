//! Reads the timestamp of the next record in many partitions, which gives their lag in seconds.
//!
//! Keys, values and headers never leave this module.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use rdkafka::consumer::Consumer;
use rdkafka::error::{KafkaError, KafkaResult};
use rdkafka::{Message, TopicPartitionList};

use super::Monitor;
use super::reader::{PartitionReader, ReaderEvent, SMALL_RESPONSES};
use crate::clients::kafka::{ClientError, ErrorCode};
use crate::model::record::TopicPartition;

/// Only one record of each partition is needed, so fetches are kept small. A broker still returns a batch
/// that is larger than the limit.
const SMALL_FETCHES: [(&str, &str); 5] = [
    ("max.partition.fetch.bytes", "16384"),
    ("queued.min.messages", "1"),
    ("fetch.queue.backoff.ms", "5"),
    ("fetch.wait.max.ms", "10"),
    ("fetch.min.bytes", "1"),
];

/// How long a topic is left alone after the brokers denied access to it. Each attempt may be audited.
const DENIED_PAUSE: Duration = Duration::from_secs(300);

/// What a consumer finds at an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NextRecord {
    /// A record with this timestamp, in milliseconds since the epoch.
    At(i64),
    /// A record without a timestamp.
    Undated,
    /// No record. Only transaction markers and aborted records are left.
    Nothing,
}

/// A consumer that looks up the next record of partitions. It is meant to be kept between lookups.
pub struct RecordTimeReader {
    reader: PartitionReader,
    /// When each topic was last read.
    visited: HashMap<Arc<str>, Instant>,
    /// When the brokers last denied access to a topic.
    denied: HashMap<Arc<str>, Instant>,
}

impl Monitor {
    /// Creates the consumer. The consumer group is named for brokers that check it, and is not joined.
    /// With `reads_uncommitted`, it also finds the records of open and aborted transactions.
    ///
    /// # Errors
    /// Fails if librdkafka rejects the properties.
    pub fn record_times(
        &self,
        group: &str,
        reads_uncommitted: bool,
    ) -> Result<RecordTimeReader, ClientError> {
        let mut config = self.reader_config(group, &[SMALL_RESPONSES.as_slice(), &SMALL_FETCHES].concat());
        if reads_uncommitted {
            config.set("isolation.level", "read_uncommitted");
        }
        Ok(RecordTimeReader {
            reader: PartitionReader::new(&config)?,
            visited: HashMap::new(),
            denied: HashMap::new(),
        })
    }
}

impl RecordTimeReader {
    /// Returns the first record at or after each offset, and blocks for at most about `limit`. A partition
    /// is missing from the result if it could not be read in time or may not be read.
    pub fn read(
        &mut self,
        offsets: &[(TopicPartition, i64)],
        limit: Duration,
    ) -> HashMap<TopicPartition, NextRecord> {
        let deadline = Instant::now() + limit;
        self.reader.discard_events(deadline);
        self.denied.retain(|_, since| since.elapsed() < DENIED_PAUSE);

        let mut topics: BTreeMap<Arc<str>, BTreeMap<i32, i64>> = BTreeMap::new();
        for (place, offset) in offsets.iter().filter(|(place, _)| !self.denied.contains_key(&place.topic)) {
            topics.entry(Arc::clone(&place.topic)).or_default().insert(place.partition, *offset);
        }
        self.visited.retain(|topic, _| topics.contains_key(topic));
        // The topics that the last call did not reach come first.
        let mut topics = Vec::from_iter(topics);
        topics.sort_by_key(|(topic, _)| self.visited.get(topic).copied());

        let mut found = HashMap::new();
        for (topic, offsets) in topics.into_iter().take_while(|_| Instant::now() < deadline) {
            self.visited.insert(Arc::clone(&topic), Instant::now());
            match self.read_topic(&topic, offsets, deadline, &mut found).and(self.reader.unassign()) {
                Ok(()) => {}
                Err(error) if error.rdkafka_error_code() == Some(ErrorCode::TopicAuthorizationFailed) => {
                    tracing::info!(
                        "topic {topic}: the lag in seconds is unknown, because it needs the Read permission"
                    );
                    self.denied.insert(topic, Instant::now());
                }
                Err(error) => tracing::debug!("topic {topic}: the lag in seconds is unknown: {error}"),
            }
        }
        found
    }

    /// Returns whether the brokers have recently denied access to a topic.
    pub fn is_denied(&self, topic: &str) -> bool {
        self.denied.get(topic).is_some_and(|since| since.elapsed() < DENIED_PAUSE)
    }

    fn read_topic(
        &self,
        topic: &Arc<str>,
        mut offsets: BTreeMap<i32, i64>,
        deadline: Instant,
        found: &mut HashMap<TopicPartition, NextRecord>,
    ) -> KafkaResult<()> {
        self.reader.assign(topic, offsets.clone())?;

        while !offsets.is_empty() && Instant::now() < deadline {
            let (partition, next) = match self.reader.poll() {
                ReaderEvent::Record(record) if record.topic() == &**topic => {
                    let timestamp = record.timestamp().to_millis().filter(|millis| *millis >= 0);
                    (record.partition(), timestamp.map_or(NextRecord::Undated, NextRecord::At))
                }
                ReaderEvent::End(partition) => (partition, NextRecord::Nothing),
                ReaderEvent::Failed(error) if !is_harmless(&error) => return Err(error),
                _ => continue,
            };

            if offsets.remove(&partition).is_some() {
                found.insert(TopicPartition::new(Arc::clone(topic), partition), next);
                let mut finished = TopicPartitionList::new();
                finished.add_partition(topic, partition);
                self.reader.client.incremental_unassign(&finished)?;
            }
        }
        Ok(())
    }
}

/// librdkafka looks for the coordinator of the group, although fetching does not need it.
fn is_harmless(error: &KafkaError) -> bool {
    error.rdkafka_error_code() == Some(ErrorCode::GroupAuthorizationFailed)
}
