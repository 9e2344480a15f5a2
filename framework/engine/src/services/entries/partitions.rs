//! The changes that a running sink makes to partition entries outside its transactions: registering topics,
//! claims, settles and notes. [`Store`](crate::store::Store) has the contract of each.
//!
//! Invariant: a partition's entry is created only together with a partition count that includes it. A missing
//! entry below that count is therefore an error, and never a fresh start.

use std::collections::HashMap;

use uuid::Uuid;

use super::stored::{FORMAT_VERSION, PartitionEntry, TopicEntry, unless_empty};
use super::{GroupEntries, keys};
use crate::model::error::Failure;
use crate::model::position::StartPolicy;
use crate::model::record::TopicPartition;
use crate::model::store::events::EventKind;
use crate::model::store::operator_rules::OffsetMove;
use crate::model::store::pauses::{PauseScope, Pauses};
use crate::model::store::{
    Claim, EventRow, Fence, Identity, Settled, Starts, Step, StoredState, UNCLAIMED, Wanted, claim_rules,
};

/// Returns the first entry of a partition. It is paused if a pause of its topic or sink is in force.
pub(super) fn new_partition(place: &TopicPartition, offset: i64, pauses: &Pauses) -> PartitionEntry {
    let mut entry = PartitionEntry::default();
    entry.offset = offset;
    entry.touch();
    if let Some(reason) = pauses.reason(&PauseScope::Partition(place.clone())) {
        entry.set_state(StoredState::Paused, Some(reason));
    }
    entry
}

impl GroupEntries {
    /// Fails if the target has entries of another format version.
    pub(super) async fn require_format(&self) -> Result<(), Failure> {
        match self.read::<u32>(keys::FORMAT.to_owned()).await? {
            None | Some(FORMAT_VERSION) => Ok(()),
            Some(version) => Err(Failure::fatal(format!(
                "the stored offsets have format version {version}, but this program reads version \
                 {FORMAT_VERSION}; use the version of oncesink that wrote them"
            ))),
        }
    }

    pub(super) async fn register(&self, cluster_id: &str, starts: &Starts) -> Result<(), Failure> {
        let (key, current_id) = (self.keys.topic(&starts.topic.name), unless_empty(&starts.topic.id));
        let mut change = self.change();
        loop {
            let recorded: Option<TopicEntry> = change.read(&key).await?;
            let (is_first, mut topic) = (recorded.is_none(), recorded.unwrap_or_default());
            if topic.id.is_some() && topic.id != current_id {
                // The topic was created again, and its claims will be refused.
                return Ok(());
            }

            let offsets = if is_first { &starts.first } else { &starts.beginning };
            let new = (0..).zip(offsets).filter(|(partition, _)| *partition >= topic.partitions);
            let new = new.map(|(partition, offset)| {
                (TopicPartition::new(starts.topic.name.clone(), partition), *offset)
            });
            let (new, pauses) = (Vec::from_iter(new), change.read_pauses().await?);

            // The topic's entry is expected to be unchanged, so nobody else has created these partitions.
            for (place, offset) in &new {
                let mut entry = new_partition(place, *offset, &pauses);
                entry.set_identity(cluster_id, &starts.topic);
                change.put_partition(place, &entry)?;
                topic.partitions = place.partition + 1;
            }

            topic.id.clone_from(&current_id);
            change.put(key.clone(), &topic)?;
            if is_first {
                change.put(keys::FORMAT.to_owned(), &FORMAT_VERSION)?;
            }

            if is_first && (starts.policy != StartPolicy::Earliest || offsets.iter().any(|at| *at != 0)) {
                let moves = new.into_iter().map(|(place, at)| OffsetMove { place, old: None, new: Some(at) });
                let reason = "the first start of the sink on this topic";
                change.add_events(EventKind::Started.name(), reason, &Vec::from_iter(moves)).await?;
            }

            if change.commit().await? {
                return Ok(());
            }
        }
    }

    pub(super) async fn claim(&self, identity: &Identity, wanted: &[Wanted]) -> Result<Vec<Claim>, Failure> {
        if identity.group != self.group {
            return Err(Failure::fatal(format!("this store belongs to group {:?}", self.group)));
        }

        // The topics are read first, so that a registration in between does not look like a deleted entry.
        let topics = Vec::from_iter(wanted.iter().map(|want| self.keys.topic(&want.place.topic)));
        let topics = self.read_many::<TopicEntry>(&topics).await?;
        let places = Vec::from_iter(wanted.iter().map(|want| want.place.clone()));

        let mut change = self.change();
        loop {
            change.load_partitions(&places).await?;
            let (mut absent, mut found) = (HashMap::new(), HashMap::new());
            for (want, topic) in wanted.iter().zip(&topics) {
                if let Some(entry) = change.partition(&want.place)? {
                    found.insert(want.place.clone(), entry.for_claim());
                } else {
                    let count = topic.as_ref().map(|topic| topic.partitions);
                    let id = topic.as_ref().and_then(|topic| topic.id.as_deref());
                    absent.insert(want.place.clone(), claim_rules::absent(want, count, id)?);
                }
            }

            let (claims, fences) = claim_rules::claims(identity, wanted, absent, found);
            for (want, fence) in fences {
                let Some(mut entry) = change.partition(&want.place)? else { continue };
                // A blocked partition is claimed for every retry, and stays blocked until one succeeds.
                let is_retry =
                    entry.has_state(StoredState::Blocked) && entry.owner.as_deref() == Some(&*identity.owner);
                if !is_retry && !entry.has_state(StoredState::Paused) {
                    entry.set_state(StoredState::Running, None);
                }
                entry.set_fence(fence);
                entry.set_identity(&identity.cluster_id, &want.topic);
                entry.owner = Some(identity.owner.to_string());
                change.put_partition(&want.place, &entry)?;
            }

            if change.commit().await? {
                return Ok(claims);
            }
        }
    }

