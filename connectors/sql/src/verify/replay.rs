//! Reads the records that the sink has written, and applies them to the models of its tables.
//!
//! Invariant: every record that is read is replayed or counted under the reason for which it was left out.

use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use oncesink_engine::config::OnBadRecord;
use oncesink_engine::inbox::{self, DedupeOptions};
use oncesink_engine::internal::verify::{RangeChunk, event_ids};
use oncesink_engine::position::{Interval, after};
use oncesink_engine::store::Store;
use oncesink_engine::{BadRecord, Failure, Part, Reason, SliceBuilder, TopicPartition};

use super::VerifiableDatabase;
use super::doubts::{Cause, Evidence, Scope};
use super::history::length;
use super::letters::{self, DeadLetterSummary, ReplayedContent};
use super::model::{EntryKind, ReplayedRecord, UnwrittenKind, apply_records};
use super::run::Verification;
use super::sources::LogGaps;

/// The time after which a transaction that was opened for lookups is ended.
const LOOKUP_TRANSACTION_MAX: Duration = Duration::from_secs(1);

/// The transaction in which a replay looks up dead letters and event IDs.
pub(super) enum Lookups<'t, D: VerifiableDatabase> {
    /// Short transactions are opened when they are needed.
    Short(Option<(D::Tx, Instant)>),
    Within(&'t mut D::Tx),
}

impl<D: VerifiableDatabase> Lookups<'_, D> {
    async fn tx(&mut self, store: &D::Store) -> Result<&mut D::Tx, Failure> {
        Ok(match self {
            Self::Within(tx) => tx,
            Self::Short(open) => {
                let current = match open.take() {
                    Some(current) => current,
                    None => (D::snapshot(store).await?, Instant::now()),
                };
                &mut open.insert(current).0
            }
        })
    }

    async fn end_after(&mut self, store: &D::Store, age: Duration) {
        if let Self::Short(open) = self
            && let Some((tx, _)) = open.take_if(|(_, began)| began.elapsed() >= age)
        {
            store.rollback(tx).await;
        }
    }
}

