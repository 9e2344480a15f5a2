//! The writer's state machine. It tracks the writer's partitions and pending transactions, and decides what
//! each outcome means.
//!
//! A *part* is a range of records from one partition, and a transaction writes one part for each of its
//! partitions. Transactions wait in a queue, and only the first of them runs. One that fails is retried,
//! split, or given up together with its partitions.
//!
//! The supervisor *claims* a partition in the database and then *hands it over* to a writer. Each claim has a
//! number, and writes a *fence* into the partition's offset row: a value that the row must still have when
//! the offset is advanced. The partition leaves the writer when the supervisor *releases* it, or when the
//! writer *gives it up* after a failure and reports it as [`WriterReport::Gone`].
//!
//! A commit is *in doubt* if COMMIT was sent and no answer arrived. To *settle* it is to resolve the doubt by
//! reading the stored offsets.
//!
//! The machine uses no clock, I/O or randomness. Everything that it needs to know arrives as an event. Its
//! invariants are:
//! - A record is accepted only for a partition that was handed over and not released since, and only at or
//!   above the partition's next offset.
//! - The parts of a partition are written in offset order, and none is written after one whose outcome is
//!   unknown.
//! - The parts of a partition follow each other without a gap. After a gap, no further part is written.
//! - A record's offset is committed only with its part, in which the record is either written or marked as
//!   bad. It is marked as bad only because of an error in that record itself.
//! - An outcome counts only for the claim under which its part was written.
//! - A commit in doubt is resolved before anything else of its partitions is written.

mod bad; // Handles bad records, and searches for those that the server rejects.
mod events; // The inputs and outputs of the state machine.
mod in_doubt; // Resolves a commit whose outcome is unknown.
mod locks; // Keeps a locked table from delaying other topics.
mod named_failures; // Handles a failure whose record a custom sink has named.
mod outcomes; // Decides what follows a transaction.
mod rejections; // Keeps the fate of a record independent of its batch.
mod size; // Chooses the number of records in a transaction.
mod suspect; // Handles errors that do not say whether a record is at fault.
mod transactions; // The queued transactions, and the ways to split them.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use self::bad::BadRecordStreak;
pub(crate) use self::events::{
    DataErrorDescription, ExaminationFinding, GiveUpReason, OtherRecordsEvidence, ReadInterruption,
    RecordAcceptance, SettleOutcome, SuspectError, WriterEffect, WriterEvent, WriterPhase, WriterReport,
};
use self::rejections::ProvisionalRejections;
pub(crate) use self::size::{TransactionSize, WriteTiming};
use self::transactions::{ClaimedPart, PendingTransaction, split};
use crate::clients::kafka::ClaimNumber;
use crate::model::batch::Part;
use crate::model::error::Class;
use crate::model::position::{Interval, after};
use crate::model::record::TopicPartition;
use crate::model::settings::{BadRecordsMax, OnBadRecord};
use crate::model::store::{Fence, Settled, Step};

/// After this many timeouts a transaction is considered too large and is halved. Its halves are split again
/// at their first timeout.
const TIMEOUTS_BEFORE_SPLIT: u32 = 2;

/// The writer's state for one partition that was handed over to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct WriterPartition {
    claim: ClaimNumber,
    fence: Fence,

    /// The offset that has been committed so far.
    stored: i64,
    /// The end of the last part that was put into a transaction. The next part must begin there.
    queued_until: i64,
    /// The next offset to accept from the Kafka client.
    next_offset: i64,

    /// Whether records are accepted. A read error closes the partition until it is handed over again.
    is_open: bool,
    /// Why the partition was closed. This is reported once all records accepted before are committed.
    interruption: Option<ReadInterruption>,
    /// Whether the partition gets its own transactions until it has committed once, because it failed before.
    is_isolated: bool,

    /// Records below this offset have already waited for the rows that their foreign keys refer to.
    foreign_key_waited_until: i64,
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
    partitions: BTreeMap<TopicPartition, WriterPartition>,
    /// The transactions that have not committed yet, in the order in which they run.
    queue: VecDeque<PendingTransaction>,
    /// What the first of them is doing.
    phase: WriterPhase,
    /// The releases to acknowledge when the running transaction has ended.
    pending_releases: BTreeSet<(TopicPartition, ClaimNumber)>,
    /// Limits the number of records in a transaction, by the measured write times and by earlier failures.
    pub(super) size: TransactionSize,
    /// The rejected records of the current batch that may have to be tried again.
    provisional_rejections: ProvisionalRejections,
}

