//! Turns what a connector has observed while it ran the steps into the result of the batch.
//!
//! Invariant: a record is reported only if its row would also be missing without the other bad records of the
//! batch. An error that names no record leads to a [search](super::Search), or the engine splits the batch.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use oncesink_engine::internal::Decision;
use oncesink_engine::{BadRecord, Batch, Class, Failure, SinkError, Written};

use super::changes::BatchChanges;
use crate::batch::changes::RecordPosition;
use crate::batch::encode::{missing_rows, none_unmatched};
use crate::decode::error::RecordError;
use crate::dialect::mode::Mode;
use crate::route::misses::describe_moved_row;
use crate::route::moved_keys::MOVED_KEY;
use crate::route::tombstones::describe_lone_tombstone;
use crate::table::column::Table;

/// The `changes_index` of a step, and a record whose row it did not find.
pub type MissingRow = (usize, RecordPosition);

/// What is needed to judge the result of a batch once its rows have been freed.
#[derive(Debug)]
pub struct BatchSummary<T> {
    /// The mode and the table of each entry in [`BatchChanges::table_changes`]. A custom statement has no
    /// table.
    table_changes: Vec<(Mode, Option<Arc<T>>)>,
    /// Whether a record can remove a row with one step, and then turn out to be bad in another.
    bad_record_may_remove_rows: bool,
    written: Written,
    /// The number of rows and keys that remain after merging.
    pub(super) rows: usize,
    pub(super) has_multi_step_record: bool,
    pub(super) has_inferred_delete: bool,
    /// The rows that must be missing, each with the decision that its record otherwise needs.
    pub(super) lookups: Vec<(MissingRow, Decision)>,
}

impl<T: Table> BatchChanges<T> {
    /// Returns what is needed to judge the result once the changes are written.
    pub fn summary(&self) -> BatchSummary<T> {
        let table_changes = self.table_changes.iter().map(|table_changes| {
            (
                table_changes.mode,
                (!table_changes.changes.is_statement).then(|| Arc::clone(&table_changes.table)),
            )
        });
        let bad_record_may_remove_rows = self.table_changes.iter().any(|table_changes| {
            table_changes.changes.has_multi_step_record
                && (table_changes.changes.is_statement || table_changes.changes.has_deletes())
        });

        let lookups = self.table_changes.iter().enumerate().flat_map(|(index, entry)| {
            let records = entry.changes.changed_before_deletes().sources.iter().flatten();
            records.filter_map(move |record| Some(((index, *record), entry.changes.lookup?)))
        });

        BatchSummary {
            has_inferred_delete: self.has_inferred_delete(),
            lookups: lookups.collect(),
            table_changes: table_changes.collect(),
            bad_record_may_remove_rows,
            written: self.written.clone(),
            rows: self.row_count(),
            has_multi_step_record: self
                .table_changes
                .iter()
                .any(|table_changes| table_changes.changes.has_multi_step_record),
        }
    }
}

impl<T: Table> BatchSummary<T> {
    /// See [`Database::has_inferred_delete`](super::Database::has_inferred_delete).
    pub fn has_inferred_delete(&self) -> bool {
        self.has_inferred_delete
    }

    /// See [`BatchChanges::row_count`].
    pub fn row_count(&self) -> usize {
        self.rows
    }

    /// Returns the result of a batch whose steps have ended with `sent`. `missing` is in the order of the
    /// steps.
    ///
    /// # Errors
    /// Returns the records whose rows are missing, or else the error of the steps.
    pub fn result(
        &self,
        batch: &Batch,
        sent: Result<(), SinkError>,
        missing: &[MissingRow],
    ) -> Result<Written, SinkError> {
        if self.lookups.is_empty() {
            return self.result_of_changes(batch, sent, missing);
        }

        // After an error, a lookup may not have run.
        let existing = if sent.is_ok() { self.records_with_rows(batch, missing) } else { Vec::new() };
        if !existing.is_empty() {
            return Err(SinkError::Bad(existing));
        }

        let lookups: HashSet<usize> = self.lookups.iter().map(|((index, _), _)| *index).collect();
        let missing = Vec::from_iter(missing.iter().copied().filter(|(index, _)| !lookups.contains(index)));
        self.result_of_changes(batch, sent, &missing)
    }

