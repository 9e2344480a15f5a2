//! Takes over the committed offsets of another consumer group as the first stored offsets of topics that have
//! none.
//!
//! Invariant: the offset rows are written first, then the group's offsets are marked as taken, and only then
//! are records read. An interrupted start is therefore repeated, and offsets from which a sink has already
//! continued are not taken a second time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{CONNECT, OffsetMap, WatchedGroup, list_conflicts, listed};
use crate::clients::kafka::producer::GroupOffset;
use crate::clients::kafka::{MIRRORED, MonitorError, PartitionBounds, TAKEN, TopicState};
use crate::config::SinkConfig;
use crate::model::error::{Class, Failure, FailureCause};
use crate::model::record::TopicPartition;
use crate::model::store::{Identity, Starts, Store, TopicIdentity};
use crate::runtime::supervisor::starts;
use crate::util::command_hints::quoted;
use crate::util::manual::{RECOVERING_OFFSETS, TAKING_OVER_OFFSETS};
use crate::util::plural::counted;

pub(in crate::runtime::supervisor) struct PredecessorGroup(pub(super) WatchedGroup);

/// The offsets that a sink can take over from the old consumer group.
#[derive(Default)]
pub(in crate::runtime::supervisor) struct TakeoverOffsets {
    /// For each topic without offset rows, the start offset and the log's ends of each partition.
    topics: BTreeMap<Arc<str>, Vec<(i64, PartitionBounds)>>,
    /// The topics in `topics` of which the old group has read some records.
    pub(in crate::runtime::supervisor) resumed: BTreeSet<Arc<str>>,
    unmarked: Vec<GroupOffset>,
}

impl TakeoverOffsets {
    /// Returns whether the old group's work explains why this topic's table already has rows.
    pub(in crate::runtime::supervisor) fn fills_table_of(
        &self,
        topic: &str,
        tables: &[(Arc<str>, String)],
    ) -> bool {
        let table = tables.iter().find(|(name, _)| **name == *topic).map(|(_, table)| table);
        tables.iter().any(|(name, other)| self.topics.contains_key(name) && Some(other) == table)
    }
}

impl PredecessorGroup {
    /// Finds the offsets to take over, and changes nothing.
    pub(super) async fn look<S: Store>(
        &self,
        settings: &SinkConfig,
        store: &S,
    ) -> Result<TakeoverOffsets, Failure> {
        let unread = self.new_places(settings, store).await?.len();
        if unread > 0 {
            self.refuse_members(unread == self.0.places.len()).await?;
        }

        let mut committed = self.offsets_if_idle(store).await?;
        // Check again after reading the offsets, because another process of this sink may have taken and
        // marked them since.
        let new = self.new_places(settings, store).await?;

        let mut takeover = TakeoverOffsets::default();
        if !new.is_empty() {
            self.refuse_unfit(settings, &new, &committed)?;
            for (place, begin) in new.iter().zip(self.start_offsets(&new, &committed).await?) {
                takeover.topics.entry(Arc::clone(&place.topic)).or_default().push(begin);
            }
            let read = committed.iter().filter(|one| one.offset > 0 && new.contains(&one.place));
            takeover.resumed = read.map(|one| Arc::clone(&one.place.topic)).collect();
        }

        committed.retain(|one| !one.metadata.starts_with(TAKEN));
        Ok(TakeoverOffsets { unmarked: committed, ..takeover })
    }

    /// Takes over the old group's offsets, and returns all topics that have offset rows afterwards. If two
    /// processes do this at once, the store keeps the rows of the first.
    pub(in crate::runtime::supervisor) async fn take<S: Store>(
        &self,
        settings: &SinkConfig,
        store: &S,
        identity: &Identity,
        targets: &BTreeMap<Arc<str>, Arc<str>>,
    ) -> Result<Vec<Arc<str>>, Failure> {
        let takeover = self.look(settings, store).await?;
        let names: Vec<Arc<str>> = takeover.topics.keys().cloned().collect();
        let facts = self.0.monitor.topics(&names).await.map_err(starts::from_kafka)?;

        for (facts, partitions) in facts.into_iter().zip(takeover.topics.values()) {
            let (TopicState::Exists { id, .. }, Some(target)) = (facts.state, targets.get(&facts.name))
            else {
                return Err(Failure::new(
                    Class::Transient,
                    format!("the brokers do not currently know topic {}", facts.name),
                ));
            };

            let topic = TopicIdentity {
                name: facts.name,
                id: id.unwrap_or_default().into(),
                target: Arc::clone(target),
            };
            let (first, beginning) = partitions.iter().map(|(first, ends)| (*first, ends.log_start)).unzip();
            store.register(identity, &Starts { topic, policy: settings.start, first, beginning }).await?;
        }

        if !names.is_empty() {
            tracing::info!("{}: {}", settings.name, self.describe(&takeover));
        }
        self.mark(takeover.unmarked, &settings.group).await?;
        Ok(store.rows(&self.0.places).await?.into_iter().map(|row| row.place.topic).collect())
    }

