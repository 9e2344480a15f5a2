//! Collects the status of every sink from its store and from Kafka. Nothing is joined or written.
//!
//! If Kafka does not answer, the stored offsets are still shown. If one store does not answer, the other
//! sinks are still shown.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink::config::SinkSection;
use oncesink::kafka::{Ends, GroupMembers, Monitor, MonitorError, TopicState};
use oncesink::position::StartPolicy;
use oncesink::store::operator_rules::{StatusRow, VerbError};
use oncesink::store::pauses::{Pauses, Scope};
use oncesink::{TopicPartition, Topics};
use serde::Serialize;

use crate::commands::cluster::{self, TopicNow};
use crate::commands::{Context, answer, at, obstacles, pause, relay};
use crate::diagnosis::{Advice, Facts, State, diagnose};
use crate::exit::{Exit, Failed};
use crate::output::counted;
use crate::registry::AnyStore;

/// A process that commits nothing for this long while records are waiting is shown as stalled. The sink's
/// `batch.linger` is added to it.
const STALLED_AFTER: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// One partition. The members that come from its row are null before its first run.
#[derive(Debug, Serialize)]
pub(super) struct Line {
    pub(super) sink: String,
    pub(super) group: String,
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) stored_offset: Option<i64>,
    topic_now: TopicNow,
    pub(super) high_watermark_offset: Option<i64>,
    pub(super) lag_records: Option<i64>,
    /// The state as it is stored. A process that dies cannot update it.
    state: Option<String>,
    state_reason: Option<String>,
    pub(super) owner: Option<String>,
    owner_epoch: Option<i64>,
    pub(super) updated_at_ms: Option<i64>,
    pub(super) new_dead_letters: i64,
    pub(super) effective_state: State,
    pub(super) effective_reason: Option<String>,
    flowing: bool,
    pub(super) advice: Option<Advice>,
    pub(super) alternatives: Vec<Advice>,
    /// False for the remaining offsets of a topic that the sink is not expected to read any more.
    #[serde(skip)]
    is_wanted: bool,
}

impl Line {
    pub(super) fn new(group: &str, facts: &Facts<'_>) -> Self {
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
            is_wanted: true,
        }
    }

    pub(super) fn place(&self) -> TopicPartition {
        TopicPartition::new(self.topic.as_str(), self.partition)
    }
}

/// A problem that no row shows. It concerns a whole sink, or a partition whose row was deleted.
#[derive(Debug, Serialize)]
pub(super) struct Obstacle {
    pub(super) sink: String,
    group: String,
    pub(super) topic: Option<String>,
    pub(super) partition: Option<i32>,
    state: &'static str,
    pub(super) state_reason: String,
    pub(super) effective_state: State,
    flowing: bool,
}

impl Obstacle {
    fn of(sink: &SinkSection, state_reason: String) -> Self {
        Self {
            sink: sink.name.clone(),
            group: sink.group.clone(),
            topic: None,
            partition: None,
            state: "blocked",
            state_reason,
            effective_state: State::Blocked,
            flowing: false,
        }
    }

    fn without_row(sink: &SinkSection, place: &TopicPartition, reason: String) -> Self {
        let (topic, partition) = (Some(place.topic.to_string()), Some(place.partition));
        Self { topic, partition, state: "stuck", effective_state: State::Stopped, ..Self::of(sink, reason) }
    }
}

/// A pause of a whole topic or sink.
#[derive(Debug)]
pub(super) struct WidePause {
    pub(super) sink: String,
    pub(super) scope: Scope,
    pub(super) reason: String,
    /// The command that ends it.
    pub(super) command: String,
}