    /// Returns the records whose lookups have found a row.
    fn records_with_rows(&self, batch: &Batch, missing: &[MissingRow]) -> Vec<BadRecord> {
        let flat = |(index, record): &MissingRow| (*index, record.part, record.offset);
        let mut missing_rows = HashMap::<_, usize>::new();
        missing.iter().for_each(|row| *missing_rows.entry(flat(row)).or_default() += 1);

        // A record with several rows has a lookup for each, and each missing row answers only one of them.
        let is_found = |(lookup, _): &&(MissingRow, Decision)| match missing_rows.get_mut(&flat(lookup)) {
            Some(count @ 1..) => {
                *count -= 1;
                false
            }
            _ => true,
        };
        let found: HashMap<_, _> = self
            .lookups
            .iter()
            .filter(is_found)
            .map(|((index, record), decision)| ((record.part, record.offset), (*index, *decision)))
            .collect();

        let parts = batch.parts().iter().enumerate();
        let records = parts.flat_map(|(nth, part)| part.records().map(move |record| (nth, record)));
        let bad_records = records.filter_map(|(part, record)| {
            let (index, decision) = *found.get(&(part, record.offset()))?;
            let table = self.table_changes[index].1.as_ref()?.display();
            let why = match decision {
                Decision::MovedRow => describe_moved_row(),
                Decision::MovedKey => MOVED_KEY.to_owned(),
                _ => describe_lone_tombstone(
                    "the table has a row with its key, and only the event shows what to do with that row",
                ),
            };

            let mut bad =
                RecordError::undecided(decision, format!("{table}: {why}")).into_bad_record(&record);
            bad.table = Some(table);
            Some(bad)
        });
        bad_records.collect()
    }

    fn result_of_changes(
        &self,
        batch: &Batch,
        sent: Result<(), SinkError>,
        missing: &[MissingRow],
    ) -> Result<Written, SinkError> {
        match sent {
            _ if missing.is_empty() => sent.map(|()| self.written.clone()),
            Err(SinkError::Failed(failure)) if failure.class != Class::BadRecord => Err(failure.into()),
            _ if self.bad_record_may_remove_rows && batch.len() > 1 => {
                let failure = Failure::new(Class::BadRecord, "a record updates a row that does not exist");
                Err(failure.with_live_session().into())
            }
            _ => Err(SinkError::Bad(self.bad_records(batch, self.certain(missing)))),
        }
    }

    /// Returns the rows up to those of the first upserts. An upsert that was merged into the update of a
    /// missing row has not created that row for later steps.
    fn certain<'m>(&self, missing: &'m [MissingRow]) -> &'m [MissingRow] {
        let mut end = 0;
        for of_one_table in missing.chunk_by(|one, next| one.0 == next.0) {
            end += of_one_table.len();
            if self.table_changes[of_one_table[0].0].0 == Mode::Upsert {
                break;
            }
        }
        &missing[..end]
    }

    pub(super) fn bad_records(&self, batch: &Batch, missing: &[MissingRow]) -> Vec<BadRecord> {
        let mut by_table: Vec<(Option<String>, Vec<&RecordPosition>)> = Vec::new();
        for of_one_table in missing.chunk_by(|one, next| one.0 == next.0) {
            let (_, table) = &self.table_changes[of_one_table[0].0];
            let name = table.as_ref().map(|table| table.display());
            let records = of_one_table.iter().map(|(_, record)| record);
            match by_table.iter_mut().find(|(known, _)| *known == name) {
                Some((_, known)) => known.extend(records),
                None => by_table.push((name, records.collect())),
            }
        }
        let mut bad = Vec::new();
        for (table, records) in by_table {
            if let Some(table) = table {
                bad.extend(missing_rows(batch, &table, records.into_iter()));
            } else if let Err(SinkError::Bad(unmatched)) = none_unmatched(batch, records.into_iter()) {
                bad.extend(unmatched);
            }
        }
        bad
    }
}
