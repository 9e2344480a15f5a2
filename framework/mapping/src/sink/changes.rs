//! The changes of a batch, grouped by table.

use std::sync::Arc;

use oncesink_engine::{Batch, SinkError, Written};

use crate::batch::changes::{Changes, RecordPosition};
use crate::batch::encode::TopicMappings;
use crate::batch::equal_keys::EqualKeys;
use crate::table::column::Table;
use crate::table::mode::Mode;

/// The changes of a batch, grouped by table. [`BatchChanges::steps`] puts them in order.
#[derive(Debug)]
pub struct BatchChanges<T> {
    /// One entry for each table that changes.
    pub work: Vec<TableChanges<T>>,
    /// The counts of what happened to the records.
    pub written: Written,
    /// Whether the batch is a single record that becomes a bad record if the server rejects it.
    pub is_last_attempt: bool,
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
        let encoded = mappings.encode_same(batch, same)?;
        let work = encoded.targets.into_iter().map(|(index, changes)| {
            let target = &mappings.targets()[index];
            let table = Arc::clone(&target.table);
            TableChanges { table, mode: target.mode, key: target.key.clone(), changes, target: index }
        });
        let is_last_attempt = batch.is_suspected() && batch.len() == 1;
        Ok(Self { work: work.collect(), written: encoded.written, is_last_attempt })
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
        Self { work: vec![work], written: Written::default(), is_last_attempt: false }
    }
}
