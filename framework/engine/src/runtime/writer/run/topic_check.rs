//! Keeps the records of a recreated topic out of a batch.
//!
//! Invariant: a part is written only if the consumer has had no other id for its topic than the claimed one,
//! from before the partition was assigned until after the part's last record was polled.

use super::WriterLoop;
use crate::clients::kafka::ExpectedTopicId;
use crate::model::batch::Part;
use crate::model::record::TopicPartition;
use crate::runtime::writer::state::WriterEvent;

impl WriterLoop {
    /// Remembers the topic id that a partition was claimed with.
    pub(super) fn expect_topic_id(&mut self, place: &TopicPartition, claimed: Option<String>) {
        let expected = self.topic_ids.read().expect(&place.topic, claimed);
        self.expected_topic_ids.insert(place.clone(), expected);
    }

    pub(super) fn is_claimed_with_id(&self, place: &TopicPartition) -> bool {
        self.expected_topic_ids.get(place).is_some_and(ExpectedTopicId::is_claimed)
    }

    /// Removes the parts that may hold records of another topic, and gives their partitions up. The next claim
    /// finds out which topic the brokers have.
    pub(super) fn drop_parts_of_other_topics(&mut self, parts: &mut Vec<Part>) {
        let history = self.topic_ids.read();
        let is_doubtful = |part: &mut Part| {
            let place = part.topic_partition();
            self.expected_topic_ids
                .get(place)
                .is_some_and(|expected| !history.has_only(&place.topic, expected))
        };
        let doubtful = Vec::from_iter(parts.extract_if(.., is_doubtful));
        drop(history);

        for part in doubtful {
            self.step(WriterEvent::OtherTopicId { place: part.topic_partition().clone() });
        }
    }
}
