//! Folds the records of a stage into one net change per key.
//!
//! Invariant: applying the folded deletes and then the folded rows gives the same table as applying the
//! records one by one. A row that was deleted and recreated is deleted and recreated, a column that no record
//! sets is not touched, and no key occurs twice. Every record is counted once: as written, as deleted, or as
//! collapsed into another record with the same key.
//!
//! A net change has one place in the batch. If the table observes the order of all changes, that is the place
//! of its last record, and otherwise that of its first. Rows are not folded if moving either of them could
//! affect other keys.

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
    pub(crate) from: RecordPosition,
    /// `None` if the record has other steps, in which case it counts as written even if this step is
    /// collapsed.
    pub(crate) counted: Option<CountedRecord>,
    pub(crate) mapping: &'e Mapping<T>,
    pub(crate) row: &'e RowBuilder<'b>,
    pub(crate) place: BatchPlace,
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

/// The net change that the records with one key make.
#[derive(Debug, Default)]
struct NetChange {
    /// The delete that runs first: its index in the group of deletes, whether it has a version, and its place.
    deleted: Option<(usize, bool, BatchPlace)>,
    /// The row that is written after the delete, with the count of the last record that contributed to it.
    put: Option<(RowPosition, MissingRowAction, Option<CountedRecord>)>,
    /// The place of `put`.
    place: BatchPlace,
    /// Whether `put` can be postponed to the place of a later record.
    can_move: bool,
    /// Whether an earlier record has created the row, so that later updates are sure to find it.
    is_created: bool,
    /// The remaining state. It is boxed because plain upserts do not need it.
    more: Option<Box<NetChangeExtras>>,
}

#[derive(Debug, Default)]
struct NetChangeExtras {
    /// The records in `put` that are bad records if the row does not exist.
    sources: Vec<RecordPosition>,
    /// The records that updated the row before it was deleted. They also require the row to have existed.
    sources_before: Vec<RecordPosition>,
    version: Option<RowVersion>,
    /// For each `add` column, the running total and, once there are several amounts, the encoded total.
    sums: Vec<(Option<DecimalSum>, Vec<u8>)>,
    fields: Option<MergedFields>,
    /// The earlier rows that `put` does not overwrite completely. They are merged once at the end, because a
    /// large value would otherwise be copied for each small change after it.
    earlier_rows: Vec<RowPosition>,
    /// The rows to write under [`FoldRule::All`], which does not use `put`.
    rows: Vec<(RowPosition, BatchPlace)>,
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
        entry: &FoldInput<'_, '_, T>,
        row: RowPosition,
        op: MissingRowAction,
        groups: &RowGroups,
        counts: &mut [Counts],
    ) -> FoldOutcome {
        let net = self.by_key.entry(entry.key);
        match (self.rule, net.put) {
            (FoldRule::All, _) => net.more().rows.push((row, entry.place)),
            (_, None) if op == MissingRowAction::Update && matches!(net.deleted, Some((_, false, _))) => {
                return FoldOutcome::RowDeleted;
            }
            (_, None) => {
                net.accumulate(entry);
                net.place = entry.place;
                net.can_move = entry.can_move;
                net.set((row, op, entry.counted), &entry.row.version);
            }
            (_, Some(_)) if !entry.rules.may_merge_rows => return FoldOutcome::NeedsNextPass,
            (FoldRule::First, Some(_)) => collapse(counts, entry.counted),
            (FoldRule::Last, Some(earlier)) => {
                let outcome = net.overwrite(earlier, entry, row, op, groups, counts);
                if outcome != FoldOutcome::Merged {
                    return outcome;
                }
            }
        }

        net.is_created |= op == MissingRowAction::Upsert;
        if op == MissingRowAction::Update && !net.is_created {
            net.more().sources.push(entry.from);
        }
        FoldOutcome::Merged
    }

    /// Folds a delete into the change of its key. `cells` are the encoded values of the delete columns.
    pub(crate) fn delete<T>(
        &mut self,
        entry: &FoldInput<'_, '_, T>,
        cells: &[Option<Vec<u8>>],
        counts: &mut [Counts],
    ) -> FoldOutcome {
        if !entry.rules.may_merge_rows && self.has(entry.key) {
            return FoldOutcome::NeedsNextPass;
        }

        let net = self.by_key.entry(entry.key);
        let has_version = entry.row.version.is_some();
        if (has_version && net.put.is_some()) || matches!(net.deleted, Some((_, true, _))) {
            return FoldOutcome::NeedsNextPass;
        }
        // A row may give up a unique value that a later record takes. Only an earlier delete can replace it then.
        let is_delete_late =
            entry.rules.order == WriteOrder::RowsByRecord && !entry.is_first_pass && net.deleted.is_none();
        let put_must_stay = (net.must_stay(entry) || is_delete_late) && !net.is_directly_before(entry);
        if net.put.is_some() && put_must_stay {
            return FoldOutcome::NeedsNextPass;
        }
        if let Some((_, _, counted)) = net.put.take() {
            collapse(counts, counted);
        }
        if let Some(more) = &mut net.more {
            more.sources_before.append(&mut more.sources);
            **more = NetChangeExtras {
                sources_before: std::mem::take(&mut more.sources_before),
                ..NetChangeExtras::default()
            };
        }
        net.is_created = false;
        if net.deleted.is_some() {
            collapse(counts, entry.counted);
        } else {
            self.deletes.begin_row();
            cells.iter().for_each(|cell| self.deletes.cell(cell.as_deref()));
            net.deleted = Some((self.deletes.len() - 1, has_version, entry.place));
        }
        FoldOutcome::Merged
    }

    /// Returns the net changes. They are sorted by key, so that transactions that write the same keys lock
    /// them in the same order.
    pub(crate) fn finish<T: Table>(self, mapping: &Mapping<T>, groups: RowGroups) -> Changes {
        let mut changes = Changes::empty(groups);
        changes.deletes.0 = self.deletes;
        for net in self.by_key.into_sorted() {
            let mut more = net.more.map(|more| *more).unwrap_or_default();
            if let Some((row, _, place)) = net.deleted {
                if !more.sources_before.is_empty() {
                    changes
                        .select(RowSet::ChangedBeforeDeletes, 0, row, place)
                        .sources
                        .push(more.sources_before);
                }
                changes.select(RowSet::Deletes, 0, row, place);
            }

            for (at, place) in &more.rows {
                changes.select(RowSet::Groups, at.group, at.row, *place);
            }
            let Some((mut at, op, _)) = net.put else { continue };
            if !more.earlier_rows.is_empty() {
                more.earlier_rows.push(at);
                at = changes.groups.merge(mapping.table.columns().len(), &more.earlier_rows, &mapping.key);
                for picked in [&mut changes.rows, &mut changes.updates] {
                    picked.resize_with(changes.groups.groups().len(), Default::default);
                }
            }
            if more.sums.iter().any(|(_, cell)| !cell.is_empty()) {
                at = changes.groups.copy_row_with(at, |column| {
                    Some(&more.sums[mapping.merge.sums.iter().position(|sum| *sum == column)?].1)
                });
            }
            if let Some(cell) = more.fields.as_ref().and_then(|fields| fields.cell.as_deref()) {
                at = changes
                    .groups
                    .copy_row_with(at, |column| (mapping.merge.fields == Some(column)).then_some(cell));
            }

            let set = if op == MissingRowAction::Upsert || mapping.mode == Mode::Update {
                RowSet::Groups
            } else {
                RowSet::Updates
            };
            let selection = changes.select(set, at.group, at.row, net.place);
            if op != MissingRowAction::Upsert {
                selection.sources.push(more.sources);
            }
        }

        changes
    }
}

