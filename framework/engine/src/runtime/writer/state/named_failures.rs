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
        mut transaction: PendingTransaction,
        error: &SuspectError,
        effects: &mut Vec<WriterEffect>,
    ) -> Option<PendingTransaction> {
        let Some(position @ (place, offset)) = &error.record else { return Some(transaction) };
        let has_record = |claimed: &ClaimedPart| claimed.place() == place && claimed.part.holds(*offset);
        let Some(index) = transaction.parts.iter().position(has_record) else { return Some(transaction) };

        if waits(error.suspicion, &transaction.parts[index].part, *offset) {
            let claimed = transaction.parts.remove(index);
            let bad = error.description.clone().of(place.clone(), *offset);
            if let Some(earlier) = self.wait_before(claimed, bad, effects) {
                transaction.parts.insert(index, earlier);
            }
            if error.suspicion == SuspectedCause::SinkUnavailable {
                // The cause may be a prepared statement that no longer fits its table.
                effects.push(WriterEffect::Reconnect);
            }
            self.queue.push_front(transaction);
            return None;
        }

        if transaction.size() == 1 {
            return Some(transaction);
        }

        let earlier = transaction.records_before(position);
        if let Some(later) = transaction.split_off(earlier + 1) {
            self.queue.push_front(later);
        }
        transaction.errors.push(error.code.clone());
        let rest = if earlier > 0 { transaction.split_off(earlier) } else { None };
        self.requeue(transaction, rest);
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
