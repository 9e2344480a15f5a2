//! What became of the letters of a replay. Must not: bear the content of a record.

use std::collections::BTreeMap;
use std::fmt;

use crate::command_hints::command;
use crate::error::{BadRecord, Failure};
use crate::record::TopicPartition;

/// What a replay did.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Report {
    /// Letters whose rows were written.
    pub replayed: usize,
    /// Letters that stay new, by partition and offset.
    pub left: BTreeMap<(TopicPartition, i64), Obstacle>,
    /// Why it ended before it had tried all of them.
    pub failure: Option<Failure>,
}

/// Why a letter stays new.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Obstacle {
    /// It cannot become a row today either.
    StillBad(Box<BadRecord>),
    /// The record at this offset was applied behind it, to the same row.
    Superseded(i64),
    /// The log does not have it any more, so that what came behind it is not known.
    LogGone,
    /// The stored offset is this one, and has not passed it.
    Ahead(i64),
    /// Its offset was read again after a reset.
    ReadAgain,
    /// The sink of the file has no stored offset of its partition.
    OtherSink,
    /// Another record with its event id was written.
    Duplicate,
}

impl Obstacle {
    /// A stable code.
    pub fn code(&self) -> &'static str {
        match self {
            Self::StillBad(_) => "still_bad",
            Self::Superseded(_) => "superseded",
            Self::LogGone => "log_gone",
            Self::Ahead(_) => "ahead",
            Self::ReadAgain => "read_again",
            Self::OtherSink => "other_sink",
            Self::Duplicate => "duplicate",
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const FORCE: &str = "Discard it, or write it over what is there by --force";
        match self {
            Self::StillBad(bad) => {
                write!(f, "still bad ({}): {}. Mend the table or the file, or discard it", bad.code(), bad.message)
            }
            Self::Superseded(by) => write!(f, "a newer record of its key was applied, at offset {by}. {FORCE}"),
            Self::LogGone => write!(
                f,
                "the log does not have this record any more, so a newer one of its key may have been applied. {FORCE}"
            ),
            Self::Ahead(stored) => write!(
                f,
                "the partition was put back and stands at offset {stored}, so the sink itself will read this offset. Let it run; \
                 a letter of a topic that was deleted since is written by --write-again"
            ),
            Self::ReadAgain => f.write_str(
                "the partition was put back before it since, so the sink may have written it. Discard it if its row is there, \
                 else write it by --write-again",
            ),
            Self::Duplicate => f.write_str("another record with its event id was written. Discard it"),
            Self::OtherSink => write!(
                f,
                "its topic is not read by this sink, or the stored offset is missing or belongs to another sink or table. See: {}",
                command("check")
            ),
        }
    }
}
