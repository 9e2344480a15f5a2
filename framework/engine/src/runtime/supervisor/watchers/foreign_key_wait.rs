//! Tracks the records whose foreign keys refer to rows that do not exist yet. The row may arrive from another
//! partition, in any process, so the record is retried for a while before it counts as bad.
//!
//! Invariant: a record waits only once. The records that were read together with the first waiting one have
//! waited just as long, and do not wait again.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use crate::model::record::TopicPartition;

/// The foreign key waits of a sink, at most one per partition.
#[derive(Debug)]
pub(crate) struct ForeignKeyWaitTracker {
    wait: Duration,
    waits: HashMap<TopicPartition, ForeignKeyWait>,
}

/// A foreign key wait, which covers the records at the offsets `from..read`.
#[derive(Clone, Copy, Debug)]
struct ForeignKeyWait {
    from: i64,
    read: i64,
    since: Instant,
}

impl ForeignKeyWaitTracker {
    /// Creates an empty tracker. `wait` is the duration of each wait.
    pub(crate) fn new(wait: Duration) -> Self {
        Self { wait, waits: HashMap::new() }
    }

    /// Records that the row for the record at `offset` is missing. `read` is the offset up to which the
    /// writer had read.
    pub(crate) fn record_missing_row(
        &mut self,
        place: &TopicPartition,
        offset: i64,
        read: i64,
        now: Instant,
    ) {
        let wait = ForeignKeyWait { from: offset, read, since: now };
        let known = self.waits.entry(place.clone()).or_insert(wait);
        if !(known.from..known.read).contains(&offset) {
            *known = wait;
        }
    }

    /// Returns the offset below which records have finished waiting, or 0 if none has.
    pub(crate) fn waited(&self, place: &TopicPartition, now: Instant) -> i64 {
        let is_over = |wait: &&ForeignKeyWait| now.saturating_duration_since(wait.since) >= self.wait;
        self.waits.get(place).filter(is_over).map_or(0, |wait| wait.read)
    }

    /// Ends a wait once the stored offset has passed its records.
    pub(crate) fn stored(&mut self, place: &TopicPartition, offset: i64) {
        if self.waits.get(place).is_some_and(|wait| offset >= wait.read) {
            self.waits.remove(place);
        }
    }

    /// Ends the wait of a partition that has stopped.
    pub(crate) fn forget(&mut self, place: &TopicPartition) {
        self.waits.remove(place);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_is_for_all_that_was_read_by_its_begin_and_comes_once() {
        let (place, second, begin) = (TopicPartition::new("t", 0), Duration::from_secs(1), Instant::now());
        let mut foreign_key_waits = ForeignKeyWaitTracker::new(5 * second);
        assert_eq!(foreign_key_waits.waited(&place, begin), 0);
        foreign_key_waits.record_missing_row(&place, 10, 100, begin);
        foreign_key_waits.record_missing_row(&place, 10, 200, begin + second);
        foreign_key_waits.record_missing_row(&place, 40, 200, begin + 2 * second);
        assert_eq!(foreign_key_waits.waited(&place, begin + 4 * second), 0);
        assert_eq!(foreign_key_waits.waited(&place, begin + 5 * second), 100);
        // A record beyond those that were read when the wait began starts a new wait.
        foreign_key_waits.record_missing_row(&place, 150, 300, begin + 6 * second);
        assert_eq!(foreign_key_waits.waited(&place, begin + 10 * second), 0);
        assert_eq!(foreign_key_waits.waited(&place, begin + 11 * second), 300);
        foreign_key_waits.stored(&place, 299);
        assert_eq!(foreign_key_waits.waited(&place, begin + 11 * second), 300);
        foreign_key_waits.stored(&place, 300);
        assert_eq!(foreign_key_waits.waited(&place, begin + 11 * second), 0);
        // The partition was reset to an earlier offset.
        foreign_key_waits.record_missing_row(&place, 150, 300, begin);
        foreign_key_waits.record_missing_row(&place, 20, 60, begin + 9 * second);
        assert_eq!(foreign_key_waits.waited(&place, begin + 10 * second), 0);
    }
}
