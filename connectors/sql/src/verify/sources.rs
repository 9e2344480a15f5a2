//! Matches the history of each partition with what Kafka still has.
//!
//! Invariant: every offset that the sink has read is either replayed once, or recorded as unavailable.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::config::SinkSection;
use oncesink_engine::internal::kafka::TopicState;
use oncesink_engine::internal::store::events::EventKind;
use oncesink_engine::internal::store::is_same_cluster;
use oncesink_engine::internal::verify::TopicRangeReader;
use oncesink_engine::position::{Interval, StartPolicy, after};
use oncesink_engine::{Failure, TopicPartition};

use super::doubts::{Cause, Doubts};
use super::history::{PartitionHistory, length};
use super::predecessor::Predecessor;

/// The ends of the last ranges that Kafka has removed from a partition after the sink had read them.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogGaps {
    pub(super) expired_until: i64,
    pub(super) compacted_until: i64,
}

impl LogGaps {
    /// Returns the causes for which records are gone after an offset, or anywhere if there is none.
    pub(super) fn after(self, offset: Option<i64>) -> Doubts {
        let next = offset.map_or(0, after);
        Doubts::when(self.expired_until > next, Cause::Retention)
            | Doubts::when(self.compacted_until > next, Cause::Compaction)
    }
}

/// A partition that has a stored offset.
#[derive(Debug)]
pub(super) struct SourcePartition {
    pub(super) index: usize,
    pub(super) place: TopicPartition,
    pub(super) history: PartitionHistory,
    /// The offset up to which the partition has been replayed.
    pub(super) position: i64,
    /// The offset up to which the keys of the skipped records have been read.
    pub(super) skipped_position: i64,
    pub(super) gaps: LogGaps,
    /// The numbers of offsets that retention has removed, and that compaction may have.
    pub(super) expired: u64,
    pub(super) compacted: u64,
    /// Whether some offsets have no record. The topic may have been compacted, whatever its policy is today.
    pub(super) has_empty_offsets: bool,
    /// Whether the topic has gaps, and its cleanup policy could not be read.
    pub(super) is_policy_unknown: bool,
    pub(super) has_duplicates: bool,
    is_caught_up: bool,
    /// Whether Kafka has deleted records before the sink read them.
    has_lost_records: bool,
    /// The committed records beyond the stored offset, without those whose keys a repair has read.
    pub(super) backlog: Interval,
    /// Why the stored offset does not refer to the records that the partition has now.
    pub(super) mismatch: Option<String>,
    /// The sink did not start at the beginning, and the offset at which it started is not recorded.
    pub(super) has_unknown_start: bool,
}

impl SourcePartition {
    fn new(index: usize, place: TopicPartition, history: PartitionHistory) -> Self {
        Self {
            index,
            place,
            history,
            position: 0,
            skipped_position: 0,
            gaps: LogGaps::default(),
            expired: 0,
            compacted: 0,
            has_empty_offsets: false,
            is_policy_unknown: false,
            has_duplicates: false,
            is_caught_up: false,
            has_lost_records: false,
            backlog: Interval { from: 0, to: 0 },
            mismatch: None,
            has_unknown_start: false,
        }
    }

    pub(super) fn note_expired(&mut self, range: Interval) {
        self.expired += length(range);
        (self.gaps.expired_until, self.position) = (range.to, range.to);
    }

    /// Returns whether the sink has written every record from its start to the end of the log.
    pub(super) fn is_fully_written(&self) -> bool {
        self.is_caught_up && !self.has_duplicates && !self.history.has_letters && self.history.skipped() == 0
    }

    /// Returns whether the sink cannot continue from the stored offset.
    pub(super) fn is_stuck(&self) -> bool {
        self.history.is_stopped || self.has_lost_records || self.mismatch.is_some()
    }

    /// Returns the ranges that the stored offset has jumped over. If it was moved with SQL, the records are
    /// expected and replayed instead.
    pub(super) fn skipped_ranges(&self) -> impl Iterator<Item = Interval> {
        self.history
            .jumped_over()
            .into_iter()
            .filter(|jump| jump.kind != EventKind::Moved)
            .map(|jump| jump.range)
    }

