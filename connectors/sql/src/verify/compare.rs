//! Compares the stored rows with the expected ones, one group of rows with the same identity at a time.
//!
//! Invariant: each row is passed to the tally at most once, with the doubts that can explain it. Only the
//! distinct rows of the current group are held in memory.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::Failure;

use super::doubts::{Cause, Causes, Doubts, Evidence, Scope};
use super::model::{RecordId, RowDoubts, RowNotes, TableModel};
use super::query::{ComparisonLayout, Identity, LEADING_COLUMNS};
use super::repair::{COPIES_MAX, CORRECTIONS_MAX, Restraint};
use super::report::MismatchKind;
use super::scratch::read_notes;
use super::sources::{SourcePartition, Sources};
use super::tally::{Finding, Tally};
use super::uncommitted::UncommittedRows;
use super::values::{ColumnMatchRule, RowValues, may_be_newer, number};
use crate::plan::Table;

/// The expected rows that have the same values and doubts.
struct ExpectedCopies {
    unmatched: u64,
    record: RecordId,
}

/// The stored rows that have the same values.
#[derive(Default)]
struct StoredCopies {
    unmatched: u64,
    /// The labels and the address of each row.
    labels: Vec<RowValues>,
}

impl StoredCopies {
    /// Removes some rows, and returns their labels. The rows with the highest generated IDs go first.
    fn take(&mut self, count: u64) -> Vec<RowValues> {
        self.unmatched -= count;
        self.labels.sort_by_cached_key(|labels| {
            Vec::from_iter(labels.iter().flatten().map(|text| (text.len(), text.clone())))
        });
        self.labels.split_off(self.labels.len().saturating_sub(count as usize))
    }
}

#[derive(Default)]
struct Group {
    /// The rows without doubts come first.
    expected: BTreeMap<(RowDoubts, RowValues), ExpectedCopies>,
    stored: BTreeMap<RowValues, StoredCopies>,
    /// The entries which say that the key has no row.
    absent: Vec<(RowNotes, RowValues)>,
    /// The number of keys that the database considers equal.
    keys: usize,
    /// The notes of the record that has deleted all rows of the key, apart from the expected ones.
    deletion: Option<RowNotes>,
    /// The partitions whose uncommitted records insert the expected rows.
    uncommitted_sources: BTreeSet<usize>,
}

impl Group {
    /// Returns whether there are several ways to pair the remaining expected rows with the stored ones.
    fn is_ambiguous(&self) -> bool {
        let expected: u64 = self.expected.values().map(|copies| copies.unmatched).sum();
        let stored: u64 = self.stored.values().map(|copies| copies.unmatched).sum();
        expected.saturating_mul(stored) > 1
    }
}

/// The comparison of one table.
pub(super) struct TableComparison<'c, T> {
    model: &'c TableModel<T>,
    layout: &'c ComparisonLayout,
    partitions: Vec<&'c SourcePartition>,
    /// The causes that can explain any difference, and those that can explain a row without records.
    anywhere: Doubts,
    of_other_rows: Doubts,
    /// The doubt about a row that may stand in for a skipped record.
    of_skipped_rows: Doubts,
    /// The causes that make a row unverified even if it matches.
    certain: Doubts,
    identity: RowValues,
    group: Group,
    pub(super) tally: Tally<'c>,
    /// The inserts beyond the offsets of a predecessor. They are collected only if it has stopped.
    pub(super) uncommitted: Option<UncommittedRows>,
    pub(super) stored_rows: u64,
    /// The number of rows that are absent because they violate a check constraint.
    pub(super) rejected_rows: u64,
}

