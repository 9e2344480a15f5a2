//! Handles bad records. A connector names them by offset. A server does not, so the writer has to search for
//! them.
//!
//! Invariants: nothing commits beyond a record whose fate is undecided. A record that the server rejects is
//! bad only if it fails alone after all earlier records are written. Each decision removes a record from the
//! transaction, and only [`rejections`](super::rejections) puts one back. If so many records are bad that
//! they indicate an outage, the partition stops before the first of them that is not committed yet.
//!
//! Failures of other classes must never reach this module.

use super::*;
use crate::model::error::{BadRecord, Reason};

impl WriterState {
    /// Handles records that the connector reported as bad. The table definitions are read once more before
    /// the report is trusted.
    pub(super) fn bad(
        &mut self,
        mut run: PendingTransaction,
        records: Vec<BadRecord>,
        effects: &mut Vec<WriterEffect>,
    ) {
        if !run.reopened {
            return self.reopen(run, WriterEffect::Reread, effects);
        }
        self.retract_after_first(&mut run, &records);
        self.decide_all(run, records, effects);
    }

    /// Applies the policy to the reported records, and queues what remains of the transaction.
    pub(super) fn decide_all(
        &mut self,
        mut run: PendingTransaction,
        records: Vec<BadRecord>,
        effects: &mut Vec<WriterEffect>,
    ) {
        let mut of_place: BTreeMap<TopicPartition, Vec<BadRecord>> = BTreeMap::new();
        for bad in records {
            of_place.entry(bad.place.clone()).or_default().push(bad);
        }
        let mut is_news = false;
        for held in std::mem::take(&mut run.held) {
            let bad = of_place.remove(held.place()).unwrap_or_default();
            is_news |= bad.iter().any(|bad| held.part.holds(bad.offset));
            run.held.extend(self.decide(held, bad, effects));
        }
        if is_news {
            self.queue.push_front(run);
        } else {
            // The report names no record of this transaction, so a retry would fail in the same way forever.
            self.split_by_partition(run, effects);
        }
    }

    /// Handles bad records that are too large to store as dead letters. They must not be dropped, so each
    /// partition stops before its first one, whatever the policy. The transaction is first retried once on a
    /// new connection, because the server's size limit is fixed when a connection is made.
    pub(super) fn on_dead_letter_too_large(
        &mut self,
        mut run: PendingTransaction,
        mut records: Vec<BadRecord>,
        effects: &mut Vec<WriterEffect>,
    ) {
        if !run.renewed {
            run.renewed = true;
            self.queue.push_front(run);
            return;
        }
        records.sort_by_key(|bad| bad.offset);
        for held in std::mem::take(&mut run.held) {
            match records.iter().find(|bad| bad.place == *held.place()) {
                Some(bad) => {
                    run.held.extend(self.stop_before(held, bad.clone(), effects));
                }
                None => run.held.push(held),
            }
        }
        self.queue.push_front(run);
    }

    /// Bisects a transaction that contains an unidentified bad record. The left half runs first, until a
    /// single record fails after all earlier ones are written.
    pub(super) fn search(
        &mut self,
        mut run: PendingTransaction,
        description: DataErrorDescription,
        effects: &mut Vec<WriterEffect>,
    ) {
        if !run.reopened {
            return self.reopen(run, WriterEffect::Reread, effects);
        }
        if let Some((left, right)) = split(&run) {
            self.queue.push_front(right);
            self.queue.push_front(left);
            return;
        }
        let Some(held) = run.held.pop() else { return };
        let only = held.part.records().next().map(|record| record.offset());
        match only {
            Some(offset) => {
                let bad = description.of(held.place().clone(), offset);
                self.retract_after(held.place(), offset);
                run.held.extend(self.decide(held, vec![bad], effects));
                self.queue.push_front(run);
            }
            // The transaction has no record to write, so the error comes from our own tables.
            None => self.give_up(held, GiveUpReason::TableFailed, effects),
        }
    }

    /// Applies the policy to the bad records of a part, and returns what remains to be written. The records
    /// are marked as bad in the part, or the partition leaves before the first of them. It leaves if the
    /// policy says so, or if a record still has to wait for the row that its foreign key refers to.
    pub(super) fn decide(
        &mut self,
        mut held: ClaimedPart,
        mut records: Vec<BadRecord>,
        effects: &mut Vec<WriterEffect>,
    ) -> Option<ClaimedPart> {
        records.sort_by_key(|bad| bad.offset);
        for bad in records {
            let offset = bad.offset;
            if !held.part.holds(offset) {
                continue;
            }
            if bad.reason == Reason::ForeignKey && offset >= held.waited {
                let read = self.waits_with(&held, offset);
                return self.leave_before(
                    held,
                    offset,
                    GiveUpReason::MissingParentRow { bad, read },
                    effects,
                );
            }

            match held.part.policy_at(offset, self.policy) {
                OnBadRecord::Stop if self.policy == OnBadRecord::Skip => {
                    let message =
                        format!("{}. The record is not skipped, because it may be valid", bad.message);
                    return self.stop_before(held, BadRecord { message, ..bad }, effects);
                }
                OnBadRecord::Stop => return self.stop_before(held, bad, effects),
                // `holds` has shown that the record is not marked yet, so this cannot fail.
                OnBadRecord::DeadLetter | OnBadRecord::Skip => {
                    let _ = held.part.set_aside(bad);
                }
            }
        }

        match self.exceeds_bad_records_max(&held) {
            Some((bad, records)) => {
                self.leave_before(held, bad.offset, GiveUpReason::TooManyBadRecords { bad, records }, effects)
            }
            None => Some(held),
        }
    }

