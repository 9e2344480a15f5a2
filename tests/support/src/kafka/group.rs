//! Reads a group's committed offsets from Kafka without joining the group.

use std::sync::Arc;

use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::{Offset, TopicPartitionList};

use super::client::{CALL, DEADLINE, Kafka, Quiet, plain_consumer, poll_until};

/// A long-lived client for polling a group's offsets.
#[derive(Clone)]
pub struct GroupOffsets(Arc<BaseConsumer<Quiet>>);

impl Kafka {
    /// Returns a client for the offsets of `group`.
    pub fn group_offsets(&self, group: &str) -> GroupOffsets {
        // With `read_committed`, the client would wait for offsets that an open transaction holds.
        let settings = [("group.id", group), ("isolation.level", "read_uncommitted")];
        GroupOffsets(Arc::new(plain_consumer(self.bootstrap(), &settings)))
    }

    /// Waits until the group coordinator answers. The first request makes a new cluster create the topic
    /// `__consumer_offsets`, which can take longer than a command waits.
    pub(super) fn wait_for_coordinator(&self) {
        let GroupOffsets(consumer) = self.group_offsets("startup");
        let mut list = TopicPartitionList::new();
        list.add_partition("startup", 0);
        poll_until("a group coordinator", || consumer.committed_offsets(list.clone(), CALL).ok());
    }
}

impl GroupOffsets {
    /// Returns each partition's committed offset, or 0 if it has none. Returns `None` if the coordinator does
    /// not answer.
    pub async fn of(&self, topic: &str, partitions: i32) -> Option<Vec<i64>> {
        let consumer = Arc::clone(&self.0);
        let mut list = TopicPartitionList::new();
        list.add_partition_range(topic, 0, partitions - 1);

        let request = tokio::task::spawn_blocking(move || consumer.committed_offsets(list, DEADLINE));
        let list = request.await.expect("asking for offsets").ok()?;

        let offset = |partition| {
            let element = list.find_partition(topic, partition).filter(|element| element.error().is_ok())?;
            Some(if let Offset::Offset(offset) = element.offset() { offset } else { 0 })
        };
        (0..partitions).map(offset).collect()
    }
}
