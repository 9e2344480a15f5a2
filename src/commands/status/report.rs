//! Turns a snapshot into the report of `status`, and adds what only the configuration can reveal.
//!
//! If Kafka does not answer, the stored offsets are still shown. If one store does not answer, the other
//! sinks are still shown.

use std::collections::HashMap;
use std::sync::Arc;

use oncesink::TopicPartition;
use oncesink::config::SinkSection;
use oncesink::internal::Decision;
use oncesink::internal::Explanation;
use oncesink::internal::store::StoredState;
use oncesink::internal::unknown_fields::RecentField;
use serde::Serialize;

use crate::commands::shared::cluster::StoredTopicStatus;
use crate::commands::shared::{cluster, obstacles, relay};
use crate::commands::{CommandContext, operator_name};
use crate::diagnosis::pauses::TopicOrSinkPause;
use crate::diagnosis::{PartitionState, SuggestedCommand};
use crate::exit::{CliError, Exit};
use crate::output::counted;
use crate::overview::once::{PolledStores, SingleSnapshot, take_snapshot};
use crate::overview::snapshot::{GroupKind, PartitionStatus, SinkStatus, StatusProblem};

/// One partition. The members that come from its row are null before its first run.
#[derive(Debug, Serialize)]
pub(super) struct PartitionStatusLine {
    pub(super) sink: String,
    pub(super) group: String,
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) stored_offset: Option<i64>,
    pub(super) topic_now: StoredTopicStatus,
    pub(super) high_watermark_offset: Option<i64>,
    pub(super) lag_records: Option<i64>,
    /// The state as it is stored. A process that dies cannot update it.
    pub(super) state: Option<String>,
    pub(super) state_reason: Option<String>,
    pub(super) owner: Option<String>,
    pub(super) owner_epoch: Option<i64>,
    pub(super) updated_at_ms: Option<i64>,
    pub(super) new_dead_letters: i64,
    /// The new fields of the topic. Only its first partition has them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) new_fields: Vec<RecentField>,
    pub(super) effective_state: PartitionState,
    pub(super) effective_reason: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) decision: Option<String>,
    pub(super) flowing: bool,
    pub(super) advice: Option<SuggestedCommand>,
    pub(super) alternatives: Vec<SuggestedCommand>,
    /// False for the remaining offsets of a topic that the sink is not expected to read any more.
    #[serde(skip)]
    pub(super) is_wanted: bool,
    /// Whether the partition waits for a first `reset`.
    #[serde(skip)]
    pub(super) needs_position: bool,
}

impl PartitionStatusLine {
    fn new(sink: &SinkStatus, partition: &PartitionStatus) -> Self {
        let partition = partition.clone();
        let is_stopped = partition.state == PartitionState::Stopped;
        Self {
            sink: sink.name.clone(),
            group: sink.group.clone(),
            topic: partition.topic,
            partition: partition.partition,
            stored_offset: partition.stored_offset,
            topic_now: partition.topic_now,
            high_watermark_offset: partition.high_watermark_offset,
            lag_records: partition.lag_records,
            state: partition.stored_state,
            state_reason: partition.stored_state_reason,
            owner: partition.owner,
            owner_epoch: partition.owner_epoch,
            updated_at_ms: partition.updated_at_ms,
            new_dead_letters: partition.new_dead_letters,
            new_fields: Vec::new(),
            effective_state: partition.state,
            effective_reason: partition.state_reason,
            decision: partition.decision,
            flowing: partition.state.is_flowing(),
            advice: partition.advice,
            alternatives: partition.alternatives,
            is_wanted: !partition.is_retired,
            needs_position: is_stopped && partition.stored_offset.is_none(),
        }
    }

    pub(super) fn place(&self) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), self.partition)
    }
}

