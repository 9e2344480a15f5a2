//! Provides the history of the consumer group that a sink will take over, in place of the sink's own.
//!
//! Such a consumer commits its offsets to Kafka after it has written its rows. The offsets are therefore read
//! before any snapshot of the tables, and the ends of the logs after it. The snapshot then has the rows of all
//! records below the offsets, and none of a record beyond the ends. The records in between are *uncommitted*.
//!
//! Invariant: the group is neither joined nor marked, and no internal table is read.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use oncesink_engine::command_hints::command;
use oncesink_engine::internal::kafka::TopicState;
use oncesink_engine::internal::verify::TopicRangeReader;
use oncesink_engine::position::Interval;
use oncesink_engine::{Failure, TopicPartition, Topics};

use super::doubts::{Cause, Causes, Evidence, Scope, list};
use super::history::{PartitionHistory, length};
use super::model::TableModel;
use super::report::VerificationGap;
use crate::offsets::history::{ConsumedRange, GroupHistory};

/// The consumer group that has written the tables so far.
#[derive(Debug)]
pub(super) struct Predecessor {
    pub(super) group: String,
    /// Whether the group has had a member or has committed since the verification began.
    pub(super) is_active: bool,
    topics: Topics,
    committed: BTreeMap<TopicPartition, i64>,
    /// The partitions that have records, but no committed offset.
    without_offset: BTreeSet<TopicPartition>,
    /// For each partition, the number of offsets that an open Kafka transaction keeps from being read.
    unstable: BTreeMap<TopicPartition, u64>,
}

impl Predecessor {
    /// Reads the group's offsets. Fails if they cannot describe the tables.
    pub(super) async fn read(logs: &TopicRangeReader, group: &str, topics: Topics) -> Result<Self, Failure> {
        let monitor = logs.monitor();
        let places = partitions(logs, &topics).await?;

        let committed = monitor.group_offsets(group, &places).await.map_err(|error| logs.failure(&error))?;
        if committed.is_empty() {
            return Err(Failure::fatal(format!(
                "group {group} has no offset for any topic of this sink. Check the name in start: the group of \
                 a Kafka Connect connector is connect-NAME. If the connector has just started, wait for its \
                 first commit"
            )));
        }
        if let Some(successor) =
            monitor.successor(group, &places).await.map_err(|error| logs.failure(&error))?
        {
            return Err(Failure::fatal(format!(
                "group {group} has already been taken over by group {successor:?}, so its offsets do not \
                 describe the tables. Run: {}",
                command("verify")
            )));
        }

        Ok(Self {
            group: group.to_owned(),
            is_active: false,
            topics,
            committed,
            without_offset: BTreeSet::new(),
            unstable: BTreeMap::new(),
        })
    }

    /// Returns the records that the group may have written by now.
    pub(super) async fn histories(&mut self, logs: &TopicRangeReader) -> Result<GroupHistory, Failure> {
        let monitor = logs.monitor();
        let places = partitions(logs, &self.topics).await?;
        let ends = monitor.ends(&places).await.map_err(|error| logs.failure(&error))?;
        self.is_active = self.is_active || self.has_been_active(logs, &places).await?;

        let mut histories = GroupHistory::new();
        for (place, ends) in places.into_iter().zip(ends) {
            let ends = ends.map_err(|reason| Failure::fatal(format!("cannot read {place}: {reason}")))?;
            if !self.committed.contains_key(&place) && ends.log_start < ends.high_watermark {
                self.without_offset.insert(place.clone());
            }
            let unstable = Interval { from: ends.last_stable, to: ends.high_watermark };
            self.unstable.insert(place.clone(), length(unstable));

            // An offset beyond the log is kept, so that the replay reports it.
            let stored = *self.committed.entry(place.clone()).or_insert(ends.log_start);
            let to = if stored > ends.high_watermark { stored } else { ends.last_stable };

            let mut history = PartitionHistory::default();
            history.stored = stored;
            history.is_of_predecessor = true;
            history.passes.push(ConsumedRange { range: Interval { from: 0, to }, began_at: i64::MIN });
            histories.insert(place, history);
        }
        Ok(histories)
    }

    async fn has_been_active(
        &self,
        logs: &TopicRangeReader,
        places: &[TopicPartition],
    ) -> Result<bool, Failure> {
        let monitor = logs.monitor();
        let group = monitor.group_members(&self.group).await.map_err(|error| logs.failure(&error))?;
        if !group.members.is_empty() {
            return Ok(true);
        }

        let now = monitor.group_offsets(&self.group, places).await.map_err(|error| logs.failure(&error))?;
        Ok(now.iter().any(|(place, offset)| self.committed.get(place) != Some(offset)))
    }

    /// Returns the causes for which the group may have written rows that the replay lacks.
    pub(super) fn causes(&self, model: &TableModel) -> Causes {
        let mut causes = Causes::default();
        for (place, offsets) in &self.unstable {
            if *offsets > 0 && model.destination.topics.contains(&*place.topic) {
                let message = format!(
                    "a Kafka transaction is open in {place}, and Kafka Connect writes such records by default"
                );
                let rows_max = model.rows_of(*offsets);
                causes.add(Cause::OpenTransaction, Scope::AnyKey, Evidence::Untraceable, rows_max, &message);
            }
        }
        causes
    }

    /// Returns a gap if the group has stopped, and may have fired triggers that a takeover would fire again.
    pub(super) fn repeated_triggers(&self, model: &TableModel) -> Option<VerificationGap> {
        if self.is_active || !model.seen.has_uncommitted_changes {
            return None;
        }

        let triggers = list(&Vec::from_iter(model.destination.repeated_triggers.iter().cloned()))?;
        let message = format!(
            "records beyond the group's committed offsets fire triggers ({triggers}). If the group has written \
             such a record, a takeover would fire them again. That is not the case after a clean stop. \
             Otherwise, check what the triggers have done since the last commit"
        );
        Some(VerificationGap::new("uncommitted_trigger", message))
    }

    /// Returns a gap if it is not known how far the group has read some partitions.
    pub(super) fn missing_offsets(&self) -> Option<VerificationGap> {
        let places = list(&Vec::from_iter(self.without_offset.iter().map(ToString::to_string)))?;
        let message = format!(
            "group {} has no offset for {places}, so missing rows were not detected there. A takeover needs \
             an offset for each partition that has records",
            self.group
        );
        Some(VerificationGap::new("not_started", message))
    }
}

/// Returns the partitions of all selected topics.
async fn partitions(logs: &TopicRangeReader, topics: &Topics) -> Result<Vec<TopicPartition>, Failure> {
    let monitor = logs.monitor();
    let mut counts = monitor.matching(topics).await.map_err(|error| logs.failure(&error))?;

    if !topics.names().is_empty() {
        for facts in monitor.topics(topics.names()).await.map_err(|error| logs.failure(&error))? {
            let reason = match facts.state {
                TopicState::Exists { partitions, .. } => {
                    counts.push((facts.name, partitions));
                    continue;
                }
                TopicState::Error(reason) => reason,
                TopicState::Unknown => "it does not exist. Correct the option topics".to_owned(),
            };
            return Err(Failure::fatal(format!("cannot read topic {}: {reason}", facts.name)));
        }
    }

    let mut places = Vec::new();
    for (topic, count) in counts {
        places.extend((0..count).map(|number| TopicPartition::new(Arc::clone(&topic), number)));
    }
    Ok(places)
}
