//! The result of a replay of dead letters. It must not contain the content of any record.

use std::collections::BTreeMap;
use std::fmt;

use crate::model::error::{BadRecord, Failure};
use crate::model::record::TopicPartition;
use crate::util::command_hints::command;

/// The result of a replay of dead letters.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct ReplayReport {
    /// The number of dead letters whose rows were written.
    pub replayed: usize,
    /// The dead letters that were not replayed and stay new, by partition and offset.
    pub left: BTreeMap<(TopicPartition, i64), NotReplayedReason>,
    /// The failure that ended the replay before it had tried all dead letters.
    pub failure: Option<Failure>,
}

/// Why a dead letter was not replayed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NotReplayedReason {
    /// The record is still bad.
    StillBad(Box<BadRecord>),
    /// The later record at this offset has been applied to the same row.
    Superseded(i64),
    /// The record is no longer in the log, so a later record for the same row may be gone too.
    LogGone,
    /// The partition is at this stored offset, which has not passed the record.
    Ahead(i64),
    /// The record was read again after a reset.
    ReadAgain,
    /// The configured sink has no stored offset for the record's partition.
    OtherSink,
    /// Another record with the same event id has been written.
    Duplicate,
    /// An operator has paused the record's partition.
    Paused,
    /// The later record at this offset may have been applied to the same row. The rows of one of the two
    /// cannot be determined, or a reset jumped over the later one.
    MaybeSuperseded(i64),
    /// The compacted topic lacks this later offset, whose record may have been applied to the same row.
    MaybeCompacted(i64),
    /// The earlier dead letter at this offset is still bad, and this one would supersede it.
    EarlierLetter(i64),
}

impl NotReplayedReason {
    /// Returns a stable code for this obstacle.
    pub fn code(&self) -> &'static str {
        match self {
            Self::StillBad(_) => "still_bad",
            Self::Superseded(_) => "superseded",
            Self::MaybeSuperseded(_) | Self::MaybeCompacted(_) => "maybe_superseded",
            Self::EarlierLetter(_) => "earlier_letter",
            Self::LogGone => "log_gone",
            Self::Ahead(_) => "ahead",
            Self::ReadAgain => "read_again",
            Self::OtherSink => "other_sink",
            Self::Duplicate => "duplicate",
            Self::Paused => "paused",
        }
    }
}

/// The choice for a dead letter that may be older than its row.
const DISCARD_OR_FORCE: &str =
    "Discarding it loses its data, and --force --except-superseded can overwrite newer data";

impl fmt::Display for NotReplayedReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StillBad(bad) => {
                write!(
                    f,
                    "still bad ({}): {}. Fix the table or the configuration, or correct the dead letter",
                    bad.code(),
                    bad.message
                )
            }
            Self::Superseded(by) => write!(
                f,
                "a newer record with the same key was applied, at offset {by}. Compare the dead letter with \
                 its row. Discarding it loses whatever the newer record lacks, such as an amount for a sum \
                 or a field that it omitted. --force overwrites the current row unless that has a higher \
                 version, and brings a deleted row back"
            ),
            Self::MaybeSuperseded(by) => write!(
                f,
                "the newer record at offset {by} may have changed the same row. Either the rows of one of the \
                 two cannot be determined, or a reset jumped over the newer one. Compare the row with that \
                 record. {DISCARD_OR_FORCE}"
            ),
            Self::MaybeCompacted(missing) => write!(
                f,
                "the compacted topic has no record at the later offset {missing}. A record with another Kafka key \
                 may have changed the same row there. Compare the dead letter with its row. {DISCARD_OR_FORCE}"
            ),
            Self::EarlierLetter(earlier) => write!(
                f,
                "it waits for the earlier dead letter at offset {earlier}, which is still bad and would be \
                 superseded. Fix that one and replay both, or discard it, which loses its data"
            ),
            Self::LogGone => write!(
                f,
                "this record is no longer in the topic, so a newer one with the same key may have been \
                 applied unnoticed. Compare the dead letter with its row. {DISCARD_OR_FORCE}",
            ),
            Self::Ahead(stored) => write!(
                f,
                "the partition was rewound to offset {stored}, so the sink itself will read this record \
                 again. Let the sink run. If the topic was deleted in the meantime (otherwise the record is \
                 written twice), use --write-again"
            ),
            Self::ReadAgain => f.write_str(
                "the partition was rewound to before this record, so the sink may have written it since. If \
                 the target has its data, discard it. If not, use --write-again, which writes it even a \
                 second time",
            ),
            Self::Duplicate => f.write_str(
                "another record with the same event id was already written. If that is the same \
                             event (another would be lost), discard this one",
            ),
            Self::Paused => f.write_str(
                "its partition is paused or needs a reset. The command status shows how to continue",
            ),
            Self::OtherSink => write!(
                f,
                "this sink has no stored offset of its own for the record's partition. Check that the sink \
                 reads the topic, and that its name and table have not changed. See: {}",
                command("check")
            ),
        }
    }
}
