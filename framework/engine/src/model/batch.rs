//! Slices, parts and batches, which hold the records that one transaction writes.
//!
//! A *slice* holds consecutive records of one partition. It is immutable once built, so a retry writes
//! identical rows. A *part* is a range of a slice's records, together with the interval of offsets that it
//! covers. A *batch* consists of the parts of one transaction, at most one per partition.

mod part;
mod tail;
mod unreadable_headers;
pub use part::{Part, RecordIter};
pub use tail::PartitionTail;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::hash::{Hash, Hasher};
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, PoisonError};

use self::tail::SliceLead;
use self::unreadable_headers::UnreadableHeaders;
use crate::model::custom_sink::AfterCommit;
use crate::model::dead_letter::DeadLetter;
use crate::model::error::BadRecord;
use crate::model::position::{Interval, after};
use crate::model::record::{Headers, Record, TopicPartition};
use crate::model::schemas::SchemaLookups;
use crate::model::settings::OnBadRecord;
use crate::model::unknown_fields::TopicField;

/// A range of bytes in a slice's arena.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ArenaSpan {
    start: u32,
    end: u32,
}

impl ArenaSpan {
    #[inline]
    pub(crate) fn of<'a>(&self, arena: &'a [u8]) -> &'a [u8] {
        arena.get(self.start as usize..self.end as usize).unwrap_or_default()
    }
}

/// The location of a header's name and value in a slice's arena.
#[derive(Clone, Copy, Debug)]
pub(crate) struct HeaderSpan {
    pub(crate) name: ArenaSpan,
    pub(crate) value: Option<ArenaSpan>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct RecordEntry {
    pub(crate) offset: i64,
    timestamp: Option<i64>,
    leader_epoch: Option<i32>,
    key: Option<ArenaSpan>,
    value: Option<ArenaSpan>,
    headers: (u32, u32),
}

/// The leader epoch and timestamp at the end of a slice. They are stored together with the offset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct SliceEnd {
    /// The leader epoch of the last record, or a later one if offsets without records follow it. It is `None`
    /// if the brokers report no epochs. In that case it is stored as NULL and is not checked.
    pub leader_epoch: Option<i32>,
    /// The timestamp of the last record, in milliseconds since the Unix epoch.
    pub timestamp: Option<i64>,
}

/// The records of one partition in one batch, in offset order. Their bytes are copied once from librdkafka
/// into a single buffer, the arena.
pub struct Slice {
    place: TopicPartition,
    interval: Interval,
    lead: SliceLead,
    /// Whether the topic is known not to be compacted. That is found out only if it matters.
    is_uncompacted: AtomicBool,
    end: SliceEnd,
    entries: Vec<RecordEntry>,
    headers: Vec<HeaderSpan>,
    /// The records whose headers are not in `headers`, in offset order.
    unreadable_headers: Vec<UnreadableHeaders>,
    arena: Vec<u8>,
    lookups: SchemaLookups,
}

impl Slice {
    /// Returns the topic and partition.
    pub fn topic_partition(&self) -> &TopicPartition {
        &self.place
    }

    /// Returns the interval of offsets that the slice covers.
    pub fn interval(&self) -> Interval {
        self.interval
    }

    /// Returns the number of records. It is less than the length of the interval if some offsets have no
    /// record.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Returns whether the slice has no records. It may still advance the offset.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Returns the offset of the record at `index`.
    pub fn offset(&self, index: usize) -> Option<i64> {
        self.entries.get(index).map(|entry| entry.offset)
    }

    /// Returns the index of the record with this offset.
    pub fn index_of(&self, offset: i64) -> Option<usize> {
        self.entries.binary_search_by_key(&offset, |entry| entry.offset).ok()
    }

    /// Returns the record at `index`.
    pub fn record(&self, index: usize) -> Option<Record<'_>> {
        self.entries.get(index).map(|entry| self.view(entry))
    }

    #[inline]
    fn view(&self, entry: &RecordEntry) -> Record<'_> {
        let (first, last) = entry.headers;
        Record {
            place: &self.place,
            lookups: &self.lookups,
            slice: self,
            offset: entry.offset,
            timestamp: entry.timestamp,
            key: entry.key.map(|span| span.of(&self.arena)),
            value: entry.value.map(|span| span.of(&self.arena)),
            headers: Headers {
                arena: &self.arena,
                spans: self.headers.get(first as usize..last as usize).unwrap_or_default(),
            },
        }
    }
}

/// Two slices are equal if they cover the same offsets. A Kafka log is immutable, so the bytes need no
/// comparison.
impl PartialEq for Slice {
    fn eq(&self, other: &Self) -> bool {
        self.place == other.place
            && self.interval == other.interval
            && self.entries.len() == other.entries.len()
            && self.entries.iter().zip(&other.entries).all(|(a, b)| a.offset == b.offset)
    }
}

