//! The keys of the entries. They are a stored format.
//!
//! A key consists of its kind, the consumer group and further parts, joined by slashes. Names are
//! percent-encoded. Numbers have a fixed width, so that the keys sort in numeric order.

use std::ops::Range;
use std::sync::Arc;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use uuid::Uuid;

use crate::model::error::Failure;
use crate::model::record::TopicPartition;

/// The key of the entry that has the version of this format.
pub(super) const FORMAT: &str = "format";

/// The kinds of entries that are also read as a range. Each is the first part of its keys.
pub(super) const TOPIC: &str = "topic";
pub(super) const PARTITION: &str = "partition";
pub(super) const PAUSES: &str = "pauses";
pub(super) const EVENT: &str = "event";
pub(super) const LETTER_COUNTS: &str = "letter-counts";
pub(super) const ID_EXPIRY: &str = "id-expiry";

const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// Builds the keys of one consumer group, whose encoded name it holds.
#[derive(Clone)]
pub(super) struct GroupKeys(Arc<str>);

impl GroupKeys {
    pub(super) fn new(group: &str) -> Self {
        Self(utf8_percent_encode(group, ESCAPED).to_string().into())
    }

    /// Returns the range of all keys of one kind.
    pub(super) fn all(&self, kind: &str) -> Range<String> {
        below(&format!("{kind}/{}", self.0))
    }

    pub(super) fn topic(&self, topic: &str) -> String {
        self.of_topic(TOPIC, topic)
    }

    pub(super) fn partition(&self, place: &TopicPartition) -> String {
        self.of_partition(PARTITION, place)
    }

    pub(super) fn partitions_of(&self, topic: &str) -> Range<String> {
        below(&self.of_topic(PARTITION, topic))
    }

    pub(super) fn lock(&self, place: &TopicPartition) -> String {
        self.of_partition("lock", place)
    }

    /// Returns the key of the offsets that another group had in a topic when this group last started.
    pub(super) fn other_group(&self, topic: &str, other: &str) -> String {
        format!("{}/{}", self.of_topic("other-group", topic), utf8_percent_encode(other, ESCAPED))
    }

    pub(super) fn pauses(&self) -> String {
        format!("{PAUSES}/{}", self.0)
    }

    pub(super) fn last_event_id(&self) -> String {
        format!("last-event/{}", self.0)
    }

    /// Returns the key of an event. Newer events sort first, because a scan always ascends.
    pub(super) fn event(&self, id: i64) -> String {
        format!("{EVENT}/{}/{:019}", self.0, i64::MAX - id)
    }

    pub(super) fn letter(&self, place: &TopicPartition, offset: i64) -> String {
        format!("{}/{:019}", self.of_partition("letter", place), offset.max(0))
    }

    pub(super) fn letter_record(&self, place: &TopicPartition, offset: i64) -> String {
        format!("{}/{offset:019}", self.of_partition("letter-record", place))
    }

    pub(super) fn letter_counts(&self, place: &TopicPartition) -> String {
        self.of_partition(LETTER_COUNTS, place)
    }

    /// Returns the key of an event id, which is given in hexadecimal.
    pub(super) fn event_id(&self, id: &str) -> String {
        format!("id/{}/{id}", self.0)
    }

    /// Returns a new key for a list of the event ids that were stored at this time.
    pub(super) fn id_expiry(&self, time: i64) -> String {
        format!("{ID_EXPIRY}/{}/{time:019}/{}", self.0, Uuid::new_v4().simple())
    }

    /// Returns the range of the lists of event ids that were stored before this time.
    pub(super) fn id_expiry_before(&self, time: i64) -> Range<String> {
        self.all(ID_EXPIRY).start..format!("{ID_EXPIRY}/{}/{:019}", self.0, time.max(0))
    }

    pub(super) fn id_paths(&self) -> String {
        format!("id-paths/{}", self.0)
    }

    fn of_topic(&self, kind: &str, topic: &str) -> String {
        format!("{kind}/{}/{}", self.0, utf8_percent_encode(topic, ESCAPED))
    }

    fn of_partition(&self, kind: &str, place: &TopicPartition) -> String {
        format!("{}/{:010}", self.of_topic(kind, &place.topic), place.partition)
    }
}

/// Returns the range of the keys that hold the offsets of a consumer group.
pub fn partition_keys(group: &str) -> Range<String> {
    GroupKeys::new(group).all(PARTITION)
}

/// Returns the range of the keys that begin with `prefix` and a slash. `0` is the character after the slash.
pub(super) fn below(prefix: &str) -> Range<String> {
    format!("{prefix}/")..format!("{prefix}0")
}

/// Returns the least key that is greater than this one.
pub(super) fn after(key: &str) -> String {
    format!("{key}!")
}

/// Returns the consumer group of a key.
pub(super) fn group_of(key: &str) -> Result<String, Failure> {
    part(key, 1)
}

/// Returns the topic in the key of a topic or a partition.
pub(super) fn topic_of(key: &str) -> Result<String, Failure> {
    part(key, 2)
}

/// Returns the topic and partition in a key.
pub(super) fn partition_of(key: &str) -> Result<TopicPartition, Failure> {
    Ok(TopicPartition::new(topic_of(key)?, part(key, 3)?))
}

/// Returns the offset in the key of a dead letter.
pub(super) fn offset_of(key: &str) -> Result<i64, Failure> {
    part(key, 4)
}

fn part<V: std::str::FromStr>(key: &str, index: usize) -> Result<V, Failure> {
    let text = key.split('/').nth(index).and_then(|text| percent_decode_str(text).decode_utf8().ok());
    text.and_then(|text| text.parse().ok()).ok_or_else(|| {
        Failure::fatal(format!(
            "the target has an entry {key:?} that oncesink did not write; move it \
                                elsewhere"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_reach_the_keys_of_another_group_or_topic() {
        let place = TopicPartition::new("a/b ü%", 7);
        let key = GroupKeys::new("g/a").partition(&place);
        assert_eq!(key, "partition/g%2Fa/a%2Fb%20%C3%BC%25/0000000007");
        assert_eq!((group_of(&key).unwrap(), partition_of(&key).unwrap()), ("g/a".to_owned(), place));
        assert!(GroupKeys::new("g/a").all(PARTITION).contains(&key));
        assert!(!GroupKeys::new("g").all(PARTITION).contains(&key));
        assert!(!GroupKeys::new("g/a").partitions_of("a").contains(&key));
    }
}
