//! Counts in how many consecutive checks each partition has had a problem.
//!
//! Checks are counted instead of seconds, so that an outage in which none succeeds uses up no grace period.

use std::collections::HashMap;

use crate::model::record::TopicPartition;

#[derive(Debug, Default)]
pub(crate) struct Streaks(HashMap<TopicPartition, u32>);

impl Streaks {
    /// Records a check that has found the problem in exactly these partitions.
    pub(crate) fn record(&mut self, affected: impl IntoIterator<Item = TopicPartition>) {
        let earlier = std::mem::take(&mut self.0);
        for place in affected {
            let length = earlier.get(&place).map_or(1, |length| length.saturating_add(1));
            self.0.insert(place, length);
        }
    }

    pub(crate) fn end(&mut self, place: &TopicPartition) {
        self.0.remove(place);
    }

    /// Returns the partitions that have had the problem in at least this many checks.
    pub(crate) fn at_least(&self, checks: u32) -> Vec<TopicPartition> {
        self.0.iter().filter(|(_, length)| **length >= checks).map(|(place, _)| place.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recovery_restarts_the_count() {
        let place = |partition| TopicPartition::new("t", partition);
        let mut streaks = Streaks::default();

        streaks.record([0, 1, 2].map(place));
        streaks.record([0, 1].map(place));
        streaks.end(&place(1));
        streaks.record([0, 1, 2].map(place));

        assert_eq!(streaks.at_least(2), [place(0)]);
        assert_eq!(streaks.at_least(4), []);
    }
}
