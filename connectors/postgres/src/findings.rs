//! Collects the records that turn out to be bad while a batch is written.

use std::collections::BTreeMap;

use oncesink_engine::{BadRecord, Batch, Failure, SinkError};
use oncesink_sql::plan::{self, RecordPosition, Table as _};

use crate::catalog::Table;

#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// The records whose row does not exist, by the name of the table.
    missing: BTreeMap<String, Vec<RecordPosition>>,
    /// The records whose custom statement matched no row.
    unmatched: Vec<RecordPosition>,
    /// The records with a value that the server cannot parse.
    pub(crate) unparsable: Vec<(RecordPosition, Failure)>,
    /// The records that the server rejected with another data error.
    pub(crate) rejected: Vec<(RecordPosition, Failure)>,
}

impl Findings {
    pub(crate) fn add_missing(&mut self, table: &Table, record: RecordPosition) {
        match table.statement {
            Some(_) => self.unmatched.push(record),
            None => self.missing.entry(table.display()).or_default().push(record),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.missing.is_empty()
            && self.unmatched.is_empty()
            && self.unparsable.is_empty()
            && self.rejected.is_empty()
    }

    /// Returns the bad records, sorted by partition and offset.
    pub(crate) fn into_bad_records(self, batch: &Batch) -> Vec<BadRecord> {
        let mut bad = plan::rejected_records(batch, self.unparsable.into_iter().chain(self.rejected));
        for (table, records) in &self.missing {
            bad.extend(plan::missing_rows(batch, table, records.iter()));
        }
        if let Err(SinkError::Bad(unmatched)) = plan::none_unmatched(batch, self.unmatched.iter()) {
            bad.extend(unmatched);
        }
        bad.sort_by(|one, other| (&one.place, one.offset).cmp(&(&other.place, other.offset)));
        bad
    }
}
