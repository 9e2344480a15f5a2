//! Pairs the expected rows of a group with its stored rows: first those that match, and then those that
//! differ.

use super::group::{ExpectedCopies, Group, StoredCopies};
use super::{GroupLimits, TableComparison, may_be_rejected};
use crate::verify::doubts::{Cause, Doubts};
use crate::verify::layout::Identity;
use crate::verify::model::RowDoubts;
use crate::verify::repair::Restraint;
use crate::verify::report::MismatchKind;
use crate::verify::tally::Finding;
use crate::verify::values::RowValues;

impl TableComparison<'_> {
    /// Pairs identical rows, and then those that match by the rules of their columns.
    pub(super) fn pair_matching(&mut self, group: &mut Group, about_key: Doubts) {
        for ((doubts, values), expected) in &mut group.expected {
            if let Some(copies) = group.stored.get_mut(values) {
                self.pair((doubts, values), expected, (values, copies), about_key);
            }
        }

        for ((doubts, values), expected) in &mut group.expected {
            for (stored, copies) in &mut group.stored {
                if expected.unpaired == 0 {
                    break;
                }
                if copies.unpaired > 0 && self.matches(doubts, values, stored) {
                    self.pair((doubts, values), expected, (stored, copies), about_key);
                }
            }
        }
    }

    /// Pairs as many copies of two matching rows as possible.
    fn pair(
        &mut self,
        (doubts, values): (&RowDoubts, &RowValues),
        expected: &mut ExpectedCopies,
        (stored, copies): (&RowValues, &mut StoredCopies),
        about_key: Doubts,
    ) {
        let count = expected.unpaired.min(copies.unpaired);
        if count == 0 {
            return;
        }

        expected.unpaired -= count;
        let finding = Finding::expected(MismatchKind::Matching, count, (doubts, values), expected.record);
        if !doubts.is_uncommitted_insert {
            copies.unpaired -= count;
            return self.tally_match(&finding, doubts.all() | about_key);
        }

        let finding = Finding { stored: Some(stored), uncompared: copies.take(count), ..finding };
        match &mut self.uncommitted {
            // The predecessor has stopped, so a takeover would insert these rows again.
            Some(uncommitted) => {
                uncommitted.note_written(expected.record, count);
                self.tally.add(&Finding { kind: MismatchKind::Extra, ..finding }, Doubts::NONE);
            }
            // The predecessor still runs, and may yet commit their records.
            None => self.tally.add(&finding, Cause::Uncommitted.into()),
        }
    }

    /// Notes the uncommitted inserts that have no matching row, or that cannot be told from other records.
    pub(super) fn note_unwritten_inserts(&mut self, group: &Group, expects_several_rows: bool) {
        let Some(uncommitted) = &mut self.uncommitted else { return };

        if expects_several_rows {
            group.uncommitted_sources.iter().for_each(|source| uncommitted.note_ambiguous(*source));
        }
        for ((doubts, _), expected) in &group.expected {
            if doubts.is_uncommitted_insert && expected.unpaired > 0 {
                uncommitted.note_unwritten(expected.record);
            }
        }
    }

    /// Pairs each remaining expected row with the stored row that differs from it in the fewest columns.
    pub(super) fn pair_differing(&mut self, group: &mut Group, limits: GroupLimits) {
        let candidates = self.possibly_edited_rows(group);

        for ((doubts, values), expected) in &mut group.expected {
            while expected.unpaired > 0 && !may_be_rejected(doubts) {
                let unpaired = candidates.iter().filter(|stored| group.stored[*stored].unpaired > 0);
                let closest =
                    unpaired.min_by_key(|stored| self.differing_positions(doubts, values, stored).len());
                let Some(stored) = closest else { return };
                let Some(copies) = group.stored.get_mut(stored) else { return };

                let count = expected.unpaired.min(copies.unpaired);
                expected.unpaired -= count;

                let (differing, explanations) =
                    self.explain_difference(doubts, values, stored, limits.doubts);
                let finding = Finding {
                    stored: Some(stored),
                    uncompared: copies.take(count),
                    differing,
                    restraint: self.restraint_on_update(values, stored, limits),
                    ..Finding::expected(MismatchKind::Different, count, (doubts, values), expected.record)
                };
                self.tally.add(&finding, explanations);
            }
        }
    }

    /// Returns the unpaired stored rows that may be edited forms of the expected ones.
    fn possibly_edited_rows(&self, group: &Group) -> Vec<RowValues> {
        if group.expected.is_empty() {
            return Vec::new();
        }

        // Without a key, a row with the same identity may have another origin, such as an import.
        let has_key = matches!(self.layout.identity, Identity::Key | Identity::UniqueIndex);
        let unpaired =
            group.stored.iter().filter(|(_, copies)| copies.unpaired > 0).map(|(stored, _)| stored);
        unpaired
            .filter(|stored| has_key || self.doubts_about_extra(group, stored).is_empty())
            .cloned()
            .collect()
    }

    /// Returns the positions to report for two differing rows, and the doubts that can explain them. One
    /// column without a doubt proves the difference, so the doubtful columns are then left out.
    fn explain_difference(
        &self,
        doubts: &RowDoubts,
        expected: &RowValues,
        stored: &RowValues,
        about_group: Doubts,
    ) -> (Vec<usize>, Doubts) {
        let about_row = about_group | self.doubts_about_version(doubts, expected, stored);
        let about_value =
            |position: &usize| about_row | doubts.of_cell(self.layout.compared[*position].index);

        let differing = self.differing_positions(doubts, expected, stored);
        let proven =
            Vec::from_iter(differing.iter().copied().filter(|position| about_value(position).is_empty()));
        if !proven.is_empty() {
            return (proven, Doubts::NONE);
        }

        let explanations = differing.iter().fold(Doubts::NONE, |all, position| all | about_value(position));
        (differing, explanations)
    }

    /// Returns why a repair must not overwrite the stored row of a pair.
    fn restraint_on_update(
        &self,
        expected: &RowValues,
        stored: &RowValues,
        limits: GroupLimits,
    ) -> Option<Restraint> {
        if self.may_have_higher_version(expected, stored) {
            return Some(Restraint::HigherVersion);
        }

        // Two rows with the same unique key belong together, however many others the group has.
        let is_same = |index: &usize| {
            self.layout
                .compared_position(*index)
                .is_some_and(|position| expected[position] == stored[position])
        };
        let has_same_key = !self.layout.unique_key.is_empty() && self.layout.unique_key.iter().all(is_same);
        if has_same_key { None } else { limits.restraint }
    }
}
