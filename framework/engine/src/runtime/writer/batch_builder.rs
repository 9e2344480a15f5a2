//! Collects the records that have arrived since the last batch was closed, and decides when to write them.
//!
//! A *slice* holds the records of one partition in one batch, and covers a range of offsets without a gap.
//! When the batch is closed, each slice becomes a *part*, which the writer can later split without copying.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::model::batch::{Part, PartitionTail, SliceBuilder};
use crate::model::record::TopicPartition;
use crate::model::settings::BatchLimits;
use crate::runtime::writer::buffered::FirstRecordTime;
use crate::runtime::writer::pacer::CommitPacer;

/// The minimum time between transactions that only advance offsets and write no rows. They are needed
/// when a partition ends in offsets without records, such as transaction markers.
const EMPTY_COMMIT_INTERVAL: Duration = Duration::from_secs(1);

/// Timers count in whole milliseconds and fire about one millisecond late.
const TIMER_STEP: Duration = Duration::from_millis(1);

/// The offsets `from..to`, whose records were accepted but never reached their slice. This indicates a bug.
#[derive(Debug)]
pub(crate) struct Gap {
    pub(crate) from: i64,
    pub(crate) to: i64,
}

/// What the batch holds so far for one partition.
pub(crate) struct CollectedRecords<'b> {
    pub(crate) place: &'b TopicPartition,
    pub(crate) count: usize,
    pub(crate) first: Option<FirstRecordTime>,
}

/// Builds the next batch while the previous one commits.
pub(crate) struct BatchBuilder {
    limits: BatchLimits,
    /// Delays batches that are not full, so that small transactions do not follow each other too closely.
    pub(crate) pacer: CommitPacer,
    /// Whether compressed records count with their decompressed size.
    counts_decompressed: bool,

    /// One builder for each partition in the batch.
    builders: Vec<SliceBuilder>,
    /// The index of each partition's builder in `builders`.
    slots: HashMap<TopicPartition, usize>,
    /// The index used for the previous record. Consecutive records usually belong to the same partition.
    last_slot: usize,
    /// What the earlier batches have read of each partition.
    tails: HashMap<TopicPartition, PartitionTail>,
    /// The topic names seen so far, which all `TopicPartition`s share.
    topics: HashSet<Arc<str>>,
    /// The average records and bytes per partition in the previous batch. New slices reserve this capacity,
    /// so that they need not grow step by step.
    average_records: usize,
    average_bytes: usize,

    /// The number of records in the batch, which the option `batch.rows` limits.
    rows: usize,
    /// The sum of the builders' `buffered_bytes`, which the option `batch.bytes` limits.
    bytes: usize,
    /// When the first record of the batch arrived.
    first_record_at: Option<Instant>,
    /// The earliest time for a transaction that only advances offsets. The first one need not wait.
    empty_commit_allowed_at: Instant,
}

impl BatchBuilder {
    pub(crate) fn new(limits: BatchLimits) -> Self {
        Self {
            limits,
            pacer: CommitPacer::new(Duration::ZERO),
            counts_decompressed: false,
            builders: Vec::new(),
            slots: HashMap::new(),
            tails: HashMap::new(),
            topics: HashSet::new(),
            last_slot: 0,
            average_records: 0,
            average_bytes: 0,
            rows: 0,
            bytes: 0,
            first_record_at: None,
            empty_commit_allowed_at: Instant::now(),
        }
    }

    /// Sets the minimum time between two batches that are not full.
    pub(crate) fn with_interval(self, interval: Duration) -> Self {
        Self { pacer: CommitPacer::new(interval), ..self }
    }

    /// Sets whether records that the AWS Glue serializer has compressed count with their decompressed size.
    pub(crate) fn with_decompressed_sizes(self, counts_decompressed: bool) -> Self {
        Self { counts_decompressed, ..self }
    }

    /// Returns an owned `TopicPartition`. It does not allocate if the topic has been seen before.
    pub(crate) fn topic_partition(&mut self, topic: &str, partition: i32) -> TopicPartition {
        let name = match self.topics.get(topic) {
            Some(name) => Arc::clone(name),
            None => {
                let name: Arc<str> = topic.into();
                self.topics.insert(Arc::clone(&name));
                name
            }
        };
        TopicPartition { topic: name, partition }
    }

    /// Prepares for the records of a partition from the offset `start` on.
    pub(crate) fn begin(&mut self, place: &TopicPartition, start: i64, is_from_beginning: bool) {
        self.tails.insert(place.clone(), PartitionTail::new(place.clone(), start, is_from_beginning));
    }

    /// Returns the builder of a partition. A new builder starts at offset `from`.
    fn builder_for(&mut self, place: &TopicPartition, from: i64) -> &mut SliceBuilder {
        if self.builders.get(self.last_slot).is_none_or(|builder| builder.place() != place) {
            self.last_slot = self.slots.get(place).copied().unwrap_or_else(|| self.add_builder(place, from));
        }
        &mut self.builders[self.last_slot]
    }

