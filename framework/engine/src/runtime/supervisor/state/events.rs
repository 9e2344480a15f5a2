//! The types of the partition state machine: its states, its events and its effects.

use std::time::Duration;

use crate::clients::kafka::{AssignmentEpoch, ClaimNumber};
use crate::model::error::BadRecord;
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::store::halts::{
    HaltKind, IF_RENAMED, NeededReset, SKIP_EXPIRED, TOO_MANY_BAD_RECORDS, UNDO_OR_OWN_GROUP, WRITE_OVERTAKEN,
};
use crate::model::store::{Fence, Refusal, StoredState};
use crate::runtime::writer::GiveUpReason;
use crate::util::command_hints;

/// The state of an assigned partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum PartitionState {
    /// A claim is running, or will start after a back-off.
    Claiming,
    /// The writer has been sent the partition's start offset, and has not acknowledged it yet.
    HandingOver { writer: usize, start: StartPosition },
    /// The consumer has been asked to assign the partition.
    Positioning { writer: usize },
    /// The partition's records are being read and written.
    Running { writer: usize },
    /// The writer has been asked to release the partition.
    Releasing { writer: usize, then: AfterRelease },
    /// The consumer has been asked to unassign the partition.
    Unassigning { then: AfterRelease },
    /// The partition waits for an operator command or a restart.
    Halted(PartitionHalt),
    /// The writer has been asked to release the partition, because it was revoked or the sink is ending.
    Leaving { writer: usize },
}

/// The position that a claim found, at which reading starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct StartPosition {
    pub(crate) offset: i64,
    pub(crate) leader_epoch: Option<i32>,
}

/// What happens to a partition after its writer has released it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum AfterRelease {
    /// The partition is claimed again.
    Claim,
    /// The partition is halted.
    Halt(PartitionHalt),
}

/// Why a partition is halted. `reason` is a message for operators.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct PartitionHalt {
    pub(crate) category: HaltCategory,
    pub(crate) reason: String,
    /// Whether the record at the stored offset is bad, and can be skipped.
    pub(crate) bad_record: bool,
    /// Whether the stored offset is valid, so that the partition can resume from it.
    pub(crate) in_place: bool,
    /// The leader epoch of the bad record.
    pub(crate) leader_epoch: Option<i32>,
    /// The offsets whose records are in the target but were truncated from the log.
    pub(crate) gone: Option<Interval>,
    /// The offset up to which another program has read, if that keeps the partition from running.
    pub(crate) read_to: Option<i64>,
    /// Whether the row belongs to this topic and cluster, and only the name of the sink or its target
    /// differs.
    pub(crate) renamed: bool,
    /// Whether the row belongs to another Kafka cluster.
    pub(crate) is_other_cluster: bool,
    /// Whether the partition has no row, as after a move to a copy with another name.
    pub(crate) may_be_moved: bool,
    /// What is wrong with the stored offset, if the halt is not `in_place`.
    pub(crate) fault: OffsetFault,
}

/// Why a partition has no stored offset to continue from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum OffsetFault {
    /// The offset does not fit the log, for example because the log was truncated.
    Invalid,
    /// The offset belongs to a deleted topic of the same name.
    Recreated,
    /// Kafka has deleted the record at the offset.
    Expired,
    /// The partition has no offset row.
    NoRow,
    /// The partition has no offset row, and the store has no record of its topic either.
    NoTopicRecord,
}

impl PartitionHalt {
    /// Creates a halt for an invalid position, which needs a reset.
    pub(crate) fn stopped(reason: impl Into<String>) -> Self {
        let reason = reason.into();
        Self {
            category: HaltCategory::Stopped,
            reason,
            bad_record: false,
            in_place: false,
            leader_epoch: None,
            gone: None,
            read_to: None,
            renamed: false,
            is_other_cluster: false,
            may_be_moved: false,
            fault: OffsetFault::Invalid,
        }
    }

    /// Creates a halt for a position that is invalid or missing in a particular way.
    pub(crate) fn with_fault(fault: OffsetFault, reason: impl Into<String>) -> Self {
        Self { fault, ..Self::stopped(reason) }
    }

    /// Creates a halt for a problem that can be fixed without moving the stored offset.
    pub(crate) fn in_place(reason: impl Into<String>) -> Self {
        Self { in_place: true, ..Self::stopped(reason) }
    }

    /// Creates a halt at a bad record, which an operator may skip.
    pub(crate) fn at_bad_record(reason: impl Into<String>, leader_epoch: Option<i32>) -> Self {
        Self { bad_record: true, leader_epoch, ..Self::in_place(reason) }
    }