impl<'c, T: Table> TableComparison<'c, T> {
    pub(super) fn new(
        model: &'c TableModel<T>,
        layout: &'c ComparisonLayout,
        causes: &Causes,
        sources: &'c Sources,
        tally: Tally<'c>,
    ) -> Self {
        Self {
            model,
            layout,
            partitions: sources.of_topics(&model.destination.topics),
            anywhere: causes.select(|reach| reach.scope == Scope::AllRows),
            of_other_rows: causes.select(|reach| reach.scope >= Scope::OtherRows),
            of_skipped_rows: Doubts::when(
                causes.0.contains_key(&Cause::SkippedOffsets),
                Cause::SkippedOffsets,
            ),
            certain: causes.select(|reach| reach.evidence >= Evidence::Certain),
            identity: Vec::new(),
            group: Group::default(),
            tally,
            uncommitted: sources
                .predecessor
                .as_ref()
                .filter(|group| !group.is_active)
                .map(|_| Default::default()),
            stored_rows: 0,
            rejected_rows: 0,
        }
    }

    /// Takes the next row of the query.
    pub(super) fn push(&mut self, row: &[Option<&[u8]>]) -> Result<(), Failure> {
        let owned =
            |cells: &[Option<&[u8]>]| -> RowValues { cells.iter().map(|cell| cell.map(Vec::from)).collect() };
        let (values, labels) = row[LEADING_COLUMNS..].split_at(self.layout.columns.len());
        let identity = if row[0].is_some() { &row[..1] } else { &values[..self.layout.identity_columns] };
        if !self.is_current_identity(identity) {
            self.end_group();
            self.identity = owned(identity);
        }

        let Some(notes) = row[1] else {
            let copies = self.group.stored.entry(owned(values)).or_default();
            (copies.unmatched, self.stored_rows) = (copies.unmatched + 1, self.stored_rows + 1);
            copies.labels.extend((copies.labels.len() < CORRECTIONS_MAX).then(|| owned(labels)));
            return Ok(());
        };

        let mut notes: RowNotes = read_notes(notes)?;
        self.group.keys += usize::from(notes.begins_key);
        if notes.deletes_others {
            self.group.deletion = Some(notes.clone());
        }
        if notes.is_absent {
            self.group.absent.push((notes, owned(values)));
            return Ok(());
        }

        // The row violates a check constraint. It can exist nevertheless if the constraint is newer.
        if row[2].is_some() && notes.is_from_one_record {
            notes.doubts.existence |= Cause::NotOurs;
        } else if row[2].is_some() {
            let skipped = |column| (column, notes.doubts.of_cell(column) | Cause::SkippedRecords);
            notes.doubts.cells = (0..self.model.table().columns().len()).map(skipped).collect();
            notes.doubts.existence |= Cause::SkippedRecords;
        }

        self.group
            .uncommitted_sources
            .extend(notes.doubts.is_uncommitted_insert.then_some(notes.record.source));
        let copies = ExpectedCopies { unmatched: 0, record: notes.record };
        self.group.expected.entry((notes.doubts, owned(values))).or_insert(copies).unmatched += 1;
        Ok(())
    }

    fn is_current_identity(&self, identity: &[Option<&[u8]>]) -> bool {
        let rule = |nth: usize| match self.layout.columns.get(nth).map(|column| column.rule) {
            Some(ColumnMatchRule::Decimal) => ColumnMatchRule::Decimal,
            _ => ColumnMatchRule::Exact,
        };
        let is_same = |nth: usize| rule(nth).matches(self.identity[nth].as_deref(), identity[nth]);

        self.identity.len() == identity.len() && (0..identity.len()).all(is_same)
    }

    /// Judges the rows since the last change of identity.
    pub(super) fn end_group(&mut self) {
        let mut group = std::mem::take(&mut self.group);
        let of_key = Doubts::when(group.keys > 1, Cause::EqualKeys);
        let is_repeated = group.expected.values().map(|copies| copies.unmatched).sum::<u64>() > 1;
        self.pair_matching(&mut group, of_key);
        self.note_unmatched_inserts(&group, is_repeated);

        let of_group = of_key | self.anywhere;
        let ambiguity = group.is_ambiguous().then_some(Restraint::Ambiguous);
        self.pair_differing(&mut group, of_group, ambiguity);

        self.tally_missing(&group, of_group, ambiguity);
        if group.stored.is_empty() {
            for (notes, values) in &group.absent {
                let finding =
                    Finding::expected(MismatchKind::Matching, 1, (&notes.doubts, values), notes.record);
                self.tally.add(&finding, notes.doubts.existence.within(self.certain));
            }
        }

        // The rows that no record touches belong to whoever creates them.
        if self.model.destination.only_updates && group.keys == 0 {
            return;
        }
        self.tally_extra(&mut group, of_group, ambiguity);
    }

