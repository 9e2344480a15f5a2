//! The parts of an offset row's identity that a change of the configuration can contradict.

use super::operator_rules::is_other_cluster;
use super::{Refusal, StoredSinkName};
use crate::model::record::TopicPartition;
use crate::model::tables::target_tables;

/// The cluster, the sink and the target that a stored offset belongs to.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct StoredIdentity {
    /// The partition.
    pub place: TopicPartition,
    /// The id of the Kafka cluster.
    pub cluster_id: Option<String>,
    sink: Option<String>,
    /// The timestamp of the last record that was processed.
    pub record_timestamp: Option<i64>,
}

impl StoredIdentity {
    /// Wraps the columns of an offset row. An adopted row has neither of them.
    pub fn new(place: TopicPartition, cluster_id: Option<String>, sink: Option<String>) -> Self {
        Self { place, cluster_id, sink, record_timestamp: None }
    }

    /// Adds the timestamp of the last record that was processed.
    #[must_use]
    pub fn with_timestamp(self, record_timestamp: Option<i64>) -> Self {
        Self { record_timestamp, ..self }
    }

    /// Returns whether the offset is known to belong to another cluster than the one with this id.
    pub fn is_of_other_cluster(&self, cluster_id: &str) -> bool {
        is_other_cluster(self.cluster_id.as_deref(), cluster_id)
    }

    /// Returns whether the partition was written to one of the tables of a target.
    pub fn fills(&self, target: &str) -> bool {
        let stored = self.sink.as_deref().and_then(StoredSinkName::parse);
        stored.is_some_and(|stored| target_tables(target).any(|table| stored.has_table(table)))
    }

    /// Returns the tables that the partition was written to.
    pub(crate) fn tables(&self) -> impl Iterator<Item = &str> {
        self.sink.as_deref().and_then(StoredSinkName::parse).into_iter().flat_map(StoredSinkName::tables)
    }

    /// Returns why a claim for this cluster and target would be refused.
    pub(crate) fn refusal(&self, cluster_id: &str, target: &str) -> Option<Refusal> {
        Refusal::unless_same(Refusal::CLUSTER, self.cluster_id.as_deref(), cluster_id)
            .or_else(|| Refusal::unless_same(Refusal::SINK, self.sink.as_deref(), target))
    }
}