    /// Adds a builder for a partition that is new in this batch, and returns its index.
    fn add_builder(&mut self, place: &TopicPartition, from: i64) -> usize {
        let slot = self.builders.len();
        self.slots.insert(place.clone(), slot);
        let builder =
            SliceBuilder::new(place.clone(), from).with_capacity(self.average_records, self.average_bytes);
        self.builders.push(builder.inflating(self.counts_decompressed));
        slot
    }

    /// Returns the builder of a partition, or the gap if its slice does not end at `offset`.
    pub(crate) fn builder_continuing_at(
        &mut self,
        place: &TopicPartition,
        offset: i64,
    ) -> Result<&mut SliceBuilder, Gap> {
        let builder = self.builder_for(place, offset);
        if builder.to() == offset { Ok(builder) } else { Err(Gap { from: builder.to(), to: offset }) }
    }

    /// Counts a record that the caller has pushed into a slice builder.
    pub(crate) fn count_record(&mut self, bytes: usize, now: Instant) {
        self.rows += 1;
        self.bytes += bytes;
        self.first_record_at.get_or_insert(now);
    }

    /// Drops the collected records of a partition, and returns their number.
    pub(crate) fn discard(&mut self, place: &TopicPartition) -> usize {
        self.tails.remove(place);
        let Some(slot) = self.slots.remove(place) else { return 0 };
        let builder = self.builders.swap_remove(slot);
        // `swap_remove` has moved the last builder into this slot.
        if let Some(moved) = self.builders.get(slot) {
            self.slots.insert(moved.place().clone(), slot);
        }

        self.rows -= builder.len();
        self.bytes = self.bytes.saturating_sub(builder.buffered_bytes());
        if self.rows == 0 {
            self.first_record_at = None;
        }
        builder.len()
    }

    /// Returns whether the batch has reached its limit of rows or bytes.
    pub(crate) fn is_full(&self) -> bool {
        self.rows >= self.limits.rows || self.bytes >= self.limits.bytes
    }

    pub(crate) fn set_bytes_max(&mut self, bytes: usize) {
        self.limits.bytes = bytes;
    }

    /// Returns the bytes that the collected records take, including a fixed overhead for each.
    pub(crate) fn memory(&self) -> usize {
        self.bytes + self.rows * super::backlog::RECORD_OVERHEAD
    }

    /// Returns when the batch should be written if no transaction is running, or `None` if there is nothing
    /// to write.
    pub(crate) fn due_at(&self) -> Option<Instant> {
        let Some(first_record_at) = self.first_record_at else {
            let advances_offsets = !self.builders.iter().all(SliceBuilder::is_untouched);
            return advances_offsets.then_some(self.empty_commit_allowed_at);
        };
        if self.is_full() {
            return Some(first_record_at);
        }

        let linger_ends_at = first_record_at + self.limits.linger.saturating_sub(TIMER_STEP);
        Some(self.pacer.delay(linger_ends_at))
    }

    /// Closes the batch, and returns each partition's slice as one part.
    pub(crate) fn take_parts(&mut self, now: Instant) -> Vec<Part> {
        self.pacer.closed(now, self.is_full());
        self.empty_commit_allowed_at = now + EMPTY_COMMIT_INTERVAL;

        let partitions = self.builders.len().max(1);
        let bytes: usize = self.builders.iter().map(SliceBuilder::bytes).sum();
        self.average_records = self.rows.div_ceil(partitions);
        self.average_bytes = bytes.div_ceil(partitions);

        self.first_record_at = None;
        self.rows = 0;
        self.bytes = 0;
        self.slots.clear();

        let mut parts: Vec<Part> = self
            .builders
            .drain(..)
            .filter(|builder| !builder.is_untouched())
            .map(|builder| match self.tails.get_mut(builder.place()) {
                Some(tail) => tail.finish(builder),
                None => builder.build(),
            })
            .map(|slice| Part::whole(Arc::new(slice)))
            .collect();
        parts.sort_by(|a, b| a.topic_partition().cmp(b.topic_partition()));
        parts
    }

