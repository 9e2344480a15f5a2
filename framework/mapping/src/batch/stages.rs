//! Splits a batch into *stages*, which are written one after another. A stage collects writes and deletes for
//! as long as their order does not matter.
//!
//! - A *target* is a table together with one of its mappings.
//! - A *step* is a [`RowStep`]: one write, delete or truncation that a record asks for.
//! - To [*fold*](super::fold) steps is to merge those with the same key into one net change.
//! - A *pass* holds the folded steps of one target. Most batches have one stage, with one pass for each
//!   target.
//! - A write *can be postponed* if nothing depends on when it happens, so that it may be merged with a later
//!   write of its key. For example, the first write of a key cannot be postponed if the database generates
//!   the next ID for its row, because the rows would then get their IDs in another order.
//!
//! Invariant: the tables end up as if the records were applied one by one. Within a stage, the steps of each
//! target are folded, deletes run before writes, and targets are written in the order of their table
//! mappings. A step whose result would be changed by that reordering begins a new stage.
//!
//! A step that cannot be folded with the earlier steps of its key only moves that key to the target's next
//! pass. For example, if the second write of key 1 cannot be folded, the writes of keys 1, 2, 1, 3 become a
//! pass with 1, 2, 3 and a pass with 1. The first pass has every key of the stage, so later ones lock no
//! further rows.
//!
//! Every change has a [`ChangeSequence`]. If a table can observe the [order](super::order), the changes of a
//! stage are sorted by it before they are written.

mod target;

use oncesink_engine::{BadRecord, Batch, Counts, Part, Reason, Record, SinkError, Written};

use self::target::TargetStage;
use super::changes::{Changes, RecordPosition};
use super::encode::{EncodedBatch, append_key};
use super::equal_keys::EqualKeys;
use super::fold::{CountedRecord, FoldInput, FoldOutcome, KeyFolder, MissingRowAction};
use super::order::{ChangeSequence, OrderRules};
use super::rows::{RowGroups, RowPosition};
use crate::decode::arena::RecordArena;
use crate::map::mapping::Mapping;
use crate::map::row::RowBuilder;
use crate::route::records::RecordReader;
use crate::route::step::{RecordResult, RowAction, RowStep};
use crate::route::topic::TopicRoutes;
use crate::table::column::Table;
use crate::table::mode::Mode;

/// A step that is being added to a stage, with its row and its origin.
struct PendingStep<'s, 'b, 'm, T> {
    step: &'s RowStep<'s, 'b, T>,
    row: &'s RowBuilder<'b>,
    topic: &'m TopicRoutes<T>,
    mapping: &'m Mapping<T>,
    target: usize,
    /// The record that the step comes from.
    from: RecordPosition,
    /// Whether the step removes rows. A soft delete does not, because it is an update.
    is_delete: bool,
}

/// What remains to be done for a step after it was offered to a pass.
#[derive(PartialEq, Eq)]
enum Placement {
    Done,
    NextPass,
}

