//! Reads the stored offsets, and sorts them by consumer group.
//!
//! Sinks that share an offsets table share an [`OffsetsSource`], so each table is read once for all of them.
//! The table is either our own, or a *plain table* in which another program keeps its offsets.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use oncesink::config::SinkSection;
use oncesink::internal::observer::{OffsetsSnapshot, PlainOffsetRow, StoreObserver, USE_A_VIEW};
use oncesink::internal::store::pauses::Pauses;
use oncesink::internal::store::{StoredSinkName, StoredState};
use oncesink::internal::unknown_fields::RecentField;
use oncesink::relay::{Backlog, LEDGER_PREFIX};
use oncesink::store::operator_rules::{CommandError, StatusRow};
use oncesink::{Failure, TopicPartition};

use super::collector::MonitorScope;
use super::snapshot::{ConnectionKind, ConnectionStatus, DeadLetterCount, GroupKind, OperatorEvent};
use crate::commands::CommandContext;

/// How long a database may take to answer.
const TIMEOUT: Duration = Duration::from_secs(8);

/// What the database and the configuration say about one consumer group.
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
    /// The address of the database, as it is shown.
    pub(super) target: String,
    /// `None` if the offsets could not be read.
    pub(super) rows: Option<Vec<StatusRow>>,
    /// The number of rows that each topic was given. Patterns are also recorded.
    pub(super) recorded: BTreeMap<String, i32>,
    /// The id of the Kafka cluster that each stored offset belongs to.
    pub(super) clusters: BTreeMap<TopicPartition, String>,
    pub(super) pauses: Pauses,
    pub(super) new_fields: Vec<RecentField>,
    /// Whether it is known to be the only sink in its configuration file.
    pub(super) is_only_sink: bool,
    /// Whether this process has a configuration file with sinks, but none of them has this group.
    pub(super) is_of_other_file: bool,
    /// Whether the store is known not to support pauses and `resume --dead-letter`.
    pub(super) lacks_controls: bool,
    /// Why the rows of a plain table do not show the offsets of this group.
    pub(super) ambiguity: Option<String>,
    /// The events in the outbox of a relay, or why they could not be counted.
    pub(super) outbox: Option<Result<Backlog, String>>,
}

/// Everything that was read from one offsets table.
pub(super) struct OffsetsTableContents {
    pub(super) connection: ConnectionStatus,
    pub(super) groups: Vec<StoredGroupState>,
    pub(super) dead_letters: Vec<DeadLetterCount>,
    pub(super) events: Vec<OperatorEvent>,
}

/// The states of consumer groups, by the name of the group.
type GroupStates = BTreeMap<String, StoredGroupState>;

/// What is remembered about a consumer group, so that it stays on the page while the database is unavailable.
struct KnownGroup {
    name: Option<String>,
    kind: GroupKind,
    is_unnamed: bool,
}

/// One offsets table, or one store of another kind.
pub(super) struct OffsetsSource {
    /// The sinks and relays that keep their offsets here. The first one says how to connect.
    sinks: Vec<SinkSection>,
    /// The connection to the store. It is opened when it is needed, and closed after a failure.
    observer: Option<Box<dyn StoreObserver>>,
    /// The consumer groups that the last read returned.
    known_groups: BTreeMap<String, KnownGroup>,
    /// The consumer groups whose ambiguous rows have been logged.
    warned_groups: BTreeSet<String>,
}

