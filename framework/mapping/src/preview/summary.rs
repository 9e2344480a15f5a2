//! Summarizes how the records of a topic would be written, for display before a sink runs.

use oncesink_engine::MappingSummary;

use crate::batch::encode::SinkMappings;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};

impl SinkMappings {
    /// Returns how many of these top-level fields are written, and a description of the write mode. Returns
    /// `None` if the topic has no mapping.
    pub fn outlook(&self, topic: &str, fields: &[&str]) -> Option<MappingSummary> {
        let mappings = self.all_of(topic)?;
        let takes = |mapping: &Mapping, field| {
            matches!(mapping.unknown, UnknownFieldPolicy::Column(_))
                || mapping.slot_for(field).is_some()
                || mapping.flattens(field)
        };
        let known =
            fields.iter().filter(|field| mappings.iter().any(|mapping| takes(mapping, **field))).count();

        let mappings = Vec::from_iter(self.topic(topic).ok()?.configured_mappings());
        let mut way = match mappings.as_slice() {
            [] => "mode skip".to_owned(),
            [one] => way(one),
            several => several
                .iter()
                .map(|mapping| format!("{}: {}", mapping.table.display(), way(mapping)))
                .collect::<Vec<_>>()
                .join("; "),
        };
        // A custom statement may touch any table, so no record can be reordered across it.
        if mappings.len() > 1 && mappings.iter().any(|mapping| mapping.is_statement()) {
            way.insert_str(
                0,
                "these table mappings run record by record because one of them has sql, which is slow; ",
            );
        }
        Some(MappingSummary { known, way })
    }
}

fn way(mapping: &Mapping) -> String {
    if mapping.is_statement() {
        return "a statement for each row".to_owned();
    }
    let mode = if mapping.replaces() { "replace" } else { mapping.mode.name() };
    if mapping.is_stand_in() {
        return format!("mode {mode}, into the table that each record names");
    }
    if !mapping.is_open() {
        return format!("mode {mode}, into a table that is created with its first row");
    }

    let columns = mapping.table.columns();
    let key: Vec<&str> = mapping
        .key
        .iter()
        .filter_map(|index| columns.get(*index))
        .map(|column| column.name.as_str())
        .collect();
    let sums = mapping.merge.sums.iter().map(|column| format!(", adds to {}", columns[*column].name));
    let merge: String = sums
        .chain(mapping.merge.fields.map(|column| format!(", merges into {}", columns[column].name)))
        .chain(mapping.merge.version.map(|column| format!(", newer by {}", columns[column].name)))
        .collect();
    let computed: String = mapping.computed_columns().map(|name| format!(", computes {name}")).collect();

    match key.as_slice() {
        [] => format!("mode {mode}, no key needed{computed}"),
        key => format!("mode {mode}, key ({}){merge}{computed}", key.join(", ")),
    }
}
