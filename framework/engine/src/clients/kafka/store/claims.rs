//! Kafka transactions that write no records. They store first offsets, claims, and the state in an offset's
//! metadata.

use std::collections::HashMap;
use std::slice;
use std::sync::Arc;

use super::repair::CheckedOffsets;
use super::stored::{HELD_MAX, StoredOffset, StoredOffsets, count};
use super::topics::{from_kafka, partitions};
use super::tx::{OffsetChange, Tx};
use super::{Kafka, Session, failures};
use crate::clients::kafka::TopicState;
use crate::clients::kafka::monitor::locked;
use crate::model::store::{Claim, Fence, Identity, Starts, StoredState, Wanted, claim_rules};
use crate::{Class, CommitFailure, Failure, TopicPartition};

impl Kafka {
    /// Returns the current partitions of these topics. Kafka deletes a topic's offsets together with the
    /// topic.
    pub(super) async fn places(&self, topics: &[Arc<str>]) -> Result<Vec<TopicPartition>, Failure> {
        let mut places = Vec::new();
        for facts in self.0.monitor.poll_topics(topics).await.map_err(from_kafka)? {
            match facts.state {
                TopicState::Exists { partitions: count, .. } => {
                    places.extend(partitions(&facts.name, 0..count))
                }
                TopicState::Unknown => {}
                TopicState::Error(why) => {
                    return Err(Failure::new(Class::SickObject, format!("topic {}: {why}", facts.name)));
                }
            }
        }
        Ok(places)
    }

    /// Returns the recorded partition count of each topic. A pattern always counts as recorded, because every
    /// matching topic is read from its beginning, whenever it was created.
    pub(super) async fn counts(&self, topics: &[Arc<str>]) -> Result<Vec<Option<i32>>, Failure> {
        let is_pattern = |topic: &str| topic.starts_with('^');
        let names: Vec<Arc<str>> = topics.iter().filter(|topic| !is_pattern(topic)).cloned().collect();
        let found = self.0.offsets.latest(&self.places(&names).await?).await?;
        let mut recorded = locked(&self.0.recorded);
        for (place, stored) in found {
            let known = recorded.entry(place.topic).or_default();
            *known = stored.partitions.max(*known);
        }
        Ok(topics
            .iter()
            .map(|topic| if is_pattern(topic) { Some(0) } else { recorded.get(topic).copied() })
            .collect())
    }

    pub(super) async fn first_offsets(&self, identity: &Identity, starts: &Starts) -> Result<(), Failure> {
        let name = &starts.topic.name;
        let all = i32::try_from(starts.beginning.len()).unwrap_or(i32::MAX);
        let found = self.0.offsets.latest(&partitions(name, 0..all)).await?;
        let recorded = count(&found, name).max(locked(&self.0.recorded).get(name).copied());
        let offsets = if recorded.is_none() { &starts.first } else { &starts.beginning };
        let mut new = StoredOffsets::new();
        for (partition, offset) in (0..).zip(offsets).filter(|(partition, _)| Some(*partition) >= recorded) {
            let mut stored = StoredOffset::new(*offset, all);
            stored.set_identity(&identity.cluster_id, &starts.topic);
            new.insert(TopicPartition::new(Arc::clone(name), partition), stored);
        }
        if new.is_empty() {
            return Ok(());
        }
        let membership = self.0.seat.with(&[], HELD_MAX).await.ok_or_else(failures::no_member)?;
        self.write(OffsetChange { membership, old: StoredOffsets::new(), new }).await
    }

