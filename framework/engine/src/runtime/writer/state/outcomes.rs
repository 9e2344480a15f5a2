//! Decides what follows a transaction: its offsets are reported as stored, or it is retried, split or given up.

use super::*;

impl WriterState {
    pub(super) fn outcome(&mut self, outcome: WriterEvent, effects: &mut Vec<WriterEffect>) {
        if self.phase != WriterPhase::Running {
            return;
        }
        let Some(mut run) = self.queue.pop_front() else { return };
        let committed = matches!(outcome, WriterEvent::Committed);
        self.acknowledge_leaving(effects);

        if committed {
            self.size.ceiling.committed(run.size());
            for held in run.held.drain(..) {
                self.stored(held, effects);
            }
            self.phase = WriterPhase::Idle;
            return self.start_next(effects);
        }

        if let WriterEvent::NotMine { matched } = &outcome {
            self.give_up_unmatched(&mut run, matched, effects);
        }
        let held = run.held.len();
        run.held.retain(|held| !held.released);
        let some_left = run.held.len() < held;
        self.phase = WriterPhase::Idle;

        match outcome {
            WriterEvent::InDoubt => return self.in_doubt(run, effects),
            WriterEvent::Contended { locked } => {
                let contended: Vec<ClaimedPart> =
                    run.held.extract_if(.., |held| locked.contains(held.place())).collect();
                let freed = contended.is_empty();
                for held in contended {
                    self.give_up(held, GiveUpReason::Contended, effects);
                }
                if freed {
                    return self.back_off(run, effects);
                }
                self.queue.push_front(run);
            }

            WriterEvent::Suspect(_) if some_left => self.queue.push_front(run),
            WriterEvent::Suspect(error) => return self.suspect(run, error, effects),
            // An examination that was withdrawn has not seen all records.
            WriterEvent::Examined { .. } if some_left => self.queue.push_front(run),
            WriterEvent::Examined { findings } => {
                self.queue.push_front(PendingTransaction { findings: Some(findings), ..run });
            }

            WriterEvent::Bad { records } => self.bad(run, records, effects),
            WriterEvent::Rejected { .. } if some_left => self.queue.push_front(run),
            WriterEvent::Rejected { records, is_partial } => self.rejected(run, records, is_partial, effects),
            WriterEvent::DeadLetterTooLarge { records } => {
                self.on_dead_letter_too_large(run, records, effects)
            }
            // The cause may have been a record of a partition that has since been released. Retry the rest
            // before drawing any conclusion.
            WriterEvent::UnidentifiedBadRecord { .. } if some_left => self.queue.push_front(run),
            WriterEvent::UnidentifiedBadRecord { description } => self.search(run, description, effects),

            WriterEvent::StrayCommit => {
                for held in run.held {
                    self.give_up(held, GiveUpReason::StrayCommit, effects);
                }
            }
            WriterEvent::LockTimeout => self.lock_timeout(run, effects),
            WriterEvent::RolledBack { class } => match class {
                Class::Fatal => {
                    // A connector that has violated its contract gets no more records.
                    self.queue.clear();
                    self.partition_states.clear();
                    effects.push(WriterEffect::Report(WriterReport::Fatal));
                }
                Class::StaleCatalog if !run.reopened => self.reopen(run, WriterEffect::Reopen, effects),
                Class::StaleCatalog | Class::SickObject => self.split_by_partition(run, effects),
                Class::Timeout => return self.overdue(run, effects),
                Class::Transient | Class::WrongServer | Class::BadRecord => {
                    return self.back_off(run, effects);
                }
            },
            _ => self.queue.push_front(run),
        }

        self.start_next(effects);
    }

    /// Takes the parts whose offset rows did not match out of the transaction, and gives their partitions up.
    fn give_up_unmatched(
        &mut self,
        run: &mut PendingTransaction,
        matched: &[bool],
        effects: &mut Vec<WriterEffect>,
    ) {
        let mut matched = matched.iter();
        let unmatched: Vec<ClaimedPart> =
            run.held.extract_if(.., |_| !matched.next().copied().unwrap_or(false)).collect();
        for held in unmatched {
            self.give_up(held, GiveUpReason::NotMine, effects);
        }
    }

