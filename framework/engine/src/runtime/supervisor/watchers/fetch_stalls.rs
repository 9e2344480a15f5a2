//! Partitions that are behind and get nothing from Kafka: free of clocks, time comes in.
//!
//! A client can look healthy and fetch nothing, as after a rebalance that went wrong within it; only the end of the log tells. Invariant: a partition counts as
//! starved for as long only as its writer found its queue empty in between, so that records of it had room to come. A slow database starves nobody.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::clients::kafka;
use crate::model::record::TopicPartition;
use crate::util::secret::Secret;

/// The patience with a topic that was deleted and created again. The leader epochs of the new one begin at 0, and librdkafka takes its leaders for old news as long as
/// they are below those it knows: it goes on asking the former leader, which does not mend itself.
const RECREATED_MAX: Duration = Duration::from_secs(5);

/// The ends of a log are looked at once a second: less says nothing.
const PATIENCE_MIN: Duration = Duration::from_secs(5);

/// Since when partitions get nothing, as of the last look.
#[derive(Debug)]
pub(crate) struct FetchStalls {
    patience: Duration,
    since: BTreeMap<TopicPartition, Instant>,
    recreated: BTreeSet<Arc<str>>,
}

impl FetchStalls {
    pub(crate) fn new(patience: Duration) -> Self {
        Self { patience, since: BTreeMap::new(), recreated: BTreeSet::new() }
    }

    /// For a client with these properties. librdkafka itself gives up what is not answered within `socket.timeout.ms` and tries again: what lasts longer than that
    /// twice does not mend itself.
    pub(crate) fn of(properties: &BTreeMap<String, Secret>) -> Self {
        let answer = properties.get("socket.timeout.ms").map_or(kafka::ANSWER_MAX, Secret::expose);
        let patience = answer.parse().map_or(PATIENCE_MIN, Duration::from_millis).saturating_mul(2);
        Self::new(patience.max(PATIENCE_MIN))
    }

    /// The client has known another topic of this name.
    pub(crate) fn recreated(&mut self, topic: &Arc<str>) {
        self.recreated.insert(Arc::clone(topic));
    }

    fn patience(&self, place: &TopicPartition) -> Duration {
        let is_recreated = self.recreated.contains(&place.topic);
        if is_recreated { self.patience.min(RECREATED_MAX) } else { self.patience }
    }

    /// Those that could have got records since the last look and got none; gives the one that has starved for too long, if there is any.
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
        lasting.filter(|(place, lasts)| *lasts >= self.patience(place)).max_by_key(|(_, lasts)| *lasts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn c143_only_what_gets_nothing_at_every_look_is_starved() {
        let (mut fetch_stalls, start) = (FetchStalls::new(Duration::from_secs(10)), Instant::now());
        let mut look = |seconds, hungry: &[i32]| {
            let hungry = hungry.iter().map(|number| TopicPartition::new("t", *number));
            let found = fetch_stalls.look(hungry, start + Duration::from_secs(seconds));
            found.map(|(place, lasts)| (place.partition, lasts.as_secs()))
        };
        assert_eq!(look(0, &[0, 1]), None);
        assert_eq!(look(9, &[0, 1]), None);
        assert_eq!(look(10, &[1, 2]), Some((1, 10)));
        // Partition 0 got something at 10: its time begins anew.
        assert_eq!(look(15, &[0, 2]), None);
        assert_eq!(look(19, &[0]), None);
        assert_eq!(look(25, &[0]), Some((0, 10)));
    }

    #[test]
    fn a_topic_that_was_created_again_is_not_waited_for_as_long() {
        let (mut fetch_stalls, start) = (FetchStalls::new(Duration::from_secs(60)), Instant::now());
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
