//! Decides which differences a repair corrects.
//!
//! Invariant: the absence of a record or a field proves nothing, because an import or a migration can explain
//! it. A repair therefore corrects less than `verify` reports. It inserts only a row that the records
//! determine completely, and overwrites a value only with one that a record of its row contains.
//!
//! # When a row is deleted
//!
//! A row is deleted only if all of the following hold:
//!
//! 1. The comparison has found it extra, without a doubt. Doubtful rows never reach [`TablePlanner::add`].
//! 2. A record proves it wrong in one of two ways. Either the row is a duplicate, which means that it matches
//!    an expected row that is already paired with another stored row. Or a record deletes its key, and no
//!    later record has written the row again. In `mode = "replace"`, every record deletes the earlier rows
//!    of its key, so that includes a row that another program has added.
//! 3. `--table` and `--offsets` select that record.
//! 4. The comparison has found no restraint (see `compare::extra`). There is one if a bad or unread record
//!    writes the deleted key again, or if the row may have a higher version than the delete. There is also
//!    one if duplicates differ in a column that another program fills, or if the rows can be paired in
//!    several ways.
//! 5. If rows are identified only by their content, the row cannot have another origin. That is, every offset
//!    from 0 on has a record that the replay has applied, so none is expired, skipped, bad or empty. And no
//!    missing row may have been edited into this duplicate.
//! 6. The table is not refused as a whole, because of its triggers or because its sink is stuck. The limit of
//!    [`CORRECTIONS_MAX`](super::CORRECTIONS_MAX) has not been reached.
//!
//! The `transaction` that carries the delete out still leaves the row if a newer record has its key, if the
//! row has changed since the comparison, or if a foreign key would pass the delete on.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::RangeInclusive;

use oncesink_mapping::internal::collected::CollectingColumn;

use super::correction::{Action, Correction, DeleteReason, LOOKALIKES_MAX, TablePlan};
use super::options::RepairOptions;
use super::restraint::{Restraint, refusal};
use crate::verify::doubts::Cause;
use crate::verify::layout::{ComparisonLayout, Identity};
use crate::verify::model::{RecordId, RowDoubts, TableModel};
use crate::verify::report::{MismatchKind, RepairCounts, VerificationGap};
use crate::verify::sources::{SourcePartition, Sources};
use crate::verify::tally::Finding;
use crate::verify::values::RowValues;

/// The records of one table whose rows the user wants repaired.
enum Selection {
    Nothing,
    All,
    /// Each range has the index of its partition.
    Offsets(Vec<(usize, RangeInclusive<i64>)>),
}

impl Selection {
    fn new(table: &str, options: &RepairOptions, sources: &Sources) -> Self {
        if !options.selects_table(table) {
            return Self::Nothing;
        }
        if options.offsets.is_empty() {
            return Self::All;
        }

        let ranges = options.offsets.iter().filter_map(|range| {
            let source = sources.index_of(&range.place).ok()?;
            Some((source, range.offsets.clone()))
        });
        Self::Offsets(ranges.collect())
    }

    fn contains(&self, record: RecordId) -> bool {
        match self {
            Self::Nothing => false,
            Self::All => true,
            Self::Offsets(ranges) => ranges
                .iter()
                .any(|(source, offsets)| *source == record.source && offsets.contains(&record.offset)),
        }
    }
}

/// Collects the corrections of one table during its comparison.
pub(crate) struct TablePlanner {
    table: usize,
    name: String,
    selection: Selection,
    /// Why no row of the table may be changed, with the number of rows that would be corrected otherwise.
    refusal: Option<VerificationGap>,
    /// The number of corrections that this table may have.
    room: usize,

    // These fields come from the mappings and from the replay.
    /// False if a row has values that come from an expression or from another program.
    can_insert: bool,
    /// The columns that the mappings fill with constants.
    constants: BTreeSet<usize>,
    /// The columns for unknown fields.
    collecting: BTreeMap<usize, CollectingColumn>,
    /// Whether the table may have the rows of records that were not replayed.
    has_unreplayed_records: bool,

