//! The writer's state machine. It tracks the writer's partitions and pending transactions, and decides what
//! each outcome means.
//!
//! It uses no clock, I/O or randomness. Time, tokens and everything else arrive as events. Its invariants
//! are:
//! - A record is accepted only for a partition that was handed over and not released since, and only at or
//!   above the partition's next offset.
//! - The parts of a partition are written in offset order, and none is written after one whose outcome is
//!   open.
//! - The parts of a partition follow each other without a gap. After a gap, no further part is written.
//! - A record's offset is committed only with its part, in which the record is either written or marked as
//!   bad. It is marked as bad only because of an error in that record itself.
//! - An outcome counts only for the claim under which its part was written.
//! - A commit in doubt is resolved before anything else of its partitions is written.

mod bad;
mod outcomes;
use bad::BadRecordStreak;
mod in_doubt;
mod locks;
mod named_failures;
mod rejections;
use rejections::RecordPosition;
mod size;
pub(crate) use size::{TransactionSize, WriteTiming};
mod suspect;
mod transactions;
use transactions::{ClaimedPart, PendingTransaction, split};
mod events;
pub(crate) use events::{
    DataErrorDescription, ExaminationFinding, GiveUpReason, OtherRecordsEvidence, ReadInterruption,
    RecordAcceptance, SettleOutcome, SuspectError, WriterEffect, WriterEvent, WriterPhase, WriterReport,
};

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::clients::kafka::ClaimNumber;
use crate::model::batch::Part;
use crate::model::error::Class;
use crate::model::position::{Interval, after};
use crate::model::record::TopicPartition;
use crate::model::settings::{BadRecordsMax, OnBadRecord};
use crate::model::store::{Fence, Settled, Step};

/// After this many timeouts a transaction is considered too large and is halved. Its halves are split again
/// at their first timeout.
const OVERDUE_MAX: u32 = 2;

/// The writer's state for one partition that was handed over to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct WriterPartition {
    claim: ClaimNumber,
    fence: Fence,
    /// The next offset to accept from the queue.
    next: i64,
    /// The end of the last part that was put into a transaction. The next part must begin there.
    gathered: i64,
    /// Whether the partition gets its own transactions until it has committed once, because it failed before.
    alone: bool,
    /// Whether records are accepted. A queue error closes the partition until it is handed over again.
    open: bool,
    /// The offset that has been committed so far.
    stored: i64,
    /// Why the partition was closed. This is reported once all records accepted before are committed.
    broken: Option<ReadInterruption>,
    /// Records below this offset have already waited for the rows that their foreign keys refer to.
    waited: i64,
    /// Bad records before this offset are saved as dead letters, whatever the policy is.
    dead_letter_until: i64,
    /// The series of bad records at the end of what has been committed.
    streak: BadRecordStreak,
}

/// The state of one writer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct WriterState {
    /// What to do with bad records.
    policy: OnBadRecord,
    /// The number of bad records at which a partition stops, because they indicate an outage.
    bad_records_max: Option<BadRecordsMax>,
    partition_states: BTreeMap<TopicPartition, WriterPartition>,
    queue: VecDeque<PendingTransaction>,
    phase: WriterPhase,
    /// The releases to acknowledge when the running transaction has ended.
    leaving: BTreeSet<(TopicPartition, ClaimNumber)>,
    pub(super) size: TransactionSize,
    /// The bad records of the current batch that were judged on top of uncommitted records.
    provisional: BTreeSet<RecordPosition>,
    /// The first partition whose uncommitted records were dropped since the last transaction began.
    dropped: Option<TopicPartition>,
}

impl WriterState {
    /// Creates the state of a writer that has no partitions.
    pub(crate) fn new(policy: OnBadRecord) -> Self {
        Self { policy, ..Self::default() }
    }

    /// Sets the number of bad records at which a partition stops.
    pub(crate) fn stopping_at(self, bad_records_max: Option<BadRecordsMax>) -> Self {
        Self { bad_records_max, ..self }
    }

    /// Returns whether no transaction is running or waiting.
    pub(crate) fn is_idle(&self) -> bool {
        self.phase == WriterPhase::Idle
    }

    /// Returns the number of records that a transaction may hold, if larger ones have failed.
    pub(crate) fn size_limit(&self) -> Option<usize> {
        self.size.ceiling.records()
    }

    /// During a back-off, returns the parts that will be retried after it.
    pub(crate) fn backing_off(&self) -> Option<Vec<Part>> {
        let run = self.queue.front().filter(|_| self.phase == WriterPhase::BackingOff)?;
        Some(run.held.iter().map(|held| held.part.clone()).collect())
    }

