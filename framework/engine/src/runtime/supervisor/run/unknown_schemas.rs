//! Resumes a partition that stopped at an unknown schema, as soon as the registry has that schema.
//!
//! Invariant: the partition resumes through a new claim, so an operator's pause, skip or reset is respected.

use std::collections::HashMap;

use crate::clients::schemas::AwaitedSchemas;
use crate::model::record::TopicPartition;
use crate::runtime::supervisor::state::{AssignedPartition, PartitionHalt, PartitionMachine, PartitionState};
use crate::util::units::show_duration;

/// The schemas that stopped partitions wait for.
#[derive(Default)]
pub(super) struct UnknownSchemas(HashMap<TopicPartition, AwaitedSchemas>);

impl UnknownSchemas {
    pub(super) fn set(&mut self, place: TopicPartition, schemas: Option<AwaitedSchemas>) {
        match schemas {
            Some(schemas) => self.0.insert(place, schemas),
            None => self.0.remove(&place),
        };
    }

    /// Follows the log line about a stop, which only names the commands for an operator.
    pub(super) fn log_wait(&self, place: &TopicPartition, partitions: &PartitionMachine) {
        if self.0.contains_key(place) && partitions.get(place).is_some_and(is_at_bad_record) {
            tracing::info!(
                "{place}: asking the schema registry again every {}. The partition resumes by itself when the \
                 schema is there",
                show_duration(AwaitedSchemas::INTERVAL)
            );
        }
    }

    /// Returns the stopped partitions whose schemas have arrived, and forgets them.
    pub(super) fn take_arrived(&mut self, partitions: &PartitionMachine) -> Vec<TopicPartition> {
        self.0.retain(|place, _| partitions.get(place).is_some());

        let arrived = self.0.extract_if(|place, schemas| {
            partitions.get(place).is_some_and(is_at_bad_record) && schemas.has_arrived()
        });
        arrived.map(|(place, _)| place).collect()
    }
}

fn is_at_bad_record(partition: &AssignedPartition) -> bool {
    matches!(partition.lifecycle, PartitionState::Halted(PartitionHalt { bad_record: true, .. }))
}
