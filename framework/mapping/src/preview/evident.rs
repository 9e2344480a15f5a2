//! Collects the warnings about columns that one or two records prove, so that they need no large sample.
//!
//! Invariant: this only warns, and reads no record unless a mapping has a column that can be affected.

use std::collections::BTreeSet;

use oncesink_engine::Record;

use super::declared_units::{self, UnitVotes};
use super::merged_keys::{self, SampledKeys};
use super::{labels, zones};
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::messages::NamedWarning;
use crate::route::records::RecordReader;
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;

/// Returns whether the first records of a mapping should be sampled when its sink starts. A key with
/// microseconds is too common for that, and is left to the samples of the running sink.
pub(super) fn needs_sample<T: Table>(mapping: &Mapping<T>) -> bool {
    labels::columns(mapping).next().is_some()
        || declared_units::columns(mapping).next().is_some()
        || zones::columns(mapping).next().is_some()
        || merged_keys::columns(mapping).any(|column| mapping.converters[column].detail.digits < 6)
}

/// Returns a named warning for each finding about a column.
pub(super) fn warnings<T: Table>(topic: &TopicRoutes<T>, records: &[Record<'_>]) -> Vec<NamedWarning> {
    let can_be_affected = |mapping| needs_sample(mapping) || merged_keys::columns(mapping).next().is_some();
    if !topic.mappings().any(can_be_affected) {
        return Vec::new();
    }

    let arena = RecordArena::default();
    let mut reader = RecordReader::new(topic, &arena);
    let mut keys = SampledKeys::default();
    let mut units = UnitVotes::default();
    let mut findings = BTreeSet::new();

    for record in records {
        // Errors are ignored here, because a bad record is reported when it is written.
        let _ = reader.read(record, |step, row| {
            let found = zones::findings(step, row).chain(labels::findings(step)).chain(keys.add(step, row));
            findings.extend(found.map(|(column, text)| (step.section, column, text)));

            units.add(step, &arena);
            Ok(())
        });
    }

    let warning = |(section, column, text): (usize, usize, String)| {
        let table = &topic.sections[section].mapping()?.table;
        let text = format!("column {}.{}: {text}", table.display(), table.columns()[column].name);
        Some(NamedWarning { name: text.clone(), text })
    };
    let findings = findings.into_iter().map(|(section, column, text)| (section, column, text.to_owned()));
    findings.chain(units.findings()).filter_map(warning).collect()
}
