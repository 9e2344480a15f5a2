//! Reads the partitions of one topic for the search. Keys and values leave this module only as hashes.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use oncesink::config::KafkaSection;
use oncesink::internal::kafka::{LogReader, Monitor, PartitionBounds};
use oncesink::position::Interval;
use oncesink::{Record, TopicPartition};

use super::problems::Obstacle;
use super::search::{Fingerprint, Isolation, Log, LogFacts, LogRecord};
use super::seek::{Strategy, first_since};
use crate::commands::shared::cluster;
use crate::exit::CliError;

/// A Kafka cluster that has answered.
pub(super) struct Cluster<'c> {
    pub(super) kafka: &'c KafkaSection,
    pub(super) monitor: Monitor,
    pub(super) id: String,
}

impl<'c> Cluster<'c> {
    pub(super) async fn connect(kafka: &'c KafkaSection) -> Result<Self, CliError> {
        let monitor = cluster::monitor(kafka)?;
        let id = monitor.cluster_id().await.map_err(|error| cluster::kafka_error(kafka, &error))?;
        Ok(Self { kafka, monitor, id })
    }
}

/// A topic as it was when it was opened. It is the [`Log`] of the selected partition.
pub(super) struct TopicLog<'t> {
    cluster: &'t Cluster<'t>,
    group: &'t str,
    pub(super) places: Vec<TopicPartition>,
    pub(super) ends: Vec<PartitionBounds>,
    /// This setting and the next are `None` if the brokers do not let us read them.
    is_compacted: Option<bool>,
    pub(super) has_append_times: Option<bool>,
    selected: usize,
    /// The reader for each isolation level, once it has been needed.
    readers: [Option<LogReader>; 2],
    /// The rest of the range that was read last. It can be continued without another seek.
    rest: Option<(Isolation, Interval)>,
}

impl<'t> TopicLog<'t> {
    pub(super) async fn open(
        cluster: &'t Cluster<'t>,
        group: &'t str,
        topic: &str,
        partitions: i32,
    ) -> Result<Self, CliError> {
        let Cluster { kafka, monitor, .. } = cluster;
        let failed = |error| cluster::kafka_error(kafka, &error);
        let is_compacted = monitor.is_compacted(topic).await.map_err(failed)?;
        let has_append_times = monitor.has_append_times(topic).await.map_err(failed)?;

        let places = cluster::partitions(topic, partitions);
        let ends = cluster::ends(monitor, kafka, &places).await?;
        Ok(Self {
            cluster,
            group,
            places,
            ends,
            is_compacted,
            has_append_times,
            selected: 0,
            readers: [None, None],
            rest: None,
        })
    }

    /// Fails unless it is known whether the topic is compacted. A comparison depends on that.
    pub(super) fn require_settings(&self) -> Result<(), CliError> {
        if self.is_compacted.is_some() {
            return Ok(());
        }
        Err(CliError::preflight(format!(
            "kafka {}: cannot check whether topic {} is compacted. Grant the DescribeConfigs permission on it",
            self.cluster.kafka.brokers(),
            self.places[self.selected].topic
        )))
    }

    pub(super) fn select(&mut self, partition: usize) -> &mut Self {
        self.selected = partition;
        self.rest = None;
        self
    }

    fn unreadable(&self, error: impl std::fmt::Display) -> Obstacle {
        let place = &self.places[self.selected];
        Obstacle::Unreadable(format!("kafka {}: cannot read {place}: {error}", self.cluster.kafka.brokers()))
    }

    async fn read_piece(
        &mut self,
        left: &mut Interval,
        isolation: Isolation,
    ) -> Result<Vec<LogRecord>, String> {
        let place = &self.places[self.selected];
        let reader = match &mut self.readers[isolation as usize] {
            Some(reader) => reader,
            unconnected => {
                let reader = match isolation {
                    Isolation::Committed => self.cluster.monitor.bulk_log_reader(self.group, place),
                    Isolation::Uncommitted => self.cluster.monitor.uncommitted_log_reader(self.group, place),
                };
                unconnected.insert(reader.map_err(|error| error.to_string())?)
            }
        };
        if self.rest != Some((isolation, *left)) {
            reader.switch_to(place);
            reader.begin(left.from)?;
        }

        let part = reader.next(left).await?;
        self.rest = Some((isolation, *left));
        Ok(part.iter().flat_map(|part| part.records()).map(|record| summarize(&record)).collect())
    }
}

impl Log for TopicLog<'_> {
    fn facts(&self) -> LogFacts {
        let ends = self.ends[self.selected];
        LogFacts {
            start: ends.log_start,
            end: ends.last_stable,
            is_compacted: self.is_compacted == Some(true),
            has_append_times: self.has_append_times == Some(true),
        }
    }

    async fn offset_at(&self, time: i64) -> Result<i64, Obstacle> {
        let place = std::slice::from_ref(&self.places[self.selected]);
        let mut found =
            self.cluster.monitor.at_time(place, time).await.map_err(|error| self.unreadable(error))?;
        let LogFacts { start, end, .. } = self.facts();
        Ok(found.pop().flatten().unwrap_or(end).min(end).max(start))
    }

    async fn read(&mut self, left: &mut Interval, isolation: Isolation) -> Result<Vec<LogRecord>, Obstacle> {
        self.read_piece(left, isolation).await.map_err(|error| self.unreadable(error))
    }
}

/// Converts the failure of a read.
pub(super) fn read_error(obstacle: Obstacle) -> CliError {
    CliError::preflight(obstacle.to_string())
}

/// Returns for some sorted partitions of one topic the offset of the first record at or after a time, or else
/// the end. If the brokers set the timestamps, no record is known to be that new.
pub(in crate::commands) async fn offsets_since(
    kafka: &KafkaSection,
    group: &str,
    places: &[TopicPartition],
    time: i64,
) -> Result<Vec<i64>, CliError> {
    let Some(last) = places.last() else { return Ok(Vec::new()) };
    let cluster = Cluster::connect(kafka).await?;
    let mut topic = TopicLog::open(&cluster, group, &last.topic, last.partition + 1).await?;

    let mut offsets = Vec::new();
    for place in places {
        let log = topic.select(place.partition as usize);
        if log.facts().has_append_times {
            offsets.push(log.facts().end);
        } else {
            offsets.push(first_since(log, time, Strategy::Bisect).await.map_err(read_error)?);
        }
    }
    Ok(offsets)
}

fn summarize(record: &Record<'_>) -> LogRecord {
    let hasher = BuildHasherDefault::<DefaultHasher>::default();
    let print = Fingerprint {
        time: record.timestamp().unwrap_or(-1),
        key_hash: hasher.hash_one(record.key()),
        value_hash: hasher.hash_one(record.value()),
    };
    LogRecord { offset: record.offset(), print }
}