    /// Checks whether the bad records of a part, together with those directly before it, indicate an outage.
    /// If so, returns the first of them in this part and their total number.
    fn exceeds_bad_records_max(&self, held: &ClaimedPart) -> Option<(BadRecord, u64)> {
        let partition_state = self
            .partition_states
            .get(held.place())
            .filter(|partition_state| partition_state.claim == held.claim);
        let mut streak =
            partition_state.map(|partition_state| partition_state.streak.clone()).unwrap_or_default();
        let first = streak.pass(&held.part, self.bad_records_max)?.clone();
        Some((first, streak.bad))
    }

    /// Returns the end offset of the records that share the foreign-key wait of the record at `offset`. All
    /// records read so far will have waited equally long when that wait ends, so a partition with many such
    /// records waits only once. If a bad record would stop the partition, each record gets its own wait.
    fn waits_with(&self, held: &ClaimedPart, offset: i64) -> i64 {
        let read = self
            .partition_states
            .get(held.place())
            .filter(|partition_state| partition_state.claim == held.claim);
        match held.part.policy_at(offset, self.policy) {
            OnBadRecord::Stop => after(offset),
            OnBadRecord::DeadLetter | OnBadRecord::Skip => {
                read.map_or_else(|| held.part.interval().to, |partition_state| partition_state.next)
            }
        }
    }

    /// Stops the partition at this record until an operator acts. All earlier records are committed first.
    pub(super) fn stop_before(
        &mut self,
        held: ClaimedPart,
        bad: BadRecord,
        effects: &mut Vec<WriterEffect>,
    ) -> Option<ClaimedPart> {
        let (offset, leader_epoch) = (bad.offset, held.part.leader_epoch(bad.offset));
        self.leave_before(held, offset, GiveUpReason::Stopped { bad, leader_epoch }, effects)
    }

    /// Cuts a part before the record at which its partition leaves the writer. Returns the piece that must
    /// still be written, if any.
    pub(super) fn leave_before(
        &mut self,
        held: ClaimedPart,
        offset: i64,
        why: GiveUpReason,
        effects: &mut Vec<WriterEffect>,
    ) -> Option<ClaimedPart> {
        let Some((before, _)) = held.part.before(offset) else { return Some(held) };
        self.forget(held.place(), held.claim, effects);
        if before.interval().is_empty() {
            let (place, claim) = (held.place().clone(), held.claim);
            effects.push(WriterEffect::Report(WriterReport::Gone { place, claim, why }));
            return None;
        }
        Some(ClaimedPart { part: before, leave_reason: Some(why), ..held })
    }
}

/// A series of bad records in one partition that have the same reason, with no more good records between them
/// than `bad_records_max` allows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct BadRecordStreak {
    reason: Option<Reason>,
    bad: u64,
    /// The number of all records, good or bad, since the series began.
    read: u64,
}

impl BadRecordStreak {
    /// Extends the series with the records of a part. If the limit is reached in this part, returns the first
    /// bad record of the series that lies in the part, and counts the rest of the series.
    pub(super) fn pass<'p>(&mut self, part: &'p Part, limit: Option<BadRecordsMax>) -> Option<&'p BadRecord> {
        let limit = limit?;
        let (mut first, mut next, mut reached) = (None, 0, false);
        for (place, bad) in part.bad_places() {
            if self.broken_by(place - next, limit) || self.reason != Some(bad.reason) {
                if reached {
                    break;
                }
                (*self, first) = (Self { reason: Some(bad.reason), ..Self::default() }, None);
            }
            first.get_or_insert(bad);
            (self.bad, self.read, next) = (self.bad + 1, self.read + 1, place + 1);
            reached |= self.bad >= limit.number;
        }
        if reached {
            return first;
        }
        if self.broken_by(part.read() - next, limit) {
            *self = Self::default();
        }
        None
    }

    /// Counts `good` records after the last bad one, and returns whether they end the series.
    fn broken_by(&mut self, good: usize, limit: BadRecordsMax) -> bool {
        self.read += good as u64;
        good > 0 && self.bad * 100 < self.read * limit.share
    }
}

impl DataErrorDescription {
    /// Builds the bad record once its partition and offset are known.
    pub(super) fn of(self, place: TopicPartition, offset: i64) -> BadRecord {
        let Self { reason, message, sql_state, table, column } = self;
        BadRecord { place, offset, reason, message, sql_state, table, column }
    }
}