/// Encodes the records of a batch and sorts their changes into stages.
pub(crate) struct StageBuilder<'m, T> {
    /// Whether an update of a row that the batch has deleted is sent to the database, instead of being
    /// reported as a bad record here.
    pub(crate) leaves_missing_rows_to_database: bool,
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

    /// When the current step occurs in the batch.
    sequence: ChangeSequence,
    /// A buffer for the key of the current step.
    key: Vec<u8>,
    /// The bytes that the first pass reserves, which is usually the only pass. It is zero afterwards.
    first_pass_capacity: usize,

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
            sequence: ChangeSequence::default(),
            leaves_missing_rows_to_database: false,
            is_by_record: false,
            ordered_topic: None,
            finished: Vec::new(),
            equal_keys,
            first_pass_capacity: batch.bytes(),
            counts: vec![Counts::default(); parts],
            rows: vec![0; parts],
            has_multi_step_record: false,
            has_partial_record: false,
            bad: Vec::new(),
            key: Vec::new(),
        }
    }

    /// Encodes the records of one batch part. Each record is counted once, according to its first step.
    pub(crate) fn encode_part(&mut self, topic: &'m TopicRoutes<T>, part_index: usize, part: &Part) {
        let has_several_mappings = topic.mappings().nth(1).is_some();
        let ordered_topic = has_several_mappings.then_some(topic);
        if !self.is_same_ordered_topic(ordered_topic) {
            self.end_stage();
            self.ordered_topic = ordered_topic;
        }

        let mut records = part.records();
        while self.encode_chunk(topic, part_index, &mut records) {}
    }

    fn is_same_ordered_topic(&self, other: Option<&TopicRoutes<T>>) -> bool {
        match (self.ordered_topic, other) {
            (Some(current), Some(other)) => std::ptr::eq(current, other),
            (None, None) => true,
            _ => false,
        }
    }

    /// Encodes records until the arena of decoded text is full and should be freed. Returns whether records
    /// may remain.
    fn encode_chunk<'b>(
        &mut self,
        topic: &'m TopicRoutes<T>,
        part_index: usize,
        records: &mut impl Iterator<Item = Record<'b>>,
    ) -> bool {
        let arena = RecordArena::default();
        let mut reader = RecordReader::new(topic, &arena);

        while !arena.is_full() {
            let Some(record) = records.next() else { return false };
            let from = RecordPosition { part: part_index, offset: record.offset() };
            let finished_before = self.finished.len();

            let mut steps = 0;
            let mut current_value = None;
            let outcome = reader.read(&record, |step, row| {
                self.count_step(part_index, step.action, steps == 0);

                // A record can hold several values, such as the lines of a CSV text.
                if current_value != Some(step.input.nth) {
                    current_value = Some(step.input.nth);
                    self.sequence.value_number += 1;
                }
                self.sequence.change_number += 1;

                self.add_step(topic, step, row, from)?;
                steps += 1;
                Ok(())
            });

            self.note_record_outcome(part_index, outcome, steps);
            if self.is_by_record {
                self.end_stages_of_record(from, finished_before);
            }
        }

        true
    }

    /// Counts a record without steps as skipped, or keeps the error of a bad record.
    #[inline]
    fn note_record_outcome(&mut self, part_index: usize, outcome: RecordResult, added_steps: usize) {
        match outcome {
            Ok(()) if added_steps == 0 => self.counts[part_index].skipped += 1,
            Ok(()) => {}
            Err(bad) => {
                self.has_partial_record |= added_steps > 0;
                self.bad.push(*bad);
            }
        }
    }

    /// Ends the current stage, and marks the changes from `finished[first]` on as those of this record.
    fn end_stages_of_record(&mut self, record: RecordPosition, first: usize) {
        self.end_stage();
        for (_, changes) in &mut self.finished[first..] {
            changes.record = Some(record);
        }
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

        if action == RowAction::Write {
            self.rows[part] += 1;
        }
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
            changes.has_one_row_per_record &= !self.has_multi_step_record;
            changes.has_multi_step_record = self.has_multi_step_record;
        }

        Ok(EncodedBatch { targets: self.finished, written })
    }

    /// Moves the changes of the current stage to `finished`.
    fn end_stage(&mut self) {
        // The targets are numbered in the order of their table mappings.
        self.used_targets.sort_unstable();

        let mut stage: Vec<(usize, Changes)> = Vec::with_capacity(self.used_targets.len());
        for target in self.used_targets.drain(..) {
            let Some(TargetStage { passes, rules, .. }) = self.current[target].take() else { continue };
            for (nth, pass) in passes.into_iter().enumerate() {
                let changes = Changes {
                    write_order: rules.order,
                    is_merged: rules.may_merge_rows,
                    // The index of the stage's first changes serves as its ID.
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

    /// Adds a step to the pass that has its key, or to the next pass if it cannot be folded there.
    fn add_step<'b>(
        &mut self,
        topic: &'m TopicRoutes<T>,
        step: &RowStep<'_, 'b, T>,
        row: &RowBuilder<'b>,
        from: RecordPosition,
    ) -> RecordResult {
        let Some(mapping) = topic.sections[step.section].mapping() else { return Ok(()) };
        let target = topic.targets[step.section];
        let is_delete = step.action != RowAction::Write && mapping.section.soft.is_none();
        let pending = PendingStep { step, row, topic, mapping, target, from, is_delete };

        if self.needs_new_stage(&pending)? {
            self.end_stage();
        }

        let mut pass_index = self.current_pass(&pending);
        let mut can_be_postponed = false;
        // The loop runs at most twice, because a pass accepts any step whose key it does not have.
        loop {
            // With several table mappings, all deletes of a stage run before its first pass. A delete that
            // must follow a pass therefore needs a new stage.
            if pass_index > 0 && is_delete && self.ordered_topic.is_some() {
                self.end_stage();
                pass_index = 0;
            }

            let outcome = self.offer_to_pass(&pending, pass_index, can_be_postponed)?;
            if self.placement_after(outcome, &pending)? == Placement::Done {
                return Ok(());
            }

            // Only the first write of a key must keep its position. That write stays in this pass, so this
            // step may be merged with later ones in the next pass.
            can_be_postponed |= outcome == FoldOutcome::EarlierRowNotPostponable;
            pass_index += 1;
            self.move_key_to_pass(target, pass_index);
        }
    }

    /// Returns whether a step needs a new stage, because the current stage would reorder it with a step that
    /// it depends on.
    fn needs_new_stage(&self, pending: &PendingStep<'_, '_, 'm, T>) -> Result<bool, Box<BadRecord>> {
        if self.current[pending.target].as_ref().is_some_and(|stage| stage.must_end_before(pending)) {
            return Ok(true);
        }

        let Some(topic) = self.ordered_topic else { return Ok(false) };
        for &other in &topic.targets {
            // The step would overtake the changes of the later targets. A delete would overtake all writes.
            let is_later_target = other > pending.target;
            let would_overtake = other != pending.target && (is_later_target || pending.is_delete);
            if !would_overtake {
                continue;
            }

            // A target without changes in the current stage cannot be overtaken.
            let Some(Some(stage)) = self.current.get(other) else { continue };
            if stage.must_not_be_overtaken(pending, is_later_target)? {
                return Ok(true);
            }
        }

        Ok(false)
    }

    /// Returns the index of the pass that has the latest change to the key of a step, or 0 for a new key.
    #[inline]
    fn current_pass(&self, pending: &PendingStep<'_, '_, 'm, T>) -> usize {
        let Some(stage) = &self.current[pending.target] else { return 0 };
        if stage.passes.len() <= 1 {
            return 0;
        }

        // An invalid key is reported when the step is encoded.
        let Ok(mut key) = pending.row.key(pending.step) else { return 0 };
        self.equal_keys.replace(pending.target, &mut key);
        stage.pass_of_key.get(&key).copied().unwrap_or(0)
    }

    /// Encodes a step in a pass, and tries to fold it there. If it needs folding, its key is left in
    /// `self.key`.
    #[inline]
    fn offer_to_pass(
        &mut self,
        pending: &PendingStep<'_, '_, 'm, T>,
        pass_index: usize,
        can_be_postponed: bool,
    ) -> Result<FoldOutcome, Box<BadRecord>> {
        let PendingStep { step, row, topic, mapping, target, from, is_delete } = *pending;
        let stage = self.current[target].get_or_insert_with(|| {
            self.used_targets.push(target);
            TargetStage::new(OrderRules::new(topic, mapping))
        });
        stage.open_pass(pass_index, pending, &mut self.first_pass_capacity);
        let pass = &mut stage.passes[pass_index];

        // A truncation needs no folding, and neither does a mapping that does not write by key.
        if step.action == RowAction::Truncate {
            pass.truncate = Some((from, self.sequence));
            return Ok(FoldOutcome::Accepted);
        }
        let encoded = if is_delete { None } else { Some(row.encode(step, &mut pass.groups)?) };
        let Some(fold) = &mut pass.fold else {
            pass.append(encoded, from, self.sequence);
            return Ok(FoldOutcome::Accepted);
        };

        match encoded {
            Some(encoded) => copy_key(mapping, &pass.groups, encoded, &mut self.key),
            None => self.key = row.key(step)?,
        }
        self.equal_keys.replace(target, &mut self.key);

        // A soft delete is written as an update, but its record has been counted as deleted.
        let counted = CountedRecord { part: from.part, is_delete: step.action == RowAction::Delete };
        let input = FoldInput {
            key: &self.key,
            from,
            counted: step.is_sole().then_some(counted),
            mapping,
            row,
            sequence: self.sequence,
            rules: &stage.rules,
            can_be_postponed: can_be_postponed || stage.rules.first_row_can_be_postponed,
            is_first_pass: pass_index == 0,
        };
        fold_step(fold, &input, step, encoded, &pass.groups, &mut self.counts)
    }

    /// Decides what follows from the outcome of a fold. It fails for an update that certainly finds no row.
    #[inline]
    fn placement_after(
        &self,
        outcome: FoldOutcome,
        pending: &PendingStep<'_, '_, 'm, T>,
    ) -> Result<Placement, Box<BadRecord>> {
        match outcome {
            FoldOutcome::Accepted => Ok(Placement::Done),
            FoldOutcome::NeedsNextPass | FoldOutcome::EarlierRowNotPostponable => Ok(Placement::NextPass),
            FoldOutcome::RowDeleted if self.leaves_missing_rows_to_database => Ok(Placement::NextPass),
            // The delete may come from a bad record. The batch fails anyway, and is encoded again without it.
            FoldOutcome::RowDeleted if self.has_partial_record => Ok(Placement::Done),
            FoldOutcome::RowDeleted => Err(Box::new(update_of_deleted_row(pending.mapping, pending.step))),
        }
    }

    /// Sends the later steps with the key in `self.key` to this pass.
    fn move_key_to_pass(&mut self, target: usize, pass_index: usize) {
        if let Some(stage) = &mut self.current[target] {
            *stage.pass_of_key.entry(&self.key) = pass_index;
        }
    }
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
fn copy_key<T: Table>(mapping: &Mapping<T>, groups: &RowGroups, encoded: RowPosition, key: &mut Vec<u8>) {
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
    let has_required_columns = || {
        let mut columns = mapping.table.columns().iter().enumerate();
        columns.all(|(index, column)| !column.required || row.carries(index))
    };

    if step.action == RowAction::Delete {
        // A soft delete that arrives before its row inserts a row to hold its version, if it can.
        let can_insert = mapping.mode == Mode::Upsert && row.version.is_some() && has_required_columns();
        return if can_insert { MissingRowAction::Insert } else { MissingRowAction::Skip };
    }

    let can_only_update = mapping.mode == Mode::Update || row.is_partial || row.omitted_required.is_some();
    if can_only_update { MissingRowAction::Reject } else { MissingRowAction::Insert }
}
