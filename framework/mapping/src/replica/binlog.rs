//! Recognizes the events of Maxwell and Canal, and warns if those of one table are in several partitions.

use oncesink_engine::Diagnostic;

use crate::map::mapping::Mapping;
use crate::route::step::RowStep;
use crate::route::topic::TopicRoutes;

/// A program that sends MySQL's binary log as plain JSON.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum BinlogReader {
    Maxwell,
    Canal,
}

impl BinlogReader {
    /// Recognizes the program by the fields around a row.
    pub(crate) fn of(step: &RowStep<'_, '_>) -> Option<Self> {
        let is_row =
            matches!(step.mapping.section.rows.as_deref()?, [field] if field == "data" || field == "old");
        let names = step.input.value.filter(|_| is_row)?.names().ok()?;
        let has = |field: &str| names.iter().any(|name| name == field);

        if !["database", "table", "type", "data"].into_iter().all(has) {
            return None;
        }
        if has("isDdl") { Some(Self::Canal) } else { has("ts").then_some(Self::Maxwell) }
    }
}

/// What the sampled events of one table mapping show.
#[derive(Default)]
pub(crate) struct SampledChanges {
    partition: Option<i32>,
    has_several_partitions: bool,
}

impl SampledChanges {
    pub(crate) fn note(&mut self, step: &RowStep<'_, '_>) {
        if step.mapping.follows_changed_keys() && step.is_first_row() && BinlogReader::of(step).is_some() {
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
