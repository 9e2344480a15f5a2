//! Decides which partitions of a writer get a fetch of their own.
//!
//! Partitions take turns at the front of librdkafka's fetch requests, but the rotation starts again with the
//! first partition whenever their shared queue has been full. Behind a slow database, the others would
//! receive nothing for as long as the first few have a backlog, and their records could expire.
//!
//! The same order applies among the partitions that are overdue. Therefore, none is added to them until all
//! of them have been served.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::model::record::TopicPartition;

/// A partition is overdue if it has a backlog, and has not advanced for this long while others did.
const OVERDUE_AFTER: Duration = Duration::from_millis(500);

/// How far a partition has been read. An offset that is not known yet is negative.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReadProgress {
    /// The offset after the last record that was polled.
    pub(super) position: i64,
    pub(super) high_watermark: i64,
}

#[derive(Debug)]
struct Partition {
    position: i64,
    /// The last time at which the partition had advanced or had no backlog.
    last_served: Instant,
    is_overdue: bool,
}

/// The partitions of one writer.
#[derive(Debug, Default)]
pub(super) struct PartitionTurns {
    partitions: BTreeMap<TopicPartition, Partition>,
}

impl PartitionTurns {
    pub(super) fn add(&mut self, place: &TopicPartition, position: i64, now: Instant) {
        self.partitions.insert(place.clone(), Partition { position, last_served: now, is_overdue: false });
    }

    pub(super) fn retain(&mut self, keep: impl Fn(&TopicPartition) -> bool) {
        self.partitions.retain(|place, _| keep(place));
    }

    /// Updates the overdue partitions, and returns the number of offsets that have not been polled.
    pub(super) fn update(
        &mut self,
        progress: impl Fn(&TopicPartition) -> ReadProgress,
        now: Instant,
    ) -> usize {
        let mut total = 0_usize;
        for (place, partition) in &mut self.partitions {
            let ReadProgress { position, high_watermark } = progress(place);
            let position = position.max(partition.position);
            let backlog = usize::try_from(high_watermark.saturating_sub(position)).unwrap_or(0);
            if backlog == 0 || position > partition.position {
                *partition = Partition { position, last_served: now, is_overdue: false };
            }
            total = total.saturating_add(backlog);
        }
        if self.overdue().next().is_none() {
            for partition in self.partitions.values_mut() {
                partition.is_overdue = now >= partition.last_served + OVERDUE_AFTER;
            }
        }
        total
    }

    pub(super) fn overdue(&self) -> impl Iterator<Item = &TopicPartition> {
        self.partitions.iter().filter(|(_, partition)| partition.is_overdue).map(|(place, _)| place)
    }

    /// Counts a partition as served although it has received nothing, so that others can get a turn.
    pub(super) fn skip(&mut self, place: &TopicPartition, now: Instant) {
        if let Some(partition) = self.partitions.get_mut(place) {
            *partition = Partition { last_served: now, is_overdue: false, ..*partition };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const END: i64 = 100;
    const UNKNOWN: i64 = -1001;

    fn turns(now: Instant) -> PartitionTurns {
        let mut turns = PartitionTurns::default();
        (0..4).for_each(|partition| turns.add(&TopicPartition::new("t", partition), 10, now));
        turns
    }

    /// Returns the backlog and the overdue partitions.
    fn update(turns: &mut PartitionTurns, positions: [i64; 4], now: Instant) -> (usize, Vec<i32>) {
        let progress = |place: &TopicPartition| ReadProgress {
            position: positions[place.partition as usize],
            high_watermark: END,
        };
        (turns.update(progress, now), turns.overdue().map(|place| place.partition).collect())
    }

    #[test]
    fn only_a_partition_that_has_waited_with_a_backlog_is_overdue() {
        let start = Instant::now();
        let mut turns = turns(start);
        assert_eq!(update(&mut turns, [20, END, 50, UNKNOWN], start), (220, vec![]));
        assert_eq!(update(&mut turns, [30, END, 50, UNKNOWN], start + OVERDUE_AFTER), (210, vec![2, 3]));
    }

    #[test]
    fn a_partition_gets_no_second_turn_until_the_others_are_served_or_skipped() {
        let start = Instant::now();
        let at = |step| start + OVERDUE_AFTER * step;
        let mut turns = turns(start);
        assert_eq!(update(&mut turns, [20, 10, 10, 10], at(1)).1, [1, 2, 3]);
        assert_eq!(update(&mut turns, [30, 20, 10, 10], at(2)).1, [2, 3]);
        assert_eq!(update(&mut turns, [40, 20, 20, 10], at(3)).1, [3]);
        turns.skip(&TopicPartition::new("t", 3), at(4));
        assert_eq!(update(&mut turns, [50, 20, 20, 10], at(4)).1, [1, 2]);
    }
}