    /// Creates a halt for a partition that has reached `bad_records_max`.
    pub(crate) fn too_many_bad_records(bad: &BadRecord, records: u64) -> Self {
        let reason = format!(
            "{TOO_MANY_BAD_RECORDS}: stopped after {records} bad records in a row for the same reason ({}); \
             the first unhandled one is at offset {}: {}. Fix the table, the configuration or the producer",
            bad.code(),
            bad.offset,
            bad.shown_message()
        );
        Self { category: HaltCategory::TooManyBadRecords, ..Self::in_place(reason) }
    }

    /// Creates a halt for a truncated log. `gone` starts where the log diverges, and ends at the stored
    /// offset.
    pub(crate) fn truncated(gone: Option<Interval>) -> Self {
        let records = gone.map_or_else(
            || "records that were already written to the target".to_owned(),
            |gone| {
                format!(
                    "the records at offsets {} to {}, which were already written to the target,",
                    gone.from,
                    gone.to - 1
                )
            },
        );
        let reason = format!(
            "the log was truncated below the stored offset (an unclean leader election): {records} are gone \
             from the topic, and other records may now have their offsets"
        );
        Self { gone, ..Self::stopped(reason) }
    }

    /// Creates a halt for a partition in which another program has read from offset `ours` to `theirs`.
    pub(crate) fn overtaken(ours: i64, theirs: i64) -> Self {
        let reason = format!(
            "another program in this consumer group has advanced the offset from {ours} to {theirs}. Check \
             whether the target has those records"
        );
        Self { read_to: Some(theirs), ..Self::stopped(reason) }
    }

    /// Creates a halt for a row in the state `paused`. The stored reason shows whether the sink paused the
    /// partition itself or an operator did.
    pub(crate) fn paused(reason: Option<String>) -> Self {
        let category = match HaltKind::of(Some(StoredState::Paused.as_str()), reason.as_deref()) {
            Some(HaltKind::Paused) => HaltCategory::Paused,
            // The sink wrote these pauses itself, so they count as a fault and not as an operator's order.
            _ => HaltCategory::TooManyBadRecords,
        };
        let reason = reason.filter(|reason| !reason.is_empty());
        Self { category, ..Self::in_place(reason.as_deref().unwrap_or("set in the offsets table")) }
    }

    /// Returns whether custom code may have committed rows without their offsets.
    pub(crate) fn is_stray_commit(&self) -> bool {
        HaltKind::of(self.noted(), Some(&self.reason)) == Some(HaltKind::StrayCommit)
    }

    /// Returns the reset that ends this stop, if `resume` cannot end it.
    pub(crate) fn needed_reset(&self) -> Option<NeededReset> {
        let moved =
            self.gone.map(|gone| NeededReset::Back(gone.from)).or(self.read_to.map(NeededReset::Forward));
        (self.category == HaltCategory::Stopped && !self.in_place)
            .then_some(moved.unwrap_or(NeededReset::Earliest))
    }

    /// Returns the reason to store in the row, which includes the kind of the halt.
    pub(crate) fn stored_reason(&self) -> String {
        self.needed_reset().map_or_else(|| self.reason.clone(), |needed| needed.stored_reason(&self.reason))
    }

