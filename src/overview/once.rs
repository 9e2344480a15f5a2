//! Takes a single snapshot of the configured sinks, for the command `status`.
//!
//! The command reads each sink through its store, because its exit code depends on how a store fails. It has no
//! earlier snapshot to compare with, so it watches the partitions that may be stalled for a few seconds.

use std::collections::{BTreeSet, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use oncesink::config::SinkSection;
use oncesink::internal::store::pauses::Pauses;
use oncesink::store::operator_rules::StatusRow;
use oncesink::{TopicPartition, Topics};
use tokio::time::Instant;

use super::assess::{RawObservation, SnapshotBuilder, SnapshotUse};
use super::brokers::BrokerClients;
use super::databases::StoredGroupState;
use super::snapshot::{GroupKind, StatusSnapshot};
use crate::commands::{CommandContext, sink_error, store_result};
use crate::diagnosis::{PartitionState, TRANSACTION_WATCH, is_transaction_overdue};
use crate::exit::CliError;
use crate::output::now_ms;
use crate::registry::AnyStore;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// A store is kept for the next poll if reading its status takes this long.
const SLOW_READ: Duration = Duration::from_millis(100);

/// A snapshot of the sinks whose stores have answered.
pub(crate) struct SingleSnapshot<'c> {
    pub(crate) snapshot: StatusSnapshot,
    pub(crate) unread: Vec<(&'c SinkSection, CliError)>,
}

/// The stores that a command keeps between its polls, by the name of their sink.
///
/// A store with an offsets table remembers the history that it has read, but it also occupies a connection. It
/// is therefore kept only once reading has been slow, and until it fails.
#[derive(Default)]
pub(crate) struct PolledStores(Mutex<HashMap<String, Arc<dyn AnyStore>>>);

impl PolledStores {
    fn get(&self, context: &CommandContext, sink: &SinkSection) -> Result<Arc<dyn AnyStore>, CliError> {
        let kept = self.locked().get(&sink.name).cloned();
        kept.map_or_else(|| context.store(sink), Ok)
    }

    fn locked(&self) -> MutexGuard<'_, HashMap<String, Arc<dyn AnyStore>>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

pub(crate) async fn take_snapshot<'c>(
    context: &'c CommandContext,
    stores: &PolledStores,
) -> SingleSnapshot<'c> {
    let mut brokers = BrokerClients::default();
    let mut builder = SnapshotBuilder::for_command();
    let (seen, unread) = observe(context, stores, &mut brokers).await;
    let began = Instant::now();
    let mut watches = Vec::from_iter(seen.groups.iter().filter_map(|stored| StallWatch::new(stored, &seen)));
    let mut taken = SingleSnapshot { snapshot: builder.assess(seen), unread };
    for watch in &mut watches {
        watch.keep_running_partitions(&taken.snapshot);
        watch.run(context, stores, began, &mut builder).await;
    }
    if watches.iter().any(StallWatch::has_suspects) {
        let (seen, unread) = observe(context, stores, &mut brokers).await;
        taken = SingleSnapshot { snapshot: builder.assess(seen), unread };
    }
    brokers.disconnect();
    taken
}