    /// Returns the ranges that the sink has read and that have not been replayed.
    fn pending(&self) -> Vec<Interval> {
        let ranges = self
            .history
            .ranges()
            .into_iter()
            .map(|range| Interval { from: range.from.max(self.position), ..range });
        ranges.filter(|range| range.from < range.to && self.mismatch.is_none()).collect()
    }
}

/// A topic of the sink.
#[derive(Debug)]
pub(super) struct SourceTopic {
    /// The sink and its tables, as the stored offsets name them. It is `None` if no table can be compared.
    pub(super) identity: Option<String>,
    pub(super) is_named: bool,
}

/// The topics of a sink, and their partitions that have stored offsets.
#[derive(Debug, Default)]
pub(super) struct Sources {
    pub(super) topics: BTreeMap<Arc<str>, SourceTopic>,
    pub(super) partitions: Vec<SourcePartition>,
    indices: BTreeMap<TopicPartition, usize>,
    /// Whether each topic with gaps is compacted, or `None` if that may not be read.
    policies: BTreeMap<Arc<str>, Option<bool>>,
    /// The number of offsets beyond the stored ones.
    pub(super) unread: u64,
    /// The ranges of those that Kafka has deleted.
    pub(super) lost: Vec<String>,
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

    /// Takes the latest histories. Returns false if they contradict what has been replayed.
    pub(super) fn update(&mut self, histories: BTreeMap<TopicPartition, PartitionHistory>) -> bool {
        let mut is_current = self.indices.keys().all(|place| histories.contains_key(place));
        for (place, history) in
            histories.into_iter().filter(|(place, _)| self.topics.contains_key(&place.topic))
        {
            let index = *self.indices.entry(place.clone()).or_insert(self.partitions.len());
            let Some(known) = self.partitions.get_mut(index) else {
                self.partitions.push(SourcePartition::new(index, place, history));
                continue;
            };
            // The records beyond the stored offset were replayed as uncertain, which they may have ceased to be.
            let may_advance = known.position <= known.history.stored && history.stored > known.history.stored;
            is_current &= history.revision == known.history.revision
                && (history.stored == known.history.stored || may_advance);
            known.history = history;
        }
        is_current
    }

    /// Decides whether the start is known. Starts at offset 0 are not recorded, nor are those of databases
    /// that an earlier version has written.
    pub(super) fn check_starts(&mut self, sink: &SinkSection, policies: &BTreeMap<String, String>) {
        let mut unknown = Vec::new();
        for (name, topic) in &self.topics {
            let any = |condition: fn(&PartitionHistory) -> bool| {
                self.of_topic(name).any(|one| condition(&one.history))
            };
            let may_be_late = sink.start_group.is_some()
                || match any(|history| history.was_reset) {
                    true => topic.is_named && sink.start != StartPolicy::Earliest,
                    false => policies
                        .get(&**name)
                        .is_some_and(|policy| *policy != StartPolicy::Earliest.to_string()),
                };
            if may_be_late && !any(|history| history.has_recorded_start) {
                unknown.extend(self.of_topic(name).map(|partition| partition.index));
            }
        }
        unknown.into_iter().for_each(|index| self.partitions[index].has_unknown_start = true);
    }