/// One element of the JSON array.
#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(super) enum Element<'e> {
    Partition(&'e Line),
    Sink(&'e Obstacle),
    Relay(&'e relay::OutboxBacklog),
}

/// The status of all sinks.
#[derive(Debug)]
pub(super) struct Report {
    pub(super) lines: Vec<Line>,
    pub(super) obstacles: Vec<Obstacle>,
    pub(super) outboxes: Vec<relay::OutboxBacklog>,
    pub(super) pauses: Vec<WidePause>,
    /// The sinks whose consumer groups have no member.
    pub(super) without_process: Vec<String>,
    /// The sinks whose stores did not return a status.
    unread: Vec<String>,
    pub(super) exit: Exit,
}

impl Report {
    pub(super) fn new() -> Self {
        Self {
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
    pub(super) async fn collect(context: &Context) -> Result<Self, Failed> {
        let (mut report, mut first_failure) = (Self::new(), None);
        for sink in &context.config.sinks {
            let Err(failed) = report.add_sink(context, sink).await else { continue };
            // A store is refused only if it does not support the command.
            if failed.exit != Exit::Refused {
                report.obstacles.push(Obstacle::of(sink, failed.message.clone()));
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

    pub(super) fn elements(&self) -> Vec<Element<'_>> {
        let (lines, obstacles) = (self.lines.iter(), self.obstacles.iter());
        let elements = lines.map(Element::Partition).chain(obstacles.map(Element::Sink));
        elements.chain(self.outboxes.iter().map(Element::Relay)).collect()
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

    async fn add_sink(&mut self, context: &Context, sink: &SinkSection) -> Result<(), Failed> {
        let store = context.store(sink)?;
        // The stored offsets are read before the ends, so that a lag is never negative.
        let rows = answer(sink, store.status(&sink.group).await)?;
        let controls = store.controls();
        let pauses = match &controls {
            Some(controls) => controls.pauses().await.map_err(|failure| at(sink, failure))?,
            None => Pauses::default(),
        };
        let deleted = obstacles::without_rows(context, sink, &rows).await.unwrap_or_default();
        let topics = Topics::parse(&sink.topics).map_err(Failed::configuration)?;
        let mut places: BTreeMap<TopicPartition, Option<&StatusRow>> =
            rows.iter().map(|row| (row.place.clone(), Some(row))).collect();
        let mut kafka = KafkaView::default();
        let mut unanswered = None;
        // A client that cannot be created is reported among the obstacles.
        if let Ok(monitor) = cluster::monitor(&context.config.kafka) {
            let asked = kafka.ask(&monitor, sink, &topics, &*store, &mut places).await;
            unanswered = asked.err().map(|error| cluster::at(&context.config.kafka, &error).message);
        }
        places.retain(|place, _| deleted.iter().all(|(other, _)| other != place));
        let can_dead_letter = controls.is_some() && sink.relay().is_none();
        let mut facts = Vec::from_iter(places.iter().map(|(place, row)| Facts {
            sink: Some(&sink.name),
            row: *row,
            start: kafka.starts.get(place).copied(),
            pause: pauses.reason(&Scope::Partition(place.clone())),
            topic: kafka.topics.get(&place.topic),
            ends: kafka.ends.get(place),
            group: kafka.group.as_ref(),
            can_dead_letter,
            ..Facts::new(place)
        }));
        find_stalls(&*store, sink, &mut facts).await;
        self.lines.extend(facts.iter().map(|facts| line_of(sink, &topics, facts)));

        let found = obstacles::of(context, sink, unanswered).await;
        self.obstacles.extend(found.into_iter().map(|reason| Obstacle::of(sink, reason)));
        self.obstacles
            .extend(deleted.into_iter().map(|(place, why)| Obstacle::without_row(sink, &place, why)));
        self.outboxes.extend(relay::waiting(context, sink).await);
        for (scope, reason) in pauses.iter().filter(|(scope, _)| !matches!(scope, Scope::Partition(_))) {
            let command = pause::resume_command(&context.config, sink, std::slice::from_ref(scope));
            let (sink, scope, reason) = (sink.name.clone(), scope.clone(), reason.to_owned());
            self.pauses.push(WidePause { sink, scope, reason, command });
        }
        if kafka.group.as_ref().is_some_and(|group| group.members.is_empty()) {
            self.without_process.push(sink.name.clone());
        }
        Ok(())
    }
}

fn line_of(sink: &SinkSection, topics: &Topics, facts: &Facts<'_>) -> Line {
    let mut line = Line::new(&sink.group, facts);
    if !topics.select(&line.topic) {
        line.effective_reason = Some("the sink is not configured to read this topic".to_owned());
        (line.advice, line.alternatives, line.is_wanted) = (None, Vec::new(), false);
    } else if line.topic_now == TopicNow::Absent {
        // A topic that only matched a pattern may be deleted.
        line.is_wanted = topics.is_named(&line.topic);
    }
    line
}

/// What Kafka says about the topics and the consumer group of a sink.
#[derive(Default)]
struct KafkaView {
    topics: HashMap<Arc<str>, TopicState>,
    ends: HashMap<TopicPartition, Ends>,
    /// Where the partitions without a stored offset are going to start.
    starts: BTreeMap<TopicPartition, i64>,
    group: Option<GroupMembers>,
}

impl KafkaView {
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

    /// Resolves the option `start` as the first claim would. It applies to a named topic at its first claim.
    /// Every other partition starts at its beginning.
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
        let recorded =
            BTreeSet::from_iter(names.iter().zip(counts).filter_map(|(name, count)| count.map(|_| &**name)));
        let is_first_claim = |topic: &str| {
            // The topics that match a pattern at its first start are recorded together with it.
            let pattern = topics.pattern_of(topic).filter(|_| !topics.is_named(topic));
            !recorded.contains(topic) && pattern.is_none_or(|pattern| !recorded.contains(&**pattern.text()))
        };
        let (first, later): (Vec<_>, Vec<_>) =
            new.into_iter().partition(|place| is_first_claim(&place.topic));
        let mut set = |place: &TopicPartition, start: &dyn Fn(&Ends) -> i64| {
            self.starts.extend(self.ends.get(place).map(|ends| (place.clone(), start(ends))));
        };
        later.iter().for_each(|place| set(place, &|ends| ends.log_start));
        match (&sink.start_group, sink.start) {
            (Some(group), _) => {
                let committed = monitor.group_offsets(group, &first).await?;
                for place in &first {
                    set(place, &|ends| committed.get(place).copied().unwrap_or(ends.log_start));
                }
            }
            (None, StartPolicy::Earliest) => {
                first.iter().for_each(|place| set(place, &|ends| ends.log_start))
            }
            (None, StartPolicy::Latest) => {
                first.iter().for_each(|place| set(place, &|ends| ends.last_stable))
            }
            (None, StartPolicy::Timestamp(time)) => {
                for (place, found) in first.iter().zip(monitor.at_time(&first, time).await?) {
                    set(place, &|ends| found.unwrap_or(ends.high_watermark));
                }
            }
        }
        Ok(())
    }
}

/// A process that was killed stays in its consumer group until its session times out, and a hanging one may
/// stay for good. If records are waiting, this watches the stored offsets until their owner commits
/// something.
async fn find_stalls(store: &dyn AnyStore, sink: &SinkSection, facts: &mut [Facts<'_>]) {
    let rows: HashMap<&TopicPartition, &StatusRow> =
        facts.iter().filter_map(|facts| Some((facts.place, facts.row?))).collect();
    let mut suspects = Vec::from_iter(facts.iter_mut().filter(|facts| {
        let has_backlog = facts.row.zip(facts.ends).is_some_and(|(row, ends)| row.offset < ends.last_stable);
        has_backlog && diagnose(facts).state == State::Running
    }));
    let (began, limit) = (Instant::now(), STALLED_AFTER + sink.batch.linger);
    while !suspects.is_empty() && began.elapsed() < limit {
        tokio::time::sleep(POLL_INTERVAL).await;
        let now: Result<Vec<StatusRow>, VerbError> = store.status(&sink.group).await;
        // A process works through its partitions in turn, so a commit in any of them shows that it is alive.
        for row in now.iter().flatten() {
            if let Some(before) = rows.get(&row.place).filter(|before| before.offset != row.offset) {
                suspects.retain(|facts| facts.row.is_none_or(|suspect| suspect.owner != before.owner));
            }
        }
    }
    suspects.into_iter().for_each(|facts| facts.stalled_for = Some(limit));
}