    /// Notes the uncommitted inserts that have no matching row, or that cannot be told from other records.
    fn note_unmatched_inserts(&mut self, group: &Group, is_repeated: bool) {
        let Some(uncommitted) = &mut self.uncommitted else { return };

        if is_repeated {
            group.uncommitted_sources.iter().for_each(|source| uncommitted.note_ambiguous(*source));
        }
        for (_, copies) in group.expected.iter().filter(|((doubts, _), _)| doubts.is_uncommitted_insert) {
            if copies.unmatched > 0 {
                uncommitted.note_unwritten(copies.record);
            }
        }
    }

    /// Counts rows that uncommitted records have inserted. A predecessor that still runs may yet commit them.
    fn tally_uncommitted(&mut self, finding: Finding<'_>, record: RecordId) {
        match &mut self.uncommitted {
            Some(uncommitted) => {
                uncommitted.note_written(record, finding.count);
                self.tally.add(&Finding { kind: MismatchKind::Extra, ..finding }, Doubts::NONE);
            }
            None => self.tally.add(&finding, Cause::Uncommitted.into()),
        }
    }

    /// Counts the expected rows that have not been paired with a stored row.
    fn tally_missing(&mut self, group: &Group, of_group: Doubts, ambiguity: Option<Restraint>) {
        for ((doubts, values), copies) in group.expected.iter().filter(|(_, copies)| copies.unmatched > 0) {
            if doubts.existence.has(Cause::NotOurs) {
                self.rejected_rows += copies.unmatched;
                continue;
            }

            let finding =
                Finding::expected(MismatchKind::Missing, copies.unmatched, (doubts, values), copies.record);
            match doubts.is_optional {
                true => self.tally.add(
                    &Finding { kind: MismatchKind::Matching, ..finding },
                    doubts.existence.within(self.certain),
                ),
                false => {
                    let copies = self.stored_copies(group, doubts, values);
                    self.tally.add(
                        &Finding { copies, restraint: ambiguity, ..finding },
                        doubts.existence | of_group,
                    );
                }
            }
        }
    }

    /// Counts the stored rows that have not been paired with an expected row.
    fn tally_extra(&mut self, group: &mut Group, of_group: Doubts, ambiguity: Option<Restraint>) {
        let mut unwritten = group
            .stored
            .values()
            .flat_map(|copies| &copies.labels)
            .map(|labels| &labels[self.layout.unwritten_labels.clone()]);
        let has_distinct_copies = unwritten.next().is_some_and(|first| unwritten.any(|other| other != first));

        for (found, mut copies) in
            std::mem::take(&mut group.stored).into_iter().filter(|(_, copies)| copies.unmatched > 0)
        {
            let mut expected = group.expected.iter();
            let original =
                expected.find(|((doubts, values), _)| self.differing(doubts, values, &found).is_empty());
            let finding = Finding {
                kind: MismatchKind::Extra,
                count: copies.unmatched,
                expected: None,
                record: original.map(|(_, copies)| copies.record),
                found: Some(&found),
                labels: copies.take(copies.unmatched),
                columns: Vec::new(),
                deleted_by: group.deletion.as_ref().map(|notes| notes.record),
                copies: Vec::new(),
                restraint: match has_distinct_copies && original.is_some() {
                    true => Some(Restraint::Ambiguous),
                    false => ambiguity.or_else(|| self.restraint_on_delete(group, &found)),
                },
            };
            if let Some(uncommitted) = &mut self.uncommitted {
                uncommitted.other_rows += finding.count;
            }

            let skipped = Doubts::when(group.keys == 0 && group.expected.is_empty(), self.of_skipped_rows);
            self.tally.add(&finding, self.doubts_about_extra(group, &found) | of_group | skipped);
        }
    }

