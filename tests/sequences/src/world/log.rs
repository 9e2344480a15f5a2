//! One topic in one cluster, and the list of the records that it has.
//!
//! Invariant: when a method returns, the broker has exactly the records of the list.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{self, Kafka};

use super::Cluster;
use crate::record::Record;
use crate::scenario::Scenario;

/// In a compacted topic, a record begins a new segment if it is this much newer than the current segment's
/// first record. The broker then compacts all earlier segments.
pub(super) const SEGMENT_MILLISECONDS: i64 = 60_000;

/// Identifies a log. A topic and its copy have the same `origin`. With equal names, that is always `A`. With
/// prefixes, each cluster has its own topic for the producers, and a copy of the other cluster's topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LogId {
    pub(crate) cluster: Cluster,
    pub(crate) origin: Cluster,
}

impl LogId {
    /// Returns the log with the same records in the other cluster.
    pub(crate) fn counterpart(self) -> Self {
        Self { cluster: self.cluster.other(), ..self }
    }
}

/// A record in a log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    pub(crate) record: Record,
    pub(crate) offset: i64,
    pub(crate) time: i64,
}

#[derive(Clone, Default)]
pub(crate) struct Partition {
    pub(crate) entries: Vec<Entry>,
    /// The offset after the last record that was ever appended.
    pub(crate) end: i64,
    /// The offset and the number of every record that was ever appended.
    history: Vec<(i64, usize)>,
    /// The timestamp of the first record in the current segment.
    segment_time: Option<i64>,
}

pub(crate) struct Log<'s> {
    pub(crate) id: LogId,
    pub(crate) name: String,
    pub(crate) partitions: Vec<Partition>,
    pub(crate) was_recreated: bool,
    kafka: &'s Kafka,
    scenario: &'s Scenario,
}

impl<'s> Log<'s> {
    pub(super) async fn create(kafka: &'s Kafka, scenario: &'s Scenario, id: LogId) -> Self {
        let name = if scenario.has_prefixes && id.origin != id.cluster {
            format!("{}.{}", id.origin, scenario.topic)
        } else {
            scenario.topic.clone()
        };

        let segment = SEGMENT_MILLISECONDS.to_string();
        let mut settings = Vec::new();
        if scenario.is_compacted {
            settings.push(("cleanup.policy", "compact,delete"));
            settings.push(("segment.ms", &*segment));
            settings.push(("min.cleanable.dirty.ratio", "0"));
        }
        if scenario.append_times == Some(id.cluster) {
            settings.push(("message.timestamp.type", "LogAppendTime"));
        }
        kafka.create_topic(&name, scenario.partitions as i32, &settings).await;
        // A partition that is not ready yet would reject the first records, and the retry could reorder them.
        kafka.end_offsets(&BTreeMap::from([(name.clone(), scenario.partitions as i32)])).await;

        let partitions = vec![Partition::default(); scenario.partitions];
        Self { id, name, partitions, was_recreated: false, kafka, scenario }
    }

    pub(super) async fn delete(&self) {
        self.kafka.delete_topic(&self.name).await;
    }

    pub(crate) fn entries(&self) -> impl Iterator<Item = &Entry> {
        self.partitions.iter().flat_map(|partition| &partition.entries)
    }

    pub(crate) fn entry(&self, partition: usize, offset: i64) -> Option<&Entry> {
        self.partitions[partition].entries.iter().find(|entry| entry.offset == offset)
    }

    /// Returns whether two logs have always had the same records at the same offsets, as far as both reach.
    pub(crate) fn has_offsets_of(&self, other: &Self) -> bool {
        let mut partitions = self.partitions.iter().zip(&other.partitions);
        let is_same = |(own, other): (&Partition, &Partition)| {
            own.history.starts_with(&other.history) || other.history.starts_with(&own.history)
        };
        !self.was_recreated && !other.was_recreated && partitions.all(is_same)
    }

    /// Returns whether the topic is compacted, and a partition lacks an offset between this one and its last.
    pub(crate) fn is_compacted_after(&self, partition: usize, offset: i64) -> bool {
        let later = self.partitions[partition].entries.iter().filter(|entry| entry.offset > offset);
        self.scenario.is_compacted && (offset + 1..).zip(later).any(|(next, entry)| entry.offset != next)
    }

    /// Appends records with their timestamps. Returns the numbers of those that compaction has removed.
    pub(super) async fn append(&mut self, records: &[(Record, i64)], in_transaction: bool) -> Vec<usize> {
        if records.is_empty() {
            return Vec::new();
        }
        if !self.scenario.is_compacted {
            self.send(records, in_transaction).await;
            return Vec::new();
        }

        // The broker never splits a batch, so each segment's records are sent separately.
        let mut removed = Vec::new();
        for batch in records.chunk_by(|(_, one), (_, next)| (next - one).abs() < SEGMENT_MILLISECONDS) {
            for (record, time) in batch {
                removed.extend(self.partitions[record.partition].compact_before(*time));
            }
            self.send(batch, false).await;
        }

        if !removed.is_empty() {
            let count = async || self.kafka.read_committed(&self.name).await.len();
            let expected = self.entries().count();
            eventually_within(Duration::from_secs(120), count, |count| *count == expected).await;
        }
        removed
    }

    async fn send(&mut self, records: &[(Record, i64)], in_transaction: bool) {
        let messages = records.iter().map(|(record, time)| {
            let message = kafka::Record::to(record.partition as i32).key(record.key_text()).timestamp(*time);
            match record.value_text() {
                Some(value) => message.value(value),
                None => message,
            }
        });
        let offsets = if in_transaction {
            let offsets = self.kafka.produce_committed(&self.name, messages).await;
            self.kafka.wait_decided(&self.name).await;
            offsets
        } else {
            self.kafka.produce(&self.name, messages).await
        };

        for (&(record, time), offset) in records.iter().zip(offsets) {
            let partition = &mut self.partitions[record.partition];
            assert!(offset >= partition.end, "the producer has reordered the records of {}", self.name);
            partition.entries.push(Entry { record, offset, time });
            partition.history.push((offset, record.number));
            partition.end = offset + 1;
        }

        if self.scenario.append_times == Some(self.id.cluster) {
            let stored = self.kafka.read_committed(&self.name).await;
            let entries = self.partitions.iter_mut().flat_map(|partition| &mut partition.entries);
            for (entry, read) in entries.zip(stored) {
                entry.time = read.timestamp.expect("a timestamp");
            }
        }
    }

    /// Deletes the oldest records of a partition, as retention does.
    pub(super) async fn expire(&mut self, partition: usize, count: usize) {
        let Some(last) = self.partitions[partition].entries.drain(..count).next_back() else { return };
        self.kafka.delete_records(&self.name, partition as i32, last.offset + 1).await;
    }
}

impl Partition {
    /// If a record of this time begins a new segment, keeps only the last record of each key. Returns the
    /// numbers of the others.
    fn compact_before(&mut self, time: i64) -> Vec<usize> {
        if time - *self.segment_time.get_or_insert(time) <= SEGMENT_MILLISECONDS {
            return Vec::new();
        }
        self.segment_time = Some(time);

        let last_of_key: BTreeMap<_, _> =
            self.entries.iter().map(|entry| (entry.record.key, entry.offset)).collect();
        let kept: BTreeSet<_> = last_of_key.into_values().collect();
        let removed = self.entries.extract_if(.., |entry| !kept.contains(&entry.offset));
        removed.map(|entry| entry.record.number).collect()
    }
}