    fn acknowledge_leaving(&mut self, effects: &mut Vec<WriterEffect>) {
        for (place, claim) in std::mem::take(&mut self.leaving) {
            effects.push(WriterEffect::AcknowledgeRelease { place, claim });
        }
    }

    /// Records that a part was committed. If the partition was to leave after this part, reports why.
    pub(super) fn stored(&mut self, held: ClaimedPart, effects: &mut Vec<WriterEffect>) {
        let (place, claim, offset) = (held.place().clone(), held.claim, held.part.interval().to);
        let mut broken = None;
        if let Some(partition_state) =
            self.partition_states.get_mut(&place).filter(|partition_state| partition_state.claim == claim)
        {
            partition_state.alone = false;
            partition_state.fence = held.fence;
            partition_state.stored = offset;
            partition_state.streak.pass(&held.part, self.bad_records_max);
            broken = partition_state.broken.filter(|_| offset == partition_state.next);
        }
        effects.push(WriterEffect::Report(WriterReport::Stored {
            place: place.clone(),
            claim,
            offset,
            fence: held.fence,
            records: held.part.read(),
        }));
        if let Some(why) = broken {
            let place = place.clone();
            effects.push(WriterEffect::Report(WriterReport::Gone {
                place,
                claim,
                why: GiveUpReason::Broken(why),
            }));
        }
        if let Some(why) = held.leave_reason {
            effects.push(WriterEffect::Report(WriterReport::Gone { place, claim, why }));
        }
    }

    /// Drops a partition with its collected and queued records, and reports why.
    pub(super) fn give_up(&mut self, held: ClaimedPart, why: GiveUpReason, effects: &mut Vec<WriterEffect>) {
        let (place, claim) = (held.place().clone(), held.claim);
        self.forget(&place, claim, effects);
        if !held.released {
            effects.push(WriterEffect::Report(WriterReport::Gone { place, claim, why }));
        }
    }

    pub(super) fn forget(
        &mut self,
        place: &TopicPartition,
        claim: ClaimNumber,
        effects: &mut Vec<WriterEffect>,
    ) {
        self.note_dropped(place);
        for run in &mut self.queue {
            run.held.retain(|held| held.claim != claim || held.place() != place);
        }
        if self.partition_states.get(place).is_some_and(|partition_state| partition_state.claim == claim) {
            self.partition_states.remove(place);
            effects.push(WriterEffect::Discard { place: place.clone() });
        }
    }

    pub(super) fn back_off(&mut self, mut run: PendingTransaction, effects: &mut Vec<WriterEffect>) {
        if run.held.is_empty() {
            return self.start_next(effects);
        }
        run.attempts = run.attempts.saturating_add(1);
        effects.push(WriterEffect::BackOff { attempts: run.attempts });
        self.queue.push_front(run);
        self.phase = WriterPhase::BackingOff;
    }

    /// Halves a transaction that keeps running out of time, and keeps the smaller size for later ones.
    pub(super) fn overdue(&mut self, mut run: PendingTransaction, effects: &mut Vec<WriterEffect>) {
        run.overdue = run.overdue.saturating_add(1);
        if run.overdue >= OVERDUE_MAX {
            match split(&run) {
                Some((left, right)) => {
                    self.size.ceiling.lower(run.size(), left.size().max(right.size()));
                    self.queue.push_front(right);
                    run = left;
                }
                None => self.size.ceiling.restore(),
            }
        }
        self.back_off(run, effects);
    }

    pub(super) fn reopen(
        &mut self,
        mut run: PendingTransaction,
        how: WriterEffect,
        effects: &mut Vec<WriterEffect>,
    ) {
        run.reopened = true;
        effects.push(how);
        self.queue.push_front(run);
    }

    /// Handles a failing table by splitting the transaction by partition, so that healthy partitions can
    /// commit. A partition that fails alone is given up.
    pub(super) fn split_by_partition(
        &mut self,
        mut run: PendingTransaction,
        effects: &mut Vec<WriterEffect>,
    ) {
        if run.held.len() > 1 {
            let right = run.held.split_off(run.held.len() / 2);
            self.queue.push_front(PendingTransaction { held: right, ..run.clone() });
            self.queue.push_front(run);
            return;
        }
        for held in run.held {
            self.give_up(held, GiveUpReason::TableFailed, effects);
        }
    }
}
