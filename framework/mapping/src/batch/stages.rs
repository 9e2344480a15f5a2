//! Splits a batch into stages. A stage collects writes and deletes by target for as long as their order does
//! not matter.
//!
//! Invariant: the tables end up as if the records were applied one by one. Within a stage, the steps of each
//! target are folded, deletes run before writes, and targets are written in the order of their table
//! mappings. A step whose result would be changed by that reordering begins a new stage.
//!
//! A step that cannot be folded with the earlier steps of its key only moves that key to the target's next
//! pass. The first pass has every key of the stage, so the later passes lock no further rows.
//!
//! Every change remembers its place in the batch. If a table can observe the [order](super::order), the changes
//! of a stage are sorted by that place before they are written.

use std::sync::Arc;

use oncesink_engine::{BadRecord, Batch, Counts, Part, Reason, Record, SinkError, Written};

use super::by_key::BytesMap;
use super::changes::{Changes, PlacedRow, RecordPosition, RowSet};
use super::encode::{EncodedBatch, append_key};
use super::equal_keys::EqualKeys;
use super::fold::{CountedRecord, FoldInput, FoldOutcome, KeyFolder, MissingRowAction};
use super::order::{BatchPlace, OrderRules, WriteOrder};
use super::rows::{RowGroups, RowPosition};
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::row::RowBuilder;
use crate::route::records::RecordReader;
use crate::route::step::{RecordResult, RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;
use crate::table::mode::Mode;

/// The approximate number of bytes of encoded row per byte of Avro or Protobuf.
const ROW_BYTES_PER_BINARY_BYTE: usize = 2;

/// The changes that the current stage has collected for one target.
struct TargetStage<'m, T> {
    /// The passes in the order in which they are written. There is at least one.
    passes: Vec<Pass<'m, T>>,
    /// The current pass of each key that has left the first.
    moved: BytesMap<usize>,
    rules: OrderRules,
    has_rows: bool,
    has_deletes: bool,
}

/// Changes to one target, with at most one change for each key if they are folded.
struct Pass<'m, T> {
    mapping: &'m Mapping<T>,
    groups: RowGroups,
    /// `None` if the rows are not folded by key.
    fold: Option<KeyFolder>,
    /// The order of the rows across groups, if they are not folded.
    order: Vec<PlacedRow>,
    /// The source record of each row. It is kept only for a custom statement.
    sources: Vec<Vec<RecordPosition>>,
    truncate: Option<(RecordPosition, BatchPlace)>,
    /// Whether the rows are snapshot events, for which the version column is written like any other.
    clears_versions: bool,
}

impl<'m, T: Table> Pass<'m, T> {
    fn new(mapping: &'m Mapping<T>, capacity: usize, clears_versions: bool) -> Self {
        let (groups, fold) = (RowGroups::with_capacity(capacity), KeyFolder::new(mapping));
        Self {
            mapping,
            groups,
            fold,
            order: Vec::new(),
            sources: Vec::new(),
            truncate: None,
            clears_versions,
        }
    }

    fn finish(self) -> Changes {
        let first_row_wins = self.mapping.mode == Mode::InsertIgnore && self.fold.is_none();
        let changes = match self.fold {
            Some(fold) => fold.finish(self.mapping, self.groups),
            None => Changes::from_all_rows(self.groups, self.order, self.sources),
        };
        let mut merge = self.mapping.merge.clone();
        merge.version = merge.version.filter(|_| !self.clears_versions);
        let is_statement = self.mapping.is_statement();
        let has_harmless_triggers = self.mapping.section.has_harmless_triggers;
        Changes {
            truncate: self.truncate,
            merge,
            first_row_wins,
            is_statement,
            has_harmless_triggers,
            ..changes
        }
    }

    /// Returns whether these changes certainly do not affect the row with this key.
    fn leaves_row_alone(&self, mapping: &Mapping<T>, key: &[u8]) -> bool {
        let is_comparable = self.mapping.key == mapping.key
            && mapping.key.iter().all(|column| mapping.table.knows_equal_keys(*column));
        is_comparable
            && self.truncate.is_none()
            && !mapping.table.deletes_reach_other_rows()
            && self.fold.as_ref().is_some_and(|fold| !fold.has(key))
    }
}

