//! Folds the records of a stage into one net change per key.
//!
//! For example, an upsert of key 1, a delete of key 1 and two further upserts become one delete and one row.
//!
//! Invariant: applying the folded deletes and then the folded rows gives the same table as applying the
//! records one by one. A row that was deleted and recreated is deleted and recreated, a column that no record
//! sets is not touched, and no key occurs twice. Every record is counted once: as written, as deleted, or as
//! collapsed into another record with the same key.
//!
//! A net change has one position in the batch. If the table observes the order of all changes, that is the
//! position of its last record, and otherwise that of its first. Rows are not folded if moving either of them
//! could affect other keys.

use oncesink_engine::Counts;

use super::by_key::BytesMap;
use super::changes::{Changes, RecordPosition, RowSet};
use super::merge::RowVersion;
use super::merged_fields::MergedFields;
use super::order::{BatchPlace, OrderRules, WriteOrder};
use super::rows::{RowGroup, RowGroups, RowPosition};
use crate::map::mapping::Mapping;
use crate::map::row::RowBuilder;
use crate::table::column::{Cell, Table};
use crate::table::mode::Mode;
use crate::value::{self, ColumnReadOptions, DecimalSum, Value};

/// What a write does if its row does not exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MissingRowAction {
    /// The row is inserted.
    Upsert,
    /// The record is a bad record.
    Update,
    /// Nothing is written.
    UpdateIfExists,
}

/// How a record has been counted, so that the count can be corrected if the record is collapsed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct CountedRecord {
    pub(crate) part: usize,
    pub(crate) deletes: bool,
}

/// One write or delete to fold into the change of its key.
pub(crate) struct FoldInput<'e, 'b, T> {
    pub(crate) key: &'e [u8],
    /// The record that the step comes from.
    pub(crate) from: RecordPosition,
    /// `None` if the record has other steps, in which case it counts as written even if this step is
    /// collapsed.
    pub(crate) counted: Option<CountedRecord>,
    pub(crate) mapping: &'e Mapping<T>,
    pub(crate) row: &'e RowBuilder<'b>,
    pub(crate) position: BatchPlace,
    pub(crate) rules: &'e OrderRules,
    /// Whether the row can be postponed, if it is the first of its key in this fold.
    pub(crate) can_move: bool,
    pub(crate) is_first_pass: bool,
}

/// The result of folding one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FoldOutcome {
    Merged,
    /// The combined effect of this step and earlier ones depends on the table's content, so the step needs a
    /// later pass. The fold is unchanged.
    NeedsNextPass,
    /// The earlier row cannot be postponed, so the step needs a later pass, where it can. The fold is unchanged.
    EarlierRowStays,
    /// The step updates a row that an earlier step deleted.
    RowDeleted,
}

/// The net change that the records with one key make: a delete, a write, or a delete followed by a write.
#[derive(Debug, Default)]
struct NetChange {
    delete: Option<PendingDelete>,
    write: Option<PendingWrite>,
    /// The position of `write` in the batch.
    position: BatchPlace,
    /// Whether `write` can be postponed to the position of a later record.
    can_move: bool,
    /// Whether an earlier record has created the row, so that later updates are sure to find it.
    is_created: bool,
    /// The remaining state. It is boxed because plain upserts do not need it.
    extras: Option<Box<NetChangeExtras>>,
}

#[derive(Clone, Copy, Debug)]
struct PendingDelete {
    /// The index of its key in the group of deletes.
    row: usize,
    /// Whether it has a version, and so may leave a newer row in place.
    has_version: bool,
    position: BatchPlace,
}

#[derive(Clone, Copy, Debug)]
struct PendingWrite {
    /// The encoded row.
    row: RowPosition,
    if_missing: MissingRowAction,
    /// The count of the last record that contributed to the row.
    counted: Option<CountedRecord>,
}

