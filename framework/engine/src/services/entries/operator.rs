//! The operator commands `skip`, `resume` and `reset`. [`operator_rules`] decides which changes are allowed.
//!
//! Invariant: a partition gets a new offset only together with a new fence and an event.

use super::GroupEntries;
use super::change::Change;
use super::keys;
use super::partitions::new_partition;
use super::stored::{FORMAT_VERSION, PartitionEntry, TopicEntry, unless_empty};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::controls::DEAD_LETTER_RANGE;
use crate::model::store::copies::OriginalOffsets;
use crate::model::store::events::EventKind;
use crate::model::store::halts::HaltKind;
use crate::model::store::leader_epochs::LeaderEpochs;
use crate::model::store::operator_rules::{self, CommandError, OffsetMove, ResetRequest, ResetTarget};
use crate::model::store::pauses::{PauseScope, RESUMED};
use crate::model::store::reset_guards::ResetGuards;
use crate::model::store::{StoredState, TopicIdentity};

impl GroupEntries {
    /// Skips the record at offset `expect`, which must be the stored offset of the partition.
    pub async fn skip(
        &self,
        place: &TopicPartition,
        expect: i64,
        reason: &str,
    ) -> Result<OffsetMove, CommandError> {
        let mut change = self.change();
        loop {
            let mut entry = change.existing_partition(place).await?;
            let (row, state_reason) = (entry.for_command(), entry.state_reason.as_deref());
            let moved = operator_rules::skipped_record(place, expect, &row, state_reason)?;

            entry.offset = moved.new.unwrap_or(entry.offset);
            entry.raise_fence();
            entry.set_state(StoredState::Waiting, None);

            change.put_partition(place, &entry)?;
            change.add_events(EventKind::Skipped.name(), reason, std::slice::from_ref(&moved)).await?;
            if change.commit().await? {
                return Ok(moved);
            }
        }
    }

    /// Resumes a stopped or paused partition at its stored offset. Bad records before the offset
    /// `dead_letter_until` are then saved as dead letters.
    pub async fn resume(
        &self,
        place: &TopicPartition,
        dead_letter_until: Option<i64>,
        reason: Option<&str>,
    ) -> Result<OffsetMove, CommandError> {
        let (mut change, reason) = (self.change(), reason.unwrap_or("resumed"));
        loop {
            let mut entry = change.existing_partition(place).await?;
            let moved = operator_rules::resumed(place, &entry.for_command())?;

            entry.raise_fence();
            entry.set_state(StoredState::Waiting, None);
            entry.dead_letter_until = dead_letter_until.or(entry.dead_letter_until);
            change.put_partition(place, &entry)?;
            change.set_pauses(&[PauseScope::Partition(place.clone())], None).await?;

            change.add_events(RESUMED, reason, std::slice::from_ref(&moved)).await?;
            if dead_letter_until.is_some() {
                let range = OffsetMove { new: dead_letter_until, ..moved.clone() };
                change.add_events(DEAD_LETTER_RANGE, reason, &[range]).await?;
            }

            if change.commit().await? {
                return Ok(moved);
            }
        }
    }

    /// Sets stored offsets, and records the current cluster, topic id and target with them.
    pub async fn reset(&self, reset: &ResetRequest<'_>) -> Result<Vec<OffsetMove>, CommandError> {
        self.reset_from(None, reset, &ResetGuards::default()).await
    }

    /// Performs a reset. With `original`, the topic is a copy that takes over those partitions.
    pub(crate) async fn reset_from(
        &self,
        original: Option<&OriginalOffsets>,
        reset: &ResetRequest<'_>,
        guards: &ResetGuards,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        let (mut change, key) = (self.change(), self.keys.topic(&reset.topic.name));
        loop {
            let recorded: Option<TopicEntry> = change.read(&key).await?;
            let count = recorded.as_ref().map(|topic| topic.partitions);
            let mut topic = recorded.unwrap_or_default();

            let mut moves = match reset.to {
                ResetTarget::One { partition, expect, to } => {
                    let count = guards.count_to_record(count).or(count);
                    topic.partitions = count.unwrap_or_default();

                    let place = TopicPartition::new(reset.topic.name.clone(), partition);
                    let row = change.read_partition(&place).await?.map(|entry| entry.for_command());
                    vec![operator_rules::reset_one(&self.group, &place, expect, to, count, row.as_ref())?]
                }
                ResetTarget::All { to, .. } => {
                    topic.partitions = i32::try_from(to.len()).unwrap_or(i32::MAX);
                    let mut entries = change.topic_partitions(&reset.topic.name).await?;
                    if let Some(original) = original {
                        entries = change.hand_over(original, reset, &entries).await?;
                    }
                    let offsets = entries.iter().map(|(place, entry)| (place.partition, entry.offset));
                    operator_rules::reset_all(reset.topic, to, &Vec::from_iter(offsets))
                }
            };
            guards.apply(&mut moves)?;

            topic.id = unless_empty(&reset.topic.id);
            topic.clear_times();
            topic.resets += 1;
            change.put(key.clone(), &topic)?;
            if count.is_none() {
                change.put(keys::FORMAT.to_owned(), &FORMAT_VERSION)?;
            }

            change.move_offsets(reset, &moves, &guards.epochs, original.is_some()).await?;
            change.add_events(EventKind::Reset.name(), reset.reason, &moves).await?;
            if change.commit().await? {
                return Ok(moves);
            }
        }
    }

