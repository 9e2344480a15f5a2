//! Copies the states of the partitions to the [`LiveSink`], where the metrics and health checks read them.

use std::collections::HashSet;
use std::time::Instant;

use crate::model::record::TopicPartition;
use crate::runtime::supervisor::live::{ASSIGNED_ELSEWHERE, LiveSink, PartitionView, RunningPartition};
use crate::runtime::supervisor::stalls::StallCause;
use crate::runtime::supervisor::state::{AssignedPartition, PartitionMachine, PartitionState};
use crate::runtime::supervisor::subscription::Subscription;

/// Publishes the assigned partitions, and removes the views and stalls of those that have left.
pub(super) fn publish_partitions(
    partitions: &PartitionMachine,
    subscription: &Subscription,
    live: &LiveSink,
) {
    let is_halted = |place: &TopicPartition| partitions.get(place).is_some_and(AssignedPartition::is_halted);
    // The partitions of a withheld topic are reported by its watcher, although they are not assigned.
    let is_here = |place: &TopicPartition| match partitions.get(place) {
        Some(partition) => !partition.is_leaving(),
        None => !subscription.contains(&place.topic),
    };
    live.stall_table().tidy(Instant::now(), is_here, is_halted);

    let leaderless: HashSet<_> = live.stall_table().partitions_with(StallCause::Leader).into_iter().collect();
    let mut shown = live.partitions();
    shown.retain(|place, shown| is_here(place) || shown.state == ASSIGNED_ELSEWHERE);

    for (place, partition) in partitions.iter().filter(|(_, partition)| !partition.is_leaving()) {
        let ends = shown.get(place).and_then(|shown| shown.ends);
        let state = if leaderless.contains(place) { "blocked" } else { partition.metric_label() };
        shown.insert(place.clone(), PartitionView { state, stored: partition.stored, ends });
    }
}

/// Publishes the fence and the offset of the first partition while it runs. A relay publishes under that
/// fence.
pub(super) fn publish_first_partition(partitions: &PartitionMachine, live: &LiveSink) {
    let running = match partitions.iter().next().map(|(_, first)| first) {
        Some(&AssignedPartition {
            lifecycle: PartitionState::Running { .. },
            fence: Some(fence),
            stored: Some(stored),
            ..
        }) => Some(RunningPartition { fence, stored }),
        _ => None,
    };

    live.held.send_replace(running);
}
