//! What is to be written into one target, as connectors read it.

use super::merge::Merge;
use super::rows::{Group, Groups, RowAt};

/// A record's place in the batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordAt {
    /// Index of the part.
    pub part: usize,
    /// The record's offset.
    pub offset: i64,
}

/// Some rows of a group, and where somebody asks, the records behind each.
#[derive(Clone, Debug, Default)]
pub(crate) struct Picked {
    pub(crate) rows: Vec<usize>,
    pub(crate) sources: Vec<Vec<RecordAt>>,
}

impl Picked {
    fn of<'c>(&'c self, group: &'c Group) -> Chosen<'c> {
        Chosen { group, rows: &self.rows, sources: &self.sources }
    }
}

/// What is to be written into one target: first the deletes, then the rows of each group. A truncate, updates beside the mode and a [`Merge`] come only of keys that
/// a [`TableConfig`](crate::plan::TableConfig) does not have.
#[derive(Debug)]
pub struct Changes {
    pub(crate) groups: Groups,
    /// By group.
    pub(crate) rows: Vec<Picked>,
    pub(crate) updates: Vec<Picked>,
    pub(crate) deletes: (Group, Picked),
    /// Of the deletes, those whose rows were to be changed before, and by which records.
    pub(crate) before: Picked,
    pub(crate) order: Vec<RowAt>,
    pub(crate) truncate: Option<RecordAt>,
    pub(crate) merge: Merge,
    pub(crate) is_one_each: bool,
}

/// The rows of a group that are to be written.
#[derive(Clone, Copy, Debug)]
pub struct Chosen<'c> {
    /// The group.
    pub group: &'c Group,
    /// Indices of its rows, in the order of writing.
    pub rows: &'c [usize],
    /// The records behind each of these rows; empty where nobody asks.
    pub sources: &'c [Vec<RecordAt>],
}

impl<'c> Chosen<'c> {
    /// The cells of the n-th row.
    pub fn cells(&self, nth: usize) -> super::rows::Cells<'c> {
        self.group.cells(self.rows.get(nth).copied().unwrap_or(usize::MAX))
    }

    /// Number of rows.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there is no row.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }
}

impl Changes {
    /// Nothing yet, of these rows.
    pub(crate) fn none(groups: Groups) -> Self {
        Self {
            rows: vec![Picked::default(); groups.groups().len()],
            updates: vec![Picked::default(); groups.groups().len()],
            groups,
            deletes: (Group::new(Vec::new(), 0), Picked::default()),
            before: Picked::default(),
            order: Vec::new(),
            truncate: None,
            merge: Merge::default(),
            is_one_each: false,
        }
    }

    /// Every row of every group, in the order in which it came. Where somebody asks, `order` is that of all groups together, and `sources` are those of the only one.
    pub(crate) fn all(groups: Groups, order: Vec<RowAt>, mut sources: Vec<Vec<RecordAt>>) -> Self {
        let rows = groups
            .groups()
            .iter()
            .map(|group| Picked { rows: (0..group.len()).collect(), sources: std::mem::take(&mut sources) });
        Self { rows: rows.collect(), order, is_one_each: true, ..Self::none(groups) }
    }

    /// Takes out what deletes, as changes of their own.
    pub(crate) fn take_deletes(&mut self) -> Self {
        let mut taken = Self {
            truncate: self.truncate.take(),
            before: std::mem::take(&mut self.before),
            merge: self.merge.clone(),
            ..Self::none(Groups::default())
        };
        std::mem::swap(&mut taken.deletes, &mut self.deletes);
        taken
    }

    /// The record by which all rows of the table are deleted, before anything else.
    pub fn truncate(&self) -> Option<RecordAt> {
        self.truncate
    }

    /// How rows and deletes meet the rows that are there.
    pub fn merge(&self) -> &Merge {
        &self.merge
    }

    /// Whether no record of the batch has more than one row, and the rows of a group stand in the order of their records.
    pub fn is_one_each(&self) -> bool {
        self.is_one_each
    }

    /// Rows that are deleted, but that records before the deleting one were to change: the mode wants them to be there. To be looked for before the deletes.
    pub fn changed_before_deletes(&self) -> Chosen<'_> {
        self.before.of(&self.deletes.0)
    }

    /// The rows of all groups one by one, in the order of their records: for `insert-ignore` without a key, where the first of two rows that exclude each other
    /// is the one that stays. Empty in all other modes.
    pub fn in_order(&self) -> impl Iterator<Item = (&Group, usize)> {
        self.order.iter().filter_map(|at| Some((self.groups.groups().get(at.group)?, at.row)))
    }

    /// The keys whose rows are deleted first. The group's columns are the key columns, and that of [`Merge::version`], which is null for a delete that has none.
    pub fn deletes(&self) -> Chosen<'_> {
        self.deletes.1.of(&self.deletes.0)
    }

    /// The rows that are written then, by the columns that they carry.
    pub fn groups(&self) -> impl Iterator<Item = Chosen<'_>> {
        self.chosen(&self.rows)
    }

    /// Rows of other keys that are written as in mode `update`, although the mode is `upsert`. Where one is not there its sources are bad; a soft delete has none.
    pub fn updates(&self) -> impl Iterator<Item = Chosen<'_>> {
        self.chosen(&self.updates)
    }

    fn chosen<'c>(&'c self, picked: &'c [Picked]) -> impl Iterator<Item = Chosen<'c>> {
        picked
            .iter()
            .zip(self.groups.groups())
            .map(|(picked, group)| picked.of(group))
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
        self.truncate.is_none()
            && self.deletes().is_empty()
            && self.groups().chain(self.updates()).next().is_none()
    }
}
