//! The types and rules of operator commands, which are the same for every database: skip, resume, reset,
//! status, the checks before a start, and the adoption of existing offsets.
//!
//! Invariant: a refused command has changed nothing, and its error describes the current state.

use std::fmt;

use super::StoredState;
use crate::model::error::{Failure, Reason};
use crate::model::position::{StartPolicy, after};
use crate::model::record::TopicPartition;
use crate::model::store::TopicIdentity;
use crate::util::command_hints::{command, migrate_advice};
use crate::util::manual::RECOVERING_OFFSETS;
use crate::util::plural::counted;

/// How an operator command changed the stored offset of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OffsetMove {
    /// The partition.
    pub place: TopicPartition,
    /// The stored offset before the command, or `None` if there was no row.
    pub old: Option<i64>,
    /// The stored offset after the command, or `None` if the row was deleted.
    pub new: Option<i64>,
}

/// An offset row with all its details, as `status` shows it. Times are in milliseconds since the Unix epoch,
/// by the database's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusRow {
    /// The Kafka consumer group.
    pub group: String,
    /// The partition.
    pub place: TopicPartition,
    /// The next offset to read.
    pub offset: i64,
    /// The process that claimed the row last.
    pub owner: Option<String>,
    /// The fence's epoch, which every claim, settle and operator command increments.
    pub epoch: i64,
    /// The id of the topic that the offset belongs to, or `None` if the brokers reported none.
    pub topic_id: Option<String>,
    /// The sink's name and its target.
    pub sink: Option<String>,
    /// The partition's state, or `None` before the first claim:
    /// - `running`, `paused`, `refused` or `ended`;
    /// - `blocked` while the sink keeps retrying;
    /// - `stopped` at a bad record, or `stuck` if it stopped for any other reason;
    /// - `waiting` after an operator command, until a sink claims it.
    pub state: Option<String>,
    /// Why the partition is in its state.
    pub state_reason: Option<String>,
    /// When the partition entered its state.
    pub state_since: Option<i64>,
    /// The timestamp of the last record that was processed.
    pub record_timestamp: Option<i64>,
    /// When the row was last written.
    pub updated_at: i64,
    /// The number of the partition's dead letters that have been neither replayed nor discarded.
    pub new_dead_letters: i64,
}

impl StatusRow {
    /// Parses the field `state`.
    #[doc(hidden)]
    pub fn stored_state(&self) -> Option<StoredState<'_>> {
        self.state.as_deref().map(StoredState::parse)
    }

    /// Returns whether the partition has stopped without being paused, and needs an operator to continue.
    pub fn is_halted(&self) -> bool {
        matches!(self.stored_state(), Some(StoredState::Stopped | StoredState::Stuck))
    }

    /// Marks the partition as blocked if `why` is set. `why` is the reason, taken from the events, why the
    /// row could not be claimed since it was last written. A paused partition stays paused, because a
    /// successful claim would not let it continue.
    #[must_use]
    pub fn unclaimed(self, why: Option<String>) -> Self {
        match why.filter(|_| self.stored_state() != Some(StoredState::Paused)) {
            Some(why) => Self {
                state: Some(StoredState::Blocked.as_str().to_owned()),
                state_reason: Some(why),
                ..self
            },
            None => self,
        }
    }
}

/// The result of a store's checks before a start.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoreCheckReport {
    /// The version that the server or the library reports.
    pub server_version: String,
    /// The name of the offsets table, for use in messages.
    pub offsets: String,
    /// The database user that the store connects as, or `None` if the database has no users.
    pub role: Option<String>,
    /// How the store's connections are protected, such as `TLSv1.3`, `not encrypted` or `local socket`. It is
    /// `None` if the store has no connections.
    pub encryption: Option<String>,
    /// The problems that must be fixed before a start, each with the affected object and the fix.
    pub problems: Vec<String>,
}

