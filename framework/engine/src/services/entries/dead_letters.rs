//! Saving, listing, discarding, deleting and replaying dead letters. See [`crate::letters`].
//!
//! Invariant: a status changes only from `new`, and always together with an event and with the partition's
//! counts of new dead letters.

use std::collections::{BTreeMap, BTreeSet};

use async_trait::async_trait;
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;

use super::change::Change;
use super::stored::{LetterCountsEntry, LetterEntry, LetterRecordEntry, PartitionEntry};
use super::{EntryTarget, EntryTx, GroupEntries, PAGE, keys};
use crate::model::dead_letter::DeadLetter;
use crate::model::error::{Class, Failure};
use crate::model::position::{Interval, after};
use crate::model::record::TopicPartition;
use crate::model::store::controls::{EventFilter, StoredEvent};
use crate::model::store::events::{Event, EventKind};
use crate::model::store::halts::HaltKind;
use crate::model::store::operator_rules::OffsetMove;
use crate::services::dead_letters::{
    DISCARDED, DeadLetterContent, DeadLetterFilter, DeadLetterMetadata, DeadLetterStore, DeadLetterTally,
    EVERY_OFFSET, NEW, OffsetHistory, REPLAYED, ReplayOperations,
};

impl Change {
    /// Saves dead letters, in the change that has advanced the offsets of their partitions.
    pub(super) async fn add_dead_letters(&mut self, letters: &[DeadLetter<'_>]) -> Result<(), Failure> {
        for letters in letters.chunk_by(|one, other| one.topic_partition() == other.topic_partition()) {
            let place = letters[0].topic_partition();
            let offsets = Vec::from_iter(letters.iter().map(DeadLetter::offset));
            let mut counts = self.load_letters(place, &offsets).await?;
            let missing = || Failure::fatal(format!("{place} has dead letters but no stored offset"));
            let mut partition = self.partition(place)?.ok_or_else(missing)?;
            let last_seen = partition.next_time();
            self.put_partition(place, &partition)?;
            for letter in letters {
                self.add_dead_letter(letter, last_seen, &mut counts)?;
            }
            self.put(self.entries.keys.letter_counts(place), &counts)?;
        }
        Ok(())
    }

    fn add_dead_letter(
        &mut self,
        letter: &DeadLetter<'_>,
        last_seen: i64,
        counts: &mut LetterCountsEntry,
    ) -> Result<(), Failure> {
        let (place, headers) = (letter.topic_partition(), letter.headers());
        let key = self.entries.keys.letter(place, letter.offset());
        let previous: Option<LetterEntry> = self.get(&key)?;

        if let Some(previous) = previous.as_ref().filter(|previous| previous.status == NEW) {
            add_to_count(counts, &previous.reason, -1);
        }
        add_to_count(counts, letter.code(), 1);

        let entry = LetterEntry {
            status: NEW.to_owned(),
            reason: letter.code().to_owned(),
            sql_state: letter.sql_state().map(str::to_owned),
            table: letter.table().map(str::to_owned),
            column: letter.column().map(str::to_owned),
            attempts: previous.map_or(1, |previous| previous.attempts + 1),
            last_seen,
            bytes: i64::try_from(letter.bytes() + headers.as_ref().map_or(0, Vec::len)).unwrap_or(i64::MAX),
        };
        self.put(key, &entry)?;

        let [key, value, headers] =
            [letter.key(), letter.value(), headers.as_deref()].map(|bytes| Some(BASE64.encode(bytes?)));
        let record = LetterRecordEntry { timestamp: letter.timestamp(), key, value, headers };
        self.put(self.entries.keys.letter_record(place, letter.offset()), &record)
    }

    /// Loads the dead letters at these offsets, and returns the partition's counts.
    async fn load_letters(
        &mut self,
        place: &TopicPartition,
        offsets: &[i64],
    ) -> Result<LetterCountsEntry, Failure> {
        let counts = self.entries.keys.letter_counts(place);
        let letters = offsets.iter().map(|offset| self.entries.keys.letter(place, *offset));
        self.load(letters.chain([counts.clone()]).collect()).await?;
        Ok(self.get(&counts)?.unwrap_or_default())
    }

    /// Gives a status to those dead letters at these offsets that are new, and returns their number.
    async fn close_letters(
        &mut self,
        place: &TopicPartition,
        offsets: &[i64],
        status: &str,
    ) -> Result<u64, Failure> {
        let (mut counts, mut closed) = (self.load_letters(place, offsets).await?, 0);
        for offset in offsets {
            let key = self.entries.keys.letter(place, *offset);
            if let Some(letter) = self.get::<LetterEntry>(&key)?.filter(|letter| letter.status == NEW) {
                add_to_count(&mut counts, &letter.reason, -1);
                self.put(key, &LetterEntry { status: status.to_owned(), ..letter })?;
                closed += 1;
            }
        }
        self.put(self.entries.keys.letter_counts(place), &counts)?;
        Ok(closed)
    }

    async fn lock_for_replay(&mut self, place: &TopicPartition) -> Result<Option<OffsetHistory>, Failure> {
        if !self.lock_exclusively(place).await? {
            return Err(Failure::new(Class::Transient, "another command is changing the partition"));
        }
        Ok(self.read_partition(place).await?.map(history))
    }

    async fn mark_replayed(
        &mut self,
        place: &TopicPartition,
        offsets: &[i64],
        note: &str,
    ) -> Result<u64, Failure> {
        let Some(mut partition) = self.read_partition(place).await?.filter(|entry| !is_paused(entry)) else {
            return Err(Failure::new(Class::Transient, "the partition has just been paused or reset"));
        };
        partition.replays += 1;
        self.put_partition(place, &partition)?;
        self.add_event(EventKind::Replayed.name(), note, place).await?;
        self.close_letters(place, offsets, REPLAYED).await
    }
}

impl GroupEntries {
    /// Returns the partitions that have dead letters and that the selection may apply to, in order.
    async fn partitions_with_letters(
        &self,
        selection: &DeadLetterFilter,
    ) -> Result<Vec<TopicPartition>, Failure> {
        let counts = self.read_range::<LetterCountsEntry>(self.keys.all(keys::LETTER_COUNTS)).await?;
        let places = counts.iter().map(|(key, _)| keys::partition_of(key));
        let mut places = places.collect::<Result<Vec<_>, _>>()?;
        places.retain(|place| !selected_intervals(selection, place, EVERY_OFFSET).is_empty());
        places.sort();
        Ok(places)
    }

