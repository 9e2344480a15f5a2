//! The planned reset of one topic or partition: its new offsets, and the guards that keep them valid.

use oncesink::TopicPartition;
use oncesink::config::{KafkaSection, SinkSection};
use oncesink::internal::kafka::{Monitor, PartitionBounds};
use oncesink::internal::store::events::TableKeys;
use oncesink::internal::store::{LeaderEpochs, ResetGuard, ResetGuards, StoredSinkName};
use oncesink::position::StartPolicy;
use oncesink::store::TopicIdentity;
use oncesink::store::operator_rules::{
    CommandError, LockedRow, OffsetMove, ResetTarget, StatusRow, other_log, reset_all, reset_one,
};

use super::other_log::StoredOffsets;
use crate::arguments::ResetPosition;
use crate::commands::shared::cluster;
use crate::commands::shared::duplicates::{self, PlannedOffsetMove};
use crate::commands::{CommandContext, operator_name};
use crate::exit::CliError;
use crate::output::counted;
use crate::partition_selector::PartitionSelector;
use crate::registry::{AnyStore, InspectedTargets, Repetition};

/// The planned reset of one topic or partition from the command line.
pub(super) struct PlannedReset {
    pub(super) place: PartitionSelector,
    pub(super) topic: TopicIdentity,
    /// The number of all partitions of the topic.
    pub(super) partition_count: i32,
    pub(super) partitions: Vec<TopicPartition>,
    pub(super) ends: Vec<PartitionBounds>,
    /// The next offset to read after the reset, for each of `partitions`.
    pub(super) to: Vec<i64>,
    pub(super) repetition: Repetition,
    /// Whether the sink only concludes that its target has rows, without seeing them.
    pub(super) infers_rows: bool,
    /// The keys by which the topic finds its rows now.
    pub(super) keys: Vec<TableKeys>,
    pub(super) guards: ResetGuards,
}

impl PlannedReset {
    pub(super) async fn new(
        context: &CommandContext,
        monitor: &Monitor,
        sink: &SinkSection,
        place: PartitionSelector,
        target: ResetPosition,
    ) -> Result<Self, CliError> {
        let kafka = &context.config.kafka;
        let (id, count) = require_topic(monitor, kafka, sink, &place.topic).await?;
        let mut partitions = cluster::partitions(&place.topic, count);
        partitions.retain(|candidate| place.partition.is_none_or(|number| candidate.partition == number));
        if partitions.is_empty() {
            return Err(CliError::refused(format!("{place}: the topic has {}", counted(count, "partition"))));
        }

        let (ends, to) = if target == ResetPosition::Stored {
            (Vec::new(), Vec::new())
        } else {
            let mut ends = cluster::ends(monitor, kafka, &partitions).await?;
            let to = positions(monitor, target, &partitions, &ends).await?;

            // A record that has arrived in between may have a later leader epoch.
            if to.iter().zip(&ends).any(|(to, ends)| *to > ends.high_watermark) {
                ends = cluster::ends(monitor, kafka, &partitions).await?;
            }
            (ends, to)
        };

        let name = place.topic.as_str().into();
        let inspected = inspect_target(context, sink, &place.topic).await?;
        let topic = TopicIdentity { name, id, target: stored_name(sink, &inspected).into() };
        let repetition =
            if sink.target.cluster().is_some() { Repetition::Harmful } else { inspected.repetition };
        Ok(Self {
            place,
            topic,
            partition_count: count,
            partitions,
            ends,
            to,
            repetition,
            infers_rows: inspected.infers_rows,
            keys: inspected.keys,
            guards: ResetGuards::default(),
        })
    }

    /// Decides what happens to each partition that a sink moves beyond its new offset before the store locks
    /// it. `has_consent` says that the operator has allowed any move back.
    pub(super) fn choose_guards(
        &self,
        stored: &StoredOffsets,
        target: ResetPosition,
        has_consent: bool,
    ) -> ResetGuards {
        let is_latest = target == ResetPosition::Policy(StartPolicy::Latest);
        let guard = |(place, to): (&TopicPartition, &i64)| {
            let row = stored.rows.iter().find(|row| row.place == *place);
            let is_other_log = row.is_some_and(|row| {
                stored.is_foreign(place) || duplicates::is_for_earlier_topic(row, &self.topic.id)
            });
            let stays_or_advances = row.map_or(is_latest, |row| {
                // What a process writes to another table is still missing from this one.
                let is_same_target = row
                    .sink
                    .as_deref()
                    .is_none_or(|sink| StoredSinkName::is_continued(sink, &self.topic.target));
                row.offset <= *to && !is_other_log && (is_same_target || is_latest)
            });
            let may_do_harm = match self.repetition {
                Repetition::Harmless => false,
                Repetition::Harmful => true,
                Repetition::Unknown => !is_other_log,
            };

            if stays_or_advances {
                Some((place.partition, ResetGuard::NeverLower))
            } else if may_do_harm && !has_consent {
                Some((place.partition, ResetGuard::LowerOnlyFrom(row.map(|row| row.offset))))
            } else {
                None
            }
        };

        let guards = self.partitions.iter().zip(&self.to).filter(|_| stored.is_listed).filter_map(guard);
        ResetGuards::from_iter(guards).with_epochs(leader_epochs(&self.partitions, &self.ends))
    }

