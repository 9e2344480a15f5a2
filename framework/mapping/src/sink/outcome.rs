//! Turns what a connector has observed while it ran the steps into the result of the batch.
//!
//! Invariant: a record is reported only if its row would also be missing without the other bad records of the
//! batch. An error that names no record leads to a [search](super::Search), or the engine splits the batch.

use std::sync::Arc;

use oncesink_engine::{BadRecord, Batch, Class, Failure, SinkError, Written};

use super::changes::BatchChanges;
use crate::batch::changes::RecordPosition;
use crate::batch::encode::{missing_rows, none_unmatched};
use crate::table::column::Table;
use crate::table::mode::Mode;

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
}

impl<T: Table> BatchChanges<T> {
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

        BatchSummary {
            table_changes: table_changes.collect(),
            bad_record_may_remove_rows,
            written: self.written.clone(),
            rows: self.table_changes.iter().map(|table_changes| table_changes.changes.all_rows.len()).sum(),
            has_multi_step_record: self
                .table_changes
                .iter()
                .any(|table_changes| table_changes.changes.has_multi_step_record),
        }
    }
}

impl<T: Table> BatchSummary<T> {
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
