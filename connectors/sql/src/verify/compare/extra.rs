//! Judges the stored rows of a group for which no expected row is left.
//!
//! Only these rows can be deleted by a repair. Each finding says whether the row duplicates an expected row,
//! whether a record deletes its key, what else can explain it, and what speaks against deleting it.
//! `repair::plan` decides from that.

use super::group::Group;
use super::{GroupLimits, TableComparison};
use crate::verify::doubts::{Cause, Doubts};
use crate::verify::model::RecordId;
use crate::verify::repair::Restraint;
use crate::verify::report::MismatchKind;
use crate::verify::tally::Finding;
use crate::verify::values::{RowValues, number};

impl TableComparison<'_> {
    /// Counts the stored rows that have not been paired with an expected row.
    pub(super) fn tally_extra(&mut self, group: &mut Group, limits: GroupLimits) {
        let differs_in_unwritten_columns = self.differs_in_unwritten_columns(group);
        let has_no_record = group.keys == 0 && group.expected.is_empty();
        let about_skipped =
            Doubts::when(has_no_record && self.doubts.has_skipped_offsets, Cause::SkippedOffsets);

        let all_stored = std::mem::take(&mut group.stored);
        for (stored, mut copies) in all_stored.into_iter().filter(|(_, copies)| copies.unpaired > 0) {
            let duplicated = self.record_of_matching_row(group, &stored);
            let restraint = if duplicated.is_some() && differs_in_unwritten_columns {
                Some(Restraint::Ambiguous)
            } else {
                limits.restraint.or_else(|| self.restraint_on_deleted_key(group, &stored))
            };

            let count = copies.unpaired;
            let finding = Finding {
                kind: MismatchKind::Extra,
                count,
                expected: None,
                record: duplicated,
                stored: Some(&stored),
                uncompared: copies.take(count),
                differing: Vec::new(),
                deleted_by: group.deletion.as_ref().map(|notes| notes.record),
                lookalikes: Vec::new(),
                restraint,
            };
            self.tally.add(&finding, self.doubts_about_extra(group, &stored) | limits.doubts | about_skipped);

            if let Some(uncommitted) = &mut self.uncommitted {
                uncommitted.other_rows += count;
            }
        }
    }

    /// Returns the record of the expected row that an extra row duplicates, if there is one.
    fn record_of_matching_row(&self, group: &Group, stored: &RowValues) -> Option<RecordId> {
        let matching =
            group.expected.iter().find(|((doubts, values), _)| self.matches(doubts, values, stored));
        matching.map(|(_, expected)| expected.record)
    }

    /// Returns whether the stored rows differ in a column that only another program fills. Deleting one of
    /// two duplicates could then lose what that program has written.
    fn differs_in_unwritten_columns(&self, group: &Group) -> bool {
        let rows = group.stored.values().flat_map(|copies| &copies.uncompared);
        let mut unwritten = rows.map(|uncompared| &uncompared[self.layout.unwritten.clone()]);
        unwritten.next().is_some_and(|first| unwritten.any(|other| other != first))
    }

    /// If a record deletes the key of a stored row, returns why the row may be newer than that record.
    fn restraint_on_deleted_key(&self, group: &Group, stored: &RowValues) -> Option<Restraint> {
        let deletion = group.deletion.as_ref()?;
        if deletion.doubts.repair.has_pending_write {
            return Some(Restraint::LaterRecord);
        }

        // A delete without a version applies to any row. The version in an uncompared column is not known.
        let (_, of_delete) = group.absent.first()?;
        let may_have_value = |index: &usize| match self.layout.compared_position(*index) {
            Some(position) => of_delete[position].is_some(),
            None => self.layout.uncompared.iter().any(|column| column.index == *index),
        };
        let has_version = self.model.destination.versions.iter().any(may_have_value);
        (has_version && self.may_have_higher_version(of_delete, stored)).then_some(Restraint::HigherVersion)
    }

    /// Returns the causes that can explain a stored row for which no expected row is left.
    pub(super) fn doubts_about_extra(&self, group: &Group, stored: &RowValues) -> Doubts {
        if group.keys > 0 {
            return self.doubts_about_known_key(group, stored);
        }

        // A row that names its record can come from a removed one only if that offset is in a gap.
        let causes = self.doubts.about_rows_without_record;
        match self.gaps_at_stored_offset(group, stored) {
            Some(gaps) => causes.without(Cause::Retention).without(Cause::Compaction) | causes.within(gaps),
            None => causes,
        }
    }

    /// Returns the doubts that the records of a key leave about which rows it has.
    fn doubts_about_known_key(&self, group: &Group, stored: &RowValues) -> Doubts {
        let expected = group.expected.keys().map(|(doubts, values)| (doubts, values));
        let absent = group.absent.iter().map(|(notes, values)| (&notes.doubts, values));

        let mut all = Doubts::NONE;
        for (doubts, values) in expected.chain(absent) {
            all |= doubts.existence.without(Cause::NotOurs);
            all |= self.doubts_about_version(doubts, values, stored);
        }
        all
    }

    /// Returns the causes for which Kafka may have removed the record that a row names. Returns `None` if the
    /// row does not store a partition and an offset.
    fn gaps_at_stored_offset(&self, group: &Group, stored: &RowValues) -> Option<Doubts> {
        let positions =
            self.model.destination.record_columns.map(|index| self.layout.compared_position(index?));
        let [topic, partition, offset] = positions.map(|position| stored[position?].as_deref());
        let partition = number::<i32>(partition)?;
        let offset = number::<i64>(offset)?;

        // Without a column for the topic, the row may belong to this partition of any topic.
        let candidates = self.partitions.iter().filter(|source| {
            source.place.partition == partition
                && topic.is_none_or(|topic| topic == source.place.topic.as_bytes())
        });
        let names_same_record = |values: &RowValues| {
            positions.iter().flatten().all(|position| values[*position] == stored[*position])
        };
        let was_replayed = group.expected.keys().any(|(_, values)| names_same_record(values));
        if was_replayed && candidates.clone().count() <= 1 {
            return Some(Doubts::NONE);
        }

        Some(
            candidates
                .fold(Doubts::NONE, |all, source| all | source.gaps.doubts_after(offset.checked_sub(1))),
        )
    }
}
