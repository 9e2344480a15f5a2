//! The times until which topics are complete, and the gaps that are judged by them.
//!
//! Invariant: whatever clears a time changes the topic's entry, which is read before the offsets that justify
//! a new time.

use super::stored::{PartitionEntry, TopicEntry};
use super::{GroupEntries, PAGE};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::built_in::StoredTimes;
use crate::model::store::events::EventKind;
use crate::model::store::halts::HaltKind;
use crate::model::store::operator_rules::CommandError;
use crate::model::store::{Mark, StoredState};

impl GroupEntries {
    /// Stores the time of each mark that the offsets have reached.
    pub(super) async fn note_complete(&self, marks: &[Mark]) -> Result<(), Failure> {
        let mut change = self.change();
        for marks in marks.chunks(PAGE) {
            loop {
                change.load(marks.iter().map(|mark| self.keys.topic(&mark.topic)).collect()).await?;
                let places = marks.iter().flat_map(Mark::places);
                let keys = Vec::from_iter(places.map(|place| self.keys.partition(&place)));
                let mut entries = self.read_many::<PartitionEntry>(&keys).await?.into_iter();

                for mark in marks {
                    let key = self.keys.topic(&mark.topic);
                    let of_topic = Vec::from_iter(entries.by_ref().take(mark.ends.len()));
                    if let Some(topic) =
                        change.get::<TopicEntry>(&key)?.filter(|_| has_reached(mark, &of_topic))
                    {
                        change.put(key, &TopicEntry { complete_until: Some(mark.time), ..topic })?;
                    }
                }
                if change.commit().await? {
                    break;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn stored_times(&self, place: &TopicPartition) -> Result<StoredTimes, Failure> {
        let topic = self.read::<TopicEntry>(self.keys.topic(&place.topic)).await?.unwrap_or_default();
        let partitions = match topic.complete_until {
            Some(_) => place.partition..place.partition + 1,
            None => 0..topic.partitions,
        };
        let key = |partition| self.keys.partition(&TopicPartition::new(place.topic.clone(), partition));
        let entries = self.read_many::<PartitionEntry>(&Vec::from_iter(partitions.clone().map(key))).await?;

        let mut times = StoredTimes { complete_until: topic.complete_until, ..StoredTimes::default() };
        for (partition, entry) in partitions.zip(entries) {
            let Some(entry) = entry else { continue };
            if partition == place.partition {
                times.last_record = entry.record_timestamp;
            }
            let first_row = entry.first_row_at.filter(|time| Some(*time) > topic.cleared_at);
            times.first_rows.extend(first_row.map(|time| (partition, time)));
        }
        Ok(times)
    }

    pub(super) async fn accept_gap(&self, place: &TopicPartition, reason: &str) -> Result<(), Failure> {
        let (mut change, key) = (self.change(), self.keys.topic(&place.topic));
        loop {
            if let Some(mut topic) = change.read::<TopicEntry>(&key).await? {
                topic.clear_times();
                change.put(key.clone(), &topic)?;
            }
            change.add_event(EventKind::DamageAccepted.name(), reason, place).await?;
            if change.commit().await? {
                return Ok(());
            }
        }
    }

    /// Accepts the gap of each partition that has stopped at one, resumes these partitions and returns them.
    pub(super) async fn accept_gaps(&self, reason: &str) -> Result<Vec<TopicPartition>, Failure> {
        let places = self.stored_partitions(None).await?;
        let keys = Vec::from_iter(places.iter().map(|place| self.keys.partition(place)));
        let entries = self.read_many::<PartitionEntry>(&keys).await?;

        let mut accepted = Vec::new();
        for (place, entry) in places.into_iter().zip(entries) {
            let halt =
                entry.and_then(|entry| HaltKind::of(entry.state.as_deref(), entry.state_reason.as_deref()));
            if halt != Some(HaltKind::PurgedGap) {
                continue;
            }

            self.accept_gap(&place, reason).await?;
            // A refusal means that the partition has continued in the meantime.
            if let Err(CommandError::Failed(failure)) = self.resume(&place, None, Some(reason)).await {
                return Err(failure);
            }
            accepted.push(place);
        }
        Ok(accepted)
    }
}

/// Stuck and refused partitions do not count, because their offsets may belong to another log.
fn has_reached(mark: &Mark, entries: &[Option<PartitionEntry>]) -> bool {
    mark.is_reached(|partition| {
        let entry = entries.get(usize::try_from(partition).ok()?)?.as_ref()?;
        let is_same_log = mark.is_of(entry.topic_id.as_deref(), entry.cluster_id.as_deref());
        (is_same_log && !entry.has_state(StoredState::Stuck) && !entry.has_state(StoredState::Refused))
            .then_some(entry.offset)
    })
}
