//! Compares the stored rows with the expected ones, and passes the findings to the tally.
//!
//! The query delivers the rows sorted by their identity. The rows with one identity form a [`Group`], which
//! usually has one expected row and one stored row. It has more if the table has no key, or if a key has
//! several rows. [`TableComparison::end_group`] judges a group in four steps:
//!
//! 1. Each expected row is paired with a stored row that *matches* it.
//! 2. Each remaining one is paired with the most similar stored row, which is then *different*.
//! 3. The expected rows that are still unpaired are *missing*.
//! 4. The stored rows that are still unpaired are *extra*.
//!
//! `pairing` has the first two steps, and `extra` has the last. A finding goes to the tally with the doubts
//! that can explain it. It may also have a *restraint*, which is a reason to report the difference but not to
//! repair it.
//!
//! Invariant: each row is passed to the tally at most once. Only the distinct rows of the current group are
//! held in memory.

mod extra;
mod group;
mod pairing;

use oncesink_engine::Failure;

use self::group::Group;
use super::doubts::{Cause, Causes, Doubts, Evidence, Scope};
use super::layout::ComparisonLayout;
use super::model::{RowDoubts, RowNotes, TableModel};
use super::query::SortedRow;
use super::repair::{LOOKALIKES_MAX, Restraint};
use super::report::MismatchKind;
use super::scratch::read_notes;
use super::sources::{SourcePartition, Sources};
use super::tally::{Finding, Tally};
use super::uncommitted::UncommittedRows;
use super::values::{ColumnMatchRule, RowValues, may_be_newer, owned};

/// The causes that apply to a table, sorted by the findings that they put in doubt.
struct TableDoubts {
    /// These can explain any difference.
    about_any_difference: Doubts,
    /// These can explain a stored row that belongs to no replayed record.
    about_rows_without_record: Doubts,
    /// Whether the sink has skipped offsets, whose rows somebody may have written in another way.
    has_skipped_offsets: bool,
    /// An expected row that carries one of these is unverified even if it matches.
    despite_a_match: Doubts,
}

/// The doubts and the restraint that apply to every difference among the rows with one identity.
#[derive(Clone, Copy)]
struct GroupLimits {
    doubts: Doubts,
    restraint: Option<Restraint>,
}

/// The comparison of one table.
pub(super) struct TableComparison<'c> {
    model: &'c TableModel,
    layout: &'c ComparisonLayout,
    partitions: Vec<&'c SourcePartition>,
    doubts: TableDoubts,
    /// The identity of the last row, and the rows with that identity so far.
    identity: RowValues,
    group: Group,
    pub(super) tally: Tally<'c>,
    /// The inserts beyond the offsets of a predecessor. They are collected only if it has stopped.
    pub(super) uncommitted: Option<UncommittedRows>,
    pub(super) stored_rows: u64,
    /// The number of rows that are absent because they violate a check constraint.
    pub(super) rejected_rows: u64,
}

impl<'c> TableComparison<'c> {
    pub(super) fn new(
        model: &'c TableModel,
        layout: &'c ComparisonLayout,
        causes: &Causes,
        sources: &'c Sources,
        tally: Tally<'c>,
    ) -> Self {
        let doubts = TableDoubts {
            about_any_difference: causes.select(|reach| reach.scope == Scope::AllRows),
            about_rows_without_record: causes.select(|reach| reach.scope >= Scope::OtherRows),
            has_skipped_offsets: causes.0.contains_key(&Cause::SkippedOffsets),
            despite_a_match: causes.select(|reach| reach.evidence >= Evidence::Certain),
        };
        let has_stopped_predecessor = sources.predecessor.as_ref().is_some_and(|group| !group.is_active);

        Self {
            model,
            layout,
            partitions: sources.of_topics(&model.destination.topics),
            doubts,
            identity: Vec::new(),
            group: Group::default(),
            tally,
            uncommitted: has_stopped_predecessor.then(UncommittedRows::default),
            stored_rows: 0,
            rejected_rows: 0,
        }
    }

    /// Takes the next row of the query. Call [`Self::end_group`] after the last.
    pub(super) fn push(&mut self, row: &[Option<&[u8]>]) -> Result<(), Failure> {
        let row = SortedRow::new(row, self.layout);
        if !self.is_current_identity(row.identity) {
            self.end_group();
            self.identity = owned(row.identity);
        }

        let Some(notes) = row.notes else {
            self.group.add_stored(&row);
            self.stored_rows += 1;
            return Ok(());
        };

        let mut notes: RowNotes = read_notes(notes)?;
        if row.violates_check && !notes.is_absent {
            self.note_violated_check(&mut notes);
        }
        self.group.add_expected(owned(row.compared), notes);
        Ok(())
    }

    fn is_current_identity(&self, identity: &[Option<&[u8]>]) -> bool {
        let is_same = |position: usize| {
            // The query sorts 1.5 and 1.50 together.
            let rule = match self.layout.compared.get(position).map(|column| column.rule) {
                Some(ColumnMatchRule::Decimal) => ColumnMatchRule::Decimal,
                _ => ColumnMatchRule::Exact,
            };
            rule.matches(self.identity[position].as_deref(), identity[position])
        };

        self.identity.len() == identity.len() && (0..identity.len()).all(is_same)
    }