/// Why the offsets table as a whole cannot be used. It is displayed without the name of the table, for output
/// that already shows the name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OffsetsTableProblem {
    /// The table has not been created yet.
    NotCreated,
    /// The table was created and has since been dropped.
    Dropped,
    /// `migrate --adopt` ended before it had copied the rows.
    AdoptionInterrupted,
}

impl OffsetsTableProblem {
    /// Returns the message with the name of the table in front.
    pub fn message(self, table: &str) -> String {
        format!("{table}: {self}")
    }
}

impl fmt::Display for OffsetsTableProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotCreated => write!(f, "no such table. {}", migrate_advice()),
            Self::Dropped => write!(
                f,
                "no such table any more, so its stored offsets are lost. Restore the whole database, or see \
                 {RECOVERING_OFFSETS}. To create an empty table, run: {}",
                command("migrate")
            ),
            Self::AdoptionInterrupted => write!(
                f,
                "adopting the three-column offsets table was interrupted before its rows were copied. Run \
                 again: {}",
                command("migrate --adopt next|processed --group G")
            ),
        }
    }
}

/// A store's checks, and the cause if their only problem is an [`OffsetsTableProblem`].
pub type StoreCheckWithCause = (StoreCheckReport, Option<OffsetsTableProblem>);

/// Why an operator command did nothing.
#[derive(Debug)]
pub enum CommandError {
    /// The current state is not what the operator expected. The text describes the state.
    Refused(String),
    /// The store does not support the command. The text names both.
    Unsupported(String),
    /// The database failed.
    Failed(Failure),
}

impl fmt::Display for CommandError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused(why) | Self::Unsupported(why) => f.write_str(why),
            Self::Failed(failure) => failure.fmt(f),
        }
    }
}

impl std::error::Error for CommandError {}

impl From<Failure> for CommandError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

/// The arguments of the `reset` command.
#[derive(Clone, Debug)]
pub struct ResetRequest<'a> {
    /// The topic as the brokers and the configuration know it now.
    pub topic: &'a TopicIdentity,
    /// The cluster's id.
    pub cluster_id: &'a str,
    /// The partitions to reset, and their new offsets.
    pub to: ResetTarget<'a>,
    /// The operator's explanation.
    pub reason: &'a str,
}

/// The partitions that a reset applies to, and their new offsets.
#[derive(Clone, Debug)]
pub enum ResetTarget<'a> {
    /// One partition, whose number must be below the recorded partition count.
    One {
        /// The partition number.
        partition: i32,
        /// The offset that must currently be stored, if the operator gave one.
        expect: Option<i64>,
        /// The next offset to read.
        to: i64,
    },
    /// All current partitions of the topic. The rows of any other partitions are deleted.
    All {
        /// The next offsets to read, indexed by partition number.
        to: &'a [i64],
        /// The policy from which the offsets were resolved.
        policy: StartPolicy,
    },
}

/// What the numbers mean in an existing three-column offsets table that oncesink adopts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetMeaning {
    /// The number is the next offset to read, as in oncesink's own table.
    Next,
    /// The number is the last offset that was processed.
    Processed,
}

impl OffsetMeaning {
    /// Returns the amount to add to a stored number to get the next offset to read.
    pub fn shortfall(self) -> i64 {
        match self {
            Self::Next => 0,
            Self::Processed => after(0),
        }
    }
}

impl fmt::Display for OffsetMeaning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Next => "their offset was the next to read",
            Self::Processed => "their offset was the last processed",
        })
    }
}

/// An offset row, as an operator command reads it while it holds the row's lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockedRow {
    /// The next offset to read.
    pub offset: i64,
    /// The partition's state, as in [`StatusRow::state`].
    pub state: Option<String>,
}

impl LockedRow {
    fn stored_state(&self) -> Option<StoredState<'_>> {
        self.state.as_deref().map(StoredState::parse)
    }

    fn state(&self) -> &str {
        self.state.as_deref().unwrap_or("never claimed")
    }
}