    /// Returns the next selected dead letters of a partition, and removes their offsets from `within`.
    async fn next_letters(
        &self,
        selection: &DeadLetterFilter,
        place: &TopicPartition,
        within: &mut Interval,
    ) -> Result<Vec<DeadLetterMetadata>, Failure> {
        let letters = self.list(selection, place, *within, PAGE).await?;
        within.from = letters.last().map_or(within.to, |last| after(last.offset));
        Ok(letters)
    }
}

#[async_trait]
impl DeadLetterStore for GroupEntries {
    async fn count(&self, selection: &DeadLetterFilter) -> Result<Vec<DeadLetterTally>, Failure> {
        let mut counts = Vec::new();
        for place in self.partitions_with_letters(selection).await? {
            let (mut within, mut kinds) = (EVERY_OFFSET, BTreeMap::new());
            while within.from < within.to {
                for letter in self.next_letters(selection, &place, &mut within).await? {
                    *kinds.entry((letter.reason, letter.column)).or_insert(0) += 1;
                }
            }
            let count = |((reason, column), letters)| DeadLetterTally {
                place: place.clone(),
                reason,
                column,
                letters,
            };
            counts.extend(kinds.into_iter().map(count));
        }
        Ok(counts)
    }

    async fn list(
        &self,
        selection: &DeadLetterFilter,
        place: &TopicPartition,
        within: Interval,
        limit: usize,
    ) -> Result<Vec<DeadLetterMetadata>, Failure> {
        let to_keys = |Interval { from, to }| self.keys.letter(place, from)..self.keys.letter(place, to);
        let mut ranges =
            Vec::from_iter(selected_intervals(selection, place, within).into_iter().map(to_keys));

        let mut letters = Vec::new();
        while letters.len() < limit
            && let Some(range) = ranges.iter_mut().find(|range| range.start < range.end)
        {
            for (key, entry) in self.next_page::<LetterEntry>(range).await? {
                let offset = keys::offset_of(&key)?;
                if selects_letter(selection, &entry) {
                    let LetterEntry { status, reason, sql_state, table, column, attempts, last_seen, bytes } =
                        entry;
                    letters.push(DeadLetterMetadata {
                        offset,
                        status,
                        reason,
                        sql_state,
                        table,
                        column,
                        attempts,
                        last_seen,
                        bytes,
                    });
                }
            }
        }

        letters.truncate(limit);
        Ok(letters)
    }

    async fn contents(
        &self,
        place: &TopicPartition,
        offsets: &[i64],
    ) -> Result<Vec<DeadLetterContent>, Failure> {
        let mut offsets = offsets.to_vec();
        offsets.sort_unstable();
        let keys = Vec::from_iter(offsets.iter().map(|offset| self.keys.letter_record(place, *offset)));
        let mut contents = Vec::new();
        for (offset, record) in offsets.into_iter().zip(self.read_many::<LetterRecordEntry>(&keys).await?) {
            let Some(LetterRecordEntry { timestamp, key, value, headers }) = record else { continue };
            let decode = |text: Option<String>| {
                let damaged =
                    |_| Failure::fatal(format!("the dead letter {place}@{offset} is not valid base64"));
                text.map(|text| BASE64.decode(text).map_err(damaged)).transpose()
            };
            let (key, value, headers) = (decode(key)?, decode(value)?, decode(headers)?);
            contents.push(DeadLetterContent { offset, timestamp, key, value, headers });
        }
        Ok(contents)
    }

