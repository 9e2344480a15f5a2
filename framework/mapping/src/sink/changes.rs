//! The changes of a batch, grouped by table.

use std::sync::Arc;

use oncesink_engine::{Batch, SinkError, Written};

use crate::batch::changes::{Changes, RecordPosition};
use crate::batch::encode::EncodedBatch;
use crate::batch::equal_keys::EqualKeys;
use crate::dialect::mode::Mode;
use crate::table::column::{AcceptedValueKind, Table};
use crate::typed_mappings::TopicMappings;

/// The changes of a batch, grouped by table. [`BatchChanges::steps`] puts them in order.
#[derive(Debug)]
pub struct BatchChanges<T> {
    /// One entry for each table that changes.
    pub table_changes: Vec<TableChanges<T>>,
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
    /// The indexes of the columns by which the changes find their rows. They are the key columns, unless the
    /// changes find rows by their record key.
    pub key: Vec<usize>,
    /// The rows to write and the keys to delete.
    pub changes: Changes,
    /// The index of the table in the targets of the mappings. Changes with another `key` than their target have
    /// a number beyond those.
    pub target: usize,
}

impl<T: Table> BatchChanges<T> {
    /// See [`Database::truncates`](super::Database::truncates).
    pub fn truncates(&self) -> Vec<(&T, RecordPosition)> {
        self.table_changes
            .iter()
            .filter_map(|table_changes| Some((&*table_changes.table, table_changes.changes.truncate()?)))
            .collect()
    }

    /// See [`Database::has_inferred_delete`](super::Database::has_inferred_delete).
    pub fn has_inferred_delete(&self) -> bool {
        self.table_changes.first().is_some_and(|first| first.changes.has_inferred_delete)
    }

    /// Returns the number of rows and keys that remain after merging.
    pub fn row_count(&self) -> usize {
        self.table_changes.iter().map(|table_changes| table_changes.changes.all_rows.len()).sum()
    }

    /// Encodes a batch. `same` lists keys that differ in their bytes but are equal for the database.
    ///
    /// # Errors
    /// Returns all bad records of the batch.
    pub fn new(mappings: &TopicMappings<T>, batch: &Batch, same: &EqualKeys) -> Result<Self, SinkError> {
        Ok(Self::from_encoded(mappings, mappings.encode_same(batch, same)?))
    }

    pub(super) fn from_encoded(mappings: &TopicMappings<T>, encoded: EncodedBatch) -> Self {
        // Connectors share statements among the changes of a target, so each search needs its own number.
        let mut searches = Vec::new();
        let mut number_of = |search| {
            let known = searches.iter().position(|other| *other == search);
            mappings.targets().len()
                + known.unwrap_or_else(|| {
                    searches.push(search);
                    searches.len() - 1
                })
        };

        let table_changes = encoded.targets.into_iter().map(|(index, changes)| {
            let target = &mappings.targets()[index];
            let (key, number) = match &changes.search {
                Some(search) => (search.key.clone(), number_of((index, search.clone()))),
                None => (target.key.clone(), index),
            };
            TableChanges { table: Arc::clone(&target.table), mode: target.mode, key, changes, target: number }
        });
        Self { table_changes: table_changes.collect(), written: encoded.written }
    }

    /// Returns changes that only insert rows into one table.
    pub fn inserting(table: &Arc<T>, changes: Changes) -> Self {
        let table_changes = TableChanges {
            table: Arc::clone(table),
            mode: Mode::Insert,
            key: Vec::new(),
            changes,
            target: 0,
        };
        Self { table_changes: vec![table_changes], written: Written::default() }
    }
}

impl<T: Table> TableChanges<T> {
    /// Returns the columns in which the *own* row of a change agrees with it, besides those of `key`. If there
    /// are any, a `Delete` leaves that row, and a `Find` reports a change as missing if that row exists.
    pub fn spared_columns(&self) -> &[usize] {
        self.changes.search.as_ref().map_or(&[], |search| &search.spared)
    }

    /// Returns whether an insert expects that a row with its key may exist.
    pub fn may_conflict_on_key(&self) -> bool {
        matches!(self.mode, Mode::Upsert | Mode::InsertIgnore)
            && !self.key.is_empty()
            && !self.changes.is_statement
    }

    /// Returns whether the user has declared that the triggers need neither each record nor their order.
    pub fn has_harmless_triggers(&self) -> bool {
        self.changes.has_harmless_triggers
    }

    /// Returns whether a row can be ignored as a duplicate or as outdated.
    pub(super) fn may_ignore_rows(&self) -> bool {
        self.mode == Mode::InsertIgnore || self.changes.merge.version.is_some()
    }

    /// Returns the columns besides `stored` that an insert could set.
    pub fn omitted_columns(&self, stored: &[usize]) -> Vec<usize> {
        let columns = self.table.columns();
        let is_omitted = |column: &usize| {
            columns[*column].takes != AcceptedValueKind::Generated
                && !self.changes.merge.is_parameter(*column)
                && !stored.contains(column)
        };
        (0..columns.len()).filter(is_omitted).collect()
    }
}