    /// Returns the stored rows that match an expected one, but may differ from it in other columns.
    fn stored_copies(&self, group: &Group, doubts: &RowDoubts, values: &RowValues) -> Vec<RowValues> {
        if self.layout.identity_columns == self.layout.width() {
            return Vec::new();
        }
        let matching =
            group.stored.iter().filter(|(found, _)| self.differing(doubts, values, found).is_empty());
        let rows = matching.flat_map(|(found, copies)| {
            copies.labels.iter().map(move |labels| [&found[..], &labels[..]].concat())
        });
        rows.take(COPIES_MAX + 1).collect()
    }

    /// Returns why a stored row may be newer than the record that deletes its key.
    fn restraint_on_delete(&self, group: &Group, found: &RowValues) -> Option<Restraint> {
        if group.deletion.as_ref()?.doubts.repair.has_pending_write {
            return Some(Restraint::LaterRecord);
        }
        let (_, deleted) = group.absent.first()?;
        // A delete without a version applies to any row.
        let mut versions =
            self.model.destination.versions.iter().filter_map(|column| self.layout.position(*column));
        let has_version = versions.any(|nth| deleted.get(nth).is_none_or(Option::is_some));
        (has_version && self.may_have_higher_version(deleted, found)).then_some(Restraint::HigherVersion)
    }

    /// Returns whether two rows have the same primary key.
    fn has_same_key(&self, expected: &RowValues, found: &RowValues) -> bool {
        let is_same = |column: &usize| {
            self.layout
                .position(*column)
                .is_some_and(|nth| nth < expected.len() && expected[nth] == found[nth])
        };
        !self.layout.unique.is_empty() && self.layout.unique.iter().all(is_same)
    }

    /// Pairs identical rows, and then those that match by the rules of their columns.
    fn pair_matching(&mut self, group: &mut Group, of_key: Doubts) {
        for must_be_identical in [true, false] {
            for ((doubts, values), expected) in &mut group.expected {
                let candidates = match must_be_identical {
                    true => group.stored.range_mut::<RowValues, _>(values..=values),
                    false => group.stored.range_mut::<RowValues, _>(..),
                };
                for (found, stored) in candidates {
                    if expected.unmatched == 0 {
                        break;
                    }
                    let count = expected.unmatched.min(stored.unmatched);
                    if count > 0 && (must_be_identical || self.differing(doubts, values, found).is_empty()) {
                        expected.unmatched -= count;
                        let finding = Finding::expected(
                            MismatchKind::Matching,
                            count,
                            (doubts, values),
                            expected.record,
                        );
                        if doubts.is_uncommitted_insert {
                            let finding =
                                Finding { found: Some(found), labels: stored.take(count), ..finding };
                            self.tally_uncommitted(finding, expected.record);
                        } else {
                            stored.unmatched -= count;
                            self.tally.add(&finding, (doubts.all() | of_key).within(self.certain));
                        }
                    }
                }
            }
        }
    }

    /// Pairs each remaining expected row with the most similar stored row, unless that may be another row.
    fn pair_differing(&mut self, group: &mut Group, of_group: Doubts, ambiguity: Option<Restraint>) {
        let is_same_row = matches!(self.layout.identity, Identity::Key | Identity::Unique);
        let left = group.stored.iter().filter(|(found, copies)| {
            copies.unmatched > 0
                && !group.expected.is_empty()
                && (is_same_row || self.doubts_about_extra(group, found).is_empty())
        });
        let left = Vec::from_iter(left.map(|(found, _)| found.clone()));

        for ((doubts, values), expected) in &mut group.expected {
            while expected.unmatched > 0 && !doubts.existence.has(Cause::NotOurs) {
                let candidates = left.iter().filter(|found| group.stored[*found].unmatched > 0);
                let candidates = candidates.map(|found| (found, self.differing(doubts, values, found)));
                let Some((found, mut columns)) = candidates.min_by_key(|(_, columns)| columns.len()) else {
                    return;
                };
                let Some(stored) = group.stored.get_mut(found) else { return };
                let of_row = of_group | self.doubts_about_version(doubts, values, found);
                let of_column = |nth: &usize| of_row | doubts.of_cell(self.layout.columns[*nth].index);
                // One column without a doubt proves the difference.
                if columns.iter().any(|nth| of_column(nth).is_empty()) {
                    columns.retain(|nth| of_column(nth).is_empty());
                }
                let all = columns.iter().fold(Doubts::NONE, |all, nth| all | of_column(nth));
                let count = expected.unmatched.min(stored.unmatched);
                expected.unmatched -= count;
                let restraint = match self.may_have_higher_version(values, found) {
                    true => Some(Restraint::HigherVersion),
                    false => ambiguity.filter(|_| !self.has_same_key(values, found)),
                };
                let finding =
                    Finding::expected(MismatchKind::Different, count, (doubts, values), expected.record);
                self.tally.add(
                    &Finding {
                        found: Some(found),
                        labels: stored.take(count),
                        columns,
                        restraint,
                        ..finding
                    },
                    all,
                );
            }
        }
    }

