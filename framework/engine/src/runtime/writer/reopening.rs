//! Decides which table definitions a writer reads again after a failure.
//!
//! A sink may have hundreds of tables, so a built-in one reads only those that have been altered, and those
//! that the failure is about. The latter are the *doubted* tables.
//!
//! Invariant: for a batch that has failed before, an attempt ends with a bad record or an altered table only
//! if the doubted tables have been read since that earlier failure.

use std::collections::{BTreeSet, HashSet};

use super::attempt::OpenedSink;
use super::transaction::TransactionOutcome;
use crate::model::batch::Batch;
use crate::model::error::{BadRecord, Class, Failure};

/// Whether an attempt opens its sink again, and what the new instance may keep.
#[derive(Clone, Default)]
pub enum Reopening {
    /// The sink is opened only for a new connection or a new topic.
    #[default]
    Never,
    /// All tables are read again.
    All,
    /// The new instance keeps those definitions of `sink` that are neither altered nor doubted.
    #[allow(missing_docs)]
    Doubted { sink: OpenedSink, tables: BTreeSet<String> },
}

impl Reopening {
    /// Returns how to open a sink again before the outcome of its batch is believed.
    pub(super) fn after(outcome: &TransactionOutcome, sink: &OpenedSink, batch: &Batch) -> Self {
        let tables = match outcome {
            TransactionOutcome::Bad(records) => sink.tables_of_bad_records(records, batch),
            TransactionOutcome::RolledBack(failure)
                if matches!(failure.class, Class::BadRecord | Class::StaleCatalog)
                    && failure.suspicion().is_none() =>
            {
                sink.tables_of_failure(failure, batch)
            }
            _ => None,
        };
        Self::of(sink, tables)
    }

    /// Returns the reopening for these doubted tables. Without any list of tables, all are read.
    pub(super) fn of(sink: &OpenedSink, doubted: Option<BTreeSet<String>>) -> Self {
        doubted.map_or(Self::All, |tables| Self::Doubted { sink: sink.clone(), tables })
    }

    /// Returns whether this would read a table that has not been read since the sink's last failure.
    pub(super) fn has_new_doubt(&self) -> bool {
        matches!(self, Self::Doubted { sink, tables } if !sink.has_reread(tables))
    }

    /// Also doubts all tables of a batch.
    pub(super) fn with_tables_of(self, batch: &Batch) -> Self {
        let Self::Doubted { sink, tables } = self else { return self };
        let of_batch = sink.sink.facts().tables_of(&Vec::from_iter(batch.records()));
        Self::of(&sink, of_batch.map(|of_batch| &of_batch | &tables))
    }

    /// Makes this the first reopening after a new failure, for which no table has been read yet.
    pub(super) fn for_new_failure(mut self) -> Self {
        if let Self::Doubted { sink, .. } = &mut self {
            sink.reread = None;
        }
        self
    }
}

impl OpenedSink {
    /// Returns whether these tables have been read since the last failure.
    pub(super) fn has_reread(&self, tables: &BTreeSet<String>) -> bool {
        self.reread.as_ref().is_none_or(|reread| tables.is_subset(reread))
    }

    fn tables_of_bad_records(&self, records: &[BadRecord], batch: &Batch) -> Option<BTreeSet<String>> {
        let positions = HashSet::<_>::from_iter(records.iter().map(|bad| (&bad.place, bad.offset)));
        let bad =
            batch.records().filter(|record| positions.contains(&(record.topic_partition(), record.offset())));

        let mut tables = self.sink.facts().tables_of(&Vec::from_iter(bad))?;
        tables.extend(records.iter().filter_map(|bad| bad.table.clone()));
        Some(tables)
    }

    /// A failure that names no table can come from any table of the batch. If the batch is one record, the
    /// failure can make that bad, so all its tables are doubted too.
    pub(super) fn tables_of_failure(&self, failure: &Failure, batch: &Batch) -> Option<BTreeSet<String>> {
        let named = &failure.marks.tables;
        let records = batch.records().filter(|_| named.is_empty() || batch.len() == 1);

        let mut tables = self.sink.facts().tables_of(&Vec::from_iter(records))?;
        tables.extend(named.iter().cloned());
        Some(tables)
    }
}
