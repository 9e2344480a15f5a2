//! Measures how long partitions are stalled by a rebalance. The caller passes in the time.
//!
//! There are three kinds of stall:
//! - `assign` lasts from an assignment until each of its partitions is running, halted or gone.
//! - `revoke` lasts from a revoke until our answer. All partitions of the member are stalled during it.
//! - `lost` lasts from the loss of the partitions until the next assignment is claimed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use crate::model::record::TopicPartition;

/// The start times of the rebalance stalls that have not ended.
#[derive(Debug, Default)]
pub(crate) struct RebalanceStallTimer {
    assigns: Vec<(Instant, BTreeSet<TopicPartition>)>,
    revoke: Option<Instant>,
    lost: Option<Instant>,
}

impl RebalanceStallTimer {
    /// Records that the group has assigned these partitions.
    pub(crate) fn assigned(&mut self, places: &[TopicPartition], now: Instant) {
        self.assigns.push((now, places.iter().cloned().collect()));
    }

    /// Records that the group has revoked partitions.
    pub(crate) fn revoked(&mut self, now: Instant) {
        self.revoke = Some(now);
    }

    /// Records that the partitions were lost without a revoke.
    pub(crate) fn lost(&mut self, now: Instant) {
        self.revoke = None;
        self.lost.get_or_insert(now);
    }

    /// Records that the revoke was answered, and returns how long that took.
    pub(crate) fn answered(&mut self, now: Instant) -> Option<Duration> {
        self.revoke.take().map(|began| now - began)
    }

    /// Returns the kind and duration of each stall that has ended because its partitions have settled.
    pub(crate) fn settled(
        &mut self,
        is_settled: impl Fn(&TopicPartition) -> bool,
        now: Instant,
    ) -> Vec<(&'static str, Duration)> {
        let mut ended = Vec::new();
        for (began, waiting) in &mut self.assigns {
            waiting.retain(|place| !is_settled(place));
            if waiting.is_empty() {
                ended.push(("assign", now - *began));
            }
        }
        self.assigns.retain(|(_, waiting)| !waiting.is_empty());
        if !ended.is_empty() && self.assigns.is_empty() {
            ended.extend(self.lost.take().map(|began| ("lost", now - began)));
        }
        ended
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn places(numbers: &[i32]) -> Vec<TopicPartition> {
        numbers.iter().map(|number| TopicPartition::new("t", *number)).collect()
    }

    #[test]
    fn an_assignment_stalls_until_its_last_partition_has_settled() {
        let (mut rebalance_stalls, start) = (RebalanceStallTimer::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        rebalance_stalls.assigned(&places(&[0, 1]), after(0));
        rebalance_stalls.assigned(&places(&[2]), after(1));
        assert!(rebalance_stalls.settled(|place| place.partition == 0, after(2)).is_empty());
        let ended = rebalance_stalls.settled(|place| place.partition == 2, after(3));
        assert_eq!(ended, [("assign", Duration::from_secs(2))]);
        // Partition 0 has already settled once, so its later changes do not belong to this rebalance.
        let ended = rebalance_stalls.settled(|place| place.partition == 1, after(5));
        assert_eq!(ended, [("assign", Duration::from_secs(5))]);
        assert!(rebalance_stalls.settled(|_| true, after(6)).is_empty());
    }

    #[test]
    fn a_revoke_stalls_until_its_answer_unless_the_partitions_are_lost() {
        let (mut rebalance_stalls, start) = (RebalanceStallTimer::default(), Instant::now());
        rebalance_stalls.revoked(start);
        assert_eq!(rebalance_stalls.answered(start + Duration::from_secs(1)), Some(Duration::from_secs(1)));
        assert_eq!(rebalance_stalls.answered(start), None);
        rebalance_stalls.revoked(start);
        rebalance_stalls.lost(start);
        assert_eq!(rebalance_stalls.answered(start), None);
    }

    #[test]
    fn a_loss_stalls_until_the_next_assignment_is_claimed() {
        let (mut rebalance_stalls, start) = (RebalanceStallTimer::default(), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        rebalance_stalls.lost(after(0));
        rebalance_stalls.lost(after(1));
        assert!(rebalance_stalls.settled(|_| true, after(2)).is_empty());
        rebalance_stalls.assigned(&places(&[0]), after(3));
        let ended = rebalance_stalls.settled(|_| true, after(4));
        assert_eq!(ended, [("assign", Duration::from_secs(1)), ("lost", Duration::from_secs(4))]);
    }
}