#[derive(Debug, Default)]
struct NetChangeExtras {
    /// The records in `write` that are bad records if the row does not exist.
    sources: Vec<RecordPosition>,
    /// The records that updated the row before it was deleted. They also require the row to have existed.
    sources_before: Vec<RecordPosition>,
    version: Option<RowVersion>,
    /// One total for each `add` column.
    sums: Vec<RunningTotal>,
    fields: Option<MergedFields>,
    /// The earlier rows that `write` does not overwrite completely. They are merged once at the end, because a
    /// large value would otherwise be copied for each small change after it.
    earlier_rows: Vec<RowPosition>,
    /// The rows to write under [`FoldRule::All`], which does not use `write`.
    rows: Vec<(RowPosition, BatchPlace)>,
}

#[derive(Debug)]
struct RunningTotal {
    /// The sum of the amounts, or `None` if one of them is not a number.
    sum: Option<DecimalSum>,
    /// The encoded sum. It is empty until there are several amounts.
    cell: Vec<u8>,
}

/// How several rows with the same key are combined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum FoldRule {
    /// A later row overwrites the columns that it has values for.
    Last,
    /// The first row wins, and later ones are dropped.
    First,
    /// All rows since the last delete are kept.
    All,
}

impl<T: Table> Mapping<T> {
    fn fold_rule(&self) -> Option<FoldRule> {
        match self.mode {
            Mode::Upsert | Mode::Update => Some(FoldRule::Last),
            Mode::InsertIgnore if !self.key.is_empty() => Some(FoldRule::First),
            Mode::Insert if self.replaces() => Some(FoldRule::All),
            Mode::InsertIgnore | Mode::Insert => None,
        }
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
    deletes: RowGroup,
    rule: FoldRule,
}

impl KeyFolder {
    /// Returns `None` if the mapping does not write by key.
    pub(crate) fn new<T: Table>(mapping: &Mapping<T>) -> Option<Self> {
        let rule = mapping.fold_rule()?;
        let mut columns: Vec<usize> = mapping.key.iter().copied().chain(mapping.merge.version).collect();
        // Every group has its columns in table order, regardless of their order in the configuration.
        columns.sort_unstable();
        Some(Self { by_key: BytesMap::default(), deletes: RowGroup::new(columns, 0), rule })
    }

    pub(crate) fn has(&self, key: &[u8]) -> bool {
        self.by_key.has(key)
    }

    /// Returns the columns for which a delete has cells.
    pub(crate) fn delete_columns(&self) -> &[usize] {
        &self.deletes.columns
    }

    /// Folds a written row into the change of its key.
    pub(crate) fn put<T: Table>(
        &mut self,
        input: &FoldInput<'_, '_, T>,
        row: RowPosition,
        if_missing: MissingRowAction,
        groups: &RowGroups,
        counts: &mut [Counts],
    ) -> FoldOutcome {
        let change = self.by_key.entry(input.key);
        let write = PendingWrite { row, if_missing, counted: input.counted };
        let is_surely_deleted = change.delete.is_some_and(|delete| !delete.has_version);

        match (self.rule, change.write) {
            (FoldRule::All, _) => change.extras().rows.push((row, input.position)),
            (_, None) if if_missing == MissingRowAction::Update && is_surely_deleted => {
                return FoldOutcome::RowDeleted;
            }
            (_, None) => {
                change.accumulate(input);
                change.position = input.position;
                change.can_move = input.can_move;
                change.set_write(write, &input.row.version);
            }
            (_, Some(_)) if !input.rules.may_merge_rows => return FoldOutcome::NeedsNextPass,
            (FoldRule::First, Some(_)) => collapse(counts, input.counted),
            (FoldRule::Last, Some(earlier)) => {
                let outcome = change.overwrite(earlier, write, input, groups, counts);
                if outcome != FoldOutcome::Merged {
                    return outcome;
                }
            }
        }

        change.is_created |= if_missing == MissingRowAction::Upsert;
        if if_missing == MissingRowAction::Update && !change.is_created {
            change.extras().sources.push(input.from);
        }
        FoldOutcome::Merged
    }

