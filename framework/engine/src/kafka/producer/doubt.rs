//! A commit that the brokers have not confirmed, told with the records by which a person can look it up.
//!
//! Brokers that all crash can commit such a transaction in some of its partitions and abort it in the others. No client is told of that, and afterwards
//! nothing but this line says which records belonged together.

use std::collections::BTreeMap;

use crate::record::TopicPartition;

/// Told when it is dropped, since a caller may stop waiting for the answer.
pub(super) struct Doubt {
    /// Of each partition, the offset behind the transaction's records.
    ends: BTreeMap<TopicPartition, i64>,
}

impl Doubt {
    pub(super) fn of(ends: BTreeMap<TopicPartition, i64>) -> Self {
        Self { ends }
    }

    pub(super) fn dispel(mut self) {
        self.ends.clear();
    }
}

impl Drop for Doubt {
    fn drop(&mut self) {
        let last: Vec<String> = self.ends.iter().map(|(place, end)| format!("{place}@{}", end - 1)).collect();
        if !last.is_empty() {
            tracing::warn!(
                "Kafka has not confirmed the transaction that ends with {}. That is settled without you, unless all brokers have crashed: then \
                 make sure that a read_committed reader finds each of these records once, there or further on",
                last.join(", ")
            );
        }
    }
}
