//! Decides what follows a transaction: its offsets are reported, or it is retried, split or given up.

use super::*;

impl WriterState {
    /// Handles the outcome of the running transaction.
    pub(super) fn on_outcome(&mut self, outcome: WriterEvent, effects: &mut Vec<WriterEffect>) {
        if self.phase != WriterPhase::Running {
            return;
        }
        let Some(mut transaction) = self.queue.pop_front() else { return };
        let committed = matches!(outcome, WriterEvent::Committed);
        self.acknowledge_pending_releases(effects);

        if committed {
            self.size.ceiling.committed(transaction.size());
            for claimed in transaction.parts.drain(..) {
                self.stored(claimed, effects);
            }
            self.phase = WriterPhase::Idle;
            return self.start_next(effects);
        }

        if let WriterEvent::NotMine { matched } = &outcome {
            self.give_up_unmatched(&mut transaction, matched, effects);
        }
        let parts_before = transaction.parts.len();
        transaction.parts.retain(|claimed| !claimed.released);
        let some_left = transaction.parts.len() < parts_before;
        self.phase = WriterPhase::Idle;

        match outcome {
            WriterEvent::InDoubt => return self.in_doubt(transaction, effects),
            WriterEvent::Contended { locked } => {
                let contended: Vec<ClaimedPart> =
                    transaction.parts.extract_if(.., |claimed| locked.contains(claimed.place())).collect();
                let freed = contended.is_empty();
                for claimed in contended {
                    self.give_up(claimed, GiveUpReason::Contended, effects);
                }
                if freed {
                    return self.back_off(transaction, effects);
                }
                self.queue.push_front(transaction);
            }
            WriterEvent::PurgedGap { place, reason } => {
                if let Some(index) = transaction.parts.iter().position(|claimed| *claimed.place() == place) {
                    self.give_up(transaction.parts.remove(index), GiveUpReason::PurgedGap(reason), effects);
                }
                self.queue.push_front(transaction);
            }

            WriterEvent::Suspect(_) if some_left => self.queue.push_front(transaction),
            WriterEvent::Suspect(error) => return self.suspect(transaction, error, effects),
            // An examination that was withdrawn has not seen all records.
            WriterEvent::Examined { .. } if some_left => self.queue.push_front(transaction),
            WriterEvent::Examined { findings } => {
                self.queue.push_front(PendingTransaction { findings: Some(findings), ..transaction });
            }

            WriterEvent::Bad { records } => self.bad(transaction, records, effects),
            WriterEvent::Rejected { .. } if some_left => self.queue.push_front(transaction),
            WriterEvent::Rejected { records, may_have_more } => {
                self.rejected(transaction, records, may_have_more, effects)
            }
            WriterEvent::DeadLetterTooLarge { records } => {
                self.on_dead_letter_too_large(transaction, records, effects)
            }
            // The cause may have been a record of a partition that has since been released. Retry the rest
            // before drawing any conclusion.
            WriterEvent::UnidentifiedBadRecord { .. } if some_left => self.queue.push_front(transaction),
            WriterEvent::UnidentifiedBadRecord { description } => {
                self.search(transaction, description, effects)
            }

            WriterEvent::StrayCommit => {
                for claimed in transaction.parts {
                    self.give_up(claimed, GiveUpReason::StrayCommit, effects);
                }
            }
            WriterEvent::LockTimeout => self.lock_timeout(transaction, effects),
            WriterEvent::RolledBack { class } => match class {
                Class::Fatal => {
                    // A connector that has violated its contract gets no more records.
                    self.queue.clear();
                    self.partitions.clear();
                    effects.push(WriterEffect::Report(WriterReport::Fatal));
                }
                Class::StaleCatalog if !transaction.has_reopened_sink => {
                    self.reopen(transaction, WriterEffect::Reconnect, effects)
                }
                Class::StaleCatalog | Class::SickObject => self.split_by_partition(transaction, effects),
                Class::Timeout => return self.on_timeout(transaction, effects),
                Class::Transient | Class::WrongServer | Class::BadRecord => {
                    return self.back_off(transaction, effects);
                }
            },
            _ => self.queue.push_front(transaction),
        }

        self.start_next(effects);
    }

    /// Takes the parts whose offset rows did not match out of the transaction, and gives their partitions up.
    fn give_up_unmatched(
        &mut self,
        transaction: &mut PendingTransaction,
        matched: &[bool],
        effects: &mut Vec<WriterEffect>,
    ) {
        let mut matched = matched.iter();
        let unmatched: Vec<ClaimedPart> =
            transaction.parts.extract_if(.., |_| !matched.next().copied().unwrap_or(false)).collect();
        for claimed in unmatched {
            self.give_up(claimed, GiveUpReason::NotMine, effects);
        }
    }

