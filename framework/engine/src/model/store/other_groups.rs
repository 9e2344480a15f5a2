//! How a store without tables shows that several consumer groups write one topic to the same place.

use std::sync::Arc;

use async_trait::async_trait;

use crate::model::error::Failure;

/// Another consumer group that has written one of our topics to one of our targets.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct OtherGroup {
    pub group: String,
    pub topic: Arc<str>,
    /// The part of the target that both groups write.
    pub target: String,
    /// The other group's stored offsets, in the order of the partitions.
    pub offsets: Vec<i64>,
    pub progress: OtherGroupProgress,
}

/// What another group's offsets mean for ours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum OtherGroupProgress {
    /// Its offsets equal ours, or have not moved since our group last started.
    Known,
    /// It has written since our group last started, so our offsets do not describe the data.
    WroteSince,
    /// It has written the topic, for which our group has no offsets yet.
    WroteFirst,
}

/// Compares the store's consumer group with the others in the same store.
#[async_trait]
pub trait OtherGroups: Send + Sync {
    /// Returns the other groups that write these topics to the same targets.
    async fn find(&self, targets: &[(Arc<str>, String)]) -> Result<Vec<OtherGroup>, Failure>;

    /// Records that our group starts although the others have reached these offsets.
    async fn accept(&self, others: &[OtherGroup]) -> Result<(), Failure>;
}
