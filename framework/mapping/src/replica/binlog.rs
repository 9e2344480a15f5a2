//! Warns if the events that Maxwell or Canal has sent for one table are in several partitions.

use oncesink_engine::Diagnostic;

use crate::map::mapping::Mapping;
use crate::route::step::RowStep;
use crate::route::topic::TopicRoutes;

/// What the sampled events of one table mapping show.
#[derive(Default)]
pub(crate) struct SampledChanges {
    partition: Option<i32>,
    has_several_partitions: bool,
}

impl SampledChanges {
    pub(crate) fn note(&mut self, step: &RowStep<'_, '_>) {
        if step.mapping.follows_changed_keys() && step.is_first_row() && step.binlog_tool().is_some() {
            let partition = step.input.record.partition();
            self.has_several_partitions |= *self.partition.get_or_insert(partition) != partition;
        }
    }

    /// Returns a warning if the events of the mapping's table are in several partitions.
    pub(crate) fn warning(&self, topic: &TopicRoutes, mapping: &Mapping) -> Option<Diagnostic> {
        if !self.has_several_partitions {
            return None;
        }

        let is_accepted = mapping.section.is_partitioned_by_table || topic.has_mapping_for_old_keys(mapping);
        let effect = if is_accepted { "can leave an obsolete row" } else { "is a bad record" };
        let table = mapping.table.display();
        let text = format!(
            "table {table}: its events are in several partitions, so an update that changes a key {effect}"
        );
        let warning = Diagnostic::warning("changed_keys", text).about(format!("changed keys of {table}"));
        Some(
            warning
                .with_advice("Unless its keys never change, have the producer partition the events by table"),
        )
    }
}