    /// Marks offsets as taken by committing them with new metadata. The brokers allow this only while the
    /// group has no members.
    async fn mark(&self, mut offsets: Vec<GroupOffset>, by: &str) -> Result<(), Failure> {
        if offsets.is_empty() {
            return Ok(());
        }
        offsets.iter_mut().for_each(|one| one.metadata = format!("{TAKEN}{by}"));
        self.0.client.commit(offsets).await.map_err(|trouble| self.0.trouble(&trouble))
    }

    pub(in crate::runtime::supervisor) fn describe(&self, takeover: &TakeoverOffsets) -> String {
        let (group, partitions) = (&self.0.name, || takeover.topics.values().flatten());
        let behind: i64 = partitions().map(|(first, ends)| ends.high_watermark - first).sum();
        match partitions().count() {
            0 => format!("no offsets are left to take over from group {group}"),
            count => format!(
                "{} will begin where group {group} stopped, with a total lag of {}",
                counted(count, "partition"),
                counted(behind, "offset")
            ),
        }
    }

    /// Returns the group's offsets. Fails if the group has a member, or has read further since its offsets
    /// were taken.
    pub(super) async fn offsets_if_idle<S: Store>(&self, store: &S) -> Result<Vec<GroupOffset>, Failure> {
        // If the members cannot be listed, the offsets may still show that the group has moved.
        let holders = self.0.holders().await;
        if let Some(holder) = holders.as_ref().ok().and_then(|holders| holders.first()) {
            return Err(self.0.refusal(&format!(
                "has a member again ({} at {}), which reads records that this sink writes too. Stop it, and \
                 check for duplicate rows. If that group now writes elsewhere, set start = \"none\", which \
                 ends this check against duplicates",
                holder.client, holder.host
            )));
        }
        let (stored, committed) = self.0.offsets(store).await?;
        match list_conflicts(&stored, &committed, |theirs, ours| {
            !theirs.metadata.starts_with(TAKEN) && theirs.offset != ours
        }) {
            None => holders.map(|_| committed),
            Some(moved) => Err(self.0.refusal(&format!(
                "has offsets that differ from those this sink started at: {moved}. Records that both have \
                 read may be in the table twice. Check which of them the table has, and see \
                 {TAKING_OVER_OFFSETS}"
            ))),
        }
    }

    /// Finds members under either protocol. It runs only while there are offsets to take over.
    async fn refuse_members(&self, is_new_sink: bool) -> Result<(), Failure> {
        match self.0.monitor.members(&self.0.name).await {
            Ok(0) => Ok(()),
            Ok(members) => {
                let refusal = self.0.refusal(&format!(
                    "still has members ({members}), so its offsets may still change. Stop the old program \
                     first. A paused connector stays a member, and so does a killed one until its session \
                     times out, by default after 45 s"
                ));
                if is_new_sink && self.has_connect().await {
                    return Err(refusal.with_cause(FailureCause::ConnectIsRunning));
                }
                Err(refusal)
            }
            Err(MonitorError::Authorization(_)) => Err(self.0.forbidden()),
            Err(error) => Err(starts::from_kafka(error)),
        }
    }

    async fn has_connect(&self) -> bool {
        let group = self.0.monitor.group_members(&self.0.name).await;
        group.is_ok_and(|group| group.members.iter().any(|member| member.client_id.starts_with(CONNECT)))
    }

