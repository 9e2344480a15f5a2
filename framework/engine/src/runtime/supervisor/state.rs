//! The state machine of the partitions that the consumer group assigns to this process.
//!
//! A partition is claimed in the database, handed over to a writer, and then assigned to the Kafka client at
//! the stored offset. After a failure, it is released and claimed again, or it is halted. [`PartitionState`]
//! describes each stage.
//!
//! Terms:
//! - A `place` is a topic and a partition number. Its *offset row* holds its stored offset in the database.
//! - A *claim* writes a new [`Fence`] into that row, so that no earlier owner can commit. The row is *ours*
//!   for as long as it has that fence. Claims are numbered, so that a late answer can be recognized.
//! - A *halted* partition is not read until an operator acts or the sink restarts.
//!
//! The machine uses no clock, I/O or randomness. Invariants:
//! - A partition is assigned only at the offset that its latest claim returned, and only after its writer has
//!   acknowledged the hand-over.
//! - The results of older claims are dropped.
//! - A revoke is answered when all its writers have released their partitions, or when the event loop reports
//!   that it is overdue.

mod claims; // Handles assignments and the results of claims.
mod events;
mod failures; // Handles partitions that a writer has given up.
mod release; // Handles revokes, releases and the shutdown.
pub(crate) use events::{
    AfterRelease, HaltCategory, OffsetFault, PartitionEffect, PartitionEvent, PartitionHalt, PartitionState,
    StartPosition,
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
    /// The number of the latest claim. Events that carry another number are outdated.
    pub(crate) claim: ClaimNumber,
    /// Identifies the group assignment that gave this process the partition. The consumer ignores a request
    /// to read the partition that was made for an earlier assignment.
    pub(crate) assignment_epoch: AssignmentEpoch,

    /// The last fence of the offset row that was known to be ours.
    pub(crate) fence: Option<Fence>,
    /// The last fence that the row was known to have, whether ours or not. It is `None` if there is no row or
    /// it was never read. Any other fence shows that somebody else changed the row.
    pub(crate) seen_fence: Option<Fence>,
    /// The last known stored offset.
    pub(crate) stored: Option<i64>,
    /// The offset at which the latest claim started.
    start_offset: Option<i64>,
    /// The last other process that owned the row, for use in messages.
    other_owner: Option<String>,

    /// The number of failures since the last committed transaction, which determines the back-off.
    attempts: u32,
    /// Whether the partition has failed, and so gets transactions of its own until one commits.
    is_isolated: bool,
    /// The offset of a record that the Kafka client delivered outside its writer's queue, so that the writer
    /// missed it. The next claim must find the stored offset at or below it.
    stray_offset: Option<i64>,
    /// The offset at which the log was truncated. The next claim must find the stored offset at or below it.
    intact_until: Option<i64>,
    /// The times of the first and the last error that the partition's queue has delivered instead of records,
    /// if there has been no progress since.
    read_errors: Option<(Duration, Duration)>,
    /// The recent times at which a transaction failed because the row was not ours. Too many of them mean
    /// that two processes compete for the partition, which is then halted.
    fenced_at: Vec<Duration>,
}

/// What a claim found out about an offset row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClaimFinding {
    /// The row does not exist.
    NoRow,
    /// The row belongs to another sink, topic or cluster. It was not changed, and has this fence if known.
    OtherIdentity(Option<Fence>),
    /// The row is ours, and has this offset.
    Ours { fence: Fence, offset: i64 },
}