impl NetChange {
    /// Folds a row into `put`, the earlier row of its key, under [`FoldRule::Last`].
    #[inline]
    fn overwrite<T: Table>(
        &mut self,
        put: (RowPosition, MissingRowAction, Option<CountedRecord>),
        entry: &FoldInput<'_, '_, T>,
        row: RowPosition,
        op: MissingRowAction,
        groups: &RowGroups,
        counts: &mut [Counts],
    ) -> FoldOutcome {
        let (earlier, earlier_op, counted) = put;
        let mapping = entry.mapping;
        let version = &entry.row.version;

        let covers = covers(groups, row, earlier);
        let is_older = match (version, self.more.as_ref().and_then(|more| more.version.as_ref())) {
            (None, None) => false,
            // The stored version may lie between these two. In that case nothing of the earlier row
            // may be written, so the later row has to cover it.
            (Some(new), Some(old)) if op == earlier_op && (new < old || covers) => new < old,
            _ => return FoldOutcome::NeedsNextPass,
        };

        // As a part of an update, the upsert would bypass the insert triggers.
        if (earlier_op, op) == (MissingRowAction::Update, MissingRowAction::Upsert)
            && mapping.table.behaviour().insert_triggers.is_some()
        {
            return FoldOutcome::NeedsNextPass;
        }

        let affects_other_keys = entry.rules.order != WriteOrder::ByKey
            && self.changes_related_columns(entry.rules, row, op, groups);
        if !is_older && !self.is_directly_before(entry) {
            if affects_other_keys {
                return FoldOutcome::NeedsNextPass;
            }
            if self.must_stay(entry) {
                return FoldOutcome::EarlierRowStays;
            }
        }
        if (earlier_op == MissingRowAction::UpdateIfExists && !covers)
            || !(is_older || self.accumulate(entry))
        {
            return FoldOutcome::NeedsNextPass;
        }

        collapse(counts, if is_older { entry.counted } else { counted });
        if !is_older {
            if entry.rules.order == WriteOrder::AllByRecord || self.is_directly_before(entry) {
                self.place = entry.place;
                self.can_move &= !affects_other_keys;
            }
            // The earlier row is also kept if its key is spelled differently, because a row keeps the
            // spelling with which it was inserted.
            if !covers
                || (earlier_op != MissingRowAction::UpdateIfExists
                    && groups.differ(earlier, row, &mapping.key))
            {
                self.more().earlier_rows.push(earlier);
            }
            let op = if earlier_op == MissingRowAction::UpdateIfExists { op } else { earlier_op };
            self.set((row, op, entry.counted), version);
        }
        FoldOutcome::Merged
    }

