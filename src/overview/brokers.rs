//! Asks the brokers for the ends of the partitions, the members of the groups and the age of unread records.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

use futures_util::{StreamExt, stream};
use oncesink::TopicPartition;
use oncesink::config::KafkaSection;
use oncesink::internal::kafka::{
    GroupMembers, Monitor, MonitorError, NextRecord, PartitionBounds, RecordTimeReader, TopicState,
};

use super::assess::{RawObservation, SnapshotUse, positions};
use super::databases::StoredGroupState;
use super::snapshot::{ConnectionKind, ConnectionStatus, GroupKind};
use crate::commands::shared::cluster;
use crate::start_positions::{self, PredictedStart};

/// How many groups are described at once. Each takes three requests, which a broker answers one after the
/// other, so more groups would use up each other's timeout.
const GROUPS_AT_ONCE: usize = 4;
/// How long one snapshot may spend on describing groups.
const GROUPS_LIMIT: Duration = Duration::from_secs(15);
/// How long one snapshot may spend on reading timestamps.
const TIMESTAMPS_LIMIT: Duration = Duration::from_secs(3);

/// A partition and an offset in it.
pub(super) type PartitionOffset = (TopicPartition, i64);

/// What the brokers reported about topics, partitions and consumer groups for one snapshot.
#[derive(Debug, Default)]
pub(super) struct ClusterView {
    /// The id of the cluster, which is empty if the brokers report none.
    pub(super) id: String,
    /// The topics of each consumer group, including configured ones that have no stored offset yet.
    pub(super) subscriptions: HashMap<String, BTreeSet<Arc<str>>>,
    pub(super) topics: HashMap<Arc<str>, TopicState>,
    pub(super) ends: HashMap<TopicPartition, Result<PartitionBounds, String>>,
    pub(super) members: HashMap<String, Result<GroupMembers, String>>,
    /// For each configured group, where its partitions without a stored offset are going to start.
    pub(super) starts: HashMap<String, Result<BTreeMap<TopicPartition, PredictedStart>, String>>,
    pub(super) next_records: HashMap<PartitionOffset, NextRecord>,
}

impl ClusterView {
    pub(super) fn ends_of(&self, place: &TopicPartition) -> Option<&PartitionBounds> {
        self.ends.get(place)?.as_ref().ok()
    }

    /// Returns all partitions of a topic, or none if it does not exist.
    pub(super) fn partitions(&self, topic: &str) -> Vec<TopicPartition> {
        match self.topics.get(topic) {
            Some(TopicState::Exists { partitions, .. }) => cluster::partitions(topic, *partitions),
            _ => Vec::new(),
        }
    }

    /// Returns where a consumer at this offset reads next, unless nothing is readable there.
    pub(super) fn unread(&self, place: &TopicPartition, offset: i64) -> Option<PartitionOffset> {
        let ends = self.ends_of(place)?;
        let offset = offset.max(ends.log_start);
        (offset < ends.last_stable).then(|| (place.clone(), offset))
    }

    /// Returns where a consumer at this offset waits for a producer's transaction to end, if it does. Other
    /// consumers than ours stop before the marker of the previous transaction.
    pub(super) fn uncommitted(&self, place: &TopicPartition, offset: i64) -> Option<PartitionOffset> {
        let ends = self.ends_of(place).filter(|ends| ends.last_stable - offset <= 1)?;
        let offset = offset.max(ends.last_stable);
        (offset < ends.high_watermark).then(|| (place.clone(), offset))
    }

    fn is_uncommitted(&self, (place, offset): &PartitionOffset) -> bool {
        self.ends_of(place).is_some_and(|ends| *offset >= ends.last_stable)
    }

    /// Returns what must stay the same for an earlier lookup to remain valid.
    fn version(&self, position: &PartitionOffset, found: NextRecord) -> RecordTimeCacheValidity {
        let (place, may_change) =
            (&position.0, found == NextRecord::Nothing || self.is_uncommitted(position));
        let end = self.ends_of(place).filter(|_| may_change).map(|ends| ends.last_stable);
        match self.topics.get(&place.topic) {
            Some(TopicState::Exists { id, .. }) => (id.clone(), end),
            _ => (None, end),
        }
    }
}

/// The id of the topic and, if no committed record was found, the last stable offset.
type RecordTimeCacheValidity = (Option<String>, Option<i64>);