impl Eq for Slice {}

impl Hash for Slice {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.place.hash(state);
        self.interval.hash(state);
        self.entries.len().hash(state);
    }
}

impl fmt::Debug for Slice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Slice({}@{}, {} records)", self.place, self.interval, self.entries.len())
    }
}

/// Collects the records of one partition while the previous batch commits.
pub struct SliceBuilder {
    slice: Slice,
    inflates: bool,
}

impl SliceBuilder {
    /// Creates an empty slice that starts at `from`, the offset at which the previous slice ended.
    pub fn new(place: TopicPartition, from: i64) -> Self {
        let slice = Slice {
            place,
            interval: Interval::empty(from),
            lead: SliceLead::at(from, from == 0),
            is_uncompacted: AtomicBool::new(false),
            end: SliceEnd::default(),
            entries: Vec::new(),
            headers: Vec::new(),
            unreadable_headers: Vec::new(),
            arena: Vec::new(),
            lookups: SchemaLookups::default(),
        };
        Self { slice, inflates: false }
    }

    /// Has an empty builder decompress the frames of AWS Glue as they arrive, so that their size is known.
    pub(crate) fn inflating(self, inflates: bool) -> Self {
        Self { inflates, ..self }
    }

    /// Reserves capacity for this many records and bytes.
    pub(crate) fn with_capacity(mut self, records: usize, bytes: usize) -> Self {
        self.slice.entries.reserve(records);
        self.slice.arena.reserve(bytes);
        self
    }

    /// Appends a record. The caller must have checked that its offset is not below [`SliceBuilder::to`].
    pub fn push<'h>(
        &mut self,
        offset: i64,
        timestamp: Option<i64>,
        leader_epoch: Option<i32>,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: impl IntoIterator<Item = (&'h [u8], Option<&'h [u8]>)>,
    ) {
        if self.inflates {
            self.slice.lookups.inflated.add(offset, key, value);
        }

        let entry = self.copy_entry(offset, timestamp, leader_epoch, key, value, headers);
        self.slice.entries.push(entry);
        self.slice.interval.to = after(offset);
        self.slice.end = SliceEnd { leader_epoch, timestamp };
    }

    /// Copies the bytes of a record into the arena, and returns its entry.
    #[inline]
    fn copy_entry<'h>(
        &mut self,
        offset: i64,
        timestamp: Option<i64>,
        leader_epoch: Option<i32>,
        key: Option<&[u8]>,
        value: Option<&[u8]>,
        headers: impl IntoIterator<Item = (&'h [u8], Option<&'h [u8]>)>,
    ) -> RecordEntry {
        let key = key.map(|bytes| self.copy(bytes));
        let value = value.map(|bytes| self.copy(bytes));
        let first = self.slice.headers.len() as u32;
        for (name, value) in headers {
            let span = HeaderSpan { name: self.copy(name), value: value.map(|bytes| self.copy(bytes)) };
            self.slice.headers.push(span);
        }
        let headers = (first, self.slice.headers.len() as u32);
        RecordEntry { offset, timestamp, leader_epoch, key, value, headers }
    }

    /// Advances to `offset` without a record. This happens at the end of a partition, after control records
    /// or a compacted tail. The leader epoch is cleared, because no record has one for the new end.
    pub fn pass_to(&mut self, offset: i64) {
        self.pass_to_epoch(offset, None);
    }

    /// Like [`Self::pass_to`], for an offset whose leader epoch is known.
    pub(crate) fn pass_to_epoch(&mut self, offset: i64, leader_epoch: Option<i32>) {
        if offset > self.slice.interval.to {
            self.slice.interval.to = offset;
            self.slice.end.leader_epoch = leader_epoch;
        }
    }

    fn copy(&mut self, bytes: &[u8]) -> ArenaSpan {
        let start = self.slice.arena.len() as u32;
        self.slice.arena.extend_from_slice(bytes);
        ArenaSpan { start, end: self.slice.arena.len() as u32 }
    }

    /// Returns the topic and partition.
    pub fn place(&self) -> &TopicPartition {
        &self.slice.place
    }

    /// Returns the next offset to read.
    pub fn to(&self) -> i64 {
        self.slice.interval.to
    }

    /// Returns the number of records so far.
    pub fn len(&self) -> usize {
        self.slice.entries.len()
    }

    /// Returns the offset at which the slice begins and the timestamp of its first record, or `None` if it
    /// has no records.
    pub(crate) fn first(&self) -> Option<(i64, Option<i64>)> {
        self.slice.entries.first().map(|entry| (self.slice.interval.from, entry.timestamp))
    }

    /// Returns whether the slice has no records. Its offset may have advanced all the same.
    pub fn is_empty(&self) -> bool {
        self.slice.entries.is_empty()
    }

    /// Returns whether the slice has no records and its offset has not advanced.
    pub fn is_untouched(&self) -> bool {
        self.slice.interval.is_empty()
    }

    /// Returns the total size of the keys, values and headers.
    pub fn bytes(&self) -> usize {
        self.slice.arena.len()
    }

    /// Returns the size of the payloads that were decompressed as they arrived.
    pub(crate) fn inflated_bytes(&self) -> usize {
        self.slice.lookups.inflated.bytes()
    }

    /// Returns the size of the records together with their decompressed payloads.
    pub(crate) fn buffered_bytes(&self) -> usize {
        self.bytes() + self.inflated_bytes()
    }

    /// Returns the finished slice.
    pub fn build(self) -> Slice {
        self.slice
    }
}

