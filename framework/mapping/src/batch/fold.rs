//! Folds the records of a stage into one net change per key.
//!
//! For example, take an upsert of key 1, a delete of key 1 and two further upserts. The delete discards the
//! first upsert, and the last upsert overwrites the one before it. [`KeyFolder::finish`] then returns one key
//! in [`RowSet::Deletes`] and one row in [`RowSet::Writes`]. The two other records count as *collapsed*.
//!
//! Invariant: applying the folded deletes and then the folded rows gives the same table as applying the
//! records one by one. A row that was deleted and recreated is deleted and recreated, a column that no record
//! sets is not touched, and no key occurs twice. Every record is counted once: as written, as deleted, or as
//! collapsed.
//!
//! A change that cannot be merged with the earlier ones of its key is *refused*. The [caller](super::stages)
//! then adds it to the next *pass*, which is another fold that is written after this one.
//!
//! Merging moves a change past the records of other keys. A write is *pinned* if it must not be moved. For
//! example, take writes A1, B1, A2, C1 and A3 of the keys A, B and C, in a table that numbers its new rows
//! and has a timestamp trigger. A1 is pinned, because row A must get the first number. The first pass
//! therefore refuses A2, and writes A1, B1 and C1. A2 is not pinned in the second pass, because its row
//! exists by then, so it is merged with A3.
//!
//! This file keeps the net changes. The rules for merging are in `overwrite.rs` for a write that follows a
//! write, and in `absorb.rs` for a delete. `totals.rs` adds up the columns of the option `add`.

mod absorb;
mod overwrite;
mod totals;

use oncesink_engine::Counts;

use self::totals::RunningTotal;
use super::by_key::BytesMap;
use super::changes::{Changes, DELETES_GROUP, RecordPosition, RowSet};
use super::merged_fields::MergedFields;
use super::order::{ChangeSequence, OrderRules};
use crate::dialect::mode::Mode;
use crate::map::mapping::Mapping;
use crate::map::merge::RowVersion;
use crate::row::RowBuilder;
use crate::row::groups::{RowGroup, RowGroups, RowPosition};

/// What a write does if its row does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MissingRowAction {
    /// The row is inserted.
    Insert,
    /// The record is a bad record.
    Reject,
    /// Nothing is written.
    Skip,
}

/// How a record has been counted, so that the count can be corrected if the record is collapsed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CountedRecord {
    /// The index of the batch part whose counts include the record.
    pub(crate) part: usize,
    /// Whether it was counted as deleted, and not as written. That includes a soft delete.
    pub(crate) counted_as_deleted: bool,
}

/// A *step* to fold into the change of its key. A step is one write or delete that a record asks for.
pub(crate) struct FoldInput<'e, 'b> {
    pub(crate) key: &'e [u8],
    /// The record that the step comes from.
    pub(crate) from: RecordPosition,
    /// `None` if the record has other steps, in which case it counts as written even if this step is
    /// collapsed.
    pub(crate) counted: Option<CountedRecord>,
    pub(crate) mapping: &'e Mapping,
    pub(crate) row: &'e RowBuilder<'b>,
    pub(crate) sequence: ChangeSequence,
    pub(crate) rules: &'e OrderRules,
    /// Whether the previous pass has refused this step because it has a pinned write of the same key.
    pub(crate) follows_pinned_write: bool,
    /// Whether this fold is the first pass of its target in the stage.
    pub(crate) is_first_pass: bool,
}

/// The result of folding one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FoldOutcome {
    /// The step is now a part of this pass.
    Accepted,
    /// The step is refused, because it cannot be merged with the earlier ones of its key. The fold is
    /// unchanged.
    NeedsNextPass,
    /// The step is refused in the same way, because the earlier write of its key is pinned.
    EarlierWriteIsPinned,
    /// The step updates a row that an earlier step deleted.
    RowDeleted,
}

/// The net change that the records with one key make: a delete, a write, or a delete followed by a write.
#[derive(Debug, Default)]
struct NetChange {
    delete: Option<PendingDelete>,
    write: Option<PendingWrite>,
    /// When `write` takes effect in the batch. Merging a later write into it can move it to that write.
    sequence: ChangeSequence,
    /// Whether `write` is pinned.
    is_pinned: bool,
    /// Whether an earlier record has created the row, so that later updates are sure to find it.
    is_created: bool,
    /// The remaining state. It is boxed because plain upserts do not need it.
    extras: Option<Box<NetChangeExtras>>,
}

