//! Decides which offsets to replay, by matching what the sink has read with what Kafka still has.
//!
//! ```text
//! offset  0            100                   500            520
//!         |  expired   |  replayed           |  backlog     |
//!         first read   log start             stored offset  end of the committed records
//! ```
//!
//! Here the sink has read offsets 0 to 499, and retention has removed the first 100 since. Those become a
//! *gap*, which casts doubt on the rows that they may have written. The next 400 are replayed. The backlog is
//! not expected in the tables.
//!
//! The sink keeps writing meanwhile, so the caller repeats [`Sources::update_histories`] and
//! [`Sources::ranges_to_replay`]. Each round continues where the last replay has ended.
//!
//! Invariant: every offset that the sink has read is either replayed once, or recorded as unavailable.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::config::SinkSection;
use oncesink_engine::internal::kafka::{PartitionBounds, TopicState};
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::store::{StoredSinkName, is_same_cluster};
use oncesink_engine::internal::verify::TopicRangeReader;
use oncesink_engine::position::{Interval, StartPolicy, after};
use oncesink_engine::{Failure, TopicPartition};

use super::doubts::{Cause, Doubts};
use super::history::{PartitionHistory, length};
use super::predecessor::Predecessor;

/// Where Kafka has removed records from a partition after the sink had read them. Each offset is the one
/// after the last such record, or 0 if there is none.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogGaps {
    pub(super) expired_until: i64,
    pub(super) compacted_until: i64,
}

impl LogGaps {
    /// Returns the causes for which records after an offset are gone. With `None`, it covers all records.
    pub(super) fn doubts_after(self, offset: Option<i64>) -> Doubts {
        let next = offset.map_or(0, after);
        Doubts::when(self.expired_until > next, Cause::Retention)
            | Doubts::when(self.compacted_until > next, Cause::Compaction)
    }
}

/// What the `cleanup.policy` of a topic says about compaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum CleanupPolicy {
    Compacted,
    NotCompacted,
    /// The user may not read the topic's configuration, so the topic may be compacted.
    Unreadable,
}

/// A partition that has a stored offset.
#[derive(Debug)]
pub(super) struct SourcePartition {
    /// The place of the partition in [`Sources::partitions`].
    pub(super) index: usize,
    pub(super) place: TopicPartition,
    /// What the sink has read, according to the internal tables.
    pub(super) history: PartitionHistory,
    /// Whether the sink may have started after the first record, at an offset that is not recorded.
    pub(super) has_unknown_start: bool,

    // These fields say how the stored offset relates to the log that Kafka has now.
    /// Why the log does not have the records that the sink has read, for example because the topic is a new
    /// one. Nothing of such a partition is replayed.
    pub(super) unreadable_because: Option<String>,
    /// Whether no committed record follows the stored offset.
    is_caught_up: bool,
    /// Whether retention has removed records that the sink has yet to read.
    is_behind_log_start: bool,
    /// The committed records beyond the stored offset. A repair reads their keys, and then shortens this
    /// range.
    pub(super) backlog: Interval,

    // These fields say how far the replay has come, and what it has found.
    pub(super) replayed_until: i64,
    /// The offset up to which the keys of the records in [`Self::skipped_ranges`] have been read.
    pub(super) skipped_keys_read_until: i64,
    pub(super) gaps: LogGaps,
    /// The number of offsets that retention has removed.
    pub(super) expired_offsets: u64,
    /// The number of offsets that compaction may have removed.
    pub(super) compacted_offsets: u64,
    /// Whether some offsets have no record. The cause may be a transaction, or compaction under an earlier
    /// policy.
    pub(super) has_empty_offsets: bool,
    /// The topic's policy. It is read only when an offset without a record is found.
    pub(super) cleanup_policy: Option<CleanupPolicy>,
    /// Whether the option `dedupe` has left out a record.
    pub(super) has_duplicates: bool,
}

impl SourcePartition {
    fn new(index: usize, place: TopicPartition, history: PartitionHistory) -> Self {
        Self {
            index,
            place,
            history,
            has_unknown_start: false,
            unreadable_because: None,
            is_caught_up: false,
            is_behind_log_start: false,
            backlog: Interval { from: 0, to: 0 },
            replayed_until: 0,
            skipped_keys_read_until: 0,
            gaps: LogGaps::default(),
            expired_offsets: 0,
            compacted_offsets: 0,
            has_empty_offsets: false,
            cleanup_policy: None,
            has_duplicates: false,
        }
    }

