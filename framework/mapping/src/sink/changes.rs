//! The changes of a batch, grouped by table.

use std::sync::Arc;

use oncesink_engine::{Batch, SinkError, Written};

use crate::batch::changes::{Changes, RecordPosition};
use crate::batch::encode::TopicMappings;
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
        let planned = mappings.encode_same(batch, same)?;
        let work = planned.targets.into_iter().filter_map(|(index, changes)| {
            let target = mappings.targets().get(index)?;
            let (table, key) = (Arc::clone(&target.table), target.key.clone());
            Some(TableChanges { table, mode: target.mode, key, changes, target: index })
        });
        Ok(Self { work: work.collect(), written: planned.written })
    }
}
