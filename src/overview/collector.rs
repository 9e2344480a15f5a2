//! The background task that builds a snapshot at a fixed interval.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use oncesink::LiveSink;
use oncesink::config::SinkSection;
use oncesink::metrics::{LiveMetricsSource, PartitionMetrics};
use oncesink::store::operator_rules::OffsetMeaning;
use tokio::time::Instant;

use super::assess::{RawObservation, SnapshotBuilder, SnapshotUse};
use super::brokers::BrokerClients;
use super::databases::OffsetsSource;
use super::history::LagReading;
use super::latest_snapshot::LatestSnapshot;
use super::snapshot::{ConnectionKind, ConnectionStatus, GroupKind, StatusSnapshot};
use crate::commands::CommandContext;
use crate::output::{counted, now_ms};

/// Collecting may take this long when servers answer slowly or not at all.
const SLOWEST_COLLECTION: Duration = Duration::from_secs(30);

/// Which consumer groups are watched.
pub(crate) enum MonitorScope {
    /// The sinks of this process, each with its consumer group. The database and the brokers are asked
    /// only while the page has a viewer.
    Process(Vec<(String, Arc<LiveSink>)>),
    /// Every group in the offsets tables, all the time.
    Tables {
        /// Restricts it to one group, which is also the group of a plain table.
        group: Option<String>,
        /// What the offsets in a plain table mean.
        meaning: OffsetMeaning,
        /// Whether the configuration has real sinks, and not only the address of a database.
        has_sinks: bool,
    },
}

impl MonitorScope {
    pub(super) fn includes(&self, group: &str) -> bool {
        !matches!(self, Self::Tables { group: Some(only), .. } if only != group)
    }

    /// Returns whether a section of the configuration is a sink that is watched.
    pub(super) fn configures(&self, sink: &SinkSection) -> bool {
        self.includes(&sink.group) && !matches!(self, Self::Tables { has_sinks: false, .. })
    }

    /// Returns the sinks that run in this process, each with its consumer group.
    fn live_sinks(&self) -> &[(String, Arc<LiveSink>)] {
        match self {
            Self::Process(sinks) => sinks,
            Self::Tables { .. } => &[],
        }
    }

    fn live_sink(&self, group: &str) -> Option<&LiveSink> {
        self.live_sinks().iter().find(|(own, _)| own == group).map(|(_, sink)| &**sink)
    }

    pub(super) fn local_partitions(&self, group: &str) -> Vec<PartitionMetrics> {
        self.live_sink(group).map(LiveSink::partition_series).unwrap_or_default()
    }
}

pub(crate) struct SnapshotCollector {
    context: CommandContext,
    scope: MonitorScope,
    interval: Duration,
    sources: Vec<OffsetsSource>,
    brokers: BrokerClients,
    assessor: SnapshotBuilder,
    /// The connections that were down at the last snapshot.
    down: HashSet<String>,
    /// Whether the members of a consumer group were unknown at the last snapshot.
    lacks_members: bool,
    has_explained_plain_table: bool,
}

impl SnapshotCollector {
    /// Starts the task, which runs until the runtime shuts down.
    pub(crate) fn spawn(
        context: CommandContext,
        scope: MonitorScope,
        interval: Duration,
    ) -> Arc<LatestSnapshot> {
        let served_by = if matches!(scope, MonitorScope::Process(_)) { "run" } else { "monitor" };
        let collector = Self {
            sources: OffsetsSource::all(&context),
            context,
            scope,
            interval,
            brokers: BrokerClients::default(),
            assessor: SnapshotBuilder::new(served_by, interval, interval + SLOWEST_COLLECTION),
            down: HashSet::new(),
            lacks_members: false,
            has_explained_plain_table: false,
        };
        let latest_snapshot = Arc::new(LatestSnapshot::default());
        tokio::spawn(collector.run(Arc::clone(&latest_snapshot)));
        latest_snapshot
    }

    async fn run(mut self, latest_snapshot: Arc<LatestSnapshot>) {
        loop {
            let next = Instant::now() + self.interval;
            if matches!(self.scope, MonitorScope::Tables { .. }) || latest_snapshot.is_watched() {
                latest_snapshot.publish(self.collect().await);
                // A slow server gets a pause even if the interval has already passed.
                tokio::time::sleep_until(next.max(Instant::now() + self.interval / 4)).await;
            } else {
                latest_snapshot.clear();
                self.idle();
                let _ = tokio::time::timeout_at(next, latest_snapshot.requested()).await;
            }
        }
    }

