//! Pausing partitions, topics and sinks, and the other [`OperatorControls`].
//!
//! A pause raises the fence of each partition, so every transaction has either committed before it or is
//! refused. A partition without an entry is covered by the group's list of pauses, which the change that
//! creates the entry expects to be unchanged.

use std::collections::HashMap;
use std::sync::Arc;

use async_trait::async_trait;

use super::change::Change;
use super::stored::{PartitionEntry, StoredPause};
use super::{GroupEntries, keys};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::controls::{
    DeadLetterRangeSource, EventFilter, EventIdCapacity, OperatorControls, StoredEvent,
};
use crate::model::store::copies::OriginalOffsets;
use crate::model::store::events::EventKind;
use crate::model::store::halts::describe_accepted_gaps;
use crate::model::store::leader_epochs::LeaderEpochs;
use crate::model::store::operator_rules::{CommandError, OffsetMove, ResetRequest};
use crate::model::store::pauses::{PAUSED, PauseScope, PausedRowReason, Pauses, RESUMED, stored_reason};
use crate::model::store::reset_guards::ResetGuards;
use crate::model::store::{EventRow, StoredState};

pub(super) fn to_pauses(stored: Vec<StoredPause>) -> Pauses {
    let mut pauses = Pauses::default();
    for StoredPause { topic, partition, reason } in stored {
        pauses.set(&PauseScope::from_stored(TopicPartition::new(topic, partition)), reason);
    }
    pauses
}

impl Change {
    /// Loads the pauses that apply to partitions without an entry.
    pub(super) async fn read_pauses(&mut self) -> Result<Pauses, Failure> {
        let key = self.entries.keys.pauses();
        Ok(to_pauses(self.read(&key).await?.unwrap_or_default()))
    }

    /// Pauses the scopes, or resumes them if there is no reason. Returns an event for each that changed.
    pub(super) async fn set_pauses(
        &mut self,
        scopes: &[PauseScope],
        reason: Option<&str>,
    ) -> Result<Vec<OffsetMove>, Failure> {
        let mut pauses = self.read_pauses().await?;
        let changed = scopes.iter().filter(|scope| pauses.set(scope, reason.map(str::to_owned)));
        let events =
            Vec::from_iter(changed.map(|scope| OffsetMove { place: scope.stored(), old: None, new: None }));
        if !events.is_empty() {
            let stored = pauses.with_exemptions().map(|(scope, reason)| {
                let TopicPartition { topic, partition } = scope.stored();
                StoredPause { topic: topic.to_string(), partition, reason: reason.map(str::to_owned) }
            });
            self.put(self.entries.keys.pauses(), &Vec::from_iter(stored))?;
        }
        Ok(events)
    }
}

impl GroupEntries {
    /// Adds the scopes to the list of pauses, apart from single partitions that have an entry.
    async fn pause_future_partitions(&self, scopes: &[PauseScope], reason: &str) -> Result<(), Failure> {
        let mut change = self.change();
        loop {
            let mut listed = Vec::new();
            for scope in scopes {
                // The entry is not loaded, because a busy writer would cause needless conflicts.
                let has_entry = match scope {
                    PauseScope::Partition(place) => {
                        self.read::<PartitionEntry>(self.keys.partition(place)).await?.is_some()
                    }
                    _ => false,
                };
                listed.extend((!has_entry).then(|| scope.clone()));
            }
            let events = change.set_pauses(&listed, Some(&stored_reason(&self.who, reason))).await?;
            change.add_events(PAUSED, reason, &events).await?;
            if change.commit().await? {
                return Ok(());
            }
        }
    }

