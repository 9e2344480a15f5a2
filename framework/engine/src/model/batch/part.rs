//! A range of a slice's records, and the bad records among them.
//!
//! Invariant: the offset of a bad record is committed with its part, but a sink never sees the record. When a
//! part is split, each bad record goes to the piece that covers its offset. Two parts with different bad
//! records are not equal, so data encoded for one is never written for the other.

use std::collections::BTreeMap;
use std::collections::btree_map;
use std::fmt;
use std::iter::Peekable;
use std::sync::Arc;

use super::{ArenaSpan, RecordEntry, Slice, SliceEnd};
use crate::model::error::BadRecord;
use crate::model::position::{Interval, after};
use crate::model::record::{Record, TopicPartition};
use crate::model::schemas::SchemaLookups;
use crate::model::settings::OnBadRecord;

/// A range of a slice's records, and the interval of offsets that it covers. A part is the whole slice unless
/// the writer has split it, for example to find a bad record.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Part {
    slice: Arc<Slice>,
    first: usize,
    last: usize,
    interval: Interval,
    /// The bad records of this part, by offset.
    bad: Arc<BTreeMap<i64, BadRecord>>,
    /// Bad records before this offset are saved as dead letters, whatever the policy is.
    dead_letter_until: i64,
    /// The sorted offsets of the other records that the current transaction leaves out as duplicates.
    pub(super) duplicates: Vec<i64>,
}

impl Part {
    /// Creates a part that covers a whole slice.
    pub fn whole(slice: Arc<Slice>) -> Self {
        let (last, interval) = (slice.len(), slice.interval());
        Self {
            slice,
            first: 0,
            last,
            interval,
            bad: Arc::default(),
            dead_letter_until: 0,
            duplicates: Vec::new(),
        }
    }

    /// Returns the topic and partition.
    pub fn topic_partition(&self) -> &TopicPartition {
        self.slice.topic_partition()
    }

    /// Returns the interval of offsets that the part covers.
    pub fn interval(&self) -> Interval {
        self.interval
    }

    /// Returns the number of records to write, which excludes bad records and duplicates.
    pub fn len(&self) -> usize {
        self.read() - self.bad.len() - self.duplicates.len()
    }

    /// Returns whether there are no records to write.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the number of records that were read, including bad records and duplicates.
    pub fn read(&self) -> usize {
        self.last - self.first
    }

    /// Returns the total size of the keys, values and headers, including those of bad records and duplicates.
    pub fn bytes(&self) -> usize {
        if self.read() == self.slice.len() {
            return self.slice.arena.len();
        }
        let length = |span: Option<ArenaSpan>| span.map_or(0, |span| (span.end - span.start) as usize);
        let entries = self.entries();
        let headers = match (entries.first(), entries.last()) {
            (Some(first), Some(last)) => {
                self.slice.headers.get(first.headers.0 as usize..last.headers.1 as usize).unwrap_or_default()
            }
            _ => &[],
        };
        let headers: usize =
            headers.iter().map(|header| length(Some(header.name)) + length(header.value)).sum();
        headers + entries.iter().map(|entry| length(entry.key) + length(entry.value)).sum::<usize>()
    }

    /// Returns the leader epoch and timestamp that are stored with the offset when this part commits.
    pub fn end(&self) -> SliceEnd {
        if self.interval.to == self.slice.interval.to {
            return self.slice.end;
        }

        // After a gap, the epoch of the last record may have ended. A later epoch is valid for any offset.
        let last = self.entries().last();
        let at_end = last.filter(|entry| after(entry.offset) == self.interval.to);
        let leader_epoch = match at_end.or(self.slice.entries.get(self.last)) {
            Some(entry) => entry.leader_epoch,
            None => self.slice.end.leader_epoch,
        };
        SliceEnd { leader_epoch, timestamp: last.and_then(|entry| entry.timestamp) }
    }

