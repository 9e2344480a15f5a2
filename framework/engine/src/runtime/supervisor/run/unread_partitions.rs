//! Reports the partitions that would look healthy although nobody reads them. librdkafka has no error for a
//! partition without a leader, or for an assignment that it has missed.

use std::collections::HashSet;
use std::sync::Arc;

use crate::clients::kafka::{TopicFacts, TopicState};
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::live::LiveSink;
use crate::runtime::supervisor::stalls::{StallCause, StallScope};
use crate::runtime::supervisor::state::{PartitionMachine, PartitionState};
use crate::runtime::supervisor::watchers::streaks::Streaks;

/// The number of polls, one a second, that a leader election may take.
const LEADER_POLLS: u32 = 30;
/// The number of checks of the group, one in five seconds, in which an assignment may be on its way.
const ASSIGNMENT_CHECKS: u32 = 5;

pub(super) const MISSED_ASSIGNMENT: &str =
    "nobody reads it, because the Kafka client of its process has not received the assignment";

#[derive(Default)]
pub(super) struct UnreadPartitions {
    silent_leaders: Streaks,
    missed_assignments: Streaks,
}

impl UnreadPartitions {
    /// Records that a partition has a leader, as an end offset or a commit shows.
    pub(super) fn on_leader_seen(&mut self, place: &TopicPartition) {
        self.silent_leaders.end(place);
    }

    /// Counts a poll in which the brokers have answered.
    pub(super) fn watch_leaders(
        &mut self,
        topics: &[TopicFacts],
        partitions: &PartitionMachine,
        live: &LiveSink,
    ) {
        let existing = topics.iter().filter(|topic| matches!(topic.state, TopicState::Exists { .. }));
        let existing: HashSet<&Arc<str>> = existing.map(|topic| &topic.name).collect();
        let running = partitions.iter().filter(|(place, partition)| {
            matches!(partition.lifecycle, PartitionState::Running { .. }) && existing.contains(&place.topic)
        });
        self.silent_leaders.record(running.map(|(place, _)| place.clone()));

        let reason =
            "it has no leader, or its leader does not answer. Check the brokers that hold its replicas";
        set_stalls(live, StallCause::Leader, &self.silent_leaders.at_least(LEADER_POLLS), reason);
    }

    /// Handles the partitions that the coordinator lists for this member, and that it does not have. The
    /// coordinator sends an assignment only once. If this lasts, the result is a partition that needs a new
    /// client.
    pub(super) fn watch_assignment(
        &mut self,
        mut missed: Vec<TopicPartition>,
        partitions: &PartitionMachine,
        live: &LiveSink,
    ) -> Option<TopicPartition> {
        // A new client would not get the partitions of a missing or forbidden topic either.
        missed.retain(|place| {
            let topic = StallScope::Topic(Arc::clone(&place.topic));
            partitions.get(place).is_none() && !live.stall_table().holds(&topic, StallCause::Topic)
        });
        self.missed_assignments.record(missed);

        let stalled = self.missed_assignments.at_least(ASSIGNMENT_CHECKS);
        set_stalls(live, StallCause::Group, &stalled, MISSED_ASSIGNMENT);

        self.missed_assignments.at_least(2 * ASSIGNMENT_CHECKS).into_iter().next()
    }
}

/// Makes these the only partitions that have a stall with this cause.
fn set_stalls(live: &LiveSink, cause: StallCause, places: &[TopicPartition], reason: &str) {
    let current: HashSet<&TopicPartition> = places.iter().collect();
    let raised = live.stall_table().partitions_with(cause);
    for place in raised.iter().filter(|place| !current.contains(place)) {
        live.clear_stall(&place.into(), cause);
    }

    for place in places {
        live.raise_stall(place.into(), cause, "", reason, "");
    }
}
