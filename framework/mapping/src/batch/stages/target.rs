//! The changes that one stage has for one target, and the rules for which steps may join them.
//!
//! The [parent module](super) defines the terms.

use std::sync::Arc;

use oncesink_engine::BadRecord;

use super::PendingStep;
use crate::batch::by_key::BytesMap;
use crate::batch::changes::{Changes, RecordPosition, RowSet, SequencedRow};
use crate::batch::fold::KeyFolder;
use crate::batch::order::{ChangeSequence, OrderRules, WriteOrder};
use crate::dialect::mode::Mode;
use crate::map::mapping::Mapping;
use crate::route::step::{RowAction, RowStep, StepKind};
use crate::row::groups::{RowGroups, RowPosition};

/// The approximate number of bytes of encoded row per byte of Avro or Protobuf.
const ROW_BYTES_PER_BINARY_BYTE: usize = 2;

/// The place of a target that a step would overtake, relative to the step's own target.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Overtaken {
    /// Its table mapping comes later, so any step runs before its writes. It is taken to be a child table.
    LaterTarget,
    /// Its table mapping comes earlier, so only a step that removes rows runs before its changes.
    EarlierTarget,
}

/// The changes that the current stage has collected for one target.
pub(super) struct TargetStage<'m> {
    /// The passes in the order in which they are written. There is at least one.
    pub(super) passes: Vec<Pass<'m>>,
    /// The current pass of each key that has left the first.
    pub(super) pass_of_key: BytesMap<usize>,
    pub(super) rules: OrderRules,
    has_rows: bool,
    has_deletes: bool,
}

impl<'m> TargetStage<'m> {
    pub(super) fn new(rules: OrderRules) -> Self {
        let passes = Vec::with_capacity(1);
        Self { passes, pass_of_key: BytesMap::default(), rules, has_rows: false, has_deletes: false }
    }

    /// Prepares for a step in the pass with this index, and creates that pass if it is the next one. A new
    /// pass reserves memory for `first_pass_capacity` of records, and sets that number to zero.
    #[inline]
    pub(super) fn open_pass(
        &mut self,
        index: usize,
        pending: &PendingStep<'_, '_, 'm>,
        first_pass_capacity: &mut usize,
    ) {
        if index == self.passes.len() {
            let capacity = encoded_size(std::mem::take(first_pass_capacity), pending.step);
            self.passes.push(Pass::new(pending.mapping, capacity, pending.row.clears_version));
        }

        let pass = &mut self.passes[index];
        if !pending.mapping.spelled_columns.is_empty()
            && pass.examined_part.replace(pending.from.part) != Some(pending.from.part)
            && pending.mapping.must_keep_spellings_apart(pending.step.input.value)
        {
            pass.spelled_columns = &pending.mapping.spelled_columns;
        }

        self.has_deletes |= pending.removes_rows;
        self.has_rows |= !pending.removes_rows;
    }

    /// Sends the later steps with this key to the pass with this index.
    pub(super) fn move_key_to_pass(&mut self, key: &[u8], pass_index: usize) {
        *self.pass_of_key.entry(key) = pass_index;
    }

    /// Returns whether a step for the same target cannot join these changes.
    #[inline]
    pub(super) fn must_end_before(&self, pending: &PendingStep<'_, '_, '_>) -> bool {
        let PendingStep { step, row, removes_rows, .. } = *pending;

        // If a delete can affect rows with other keys, it must run after the earlier records and before the
        // later ones.
        let mixes_writes_and_deletes = if removes_rows { self.has_rows } else { self.has_deletes };

        step.action == RowAction::Truncate
            || self.passes[0].clears_versions != row.clears_version
            || (mixes_writes_and_deletes && step.mapping.table.deletes_reach_other_rows())
    }

    /// See [`CurrentStage::can_be_preceded_by`](super::current::CurrentStage::can_be_preceded_by). `target` is
    /// the index of these changes.
    pub(super) fn can_be_preceded_by(
        &self,
        pending: &PendingStep<'_, '_, '_>,
        target: usize,
        changes_rows: bool,
    ) -> bool {
        let (own, other) = (self.passes[0].mapping, pending.mapping);
        let changes_unknown_rows = own.is_statement()
            || self.passes[0].truncate.is_some()
            || (self.has_deletes && own.table.deletes_reach_other_rows())
            || (target != pending.target && Arc::ptr_eq(own.real_table(), other.real_table()));

        let observes_deletes = || {
            self.rules.order == WriteOrder::AllByRecord
                || other.table.deletes_reach_other_rows()
                || own.table.behaviour().may_refer_to(&*other.table)
        };
        !(changes_unknown_rows || (changes_rows && observes_deletes()))
    }

