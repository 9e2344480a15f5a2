//! Protects against records of an aborted transaction that never received their abort marker (KAFKA-20734).
//!
//! Such leftover records stay open, and the next marker of the same transactional.id in their partition
//! decides them. If that marker is a commit, they become duplicates. So after a transaction has failed, the
//! first transaction that writes to a partition checks whether anything older is still open there. If so, it
//! is aborted once and sent again.
//!
//! The same bug can leave the records of a committed transaction open, and an abort would lose those. The
//! receipts of earlier commits tell the two cases apart.

use std::collections::BTreeSet;

use super::Transaction;
use crate::clients::kafka::receipt::TransactionReceipt;
use crate::clients::kafka::{Monitor, MonitorError};
use crate::model::record::TopicPartition;

/// What is known about the leftover records of one transactional.id. The default suits an id that is new.
#[derive(Debug, Default)]
pub(crate) struct LeftoverRecordTracker {
    /// The partitions that have received a marker since the last failure. `None` if nothing has ever failed.
    marked: Option<BTreeSet<TopicPartition>>,
    /// The records of failed transactions that the brokers acknowledged. Others may have arrived as well.
    delivered: TransactionReceipt,
}

/// What may be open in a partition before the records of the current transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum UncommittedLeftovers {
    /// Records of a failed transaction of ours, which need an abort.
    Failed,
    /// Records of a committed transaction of ours, which need a commit.
    Committed,
    /// Records of another producer, or of a failed transaction that we know nothing about.
    Unidentified,
}

impl LeftoverRecordTracker {
    /// Returns the state of an id that an earlier process may have used.
    pub(crate) fn unknown() -> Self {
        Self { marked: Some(BTreeSet::new()), delivered: TransactionReceipt::new() }
    }

    /// Records that a transaction was aborted, or that its outcome is unknown.
    pub(crate) fn failed(&mut self, receipt: &TransactionReceipt) {
        self.marked = Some(BTreeSet::new());
        self.delivered.extend(receipt.clone());
    }

    /// Records that a transaction was committed, or was aborted because [`Self::need_abort`] asked for it.
    pub(crate) fn marked(&mut self, receipt: &TransactionReceipt) {
        if let Some(marked) = &mut self.marked {
            marked.extend(receipt.keys().cloned());
            self.delivered.retain(|place, _| !receipt.contains_key(place));
        }
    }

    /// Returns whether the flushed transaction must be aborted to remove leftover records. `committed`
    /// returns the end of the last committed records of this id in a partition. Sends no request unless the
    /// transaction writes to a partition for the first time since a failure.
    pub(crate) async fn need_abort(
        &self,
        monitor: &Monitor,
        transaction: &Transaction,
        committed: impl Fn(&TopicPartition) -> Option<i64>,
    ) -> Result<bool, MonitorError> {
        let Some(marked) = &self.marked else { return Ok(false) };
        let starts = transaction.starts();
        if starts.keys().all(|place| marked.contains(place)) {
            return Ok(false);
        }
        let places: Vec<TopicPartition> = starts.keys().cloned().collect();
        let mut open = Vec::new();
        for ((place, start), ends) in starts.iter().zip(monitor.ends(&places).await?) {
            let ends = ends.map_err(|why| MonitorError::Transient(format!("{place}: {why}")))?;
            open.extend(self.open_before(place, *start, ends.last_stable, committed(place)));
        }
        Ok(need_abort(&open))
    }

    fn open_before(
        &self,
        place: &TopicPartition,
        start: i64,
        last_stable: i64,
        committed: Option<i64>,
    ) -> Option<UncommittedLeftovers> {
        let delivered = self.delivered.get(place).copied();
        if last_stable >= start {
            None
        } else if delivered > committed && delivered > Some(last_stable) {
            Some(UncommittedLeftovers::Failed)
        } else if committed > Some(last_stable) {
            Some(UncommittedLeftovers::Committed)
        } else {
            let is_marked = self.marked.as_ref().is_none_or(|marked| marked.contains(place));
            (!is_marked).then_some(UncommittedLeftovers::Unidentified)
        }
    }
}

/// An abort reaches every partition of the transaction, so a mere suspicion does not justify it while
/// committed records may be waiting for their marker.
fn need_abort(open: &[UncommittedLeftovers]) -> bool {
    open.contains(&UncommittedLeftovers::Failed)
        || open.contains(&UncommittedLeftovers::Unidentified)
            && !open.contains(&UncommittedLeftovers::Committed)
}

#[cfg(test)]
mod tests {
    use super::UncommittedLeftovers::{Committed, Failed, Unidentified};
    use super::*;

    #[test]
    fn open_records_are_identified_by_the_receipts() {
        let place = TopicPartition::new("orders", 0);
        let mut leftovers = LeftoverRecordTracker::unknown();
        assert_eq!(leftovers.open_before(&place, 20, 20, Some(10)), None);
        assert_eq!(leftovers.open_before(&place, 20, 10, Some(10)), Some(Unidentified));
        assert_eq!(leftovers.open_before(&place, 20, 9, Some(10)), Some(Committed));

        let receipt = TransactionReceipt::from([(place.clone(), 15)]);
        leftovers.failed(&receipt);
        assert_eq!(leftovers.open_before(&place, 20, 9, Some(10)), Some(Failed));
        assert_eq!(leftovers.open_before(&place, 20, 9, Some(15)), Some(Committed), "it committed after all");

        leftovers.marked(&receipt);
        assert_eq!(leftovers.open_before(&place, 20, 10, Some(10)), None, "one abort is enough");
    }

    #[test]
    fn a_suspicion_does_not_abort_committed_records() {
        assert!(!need_abort(&[]));
        assert!(need_abort(&[Unidentified]));
        assert!(!need_abort(&[Unidentified, Committed]));
        assert!(need_abort(&[Failed, Committed]));
    }
}