    /// Decides whether to accept the record at `offset`. If so, the result holds the offset at which a slice
    /// that begins with this record starts.
    pub(crate) fn take(&mut self, place: &TopicPartition, offset: i64) -> RecordAcceptance {
        match self.partition_states.get_mut(place) {
            Some(partition_state) if partition_state.open && offset >= partition_state.next => {
                let from = partition_state.next;
                partition_state.next = after(offset);
                RecordAcceptance::From(from)
            }
            Some(partition_state) if partition_state.open => RecordAcceptance::Below,
            _ => RecordAcceptance::Unwanted,
        }
    }

    /// Returns the claim under which the partition's records are accepted, or `None` if they are not
    /// accepted.
    pub(crate) fn claim(&self, place: &TopicPartition) -> Option<ClaimNumber> {
        self.partition_states
            .get(place)
            .filter(|partition_state| partition_state.open)
            .map(|partition_state| partition_state.claim)
    }

    /// Advances to `end`, the end of the partition, without a record. The result is as for
    /// [`WriterState::take`].
    pub(crate) fn pass(&mut self, place: &TopicPartition, end: i64) -> RecordAcceptance {
        match self.partition_states.get_mut(place) {
            Some(partition_state) if partition_state.open && end > partition_state.next => {
                let from = partition_state.next;
                partition_state.next = end;
                RecordAcceptance::From(from)
            }
            Some(partition_state) if partition_state.open => RecordAcceptance::Below,
            _ => RecordAcceptance::Unwanted,
        }
    }

    /// Returns the offset up to which the records of a partition have been read.
    pub(crate) fn read_until(&self, place: &TopicPartition) -> Option<i64> {
        self.partition_states.get(place).map(|partition_state| partition_state.next)
    }

    /// Handles one event, and returns the effects that the writer's loop must carry out.
    pub(crate) fn step(&mut self, event: WriterEvent) -> Vec<WriterEffect> {
        let mut effects = Vec::new();
        match event {
            WriterEvent::HandedOver { place, claim, fence, start, alone, waited, dead_letter_until } => {
                effects.push(WriterEffect::Discard { place: place.clone() });
                effects.push(WriterEffect::AcknowledgeHandOver { place: place.clone(), claim });
                let (next, gathered, stored) = (start, start, start);
                let partition_state = WriterPartition {
                    claim,
                    fence,
                    next,
                    gathered,
                    alone,
                    open: true,
                    stored,
                    broken: None,
                    waited,
                    dead_letter_until,
                    streak: BadRecordStreak::default(),
                };
                self.partition_states.insert(place, partition_state);
            }
            WriterEvent::Released { place, claim, finish } => {
                self.release(&place, claim, finish, &mut effects)
            }
            WriterEvent::Broken { place, why } => self.broken(place, why, &mut effects),
            WriterEvent::Gathered { parts } => self.gathered(parts, &mut effects),
            WriterEvent::BackedOff
                if matches!(self.phase, WriterPhase::BackingOff | WriterPhase::SettleBackingOff) =>
            {
                self.start_next(&mut effects);
            }
            // This back-off is obsolete.
            WriterEvent::BackedOff => {}
            WriterEvent::Settled { verdicts } => self.settled(&verdicts, &mut effects),
            WriterEvent::SettleFailed => self.settle_failed(&mut effects),
            outcome => self.outcome(outcome, &mut effects),
        }

        effects
    }

    fn release(
        &mut self,
        place: &TopicPartition,
        claim: ClaimNumber,
        finish: bool,
        effects: &mut Vec<WriterEffect>,
    ) {
        if self.partition_states.get(place).is_some_and(|partition_state| partition_state.claim == claim) {
            self.partition_states.remove(place);
            effects.push(WriterEffect::Discard { place: place.clone() });
        }
        self.note_dropped(place);
        let mut in_transaction = false;
        for (index, run) in self.queue.iter_mut().enumerate() {
            let answer_pending =
                index == 0 && matches!(self.phase, WriterPhase::Running | WriterPhase::Settling);
            if !answer_pending {
                run.held.retain(|held| held.claim != claim || held.place() != place);
                continue;
            }
            // Keep the part until the result arrives, because the result lists the parts by position.
            for held in run.held.iter_mut().filter(|held| held.claim == claim && held.place() == place) {
                held.released = true;
                in_transaction = self.phase == WriterPhase::Running;
            }
        }
        if !in_transaction {
            // If a commit is in doubt, the next owner's claim finds out its outcome.
            effects.push(WriterEffect::AcknowledgeRelease { place: place.clone(), claim });
            return;
        }
        self.leaving.insert((place.clone(), claim));
        if !finish {
            effects.push(WriterEffect::Withdraw);
        }
    }