    /// Returns the positions in a row at which it does not match.
    fn differing(&self, doubts: &RowDoubts, expected: &RowValues, found: &RowValues) -> Vec<usize> {
        let differs = |nth: &usize| {
            let column = &self.layout.columns[*nth];
            !column.rule.matches(expected[*nth].as_deref(), found[*nth].as_deref())
                && !doubts.of_cell(column.index).has(Cause::NotOurs)
        };
        (0..self.layout.columns.len()).filter(differs).collect()
    }

    /// Returns the doubts that apply because the stored row may be newer than the known records.
    fn doubts_about_version(&self, doubts: &RowDoubts, expected: &RowValues, found: &RowValues) -> Doubts {
        Doubts::when(self.may_have_higher_version(expected, found), doubts.newer_row)
    }

    fn may_have_higher_version(&self, expected: &RowValues, found: &RowValues) -> bool {
        let is_newer = |column: &usize| {
            let position = self.layout.position(*column).filter(|nth| *nth < expected.len());
            position.is_none_or(|nth| {
                may_be_newer(
                    self.model.table().class(*column),
                    found[nth].as_deref(),
                    expected[nth].as_deref(),
                )
            })
        };
        self.model.destination.versions.iter().any(is_newer)
    }

    /// Returns the causes that can explain a stored row for which no expected row is left.
    fn doubts_about_extra(&self, group: &Group, found: &RowValues) -> Doubts {
        if group.keys > 0 {
            let absent = group.absent.iter().map(|(notes, values)| (&notes.doubts, values));
            let entries = group.expected.keys().map(|(doubts, values)| (doubts, values)).chain(absent);
            return entries.fold(Doubts::NONE, |all, (doubts, values)| {
                all | doubts.existence.without(Cause::NotOurs)
                    | self.doubts_about_version(doubts, values, found)
            });
        }

        let positions = self
            .model
            .destination
            .record_columns
            .map(|column| self.layout.position(column?).filter(|nth| *nth < found.len()));
        let [topic, partition, offset] = positions.map(|nth| found[nth?].as_deref());
        let Some((partition, offset)) = number::<i32>(partition).zip(number::<i64>(offset)) else {
            return self.of_other_rows;
        };

        // The row names its record, so it can come from a removed one only if that offset is in a gap.
        let candidates = self.partitions.iter().filter(|source| {
            source.place.partition == partition
                && topic.is_none_or(|topic| topic == source.place.topic.as_bytes())
        });
        let is_replayed = |(_, values): &(RowDoubts, RowValues)| {
            positions.iter().flatten().all(|nth| values[*nth] == found[*nth])
        };
        let may_be_gone = candidates.clone().count() > 1 || !group.expected.keys().any(is_replayed);
        let gaps =
            candidates.fold(Doubts::NONE, |all, source| all | source.gaps.after(offset.checked_sub(1)));
        self.of_other_rows.without(Cause::Retention).without(Cause::Compaction)
            | Doubts::when(may_be_gone, gaps.within(self.of_other_rows))
    }
}
