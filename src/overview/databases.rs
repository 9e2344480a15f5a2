//! Reads the stored offsets, and sorts them by consumer group. Each offsets table is read once for all sinks.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use oncesink::config::SinkSection;
use oncesink::internal::observer::{OffsetsSnapshot, StoreObserver, USE_A_VIEW};
use oncesink::internal::store::pauses::Pauses;
use oncesink::internal::store::{StoredSinkName, StoredState};
use oncesink::relay::{Backlog, LEDGER_PREFIX};
use oncesink::store::operator_rules::{CommandError, StatusRow};
use oncesink::{Failure, TopicPartition};

use super::collector::MonitorScope;
use super::snapshot::{ConnectionKind, ConnectionStatus, DeadLetterCount, GroupKind, OperatorEvent};
use crate::commands::CommandContext;

/// How long a database may take to answer.
const TIMEOUT: Duration = Duration::from_secs(8);

/// What the database says about one consumer group.
#[derive(Debug, Default)]
pub(super) struct StoredGroupState {
    pub(super) group: String,
    /// Whether `group` is only a label, because a plain table does not name its consumer group.
    pub(super) is_unnamed: bool,
    /// The name of the sink or relay in its configuration file.
    pub(super) name: Option<String>,
    pub(super) kind: GroupKind,
    /// The group's section in the configuration file of this process, if it has one.
    pub(super) section: Option<SinkSection>,
    pub(super) target: String,
    /// `None` if the offsets could not be read.
    pub(super) rows: Option<Vec<StatusRow>>,
    /// The number of rows that each topic was given. Patterns are also recorded.
    pub(super) recorded: BTreeMap<String, i32>,
    pub(super) pauses: Pauses,
    /// Whether it is known to be the only sink in its configuration file.
    pub(super) is_only_sink: bool,
    /// Whether this process has a configuration file with sinks, but none of them has this group.
    pub(super) is_of_other_file: bool,
    /// Whether the store is known not to support pauses and `resume --dead-letter`.
    pub(super) lacks_controls: bool,
    /// Why the rows of a plain table do not show the offsets of this group.
    pub(super) ambiguity: Option<String>,
    pub(super) outbox: Option<Result<Backlog, String>>,
}

/// Everything that was read from one offsets table.
pub(super) struct OffsetsTableContents {
    pub(super) connection: ConnectionStatus,
    pub(super) groups: Vec<StoredGroupState>,
    pub(super) dead_letters: Vec<DeadLetterCount>,
    pub(super) events: Vec<OperatorEvent>,
}

/// One offsets table, or one store of another kind.
pub(super) struct OffsetsSource {
    /// The sinks and relays that keep their offsets here. The first one says how to connect.
    sinks: Vec<SinkSection>,
    observer: Option<Box<dyn StoreObserver>>,
    /// The groups of the last answer, which stay on the page while the database is unavailable.
    known: BTreeMap<String, (Option<String>, GroupKind, bool)>,
    /// The groups whose ambiguous rows have been logged.
    ambiguous: BTreeSet<String>,
}

impl OffsetsSource {
    pub(super) fn all(context: &CommandContext) -> Vec<Self> {
        let has_table =
            |sink: &SinkSection| context.registry.connector(sink).is_ok_and(|kind| kind.has_offsets_table());
        let mut sources: Vec<Self> = Vec::new();
        for sink in &context.config.sinks {
            let is_same = |other: &SinkSection| {
                (&other.target.url, &other.target.offsets) == (&sink.target.url, &sink.target.offsets)
                    && has_table(other)
                    && has_table(sink)
            };
            match sources.iter_mut().find(|source| is_same(&source.sinks[0])) {
                Some(source) => source.sinks.push(sink.clone()),
                None => sources.push(Self {
                    sinks: vec![sink.clone()],
                    observer: None,
                    known: BTreeMap::new(),
                    ambiguous: BTreeSet::new(),
                }),
            }
        }
        sources
    }

