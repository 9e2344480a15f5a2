//! What a record knows about the part of its partition that precedes it.
//!
//! Compaction can remove the delete event before a tombstone. That leaves a gap in the offsets, but so does
//! the marker of a transaction, and only the record before the gap can tell the two apart. A reader therefore
//! keeps a [`PartitionTail`], which passes that record from one slice to the next.

use std::sync::atomic::Ordering;

use super::{RecordEntry, Slice, SliceBuilder};
use crate::model::position::{Interval, after};
use crate::model::record::{Record, TopicPartition};

/// A larger record is not remembered, because a reader keeps one for each partition beside its batches.
const REMEMBERED_BYTES_MAX: usize = 256 << 10;

/// What was read before the first record of a slice.
#[derive(Clone, Copy, Debug)]
pub(super) struct SliceLead {
    /// The offset after the previous record. Without one, it is the offset at which reading began.
    pub(super) expected_offset: i64,
    pub(super) is_from_beginning: bool,
    /// The timestamp of the previous record, if that was read and has one.
    previous_timestamp: Option<i64>,
    /// The previous record, if it has the same key as the first one, and that is a tombstone or follows a
    /// gap. Its bytes are in the slice's arena.
    pub(super) previous: Option<RecordEntry>,
}

impl SliceLead {
    pub(super) fn at(start: i64, is_from_beginning: bool) -> Self {
        Self { expected_offset: start, is_from_beginning, previous_timestamp: None, previous: None }
    }
}

/// The end of what a reader has read of a partition.
pub struct PartitionTail {
    lead: SliceLead,
    /// Holds a copy of the last record, or nothing. Its buffers are reused.
    last: SliceBuilder,
}

impl PartitionTail {
    /// Creates the tail of a reader that starts at `start`. `is_from_beginning` says whether that reader
    /// sees, or has seen, all earlier records of the partition.
    pub fn new(place: TopicPartition, start: i64, is_from_beginning: bool) -> Self {
        Self { lead: SliceLead::at(start, is_from_beginning), last: SliceBuilder::new(place, start) }
    }

    /// Finishes the next slice of the partition, and moves to its end.
    pub fn finish(&mut self, mut builder: SliceBuilder) -> Slice {
        builder.set_lead(self.lead, self.last.slice.record(0));
        let slice = builder.build();

        if let Some(record) = slice.entries.last().map(|entry| slice.view(entry)) {
            self.remember(&record);
        }
        slice
    }

    fn remember(&mut self, record: &Record<'_>) {
        self.lead.expected_offset = after(record.offset());
        self.lead.previous_timestamp = record.timestamp();

        let Slice { entries, headers, arena, .. } = &mut self.last.slice;
        entries.clear();
        headers.clear();
        arena.clear();

        let Some((key, value)) = record.key().zip(record.value()) else { return };
        if key.len() + value.len() <= REMEMBERED_BYTES_MAX {
            let entry = self.last.copy_record(record);
            self.last.slice.entries.push(entry);
        }
    }
}

impl SliceBuilder {
    /// Finishes a slice that takes the place of `original`, and has records with the same offsets.
    #[doc(hidden)]
    pub fn build_instead_of(mut self, original: &Slice) -> Slice {
        self.set_lead(original.lead, original.lead.previous.map(|entry| original.view(&entry)));
        *self.slice.is_uncompacted.get_mut() = original.is_uncompacted.load(Ordering::Relaxed);
        self.build()
    }

    fn set_lead(&mut self, lead: SliceLead, previous: Option<Record<'_>>) {
        self.slice.lead = SliceLead { previous: None, ..lead };

        let first = self.slice.record(0).filter(|first| first.value().is_none() || first.follows_gap());
        let previous = previous.filter(|previous| first.is_some_and(|first| first.key() == previous.key()));
        let Some(previous) = previous else { return };

        if self.inflates {
            self.slice.lookups.inflated.add(previous.offset(), previous.key(), previous.value());
        }
        self.slice.lead.previous = Some(self.copy_record(&previous));
    }

    fn copy_record(&mut self, record: &Record<'_>) -> RecordEntry {
        let (key, value, headers) = (record.key(), record.value(), record.headers.bytes());
        self.copy_entry(record.offset(), record.timestamp(), None, key, value, headers)
    }
}

/// Consecutive offsets without a record.
pub(crate) struct OffsetGap {
    pub(crate) offsets: Interval,
    /// The timestamp of the last record before them, if it is known.
    pub(crate) previous_timestamp: Option<i64>,
}

impl Slice {
    /// Returns whether an offset in the slice, or the one before it, has no record.
    pub(crate) fn has_gap(&self) -> bool {
        let Interval { from, to } = self.interval;
        self.lead.expected_offset < from || (self.entries.len() as i64) < to - from
    }

    /// Returns the gaps within some of the slice's offsets, including one at their end.
    pub(crate) fn gaps(&self, within: Interval) -> impl Iterator<Item = OffsetGap> {
        let index = |offset| self.entries.partition_point(|entry| entry.offset < offset);
        let (first, last) = (index(within.from), index(within.to));

        (first..=last).filter_map(move |next| {
            let previous = self.entries[..next].last();
            let from = previous.map_or(within.from, |entry| after(entry.offset).max(within.from));
            let to = if next < last { self.entries[next].offset } else { within.to };

            (from < to).then(|| OffsetGap {
                offsets: Interval { from, to },
                previous_timestamp: previous
                    .map_or(self.lead.previous_timestamp, |entry| self.view(entry).timestamp()),
            })
        })
    }