impl OffsetsSource {
    /// Returns a source for each offsets table in the configuration, and for each sink without one.
    pub(super) fn all(context: &CommandContext) -> Vec<Self> {
        let has_table =
            |sink: &SinkSection| context.registry.connector(sink).is_ok_and(|kind| kind.has_offsets_table());

        let mut sources: Vec<Self> = Vec::new();
        for sink in &context.config.sinks {
            let shares_table = |other: &SinkSection| {
                other.target.url == sink.target.url
                    && other.target.offsets == sink.target.offsets
                    && has_table(other)
                    && has_table(sink)
            };
            match sources.iter_mut().find(|source| shares_table(&source.sinks[0])) {
                Some(source) => source.sinks.push(sink.clone()),
                None => sources.push(Self {
                    sinks: vec![sink.clone()],
                    observer: None,
                    known_groups: BTreeMap::new(),
                    warned_groups: BTreeSet::new(),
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

    /// Reads the consumer groups in `scope`, with their dead letters and events. If the store does not
    /// answer, the groups of the last read and of the configuration are returned without their offsets.
    pub(super) async fn read(
        &mut self,
        context: &CommandContext,
        scope: &MonitorScope,
    ) -> OffsetsTableContents {
        let answer = tokio::time::timeout(TIMEOUT, self.query_store(context, scope)).await;
        let answer = answer.unwrap_or_else(|_| Err(timeout_message()));
        let connection = self.connection_status(answer.as_ref().err().cloned());

        // After a failure, the snapshot is empty.
        let mut snapshot = answer.unwrap_or_default();
        let mut dead_letters = dead_letter_counts(&snapshot);
        let mut events = super::events::combined(&snapshot.events);
        let mut groups = if connection.up {
            let mut groups = group_own_rows(snapshot.rows, scope);
            self.add_plain_rows(&mut groups, &snapshot.table, snapshot.plain_rows, scope);
            self.discard_ambiguous_rows(&mut groups);
            groups
        } else {
            self.disconnect();
            self.recall_groups()
        };
        self.add_configured_sinks(&mut groups, context, scope, connection.up).await;

        // A process shows only its own sinks, even if others use the same table.
        if matches!(scope, MonitorScope::Process(_)) {
            groups.retain(|_, stored| stored.section.is_some());
            dead_letters.retain(|count| groups.contains_key(&count.group));
            events.retain(|event| groups.contains_key(&event.group));
        }
        self.remember_groups(&groups);

        let file_has_sinks = matches!(scope, MonitorScope::Tables { has_sinks: true, .. });
        let mut states = Vec::with_capacity(groups.len());
        for (group, mut stored) in groups {
            stored.recorded = snapshot.recorded.remove(&group).unwrap_or_default();
            stored.clusters = snapshot.clusters.remove(&group).unwrap_or_default();
            stored.pauses = snapshot.pauses.remove(&group).unwrap_or_default();
            stored.new_fields = snapshot.new_fields.remove(&group).unwrap_or_default();
            stored.group = group;
            stored.target.clone_from(&connection.target);
            stored.is_of_other_file =
                file_has_sinks && stored.section.is_none() && stored.kind != GroupKind::Consumer;
            states.push(stored);
        }
        OffsetsTableContents { connection, groups: states, dead_letters, events }
    }

    /// Asks the store for its offsets, and connects first if necessary.
    async fn query_store(
        &mut self,
        context: &CommandContext,
        scope: &MonitorScope,
    ) -> Result<OffsetsSnapshot, String> {
        let sink = &self.sinks[0];
        let observer = match &mut self.observer {
            Some(observer) => observer,
            unconnected => {
                let connector = context.registry.connector(sink).map_err(|failed| failed.message)?;
                unconnected.insert(connector.observer(sink).map_err(|failure: Failure| failure.to_string())?)
            }
        };

        let only_group = match scope {
            MonitorScope::Process(_) => (self.sinks.len() == 1).then_some(sink.group.as_str()),
            MonitorScope::Tables { group, .. } => group.as_deref(),
        };
        match (observer.survey(only_group).await, scope) {
            (Err(CommandError::Unsupported(_)), MonitorScope::Process(_)) => Ok(local_snapshot(sink, scope)),
            (answer, _) => answer.map_err(|error| error.to_string()),
        }
    }

    /// Describes the connection to the store, which is up unless there is an error.
    fn connection_status(&self, error: Option<String>) -> ConnectionStatus {
        let target = &self.sinks[0].target;
        let side = if target.cluster().is_some() { ConnectionKind::Kafka } else { ConnectionKind::Database };
        ConnectionStatus { side, target: target.shown(), up: error.is_none(), error }
    }

    /// Adds the rows of a plain table to their consumer groups. A group is ambiguous if it has several rows
    /// for one partition.
    fn add_plain_rows(
        &self,
        groups: &mut GroupStates,
        table: &str,
        rows: Vec<PlainOffsetRow>,
        scope: &MonitorScope,
    ) {
        let MonitorScope::Tables { group: selected_group, meaning, .. } = scope else { return };

        let mut seen = BTreeSet::new();
        for row in rows {
            // If neither the row nor the operator names the group, the name of the table is its label.
            let named_group = row.group.as_ref().or(selected_group.as_ref());
            let group = named_group.unwrap_or(&self.sinks[0].target.offsets).clone();
            let stored = groups.entry(group.clone()).or_default();
            stored.kind = GroupKind::Consumer;
            stored.is_unnamed = named_group.is_none();

            let partition = row.place;
            let is_repeated = !seen.insert((group.clone(), partition.clone()));
            if is_repeated && stored.ambiguity.is_none() {
                stored.ambiguity = Some(format!("{table} has several rows for {partition}. {USE_A_VIEW}"));
            }

            let next_offset = row.offset.saturating_add(meaning.shortfall()).max(0);
            let status_row = bare_row(group, partition, next_offset, StoredState::Running.as_str());
            stored.rows.get_or_insert_default().push(status_row);
        }
    }

    /// Discards all rows of each ambiguous group, and logs the reason once. If the table mixes several
    /// groups, even a partition's only row may belong to another one.
    fn discard_ambiguous_rows(&mut self, groups: &mut GroupStates) {
        for (group, stored) in groups {
            let Some(reason) = &stored.ambiguity else { continue };
            if self.warned_groups.insert(group.clone()) {
                tracing::warn!("the lag of {group} is unknown, because {reason}");
            }
            stored.rows = None;
        }
    }

    /// Adds what the configuration says about each sink and relay, and counts the events in each outbox.
    async fn add_configured_sinks(
        &self,
        groups: &mut GroupStates,
        context: &CommandContext,
        scope: &MonitorScope,
        has_answered: bool,
    ) {
        for sink in self.sinks.iter().filter(|sink| scope.configures(sink)) {
            let stored = groups.entry(sink.group.clone()).or_default();
            stored.name = Some(sink.name.clone());
            stored.section = Some(sink.clone());
            stored.is_only_sink = context.config.sinks.len() == 1;

            // If the store has answered without rows for this group, it is known to have none.
            if has_answered && stored.ambiguity.is_none() {
                stored.rows.get_or_insert_default();
            }

            let Some(relay) = sink.relay() else { continue };
            stored.kind = GroupKind::Relay;
            if let Some(observer) = &self.observer {
                let answer = tokio::time::timeout(TIMEOUT, observer.backlog(&relay.outbox)).await;
                stored.outbox = Some(match answer {
                    Ok(backlog) => backlog.map_err(|failure| failure.to_string()),
                    Err(_) => Err(timeout_message()),
                });
            }
        }
    }

    /// Remembers the consumer groups for a later read that fails.
    fn remember_groups(&mut self, groups: &GroupStates) {
        self.known_groups.clear();
        for (group, stored) in groups {
            let known =
                KnownGroup { name: stored.name.clone(), kind: stored.kind, is_unnamed: stored.is_unnamed };
            self.known_groups.insert(group.clone(), known);
        }
    }

    /// Returns the consumer groups of the last read, without their offsets.
    fn recall_groups(&self) -> GroupStates {
        let state = |known: &KnownGroup| StoredGroupState {
            name: known.name.clone(),
            kind: known.kind,
            is_unnamed: known.is_unnamed,
            ..StoredGroupState::default()
        };
        self.known_groups.iter().map(|(group, known)| (group.clone(), state(known))).collect()
    }
}

/// Sorts the rows of our own offsets table by consumer group, and leaves out the groups outside `scope`.
fn group_own_rows(rows: Vec<StatusRow>, scope: &MonitorScope) -> GroupStates {
    let mut groups = GroupStates::new();
    for row in rows.into_iter().filter(|row| scope.includes(&row.group)) {
        let stored = groups.entry(row.group.clone()).or_default();
        if row.place.topic.starts_with(LEDGER_PREFIX) {
            stored.kind = GroupKind::Relay;
        }
        if stored.name.is_none() {
            let sink = row.sink.as_deref().and_then(StoredSinkName::parse);
            stored.name = sink.map(|sink| sink.name.to_owned());
        }
        stored.rows.get_or_insert_default().push(row);
    }
    groups
}

/// Returns the numbers of pending dead letters in the form that the status page shows.
fn dead_letter_counts(snapshot: &OffsetsSnapshot) -> Vec<DeadLetterCount> {
    let counts = snapshot.dead_letters.iter().map(|stored| DeadLetterCount {
        group: stored.group.clone(),
        topic: stored.topic.clone(),
        reason: stored.reason.clone(),
        count: stored.count,
    });
    counts.collect()
}

fn timeout_message() -> String {
    format!("no answer within {} s", TIMEOUT.as_secs())
}

/// Returns the offsets of the partitions that this process has. Nothing else is known about a store that
/// does not support `status`, because it cannot list its offsets.
fn local_snapshot(sink: &SinkSection, scope: &MonitorScope) -> OffsetsSnapshot {
    let mut snapshot = OffsetsSnapshot::default();
    for local in scope.local_partitions(&sink.group) {
        let partition = TopicPartition::new(local.topic, local.partition);
        if let Some(offset) = local.stored_offset {
            snapshot.rows.push(bare_row(local.group, partition, offset, local.state));
        }
    }
    snapshot
}

/// Returns a row that has an offset and a state, and nothing else.
pub(super) fn bare_row(group: String, partition: TopicPartition, offset: i64, state: &str) -> StatusRow {
    StatusRow {
        group,
        place: partition,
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