    async fn pause_stored_partitions(
        &self,
        scopes: &[PauseScope],
        reason: &str,
    ) -> Result<Vec<OffsetMove>, Failure> {
        let mut places = self.stored_partitions(None).await?;
        places.retain(|place| scopes.iter().any(|scope| scope.contains(place)));

        let (mut change, pause) = (self.change(), stored_reason(&self.who, reason));
        loop {
            change.load_partitions(&places).await?;
            let (mut all, mut changed) = (Vec::new(), Vec::new());
            for place in &places {
                let Some(mut entry) = change.partition(place)? else { continue };
                let moved =
                    OffsetMove { place: place.clone(), old: Some(entry.offset), new: Some(entry.offset) };
                let (state, earlier) = (entry.state.as_deref(), entry.state_reason.as_deref());
                let state_reason = PausedRowReason::new(&pause, entry.offset, state, earlier).to_string();
                if !entry.has_state(StoredState::Paused) || entry.state_reason.as_ref() != Some(&state_reason)
                {
                    entry.raise_fence();
                    entry.set_state(StoredState::Paused, Some(&state_reason));
                    change.put_partition(place, &entry)?;
                    changed.push(moved.clone());
                }
                all.push(moved);
            }

            change.add_events(PAUSED, reason, &changed).await?;
            if change.commit().await? {
                return Ok(all);
            }
        }
    }
}

#[async_trait]
impl DeadLetterRangeSource for GroupEntries {
    async fn dead_letter_ranges(&self) -> Result<HashMap<TopicPartition, i64>, Failure> {
        let entries = self.read_range::<PartitionEntry>(self.keys.all(keys::PARTITION)).await?;
        let ranges = entries.iter().filter_map(|(key, entry)| Some((key, entry.dead_letter_until?)));
        ranges.map(|(key, until)| Ok((keys::partition_of(key)?, until))).collect()
    }
}

#[async_trait]
impl OperatorControls for GroupEntries {
    async fn events(&self, filter: &EventFilter, limit: usize) -> Result<Vec<StoredEvent>, Failure> {
        self.of_group(filter.group.as_deref().unwrap_or(&self.group)).recent_events(filter, limit).await
    }

    async fn move_to_copy(
        &self,
        original: &OriginalOffsets,
        reset: &ResetRequest<'_>,
        epochs: LeaderEpochs,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        self.reset_from(Some(original), reset, &ResetGuards::default().with_epochs(epochs)).await
    }

    async fn pauses(&self) -> Result<Pauses, Failure> {
        self.change().read_pauses().await
    }

    /// An entry that is created after the first step is paused from the start. The second step finds all
    /// others.
    async fn pause(
        &self,
        scopes: &[PauseScope],
        _: &[Arc<str>],
        reason: &str,
    ) -> Result<Vec<OffsetMove>, Failure> {
        self.pause_future_partitions(scopes, reason).await?;
        self.pause_stored_partitions(scopes, reason).await
    }

    async fn end_pauses(&self, scopes: &[PauseScope], reason: &str) -> Result<(), Failure> {
        let mut change = self.change();
        loop {
            let events = change.set_pauses(scopes, None).await?;
            change.add_events(RESUMED, reason, &events).await?;
            if change.commit().await? {
                return Ok(());
            }
        }
    }

    async fn event_id_capacity(&self) -> Result<Option<EventIdCapacity>, Failure> {
        self.access.event_id_capacity().await
    }

    async fn accept_damage(&self, reason: &str) -> Result<Option<String>, Failure> {
        // A damaged target refuses every other request, so its gaps need a second command.
        let Some(damage) = self.access.accept_damage().await? else {
            return Ok(describe_accepted_gaps(&self.accept_gaps(reason).await?));
        };

        let (place, reason) = (PauseScope::Sink.stored(), format!("{damage}: {reason}"));
        let event = EventRow {
            place,
            kind: EventKind::DamageAccepted.name(),
            old_offset: None,
            new_offset: None,
            reason,
        };
        let recorded = self.record(&event).await;
        recorded.map_err(|failure| failure.context("the damage is accepted, but no event was recorded"))?;
        Ok(Some(damage))
    }

    async fn resume_with_dead_letters(
        &self,
        place: &TopicPartition,
        until: i64,
        reason: Option<&str>,
    ) -> Result<OffsetMove, CommandError> {
        self.resume(place, Some(until), reason).await
    }
}
