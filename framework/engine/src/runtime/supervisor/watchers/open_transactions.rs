//! Partitions that are read to where an open transaction begins: free of clocks, time comes in.
//!
//! Kafka gives out nothing from there on until the transaction ends. Its coordinator ends each one within `transaction.max.timeout.ms`, 15 minutes unless the
//! brokers say otherwise. But what it has to end in a partition without a leader it forgets (KAFKA-20734), and that stays open, with everything behind it,
//! until the same producer ends another one there or a person does.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crate::clients::kafka::Ends;
use crate::model::record::TopicPartition;

/// No transaction is open for longer by right.
const PATIENCE: Duration = Duration::from_secs(15 * 60);

/// Where each partition waits.
#[derive(Debug, Default)]
pub(crate) struct OpenTransactions(BTreeMap<TopicPartition, Held>);

/// A partition that waits for the end of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Held {
    /// Where the transaction begins.
    pub(crate) offset: i64,
    since: Instant,
    told: bool,
}

impl OpenTransactions {
    /// Takes the ends of what is read here, with the stored offsets; gives those that have waited for too long, each once.
    pub(crate) fn look(
        &mut self,
        ends: &[(TopicPartition, Option<i64>, Ends)],
        now: Instant,
    ) -> Vec<(TopicPartition, Held)> {
        let mut before = std::mem::take(&mut self.0);
        let mut overdue = Vec::new();
        for (place, stored, ends) in ends {
            let offset = ends.last_stable;
            if ends.high_watermark == offset || stored.is_none_or(|stored| stored < offset) {
                continue;
            }
            let known = before.remove(place).filter(|held| held.offset == offset);
            let mut held = known.unwrap_or(Held { offset, since: now, told: false });
            if !held.told && now - held.since >= PATIENCE {
                held.told = true;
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
        let (mut open_transactions, start) = (OpenTransactions::default(), Instant::now());
        let mut look = |minutes: u64, stored, last_stable| {
            let ends = Ends { log_start: 0, high_watermark: 20, last_stable, leader_epoch: None };
            let ends = [(TopicPartition::new("t", 0), Some(stored), ends)];
            let overdue = open_transactions.look(&ends, start + Duration::from_secs(60 * minutes));
            overdue.first().map(|(_, held)| held.offset)
        };
        assert_eq!(look(0, 5, 5), None);
        assert_eq!(look(14, 5, 5), None);
        // That one has ended; the next one begins at 9.
        assert_eq!(look(15, 5, 9), None, "there is something to read");
        assert_eq!(look(16, 9, 9), None);
        assert_eq!(look(30, 9, 9), None);
        assert_eq!(look(31, 9, 9), Some(9));
        assert_eq!(look(60, 9, 9), None, "told once");
        assert_eq!(look(61, 20, 20), None, "nothing is open");
        assert_eq!(look(62, 9, 9), None, "anew");
    }
}
