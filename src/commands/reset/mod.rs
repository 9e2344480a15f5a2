//! `reset`: moves stored offsets, and assigns them to the current cluster, topic id and sink.
//!
//! A sink may commit at any time. The stored offsets are therefore read before Kafka's ends and the target, and
//! the store applies each plan's [`ResetGuards`] to the offsets that it has locked.

mod copy;
mod other_log;
mod prompt;
pub(crate) mod rows;
mod warnings;

use std::collections::BTreeSet;

use oncesink::config::{KafkaSection, SinkSection};
use oncesink::internal::kafka::{Monitor, PartitionBounds};
use oncesink::internal::offsets::undo::ResetOutcome;
use oncesink::internal::store::{ResetGuard, ResetGuards, StoredSinkName, copies};
use oncesink::position::StartPolicy;
use oncesink::store::TopicIdentity;
use oncesink::store::operator_rules::{
    CommandError, LockedRow, OffsetMove, ResetRequest, ResetTarget, StatusRow, other_log, reset_all,
    reset_one,
};
use oncesink::{TopicPartition, command_hints};
use serde_json::json;

use self::other_log::{
    ResetInCopy, StoredOffsets, refusal, refuse_pending_letters, refuse_reused_offsets, warn_about_originals,
};
use self::prompt::{DeletionPrompt, REVERTS_CHANGES};
use self::rows::{self, PlannedDeletion};
use self::warnings::Reload;
use super::shared::cluster;
use super::shared::duplicates::{self, PlannedOffsetMove};
use super::{
    CommandContext, OffsetMoveJson, moved_line, operator_name, store_result, with_completed_steps, with_sink,
};
use crate::arguments::{ResetArgs, ResetPosition};
use crate::exit::{CliError, Exit};
use crate::output::counted;
use crate::partition_selector::{self, PartitionSelector};
use crate::registry::AnyStore;