    /// Describes what the batch holds so far for each of its partitions.
    pub(crate) fn collected_records(&self) -> impl Iterator<Item = CollectedRecords<'_>> {
        self.builders.iter().map(|builder| {
            let first = builder.first().map(|(from, timestamp)| FirstRecordTime { from, timestamp });
            CollectedRecords { place: builder.place(), count: builder.len(), first }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adds the records `from..to` of a partition.
    fn gather(batch_builder: &mut BatchBuilder, partition: i32, from: i64, to: i64) {
        let place = batch_builder.topic_partition("t", partition);
        for offset in from..to {
            batch_builder.builder_for(&place, from).push(offset, None, None, None, Some(b"v"), []);
            batch_builder.count_record(1, Instant::now());
        }
    }

    #[test]
    fn gap_after_the_gathered_records_is_detected() {
        let limits = BatchLimits { rows: 10, bytes: 100, linger: Duration::ZERO };
        let mut batch_builder = BatchBuilder::new(limits);
        gather(&mut batch_builder, 0, 0, 10);
        let place = batch_builder.topic_partition("t", 0);
        assert!(batch_builder.builder_continuing_at(&place, 10).is_ok());
        assert_eq!(
            batch_builder.builder_continuing_at(&place, 20).err().map(|gap| gap.from),
            Some(10),
            "10 to 19 were taken"
        );
        assert_eq!(closed(&mut batch_builder), [(0, 0, 10, 10)], "what stands before them is whole");
    }

    #[test]
    fn a_compressed_frame_counts_with_its_payload_and_keeps_its_bytes() {
        let payload = miniz_oxide::deflate::compress_to_vec_zlib(&[b' '; 5000], 6);
        let frame = [&[3, 5][..], &[7; 16], &payload].concat();

        for (inflates, inflated) in [(true, 10_000), (false, 0)] {
            let limits = BatchLimits { rows: 10, bytes: 1000, linger: Duration::ZERO };
            let mut batch_builder = BatchBuilder::new(limits).with_decompressed_sizes(inflates);
            let slice = batch_builder.builder_for(&TopicPartition::new("t", 0), 0);
            slice.push(0, None, None, Some(&frame), Some(&frame), []);
            assert_eq!(slice.buffered_bytes(), 2 * frame.len() + inflated);

            let parts = batch_builder.take_parts(Instant::now());
            assert_eq!(parts[0].records().next().unwrap().value(), Some(&frame[..]));
        }
    }

    #[test]
    fn gathering_costs_no_allocation_for_a_record() {
        let mut batch_builder =
            BatchBuilder::new(BatchLimits { rows: 10_000, bytes: 1 << 20, linger: Duration::ZERO });
        let mut batch = |from: i64| {
            for offset in from..from + 1000 {
                (0..2).for_each(|partition| gather(&mut batch_builder, partition, offset, offset + 1));
            }
            batch_builder.take_parts(Instant::now());
        };
        batch(0);
        let count = allocation_counter::measure(|| batch(1000)).count_total;
        assert!(
            count <= 10,
            "{count} for 2,000 records: each slice should start with the previous one's capacity"
        );
    }

    #[test]
    fn a_timer_that_is_late_does_not_lengthen_the_linger() {
        let linger = Duration::from_millis(5);
        let mut batch_builder = BatchBuilder::new(BatchLimits { rows: 10, bytes: 100, linger });
        let first = Instant::now();
        batch_builder.count_record(1, first);
        assert_eq!(batch_builder.due_at().map(|due| due + TIMER_STEP), Some(first + linger));
    }

    #[test]
    fn only_a_small_batch_that_closely_follows_another_one_waits() {
        let limits = BatchLimits { rows: 2, bytes: 100, linger: Duration::ZERO };
        let mut batch_builder = BatchBuilder::new(limits).with_interval(Duration::from_millis(100));
        let start = Instant::now();
        let at = |milliseconds| start + Duration::from_millis(milliseconds);
        for (case, arrival, records, due) in [
            ("the first record", 0, 1, 0),
            ("a steady stream", 10, 1, 100),
            ("a full batch", 110, 2, 110),
            ("the rest of a backlog", 111, 1, 111),
            ("after a quiet period", 250, 1, 250),
        ] {
            (0..records).for_each(|_| batch_builder.count_record(1, at(arrival)));
            assert_eq!(batch_builder.due_at(), Some(at(due)), "{case}");
            batch_builder.take_parts(at(due));
        }
    }

    fn closed(batch_builder: &mut BatchBuilder) -> Vec<(i32, i64, i64, usize)> {
        let describe = |part: &Part| {
            let interval = part.interval();
            (part.topic_partition().partition, interval.from, interval.to, part.len())
        };
        batch_builder.take_parts(Instant::now()).iter().map(describe).collect()
    }

    #[test]
    fn discarded_records_are_not_in_the_next_batch() {
        let limits = BatchLimits { rows: 10, bytes: 100, linger: Duration::ZERO };
        let mut batch_builder = BatchBuilder::new(limits);
        gather(&mut batch_builder, 0, 5, 10);
        gather(&mut batch_builder, 1, 0, 4);
        let place = batch_builder.topic_partition("t", 0);
        assert_eq!(batch_builder.discard(&place), 5);
        assert!(!batch_builder.is_full());
        // The partition comes back at the offset where it was.
        gather(&mut batch_builder, 0, 5, 8);
        // The other partition continues where it was, although its builder has moved.
        gather(&mut batch_builder, 1, 4, 6);
        assert_eq!(closed(&mut batch_builder), [(0, 5, 8, 3), (1, 0, 6, 6)]);
        assert_eq!(closed(&mut batch_builder), []);
    }
}