    // These fields collect what the comparison finds.
    /// Whether some stored row belongs to no record.
    has_unexplained_rows: bool,
    /// Whether some missing row has a value that its record does not contain, such as a default.
    misses_row_with_inferred_value: bool,
    corrections: Vec<Correction>,
    /// The number of differences that are not corrected, for each reason.
    left: BTreeMap<Restraint, u64>,
}

impl TablePlanner {
    pub(crate) fn new(model: &TableModel, sources: &Sources, options: &RepairOptions, room: usize) -> Self {
        let name = model.table().display();
        let partitions = sources.of_topics(&model.destination.topics);
        let has_unreplayed_offsets = |partition: &&SourcePartition| {
            partition.has_empty_offsets || partition.history.start() > 0 || partition.history.skipped() > 0
        };

        Self {
            table: model.index,
            selection: Selection::new(&name, options, sources),
            name,
            refusal: refusal(model, &partitions, options),
            room,
            can_insert: model.destination.computed.is_empty() && !model.destination.only_updates,
            constants: model.destination.constants.clone(),
            collecting: model.destination.collecting.clone(),
            has_unreplayed_records: model.seen.has_bad_records
                || partitions.iter().any(has_unreplayed_offsets),
            has_unexplained_rows: false,
            misses_row_with_inferred_value: false,
            corrections: Vec::new(),
            left: BTreeMap::new(),
        }
    }

    /// Takes a difference that has no doubt. Adds its corrections, or notes why it is left.
    pub(crate) fn add(&mut self, layout: &ComparisonLayout, finding: &Finding<'_>) {
        let has_inferred_value =
            finding.expected.is_some_and(|(doubts, _)| !doubts.repair.inferred.is_empty());
        self.misses_row_with_inferred_value |= finding.kind == MismatchKind::Missing && has_inferred_value;
        self.has_unexplained_rows |= finding.deciding_record().is_none();

        match (self.correction(layout, finding), &mut self.refusal) {
            (Err(restraint), _) => self.leave(restraint, finding.count),
            (Ok(_), Some(refusal)) => refusal.rows += finding.count,
            (Ok(correction), None) => self.add_for_each_row(&correction, finding),
        }
    }

    /// A finding stands for several equal rows. Each gets its own correction, as long as there is room.
    fn add_for_each_row(&mut self, correction: &Correction, finding: &Finding<'_>) {
        let rows =
            if correction.action.is_insert() { finding.count as usize } else { finding.uncompared.len() };
        let rows = rows.min(self.room - self.corrections.len());
        self.leave(Restraint::Limit, finding.count - rows as u64);

        for nth in 0..rows {
            let mut correction = correction.clone();
            if let Some(uncompared) = finding.uncompared.get(nth) {
                correction.stored.extend_from_slice(uncompared);
            }
            self.corrections.push(correction);
        }
    }

    /// Returns the correction of a difference, or the reason to leave it.
    fn correction(&self, layout: &ComparisonLayout, finding: &Finding<'_>) -> Result<Correction, Restraint> {
        let record = finding.deciding_record().ok_or(Restraint::NoRecord)?;
        if !self.selection.contains(record) {
            return Err(Restraint::NotSelected);
        }
        if let Some(restraint) = finding.restraint {
            return Err(restraint);
        }

        let expected = finding.expected.map(|(_, row)| row.clone()).unwrap_or_default();
        let stored = finding.stored.cloned().unwrap_or_default();
        let action = match finding.expected {
            None => self.plan_delete(layout, finding)?,
            Some((doubts, _)) if finding.kind == MismatchKind::Missing => {
                self.plan_insert(layout, doubts, &expected, &finding.lookalikes)?
            }
            Some((doubts, _)) => self.plan_update(layout, doubts, &expected, &stored, &finding.differing)?,
        };

        let correction = Correction { action, id: 0, record, expected, stored };
        let mut hasher = DefaultHasher::new();
        (&self.name, correction.identity(layout), correction.action.is_delete()).hash(&mut hasher);
        Ok(Correction { id: hasher.finish(), ..correction })
    }