/// A problem that no row shows. It concerns a whole sink, or a partition whose row was deleted.
#[derive(Debug, Serialize)]
pub(super) struct SinkProblem {
    pub(super) sink: String,
    group: String,
    pub(super) topic: Option<String>,
    pub(super) partition: Option<i32>,
    state: &'static str,
    pub(super) state_reason: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    decision: Option<&'static str>,
    pub(super) effective_state: PartitionState,
    flowing: bool,
}

impl SinkProblem {
    /// Describes a problem whose reason another process has reported.
    pub(super) fn new(sink: &str, group: &str, state_reason: String) -> Self {
        let decision = Decision::of_stored_reason(&state_reason);
        Self::explained(sink, group, Explanation { text: state_reason, decision })
    }

    fn explained(sink: &str, group: &str, Explanation { text: state_reason, decision }: Explanation) -> Self {
        Self {
            sink: sink.to_owned(),
            group: group.to_owned(),
            topic: None,
            partition: None,
            state: StoredState::Blocked.as_str(),
            decision: decision.map(Decision::name),
            state_reason,
            effective_state: PartitionState::Blocked,
            flowing: false,
        }
    }

    fn of(sink: &SinkSection, reason: Explanation) -> Self {
        Self::explained(&sink.name, &sink.group, reason)
    }

    fn without_row(sink: &SinkStatus, partition: &PartitionStatus) -> Self {
        let mut reason = partition.state_reason.clone().unwrap_or_default();
        for advice in partition.advice.iter().chain(&partition.alternatives) {
            reason += &format!(". {advice}");
        }

        Self {
            topic: Some(partition.topic.clone()),
            partition: Some(partition.partition),
            state: StoredState::Stuck.as_str(),
            effective_state: partition.state,
            ..Self::new(&sink.name, &sink.group, reason)
        }
    }
}

