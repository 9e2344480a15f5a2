//! Dead letters that are kept: what a store tells of them, and their way into the target.
//!
//! Invariant: a letter becomes `replayed` only from `new`, in the transaction that writes its rows, while that holds the row of its partition's offset.

mod headers;
mod order;
mod replay;
mod report;
mod transaction;

pub use replay::{Permissions, Reading, replay};
pub use report::{Obstacle, Report};

use std::sync::Arc;

use async_trait::async_trait;

use crate::model::batch::{Part, SliceBuilder};
use crate::model::error::Failure;
use crate::model::position::Interval;
use crate::model::record::TopicPartition;

/// The status of a letter that nobody has dealt with.
pub const NEW: &str = "new";
/// Of one whose rows were written.
pub const REPLAYED: &str = "replayed";
/// Of one that a person gave up.
pub const DISCARDED: &str = "discarded";

/// Every offset of a partition.
pub const EVERY_OFFSET: Interval = Interval { from: 0, to: i64::MAX };

/// Which letters of a group are meant: those of which all of this holds.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Selection {
    /// Any of these: a topic, perhaps a partition of it, perhaps an offset in that. Empty for everywhere.
    pub places: Vec<(String, Option<i32>, Option<i64>)>,
    /// The code of what is wrong.
    pub reason: Option<String>,
    /// The column concerned.
    pub column: Option<String>,
    /// The status.
    pub status: Option<String>,
}

/// How many letters of a partition have the same wrong with them.
#[derive(Clone, Debug)]
pub struct Count {
    /// The partition.
    pub place: TopicPartition,
    /// The code.
    pub reason: String,
    /// The column concerned.
    pub column: Option<String>,
    /// How many.
    pub letters: i64,
}

/// A letter without its content. Times are milliseconds since the epoch by the database's clock.
#[derive(Clone, Debug)]
pub struct Letter {
    /// Its offset.
    pub offset: i64,
    /// [`NEW`], [`REPLAYED`] or [`DISCARDED`].
    pub status: String,
    /// The code of what was wrong.
    pub reason: String,
    /// SQLSTATE when the server refused it.
    pub sql_state: Option<String>,
    /// Table concerned.
    pub table: Option<String>,
    /// Column concerned.
    pub column: Option<String>,
    /// How often a sink has passed over it.
    pub attempts: i64,
    /// When that was last.
    pub last_seen: i64,
    /// Of its key, value and headers.
    pub bytes: i64,
}

/// The record of a letter. Without `Debug`: it must not reach a log.
pub struct Content {
    /// Its offset.
    pub offset: i64,
    /// Its timestamp.
    pub timestamp: Option<i64>,
    /// Its key.
    pub key: Option<Vec<u8>>,
    /// Its value.
    pub value: Option<Vec<u8>>,
    /// See [`crate::DeadLetter::headers`].
    pub headers: Option<Vec<u8>>,
}

/// Contents in the order of their offsets as the records that they were.
///
/// # Errors
/// `Fatal` for headers that cannot be read.
pub fn records(place: &TopicPartition, contents: &[Content]) -> Result<Part, Failure> {
    let mut slice = SliceBuilder::new(place.clone(), contents.first().map_or(0, |first| first.offset));
    for Content { offset, timestamp, key, value, headers } in contents {
        let headers = headers.as_deref().map_or(Some(Vec::new()), headers::read).ok_or_else(|| {
            Failure::fatal(format!(
                "{place}@{offset}: record_headers of this dead letter was modified and cannot be read; \
                 restore it, or set it to NULL"
            ))
        })?;
        slice.push(*offset, *timestamp, None, key.as_deref(), value.as_deref(), headers);
    }
    Ok(Part::whole(Arc::new(slice.build())))
}

/// A partition's stored offset, and what people did to the partition.
#[derive(Clone, Debug)]
pub struct History {
    /// Next offset to read.
    pub offset: i64,
    /// The id of the topic that it belongs to.
    pub topic_id: Option<String>,
    /// The sink's name and its target.
    pub sink: Option<String>,
    /// When the offset was reset, and where to.
    pub resets: Vec<(i64, i64)>,
    /// How many transactions have replayed letters of it.
    pub replays: usize,
}

impl History {
    /// Whether the partition was put back before a letter since that was kept. Had its record been bad again, it would have been kept again.
    fn went_back_before(&self, letter: &Letter) -> bool {
        self.resets.iter().any(|(at, to)| *at >= letter.last_seen && *to <= letter.offset)
    }
}

/// The dead letters of a store's group.
///
/// # Errors
/// The database's, by class.
#[async_trait]
pub trait Letters: Send + Sync {
    /// How many there are, in the order of partitions.
    async fn count(&self, selection: &Selection) -> Result<Vec<Count>, Failure>;

    /// The first `limit` of a partition within these offsets, in order.
    async fn list(
        &self,
        selection: &Selection,
        place: &TopicPartition,
        within: Interval,
        limit: usize,
    ) -> Result<Vec<Letter>, Failure>;

    /// The records at these offsets, in order; never asked for none.
    async fn contents(&self, place: &TopicPartition, offsets: &[i64]) -> Result<Vec<Content>, Failure>;

    /// Gives up those that are new, all or none, with an event for each partition. Answers how many.
    async fn discard(&self, selection: &Selection, why: &str) -> Result<u64, Failure>;

    /// Without a lock; none for a partition without a stored offset.
    async fn history(&self, place: &TopicPartition) -> Result<Option<History>, Failure>;

    /// Returns whether an operator has paused the partition. It takes no lock, so [`Replayable::mark`] must
    /// fail for a paused partition too. The default is for stores that cannot be paused.
    async fn is_paused(&self, place: &TopicPartition) -> Result<bool, Failure> {
        let _ = place;
        Ok(false)
    }
}

/// What a replay does to them in the transaction of its rows.
///
/// # Errors
/// The database's, by class.
#[async_trait]
pub trait Replayable<Tx>: Letters {
    /// Locks the row of the partition's offset, which shuts out sinks, resets and other replays, and then reads.
    async fn lock(&self, tx: &mut Tx, place: &TopicPartition) -> Result<Option<History>, Failure>;

    /// Makes those of them replayed that are new, and counts one of [`History::replays`]. Answers how many they were.
    async fn mark(
        &self,
        tx: &mut Tx,
        place: &TopicPartition,
        offsets: &[i64],
        note: &str,
    ) -> Result<u64, Failure>;
}
