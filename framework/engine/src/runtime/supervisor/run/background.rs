//! The background tasks of a session, and the list of topics and partitions that they poll.

use std::collections::HashSet;
use std::sync::Arc;

use tokio::task::AbortHandle;

use crate::model::record::TopicPartition;
use crate::runtime::supervisor::state::{PartitionMachine, PartitionState};
use crate::runtime::supervisor::watch::{KnownRow, SharedWatchList, WatchList};

pub(super) struct BackgroundTasks {
    tasks: Vec<AbortHandle>,
    watch_list: SharedWatchList,
    /// The partitions that have committed a transaction since the last tick. Their rows need no polling.
    active: HashSet<TopicPartition>,
}

impl BackgroundTasks {
    pub(super) fn new(tasks: Vec<AbortHandle>, watch_list: SharedWatchList) -> Self {
        Self { tasks, watch_list, active: HashSet::new() }
    }

    pub(super) fn on_stored(&mut self, place: &TopicPartition) {
        self.active.insert(place.clone());
    }

    /// Returns whether a partition has committed a transaction since the last tick.
    pub(super) fn is_active(&self, place: &TopicPartition) -> bool {
        self.active.contains(place)
    }

    /// Publishes the topics and partitions that the tasks should poll next.
    pub(super) fn update_watch_list(&mut self, topics: Vec<Arc<str>>, partitions: &PartitionMachine) {
        let mut list = WatchList { topics, ..WatchList::default() };

        for (place, partition) in partitions.iter() {
            list.has_waiting_partition |= !matches!(partition.lifecycle, PartitionState::Running { .. });
            list.places.insert(place.clone(), partition.stored);

            if !self.is_active(place) && partition.is_settled() {
                let known = KnownRow { fence: partition.seen_fence, stored: partition.stored };
                list.quiet.insert(place.clone(), known);
            }
        }

        self.active.clear();
        self.watch_list.set(list);
    }

    pub(super) fn abort(&self) {
        self.tasks.iter().for_each(AbortHandle::abort);
    }
}