    /// Asks Kafka what it has, and returns the ranges to replay next.
    pub(super) async fn locate(
        &mut self,
        logs: &TopicRangeReader,
    ) -> Result<Vec<(TopicPartition, Interval)>, Failure> {
        let places = self.check_identities(logs).await?;
        let ends = logs.monitor().ends(&places).await.map_err(|error| logs.failure(&error))?;
        let mut ranges = Vec::new();
        (self.unread, self.lost) = (0, Vec::new());

        for (place, ends) in places.into_iter().zip(ends) {
            let ends = ends.map_err(|reason| Failure::fatal(format!("cannot read {place}: {reason}")))?;
            let partition = self.indices.get(&place).map(|index| &mut self.partitions[*index]);
            let stored = partition.as_ref().map_or(ends.log_start, |partition| partition.history.stored);
            if stored < ends.log_start {
                self.lost.push(format!("{place} offsets {stored} to {}", ends.log_start - 1));
            }
            self.unread += length(Interval { from: stored.max(ends.log_start), to: ends.high_watermark });

            let Some(partition) = partition.filter(|_| self.topics[&place.topic].identity.is_some()) else {
                continue;
            };
            partition.is_caught_up = ends.last_stable <= stored;
            partition.has_lost_records = stored < ends.log_start;
            partition.backlog.from = partition.backlog.from.max(stored).max(ends.log_start);
            partition.backlog.to = ends.last_stable;
            if partition.pending().last().is_some_and(|range| range.to > ends.last_stable) {
                partition.mismatch =
                    Some(format!("the committed records of {place} end before an offset that was read"));
            }

            for range in partition.pending() {
                let boundary = ends.log_start.clamp(range.from, range.to);
                if boundary > range.from {
                    partition.note_expired(Interval { to: boundary, ..range });
                }
                if boundary < range.to {
                    ranges.push((place.clone(), Interval { from: boundary, ..range }));
                }
            }
        }
        Ok(ranges)
    }

    /// Marks the offsets that belong to another log, and returns the partitions that the topics have now.
    async fn check_identities(&mut self, logs: &TopicRangeReader) -> Result<Vec<TopicPartition>, Failure> {
        if self.topics.is_empty() {
            return Ok(Vec::new());
        }

        let cluster = logs.monitor().cluster_id().await.map_err(|error| logs.failure(&error))?;
        let (names, mut places) = (Vec::from_iter(self.topics.keys().cloned()), Vec::new());
        let differs =
            |stored: &Option<String>, now: &str| stored.as_deref().is_some_and(|stored| stored != now);
        for facts in logs.monitor().topics(&names).await.map_err(|error| logs.failure(&error))? {
            let (id, count) = match facts.state {
                TopicState::Exists { id, partitions } => (id, partitions),
                TopicState::Error(reason) => {
                    return Err(Failure::fatal(format!("cannot read topic {}: {reason}", facts.name)));
                }
                TopicState::Unknown => (None, 0),
            };
            places.extend((0..count).map(|number| TopicPartition::new(Arc::clone(&facts.name), number)));

            let Some(identity) = &self.topics[&facts.name].identity else { continue };
            let read = self.of_topic(&facts.name).filter(|partition| !partition.history.ranges().is_empty());
            for index in Vec::from_iter(read.map(|partition| partition.index)) {
                let SourcePartition { history, place, mismatch, .. } = &mut self.partitions[index];
                let reason = if history.cluster_id.as_deref().is_some_and(|id| !is_same_cluster(id, &cluster))
                {
                    "the stored offsets belong to another Kafka cluster"
                } else if place.partition >= count {
                    "Kafka does not have the topic, or one of its partitions"
                } else if differs(&history.topic_id, id.as_deref().unwrap_or_default()) {
                    "the topic was deleted and created again"
                } else if differs(&history.sink, identity) {
                    "the stored offsets belong to another sink or to other tables"
                } else {
                    continue;
                };
                *mismatch = Some(reason.to_owned());
            }
        }
        Ok(places)
    }

    /// Returns whether offsets without records can be due to compaction, and not only to transactions.
    pub(super) async fn may_be_compacted(
        &mut self,
        logs: &TopicRangeReader,
        index: usize,
    ) -> Result<bool, Failure> {
        let topic = &self.partitions[index].place.topic;
        let policy = match self.policies.get(topic) {
            Some(policy) => *policy,
            None => logs.monitor().is_compacted(topic).await.map_err(|error| logs.failure(&error))?,
        };
        self.policies.insert(Arc::clone(topic), policy);
        self.partitions[index].is_policy_unknown = policy.is_none();
        Ok(policy != Some(false))
    }
}