    /// Stops accepting records of a partition. The records before a damaged batch are good and are committed
    /// first, because they would otherwise be read and dropped forever. If the log itself has changed, the
    /// records already read are dropped.
    fn broken(&mut self, place: TopicPartition, why: ReadInterruption, effects: &mut Vec<WriterEffect>) {
        if let Some(partition_state) =
            self.partition_states.get_mut(&place).filter(|partition_state| partition_state.open)
        {
            partition_state.open = false;
            if why == ReadInterruption::Error && partition_state.stored < partition_state.next {
                partition_state.broken = Some(why);
                return;
            }
            let claim = partition_state.claim;
            effects.push(WriterEffect::Report(WriterReport::Gone {
                place,
                claim,
                why: GiveUpReason::Broken(why),
            }));
        }
    }

    fn gathered(&mut self, parts: Vec<Part>, effects: &mut Vec<WriterEffect>) {
        self.size.ceiling.begin_batch();
        self.provisional.clear();
        let mut together = Vec::new();
        let mut separate = Vec::new();
        for mut part in parts {
            let Some(partition_state) = self.partition_states.get_mut(part.topic_partition()) else {
                continue;
            };
            let WriterPartition { claim, fence, alone, waited, gathered, .. } = *partition_state;
            let Interval { from, to } = part.interval();
            partition_state.gathered = to;
            // A part after the range stays equal to the one that was encoded ahead.
            if from < partition_state.dead_letter_until {
                part.dead_letter_until(partition_state.dead_letter_until);
            }
            let held = ClaimedPart { part, claim, fence, leave_reason: None, waited, released: false };
            if from != gathered {
                self.give_up(
                    held,
                    GiveUpReason::Broken(ReadInterruption::Missing { from: gathered, to: from }),
                    effects,
                );
                continue;
            }
            if alone {
                separate.push(held);
            } else {
                together.push(held);
            }
        }
        separate.sort_by_key(|held| held.claim);
        self.queue.extend(separate.into_iter().map(|held| PendingTransaction::new(vec![held])));
        if !together.is_empty() {
            together.sort_by(|a, b| a.place().cmp(b.place()));
            self.queue.push_front(PendingTransaction::new(together));
        }
        self.start_next(effects);
    }

    /// Starts the transaction at the front of the queue, or resumes resolving it if it is in doubt.
    fn start_next(&mut self, effects: &mut Vec<WriterEffect>) {
        while self.queue.front().is_some_and(|run| run.held.is_empty()) {
            // All partitions of the waiting or doubtful transaction have left, so the next one starts from
            // scratch.
            self.queue.pop_front();
            self.phase = WriterPhase::Idle;
        }
        if self.phase != WriterPhase::SettleBackingOff {
            self.retract_after_dropped();
            self.apply_size_limit();
        }
        let Some(run) = self.queue.front() else {
            self.phase = WriterPhase::Idle;
            return;
        };
        let steps = run.held.iter().map(ClaimedPart::step).collect();
        if self.phase == WriterPhase::SettleBackingOff {
            self.phase = WriterPhase::Settling;
            effects.push(WriterEffect::Settle { steps });
        } else {
            self.phase = WriterPhase::Running;
            let parts = run.held.iter().map(|held| held.part.clone()).collect();
            effects.push(WriterEffect::Run { parts, steps, suspected: run.reopened });
        }
    }

    /// Cuts the next transaction down to the size limit.
    fn apply_size_limit(&mut self) {
        let Some(mut run) = self.queue.pop_front() else { return };
        let limit = self.size.records(run.held.iter().map(|held| &held.part));
        let rest = run.split_off(limit);
        if rest.is_some() && self.size.ceiling.records().is_some() {
            // Larger transactions have failed before, so one timeout is enough to halve this one.
            run.overdue = run.overdue.max(OVERDUE_MAX - 1);
        }
        self.requeue(run, rest);
    }

    /// Puts a transaction at the front of the queue, followed by the rest that was split from it.
    fn requeue(&mut self, first: PendingTransaction, rest: Option<PendingTransaction>) {
        if let Some(rest) = rest {
            self.queue.push_front(rest);
        }
        self.queue.push_front(first);
    }
}

#[cfg(test)]
mod numbers;
#[cfg(test)]
mod tests;