    /// Iterates over the records to write, in offset order.
    pub fn records(&self) -> RecordIter<'_> {
        RecordIter {
            slice: &self.slice,
            entries: self.entries().iter(),
            bad: self.bad.keys().peekable(),
            duplicates: &self.duplicates,
            left: self.len(),
        }
    }

    /// Iterates over the bad records and their errors, in offset order.
    pub fn bad_records(&self) -> impl Iterator<Item = (Record<'_>, &BadRecord)> {
        self.bad.iter().filter_map(|(offset, bad)| {
            let index = self.slice.index_of(*offset)?;
            Some((self.slice.record(index)?, bad))
        })
    }

    /// Returns the policy that applies to the record at `offset`, given the sink's policy.
    pub(crate) fn policy_at(&self, offset: i64, policy: OnBadRecord) -> OnBadRecord {
        match policy {
            _ if offset < self.dead_letter_until => OnBadRecord::DeadLetter,
            // The record may be valid, and a skipped record cannot be replayed.
            OnBadRecord::Skip if self.lookups().may_be_hidden(offset) => OnBadRecord::Stop,
            policy => policy,
        }
    }

    /// Returns the policy that applies to a bad record, given the sink's policy.
    pub(crate) fn policy_for(&self, bad: &BadRecord, policy: OnBadRecord) -> OnBadRecord {
        match self.policy_at(bad.offset, policy) {
            OnBadRecord::Skip if !bad.reason.is_skippable() => OnBadRecord::Stop,
            // The dead letter would lack the headers.
            OnBadRecord::DeadLetter if self.slice.unreadable_headers_at(bad.offset).is_some() => {
                OnBadRecord::Stop
            }
            _ if bad.reason.always_stops() => OnBadRecord::Stop,
            policy => policy,
        }
    }

    /// Has the bad records before this offset saved as dead letters, whatever the sink's policy is.
    pub(crate) fn set_dead_letter_until(&mut self, offset: i64) {
        self.dead_letter_until = offset;
    }

    /// Returns the bad records that count towards `bad_records_max`, each with its index among all records.
    pub(crate) fn bad_places(&self) -> impl Iterator<Item = (usize, &BadRecord)> {
        self.bad
            .range(self.dead_letter_until..)
            .filter_map(|(offset, bad)| Some((self.slice.index_of(*offset)?.checked_sub(self.first)?, bad)))
    }

    /// Returns the number of bad records.
    pub fn bad(&self) -> usize {
        self.bad.len()
    }

    /// Returns the number of records that `dedupe` leaves out.
    pub(crate) fn duplicates(&self) -> usize {
        self.duplicates.len()
    }

    /// Iterates over the records that `dedupe` leaves out.
    pub(crate) fn duplicate_records(&self) -> impl Iterator<Item = Record<'_>> {
        self.duplicates.iter().filter_map(|offset| self.slice.record(self.slice.index_of(*offset)?))
    }

    /// Returns the timestamp of the first record, even if that record is bad. Returns `None` if the part has
    /// no records.
    pub(crate) fn first_timestamp(&self) -> Option<Option<i64>> {
        self.entries().first().map(|entry| entry.timestamp)
    }

    /// Returns whether the record at `offset` is one of the records to write.
    pub(crate) fn holds(&self, offset: i64) -> bool {
        self.index_of(offset).is_some()
            && !self.bad.contains_key(&offset)
            && self.duplicates.binary_search(&offset).is_err()
    }

    /// Returns the leader epoch of the record at `offset`, if the record is in this part.
    pub(crate) fn leader_epoch(&self, offset: i64) -> Option<i32> {
        self.slice.entries.get(self.index_of(offset)?)?.leader_epoch
    }

    /// Marks a record as bad, so that it is not written. Returns `false` if it was not among the records to
    /// write. The framework calls this according to `on_bad_record`, and tests of a store or sink may call it
    /// too.
    #[must_use]
    pub fn set_aside(&mut self, bad: BadRecord) -> bool {
        let is_news = bad.place == *self.topic_partition() && self.holds(bad.offset);
        if is_news {
            Arc::make_mut(&mut self.bad).insert(bad.offset, bad);
        }
        is_news
    }

    #[doc(hidden)]
    /// Splits a part of two or more records. The left piece ends directly after its last record.
    ///
    /// While there are several records to write, each piece gets half of them. The last such record is then
    /// separated from the bad ones, so that it is finally tried without any other record.
    pub fn halves(&self) -> Option<(Self, Self)> {
        if self.read() < 2 {
            return None;
        }
        let middle = match self.len() {
            0 => self.first + self.read() / 2,
            1 => {
                let only = self.index_of(self.records().next()?.offset())?;
                // Split off the records before it, or, if there are none, the record itself.
                if only > self.first { only } else { only + 1 }
            }
            more => self.index_of(self.records().nth(more / 2)?.offset())?,
        };
        let boundary = after(self.slice.offset(middle - 1)?);
        Some(self.cut(middle, boundary))
    }

    /// Splits the part before the record at `offset`. The left piece ends at exactly that offset.
    #[doc(hidden)]
    pub fn before(&self, offset: i64) -> Option<(Self, Self)> {
        Some(self.cut(self.index_of(offset)?, offset))
    }

    /// Returns the piece before the record at `offset`. It leaves out the last offset of a gap before that
    /// record, so that a reader which starts at its end still sees the gap.
    pub(crate) fn before_gap(&self, offset: i64) -> Option<Self> {
        let (before, _) = self.before(offset)?;
        let records_end = before.entries().last().map_or(self.interval.from, |entry| after(entry.offset));
        Some(before.cut(before.last, records_end.max(offset - 1)).0)
    }

    /// Splits the part after its first `count` records. Returns `None` if either piece would have no record.
    pub(crate) fn split_at(&self, count: usize) -> Option<(Self, Self)> {
        if count == 0 || count >= self.read() {
            return None;
        }
        let index = self.first + count;
        Some(self.cut(index, after(self.slice.offset(index - 1)?)))
    }

    /// Returns the piece that holds only the record at `offset`.
    pub(crate) fn only(&self, offset: i64) -> Option<Self> {
        let (_, rest) = self.before(offset)?;
        Some(rest.cut(rest.first + 1, after(offset)).0)
    }

    /// Returns the slice that holds the records.
    #[doc(hidden)]
    pub fn slice(&self) -> &Arc<Slice> {
        &self.slice
    }

    /// Makes a bad record one of the records to write again.
    pub(crate) fn take_back(&mut self, offset: i64) {
        if self.bad.contains_key(&offset) {
            Arc::make_mut(&mut self.bad).remove(&offset);
        }
    }

    pub(crate) fn lookups(&self) -> &SchemaLookups {
        &self.slice.lookups
    }

    fn entries(&self) -> &[RecordEntry] {
        self.slice.entries.get(self.first..self.last).unwrap_or_default()
    }

    /// Returns the index in the slice of the record at `offset`, if the record is in this part.
    fn index_of(&self, offset: i64) -> Option<usize> {
        self.slice.index_of(offset).filter(|index| (self.first..self.last).contains(index))
    }

    fn cut(&self, index: usize, boundary: i64) -> (Self, Self) {
        let mut left = self.clone();
        let mut right = self.clone();
        left.last = index;
        left.interval.to = boundary;
        right.first = index;
        right.interval.from = boundary;
        right.duplicates = left.duplicates.split_off(self.duplicates.partition_point(|at| *at < boundary));
        if !self.bad.is_empty() {
            let mut bad = BTreeMap::clone(&self.bad);
            right.bad = Arc::new(bad.split_off(&boundary));
            left.bad = Arc::new(bad);
        }
        (left, right)
    }
}

