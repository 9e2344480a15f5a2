//! Decides where a topic starts, or why it must not. The startup checks, `check` and every claim ask here.
//!
//! A store that has lost its offsets looks like a new one, and so does a store beside which another program
//! has been reading. The sink's consumer group in Kafka tells them apart.
//!
//! Invariants:
//! - [`decide`] does no I/O. [`StartGuard`] collects its evidence, and changes nothing.
//! - A topic that is held back gets no offset rows, and a partition that is stopped is not mirrored. The
//!   evidence in Kafka therefore stays until an operator has set a position.

mod evidence;
mod messages;
mod target;
#[cfg(test)]
mod tests;

pub(crate) use self::evidence::{StartGuard, TopicStart, TopicStarts};
use crate::model::position::StartPolicy;
use crate::model::settings::OnExpired;
use crate::model::sink::ReloadNeed;

/// What the store and this process know about a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum History {
    /// The topic has stored offsets.
    Stored,
    /// An earlier start has recorded the topic's name or pattern, and a loss would have taken that record
    /// too. The topic was therefore created later, or after the moment to which the store was restored. It is
    /// read from its beginning, whatever `start` says.
    Awaited,
    /// This process has claimed the topic, and the store has no record of it.
    Lost,
    /// Neither has a record of the topic.
    Unknown,
}

/// The value of the option `start`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum StartOption {
    Policy(StartPolicy),
    Group,
    None,
}

/// What is known about the targets of a topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TargetFacts {
    is_repeat_harmful: bool,
    is_known_empty: bool,
    reload_need: ReloadNeed,
}

impl TargetFacts {
    /// What is assumed of a target that has not been examined.
    const UNKNOWN: Self =
        Self { is_repeat_harmful: true, is_known_empty: false, reload_need: ReloadNeed::Unknown };
}

/// Everything on which the start of a topic depends.
#[derive(Clone, Copy, Debug)]
struct Evidence {
    history: History,
    start: StartOption,
    on_expired: OnExpired,
    mirror_offsets: bool,
    /// Whether the target can lose its data together with its offsets in normal operation, as Redis can.
    is_volatile: bool,
    /// Whether another program has committed an offset beyond the stored one, which no reset has overridden.
    /// Without stored offsets, it is compared with the beginning of its partition.
    has_foreign_progress: bool,
    has_mirrored_offsets: bool,
    /// Whether a partition begins above offset 0.
    has_expired_records: bool,
    target: TargetFacts,
}

impl Evidence {
    /// Returns whether the sink is known to have read a topic that has no stored offsets.
    fn has_run(&self) -> bool {
        match self.history {
            History::Lost => true,
            History::Unknown => self.mirror_offsets && self.has_mirrored_offsets,
            History::Stored | History::Awaited => false,
        }
    }

    /// Returns whether the decision can depend on the target, which an ordinary start does not examine.
    fn needs_target(&self) -> bool {
        match self.history {
            History::Stored => self.has_foreign_progress,
            History::Lost => self.is_volatile,
            History::Awaited | History::Unknown => self.has_run(),
        }
    }
}

/// How a topic starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// It continues at its stored offsets.
    Continue,
    /// The partitions in which another program is ahead stop, and the others continue.
    StopOvertaken,
    /// It waits until an operator gives it a position.
    AwaitPosition,
    /// It continues at the offsets of the group that `start` names.
    TakeOver,
    /// Another program has read it in the sink's own group.
    RefuseForeign,
    /// Its offsets are lost, and its targets are empty, so it is read again from this position.
    StartOver(StartPolicy),
    /// Its offsets are lost, and another start could repeat or skip records.
    RefuseLost,
    /// Its totals were lost with its offsets, and cannot be rebuilt.
    RefuseIncomplete,
    /// Nothing shows that it was read before. The checks for filled targets apply.
    FirstStart,
}

impl Decision {
    /// Returns whether the topic must not be given offset rows.
    pub(crate) fn holds_back(self) -> bool {
        matches!(self, Self::AwaitPosition | Self::RefuseForeign | Self::RefuseLost | Self::RefuseIncomplete)
    }
}

/// Decides how a topic starts. The table in docs/operations/offsets.md has the same cases in the same order.
fn decide(evidence: &Evidence) -> Decision {
    let Evidence { history, start, is_volatile, has_foreign_progress, target, .. } = *evidence;
    let has_totals = is_volatile && target.is_repeat_harmful;

    let policy = match (history, start) {
        (History::Stored, _) if has_foreign_progress && target.is_repeat_harmful => {
            return Decision::StopOvertaken;
        }
        (History::Stored, _) => return Decision::Continue,
        (History::Awaited, _) => StartPolicy::Earliest,
        (_, StartOption::None) => return Decision::AwaitPosition,
        (History::Lost, StartOption::Group) => return Decision::RefuseLost,
        (_, StartOption::Group) if evidence.has_run() && (has_totals || !is_volatile) => {
            return Decision::RefuseLost;
        }
        (_, StartOption::Group) => return Decision::TakeOver,
        (_, StartOption::Policy(policy)) => policy,
    };

    if has_foreign_progress {
        return Decision::RefuseForeign;
    }
    if !evidence.has_run() {
        return Decision::FirstStart;
    }

    // If a database loses its offsets under a running sink, an operator is at work, and may be restoring it.
    if !target.is_known_empty || (history == History::Lost && !is_volatile) {
        return Decision::RefuseLost;
    }

    if has_totals && (policy != StartPolicy::Earliest || evidence.has_expired_records) {
        return match evidence.on_expired {
            OnExpired::Continue(policy) => Decision::StartOver(policy),
            OnExpired::Stop => Decision::RefuseIncomplete,
        };
    }
    if policy == StartPolicy::Latest { Decision::RefuseLost } else { Decision::StartOver(policy) }
}