/// Returns the offset row that a command found, or refuses the command if there is none.
///
/// # Errors
/// Returns [`CommandError::Refused`] if the partition has no row.
pub fn standing(
    found: Option<LockedRow>,
    group: &str,
    place: &TopicPartition,
) -> Result<LockedRow, CommandError> {
    found.ok_or_else(|| {
        CommandError::Refused(format!(
            "{place} has no stored offset in group {group}. If the sink has never run, start it, and repeat this \
             command when the partition has stopped. Otherwise, only a reset gives it a position. See \
             {RECOVERING_OFFSETS}"
        ))
    })
}

/// Refuses a command unless the stored offset is the one that the operator expects.
pub fn expected(place: &TopicPartition, expect: i64, stands: i64) -> Result<(), CommandError> {
    if expect == stands {
        return Ok(());
    }
    Err(CommandError::Refused(format!("{place} is at offset {stands}, not at {expect}; nothing was changed")))
}

/// Decides the `skip` command, which moves past the one record at which the partition stopped. The store must
/// then write the new offset, a raised epoch, a new token and the state `waiting`. It keeps the leader epoch,
/// which is that of the skipped record.
///
/// # Errors
/// Refuses the command if the partition is at another offset, is paused or has not stopped at a bad record,
/// because the next record may then be a good one.
pub fn skipped(place: &TopicPartition, expect: i64, row: &LockedRow) -> Result<OffsetMove, CommandError> {
    expected(place, expect, row.offset)?;
    if row.stored_state() == Some(StoredState::Paused) {
        return Err(CommandError::Refused(format!(
            "{place} is paused at offset {expect}; nothing was changed. If status shows that it had stopped \
             at a bad record, resume the partition, let the sink stop at that record again, and repeat this \
             command. Otherwise, follow the advice of status"
        )));
    }
    if row.stored_state() != Some(StoredState::Stopped) {
        return Err(CommandError::Refused(format!(
            "{place} has not stopped at a bad record: it is {}, at offset {expect}; nothing was changed",
            row.state()
        )));
    }
    Ok(OffsetMove { place: place.clone(), old: Some(row.offset), new: Some(after(row.offset)) })
}

/// The prefix of `state_reason` in a blocked row whose partition waits at one record. It is a stored format:
/// [`waits_at_record`] reads it in the process that runs `skip`, so it must not be reworded.
pub(crate) fn waiting_at(offset: i64) -> String {
    format!("waiting at offset {offset}: ")
}

/// Like [`waiting_at`], for a record whose table is missing. [`missing_table_of`] reads it.
pub(crate) fn waiting_for_table_at(offset: i64) -> String {
    format!("{}{}: ", waiting_at(offset), Reason::MissingTable.code())
}

/// Returns the message about the table for which a partition waits at its stored offset. It is the same for
/// all partitions that wait for that table.
pub fn missing_table_of(offset: i64, state_reason: &str) -> Option<&str> {
    state_reason.strip_prefix(&waiting_for_table_at(offset))
}

/// Whether a blocked partition is retrying the record at its stored offset. An operator may skip that record.
pub fn waits_at_record(row: &LockedRow, state_reason: Option<&str>) -> bool {
    row.stored_state() == Some(StoredState::Blocked)
        && state_reason.is_some_and(|reason| reason.starts_with(&waiting_at(row.offset)))
}

/// Like [`skipped`], but also accepts a blocked partition that [waits at a record](waits_at_record).
pub fn skipped_record(
    place: &TopicPartition,
    expect: i64,
    row: &LockedRow,
    state_reason: Option<&str>,
) -> Result<OffsetMove, CommandError> {
    // A process that exits leaves the reason in the row.
    let has_waited = row.stored_state() == Some(StoredState::Ended)
        && state_reason.is_some_and(|reason| reason.starts_with(&waiting_at(row.offset)));
    if !has_waited && !waits_at_record(row, state_reason) {
        return skipped(place, expect, row);
    }
    expected(place, expect, row.offset)?;
    Ok(OffsetMove { place: place.clone(), old: Some(row.offset), new: Some(after(row.offset)) })
}