    /// Returns the partitions that `start` applies to. Their topics are not recorded yet, and are either
    /// named or match a pattern at its first start.
    async fn new_places<S: Store>(
        &self,
        settings: &SinkConfig,
        store: &S,
    ) -> Result<Vec<TopicPartition>, Failure> {
        let topics = settings.selection()?;
        let names = self.0.places.iter().filter(|place| place.partition == 0).map(|place| &place.topic);
        let names: Vec<Arc<str>> =
            topics.patterns().iter().map(|one| one.text()).chain(names).cloned().collect();
        let recorded = store.recorded(&names).await?;
        let new: BTreeSet<&str> = names
            .iter()
            .zip(recorded)
            .filter(|(_, known)| known.is_none())
            .map(|(name, _)| &**name)
            .collect();
        let is_first_match = |topic: &str| {
            topics.patterns().iter().any(|one| new.contains(&**one.text()) && one.matches(topic))
        };
        let is_new = |topic: &str| new.contains(topic) && (topics.is_named(topic) || is_first_match(topic));
        Ok(self.0.places.iter().filter(|place| is_new(&place.topic)).cloned().collect())
    }

    /// Refuses to take over offsets that do not show how far the table has been written.
    fn refuse_unfit(
        &self,
        settings: &SinkConfig,
        new: &[TopicPartition],
        committed: &[GroupOffset],
    ) -> Result<(), Failure> {
        let taker = committed
            .iter()
            .find_map(|one| one.metadata.strip_prefix(TAKEN).filter(|_| new.contains(&one.place)));

        let why = if committed.is_empty() {
            "has no offset for any topic of this sink. Check the name: the group of a Kafka Connect \
             connector is connect-NAME. Offsets expire when a group has had no member for 7 days. If the \
             connector has never written these topics, remove start, so that the sink writes all their records"
                .to_owned()
        } else if committed.iter().all(|one| one.metadata == MIRRORED) {
            "has only offsets that oncesink mirrored, which may not match the rows written. To continue \
             from its stored offsets, set group to this name and set start = \"none\""
                .to_owned()
        } else if let Some(taker) = taker.filter(|_| !settings.into_rows) {
            format!(
                "was taken over before, by group {taker:?}, but this sink has no stored offsets from that \
                 takeover, so the records written since would be written again. If the sink, the group or \
                 the database was renamed, configure the old name. If the offsets were lost, see \
                 {RECOVERING_OFFSETS}. If the table has none of those records, set into_rows = \"accept\", \
                 which writes them all"
            )
        } else {
            return Ok(());
        };

        Err(self.0.refusal(&why))
    }

    async fn start_offsets(
        &self,
        new: &[TopicPartition],
        committed: &[GroupOffset],
    ) -> Result<Vec<(i64, PartitionBounds)>, Failure> {
        let committed: OffsetMap = committed.iter().map(|one| (one.place.clone(), one.offset)).collect();
        let (mut found, mut wrong) = (Vec::new(), Vec::new());
        for (place, ends) in new.iter().zip(starts::all_ends(&self.0.monitor, new).await?) {
            match start_offset(committed.get(place).copied(), &ends) {
                Ok(first) => found.push((first, ends)),
                Err(why) => wrong.push(format!("{place} {why}")),
            }
        }
        let Some(wrong) = listed(wrong.into_iter()) else { return Ok(found) };
        Err(self.0.refusal(&format!(
            "has no usable offset for some partitions: {wrong}. Set each of them to the offset after its \
             last record in the table, since a lower one repeats records and a higher one skips them: \
             kafka-consumer-groups.sh --bootstrap-server BROKERS --group {} --topic TOPIC:PARTITION \
             --reset-offsets --to-offset OFFSET --execute. If the migration is complete and this is a new \
             topic, remove start, so that the sink writes all its records",
            quoted(&self.0.name)
        )))
    }
}

/// Returns where a partition starts. One that has records but no committed offset is refused, because a
/// consumer that was killed before its first commit may have written rows.
fn start_offset(committed: Option<i64>, ends: &PartitionBounds) -> Result<i64, String> {
    let PartitionBounds { log_start, high_watermark, .. } = *ends;
    match committed {
        None if log_start == high_watermark => Ok(log_start),
        None => Err("has records but no committed offset".to_owned()),
        Some(offset) if offset < log_start => {
            Err(format!("is at {offset} but its records before {log_start} have expired"))
        }
        Some(offset) if offset > high_watermark => {
            Err(format!("is at {offset} but its log ends at {high_watermark}"))
        }
        Some(offset) => Ok(offset),
    }
}
