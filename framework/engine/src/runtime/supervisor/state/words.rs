//! The machine's words: where a partition can stand, what can happen, what the loop is told to do.

use std::time::Duration;

use crate::clients::kafka::{ClaimNumber, Tenure};
use crate::model::error::BadRecord;
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::store::Fence;
use crate::model::store::halts::{HaltKind, NeededReset, TOO_MANY_BAD_RECORDS};
use crate::runtime::writer::Gone;
use crate::util::command_hints;

/// Where a partition stands.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Life {
    /// A claim is under way, or will be after a back-off.
    Claiming,
    /// Its writer has been told where it begins.
    HandingOver { writer: usize, start: Start },
    /// The consumer has been told to assign it.
    Positioning { writer: usize },
    /// Records flow.
    Running { writer: usize },
    /// Its writer has been told to let go.
    Releasing { writer: usize, then: Then },
    /// The consumer has been told to unassign it.
    Unassigning { then: Then },
    /// Waits for a word from outside, or for a restart.
    Halted(Halt),
    /// Being revoked, or the sink ends: its writer has been told to let go.
    Leaving { writer: usize },
}

/// A claimed position.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Start {
    pub(crate) offset: i64,
    pub(crate) leader_epoch: Option<i32>,
}

/// What follows when a partition has been taken out of its writer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Then {
    /// Claim it again.
    Claim,
    /// Leave it halted.
    Halt(Halt),
}

/// Why a partition is halted. Its reason is for people.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Halt {
    pub(crate) state: HaltState,
    pub(crate) reason: String,
    /// A record that is bad stands at the stored offset: it can be skipped.
    pub(crate) bad_record: bool,
    /// The stored offset is right, and only what comes next is not read.
    pub(crate) in_place: bool,
    /// Under which that record was written.
    pub(crate) leader_epoch: Option<i32>,
    /// Offsets whose records are in the target, and in the log no more.
    pub(crate) gone: Option<Interval>,
    /// How far another program has read, if that is why.
    pub(crate) read_to: Option<i64>,
    /// The row is of this very log, and only the sink or its target bears another name.
    pub(crate) renamed: bool,
}

impl Halt {
    /// A position that cannot be.
    pub(crate) fn stopped(reason: impl Into<String>) -> Self {
        let reason = reason.into();
        Self {
            state: HaltState::Stopped,
            reason,
            bad_record: false,
            in_place: false,
            leader_epoch: None,
            gone: None,
            read_to: None,
            renamed: false,
        }
    }

    /// Something in the way that may pass, or can be mended.
    pub(crate) fn in_place(reason: impl Into<String>) -> Self {
        Self { in_place: true, ..Self::stopped(reason) }
    }

    /// A record that a person may leave out.
    pub(crate) fn at_bad_record(reason: impl Into<String>, leader_epoch: Option<i32>) -> Self {
        Self { bad_record: true, leader_epoch, ..Self::in_place(reason) }
    }

    /// So many bad records that they are an outage and no data.
    pub(crate) fn flooded(bad: &BadRecord, records: u64) -> Self {
        let reason = format!(
            "{TOO_MANY_BAD_RECORDS}: stopped after {records} bad records in a row for the same reason ({}); \
             the first unhandled one is at offset {}: {}. Fix the table, the configuration or the producer, \
             or skip the bad range with reset --to TIME",
            bad.code(),
            bad.offset,
            bad.message
        );
        Self { state: HaltState::Flooded, ..Self::in_place(reason) }
    }

    /// The log was cut and goes on otherwise than it was read, from the begin of this interval; its end is the stored offset.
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

    /// Its row says so, and why. What a flood of bad records stopped before a restart is told as it was then; anything else is a person's order.
    pub(crate) fn paused(reason: Option<String>) -> Self {
        let state = match HaltKind::of(Some("paused"), reason.as_deref()) {
            Some(HaltKind::Paused) => HaltState::Paused,
            // The sink wrote these pauses itself, so they count as a fault and not as an operator's order.
            _ => HaltState::Flooded,
        };
        let reason = reason.filter(|reason| !reason.is_empty());
        Self { state, ..Self::in_place(reason.as_deref().unwrap_or("set in the offsets table")) }
    }

    /// Returns the reset that ends this stop, if `resume` cannot end it.
    pub(crate) fn needed_reset(&self) -> Option<NeededReset> {
        let moved =
            self.gone.map(|gone| NeededReset::Back(gone.from)).or(self.read_to.map(NeededReset::Forward));
        (self.state == HaltState::Stopped && !self.in_place).then_some(moved.unwrap_or(NeededReset::Earliest))
    }

    /// Returns the reason to store in the row, which includes the kind of the halt.
    pub(crate) fn stored_reason(&self) -> String {
        self.needed_reset().map_or_else(|| self.reason.clone(), |needed| needed.stored_reason(&self.reason))
    }

