//! Reports the partitions that would look healthy although nobody reads them. librdkafka has no error for a
//! partition without a leader, or for an assignment that it has missed.

use super::*;
use crate::clients::kafka::TopicFacts;

/// The number of polls, one a second, that a leader election may take.
const LEADER_POLLS: u32 = 30;
/// The number of checks of the group, one in five seconds, in which an assignment may be on its way.
const ASSIGNMENT_CHECKS: u32 = 5;

impl<S: Store> Supervisor<S> {
    /// Counts a poll in which the brokers have answered. An end offset or a commit ends a partition's streak.
    pub(super) fn watch_leaders(&mut self, topics: &[TopicFacts]) {
        let existing = topics.iter().filter(|topic| matches!(topic.state, TopicState::Exists { .. }));
        let existing: HashSet<&Arc<str>> = existing.map(|topic| &topic.name).collect();
        let running = self.partitions.iter().filter(|(place, partition)| {
            matches!(partition.lifecycle, PartitionState::Running { .. }) && existing.contains(&place.topic)
        });
        self.silent_leaders.record(running.map(|(place, _)| place.clone()));

        let reason =
            "it has no leader, or its leader does not answer. Check the brokers that hold its replicas";
        self.set_stalls(StallCause::Leader, &self.silent_leaders.at_least(LEADER_POLLS), reason);
    }

    /// Handles the partitions that the coordinator lists for this member, and that it does not have. The
    /// coordinator sends an assignment only once, so a new client is created if this lasts.
    pub(super) fn watch_assignment(&mut self, mut missed: Vec<TopicPartition>) {
        // A new client would not get the partitions of a missing or forbidden topic either.
        missed.retain(|place| {
            let topic = StallScope::Topic(Arc::clone(&place.topic));
            self.partitions.get(place).is_none() && !self.live.stall_table().holds(&topic, StallCause::Topic)
        });
        self.missed_assignments.record(missed);

        let reason =
            "nobody reads it, because the Kafka client of its process has not received the assignment";
        self.set_stalls(StallCause::Group, &self.missed_assignments.at_least(ASSIGNMENT_CHECKS), reason);

        let overdue = self.missed_assignments.at_least(2 * ASSIGNMENT_CHECKS);
        if let Some(place) = overdue.first().filter(|_| self.stopping.is_none()) {
            tracing::error!("{}: {place}: {reason}: creating a new client", self.settings.name);
            self.replace_client("starved");
        }
    }

    /// Makes these the only partitions that have a stall with this cause.
    fn set_stalls(&self, cause: StallCause, places: &[TopicPartition], reason: &str) {
        let current: HashSet<&TopicPartition> = places.iter().collect();
        let raised = self.live.stall_table().partitions_with(cause);
        for place in raised.iter().filter(|place| !current.contains(place)) {
            self.live.clear_stall(&place.into(), cause);
        }

        for place in places {
            self.live.raise_stall(place.into(), cause, "", reason, "");
        }
    }
}
