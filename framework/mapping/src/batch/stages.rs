//! Splits a batch into *stages*, which are written one after another. A stage collects writes and deletes for
//! as long as their order does not matter.
//!
//! - A *target* is a table together with one of its mappings.
//! - A *step* is a [`RowStep`]: one write, delete or truncation that a record asks for.
//! - To [*fold*](super::fold) steps is to merge those with the same key into one net change.
//! - A *pass* holds the folded steps of one target. Most batches have one stage, with one pass for each
//!   target.
//!
//! A step that cannot be folded with the earlier steps of its key moves that key to the target's next pass.
//! For example, if the second write of key 1 cannot be folded, the writes of keys 1, 2, 1, 3 become a pass
//! with 1, 2, 3 and a pass with 1. The first pass has every key of the stage, so later ones lock no further
//! rows.
//!
//! A stage reorders its steps, so a step whose result would be changed by that begins a new stage. For
//! example, a stage runs its deletes first. The delete of an order therefore needs a new stage if this one
//! has written a line of an order. [`CurrentStage`] has these rules.
//!
//! Invariant: the tables end up as if the records were applied one by one.

mod current;
mod preceding;
mod target;

use oncesink_engine::internal::unknown_fields::UnknownFieldCounts;
use oncesink_engine::{BadRecord, Batch, Counts, Part, Reason, Record, SinkError, Written};

use self::current::CurrentStage;
use super::changes::{Changes, RecordPosition};
use super::encode::{EncodedBatch, SinkMappings};
use super::equal_keys::EqualKeys;
use super::fold::{CountedRecord, FoldInput, FoldOutcome, MissingRowAction};
use super::merged_keys::MergedKeys;
use super::order::{ChangeSequence, OrderRules};
use crate::decode::arena::RecordArena;
use crate::dialect::mode::Mode;
use crate::map::mapping::Mapping;
use crate::route::step::{RecordResult, RowAction, RowStep, StepKind};
use crate::route::topic::TopicRoutes;
use crate::route::unread::counter::UnknownFieldCounter;
use crate::row::RowBuilder;
use crate::row::append_key;
use crate::row::groups::{RowGroups, RowPosition};
use crate::row::records::RecordReader;

/// Whether several records may share a stage.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Staging {
    Shared,
    /// Each record has stages of its own, so that records are neither merged nor reordered.
    ByRecord,
}

/// A step that is being added to a stage, with its row and its origin.
struct PendingStep<'s, 'b, 'm> {
    step: &'s RowStep<'s, 'b>,
    row: &'s RowBuilder<'b>,
    mapping: &'m Mapping,
    target: usize,
    /// The record that the step comes from.
    from: RecordPosition,
    sequence: ChangeSequence,
    /// Whether the step removes rows. A soft delete does not, because it is written as an update.
    removes_rows: bool,
}

impl<'b> PendingStep<'_, 'b, '_> {
    /// Describes this step for the fold of a pass.
    #[inline]
    fn fold_input<'e>(&'e self, key: &'e [u8], rules: &'e OrderRules, pass: PassChoice) -> FoldInput<'e, 'b> {
        let counted_as_deleted = self.step.action == RowAction::Delete;
        let counted = CountedRecord { part: self.from.part, counted_as_deleted };

        FoldInput {
            key,
            from: self.from,
            counted: self.step.is_sole().then_some(counted),
            mapping: self.mapping,
            row: self.row,
            sequence: self.sequence,
            rules,
            follows_pinned_write: pass.follows_pinned_write,
            is_first_pass: pass.index == 0,
        }
    }
}

/// The pass that a step is offered to.
#[derive(Clone, Copy, Default)]
struct PassChoice {
    /// The index among the passes of the step's target.
    index: usize,
    /// Whether an earlier pass has refused the step because the previous write of its key is *pinned*. Such a
    /// write keeps its position in the batch, for example so that its row gets the right generated ID. This
    /// step finds the row in place, so it need not be pinned. The [fold](super::fold) has an example.
    follows_pinned_write: bool,
}

impl PassChoice {
    /// Returns the pass for a step that this one has refused.
    fn next(self, refusal: FoldOutcome) -> Self {
        let follows_pinned_write = self.follows_pinned_write || refusal == FoldOutcome::EarlierWriteIsPinned;
        Self { index: self.index + 1, follows_pinned_write }
    }
}