    /// Returns whether a tombstone follows a gap that compaction may have left.
    pub(crate) fn has_tombstone_after_gap(&self) -> bool {
        let mut records = self.entries.iter().map(|entry| self.view(entry));
        self.has_gap() && records.any(|record| record.value().is_none() && record.may_follow_compaction())
    }

    /// Notes that the topic is not compacted, so that only transactions can have left the gaps.
    #[doc(hidden)]
    pub fn rule_out_compaction(&self) {
        self.is_uncompacted.store(true, Ordering::Relaxed);
    }

    /// Returns the offsets of all records whose bytes are in the arena, in ascending order.
    pub(crate) fn held_offsets(&self) -> impl Iterator<Item = i64> {
        self.lead.previous.iter().chain(&self.entries).map(|entry| entry.offset)
    }

    fn entry_before(&self, offset: i64) -> Option<&RecordEntry> {
        self.entries[..self.entries.partition_point(|entry| entry.offset < offset)].last()
    }
}

#[doc(hidden)]
impl<'a> Record<'a> {
    /// Returns whether the offset before this record has no record. A gap before the offset at which reading
    /// began does not count.
    pub fn follows_gap(&self) -> bool {
        let previous = self.slice.entry_before(self.offset);
        previous.map_or(self.slice.lead.expected_offset, |entry| after(entry.offset)) < self.offset
    }

    /// Returns whether this record [follows a gap](Self::follows_gap) in a topic that may be compacted.
    pub fn may_follow_compaction(&self) -> bool {
        !self.slice.is_uncompacted.load(Ordering::Relaxed) && self.follows_gap()
    }

    /// Returns the record before a tombstone or before a [gap](Self::follows_gap), if it is known and has the
    /// same key. It may have been skipped or bad.
    pub fn previous_with_same_key(&self) -> Option<Record<'a>> {
        let slice = self.slice;
        let previous = slice.view(slice.entry_before(self.offset).or(slice.lead.previous.as_ref())?);
        (previous.key() == self.key()).then_some(previous)
    }

    /// Returns whether the reader of this record began at the first offset of the partition.
    pub fn is_read_from_beginning(&self) -> bool {
        self.slice.lead.is_from_beginning
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads slices of `(offset, key)` from `start` on. Returns for each record whether it follows a gap, and
    /// the offset of the record with its key before that gap.
    fn gaps(start: i64, slices: &[&[(i64, &str)]]) -> Vec<Option<Option<i64>>> {
        let place = TopicPartition::new("t", 0);
        let mut tail = PartitionTail::new(place.clone(), start, false);
        let mut found = Vec::new();

        for records in slices {
            // The previous slice has advanced over any gap, as at the end of a partition.
            let mut builder = SliceBuilder::new(place.clone(), records.first().map_or(0, |first| first.0));
            for (offset, key) in *records {
                builder.push(*offset, None, None, Some(key.as_bytes()), Some(b"v"), [(&b"h"[..], None)]);
            }

            let slice = tail.finish(builder);
            for record in (0..slice.len()).filter_map(|index| slice.record(index)) {
                let previous = record.previous_with_same_key().filter(|previous| {
                    previous.value() == Some(b"v") && previous.headers().bytes().count() == 1
                });
                found.push(record.follows_gap().then(|| previous.map(|previous| previous.offset())));
            }
        }
        found
    }

    #[test]
    fn a_gap_and_the_record_before_it_are_known_across_slices() {
        let records = [(5, "a"), (7, "a"), (9, "b"), (10, "b")];
        let expected = [None, Some(Some(5)), Some(None), None];

        assert_eq!(gaps(5, &[&records]), expected);
        assert_eq!(gaps(5, &[&records[..1], &[], &records[1..2], &records[2..3], &records[3..]]), expected);
    }

    #[test]
    fn each_gap_has_the_time_of_the_record_before_it() {
        let place = TopicPartition::new("t", 0);
        let mut tail = PartitionTail::new(place.clone(), 0, false);
        let mut gaps = |offsets: &[i64], from, to| {
            let mut builder = SliceBuilder::new(place.clone(), from);
            for offset in offsets {
                builder.push(*offset, Some(100 + offset), None, None, None, [(&b"h"[..], None)]);
            }
            builder.pass_to(to);

            let slice = tail.finish(builder);
            let found = slice.gaps(Interval { from, to });
            Vec::from_iter(found.map(|gap| (gap.offsets.from..gap.offsets.to, gap.previous_timestamp)))
        };

        assert_eq!(gaps(&[1, 2, 5], 0, 6), [(0..1, None), (3..5, Some(102))]);
        assert_eq!(gaps(&[6], 6, 7), []);
        assert_eq!(gaps(&[8], 7, 11), [(7..8, Some(106)), (9..11, Some(108))]);
        assert_eq!(gaps(&[], 11, 12), [(11..12, Some(108))]);
    }

    #[test]
    fn the_first_gap_is_measured_from_the_start() {
        assert_eq!(gaps(7, &[&[(7, "a")]]), [None]);
        assert_eq!(gaps(6, &[&[], &[(7, "a")]]), [Some(None)]);
    }
}
