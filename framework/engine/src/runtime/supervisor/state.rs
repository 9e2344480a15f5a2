//! The state machine of the partitions that the consumer group assigns to this process.
//!
//! It uses no clock, I/O or randomness. Invariants:
//! - A partition is assigned only at the offset that its latest claim returned, and only after its writer has
//!   acknowledged the hand-over.
//! - The results of older claims are dropped.
//! - A revoke is answered when all its writers have released their partitions, or when the event loop reports
//!   that it is overdue.

mod claims;
mod events;
mod failures;
mod release;
pub(crate) use events::{
    AfterRelease, HaltCategory, PartitionEffect, PartitionEvent, PartitionHalt, PartitionState, StartPosition,
};

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::clients::kafka::{AssignmentEpoch, ClaimNumber};
use crate::model::position::Interval;
use crate::model::record::TopicPartition;
use crate::model::store::Fence;
use crate::runtime::writer::{GiveUpReason, ReadInterruption};

/// The state of one assigned partition.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct AssignedPartition {
    pub(crate) lifecycle: PartitionState,
    pub(crate) claim: ClaimNumber,
    /// The group assignment under which the partition is here. The consumer refuses to start it under an
    /// earlier one.
    tenure: AssignmentEpoch,
    /// The number of failures since the last committed transaction, which determines the back-off.
    attempts: u32,
    /// Whether the partition has failed, and so gets transactions of its own until one commits.
    alone: bool,
    /// The last fence that was known to be ours.
    pub(crate) fence: Option<Fence>,
    /// The last fence that the row was known to have, whether ours or not. It is `None` if there is no row or
    /// it was never read. Any other fence shows that somebody else changed the row.
    pub(crate) seen: Option<Fence>,
    /// The last known stored offset.
    pub(crate) stored: Option<i64>,
    /// The offset at which the latest claim started.
    started: Option<i64>,
    /// The offset of a record that bypassed its writer. The next claim must find the stored offset at or
    /// below it.
    stray: Option<i64>,
    /// The offset at which the log was truncated. The next claim must find the stored offset at or below it.
    intact: Option<i64>,
    /// Since when the partition's queue has delivered errors instead of records, without progress.
    broken_since: Option<Duration>,
    /// The recent times at which a transaction failed because the row was not ours.
    fenced: Vec<Duration>,
    /// The last other process that owned the row, for use in messages.
    other: Option<String>,
}

/// What a claim found out about an offset row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClaimFinding {
    /// The row does not exist.
    NoRow,
    /// The row has another identity, and was not changed.
    OtherIdentity(Option<Fence>),
    /// The row is ours, and has this offset.
    Ours { fence: Fence, offset: i64 },
}

impl AssignedPartition {
    /// Returns the label value for the metric `oncesink_partition_state`.
    pub(crate) fn state(&self) -> &'static str {
        match &self.lifecycle {
            PartitionState::Running { .. } => "running",
            PartitionState::Halted(PartitionHalt {
                state: HaltCategory::Stopped | HaltCategory::TooManyBadRecords,
                ..
            }) => "stopped",
            PartitionState::Halted(PartitionHalt { state: HaltCategory::Refused, .. }) => "refused",
            PartitionState::Halted(PartitionHalt { state: HaltCategory::Paused, .. }) => "paused",
            _ if self.alone => "blocked",
            _ => "claiming",
        }
    }

    /// Returns whether the partition is running or halted, rather than between two states.
    pub(crate) fn is_settled(&self) -> bool {
        matches!(self.lifecycle, PartitionState::Running { .. } | PartitionState::Halted(_))
    }

    /// Returns whether the partition is halted, and waits for an operator.
    pub(crate) fn is_halted(&self) -> bool {
        matches!(self.lifecycle, PartitionState::Halted(_))
    }

    /// Returns whether the partition is being released, because it was revoked or the sink is ending.
    pub(crate) fn is_leaving(&self) -> bool {
        matches!(self.lifecycle, PartitionState::Leaving { .. })
    }

    /// Returns the writer that has the partition, including one that has been asked to release it.
    fn held_by(&self) -> Option<usize> {
        match self.lifecycle {
            PartitionState::Releasing { writer, .. } | PartitionState::Leaving { writer } => Some(writer),
            _ => self.writer(),
        }
    }

    /// Returns a halt if an earlier truncation or bypassed record means that the partition must not continue
    /// at the `stored` offset.
    fn invalid_position(&mut self, stored: i64) -> Option<PartitionHalt> {
        let intact = self.intact.take().filter(|intact| *intact < stored);
        let stray = self.stray.take().filter(|offset| *offset < stored);
        if let Some(from) = intact {
            return Some(PartitionHalt::truncated(Some(Interval { from, to: stored })));
        }
        stray.map(|offset| {
            PartitionHalt::in_place(format!(
                "the record at offset {offset} bypassed its writer and may be missing from the target; \
                 check for it, and reset to {offset} if it is missing"
            ))
        })
    }

    /// Returns the writer that has the partition and has not been asked to release it.
    pub(crate) fn writer(&self) -> Option<usize> {
        match self.lifecycle {
            PartitionState::HandingOver { writer, .. }
            | PartitionState::Positioning { writer }
            | PartitionState::Running { writer } => Some(writer),
            _ => None,
        }
    }
}