    fn plan_delete(&self, layout: &ComparisonLayout, finding: &Finding<'_>) -> Result<Action, Restraint> {
        // A record that was not replayed may have the same content as one that was, so both rows may be
        // right.
        if layout.identity == Identity::WholeRow && self.has_unreplayed_records {
            return Err(Restraint::Ambiguous);
        }

        Ok(Action::Delete(if finding.is_duplicate() {
            DeleteReason::Duplicate
        } else {
            DeleteReason::DeletedKey
        }))
    }

    fn plan_insert(
        &self,
        layout: &ComparisonLayout,
        doubts: &RowDoubts,
        expected: &RowValues,
        lookalikes: &[RowValues],
    ) -> Result<Action, Restraint> {
        let index = |position: &usize| layout.compared[*position].index;
        let is_left_to_database = |position: &usize| {
            expected[*position].is_none() && doubts.of_cell(index(position)).has(Cause::NotOurs)
        };
        let known =
            Vec::from_iter((0..layout.compared.len()).filter(|position| !is_left_to_database(position)));

        // An omitted field gets its default, as it would if the sink wrote the record today.
        let is_determined = (doubts.all() | doubts.newer_row).without(Cause::OmittedField).is_empty();
        if !self.can_insert || !is_determined || doubts.repair.has_hidden_values || known.is_empty() {
            return Err(Restraint::IncompleteRow);
        }
        if doubts.repair.has_pending_delete {
            return Err(Restraint::LaterRecord);
        }
        if lookalikes.len() > LOOKALIKES_MAX {
            return Err(Restraint::Ambiguous);
        }

        let is_in_a_record = |position: &usize| !doubts.repair.omitted.contains(&index(position));
        let from_records = Vec::from_iter(known.iter().copied().filter(is_in_a_record));
        // An INSERT needs a column, so the row of an empty record spells out its defaults.
        let written = if from_records.is_empty() { known.clone() } else { from_records };
        Ok(Action::Insert { written, known, lookalikes: lookalikes.to_vec() })
    }

    fn plan_update(
        &self,
        layout: &ComparisonLayout,
        doubts: &RowDoubts,
        expected: &RowValues,
        stored: &RowValues,
        differing: &[usize],
    ) -> Result<Action, Restraint> {
        let may_overwrite = |position: &usize| {
            let index = layout.compared[*position].index;
            let is_from_record = !doubts.repair.inferred.contains(&index);
            match self.collecting.get(&index) {
                None => is_from_record,
                // Without a key, a row with other unknown fields may belong to another record.
                Some(_) if layout.identity == Identity::WholeRow => false,
                Some(column) => {
                    is_from_record || loses_no_field(layout, doubts, column, *position, expected, stored)
                }
            }
        };

        let written = Vec::from_iter(differing.iter().copied().filter(may_overwrite));
        if written.is_empty() {
            return Err(if doubts.repair.has_pending_write {
                Restraint::LaterRecord
            } else {
                Restraint::NoValue
            });
        }
        Ok(Action::Update { written })
    }

    fn leave(&mut self, restraint: Restraint, rows: u64) {
        *self.left.entry(restraint).or_default() += rows;
    }

    /// Takes a finding that has a doubt, and is therefore never corrected. If its row has NULL for an offset,
    /// it may be the row of a missing record, written before the table had a column for the offset.
    pub(crate) fn note_unverified(&mut self, layout: &ComparisonLayout, finding: &Finding<'_>) {
        let lacks_identity = finding.stored.is_some_and(|row| row[..layout.identity_width].contains(&None));
        self.has_unexplained_rows |= layout.identity == Identity::Offset && lacks_identity;
    }

    /// Takes the differences of any kind that exceed what their doubts can explain. Two expired records can
    /// explain two extra rows, for example, but not five. It is not known which three are wrong, so none is
    /// corrected.
    pub(crate) fn note_surplus(&mut self, kind: MismatchKind, rows: u64) {
        self.has_unexplained_rows |= kind == MismatchKind::Extra && rows > 0;
        self.leave(Restraint::Ambiguous, rows);
    }