/// Encodes the records of a batch and sorts their changes into stages.
pub(crate) struct StageBuilder<'m> {
    staging: Staging,
    /// Whether an update of a row that the batch has deleted is still sent to the database. The built-in
    /// sinks do that, because the update is valid if the database rejects the delete. Otherwise the update is
    /// a bad record at once.
    leaves_missing_rows_to_database: bool,
    /// See [`Batch::allows_deferred_advice`].
    defers_advice: bool,
    /// The keys that the database treats as equal, although their bytes differ.
    equal_keys: &'m EqualKeys,

    current: CurrentStage<'m>,
    /// The changes of the earlier stages, each with its target, in the order in which they are written.
    finished: Vec<(usize, Changes)>,

    /// When the current step occurs in the batch. Tables that need the order of the records are sorted by it.
    sequence: ChangeSequence,
    /// A buffer for `add_write`, which must not allocate for each key.
    key_buffer: Vec<u8>,

    /// The record counts of each batch part.
    counts: Vec<Counts>,
    /// The number of rows that each batch part has produced.
    rows: Vec<usize>,
    /// The fields without a column in each batch part.
    unknown_fields: Vec<UnknownFieldCounts>,
    /// Whether any record had more than one step.
    has_multi_step_record: bool,
    /// Whether a record turned out to be bad after some of its steps had been added.
    has_partial_record: bool,
    has_inferred_delete: bool,
    /// Whether a time in some key has digits after the sixth.
    has_nanoseconds: bool,
    /// The keys that have times. They are collected only if `has_nanoseconds` is known to become true.
    merged_keys: Option<MergedKeys<'m>>,
    bad: Vec<BadRecord>,
}

impl<'m> StageBuilder<'m> {
    pub(crate) fn new(
        mappings: &SinkMappings,
        batch: &Batch,
        equal_keys: &'m EqualKeys,
        staging: Staging,
    ) -> Self {
        let parts = batch.parts().len();
        Self {
            staging,
            leaves_missing_rows_to_database: mappings.leaves_missing_rows_to_database,
            defers_advice: batch.allows_deferred_advice(),
            equal_keys,
            current: CurrentStage::new(mappings.targets().len(), batch.bytes()),
            finished: Vec::new(),
            sequence: ChangeSequence::default(),
            key_buffer: Vec::new(),
            counts: vec![Counts::default(); parts],
            rows: vec![0; parts],
            unknown_fields: vec![UnknownFieldCounts::default(); parts],
            has_multi_step_record: false,
            has_partial_record: false,
            has_inferred_delete: false,
            has_nanoseconds: false,
            merged_keys: None,
            bad: Vec::new(),
        }
    }

    /// Returns a builder that also finds the keys which differ only in their nanoseconds.
    pub(crate) fn comparing_nanoseconds(self) -> Self {
        Self { merged_keys: Some(MergedKeys::new()), ..self }
    }

    /// Returns whether this builder has given up, because the batch needs [`Self::comparing_nanoseconds`].
    pub(crate) fn must_compare_nanoseconds(&self) -> bool {
        self.has_nanoseconds && self.merged_keys.is_none()
    }

    /// Encodes the records of one batch part. Each record is counted once, according to its first step.
    pub(crate) fn encode_part(&mut self, topic: &'m TopicRoutes, part_index: usize, part: &Part) {
        self.current.enter_topic(topic, &mut self.finished);

        let mut records = part.records();
        while self.encode_chunk(topic, part_index, &mut records) {}
    }

