//! Tracks, for the metrics, how many uncommitted records a writer holds per partition and the timestamp of
//! the oldest one.
//!
//! Invariant: each timestamp is kept with its offset. A reader that looks it up by the stored offset gets the
//! right timestamp or none, however late the data is published.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crate::model::batch::Part;
use crate::model::error::BadRecord;
use crate::model::record::TopicPartition;
use crate::runtime::writer::batch_builder::BatchBuilder;

/// The minimum time between two publications. Metrics are not scraped more often, and at this rate a thousand
/// partitions cost almost nothing.
const EVERY: Duration = Duration::from_millis(100);

/// The timestamp of the first record at or after an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FirstRecordTime {
    /// An offset such that no other record lies between it and the record.
    pub(crate) from: i64,
    /// The record's timestamp, in milliseconds since the Unix epoch.
    pub(crate) timestamp: Option<i64>,
}

impl FirstRecordTime {
    fn from_part(part: &Part) -> Option<Self> {
        Some(Self { from: part.interval().from, timestamp: part.first_timestamp()? })
    }
}

/// The uncommitted records that a writer holds for one partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct BufferedRecords {
    /// The number of records that have been read but not committed.
    pub(crate) records: usize,
    firsts: Vec<FirstRecordTime>,
}

impl BufferedRecords {
    /// Returns the first uncommitted record, given the stored offset.
    pub(crate) fn first_at(&self, stored: i64) -> Option<FirstRecordTime> {
        self.firsts.iter().find(|first| first.from == stored).copied()
    }

    fn add(&mut self, records: usize, first: Option<FirstRecordTime>) {
        self.records += records;
        self.firsts.extend(first);
    }
}

/// The published view of a writer's uncommitted records, which other threads read.
pub(crate) type SharedBufferedRecords = Arc<Mutex<HashMap<TopicPartition, BufferedRecords>>>;

/// The writer thread's own bookkeeping of its uncommitted records.
#[derive(Debug, Default)]
pub(crate) struct BufferedCounts {
    /// The records of the batch that is running or waits for a retry.
    running: HashMap<TopicPartition, BufferedRecords>,
    /// The timestamps that are still known for partitions that the writer gave up. A stopped partition waits
    /// at a record whose timestamp we have seen.
    known: HashMap<TopicPartition, Vec<FirstRecordTime>>,
    shared: SharedBufferedRecords,
    changed: bool,
    published: Option<Instant>,
}

impl BufferedCounts {
    /// Returns the handle through which other threads read the published counts.
    pub(crate) fn shared(&self) -> SharedBufferedRecords {
        Arc::clone(&self.shared)
    }

    /// Notes that the batch being built has changed.
    pub(crate) fn touch(&mut self) {
        self.changed = true;
    }

    /// Starts tracking a batch that is about to be written.
    pub(crate) fn begin(&mut self, parts: &[Part]) {
        self.changed = true;
        for part in parts {
            let held = BufferedRecords {
                records: part.read(),
                firsts: FirstRecordTime::from_part(part).into_iter().collect(),
            };
            self.running.insert(part.topic_partition().clone(), held);
        }
    }

    /// Notes the first records of a transaction, which may start later than its batch did.
    pub(crate) fn run(&mut self, parts: &[Part]) {
        for part in parts {
            let (Some(held), Some(first)) =
                (self.running.get_mut(part.topic_partition()), FirstRecordTime::from_part(part))
            else {
                continue;
            };
            if held.first_at(first.from).is_none() {
                held.firsts.push(first);
                self.changed = true;
            }
        }
    }

    /// Notes the first bad record of each partition, at which the partition will stop.
    pub(crate) fn bad(&mut self, parts: &[Part], records: &[BadRecord]) {
        for part in parts {
            let place = part.topic_partition();
            let first = records.iter().filter(|bad| bad.place == *place).map(|bad| bad.offset).min();
            let Some((_, from_bad)) = first.and_then(|offset| part.before(offset)) else { continue };
            let known = self.known.entry(place.clone()).or_default();
            known.extend(FirstRecordTime::from_part(&from_bad).filter(|first| !known.contains(first)));
            // Publish this before the stop is reported. Otherwise a partition that waits at an old record
            // would look as if it had caught up.
            (self.changed, self.published) = (true, None);
        }
    }

    /// Notes that `records` records were committed and that the stored offset is now `offset`.
    pub(crate) fn stored(&mut self, place: &TopicPartition, offset: i64, records: usize) {
        self.changed = true;
        if let Some(firsts) = self.known.get_mut(place) {
            firsts.retain(|first| first.from >= offset);
        }
        if let Some(held) = self.running.get_mut(place) {
            held.records = held.records.saturating_sub(records);
            held.firsts.retain(|first| first.from >= offset);
            if held.records == 0 {
                self.running.remove(place);
            }
        }
    }

    /// Stops counting the records of a partition that was given up or restarts, but keeps their timestamps.
    pub(crate) fn discard(&mut self, place: &TopicPartition) {
        self.changed = true;
        if let Some(held) = self.running.remove(place) {
            let known = self.known.entry(place.clone()).or_default();
            let new: Vec<FirstRecordTime> =
                held.firsts.into_iter().filter(|first| !known.contains(first)).collect();
            known.extend(new);
        }
    }

    /// Forgets the timestamps of a partition that was handed to this writer, because its records are read
    /// again.
    pub(crate) fn hand_over(&mut self, place: &TopicPartition) {
        self.known.remove(place);
        self.changed = true;
    }

