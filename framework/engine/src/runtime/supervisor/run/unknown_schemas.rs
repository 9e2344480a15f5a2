//! Resumes a partition that stopped at an unknown schema, as soon as the registry has that schema.
//!
//! Invariant: the partition resumes through a new claim, so an operator's pause, skip or reset is respected.

use super::*;
use crate::clients::schemas::AwaitedSchemas;
use crate::util::units::show_duration;

fn is_at_bad_record(partition: &AssignedPartition) -> bool {
    matches!(partition.lifecycle, PartitionState::Halted(PartitionHalt { bad_record: true, .. }))
}

impl<S: Store> Supervisor<S> {
    pub(super) fn await_schemas(&mut self, place: TopicPartition, schemas: Option<AwaitedSchemas>) {
        match schemas {
            Some(schemas) => self.awaited.insert(place, schemas),
            None => self.awaited.remove(&place),
        };
    }

    /// Follows the log line about a stop, which only names the commands for an operator.
    pub(super) fn log_awaited_schemas(&self, place: &TopicPartition) {
        if self.awaited.contains_key(place) && self.partitions.get(place).is_some_and(is_at_bad_record) {
            tracing::info!(
                "{place}: asking the schema registry again every {}. The partition resumes by itself when the \
                 schema is there",
                show_duration(AwaitedSchemas::INTERVAL)
            );
        }
    }

    pub(super) fn resume_with_new_schemas(&mut self) {
        let mut arrived = Vec::new();
        self.awaited.retain(|place, schemas| {
            let Some(partition) = self.partitions.get(place) else { return false };
            let has_arrived = is_at_bad_record(partition) && schemas.has_arrived();
            arrived.extend(has_arrived.then(|| place.clone()));
            !has_arrived
        });
        for place in arrived {
            tracing::info!("{place}: the schema registry now has the missing schema; resuming");
            self.step(PartitionEvent::RowChangedExternally(place));
        }
    }
}
