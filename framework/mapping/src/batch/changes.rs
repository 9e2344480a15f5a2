//! The changes that a batch makes to one target table, in the form that connectors read.

use oncesink_engine::internal::Decision;

use super::order::{ChangeSequence, WriteOrder};
use crate::map::merge::MergeRules;
use crate::row::groups::{RowGroup, RowGroups, RowPosition};

/// The index of the only group that the sets of deletes have.
pub(crate) const DELETES_GROUP: usize = 0;

/// The position of a record in its batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordPosition {
    /// The index of the batch part that contains the record.
    pub part: usize,
    /// The record's offset.
    pub offset: i64,
}

/// A selection of rows from a group. The source records of each row are kept only if an error may have to
/// name them.
#[derive(Clone, Debug, Default)]
pub(crate) struct RowSelection {
    pub(crate) rows: Vec<usize>,
    pub(crate) sources: Vec<Vec<RecordPosition>>,
}

impl RowSelection {
    fn in_group<'c>(&'c self, group: &'c RowGroup) -> SelectedRows<'c> {
        SelectedRows { group, rows: &self.rows, sources: &self.sources }
    }
}

/// One of the sets of rows that [`Changes`] has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RowSet {
    /// The keys of deletes whose rows must exist, because a record has updated them before the delete.
    ChangedBeforeDeletes,
    /// The keys of the rows to delete.
    Deletes,
    /// The rows that update an existing row and are never inserted, whatever the mode is.
    UpdateOnly,
    /// The rows that are written as the mode says.
    Writes,
}

/// The `nth` row that a set has selected from a group, with its sequence in the batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SequencedRow {
    pub(crate) set: RowSet,
    pub(crate) group: usize,
    pub(crate) nth: usize,
    pub(crate) sequence: ChangeSequence,
}

impl SequencedRow {
    pub(crate) const fn new(set: RowSet, group: usize, nth: usize, sequence: ChangeSequence) -> Self {
        Self { set, group, nth, sequence }
    }
}

/// How some changes find their rows, if that is not by the key of their target.
///
/// A row is *own* if it agrees with a change in both lists of columns. Unless `spared` is empty, a delete
/// leaves its own row, and a lookup finds nothing if its own row exists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RowSearch {
    /// The columns that a row must agree in. Several rows can.
    pub(crate) key: Vec<usize>,
    pub(crate) spared: Vec<usize>,
}

impl RowSearch {
    /// Returns a search by `key`, whose own row also agrees in the columns `own`.
    pub(crate) fn new(key: &[usize], own: &[usize]) -> Self {
        Self {
            key: key.to_vec(),
            spared: own.iter().copied().filter(|column| !key.contains(column)).collect(),
        }
    }

    pub(crate) fn columns(&self) -> Vec<usize> {
        [&self.key[..], &self.spared].concat()
    }
}

/// The changes to write to one target table: first the deletes, then the rows of each group.
#[derive(Debug)]
pub struct Changes {
    pub(crate) groups: RowGroups,
    /// The rows to write, indexed by group.
    pub(crate) rows: Vec<RowSelection>,
    pub(crate) updates: Vec<RowSelection>,
    /// The encoded keys from which `deletes` and `before` select.
    pub(crate) deleted_keys: RowGroup,
    pub(crate) deletes: RowSelection,
    /// The deleted rows that earlier records of the batch updated, with those records.
    pub(crate) before: RowSelection,
    /// The rows of all sets. They are in the order of their keys if they are folded, and otherwise in the
    /// order of their records.
    pub(crate) all_rows: Vec<SequencedRow>,
    pub(crate) write_order: WriteOrder,
    /// Whether the records of a key were merged where that was possible.
    pub(crate) is_merged: bool,
    /// Whether the mapping declares the triggers of its table harmless.
    pub(crate) has_harmless_triggers: bool,
    /// Whether these are the rows of `insert-ignore` without a key.
    pub(crate) first_row_wins: bool,
    pub(crate) truncate: Option<(RecordPosition, ChangeSequence)>,
    pub(crate) merge: MergeRules,
    /// See [`Changes::is_one_each`].
    pub(crate) has_one_row_per_record: bool,
    /// Whether the rows are the parameters of a custom statement.
    pub(crate) is_statement: bool,
    /// Whether some record of the batch has several steps.
    pub(crate) has_multi_step_record: bool,
    /// If the rows of `before` must not exist, the decision that their records otherwise need. Such changes
    /// have nothing else.
    pub(crate) lookup: Option<Decision>,
    pub(crate) search: Option<RowSearch>,
    /// Whether some record of the batch has an [inferred](crate::route::step::StepKind) delete.
    pub(crate) has_inferred_delete: bool,
    /// See [`Changes::spelled_columns`].
    pub(crate) spelled_columns: Vec<usize>,
    /// A number that the changes of one stage share.
    pub(crate) stage: usize,
    /// Whether these changes are the first of their keys in the stage.
    pub(crate) is_first_pass: bool,
    /// The record that makes these changes, if the batch was encoded record by record.
    pub(crate) record: Option<RecordPosition>,
}