/// One element of the array that `status --json` prints.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum PartitionSinkOrRelayStatus<'e> {
    Partition(&'e PartitionStatusLine),
    Sink(&'e SinkProblem),
    Relay(&'e relay::OutboxBacklog),
}

/// The status of all sinks.
#[derive(Debug)]
pub(super) struct StatusReport {
    /// When the status was read.
    pub(super) at_ms: i64,
    pub(super) lines: Vec<PartitionStatusLine>,
    pub(super) obstacles: Vec<SinkProblem>,
    /// The causes that the status page shows, each with its partitions and its commands.
    pub(super) problems: Vec<StatusProblem>,
    pub(super) outboxes: Vec<relay::OutboxBacklog>,
    /// Each pause comes with the name of its sink.
    pub(super) pauses: Vec<(String, TopicOrSinkPause)>,
    /// The sinks whose consumer groups have no member.
    pub(super) without_process: Vec<String>,
    /// The sinks whose stores did not return a status.
    pub(super) unread: Vec<String>,
    pub(super) exit: Exit,
}

impl StatusReport {
    pub(super) fn new() -> Self {
        Self {
            at_ms: 0,
            lines: Vec::new(),
            obstacles: Vec::new(),
            problems: Vec::new(),
            outboxes: Vec::new(),
            pauses: Vec::new(),
            without_process: Vec::new(),
            unread: Vec::new(),
            exit: Exit::Done,
        }
    }

    /// Fails only if no store returns a status.
    pub(super) async fn collect(context: &CommandContext, stores: &PolledStores) -> Result<Self, CliError> {
        let SingleSnapshot { snapshot, unread } = take_snapshot(context, stores).await;
        let mut report = Self { at_ms: snapshot.collected_at_ms, ..Self::new() };
        let kafka_error = snapshot.connections.iter().find_map(|connection| {
            Some(format!("{} {}: {}", connection.side.name(), connection.target, connection.error.as_ref()?))
        });

        for sink in &context.config.sinks {
            let Some(status) = snapshot.sinks.iter().find(|status| status.group == sink.group) else {
                continue;
            };
            report.add_sink(status, &snapshot.problems);
            report.suggest_harmless_starts(context, sink).await;
            report.explain_unassigned_topics(context, sink).await;
            let found = obstacles::find(context, sink, kafka_error.clone()).await;
            report.obstacles.extend(found.into_iter().map(|reason| SinkProblem::of(sink, reason)));
            report.outboxes.extend(relay::waiting(context, sink).await);
        }

        let mut first_failure = None;
        for (sink, failed) in unread {
            // A store is refused only if it does not support the command.
            if failed.exit != Exit::Refused {
                report.obstacles.push(SinkProblem::of(sink, failed.message.clone().into()));
            }
            report.unread.push(sink.name.clone());
            first_failure.get_or_insert(failed);
        }

        match first_failure {
            Some(failed) if report.unread.len() == context.config.sinks.len() => return Err(failed),
            Some(failed) if failed.exit == Exit::Refused => tracing::warn!("{failed}"),
            Some(failed) => report.exit = failed.exit,
            None => {}
        }
        Ok(report)
    }

    /// Adds a command for the topics that wait for a position, if the target shows that it can do no harm.
    async fn suggest_harmless_starts(&mut self, context: &CommandContext, sink: &SinkSection) {
        let Ok(connector) = context.registry.connector(sink) else { return };
        let is_waiting = |line: &&mut PartitionStatusLine| line.group == sink.group && line.needs_position;
        let mut waiting = Vec::from_iter(self.lines.iter_mut().filter(is_waiting));

        for lines in waiting.chunk_by_mut(|one, other| one.topic == other.topic) {
            let topic = &lines[0].topic;

            // After another run, `reset` accepts only empty targets. A target that cannot be read proves
            // nothing, and is reported among the obstacles.
            let partitions = lines.iter().map(|line| TopicPartition::new(topic.as_str(), line.partition));
            let is_harmless = if may_have_run(context, sink, partitions.collect()).await {
                connector.is_known_empty(sink, topic, &operator_name()).await
            } else {
                connector.can_start_over(sink, topic, &operator_name()).await
            };
            if is_harmless.unwrap_or(false) {
                let advice = SuggestedCommand::harmless_start(&sink.name, topic);
                lines.iter_mut().for_each(|line| line.advice = Some(advice.clone()));
            }
        }
    }

    /// A process does not subscribe to a topic that it cannot write, so a fault of its target is the real
    /// reason why no member has its partitions.
    async fn explain_unassigned_topics(&mut self, context: &CommandContext, sink: &SinkSection) {
        if self.without_process.contains(&sink.name) {
            return;
        }
        let is_unassigned = |line: &&mut PartitionStatusLine| {
            line.group == sink.group && line.is_wanted && line.effective_state == PartitionState::NoProcess
        };
        let mut unassigned = Vec::from_iter(self.lines.iter_mut().filter(is_unassigned));

        // During a rebalance, one look at all topics shows that none has a fault.
        let mut topics = Vec::from_iter(unassigned.iter().map(|line| Arc::from(line.topic.as_str())));
        topics.dedup();
        if topics.is_empty() || obstacles::target(context, sink, &topics).await.is_none() {
            return;
        }

        for lines in unassigned.chunk_by_mut(|one, other| one.topic == other.topic) {
            let topic = [Arc::from(lines[0].topic.as_str())];
            let Some(fault) = obstacles::target(context, sink, &topic).await else { continue };

            let places = Vec::from_iter(lines.iter().map(|line| line.place().to_string()));
            self.problems.retain_mut(|problem| {
                let is_affected =
                    problem.sink.as_ref() == Some(&sink.name) && problem.reason == lines[0].effective_reason;
                problem.partitions.retain(|place| !is_affected || !places.contains(place));
                !is_affected || !problem.partitions.is_empty()
            });
            for line in lines {
                line.decision = fault.decision.map(|decision| decision.name().to_owned());
                line.effective_reason = Some(fault.text.clone());
            }
        }
    }

    pub(super) fn elements(&self) -> Vec<PartitionSinkOrRelayStatus<'_>> {
        let (lines, obstacles) = (self.lines.iter(), self.obstacles.iter());
        let elements = lines
            .map(PartitionSinkOrRelayStatus::Partition)
            .chain(obstacles.map(PartitionSinkOrRelayStatus::Sink));
        elements.chain(self.outboxes.iter().map(PartitionSinkOrRelayStatus::Relay)).collect()
    }

    /// Returns why `--check` fails, if it does.
    pub(super) fn problem(&self) -> Option<String> {
        let wanted = Vec::from_iter(self.lines.iter().filter(|line| line.is_wanted));
        let waiting = wanted.iter().filter(|line| !line.flowing).count();
        if let Some(sink) = self.unread.first() {
            Some(format!("the status of sink {sink} could not be read"))
        } else if waiting > 0 {
            Some(format!("{waiting} of {} not running", counted(wanted.len(), "partition")))
        } else if let Some(obstacle) = self.obstacles.first() {
            Some(format!("sink {} is {}", obstacle.sink, obstacle.effective_state))
        } else {
            wanted.is_empty().then(|| "there is no partition to read".to_owned())
        }
    }

    /// Returns whether a rebalance could explain everything that is wrong. Under the consumer protocol, a
    /// partition has no process on its way from one member to the next.
    pub(super) fn may_be_rebalancing(&self) -> bool {
        use PartitionState::{Claiming, NoProcess, Rebalancing};

        let mut waiting = self.lines.iter().filter(|line| line.is_wanted && !line.flowing).peekable();
        self.unread.is_empty()
            && self.obstacles.is_empty()
            && self.without_process.is_empty()
            && waiting.peek().is_some()
            && waiting.all(|line| matches!(line.effective_state, Rebalancing | Claiming | NoProcess))
    }

    /// Adds the partitions and the pauses of a sink, and its part of the snapshot's problems.
    pub(super) fn add_sink(&mut self, sink: &SinkStatus, problems: &[StatusProblem]) {
        let mut partitions = Vec::from_iter(&sink.partitions);
        partitions.sort_by_key(|partition| (&partition.topic, partition.partition));

        let mut new_fields = HashMap::<&str, Vec<RecentField>>::new();
        for field in &sink.new_fields {
            new_fields.entry(&field.topic).or_default().push(field.clone());
        }

        for partition in partitions {
            if partition.is_row_deleted {
                self.obstacles.push(SinkProblem::without_row(sink, partition));
            } else {
                let new_fields = new_fields.remove(partition.topic.as_str()).unwrap_or_default();
                self.lines
                    .push(PartitionStatusLine { new_fields, ..PartitionStatusLine::new(sink, partition) });
            }
        }
        self.problems
            .extend(problems.iter().filter(|problem| problem.sink.as_ref() == Some(&sink.name)).cloned());
        self.pauses.extend(sink.pauses.iter().map(|pause| (sink.name.clone(), pause.clone())));
        // The partitions of another program or file have no advice, because `run` does not start them.
        let is_ours = sink.partitions.iter().any(|partition| partition.advice.is_some())
            || (sink.partitions.is_empty() && sink.kind != GroupKind::Consumer);
        if sink.members == Some(0) && is_ours {
            self.without_process.push(sink.name.clone());
        }
    }
}

/// Returns whether the sink's consumer group may have offsets that show an earlier read of these partitions.
async fn may_have_run(context: &CommandContext, sink: &SinkSection, partitions: Vec<TopicPartition>) -> bool {
    let Ok(monitor) = cluster::monitor(&context.config.kafka) else { return true };
    let Ok(progress) = monitor.group_progress(&sink.group, &partitions).await else { return true };
    !progress.foreign.is_empty() || (sink.mirror_offsets && !progress.mirrored.is_empty())
}