    /// Closes the connection. A Kafka client may block while it is dropped.
    pub(super) fn disconnect(&mut self) {
        if let Some(observer) = self.observer.take() {
            tokio::task::spawn_blocking(move || drop(observer));
        }
    }

    pub(super) async fn read(
        &mut self,
        context: &CommandContext,
        scope: &MonitorScope,
    ) -> OffsetsTableContents {
        let answer = tokio::time::timeout(TIMEOUT, self.survey(context, scope)).await;
        let answer = answer.unwrap_or_else(|_| Err(no_answer()));
        let first = &self.sinks[0];
        let side =
            if first.target.cluster().is_some() { ConnectionKind::Kafka } else { ConnectionKind::Database };
        let error = answer.as_ref().err().cloned();
        let connection = ConnectionStatus { side, target: first.target.shown(), up: error.is_none(), error };
        let (mut dead_letters, mut events) = (Vec::new(), Vec::new());
        let (mut recorded, mut pauses) = (BTreeMap::new(), BTreeMap::new());
        let mut groups = match answer {
            Ok(mut survey) => {
                (recorded, pauses) =
                    (std::mem::take(&mut survey.recorded), std::mem::take(&mut survey.pauses));
                dead_letters.extend(survey.dead_letters.iter().map(|found| DeadLetterCount {
                    group: found.group.clone(),
                    topic: found.topic.clone(),
                    reason: found.reason.clone(),
                    count: found.count,
                }));
                events.extend(super::events::combined(&survey.events));
                self.groups_of(survey, scope)
            }
            Err(_) => {
                self.disconnect();
                self.known_groups()
            }
        };
        for sink in self.sinks.iter().filter(|sink| scope.configures(sink)) {
            let stored = groups.entry(sink.group.clone()).or_default();
            (stored.name, stored.section) = (Some(sink.name.clone()), Some(sink.clone()));
            stored.is_only_sink = context.config.sinks.len() == 1;
            if connection.up && stored.ambiguity.is_none() {
                stored.rows.get_or_insert_default();
            }
            if let Some(relay) = sink.relay() {
                stored.kind = GroupKind::Relay;
                if let Some(observer) = &self.observer {
                    let backlog = tokio::time::timeout(TIMEOUT, observer.backlog(&relay.outbox)).await;
                    let backlog = backlog.map(|found| found.map_err(|failure| failure.to_string()));
                    stored.outbox = Some(backlog.unwrap_or_else(|_| Err(no_answer())));
                }
            }
        }
        if matches!(scope, MonitorScope::Process(_)) {
            groups.retain(|_, stored| stored.section.is_some());
            dead_letters.retain(|found| groups.contains_key(&found.group));
            events.retain(|event| groups.contains_key(&event.group));
        }
        let remember = |(group, stored): (&String, &StoredGroupState)| {
            (group.clone(), (stored.name.clone(), stored.kind, stored.is_unnamed))
        };
        self.known = groups.iter().map(remember).collect();
        let target = &connection.target;
        let groups = groups.into_iter().map(|(group, stored)| StoredGroupState {
            recorded: recorded.remove(&group).unwrap_or_default(),
            pauses: pauses.remove(&group).unwrap_or_default(),
            group,
            target: target.clone(),
            is_of_other_file: stored.section.is_none()
                && stored.kind != GroupKind::Consumer
                && matches!(scope, MonitorScope::Tables { has_sinks: true, .. }),
            ..stored
        });
        OffsetsTableContents { groups: groups.collect(), connection, dead_letters, events }
    }