/// The rows of a group that are to be written.
#[derive(Clone, Copy, Debug)]
pub struct SelectedRows<'c> {
    /// The group that holds the encoded rows.
    pub group: &'c RowGroup,
    /// The indices of the rows within the group, in the order in which they are written.
    pub rows: &'c [usize],
    /// The source records of each row. The slice is empty if no error can have to name them.
    pub sources: &'c [Vec<RecordPosition>],
}

impl<'c> SelectedRows<'c> {
    /// Returns the cells of the `nth` row.
    pub fn cells(&self, nth: usize) -> crate::row::groups::EncodedCellIter<'c> {
        self.group.cells(self.rows.get(nth).copied().unwrap_or(usize::MAX))
    }

    /// Returns the number of rows.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Returns whether there are no rows.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }
}

impl Changes {
    /// Returns empty changes, for which the caller then selects rows from `groups`.
    pub(crate) fn empty(groups: RowGroups) -> Self {
        Self {
            rows: vec![RowSelection::default(); groups.groups().len()],
            updates: vec![RowSelection::default(); groups.groups().len()],
            groups,
            deleted_keys: RowGroup::EMPTY,
            deletes: RowSelection::default(),
            before: RowSelection::default(),
            all_rows: Vec::new(),
            truncate: None,
            merge: MergeRules::default(),
            has_one_row_per_record: false,
            has_multi_step_record: false,
            write_order: WriteOrder::ByKey,
            is_merged: true,
            has_harmless_triggers: false,
            first_row_wins: false,
            is_statement: false,
            lookup: None,
            search: None,
            has_inferred_delete: false,
            spelled_columns: Vec::new(),
            stage: 0,
            is_first_pass: true,
            record: None,
        }
    }

    /// Returns changes that write every row of every group in the given order. `sources` belongs to the rows
    /// of the first group, and may be empty.
    pub(crate) fn from_all_rows(
        groups: RowGroups,
        order: Vec<SequencedRow>,
        mut sources: Vec<Vec<RecordPosition>>,
    ) -> Self {
        let rows = groups.groups().iter().map(|group| RowSelection {
            rows: (0..group.len()).collect(),
            sources: std::mem::take(&mut sources),
        });
        Self { rows: rows.collect(), all_rows: order, has_one_row_per_record: true, ..Self::empty(groups) }
    }

    /// Adds an encoded row to a set, so that it is written.
    #[inline]
    pub(crate) fn add_row(&mut self, set: RowSet, position: RowPosition, sequence: ChangeSequence) {
        let selection = self.selection_mut(set, position.group);
        let nth = selection.rows.len();
        selection.rows.push(position.row);
        self.all_rows.push(SequencedRow::new(set, position.group, nth, sequence));
    }

    /// Adds a row that must exist in the table, with the records that are bad if it does not. The rows that a
    /// set has from one group are added either all by this method, or all by [`Self::add_row`].
    pub(crate) fn add_required_row(
        &mut self,
        set: RowSet,
        position: RowPosition,
        sequence: ChangeSequence,
        records_requiring_row: Vec<RecordPosition>,
    ) {
        self.add_row(set, position, sequence);
        self.selection_mut(set, position.group).sources.push(records_requiring_row);
    }

    #[inline]
    fn selection_mut(&mut self, set: RowSet, group: usize) -> &mut RowSelection {
        match set {
            RowSet::ChangedBeforeDeletes => &mut self.before,
            RowSet::Deletes => &mut self.deletes,
            RowSet::UpdateOnly => &mut self.updates[group],
            RowSet::Writes => &mut self.rows[group],
        }
    }

    /// Merges encoded rows as [`RowGroups::merge`] does. The result is in no set yet.
    pub(crate) fn merge_rows(&mut self, columns: usize, rows: &[RowPosition], key: &[usize]) -> RowPosition {
        let merged = self.groups.merge(columns, rows, key);

        self.select_new_groups();
        merged
    }

    /// Gives each group its own selections, after a row may have begun a new one.
    pub(crate) fn select_new_groups(&mut self) {
        for selections in [&mut self.rows, &mut self.updates] {
            selections.resize_with(self.groups.groups().len(), Default::default);
        }
    }

