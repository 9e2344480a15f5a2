//! Stored dead letters: how to query them, and how to replay them into the target.
//!
//! Invariant: a dead letter changes to `replayed` only from `new`. That happens in the transaction that
//! writes its rows, while it holds the lock on the partition's offset row.

mod bad_letters;
mod checks;
mod headers;
mod locked_letters;
mod log;
mod order;
mod passes;
mod replay;
mod report;
mod transaction;

pub use replay::{AcceptedRisks, RecordReadSettings, replay};
pub use report::{NotReplayedReason, ReplayReport};

use std::sync::Arc;

use async_trait::async_trait;

use crate::model::batch::{Part, PartitionTail, SliceBuilder};
use crate::model::error::{Failure, Reason};
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::store::controls::{EventFilter, StoredEvent};
use crate::model::store::events::EventKind;

/// The status of a dead letter that has been neither replayed nor discarded.
pub const NEW: &str = "new";
/// The status of a dead letter whose rows have been written.
pub const REPLAYED: &str = "replayed";
/// The status of a dead letter that an operator has discarded.
pub const DISCARDED: &str = "discarded";

/// The kind of the event that records a deletion. Its old and new offsets enclose the deleted dead letters.
pub const DEAD_LETTERS_DELETED: &str = EventKind::DeadLettersDeleted.name();

/// Every offset of a partition.
pub const EVERY_OFFSET: Interval = Interval { from: 0, to: i64::MAX };

/// A filter for the dead letters of a consumer group. A dead letter must match all fields that are set.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct DeadLetterFilter {
    /// The positions to match, each a topic with an optional partition and an optional offset. An empty list
    /// matches all positions.
    pub places: Vec<(String, Option<i32>, Option<i64>)>,
    /// The reason code to match.
    pub reason: Option<String>,
    /// The affected column to match.
    pub column: Option<String>,
    /// The status to match.
    pub status: Option<String>,
}

/// The number of a partition's dead letters that have the same reason and column.
#[derive(Clone, Debug)]
pub struct DeadLetterTally {
    /// The partition.
    pub place: TopicPartition,
    /// The reason code.
    pub reason: String,
    /// The affected column, if known.
    pub column: Option<String>,
    /// The number of dead letters.
    pub letters: i64,
}

/// A stored dead letter without its record's content. Times are in milliseconds since the Unix epoch, by the
/// database's clock.
#[derive(Clone, Debug)]
pub struct DeadLetterMetadata {
    /// The record's offset.
    pub offset: i64,
    /// The status, which is [`NEW`], [`REPLAYED`] or [`DISCARDED`].
    pub status: String,
    /// The reason code.
    pub reason: String,
    /// The SQLSTATE, if the server rejected the record.
    pub sql_state: Option<String>,
    /// The affected table, if known.
    pub table: Option<String>,
    /// The affected column, if known.
    pub column: Option<String>,
    /// How many times a sink has saved this record as a dead letter.
    pub attempts: i64,
    /// When a sink last saved this record as a dead letter.
    pub last_seen: i64,
    /// The total size of the record's key, value and headers.
    pub bytes: i64,
}

/// What a replay keeps of [`DeadLetterMetadata`]. It holds one for each dead letter of a partition.
struct ListedLetter {
    offset: i64,
    last_seen: i64,
    bytes: i64,
    /// Whether it was rejected for a reason that encoding it does not show.
    is_found_by_write: bool,
}

impl ListedLetter {
    fn new(letter: &DeadLetterMetadata) -> Self {
        use Reason::{Check, ForeignKey, MissingRow, Rejected, ServerData, Trigger, Unique};

        let reasons = [MissingRow, Unique, ForeignKey, Check, Trigger, ServerData, Rejected];
        let is_found_by_write = reasons.iter().any(|reason| reason.code() == letter.reason);
        Self { offset: letter.offset, last_seen: letter.last_seen, bytes: letter.bytes, is_found_by_write }
    }
}

/// The record of a stored dead letter. It does not implement `Debug`, because it must never be logged.
pub struct DeadLetterContent {
    /// The record's offset.
    pub offset: i64,
    /// The record's timestamp.
    pub timestamp: Option<i64>,
    /// The record's key.
    pub key: Option<Vec<u8>>,
    /// The record's value.
    pub value: Option<Vec<u8>>,
    /// The record's headers, in the format of [`crate::DeadLetter::headers`].
    pub headers: Option<Vec<u8>>,
}

/// Rebuilds the records of dead letters. `contents` must be sorted by offset.
///
/// # Errors
/// Returns `Fatal` if stored headers cannot be parsed.
pub fn records(place: &TopicPartition, contents: &[DeadLetterContent]) -> Result<Part, Failure> {
    let mut slice = SliceBuilder::new(place.clone(), contents.first().map_or(0, |first| first.offset));
    for DeadLetterContent { offset, timestamp, key, value, headers } in contents {
        let headers = headers.as_deref().map_or(Some(Vec::new()), headers::read).ok_or_else(|| {
            Failure::fatal(format!(
                "{place}@{offset}: record_headers of this dead letter was modified and cannot be read. \
                 Restore it, or set it to NULL to replay the record without its headers"
            ))
        })?;
        slice.push(*offset, *timestamp, None, key.as_deref(), value.as_deref(), headers);
    }

    // The records between dead letters are unknown, so a tombstone among them counts as one after a gap.
    let slice = PartitionTail::new(place.clone(), 0, false).finish(slice);
    Ok(Part::whole(Arc::new(slice)))
}

