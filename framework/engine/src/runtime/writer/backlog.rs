//! The closed batches that wait to be written, and the decision whether to read more from the Kafka queue.
//!
//! Invariant: the writer reads until the backlog is full, and then not at all until it is empty. librdkafka
//! starts again with the first partition whenever the queue has been full, so a long read reaches more
//! partitions than many short ones. `clients/kafka/turns.rs` serves those that it does not reach.

use std::collections::VecDeque;

use crate::model::batch::{Batch, Part};
use crate::model::record::TopicPartition;

/// The memory that a record takes in a batch besides its payload, including spare capacity.
pub(super) const RECORD_OVERHEAD: usize = 128;

/// The closed batches that wait to be written, in order.
pub(crate) struct BatchBacklog {
    waiting: VecDeque<Batch>,
    bytes: usize,
    /// Draining stops when the waiting batches take this many bytes.
    limit: usize,
    /// Whether the backlog has stayed below its limit since it was last empty.
    draining: bool,
}

impl BatchBacklog {
    pub(crate) fn new(limit: usize) -> Self {
        Self { waiting: VecDeque::new(), bytes: 0, limit, draining: true }
    }

    pub(crate) fn set_limit(&mut self, limit: usize) {
        self.limit = limit;
    }

    /// Returns the bytes that the waiting batches take.
    pub(crate) fn memory(&self) -> usize {
        self.bytes
    }

    /// Whether records may be taken from the queue.
    pub(crate) fn may_drain(&self) -> bool {
        self.draining
    }

    /// Appends a batch.
    pub(crate) fn push(&mut self, batch: Batch) {
        self.bytes += memory(&batch);
        self.waiting.push_back(batch);
        if self.bytes >= self.limit {
            self.draining = false;
        }
    }

    /// Removes and returns the next batch to write.
    pub(crate) fn pop(&mut self) -> Option<Batch> {
        let batch = self.waiting.pop_front()?;
        self.bytes = self.bytes.saturating_sub(memory(&batch));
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
        self.bytes = self.waiting.iter().map(memory).sum();
        self.draining |= self.waiting.is_empty();
    }
}

fn memory(batch: &Batch) -> usize {
    let inflated: usize = batch.parts().iter().map(|part| part.lookups().inflated.bytes()).sum();
    batch.bytes() + inflated + batch.len() * RECORD_OVERHEAD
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
    fn full_backlog_must_empty_before_it_accepts_more() {
        let mut backlog = BatchBacklog::new(2 * RECORD_OVERHEAD);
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
    fn discarded_partition_is_removed_from_every_batch() {
        let mut backlog = BatchBacklog::new(3 * RECORD_OVERHEAD);
        backlog.push(batch(&[0, 1]));
        backlog.push(batch(&[1]));
        backlog.discard(&place(1));
        assert_eq!(backlog.parts().map(|part| part.topic_partition().partition).collect::<Vec<_>>(), [0]);
        assert!(!backlog.may_drain());
        backlog.discard(&place(0));
        assert!(backlog.may_drain() && backlog.pop().is_none());
    }
}
