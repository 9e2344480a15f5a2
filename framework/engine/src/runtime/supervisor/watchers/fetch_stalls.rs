//! Detects partitions that have lag but receive no records from Kafka. The caller passes in the time.
//!
//! A client can look healthy and fetch nothing, for example after a rebalance that went wrong inside it. Only
//! the end offsets reveal this.
//!
//! Invariant: a partition counts as starved only while its writer keeps finding its queue empty, so that
//! there is room for records. A slow database therefore never looks like a fetch stall.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::clients::kafka;
use crate::model::record::TopicPartition;
use crate::util::secret::Secret;

/// The stall timeout for a topic that was deleted and created again. The new topic's leader epochs start at
/// 0, and librdkafka ignores leaders whose epochs are below those that it knows. It then keeps asking the
/// former leader, and does not recover by itself.
const RECREATED_MAX: Duration = Duration::from_secs(5);

/// The minimum stall timeout. End offsets are read only once a second, so a shorter stall is not significant.
const STALL_TIMEOUT_MIN: Duration = Duration::from_secs(5);

/// Tracks since when each partition with lag has received no records.
#[derive(Debug)]
pub(crate) struct FetchStallDetector {
    stall_timeout: Duration,
    since: BTreeMap<TopicPartition, Instant>,
    recreated: BTreeSet<Arc<str>>,
}

impl FetchStallDetector {
    pub(crate) fn new(stall_timeout: Duration) -> Self {
        Self { stall_timeout, since: BTreeMap::new(), recreated: BTreeSet::new() }
    }

    /// Creates a detector for a client with these properties. librdkafka retries a request after
    /// `socket.timeout.ms`, so a stall that lasts twice as long will not end by itself.
    pub(crate) fn from_properties(properties: &BTreeMap<String, Secret>) -> Self {
        let answer = properties.get("socket.timeout.ms").map_or(kafka::ANSWER_MAX, Secret::expose);
        let stall_timeout = answer.parse().map_or(STALL_TIMEOUT_MIN, Duration::from_millis).saturating_mul(2);
        Self::new(stall_timeout.max(STALL_TIMEOUT_MIN))
    }

    /// Records that a topic was recreated while this client knew it.
    pub(crate) fn recreated(&mut self, topic: &Arc<str>) {
        self.recreated.insert(Arc::clone(topic));
    }

    fn stall_timeout(&self, place: &TopicPartition) -> Duration {
        let is_recreated = self.recreated.contains(&place.topic);
        if is_recreated { self.stall_timeout.min(RECREATED_MAX) } else { self.stall_timeout }
    }

    /// Records the partitions that could have received records since the last check but did not. Returns the
    /// one that has been starved the longest, if it has exceeded its timeout.
    pub(crate) fn look(
        &mut self,
        hungry: impl IntoIterator<Item = TopicPartition>,
        now: Instant,
    ) -> Option<(&TopicPartition, Duration)> {
        let mut before = std::mem::take(&mut self.since);
        self.since = hungry
            .into_iter()
            .map(|place| {
                let since = before.remove(&place).unwrap_or(now);
                (place, since)
            })
            .collect();
        let lasting = self.since.iter().map(|(place, since)| (place, now - *since));
        lasting.filter(|(place, lasts)| *lasts >= self.stall_timeout(place)).max_by_key(|(_, lasts)| *lasts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn c143_only_what_gets_nothing_at_every_look_is_starved() {
        let (mut fetch_stalls, start) = (FetchStallDetector::new(Duration::from_secs(10)), Instant::now());
        let mut look = |seconds, hungry: &[i32]| {
            let hungry = hungry.iter().map(|number| TopicPartition::new("t", *number));
            let found = fetch_stalls.look(hungry, start + Duration::from_secs(seconds));
            found.map(|(place, lasts)| (place.partition, lasts.as_secs()))
        };
        assert_eq!(look(0, &[0, 1]), None);
        assert_eq!(look(9, &[0, 1]), None);
        assert_eq!(look(10, &[1, 2]), Some((1, 10)));
        // Partition 0 received records at 10 s, so its timer restarts.
        assert_eq!(look(15, &[0, 2]), None);
        assert_eq!(look(19, &[0]), None);
        assert_eq!(look(25, &[0]), Some((0, 10)));
    }

    #[test]
    fn a_topic_that_was_created_again_is_not_waited_for_as_long() {
        let (mut fetch_stalls, start) = (FetchStallDetector::new(Duration::from_secs(60)), Instant::now());
        fetch_stalls.recreated(&"new".into());
        let mut look = |seconds| {
            let hungry = [TopicPartition::new("old", 0), TopicPartition::new("new", 0)];
            let found = fetch_stalls.look(hungry, start + Duration::from_secs(seconds));
            found.map(|(place, _)| place.topic.to_string())
        };
        assert_eq!(look(0), None);
        assert_eq!(look(4), None);
        assert_eq!(look(5).as_deref(), Some("new"));
    }
}
