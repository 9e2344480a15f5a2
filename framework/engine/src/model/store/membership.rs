//! Shares the consumer's group membership with code that commits offsets on its behalf.
//!
//! Brokers check that offsets come from a member of the current generation, but not that the member owns the
//! partition. So the thread that answers rebalances publishes the generation and the partitions together.
//! Invariant: while the published generation lasts, no other member is assigned one of those partitions.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use crate::model::record::TopicPartition;

/// The identity of the consumer group member on whose behalf offsets are committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMemberIdentity {
    /// The name of the consumer group.
    pub group: String,
    /// The group's generation, or the member's epoch.
    pub generation: i32,
    /// The member id that the group assigned.
    pub id: String,
    /// The member's `group.instance.id`, if it has one.
    pub instance: Option<String>,
}

/// A group member in one generation, with the partitions that it owns in that generation.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct GroupMembership {
    pub(crate) member: GroupMemberIdentity,
    pub(crate) places: BTreeSet<TopicPartition>,
}

/// A shared view of this process's current membership in its consumer group. It is empty while the process is
/// not a member.
#[derive(Clone, Debug, Default)]
pub struct SharedGroupMembership(watch::Sender<Option<Arc<GroupMembership>>>);

impl SharedGroupMembership {
    /// Returns the last known generation in which the process is a member.
    pub fn generation(&self) -> Option<i32> {
        self.now().map(|membership| membership.member.generation)
    }

    pub(crate) fn set(&self, membership: Option<GroupMembership>) {
        self.0.send_replace(membership.map(Arc::new));
    }

    pub(crate) fn now(&self) -> Option<Arc<GroupMembership>> {
        self.0.borrow().clone()
    }

    /// Waits until the membership includes these partitions. An assignment is reported a moment before the
    /// membership is updated.
    pub(crate) async fn with(
        &self,
        places: &[TopicPartition],
        patience: Duration,
    ) -> Option<Arc<GroupMembership>> {
        let mut receiver = self.0.subscribe();
        let has_all =
            |membership: &Arc<GroupMembership>| places.iter().all(|place| membership.places.contains(place));
        let waiting = receiver.wait_for(|membership| membership.as_ref().is_some_and(has_all));
        tokio::time::timeout(patience, waiting).await.ok()?.ok()?.clone()
    }
}
