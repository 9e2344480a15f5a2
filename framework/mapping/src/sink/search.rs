//! Finds the records that the server rejects in one pass over a batch.
//!
//! Invariant: a record is reported only if it fails after the good records before it were written, and
//! without the bad ones. Where that is not certain, the batch fails as a whole, and the engine splits it.
//!
//! The search sets no savepoint for each record, because that would use up transaction IDs.

use oncesink_engine::internal::SuspectedCause;
use oncesink_engine::{BadRecord, Batch, Failure, SinkError, Written};

use super::changes::BatchChanges;
use super::outcome::{BatchSummary, MissingRow};
use super::steps::{Operation, Step};
use crate::dialect::mode::Mode;
use crate::table::column::Table;
use crate::typed_mappings::TopicMappings;

/// A batch with more changes than this for each merged row is split instead. Writing every change of a busy
/// key would cost the server more than the additional transactions.
const CHANGES_PER_ROW_MAX: usize = 4;

impl<T: Table> Step<'_, T> {
    /// Returns whether the fallback of this step must begin with a trial. [`Search`] explains both terms.
    pub fn needs_trial(&self) -> bool {
        self.has_fallback
            && self.table_changes.mode == Mode::Upsert
            && self.table_changes.table.behaviour().insert_triggers.is_some()
    }
}

/// A batch that is written again row by row, in the order of its records, after the server has rejected it.
/// The connector continues behind each rejected row.
///
/// The server judges the row that an upsert proposes before it looks for an existing one. That row may fail
/// only through a column that the record omits, or through a value that the existing row would ignore. Such a
/// step has a *fallback*, which is `UpdateOrInsert`.
///
/// The fallback must not let a record past a BEFORE INSERT trigger that rejects the record's own values. It
/// therefore begins with a *trial*, which proposes the row with the stored values of the omitted columns, and
/// is rolled back.
pub struct Search<T> {
    changes: BatchChanges<T>,
}

/// What a connector has observed while it ran some steps. The numbers are their `changes_index`.
#[derive(Debug, Default)]
#[non_exhaustive]
#[allow(missing_docs)]
pub struct Findings {
    pub missing: Vec<MissingRow>,
    /// The steps that a search has left out, each with its last error.
    pub rejected: Vec<(usize, Failure)>,
    /// The steps that a search has written with their fallback.
    pub fallbacks: Vec<usize>,
    /// Whether a search has ended before the last step.
    pub is_incomplete: bool,
}

impl<T: Table> Search<T> {
    /// Returns the search that should follow this result of the merged batch, if any.
    pub fn after(
        result: &Result<Written, SinkError>,
        merged: &BatchSummary<T>,
        mappings: &TopicMappings<T>,
        batch: &Batch,
    ) -> Option<Self> {
        let Err(SinkError::Failed(failure)) = result else { return None };
        let is_one_record = batch.len() == 1;
        let may_depend_on_row = match failure.suspected_cause() {
            None => failure.is_rejection(),
            Some(cause) => is_one_record || cause == SuspectedCause::MissingObject,
        };
        // The earlier rows of a rejected record would stay, and could make a later record fail.
        if !may_depend_on_row || (merged.has_multi_step_record && !is_one_record) {
            return None;
        }
        // The verdict on an inferred delete or a lookup needs its record alone.
        if (merged.has_inferred_delete || !merged.lookups.is_empty()) && !is_one_record {
            return None;
        }

        let search =
            Self { changes: BatchChanges::from_encoded(mappings, mappings.encode_by_record(batch).ok()?) };
        let can_name_records = failure.is_rejection() && !is_one_record;
        let is_worth_it = (is_one_record
            || search.changes.table_changes.len() <= CHANGES_PER_ROW_MAX * merged.rows)
            && (can_name_records || search.steps().iter().any(|step| step.has_fallback));
        is_worth_it.then_some(search)
    }

    /// Returns the steps, which have one row each.
    pub fn steps(&self) -> Vec<Step<'_, T>> {
        let mut steps = Vec::new();
        for step in self.changes.steps() {
            let table_changes = step.table_changes;
            for row in &step.rows {
                let has_fallback = step.operation == Operation::Insert
                    && table_changes.may_conflict_on_key()
                    && (table_changes.may_ignore_rows()
                        || !table_changes.omitted_columns(&row.columns(table_changes)).is_empty());
                steps.push(Step { rows: vec![*row], has_fallback, ..step });
            }
        }
        steps
    }

    /// Returns the result of the batch, or `None` if the search has shown nothing.
    pub fn result(&self, batch: &Batch, mut findings: Findings) -> Option<Result<Written, SinkError>> {
        if batch.len() == 1 && !findings.rejected.is_empty() {
            return Some(Err(findings.rejected.swap_remove(0).1.into()));
        }

        let summary = self.changes.summary();
        if !summary.lookups.is_empty() {
            return (!findings.is_incomplete).then(|| summary.result(batch, Ok(()), &findings.missing));
        }

        let mut bad = summary.bad_records(batch, &findings.missing);
        for (changes_index, failure) in findings.rejected {
            bad.push(self.bad_record(batch, changes_index, failure)?);
        }
        if !bad.is_empty() {
            return Some(Err(SinkError::Bad(bad)));
        }
        if findings.is_incomplete {
            return None;
        }

        findings
            .fallbacks
            .into_iter()
            .for_each(|index| self.changes.table_changes[index].warn_about_bypassed_triggers());
        Some(Ok(self.changes.written.clone()))
    }

    /// Describes a rejection in the same words as the engine does for a record that fails alone.
    fn bad_record(&self, batch: &Batch, changes_index: usize, failure: Failure) -> Option<BadRecord> {
        let position = self.changes.table_changes[changes_index].changes.record?;
        let place = batch.parts()[position.part].topic_partition().clone();
        Some(failure.context("write").into_bad_record(place, position.offset))
    }
}