    /// The transaction in doubt expects the old fences, so it cannot commit after they have been raised.
    pub(super) async fn settle(&self, steps: &[Step], token: Uuid) -> Result<Vec<Settled>, Failure> {
        let places = Vec::from_iter(steps.iter().map(|step| step.place.clone()));
        let mut change = self.change();
        loop {
            change.load_partitions(&places).await?;
            let mut results = Vec::new();
            for step in steps {
                let entry = change.partition(&step.place)?;
                let found = entry.as_ref().map(|entry| (entry.fence(), entry.offset));
                let result = claim_rules::settled(step, token, found.as_ref());
                if let (Some(mut entry), Settled::Mine { fence, .. }) = (entry, result) {
                    entry.set_fence(fence);
                    change.put_partition(&step.place, &entry)?;
                }
                results.push(result);
            }
            if change.commit().await? {
                return Ok(results);
            }
        }
    }

    pub(super) async fn forward(
        &self,
        moved: OffsetMove,
        fence: Fence,
        reason: &str,
    ) -> Result<bool, Failure> {
        let mut change = self.change();
        loop {
            let entry = change.read_partition(&moved.place).await?;
            let entry = entry.filter(|entry| entry.fence() == fence && Some(entry.offset) == moved.old);
            let Some((mut entry, to)) = entry.zip(moved.new) else { return Ok(false) };
            (entry.offset, entry.leader_epoch) = (to, None);
            entry.touch();
            change.put_partition(&moved.place, &entry)?;
            change.add_events(EventKind::Expired.name(), reason, std::slice::from_ref(&moved)).await?;
            if change.commit().await? {
                return Ok(true);
            }
        }
    }

    pub(super) async fn record(&self, event: &EventRow) -> Result<(), Failure> {
        let moves = [OffsetMove { place: event.place.clone(), old: event.old_offset, new: event.new_offset }];
        let mut change = self.change();
        loop {
            if event.kind == UNCLAIMED
                && let Some(mut entry) = change.read_partition(&event.place).await?
            {
                entry.unclaimed = Some(event.reason.clone());
                change.put_partition(&event.place, &entry)?;
            }
            change.add_events(event.kind, &event.reason, &moves).await?;
            if change.commit().await? {
                return Ok(());
            }
        }
    }

    /// Applies `edit` to the entries of those partitions that still have the given fence.
    pub(super) async fn edit_owned(
        &self,
        owned: &[(TopicPartition, Fence)],
        edit: &(dyn Fn(&TopicPartition, &mut PartitionEntry) + Sync),
    ) -> Result<(), Failure> {
        let places = Vec::from_iter(owned.iter().map(|(place, _)| place.clone()));
        let mut change = self.change();
        loop {
            change.load_partitions(&places).await?;
            for (place, fence) in owned {
                if let Some(mut entry) = change.partition(place)?.filter(|entry| entry.fence() == *fence) {
                    edit(place, &mut entry);
                    change.put_partition(place, &entry)?;
                }
            }
            if change.commit().await? {
                return Ok(());
            }
        }
    }

    /// Returns the partitions that have an entry, of one topic or of the whole group.
    pub(super) async fn stored_partitions(
        &self,
        topic: Option<&str>,
    ) -> Result<Vec<TopicPartition>, Failure> {
        let range =
            topic.map_or_else(|| self.keys.all(keys::PARTITION), |topic| self.keys.partitions_of(topic));
        let entries = self.read_range::<PartitionEntry>(range).await?;
        let places = entries.iter().map(|(key, _)| keys::partition_of(key));
        let mut places = places.collect::<Result<Vec<_>, _>>()?;
        places.sort();
        Ok(places)
    }

    /// Changes or deletes a stored offset behind its owner's back, for the conformance kit.
    #[cfg(feature = "testing")]
    pub async fn tamper(&self, place: &TopicPartition, offset: Option<i64>) -> Result<(), Failure> {
        let mut change = self.change();
        loop {
            match change.read_partition(place).await?.zip(offset) {
                Some((mut entry, offset)) => {
                    entry.offset = offset;
                    change.put_partition(place, &entry)?;
                }
                None => change.delete(self.keys.partition(place)),
            }
            if change.commit().await? {
                return Ok(());
            }
        }
    }
}
