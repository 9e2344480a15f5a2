//! Plans a whole `reset` without changing anything, and then carries it out.
//!
//! A sink may commit at any time. The stored offsets are therefore read before Kafka's ends and the target, and
//! the store applies the guards of each place to the offsets that it has locked.

use std::collections::BTreeSet;
use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::internal::kafka::Monitor;
use oncesink::internal::members::has_pattern;
use oncesink::internal::offsets::undo::ResetOutcome;
use oncesink::internal::store::{ResetGuards, StoredSinkName};
use oncesink::position::StartPolicy;
use oncesink::store::TopicIdentity;
use oncesink::store::operator_rules::{CommandError, ResetRequest};

use super::group_offsets::{GroupOffsets, Overrides};
use super::other_log::{StoredOffsets, warn_about_originals};
use super::place::{PlannedReset, policy};
use super::prompt::{DeletionPrompt, warn};
use super::refusals::{holds_rows, refuse_collisions, refuse_duplicates, refuse_other_cluster};
use super::report::ResetReport;
use super::rows::{self, PlannedDeletion};
use super::warnings::{Reload, warn_about_lost_offsets, warn_about_old_offset};
use super::{keys, members};
use crate::arguments::{ResetArgs, ResetPosition};
use crate::commands::shared::{cluster, pauses, tables};
use crate::commands::{CommandContext, store_result, with_sink};
use crate::exit::CliError;
use crate::partition_selector::PartitionSelector;
use crate::registry::{AnyStore, Repetition};

/// How often a custom sink is asked again whether its target has rows, while it keeps committing.
const RECHECKS: u32 = 10;

/// A reset that has passed its checks.
pub(super) struct ResetPlan<'c> {
    context: &'c CommandContext,
    arguments: &'c ResetArgs,
    sink: &'c SinkSection,
    store: Arc<dyn AnyStore>,
    cluster_id: String,
    target: ResetPosition,
    resets: Vec<PlannedReset>,
    /// With `--delete-rows`, the deletion for each of `resets`. It is empty otherwise.
    deletions: Vec<PlannedDeletion<'c>>,
    /// The offsets of other programs that each of `resets` overrides.
    overrides: Vec<Overrides>,
    /// With `--to stored`, the lines that describe the new names.
    renames: Vec<String>,
    /// For each of `resets` whose new target has a pattern, the tables and patterns that its stored offsets
    /// list.
    listed_tables: Vec<Vec<String>>,
}

impl<'c> ResetPlan<'c> {
    /// Finds the new offsets, and refuses a reset that needs more consent than the arguments give.
    pub(super) async fn new(
        context: &'c CommandContext,
        arguments: &'c ResetArgs,
        sink: &'c SinkSection,
        places: Vec<PartitionSelector>,
    ) -> Result<Self, CliError> {
        let kafka = &context.config.kafka;
        let monitor = cluster::monitor(kafka)?;
        let cluster_id = monitor.cluster_id().await.map_err(|error| cluster::kafka_error(kafka, &error))?;
        let store = context.store(sink)?;
        let stored = StoredOffsets::read(sink, &*store, &cluster_id).await?;

        let target = arguments.to.unwrap_or(ResetPosition::Policy(sink.start));
        let mut resets = Vec::new();
        for place in places {
            resets.push(PlannedReset::new(context, &monitor, sink, place, target).await?);
        }

        let partitions = Vec::from_iter(resets.iter().flat_map(|planned| planned.partitions.clone()));
        let in_group = GroupOffsets::read(&monitor, sink, &partitions).await;

        let mut plan = Self {
            context,
            arguments,
            sink,
            store,
            cluster_id,
            target,
            listed_tables: resets.iter().map(|planned| listed_tables(&planned.topic, &stored)).collect(),
            resets,
            deletions: Vec::new(),
            overrides: Vec::new(),
            renames: Vec::new(),
        };
        if arguments.delete_rows {
            plan.plan_deletions(&stored).await?;
        } else if target == ResetPosition::Stored {
            plan.plan_renames(&stored)?;
        } else {
            plan.check_moves(&monitor, &stored, &in_group).await?;
        }

        plan.set_guards(&stored);

        in_group.warn_if_unread();
        let overrides =
            |planned: &PlannedReset| in_group.overrides(&planned.partitions, &planned.to, &stored);
        plan.overrides = plan.resets.iter().map(overrides).collect();
        Ok(plan)
    }

    async fn plan_deletions(&mut self, stored: &StoredOffsets) -> Result<(), CliError> {
        let deleter = rows::deleter(self.context, self.sink)?;

        for planned in &mut self.resets {
            self.deletions
                .push(PlannedDeletion::new(deleter, self.sink, &planned.topic, &stored.rows).await?);
            if matches!(self.target, ResetPosition::Policy(StartPolicy::Timestamp(_))) {
                planned.never_forward(&stored.rows);
            }
        }
        Ok(())
    }

