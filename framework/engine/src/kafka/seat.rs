//! What the consumer thread tells those who send offsets in its name.
//!
//! Brokers check that offsets come from a member of the present generation, and not that the partition is his. So the two are told as one, by the thread that
//! answers rebalances. Invariant: while a tenancy's generation lasts, no other member is given one of its partitions.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use super::producer::Member;
use crate::record::TopicPartition;

/// A member in one generation, and the partitions that are his in it.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Tenancy {
    pub(super) member: Member,
    pub(super) places: BTreeSet<TopicPartition>,
}

/// A process's seat in its group; empty while it is no member.
#[derive(Clone, Debug, Default)]
pub struct Seat(watch::Sender<Option<Arc<Tenancy>>>);

impl Seat {
    /// The generation in which the process is a member, as far as it knows.
    pub fn generation(&self) -> Option<i32> {
        self.now().map(|tenancy| tenancy.member.generation)
    }

    pub(super) fn set(&self, tenancy: Option<Tenancy>) {
        self.0.send_replace(tenancy.map(Arc::new));
    }

    pub(super) fn now(&self) -> Option<Arc<Tenancy>> {
        self.0.borrow().clone()
    }

    /// The tenancy once it has these partitions: an assignment is told a moment before it.
    pub(super) async fn with(&self, places: &[TopicPartition], patience: Duration) -> Option<Arc<Tenancy>> {
        let mut told = self.0.subscribe();
        let has_all = |tenancy: &Arc<Tenancy>| places.iter().all(|place| tenancy.places.contains(place));
        let waiting = told.wait_for(|tenancy| tenancy.as_ref().is_some_and(has_all));
        tokio::time::timeout(patience, waiting).await.ok()?.ok()?.clone()
    }
}
