//! Holds back a topic without stored offsets that may be the copy of a topic in another cluster.
//!
//! A mirror often gives its copy a new name. No claim would refuse that topic, so the sink would write its
//! records a second time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::clients::kafka::Monitor;
use crate::model::error::Failure;
use crate::model::record::TopicPartition;
use crate::model::store::built_in;
use crate::model::store::{Store, copies};
use crate::runtime::supervisor::starts::{all_ends, from_kafka};

/// The sink and the cluster whose topics are checked.
pub(super) struct CopyCheck<'c, S> {
    pub(super) sink: &'c str,
    pub(super) store: &'c S,
    pub(super) monitor: &'c Monitor,
    pub(super) cluster_id: &'c str,
}

impl<S: Store> CopyCheck<'_, S> {
    /// Returns the reason for each topic that must wait for an operator. `tables` has the target of each topic,
    /// and `partitions` has the partition counts of those that exist.
    pub(super) async fn possible_copies(
        &self,
        tables: &[(Arc<str>, String)],
        partitions: &BTreeMap<Arc<str>, i32>,
    ) -> Result<BTreeMap<Arc<str>, String>, Failure> {
        let stored = built_in::group_identities(self.store).await?;
        let foreign = Vec::from_iter(stored.iter().filter(|row| row.is_of_other_cluster(self.cluster_id)));

        let mut found = BTreeMap::new();
        for (topic, table) in tables {
            let originals = Vec::from_iter(foreign.iter().filter(|row| row.fills(table)));
            if originals.is_empty() || stored.iter().any(|row| row.place.topic == *topic) {
                continue;
            }

            let count = partitions.get(topic).copied().unwrap_or(0);
            let written_until = originals.iter().filter_map(|row| row.record_timestamp).max();

            // A mirror creates its topic before it copies a record, so the name alone is enough evidence,
            // unless the sink already reads a successor of the original in this cluster.
            let has_successor = |original: &str| {
                stored.iter().any(|row| {
                    !row.is_of_other_cluster(self.cluster_id)
                        && row.fills(table)
                        && copies::is_mirrored_name(original, &row.place.topic)
                })
            };
            let names = BTreeSet::from_iter(originals.iter().map(|row| &*row.place.topic));
            if names.iter().any(|name| copies::is_mirrored_name(name, topic) && !has_successor(name))
                || self.has_records_until(topic, count, written_until).await?
            {
                let reason = format!(
                    "{table} was filled from another Kafka cluster, and topic {topic} may have copies of those \
                     records. {}",
                    copies::advice_without_offsets(self.sink, topic)
                );
                found.insert(Arc::clone(topic), reason);
            }
        }
        Ok(found)
    }

    /// Returns whether a partition of a topic begins with a record that is not newer than `time`.
    async fn has_records_until(
        &self,
        topic: &str,
        partitions: i32,
        time: Option<i64>,
    ) -> Result<bool, Failure> {
        let Some(time) = time else { return Ok(false) };

        let places = Vec::from_iter((0..partitions).map(|partition| TopicPartition::new(topic, partition)));
        let ends = all_ends(self.monitor, &places).await?;
        let newer = self.monitor.at_time(&places, time.saturating_add(1)).await.map_err(from_kafka)?;
        Ok(ends.iter().zip(newer).any(|(ends, newer)| newer.unwrap_or(ends.high_watermark) > ends.log_start))
    }
}