    fn plan_renames(&mut self, stored: &StoredOffsets) -> Result<(), CliError> {
        refuse_other_cluster(self.sink, &self.resets, stored)?;

        for planned in &self.resets {
            self.renames.extend(rename_lines(self.sink, &planned.topic, stored));
        }
        Ok(())
    }

    /// Refuses moves that would harm the existing rows, and warns about those that might.
    async fn check_moves(
        &self,
        monitor: &Monitor,
        stored: &StoredOffsets,
        in_group: &GroupOffsets,
    ) -> Result<(), CliError> {
        let Self { context, arguments, sink, target, .. } = *self;

        if !arguments.write_again {
            refuse_duplicates(context, sink, monitor, &self.resets, target, stored).await?;
            for planned in &self.resets {
                in_group.refuse_second_start(context, sink, planned, target, stored).await?;
            }
        }
        if !arguments.reuse_offsets && sink.relay().is_none() {
            refuse_collisions(context, sink, &self.resets, stored).await?;
        }

        for planned in &self.resets {
            warn_about_originals(sink, &planned.topic, stored);
            if target != ResetPosition::Policy(StartPolicy::Latest) {
                if matches!(target, ResetPosition::Offset(_)) {
                    warn_about_old_offset(planned, stored);
                } else if !arguments.write_again {
                    warn_about_lost_offsets(sink, planned, stored);
                }

                let reload = Reload::new(&planned.topic, &planned.partitions, &planned.to, stored);
                reload.warn_about_event_ids(context, sink, arguments.write_again).await;
                reload.warn_about_replayed_letters(&*self.store).await;
            }
        }
        Ok(())
    }

    fn set_guards(&mut self, stored: &StoredOffsets) {
        let has_consent = self.arguments.write_again || self.arguments.delete_rows;
        // A custom store cannot record a topic of which only one partition has an offset.
        let records_topics = self.store.controls().is_some() || self.sink.target.cluster().is_some();

        for planned in &mut self.resets {
            planned.guards = planned.choose_guards(stored, self.target, has_consent);
            if records_topics {
                planned.guards.set_partition_count(planned.partition_count);
            }
        }
    }

    /// Returns what each deletion would do now. It changes nothing.
    pub(super) async fn preview_deletions(&self) -> Result<Vec<ResetOutcome>, CliError> {
        let mut outcomes = Vec::new();
        for (planned, deletion) in self.resets.iter().zip(&self.deletions) {
            outcomes.push(store_result(self.sink, self.delete(planned, deletion, None).await)?);
        }
        Ok(outcomes)
    }

    /// Resets one place after another. An error names the places that have been reset before it.
    pub(super) async fn apply(self, prompt: &DeletionPrompt) -> Result<ResetReport<'c>, CliError> {
        let Self { context, arguments, sink, .. } = self;
        let mut report = ResetReport::new(sink, arguments);

        for (nth, (planned, overrides)) in self.resets.iter().zip(&self.overrides).enumerate() {
            if !arguments.dry_run && !self.listed_tables[nth].is_empty() {
                members::keep(context, sink, &planned.topic, &self.listed_tables[nth])
                    .await
                    .map_err(|failed| report.with_progress(failed))?;
            }
            if !arguments.dry_run && !arguments.delete_rows {
                self.override_in_advance(planned, overrides)
                    .await
                    .map_err(|failed| report.with_progress(failed))?;
            }

            let outcome = match self.deletions.get(nth) {
                Some(deletion) => {
                    self.delete(planned, deletion, (!arguments.dry_run).then_some(prompt)).await
                }
                None => self.move_offsets_and_recheck(planned).await,
            };
            let outcome = store_result(sink, outcome).map_err(|failed| report.with_progress(failed))?;
            report.add_outcome(&planned.place.topic, &outcome, prompt);
            report.add_lines(overrides.lines(sink));
            if arguments.dry_run {
                continue;
            }

            let overridden = overrides.record(sink, &*self.store, &self.cluster_id).await;
            overridden.map_err(|failed| report.with_progress(failed))?;

            if self.target == ResetPosition::Policy(StartPolicy::Earliest) {
                let accepted = keys::accept(context, sink, &*self.store, planned).await;
                accepted.map_err(|failed| report.with_progress(failed))?;
            }

            let paused = pauses::still_paused(context, sink, &outcome.moves).await;
            report.add_lines(paused.map_err(|failed| report.with_progress(failed))?);

            if planned.place.partition.is_none() {
                let forgotten = tables::forget_dropped(context, sink, &planned.place.topic).await;
                report.add_lines(forgotten.map_err(|failed| report.with_progress(failed))?);
            }
        }

