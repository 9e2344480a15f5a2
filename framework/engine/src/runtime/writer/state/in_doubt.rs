//! Resolves a commit whose outcome is unknown, by comparing the stored offsets with those of the transaction.

use super::*;

/// After a commit in doubt has turned out this often not to be applied, the transaction is split by
/// partition.
const UNDONE_MAX: u32 = 3;

impl WriterState {
    pub(super) fn in_doubt(&mut self, run: PendingTransaction, effects: &mut Vec<WriterEffect>) {
        if run.held.is_empty() {
            return self.start_next(effects);
        }
        effects.push(WriterEffect::Settle { steps: run.held.iter().map(ClaimedPart::step).collect() });
        self.queue.push_front(run);
        self.phase = WriterPhase::Settling;
    }

    pub(super) fn settle_failed(&mut self, effects: &mut Vec<WriterEffect>) {
        if self.phase != WriterPhase::Settling {
            return;
        }
        let Some(run) = self.queue.front_mut() else { return };
        run.held.retain(|held| !held.released);
        run.attempts = run.attempts.saturating_add(1);
        effects.push(WriterEffect::BackOff { attempts: run.attempts });
        self.phase = WriterPhase::SettleBackingOff;
    }

    /// Handles the offsets that were read to resolve a commit in doubt. The partitions that this writer still
    /// owns determine the outcome, and they must agree.
    pub(super) fn settled(&mut self, verdicts: &[Settled], effects: &mut Vec<WriterEffect>) {
        if self.phase != WriterPhase::Settling {
            return;
        }
        let Some(mut run) = self.queue.pop_front() else { return };
        self.phase = WriterPhase::Idle;

        let (mut mine, mut released, mut fenced) = (Vec::new(), Vec::new(), Vec::new());
        for (mut held, verdict) in run.held.drain(..).zip(verdicts) {
            match *verdict {
                Settled::Fenced if held.released => {}
                Settled::Fenced => fenced.push(held),
                Settled::Mine { offset, .. } if held.released => released.push((held, offset)),
                Settled::Mine { offset, fence } => {
                    self.adopt(&mut held, fence, effects);
                    mine.push((held, offset));
                }
            }
        }

        // Released partitions need no further action, but the outcome of the transaction is still reported.
        let verdict = verdict(if mine.is_empty() { &released } else { &mine });
        effects.push(WriterEffect::Verdict(verdict));
        for held in fenced {
            self.give_up(held, GiveUpReason::NotMine, effects);
        }

        // The transaction was atomic. If one of its parts is stored, no other part may be retried as not
        // applied.
        let contradicted = mine.iter().any(|(held, offset)| *offset == held.part.interval().to);
        for (held, found) in mine {
            let from = held.part.interval().from;
            if verdict == SettleOutcome::Applied {
                self.stored(held, effects);
            } else if found == from && !contradicted {
                run.held.push(held);
            } else if found < from {
                self.give_up(held, GiveUpReason::Rewound { found }, effects);
            } else {
                self.give_up(held, GiveUpReason::UnexpectedOffset { found }, effects);
            }
        }

        run.undone += 1;
        if !run.held.is_empty() && run.undone >= UNDONE_MAX && run.held.len() > 1 {
            run.undone = 0;
            let right = run.held.split_off(run.held.len() / 2);
            self.queue.push_front(PendingTransaction { held: right, ..run.clone() });
        }
        self.queue.push_front(run);
        self.start_next(effects);
    }

    /// Applies the new fence that resolving a commit wrote to everything that belongs to the same claim.
    fn adopt(&mut self, held: &mut ClaimedPart, fence: Fence, effects: &mut Vec<WriterEffect>) {
        held.fence = fence;
        let (place, claim) = (held.place().clone(), held.claim);
        effects.push(WriterEffect::Report(WriterReport::Refenced { place: place.clone(), claim, fence }));
        if let Some(partition_state) =
            self.partition_states.get_mut(&place).filter(|partition_state| partition_state.claim == claim)
        {
            partition_state.fence = fence;
        }
        for other in self.queue.iter_mut().flat_map(|run| &mut run.held) {
            if other.claim == claim && other.place() == &place {
                other.fence = fence;
            }
        }
    }
}

/// Derives the outcome of a commit in doubt from the offsets found for the parts that this writer still owns.
fn verdict(mine: &[(ClaimedPart, i64)]) -> SettleOutcome {
    let all = |end: fn(&Part) -> i64| mine.iter().all(|(held, found)| *found == end(&held.part));
    if mine.is_empty() {
        SettleOutcome::Fenced
    } else if all(|part| part.interval().to) {
        SettleOutcome::Applied
    } else if all(|part| part.interval().from) {
        SettleOutcome::NotApplied
    } else {
        SettleOutcome::Rewound
    }
}