    fn more(&mut self) -> &mut NetChangeExtras {
        self.more.get_or_insert_default()
    }

    /// Returns whether no other change lies between `put` and this step.
    fn is_directly_before<T>(&self, entry: &FoldInput<'_, '_, T>) -> bool {
        self.place.change + 1 == entry.place.change
    }

    /// Returns whether `put` must be written by itself, because other records or a trigger may depend on it.
    fn must_stay<T>(&self, entry: &FoldInput<'_, '_, T>) -> bool {
        entry.rules.keeps_fixed_rows && !self.can_move
    }

    /// Returns whether a later row may leave other values in the related columns than `put` does.
    fn changes_related_columns(
        &self,
        rules: &OrderRules,
        row: RowPosition,
        op: MissingRowAction,
        groups: &RowGroups,
    ) -> bool {
        let Some((put, earlier_op, _)) = &self.put else { return true };
        let may_create_row =
            op == MissingRowAction::Upsert && *earlier_op == MissingRowAction::UpdateIfExists;
        let keeps_value = |column: usize| {
            let mut earlier = self.more.iter().flat_map(|more| &more.earlier_rows).chain([put]);
            let latest = earlier.rfind(|earlier| groups.has(**earlier, column));
            latest.is_some_and(|latest| !groups.differ(*latest, row, &[column]))
        };
        rules
            .related_columns
            .iter()
            .any(|column| may_create_row || (groups.has(row, *column) && !keeps_value(*column)))
    }

    fn set(
        &mut self,
        put: (RowPosition, MissingRowAction, Option<CountedRecord>),
        version: &Option<RowVersion>,
    ) {
        self.put = Some(put);
        if version.is_some() {
            self.more().version.clone_from(version);
        }
    }

    /// Takes in a row's amounts and merged fields. Returns false and changes nothing if either cannot be combined
    /// with the earlier ones.
    fn accumulate<T: Table>(&mut self, entry: &FoldInput<'_, '_, T>) -> bool {
        let Some(later) = MergedFields::of_row(entry.mapping, entry.row) else { return self.add(entry) };
        let fields = match &self.more().fields {
            Some(earlier) => earlier.followed_by(&later, entry.mapping),
            None => Some(later),
        };

        let is_combined = fields.is_some() && self.add(entry);
        if is_combined {
            self.more().fields = fields;
        }
        is_combined
    }

    /// Adds a row's amounts to the running totals. Returns false and changes nothing if a total does not fit
    /// its column, because it may still fit once it is added to the stored value.
    fn add<T: Table>(&mut self, entry: &FoldInput<'_, '_, T>) -> bool {
        let (columns, form) = (&entry.mapping.merge.sums, ColumnReadOptions::default());
        if !columns.iter().any(|column| entry.row.carries(*column)) {
            return true;
        }
        let amount = |column: usize| match entry.row.untyped_cell(entry.mapping, column)? {
            Value::Json(json) | Value::Formatted { json, .. } => {
                DecimalSum::parse(&value::number(json).ok()?)
            }
            _ => None,
        };
        let sums = &mut self.more().sums;
        if sums.is_empty() {
            sums.extend(columns.iter().map(|column| (amount(*column), Vec::new())));
            return true;
        }
        let added = columns.iter().zip(&*sums).map(|(column, (sum, _))| {
            let (sum, mut cell) = ((*sum)?.plus(amount(*column)?)?, Vec::with_capacity(24));
            entry.mapping.table.encode(*column, Cell::Json(&sum.to_string()), &form, &mut cell).ok()?;
            Some((Some(sum), cell))
        });
        added.collect::<Option<Vec<_>>>().map(|added| *sums = added).is_some()
    }
}

fn covers(groups: &RowGroups, later: RowPosition, earlier: RowPosition) -> bool {
    if later.group == earlier.group {
        return true;
    }
    let columns = |at: RowPosition| groups.groups().get(at.group).map_or(&[][..], |group| &group.columns);
    columns(earlier).iter().all(|column| columns(later).binary_search(column).is_ok())
}

/// Recounts a written or deleted record as collapsed into another one.
fn collapse(counts: &mut [Counts], counted: Option<CountedRecord>) {
    let Some(CountedRecord { part, deletes }) = counted else { return };
    let counts = &mut counts[part];
    *(if deletes { &mut counts.deleted } else { &mut counts.records }) -= 1;
    counts.collapsed += 1;
}
