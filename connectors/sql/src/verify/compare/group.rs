//! The expected and the stored rows that have one identity. Equal rows are kept once, with their number.

use std::collections::{BTreeMap, BTreeSet};

use crate::verify::model::{RecordId, RowDoubts, RowNotes};
use crate::verify::query::SortedRow;
use crate::verify::repair::CORRECTIONS_MAX;
use crate::verify::values::{RowValues, owned};

/// The expected rows that have the same values and doubts.
pub(super) struct ExpectedCopies {
    pub(super) unpaired: u64,
    /// The record of the first of these rows.
    pub(super) record: RecordId,
}

/// The stored rows that have the same compared values.
#[derive(Default)]
pub(super) struct StoredCopies {
    pub(super) unpaired: u64,
    /// The uncompared values and the address of each row, up to the number of rows that a repair can change.
    pub(super) uncompared: Vec<RowValues>,
}

impl StoredCopies {
    /// Removes some rows, and returns their uncompared values. These begin with any generated primary key,
    /// and the highest go first. A repair therefore keeps the oldest of several duplicates.
    pub(super) fn take(&mut self, count: u64) -> Vec<RowValues> {
        self.unpaired -= count;

        // Of two integers, the longer text is the higher one.
        let in_numeric_order = |text: &Vec<u8>| (text.len(), text.clone());
        self.uncompared.sort_by_cached_key(|row| Vec::from_iter(row.iter().flatten().map(in_numeric_order)));
        self.uncompared.split_off(self.uncompared.len().saturating_sub(count as usize))
    }
}

#[derive(Default)]
pub(super) struct Group {
    /// The expected rows by their doubts and compared values. Those without doubts come first.
    pub(super) expected: BTreeMap<(RowDoubts, RowValues), ExpectedCopies>,
    /// The stored rows by their compared values.
    pub(super) stored: BTreeMap<RowValues, StoredCopies>,
    /// The entries of the scratch table which say that the key has no row. They have only the key, and the
    /// version of the record that deletes it.
    pub(super) absent: Vec<(RowNotes, RowValues)>,
    /// The number of keys that records have used for this group. It is 0 if the records only append rows, or
    /// if none has this key. It is above 1 if the database considers different spellings of a key equal.
    pub(super) keys: usize,
    /// Set if a record deletes the key, and no later one creates its row again. In `mode = "replace"`, every
    /// record deletes the earlier rows of its key, so there may be expected rows as well.
    pub(super) deletion: Option<RowNotes>,
    /// The partitions whose uncommitted records insert the expected rows.
    pub(super) uncommitted_sources: BTreeSet<usize>,
}

impl Group {
    pub(super) fn add_stored(&mut self, row: &SortedRow<'_>) {
        let copies = self.stored.entry(owned(row.compared)).or_default();
        copies.unpaired += 1;
        if copies.uncompared.len() < CORRECTIONS_MAX {
            copies.uncompared.push(owned(row.uncompared));
        }
    }

    /// Adds an entry of the scratch table.
    pub(super) fn add_expected(&mut self, values: RowValues, notes: RowNotes) {
        self.keys += usize::from(notes.begins_key);
        if notes.deletes_others {
            self.deletion = Some(notes.clone());
        }
        if notes.is_absent {
            self.absent.push((notes, values));
            return;
        }

        if notes.doubts.is_uncommitted_insert {
            self.uncommitted_sources.insert(notes.record.source);
        }
        let first = ExpectedCopies { unpaired: 0, record: notes.record };
        self.expected.entry((notes.doubts, values)).or_insert(first).unpaired += 1;
    }

    pub(super) fn unpaired_expected(&self) -> u64 {
        self.expected.values().map(|copies| copies.unpaired).sum()
    }

    /// Returns whether it is unclear which of the unpaired stored rows belongs to which expected row.
    pub(super) fn can_be_paired_in_several_ways(&self) -> bool {
        let unpaired_stored: u64 = self.stored.values().map(|copies| copies.unpaired).sum();
        self.unpaired_expected().saturating_mul(unpaired_stored) > 1
    }
}