/// The delete of a [`NetChange`].
#[derive(Clone, Copy, Debug)]
struct PendingDelete {
    /// The index of its key in the group of deletes.
    row: usize,
    /// Whether it has a version, and so may leave a newer row in place.
    has_version: bool,
    sequence: ChangeSequence,
}

/// The write of a [`NetChange`].
#[derive(Clone, Copy, Debug)]
struct PendingWrite {
    /// The encoded row.
    row: RowPosition,
    if_missing: MissingRowAction,
    /// The count of the last record that contributed to the row.
    counted: Option<CountedRecord>,
}

/// The parts of a [`NetChange`] that only some modes and options need.
#[derive(Debug, Default)]
struct NetChangeExtras {
    /// The records in `write` that are bad records if the row does not exist.
    records_requiring_row: Vec<RecordPosition>,
    /// The records that updated the row before it was deleted. They also require the row to have existed.
    records_requiring_deleted_row: Vec<RecordPosition>,
    /// The value that `write` has in the column of the option `newer`.
    version: Option<RowVersion>,
    /// One total for each `add` column.
    sums: Vec<RunningTotal>,
    /// The unknown fields of the records, if the mapping merges them into one JSON column.
    fields: Option<MergedFields>,
    /// The earlier rows that `write` does not overwrite completely. They are merged once at the end, because
    /// a large value would otherwise be copied for each small change after it.
    earlier_rows: Vec<RowPosition>,
    /// The rows to write under [`FoldRule::All`], which does not use `write`.
    unmerged_rows: Vec<(RowPosition, ChangeSequence)>,
}

/// How several rows with the same key are combined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FoldRule {
    /// A later row overwrites the columns that it has values for.
    Last,
    /// The first row wins, and later ones are dropped.
    First,
    /// All rows since the last delete are kept, as for the lines of an order that replace its old lines.
    All,
}

impl Mapping {
    /// Returns `None` if the mapping does not write by key.
    fn fold_rule(&self) -> Option<FoldRule> {
        match self.mode {
            Mode::Upsert | Mode::Update => Some(FoldRule::Last),
            Mode::InsertIgnore if !self.key.is_empty() => Some(FoldRule::First),
            Mode::Insert if self.replaces() => Some(FoldRule::All),
            Mode::InsertIgnore | Mode::Insert => None,
        }
    }

    /// Returns an empty group with the columns that a delete has.
    pub(super) fn group_for_deletes(&self) -> RowGroup {
        let mut columns: Vec<usize> = self.key.iter().copied().chain(self.merge.version).collect();
        // Every group has its columns in table order, regardless of their order in the configuration.
        columns.sort_unstable();

        let capacity = 0;
        RowGroup::new(columns, capacity)
    }

    /// Returns whether the mapping writes by key.
    pub(crate) fn is_folded(&self) -> bool {
        self.fold_rule().is_some()
    }
}

/// Folds the writes and deletes of one target by key, in the order in which they arrive.
#[derive(Debug)]
pub(crate) struct KeyFolder {
    by_key: BytesMap<NetChange>,
    /// The encoded key and version of each delete.
    deletes: RowGroup,
    rule: FoldRule,
}

impl KeyFolder {
    /// Returns `None` if the mapping does not write by key.
    pub(crate) fn new(mapping: &Mapping) -> Option<Self> {
        let rule = mapping.fold_rule()?;
        Some(Self { by_key: BytesMap::default(), deletes: mapping.group_for_deletes(), rule })
    }

    /// Returns whether this fold has a change for a key.
    pub(crate) fn has(&self, key: &[u8]) -> bool {
        self.by_key.has(key)
    }

    /// Returns the columns for which a delete has cells.
    pub(crate) fn delete_columns(&self) -> &[usize] {
        &self.deletes.columns
    }