    /// Returns whether the result could differ if a step for another target ran before these changes.
    pub(super) fn must_not_be_overtaken(
        &self,
        pending: &PendingStep<'_, '_, '_>,
        overtaken: Overtaken,
    ) -> Result<bool, Box<BadRecord>> {
        let PendingStep { step, row, removes_rows, .. } = *pending;
        let pass = &self.passes[0];
        let mapping = step.mapping;

        // Two mappings of one table can swap only if they change different rows, in any order.
        if Arc::ptr_eq(pass.mapping.real_table(), mapping.real_table()) {
            return Ok(step.action == RowAction::Truncate
                || self.rules.order != WriteOrder::ByKey
                || !pass.leaves_row_unchanged(mapping, &row.key(step)?));
        }

        // A custom statement may touch any row.
        if mapping.is_statement() || pass.mapping.is_statement() {
            return Ok(true);
        }

        // A delete may touch the children of its row, unless the same record also clears those children.
        let is_cleared = pass.mapping.replaces() && step.input.is_taken_by(pass.mapping);
        // Each event of a route is a removal for the other routes, which must not cost a stage.
        let is_later_target = overtaken == Overtaken::LaterTarget && step.kind != StepKind::Removal;
        // The tables of a pattern are in the order of their names, which says nothing about parents.
        let pattern = |mapping: &Mapping| mapping.section.table_pattern().map(|pattern| pattern.index);
        let is_later_target =
            is_later_target && (pattern(mapping).is_none() || pattern(mapping) != pattern(pass.mapping));
        let may_be_child = || is_later_target || pass.mapping.table.behaviour().may_refer_to(&*mapping.table);
        Ok(removes_rows && self.has_rows && !is_cleared && may_be_child())
    }
}

/// Changes to one target, with at most one change for each key if they are folded.
pub(super) struct Pass<'m> {
    mapping: &'m Mapping,
    /// The encoded rows, grouped by the columns that they have.
    pub(super) groups: RowGroups,
    /// `None` if the rows are not folded by key.
    pub(super) fold: Option<KeyFolder>,
    /// The order of the rows across groups, if they are not folded.
    order: Vec<SequencedRow>,
    /// The source record of each row. It is kept only for a custom statement.
    sources: Vec<Vec<RecordPosition>>,
    /// The record that truncates the table before the other changes, and when it does so.
    truncate: Option<(RecordPosition, ChangeSequence)>,
    /// Whether the rows are snapshot events, for which the version column is written like any other.
    clears_versions: bool,
    /// See [`Changes::spelled_columns`].
    pub(super) spelled_columns: &'m [usize],
    /// The last batch part for which those were decided. The events of a partition have one source.
    examined_part: Option<usize>,
}

impl<'m> Pass<'m> {
    fn new(mapping: &'m Mapping, capacity: usize, clears_versions: bool) -> Self {
        Self {
            mapping,
            groups: RowGroups::with_capacity(capacity),
            fold: KeyFolder::new(mapping),
            order: Vec::new(),
            sources: Vec::new(),
            truncate: None,
            clears_versions,
            spelled_columns: &[],
            examined_part: None,
        }
    }

    /// Makes the pass begin with a truncation, which this record asks for.
    pub(super) fn truncate(&mut self, from: RecordPosition, sequence: ChangeSequence) {
        self.truncate = Some((from, sequence));
    }

    /// Adds a row of a mapping that does not write by key.
    #[inline]
    pub(super) fn append_write(
        &mut self,
        encoded: RowPosition,
        from: RecordPosition,
        sequence: ChangeSequence,
    ) {
        self.order.push(SequencedRow::new(RowSet::Writes, encoded.group, encoded.row, sequence));
        self.note_source(from);
    }

    /// Notes the record of a step that is not folded, if an error of a custom statement may have to name it.
    #[inline]
    pub(super) fn note_source(&mut self, from: RecordPosition) {
        if self.mapping.is_statement() {
            self.sources.push(vec![from]);
        }
    }

    pub(super) fn finish(self) -> Changes {
        let first_row_wins = self.mapping.mode == Mode::InsertIgnore && self.fold.is_none();
        let changes = match self.fold {
            Some(fold) => fold.finish(self.mapping, self.groups),
            None => Changes::from_all_rows(self.groups, self.order, self.sources),
        };

        let mut merge = self.mapping.merge.clone();
        if self.clears_versions {
            merge.version = None;
        }

        let is_statement = self.mapping.is_statement();
        let has_harmless_triggers = self.mapping.section.has_harmless_triggers;
        Changes {
            truncate: self.truncate,
            merge,
            first_row_wins,
            is_statement,
            has_harmless_triggers,
            spelled_columns: self.spelled_columns.to_vec(),
            ..changes
        }
    }

    /// Returns whether these changes certainly do not affect the row with this key.
    fn leaves_row_unchanged(&self, mapping: &Mapping, key: &[u8]) -> bool {
        let is_comparable = self.mapping.key == mapping.key
            && mapping.key.iter().all(|column| mapping.table.knows_equal_keys(*column));
        is_comparable
            && self.truncate.is_none()
            && !mapping.table.deletes_reach_other_rows()
            && self.fold.as_ref().is_some_and(|fold| !fold.has(key))
    }
}

/// Estimates the size of the encoded rows for records of this many bytes, from the format of a step's record.
fn encoded_size(record_bytes: usize, step: &RowStep<'_, '_>) -> usize {
    let is_binary = matches!(step.input.record.framed_value(), Ok(Some(_)));
    if is_binary { record_bytes * ROW_BYTES_PER_BINARY_BYTE } else { record_bytes }
}