    async fn survey(
        &mut self,
        context: &CommandContext,
        scope: &MonitorScope,
    ) -> Result<OffsetsSnapshot, String> {
        let sink = &self.sinks[0];
        let observer = match &mut self.observer {
            Some(observer) => observer,
            none => {
                let kind = context.registry.connector(sink).map_err(|failed| failed.message)?;
                none.insert(kind.observer(sink).map_err(|failure: Failure| failure.to_string())?)
            }
        };
        let only = match scope {
            MonitorScope::Process(_) => (self.sinks.len() == 1).then_some(sink.group.as_str()),
            MonitorScope::Tables { group, .. } => group.as_deref(),
        };
        match (observer.survey(only).await, scope) {
            (Err(CommandError::Unsupported(_)), MonitorScope::Process(_)) => Ok(own_partitions(sink, scope)),
            (survey, _) => survey.map_err(|error| error.to_string()),
        }
    }

    fn known_groups(&self) -> BTreeMap<String, StoredGroupState> {
        let stored = |(name, kind, is_unnamed)| StoredGroupState {
            name,
            kind,
            is_unnamed,
            ..StoredGroupState::default()
        };
        self.known.iter().map(|(group, known)| (group.clone(), stored(known.clone()))).collect()
    }

    fn groups_of(
        &mut self,
        survey: OffsetsSnapshot,
        scope: &MonitorScope,
    ) -> BTreeMap<String, StoredGroupState> {
        let mut groups: BTreeMap<String, StoredGroupState> = BTreeMap::new();
        for row in survey.rows.into_iter().filter(|row| scope.includes(&row.group)) {
            let stored = groups.entry(row.group.clone()).or_default();
            if row.place.topic.starts_with(LEDGER_PREFIX) {
                stored.kind = GroupKind::Relay;
            }
            let sink = row.sink.as_deref().and_then(StoredSinkName::parse);
            stored.name = stored.name.take().or(sink.map(|sink| sink.name.to_owned()));
            stored.rows.get_or_insert_default().push(row);
        }
        let MonitorScope::Tables { group: named, meaning, .. } = scope else { return groups };
        let mut seen = BTreeSet::new();
        for row in survey.plain_rows {
            let named = row.group.as_ref().or(named.as_ref());
            let group = named.unwrap_or(&self.sinks[0].target.offsets).clone();
            let stored = groups.entry(group.clone()).or_default();
            (stored.kind, stored.is_unnamed) = (GroupKind::Consumer, named.is_none());
            if !seen.insert((group.clone(), row.place.clone())) {
                let (table, place) = (&survey.table, &row.place);
                stored
                    .ambiguity
                    .get_or_insert_with(|| format!("{table} has several rows for {place}. {USE_A_VIEW}"));
            }
            let offset = row.offset.saturating_add(meaning.shortfall()).max(0);
            stored.rows.get_or_insert_default().push(bare_row(
                group,
                row.place,
                offset,
                StoredState::Running.as_str(),
            ));
        }
        // If the table mixes several groups, even a partition's only row may belong to another one.
        for (group, stored) in &mut groups {
            let Some(reason) = &stored.ambiguity else { continue };
            if self.ambiguous.insert(group.clone()) {
                tracing::warn!("the lag of {group} is unknown, because {reason}");
            }
            stored.rows = None;
        }
        groups
    }
}

fn no_answer() -> String {
    format!("no answer within {} s", TIMEOUT.as_secs())
}

/// A store without `status` cannot list its offsets, so only the partitions of this process are known.
fn own_partitions(sink: &SinkSection, scope: &MonitorScope) -> OffsetsSnapshot {
    let mut survey = OffsetsSnapshot::default();
    for series in scope.local_partitions(&sink.group) {
        let place = TopicPartition::new(series.topic, series.partition);
        survey
            .rows
            .extend(series.stored_offset.map(|offset| bare_row(series.group, place, offset, series.state)));
    }
    survey
}

/// Returns a row that has an offset and a state, and nothing else.
pub(super) fn bare_row(group: String, place: TopicPartition, offset: i64, state: &str) -> StatusRow {
    StatusRow {
        group,
        place,
        offset,
        owner: None,
        epoch: 0,
        topic_id: None,
        sink: None,
        state: Some(state.to_owned()),
        state_reason: None,
        state_since: None,
        record_timestamp: None,
        updated_at: 0,
        new_dead_letters: 0,
    }
}