impl<D: VerifiableDatabase> Verification<'_, D> {
    /// Replays ranges of records, one after another.
    pub(super) async fn replay(
        &mut self,
        ranges: Vec<(TopicPartition, Interval)>,
        mut lookups: Lookups<'_, D>,
    ) -> Result<(), Failure> {
        let total = self.offsets_read + ranges.iter().map(|(_, range)| length(*range)).sum::<u64>();
        let mut chunks = self.logs.read(ranges)?;
        while let Some(chunk) = chunks.next().await? {
            let (place, range) = match &chunk {
                RangeChunk::Records(part) => (part.topic_partition().clone(), part.interval()),
                RangeChunk::Removed(place, range) => (place.clone(), *range),
            };
            let source = self.sources.index_of(&place)?;

            match chunk {
                RangeChunk::Removed(..) => self.sources.partitions[source].note_expired(range),
                RangeChunk::Records(part) => {
                    let replayed = self.replay_part(&mut lookups, source, part).await;
                    replayed.map_err(|failure| failure.context(&format!("replaying {place}")))?;
                }
            }

            self.sources.partitions[source].replayed_until = range.to;
            self.offsets_read += length(range);
            (self.request.progress)(self.offsets_read, total);
            lookups.end_after(self.store, LOOKUP_TRANSACTION_MAX).await;
        }

        lookups.end_after(self.store, Duration::ZERO).await;
        self.read_skipped_records().await
    }

    async fn replay_part(
        &mut self,
        lookups: &mut Lookups<'_, D>,
        source: usize,
        mut part: Part,
    ) -> Result<(), Failure> {
        let gap_ends = self.note_compaction(source, &part).await?;
        let letters = match self.sources.partitions[source].history.has_letters {
            true => self.leave_out_letters(lookups.tx(self.store).await?, source, &mut part).await?,
            false => BTreeMap::new(),
        };
        let unrecorded =
            match self.request.sink.dedupe.as_ref().filter(|_| self.request.predecessor.is_none()) {
                Some(dedupe) => {
                    self.leave_out_duplicates(lookups.tx(self.store).await?, source, &mut part, dedupe)
                        .await?
                }
                None => HashSet::new(),
            };

        let (partition, records) = (&self.sources.partitions[source], Vec::from_iter(part.records()));
        let topic = &*partition.place.topic;
        let mut tables =
            Vec::from_iter(self.tables.iter_mut().filter(|table| table.destination.topics.contains(topic)));
        let destinations = Vec::from_iter(tables.iter().map(|table| &table.destination));
        let map = || self.sink.mappings().row_changes(topic, &destinations, &records);
        let changes = self.request.sink.schemas.answer(&records, map).await??;

        let replayed = records.into_iter().zip(changes).map(|(record, found)| {
            let offset = record.offset();
            let mut how_written =
                partition.history.how_written(offset, letters.get(&offset)).unwrap_or_default();
            if unrecorded.contains(&offset) {
                how_written.doubt.get_or_insert(Cause::ExpiredIds);
            }
            let compacted_until = gap_ends[gap_ends.partition_point(|end| *end <= offset).saturating_sub(1)];
            ReplayedRecord { record, how_written, gaps: LogGaps { compacted_until, ..partition.gaps }, found }
        });
        apply_records(&mut tables, &mut self.storage, partition, replayed.collect(), &mut self.records)
    }

    /// Notes the offsets that compaction may have removed from a part. Returns the end of the last gap before
    /// the part, followed by the end of each gap in it.
    async fn note_compaction(&mut self, source: usize, part: &Part) -> Result<Vec<i64>, Failure> {
        let (range, mut ends) = (part.interval(), vec![self.sources.partitions[source].gaps.compacted_until]);
        let absent = length(range) - part.read() as u64;
        self.sources.partitions[source].has_empty_offsets |= absent > 0;
        if absent == 0 {
            return Ok(ends);
        }
        if !self.sources.may_be_compacted(&self.logs, source).await? {
            part.slice().rule_out_compaction();
            return Ok(ends);
        }

        let (partition, mut next) = (&mut self.sources.partitions[source], range.from);
        partition.compacted_offsets += absent;
        for offset in part.records().map(|record| record.offset()).chain([range.to]) {
            if offset > next {
                partition.gaps.compacted_until = offset;
                ends.push(offset);
            }
            next = after(offset);
        }
        Ok(ends)
    }

    /// Leaves out the dead letters that were never written. A range that was skipped is read if it contains
    /// replayed dead letters, so its other records are left out as well.
    async fn leave_out_letters(
        &mut self,
        tx: &mut D::Tx,
        source: usize,
        part: &mut Part,
    ) -> Result<BTreeMap<i64, DeadLetterSummary>, Failure> {
        let (partition, range, group) =
            (&self.sources.partitions[source], part.interval(), &self.request.sink.group);
        let mut letters = letters::letters::<D::Store>(tx, group, &partition.place, range).await?;
        letters.retain(|offset, letter| !partition.history.is_outdated(*offset, letter));

        let mut rejected = part.clone();
        leave_out(part, |offset| {
            let is_left_out = partition.history.how_written(offset, letters.get(&offset)).is_none();
            self.records.dead_letters += u64::from(is_left_out && letters.contains_key(&offset));
            is_left_out
        });

        if !part.is_empty() && letters.values().any(|letter| letter.is_replayed) {
            let mut contents =
                letters::replayed_contents::<D::Store>(tx, group, &partition.place, range).await?;
            contents.retain(|offset, _| letters.contains_key(offset));
            *part = with_contents(part, &contents);
        }

        if self.request.repair.is_some() && !letters.is_empty() {
            leave_out(&mut rejected, |offset| {
                letters
                    .get(&offset)
                    .is_none_or(|letter| partition.history.how_written(offset, Some(letter)).is_some())
            });
            self.note_unwritten(source, &rejected, UnwrittenKind::Pending).await?;
        }
        Ok(letters)
    }

    /// Keeps one record for each event ID: the one that the ID was stored for, or else the first. Returns the
    /// offsets of the records that may have been copies of events that Kafka has removed.
    async fn leave_out_duplicates(
        &mut self,
        tx: &mut D::Tx,
        source: usize,
        part: &mut Part,
        dedupe: &DedupeOptions,
    ) -> Result<HashSet<i64>, Failure> {
        let sink = self.request.sink;
        let (mut with_ids, mut written) = (part.clone(), HashSet::new());
        let ids = match event_ids(part, dedupe, &sink.group) {
            Ok(ids) => ids,
            Err(without_id) => {
                // Unless the sink skips such records, it has written them before it had the option.
                match sink.on_bad_record {
                    OnBadRecord::Skip => self.records.bad += without_id.len() as u64,
                    _ => written.extend(without_id.iter().map(|bad| bad.offset)),
                }
                let offsets: HashSet<i64> = without_id.iter().map(|bad| bad.offset).collect();
                leave_out(&mut with_ids, |offset| offsets.contains(&offset));
                event_ids(&with_ids, dedupe, &sink.group)
                    .map_err(|_| Failure::fatal("a record has no event ID"))?
            }
        };

        let known =
            if ids.is_empty() { Default::default() } else { inbox::of(self.store)?.look(tx, &ids).await? };
        let (mut unrecorded, mut unrecorded_copies, without_id) = (HashSet::new(), 0, written.len());
        for copies in ids.chunk_by(|one, next| one.id == next.id) {
            if let Some(stored_for) = known.get(&copies[0].id) {
                written.extend(stored_for.as_ref().map(|record| record.offset));
                continue;
            }
            let key = [&EntryKind::EventId.prefix(0), &copies[0].id.as_bytes()[..]].concat();
            let is_first = self.storage.insert(&key, &())?;
            unrecorded.extend(is_first.then_some(copies[0].offset));
            unrecorded_copies += copies.len() as u64 - u64::from(is_first);
        }

        written.extend(&unrecorded);
        self.records.duplicates += (ids.len() + without_id - written.len()) as u64;
        self.sources.partitions[source].has_duplicates |= written.len() < part.len();
        leave_out(part, |offset| !written.contains(&offset));

        if self.sources.partitions.iter().all(|partition| partition.gaps.doubts_after(None).is_empty()) {
            unrecorded.clear();
        }
        // Another copy may have been written in place of the first one, which makes two rows differ.
        let scope = if unrecorded_copies > 0 { Scope::AllRows } else { Scope::MarkedRows };
        let records = 2 * unrecorded_copies + unrecorded.len() as u64;
        for table in self.tables.iter_mut().filter(|_| records > 0) {
            table.note(Cause::ExpiredIds, scope, Evidence::Possible, table.rows_of(records));
        }
        Ok(unrecorded)
    }
}