async fn observe<'c>(
    context: &'c CommandContext,
    stores: &PolledStores,
    brokers: &mut BrokerClients,
) -> (RawObservation, Vec<(&'c SinkSection, CliError)>) {
    let mut seen = RawObservation::default();
    let mut unread = Vec::new();
    for sink in &context.config.sinks {
        match read_store(context, stores, sink).await {
            Ok(stored) => seen.groups.push(stored),
            Err(failed) => {
                stores.locked().remove(&sink.name);
                unread.push((sink, failed));
            }
        }
    }
    seen.at_ms = now_ms();
    if !seen.groups.is_empty() {
        brokers.complete(&context.config.kafka, &mut seen, SnapshotUse::Command).await;
    }

    for stored in seen.groups.iter_mut().filter(|stored| !stored.lacks_controls) {
        let topics = seen.cluster.as_ref().and_then(|cluster| cluster.subscriptions.get(&stored.group));
        if let Some(topics) = topics
            && let Err(failed) = add_matches_without_rows(context, stores, stored, topics).await
        {
            tracing::warn!("deleted offset rows cannot be detected: {}", failed.message);
        }
    }
    (seen, unread)
}

/// Adds the partition counts of the topics that a pattern matches, and whose rows were moved or deleted.
/// Their names are known only after the brokers have answered.
async fn add_matches_without_rows(
    context: &CommandContext,
    stores: &PolledStores,
    stored: &mut StoredGroupState,
    topics: &BTreeSet<Arc<str>>,
) -> Result<(), CliError> {
    let Some(sink) = &stored.section else { return Ok(()) };
    let unknown: Vec<_> =
        topics.iter().filter(|name| !stored.recorded.contains_key(&***name)).cloned().collect();
    if unknown.is_empty() {
        return Ok(());
    }

    // The rows are read last, so that a first claim in between does not look like a deleted row.
    let store = stores.get(context, sink)?;
    let counts = store.recorded(&unknown).await.map_err(|failure| sink_error(sink, failure))?;
    let rows = store_result(sink, store.status(&sink.group).await)?;
    for (name, count) in unknown.iter().zip(counts) {
        if let Some(count) = count
            && rows.iter().all(|row| row.place.topic != *name)
        {
            stored.recorded.insert(name.to_string(), count);
        }
    }
    Ok(())
}

async fn read_store(
    context: &CommandContext,
    stores: &PolledStores,
    sink: &SinkSection,
) -> Result<StoredGroupState, CliError> {
    let store = stores.get(context, sink)?;
    let began = Instant::now();
    let mut rows = store_result(sink, store.status(&sink.group).await)?;
    if began.elapsed() >= SLOW_READ && context.registry.connector(sink)?.has_offsets_table() {
        stores.locked().insert(sink.name.clone(), Arc::clone(&store));
    }

    let controls = store.controls();
    let pauses = match &controls {
        Some(controls) => controls.pauses().await.map_err(|failure| sink_error(sink, failure))?,
        None => Pauses::default(),
    };
    let new_fields = match &controls {
        Some(controls) => controls.new_fields().await.map_err(|failure| sink_error(sink, failure))?,
        None => Vec::new(),
    };

    let topics = Topics::parse(&sink.topics).map_err(CliError::configuration)?;
    let mut names = BTreeSet::from_iter(rows.iter().map(|row| Arc::clone(&row.place.topic)));
    names.extend(topics.names().iter().cloned());
    names.extend(topics.patterns().iter().map(|pattern| Arc::clone(pattern.text())));
    let names = Vec::from_iter(names);
    let counts = store.recorded(&names).await.unwrap_or_else(|failure| {
        tracing::warn!("deleted offset rows cannot be detected: {failure}");
        Vec::new()
    });
    let recorded = names.iter().zip(counts).filter_map(|(name, count)| Some((name.to_string(), count?)));

    let identities = store.group_identities().await.map_err(|failure| sink_error(sink, failure))?;
    let clusters = identities.into_iter().filter_map(|stored| Some((stored.place, stored.cluster_id?)));

    let mut stored = StoredGroupState {
        group: sink.group.clone(),
        name: Some(sink.name.clone()),
        kind: if sink.relay().is_some() { GroupKind::Relay } else { GroupKind::Sink },
        section: Some(sink.clone()),
        target: sink.target.shown(),
        recorded: recorded.collect(),
        clusters: clusters.collect(),
        pauses,
        new_fields,
        is_only_sink: context.config.sinks.len() == 1,
        lacks_controls: controls.is_none(),
        ..StoredGroupState::default()
    };

    // A first claim after the rows were read must not look like a deleted row.
    if stored.recorded.values().map(|count| i64::from(*count)).sum::<i64>() > rows.len() as i64 {
        rows = store_result(sink, store.status(&sink.group).await)?;
    }
    stored.rows = Some(rows);
    Ok(stored)
}

/// The partitions of one sink that have a process, and may still not move. A process that was killed stays in its
/// consumer group until its session times out, and a hanging one may stay for good.
struct StallWatch {
    sink: SinkSection,
    rows: HashMap<TopicPartition, StatusRow>,
    /// The partitions with readable records, whose process has not committed anything yet.
    with_backlog: BTreeSet<TopicPartition>,
    /// Whether a partition waits behind a producer's transaction that began long ago.
    has_old_transaction: bool,
}

impl StallWatch {
    fn new(stored: &StoredGroupState, seen: &RawObservation) -> Option<Self> {
        let cluster = seen.cluster.as_ref()?;
        let rows = stored.rows.as_ref()?;
        let with_backlog = rows.iter().filter(|row| cluster.unread(&row.place, row.offset).is_some());
        Some(Self {
            sink: stored.section.clone()?,
            rows: rows.iter().map(|row| (row.place.clone(), row.clone())).collect(),
            with_backlog: with_backlog.map(|row| row.place.clone()).collect(),
            has_old_transaction: false,
        })
    }

    fn keep_running_partitions(&mut self, snapshot: &StatusSnapshot) {
        let sinks = snapshot.sinks.iter().filter(|sink| sink.group == self.sink.group);
        for partition in sinks.flat_map(|sink| &sink.partitions) {
            if partition.state == PartitionState::Running {
                // The command reads the times of records only within open transactions.
                let age = partition.lag_seconds.map(Duration::from_secs_f64);
                self.has_old_transaction |= is_transaction_overdue(TRANSACTION_WATCH, age);
            } else {
                self.with_backlog.remove(&TopicPartition::new(partition.topic.as_str(), partition.partition));
            }
        }
    }

    fn has_suspects(&self) -> bool {
        self.has_old_transaction || !self.with_backlog.is_empty()
    }

    /// Waits until each process has committed something, or until a stall is long enough to be reported.
    async fn run(
        &mut self,
        context: &CommandContext,
        stores: &PolledStores,
        began: Instant,
        builder: &mut SnapshotBuilder,
    ) {
        let deadline =
            began + TRANSACTION_WATCH.max(SnapshotUse::Command.stalled_after() + self.sink.batch.linger);
        // The next snapshot reports a store that fails here.
        let Some(Ok(store)) = self.has_suspects().then(|| stores.get(context, &self.sink)) else { return };

        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let now = store.status(&self.sink.group).await.unwrap_or_default();
            let moved =
                now.iter().filter_map(|row| self.rows.get(&row.place).filter(|old| old.offset != row.offset));
            // A process works through its partitions in turn, so a commit in any of them shows that it is alive.
            let alive = BTreeSet::from_iter(moved.map(|row| &row.owner));
            for row in self.rows.values().filter(|row| alive.contains(&row.owner)) {
                if self.with_backlog.remove(&row.place) {
                    builder.restart_stall_timer(row);
                }
            }

            if !self.has_suspects() || Instant::now() > deadline {
                return;
            }
        }
    }
}
