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
    /// the report is trusted, unless it is only about tables that the attempt has just looked up.
    pub(super) fn bad(
        &mut self,
        mut transaction: PendingTransaction,
        records: Vec<BadRecord>,
        effects: &mut Vec<WriterEffect>,
    ) {
        let is_current = !records.is_empty() && records.iter().all(|bad| bad.reason.waits());
        if !transaction.has_reopened_sink && !is_current {
            return self.reopen(transaction, WriterEffect::ReopenSink, effects);
        }
        self.retract_after_first(&mut transaction, &records);
        self.decide_all(transaction, records, effects);
    }

    /// Applies the policy to the reported records, and queues what remains of the transaction.
    pub(super) fn decide_all(
        &mut self,
        mut transaction: PendingTransaction,
        records: Vec<BadRecord>,
        effects: &mut Vec<WriterEffect>,
    ) {
        let mut of_place: BTreeMap<TopicPartition, Vec<BadRecord>> = BTreeMap::new();
        for bad in records {
            of_place.entry(bad.place.clone()).or_default().push(bad);
        }
        let mut is_news = false;
        for claimed in std::mem::take(&mut transaction.parts) {
            let bad = of_place.remove(claimed.place()).unwrap_or_default();
            is_news |= bad.iter().any(|bad| claimed.part.holds(bad.offset));
            transaction.parts.extend(self.decide(claimed, bad, effects));
        }
        if is_news {
            self.queue.push_front(transaction);
        } else {
            // The report names no record of this transaction, so a retry would fail in the same way forever.
            self.split_by_partition(transaction, effects);
        }
    }

    /// Handles bad records that are too large to store as dead letters. They must not be dropped, so each
    /// partition stops before its first one, whatever the policy. The transaction is first retried once on a
    /// new connection, because the server's size limit is fixed when a connection is made.
    pub(super) fn on_dead_letter_too_large(
        &mut self,
        mut transaction: PendingTransaction,
        mut records: Vec<BadRecord>,
        effects: &mut Vec<WriterEffect>,
    ) {
        if !transaction.renewed {
            transaction.renewed = true;
            self.queue.push_front(transaction);
            return;
        }
        records.sort_by_key(|bad| bad.offset);
        for claimed in std::mem::take(&mut transaction.parts) {
            match records.iter().find(|bad| bad.place == *claimed.place()) {
                Some(bad) => {
                    transaction.parts.extend(self.stop_before(claimed, bad.clone(), effects));
                }
                None => transaction.parts.push(claimed),
            }
        }
        self.queue.push_front(transaction);
    }

    /// Bisects a transaction that contains an unidentified bad record. The left half runs first, until a
    /// single record fails after all earlier ones are written.
    pub(super) fn search(
        &mut self,
        mut transaction: PendingTransaction,
        description: DataErrorDescription,
        effects: &mut Vec<WriterEffect>,
    ) {
        if !transaction.has_reopened_sink {
            return self.reopen(transaction, WriterEffect::ReopenSink, effects);
        }
        if let Some((left, right)) = split(&transaction) {
            self.queue.push_front(right);
            self.queue.push_front(left);
            return;
        }

        let Some(claimed) = transaction.parts.pop() else { return };
        let only = claimed.part.records().next().map(|record| record.offset());
        match only {
            Some(offset) => {
                let bad = description.of(claimed.place().clone(), offset);
                self.retract_after(claimed.place(), offset);
                transaction.parts.extend(self.decide(claimed, vec![bad], effects));
                self.queue.push_front(transaction);
            }
            // The transaction has no record to write, so the error comes from our own tables.
            None => self.give_up(claimed, GiveUpReason::TableFailed, effects),
        }
    }

    /// Applies the policy to the bad records of a part, and returns what remains to be written. The records
    /// are marked as bad in the part, or the partition leaves before the first of them. It leaves if the
    /// policy says so, or if a record still has to wait for the row that its foreign key refers to.
    pub(super) fn decide(
        &mut self,
        mut claimed: ClaimedPart,
        mut records: Vec<BadRecord>,
        effects: &mut Vec<WriterEffect>,
    ) -> Option<ClaimedPart> {
        records.sort_by_key(|bad| bad.offset);
        for bad in records {
            let offset = bad.offset;
            if !claimed.part.holds(offset) {
                continue;
            }
            if bad.reason == Reason::ForeignKey && offset >= claimed.foreign_key_waited_until {
                let read = self.waits_with(&claimed, offset);
                return self.leave_before(
                    claimed,
                    offset,
                    GiveUpReason::MissingParentRow { bad, read },
                    effects,
                );
            }

            match claimed.part.policy_for(&bad, self.policy) {
                OnBadRecord::Stop if bad.reason.waits() => return self.wait_before(claimed, bad, effects),
                _ if bad.reason.always_stops() => return self.stop_before(claimed, bad, effects),
                // Only unreadable headers keep any other record from becoming a dead letter.
                OnBadRecord::Stop
                    if claimed.part.policy_at(offset, self.policy) == OnBadRecord::DeadLetter =>
                {
                    return self.stop_before(claimed, bad.with_unsaved_headers(), effects);
                }
                OnBadRecord::Stop if self.policy == OnBadRecord::Skip => {
                    let message =
                        format!("{}. The record is not skipped, because it may be valid", bad.message);
                    return self.stop_before(claimed, BadRecord { message, ..bad }, effects);
                }
                OnBadRecord::Stop => return self.stop_before(claimed, bad, effects),
                // `holds` has shown that the record is not marked yet, so this cannot fail.
                OnBadRecord::DeadLetter | OnBadRecord::Skip => {
                    let _ = claimed.part.set_aside(bad);
                }
            }
        }

        match self.exceeds_bad_records_max(&claimed) {
            Some((bad, records)) => self.leave_before(
                claimed,
                bad.offset,
                GiveUpReason::TooManyBadRecords { bad, records },
                effects,
            ),
            None => Some(claimed),
        }
    }

    /// Checks whether the bad records of a part, together with those directly before it, indicate an outage.
    /// If so, returns the first of them in this part and their total number.
    fn exceeds_bad_records_max(&self, claimed: &ClaimedPart) -> Option<(BadRecord, u64)> {
        let partition =
            self.partitions.get(claimed.place()).filter(|partition| partition.claim == claimed.claim);
        let mut streak = partition.map(|partition| partition.streak.clone()).unwrap_or_default();
        let first = streak.pass(&claimed.part, self.bad_records_max)?.clone();
        Some((first, streak.bad))
    }

    /// Returns the end offset of the records that share the foreign-key wait of the record at `offset`. All
    /// records read so far will have waited equally long when that wait ends, so a partition with many such
    /// records waits only once. If a bad record would stop the partition, each record gets its own wait.
    fn waits_with(&self, claimed: &ClaimedPart, offset: i64) -> i64 {
        let read = self.partitions.get(claimed.place()).filter(|partition| partition.claim == claimed.claim);
        match claimed.part.policy_at(offset, self.policy) {
            OnBadRecord::Stop => after(offset),
            OnBadRecord::DeadLetter | OnBadRecord::Skip => {
                read.map_or_else(|| claimed.part.interval().to, |partition| partition.next_offset)
            }
        }
    }

    /// Stops the partition at this record until an operator acts. All earlier records are committed first.
    pub(super) fn stop_before(
        &mut self,
        claimed: ClaimedPart,
        bad: BadRecord,
        effects: &mut Vec<WriterEffect>,
    ) -> Option<ClaimedPart> {
        let (offset, leader_epoch) = (bad.offset, claimed.part.leader_epoch(bad.offset));
        self.leave_before(claimed, offset, GiveUpReason::Stopped { bad, leader_epoch }, effects)
    }

    /// Has the partition retry this record until it can be written. All earlier records are committed first.
    pub(super) fn wait_before(
        &mut self,
        claimed: ClaimedPart,
        bad: BadRecord,
        effects: &mut Vec<WriterEffect>,
    ) -> Option<ClaimedPart> {
        let (offset, leader_epoch) = (bad.offset, claimed.part.leader_epoch(bad.offset));
        self.leave_before(claimed, offset, GiveUpReason::Waiting { bad, leader_epoch }, effects)
    }

    /// Cuts a part before the record at which its partition leaves the writer. Returns the piece that must
    /// still be written, if any.
    pub(super) fn leave_before(
        &mut self,
        claimed: ClaimedPart,
        offset: i64,
        reason: GiveUpReason,
        effects: &mut Vec<WriterEffect>,
    ) -> Option<ClaimedPart> {
        let before = match &reason {
            // Without its gap, the tombstone would be ignored after a restart. `skip` has just that effect.
            GiveUpReason::Stopped { bad, .. } if bad.reason == Reason::LoneTombstone => {
                claimed.part.before_gap(offset)
            }
            _ => claimed.part.before(offset).map(|(before, _)| before),
        };
        let Some(before) = before else { return Some(claimed) };

        self.forget(claimed.place(), claimed.claim, effects);
        if before.interval().is_empty() {
            let (place, claim) = (claimed.place().clone(), claimed.claim);
            effects.push(WriterEffect::Report(WriterReport::Gone { place, claim, reason }));
            return None;
        }
        Some(ClaimedPart { part: before, leave_reason: Some(reason), ..claimed })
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
            if self.broken_by(place - next, limit) || self.reason != Some(bad.reason.general()) {
                if reached {
                    break;
                }
                (*self, first) = (Self { reason: Some(bad.reason.general()), ..Self::default() }, None);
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
        let Self { reason, decision, message, sql_state, table, column } = self;
        BadRecord { decision, sql_state, table, column, ..BadRecord::new(place, offset, reason, message) }
    }
}