    /// Folds a delete into the change of its key. `cells` are the encoded values of the delete columns.
    pub(crate) fn delete<T>(
        &mut self,
        input: &FoldInput<'_, '_, T>,
        cells: &[Option<Vec<u8>>],
        counts: &mut [Counts],
    ) -> FoldOutcome {
        if !input.rules.may_merge_rows && self.has(input.key) {
            return FoldOutcome::NeedsNextPass;
        }

        let change = self.by_key.entry(input.key);
        if !change.can_absorb_delete(input) {
            return FoldOutcome::NeedsNextPass;
        }

        change.discard_write(counts);
        if change.delete.is_some() {
            collapse(counts, input.counted);
        } else {
            self.deletes.begin_row();
            cells.iter().for_each(|cell| self.deletes.cell(cell.as_deref()));

            let row = self.deletes.len() - 1;
            let has_version = input.row.version.is_some();
            change.delete = Some(PendingDelete { row, has_version, position: input.position });
        }
        FoldOutcome::Merged
    }

    /// Returns the net changes. They are sorted by key, so that transactions that write the same keys lock
    /// them in the same order.
    pub(crate) fn finish<T: Table>(self, mapping: &Mapping<T>, groups: RowGroups) -> Changes {
        let mut changes = Changes::empty(groups);
        changes.deletes.0 = self.deletes;

        for change in self.by_key.into_sorted() {
            let mut extras = change.extras.map(|extras| *extras).unwrap_or_default();

            if let Some(PendingDelete { row, position, .. }) = change.delete {
                if !extras.sources_before.is_empty() {
                    let selection = changes.select(RowSet::ChangedBeforeDeletes, 0, row, position);
                    selection.sources.push(std::mem::take(&mut extras.sources_before));
                }
                changes.select(RowSet::Deletes, 0, row, position);
            }

            for (row, position) in &extras.rows {
                changes.select(RowSet::Groups, row.group, row.row, *position);
            }

            let Some(PendingWrite { row, if_missing, .. }) = change.write else { continue };
            let row = extras.final_row(row, mapping, &mut changes);
            let is_upsert = if_missing == MissingRowAction::Upsert;
            let set =
                if is_upsert || mapping.mode == Mode::Update { RowSet::Groups } else { RowSet::Updates };

            let selection = changes.select(set, row.group, row.row, change.position);
            if !is_upsert {
                selection.sources.push(extras.sources);
            }
        }

        changes
    }
}

impl NetChangeExtras {
    /// Returns the row to write: `last`, with the columns of the earlier rows, the totals and the merged fields.
    #[inline]
    fn final_row<T: Table>(
        &mut self,
        last: RowPosition,
        mapping: &Mapping<T>,
        changes: &mut Changes,
    ) -> RowPosition {
        let mut row = last;

        if !self.earlier_rows.is_empty() {
            self.earlier_rows.push(row);
            row = changes.groups.merge(mapping.table.columns().len(), &self.earlier_rows, &mapping.key);

            // The merged row may have begun a new group.
            for selections in [&mut changes.rows, &mut changes.updates] {
                selections.resize_with(changes.groups.groups().len(), Default::default);
            }
        }

        if self.sums.iter().any(|total| !total.cell.is_empty()) {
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
    /// Folds a `later` row into the `earlier` row of its key, under [`FoldRule::Last`].
    #[inline]
    fn overwrite<T: Table>(
        &mut self,
        earlier: PendingWrite,
        later: PendingWrite,
        input: &FoldInput<'_, '_, T>,
        groups: &RowGroups,
        counts: &mut [Counts],
    ) -> FoldOutcome {
        let covers = covers(groups, later.row, earlier.row);
        let earlier_version = self.extras.as_ref().and_then(|extras| extras.version.as_ref());
        let is_outdated = match (&input.row.version, earlier_version) {
            (None, None) => false,
            // The stored version may lie between these two. In that case nothing of the earlier row
            // may be written, so the later row has to cover it.
            (Some(new), Some(old)) if later.if_missing == earlier.if_missing && (new < old || covers) => {
                new < old
            }
            _ => return FoldOutcome::NeedsNextPass,
        };

        // As a part of an update, the upsert would bypass the insert triggers.
        if earlier.if_missing == MissingRowAction::Update
            && later.if_missing == MissingRowAction::Upsert
            && input.mapping.table.behaviour().insert_triggers.is_some()
        {
            return FoldOutcome::NeedsNextPass;
        }

        // Folding moves one of the two rows past the changes that lie between them.
        let affects_other_keys = input.rules.order != WriteOrder::ByKey
            && self.changes_related_columns(input.rules, earlier, later, groups);
        if !is_outdated && !self.is_directly_before(input) {
            if affects_other_keys {
                return FoldOutcome::NeedsNextPass;
            }
            if self.must_stay(input) {
                return FoldOutcome::EarlierRowStays;
            }
        }

        // The columns of an optional update must not end up in a row that the later record creates.
        let is_earlier_optional = earlier.if_missing == MissingRowAction::UpdateIfExists;
        if is_earlier_optional && !covers {
            return FoldOutcome::NeedsNextPass;
        }

        if is_outdated {
            collapse(counts, later.counted);
            return FoldOutcome::Merged;
        }
        if !self.accumulate(input) {
            return FoldOutcome::NeedsNextPass;
        }
        collapse(counts, earlier.counted);

        if input.rules.order == WriteOrder::AllByRecord || self.is_directly_before(input) {
            self.position = input.position;
            self.can_move &= !affects_other_keys;
        }

        // The earlier row is also kept if its key is spelled differently, because a row keeps the spelling
        // with which it was inserted.
        if !covers || (!is_earlier_optional && groups.differ(earlier.row, later.row, &input.mapping.key)) {
            self.extras().earlier_rows.push(earlier.row);
        }

        let if_missing = if is_earlier_optional { later.if_missing } else { earlier.if_missing };
        self.set_write(PendingWrite { if_missing, ..later }, &input.row.version);
        FoldOutcome::Merged
    }

    /// Returns whether a delete can take the place of the changes so far.
    fn can_absorb_delete<T>(&self, input: &FoldInput<'_, '_, T>) -> bool {
        // The effect of a delete with a version depends on the stored row.
        if self.delete.is_some_and(|delete| delete.has_version) {
            return false;
        }
        if self.write.is_none() {
            return true;
        }
        if input.row.version.is_some() {
            return false;
        }

        // A row may give up a unique value that a later record takes. Only an earlier delete can replace it then.
        let is_delete_late =
            input.rules.order == WriteOrder::RowsByRecord && !input.is_first_pass && self.delete.is_none();
        let write_must_stay = self.must_stay(input) || is_delete_late;
        !write_must_stay || self.is_directly_before(input)
    }

    /// Forgets the row to write, because a delete follows. Its updates still require that the row existed.
    fn discard_write(&mut self, counts: &mut [Counts]) {
        if let Some(write) = self.write.take() {
            collapse(counts, write.counted);
        }

        if let Some(extras) = &mut self.extras {
            let mut sources_before = std::mem::take(&mut extras.sources_before);
            sources_before.append(&mut extras.sources);
            **extras = NetChangeExtras { sources_before, ..NetChangeExtras::default() };
        }

        self.is_created = false;
    }

    fn extras(&mut self) -> &mut NetChangeExtras {
        self.extras.get_or_insert_default()
    }

    /// Returns whether no other change lies between `write` and this step.
    fn is_directly_before<T>(&self, input: &FoldInput<'_, '_, T>) -> bool {
        self.position.change + 1 == input.position.change
    }

    /// Returns whether `write` must be written by itself, because other records or a trigger may depend on it.
    fn must_stay<T>(&self, input: &FoldInput<'_, '_, T>) -> bool {
        input.rules.keeps_fixed_rows && !self.can_move
    }

    /// Returns whether the `later` row may leave other values in the related columns than the `earlier` one.
    fn changes_related_columns(
        &self,
        rules: &OrderRules,
        earlier: PendingWrite,
        later: PendingWrite,
        groups: &RowGroups,
    ) -> bool {
        let may_create_row = later.if_missing == MissingRowAction::Upsert
            && earlier.if_missing == MissingRowAction::UpdateIfExists;
        let keeps_value = |column: usize| {
            let mut rows = self.extras.iter().flat_map(|extras| &extras.earlier_rows).chain([&earlier.row]);
            let latest = rows.rfind(|row| groups.has(**row, column));
            latest.is_some_and(|latest| !groups.differ(*latest, later.row, &[column]))
        };

        rules
            .related_columns
            .iter()
            .any(|column| may_create_row || (groups.has(later.row, *column) && !keeps_value(*column)))
    }

    fn set_write(&mut self, write: PendingWrite, version: &Option<RowVersion>) {
        self.write = Some(write);
        if version.is_some() {
            self.extras().version.clone_from(version);
        }
    }

    /// Takes in a row's amounts and merged fields. Returns false and changes nothing if either cannot be combined
    /// with the earlier ones.
    fn accumulate<T: Table>(&mut self, input: &FoldInput<'_, '_, T>) -> bool {
        let Some(later) = MergedFields::of_row(input.mapping, input.row) else { return self.add(input) };
        let fields = match &self.extras().fields {
            Some(earlier) => earlier.followed_by(&later, input.mapping),
            None => Some(later),
        };

        let is_combined = fields.is_some() && self.add(input);
        if is_combined {
            self.extras().fields = fields;
        }
        is_combined
    }

    /// Adds a row's amounts to the running totals. Returns false and changes nothing if a total does not fit
    /// its column, because it may still fit once it is added to the stored value.
    fn add<T: Table>(&mut self, input: &FoldInput<'_, '_, T>) -> bool {
        let columns = &input.mapping.merge.sums;
        if !columns.iter().any(|column| input.row.carries(*column)) {
            return true;
        }

        let amount = |column: usize| match input.row.untyped_cell(input.mapping, column)? {
            Value::Json(json) | Value::Formatted { json, .. } => {
                DecimalSum::parse(&value::number(json).ok()?)
            }
            _ => None,
        };

        let totals = &mut self.extras().sums;
        if totals.is_empty() {
            totals
                .extend(columns.iter().map(|column| RunningTotal { sum: amount(*column), cell: Vec::new() }));
            return true;
        }

        let options = ColumnReadOptions::default();
        let new_totals = columns.iter().zip(&*totals).map(|(column, total)| {
            let sum = total.sum?.plus(amount(*column)?)?;
            let mut cell = Vec::with_capacity(24);
            input.mapping.table.encode(*column, Cell::Json(&sum.to_string()), &options, &mut cell).ok()?;
            Some(RunningTotal { sum: Some(sum), cell })
        });
        let Some(new_totals) = new_totals.collect() else { return false };

        *totals = new_totals;
        true
    }
}

/// Returns whether the later row has a value for every column that the earlier one has.
fn covers(groups: &RowGroups, later: RowPosition, earlier: RowPosition) -> bool {
    if later.group == earlier.group {
        return true;
    }

    let columns = |row: RowPosition| groups.groups().get(row.group).map_or(&[][..], |group| &group.columns);
    columns(earlier).iter().all(|column| columns(later).binary_search(column).is_ok())
}

/// Recounts a written or deleted record as collapsed into another one.
fn collapse(counts: &mut [Counts], counted: Option<CountedRecord>) {
    let Some(CountedRecord { part, deletes }) = counted else { return };
    let counts = &mut counts[part];

    if deletes {
        counts.deleted -= 1;
    } else {
        counts.records -= 1;
    }
    counts.collapsed += 1;
}
