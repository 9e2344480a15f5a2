//! Matches the history of each partition with what Kafka still has.
//!
//! Invariant: every offset that the sink has read is either in a range to replay, or recorded as unavailable.

use std::collections::BTreeMap;
use std::sync::Arc;

use oncesink_engine::config::SinkSection;
use oncesink_engine::kafka::TopicState;
use oncesink_engine::position::{Interval, StartPolicy};
use oncesink_engine::store::is_same_cluster;
use oncesink_engine::verify::TopicRangeReader;
use oncesink_engine::{Failure, TopicPartition};

use super::history::PartitionHistory;

/// A topic of the sink.
#[derive(Debug, Default)]
pub(super) struct SourceTopic {
    pub(super) name: String,
    pub(super) partitions: BTreeMap<i32, SourcePartition>,
    /// Why some or all of the stored offsets do not refer to the records that the topic has now.
    pub(super) mismatch: Option<String>,
    /// The sink did not start at the beginning, and the offsets at which it started are not recorded.
    pub(super) has_unknown_start: bool,
    pub(super) findings: ReplayFindings,
}

/// A partition that has a stored offset.
#[derive(Debug)]
pub(super) struct SourcePartition {
    pub(super) history: PartitionHistory,
    /// The ranges to replay.
    pub(super) ranges: Vec<Interval>,
    /// The offsets that the sink has read and retention has removed.
    pub(super) removed: Option<Interval>,
    /// From this offset on, every record that the sink has read is still in the log.
    pub(super) complete_from: i64,
}

impl SourcePartition {
    pub(super) fn note_removed(&mut self, range: Interval) {
        let from = self.removed.map_or(range.from, |removed| removed.from.min(range.from));
        let to = self.removed.map_or(range.to, |removed| removed.to.max(range.to));
        self.removed = Some(Interval { from, to });
        self.complete_from = self.complete_from.max(to);
    }
}

/// What the replay of a topic has shown.
#[derive(Debug, Default)]
pub(super) struct ReplayFindings {
    /// By partition, the end of the last piece in which some offset had no record.
    pub(super) gaps_until: BTreeMap<i32, i64>,
    pub(super) compaction: Option<CompactionRisk>,
    /// The number of records that were rejected although the sink must have written them.
    pub(super) rejected: u64,
    /// The first rejected record, with its reason code.
    pub(super) first_rejected: String,
    /// Whether any record was rejected for a reason other than a missing row.
    pub(super) rejected_values: bool,
    /// The number of duplicates whose event IDs are not stored.
    pub(super) unrecorded_duplicates: u64,
}

/// Compaction may have removed records that the sink has read.
#[derive(Clone, Copy, Debug)]
pub(super) struct CompactionRisk {
    /// False if the cleanup policy of the topic could not be read.
    pub(super) is_confirmed: bool,
    /// The topic has no records beyond the stored offsets, which could have replaced earlier ones.
    pub(super) is_caught_up: bool,
}

impl SourceTopic {
    pub(super) fn place(&self, partition: i32) -> TopicPartition {
        TopicPartition::new(self.name.as_str(), partition)
    }

    fn places(&self) -> Vec<TopicPartition> {
        self.partitions.keys().map(|partition| self.place(*partition)).collect()
    }

    pub(super) fn histories(&self) -> impl Iterator<Item = &PartitionHistory> {
        self.partitions.values().map(|partition| &partition.history)
    }

    /// Returns whether the sink has read any offset.
    pub(super) fn was_read(&self) -> bool {
        self.histories().any(|history| !history.ranges().is_empty())
    }

    pub(super) fn add(&mut self, partition: i32, history: PartitionHistory) {
        let complete_from = history.start();
        self.partitions
            .insert(partition, SourcePartition { history, ranges: Vec::new(), removed: None, complete_from });
    }