    pub(super) fn reset_to(&self, expect: Option<i64>, policy: StartPolicy) -> ResetTarget<'_> {
        match (self.place.partition, self.to.as_slice()) {
            (Some(partition), [to]) => ResetTarget::One { partition, expect, to: *to },
            _ => ResetTarget::All { to: &self.to, policy },
        }
    }

    /// Leaves a partition where it is if it has not reached its new position yet.
    pub(super) fn never_forward(&mut self, stored: &[StatusRow]) {
        for (partition, to) in self.partitions.iter().zip(&mut self.to) {
            *to = stored.iter().find(|row| row.place == *partition).map_or(*to, |row| row.offset.min(*to));
        }
    }

    /// Returns the moves that the store would make. `to` is `None` for `--to stored`.
    pub(super) async fn planned_moves(
        &self,
        store: &dyn AnyStore,
        group: &str,
        to: Option<&ResetTarget<'_>>,
        guards: &ResetGuards,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        let mut rows = store.status(group).await?;
        rows.retain(|row| row.place.topic == self.topic.name);

        let mut moves = match to {
            Some(ResetTarget::One { partition, expect, to }) => {
                let count = store.recorded(std::slice::from_ref(&self.topic.name)).await?.pop().flatten();
                let count = guards.count_to_record(count).or(count);
                let row = rows.into_iter().find(|row| row.place.partition == *partition);
                let row = row.map(|row| LockedRow { offset: row.offset, state: row.state });
                let place = TopicPartition::new(self.topic.name.clone(), *partition);
                Ok(vec![reset_one(group, &place, *expect, *to, count, row.as_ref())?])
            }
            Some(ResetTarget::All { to, .. }) => {
                let offsets: Vec<_> = rows.iter().map(|row| (row.place.partition, row.offset)).collect();
                Ok(reset_all(&self.topic, to, &offsets))
            }
            None if rows.is_empty() => Err(CommandError::Refused(format!(
                "{} has no stored offset in group {group}",
                self.topic.name
            ))),
            None if rows.iter().any(|row| duplicates::is_for_earlier_topic(row, &self.topic.id)) => {
                Err(CommandError::Refused(other_log(&self.topic.name)))
            }
            None => {
                let stays = |row: StatusRow| OffsetMove {
                    place: row.place,
                    old: Some(row.offset),
                    new: Some(row.offset),
                };
                Ok(rows.into_iter().map(stays).collect())
            }
        }?;

        guards.apply(&mut moves)?;
        Ok(moves)
    }

    /// Returns whether the reset would skip unread records: those before the new offset, or the last records
    /// of a log that was recreated or truncated.
    pub(super) fn skips_unread_records(&self, rows: &[StatusRow]) -> bool {
        self.partitions.iter().zip(&self.ends).zip(&self.to).any(|((partition, ends), to)| {
            rows.iter().find(|row| row.place == *partition).map_or(*to > 0, |row| {
                duplicates::is_for_earlier_topic(row, &self.topic.id)
                    || *to > row.offset
                    || row.offset > ends.high_watermark
            })
        })
    }

    /// Returns an upper bound for the number of records that would be written again.
    pub(super) fn count_duplicates(&self, rows: &[StatusRow], trusts_operator: bool) -> i64 {
        let moves = self.partitions.iter().zip(&self.ends).zip(&self.to).map(|((partition, ends), to)| {
            PlannedOffsetMove { to: *to, ends, row: rows.iter().find(|row| row.place == *partition) }
        });
        duplicates::count_records(&moves.collect::<Vec<_>>(), &self.topic.id, trusts_operator)
    }
}

/// Returns the current leader epochs of some partitions of one topic, given their bounds.
pub(super) fn leader_epochs<'p>(
    partitions: impl IntoIterator<Item = &'p TopicPartition>,
    ends: &[PartitionBounds],
) -> LeaderEpochs {
    let mut epochs = LeaderEpochs::default();
    for (place, ends) in partitions.into_iter().zip(ends) {
        epochs.insert(place.partition, ends.leader_epoch, ends.high_watermark);
    }
    epochs
}

