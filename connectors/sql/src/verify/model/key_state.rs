//! What is known about the row with one key, after some of its records.
//!
//! The state has the row that the known records produce, and marks whatever another history could have left
//! different. Invariant: in every history that is possible, the row either matches all that is not marked, or
//! has a higher version while `newer_row` is not empty.

use std::collections::BTreeSet;

use bigdecimal::BigDecimal;
use oncesink_mapping::internal::{
    Amount, ChangeAction, ChangeVersion, EncodedCell, EncodedRow, RowChange, collected,
};
use serde::{Deserialize, Serialize};

use crate::verify::doubts::{Cause, Doubts};

/// The place of a record. `source` is the index of its partition among those of the sink.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct RecordId {
    pub(crate) source: usize,
    pub(crate) offset: i64,
}

/// How the columns of a table react to a change.
#[derive(Debug, Default)]
pub(super) struct ColumnRules {
    /// The columns that keep the value with which their row was created.
    pub(super) fixed: BTreeSet<usize>,
    /// The columns that the database sets whenever a change omits them.
    pub(super) automatic: BTreeSet<usize>,
    /// The columns that have a default other than NULL. An empty object does not count if fields are merged.
    pub(super) with_default: BTreeSet<usize>,
    /// Whether an insert that conflicts with an existing row is dropped without a trace.
    pub(super) skips_conflicts: bool,
}

/// What is known about one column, apart from its value.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct CellState {
    pub(super) doubts: Doubts,
    /// The partition whose record last had a value for the column.
    source: Option<u32>,
    /// The offset of the record that has set the value, whatever the column held before.
    pub(super) set_at: Option<i64>,
    flags: u8,
}

impl CellState {
    /// A change with the row's current version has set the value.
    const CURRENT: u8 = 1;
    /// Several partitions have written the column.
    const SHARED: u8 = 2;
    const SET: u8 = 4;
    const ADDED: u8 = 8;
    /// A change has set another value while the column was shared.
    const CONTESTED: u8 = 16;

    fn has(self, flags: u8) -> bool {
        self.flags & flags == flags
    }
}

/// What kinds of changes a key has had. They decide whether the order of its partitions matters.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct KeyHistory {
    pub(super) changes: u32,
    pub(super) has_several_sources: bool,
    pub(super) was_deleted: bool,
    was_created: bool,
    was_updated: bool,
    /// The effect of some change depended on whether the row existed.
    pub(super) is_conditional: bool,
    has_versioned: bool,
    has_unversioned: bool,
    /// Some record is not among the uncommitted ones of a predecessor.
    pub(super) has_committed: bool,
    /// The first uncommitted record is an insert that cannot be repeated.
    pub(super) is_uncommitted_insert: bool,
}

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct KeyState {
    /// The values. If the row does not exist, they are only the key and the version of its delete.
    pub(super) row: EncodedRow,
    pub(super) cells: Vec<CellState>,
    /// The running totals and merged objects by column, and whether each replaces the value in `row`.
    pub(super) totals: Vec<(usize, String, bool)>,
    /// The rows of a key in `mode = "replace"`.
    pub(super) members: Vec<EncodedRow>,
    pub(super) exists: bool,
    pub(super) existence: Doubts,
    /// The offset of the last record that has written or deleted the row.
    pub(super) changed_at: Option<i64>,
    /// Whether a record of the row has fields for which the table has no column today.
    pub(super) has_unknown_fields: bool,
    /// Whether `row` has the values of a soft delete, for a row that only unknown records can have created.
    has_mark: bool,
    version: Option<ChangeVersion>,
    /// The causes for which the table may have a row with a higher version.
    pub(super) newer_row: Doubts,
    /// The doubts about the whole row that no later record removes.
    pub(super) lasting: Doubts,
    /// The causes for which the row may have been deleted and created again.
    pub(super) unknown_past: Doubts,
    /// The last record with this key, and its timestamp.
    pub(super) record: RecordId,
    pub(super) timestamp: i64,
    pub(super) history: KeyHistory,
    /// The storage keys of the rows to which this one has referred by a cascading foreign key.
    pub(super) parents: BTreeSet<Vec<u8>>,
}

impl KeyState {
    /// Returns the state of a row that does not exist. `key` has only the key columns.
    pub(super) fn new(key: EncodedRow) -> Self {
        Self { cells: vec![CellState::default(); key.cells().count()], row: key, ..Self::default() }
    }

    /// Returns the approximate number of bytes that the state takes in memory.
    pub(super) fn bytes(&self) -> usize {
        let rows: usize = self.members.iter().chain([&self.row]).map(|row| row.bytes() + 32).sum();
        2 * size_of::<Self>() + size_of_val(&*self.cells) + rows
    }

