//! Handles a failure whose record a custom sink has named, so that no search is needed.

use super::*;
use crate::model::suspicion::SuspectedCause;

impl WriterState {
    /// Queues what follows the failure, or returns the transaction if the general rule must decide.
    ///
    /// A wait begins at once, because the call may have hung and must not run again now. A stop or a dead
    /// letter cannot be retracted, so the record must first fail alone, after the earlier ones are committed.
    pub(super) fn named_failure(
        &mut self,
        mut run: PendingTransaction,
        error: &SuspectError,
        effects: &mut Vec<WriterEffect>,
    ) -> Option<PendingTransaction> {
        let Some(position @ (place, offset)) = &error.record else { return Some(run) };
        let has_record = |held: &ClaimedPart| held.place() == place && held.part.holds(*offset);
        let Some(index) = run.held.iter().position(has_record) else { return Some(run) };
        if waits(error.suspicion, &run.held[index].part, *offset) {
            let held = run.held.remove(index);
            let bad = error.description.clone().of(place.clone(), *offset);
            if let Some(earlier) = self.leave_before(held, *offset, GiveUpReason::Waiting { bad }, effects) {
                run.held.insert(index, earlier);
            }
            if error.suspicion == SuspectedCause::SinkUnavailable {
                // The cause may be a prepared statement that no longer fits its table.
                effects.push(WriterEffect::Reopen);
            }
            self.queue.push_front(run);
            return None;
        }
        if run.size() == 1 {
            return Some(run);
        }
        let earlier = run.records_before(position);
        if let Some(later) = run.split_off(earlier + 1) {
            self.queue.push_front(later);
        }
        run.errors.push(error.code.clone());
        let alone = if earlier > 0 { run.split_off(earlier) } else { None };
        self.requeue(run, alone);
        None
    }
}

/// Returns whether the partition waits at a record that has failed for this reason.
pub(super) fn waits(cause: SuspectedCause, part: &Part, offset: i64) -> bool {
    match cause {
        SuspectedCause::MissingObject | SuspectedCause::NotReady => true,
        // An operator can have such a record saved as a dead letter.
        SuspectedCause::SinkUnavailable => {
            part.policy_at(offset, OnBadRecord::Stop) != OnBadRecord::DeadLetter
        }
        SuspectedCause::Unexplained | SuspectedCause::SinkFailed => false,
    }
}