    /// Each page of dead letters is discarded in a change of its own, which keeps the changes small.
    async fn discard(&self, selection: &DeadLetterFilter, why: &str) -> Result<u64, Failure> {
        let (mut change, mut total) = (self.change(), 0);
        for place in self.partitions_with_letters(selection).await? {
            let mut within = EVERY_OFFSET;
            while within.from < within.to {
                let letters = self.next_letters(selection, &place, &mut within).await?;
                let offsets = Vec::from_iter(letters.iter().map(|letter| letter.offset));
                total += loop {
                    // A writer may be changing the counts too. After a conflict, loading the partition also
                    // locks it.
                    change.load_partitions(std::slice::from_ref(&place)).await?;
                    let closed = change.close_letters(&place, &offsets, DISCARDED).await?;
                    if closed > 0 {
                        let event = Event::Discarded { count: closed, explanation: why.to_owned() };
                        change.add_event(event.kind().name(), &event.reason(), &place).await?;
                    }
                    if change.commit().await? {
                        break closed;
                    }
                };
            }
        }
        Ok(total)
    }

    async fn delete(&self, place: &TopicPartition, offsets: &[i64], why: &str) -> Result<u64, Failure> {
        let mut change = self.change();
        loop {
            change.load(offsets.iter().map(|offset| self.keys.letter(place, *offset)).collect()).await?;
            let mut deleted = Vec::new();
            for &offset in offsets {
                let key = self.keys.letter(place, offset);
                if change.get::<LetterEntry>(&key)?.is_some_and(|letter| letter.status != NEW) {
                    change.delete(key);
                    change.delete(self.keys.letter_record(place, offset));
                    deleted.push(offset);
                }
            }
            let Some(&last) = deleted.last() else { return Ok(0) };
            let range =
                OffsetMove { place: place.clone(), old: deleted.first().copied(), new: Some(after(last)) };
            let event =
                Event::DeadLettersDeleted { count: deleted.len() as u64, explanation: why.to_owned() };
            change.add_events(event.kind().name(), &event.reason(), &[range]).await?;
            if change.commit().await? {
                return Ok(deleted.len() as u64);
            }
        }
    }

    async fn history(&self, place: &TopicPartition) -> Result<Option<OffsetHistory>, Failure> {
        Ok(self.read(self.keys.partition(place)).await?.map(history))
    }

    async fn is_paused(&self, place: &TopicPartition) -> Result<bool, Failure> {
        Ok(self.read(self.keys.partition(place)).await?.as_ref().is_some_and(is_paused))
    }

    async fn read_events(&self, filter: &EventFilter) -> Result<Vec<StoredEvent>, Failure> {
        self.recent_events(filter, usize::MAX).await
    }
}

#[async_trait]
impl<T: EntryTarget> ReplayOperations<EntryTx<T>> for GroupEntries {
    async fn lock(
        &self,
        tx: &mut EntryTx<T>,
        place: &TopicPartition,
    ) -> Result<Option<OffsetHistory>, Failure> {
        tx.change.lock_for_replay(place).await
    }

    async fn mark(
        &self,
        tx: &mut EntryTx<T>,
        place: &TopicPartition,
        offsets: &[i64],
        note: &str,
    ) -> Result<u64, Failure> {
        tx.change.mark_replayed(place, offsets, note).await
    }
}

fn add_to_count(counts: &mut LetterCountsEntry, reason: &str, number: i64) {
    *counts.entry(reason.to_owned()).or_insert(0) += number;
    counts.retain(|_, count| *count > 0);
}

fn history(entry: PartitionEntry) -> OffsetHistory {
    let (offset, replays) = (entry.offset, entry.replays);
    OffsetHistory { offset, topic_id: entry.topic_id, sink: entry.sink, resets: entry.resets, replays }
}

/// Only an operator's pause prevents a replay. After too many bad records, a replay is part of the repair.
fn is_paused(entry: &PartitionEntry) -> bool {
    HaltKind::of(entry.state.as_deref(), entry.state_reason.as_deref()) == Some(HaltKind::Paused)
}

/// Returns the parts of `within` that the selection includes for a partition, in order.
fn selected_intervals(
    selection: &DeadLetterFilter,
    place: &TopicPartition,
    within: Interval,
) -> Vec<Interval> {
    let named = selection.places.iter().filter(|(topic, partition, _)| {
        **topic == *place.topic && partition.is_none_or(|partition| partition == place.partition)
    });
    match named.map(|(.., offset)| *offset).collect::<Option<BTreeSet<i64>>>() {
        Some(mut offsets) if !selection.places.is_empty() => {
            offsets.retain(|offset| (within.from..within.to).contains(offset));
            offsets.into_iter().map(|from| Interval { from, to: after(from) }).collect()
        }
        _ => vec![within],
    }
}

fn selects_letter(selection: &DeadLetterFilter, letter: &LetterEntry) -> bool {
    selection.reason.as_ref().is_none_or(|reason| *reason == letter.reason)
        && selection.status.as_ref().is_none_or(|status| *status == letter.status)
        && (selection.column.is_none() || selection.column == letter.column)
}