impl fmt::Debug for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "Part({}@{}, {} records, {} bad)",
            self.topic_partition(),
            self.interval,
            self.len(),
            self.bad()
        )
    }
}

/// An iterator over the records of a part that are to be written, in offset order.
#[derive(Clone)]
pub struct RecordIter<'p> {
    slice: &'p Slice,
    entries: std::slice::Iter<'p, RecordEntry>,
    bad: Peekable<btree_map::Keys<'p, i64, BadRecord>>,
    duplicates: &'p [i64],
    left: usize,
}

impl<'p> Iterator for RecordIter<'p> {
    type Item = Record<'p>;

    #[inline]
    fn next(&mut self) -> Option<Record<'p>> {
        for entry in self.entries.by_ref() {
            if self.duplicates.first() == Some(&entry.offset) {
                self.duplicates = &self.duplicates[1..];
            } else if self.bad.next_if_eq(&&entry.offset).is_none() {
                self.left -= 1;
                return Some(self.slice.view(entry));
            }
        }
        None
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

impl ExactSizeIterator for RecordIter<'_> {}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::batch::SliceBuilder;
    use crate::model::error::Reason;

    fn bad(offset: i64) -> BadRecord {
        BadRecord::new(TopicPartition::new("t", 0), offset, Reason::Rejected, "no")
    }

    /// Builds a part with records at the even offsets below 20, and marks those in `aside` as bad.
    fn part(aside: &[i64]) -> Part {
        let mut builder = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        (0..20).step_by(2).for_each(|offset| builder.push(offset, Some(offset), None, None, Some(b"v"), []));
        let mut part = Part::whole(Arc::new(builder.build()));
        aside.iter().for_each(|offset| assert!(part.set_aside(bad(*offset))));
        part
    }

    fn offsets(part: &Part) -> Vec<i64> {
        part.records().map(|record| record.offset()).collect()
    }

