//! Collects the status of every sink from its store and from Kafka. Nothing is joined or written.
//!
//! If Kafka does not answer, the stored offsets are still shown. If one store does not answer, the other
//! sinks are still shown.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use oncesink::config::SinkSection;
use oncesink::kafka::{GroupMembers, Monitor, MonitorError, PartitionBounds, TopicState};
use oncesink::store::StoredState;
use oncesink::store::operator_rules::StatusRow;
use oncesink::store::pauses::Pauses;
use oncesink::{TopicPartition, Topics};
use serde::Serialize;

use super::stalls::{find_open_transactions, find_stalls};
use crate::commands::cluster::{self, StoredTopicStatus};
use crate::commands::{CommandContext, obstacles, relay, sink_error, store_result};
use crate::diagnosis::pauses::TopicOrSinkPause;
use crate::diagnosis::{PartitionFacts, PartitionState, SuggestedCommand, diagnose};
use crate::exit::{CliError, Exit};
use crate::output::{counted, now_ms};
use crate::registry::AnyStore;
use crate::start_positions::{self, PredictedStart};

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
    pub(super) effective_state: PartitionState,
    pub(super) effective_reason: Option<String>,
    pub(super) flowing: bool,
    pub(super) advice: Option<SuggestedCommand>,
    pub(super) alternatives: Vec<SuggestedCommand>,
    /// False for the remaining offsets of a topic that the sink is not expected to read any more.
    #[serde(skip)]
    pub(super) is_wanted: bool,
}