impl AssignedPartition {
    /// Returns the label value for the metric `oncesink_partition_state`.
    pub(crate) fn metric_label(&self) -> &'static str {
        match &self.lifecycle {
            PartitionState::Running { .. } => "running",
            PartitionState::Halted(PartitionHalt {
                category: HaltCategory::Stopped | HaltCategory::TooManyBadRecords,
                ..
            }) => "stopped",
            PartitionState::Halted(PartitionHalt { category: HaltCategory::Refused, .. }) => "refused",
            PartitionState::Halted(PartitionHalt { category: HaltCategory::Paused, .. }) => "paused",
            _ if self.is_isolated => "blocked",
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

    /// Returns the index of the writer that has the partition, including one that has been asked to release
    /// it.
    fn owning_writer(&self) -> Option<usize> {
        match self.lifecycle {
            PartitionState::Releasing { writer, .. } | PartitionState::Leaving { writer } => Some(writer),
            _ => self.writer(),
        }
    }

    /// Returns a halt if an earlier truncation or bypassed record means that the partition must not continue
    /// at the `stored` offset. Both are forgotten afterwards, because they concern only the next claim.
    fn take_pending_halt(&mut self, stored: i64) -> Option<PartitionHalt> {
        let intact_until = self.intact_until.take();
        let stray_offset = self.stray_offset.take();

        if let Some(from) = intact_until
            && from < stored
        {
            return Some(PartitionHalt::truncated(Some(Interval { from, to: stored })));
        }

        if let Some(offset) = stray_offset
            && offset < stored
        {
            return Some(PartitionHalt::in_place(format!(
                "the record at offset {offset} bypassed its writer and may be missing from the target. Check \
                 for it. If it is missing, reset to {offset}, which also repeats the later records"
            )));
        }

        None
    }

    /// Records that the offset row is ours, and has this fence.
    fn set_own_fence(&mut self, fence: Fence) {
        self.fence = Some(fence);
        self.seen_fence = Some(fence);
    }

    /// Records a committed transaction, which ends any series of failures.
    fn on_stored(&mut self, offset: i64, fence: Fence) {
        self.attempts = 0;
        self.is_isolated = false;
        self.read_errors = None;
        self.stored = Some(offset);
        self.set_own_fence(fence);
    }

    /// Returns the index of the writer that has the partition and has not been asked to release it.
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
    partitions: BTreeMap<TopicPartition, AssignedPartition>,
    /// The number of writer threads.
    writers: usize,
    /// The number of the latest claim of any partition.
    last_claim: u64,
    pending_revoke: Option<PendingRevoke>,
    /// Whether the sink is stopping, and so accepts no more partitions.
    is_ending: bool,
    /// The time that the latest [`PartitionEvent::Tick`] carried. All times in the machine come from it.
    now: Duration,
}

/// The consumer group's request to give up partitions, which this process has not confirmed yet.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct PendingRevoke {
    places: Vec<TopicPartition>,
    /// The revoked partitions that their writers have not released yet.
    waiting: BTreeSet<TopicPartition>,
}

impl PartitionMachine {
    /// Creates a state machine without partitions, for this number of writers.
    pub(crate) fn new(writers: usize) -> Self {
        Self { writers, ..Self::default() }
    }