/// Decides the `resume` command, which applies only to a stopped, stuck or paused partition. The store must
/// then write a raised epoch, a new token and the state `waiting`.
///
/// # Errors
/// Refuses the command if the partition is in any other state.
pub fn resumed(place: &TopicPartition, row: &LockedRow) -> Result<OffsetMove, CommandError> {
    let (state, offset) = (row.state(), row.offset);
    if !matches!(row.stored_state(), Some(StoredState::Stopped | StoredState::Stuck | StoredState::Paused)) {
        return Err(CommandError::Refused(format!(
            "{place} is neither stopped nor paused: it is {state}, at offset {offset}"
        )));
    }
    Ok(OffsetMove { place: place.clone(), old: Some(row.offset), new: Some(row.offset) })
}

/// Returns the message for stored offsets that cannot be kept, because they belong to another cluster or
/// topic id.
pub fn other_log(topic: &str) -> String {
    format!(
        "the stored offsets of {topic} belong to another cluster, or to a deleted topic of the same name, \
         so they are not valid for the current topic; nothing was changed"
    )
}

/// Returns whether a stored offset is known to belong to another Kafka cluster, so that an operator cannot
/// keep it. `current` is empty if the brokers report no cluster id.
pub fn is_other_cluster(stored: Option<&str>, current: &str) -> bool {
    !current.is_empty() && stored.is_some_and(|stored| !super::is_same_cluster(stored, current))
}

/// Decides the `reset` of one partition. `count` is the topic's recorded partition count, and `row` is the
/// partition's offset row.
///
/// # Errors
/// Refuses the command if the recorded count does not cover the partition, or if the stored offset is not the
/// expected one.
pub fn reset_one(
    group: &str,
    place: &TopicPartition,
    expect: Option<i64>,
    to: i64,
    count: Option<i32>,
    row: Option<&LockedRow>,
) -> Result<OffsetMove, CommandError> {
    let topic = &place.topic;
    match count {
        Some(count) if (0..count).contains(&place.partition) => {}
        Some(count) => {
            return Err(CommandError::Refused(format!(
                "{topic} is recorded with {}, so {place} has no start offset yet",
                counted(count, "partition")
            )));
        }
        None => {
            return Err(CommandError::Refused(format!(
                "{topic} has no stored offsets in group {group}, and in this store its first reset must cover \
                 all partitions. To put known positions back, see {RECOVERING_OFFSETS}"
            )));
        }
    }

    match (expect, row) {
        (Some(expect), Some(row)) => expected(place, expect, row.offset)?,
        (Some(_), None) => return Err(CommandError::Refused(format!("{place} has no stored offset"))),
        (None, _) => {}
    }

    Ok(OffsetMove { place: place.clone(), old: row.map(|row| row.offset), new: Some(to) })
}

/// Decides the `reset` of a whole topic. Returns a move for each current partition, followed by a deletion
/// for each row whose partition no longer exists. `rows` has the partition number and offset of each existing
/// row.
pub fn reset_all(topic: &TopicIdentity, to: &[i64], rows: &[(i32, i64)]) -> Vec<OffsetMove> {
    let place = |partition| TopicPartition::new(topic.name.clone(), partition);
    let mut moves: Vec<OffsetMove> =
        (0..).zip(to).map(|(p, to)| OffsetMove { place: place(p), old: None, new: Some(*to) }).collect();
    for &(partition, offset) in rows {
        match usize::try_from(partition).ok().and_then(|partition| moves.get_mut(partition)) {
            Some(moved) if moved.place.partition == partition => moved.old = Some(offset),
            _ => moves.push(OffsetMove { place: place(partition), old: Some(offset), new: None }),
        }
    }
    moves
}