    /// Folds a written row into the change of its key. The fold keeps only the position of the row, whose
    /// encoded cells are in `groups`. See [`Changes::spelled_columns`] for `spelled`.
    pub(crate) fn put(
        &mut self,
        input: &FoldInput<'_, '_>,
        row: RowPosition,
        if_missing: MissingRowAction,
        groups: &RowGroups,
        spelled: &[usize],
        counts: &mut [Counts],
    ) -> FoldOutcome {
        let change = self.by_key.entry(input.key);
        if change.has_other_spelling(groups, spelled, |column| groups.cell(row, column)) {
            return FoldOutcome::NeedsNextPass;
        }

        let write = PendingWrite { row, if_missing, counted: input.counted };
        // Nothing is merged in a table whose triggers may need to see each record.
        let may_merge = input.rules.may_merge_rows;

        let outcome = match (self.rule, change.write) {
            (FoldRule::All, _) => {
                change.extras().unmerged_rows.push((row, input.sequence));
                FoldOutcome::Accepted
            }
            (FoldRule::First | FoldRule::Last, None) => change.begin_write(write, input),
            (FoldRule::First, Some(_)) if may_merge => {
                collapse(counts, input.counted);
                FoldOutcome::Accepted
            }
            (FoldRule::Last, Some(earlier)) if may_merge => {
                change.overwrite(earlier, write, input, groups, counts)
            }
            (FoldRule::First | FoldRule::Last, Some(_)) => FoldOutcome::NeedsNextPass,
        };

        if outcome == FoldOutcome::Accepted {
            change.note_need_for_row(if_missing, input.from);
        }
        outcome
    }

    /// Folds a delete into the change of its key. `cells` are the encoded values of the delete columns.
    pub(crate) fn delete(
        &mut self,
        input: &FoldInput<'_, '_>,
        cells: &[Option<Vec<u8>>],
        groups: &RowGroups,
        spelled: &[usize],
        counts: &mut [Counts],
    ) -> FoldOutcome {
        if !input.rules.may_merge_rows && self.has(input.key) {
            return FoldOutcome::NeedsNextPass;
        }

        let change = self.by_key.entry(input.key);
        let cell = |column| cells[self.deletes.columns.binary_search(&column).ok()?].as_deref();
        if !change.can_absorb_delete(input) || change.has_other_spelling(groups, spelled, cell) {
            return FoldOutcome::NeedsNextPass;
        }

        change.discard_write(counts);
        if change.delete.is_some() {
            collapse(counts, input.counted);
        } else {
            self.deletes.begin_row();
            for cell in cells {
                self.deletes.cell(cell.as_deref());
            }

            let row = self.deletes.len() - 1;
            let has_version = input.row.version.is_some();
            change.delete = Some(PendingDelete { row, has_version, sequence: input.sequence });
        }
        FoldOutcome::Accepted
    }

    /// Returns the net changes. They are sorted by key, so that transactions that write the same keys lock
    /// them in the same order.
    pub(crate) fn finish(self, mapping: &Mapping, groups: RowGroups) -> Changes {
        let mut changes = Changes::empty(groups);
        changes.deleted_keys = self.deletes;

        for change in self.by_key.into_sorted() {
            change.add_to(&mut changes, mapping);
        }
        changes
    }
}

impl NetChangeExtras {
    /// Returns the row to write: `last`, with the earlier rows' columns, the totals and the merged fields.
    #[inline]
    fn final_row(&mut self, last: RowPosition, mapping: &Mapping, changes: &mut Changes) -> RowPosition {
        let mut row = last;

        if !self.earlier_rows.is_empty() {
            self.earlier_rows.push(row);
            row = changes.merge_rows(mapping.table.columns().len(), &self.earlier_rows, &mapping.key);
        }

        if self.sums.iter().any(RunningTotal::has_several_amounts) {
            row = changes.groups.copy_row_with(row, |column| {
                let index = mapping.merge.sums.iter().position(|sum| *sum == column)?;
                Some(&self.sums[index].cell)
            });
        }

        if let Some(cell) = self.fields.as_ref().and_then(|fields| fields.cell.as_deref()) {
            row = changes
                .groups
                .copy_row_with(row, |column| (mapping.merge.fields == Some(column)).then_some(cell));
        }

        row
    }
}

