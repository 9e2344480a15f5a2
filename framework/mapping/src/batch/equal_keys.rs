//! Records the keys that differ in their bytes but are equal for the database. Only the database can find
//! them, because only it knows its collations.
//!
//! Invariant: the result is valid only for one batch and the catalog at that moment, so it is never reused.

use std::collections::HashMap;

use super::encode::WriteTarget;
use crate::row::append_key;
use crate::row::groups::RowGroup;
use crate::table::column::Table;

/// Maps a key to the representative of the keys that are equal to it.
type KeyRepresentatives = HashMap<Box<[u8]>, Box<[u8]>>;

/// The keys of a batch that the database considers equal although their bytes differ, for each target.
#[derive(Debug, Default)]
pub struct EqualKeys {
    by_target: HashMap<usize, KeyRepresentatives>,
}

impl EqualKeys {
    /// Records that `key` equals `other`, which represents both. The keys must come from
    /// [`WriteTarget::key_of`].
    pub fn add(&mut self, target: usize, key: &[u8], other: &[u8]) {
        self.by_target.entry(target).or_default().insert(key.into(), other.into());
    }

    /// Returns whether no equal keys were recorded.
    pub fn is_empty(&self) -> bool {
        self.by_target.is_empty()
    }

    /// Replaces a key with its representative, if it has one.
    pub(crate) fn replace(&self, target: usize, key: &mut Vec<u8>) {
        if let Some(other) = self.by_target.get(&target).and_then(|keys| keys.get(key.as_slice())) {
            key.clear();
            key.extend_from_slice(other);
        }
    }
}

impl<T: Table> WriteTarget<T> {
    /// Appends the key of a row, in the form in which the keys of a batch are compared. Nothing is appended
    /// if the target has no key.
    pub fn key_of(&self, group: &RowGroup, row: usize, key: &mut Vec<u8>) {
        for column in &self.key {
            let nth = group.columns.binary_search(column).unwrap_or(usize::MAX);
            let cell = group.cells(row).nth(nth).flatten().unwrap_or_default();
            append_key(&*self.table, *column, cell, key);
        }
    }
}