    /// Decides whether the start is known. Starts at offset 0 are not recorded, nor are those of databases
    /// that an earlier version has written.
    pub(super) fn check_start_known(&mut self, sink: &SinkSection, is_named: bool, policy: Option<&str>) {
        let may_be_late = sink.start_group.is_some()
            || if self.histories().any(|history| history.was_reset) {
                is_named && sink.start != StartPolicy::Earliest
            } else {
                policy.is_some_and(|policy| policy != StartPolicy::Earliest.to_string())
            };
        self.has_unknown_start = may_be_late && !self.histories().any(|history| history.has_recorded_start);
    }

    /// Finds the ranges to replay. `identity` is the sink and its tables, as the stored offsets name them.
    pub(super) async fn locate(
        &mut self,
        logs: &TopicRangeReader,
        cluster: &str,
        identity: &str,
    ) -> Result<(), Failure> {
        if !self.was_read() {
            return Ok(());
        }
        let names = [Arc::from(self.name.as_str())];
        let mut facts = logs.monitor().topics(&names).await.map_err(|error| logs.failure(&error))?;
        let (id, count) = match facts.pop().map(|facts| facts.state) {
            Some(TopicState::Exists { id, partitions }) => (id, partitions),
            Some(TopicState::Error(reason)) => {
                return Err(Failure::fatal(format!("cannot read topic {}: {reason}", self.name)));
            }
            Some(TopicState::Unknown) | None => (None, 0),
        };
        let differs =
            |stored: &Option<String>, now: &str| stored.as_deref().is_some_and(|stored| stored != now);
        let mut readable = Vec::new();
        for (number, SourcePartition { history, complete_from, .. }) in &mut self.partitions {
            let mismatch = if history.cluster_id.as_deref().is_some_and(|id| !is_same_cluster(id, cluster)) {
                "the stored offsets belong to another Kafka cluster"
            } else if *number >= count {
                "Kafka does not have the topic, or one of its partitions"
            } else if differs(&history.topic_id, id.as_deref().unwrap_or_default()) {
                "the topic was deleted and created again"
            } else if differs(&history.sink, identity) {
                "the stored offsets belong to another sink or to other tables"
            } else {
                readable.push(TopicPartition::new(self.name.as_str(), *number));
                continue;
            };
            (self.mismatch, *complete_from) = (Some(mismatch.to_owned()), i64::MAX);
        }
        if readable.is_empty() {
            return Ok(());
        }
        let ends = logs.monitor().ends(&readable).await.map_err(|error| logs.failure(&error))?;
        for (place, ends) in readable.iter().zip(ends) {
            let ends = ends.map_err(|reason| Failure::fatal(format!("cannot read {place}: {reason}")))?;
            let Some(partition) = self.partitions.get_mut(&place.partition) else { continue };
            if ends.last_stable < partition.history.stored {
                self.mismatch =
                    Some(format!("the committed records of {place} end before its stored offset"));
                partition.complete_from = i64::MAX;
                continue;
            }
            for range in partition.history.ranges() {
                let boundary = ends.log_start.clamp(range.from, range.to);
                if boundary > range.from {
                    partition.note_removed(Interval { to: boundary, ..range });
                }
                if boundary < range.to {
                    partition.ranges.push(Interval { from: boundary, ..range });
                }
            }
        }
        Ok(())
    }

    /// Finds out whether offsets without records can be due to compaction, and not only to transactions.
    pub(super) async fn check_compaction(&mut self, logs: &TopicRangeReader) -> Result<(), Failure> {
        if self.findings.gaps_until.is_empty() {
            return Ok(());
        }
        let is_compacted =
            logs.monitor().is_compacted(&self.name).await.map_err(|error| logs.failure(&error))?;
        if is_compacted == Some(false) {
            return Ok(());
        }
        let ends = logs.monitor().ends(&self.places()).await.map_err(|error| logs.failure(&error))?;
        let is_caught_up = self
            .histories()
            .zip(ends)
            .all(|(history, ends)| ends.is_ok_and(|ends| ends.last_stable <= history.stored));
        self.findings.compaction =
            Some(CompactionRisk { is_confirmed: is_compacted.is_some(), is_caught_up });
        for (number, until) in &self.findings.gaps_until {
            if let Some(partition) = self.partitions.get_mut(number) {
                partition.complete_from = partition.complete_from.max(*until);
            }
        }
        Ok(())
    }
}