    /// Records that anything may have happened to the row.
    pub(super) fn forget(&mut self, doubts: Doubts) {
        if doubts.is_empty() {
            return;
        }
        self.cells.iter_mut().for_each(|cell| cell.doubts |= doubts);
        self.existence |= doubts;
        self.newer_row |= doubts;
        self.unknown_past |= doubts;
        self.has_mark = false;
    }

    /// Records that the last change is beyond the offset of the sink's predecessor.
    pub(super) fn note_uncommitted(&mut self, change: &RowChange, is_plain_insert: bool) {
        self.history.is_uncommitted_insert |= is_plain_insert && !self.lasting.has(Cause::Uncommitted);

        let adds = change.amounts.iter().any(|amount| amount.is_added && !amount.is_object);
        self.lasting |= Doubts::when(adds, Cause::UncommittedTotal) | Cause::Uncommitted;
    }

    fn is_newer_than(&self, change: &RowChange) -> bool {
        self.exists && change.version.is_some() && change.version < self.version
    }

    pub(super) fn delete(&mut self, change: &RowChange) {
        self.history.was_deleted = true;
        if self.is_newer_than(change) {
            return;
        }
        if change.version.is_none() {
            self.newer_row = Doubts::NONE;
            self.parents.clear();
        }
        (self.row, self.version) = (change.row.clone(), None);
        (self.exists, self.existence, self.has_mark) = (false, Doubts::NONE, false);
        self.changed_at = Some(self.record.offset);
        self.has_unknown_fields = false;
        self.cells.fill(CellState::default());
        self.totals.clear();
        self.members.clear();
    }

    /// Applies a change that writes values. Returns false if it had no effect because the row exists, or
    /// because it does not.
    pub(super) fn write(&mut self, action: ChangeAction, change: &RowChange, rules: &ColumnRules) -> bool {
        let history = &mut self.history;
        *(if change.version.is_some() { &mut history.has_versioned } else { &mut history.has_unversioned }) =
            true;
        let only_creates = matches!(action, ChangeAction::Insert | ChangeAction::InsertIgnore);
        history.was_created |= only_creates || action == ChangeAction::Upsert;
        history.was_updated |= !only_creates;
        history.is_conditional |= action == ChangeAction::UpdateIfExists;

        if change.clears_version {
            self.forget(self.newer_row);
            (self.newer_row, self.version) = (Doubts::NONE, None);
        }

        // These doubts remain about the written columns, because the change may have had no effect.
        let mut remaining = Doubts::NONE;
        match action {
            _ if only_creates && self.exists => {
                self.history.is_conditional |= self.history.was_updated || self.row != change.row;
                self.existence = Doubts::NONE;
                return false;
            }
            _ if only_creates => remaining = self.existence,
            ChangeAction::UpdateIfExists if !self.exists => {
                self.has_mark = change.action == action && !self.existence.is_empty();
                if self.has_mark {
                    self.row = change.row.clone();
                }
                return false;
            }
            ChangeAction::UpdateIfExists => remaining = self.existence.without(Cause::UpdatedRow),
            // The sink found the row, although the known records do not create it.
            ChangeAction::Update if !self.exists && self.existence.is_empty() => {
                self.forget(self.newer_row | Doubts::when(self.newer_row.is_empty(), Cause::MissingRow));
            }
            _ => {}
        }
        if action != ChangeAction::UpdateIfExists {
            self.existence = Doubts::NONE;
        }

        if self.is_newer_than(change) {
            // In another order of the partitions, the change would have set these columns.
            for (cell, _) in
                self.cells.iter_mut().zip(change.row.cells()).filter(|(_, new)| *new != EncodedCell::Omitted)
            {
                cell.source.get_or_insert(self.record.source as u32);
            }
        } else {
            self.set_cells(change, rules, remaining);
        }
        true
    }