        report.add_lines(self.renames);
        Ok(report)
    }

    /// Overrides the offsets of other programs before a running sink claims the partitions again, unless the
    /// store is going to refuse the reset.
    async fn override_in_advance(
        &self,
        planned: &PlannedReset,
        overrides: &Overrides,
    ) -> Result<(), CliError> {
        let overrides = overrides.without_skips();
        if overrides.is_empty() {
            return Ok(());
        }

        let to = self.request(planned).to;
        let to = (self.target != ResetPosition::Stored).then_some(&to);
        match planned.planned_moves(&*self.store, &self.sink.group, to, &planned.guards).await {
            Ok(_) => overrides.record(self.sink, &*self.store, &self.cluster_id).await,
            // The reset reports the cause.
            Err(_) => Ok(()),
        }
    }

    /// Moves the offsets of a place back, and deletes their rows. Without a prompt, this is a dry run.
    async fn delete(
        &self,
        planned: &PlannedReset,
        deletion: &PlannedDeletion<'_>,
        prompt: Option<&DeletionPrompt>,
    ) -> Result<ResetOutcome, CommandError> {
        let request = self.request(planned);
        let moves =
            planned.planned_moves(&*self.store, &self.sink.group, Some(&request.to), &planned.guards).await?;

        deletion.run(self.context, self.arguments, &request, moves, &planned.ends, prompt).await
    }

    /// Resets the offsets of a place. If a custom sink has committed since its target was checked, this asks
    /// it again whether the target has rows, and the refusal stands only if it has.
    async fn move_offsets_and_recheck(&self, planned: &PlannedReset) -> Result<ResetOutcome, CommandError> {
        if planned.repetition != Repetition::Unknown {
            return self.move_offsets(planned, &planned.guards).await;
        }

        let topic = &planned.place.topic;
        let mut guards = planned.guards.clone();
        guards.set_repeatable();

        for _ in 0..RECHECKS {
            let result = self.move_offsets(planned, &guards).await;
            if !matches!(result, Err(CommandError::Refused(_))) {
                return result;
            }

            let rows = self.store.status(&self.sink.group).await.unwrap_or_default();
            let is_overtaken = guards.renew(rows.iter().filter(|row| *row.place.topic == **topic));
            if !is_overtaken || !matches!(holds_rows(self.context, self.sink, topic).await, Ok(false)) {
                return result;
            }
        }

        // The sink commits faster than it can be asked, and none of those commits has left rows that it
        // reports.
        guards.allow_any_offset();
        let outcome = self.move_offsets(planned, &guards).await?;

        warn(&format!(
            "{}: the sink kept committing during this reset, so rows that it wrote after the last check of its \
             target can be doubled. Look for such rows, and stop or pause the sink before the next reset",
            planned.place
        ));
        Ok(outcome)
    }

    /// Resets the offsets of a place, and leaves its rows alone.
    async fn move_offsets(
        &self,
        planned: &PlannedReset,
        guards: &ResetGuards,
    ) -> Result<ResetOutcome, CommandError> {
        let group = &self.sink.group;
        let request = self.request(planned);
        let keeps_offsets = self.target == ResetPosition::Stored;

        let moves = if self.arguments.dry_run {
            planned
                .planned_moves(&*self.store, group, (!keeps_offsets).then_some(&request.to), guards)
                .await?
        } else if keeps_offsets {
            self.store.take_over(group, request.topic, request.cluster_id, request.reason).await?
        } else {
            self.store.reset(group, &request, guards).await?
        };
        Ok(ResetOutcome { moves, ..ResetOutcome::default() })
    }

    fn request<'r>(&'r self, planned: &'r PlannedReset) -> ResetRequest<'r> {
        ResetRequest {
            topic: &planned.topic,
            cluster_id: &self.cluster_id,
            to: planned.reset_to(self.arguments.expect, policy(self.target, self.sink.start)),
            reason: self.arguments.reason.as_deref().unwrap_or_default(),
        }
    }
}

fn listed_tables(topic: &TopicIdentity, stored: &StoredOffsets) -> Vec<String> {
    let rows = stored.rows_of(&topic.name).filter(|_| has_pattern(&topic.target));
    let tables =
        rows.filter_map(|row| StoredSinkName::parse(row.sink.as_deref()?)).flat_map(StoredSinkName::tables);

    BTreeSet::from_iter(tables).into_iter().map(str::to_owned).collect()
}

/// Describes how `--to stored` changes the sink and the table that the offsets of a topic belong to.
fn rename_lines(sink: &SinkSection, topic: &TopicIdentity, stored: &StoredOffsets) -> BTreeSet<String> {
    let new = StoredSinkName::without_name(&topic.target, &sink.name);
    let line = |stored: &str| {
        let old = StoredSinkName::without_name(stored, &sink.name);
        let changes = StoredSinkName::parse(stored)
            .and_then(|stored| stored.changes_in(StoredSinkName::new(&sink.name, new)));
        let changes = changes
            .map_or_else(|| format!("from {old} to {new}"), |changes| format!("the configuration {changes}"));
        (old != new).then(|| with_sink(&sink.name, &topic.name, &format!("{}: {changes}", topic.name)))
    };
    stored.rows_of(&topic.name).filter_map(|row| line(row.sink.as_deref()?)).collect()
}