impl WriterState {
    /// Creates the state of a writer that has no partitions.
    pub(crate) fn new(policy: OnBadRecord) -> Self {
        Self { policy, ..Self::default() }
    }

    /// Sets the number of bad records at which a partition stops.
    pub(crate) fn with_bad_records_max(self, bad_records_max: Option<BadRecordsMax>) -> Self {
        Self { bad_records_max, ..self }
    }

    /// Returns whether no transaction is running or waiting.
    pub(crate) fn is_idle(&self) -> bool {
        self.phase == WriterPhase::Idle
    }

    /// Returns the number of records that a transaction may hold, if larger ones have failed.
    pub(crate) fn size_ceiling(&self) -> Option<usize> {
        self.size.ceiling.records()
    }

    /// During a back-off, returns the parts that will be retried after it.
    pub(crate) fn parts_awaiting_retry(&self) -> Option<Vec<Part>> {
        if self.phase != WriterPhase::BackingOff {
            return None;
        }

        self.queue
            .front()
            .map(|transaction| transaction.parts.iter().map(|claimed| claimed.part.clone()).collect())
    }

    /// Decides whether to accept the record at `offset`. If so, the result holds the offset at which a part
    /// that begins with this record starts. Offsets can have gaps, so that may be lower than `offset`.
    pub(crate) fn accept_record(&mut self, place: &TopicPartition, offset: i64) -> RecordAcceptance {
        match self.partitions.get_mut(place) {
            Some(partition) if partition.is_open && offset >= partition.next_offset => {
                let from = partition.next_offset;
                partition.next_offset = after(offset);
                RecordAcceptance::From(from)
            }
            Some(partition) if partition.is_open => RecordAcceptance::AlreadyRead,
            _ => RecordAcceptance::Unwanted,
        }
    }

    /// Advances to `end`, the end of the partition, past offsets that have no record, such as transaction
    /// markers. The result is as for [`WriterState::accept_record`].
    pub(crate) fn advance_to_end(&mut self, place: &TopicPartition, end: i64) -> RecordAcceptance {
        match self.partitions.get_mut(place) {
            Some(partition) if partition.is_open && end > partition.next_offset => {
                let from = partition.next_offset;
                partition.next_offset = end;
                RecordAcceptance::From(from)
            }
            Some(partition) if partition.is_open => RecordAcceptance::AlreadyRead,
            _ => RecordAcceptance::Unwanted,
        }
    }

    /// Returns the claim under which the partition's records are accepted, or `None` if they are not
    /// accepted.
    pub(crate) fn claim(&self, place: &TopicPartition) -> Option<ClaimNumber> {
        let partition = self.partitions.get(place)?;
        partition.is_open.then_some(partition.claim)
    }

    /// Returns the offset up to which the records of a partition have been read.
    pub(crate) fn read_until(&self, place: &TopicPartition) -> Option<i64> {
        self.partitions.get(place).map(|partition| partition.next_offset)
    }

    /// Handles one event, and returns the effects that the writer's loop must carry out.
    pub(crate) fn step(&mut self, event: WriterEvent) -> Vec<WriterEffect> {
        let mut effects = Vec::new();

        match event {
            WriterEvent::HandedOver {
                place,
                claim,
                fence,
                start,
                is_isolated,
                foreign_key_waited_until,
                dead_letter_until,
            } => {
                // The loop may still hold records that it collected under an earlier claim.
                effects.push(WriterEffect::Discard { place: place.clone() });
                effects.push(WriterEffect::AcknowledgeHandOver { place: place.clone(), claim });

                let partition = WriterPartition {
                    claim,
                    fence,
                    stored: start,
                    queued_until: start,
                    next_offset: start,
                    is_open: true,
                    interruption: None,
                    is_isolated,
                    foreign_key_waited_until,
                    dead_letter_until,
                    streak: BadRecordStreak::default(),
                };
                self.partitions.insert(place, partition);
            }
            WriterEvent::Released { place, claim, finish } => {
                self.release(&place, claim, finish, &mut effects)
            }
            WriterEvent::Broken { place, reason } => self.close_partition(place, reason, &mut effects),
            WriterEvent::OtherTopicId { place } => self.on_other_topic_id(place, &mut effects),
            WriterEvent::BatchClosed { parts } => self.queue_batch(parts, &mut effects),

            WriterEvent::BackedOff => {
                // In any other phase, the back-off is obsolete.
                if matches!(self.phase, WriterPhase::BackingOff | WriterPhase::SettleBackingOff) {
                    self.start_next(&mut effects);
                }
            }
            WriterEvent::Settled { verdicts } => self.on_settled(&verdicts, &mut effects),
            WriterEvent::SettleFailed => self.on_settle_failed(&mut effects),

            // Every other event says how the running transaction has ended.
            outcome => self.on_outcome(outcome, &mut effects),
        }

        effects
    }

