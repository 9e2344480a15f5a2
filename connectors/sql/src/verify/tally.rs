//! Counts the findings of a comparison, and keeps examples and corrections.
//!
//! Invariant: the causes that have a limit together explain at most that many rows. The surplus is reported as
//! differences, but no single row of it is proven, so it has no correction.

use std::collections::BTreeMap;

use super::VerifyRequest;
use super::doubts::{Cause, Causes, Doubts, Evidence};
use super::layout::{ComparisonLayout, Identity, SelectedColumn};
use super::model::{RecordId, RowDoubts};
use super::repair::{Restraint, TablePlanner};
use super::report::{MismatchCounts, MismatchExample, MismatchKind, ValuesByColumn, VerificationGap};
use super::sources::Sources;
use super::values::RowValues;

/// Identical rows that are only expected, only stored, or both.
pub(super) struct Finding<'r> {
    pub(super) kind: MismatchKind,
    pub(super) count: u64,
    pub(super) expected: Option<(&'r RowDoubts, &'r RowValues)>,
    /// The record of the expected row, or of the row that an extra row duplicates.
    pub(super) record: Option<RecordId>,
    /// The compared values of the stored rows.
    pub(super) stored: Option<&'r RowValues>,
    /// The uncompared values and the address of each stored row.
    pub(super) uncompared: Vec<RowValues>,
    /// The positions at which the expected and the stored row differ.
    pub(super) differing: Vec<usize>,
    /// The record that deletes the key of an extra row.
    pub(super) deleted_by: Option<RecordId>,
    /// The whole stored rows that look like a missing row, as when only one of two equal rows is missing.
    pub(super) lookalikes: Vec<RowValues>,
    /// What the comparison has noticed that rules out a correction.
    pub(super) restraint: Option<Restraint>,
}

impl<'r> Finding<'r> {
    pub(super) fn expected(
        kind: MismatchKind,
        count: u64,
        row: (&'r RowDoubts, &'r RowValues),
        record: RecordId,
    ) -> Self {
        Self {
            kind,
            count,
            expected: Some(row),
            record: Some(record),
            stored: None,
            uncompared: Vec::new(),
            differing: Vec::new(),
            deleted_by: None,
            lookalikes: Vec::new(),
            restraint: None,
        }
    }

    /// Returns the record that says what the row should be, or `None` for an extra row that no record
    /// explains.
    pub(super) fn deciding_record(&self) -> Option<RecordId> {
        self.record.or(self.deleted_by)
    }

    /// Returns whether the rows are extra, and have the compared values of an expected row.
    pub(super) fn is_duplicate(&self) -> bool {
        self.kind == MismatchKind::Extra && self.record.is_some() && !self.is_uncommitted()
    }

    /// Returns whether the rows are extra only because their record is beyond the committed offset.
    fn is_uncommitted(&self) -> bool {
        self.kind == MismatchKind::Extra
            && self.expected.is_some_and(|(doubts, _)| doubts.is_uncommitted_insert)
    }

    /// Returns a rank that is lower for rows that are more likely to be damaged.
    fn suspicion(&self) -> u8 {
        match self.kind {
            _ if self.is_duplicate() => 0,
            MismatchKind::Missing => 1,
            MismatchKind::Different => 2,
            MismatchKind::Extra => 3,
            MismatchKind::Matching => 4,
        }
    }
}

/// A class of unverified rows.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct UnverifiedClass {
    suspicion: u8,
    kind: MismatchKind,
    cause: Option<Cause>,
    /// Whether the rows differ, and all their causes have a limit.
    is_limited: bool,
}

#[derive(Default)]
struct Rows {
    count: u64,
    examples: Vec<MismatchExample>,
}

pub(super) struct Tally<'t> {
    layout: &'t ComparisonLayout,
    causes: &'t Causes,
    sources: &'t Sources,
    examples_max: usize,
    shows_values: bool,
    differences: BTreeMap<MismatchKind, Rows>,
    unverified: BTreeMap<UnverifiedClass, Rows>,
    /// All causes of the limited classes.
    limited: Doubts,
    planner: Option<&'t mut TablePlanner>,
}

/// The result of a tally.
pub(super) struct Totals {
    pub(super) counts: MismatchCounts,
    pub(super) examples: Vec<MismatchExample>,
    pub(super) unverified_examples: Vec<MismatchExample>,
    pub(super) gaps: Vec<VerificationGap>,
}

impl<'t> Tally<'t> {
    pub(super) fn new(
        layout: &'t ComparisonLayout,
        causes: &'t Causes,
        sources: &'t Sources,
        request: &VerifyRequest<'_>,
        planner: Option<&'t mut TablePlanner>,
    ) -> Self {
        let (differences, unverified) = Default::default();
        Self {
            layout,
            causes,
            sources,
            examples_max: request.examples,
            shows_values: request.shows_values,
            differences,
            unverified,
            limited: Doubts::NONE,
            planner,
        }
    }

    /// Counts rows as unverified if there are doubts, and otherwise as differences unless they match.
    pub(super) fn add(&mut self, finding: &Finding<'_>, doubts: Doubts) {
        let (kind, differs) = (finding.kind, finding.kind != MismatchKind::Matching);
        if doubts.is_empty() && !differs {
            return;
        }
        let cause = self.causes.first(doubts);
        let rows = if doubts.is_empty() {
            self.planner.iter_mut().for_each(|planner| planner.add(self.layout, finding));
            self.differences.entry(kind).or_default()
        } else {
            self.planner.iter_mut().for_each(|planner| planner.note_unverified(self.layout, finding));
            let is_limited = differs && cause.is_some() && self.causes.rows_max(doubts).is_some();
            self.limited |= Doubts::when(is_limited, doubts);
            self.unverified
                .entry(UnverifiedClass { suspicion: finding.suspicion(), kind, cause, is_limited })
                .or_default()
        };
        rows.count += finding.count;
        if rows.examples.len() < self.examples_max {
            rows.examples.push(example(self.layout, self.sources, finding, cause, self.shows_values));
        }
    }

