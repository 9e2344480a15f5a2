//! Collects the warnings about columns that one or two records prove, so that they need no large sample.
//!
//! Invariant: this only warns, and reads no record unless a mapping has a column that can be affected.

use std::collections::BTreeSet;

use oncesink_engine::internal::Explanation;
use oncesink_engine::{Diagnostic, Record};

use super::declared_units::{self, UnitVotes};
use super::zones;
use crate::batch::merged_keys::MergedKeys;
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::route::topic::TopicRoutes;
use crate::row::records::RecordReader;

/// Returns whether the first records of a mapping should be sampled when its sink starts.
pub(super) fn needs_sample(mapping: &Mapping) -> bool {
    declared_units::columns(mapping).next().is_some() || zones::columns(mapping).next().is_some()
}

/// Returns a warning for each finding about a column.
pub(super) fn warnings(topic: &TopicRoutes, records: &[Record<'_>]) -> Vec<Diagnostic> {
    // A preview maps one record at a time, and so cannot show these bad records.
    let merged = MergedKeys::among(topic, records).into_iter().next();
    let merged = merged.map(|bad| {
        Diagnostic::explained("merged_keys", Explanation { text: bad.message, decision: bad.decision })
    });
    if !topic.mappings().any(needs_sample) {
        return Vec::from_iter(merged);
    }

    let arena = RecordArena::default();
    let mut reader = RecordReader::new(topic, &arena);
    let mut units = UnitVotes::default();
    let mut findings = BTreeSet::new();

    for record in records {
        // Errors are ignored here, because a bad record is reported when it is written.
        let _ = reader.read(record, |step, row| {
            let found = zones::findings(step, row);
            findings.extend(found.map(|(column, warning)| (step.section, column, warning)));

            units.add(step, &arena);
            Ok(())
        });
    }

    let units = units.findings().filter_map(|(section, column, text)| {
        Some(topic.sections[section].mapping()?.column_warning("overridden_unit", column, &text))
    });
    findings.into_iter().map(|(_, _, warning)| warning).chain(units).chain(merged).collect()
}