/// Returns the records of a part, each replayed dead letter with the content that was written for it.
fn with_contents(part: &Part, contents: &BTreeMap<i64, ReplayedContent>) -> Part {
    let mut slice = SliceBuilder::new(part.topic_partition().clone(), part.interval().from);
    let original = part.slice();

    // The records that are left out stay in the slice, where they would otherwise look like gaps.
    for record in (0..original.len()).filter_map(|index| original.record(index)) {
        let (key, value) = match contents.get(&record.offset()) {
            Some(content) => (content.key.as_deref(), content.value.as_deref()),
            None => (record.key(), record.value()),
        };
        slice.push_with_content(&record, key, value);
    }

    let kept: HashSet<i64> = part.records().map(|record| record.offset()).collect();
    let mut replaced = Part::whole(Arc::new(slice.build_instead_of(original)));
    leave_out(&mut replaced, |offset| !kept.contains(&offset));
    replaced
}

fn leave_out(part: &mut Part, mut is_left_out: impl FnMut(i64) -> bool) {
    let left_out = part.records().filter(|record| is_left_out(record.offset()));
    let left_out: Vec<BadRecord> = left_out.map(|record| record.bad_record(Reason::Rejected, "")).collect();
    for record in left_out {
        // The result can be ignored, because each record was just taken from this part.
        let _ = part.set_aside(record);
    }
}