    /// Iterates over the partitions that the group has assigned to this process.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&TopicPartition, &AssignedPartition)> {
        self.partitions.iter()
    }

    /// Returns a partition, if it is assigned to this process.
    pub(crate) fn get(&self, place: &TopicPartition) -> Option<&AssignedPartition> {
        self.partitions.get(place)
    }

    /// Records what a claim found, whether or not the partition can run. Later reads of the row are compared
    /// with it, and only a row that is ours may be written.
    pub(crate) fn record_claim_finding(
        &mut self,
        place: &TopicPartition,
        claim: ClaimNumber,
        found: ClaimFinding,
    ) {
        let Some(partition) = self.current(place, claim) else { return };

        match found {
            ClaimFinding::Ours { fence, offset } => {
                // `read_errors` measures a time without progress, and a changed offset is progress.
                if partition.stored != Some(offset) {
                    partition.read_errors = None;
                }
                partition.set_own_fence(fence);
                partition.stored = Some(offset);
            }
            ClaimFinding::OtherIdentity(fence) => {
                partition.seen_fence = fence;
                partition.stored = None;
            }
            ClaimFinding::NoRow => {
                partition.seen_fence = None;
                partition.stored = None;
            }
        }
    }

    /// Records the other process that owned the row before this claim.
    pub(crate) fn record_other_owner(&mut self, place: &TopicPartition, other: Option<&str>) {
        if let (Some(partition), Some(other)) = (self.partitions.get_mut(place), other) {
            partition.other_owner = Some(other.to_owned());
        }
    }

    /// Returns whether a claim is still the partition's latest.
    pub(crate) fn is_current(&self, place: &TopicPartition, claim: ClaimNumber) -> bool {
        self.partitions.get(place).is_some_and(|partition| partition.claim == claim)
    }

    /// Applies an event, and returns the effects that the event loop must carry out.
    pub(crate) fn step(&mut self, event: PartitionEvent) -> Vec<PartitionEffect> {
        let mut effects = Vec::new();
        match event {
            // The group changes the assignment.
            PartitionEvent::Assigned { places, assignment_epoch } => {
                self.on_assigned(places, assignment_epoch, &mut effects)
            }
            PartitionEvent::Revoked(places) => self.on_revoked(places, &mut effects),
            PartitionEvent::Lost(places) => self.on_lost(&places, &mut effects),
            PartitionEvent::ClientLost => {
                let all: Vec<TopicPartition> = self.partitions.keys().cloned().collect();
                self.on_lost(&all, &mut effects);
                self.pending_revoke = None;
            }
            PartitionEvent::RevokeOverdue => self.answer_revoke(&mut effects),

            // A partition is claimed, accepted by its writer, and positioned at its offset in the Kafka
            // client.
            PartitionEvent::Claimed { place, claim, fence, start } => {
                self.on_claimed(place, claim, fence, start, &mut effects)
            }
            PartitionEvent::ClaimHalted { place, claim, halt } => {
                self.on_claim_halted(place, claim, halt, &mut effects)
            }
            PartitionEvent::HandedOver { place, claim } => self.on_handed_over(place, claim, &mut effects),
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
                    self.release_then(&place, AfterRelease::Claim, &mut effects);
                }
            }

            // A partition is released.
            PartitionEvent::Released { place, claim } => self.on_released(&place, claim, &mut effects),
            PartitionEvent::Unassigned(places) => self.on_unassigned(places, &mut effects),

            // A writer has committed, or has written a new fence to find out whether a commit succeeded.
            PartitionEvent::Stored { place, claim, offset, fence } => {
                if let Some(partition) = self.current(&place, claim) {
                    partition.on_stored(offset, fence);
                }
            }
            PartitionEvent::Refenced { place, claim, fence } => {
                if let Some(partition) = self.current(&place, claim) {
                    partition.set_own_fence(fence);
                }
            }

            // A partition cannot continue, for example because its writer has given it up (`Gone`).
            PartitionEvent::Gone { place, claim, reason } => {
                self.on_gone(&place, claim, reason, &mut effects)
            }
            PartitionEvent::Stray { place, offset } => self.on_stray(&place, offset, &mut effects),
            PartitionEvent::RowChangedExternally(place) => {
                self.release_then(&place, AfterRelease::Claim, &mut effects)
            }
            PartitionEvent::Halt { place, halt } => {
                self.release_then(&place, AfterRelease::Halt(halt), &mut effects)
            }

            // Time passes, or the sink stops.
            PartitionEvent::Tick(now) => self.now = now,
            PartitionEvent::Shutdown => self.on_shutdown(&mut effects),
            PartitionEvent::DrainOverdue => self.on_drain_overdue(&mut effects),
        }
        effects
    }

    /// Lets the Kafka client read a partition that its writer has accepted.
    fn on_handed_over(
        &mut self,
        place: TopicPartition,
        claim: ClaimNumber,
        effects: &mut Vec<PartitionEffect>,
    ) {
        if let Some(partition) = self.current(&place, claim)
            && let PartitionState::HandingOver { writer, start } = partition.lifecycle
        {
            partition.lifecycle = PartitionState::Positioning { writer };
            let assignment_epoch = partition.assignment_epoch;
            effects.push(PartitionEffect::Assign { writer, place, assignment_epoch, claim, start });
        }
    }

    /// Halts a partition whose current claim has found that it must not run.
    fn on_claim_halted(
        &mut self,
        place: TopicPartition,
        claim: ClaimNumber,
        halt: PartitionHalt,
        effects: &mut Vec<PartitionEffect>,
    ) {
        if let Some(partition) = self.current(&place, claim)
            && partition.lifecycle == PartitionState::Claiming
        {
            if halt.category == HaltCategory::Paused {
                // A pause also makes transactions fail as if the row were not ours. Those failures must not
                // count as signs of a competing process.
                partition.fenced_at.clear();
            }
            partition.lifecycle = PartitionState::Halted(halt.clone());
            effects.push(PartitionEffect::Halted { place, halt });
        }
    }

    /// Tells the writers to release the leaving partitions at once, because a shutdown has taken too long.
    fn on_drain_overdue(&self, effects: &mut Vec<PartitionEffect>) {
        for (place, partition) in &self.partitions {
            if let PartitionState::Leaving { writer } = partition.lifecycle {
                let claim = partition.claim;
                // Without `finish`, the writer rolls its running transaction back unless COMMIT was sent.
                effects.push(PartitionEffect::Release { writer, place: place.clone(), claim, finish: false });
            }
        }
    }

    /// Returns a partition if this claim is still its latest.
    fn current(&mut self, place: &TopicPartition, claim: ClaimNumber) -> Option<&mut AssignedPartition> {
        self.partitions.get_mut(place).filter(|partition| partition.claim == claim)
    }
}

#[cfg(test)]
mod numbers;
#[cfg(test)]
mod tests;