/// Encodes the records of a batch and sorts their changes into stages.
pub(crate) struct StageBuilder<'m, T> {
    /// The changes of the current stage, indexed by target.
    open: Vec<Option<TargetStage<'m, T>>>,
    /// The targets that have changes in the current stage.
    used: Vec<usize>,
    /// The place of the current step.
    place: BatchPlace,
    /// Whether an update of a deleted row is left for the database to reject.
    pub(crate) deletes_may_fail: bool,
    /// Whether each record has stages of its own, so that records are neither merged nor reordered.
    pub(crate) is_by_record: bool,
    /// The topic of the current stage, if it has several table mappings, whose order then matters.
    ordered: Option<&'m TopicRoutes<T>>,
    done: Vec<(usize, Changes)>,
    same: &'m EqualKeys,
    /// The number of bytes to reserve for the first target, which is usually the only one.
    capacity: usize,
    /// The record counts of each batch part. `rows` has the number of rows that each part produced.
    counts: Vec<Counts>,
    rows: Vec<usize>,
    /// Whether any record had more than one step.
    has_multi_step_record: bool,
    /// Whether a bad record has left some of its steps in the stage. Errors that those steps may have caused
    /// in other records are not reported.
    has_partial_record: bool,
    bad: Vec<BadRecord>,
    /// A buffer for the key of the current step.
    key: Vec<u8>,
}

impl<'m, T: Table> StageBuilder<'m, T> {
    pub(crate) fn new(targets: usize, batch: &Batch, same: &'m EqualKeys) -> Self {
        let parts = batch.parts().len();
        Self {
            open: (0..targets).map(|_| None).collect(),
            used: Vec::new(),
            place: BatchPlace::default(),
            deletes_may_fail: false,
            is_by_record: false,
            ordered: None,
            done: Vec::new(),
            same,
            capacity: batch.bytes(),
            counts: vec![Counts::default(); parts],
            rows: vec![0; parts],
            has_multi_step_record: false,
            has_partial_record: false,
            bad: Vec::new(),
            key: Vec::new(),
        }
    }

    /// Encodes the records of one batch part. Each record is counted once, according to its first step.
    pub(crate) fn encode_part(&mut self, topic: &'m TopicRoutes<T>, index: usize, part: &Part) {
        let ordered = Some(topic).filter(|topic| topic.mappings().nth(1).is_some());
        if ordered.map(std::ptr::from_ref) != self.ordered.map(std::ptr::from_ref) {
            self.end_stage();
            self.ordered = ordered;
        }
        let mut records = part.records();
        while self.encode_chunk(topic, index, &mut records) {}
    }