    /// Returns whether the sink has written every record from its start to the end of the log.
    pub(super) fn is_fully_written(&self) -> bool {
        self.is_caught_up && !self.has_duplicates && !self.history.has_letters && self.history.skipped() == 0
    }

    /// Returns whether the sink cannot continue from the stored offset.
    pub(super) fn is_stuck(&self) -> bool {
        self.history.is_stopped || self.is_behind_log_start || self.unreadable_because.is_some()
    }

    /// Returns the ranges that the stored offset has jumped over. A jump does not count if somebody has
    /// updated `kafka_offsets` by hand. Its records are replayed, so their rows count as missing.
    pub(super) fn skipped_ranges(&self) -> impl Iterator<Item = Interval> {
        let jumps = self.history.jumped_over().into_iter();
        jumps.filter(|jump| jump.kind != EventKind::Moved).map(|jump| jump.range)
    }

    /// Records that retention has removed the next range of the replay.
    pub(super) fn note_expired(&mut self, range: Interval) {
        self.expired_offsets += length(range);
        self.gaps.expired_until = range.to;
        self.replayed_until = range.to;
    }

    /// Takes the latest history, and returns whether the replay so far is still valid.
    fn update_history(&mut self, latest: PartitionHistory) -> bool {
        let earlier = std::mem::replace(&mut self.history, latest);
        let has_same_events = self.history.revision == earlier.revision;
        let has_same_offset = self.history.stored == earlier.stored;
        let has_advanced = self.history.stored > earlier.stored;
        // Records beyond the stored offset are replayed with a doubt, which is wrong once the offset has
        // passed them.
        let has_replayed_with_doubt = self.replayed_until > earlier.stored;

        has_same_events && (has_same_offset || (has_advanced && !has_replayed_with_doubt))
    }

    /// Compares the stored offset with the ends of the log.
    fn note_bounds(&mut self, log: PartitionBounds) {
        let stored = self.history.stored;
        self.is_caught_up = log.last_stable <= stored;
        self.is_behind_log_start = stored < log.log_start;
        self.backlog.from = self.backlog.from.max(stored).max(log.log_start);
        self.backlog.to = log.last_stable;

        if self.unreplayed_ranges().last().is_some_and(|range| range.to > log.last_stable) {
            let reason =
                format!("the committed records of {} end before an offset that was read", self.place);
            self.unreadable_because = Some(reason);
        }
    }

    /// Returns the ranges that the sink has read and that have not been replayed.
    fn unreplayed_ranges(&self) -> Vec<Interval> {
        if self.unreadable_because.is_some() {
            return Vec::new();
        }

        let rest_of = |range: Interval| Interval { from: range.from.max(self.replayed_until), ..range };
        self.history.ranges().into_iter().map(rest_of).filter(|range| range.from < range.to).collect()
    }

    /// Records the unreplayed offsets before the log start as expired, and returns the others.
    fn split_off_expired(&mut self, log_start: i64) -> Vec<Interval> {
        let mut available = Vec::new();
        for range in self.unreplayed_ranges() {
            let boundary = log_start.clamp(range.from, range.to);
            if boundary > range.from {
                self.note_expired(Interval { to: boundary, ..range });
            }
            if boundary < range.to {
                available.push(Interval { from: boundary, ..range });
            }
        }
        available
    }

    /// Returns why the stored offset does not belong to this topic or to these tables, if it does not.
    fn why_offset_is_foreign(&self, topic: &KafkaTopic, sink_and_tables: &str) -> Option<&'static str> {
        let history = &self.history;
        if history.cluster_id.as_deref().is_some_and(|id| !is_same_cluster(id, &topic.cluster_id)) {
            Some("the stored offsets belong to another Kafka cluster")
        } else if self.place.partition >= topic.partitions {
            Some("Kafka does not have the topic, or one of its partitions")
        } else if history.topic_id.as_ref().is_some_and(|id| *id != topic.id) {
            Some("the topic was deleted and created again")
        } else if history
            .sink
            .as_deref()
            .is_some_and(|sink| !StoredSinkName::is_continued(sink, sink_and_tables))
        {
            Some("the stored offsets belong to another sink or to other tables")
        } else {
            None
        }
    }
}

