//! Records which columns the batches of a `verify` replay have written.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use super::changes::Changes;
use super::encode::{EncodedBatch, TopicMappings};
use crate::table::column::Table;
use crate::table::mode::Mode;

/// What the replayed records did with the columns of a table.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct ColumnUsage {
    /// The columns for which some record had a value or NULL.
    pub written: BTreeSet<usize>,
    /// The columns that some record omitted from a row that it may have created.
    pub omitted: BTreeSet<usize>,
    /// The columns that some record set to NULL.
    pub nulled: BTreeSet<usize>,
    /// Whether some record deleted rows.
    pub has_deletes: bool,
}

impl ColumnUsage {
    fn add(&mut self, changes: &Changes, mode: Mode, columns: usize) {
        self.has_deletes |= changes.has_deletes();
        for chosen in changes.groups().filter(|_| mode != Mode::Update) {
            self.omitted.extend((0..columns).filter(|column| !chosen.group.columns.contains(column)));
        }
        for chosen in changes.groups().chain(changes.updates()) {
            let written = &chosen.group.columns;
            self.written.extend(written);
            let mut has_null = vec![false; written.len()];
            for row in 0..chosen.len() {
                has_null.iter_mut().zip(chosen.cells(row)).for_each(|(any, cell)| *any |= cell.is_none());
            }
            self.nulled
                .extend(written.iter().zip(has_null).filter(|(_, any)| *any).map(|(column, _)| column));
        }
    }
}

/// The usage of each scratch table, by its name.
#[derive(Debug)]
pub(crate) struct ColumnUsageByTable(pub(crate) Mutex<BTreeMap<String, ColumnUsage>>);

impl<T: Table> TopicMappings<T> {
    /// If the mappings are redirected, drops all work that is not for a scratch table and records the rest.
    pub(crate) fn confine_to_scratch(&self, mut planned: EncodedBatch) -> EncodedBatch {
        let Some(ColumnUsageByTable(usages)) = &self.usages else { return planned };
        let mut usages = usages.lock().unwrap_or_else(PoisonError::into_inner);
        planned.targets.retain(|(index, changes)| {
            let target = &self.targets()[*index];
            let usage = usages.get_mut(&target.table.sql());
            usage.map(|usage| usage.add(changes, target.mode, target.table.columns().len())).is_some()
        });
        planned
    }

    /// Returns what the records so far did to a scratch table.
    #[doc(hidden)]
    pub fn usage(&self, scratch: &T) -> ColumnUsage {
        let Some(ColumnUsageByTable(usages)) = &self.usages else { return ColumnUsage::default() };
        let usages = usages.lock().unwrap_or_else(PoisonError::into_inner);
        usages.get(&scratch.sql()).cloned().unwrap_or_default()
    }
}
