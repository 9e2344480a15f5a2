//! The parts of an offset row's identity that a change of the configuration can contradict.

use super::Refusal;
use crate::model::record::TopicPartition;

/// The cluster, the sink and the target that a stored offset belongs to.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct StoredIdentity {
    pub(crate) place: TopicPartition,
    cluster_id: Option<String>,
    sink: Option<String>,
}

impl StoredIdentity {
    /// Wraps the columns of an offset row. An adopted row has neither of them.
    pub fn new(place: TopicPartition, cluster_id: Option<String>, sink: Option<String>) -> Self {
        Self { place, cluster_id, sink }
    }

    /// Returns why a claim for this cluster and target would be refused.
    pub(crate) fn refusal(&self, cluster_id: &str, target: &str) -> Option<Refusal> {
        Refusal::unless_same(Refusal::CLUSTER, self.cluster_id.as_deref(), cluster_id)
            .or_else(|| Refusal::unless_same(Refusal::SINK, self.sink.as_deref(), target))
    }
}
