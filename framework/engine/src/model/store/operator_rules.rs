//! What people order of a store and what it answers, the same for every database: skip, resume, reset, status, checks before a start, adoption.
//!
//! Invariant: a verb that is refused has changed nothing, and its refusal says what stands there.

use std::fmt;

use crate::model::error::Failure;
use crate::model::position::{StartPolicy, after};
use crate::model::record::TopicPartition;
use crate::model::store::TopicIdentity;
use crate::util::plural::counted;

/// What a verb did to a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Moved {
    /// The partition.
    pub place: TopicPartition,
    /// Stored offset before; none when there was no row.
    pub old: Option<i64>,
    /// Stored offset after; none when the row is gone.
    pub new: Option<i64>,
}

/// A stored offset with everything beside it. Times are milliseconds since the epoch by the database's clock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StatusRow {
    /// Kafka group.
    pub group: String,
    /// The partition.
    pub place: TopicPartition,
    /// Next offset to read.
    pub offset: i64,
    /// Who claimed it last.
    pub owner: Option<String>,
    /// Raised by every claim, settle and verb.
    pub epoch: i64,
    /// The id of the topic that the offset belongs to; none where none was told.
    pub topic_id: Option<String>,
    /// The sink's name and its target.
    pub sink: Option<String>,
    /// `running`; `blocked` while it is tried again and again; `stopped` before a bad record, `stuck` for any other reason; `paused`, `refused`, `ended`; `waiting` behind a
    /// person's word until a sink claims it. None before the first claim.
    pub state: Option<String>,
    /// Why it is in that state.
    pub state_reason: Option<String>,
    /// Since when.
    pub state_since: Option<i64>,
    /// Timestamp of the last record passed over.
    pub record_timestamp: Option<i64>,
    /// When the row was last written.
    pub updated_at: i64,
    /// Dead letters of the partition that nobody has dealt with yet.
    pub new_dead_letters: i64,
}

impl StatusRow {
    /// Whether it waits for a person's word: nobody paused it, and it does not go on by itself.
    pub fn is_halted(&self) -> bool {
        matches!(self.state.as_deref(), Some("stopped" | "stuck"))
    }

    /// With the reason why nobody could claim it since it was last written, from the events: its row itself could not be written to.
    /// A paused partition stays paused, because a successful claim would not let it continue.
    #[must_use]
    pub fn unclaimed(self, why: Option<String>) -> Self {
        match why.filter(|_| self.state.as_deref() != Some("paused")) {
            Some(why) => Self { state: Some("blocked".to_owned()), state_reason: Some(why), ..self },
            None => self,
        }
    }
}

/// What the checks before a start found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Preflight {
    /// The version of the server or the library, as it tells it.
    pub server_version: String,
    /// The table of the offsets, for people.
    pub offsets: String,
    /// Whom this store acts as; none where a database knows no roles.
    pub role: Option<String>,
    /// How this store's sessions are protected, for people: `TLSv1.3`, `not encrypted`, `local socket`; none where there is no connection to protect.
    pub encryption: Option<String>,
    /// What must be mended before a start, each naming the object and what helps. Empty when all is well.
    pub problems: Vec<String>,
}

/// Why a verb did nothing.
#[derive(Debug)]
pub enum VerbError {
    /// The state of things is not what the person expected; the text says what it is.
    Refused(String),
    /// This store has no such verb; the text names both.
    Unsupported(String),
    /// The database failed.
    Failed(Failure),
}

impl fmt::Display for VerbError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Refused(why) | Self::Unsupported(why) => f.write_str(why),
            Self::Failed(failure) => failure.fmt(f),
        }
    }
}

impl std::error::Error for VerbError {}

impl From<Failure> for VerbError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

/// What `reset` does.
#[derive(Clone, Debug)]
pub struct Reset<'a> {
    /// The topic as the brokers and the configuration know it now.
    pub topic: &'a TopicIdentity,
    /// The cluster's id.
    pub cluster_id: &'a str,
    /// Which partitions, and where to.
    pub to: ResetTo<'a>,
    /// For people.
    pub reason: &'a str,
}

/// Which partitions, and where to.
#[derive(Clone, Debug)]
pub enum ResetTo<'a> {
    /// One partition below the recorded count.
    One {
        /// Its number.
        partition: i32,
        /// Where it must stand, if the person said so.
        expect: Option<i64>,
        /// Next offset to read.
        to: i64,
    },
    /// All partitions that the topic has now, by number; rows of others go.
    All {
        /// Next offsets to read.
        to: &'a [i64],
        /// By which they were resolved.
        policy: StartPolicy,
    },
}

/// What the offsets of a table of the three-column recipe mean.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning {
    /// The next offset to read, as here.
    Next,
    /// The last offset that was processed.
    Processed,
}

impl Meaning {
    /// By how much a stored number falls short of the next offset to read.
    pub fn shortfall(self) -> i64 {
        match self {
            Self::Next => 0,
            Self::Processed => after(0),
        }
    }
}

impl fmt::Display for Meaning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Next => "their offset was the next to read",
            Self::Processed => "their offset was the last processed",
        })
    }
}

/// A row as a verb finds it under its lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Standing {
    /// Next offset to read.
    pub offset: i64,
    /// As in [`StatusRow::state`].
    pub state: Option<String>,
}

impl Standing {
    fn state(&self) -> &str {
        self.state.as_deref().unwrap_or("never claimed")
    }
}