    /// Claims partitions. If a transaction holds any of their offsets, all are reported as busy, because
    /// librdkafka does not say which one it is.
    pub(super) async fn claim_all(
        &self,
        identity: &Identity,
        wanted: &[Wanted],
    ) -> Result<Vec<Claim>, Failure> {
        let places: Vec<TopicPartition> = wanted.iter().map(|want| want.place.clone()).collect();
        let busy = || Ok(vec![Claim::Busy; wanted.len()]);
        let Ok(locks) = tokio::time::timeout(HELD_MAX, self.lock_recovered(&places)).await else {
            return busy();
        };
        let _locks = locks?;
        let membership = self.0.seat.with(&places, HELD_MAX).await.ok_or_else(failures::no_member)?;

        let Some(old) = self.0.offsets.decided(&places).await? else { return busy() };
        let Some(CheckedOffsets { offsets, mut warnings }) = self.repaired(&old).await? else {
            return busy();
        };

        let rows = offsets.iter().map(|(place, stored)| (place.clone(), stored.locked())).collect();
        let (claims, raises) = claim_rules::claims(identity, wanted, self.absent(wanted, &old).await?, rows);
        let mut new = StoredOffsets::new();
        for (want, fence) in raises {
            let Some(mut stored) = offsets.get(&want.place).cloned() else { continue };
            stored.set_fence(fence);
            stored.set_identity(&identity.cluster_id, &want.topic);
            stored.owner = Some(identity.owner.to_string());
            if stored.state.as_deref().map(StoredState::parse) != Some(StoredState::Paused) {
                stored.set_state(StoredState::Running, None);
            }
            new.insert(want.place.clone(), stored);
        }

        let claimed: Vec<TopicPartition> = new.keys().cloned().collect();
        if !new.is_empty() {
            self.write(OffsetChange { membership, old, new }).await?;
        }

        for place in claimed {
            locked(&self.0.repairs).claimed(&place);
            if let Some(warning) = warnings.remove(&place) {
                tracing::warn!("{place}: {warning}");
            }
        }
        Ok(claims)
    }

    /// Returns the result of the claim for each partition that has no offset. Each offset is read again after
    /// its topic's partition count, because another process may have stored both in the meantime.
    async fn absent(
        &self,
        wanted: &[Wanted],
        found: &StoredOffsets,
    ) -> Result<HashMap<TopicPartition, Claim>, Failure> {
        let mut absent = HashMap::new();
        for want in wanted.iter().filter(|want| !found.contains_key(&want.place)) {
            let count = self.counts(slice::from_ref(&want.place.topic)).await?.pop().flatten();
            if self.0.offsets.latest(slice::from_ref(&want.place)).await?.is_empty() {
                absent.insert(want.place.clone(), claim_rules::absent(want, count, None)?);
            }
        }
        Ok(absent)
    }

    /// Ends the transactions of the process that last wrote this offset. If another process holds the offset,
    /// its transaction will time out.
    pub(super) async fn end_holder(&self, place: &TopicPartition) -> Result<(), Failure> {
        // Several claims wait for the same process, and their attempts would fence each other.
        let Ok(_turn) = self.0.offsets_only.try_lock() else { return Ok(()) };
        let mut found = self.0.offsets.latest(slice::from_ref(place)).await?;
        match found.remove(place).and_then(|stored| stored.producers) {
            Some(signature) => self.0.producers.end(&signature).await,
            None => Ok(()),
        }
    }

    /// Changes those stored offsets that still have the expected fence and, if given, the expected offset.
    /// Returns whether any was changed.
    pub(super) async fn amend(
        &self,
        expected: &[(&TopicPartition, Fence, Option<i64>)],
        change: impl Fn(&TopicPartition, &mut StoredOffset),
    ) -> Result<bool, Failure> {
        let places = Vec::from_iter(expected.iter().map(|(place, ..)| (*place).clone()));
        let _locks = self.lock_recovered(&places).await?;
        let membership = self.0.seat.now();
        let membership = membership.filter(|ours| places.iter().all(|place| ours.places.contains(place)));
        let membership = membership.ok_or_else(failures::no_member)?;

        let old = self.0.offsets.decided(&places).await?.ok_or_else(failures::held)?;
        let mut new = StoredOffsets::new();
        for &(place, fence, at) in expected {
            let is_expected =
                |stored: &&StoredOffset| stored.fence() == fence && at.is_none_or(|at| at == stored.offset);
            if let Some(mut stored) = old.get(place).filter(is_expected).cloned() {
                change(place, &mut stored);
                new.insert(place.clone(), stored);
            }
        }

        if new.is_empty() {
            return Ok(false);
        }
        self.write(OffsetChange { membership, old, new }).await.map(|()| true)
    }

    async fn write(&self, change: OffsetChange) -> Result<(), Failure> {
        let _turn = self.0.offsets_only.lock().await;
        let mut tx = Tx::new(self.clone(), Session { letter_room: None });
        tx.begin(change).await?;
        if let Err(failure) = tx.guard().await {
            tx.abort().await;
            return Err(failure);
        }
        tx.commit()
            .await
            .map_err(|(CommitFailure::RolledBack(failure) | CommitFailure::InDoubt(failure))| failure)
    }
}