    /// Returns the state to store in the row, or `None` if an operator has already set it.
    ///
    /// `stopped` is for a bad record that can be skipped, and `stuck` is for any other stop. A restart
    /// retries both. Too many bad records are stored as `paused`, which a restart does not retry, because
    /// each attempt would reject more records.
    pub(crate) fn noted(&self) -> Option<&'static str> {
        match self.category {
            HaltCategory::Stopped if self.bad_record => Some(StoredState::Stopped.as_str()),
            HaltCategory::Stopped => Some(StoredState::Stuck.as_str()),
            HaltCategory::TooManyBadRecords => Some(StoredState::Paused.as_str()),
            HaltCategory::Refused => Some(StoredState::Refused.as_str()),
            HaltCategory::Paused => None,
        }
    }

    /// Returns the advice for a partition that has stopped until it gets a new offset.
    pub(crate) fn reset_advice(&self, sink: &str, place: &TopicPartition) -> String {
        let needed = self.needed_reset().unwrap_or(NeededReset::Earliest);
        // Only a reset back into a truncated log names the stored offset, at which the lost range ends.
        let options = needed.options(self.gone.map_or(0, |gone| gone.to));

        let (purpose, options) = match self.fault {
            OffsetFault::Invalid => (needed.purpose(), &*options),
            // The new topic may lack this partition, whose stop only a reset of the whole topic ends.
            OffsetFault::Recreated => return self.after_refusal(sink, &place.topic),
            OffsetFault::Expired => (SKIP_EXPIRED, &*options),
            // Without a stored offset, only the rows in the table show how far it was read.
            OffsetFault::NoRow => ("To continue after the last record that was written", "--to OFFSET"),
            OffsetFault::NoTopicRecord => return command_hints::position_advice(),
        };

        let reset = command_hints::command(format_args!("reset {sink} {place} {options} --reason \"...\""));
        if self.read_to.is_none() {
            return format!("{purpose}, run: {reset}");
        }

        let keep = format!("reset {sink} {} --to stored --reason \"...\"", place.topic);
        format!("{purpose}, run: {reset}. {WRITE_OVERTAKEN}, run: {}", command_hints::command(keep))
    }

    /// Returns the advice that follows a refused claim in a message.
    pub(crate) fn after_refusal(&self, sink: &str, topic: &str) -> String {
        let reset = |to: &str| {
            command_hints::command(format_args!("reset {sink} {topic} --to {to} --reason \"...\""))
        };
        if self.renamed {
            format!("{UNDO_OR_OWN_GROUP}. {IF_RENAMED}, run: {}", reset("stored"))
        } else if self.is_other_cluster {
            crate::model::store::copies::advice(sink, topic)
        } else if self.may_be_moved {
            crate::model::store::copies::advice_without_offsets(sink, topic)
        } else {
            format!("{}, run: {}", NeededReset::Earliest.purpose(), reset("earliest"))
        }
    }

    /// Creates a halt for an offset row that has another identity.
    pub(crate) fn refused(reason: impl Into<String>) -> Self {
        Self { category: HaltCategory::Refused, ..Self::stopped(reason) }
    }

    /// Creates the halt for a refused claim.
    pub(crate) fn for_refusal(refusal: &Refusal) -> Self {
        Self {
            // The cluster and topic ids are compared before the sink's name, so they are known to match.
            renamed: refusal.what == Refusal::SINK,
            is_other_cluster: refusal.what == Refusal::CLUSTER,
            may_be_moved: refusal.may_be_moved(),
            ..Self::refused(refusal.to_string())
        }
    }
}

/// The kind of a halt, which determines its log message and its state label.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum HaltCategory {
    /// The partition is at a bad record, or its position is invalid.
    Stopped,
    /// The sink has paused the partition, as it does at `bad_records_max`. Only an operator can end that.
    TooManyBadRecords,
    /// The row belongs to another sink, cluster or topic.
    Refused,
    /// An operator has paused the partition.
    Paused,
}

/// An input to the partition state machine.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum PartitionEvent {
    Assigned {
        places: Vec<TopicPartition>,
        assignment_epoch: AssignmentEpoch,
    },
    Revoked(Vec<TopicPartition>),
    Lost(Vec<TopicPartition>),
    /// The Kafka client has died, so all partitions are lost.
    ClientLost,
    /// The revoke has waited long enough for its writers.
    RevokeOverdue,
    Claimed {
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
        start: StartPosition,
    },
    /// The claim or the check of its position found a reason to halt.
    ClaimHalted {
        place: TopicPartition,
        claim: ClaimNumber,
        halt: PartitionHalt,
    },
    HandedOver {
        place: TopicPartition,
        claim: ClaimNumber,
    },
    Released {
        place: TopicPartition,
        claim: ClaimNumber,
    },
    Positioned {
        place: TopicPartition,
        claim: ClaimNumber,
    },
    NotPositioned {
        place: TopicPartition,
        claim: ClaimNumber,
    },
    Unassigned(Vec<TopicPartition>),
    Stored {
        place: TopicPartition,
        claim: ClaimNumber,
        offset: i64,
        fence: Fence,
    },
    /// One of our settles has written a new fence.
    Refenced {
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
    },
    Gone {
        place: TopicPartition,
        claim: ClaimNumber,
        reason: GiveUpReason,
    },
    /// A record of the partition bypassed its writer.
    Stray {
        place: TopicPartition,
        offset: i64,
    },
    /// Somebody else has changed the offset row, so the partition must be claimed again.
    RowChangedExternally(TopicPartition),
    /// The partition must halt, for example because its topic was recreated or its position is invalid.
    Halt {
        place: TopicPartition,
        halt: PartitionHalt,
    },
    /// Time has passed. The value is the time since the supervisor started.
    Tick(Duration),
    /// The sink is ending. The transactions in progress may finish.
    Shutdown,
    /// The drain deadline has passed, so the transactions that can still be cancelled are cancelled.
    DrainOverdue,
}

