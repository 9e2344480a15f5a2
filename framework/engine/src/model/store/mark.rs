//! A snapshot of the end offsets of a topic's partitions at a point in time.

use std::sync::Arc;

use crate::model::record::TopicPartition;

/// The end offsets of a topic's partitions. Every record that the topic held at `time` is before them.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mark {
    /// The topic.
    pub topic: Arc<str>,
    /// The topic's id, or `None` if the brokers report none.
    pub topic_id: Option<String>,
    /// The id of the topic's cluster.
    pub cluster_id: Arc<str>,
    /// The time in milliseconds since the Unix epoch, by this process's clock.
    pub time: i64,
    /// The high watermark of each partition, indexed by partition number.
    pub ends: Vec<i64>,
}

impl Mark {
    /// Creates a mark. The `ends` must have been read after `time`.
    pub fn new(
        topic: Arc<str>,
        topic_id: Option<String>,
        cluster_id: Arc<str>,
        time: i64,
        ends: Vec<i64>,
    ) -> Self {
        Self { topic, topic_id, cluster_id, time, ends }
    }

    /// Returns one partition of the mark's topic.
    pub fn place(&self, partition: i32) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.topic), partition)
    }

    /// Returns all partitions of the mark's topic.
    pub fn places(&self) -> impl Iterator<Item = TopicPartition> {
        (0..).take(self.ends.len()).map(|partition| self.place(partition))
    }

    /// Returns whether an offset that is stored with these ids belongs to the same topic and cluster as the
    /// mark.
    pub fn is_of(&self, topic_id: Option<&str>, cluster_id: Option<&str>) -> bool {
        (topic_id.is_none() || topic_id == self.topic_id.as_deref())
            && cluster_id.is_none_or(|id| super::is_same_cluster(id, &self.cluster_id))
    }

    /// Returns whether every partition has a stored offset at or after its end.
    pub fn is_reached(&self, stored: impl Fn(i32) -> Option<i64>) -> bool {
        (0..).zip(&self.ends).all(|(partition, end)| stored(partition) >= Some(*end))
    }
}
