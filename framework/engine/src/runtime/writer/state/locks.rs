//! Keeps a locked table from delaying the writer's other topics.
//!
//! Every attempt on such a table costs a whole lock timeout. The partitions of a topic write to the same
//! tables, so one attempt stands for all of them.

use std::sync::Arc;

use super::*;

impl WriterState {
    pub(super) fn lock_timeout(&mut self, run: PendingTransaction, effects: &mut Vec<WriterEffect>) {
        let Some(topic) = run.held.first().map(|held| Arc::clone(&held.place().topic)) else { return };
        if run.held.iter().any(|held| held.place().topic != topic) {
            for of_topic in run.held.chunk_by(|a, b| a.place().topic == b.place().topic).rev() {
                self.queue.push_front(PendingTransaction { held: of_topic.to_vec(), ..run.clone() });
            }
        } else if self.partition_states.keys().all(|place| place.topic == topic) {
            // No other topic is waiting, and the lock may concern only a row of one partition.
            self.split_by_partition(run, effects);
        } else {
            self.give_up_topic(&topic, run, effects);
        }
    }

    /// Gives up the topic's partitions that have pending transactions, and lets its others write alone.
    fn give_up_topic(&mut self, topic: &Arc<str>, run: PendingTransaction, effects: &mut Vec<WriterEffect>) {
        for (place, partition_state) in &mut self.partition_states {
            partition_state.alone |= place.topic == *topic;
        }
        // The partitions that were not tried leave first. They get the earlier claims, and so the next turn.
        let is_untried = |held: &&ClaimedPart| {
            held.place().topic == *topic && run.held.iter().all(|tried| tried.place() != held.place())
        };
        while let Some(held) = self.queue.iter().flat_map(|run| &run.held).find(is_untried).cloned() {
            self.give_up(held, GiveUpReason::TableFailed, effects);
        }
        for held in run.held {
            self.give_up(held, GiveUpReason::TableFailed, effects);
        }
    }
}
