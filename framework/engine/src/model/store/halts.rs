//! Why a partition is halted, as it is stored in the columns `state` and `state_reason` of its row.
//!
//! The released values of `state` do not say what ends a halt, so the kind is stored as a prefix of the
//! reason. The prefixes in this module are a stored format. Other processes and later versions read them, so
//! they must not be reworded.

use super::{Refusal, StoredState};
use crate::model::record::TopicPartition;
use crate::util::manual::TROUBLESHOOTING;
use crate::util::names;

/// The prefix of the reason for a pause that `bad_records_max` caused.
pub const TOO_MANY_BAD_RECORDS: &str = "bad_records_max is reached";
/// The prefix of the reason for a pause that a partly committed Kafka transaction caused.
pub(crate) const PARTIAL_COMMIT: &str = "Kafka committed only part of a transaction";
/// The prefix of the reason for a pause after custom code has ended its transaction.
pub const STRAY_COMMIT: &str = "custom code may have committed rows";
/// The prefix of the reason for a stop at a gap from which Kafka may have purged a tombstone.
pub(crate) const PURGED_GAP: &str = "a tombstone may have been purged";
/// The prefix of the reason for a claim that was refused. The part of the identity that differs follows it.
pub(crate) const REFUSED: &str = "refused: ";
/// The prefix of the reason for a stop that only a reset can end.
const NEEDS_RESET: &str = "needs a reset";

/// The prefix of the reason for a partition that a foreign member of the consumer group holds.
pub const ASSIGNED_TO: &str = "the consumer group assigned it to ";

/// The advice that leaves the offsets of another sink or table as they are. It is not stored.
pub const UNDO_OR_OWN_GROUP: &str = "If the change is a mistake, undo it. Another sink or table needs its own \
                                     consumer group, which writes the records anew";
/// The condition and the cost of `reset --to stored`, as the start of a sentence. It is not stored.
pub const IF_RENAMED: &str = "If the sink or its table was renamed, or a table was added for future records (any other table would \
     miss or repeat records)";
/// The purpose and the cost of `reset --to earliest` for an expired offset, which cannot repeat a record.
/// It is not stored.
pub const SKIP_EXPIRED: &str = "To continue at the oldest record, which gives up the deleted ones";
/// The purpose and the cost of `resume --accept-damage` for gaps. It is not stored.
pub const ACCEPT_GAPS: &str = "To accept all such gaps, which can leave deleted rows in the target";

/// Says what `resume --accept-damage` has accepted, unless no partition had stopped at a gap.
pub fn describe_accepted_gaps(places: &[TopicPartition]) -> Option<String> {
    let places = Vec::from_iter(places.iter().map(ToString::to_string));
    let list = names::list(places.iter().map(String::as_str));
    (!places.is_empty()).then(|| format!("the gaps in {list} may hide deletes"))
}

/// The purpose and the cost of `reset --to stored` for the records that another program has read.
pub const WRITE_OVERTAKEN: &str =
    "To write those records in all partitions of the topic, which repeats any that the target has";
/// The purpose and the cost of a first `reset --to earliest` for a target in which a repeated record adds
/// no row.
pub const HARMLESS_START: &str = "To write every record that Kafka has, which duplicates no row of this target, \
                                  but can bring back older values and deleted rows if a key is in several \
                                  partitions or topics";

/// Returns the message about a group member that does not write its partitions to our target. It is not stored.
pub fn group_conflict(group: &str, member: &str) -> String {
    format!(
        "group {group}: its member {member} has partitions, but does not write them to this database. If it \
         writes to another database, each of the two gets only part of the records: stop it, and see \
         {TROUBLESHOOTING}. Otherwise, see its log"
    )
}

/// Like [`group_conflict`], for a sink that has no offsets yet, and so stays outside the group.
pub fn group_in_use(sink: &str, group: &str, member: &str) -> String {
    format!(
        "group {group}: its member {member} has partitions, but does not write them to this database. If it \
         writes to another database, set sinks.{sink}.group to a new name. If it was killed, it remains a member \
         until its session times out"
    )
}

/// The reset that a partition needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum NeededReset {
    /// The stored offset is not in the topic. The partition has to start at the earliest record.
    Earliest,
    /// The log was truncated to this offset, and now has other records from there on.
    Back(i64),
    /// Another program has written the records before this offset.
    Forward(i64),
}

impl NeededReset {
    /// Returns the reason to store.
    pub(crate) fn stored_reason(self, reason: &str) -> String {
        match self {
            Self::Earliest => format!("{NEEDS_RESET}: {reason}"),
            Self::Back(offset) => format!("{NEEDS_RESET} back to {offset}: {reason}"),
            Self::Forward(offset) => format!("{NEEDS_RESET} forward to {offset}: {reason}"),
        }
    }

