//! The changes of a batch, grouped by table.

use std::sync::Arc;

use oncesink_engine::{Batch, SinkError, Written};

use crate::batch::changes::{Changes, RecordPosition};
use crate::batch::encode::{EncodedBatch, TopicMappings};
use crate::batch::equal_keys::EqualKeys;
use crate::table::column::Table;
use crate::table::mode::Mode;

/// The changes of a batch, grouped by table, for databases that build their statements while writing.
#[derive(Debug)]
pub struct BatchChanges<T> {
    /// One entry for each table that changes.
    pub work: Vec<TableChanges<T>>,
    /// The counts of what happened to the records.
    pub written: Written,
}

/// The changes that a batch makes to one table.
#[derive(Debug)]
pub struct TableChanges<T> {
    /// The table to change.
    pub table: Arc<T>,
    /// The write mode.
    pub mode: Mode,
    /// The indexes of the key columns.
    pub key: Vec<usize>,
    /// The rows to write and the keys to delete.
    pub changes: Changes,
    /// The index of the table in the targets of the mappings.
    pub target: usize,
}

impl<T: Table> BatchChanges<T> {
    /// See [`Database::truncates`](super::Database::truncates).
    pub fn truncates(&self) -> Vec<(&T, RecordPosition)> {
        self.work.iter().filter_map(|work| Some((&*work.table, work.changes.truncate()?))).collect()
    }

    /// Encodes a batch. `same` lists keys that differ in their bytes but are equal for the database.
    ///
    /// # Errors
    /// Returns all bad records of the batch.
    pub fn new(mappings: &TopicMappings<T>, batch: &Batch, same: &EqualKeys) -> Result<Self, SinkError> {
        Ok(Self::from_encoded(mappings, mappings.encode_same(batch, same)?))
    }

    /// Encodes a batch with [`TopicMappings::encode_by_record`].
    ///
    /// # Errors
    /// Returns all bad records of the batch.
    pub fn by_record(
        mappings: &TopicMappings<T>,
        batch: &Batch,
        same: &EqualKeys,
    ) -> Result<Self, SinkError> {
        Ok(Self::from_encoded(mappings, mappings.encode_by_record(batch, same)?))
    }

    /// Returns changes that only insert rows into one table.
    #[doc(hidden)]
    pub fn inserting(table: &Arc<T>, changes: Changes) -> Self {
        let work = TableChanges {
            table: Arc::clone(table),
            mode: Mode::Insert,
            key: Vec::new(),
            changes,
            target: 0,
        };
        Self { work: vec![work], written: Written::default() }
    }

    /// Returns each record with its changes, in record order. The batch must come from [`Self::by_record`].
    pub fn records(&self) -> impl Iterator<Item = (RecordPosition, &[TableChanges<T>])> {
        let records = self.work.chunk_by(|one, next| one.changes.record() == next.changes.record());
        records.filter_map(|work| Some((work.first()?.changes.record()?, work)))
    }

    fn from_encoded(mappings: &TopicMappings<T>, planned: EncodedBatch) -> Self {
        let work = planned.targets.into_iter().filter_map(|(index, changes)| {
            let target = mappings.targets().get(index)?;
            let (table, key) = (Arc::clone(&target.table), target.key.clone());
            Some(TableChanges { table, mode: target.mode, key, changes, target: index })
        });
        Self { work: work.collect(), written: planned.written }
    }
}