    /// Withdraws the corrections that may be one half of an edited row, after the last finding. If an edit
    /// changes the identity of a row, the row appears as a missing one and an extra one.
    ///
    /// `are_extra_rows_explained` says whether the doubts account for exactly the unverified extra rows.
    pub(crate) fn leave_edited_rows(&mut self, layout: &ComparisonLayout, are_extra_rows_explained: bool) {
        let planned = self.corrections.len();

        if self.may_duplicate_be_an_edited_row(layout) {
            self.corrections
                .retain(|correction| !correction.action.is_delete() && !correction.action.is_insert());
        } else if self.may_extra_row_be_an_edited_row(layout, are_extra_rows_explained) {
            self.corrections.retain(|correction| !correction.action.is_insert());
        }
        self.leave(Restraint::Ambiguous, (planned - self.corrections.len()) as u64);
    }

    /// If a migration fills a column that a record omits, the row can become equal to another. It then
    /// appears as a missing row and a duplicate, and neither may be corrected.
    fn may_duplicate_be_an_edited_row(&self, layout: &ComparisonLayout) -> bool {
        let has_ambiguous_rows = self.left.get(&Restraint::Ambiguous).is_some_and(|rows| *rows > 0);
        let may_have_duplicates = self.counts().delete > 0 || has_ambiguous_rows;
        layout.identity == Identity::WholeRow && self.misses_row_with_inferred_value && may_have_duplicates
    }

    /// Returns whether a row without a record may be a missing row with another identity. Inserting the
    /// missing row would then double it.
    fn may_extra_row_be_an_edited_row(
        &self,
        layout: &ComparisonLayout,
        are_extra_rows_explained: bool,
    ) -> bool {
        match layout.identity {
            Identity::WholeRow => self.has_unexplained_rows || !are_extra_rows_explained,
            Identity::Offset => self.has_unexplained_rows,
            // The mapping may have had another constant when the row was written.
            Identity::Key | Identity::UniqueIndex => {
                let has_constant =
                    layout.identity_columns().iter().any(|column| self.constants.contains(&column.index));
                self.has_unexplained_rows && has_constant
            }
        }
    }

    pub(crate) fn counts(&self) -> RepairCounts {
        let mut counts = RepairCounts::default();
        for correction in &self.corrections {
            match correction.action {
                Action::Insert { .. } => counts.insert += 1,
                Action::Update { .. } => counts.update += 1,
                Action::Delete(_) => counts.delete += 1,
            }
        }
        counts
    }

    /// Returns the number of differences that are left for each reason.
    pub(crate) fn left_rows(&self) -> Vec<VerificationGap> {
        let left = self.left.iter().map(|(restraint, rows)| restraint.describe(*rows));
        self.refusal.clone().into_iter().chain(left).filter(|gap| gap.rows > 0).collect()
    }

    pub(crate) fn into_plan(mut self, layout: ComparisonLayout) -> TablePlan {
        self.corrections.sort_by_key(|correction| (correction.action.order(), correction.record));
        TablePlan { table: self.table, layout, corrections: self.corrections }
    }
}

/// Returns whether the column for unknown fields can be overwritten, although no single record contains its
/// expected value. Each stored field must then be in that value, or have its own column that a record fills.
fn loses_no_field(
    layout: &ComparisonLayout,
    doubts: &RowDoubts,
    column: &CollectingColumn,
    position: usize,
    expected: &RowValues,
    stored: &RowValues,
) -> bool {
    let limits = &doubts.repair;
    let expected = expected[position].as_deref().map(String::from_utf8_lossy);
    let stored = stored[position].as_deref().map(String::from_utf8_lossy);

    // If the records have no unknown field, a repair can only remove stored fields. Otherwise, the expected
    // value is certain only in a column that merges the unknown fields of all records of the row.
    let has_no_unknown_field = limits.omitted.contains(&layout.compared[position].index);
    let is_determined = if has_no_unknown_field { stored.is_some() } else { column.is_merged };
    if !is_determined || limits.has_pending_write {
        return false;
    }

    let is_filled = |index| !limits.inferred.contains(&index) && layout.compared_position(index).is_some();
    stored.is_none_or(|stored| column.can_replace(&stored, expected.as_deref(), &is_filled))
}
