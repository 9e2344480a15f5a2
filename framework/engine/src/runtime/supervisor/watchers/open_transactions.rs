//! Detects partitions that are blocked by an open Kafka transaction. The caller passes in the time.
//!
//! Kafka delivers nothing after the start of an open transaction until it ends. The coordinator ends every
//! transaction within `transaction.max.timeout.ms`, which is 15 minutes by default. However, it can forget a
//! transaction in a partition that has no leader (KAFKA-20734). That one stays open until the same producer
//! ends another transaction there, or an operator aborts it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::clients::kafka::PartitionBounds;
use crate::model::record::TopicPartition;

/// The longest time for which a transaction can be open with the brokers' default settings.
const OPEN_MAX: Duration = Duration::from_secs(15 * 60);

/// Tracks the open transaction that blocks each partition.
#[derive(Debug, Default)]
pub(crate) struct OpenTransactionTracker(BTreeMap<TopicPartition, BlockingTransaction>);

/// An open transaction that blocks a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct BlockingTransaction {
    /// The offset at which the transaction begins.
    pub(crate) offset: i64,
    since: Instant,
    is_logged: bool,
}

impl OpenTransactionTracker {
    /// Records the end offsets and stored offsets of the assigned partitions. Returns the partitions that
    /// have been blocked for too long, each only once.
    pub(crate) fn look(
        &mut self,
        ends: &[(TopicPartition, Option<i64>, PartitionBounds)],
        now: Instant,
    ) -> Vec<(TopicPartition, BlockingTransaction)> {
        let mut before = std::mem::take(&mut self.0);
        let mut overdue = Vec::new();
        for (place, stored, ends) in ends {
            let offset = ends.last_stable;
            if ends.high_watermark == offset || stored.is_none_or(|stored| stored < offset) {
                continue;
            }
            let known = before.remove(place).filter(|held| held.offset == offset);
            let mut held = known.unwrap_or(BlockingTransaction { offset, since: now, is_logged: false });
            if !held.is_logged && now - held.since >= OPEN_MAX {
                held.is_logged = true;
                overdue.push((place.clone(), held));
            }
            self.0.insert(place.clone(), held);
        }
        overdue
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_partition_that_waits_at_one_open_transaction_for_fifteen_minutes_is_told_once() {
        let (mut open_transactions, start) = (OpenTransactionTracker::default(), Instant::now());
        let mut look = |minutes: u64, stored, last_stable| {
            let ends = PartitionBounds { log_start: 0, high_watermark: 20, last_stable, leader_epoch: None };
            let ends = [(TopicPartition::new("t", 0), Some(stored), ends)];
            let overdue = open_transactions.look(&ends, start + Duration::from_secs(60 * minutes));
            overdue.first().map(|(_, held)| held.offset)
        };
        assert_eq!(look(0, 5, 5), None);
        assert_eq!(look(14, 5, 5), None);
        // The first transaction has ended, and the next one begins at offset 9.
        assert_eq!(look(15, 5, 9), None, "there is something to read");
        assert_eq!(look(16, 9, 9), None);
        assert_eq!(look(30, 9, 9), None);
        assert_eq!(look(31, 9, 9), Some(9));
        assert_eq!(look(60, 9, 9), None, "told once");
        assert_eq!(look(61, 20, 20), None, "nothing is open");
        assert_eq!(look(62, 9, 9), None, "anew");
    }
}