    /// Turns the rows that exceed the limit of their causes into differences.
    fn enforce_limits(&mut self) {
        let limited = Vec::from_iter(self.unverified.iter_mut().filter(|(class, _)| class.is_limited));
        let explained = self.causes.rows_max(self.limited).unwrap_or(u64::MAX);
        let mut surplus = limited.iter().map(|(_, rows)| rows.count).sum::<u64>().saturating_sub(explained);
        for (class, rows) in limited {
            let (moved, differences) =
                (surplus.min(rows.count), self.differences.entry(class.kind).or_default());
            (surplus, rows.count, differences.count) =
                (surplus - moved, rows.count - moved, differences.count + moved);
            differences.examples.extend(rows.examples.drain(..rows.examples.len().min(moved as usize)));
            differences.examples.truncate(self.examples_max);
            self.planner.iter_mut().for_each(|planner| planner.note_surplus(class.kind, moved));
        }
    }

    pub(super) fn finish(mut self) -> Totals {
        // An unverified extra row may be an edited one, unless the causes account for exactly these rows.
        let extra = self.unverified.iter().filter(|(class, _)| class.kind == MismatchKind::Extra);
        let count: u64 = extra.clone().map(|(_, rows)| rows.count).sum();
        let are_extra_rows_explained = count == 0
            || (extra.clone().all(|(class, _)| class.is_limited)
                && !self.limited.has(Cause::SkippedOffsets)
                && self.causes.rows_max(self.limited) == Some(count));

        self.enforce_limits();
        self.planner
            .iter_mut()
            .for_each(|planner| planner.leave_edited_rows(self.layout, are_extra_rows_explained));
        let count = |kind| self.differences.get(&kind).map_or(0, |rows| rows.count);
        let counts = MismatchCounts {
            missing: count(MismatchKind::Missing),
            extra: count(MismatchKind::Extra),
            different: count(MismatchKind::Different),
            unverified: self.unverified.values().map(|rows| rows.count).sum(),
        };

        let mut gaps = Vec::new();
        for (cause, reach) in &self.causes.0 {
            let classes = self.unverified.iter().filter(|(class, _)| class.cause == Some(*cause));
            let differing = classes.clone().filter(|(class, _)| class.kind != MismatchKind::Matching);
            let differing: u64 = differing.map(|(_, rows)| rows.count).sum();
            let mut message = reach.message.clone();
            if reach.rows_max.is_some_and(|rows_max| differing > rows_max) {
                message.push_str(
                    ". That explains only some of these rows, and other causes can explain the rest",
                );
            }
            let rows = classes.map(|(_, rows)| rows.count).sum();
            if rows > 0 || reach.evidence == Evidence::Untraceable {
                gaps.push(VerificationGap { rows, ..VerificationGap::new(cause.code(), message) });
            }
        }

        Totals {
            counts,
            examples: self.differences.into_values().flat_map(|rows| rows.examples).collect(),
            unverified_examples: self
                .unverified
                .into_values()
                .flat_map(|rows| rows.examples)
                .take(self.examples_max)
                .collect(),
            gaps,
        }
    }
}

fn example(
    layout: &ComparisonLayout,
    sources: &Sources,
    finding: &Finding<'_>,
    cause: Option<Cause>,
    shows_values: bool,
) -> MismatchExample {
    let expected = finding.expected.map(|(_, values)| values);
    let key = match layout.identity {
        Identity::WholeRow if finding.count > 1 => ValuesByColumn::new(),
        Identity::WholeRow => {
            let stored = finding.stored.into_iter().chain(finding.uncompared.last()).flatten();
            named(
                layout.columns().zip(stored).filter(|(column, _)| layout.unique_key.contains(&column.index)),
            )
        }
        _ => named(layout.identity_columns().iter().zip(finding.stored.or(expected).into_iter().flatten())),
    };

    let values = |values: Option<&RowValues>| {
        let all = layout.compared.iter().zip(values.filter(|_| shows_values)?).enumerate();
        Some(named(
            all.filter(|(nth, _)| finding.differing.is_empty() || finding.differing.contains(nth))
                .map(|(_, cell)| cell),
        ))
    };
    let position =
        |record: RecordId| format!("{}@{}", sources.partitions[record.source].place, record.offset);

    MismatchExample {
        kind: finding.kind,
        rows: finding.count,
        key,
        record: finding.record.map(position),
        deleted_by: finding.deleted_by.filter(|_| !finding.is_duplicate()).map(position),
        duplicate: finding.is_duplicate(),
        uncommitted: finding.is_uncommitted(),
        columns: finding.differing.iter().map(|nth| layout.compared[*nth].name.clone()).collect(),
        cause: cause.map(Cause::code),
        expected: values(expected.filter(|_| !finding.is_uncommitted())),
        found: values(finding.stored),
    }
}

fn named<'v>(cells: impl Iterator<Item = (&'v SelectedColumn, &'v Option<Vec<u8>>)>) -> ValuesByColumn {
    let text = |bytes: &[u8]| {
        std::str::from_utf8(bytes).map_or_else(|_| format!("\\x{}", hex::encode(bytes)), String::from)
    };
    cells.map(|(column, value)| (column.name.clone(), value.as_deref().map(text))).collect()
}