    /// Keeps the stored offsets of a topic, but records the current sink and target with them.
    pub async fn take_over(
        &self,
        current: &TopicIdentity,
        cluster_id: &str,
        reason: &str,
    ) -> Result<Vec<OffsetMove>, CommandError> {
        let differs = |stored: &Option<String>, current: &str| {
            !current.is_empty() && stored.as_deref().is_some_and(|stored| stored != current)
        };

        let (mut change, key) = (self.change(), self.keys.topic(&current.name));
        loop {
            if let Some(topic) = change.read::<TopicEntry>(&key).await? {
                change.put(key.clone(), &TopicEntry { id: unless_empty(&current.id), ..topic })?;
            }

            let mut moves = Vec::new();
            for (place, mut entry) in change.topic_partitions(&current.name).await? {
                if operator_rules::is_other_cluster(entry.cluster_id.as_deref(), cluster_id)
                    || differs(&entry.topic_id, &current.id)
                {
                    return Err(CommandError::Refused(operator_rules::other_log(&current.name)));
                }
                assign(&mut entry, cluster_id, current);
                change.put_partition(&place, &entry)?;
                moves.push(OffsetMove { place, old: Some(entry.offset), new: Some(entry.offset) });
            }

            if moves.is_empty() {
                let why = format!("{} has no stored offset in group {}", current.name, self.group);
                return Err(CommandError::Refused(why));
            }

            change.add_events(EventKind::Reset.name(), reason, &moves).await?;
            if change.commit().await? {
                return Ok(moves);
            }
        }
    }
}

/// Fences a partition's owner and stores the current identity. A pause stays in force.
fn assign(entry: &mut PartitionEntry, cluster_id: &str, topic: &TopicIdentity) {
    entry.raise_fence();
    entry.set_identity(cluster_id, topic);
    if !entry.has_state(StoredState::Paused) {
        entry.set_state(StoredState::Waiting, None);
    }
}

impl Change {
    /// Loads a partition's entry, or refuses the command if there is none.
    async fn existing_partition(&mut self, place: &TopicPartition) -> Result<PartitionEntry, CommandError> {
        let entry = self.read_partition(place).await?;
        operator_rules::standing(
            entry.as_ref().map(PartitionEntry::for_command),
            &self.entries.group,
            place,
        )?;
        Ok(entry.unwrap_or_default())
    }

    /// Loads all partition entries of a topic. The topic's entry must have been loaded before, so that the
    /// change has a conflict if partitions are added.
    async fn topic_partitions(
        &mut self,
        topic: &str,
    ) -> Result<Vec<(TopicPartition, PartitionEntry)>, Failure> {
        let places = self.entries.stored_partitions(Some(topic)).await?;
        self.load_partitions(&places).await?;
        let mut entries = Vec::new();
        for place in places {
            entries.extend(self.partition(&place)?.map(|entry| (place, entry)));
        }
        Ok(entries)
    }

    /// Gives the partition entries of a topic the name of its copy, and returns them. The entry of the
    /// original topic stays, so that a process on the old cluster cannot register that topic again.
    async fn hand_over(
        &mut self,
        original: &OriginalOffsets,
        reset: &ResetRequest<'_>,
        replaced: &[(TopicPartition, PartitionEntry)],
    ) -> Result<Vec<(TopicPartition, PartitionEntry)>, CommandError> {
        let key = self.entries.keys.topic(&original.topic);
        let topic: TopicEntry = self.read(&key).await?.unwrap_or_default();
        let mut entries = self.topic_partitions(&original.topic).await?;
        let offsets = entries.iter().map(|(place, entry)| (place.partition, entry.offset)).collect();
        let copy_offsets = replaced.iter().map(|(place, entry)| (place.partition, entry.offset)).collect();
        original.require_unchanged(offsets, &reset.topic.name, copy_offsets)?;
        if original.topic == reset.topic.name {
            return Ok(entries);
        }

        for (place, _) in replaced {
            self.delete(self.entries.keys.partition(place));
        }
        for (place, entry) in &mut entries {
            self.delete(self.entries.keys.partition(place));
            place.topic = reset.topic.name.clone();
            self.load_partitions(std::slice::from_ref(place)).await?;
            self.put_partition(place, entry)?;
        }
        let mut retired = TopicEntry { id: unless_empty(&reset.topic.id), ..topic };
        retired.clear_times();
        self.put(key, &retired)?;

        let (reason, removals) = original.removals(reset);
        self.add_events(EventKind::Reset.name(), &reason, &removals).await?;
        Ok(entries)
    }

    async fn move_offsets(
        &mut self,
        reset: &ResetRequest<'_>,
        moves: &[OffsetMove],
        epochs: &LeaderEpochs,
        keeps_times: bool,
    ) -> Result<(), Failure> {
        self.load_partitions(&Vec::from_iter(moves.iter().map(|moved| moved.place.clone()))).await?;
        let pauses = self.read_pauses().await?;

        for moved @ OffsetMove { place, new, .. } in moves {
            let Some(to) = *new else {
                self.delete(self.entries.keys.partition(place));
                continue;
            };

            let mut entry = self.partition(place)?.unwrap_or_else(|| new_partition(place, to, &pauses));
            // The reason for such a pause refers to the offset that is being replaced.
            let halt = HaltKind::of(entry.state.as_deref(), entry.state_reason.as_deref());
            if halt == Some(HaltKind::TooManyBadRecords) {
                entry.set_state(StoredState::Waiting, None);
            }

            entry.offset = to;
            entry.leader_epoch = epochs.change_for(moved).applied_to(entry.leader_epoch);
            entry.record_timestamp = entry.record_timestamp.filter(|_| keeps_times);
            entry.dead_letter_until = None;
            let time = entry.next_time();
            entry.resets.push((time, to));
            assign(&mut entry, reset.cluster_id, reset.topic);
            self.put_partition(place, &entry)?;
        }
        Ok(())
    }
}
