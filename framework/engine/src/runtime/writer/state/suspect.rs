//! The rule for errors that do not say whether the server, the batch size or a record is at fault.
//!
//! 1. After the first such error the transaction runs again on a new connection.
//! 2. If it fails with the same error again, it is split, and the writer keeps the smaller size.
//! 3. When only a few records are left, they are [examined](crate::runtime::writer::examination) together
//!    with other records in transactions that are rolled back.
//! 4. A record is bad only if the examination found it at fault and it then fails alone on top of everything
//!    before it. Otherwise its partition leaves the writer and is retried later.
//!
//! Invariant: `on_bad_record = "skip"` never drops a record by this rule, and a row that lacks an object is
//! never bad under any policy.

use super::*;
use crate::model::error::{BadRecord, Reason};
use crate::model::suspicion::SuspectedCause;

/// A failing transaction is examined when it has at most this many records. The examination comes before the
/// last splits, so that the last record of a partition can still be compared with those before it.
const EXAMINED_MAX: usize = 4;

impl WriterState {
    /// Applies the rule to a transaction that failed with a suspicious error.
    pub(super) fn suspect(
        &mut self,
        transaction: PendingTransaction,
        error: SuspectError,
        effects: &mut Vec<WriterEffect>,
    ) {
        let Some(mut transaction) = self.named_failure(transaction, &error, effects) else {
            return self.start_next(effects);
        };

        if !transaction.errors.contains(&error.code) {
            transaction.errors.push(error.code);
            transaction.has_reopened_sink = true;
            effects.push(WriterEffect::Reconnect);
            return self.back_off(transaction, effects);
        }

        let is_unexplained = error.suspicion == SuspectedCause::Unexplained;
        if transaction.size() > EXAMINED_MAX && self.is_retried(&transaction) {
            // The partition probably still fails at its first record, which one transaction can show.
            let rest = transaction.split_off(1);
            self.requeue(transaction, rest);
        } else if is_unexplained && transaction.size() <= EXAMINED_MAX && transaction.findings.is_none() {
            return self.examine(transaction, effects);
        } else if let Some((left, right)) = split(&transaction) {
            if is_unexplained {
                self.size.ceiling.lower(transaction.size(), left.size().max(right.size()));
            }
            self.requeue(left, Some(right));
        } else {
            self.size.ceiling.restore();
            self.fails_alone(transaction, error, effects);
        }

        self.start_next(effects);
    }

    /// Whether the transaction is the first one of a partition that had left the writer because of an error.
    fn is_retried(&self, transaction: &PendingTransaction) -> bool {
        let is_isolated = |claimed: &ClaimedPart| {
            self.partitions.get(claimed.place()).is_some_and(|partition| partition.is_isolated)
        };
        matches!(transaction.parts.as_slice(), [claimed] if is_isolated(claimed))
    }

    fn examine(&mut self, transaction: PendingTransaction, effects: &mut Vec<WriterEffect>) {
        let parts = transaction.parts.iter().map(|claimed| claimed.part.clone()).collect();
        let steps = transaction.parts.iter().map(ClaimedPart::step).collect();
        let queued =
            self.queue.iter().flat_map(|later| &later.parts).map(|claimed| claimed.part.clone()).collect();
        effects.push(WriterEffect::Examine { parts, steps, queued });
        self.queue.push_front(transaction);
        self.phase = WriterPhase::Running;
    }

    /// Decides about a transaction that cannot be split any further.
    fn fails_alone(
        &mut self,
        mut transaction: PendingTransaction,
        error: SuspectError,
        effects: &mut Vec<WriterEffect>,
    ) {
        let Some(claimed) = transaction.parts.pop() else { return };
        let only = claimed.part.records().next().map(|record| record.offset());
        let Some(offset) = only else { return self.give_up(claimed, GiveUpReason::TableFailed, effects) };

        let mut findings = transaction.findings.iter().flatten();
        let evidence = findings
            .find(|found| {
                found.place == *claimed.place() && found.offset == offset && found.code == error.code
            })
            .map(|found| found.evidence);
        let mut bad = error.description.of(claimed.place().clone(), offset);
        self.retract_after(claimed.place(), offset);

        let rest = match (error.suspicion, evidence) {
            (SuspectedCause::Unexplained, Some(OtherRecordsEvidence::OthersPass)) => {
                bad.message.push_str("; this record fails alone while other records are accepted");
                if claimed.part.policy_at(offset, self.policy) == OnBadRecord::Skip {
                    bad.message.push_str(
                        ". on_bad_record = \"skip\" does not drop it, because the database did not report \
                         a data error",
                    );
                    self.stop_before(claimed, bad, effects)
                } else {
                    self.decide(claimed, vec![bad], effects)
                }
            }
            (SuspectedCause::Unexplained, Some(OtherRecordsEvidence::NoComparison)) => {
                bad.message.push_str("; no other record has shown yet whether this record is the cause");
                self.wait_before(claimed, bad, effects)
            }
            // Other records fail too, or this one does not fail every time.
            (SuspectedCause::Unexplained, None) => {
                return self.give_up(claimed, GiveUpReason::TableFailed, effects);
            }
            (cause, _) if named_failures::waits(cause, &claimed.part, offset) => {
                self.wait_before(claimed, bad, effects)
            }
            // The sink's own code has failed. Only an operator can have the record saved as a dead letter.
            _ => match claimed.part.policy_at(offset, OnBadRecord::Stop) {
                OnBadRecord::DeadLetter => {
                    self.decide(claimed, vec![BadRecord { reason: Reason::Rejected, ..bad }], effects)
                }
                _ => {
                    bad.message.push_str(". on_bad_record does not apply, because the record may be valid");
                    self.stop_before(claimed, BadRecord { reason: Reason::Rejected, ..bad }, effects)
                }
            },
        };

        transaction.parts.extend(rest);
        self.queue.push_front(transaction);
    }
}