    /// Encodes records until the arena of decoded text is full and should be freed. Returns whether records
    /// may remain.
    fn encode_chunk<'b>(
        &mut self,
        topic: &'m TopicRoutes<T>,
        index: usize,
        part: &mut impl Iterator<Item = Record<'b>>,
    ) -> bool {
        let arena = RecordArena::default();
        let mut records = RecordReader::new(topic, &arena);
        while !arena.is_full() {
            let Some(record) = part.next() else { return false };
            let from = RecordPosition { part: index, offset: record.offset() };
            let earlier_changes = self.done.len();
            let mut steps = 0;
            let mut current_value = None;
            let outcome = records.read(&record, |step, row| {
                match step.action {
                    _ if steps > 0 => self.has_multi_step_record = true,
                    RowAction::Delete | RowAction::Truncate => self.counts[index].deleted += 1,
                    _ => self.counts[index].records += 1,
                }
                self.rows[index] += usize::from(step.action == RowAction::Write);
                if current_value.replace(step.input.nth) != Some(step.input.nth) {
                    self.place.value += 1;
                }
                self.place.change += 1;
                self.add_step(topic, step, row, from)?;
                steps += 1;
                Ok(())
            });
            match outcome {
                Ok(()) => self.counts[index].skipped += usize::from(steps == 0),
                Err(bad) => {
                    self.has_partial_record |= steps > 0;
                    self.bad.push(*bad);
                }
            }

            if self.is_by_record {
                self.end_stage();
                self.done[earlier_changes..].iter_mut().for_each(|(_, changes)| changes.record = Some(from));
            }
        }
        true
    }

    pub(crate) fn finish(mut self, batch: &Batch) -> Result<EncodedBatch, SinkError> {
        if !self.bad.is_empty() {
            return Err(SinkError::Bad(self.bad));
        }
        self.end_stage();
        let mut written = Written::default();
        for ((part, counts), rows) in batch.parts().iter().zip(&self.counts).zip(self.rows) {
            written.topic(&part.topic_partition().topic).add(counts);
            written.add_rows(&part.topic_partition().topic, rows);
        }
        for (_, changes) in &mut self.done {
            changes.is_one_each &= !self.has_multi_step_record;
            changes.has_multi_step_record = self.has_multi_step_record;
        }
        Ok(EncodedBatch { targets: self.done, written })
    }

    fn end_stage(&mut self) {
        self.used.sort_unstable();
        let mut stage: Vec<(usize, Changes)> = Vec::with_capacity(self.used.len());
        for target in self.used.drain(..) {
            let Some(TargetStage { passes, rules, .. }) = self.open[target].take() else { continue };
            for (nth, pass) in passes.into_iter().enumerate() {
                let changes = Changes {
                    write_order: rules.order,
                    is_merged: rules.may_merge_rows,
                    stage: self.done.len(),
                    is_first_pass: nth == 0,
                    ..pass.finish()
                };
                stage.push((target, changes));
            }
        }
        if self.ordered.is_some() {
            // Parent tables come before their children, so the deletes run in reverse order.
            let deleting = stage.iter_mut().rev().filter(|(_, changes)| changes.has_deletes());
            self.done.extend(deleting.map(|(target, changes)| (*target, changes.take_deletes())));
        }
        self.done.extend(stage.into_iter().filter(|(_, changes)| !changes.is_empty()));
    }

    /// Returns the pass that has the latest change to the key of a step.
    #[inline]
    fn current_pass(&self, target: usize, step: &RowStep<'_, '_, T>, row: &RowBuilder<'_>) -> usize {
        let Some(work) = self.open[target].as_ref().filter(|work| work.passes.len() > 1) else { return 0 };
        // An invalid key is reported when the step is encoded.
        let Ok(mut key) = row.key(step) else { return 0 };
        self.same.replace(target, &mut key);
        work.moved.get(&key).copied().unwrap_or_default()
    }

    fn add_step(
        &mut self,
        topic: &'m TopicRoutes<T>,
        step: &RowStep<'_, '_, T>,
        row: &RowBuilder<'_>,
        from: RecordPosition,
    ) -> RecordResult {
        let Some(mapping) = topic.sections[step.section].mapping() else { return Ok(()) };
        let target = topic.targets[step.section];
        // A soft delete is an update of the row.
        let deletes = step.action != RowAction::Write && mapping.section.soft.is_none();
        if self.needs_new_stage(step, row, target, deletes)? {
            self.end_stage();
        }

        let mut pass = self.current_pass(target, step, row);
        let mut can_move = false;
        // The loop runs at most twice, because a pass accepts any step whose key it does not have.
        loop {
            // With several table mappings, all deletes of a stage run before its first pass.
            if pass > 0 && deletes && self.ordered.is_some() {
                self.end_stage();
                pass = 0;
            }

            let stage = self.open[target].get_or_insert_with(|| {
                self.used.push(target);
                let passes = Vec::with_capacity(1);
                let rules = OrderRules::new(topic, mapping);
                TargetStage { passes, moved: BytesMap::default(), rules, has_rows: false, has_deletes: false }
            });
            if pass == stage.passes.len() {
                let is_binary = matches!(step.input.record.framed_value(), Ok(Some(_)));
                let capacity = std::mem::take(&mut self.capacity)
                    * if is_binary { ROW_BYTES_PER_BINARY_BYTE } else { 1 };
                stage.passes.push(Pass::new(mapping, capacity, row.clears_version));
            }
            if deletes {
                stage.has_deletes = true;
            } else {
                stage.has_rows = true;
            }

            let work = &mut stage.passes[pass];
            if step.action == RowAction::Truncate {
                work.truncate = Some((from, self.place));
                return Ok(());
            }

            let at = if deletes { None } else { Some(row.encode(step, &mut work.groups)?) };
            let Some(fold) = &mut work.fold else {
                work.order.extend(at.map(|at| PlacedRow::new(RowSet::Groups, at.group, at.row, self.place)));
                if mapping.is_statement() {
                    work.sources.push(vec![from]);
                }
                return Ok(());
            };

            let key = &mut self.key;
            match at {
                Some(at) => key_of(mapping, &work.groups, at, key),
                None => *key = row.key(step)?,
            }
            self.same.replace(target, key);

            let counted = step
                .is_sole()
                .then_some(CountedRecord { part: from.part, deletes: step.action == RowAction::Delete });
            can_move |= stage.rules.first_row_can_move;
            let entry = FoldInput {
                key,
                from,
                counted,
                mapping,
                row,
                place: self.place,
                rules: &stage.rules,
                can_move,
                is_first_pass: pass == 0,
            };

            match fold_step(fold, &entry, step, at, &work.groups, &mut self.counts)? {
                FoldOutcome::NeedsNextPass => {}
                FoldOutcome::EarlierRowStays => can_move = true,
                FoldOutcome::RowDeleted if self.deletes_may_fail => {}
                FoldOutcome::RowDeleted if !self.has_partial_record => {
                    return Err(Box::new(update_of_deleted_row(mapping, step)));
                }
                FoldOutcome::Merged | FoldOutcome::RowDeleted => return Ok(()),
            }
            pass += 1;
            *stage.moved.entry(key) = pass;
        }
    }

    /// Returns whether a step needs a new stage, because the current stage would reorder it with a step that
    /// it depends on.
    fn needs_new_stage(
        &self,
        step: &RowStep<'_, '_, T>,
        row: &RowBuilder<'_>,
        target: usize,
        deletes: bool,
    ) -> Result<bool, Box<BadRecord>> {
        let (mapping, truncates) = (step.mapping, step.action == RowAction::Truncate);
        // If a delete can affect rows with other keys, it must run after the earlier records and before the
        // later ones.
        let apart = mapping.table.deletes_reach_other_rows();
        if self.open[target].as_ref().is_some_and(|work| {
            truncates
                || work.passes[0].clears_versions != row.clears_version
                || (apart && if deletes { work.has_rows } else { work.has_deletes })
        }) {
            return Ok(true);
        }

        for other in self
            .ordered
            .iter()
            .flat_map(|topic| &topic.targets)
            .filter(|other| **other != target && (**other > target || deletes))
        {
            let Some(Some(stage)) = self.open.get(*other) else { continue };
            let work = &stage.passes[0];
            let matters = if Arc::ptr_eq(work.mapping.real_table(), mapping.real_table()) {
                truncates
                    || stage.rules.order != WriteOrder::ByKey
                    || !work.leaves_row_alone(mapping, &row.key(step)?)
            } else {
                // A custom statement may touch any row. A delete may touch the children of its row, unless
                // the same record also clears those children.
                let is_cleared = work.mapping.replaces() && step.input.is_taken_by(work.mapping);
                let may_be_child =
                    || *other > target || work.mapping.table.behaviour().may_refer_to(&*mapping.table);
                mapping.is_statement()
                    || work.mapping.is_statement()
                    || (deletes && stage.has_rows && !is_cleared && may_be_child())
            };
            if matters {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Folds the row that is encoded at `at`, or a delete if there is no such row.
#[inline]
fn fold_step<T: Table>(
    fold: &mut KeyFolder,
    entry: &FoldInput<'_, '_, T>,
    step: &RowStep<'_, '_, T>,
    at: Option<RowPosition>,
    groups: &RowGroups,
    counts: &mut [Counts],
) -> Result<FoldOutcome, Box<BadRecord>> {
    let row = entry.row;
    Ok(match at {
        Some(at) => fold.put(entry, at, row_op(step, row), groups, counts),
        None => {
            let cells = fold.delete_columns().iter().map(|column| row.encoded(step, *column));
            let cells = cells.collect::<Result<Vec<_>, _>>()?;
            fold.delete(entry, &cells, counts)
        }
    })
}

/// Rejects a step that updates a row which an earlier step has deleted.
fn update_of_deleted_row<T: Table>(mapping: &Mapping<T>, step: &RowStep<'_, '_, T>) -> BadRecord {
    let message = format!("no row of {} has this key: it was deleted just before", mapping.table.display());
    mapping.bad_record(step.input.record, Reason::MissingRow, message, None)
}

/// Replaces the content of `key` with the key of an encoded row.
#[inline]
fn key_of<T: Table>(mapping: &Mapping<T>, groups: &RowGroups, at: RowPosition, key: &mut Vec<u8>) {
    key.clear();
    for column in &mapping.key {
        append_key(&*mapping.table, *column, groups.cell(at, *column).unwrap_or_default(), key);
    }
}

/// Returns what a step does if its row does not exist.
pub(crate) fn row_op<T: Table>(step: &RowStep<'_, '_, T>, row: &RowBuilder<'_>) -> MissingRowAction {
    let mapping = step.mapping;
    let is_whole = || {
        mapping
            .table
            .columns()
            .iter()
            .enumerate()
            .all(|(index, column)| !column.required || row.carries(index))
    };
    match step.action {
        // A soft delete that arrives before its row inserts a row to hold its version, provided that it has
        // all required columns.
        RowAction::Delete if mapping.mode == Mode::Upsert && row.version.is_some() && is_whole() => {
            MissingRowAction::Upsert
        }
        RowAction::Delete => MissingRowAction::UpdateIfExists,
        _ if mapping.mode == Mode::Update || row.is_partial || row.omitted_required.is_some() => {
            MissingRowAction::Update
        }
        _ => MissingRowAction::Upsert,
    }
}