    /// Gives a partition back to the supervisor. If the running transaction writes it, the acknowledgement
    /// waits for the end of that transaction, which is withdrawn (rolled back) unless it may `finish`.
    fn release(
        &mut self,
        place: &TopicPartition,
        claim: ClaimNumber,
        finish: bool,
        effects: &mut Vec<WriterEffect>,
    ) {
        if self.partitions.get(place).is_some_and(|partition| partition.claim == claim) {
            self.partitions.remove(place);
            effects.push(WriterEffect::Discard { place: place.clone() });
        }
        self.note_dropped_records(place);

        let is_being_written = self.release_parts(place, claim);
        if !is_being_written {
            // If a commit is in doubt, the next owner's claim finds out its outcome.
            effects.push(WriterEffect::AcknowledgeRelease { place: place.clone(), claim });
            return;
        }

        self.pending_releases.insert((place.clone(), claim));
        if !finish {
            effects.push(WriterEffect::Withdraw);
        }
    }

    /// Takes a partition's parts out of the queue. Returns whether the running transaction has one of them.
    /// One that is being settled does not count, because a release need not wait for its outcome.
    fn release_parts(&mut self, place: &TopicPartition, claim: ClaimNumber) -> bool {
        let is_released = |claimed: &ClaimedPart| claimed.claim == claim && claimed.place() == place;
        let mut is_being_written = false;

        for (index, transaction) in self.queue.iter_mut().enumerate() {
            let awaits_result =
                index == 0 && matches!(self.phase, WriterPhase::Running | WriterPhase::Settling);
            if !awaits_result {
                transaction.parts.retain(|claimed| !is_released(claimed));
                continue;
            }

            // Keep the part until the result arrives, because the result lists the parts by position.
            for claimed in transaction.parts.iter_mut().filter(|claimed| is_released(claimed)) {
                claimed.released = true;
                is_being_written = self.phase == WriterPhase::Running;
            }
        }

        is_being_written
    }

    /// Stops accepting records of a partition. After a fetch error, such as a damaged Kafka batch, the
    /// records already read are good. They are committed before the partition is given up, because they would
    /// otherwise be read and dropped forever. For any other reason, the partition is given up at once.
    fn close_partition(
        &mut self,
        place: TopicPartition,
        reason: ReadInterruption,
        effects: &mut Vec<WriterEffect>,
    ) {
        let Some(partition) = self.partitions.get_mut(&place) else { return };
        if !partition.is_open {
            return;
        }
        partition.is_open = false;

        let is_fetch_error =
            matches!(reason, ReadInterruption::Error(_) | ReadInterruption::Decompression { .. });
        if is_fetch_error && partition.stored < partition.next_offset {
            partition.interruption = Some(reason);
            return;
        }

        let claim = partition.claim;
        let reason = GiveUpReason::Broken(reason);
        effects.push(WriterEffect::Report(WriterReport::Gone { place, claim, reason }));
    }

    /// Gives up a partition whose latest records were dropped. The batches that were closed before them are
    /// still valid. A pending interruption is replaced, because it waits for the dropped records.
    fn on_other_topic_id(&mut self, place: TopicPartition, effects: &mut Vec<WriterEffect>) {
        let Some(partition) = self.partitions.get_mut(&place) else { return };
        partition.is_open = false;
        partition.interruption = None;

        let (claim, reason) = (partition.claim, GiveUpReason::OtherTopicId);
        effects.push(WriterEffect::Report(WriterReport::Gone { place, claim, reason }));
    }