/// A topic as the configuration describes it.
#[derive(Debug)]
pub(super) struct SourceTopic {
    /// The sink and its tables, as the stored offsets name them. It is `None` if no table can be compared,
    /// and the topic is then not replayed.
    pub(super) sink_and_tables: Option<String>,
    /// Whether the configuration names the topic, instead of matching it with a pattern.
    pub(super) is_named: bool,
}

/// A topic as Kafka describes it now. One that does not exist has an empty ID and no partitions.
struct KafkaTopic {
    name: Arc<str>,
    cluster_id: String,
    id: String,
    partitions: i32,
}

/// The topics of a sink, and their partitions that have stored offsets.
#[derive(Debug, Default)]
pub(super) struct Sources {
    pub(super) topics: BTreeMap<Arc<str>, SourceTopic>,
    pub(super) partitions: Vec<SourcePartition>,
    indices: BTreeMap<TopicPartition, usize>,
    /// The policies that have been read, by topic.
    cleanup_policies: BTreeMap<Arc<str>, CleanupPolicy>,
    /// The number of offsets that Kafka has beyond the stored ones.
    pub(super) unread_offsets: u64,
    /// A description of each range that retention has removed before the sink read it.
    pub(super) expired_unread: Vec<String>,
    /// The consumer group whose offsets take the place of the stored ones.
    pub(super) predecessor: Option<Predecessor>,
}

impl Sources {
    pub(super) fn index_of(&self, place: &TopicPartition) -> Result<usize, Failure> {
        self.indices
            .get(place)
            .copied()
            .ok_or_else(|| Failure::fatal(format!("{place} was read but not requested")))
    }

    pub(super) fn of_topic(&self, topic: &str) -> impl Iterator<Item = &SourcePartition> + Clone {
        let places = TopicPartition::new(topic, 0)..=TopicPartition::new(topic, i32::MAX);
        self.indices.range(places).map(|(_, index)| &self.partitions[*index])
    }

    pub(super) fn of_topics(&self, topics: &BTreeSet<String>) -> Vec<&SourcePartition> {
        topics.iter().flat_map(|topic| self.of_topic(topic)).collect()
    }

    /// Takes the latest histories, and returns whether the replay so far is still valid.
    pub(super) fn update_histories(&mut self, histories: BTreeMap<TopicPartition, PartitionHistory>) -> bool {
        let mut is_valid = self.indices.keys().all(|place| histories.contains_key(place));

        for (place, history) in histories {
            if let Some(&index) = self.indices.get(&place) {
                is_valid &= self.partitions[index].update_history(history);
            } else if self.topics.contains_key(&place.topic) {
                let index = self.partitions.len();
                self.indices.insert(place.clone(), index);
                self.partitions.push(SourcePartition::new(index, place, history));
            }
        }
        is_valid
    }

    /// Marks the partitions of which the sink may never have read the first records, without a record of
    /// that. `start_policies` has the policy with which the sink began each topic.
    pub(super) fn mark_unknown_starts(
        &mut self,
        sink: &SinkSection,
        start_policies: &BTreeMap<String, String>,
    ) {
        for (name, topic) in &self.topics {
            let histories = || self.of_topic(name).map(|partition| &partition.history);
            // A reset can replace the recorded policy, so the configured one is used after it.
            let has_other_policy = if histories().any(|history| history.was_reset) {
                topic.is_named && sink.start != StartPolicy::Earliest
            } else {
                start_policies.get(&**name).is_some_and(|policy| *policy != StartPolicy::Earliest.to_string())
            };
            let may_have_skipped_records = has_other_policy || sink.start_group.is_some();

            // A start at offset 0 is not recorded, and earlier versions recorded no start at all.
            if may_have_skipped_records && !histories().any(|history| history.has_recorded_start) {
                let of_topic = self.partitions.iter_mut().filter(|partition| partition.place.topic == *name);
                of_topic.for_each(|partition| partition.has_unknown_start = true);
            }
        }
    }