    fn aside(part: &Part) -> Vec<i64> {
        part.bad_records()
            .map(|(record, bad)| (record.offset(), bad.offset))
            .map(|(offset, _)| offset)
            .collect()
    }

    #[test]
    fn bad_records_are_left_out_of_the_records_and_kept_with_their_bytes() {
        let part = part(&[0, 8, 18]);
        assert_eq!(offsets(&part), [2, 4, 6, 10, 12, 14, 16]);
        assert_eq!((part.len(), part.records().len(), part.read(), part.bad()), (7, 7, 10, 3));
        assert_eq!(aside(&part), [0, 8, 18]);
        let bad_records: Vec<_> =
            part.bad_records().map(|(record, bad)| (record.value(), bad.offset)).collect();
        assert_eq!(bad_records, [0, 8, 18].map(|offset| (Some(&b"v"[..]), offset)));
        assert_eq!(part.bytes(), 10);
    }

    #[test]
    fn only_a_record_that_is_to_be_written_is_set_aside() {
        let mut part = part(&[8]);
        assert!(!part.set_aside(bad(8)), "twice");
        assert!(!part.set_aside(bad(9)), "no record");
        assert!(!part.set_aside(bad(20)), "beyond");
        let elsewhere = BadRecord { place: TopicPartition::new("t", 1), ..bad(2) };
        assert!(!part.set_aside(elsewhere), "another partition");
        assert_eq!(part.bad(), 1);
    }

    #[test]
    fn parts_with_different_bad_records_are_not_equal() {
        assert_eq!(part(&[8]), part(&[8]));
        assert_ne!(part(&[8]), part(&[]));
        assert_ne!(part(&[8]), part(&[10]));
    }

    #[test]
    fn split_assigns_each_bad_record_to_the_part_that_covers_its_offset() {
        let whole = part(&[0, 8, 10, 18]);
        for offset in (0..20).step_by(2) {
            let (left, right) = whole.before(offset).unwrap();
            assert_eq!((left.interval().to, right.interval().from), (offset, offset));
            assert_eq!([offsets(&left), offsets(&right)].concat(), offsets(&whole));
            assert_eq!([aside(&left), aside(&right)].concat(), [0, 8, 10, 18]);
            assert!(aside(&left).iter().all(|bad| *bad < offset));
            assert!(aside(&right).iter().all(|bad| *bad >= offset));
        }
        assert!(whole.before(9).is_none());
    }

    #[test]
    fn a_part_that_ends_in_a_gap_takes_a_later_leader_epoch() {
        let mut slice = SliceBuilder::new(TopicPartition::new("t", 0), 0);
        for (offset, epoch) in [(2, 1), (3, 2), (6, 4)] {
            slice.push(offset, None, Some(epoch), None, Some(b"v"), []);
        }
        slice.pass_to_epoch(9, Some(5));
        let whole = Part::whole(Arc::new(slice.build()));

        let before = |offset| whole.before(offset).unwrap().0.end().leader_epoch;
        assert_eq!([2, 3, 6].map(before), [Some(1), Some(1), Some(4)]);
        assert_eq!(whole.only(6).unwrap().end().leader_epoch, Some(4));
        assert_eq!(whole.end().leader_epoch, Some(5));
    }

    /// Splits a part as far as possible, and checks that every piece is smaller than its parent.
    fn pieces(part: &Part) -> Vec<Part> {
        let Some((left, right)) = part.halves() else { return vec![part.clone()] };
        assert!(left.read() > 0 && right.read() > 0, "{part:?}");
        assert_eq!((left.interval().from, right.interval().to), (part.interval().from, part.interval().to));
        assert_eq!(left.interval().to, right.interval().from);
        [pieces(&left), pieces(&right)].concat()
    }

    #[test]
    fn repeated_halving_yields_single_records_in_order() {
        for aside_now in
            [&[][..], &[0], &[18], &[0, 2, 4], &[8, 10, 18], &[0, 2, 4, 6, 8, 10, 12, 14, 16, 18]]
        {
            let whole = part(aside_now);
            let pieces = pieces(&whole);
            assert_eq!(pieces.len(), 10, "{aside_now:?}");
            assert!(pieces.iter().all(|piece| piece.read() == 1));
            assert_eq!(pieces.iter().flat_map(offsets).collect::<Vec<_>>(), offsets(&whole));
            assert_eq!(pieces.iter().flat_map(aside).collect::<Vec<_>>(), aside(&whole));
        }
    }
}
