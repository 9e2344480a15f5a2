//! Keeps a locked table from delaying the writer's other topics.
//!
//! Every attempt on such a table costs a whole lock timeout. The partitions of a topic write to the same
//! tables, so one attempt stands for all of them.

use std::sync::Arc;

use super::*;

impl WriterState {
    pub(super) fn lock_timeout(&mut self, transaction: PendingTransaction, effects: &mut Vec<WriterEffect>) {
        let Some(topic) = transaction.parts.first().map(|claimed| Arc::clone(&claimed.place().topic)) else {
            return;
        };
        if transaction.parts.iter().any(|claimed| claimed.place().topic != topic) {
            for of_topic in transaction.parts.chunk_by(|a, b| a.place().topic == b.place().topic).rev() {
                self.queue.push_front(PendingTransaction { parts: of_topic.to_vec(), ..transaction.clone() });
            }
        } else if self.partitions.keys().all(|place| place.topic == topic) {
            // No other topic is waiting, and the lock may concern only a row of one partition.
            self.split_by_partition(transaction, effects);
        } else {
            self.give_up_topic(&topic, transaction, effects);
        }
    }

    /// Gives up the topic's partitions that have pending transactions, and lets its others write alone.
    fn give_up_topic(
        &mut self,
        topic: &Arc<str>,
        transaction: PendingTransaction,
        effects: &mut Vec<WriterEffect>,
    ) {
        for (place, partition) in &mut self.partitions {
            partition.is_isolated |= place.topic == *topic;
        }
        // The partitions that were not tried leave first. They get the earlier claims, and so the next turn.
        let is_untried = |claimed: &&ClaimedPart| {
            claimed.place().topic == *topic
                && transaction.parts.iter().all(|tried| tried.place() != claimed.place())
        };
        while let Some(claimed) =
            self.queue.iter().flat_map(|transaction| &transaction.parts).find(is_untried).cloned()
        {
            self.give_up(claimed, GiveUpReason::TableFailed, effects);
        }
        for claimed in transaction.parts {
            self.give_up(claimed, GiveUpReason::TableFailed, effects);
        }
    }
}