    /// The word in the row; none where a person's own stands there already. `stopped` is before a record that can be left out, and `stuck` is anywhere else; both are tried
    /// again by a restart. `paused` is not: after a flood of bad records each try would set some more aside.
    pub(crate) fn noted(&self) -> Option<&'static str> {
        match self.state {
            HaltState::Stopped if self.bad_record => Some("stopped"),
            HaltState::Stopped => Some("stuck"),
            HaltState::Flooded => Some("paused"),
            HaltState::Refused => Some("refused"),
            HaltState::Paused => None,
        }
    }

    /// What leads on from a refusal, for people.
    pub(crate) fn after_refusal(&self, sink: &str, topic: &str) -> String {
        let reset = |to: &str| {
            command_hints::command(format_args!("reset {sink} {topic} --to {to} --reason \"...\""))
        };
        if self.renamed {
            format!(
                "If the sink or its table was renamed, continue from the stored offsets with: {}. To fill \
                 another, empty table from the beginning, run: {}. If this is a different sink, it needs a \
                 consumer group of its own",
                reset("stored"),
                reset("earliest")
            )
        } else {
            format!("To start over in this topic, run: {}", reset("earliest"))
        }
    }

    /// A row that belongs to others.
    pub(crate) fn refused(reason: impl Into<String>) -> Self {
        Self { state: HaltState::Refused, ..Self::stopped(reason) }
    }
}

/// The label of a halted partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum HaltState {
    /// A bad record, or a position that cannot be.
    Stopped,
    /// So many bad records that they are an outage: only a person's word goes on.
    Flooded,
    /// The row belongs to another sink, cluster or topic.
    Refused,
    /// A person ordered a pause.
    Paused,
}

/// Everything that can happen to the partitions of a sink.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Event {
    Assigned {
        places: Vec<TopicPartition>,
        tenure: Tenure,
    },
    Revoked(Vec<TopicPartition>),
    Lost(Vec<TopicPartition>),
    /// The client is dead: everything counts as lost.
    ClientLost,
    /// The revoke has waited long enough for its writers.
    RevokeOverdue,
    Claimed {
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
        start: Start,
    },
    /// The claim, or the check of its position, ended in a reason to halt.
    ClaimHalted {
        place: TopicPartition,
        claim: ClaimNumber,
        halt: Halt,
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
    /// A settle of ours wrote a new fence.
    Refenced {
        place: TopicPartition,
        claim: ClaimNumber,
        fence: Fence,
    },
    Gone {
        place: TopicPartition,
        claim: ClaimNumber,
        why: Gone,
    },
    /// A record of it was delivered past its writer.
    Stray {
        place: TopicPartition,
        offset: i64,
    },
    /// Somebody else changed the row: claim again.
    OutsideWord(TopicPartition),
    /// The topic behind these partitions is not the one that the offsets belong to, or their position cannot be.
    Halt {
        place: TopicPartition,
        halt: Halt,
    },
    /// Time has passed; this much since the beginning.
    Tick(Duration),
    /// The sink ends: running transactions are finished.
    Shutdown,
    /// The drain deadline passed: what can be withdrawn is withdrawn.
    DrainOverdue,
}

/// Everything that the loop is told to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Effect {
    /// Claim after a back-off that grows with `attempts`; at once for 0.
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
        start: Start,
        alone: bool,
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
        tenure: Tenure,
        claim: ClaimNumber,
        start: Start,
    },
    Unassign {
        place: TopicPartition,
    },
    /// Call [`Event::RevokeOverdue`] when the budget has passed.
    AwaitRevoke,
    AnswerRevoke {
        places: Vec<TopicPartition>,
    },
    /// The partition is halted: say so, once.
    Halted {
        place: TopicPartition,
        halt: Halt,
    },
    /// Every writer has let go.
    Drained,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::error::Reason;

    #[test]
    fn a_pause_by_the_limit_on_bad_records_is_told_from_a_persons() {
        let bad = BadRecord {
            place: TopicPartition::new("t", 0),
            offset: 7,
            reason: Reason::UnknownField,
            message: "field \"colour\"".into(),
            sql_state: None,
            table: None,
            column: None,
        };
        let flooded = Halt::flooded(&bad, 20);
        assert_eq!(flooded.noted(), Some("paused"));
        assert_eq!(Halt::paused(Some(flooded.reason.clone())), flooded, "told after a restart as before");
        for reason in [Some("repairs".to_owned()), Some(String::new()), None] {
            let halt = Halt::paused(reason);
            assert_eq!((halt.state, halt.noted()), (HaltState::Paused, None), "{}", halt.reason);
        }
    }
}
