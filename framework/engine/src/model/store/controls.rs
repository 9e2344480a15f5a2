//! What operators can do beyond moving offsets: read the events, pause, and dead-letter a range of records.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;

use async_trait::async_trait;

use super::copies::OriginalOffsets;
use super::events::EventKind;
use super::leader_epochs::LeaderEpochs;
use super::operator_rules::{CommandError, OffsetMove, ResetRequest};
use super::pauses::{PauseScope, Pauses};
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::unknown_fields::RecentField;

/// The kind of the event that `resume --dead-letter` writes. Its old and new offsets are the bounds of the
/// range.
pub const DEAD_LETTER_RANGE: &str = EventKind::DeadLetterRange.name();

/// The partition number of an event that applies to a whole topic or to a whole sink.
pub const ALL_PARTITIONS: i32 = -1;

/// A row of `oncesink_events`.
#[derive(Clone, Debug, Default, PartialEq, Eq, serde::Serialize)]
#[non_exhaustive]
pub struct StoredEvent {
    /// Increases with every event of a table.
    pub id: i64,
    /// Milliseconds since the epoch, by the database's clock.
    pub at_ms: i64,
    /// The user and host of the command or process that wrote it.
    pub who: String,
    /// The consumer group.
    pub group: String,
    /// `None` if the event applies to the whole sink.
    pub topic: Option<String>,
    /// `None` if the event applies to a whole topic or to the whole sink.
    pub partition: Option<i32>,
    /// For example `paused`, `resumed`, `skipped` or `reset`.
    pub kind: String,
    /// The stored offset before the event.
    pub old_offset: Option<i64>,
    /// The stored offset after the event.
    pub new_offset: Option<i64>,
    /// The operator's explanation, or oncesink's own.
    pub reason: String,
}

/// Selects events. The default selects all of them.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct EventFilter {
    /// Only the events of this consumer group.
    pub group: Option<String>,
    /// Only the events that apply to one of these topics or partitions.
    pub places: Vec<(String, Option<i32>)>,
    /// Only the events of one of these kinds.
    pub kinds: Vec<String>,
}

impl EventFilter {
    /// Selects the events of one consumer group, or of all groups.
    pub fn of_group(group: Option<&str>) -> Self {
        Self { group: group.map(str::to_owned), ..Self::default() }
    }
}

/// What a running sink needs to know to follow `resume --dead-letter`.
#[async_trait]
pub trait DeadLetterRangeSource: Send + Sync {
    /// Returns for each partition the offset before which bad records are saved as dead letters, whatever
    /// `on_bad_record` and `bad_records_max` say.
    ///
    /// # Errors
    /// Returns the classified database error.
    async fn dead_letter_ranges(&self) -> Result<HashMap<TopicPartition, i64>, Failure>;
}

impl fmt::Debug for dyn DeadLetterRangeSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DeadLetterRanges")
    }
}

/// The controls of a store's consumer group.
///
/// # Errors
/// Every method returns the classified database error.
#[async_trait]
pub trait OperatorControls: DeadLetterRangeSource {
    /// Returns the latest `limit` events that the filter selects, the newest first.
    async fn events(&self, filter: &EventFilter, limit: usize) -> Result<Vec<StoredEvent>, Failure>;

    /// Returns the fields without a column that have recently occurred for the first time, the oldest first.
    async fn new_fields(&self) -> Result<Vec<RecentField>, Failure> {
        Ok(Vec::new())
    }

    /// Returns the pauses that apply to partitions without a stored offset.
    async fn pauses(&self) -> Result<Pauses, Failure>;

    /// Pauses the scopes, and returns their partitions that have a stored offset. After it has returned, no
    /// transaction of these scopes can commit. For that, `topics` must include every topic of the scopes
    /// whose first offsets a process may be storing at the same time. It is safe to call this again.
    async fn pause(
        &self,
        scopes: &[PauseScope],
        topics: &[Arc<str>],
        reason: &str,
    ) -> Result<Vec<OffsetMove>, Failure>;

    /// Ends the pauses of these scopes for partitions without a stored offset. The others are resumed one by
    /// one.
    async fn end_pauses(&self, scopes: &[PauseScope], reason: &str) -> Result<(), Failure>;

    /// Returns how many event ids of `dedupe` fit, if the target has a limit.
    async fn event_id_capacity(&self) -> Result<Option<EventIdCapacity>, Failure> {
        Ok(None)
    }

    /// Lets sinks use a target again that has found its data damaged, and records an event. Returns a description
    /// of the damage, or `None` if there is none.
    async fn accept_damage(&self, reason: &str) -> Result<Option<String>, Failure> {
        let _ = reason;
        Ok(None)
    }

    /// Atomically replaces the offsets of a topic with those that `reset` has for its copy, unless they have
    /// changed. The times of the last records are kept. A process that reads the original is fenced.
    async fn move_to_copy(
        &self,
        original: &OriginalOffsets,
        reset: &ResetRequest<'_>,
        epochs: LeaderEpochs,
    ) -> Result<Vec<OffsetMove>, CommandError>;

    /// Resumes a partition, and has its bad records before the offset `until` saved as dead letters.
    async fn resume_with_dead_letters(
        &self,
        place: &TopicPartition,
        until: i64,
        reason: Option<&str>,
    ) -> Result<OffsetMove, CommandError>;
}

/// An estimate of how many event ids a target can store.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EventIdCapacity {
    /// The name of the setting that limits the storage.
    pub limit: &'static str,
    /// The number that fits into the empty target.
    pub total: u64,
    /// The number that fits in addition to the current contents.
    pub free: u64,
}

impl EventIdCapacity {
    /// Describes a limit with the name of its setting, its size and what is left of it.
    pub fn new(limit: &'static str, total: u64, free: u64) -> Self {
        Self { limit, total, free }
    }
}