/// The state machine of all partitions that are assigned to a sink in this process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct PartitionMachine {
    map: BTreeMap<TopicPartition, AssignedPartition>,
    writers: usize,
    last_claim: u64,
    revoking: Option<PendingRevoke>,
    ending: bool,
    now: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct PendingRevoke {
    places: Vec<TopicPartition>,
    waiting: BTreeSet<TopicPartition>,
}

impl PartitionMachine {
    /// Creates a state machine without partitions, for this number of writers.
    pub(crate) fn new(writers: usize) -> Self {
        Self { writers, ..Self::default() }
    }

    /// Iterates over the partitions that the group has assigned to this process.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&TopicPartition, &AssignedPartition)> {
        self.map.iter()
    }

    /// One partition.
    pub(crate) fn get(&self, place: &TopicPartition) -> Option<&AssignedPartition> {
        self.map.get(place)
    }

    /// Records what a claim found, whether or not the partition can run. Later reads of the row are compared
    /// with it, and only a row that is ours may be written.
    pub(crate) fn learn(&mut self, place: &TopicPartition, claim: ClaimNumber, found: ClaimFinding) {
        let Some(partition) = self.current(place, claim) else { return };
        match found {
            ClaimFinding::Ours { fence, offset } => {
                if partition.stored != Some(offset) {
                    partition.broken_since = None;
                }
                (partition.fence, partition.seen) = (Some(fence), Some(fence));
                partition.stored = Some(offset);
            }
            ClaimFinding::OtherIdentity(fence) => (partition.seen, partition.stored) = (fence, None),
            ClaimFinding::NoRow => (partition.seen, partition.stored) = (None, None),
        }
    }

    /// Records the other process that owned the row before this claim.
    pub(crate) fn record_other_owner(&mut self, place: &TopicPartition, other: Option<&str>) {
        if let (Some(partition), Some(other)) = (self.map.get_mut(place), other) {
            partition.other = Some(other.to_owned());
        }
    }

    /// Returns whether a claim is still the partition's latest.
    pub(crate) fn is_current(&self, place: &TopicPartition, claim: ClaimNumber) -> bool {
        self.map.get(place).is_some_and(|partition| partition.claim == claim)
    }

    /// Applies an event, and returns the effects that the event loop must carry out.
    pub(crate) fn step(&mut self, event: PartitionEvent) -> Vec<PartitionEffect> {
        let mut effects = Vec::new();
        match event {
            // The group changes the assignment.
            PartitionEvent::Assigned { places, tenure } => self.assigned(places, tenure, &mut effects),
            PartitionEvent::Revoked(places) => self.revoked(places, &mut effects),
            PartitionEvent::Lost(places) => self.lost(&places, &mut effects),
            PartitionEvent::ClientLost => {
                let all: Vec<TopicPartition> = self.map.keys().cloned().collect();
                self.lost(&all, &mut effects);
                self.revoking = None;
            }
            PartitionEvent::RevokeOverdue => self.answer_revoke(&mut effects),

            // A partition is claimed and started.
            PartitionEvent::Claimed { place, claim, fence, start } => {
                self.claimed(place, claim, fence, start, &mut effects)
            }
            PartitionEvent::ClaimHalted { place, claim, halt } => {
                self.claim_halted(place, claim, halt, &mut effects)
            }
            PartitionEvent::HandedOver { place, claim } => {
                if let Some(partition) = self.current(&place, claim)
                    && let PartitionState::HandingOver { writer, start } = partition.lifecycle
                {
                    partition.lifecycle = PartitionState::Positioning { writer };
                    let tenure = partition.tenure;
                    effects.push(PartitionEffect::Assign { writer, place, tenure, claim, start });
                }
            }
            PartitionEvent::Positioned { place, claim } => {
                if let Some(partition) = self.current(&place, claim)
                    && let PartitionState::Positioning { writer } = partition.lifecycle
                {
                    partition.lifecycle = PartitionState::Running { writer };
                }
            }
            PartitionEvent::NotPositioned { place, claim } => {
                if let Some(partition) = self.current(&place, claim) {
                    partition.attempts = partition.attempts.saturating_add(1);
                    self.take_out(&place, AfterRelease::Claim, &mut effects);
                }
            }

            // A partition is released.
            PartitionEvent::Released { place, claim } => self.released(&place, claim, &mut effects),
            PartitionEvent::Unassigned(places) => self.unassigned(places, &mut effects),

            // A writer makes progress.
            PartitionEvent::Stored { place, claim, offset, fence } => {
                if let Some(partition) = self.current(&place, claim) {
                    partition.attempts = 0;
                    partition.alone = false;
                    partition.broken_since = None;
                    partition.stored = Some(offset);
                    partition.fence = Some(fence);
                    partition.seen = Some(fence);
                }
            }
            PartitionEvent::Refenced { place, claim, fence } => {
                if let Some(partition) = self.current(&place, claim) {
                    partition.fence = Some(fence);
                    partition.seen = Some(fence);
                }
            }

            // A partition cannot continue.
            PartitionEvent::Gone { place, claim, why } => self.gone(&place, claim, why, &mut effects),
            PartitionEvent::Stray { place, offset } => self.stray(&place, offset, &mut effects),
            PartitionEvent::RowChangedExternally(place) => {
                self.take_out(&place, AfterRelease::Claim, &mut effects)
            }
            PartitionEvent::Halt { place, halt } => {
                self.take_out(&place, AfterRelease::Halt(halt), &mut effects)
            }

            // Time passes, or the sink stops.
            PartitionEvent::Tick(now) => self.tick(now, &mut effects),
            PartitionEvent::Shutdown => self.shutdown(&mut effects),
            PartitionEvent::DrainOverdue => self.drain_overdue(&mut effects),
        }
        effects
    }

    /// Halts a partition whose current claim has found that it must not run.
    fn claim_halted(
        &mut self,
        place: TopicPartition,
        claim: ClaimNumber,
        halt: PartitionHalt,
        effects: &mut Vec<PartitionEffect>,
    ) {
        if let Some(partition) = self.current(&place, claim)
            && partition.lifecycle == PartitionState::Claiming
        {
            if halt.state == HaltCategory::Paused {
                // The pause fenced this process. That is no sign of a second owner.
                partition.fenced.clear();
            }
            partition.lifecycle = PartitionState::Halted(halt.clone());
            effects.push(PartitionEffect::Halted { place, halt });
        }
    }

    /// Tells the writers to release the leaving partitions without finishing their records.
    fn drain_overdue(&self, effects: &mut Vec<PartitionEffect>) {
        for (place, partition) in &self.map {
            if let PartitionState::Leaving { writer } = partition.lifecycle {
                let claim = partition.claim;
                effects.push(PartitionEffect::Release { writer, place: place.clone(), claim, finish: false });
            }
        }
    }

    fn current(&mut self, place: &TopicPartition, claim: ClaimNumber) -> Option<&mut AssignedPartition> {
        self.map.get_mut(place).filter(|partition| partition.claim == claim)
    }
}

#[cfg(test)]
mod numbers;
#[cfg(test)]
mod tests;