impl PartitionStatusLine {
    pub(super) fn new(group: &str, facts: &PartitionFacts<'_>) -> Self {
        let (diagnosis, row) = (diagnose(facts), facts.row);
        Self {
            sink: facts.sink.unwrap_or_default().to_owned(),
            group: group.to_owned(),
            topic: facts.place.topic.to_string(),
            partition: facts.place.partition,
            stored_offset: row.map(|row| row.offset),
            topic_now: diagnosis.topic_now,
            high_watermark_offset: diagnosis.high_watermark,
            lag_records: diagnosis.lag,
            state: row.and_then(|row| row.state.clone()),
            state_reason: row.and_then(|row| row.state_reason.clone()),
            owner: row.and_then(|row| row.owner.clone()),
            owner_epoch: row.map(|row| row.epoch),
            updated_at_ms: row.map(|row| row.updated_at),
            new_dead_letters: row.map_or(0, |row| row.new_dead_letters),
            effective_state: diagnosis.state,
            effective_reason: diagnosis.reason,
            flowing: diagnosis.state.is_flowing(),
            advice: diagnosis.advice,
            alternatives: diagnosis.alternatives,
            is_wanted: diagnosis.is_wanted,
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
    pub(super) effective_state: PartitionState,
    flowing: bool,
}

impl SinkProblem {
    pub(super) fn new(sink: &str, group: &str, state_reason: String) -> Self {
        Self {
            sink: sink.to_owned(),
            group: group.to_owned(),
            topic: None,
            partition: None,
            state: StoredState::Blocked.as_str(),
            state_reason,
            effective_state: PartitionState::Blocked,
            flowing: false,
        }
    }

    fn of(sink: &SinkSection, state_reason: String) -> Self {
        Self::new(&sink.name, &sink.group, state_reason)
    }

    fn without_row(sink: &SinkSection, place: &TopicPartition) -> Self {
        let found = diagnose(&PartitionFacts {
            sink: Some(&sink.name),
            is_row_deleted: true,
            ..PartitionFacts::new(place)
        });
        let advice = found.advice.map(|advice| format!(". {advice}")).unwrap_or_default();
        let reason = found.reason.unwrap_or_default() + &advice;
        let (topic, partition) = (Some(place.topic.to_string()), Some(place.partition));
        Self {
            topic,
            partition,
            state: StoredState::Stuck.as_str(),
            effective_state: found.state,
            ..Self::of(sink, reason)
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
            outboxes: Vec::new(),
            pauses: Vec::new(),
            without_process: Vec::new(),
            unread: Vec::new(),
            exit: Exit::Done,
        }
    }

    /// Fails only if no store returns a status.
    pub(super) async fn collect(context: &CommandContext) -> Result<Self, CliError> {
        let (mut report, mut first_failure) = (Self::new(), None);
        for sink in &context.config.sinks {
            let Err(failed) = report.add_sink(context, sink).await else { continue };
            // A store is refused only if it does not support the command.
            if failed.exit != Exit::Refused {
                report.obstacles.push(SinkProblem::of(sink, failed.message.clone()));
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
        report.at_ms = now_ms();
        Ok(report)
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

    async fn add_sink(&mut self, context: &CommandContext, sink: &SinkSection) -> Result<(), CliError> {
        let store = context.store(sink)?;
        // The stored offsets are read before the ends, so that a lag is never negative.
        let rows = store_result(sink, store.status(&sink.group).await)?;
        let controls = store.controls();
        let pauses = match &controls {
            Some(controls) => controls.pauses().await.map_err(|failure| sink_error(sink, failure))?,
            None => Pauses::default(),
        };
        let deleted = obstacles::without_rows(context, sink, &rows).await.unwrap_or_default();
        let topics = Topics::parse(&sink.topics).map_err(CliError::configuration)?;
        let mut places: BTreeMap<TopicPartition, Option<&StatusRow>> =
            rows.iter().map(|row| (row.place.clone(), Some(row))).collect();
        let mut kafka = SinkKafkaState::default();
        let mut unanswered = None;
        // A client that cannot be created is reported among the obstacles.
        let monitor = cluster::monitor(&context.config.kafka).ok();
        if let Some(monitor) = &monitor {
            let asked = kafka.ask(monitor, sink, &topics, &*store, &mut places).await;
            unanswered = asked.err().map(|error| cluster::kafka_error(&context.config.kafka, &error).message);
        }
        places.retain(|place, _| !deleted.contains(place));
        let wide_pauses = TopicOrSinkPause::all(&pauses, &sink.name, context.config.sinks.len() == 1);
        let can_dead_letter = controls.is_some() && sink.relay().is_none();
        let mut facts =
            Vec::from_iter(
                places.iter().map(|(place, row)| PartitionFacts {
                    sink: Some(&sink.name),
                    row: *row,
                    start: kafka
                        .starts
                        .get(place)
                        .zip(kafka.ends.get(place))
                        .map(|(start, ends)| start.offset(ends)),
                    pauses: Some(&pauses),
                    wide_pauses: &wide_pauses,
                    configured: Some(&topics),
                    topic: kafka.topics.get(&place.topic),
                    ends: kafka.ends.get(place),
                    group: kafka.group.as_ref(),
                    can_dead_letter,
                    ..PartitionFacts::new(place)
                }),
            );
        find_stalls(&*store, sink, &mut facts).await;
        if let Some(monitor) = &monitor
            && let Err(error) = find_open_transactions(monitor, sink, &mut facts).await
        {
            tracing::warn!("the age of an open transaction is unknown: {error}");
        }
        self.lines.extend(facts.iter().map(|facts| PartitionStatusLine::new(&sink.group, facts)));

        let found = obstacles::find(context, sink, unanswered).await;
        self.obstacles.extend(found.into_iter().map(|reason| SinkProblem::of(sink, reason)));
        self.obstacles.extend(deleted.iter().map(|place| SinkProblem::without_row(sink, place)));
        self.outboxes.extend(relay::waiting(context, sink).await);
        self.pauses.extend(wide_pauses.iter().map(|pause| (sink.name.clone(), pause.clone())));
        if kafka.group.as_ref().is_some_and(|group| group.members.is_empty()) {
            self.without_process.push(sink.name.clone());
        }
        Ok(())
    }
}

/// What Kafka says about the topics and the consumer group of a sink.
#[derive(Default)]
struct SinkKafkaState {
    topics: HashMap<Arc<str>, TopicState>,
    ends: HashMap<TopicPartition, PartitionBounds>,
    /// Where the partitions without a stored offset are going to start.
    starts: BTreeMap<TopicPartition, PredictedStart>,
    group: Option<GroupMembers>,
}

impl SinkKafkaState {
    /// Also adds the partitions that have no row to `places`. What was learned before an error is kept.
    async fn ask(
        &mut self,
        monitor: &Monitor,
        sink: &SinkSection,
        topics: &Topics,
        store: &dyn AnyStore,
        places: &mut BTreeMap<TopicPartition, Option<&StatusRow>>,
    ) -> Result<(), MonitorError> {
        let mut names = BTreeSet::from_iter(cluster::topics(monitor, sink).await?);
        names.extend(places.keys().map(|place| Arc::clone(&place.topic)));
        for facts in monitor.topics(&Vec::from_iter(names)).await? {
            if let (TopicState::Exists { partitions, .. }, true) = (&facts.state, topics.select(&facts.name))
            {
                for place in cluster::partitions(&facts.name, *partitions) {
                    places.entry(place).or_default();
                }
            }
            self.topics.insert(facts.name, facts.state);
        }
        let exists = |place: &&TopicPartition| {
            matches!(self.topics.get(&place.topic), Some(TopicState::Exists { .. }))
        };
        let existing = Vec::from_iter(places.keys().filter(exists).cloned());
        let (ends, group) = tokio::join!(monitor.ends(&existing), monitor.group_members(&sink.group));
        let group = group.inspect_err(|error| tracing::warn!("the group's members are unknown: {error}"));
        self.group = group.ok();
        for (place, ends) in existing.into_iter().zip(ends?) {
            match ends {
                Ok(ends) => drop(self.ends.insert(place, ends)),
                Err(reason) => tracing::warn!("the lag of {place} is unknown: {reason}"),
            }
        }
        let new =
            Vec::from_iter(places.iter().filter(|(_, row)| row.is_none()).map(|(place, _)| place.clone()));
        if let Err(reason) = self.find_starts(monitor, sink, topics, store, new).await {
            tracing::warn!("the lag before the first run is unknown: {reason}");
        }
        Ok(())
    }

    async fn find_starts(
        &mut self,
        monitor: &Monitor,
        sink: &SinkSection,
        topics: &Topics,
        store: &dyn AnyStore,
        new: Vec<TopicPartition>,
    ) -> Result<(), Box<dyn std::error::Error>> {
        if new.is_empty() {
            return Ok(());
        }
        let mut names = Vec::from_iter(BTreeSet::from_iter(new.iter().map(|place| Arc::clone(&place.topic))));
        names.extend(topics.patterns().iter().map(|pattern| Arc::clone(pattern.text())));
        let counts = store.recorded(&names).await?;
        let recorded = BTreeSet::from_iter(
            names.iter().zip(counts).filter_map(|(name, count)| count.map(|_| name.to_string())),
        );
        self.starts = start_positions::predict(monitor, sink, &recorded, new).await?;
        Ok(())
    }
}