    /// Queues the parts of a new batch. Each isolated partition gets a transaction of its own. The other
    /// parts share one transaction, which runs first.
    ///
    /// The writer must be [idle](Self::is_idle), or these parts would overtake those of the previous batch.
    fn queue_batch(&mut self, parts: Vec<Part>, effects: &mut Vec<WriterEffect>) {
        self.size.ceiling.begin_batch();
        self.provisional_rejections.begin_batch();

        let mut shared = Vec::new();
        let mut isolated = Vec::new();
        for mut part in parts {
            let Some(partition) = self.partitions.get_mut(part.topic_partition()) else { continue };
            let WriterPartition { claim, fence, is_isolated, foreign_key_waited_until, queued_until, .. } =
                *partition;
            let Interval { from, to } = part.interval();
            partition.queued_until = to;

            // Setting the limit forces the part to be encoded again, so set it only if the part begins below
            // the limit.
            if from < partition.dead_letter_until {
                part.set_dead_letter_until(partition.dead_letter_until);
            }

            let claimed = ClaimedPart {
                part,
                claim,
                fence,
                leave_reason: None,
                foreign_key_waited_until,
                released: false,
            };
            if from != queued_until {
                let gap = ReadInterruption::Missing { from: queued_until, to: from };
                self.give_up(claimed, GiveUpReason::Broken(gap), effects);
                continue;
            }

            if is_isolated {
                isolated.push(claimed);
            } else {
                shared.push(claimed);
            }
        }

        // The partition that was claimed first has waited longest.
        isolated.sort_by_key(|claimed| claimed.claim);
        self.queue.extend(isolated.into_iter().map(|claimed| PendingTransaction::new(vec![claimed])));
        if !shared.is_empty() {
            shared.sort_by(|a, b| a.place().cmp(b.place()));
            self.queue.push_front(PendingTransaction::new(shared));
        }

        self.start_next(effects);
    }

    /// Continues with the first transaction that still has parts. No transaction may be running. A commit in
    /// doubt, whose last try to settle has failed, is settled again instead of being run again.
    fn start_next(&mut self, effects: &mut Vec<WriterEffect>) {
        while self.queue.front().is_some_and(|transaction| transaction.parts.is_empty()) {
            // All partitions of this transaction have left, so there is nothing to retry or to settle.
            self.queue.pop_front();
            self.phase = WriterPhase::Idle;
        }

        if self.phase == WriterPhase::SettleBackingOff {
            self.resume_settling(effects);
        } else {
            self.run_next(effects);
        }
    }

    /// Tries again to settle the transaction at the front of the queue. Unlike [`Self::run_next`], this must
    /// not change the transaction, because the stored offsets are compared with what was sent.
    fn resume_settling(&mut self, effects: &mut Vec<WriterEffect>) {
        let Some(transaction) = self.queue.front() else {
            self.phase = WriterPhase::Idle;
            return;
        };

        self.phase = WriterPhase::Settling;
        effects.push(WriterEffect::Settle { steps: transaction.steps() });
    }

    /// Runs the transaction at the front of the queue, or becomes idle if there is none.
    fn run_next(&mut self, effects: &mut Vec<WriterEffect>) {
        self.retry_provisional_rejections();
        self.split_if_too_large();

        let Some(transaction) = self.queue.front() else {
            self.phase = WriterPhase::Idle;
            return;
        };

        self.phase = WriterPhase::Running;
        let steps = transaction.steps();
        let parts = transaction.parts.iter().map(|claimed| claimed.part.clone()).collect();
        effects.push(WriterEffect::Run { parts, steps, has_reopened_sink: transaction.has_reopened_sink });
    }

    /// Cuts the next transaction down to the number of records that `self.size` allows, and queues the rest.
    fn split_if_too_large(&mut self) {
        let Some(mut transaction) = self.queue.pop_front() else { return };
        let allowed_records = self.size.records(transaction.parts.iter().map(|claimed| &claimed.part));
        let rest = transaction.split_off(allowed_records);

        // If the size has already caused failures, a single timeout is enough to halve this transaction.
        let have_larger_ones_failed = self.size_ceiling().is_some();
        if rest.is_some() && have_larger_ones_failed {
            transaction.split_at_next_timeout();
        }

        self.requeue(transaction, rest);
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
