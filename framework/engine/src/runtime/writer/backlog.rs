//! The closed batches that wait to be written, and the decision whether to read more from the Kafka queue.
//!
//! Invariant: the writer drains the queue completely, or until the backlog is full, or not at all. librdkafka
//! fetches for a partition only while the shared queue is below its limit, and it checks the partitions in a
//! fixed order. A writer that took a few records whenever it had room would make room only for the first
//! partition. The others would starve for as long as that one has records, which can be hours if the database
//! is slow.

use std::collections::VecDeque;

use crate::model::batch::{Batch, Part};
use crate::model::record::TopicPartition;

/// The closed batches that wait to be written, in order.
pub(crate) struct BatchBacklog {
    waiting: VecDeque<Batch>,
    bytes: usize,
    /// Draining stops when the waiting batches hold this many payload bytes.
    limit: usize,
    /// Whether draining has begun and the queue has not been found empty since.
    draining: bool,
}

impl BatchBacklog {
    pub(crate) fn new(limit: usize) -> Self {
        Self { waiting: VecDeque::new(), bytes: 0, limit, draining: true }
    }

    /// Whether records may be taken from the queue.
    pub(crate) fn may_drain(&self) -> bool {
        self.waiting.is_empty() || self.draining
    }

    /// Records that the queue was found empty. The waiting batches are written before it is read again.
    pub(crate) fn drained(&mut self) {
        self.draining = self.waiting.is_empty();
    }

    /// Appends a batch.
    pub(crate) fn push(&mut self, batch: Batch) {
        self.bytes += batch.bytes();
        self.waiting.push_back(batch);
        if self.bytes >= self.limit {
            self.draining = false;
        }
    }

    /// Removes and returns the next batch to write.
    pub(crate) fn pop(&mut self) -> Option<Batch> {
        let batch = self.waiting.pop_front()?;
        self.bytes = self.bytes.saturating_sub(batch.bytes());
        self.draining |= self.waiting.is_empty();
        Some(batch)
    }

    /// Returns the next batch to write.
    pub(crate) fn front_mut(&mut self) -> Option<&mut Batch> {
        self.waiting.front_mut()
    }

    /// Iterates over the parts of all waiting batches.
    pub(crate) fn parts(&self) -> impl Iterator<Item = &Part> {
        self.waiting.iter().flat_map(|batch| batch.parts())
    }

    /// Drops the waiting records of a partition. The affected batches are encoded again when they are
    /// written.
    pub(crate) fn discard(&mut self, place: &TopicPartition) {
        let holds = |batch: &Batch| batch.parts().iter().any(|p| p.topic_partition() == place);
        for batch in self.waiting.iter_mut().filter(|batch| holds(batch)) {
            let parts = batch.parts().iter().filter(|part| part.topic_partition() != place);
            *batch = Batch::new(parts.cloned().collect());
        }
        self.waiting.retain(|batch| !batch.parts().is_empty());
        self.bytes = self.waiting.iter().map(|batch| batch.bytes()).sum();
        self.draining |= self.waiting.is_empty();
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::model::batch::SliceBuilder;

    fn place(partition: i32) -> TopicPartition {
        TopicPartition::new("t", partition)
    }

    /// A batch of one record of ten bytes for each of these partitions.
    fn batch(partitions: &[i32]) -> Batch {
        let part = |partition: &i32| {
            let mut builder = SliceBuilder::new(place(*partition), 0);
            builder.push(0, None, None, None, Some(b"0123456789"), []);
            Part::whole(Arc::new(builder.build()))
        };
        Batch::new(partitions.iter().map(part).collect())
    }

    #[test]
    fn the_queue_is_drained_to_its_end_and_then_left_until_nothing_waits() {
        let mut backlog = BatchBacklog::new(1_000_000);
        backlog.push(batch(&[0]));
        backlog.push(batch(&[0]));
        assert!(backlog.may_drain(), "the queue has not been found empty");
        backlog.drained();
        assert!(!backlog.may_drain());
        assert!(backlog.pop().is_some());
        assert!(!backlog.may_drain(), "one batch still waits");
        assert!(backlog.pop().is_some());
        assert!(backlog.may_drain());
        backlog.drained();
        assert!(backlog.may_drain(), "nothing waits, so that a record is taken when it comes");
    }

    #[test]
    fn a_full_backlog_is_run_down_before_more_is_taken() {
        let mut backlog = BatchBacklog::new(15);
        backlog.push(batch(&[0]));
        assert!(backlog.may_drain());
        backlog.push(batch(&[1]));
        assert!(!backlog.may_drain());
        backlog.pop();
        assert!(!backlog.may_drain());
        backlog.pop();
        assert!(backlog.may_drain());
    }

    #[test]
    fn a_partition_that_leaves_takes_its_records_out_of_every_batch() {
        let mut backlog = BatchBacklog::new(1_000_000);
        backlog.push(batch(&[0, 1]));
        backlog.push(batch(&[1]));
        backlog.drained();
        backlog.discard(&place(1));
        assert_eq!(backlog.parts().map(|part| part.topic_partition().partition).collect::<Vec<_>>(), [0]);
        assert!(!backlog.may_drain());
        backlog.discard(&place(0));
        assert!(backlog.may_drain() && backlog.pop().is_none());
    }
}