/// A partition's stored offset, with its resets and replays.
#[derive(Clone, Debug)]
pub struct OffsetHistory {
    /// The next offset to read.
    pub offset: i64,
    /// The id of the topic that the offset belongs to.
    pub topic_id: Option<String>,
    /// The sink's name and its target.
    pub sink: Option<String>,
    /// The time and the new offset of each reset.
    pub resets: Vec<(i64, i64)>,
    /// The number of transactions that have replayed dead letters of the partition.
    pub replays: usize,
}

impl OffsetHistory {
    /// Returns whether the partition was reset to or before a dead letter after that was last saved. If its
    /// record had been bad again, it would have been saved again.
    fn went_back_before(&self, letter: &ListedLetter) -> bool {
        self.resets.iter().any(|(at, to)| *at >= letter.last_seen && *to <= letter.offset)
    }
}

/// Access to the dead letters of a store's consumer group.
///
/// # Errors
/// Every method returns the classified database error.
#[async_trait]
pub trait DeadLetterStore: Send + Sync {
    /// Counts the selected dead letters. The result is sorted by partition.
    async fn count(&self, selection: &DeadLetterFilter) -> Result<Vec<DeadLetterTally>, Failure>;

    /// Returns the first `limit` selected dead letters of a partition within these offsets, in offset order.
    async fn list(
        &self,
        selection: &DeadLetterFilter,
        place: &TopicPartition,
        within: Interval,
        limit: usize,
    ) -> Result<Vec<DeadLetterMetadata>, Failure>;

    /// Returns the records of the dead letters at these offsets, in offset order. `offsets` is never empty.
    async fn contents(
        &self,
        place: &TopicPartition,
        offsets: &[i64],
    ) -> Result<Vec<DeadLetterContent>, Failure>;

    /// Atomically discards the selected dead letters that are new, and records an event for each partition.
    /// Returns how many were discarded.
    async fn discard(&self, selection: &DeadLetterFilter, why: &str) -> Result<u64, Failure>;

    /// Atomically deletes the dead letters at these offsets unless they are new, and records an event. `offsets`
    /// is sorted and never empty. Returns how many were deleted. The default implementation fails.
    async fn delete(&self, place: &TopicPartition, offsets: &[i64], why: &str) -> Result<u64, Failure> {
        let _ = (place, offsets, why);
        Err(Failure::fatal("this store does not support dead-letters delete; nothing was done"))
    }

    /// Reads a partition's history without a lock. Returns `None` if the partition has no stored offset.
    async fn history(&self, place: &TopicPartition) -> Result<Option<OffsetHistory>, Failure>;

    /// Returns whether an operator has paused the partition. It takes no lock, so [`ReplayOperations::mark`]
    /// must fail for a paused partition too. The default is for stores that cannot be paused.
    async fn is_paused(&self, place: &TopicPartition) -> Result<bool, Failure> {
        let _ = place;
        Ok(false)
    }

    /// Returns the selected events, the newest first. Without them, a replay takes skipped records for
    /// written.
    #[doc(hidden)]
    async fn read_events(&self, _filter: &EventFilter) -> Result<Vec<StoredEvent>, Failure> {
        Ok(Vec::new())
    }

    /// Returns whether the events show which resets have led to another log. Otherwise, any reset may have.
    #[doc(hidden)]
    fn records_replaced_logs(&self) -> bool {
        false
    }
}

/// The operations on dead letters that a replay runs in the transaction of their rows.
///
/// # Errors
/// Every method returns the classified database error.
#[async_trait]
pub trait ReplayOperations<Tx>: DeadLetterStore {
    /// Locks the partition's offset row and then reads its history. The lock excludes sinks, resets and other
    /// replays.
    async fn lock(&self, tx: &mut Tx, place: &TopicPartition) -> Result<Option<OffsetHistory>, Failure>;

    /// Arranges that a COMMIT of the sink would stop the partition with this reason. Returns false if the store
    /// has no need for that. Otherwise the dead letters must be marked after their rows are written.
    #[doc(hidden)]
    async fn prepare_stop(
        &self,
        _tx: &mut Tx,
        _place: &TopicPartition,
        _reason: &str,
    ) -> Result<bool, Failure>
    where
        Tx: Send,
    {
        Ok(false)
    }

    /// Marks the dead letters at these offsets as replayed if they are new, and increments
    /// [`OffsetHistory::replays`]. Returns how many were marked.
    async fn mark(
        &self,
        tx: &mut Tx,
        place: &TopicPartition,
        offsets: &[i64],
        note: &str,
    ) -> Result<u64, Failure>;
}
