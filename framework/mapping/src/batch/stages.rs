//! Splits a batch into stages. A stage collects writes and deletes by target for as long as their order does
//! not matter.
//!
//! A *target* is a table together with one of its mappings, and a *step* is one write, delete or truncation that a
//! record asks for. Most batches have one stage, with one pass for each target.
//!
//! Invariant: the tables end up as if the records were applied one by one. Within a stage, the steps of each
//! target are folded, deletes run before writes, and targets are written in the order of their table
//! mappings. A step whose result would be changed by that reordering begins a new stage.
//!
//! A step that cannot be folded with the earlier steps of its key only moves that key to the target's next
//! *pass*. The first pass has every key of the stage, so the later passes lock no further rows.
//!
//! Every change remembers its position in the batch. If a table can observe the [order](super::order), the
//! changes of a stage are sorted by that position before they are written.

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
    pass_of_key: BytesMap<usize>,
    rules: OrderRules,
    has_rows: bool,
    has_deletes: bool,
}

impl<T: Table> TargetStage<'_, T> {
    fn new(rules: OrderRules) -> Self {
        let passes = Vec::with_capacity(1);
        Self { passes, pass_of_key: BytesMap::default(), rules, has_rows: false, has_deletes: false }
    }

    /// Returns whether a step for the same target cannot join these changes.
    #[inline]
    fn must_end_before(&self, step: &RowStep<'_, '_, T>, row: &RowBuilder<'_>, is_delete: bool) -> bool {
        // If a delete can affect rows with other keys, it must run after the earlier records and before the
        // later ones.
        let mixes_writes_and_deletes = if is_delete { self.has_rows } else { self.has_deletes };

        step.action == RowAction::Truncate
            || self.passes[0].clears_versions != row.clears_version
            || (mixes_writes_and_deletes && step.mapping.table.deletes_reach_other_rows())
    }

    /// Returns whether the result could differ if a step for another target ran before these changes.
    /// `is_later_target` says that the mapping of these changes follows that of the step.
    fn must_not_be_overtaken(
        &self,
        step: &RowStep<'_, '_, T>,
        row: &RowBuilder<'_>,
        is_delete: bool,
        is_later_target: bool,
    ) -> Result<bool, Box<BadRecord>> {
        let pass = &self.passes[0];
        let mapping = step.mapping;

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
        let may_be_child = || is_later_target || pass.mapping.table.behaviour().may_refer_to(&*mapping.table);
        Ok(is_delete && self.has_rows && !is_cleared && may_be_child())
    }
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
        Self {
            mapping,
            groups: RowGroups::with_capacity(capacity),
            fold: KeyFolder::new(mapping),
            order: Vec::new(),
            sources: Vec::new(),
            truncate: None,
            clears_versions,
        }
    }

    /// Adds a step of a mapping that does not write by key. A delete has no encoded row.
    #[inline]
    fn append(&mut self, encoded: Option<RowPosition>, from: RecordPosition, position: BatchPlace) {
        if let Some(RowPosition { group, row }) = encoded {
            self.order.push(PlacedRow::new(RowSet::Groups, group, row, position));
        }
        if self.mapping.is_statement() {
            self.sources.push(vec![from]);
        }
    }

    fn finish(self) -> Changes {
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
            ..changes
        }
    }

    /// Returns whether these changes certainly do not affect the row with this key.
    fn leaves_row_unchanged(&self, mapping: &Mapping<T>, key: &[u8]) -> bool {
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
    /// Whether an update of a deleted row is left for the database to reject.
    pub(crate) deletes_may_fail: bool,
    /// Whether each record has stages of its own, so that records are neither merged nor reordered.
    pub(crate) is_by_record: bool,
    /// The keys that the database treats as equal, although their bytes differ.
    equal_keys: &'m EqualKeys,

    /// The changes of the current stage, indexed by target.
    current: Vec<Option<TargetStage<'m, T>>>,
    /// The targets that have changes in the current stage.
    used_targets: Vec<usize>,
    /// The topic of the current stage, if it has several table mappings, whose order then matters.
    ordered_topic: Option<&'m TopicRoutes<T>>,
    /// The changes of the earlier stages, each with its target, in the order in which they are written.
    finished: Vec<(usize, Changes)>,

    /// The position of the current step in the batch.
    position: BatchPlace,
    /// A buffer for the key of the current step.
    key: Vec<u8>,
    /// The number of bytes to reserve for the first target, which is usually the only one.
    capacity: usize,

    /// The record counts of each batch part.
    counts: Vec<Counts>,
    /// The number of rows that each batch part has produced.
    rows: Vec<usize>,
    /// Whether any record had more than one step.
    has_multi_step_record: bool,
    /// Whether a bad record has left some of its steps in the stage. Errors that those steps may have caused
    /// in other records are not reported.
    has_partial_record: bool,
    bad: Vec<BadRecord>,
}