impl PartitionEvent {
    /// Returns the partitions that the event names. It can remove others, but does not change their offsets,
    /// claim them or halt them.
    pub(crate) fn places(&self) -> &[TopicPartition] {
        match self {
            Self::Assigned { places, .. }
            | Self::Revoked(places)
            | Self::Lost(places)
            | Self::Unassigned(places) => places,
            Self::Claimed { place, .. }
            | Self::ClaimHalted { place, .. }
            | Self::HandedOver { place, .. }
            | Self::Released { place, .. }
            | Self::Positioned { place, .. }
            | Self::NotPositioned { place, .. }
            | Self::Stored { place, .. }
            | Self::Refenced { place, .. }
            | Self::Gone { place, .. }
            | Self::Stray { place, .. }
            | Self::RowChangedExternally(place)
            | Self::Halt { place, .. } => std::slice::from_ref(place),
            Self::ClientLost | Self::RevokeOverdue | Self::Tick(_) | Self::Shutdown | Self::DrainOverdue => {
                &[]
            }
        }
    }
}

/// An action that the partition state machine asks the event loop to carry out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum PartitionEffect {
    /// Claims the partition after a back-off that grows with `attempts`. There is no delay if it is 0.
    Claim {
        place: TopicPartition,
        claim: ClaimNumber,
        attempts: u32,
    },
    HandOver {
        writer: usize,
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
        start: StartPosition,
        is_isolated: bool,
    },
    Release {
        writer: usize,
        place: TopicPartition,
        claim: ClaimNumber,
        finish: bool,
    },
    Assign {
        writer: usize,
        place: TopicPartition,
        assignment_epoch: AssignmentEpoch,
        claim: ClaimNumber,
        start: StartPosition,
    },
    Unassign {
        place: TopicPartition,
    },
    /// Starts the timer that sends [`PartitionEvent::RevokeOverdue`].
    AwaitRevoke,
    AnswerRevoke {
        places: Vec<TopicPartition>,
    },
    /// Reports that the partition has halted. It is emitted once per halt.
    Halted {
        place: TopicPartition,
        halt: PartitionHalt,
    },
    /// Ends the session, because every writer has released its partitions.
    Drained,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::error::Reason;

    #[test]
    fn a_pause_by_the_limit_on_bad_records_is_told_from_a_persons() {
        let bad = BadRecord::new(TopicPartition::new("t", 0), 7, Reason::UnknownField, "field \"colour\"");
        let flooded = PartitionHalt::too_many_bad_records(&bad, 20);
        assert_eq!(flooded.noted(), Some("paused"));
        assert_eq!(
            PartitionHalt::paused(Some(flooded.reason.clone())),
            flooded,
            "told after a restart as before"
        );
        for reason in [Some("repairs".to_owned()), Some(String::new()), None] {
            let halt = PartitionHalt::paused(reason);
            assert_eq!((halt.category, halt.noted()), (HaltCategory::Paused, None), "{}", halt.reason);
        }
    }

    #[test]
    fn the_reset_in_the_advice_depends_only_on_the_halt() {
        let gone = Interval { from: 4, to: 7 };
        for (halt, expected) in [
            (PartitionHalt::stopped("created again"), "To start over, which repeats any records"),
            (PartitionHalt::stopped("created again"), "reset s t/0 --to earliest --reason"),
            (PartitionHalt::with_fault(OffsetFault::Recreated, ""), "reset s t --to earliest --reason"),
            (
                PartitionHalt::with_fault(OffsetFault::Expired, ""),
                "the deleted ones, run: oncesink reset s t/0 --to earliest",
            ),
            (PartitionHalt::truncated(Some(gone)), "reset s t/0 --to 4 --expect 7 --write-again"),
            (PartitionHalt::with_fault(OffsetFault::NoRow, ""), "reset s t/0 --to OFFSET"),
        ] {
            let advice = halt.reset_advice("s", &TopicPartition::new("t", 0));
            assert!(advice.contains(expected), "{advice}");
        }

        let lost = PartitionHalt::with_fault(OffsetFault::NoTopicRecord, "");
        assert!(!lost.reset_advice("s", &TopicPartition::new("t", 0)).contains("reset"));
    }
}