    fn acknowledge_pending_releases(&mut self, effects: &mut Vec<WriterEffect>) {
        for (place, claim) in std::mem::take(&mut self.pending_releases) {
            effects.push(WriterEffect::AcknowledgeRelease { place, claim });
        }
    }

    /// Records that a part was committed. If the partition was to leave after this part, reports why.
    pub(super) fn stored(&mut self, claimed: ClaimedPart, effects: &mut Vec<WriterEffect>) {
        let (place, claim, offset) = (claimed.place().clone(), claimed.claim, claimed.part.interval().to);
        let mut broken = None;
        if let Some(partition) = self.partitions.get_mut(&place).filter(|partition| partition.claim == claim)
        {
            partition.is_isolated = false;
            partition.fence = claimed.fence;
            partition.stored = offset;
            partition.streak.pass(&claimed.part, self.bad_records_max);
            if offset == partition.next_offset {
                broken.clone_from(&partition.interruption);
            }
        }

        effects.push(WriterEffect::Report(WriterReport::Stored {
            place: place.clone(),
            claim,
            offset,
            fence: claimed.fence,
            records: claimed.part.read(),
        }));

        if let Some(reason) = broken {
            let place = place.clone();
            effects.push(WriterEffect::Report(WriterReport::Gone {
                place,
                claim,
                reason: GiveUpReason::Broken(reason),
            }));
        }
        if let Some(reason) = claimed.leave_reason {
            effects.push(WriterEffect::Report(WriterReport::Gone { place, claim, reason }));
        }
    }

    /// Drops a partition with its collected and queued records, and reports why.
    pub(super) fn give_up(
        &mut self,
        claimed: ClaimedPart,
        reason: GiveUpReason,
        effects: &mut Vec<WriterEffect>,
    ) {
        let (place, claim) = (claimed.place().clone(), claimed.claim);
        self.forget(&place, claim, effects);
        if !claimed.released {
            effects.push(WriterEffect::Report(WriterReport::Gone { place, claim, reason }));
        }
    }

    pub(super) fn forget(
        &mut self,
        place: &TopicPartition,
        claim: ClaimNumber,
        effects: &mut Vec<WriterEffect>,
    ) {
        self.note_dropped_records(place);
        for transaction in &mut self.queue {
            transaction.parts.retain(|claimed| claimed.claim != claim || claimed.place() != place);
        }
        if self.partitions.get(place).is_some_and(|partition| partition.claim == claim) {
            self.partitions.remove(place);
            effects.push(WriterEffect::Discard { place: place.clone() });
        }
    }

    pub(super) fn back_off(&mut self, mut transaction: PendingTransaction, effects: &mut Vec<WriterEffect>) {
        if transaction.parts.is_empty() {
            return self.start_next(effects);
        }
        transaction.attempts = transaction.attempts.saturating_add(1);
        effects.push(WriterEffect::BackOff { attempts: transaction.attempts });
        self.queue.push_front(transaction);
        self.phase = WriterPhase::BackingOff;
    }

    /// Halves a transaction that keeps running out of time, and keeps the smaller size for later ones.
    pub(super) fn on_timeout(
        &mut self,
        mut transaction: PendingTransaction,
        effects: &mut Vec<WriterEffect>,
    ) {
        transaction.timeouts = transaction.timeouts.saturating_add(1);
        if transaction.timeouts >= TIMEOUTS_BEFORE_SPLIT {
            match split(&transaction) {
                Some((left, right)) => {
                    self.size.ceiling.lower(transaction.size(), left.size().max(right.size()));
                    self.queue.push_front(right);
                    transaction = left;
                }
                None => self.size.ceiling.restore(),
            }
        }
        self.back_off(transaction, effects);
    }

    pub(super) fn reopen(
        &mut self,
        mut transaction: PendingTransaction,
        how: WriterEffect,
        effects: &mut Vec<WriterEffect>,
    ) {
        transaction.has_reopened_sink = true;
        effects.push(how);
        self.queue.push_front(transaction);
    }

    /// Handles a failing table by splitting the transaction by partition, so that healthy partitions can
    /// commit. A partition that fails alone is given up.
    pub(super) fn split_by_partition(
        &mut self,
        mut transaction: PendingTransaction,
        effects: &mut Vec<WriterEffect>,
    ) {
        if transaction.parts.len() > 1 {
            let right = transaction.parts.split_off(transaction.parts.len() / 2);
            self.queue.push_front(PendingTransaction { parts: right, ..transaction.clone() });
            self.queue.push_front(transaction);
            return;
        }
        for claimed in transaction.parts {
            self.give_up(claimed, GiveUpReason::TableFailed, effects);
        }
    }
}