    /// Publishes the counts if they have changed, at most once per [`EVERY`].
    pub(crate) fn publish<'a>(
        &mut self,
        batch_builder: &BatchBuilder,
        ready: impl Iterator<Item = &'a Part>,
    ) {
        if !self.changed || self.published.is_some_and(|at| at.elapsed() < EVERY) {
            return;
        }
        self.changed = false;
        self.published = Some(Instant::now());
        let all = self.all(batch_builder, ready);
        *self.shared.lock().unwrap_or_else(PoisonError::into_inner) = all;
    }

    /// Publishes the counts of the running batch immediately.
    #[cfg(test)]
    pub(crate) fn show_at_once(&self) {
        self.shared.lock().unwrap().clone_from(&self.running);
    }

    fn all<'a>(
        &self,
        batch_builder: &BatchBuilder,
        ready: impl Iterator<Item = &'a Part>,
    ) -> HashMap<TopicPartition, BufferedRecords> {
        let mut all = self.running.clone();
        for part in ready {
            all.entry(part.topic_partition().clone())
                .or_default()
                .add(part.read(), FirstRecordTime::from_part(part));
        }
        for collected in batch_builder.collected_records() {
            all.entry(collected.place.clone()).or_default().add(collected.count, collected.first);
        }
        for (place, firsts) in &self.known {
            all.entry(place.clone()).or_default().firsts.extend(firsts);
        }
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::batch::SliceBuilder;
    use crate::model::error::Reason;
    use crate::model::settings::BatchLimits;

    fn place() -> TopicPartition {
        TopicPartition::new("t", 0)
    }

    /// Builds a part with records at these offsets. Each timestamp is ten times the offset.
    fn part(from: i64, offsets: &[i64]) -> Part {
        let mut slice = SliceBuilder::new(place(), from);
        offsets.iter().for_each(|offset| slice.push(*offset, Some(offset * 10), None, None, None, []));
        Part::whole(Arc::new(slice.build()))
    }

    fn batch_builder() -> BatchBuilder {
        BatchBuilder::new(BatchLimits { rows: 100, bytes: 1000, linger: Duration::ZERO })
    }

    fn held(
        buffered_counts: &BufferedCounts,
        batch_builder: &BatchBuilder,
        ready: &[Part],
    ) -> BufferedRecords {
        buffered_counts.all(batch_builder, ready.iter()).remove(&place()).unwrap_or_default()
    }

    fn time_at(held: &BufferedRecords, stored: i64) -> Option<i64> {
        held.first_at(stored).and_then(|first| first.timestamp)
    }

    #[test]
    fn records_and_first_timestamps_are_tracked_in_every_stage() {
        let (mut buffered_counts, mut batch_builder) = (BufferedCounts::default(), batch_builder());
        buffered_counts.begin(&[part(5, &[7, 8])]);
        let ready = [part(9, &[9])];
        batch_builder.builder_continuing_at(&place(), 10).unwrap().push(12, Some(120), None, None, None, []);
        let all = held(&buffered_counts, &batch_builder, &ready);
        assert_eq!(all.records, 4);
        // Offsets 5 and 6 carry no record: the first at or after 5 is 7.
        assert_eq!([5, 9, 10].map(|stored| time_at(&all, stored)), [Some(70), Some(90), Some(120)]);
        assert_eq!(all.first_at(7), None);

        buffered_counts.stored(&place(), 9, 2);
        let all = held(&buffered_counts, &batch_builder, &ready);
        assert_eq!((all.records, time_at(&all, 9)), (2, Some(90)));
    }

    #[test]
    fn stopped_partition_keeps_the_timestamp_of_its_bad_record() {
        let (mut buffered_counts, batch_builder) = (BufferedCounts::default(), batch_builder());
        let whole = part(0, &[0, 1, 2, 3]);
        buffered_counts.begin(std::slice::from_ref(&whole));
        let bad = |offset| BadRecord::new(place(), offset, Reason::Rejected, "");
        buffered_counts.bad(std::slice::from_ref(&whole), &[bad(3), bad(2)]);
        let (before, _) = whole.before(2).unwrap();
        buffered_counts.discard(&place());
        buffered_counts.run(&[before]);
        buffered_counts.stored(&place(), 2, 2);
        let all = held(&buffered_counts, &batch_builder, &[]);
        assert_eq!((all.records, time_at(&all, 2), all.first_at(0)), (0, Some(20), None));
        buffered_counts.hand_over(&place());
        assert_eq!(held(&buffered_counts, &batch_builder, &[]), BufferedRecords::default());
    }

    #[test]
    fn second_half_of_a_split_batch_is_still_counted() {
        let (mut buffered_counts, batch_builder) = (BufferedCounts::default(), batch_builder());
        let whole = part(0, &[0, 1, 2, 3]);
        buffered_counts.begin(std::slice::from_ref(&whole));
        let (left, right) = whole.halves().unwrap();
        buffered_counts.run(&[left]);
        buffered_counts.stored(&place(), 2, 2);
        buffered_counts.run(&[right]);
        let all = held(&buffered_counts, &batch_builder, &[]);
        assert_eq!((all.records, time_at(&all, 2)), (2, Some(20)));
    }

    #[test]
    fn missing_timestamp_is_recorded_as_missing() {
        let (mut buffered_counts, batch_builder) = (BufferedCounts::default(), batch_builder());
        let mut slice = SliceBuilder::new(place(), 0);
        slice.push(0, None, None, None, None, []);
        buffered_counts.begin(&[Part::whole(Arc::new(slice.build()))]);
        let first = held(&buffered_counts, &batch_builder, &[]).first_at(0);
        assert_eq!(first, Some(FirstRecordTime { from: 0, timestamp: None }));
    }
}