    fn set_cells(&mut self, change: &RowChange, rules: &ColumnRules, remaining: Doubts) {
        let (source, existed) = (self.record.source as u32, std::mem::replace(&mut self.exists, true));
        self.changed_at = Some(self.record.offset);
        // An insert may have yielded to an imported row, which then has other values.
        let may_be_ignored = change.action == ChangeAction::InsertIgnore
            || (change.action == ChangeAction::Insert && rules.skips_conflicts);

        let is_newer = change.version > self.version;
        if is_newer {
            self.version.clone_from(&change.version);
        }

        let before = std::mem::replace(&mut self.row, EncodedRow::with_capacity(change.row.bytes()));
        for (column, (old, new)) in before.cells().zip(change.row.cells()).enumerate() {
            let (mut cell, old) = (self.cells[column], if existed { old } else { EncodedCell::Omitted });
            let is_superseded = change.version.is_some() && (is_newer || !cell.has(CellState::CURRENT));
            if is_superseded {
                cell.flags = 0;
            }
            if rules.fixed.contains(&column) {
                self.row.push(if old == EncodedCell::Omitted { new } else { old });
            } else if new == EncodedCell::Omitted {
                self.row.push(if rules.automatic.contains(&column) { new } else { old });
            } else {
                if cell.source.replace(source).is_some_and(|other| other != source) && !is_superseded {
                    cell.flags |= CellState::SHARED;
                }
                let amount = change.amounts.iter().find(|amount| amount.column == column);
                if let Some(amount) = amount.filter(|amount| amount.is_added) {
                    // Unlike a sum, a merged object depends on the order of its records.
                    if amount.is_object && cell.has(CellState::SHARED) {
                        cell.flags |= CellState::CONTESTED;
                    }
                    let is_default =
                        existed && old == EncodedCell::Omitted && rules.with_default.contains(&column);
                    cell.doubts |= remaining | Doubts::when(is_default, Cause::UnknownTotal);
                    if cell.doubts.has(Cause::NotOurs) {
                        cell.doubts = Cause::UpdateMode.into();
                    }
                    cell.flags = (cell.flags | CellState::ADDED) & !CellState::CURRENT;
                    cell.set_at = None;
                } else {
                    let is_contested = cell.has(CellState::SHARED) && old != new;
                    cell.flags |= CellState::SET
                        | CellState::CURRENT
                        | if is_contested { CellState::CONTESTED } else { 0 };
                    cell.doubts = remaining;
                    cell.set_at = self.changed_at.filter(|_| !may_be_ignored);
                }
                cell.doubts |=
                    Doubts::when(amount.is_some_and(|amount| !self.count(amount)), Cause::UnknownTotal);
                self.row.push(new);
            }
            self.cells[column] = cell;
        }
    }

    /// Updates a running total or a merged object. Returns false if the amount cannot be added.
    fn count(&mut self, amount: &Amount) -> bool {
        let number = amount.text.clone().unwrap_or_default();
        match self.totals.iter_mut().find(|(column, ..)| *column == amount.column) {
            Some((_, object, replaces_value)) if amount.is_added && amount.is_object => {
                (*object, *replaces_value) = (collected::merge(object, &number), true);
            }
            Some((_, total, replaces_value)) if amount.is_added => {
                let Some((one, other)) = decimal(total).zip(decimal(&number)) else { return false };
                (*total, *replaces_value) = ((one + other).to_plain_string(), true);
            }
            Some(total) => *total = (amount.column, number, false),
            None => self.totals.push((amount.column, number, false)),
        }
        true
    }

    /// Adds the doubts that depend on the whole history. No change may follow.
    pub(super) fn settle(&mut self) {
        let history = self.history;
        let is_irregular = history.is_conditional || (history.has_versioned && history.has_unversioned);
        // An update may have been read before the record of another partition that created its row.
        let resolved = Doubts::when(history.has_several_sources && history.was_created, Cause::MissingRow);
        self.newer_row = self.newer_row.without(resolved);
        for cell in &mut self.cells {
            let is_outdated = history.has_versioned && !cell.has(CellState::CURRENT);
            let depends_on_order = is_irregular
                || cell.has(CellState::CONTESTED)
                || cell.has(CellState::SHARED | CellState::SET | CellState::ADDED)
                || (is_outdated && cell.source.is_some());
            cell.doubts = cell.doubts.without(resolved)
                | Doubts::when(is_outdated, self.newer_row)
                | Doubts::when(history.has_several_sources && depends_on_order, Cause::PartitionOrder);
        }
        let may_exist = history.was_created || history.was_updated || !self.unknown_past.is_empty();
        let is_contested = history.has_several_sources && history.was_deleted && may_exist;
        self.forget(self.lasting | Doubts::when(is_contested, Cause::PartitionOrder));
    }

    /// Turns the mark of a soft delete into a row whose existence is in doubt. Returns whether there is one.
    pub(super) fn reveal_mark(&mut self) -> bool {
        if !self.has_mark || self.exists || self.history.has_several_sources {
            return false;
        }
        let marked =
            self.cells.iter_mut().zip(self.row.cells()).filter(|(_, value)| *value != EncodedCell::Omitted);
        for (cell, _) in marked {
            cell.doubts = Doubts::NONE;
            cell.set_at = Some(self.record.offset);
        }
        self.exists = true;
        true
    }

    /// Adds a row to a key in `mode = "replace"`.
    pub(super) fn add_member(&mut self, change: &RowChange) {
        self.history.was_created = true;
        self.cells.iter_mut().for_each(|cell| cell.set_at = Some(self.record.offset));
        self.members.push(change.row.clone());
    }
}

/// Parses a number. A zero can have any exponent, which must not become the scale of a sum.
pub(crate) fn decimal(text: &str) -> Option<BigDecimal> {
    let number: BigDecimal = text.parse().ok()?;
    Some(if bigdecimal::Zero::is_zero(&number) { BigDecimal::default() } else { number })
}