    /// Asks Kafka what it has, and returns the ranges to replay next.
    pub(super) async fn ranges_to_replay(
        &mut self,
        logs: &TopicRangeReader,
    ) -> Result<Vec<(TopicPartition, Interval)>, Failure> {
        let mut places = Vec::new();
        for topic in self.describe_topics(logs).await? {
            self.mark_foreign_offsets(&topic);
            places.extend(
                (0..topic.partitions).map(|number| TopicPartition::new(Arc::clone(&topic.name), number)),
            );
        }
        let bounds = logs.monitor().ends(&places).await.map_err(|error| logs.failure(&error))?;

        self.unread_offsets = 0;
        self.expired_unread.clear();
        let mut ranges = Vec::new();
        for (place, log) in places.into_iter().zip(bounds) {
            let log = log.map_err(|reason| Failure::fatal(format!("cannot read {place}: {reason}")))?;
            self.count_unread(&place, log);

            let is_compared = self.topics[&place.topic].sink_and_tables.is_some();
            if is_compared && let Some(&index) = self.indices.get(&place) {
                let partition = &mut self.partitions[index];
                partition.note_bounds(log);
                let available = partition.split_off_expired(log.log_start);
                ranges.extend(available.into_iter().map(|range| (place.clone(), range)));
            }
        }
        Ok(ranges)
    }

    async fn describe_topics(&self, logs: &TopicRangeReader) -> Result<Vec<KafkaTopic>, Failure> {
        if self.topics.is_empty() {
            return Ok(Vec::new());
        }

        let cluster_id = logs.monitor().cluster_id().await.map_err(|error| logs.failure(&error))?;
        let names = Vec::from_iter(self.topics.keys().cloned());
        let mut topics = Vec::new();
        for facts in logs.monitor().topics(&names).await.map_err(|error| logs.failure(&error))? {
            let (id, partitions) = match facts.state {
                TopicState::Exists { id, partitions } => (id.unwrap_or_default(), partitions),
                TopicState::Unknown => (String::new(), 0),
                TopicState::Error(reason) => {
                    return Err(Failure::fatal(format!("cannot read topic {}: {reason}", facts.name)));
                }
            };
            topics.push(KafkaTopic { name: facts.name, cluster_id: cluster_id.clone(), id, partitions });
        }
        Ok(topics)
    }

    /// Marks the partitions of a topic as unreadable if what the sink has read in them is not about this log.
    fn mark_foreign_offsets(&mut self, topic: &KafkaTopic) {
        let Some(sink_and_tables) = &self.topics[&topic.name].sink_and_tables else { return };

        for partition in self.partitions.iter_mut().filter(|partition| partition.place.topic == topic.name) {
            let was_read = !partition.history.ranges().is_empty();
            if was_read && let Some(reason) = partition.why_offset_is_foreign(topic, sink_and_tables) {
                partition.unreadable_because = Some(reason.to_owned());
            }
        }
    }

    /// Counts the offsets of a partition that the sink has not read. It may have no stored offset yet.
    fn count_unread(&mut self, place: &TopicPartition, log: PartitionBounds) {
        let index = self.indices.get(place);
        let stored = index.map_or(log.log_start, |index| self.partitions[*index].history.stored);

        if stored < log.log_start {
            self.expired_unread.push(format!("{place} offsets {stored} to {}", log.log_start - 1));
        }
        self.unread_offsets += length(Interval { from: stored.max(log.log_start), to: log.high_watermark });
    }

    /// Returns whether offsets without records can be due to compaction, and not only to transactions.
    pub(super) async fn may_be_compacted(
        &mut self,
        logs: &TopicRangeReader,
        source: usize,
    ) -> Result<bool, Failure> {
        let partition = &mut self.partitions[source];
        let topic = &partition.place.topic;
        let policy = match self.cleanup_policies.get(topic) {
            Some(policy) => *policy,
            None => match logs.monitor().is_compacted(topic).await.map_err(|error| logs.failure(&error))? {
                Some(true) => CleanupPolicy::Compacted,
                Some(false) => CleanupPolicy::NotCompacted,
                None => CleanupPolicy::Unreadable,
            },
        };

        self.cleanup_policies.insert(Arc::clone(topic), policy);
        partition.cleanup_policy = Some(policy);
        Ok(policy != CleanupPolicy::NotCompacted)
    }
}