/// A place without a row is refused.
///
/// # Errors
/// [`VerbError::Refused`], here and in the decisions below, with what stands there.
pub fn standing(found: Option<Standing>, group: &str, place: &TopicPartition) -> Result<Standing, VerbError> {
    found.ok_or_else(|| VerbError::Refused(format!("{place} has no stored offset in group {group}")))
}

/// Compares what a person expects.
pub fn expected(place: &TopicPartition, expect: i64, stands: i64) -> Result<(), VerbError> {
    if expect == stands {
        return Ok(());
    }
    Err(VerbError::Refused(format!("{place} is at offset {stands}, not at {expect}; nothing was changed")))
}

/// `skip`: past the one record at which the partition stopped. The row then takes the new offset and keeps its leader epoch, which is that of this record; it takes a raised
/// epoch, a new token and the state `waiting`.
///
/// # Errors
/// Refused when the partition stands elsewhere, or has not stopped before a bad record: what is there then is a good one, or none yet.
pub fn skipped(place: &TopicPartition, expect: i64, row: &Standing) -> Result<Moved, VerbError> {
    expected(place, expect, row.offset)?;
    if row.state() != "stopped" {
        return Err(VerbError::Refused(format!(
            "{place} has not stopped at a bad record: it is {}, at offset {expect}; nothing was changed",
            row.state()
        )));
    }
    Ok(Moved { place: place.clone(), old: Some(row.offset), new: Some(after(row.offset)) })
}

/// The prefix of `state_reason` in a blocked row whose partition waits at one record. It is a stored format:
/// [`waits_at_record`] reads it in the process that runs `skip`, so it must not be reworded.
pub(crate) fn waiting_at(offset: i64) -> String {
    format!("waiting at offset {offset}: ")
}

/// Whether a blocked partition is retrying the record at its stored offset. An operator may skip that record.
#[doc(hidden)]
pub fn waits_at_record(row: &Standing, state_reason: Option<&str>) -> bool {
    row.state() == "blocked" && state_reason.is_some_and(|reason| reason.starts_with(&waiting_at(row.offset)))
}

/// Like [`skipped`], but also accepts a blocked partition that [waits at a record](waits_at_record).
#[doc(hidden)]
pub fn skipped_record(
    place: &TopicPartition,
    expect: i64,
    row: &Standing,
    state_reason: Option<&str>,
) -> Result<Moved, VerbError> {
    if !waits_at_record(row, state_reason) {
        return skipped(place, expect, row);
    }
    expected(place, expect, row.offset)?;
    Ok(Moved { place: place.clone(), old: Some(row.offset), new: Some(after(row.offset)) })
}

/// `resume`: only what is stopped, stuck or paused. The row then takes a raised epoch, a new token and the state `waiting`.
///
/// # Errors
/// Refused when there is nothing to resume.
pub fn resumed(place: &TopicPartition, row: &Standing) -> Result<Moved, VerbError> {
    let (state, offset) = (row.state(), row.offset);
    if !matches!(state, "stopped" | "stuck" | "paused") {
        return Err(VerbError::Refused(format!(
            "{place} is neither stopped nor paused: it is {state}, at offset {offset}"
        )));
    }
    Ok(Moved { place: place.clone(), old: Some(row.offset), new: Some(row.offset) })
}

/// Why offsets cannot stay where they stand.
pub fn other_log(topic: &str) -> String {
    format!(
        "the stored offsets of {topic} belong to another cluster, or to a deleted topic of the same name, \
         so they are not valid for the current topic; nothing was changed"
    )
}

/// `reset` of one partition; `count` is the topic's recorded one, `row` what stands there.
///
/// # Errors
/// Refused when the topic's record does not cover the partition, or it stands elsewhere than expected.
pub fn reset_one(
    group: &str,
    place: &TopicPartition,
    expect: Option<i64>,
    to: i64,
    count: Option<i32>,
    row: Option<&Standing>,
) -> Result<Moved, VerbError> {
    let topic = &place.topic;
    match count {
        Some(count) if (0..count).contains(&place.partition) => {}
        Some(count) => {
            return Err(VerbError::Refused(format!(
                "{topic} is recorded with {}, so {place} has no start offset yet",
                counted(count, "partition")
            )));
        }
        None => {
            return Err(VerbError::Refused(format!(
                "{topic} was never claimed in group {group}; to begin where another consumer stopped, set \
                 start = \"group:NAME\" to that consumer's group"
            )));
        }
    }
    match (expect, row) {
        (Some(expect), Some(row)) => expected(place, expect, row.offset)?,
        (Some(_), None) => return Err(VerbError::Refused(format!("{place} has no stored offset"))),
        (None, _) => {}
    }
    Ok(Moved { place: place.clone(), old: row.map(|row| row.offset), new: Some(to) })
}

/// `reset` of a topic: the partitions that it has now with their targets, then rows of partitions that it no longer has. `rows` are partition and offset.
pub fn reset_all(topic: &TopicIdentity, to: &[i64], rows: &[(i32, i64)]) -> Vec<Moved> {
    let place = |partition| TopicPartition::new(topic.name.clone(), partition);
    let mut moves: Vec<Moved> =
        (0..).zip(to).map(|(p, to)| Moved { place: place(p), old: None, new: Some(*to) }).collect();
    for &(partition, offset) in rows {
        match usize::try_from(partition).ok().and_then(|partition| moves.get_mut(partition)) {
            Some(moved) if moved.place.partition == partition => moved.old = Some(offset),
            _ => moves.push(Moved { place: place(partition), old: Some(offset), new: None }),
        }
    }
    moves
}