pub(crate) async fn run(context: &CommandContext, reset: &ResetArgs) -> Result<Exit, CliError> {
    if reset.to == Some(ResetPosition::Copy) {
        return copy::run(context, reset).await;
    }

    let (sink, mut places) = partition_selector::parse_selectors(&reset.places, &context.config)?;
    // A reset needs a topic, so a name that stands alone means the topic as well as the sink.
    if places.is_empty() && partition_selector::implied_sink(&sink.name, &context.config).is_some() {
        places.push(PartitionSelector { sink: None, topic: sink.name.clone(), partition: None });
    }
    check_arguments(reset, sink, &places)?;
    let kafka = &context.config.kafka;
    let monitor = cluster::monitor(kafka)?;
    let cluster_id = monitor.cluster_id().await.map_err(|error| cluster::kafka_error(kafka, &error))?;
    let target = reset.to.unwrap_or(ResetPosition::Policy(sink.start));
    let store = context.store(sink)?;
    let stored = StoredOffsets::read(sink, &*store, &cluster_id).await?;
    let mut resets = Vec::new();
    for place in places {
        resets.push(PlannedReset::new(context, &monitor, sink, place, target).await?);
    }
    let mut deletions = Vec::new();
    let mut renames = Vec::new();
    if reset.delete_rows {
        let deleter = rows::deleter(context, sink)?;
        for planned in &mut resets {
            deletions.push(PlannedDeletion::new(deleter, sink, &planned.topic, &stored.rows).await?);
            if matches!(target, ResetPosition::Policy(StartPolicy::Timestamp(_))) {
                planned.never_forward(&stored.rows);
            }
        }
    } else {
        if target == ResetPosition::Stored {
            refuse_other_cluster(sink, &resets, &stored)?;
            renames.extend(resets.iter().flat_map(|planned| rename_lines(sink, &planned.topic, &stored)));
        } else {
            if !reset.write_again {
                refuse_duplicates(context, sink, &monitor, &resets, target, &stored).await?;
            }
            if !reset.reuse_offsets && sink.relay().is_none() {
                refuse_collisions(context, sink, &resets, &stored).await?;
            }
            for planned in &resets {
                warn_about_originals(sink, &planned.topic, &stored);
                if target != ResetPosition::Policy(StartPolicy::Latest) {
                    let reload = Reload::new(&planned.topic, &planned.partitions, &planned.to, &stored);
                    reload.warn_about_event_ids(context, sink, reset.write_again).await;
                    reload.warn_about_replayed_letters(&*store).await;
                }
            }
        }
    }
    let reason = reset.reason.as_deref().unwrap_or_default();
    for planned in &mut resets {
        planned.guards = planned.choose_guards(&stored, target, reset.write_again || reset.delete_rows);
        // A custom store cannot record a topic of which only one partition has an offset.
        if store.controls().is_some() || sink.target.cluster().is_some() {
            planned.guards.set_partition_count(planned.partition_count);
        }
    }

    // The answer can take long, so the deletion does not rely on these checks and repeats them.
    let prompt = DeletionPrompt::new(context.output.json);
    let asks = reset.delete_rows && prompt.is_interactive && !reset.yes && !reset.dry_run;
    if asks {
        let mut outcomes = Vec::new();
        for (planned, deletion) in resets.iter().zip(&deletions) {
            let to = planned.reset_to(reset.expect, policy(target, sink.start));
            let moves = store_result(sink, planned.planned_moves(&*store, &sink.group, Some(&to)).await)?;
            let request = ResetRequest { topic: &planned.topic, cluster_id: &cluster_id, to, reason };
            let outcome = deletion.run(context, reset, &request, moves, &planned.ends, None).await;
            outcomes.push(store_result(sink, outcome)?);
        }
        prompt.confirm(&outcomes).await?;
    }

    let (mut lines, mut rows, mut deleted, mut warnings) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    for (nth, planned) in resets.iter().enumerate() {
        let PlannedReset { place, topic, .. } = planned;
        let to = (target != ResetPosition::Stored)
            .then(|| planned.reset_to(reset.expect, policy(target, sink.start)));
        let request = to.clone().map(|to| ResetRequest { topic, cluster_id: &cluster_id, to, reason });
        let planned_moves = || planned.planned_moves(&*store, &sink.group, to.as_ref());
        let outcome = async {
            let moves = match (&request, deletions.get(nth)) {
                (Some(request), Some(deletion)) => {
                    let prompt = (!reset.dry_run).then_some(&prompt);
                    return deletion
                        .run(context, reset, request, planned_moves().await?, &planned.ends, prompt)
                        .await;
                }
                _ if reset.dry_run => planned_moves().await?,
                (Some(request), None) => store.reset(&sink.group, request, &planned.guards).await?,
                (None, _) => store.take_over(&sink.group, topic, &cluster_id, reason).await?,
            };
            Ok(ResetOutcome { moves, ..ResetOutcome::default() })
        };
        let done = if reset.dry_run { Vec::new() } else { lines.clone() };
        let ResetOutcome { moves, deleted: counts, warnings: found } =
            store_result(sink, outcome.await).map_err(|failed| with_completed_steps(&done, failed))?;
        lines.extend(moves.iter().map(|moved| with_sink(&sink.name, &place.topic, &moved_line(moved))));
        rows.extend(moves.iter().map(OffsetMoveJson::from));
        for (table, count) in counts {
            let action = if reset.dry_run { "would delete" } else { "deleted" };
            lines.push(format!("{table}: {action} {}", counted(count, "row")));
            deleted.push(json!({ "topic": place.topic, "table": table, "rows": count }));
        }
        lines.extend(found.iter().filter_map(|warning| prompt.result_line(warning)));
        warnings.extend(found);
        if !reset.dry_run {
            let paused = super::shared::pauses::still_paused(context, sink, &moves).await;
            lines.extend(paused.map_err(|failed| with_completed_steps(&lines, failed))?);
        }
        if place.partition.is_none() && !reset.dry_run {
            let forgotten = super::shared::tables::forget_dropped(context, sink, &place.topic).await;
            lines.extend(forgotten.map_err(|failed| with_completed_steps(&lines, failed))?);
        }
    }
    lines.extend(renames);

    let mut result = json!({ "sink": sink.name, "reset": rows });
    if reset.delete_rows {
        result["deleted"] = deleted.into();
        result["warnings"] = warnings.into();
        lines.extend((!asks).then(|| REVERTS_CHANGES.to_owned()));
    }
    if reset.dry_run {
        result["dry_run"] = true.into();
        lines.push("This was a dry run. Nothing was changed.".to_owned());
    }
    context.output.print(&result, &lines.join("\n"))?;
    Ok(Exit::Done)
}