    fn parse(reason: &str) -> Option<Self> {
        let (target, _) = reason.strip_prefix(NEEDS_RESET)?.split_once(": ")?;
        let offset = |direction| target.strip_prefix(direction)?.parse::<i64>().ok();
        let moved = offset(" back to ").map(Self::Back).or(offset(" forward to ").map(Self::Forward));
        moved.or(target.is_empty().then_some(Self::Earliest))
    }

    /// Returns the options of the `reset` command for a partition at this stored offset.
    pub fn options(self, stored: i64) -> String {
        match self {
            Self::Earliest => "--to earliest".to_owned(),
            Self::Back(offset) => format!("--to {offset} --expect {stored} --write-again"),
            Self::Forward(offset) => format!("--to {offset}"),
        }
    }

    /// Returns what the reset achieves and what it can cost, as the start of a sentence.
    pub fn purpose(self) -> &'static str {
        match self {
            Self::Earliest => "To start over, which repeats any records that the target already has",
            Self::Back(_) => {
                "To read the records that are now at those offsets, which repeats any that were sent again"
            }
            Self::Forward(_) => {
                "To skip the records that the other program has read, which loses any that the target lacks"
            }
        }
    }
}

/// The reason for which a partition waits for an operator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HaltKind {
    /// An operator paused it.
    Paused,
    /// The next record is bad.
    BadRecord,
    /// It reached `bad_records_max`.
    TooManyBadRecords,
    /// Kafka committed only part of a transaction.
    PartialCommit,
    /// Custom code may have committed rows without their offsets. Only a reset ends this stop.
    StrayCommit,
    /// A gap in a compacted topic may hide a delete.
    PurgedGap,
    /// It cannot continue at its stored offset.
    NeedsReset(NeededReset),
    /// It stopped for another reason, and `resume` tries again. Earlier versions stored no kind, so their
    /// stops that need a reset have this kind too.
    Other,
    /// The stored offset belongs to a sink or a table with another name.
    Renamed,
    /// The stored offset belongs to another cluster, or to a deleted topic of the same name.
    OtherLog,
}

impl HaltKind {
    /// Reads the kind from a row. Returns `None` if the partition does not wait for an operator.
    pub fn of(state: Option<&str>, reason: Option<&str>) -> Option<Self> {
        let reason = reason.unwrap_or_default();
        Some(match StoredState::parse(state?) {
            StoredState::Paused if reason.starts_with(TOO_MANY_BAD_RECORDS) => Self::TooManyBadRecords,
            StoredState::Paused if reason.starts_with(PARTIAL_COMMIT) => Self::PartialCommit,
            StoredState::Paused if reason.starts_with(STRAY_COMMIT) => Self::StrayCommit,
            StoredState::Paused => Self::Paused,
            StoredState::Stopped => Self::BadRecord,
            StoredState::Stuck if reason.starts_with(PURGED_GAP) => Self::PurgedGap,
            StoredState::Stuck => NeededReset::parse(reason).map_or(Self::Other, Self::NeedsReset),
            // The row of a refused claim cannot be written, so the refusal is usually stored as an event.
            StoredState::Blocked if !reason.starts_with(REFUSED) => return None,
            StoredState::Blocked | StoredState::Refused
                if reason.trim_start_matches(REFUSED).starts_with(Refusal::SINK) =>
            {
                Self::Renamed
            }
            StoredState::Blocked | StoredState::Refused => Self::OtherLog,
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_needed_reset_is_read_back_from_the_stored_reason() {
        for (needed, stored) in [
            (NeededReset::Earliest, "needs a reset: why: this"),
            (NeededReset::Back(60), "needs a reset back to 60: why: this"),
            (NeededReset::Forward(7), "needs a reset forward to 7: why: this"),
        ] {
            assert_eq!(needed.stored_reason("why: this"), stored);
            assert_eq!(HaltKind::of(Some("stuck"), Some(stored)), Some(HaltKind::NeedsReset(needed)));
        }
        assert_eq!(HaltKind::of(Some("stuck"), Some("fenced: often")), Some(HaltKind::Other));
    }

    #[test]
    fn only_a_refusal_makes_a_blocked_partition_wait_for_an_operator() {
        let kind = |reason| HaltKind::of(Some("blocked"), Some(reason));
        assert_eq!(kind("the table is missing"), None);
        assert_eq!(kind("refused: sink differs"), Some(HaltKind::Renamed));
        assert_eq!(kind("refused: topic id differs"), Some(HaltKind::OtherLog));
    }
}