/// The Kafka clients of the snapshot collector, which are created when they are first needed.
#[derive(Default)]
pub(super) struct BrokerClients {
    monitor: Option<Monitor>,
    /// When each group was last asked about. Those that one snapshot had no time for come first in the next.
    described_at: HashMap<String, Instant>,
    /// The readers of committed and of uncommitted records.
    times: [Option<RecordTimeReader>; 2],
    /// A partition that does not move is fetched only once.
    looked_up: HashMap<PartitionOffset, (NextRecord, RecordTimeCacheValidity)>,
}

impl BrokerClients {
    /// Closes the clients, which may block while they are dropped.
    pub(super) fn disconnect(&mut self) {
        let clients = std::mem::take(self);
        if clients.monitor.is_some() {
            tokio::task::spawn_blocking(move || drop(clients));
        }
    }

    /// Adds the answers of the brokers to an observation. Call this after the offsets were read, so that no
    /// stored offset is beyond the end of its partition.
    pub(super) async fn complete(
        &mut self,
        kafka: &KafkaSection,
        seen: &mut RawObservation,
        used_by: SnapshotUse,
    ) {
        let answer = self.read(kafka, &seen.groups).await;
        let error = answer.as_ref().err().cloned();
        if error.is_some() {
            seen.connections.retain(|connection| connection.side != ConnectionKind::Kafka);
        }
        let target = kafka.brokers().to_owned();
        seen.connections
            .insert(0, ConnectionStatus { side: ConnectionKind::Kafka, target, up: error.is_none(), error });

        let Ok(mut cluster) = answer else { return };
        let mut wanted = BTreeSet::new();
        for (place, _, offset) in seen.groups.iter().flat_map(|stored| positions(stored, &cluster)) {
            let Some(offset) = offset else { continue };
            wanted.extend(cluster.unread(&place, offset).filter(|_| used_by == SnapshotUse::Page));
            wanted.extend(cluster.uncommitted(&place, offset));
        }

        let group = seen.groups.first().map_or("", |stored| stored.group.as_str());
        self.read_next_records(&mut cluster, group, wanted).await;
        seen.cluster = Some(cluster);
    }

    async fn read(
        &mut self,
        kafka: &KafkaSection,
        groups: &[StoredGroupState],
    ) -> Result<ClusterView, String> {
        let monitor = match &mut self.monitor {
            Some(monitor) => monitor,
            none => {
                let kafka = kafka.clone();
                none.insert(
                    Monitor::renewing(Arc::new(move || kafka.current()))
                        .map_err(|error| error.to_string())?,
                )
            }
        };
        let answer = describe(monitor, groups, &mut self.described_at)
            .await
            .map_err(|error| monitor.explain(&error, kafka.brokers()));
        if answer.is_err() {
            // A new client finds a cluster that has moved, and explains a refused login.
            self.disconnect();
        }
        answer
    }

    /// Looks up the records at these positions. `group` is shown to the brokers, and is not joined.
    async fn read_next_records(
        &mut self,
        cluster: &mut ClusterView,
        group: &str,
        wanted: BTreeSet<PartitionOffset>,
    ) {
        self.looked_up.retain(|position, (found, version)| {
            wanted.contains(position) && cluster.version(position, *found) == *version
        });

        for is_uncommitted in [false, true] {
            // The first reader may not get past a large aborted transaction in time, and would start over in
            // each round. The second one then supplies the time of the transaction's first record.
            let is_missing = |at: &&PartitionOffset| {
                let is_denied = self.times.iter().flatten().any(|times| times.is_denied(&at.0.topic));
                !self.looked_up.contains_key(*at)
                    && !is_denied
                    && (is_uncommitted || !cluster.is_uncommitted(at))
            };

            let (missing, slot) =
                (Vec::from_iter(wanted.iter().filter(is_missing).cloned()), usize::from(is_uncommitted));
            if !missing.is_empty()
                && let Some(mut times) =
                    self.times[slot].take().or_else(|| self.connect_consumer(group, is_uncommitted))
                && let Ok((found, times)) =
                    tokio::task::spawn_blocking(move || (look_up(&mut times, missing), times)).await
            {
                self.times[slot] = Some(times);
                for (position, next) in found {
                    let version = cluster.version(&position, next);
                    self.looked_up.insert(position, (next, version));
                }
            }
        }

        cluster.next_records = self.looked_up.iter().map(|(at, (next, _))| (at.clone(), *next)).collect();
    }