/// Refuses combinations of arguments that make no sense for this sink.
fn check_arguments(
    reset: &ResetArgs,
    sink: &SinkSection,
    places: &[PartitionSelector],
) -> Result<(), CliError> {
    if reset.from.is_some() || reset.old_topic.is_some() || reset.same_offsets {
        return Err(CliError::configuration("--from, --old-topic and --same-offsets need --to copy"));
    }
    if places.is_empty() {
        return Err(CliError::configuration(format!(
            "specify the topics to reset. Sink {} reads: {}",
            sink.name,
            sink.topics.join(" ")
        )));
    }
    if reset.to.is_none() && (sink.start_group.is_some() || sink.requires_offsets()) {
        return Err(CliError::configuration(format!(
            "{}: the option start names no position to return to. Specify the new position with --to",
            sink.name
        )));
    }

    if reset.delete_rows
        && matches!(reset.to, Some(ResetPosition::Stored | ResetPosition::Policy(StartPolicy::Latest)))
    {
        return Err(CliError::configuration(
            "--delete-rows moves offsets back. Set --to to an offset, a time or earliest",
        ));
    }
    if reset.expect.is_some() && !matches!(places, [PartitionSelector { partition: Some(_), .. }]) {
        return Err(CliError::configuration("--expect needs one partition: TOPIC/PARTITION"));
    }

    for place in places {
        require_read(sink, &place.topic)?;
        if reset.to == Some(ResetPosition::Stored) && place.partition.is_some() {
            return Err(CliError::configuration(format!(
                "--to stored applies to all partitions of a topic. Specify only the topic: {}",
                place.topic
            )));
        }
    }
    Ok(())
}

/// Refuses a topic that the sink does not read.
pub(super) fn require_read(sink: &SinkSection, topic: &str) -> Result<(), CliError> {
    if partition_selector::reads(sink, topic) {
        return Ok(());
    }
    let topics = sink.topics.join(", ");
    Err(CliError::refused(format!("{} does not read topic {topic:?}; it reads {topics}", sink.name)))
}

/// The planned reset of one topic or partition from the command line.
struct PlannedReset {
    place: PartitionSelector,
    topic: TopicIdentity,
    /// The number of all partitions of the topic.
    partition_count: i32,
    partitions: Vec<TopicPartition>,
    ends: Vec<PartitionBounds>,
    /// The next offset to read after the reset, for each of `partitions`.
    to: Vec<i64>,
    /// Whether the target is harmed by a record that is written twice.
    can_duplicate: bool,
    guards: ResetGuards,
}

impl PlannedReset {
    async fn new(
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
            let ends = cluster::ends(monitor, kafka, &partitions).await?;
            let to = positions(monitor, target, &partitions, &ends).await?;
            (ends, to)
        };