    /// Keeps the charts going with what the process knows anyway, and holds no connection.
    fn idle(&mut self) {
        self.sources.iter_mut().for_each(OffsetsSource::disconnect);
        self.brokers.disconnect();
        let sinks = self.context.config.sinks.iter().filter(|sink| sink.relay().is_none());
        let reading = |sink: &SinkSection| {
            let live = self.scope.live_sink(&sink.group)?;
            let partitions = live.partition_series();
            let reading = LagReading {
                lag: partitions.iter().map(|partition| partition.lag_records).sum(),
                position: i64::try_from(live.processed()).ok(),
                partitions: partitions.len(),
                epochs: None,
                is_local: true,
            };
            (!partitions.is_empty()).then(|| (sink.group.clone(), reading))
        };
        let readings = sinks.filter_map(reading).collect();
        self.assessor.add_local_readings(now_ms(), readings);
    }

    async fn collect(&mut self) -> StatusSnapshot {
        let (context, scope) = (&self.context, &self.scope);
        let reads: Vec<_> = self.sources.iter_mut().map(|source| source.read(context, scope)).collect();
        let mut seen = RawObservation::default();
        let mut all_contents = join_all(reads).await;
        seen.at_ms = now_ms();

        // Two sources may have a group of the same name. The one in which it is configured comes first.
        let mut source_of: HashMap<String, usize> = HashMap::new();
        for (index, contents) in all_contents.iter().enumerate() {
            for stored in &contents.groups {
                if stored.section.is_some() || !source_of.contains_key(&stored.group) {
                    source_of.insert(stored.group.clone(), index);
                }
            }
        }
        for (index, contents) in all_contents.drain(..).enumerate() {
            let is_here = |group: &String| source_of.get(group) == Some(&index);
            seen.groups.extend(contents.groups.into_iter().filter(|stored| is_here(&stored.group)));
            seen.dead_letters.extend(contents.dead_letters.into_iter().filter(|found| is_here(&found.group)));
            seen.events.extend(contents.events.into_iter().filter(|event| is_here(&event.group)));
            // A sink that writes to Kafka has no connection of its own, unless reading its offsets fails.
            if contents.connection.side == ConnectionKind::Database || !contents.connection.up {
                add_connection(&mut seen.connections, contents.connection);
            }
        }

        self.brokers.complete(&self.context.config.kafka, &mut seen, SnapshotUse::Page).await;
        seen.stalls =
            self.scope.live_sinks().iter().map(|(group, sink)| (group.clone(), sink.stalls())).collect();
        self.log_changes(&seen);
        self.assessor.assess(seen)
    }

    /// A running sink logs its own outages, so only the monitor logs them here.
    fn log_changes(&mut self, seen: &RawObservation) {
        let MonitorScope::Tables { meaning, .. } = self.scope else { return };
        for connection in &seen.connections {
            let name = format!("{} {}", connection.side.name(), connection.target);
            match &connection.error {
                Some(error) if self.down.insert(name.clone()) => {
                    tracing::warn!("{name}: {error}. No lag is reported until it answers");
                }
                None if self.down.remove(&name) => tracing::info!("{name}: available again"),
                _ => {}
            }
        }

        if let Some(cluster) = &seen.cluster {
            let errors = Vec::from_iter(cluster.members.values().filter_map(|found| found.as_ref().err()));
            match (errors.first(), self.lacks_members) {
                (Some(error), false) => {
                    let groups = counted(errors.len(), "consumer group");
                    tracing::warn!(
                        "the members of {groups} are unknown, so a missing process is not noticed: {error}"
                    );
                }
                (None, true) => tracing::info!("the members of all consumer groups are known again"),
                _ => {}
            }
            self.lacks_members = !errors.is_empty();
        }

        if !self.has_explained_plain_table
            && seen.groups.iter().any(|stored| stored.kind == GroupKind::Consumer)
        {
            self.has_explained_plain_table = true;
            tracing::info!(
                "the offsets table belongs to another consumer; last_offset is taken to be {}",
                match meaning {
                    OffsetMeaning::Next =>
                        "the next offset to read. If it is the last one processed, add --last-offset processed",
                    OffsetMeaning::Processed => "the last offset that was processed",
                }
            );
        }
    }
}

/// Two offsets tables in one database share a connection, which is up only if both can be read.
fn add_connection(connections: &mut Vec<ConnectionStatus>, new: ConnectionStatus) {
    match connections.iter_mut().find(|known| known.target == new.target) {
        Some(known) if known.up => *known = new,
        Some(_) => {}
        None => connections.push(new),
    }
}