    fn connect_consumer(&self, group: &str, reads_uncommitted: bool) -> Option<RecordTimeReader> {
        let times = self.monitor.as_ref()?.record_times(group, reads_uncommitted);
        times.inspect_err(|error| tracing::warn!("the lag in seconds is unknown: {error}")).ok()
    }
}

/// A consumer has one position in each partition, so groups that share a partition need several passes.
fn look_up(
    times: &mut RecordTimeReader,
    mut missing: Vec<PartitionOffset>,
) -> Vec<(PartitionOffset, NextRecord)> {
    let deadline = Instant::now() + TIMESTAMPS_LIMIT;
    let mut found = Vec::new();
    while !missing.is_empty() && Instant::now() < deadline {
        let mut taken = BTreeSet::new();
        let (pass, later): (Vec<PartitionOffset>, _) =
            missing.into_iter().partition(|(place, _)| taken.insert(place.clone()));
        let mut records = times.read(&pass, deadline.saturating_duration_since(Instant::now()));
        found.extend(pass.into_iter().filter_map(|at| records.remove(&at.0).map(|next| (at, next))));
        missing = later;
    }
    found
}

async fn describe(
    monitor: &Monitor,
    groups: &[StoredGroupState],
    described_at: &mut HashMap<String, Instant>,
) -> Result<ClusterView, MonitorError> {
    let mut found = ClusterView::default();
    // The request about these topics shows whether Kafka is up, even if no database has answered.
    let mut names = BTreeSet::new();
    for stored in groups {
        let mut topics =
            BTreeSet::from_iter(stored.rows.iter().flatten().map(|row| Arc::clone(&row.place.topic)));
        if let Some(section) = stored.section.as_ref().filter(|_| stored.kind != GroupKind::Consumer) {
            topics.extend(cluster::topics(monitor, section).await?);
        }

        names.extend(topics.iter().cloned());
        if stored.rows.is_some() {
            found.subscriptions.insert(stored.group.clone(), topics);
        }
    }

    found.id = monitor.cluster_id().await?;
    let topics = monitor.visible_topics(&Vec::from_iter(names)).await?;
    found.topics = topics.into_iter().map(|facts| (facts.name, facts.state)).collect();

    let subscribed = BTreeSet::from_iter(found.subscriptions.values().flatten());
    let places = Vec::from_iter(subscribed.into_iter().flat_map(|name| found.partitions(name)));
    let ends = monitor.ends(&places).await?;
    found.ends = places.into_iter().zip(ends).collect();
    found.members = members(monitor, groups, described_at).await;

    for stored in groups {
        let (Some(section), Some(rows)) = (&stored.section, &stored.rows) else { continue };
        let with_rows = BTreeSet::from_iter(rows.iter().map(|row| &row.place));
        let topics = found.subscriptions.get(&stored.group).into_iter().flatten();
        let new = Vec::from_iter(
            topics.flat_map(|topic| found.partitions(topic)).filter(|place| !with_rows.contains(place)),
        );
        // Not every store records its topics.
        let mut recorded = BTreeSet::from_iter(stored.recorded.keys().cloned());
        recorded.extend(rows.iter().map(|row| row.place.topic.to_string()));
        let starts = start_positions::predict(monitor, section, &recorded, new).await;
        found.starts.insert(stored.group.clone(), starts.map_err(|error| error.to_string()));
    }
    Ok(found)
}

async fn members(
    monitor: &Monitor,
    groups: &[StoredGroupState],
    described_at: &mut HashMap<String, Instant>,
) -> HashMap<String, Result<GroupMembers, String>> {
    let mut names: Vec<String> =
        groups.iter().filter(|stored| !stored.is_unnamed).map(|stored| stored.group.clone()).collect();
    names.sort_by_key(|name| described_at.get(name).copied());

    let deadline = Instant::now() + GROUPS_LIMIT;
    let describe = |name: String| async move {
        let answer = if Instant::now() < deadline { Some(monitor.group_members(&name).await) } else { None };
        (name, answer)
    };
    let mut requests = stream::iter(names).map(describe).buffer_unordered(GROUPS_AT_ONCE);

    let mut answers = HashMap::new();
    while let Some((name, answer)) = requests.next().await {
        let answer = match answer {
            Some(answer) => {
                described_at.insert(name.clone(), Instant::now());
                answer.map_err(|error| error.to_string())
            }
            None => Err(format!("Kafka is too slow to describe all groups in {} s", GROUPS_LIMIT.as_secs())),
        };
        answers.insert(name, answer);
    }

    described_at.retain(|name, _| answers.contains_key(name));
    answers
}
