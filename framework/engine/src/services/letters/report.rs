//! What became of the letters of a replay. Must not: bear the content of a record.

use std::collections::BTreeMap;
use std::fmt;

use crate::model::error::{BadRecord, Failure};
use crate::model::record::TopicPartition;
use crate::util::command_hints::command;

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
    /// An operator has paused its partition.
    Paused,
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
            Self::Paused => "paused",
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const FORCE: &str = "Use --force to overwrite the current row, or discard it. Discarding loses whatever \
             the newer record lacks, such as an amount for a sum or a large value that it omitted";
        match self {
            Self::StillBad(bad) => {
                write!(
                    f,
                    "still bad ({}): {}. Fix the table or the configuration, or discard it",
                    bad.code(),
                    bad.message
                )
            }
            Self::Superseded(by) => {
                write!(f, "a newer record with the same key was applied, at offset {by}. {FORCE}")
            }
            Self::LogGone => write!(
                f,
                "this record is no longer in the topic, so a newer one with the same key may have been \
                 applied. {FORCE}"
            ),
            Self::Ahead(stored) => write!(
                f,
                "the partition was rewound to offset {stored}, so the sink itself will read this record \
                 again. Let the sink run; if the topic was deleted in the meantime, use --write-again to \
                 write the dead letter"
            ),
            Self::ReadAgain => f.write_str(
                "the partition was rewound to before this record, so the sink may have written it since. \
                 Discard it if its row exists; otherwise use --write-again to write it",
            ),
            Self::Duplicate => {
                f.write_str("another record with the same event id was already written. Discard it")
            }
            Self::Paused => f.write_str("an operator has paused its partition. Resume the partition first"),
            Self::OtherSink => write!(
                f,
                "its topic is not read by this sink, or the stored offset is missing or belongs to another sink or table. See: {}",
                command("check")
            ),
        }
    }
}