        let name = place.topic.as_str().into();
        let (identity, can_duplicate) = inspect_target(context, sink, &place.topic).await?;
        let topic = TopicIdentity { name, id, target: identity.into() };
        let can_duplicate = can_duplicate || sink.target.cluster().is_some();
        Ok(Self {
            place,
            topic,
            partition_count: count,
            partitions,
            ends,
            to,
            can_duplicate,
            guards: ResetGuards::default(),
        })
    }

    /// Decides what happens to each partition that a sink moves beyond its new offset before the store locks
    /// it. `has_consent` says that the operator has allowed any move back.
    fn choose_guards(&self, stored: &StoredOffsets, target: ResetPosition, has_consent: bool) -> ResetGuards {
        let is_latest = target == ResetPosition::Policy(StartPolicy::Latest);
        let guard = |(place, to): (&TopicPartition, &i64)| {
            let row = stored.rows.iter().find(|row| row.place == *place);
            let stays_or_advances = row.map_or(is_latest, |row| {
                let is_other_log =
                    stored.is_foreign(place) || duplicates::is_for_earlier_topic(row, &self.topic.id);
                // What a process writes to another table is still missing from this one.
                let is_same_target = row.sink.as_deref().is_none_or(|sink| *sink == *self.topic.target);
                row.offset <= *to && !is_other_log && (is_same_target || is_latest)
            });

            if stays_or_advances {
                Some((place.partition, ResetGuard::NeverLower))
            } else if self.can_duplicate && !has_consent {
                Some((place.partition, ResetGuard::LowerOnlyFrom(row.map(|row| row.offset))))
            } else {
                None
            }
        };

        self.partitions.iter().zip(&self.to).filter(|_| stored.is_listed).filter_map(guard).collect()
    }

    fn reset_to(&self, expect: Option<i64>, policy: StartPolicy) -> ResetTarget<'_> {
        match (self.place.partition, self.to.as_slice()) {
            (Some(partition), [to]) => ResetTarget::One { partition, expect, to: *to },
            _ => ResetTarget::All { to: &self.to, policy },
        }
    }

    /// Leaves a partition where it is if it has not reached its new position yet.
    fn never_forward(&mut self, stored: &[StatusRow]) {
        for (partition, to) in self.partitions.iter().zip(&mut self.to) {
            *to = stored.iter().find(|row| row.place == *partition).map_or(*to, |row| row.offset.min(*to));
        }
    }

    /// Returns the moves that the store would make. `to` is `None` for `--to stored`.
    async fn planned_moves(
        &self,
        store: &dyn AnyStore,
        group: &str,
        to: Option<&ResetTarget<'_>>,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        let mut rows = store.status(group).await?;
        rows.retain(|row| row.place.topic == self.topic.name);

        let mut moves = match to {
            Some(ResetTarget::One { partition, expect, to }) => {
                let count = store.recorded(std::slice::from_ref(&self.topic.name)).await?.pop().flatten();
                let count = self.guards.count_to_record(count).or(count);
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

        self.guards.apply(&mut moves)?;
        Ok(moves)
    }

    /// Returns whether the reset would skip unread records: those before the new offset, or the last records
    /// of a log that was recreated or truncated.
    fn skips_unread_records(&self, rows: &[StatusRow]) -> bool {
        self.partitions.iter().zip(&self.ends).zip(&self.to).any(|((partition, ends), to)| {
            rows.iter().find(|row| row.place == *partition).map_or(*to > 0, |row| {
                duplicates::is_for_earlier_topic(row, &self.topic.id)
                    || *to > row.offset
                    || row.offset > ends.high_watermark
            })
        })
    }

    /// Returns an upper bound for the number of records that would be written again.
    fn count_duplicates(&self, rows: &[StatusRow], trusts_operator: bool) -> i64 {
        let moves = self.partitions.iter().zip(&self.ends).zip(&self.to).map(|((partition, ends), to)| {
            PlannedOffsetMove { to: *to, ends, row: rows.iter().find(|row| row.place == *partition) }
        });
        duplicates::count_records(&moves.collect::<Vec<_>>(), &self.topic.id, trusts_operator)
    }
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

/// Refuses to keep offsets that belong to another cluster.
fn refuse_other_cluster(
    sink: &SinkSection,
    resets: &[PlannedReset],
    stored: &StoredOffsets,
) -> Result<(), CliError> {
    let is_reset = |topic: &&str| resets.iter().any(|planned| planned.place.topic == *topic);
    let Some(topic) = stored.foreign().map(|row| &*row.place.topic).find(is_reset) else { return Ok(()) };

    let mut reason = format!(
        "the stored offsets of {topic} belong to another cluster. {}",
        copies::advice(&sink.name, topic)
    );
    if sink.relay().is_none() {
        let confirm = format!("reset {} --to copy --same-offsets --reason \"...\"", sink.name);
        reason += &format!(
            ". If a mirror has kept the offsets (other ones can skip or repeat records), run: \
                            {}",
            command_hints::command(confirm)
        );
    }
    Err(refusal(sink, &reason))
}

/// Describes how `--to stored` changes the sink and the table that the offsets of a topic belong to.
fn rename_lines(sink: &SinkSection, topic: &TopicIdentity, stored: &StoredOffsets) -> BTreeSet<String> {
    let new = StoredSinkName::without_name(&topic.target, &sink.name);
    let old = stored.rows_of(&topic.name).filter_map(|row| row.sink.as_deref());
    old.map(|old| StoredSinkName::without_name(old, &sink.name))
        .filter(|old| *old != new)
        .map(|old| with_sink(&sink.name, &topic.name, &format!("{}: from {old} to {new}", topic.name)))
        .collect()
}

/// Refuses a reset to another log whose offsets would collide with those of rows or pending dead letters.
async fn refuse_collisions(
    context: &CommandContext,
    sink: &SinkSection,
    resets: &[PlannedReset],
    stored: &StoredOffsets,
) -> Result<(), CliError> {
    for planned in resets {
        let originals = stored.originals_of(sink, &planned.topic);
        let mut moves = Vec::new();
        let mut starts = Vec::new();
        for (place, to) in planned.partitions.iter().zip(&planned.to) {
            let replaced = stored.rows.iter().filter(|row| {
                let is_recreated =
                    row.place == *place && duplicates::is_for_earlier_topic(row, &planned.topic.id);
                row.place.partition == place.partition
                    && (is_recreated || originals.iter().any(|original| original.place == row.place))
            });
            if let Some(old) = replaced.map(|row| row.offset).max() {
                moves.push(OffsetMove { place: place.clone(), old: Some(old), new: Some(*to) });
                starts.push((place.clone(), *to));
            }
        }

        if !moves.is_empty() {
            refuse_pending_letters(context, sink, &starts).await?;
            refuse_reused_offsets(context, sink, &moves, false).await?;
        }
    }
    Ok(())
}

/// Refuses a reset that would write duplicate rows into a table that cannot detect them.
async fn refuse_duplicates(
    context: &CommandContext,
    sink: &SinkSection,
    monitor: &Monitor,
    resets: &[PlannedReset],
    target: ResetPosition,
    stored: &StoredOffsets,
) -> Result<(), CliError> {
    // If the store cannot list its offsets, there is nothing to compare with.
    if !stored.is_listed {
        return Ok(());
    }
    if sink.relay().is_some() && resets.iter().any(|planned| planned.skips_unread_records(&stored.rows)) {
        return super::shared::relay::refuse_reset(context, sink).await;
    }

    // The option that allows a start on a table with rows applies only to partitions without a stored offset.
    let trusts_operator = matches!(target, ResetPosition::Offset(_)) || sink.into_rows;
    for planned in resets {
        let originals = stored.originals_of(sink, &planned.topic);
        if !originals.is_empty() && matches!(target, ResetPosition::Policy(_)) {
            let PlannedReset { topic, partitions, ends, to, .. } = planned;
            let in_copy = ResetInCopy { topic, originals: &originals, partitions, ends, to };
            in_copy.refuse_copied_records(context, sink, monitor, stored).await?;
        }

        let again = planned.count_duplicates(&stored.rows, trusts_operator);
        let topic = &planned.place.topic;
        if again == 0 || !holds_rows(context, sink, topic).await? {
            continue;
        }

        let table = StoredSinkName::without_name(&planned.topic.target, &sink.name);
        let rows = if sink.target.cluster().is_some() { "records" } else { "rows" };
        let advice = if stored.has_topic(topic) {
            advice_for_rereading(context, sink, topic).await
        } else if stored.foreign().next().is_none() {
            "The topic has no stored offsets. If its records have not been written, add --write-again, which \
             duplicates any that have"
                .to_owned()
        } else {
            let find = format!("reset {} {topic} --to copy --from OLD_CONFIG --reason \"...\"", sink.name);
            format!(
                "To continue in a mirrored copy, run: {}. If the records are not copies, add --write-again, \
                 which duplicates any that are",
                command_hints::command(find)
            )
        };

        return Err(CliError::refused(format!(
            "sink {}: resetting {} would write up to {} a second time, and {table} \
             already contains {rows}; nothing was changed. {advice}",
            sink.name,
            planned.place,
            counted(again, "record")
        )));
    }
    Ok(())
}

/// Returns the alternatives to a reset that would move stored offsets back.
async fn advice_for_rereading(context: &CommandContext, sink: &SinkSection, topic: &str) -> String {
    let undo = match context.registry.row_deleter(sink) {
        Some(deleter) if deleter.open(sink, topic).await.is_ok() => {
            "To delete the rows of those records and write them again, add --delete-rows. "
        }
        _ => "",
    };
    format!("{undo}To duplicate whatever the target still has of those records, add --write-again")
}

pub(super) async fn holds_rows(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<bool, CliError> {
    let holds = context.registry.connector(sink)?.holds_rows(sink, topic, &operator_name()).await;
    holds.map_err(|error| {
        CliError::preflight(format!(
            "sink {}: could not check whether the table for topic {topic} contains rows that this reset \
             would write again: {error}. To reset without that check, which can duplicate rows, add \
             --write-again",
            sink.name
        ))
    })
}

/// Returns the text `SINK: TARGET`, which a claim compares with the stored one. It is empty if neither a
/// connector nor a stored offset names the target, and the next claim then fills it in.
pub(super) async fn identity(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<String, CliError> {
    Ok(inspect_target(context, sink, topic).await?.0)
}

/// Returns the [`identity`], and whether the target is harmed by a record that is written twice.
async fn inspect_target(
    context: &CommandContext,
    sink: &SinkSection,
    topic: &str,
) -> Result<(String, bool), CliError> {
    let inspected =
        context.registry.connector(sink)?.inspect(sink, &[topic.into()], &operator_name()).await.map_err(
            |error| CliError::preflight(format!("{}: {}: {error}", sink.name, sink.target.shown())),
        )?;
    let identity =
        inspected.targets.first().map(|(_, target)| StoredSinkName::new(&sink.name, target).to_string());
    Ok((identity.unwrap_or_default(), inspected.can_duplicate))
}

/// Returns the start policy that is stored with the topic's partition count. If `--to` is not a policy, the
/// configured one is kept.
fn policy(target: ResetPosition, configured: StartPolicy) -> StartPolicy {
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