impl<'m, T: Table> StageBuilder<'m, T> {
    pub(crate) fn new(targets: usize, batch: &Batch, equal_keys: &'m EqualKeys) -> Self {
        let parts = batch.parts().len();
        Self {
            current: (0..targets).map(|_| None).collect(),
            used_targets: Vec::new(),
            position: BatchPlace::default(),
            deletes_may_fail: false,
            is_by_record: false,
            ordered_topic: None,
            finished: Vec::new(),
            equal_keys,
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
        let has_several_mappings = topic.mappings().nth(1).is_some();
        let ordered_topic = has_several_mappings.then_some(topic);
        if ordered_topic.map(std::ptr::from_ref) != self.ordered_topic.map(std::ptr::from_ref) {
            self.end_stage();
            self.ordered_topic = ordered_topic;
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
        records: &mut impl Iterator<Item = Record<'b>>,
    ) -> bool {
        let arena = RecordArena::default();
        let mut reader = RecordReader::new(topic, &arena);

        while !arena.is_full() {
            let Some(record) = records.next() else { return false };
            let from = RecordPosition { part: index, offset: record.offset() };
            let finished_before = self.finished.len();

            let mut steps = 0;
            let mut current_value = None;
            let outcome = reader.read(&record, |step, row| {
                self.count_step(index, step.action, steps == 0);

                // A record can hold several values, such as the lines of a CSV text.
                if current_value.replace(step.input.nth) != Some(step.input.nth) {
                    self.position.value += 1;
                }
                self.position.change += 1;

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
                for (_, changes) in &mut self.finished[finished_before..] {
                    changes.record = Some(from);
                }
            }
        }

        true
    }

    /// Counts the row of a step, and its record if this is the record's first step.
    #[inline]
    fn count_step(&mut self, part: usize, action: RowAction, is_first: bool) {
        if !is_first {
            self.has_multi_step_record = true;
        } else if matches!(action, RowAction::Delete | RowAction::Truncate) {
            self.counts[part].deleted += 1;
        } else {
            self.counts[part].records += 1;
        }

        self.rows[part] += usize::from(action == RowAction::Write);
    }

    /// Returns the changes of all stages, or the bad records if there are any.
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

        for (_, changes) in &mut self.finished {
            changes.is_one_each &= !self.has_multi_step_record;
            changes.has_multi_step_record = self.has_multi_step_record;
        }

        Ok(EncodedBatch { targets: self.finished, written })
    }

    /// Moves the changes of the current stage to `finished`.
    fn end_stage(&mut self) {
        self.used_targets.sort_unstable();
        let mut stage: Vec<(usize, Changes)> = Vec::with_capacity(self.used_targets.len());
        for target in self.used_targets.drain(..) {
            let Some(TargetStage { passes, rules, .. }) = self.current[target].take() else { continue };
            for (nth, pass) in passes.into_iter().enumerate() {
                let changes = Changes {
                    write_order: rules.order,
                    is_merged: rules.may_merge_rows,
                    stage: self.finished.len(),
                    is_first_pass: nth == 0,
                    ..pass.finish()
                };
                stage.push((target, changes));
            }
        }

        if self.ordered_topic.is_some() {
            // Parent tables come before their children, so the deletes run in reverse order.
            let deleting = stage.iter_mut().rev().filter(|(_, changes)| changes.has_deletes());
            self.finished.extend(deleting.map(|(target, changes)| (*target, changes.take_deletes())));
        }
        self.finished.extend(stage.into_iter().filter(|(_, changes)| !changes.is_empty()));
    }

    /// Returns the pass that has the latest change to the key of a step.
    #[inline]
    fn current_pass(&self, target: usize, step: &RowStep<'_, '_, T>, row: &RowBuilder<'_>) -> usize {
        let Some(stage) = self.current[target].as_ref().filter(|stage| stage.passes.len() > 1) else {
            return 0;
        };

        // An invalid key is reported when the step is encoded.
        let Ok(mut key) = row.key(step) else { return 0 };
        self.equal_keys.replace(target, &mut key);
        stage.pass_of_key.get(&key).copied().unwrap_or_default()
    }

    /// Adds a step to the pass that has its key, or to the next pass if it cannot be folded there.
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
        let is_delete = step.action != RowAction::Write && mapping.section.soft.is_none();

        if self.needs_new_stage(step, row, target, is_delete)? {
            self.end_stage();
        }

        let mut pass_index = self.current_pass(target, step, row);
        let mut can_move = false;
        // The loop runs at most twice, because a pass accepts any step whose key it does not have.
        loop {
            // With several table mappings, all deletes of a stage run before its first pass.
            if pass_index > 0 && is_delete && self.ordered_topic.is_some() {
                self.end_stage();
                pass_index = 0;
            }

            // Open the stage and the pass for this target.
            let stage = self.current[target].get_or_insert_with(|| {
                self.used_targets.push(target);
                TargetStage::new(OrderRules::new(topic, mapping))
            });
            if pass_index == stage.passes.len() {
                let capacity = encoded_size(std::mem::take(&mut self.capacity), step);
                stage.passes.push(Pass::new(mapping, capacity, row.clears_version));
            }
            stage.has_deletes |= is_delete;
            stage.has_rows |= !is_delete;

            // Encode the row. That is all for a truncation, and for a mapping that does not write by key.
            let pass = &mut stage.passes[pass_index];
            if step.action == RowAction::Truncate {
                pass.truncate = Some((from, self.position));
                return Ok(());
            }
            let encoded = if is_delete { None } else { Some(row.encode(step, &mut pass.groups)?) };
            let Some(fold) = &mut pass.fold else {
                pass.append(encoded, from, self.position);
                return Ok(());
            };

            // Fold it into the earlier changes of its key.
            let key = &mut self.key;
            match encoded {
                Some(encoded) => key_of(mapping, &pass.groups, encoded, key),
                None => *key = row.key(step)?,
            }
            self.equal_keys.replace(target, key);

            let counted = CountedRecord { part: from.part, deletes: step.action == RowAction::Delete };
            can_move |= stage.rules.first_row_can_move;
            let input = FoldInput {
                key,
                from,
                counted: step.is_sole().then_some(counted),
                mapping,
                row,
                position: self.position,
                rules: &stage.rules,
                can_move,
                is_first_pass: pass_index == 0,
            };

            match fold_step(fold, &input, step, encoded, &pass.groups, &mut self.counts)? {
                FoldOutcome::NeedsNextPass => {}
                FoldOutcome::EarlierRowStays => can_move = true,
                FoldOutcome::RowDeleted if self.deletes_may_fail => {}
                FoldOutcome::RowDeleted if !self.has_partial_record => {
                    return Err(Box::new(update_of_deleted_row(mapping, step)));
                }
                FoldOutcome::Merged | FoldOutcome::RowDeleted => return Ok(()),
            }

            pass_index += 1;
            *stage.pass_of_key.entry(key) = pass_index;
        }
    }

    /// Returns whether a step needs a new stage, because the current stage would reorder it with a step that
    /// it depends on.
    fn needs_new_stage(
        &self,
        step: &RowStep<'_, '_, T>,
        row: &RowBuilder<'_>,
        target: usize,
        is_delete: bool,
    ) -> Result<bool, Box<BadRecord>> {
        if self.current[target].as_ref().is_some_and(|stage| stage.must_end_before(step, row, is_delete)) {
            return Ok(true);
        }

        let Some(topic) = self.ordered_topic else { return Ok(false) };
        for &other in &topic.targets {
            // The step would overtake the changes of the later targets. A delete would overtake all writes.
            let is_later_target = other > target;
            if other == target || !(is_later_target || is_delete) {
                continue;
            }

            let Some(Some(stage)) = self.current.get(other) else { continue };
            if stage.must_not_be_overtaken(step, row, is_delete, is_later_target)? {
                return Ok(true);
            }
        }

        Ok(false)
    }
}

/// Estimates the size of the encoded rows for records of this many bytes, from the format of a step's record.
fn encoded_size<T>(record_bytes: usize, step: &RowStep<'_, '_, T>) -> usize {
    let is_binary = matches!(step.input.record.framed_value(), Ok(Some(_)));
    if is_binary { record_bytes * ROW_BYTES_PER_BINARY_BYTE } else { record_bytes }
}

/// Folds the row that was encoded, or a delete if there is no such row.
#[inline]
fn fold_step<T: Table>(
    fold: &mut KeyFolder,
    input: &FoldInput<'_, '_, T>,
    step: &RowStep<'_, '_, T>,
    encoded: Option<RowPosition>,
    groups: &RowGroups,
    counts: &mut [Counts],
) -> Result<FoldOutcome, Box<BadRecord>> {
    let row = input.row;
    Ok(match encoded {
        Some(encoded) => fold.put(input, encoded, missing_row_action(step, row), groups, counts),
        None => {
            let cells = fold.delete_columns().iter().map(|column| row.encoded(step, *column));
            let cells = cells.collect::<Result<Vec<_>, _>>()?;
            fold.delete(input, &cells, counts)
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
fn key_of<T: Table>(mapping: &Mapping<T>, groups: &RowGroups, encoded: RowPosition, key: &mut Vec<u8>) {
    key.clear();
    for column in &mapping.key {
        append_key(&*mapping.table, *column, groups.cell(encoded, *column).unwrap_or_default(), key);
    }
}

/// Returns what a step does if its row does not exist.
pub(crate) fn missing_row_action<T: Table>(
    step: &RowStep<'_, '_, T>,
    row: &RowBuilder<'_>,
) -> MissingRowAction {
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