    /// Encodes records until the arena of decoded text is full and should be freed. Returns whether records
    /// may remain.
    fn encode_chunk<'b>(
        &mut self,
        topic: &'m TopicRoutes,
        part_index: usize,
        records: &mut impl Iterator<Item = Record<'b>>,
    ) -> bool {
        let arena = RecordArena::default();
        let mut reader = RecordReader::new(topic, &arena);
        reader.defers_advice = self.defers_advice;
        let mut unknown_fields = UnknownFieldCounter::default();

        while !arena.is_full() {
            let Some(record) = records.next().filter(|_| !self.must_compare_nanoseconds()) else {
                return false;
            };
            let from = RecordPosition { part: part_index, offset: record.offset() };
            let finished_before = self.finished.len();

            let mut steps = 0;
            let mut previous_value_index = None;
            let outcome = reader.read(&record, |step, row| {
                // A lookup changes nothing, so its record counts as skipped.
                if step.action == RowAction::ExpectNoRow {
                    return self.add_step(topic, step, row, from);
                }

                let is_first_step = steps == 0;
                self.count_step(part_index, step, is_first_step);
                unknown_fields.count(step, || row.unknown_fields(step), &mut self.unknown_fields[part_index]);

                // A record can hold several values, such as the lines of a CSV text. `nth` numbers them.
                let is_new_value = is_first_step || step.input.nth != previous_value_index;
                previous_value_index = step.input.nth;
                // The delete of a moved row must follow the earlier rows of its value, which may have its
                // key.
                let is_moved = matches!(step.kind, StepKind::OldKey | StepKind::Removal);
                self.sequence.advance(is_new_value || (is_moved && step.element.is_some()));

                self.add_step(topic, step, row, from)?;
                steps += 1;
                Ok(())
            });

            self.note_record_outcome(part_index, outcome, steps);
            if self.staging == Staging::ByRecord {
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
    fn count_step(&mut self, part: usize, step: &RowStep<'_, '_>, is_first: bool) {
        let action = step.action;
        if !is_first {
            self.has_multi_step_record = true;
        } else if matches!(action, RowAction::Delete | RowAction::Truncate) && step.kind != StepKind::OldKey {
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
        if self.bad.is_empty() {
            self.bad.extend(self.merged_keys.take().into_iter().flat_map(MergedKeys::into_bad_records));
        }
        if !self.bad.is_empty() {
            return Err(SinkError::Bad(self.bad));
        }
        self.end_stage();

        let mut written = Written::default();
        for ((part, counts), rows) in batch.parts().iter().zip(&self.counts).zip(self.rows) {
            written.topic(&part.topic_partition().topic).add(counts);
            written.add_rows(&part.topic_partition().topic, rows);
        }
        for (part, fields) in batch.parts().iter().zip(&self.unknown_fields) {
            written.add_unknown_fields(&part.topic_partition().topic, fields);
        }

        // Only now is it known whether any record of the batch has several steps. If so, the sink must sort
        // even plain inserts, and a rejected row may belong to a record that has already written others.
        if self.has_multi_step_record {
            for (_, changes) in &mut self.finished {
                changes.has_multi_step_record = true;
                changes.has_one_row_per_record = false;
            }
        }
        if self.has_inferred_delete {
            self.finished.iter_mut().for_each(|(_, changes)| changes.has_inferred_delete = true);
        }

        Ok(EncodedBatch { targets: self.finished, written })
    }

    /// Adds a step to the current stage, or to a new one if it cannot join the current one.
    fn add_step<'b>(
        &mut self,
        topic: &'m TopicRoutes,
        step: &RowStep<'_, 'b>,
        row: &RowBuilder<'b>,
        from: RecordPosition,
    ) -> RecordResult {
        let Some(mapping) = topic.sections[step.section].mapping() else { return Ok(()) };
        let target = topic.targets[step.section];
        let sequence = self.sequence;
        let removes_rows = step.action != RowAction::Write && mapping.section.soft.is_none();
        let pending = PendingStep { step, row, mapping, target, from, sequence, removes_rows };

        self.has_inferred_delete |= step.is_inferred_delete();
        if step.action != RowAction::ExpectNoRow {
            self.has_nanoseconds |= row.has_nanoseconds;
            if let Some(keys) = &mut self.merged_keys {
                keys.add(topic, step, row);
            }
        }

        match step.action {
            _ if !row.record_key.is_empty() => self.add_step_with_record_key(&pending),
            RowAction::ExpectNoRow => self.add_lookup(&pending),
            _ => self.add_to_stage(&pending),
        }
    }

    #[inline]
    fn add_to_stage(&mut self, pending: &PendingStep<'_, '_, 'm>) -> RecordResult {
        let PendingStep { step, from, sequence, removes_rows, .. } = *pending;
        if self.current.must_end_before(pending)? {
            self.end_stage();
        }

        if step.action == RowAction::Truncate {
            // A truncation is always the first step of its target in a stage.
            self.current.open_pass(pending, 0).passes[0].truncate(from, sequence);
            return Ok(());
        }

        // The step must not run before an earlier change of its key, so it begins in the pass of that change.
        let index = self.current.pass_of_previous_change(pending, self.equal_keys);
        let pass = PassChoice { index, follows_pinned_write: false };
        if removes_rows { self.add_delete(pending, pass) } else { self.add_write(pending, pass) }
    }

    /// Adds a write to the chosen pass. If that refuses it, the next pass takes it, because a pass accepts
    /// any key that it does not have yet.
    ///
    /// A *soft delete* also takes this path. It sets a column that marks its row as deleted.
    fn add_write(&mut self, pending: &PendingStep<'_, '_, 'm>, choice: PassChoice) -> RecordResult {
        let PendingStep { step, row, mapping, target, from, sequence, .. } = *pending;
        let target_stage = self.current.open_pass(pending, choice.index);
        let pass = &mut target_stage.passes[choice.index];

        // A mapping that does not write by key has no fold.
        let encoded = row.encode(step, &mut pass.groups)?;
        if pass.fold.is_none() {
            pass.append_write(encoded, from, sequence);
            return Ok(());
        }

        let key = &mut self.key_buffer;
        copy_key(mapping, &pass.groups, encoded, key);
        self.equal_keys.replace(target, key);

        let input = pending.fold_input(key, &target_stage.rules, choice);
        let outcome = pass.fold.as_mut().map_or(FoldOutcome::NeedsNextPass, |fold| {
            let if_missing = missing_row_action(step, row);
            fold.put(&input, encoded, if_missing, &pass.groups, pass.spelled_columns, &mut self.counts)
        });

        match outcome {
            FoldOutcome::Accepted => Ok(()),
            FoldOutcome::RowDeleted if !self.leaves_missing_rows_to_database => {
                self.reject_update_of_deleted_row(pending)
            }
            refusal @ (FoldOutcome::NeedsNextPass
            | FoldOutcome::EarlierWriteIsPinned
            | FoldOutcome::RowDeleted) => {
                // The row is encoded again for the next pass. Its copy in this pass is never written.
                let next = choice.next(refusal);
                target_stage.move_key_to_pass(key, next.index);
                self.add_write(pending, next)
            }
        }
    }

    /// Adds a delete to the chosen pass. If that refuses it, the next pass or a new stage takes it.
    fn add_delete(&mut self, pending: &PendingStep<'_, '_, 'm>, choice: PassChoice) -> RecordResult {
        if choice.index > 0 && self.current.runs_all_deletes_first() {
            // With several table mappings, the deletes of all passes run first. This one would then precede
            // the pass that it must follow.
            self.end_stage();
            return self.add_delete(pending, PassChoice::default());
        }

        let PendingStep { step, row, target, from, .. } = *pending;
        let target_stage = self.current.open_pass(pending, choice.index);
        let pass = &mut target_stage.passes[choice.index];
        let Some(fold) = &mut pass.fold else {
            pass.note_source(from);
            return Ok(());
        };

        let mut key = row.key(step)?;
        self.equal_keys.replace(target, &mut key);
        let cells = fold.delete_columns().iter().map(|column| row.encoded(step, *column));
        let cells = cells.collect::<Result<Vec<_>, _>>()?;

        let input = pending.fold_input(&key, &target_stage.rules, choice);
        match fold.delete(&input, &cells, &pass.groups, pass.spelled_columns, &mut self.counts) {
            FoldOutcome::Accepted => Ok(()),
            refusal => {
                let next = choice.next(refusal);
                target_stage.move_key_to_pass(&key, next.index);
                self.add_delete(pending, next)
            }
        }
    }

    /// Rejects a step that updates a row which an earlier step has deleted.
    fn reject_update_of_deleted_row(&self, pending: &PendingStep<'_, '_, 'm>) -> RecordResult {
        // The delete may come from a bad record, and the update is then valid. Nothing is lost by ignoring
        // the step, because a batch with a bad record is discarded, and encoded again without that record.
        if self.has_partial_record {
            return Ok(());
        }

        let PendingStep { step, mapping, .. } = *pending;
        let message =
            format!("no row of {} has this key: it was deleted just before", mapping.table.display());
        Err(Box::new(mapping.bad_record(step.input.record, Reason::MissingRow, message, None)))
    }

    fn end_stage(&mut self) {
        self.current.end(&mut self.finished);
    }
}

/// Replaces the content of `key` with the key of an encoded row.
#[inline]
fn copy_key(mapping: &Mapping, groups: &RowGroups, encoded: RowPosition, key: &mut Vec<u8>) {
    key.clear();
    for column in &mapping.key {
        append_key(&*mapping.table, *column, groups.cell(encoded, *column).unwrap_or_default(), key);
    }
}

/// Returns what a step does if its row does not exist.
pub(crate) fn missing_row_action(step: &RowStep<'_, '_>, row: &RowBuilder<'_>) -> MissingRowAction {
    let mapping = step.mapping;
    let has_required_columns = || {
        let mut columns = mapping.table.columns().iter().enumerate();
        columns.all(|(index, column)| !column.required || row.carries(index))
    };

    if matches!(step.kind, StepKind::HiddenDelete | StepKind::Removal) {
        // The condition of the mapping may exclude the row.
        return MissingRowAction::Skip;
    }
    if step.action == RowAction::Delete
        && (row.has_only_record_key(step) || row.has_record_key_outside_key(step))
    {
        // Such a delete does not find its row by the key alone.
        return MissingRowAction::Skip;
    }
    if step.action == RowAction::Delete {
        // A soft delete that arrives before its row inserts a row to hold its version, if it can.
        let can_insert = mapping.mode == Mode::Upsert && row.version.is_some() && has_required_columns();
        return if can_insert { MissingRowAction::Insert } else { MissingRowAction::Skip };
    }

    let can_only_update = mapping.mode == Mode::Update || row.is_partial || row.omitted_required.is_some();
    if can_only_update { MissingRowAction::Reject } else { MissingRowAction::Insert }
}
