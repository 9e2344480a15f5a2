//! Keys that differ in every form that we know and are one key for the database all the same, since only it knows its collations.
//!
//! Invariant: what was found here is valid for the batch that was asked about, with the catalog of that moment, and kept no longer.

use std::collections::HashMap;

use super::encode::{Target, append_key};
use super::rows::Group;
use crate::compat::column::Table;

/// Keys by the key that stands for them.
type Keys = HashMap<Box<[u8]>, Box<[u8]>>;

/// Keys by the key that stands for them, for each target.
#[derive(Debug, Default)]
pub struct Same {
    by_target: HashMap<usize, Keys>,
}

impl Same {
    /// From now on `key` is `other`, which stands for itself; both as [`Target::key_of`] gives them.
    pub fn add(&mut self, target: usize, key: &[u8], other: &[u8]) {
        self.by_target.entry(target).or_default().insert(key.into(), other.into());
    }

    /// Whether every key is only itself.
    pub fn is_empty(&self) -> bool {
        self.by_target.is_empty()
    }

    /// Puts the key that stands for this one in its place.
    pub(crate) fn replace(&self, target: usize, key: &mut Vec<u8>) {
        if let Some(other) = self.by_target.get(&target).and_then(|keys| keys.get(key.as_slice())) {
            key.clear();
            key.extend_from_slice(other);
        }
    }
}

impl<T: Table> Target<T> {
    /// The key of a row, in the form in which keys of a batch are compared. Appends nothing for a target without a key.
    pub fn key_of(&self, group: &Group, row: usize, key: &mut Vec<u8>) {
        for column in &self.key {
            let nth = group.columns.binary_search(column).unwrap_or(usize::MAX);
            let cell = group.cells(row).nth(nth).flatten().unwrap_or_default();
            append_key(&*self.table, *column, cell, key);
        }
    }
}