    /// Returns the rows that a set has selected from a group.
    #[inline]
    pub(crate) fn selected(&self, set: RowSet, group: usize) -> SelectedRows<'_> {
        match set {
            RowSet::ChangedBeforeDeletes => self.changed_before_deletes(),
            RowSet::Deletes => self.deletes(),
            RowSet::UpdateOnly => self.updates[group].in_group(&self.groups.groups()[group]),
            RowSet::Writes => self.rows[group].in_group(&self.groups.groups()[group]),
        }
    }

    pub(crate) fn has_deletes(&self) -> bool {
        self.truncate.is_some() || !self.deletes().is_empty()
    }

    /// Removes the truncate and the deletes, and returns them as separate changes.
    pub(crate) fn take_deletes(&mut self) -> Self {
        let is_delete =
            |row: &mut SequencedRow| matches!(row.set, RowSet::ChangedBeforeDeletes | RowSet::Deletes);
        let mut taken = Self {
            all_rows: self.all_rows.extract_if(.., is_delete).collect(),
            write_order: self.write_order,
            stage: self.stage,
            spelled_columns: self.spelled_columns.clone(),
            truncate: self.truncate.take(),
            before: std::mem::take(&mut self.before),
            merge: self.merge.clone(),
            ..Self::empty(RowGroups::default())
        };
        std::mem::swap(&mut taken.deleted_keys, &mut self.deleted_keys);
        std::mem::swap(&mut taken.deletes, &mut self.deletes);
        taken
    }

    /// Returns the record that truncates the table, if there is one. The truncate must run before all other
    /// changes.
    pub fn truncate(&self) -> Option<RecordPosition> {
        self.truncate.map(|(record, _)| record)
    }

    /// Returns how the rows and deletes are combined with existing rows.
    pub fn merge(&self) -> &MergeRules {
        &self.merge
    }

    /// Returns the columns in which a change must not meet a row that is equal only through its collation.
    #[doc(hidden)]
    pub fn spelled_columns(&self) -> &[usize] {
        &self.spelled_columns
    }

    /// Returns whether every record of the batch has at most one row, and the rows of each group are in
    /// record order.
    pub fn is_one_each(&self) -> bool {
        self.has_one_row_per_record
    }

    /// Returns the deleted rows that earlier records of the batch updated. Those updates require the rows to
    /// exist, so the connector must check for them before it runs the deletes.
    pub fn changed_before_deletes(&self) -> SelectedRows<'_> {
        self.before.in_group(&self.deleted_keys)
    }

    /// Returns the rows of all groups in record order.
    ///
    /// This order is needed for `insert-ignore` without a key, where the first of two conflicting rows wins.
    /// The iterator is empty in all other modes.
    pub fn in_order(&self) -> impl Iterator<Item = (&RowGroup, usize)> {
        self.all_rows
            .iter()
            .take_while(|_| self.first_row_wins)
            .map(|row| (&self.groups.groups()[row.group], row.nth))
    }

    /// Returns the keys of the rows to delete, before any row is written. The group has the key columns and
    /// the [`MergeRules::version`] column, which is null for a delete without a version.
    pub fn deletes(&self) -> SelectedRows<'_> {
        self.deletes.in_group(&self.deleted_keys)
    }

    /// Returns the rows to write after the deletes, grouped by the columns that they have values for.
    pub fn groups(&self) -> impl Iterator<Item = SelectedRows<'_>> {
        self.chosen(&self.rows)
    }

    /// Returns the rows that must be written as in `update` mode although the mode is `upsert`. Their keys
    /// differ from those in [`Changes::groups`]. If such a row does not exist, its source records are bad
    /// records. A soft delete has no source records, so its row may be missing.
    pub fn updates(&self) -> impl Iterator<Item = SelectedRows<'_>> {
        self.chosen(&self.updates)
    }

    fn chosen<'c>(&'c self, picked: &'c [RowSelection]) -> impl Iterator<Item = SelectedRows<'c>> {
        picked
            .iter()
            .zip(self.groups.groups())
            .map(|(picked, group)| picked.in_group(group))
            .filter(|chosen| !chosen.is_empty())
    }

    /// Returns a name for each kind of statement that these changes need.
    pub(crate) fn kinds(&self) -> impl Iterator<Item = &'static str> {
        let kinds = [
            ("truncate", self.truncate.is_some()),
            ("delete", !self.deletes().is_empty()),
            ("write", self.groups().next().is_some()),
            ("update", self.updates().next().is_some()),
        ];
        kinds.into_iter().filter_map(|(kind, is_needed)| is_needed.then_some(kind))
    }

    /// Whether there is nothing to do.
    pub fn is_empty(&self) -> bool {
        !self.has_deletes() && self.groups().chain(self.updates()).next().is_none()
    }
}