impl NetChange {
    /// Returns whether the key is written in another spelling than `cell` gives for a step. Merging the two
    /// would hide that from the database.
    #[inline]
    fn has_other_spelling<'c>(
        &self,
        groups: &'c RowGroups,
        spelled: &[usize],
        cell: impl Fn(usize) -> Option<&'c [u8]>,
    ) -> bool {
        spelled.iter().any(|column| {
            let unmerged = || Some(self.extras.as_ref()?.unmerged_rows.last()?.0);
            let written = self.write.map(|write| write.row).or_else(unmerged);
            written.is_some_and(|row| groups.cell(row, *column) != cell(*column))
        })
    }

    /// Takes the write of a key that has none, because the key is new or its last change was a delete.
    #[inline]
    fn begin_write(&mut self, write: PendingWrite, input: &FoldInput<'_, '_>) -> FoldOutcome {
        let is_surely_deleted = self.delete.is_some_and(|delete| !delete.has_version);
        if is_surely_deleted && write.if_missing == MissingRowAction::Reject {
            return FoldOutcome::RowDeleted;
        }

        // This begins the totals and merged fields. It could only fail to combine them with earlier ones.
        self.accumulate(input);
        self.sequence = input.sequence;
        self.is_pinned = input.rules.pins_first_writes && !input.follows_pinned_write;
        self.set_write(write, &input.row.version);
        FoldOutcome::Accepted
    }

    /// Remembers a record that is bad if its row is missing, unless an earlier record has created the row.
    #[inline]
    fn note_need_for_row(&mut self, if_missing: MissingRowAction, from: RecordPosition) {
        self.is_created |= if_missing == MissingRowAction::Insert;
        if if_missing == MissingRowAction::Reject && !self.is_created {
            self.extras().records_requiring_row.push(from);
        }
    }

    /// Adds the delete and the rows of this key to the changes that are written.
    #[inline]
    fn add_to(self, changes: &mut Changes, mapping: &Mapping) {
        let mut extras = self.extras.map(|extras| *extras).unwrap_or_default();

        if let Some(PendingDelete { row, sequence, .. }) = self.delete {
            let key = RowPosition { group: DELETES_GROUP, row };
            let records = std::mem::take(&mut extras.records_requiring_deleted_row);
            if !records.is_empty() {
                // The updates of these records were discarded, so the connector only checks for their row.
                changes.add_required_row(RowSet::ChangedBeforeDeletes, key, sequence, records);
            }
            changes.add_row(RowSet::Deletes, key, sequence);
        }

        for &(row, sequence) in &extras.unmerged_rows {
            changes.add_row(RowSet::Writes, row, sequence);
        }

        let Some(PendingWrite { row, if_missing, .. }) = self.write else { return };
        let encoded = extras.final_row(row, mapping, changes);

        if if_missing == MissingRowAction::Insert {
            changes.add_row(RowSet::Writes, encoded, self.sequence);
        } else {
            // A row that must not be inserted needs its own set, unless the mode never inserts anyway.
            let set = if mapping.mode == Mode::Update { RowSet::Writes } else { RowSet::UpdateOnly };
            changes.add_required_row(set, encoded, self.sequence, extras.records_requiring_row);
        }
    }

    /// Forgets the row to write, because a delete follows. Its updates still require that the row existed.
    fn discard_write(&mut self, counts: &mut [Counts]) {
        if let Some(write) = self.write.take() {
            collapse(counts, write.counted);
        }

        if let Some(extras) = &mut self.extras {
            let mut records_requiring_deleted_row = std::mem::take(&mut extras.records_requiring_deleted_row);
            records_requiring_deleted_row.append(&mut extras.records_requiring_row);
            **extras = NetChangeExtras { records_requiring_deleted_row, ..NetChangeExtras::default() };
        }

        self.is_created = false;
    }

    fn extras(&mut self) -> &mut NetChangeExtras {
        self.extras.get_or_insert_default()
    }

    /// Returns whether no other change lies between `write` and this step.
    fn is_directly_before(&self, input: &FoldInput<'_, '_>) -> bool {
        self.sequence.change_number + 1 == input.sequence.change_number
    }

    fn set_write(&mut self, write: PendingWrite, version: &Option<RowVersion>) {
        self.write = Some(write);
        if version.is_some() {
            self.extras().version.clone_from(version);
        }
    }
}

/// Recounts a written or deleted record as collapsed into another one.
fn collapse(counts: &mut [Counts], counted: Option<CountedRecord>) {
    let Some(CountedRecord { part, counted_as_deleted }) = counted else { return };
    let counts = &mut counts[part];

    if counted_as_deleted {
        counts.deleted -= 1;
    } else {
        counts.records -= 1;
    }
    counts.collapsed += 1;
}
