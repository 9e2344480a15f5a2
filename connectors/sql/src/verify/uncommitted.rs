//! Works out how far a stopped consumer has inserted rows beyond its committed offsets.
//!
//! Invariant: an offset is recommended only if the table has the rows of all uncommitted records before it, and
//! those records do nothing else. Starting there then neither loses nor duplicates a row. If a row was
//! recognized only by its content and may have another origin, the report says so.

use std::collections::BTreeMap;

use oncesink_engine::position::after;

use super::doubts::{Cause, Causes, Scope};
use super::layout::Identity;
use super::model::{RecordId, TableModel};
use super::report::UncommittedPartition;
use super::sources::Sources;

/// The rows that the uncommitted records of each partition insert into one table.
#[derive(Default)]
pub(super) struct UncommittedRows {
    partitions: BTreeMap<usize, Progress>,
    /// The number of stored rows that no replayed record explains.
    pub(super) other_rows: u64,
}

#[derive(Default)]
struct Progress {
    rows: u64,
    last_written: i64,
    first_unwritten: Option<i64>,
    /// Whether some of the rows could also belong to other records.
    is_ambiguous: bool,
}

impl UncommittedRows {
    pub(super) fn note_written(&mut self, record: RecordId, rows: u64) {
        let progress = self.partitions.entry(record.source).or_default();
        progress.rows += rows;
        progress.last_written = progress.last_written.max(record.offset);
    }

    pub(super) fn note_unwritten(&mut self, record: RecordId) {
        let first = self.partitions.entry(record.source).or_default().first_unwritten.get_or_insert(i64::MAX);
        *first = record.offset.min(*first);
    }

    pub(super) fn note_ambiguous(&mut self, source: usize) {
        self.partitions.entry(source).or_default().is_ambiguous = true;
    }

    /// Returns the partitions that are ahead of their offsets. `has_other_effects` says whether a topic also
    /// writes something other than this table.
    pub(super) fn finish(
        self,
        model: &TableModel,
        identity: Identity,
        causes: &Causes,
        sources: &Sources,
        has_other_effects: impl Fn(&str) -> bool,
    ) -> Vec<UncommittedPartition> {
        // Unless each row of a removed record has been found elsewhere, it may be one of the counted rows. So may
        // the row of a rejected record.
        let removed_rows = causes.rows_max(causes.select(|reach| reach.scope >= Scope::OtherRows));
        let has_rejections = model.causes.0.contains_key(&Cause::RejectedRecords);
        let assumes_distinct_records =
            identity == Identity::WholeRow && (has_rejections || removed_rows != Some(self.other_rows));

        let mut report = Vec::new();
        for (source, progress) in self.partitions.into_iter().filter(|(_, progress)| progress.rows > 0) {
            let is_exact = model.destination.only_creates
                && !progress.is_ambiguous
                && !model.seen.uncommitted_rejections.contains(&source);
            let source = &sources.partitions[source];
            let has_gap = progress.first_unwritten.is_some_and(|first| first <= progress.last_written);
            let can_skip = is_exact && !has_gap && !has_other_effects(&source.place.topic);
            report.push(UncommittedPartition {
                topic: source.place.topic.to_string(),
                partition: source.place.partition,
                committed: source.history.stored,
                rows: progress.rows,
                written_until: can_skip.then(|| after(progress.last_written)),
                assumes_distinct_records,
            });
        }
        report
    }
}