    /// Marks an expected row that violates a check constraint, which matters only if the sink skips bad
    /// records.
    fn note_violated_check(&self, notes: &mut RowNotes) {
        let doubts = &mut notes.doubts;
        if notes.is_from_one_record {
            // The sink has skipped the record, unless the constraint is newer. Both outcomes are correct, and
            // `NotOurs` is the cause that accepts either without reporting it.
            doubts.existence |= Cause::NotOurs;
            return;
        }

        // It is not known which of the row's records the sink has skipped.
        let with_doubt = |index| (index, doubts.of_cell(index) | Cause::SkippedRecords);
        doubts.cells = (0..self.model.table().columns().len()).map(with_doubt).collect();
        doubts.existence |= Cause::SkippedRecords;
    }

    /// Judges the rows since the last change of identity.
    pub(super) fn end_group(&mut self) {
        let mut group = std::mem::take(&mut self.group);
        let about_key = Doubts::when(group.keys > 1, Cause::EqualKeys);
        let expects_several_rows = group.unpaired_expected() > 1;

        self.pair_matching(&mut group, about_key);
        self.note_unwritten_inserts(&group, expects_several_rows);

        let limits = GroupLimits {
            doubts: about_key | self.doubts.about_any_difference,
            restraint: group.can_be_paired_in_several_ways().then_some(Restraint::Ambiguous),
        };
        self.pair_differing(&mut group, limits);
        self.tally_missing(&group, limits);
        self.tally_absent(&group);

        // In `mode = "update"`, the rows that no record touches belong to whoever creates them.
        let belongs_to_another_program = self.model.destination.only_updates && group.keys == 0;
        if !belongs_to_another_program {
            self.tally_extra(&mut group, limits);
        }
    }

    /// Counts the expected rows that have not been paired with a stored row.
    fn tally_missing(&mut self, group: &Group, limits: GroupLimits) {
        for ((doubts, values), expected) in group.expected.iter().filter(|(_, rows)| rows.unpaired > 0) {
            let finding =
                |kind| Finding::expected(kind, expected.unpaired, (doubts, values), expected.record);

            if may_be_rejected(doubts) {
                self.rejected_rows += expected.unpaired;
            } else if doubts.is_optional {
                self.tally_match(&finding(MismatchKind::Matching), doubts.existence);
            } else {
                let lookalikes = self.lookalikes(group, doubts, values);
                let missing =
                    Finding { lookalikes, restraint: limits.restraint, ..finding(MismatchKind::Missing) };
                self.tally.add(&missing, doubts.existence | limits.doubts);
            }
        }
    }

    /// Counts the keys that should have no row, and have none.
    fn tally_absent(&mut self, group: &Group) {
        if !group.stored.is_empty() {
            return;
        }

        for (notes, values) in &group.absent {
            let finding = Finding::expected(MismatchKind::Matching, 1, (&notes.doubts, values), notes.record);
            self.tally_match(&finding, notes.doubts.existence);
        }
    }

    /// Counts rows that are as expected. That dispels most doubts.
    fn tally_match(&mut self, finding: &Finding<'_>, doubts: Doubts) {
        self.tally.add(finding, doubts.within(self.doubts.despite_a_match));
    }

    /// Returns the whole stored rows that match a missing one. If a repair inserts that row, its reverse
    /// script must not delete one of these instead.
    fn lookalikes(&self, group: &Group, doubts: &RowDoubts, missing: &RowValues) -> Vec<RowValues> {
        // If the identity is all that a row has, it does not matter which of them is deleted.
        if self.layout.identity_width == self.layout.width() {
            return Vec::new();
        }

        let matching = group.stored.iter().filter(|(stored, _)| self.matches(doubts, missing, stored));
        let whole_rows = matching.flat_map(|(stored, rows)| {
            rows.uncompared.iter().map(move |uncompared| [&stored[..], &uncompared[..]].concat())
        });
        whole_rows.take(LOOKALIKES_MAX + 1).collect()
    }

    fn matches(&self, doubts: &RowDoubts, expected: &RowValues, stored: &RowValues) -> bool {
        self.differing_positions(doubts, expected, stored).is_empty()
    }

    fn differing_positions(
        &self,
        doubts: &RowDoubts,
        expected: &RowValues,
        stored: &RowValues,
    ) -> Vec<usize> {
        let differs = |position: &usize| {
            let column = &self.layout.compared[*position];
            let accepts_any_value = doubts.of_cell(column.index).has(Cause::NotOurs);
            !accepts_any_value
                && !column.rule.matches(expected[*position].as_deref(), stored[*position].as_deref())
        };
        (0..self.layout.compared.len()).filter(differs).collect()
    }

    /// Returns the doubts that apply because the stored row may be newer than the known records.
    fn doubts_about_version(&self, doubts: &RowDoubts, expected: &RowValues, stored: &RowValues) -> Doubts {
        Doubts::when(self.may_have_higher_version(expected, stored), doubts.newer_row)
    }

    /// Returns whether the stored row may have the higher value in a column that the option `newer` names.
    fn may_have_higher_version(&self, expected: &RowValues, stored: &RowValues) -> bool {
        self.model.destination.versions.iter().any(|index| {
            let Some(position) = self.layout.compared_position(*index) else { return true };
            let class = self.model.table().class(*index);
            may_be_newer(class, stored[position].as_deref(), expected[position].as_deref())
        })
    }
}

/// Returns whether an expected row has the mark of [`TableComparison::note_violated_check`].
fn may_be_rejected(doubts: &RowDoubts) -> bool {
    doubts.existence.has(Cause::NotOurs)
}