/// The result of [`crate::Sink::encode`]. It holds any value that the sink needs to write the batch, such as
/// wire bytes or arrays of parameters.
#[derive(Default)]
pub struct Encoded {
    value: Option<Box<dyn Any + Send + Sync>>,
    statements: Option<Vec<StatementId>>,
    rows: Option<usize>,
    pub(super) has_record_handler: bool,
}

/// Identifies one of a sink's statements by the number of its target and by what it does there.
pub(crate) type StatementId = (usize, &'static str);

impl Encoded {
    /// Wraps a value that `write` can later get from [`Batch::encoded`].
    pub fn new<T: Any + Send + Sync>(value: T) -> Self {
        Self { value: Some(Box::new(value)), ..Self::default() }
    }

    /// Names the statements that write the batch, each by the number of its target and by what it does there.
    /// A failing record is compared only with records that use the same statements.
    #[doc(hidden)]
    #[must_use]
    pub fn with_statements(self, statements: Vec<(usize, &'static str)>) -> Self {
        Self { statements: Some(statements), ..self }
    }

    /// Sets the number of rows that the batch writes or deletes, for messages.
    #[doc(hidden)]
    #[must_use]
    pub fn with_rows(self, rows: Option<usize>) -> Self {
        Self { rows, ..self }
    }
}

/// The result of encoding a batch. It is valid only for the sink instance that produced it.
pub(crate) struct EncodingResult {
    pub(crate) sink_number: u64,
    /// The error holds the records that could not be encoded.
    pub(crate) verdict: Result<(), Vec<BadRecord>>,
}

/// The parts of one transaction, at most one per partition, sorted by partition.
pub struct Batch {
    parts: Vec<Part>,
    encoded: Encoded,
    pub(crate) last_encoding: Option<EncodingResult>,
    /// Whether the writer is searching this batch for bad records.
    suspected: bool,
    /// See [`Batch::allows_deferred_advice`].
    pub(crate) allows_deferred_advice: bool,
    /// The work that the last successful write has registered.
    after_commit: Mutex<Vec<AfterCommit>>,
    /// The columns that were added for these records, until the writer has reported them.
    pub(crate) added_columns: Vec<TopicField>,
}

impl Batch {
    /// Creates a batch. The parts are sorted by partition, because offset rows are locked in that order.
    pub fn new(mut parts: Vec<Part>) -> Self {
        parts.sort_by(|a, b| a.topic_partition().cmp(b.topic_partition()));
        Self {
            parts,
            encoded: Encoded::default(),
            last_encoding: None,
            suspected: false,
            allows_deferred_advice: false,
            after_commit: Mutex::default(),
            added_columns: Vec::new(),
        }
    }

    /// Returns whether the last encoding succeeded.
    pub(crate) fn is_encoded(&self) -> bool {
        self.last_encoding.as_ref().is_some_and(|encoding| encoding.verdict.is_ok())
    }

    /// Returns whether the last encoding found bad records.
    pub(crate) fn encoding_failed(&self) -> bool {
        self.last_encoding.as_ref().is_some_and(|encoding| encoding.verdict.is_err())
    }

    /// Returns whether the sink may [defer](BadRecord::defer_advice) the advice for the bad records that it
    /// finds while it encodes this batch.
    #[doc(hidden)]
    pub fn allows_deferred_advice(&self) -> bool {
        self.allows_deferred_advice
    }

    /// Sets the work that runs if this write is committed, and returns the earlier work.
    #[doc(hidden)]
    pub fn replace_after_commit(&self, work: Vec<AfterCommit>) -> Vec<AfterCommit> {
        std::mem::replace(&mut self.after_commit.lock().unwrap_or_else(PoisonError::into_inner), work)
    }

    /// Returns the parts, sorted by partition.
    pub fn parts(&self) -> &[Part] {
        &self.parts
    }

    /// Iterates over the records to write, partition by partition and in offset order within each. Bad
    /// records and duplicates are left out.
    pub fn records(&self) -> impl Iterator<Item = Record<'_>> {
        self.parts.iter().flat_map(Part::records)
    }

    /// Returns the number of records to write.
    pub fn len(&self) -> usize {
        self.parts.iter().map(Part::len).sum()
    }

    /// Returns the number of records that were read, including bad records and duplicates.
    pub fn read(&self) -> usize {
        self.parts.iter().map(Part::read).sum()
    }

    /// Returns the bad records as dead letters, in the order of the batch.
    pub fn dead_letters(&self) -> Vec<DeadLetter<'_>> {
        let of_part = |part| Part::bad_records(part).map(|(record, bad)| DeadLetter::new(record, bad));
        self.parts.iter().flat_map(of_part).collect()
    }

    /// Returns the bad records that must be saved, given the sink's policy.
    pub(crate) fn dead_letters_under(&self, policy: OnBadRecord) -> Vec<DeadLetter<'_>> {
        let saved = self.parts.iter().flat_map(|part| {
            let policy_of = move |bad: &BadRecord| part.policy_at(bad.offset, policy);
            part.bad_records().filter(move |(_, bad)| policy_of(bad) == OnBadRecord::DeadLetter)
        });
        saved.map(|(record, bad)| DeadLetter::new(record, bad)).collect()
    }

    /// Returns whether there are no records to write.
    pub fn is_empty(&self) -> bool {
        self.parts.iter().all(Part::is_empty)
    }

    /// Returns the total size of the keys, values and headers.
    pub fn bytes(&self) -> usize {
        self.parts.iter().map(Part::bytes).sum()
    }

    /// Returns whether the batch has a single partition and some of its records were rejected before.
    ///
    /// A sink that can identify those records within its transaction may return all of them at once as
    /// [`crate::SinkError::Bad`]. Each must be a record that the database rejected on its own, after all
    /// earlier records had been written. Otherwise the framework bisects the batch, with one transaction per
    /// half.
    pub fn is_suspected(&self) -> bool {
        self.suspected && self.parts.len() == 1
    }

    /// Like [`Self::is_suspected`], but for any number of partitions.
    #[doc(hidden)]
    pub fn has_failed_before(&self) -> bool {
        self.suspected
    }

    /// Replaces the set of records that are left out as duplicates. If the set changes, the encoded form of
    /// the batch is discarded.
    pub(crate) fn leave_out(&mut self, duplicates: &BTreeMap<TopicPartition, Vec<i64>>) {
        for part in &mut self.parts {
            let offsets = duplicates.get(part.topic_partition()).cloned().unwrap_or_default();
            if part.duplicates != offsets {
                part.duplicates = offsets;
                (self.encoded, self.last_encoding) = (Encoded::default(), None);
            }
        }
    }

    /// Discards the encoded form, because another instance of the sink is going to write the batch.
    pub(crate) fn forget_encoding(&mut self) {
        (self.encoded, self.last_encoding) = (Encoded::default(), None);
    }

    /// Returns a batch in which all but these records are left out. It is meant for encoding, and must not be
    /// written.
    pub(crate) fn with_only(&self, records: &[BadRecord]) -> Self {
        let mut kept = BTreeMap::<_, BTreeSet<_>>::new();
        for bad in records {
            kept.entry(&bad.place).or_default().insert(bad.offset);
        }

        let mut parts = Vec::new();
        for part in &self.parts {
            let Some(kept) = kept.get(part.topic_partition()) else { continue };
            let offsets = part.records().map(|record| record.offset());

            let mut reduced = part.clone();
            reduced.duplicates.extend(offsets.filter(|offset| !kept.contains(offset)));
            reduced.duplicates.sort_unstable();
            parts.push(reduced);
        }
        Self::new(parts)
    }

    /// Marks the batch as containing records that were rejected before. This is meant for the framework and
    /// for tests of a sink.
    pub fn suspect(&mut self) {
        self.suspected = true;
    }

    /// Returns the value that [`crate::Sink::encode`] produced for this batch, if it has the type `T`.
    pub fn encoded<T: Any>(&self) -> Option<&T> {
        self.encoded.value.as_ref()?.downcast_ref()
    }

    /// Stores the result of [`crate::Sink::encode`] in the batch.
    pub fn set_encoded(&mut self, encoded: Encoded) {
        self.encoded = encoded;
    }

    /// Returns whether the sink calls a handler for each single record of this batch.
    pub(crate) fn has_record_handler(&self) -> bool {
        self.encoded.has_record_handler
    }

    /// Returns the number of rows of this batch, if the sink counted them when it encoded it.
    pub(crate) fn rows(&self) -> Option<usize> {
        self.encoded.rows
    }

    /// Returns the statements that write this batch, if the sink named them when it encoded it.
    pub(crate) fn statements(&self) -> Option<&[StatementId]> {
        self.encoded.statements.as_deref()
    }
}

impl fmt::Debug for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(&self.parts).finish()
    }
}