/// Returns the id and the partition count of a topic. Fails if the topic does not exist.
pub(super) async fn require_topic(
    monitor: &Monitor,
    kafka: &KafkaSection,
    sink: &SinkSection,
    topic: &str,
) -> Result<(std::sync::Arc<str>, i32), CliError> {
    let facts = monitor.topics(&[topic.into()]).await.map_err(|error| cluster::kafka_error(kafka, &error))?;
    match facts.into_iter().next().map(cluster::id_and_partition_count) {
        Some(Ok(present)) => Ok(present),
        Some(Err(reason)) => Err(CliError::refused(format!("{}: {reason}", sink.name))),
        None => Err(CliError::preflight(format!("kafka {}: no answer about {topic}", kafka.brokers()))),
    }
}

/// Returns the text `SINK: TARGET`, which a claim compares with the stored one. It is empty if neither a
/// connector nor a stored offset names the target, and the next claim then fills it in.
pub(super) async fn identity(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<String, CliError> {
    Ok(stored_name(sink, &inspect_target(context, sink, topic).await?))
}

async fn inspect_target(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<InspectedTargets, CliError> {
    let inspected = context.registry.connector(sink)?.inspect(sink, &[topic.into()], &operator_name()).await;
    inspected.map_err(|error| CliError::preflight(format!("{}: {}: {error}", sink.name, sink.target.shown())))
}

fn stored_name(sink: &SinkSection, inspected: &InspectedTargets) -> String {
    let name =
        inspected.targets.first().map(|(_, target)| StoredSinkName::new(&sink.name, target).to_string());
    name.unwrap_or_default()
}

/// Returns the start policy that is stored with the topic's partition count. If `--to` is not a policy, the
/// configured one is kept.
pub(super) fn policy(target: ResetPosition, configured: StartPolicy) -> StartPolicy {
    match target {
        ResetPosition::Policy(policy) => policy,
        ResetPosition::Offset(_) | ResetPosition::Stored | ResetPosition::Copy => configured,
    }
}

/// Returns the next offset to read for each partition. `ends` was read before the timestamp is looked up, so
/// a record that arrives in between is read and not skipped.
async fn positions(
    monitor: &Monitor,
    target: ResetPosition,
    places: &[TopicPartition],
    ends: &[PartitionBounds],
) -> Result<Vec<i64>, CliError> {
    match target {
        ResetPosition::Policy(StartPolicy::Earliest) => Ok(ends.iter().map(|ends| ends.log_start).collect()),
        ResetPosition::Policy(StartPolicy::Latest) => Ok(ends.iter().map(|ends| ends.last_stable).collect()),
        ResetPosition::Policy(StartPolicy::Timestamp(time)) => {
            let found = monitor
                .at_time(places, time)
                .await
                .map_err(|error| CliError::preflight(format!("kafka: {error}")))?;
            Ok(found
                .into_iter()
                .zip(ends)
                .map(|(found, ends)| found.unwrap_or(ends.high_watermark))
                .collect())
        }
        // These positions follow from the stored offsets.
        ResetPosition::Stored | ResetPosition::Copy => Ok(Vec::new()),
        ResetPosition::Offset(offset) => {
            places.iter().zip(ends).map(|(place, ends)| check_in_range(place, offset, ends)).collect()
        }
    }
}

fn check_in_range(place: &TopicPartition, offset: i64, ends: &PartitionBounds) -> Result<i64, CliError> {
    if (ends.log_start..=ends.high_watermark).contains(&offset) {
        return Ok(offset);
    }
    Err(CliError::refused(format!(
        "{place}: offset {offset} is out of range; the valid offsets are {} to {}; nothing was changed",
        ends.log_start, ends.high_watermark
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::exit::Exit;

    #[test]
    fn an_offset_outside_the_log_is_refused() {
        let ends = PartitionBounds { log_start: 10, high_watermark: 20, last_stable: 15, leader_epoch: None };
        let place = TopicPartition::new("t", 0);
        for (offset, possible) in [(9, false), (10, true), (17, true), (20, true), (21, false)] {
            assert_eq!(check_in_range(&place, offset, &ends).is_ok(), possible, "{offset}");
        }
        assert_eq!(check_in_range(&place, 9, &ends).unwrap_err().exit, Exit::Refused);
    }

    #[test]
    fn reset_to_an_offset_keeps_the_start_policy() {
        assert_eq!(policy(ResetPosition::Offset(5), StartPolicy::Latest), StartPolicy::Latest);
        assert_eq!(
            policy(ResetPosition::Policy(StartPolicy::Earliest), StartPolicy::Latest),
            StartPolicy::Earliest
        );
    }
}
