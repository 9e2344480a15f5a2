//! Resolves a commit whose outcome is unknown, by comparing the stored offsets with those of the transaction.

use super::*;

/// After a commit in doubt has turned out this often not to be applied, the transaction is split by
/// partition.
const UNDONE_MAX: u32 = 3;

impl WriterState {
    pub(super) fn in_doubt(&mut self, transaction: PendingTransaction, effects: &mut Vec<WriterEffect>) {
        if transaction.parts.is_empty() {
            return self.start_next(effects);
        }
        effects.push(WriterEffect::Settle { steps: transaction.steps() });
        self.queue.push_front(transaction);
        self.phase = WriterPhase::Settling;
    }

    pub(super) fn on_settle_failed(&mut self, effects: &mut Vec<WriterEffect>) {
        if self.phase != WriterPhase::Settling {
            return;
        }
        let Some(transaction) = self.queue.front_mut() else { return };
        transaction.parts.retain(|claimed| !claimed.released);
        transaction.attempts = transaction.attempts.saturating_add(1);
        effects.push(WriterEffect::BackOff { attempts: transaction.attempts });
        self.phase = WriterPhase::SettleBackingOff;
    }

    /// Handles the offsets that were read to resolve a commit in doubt. The partitions that this writer still
    /// owns determine the outcome, and they must agree.
    pub(super) fn on_settled(&mut self, verdicts: &[Settled], effects: &mut Vec<WriterEffect>) {
        if self.phase != WriterPhase::Settling {
            return;
        }
        let Some(mut transaction) = self.queue.pop_front() else { return };
        self.phase = WriterPhase::Idle;

        let (mut mine, mut released, mut fenced) = (Vec::new(), Vec::new(), Vec::new());
        for (mut claimed, verdict) in transaction.parts.drain(..).zip(verdicts) {
            match *verdict {
                Settled::Fenced if claimed.released => {}
                Settled::Fenced => fenced.push(claimed),
                Settled::Mine { offset, .. } if claimed.released => released.push((claimed, offset)),
                Settled::Mine { offset, fence } => {
                    self.adopt(&mut claimed, fence, effects);
                    mine.push((claimed, offset));
                }
            }
        }

        // Released partitions need no further action, but the outcome of the transaction is still reported.
        let verdict = verdict(if mine.is_empty() { &released } else { &mine });
        effects.push(WriterEffect::Verdict(verdict));
        for claimed in fenced {
            self.give_up(claimed, GiveUpReason::NotMine, effects);
        }

        // The transaction was atomic. If one of its parts is stored, no other part may be retried as not
        // applied.
        let contradicted = mine.iter().any(|(claimed, offset)| *offset == claimed.part.interval().to);
        for (claimed, found) in mine {
            let from = claimed.part.interval().from;
            if verdict == SettleOutcome::Applied {
                self.stored(claimed, effects);
            } else if found == from && !contradicted {
                transaction.parts.push(claimed);
            } else if found < from {
                self.give_up(claimed, GiveUpReason::Rewound { found }, effects);
            } else {
                self.give_up(claimed, GiveUpReason::UnexpectedOffset { found }, effects);
            }
        }

        transaction.undone += 1;
        if !transaction.parts.is_empty() && transaction.undone >= UNDONE_MAX && transaction.parts.len() > 1 {
            transaction.undone = 0;
            let right = transaction.parts.split_off(transaction.parts.len() / 2);
            self.queue.push_front(PendingTransaction { parts: right, ..transaction.clone() });
        }
        self.queue.push_front(transaction);
        self.start_next(effects);
    }

    /// Applies the new fence that resolving a commit wrote to everything that belongs to the same claim.
    fn adopt(&mut self, claimed: &mut ClaimedPart, fence: Fence, effects: &mut Vec<WriterEffect>) {
        claimed.fence = fence;
        let (place, claim) = (claimed.place().clone(), claimed.claim);
        effects.push(WriterEffect::Report(WriterReport::Refenced { place: place.clone(), claim, fence }));
        if let Some(partition) = self.partitions.get_mut(&place).filter(|partition| partition.claim == claim)
        {
            partition.fence = fence;
        }
        for other in self.queue.iter_mut().flat_map(|transaction| &mut transaction.parts) {
            if other.claim == claim && other.place() == &place {
                other.fence = fence;
            }
        }
    }
}

/// Derives the outcome of a commit in doubt from the offsets found for the parts that this writer still owns.
fn verdict(mine: &[(ClaimedPart, i64)]) -> SettleOutcome {
    let all = |end: fn(&Part) -> i64| mine.iter().all(|(claimed, found)| *found == end(&claimed.part));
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
