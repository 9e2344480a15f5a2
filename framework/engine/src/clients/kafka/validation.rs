//! Wakes librdkafka's broker threads after they have validated the leader epochs of new starts.
//!
//! librdkafka neither reports the end of a validation nor wakes the thread that must then fetch. That thread
//! would sleep for up to a second.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::events::FetchStart;
use crate::model::record::TopicPartition;

/// The times after a start at which its leader is woken, latest first. The later one allows for a distant
/// broker or thousands of partitions.
const DELAYS: [Duration; 2] = [Duration::from_millis(250), Duration::from_millis(50)];

/// The partitions whose validation may still be running.
#[derive(Default)]
pub(super) struct Validations {
    places: BTreeSet<TopicPartition>,
    /// The remaining times at which their leaders are woken, latest first.
    wakes: Vec<Instant>,
}

impl Validations {
    /// Notes those starts that librdkafka validates.
    pub(super) fn begin(&mut self, starts: &[FetchStart], now: Instant) {
        let validated = starts.iter().filter(|start| start.leader_epoch.is_some() && start.offset > 0);
        let mut places = validated.map(|start| start.place.clone()).peekable();

        if places.peek().is_some() {
            self.places.extend(places);
            self.wakes = DELAYS.map(|delay| now + delay).into();
        }
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.wakes.last().copied()
    }

    /// Returns the partitions whose leaders must be woken now.
    pub(super) fn due(&mut self, now: Instant) -> Vec<TopicPartition> {
        if self.wakes.pop_if(|wake| *wake <= now).is_none() {
            return Vec::new();
        }

        let places = self.places.iter().cloned().collect();
        if self.wakes.is_empty() {
            self.places.clear();
        }
        places
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clients::kafka::events::{AssignmentEpoch, ClaimNumber};

    #[test]
    fn only_a_validated_start_wakes_its_leader_and_only_twice() {
        let start = |partition, offset, leader_epoch| FetchStart {
            place: TopicPartition::new("t", partition),
            tenure: AssignmentEpoch(1),
            claim: ClaimNumber(1),
            writer: 0,
            offset,
            leader_epoch,
        };
        let (mut validations, now) = (Validations::default(), Instant::now());
        validations.begin(&[start(0, 5, Some(1)), start(1, 0, Some(1)), start(2, 5, None)], now);

        let woken = [0, 50, 60, 250, 1000].map(|ms| validations.due(now + Duration::from_millis(ms)).len());
        assert_eq!((woken, validations.next_wake()), ([0, 1, 0, 1, 0], None));
    }
}
