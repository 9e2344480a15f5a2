//! Where the partitions of a topic ended at a time.

use std::sync::Arc;

use crate::model::record::TopicPartition;

/// Every record that a topic held at `time` stands before these ends.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Mark {
    /// The topic.
    pub topic: Arc<str>,
    /// Its id; none where the brokers tell none.
    pub topic_id: Option<String>,
    /// The id of its cluster.
    pub cluster_id: Arc<str>,
    /// Milliseconds since the epoch, by the clock of this process.
    pub time: i64,
    /// By partition number: the high watermark.
    pub ends: Vec<i64>,
}

impl Mark {
    /// Of ends that were read after `time`.
    pub fn new(
        topic: Arc<str>,
        topic_id: Option<String>,
        cluster_id: Arc<str>,
        time: i64,
        ends: Vec<i64>,
    ) -> Self {
        Self { topic, topic_id, cluster_id, time, ends }
    }

    /// One of its partitions.
    pub fn place(&self, partition: i32) -> TopicPartition {
        TopicPartition::new(Arc::clone(&self.topic), partition)
    }

    /// All of them.
    pub fn places(&self) -> impl Iterator<Item = TopicPartition> {
        (0..).take(self.ends.len()).map(|partition| self.place(partition))
    }

    /// Whether an offset that is stored with these ids belongs to the log that was looked at.
    pub fn is_of(&self, topic_id: Option<&str>, cluster_id: Option<&str>) -> bool {
        (topic_id.is_none() || topic_id == self.topic_id.as_deref())
            && cluster_id.is_none_or(|id| id == &*self.cluster_id)
    }

    /// Whether every partition has a stored offset, at its end or beyond.
    pub fn is_reached(&self, stored: impl Fn(i32) -> Option<i64>) -> bool {
        (0..).zip(&self.ends).all(|(partition, end)| stored(partition) >= Some(*end))
    }
}
