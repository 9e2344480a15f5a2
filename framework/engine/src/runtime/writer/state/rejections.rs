//! Keeps the fate of a record independent of the batch that it happens to be in.
//!
//! A record that is rejected while its transaction is written may have failed only because of an earlier
//! record in that transaction. The verdict is therefore *provisional*. It is retracted, and the record is
//! judged again, if an earlier record is left out after all.
//!
//! Invariant: a rejection commits only together with or after the records that were written before it when
//! it was judged. Records are ordered as in a batch, by partition and then by offset.
//!
//! Because a verdict can be retracted, handlers need no savepoints.

use super::*;
use crate::model::error::{BadRecord, Reason};

/// The partition and the offset of a record.
pub(super) type RecordPosition = (TopicPartition, i64);

/// The provisional verdicts of the current batch.
///
/// For example, a record of partition 2 is rejected because an uncommitted record of partition 1 has the same
/// key. If partition 1 is then released, the rejected record must be tried again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct ProvisionalRejections {
    /// The rejected records.
    positions: BTreeSet<RecordPosition>,
    /// The lowest partition whose uncommitted records were dropped since the last transaction began.
    /// Partitions are written in sorted order, so only the verdicts of later partitions can depend on them.
    first_dropped_partition: Option<TopicPartition>,
}

impl ProvisionalRejections {
    /// Forgets the verdicts of the previous batch.
    pub(super) fn begin_batch(&mut self) {
        self.positions.clear();
    }
}

fn position(bad: &BadRecord) -> RecordPosition {
    (bad.place.clone(), bad.offset)
}

impl WriterState {
    /// Handles records that were rejected while their transaction was written.
    ///
    /// A complete report costs one more transaction, however many records it names. In two cases, the earlier
    /// records are committed first and the record is then judged again. A sink that returns at its first
    /// rejection would otherwise repeat them for every later one, and a stop cannot be retracted.
    pub(super) fn rejected(
        &mut self,
        mut transaction: PendingTransaction,
        mut records: Vec<BadRecord>,
        may_have_more: bool,
        effects: &mut Vec<WriterEffect>,
    ) {
        let first_record = transaction.first_record();
        let must_come_first = |bad: &&BadRecord| {
            let stops = |part: &Part| part.policy_for(bad, self.policy) == OnBadRecord::Stop;
            transaction.part_with(bad).is_some_and(|part| may_have_more || stops(part))
        };
        let later = records.iter().filter(must_come_first).map(position);
        if let Some(at) = later.filter(|at| Some(at) != first_record.as_ref()).min() {
            self.postpone_from(&mut transaction, &at);
            if records.iter().all(|bad| transaction.part_with(bad).is_none()) {
                return self.queue.push_front(transaction);
            }
        }

        // A handler's own verdict does not depend on the table definitions that the sink has read.
        if !transaction.has_reopened_sink
            && !records.iter().all(|bad| matches!(bad.reason, Reason::Custom(_)))
        {
            return self.reopen(transaction, WriterEffect::ReopenSink, effects);
        }

        self.retract_after_first(&mut transaction, &records);
        records.retain(|bad| transaction.part_with(bad).is_some());
        self.provisional_rejections.positions.extend(records.iter().map(position));
        self.decide_all(transaction, records, effects);
    }

    /// Retracts the provisional verdicts that follow the first of these newly reported records. The
    /// transaction is cut before them, because the rest of the report was made without those records.
    pub(super) fn retract_after_first(
        &mut self,
        transaction: &mut PendingTransaction,
        records: &[BadRecord],
    ) {
        let in_transaction = records.iter().filter(|bad| transaction.part_with(bad).is_some());
        let Some(first) = in_transaction.map(position).min() else { return };
        if let Some(at) =
            self.provisional_rejections.positions.range(&first..).find(|at| **at > first).cloned()
        {
            self.postpone_from(transaction, &at);
        }
        self.retract_after(&first.0, first.1);
    }

    /// Retracts the provisional verdicts of the queued records that follow this position.
    pub(super) fn retract_after(&mut self, place: &TopicPartition, offset: i64) {
        let retracted = self.provisional_rejections.positions.split_off(&(place.clone(), offset));
        for claimed in self.queue.iter_mut().flat_map(|transaction| &mut transaction.parts) {
            let (place, Interval { from, to }) = (claimed.place().clone(), claimed.part.interval());
            for (_, offset) in retracted.range((place.clone(), from)..(place, to)) {
                claimed.part.take_back(*offset);
            }
        }
    }

    /// Notes that uncommitted records of a partition are dropped. The verdicts that may depend on them are
    /// retracted before the next transaction, when all parts are back in the queue.
    pub(super) fn note_dropped_records(&mut self, place: &TopicPartition) {
        let ProvisionalRejections { positions, first_dropped_partition } = &mut self.provisional_rejections;
        if !positions.is_empty() && first_dropped_partition.as_ref().is_none_or(|first| place < first) {
            *first_dropped_partition = Some(place.clone());
        }
    }

    /// Retracts the verdicts that may depend on dropped records, so that their records are written again.
    pub(super) fn retry_provisional_rejections(&mut self) {
        if let Some(place) = self.provisional_rejections.first_dropped_partition.take() {
            self.retract_after(&place, i64::MAX);
        }
    }

    /// Moves the records from this position on into a transaction of their own, which runs next.
    fn postpone_from(&mut self, transaction: &mut PendingTransaction, at: &RecordPosition) {
        if let Some(rest) = transaction.split_off(transaction.records_before(at)) {
            self.queue.push_front(rest);
        }
    }
}

impl PendingTransaction {
    /// Returns the position of the first record to write.
    fn first_record(&self) -> Option<RecordPosition> {
        let record = self.parts.iter().find_map(|claimed| claimed.part.records().next())?;
        Some((record.topic_partition().clone(), record.offset()))
    }

    /// Returns the part in which this record is still to be written.
    fn part_with(&self, bad: &BadRecord) -> Option<&Part> {
        let index = self.parts.binary_search_by(|claimed| claimed.place().cmp(&bad.place)).ok()?;
        Some(&self.parts.get(index)?.part).filter(|part| part.holds(bad.offset))
    }

    /// Counts the records before a position, including bad ones.
    pub(super) fn records_before(&self, (place, offset): &RecordPosition) -> usize {
        let count = |claimed: &ClaimedPart| {
            let pieces = (claimed.place() == place).then(|| claimed.part.before(*offset)).flatten();
            pieces.map_or(claimed.part.read(), |(before, _)| before.read())
        };
        self.parts.iter().filter(|claimed| claimed.place() <= place).map(count).sum()
    }
}
