//! Decides which differences a repair corrects.
//!
//! Invariant: the absence of a record or a field proves nothing. A row is deleted only if it is a duplicate or
//! if a record deletes it, and a value is overwritten only with one that a record of its row contains. A
//! field is also removed from the column for unknown fields if a record has a value for its own column.
//!
//! A repair therefore corrects less than `verify` reports. An import or a migration can explain the rest.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::RangeInclusive;

use oncesink_mapping::internal::collected::CollectingColumn;

use super::options::RepairOptions;
use super::restraint::{Restraint, refusal};
use crate::plan::Table;
use crate::verify::doubts::Cause;
use crate::verify::model::{RecordId, RowDoubts, TableModel};
use crate::verify::query::{ComparisonLayout, Identity};
use crate::verify::report::{MismatchKind, RepairCounts, VerificationGap};
use crate::verify::sources::Sources;
use crate::verify::tally::Finding;
use crate::verify::values::RowValues;

/// The number of rows that one command repairs. Their values are held in memory.
pub(crate) const CORRECTIONS_MAX: usize = 100_000;

/// The number of stored rows with the same values from which the reverse script can tell an inserted row.
pub(crate) const COPIES_MAX: usize = 20;

/// Corrections run in this order, so that a row gives up a unique value before another takes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Action {
    Delete,
    Update,
    Insert,
}

/// The change of one row. All positions refer to the layout of the comparison.
#[derive(Clone, Debug)]
pub(super) struct Correction {
    pub(super) action: Action,
    /// Recognizes the row in a later comparison. Identical rows share an ID.
    pub(super) id: u64,
    /// Whether a delete removes the copy of a row that must remain.
    pub(super) is_duplicate: bool,
    /// The last record of the row.
    pub(super) record: RecordId,
    /// The expected row, which a delete does not have.
    pub(super) expected: RowValues,
    /// The stored row with its labels and its address, which an insert does not have.
    pub(super) found: RowValues,
    /// The positions of the values to write.
    pub(super) written: Vec<usize>,
    /// For an insert, the positions of the values that the new row is known to have.
    pub(super) predictable: Vec<usize>,
    /// For an insert, the stored rows that have the same values.
    pub(super) copies: Vec<RowValues>,
}

impl Correction {
    /// Returns the values that identify the row's group in the comparison.
    pub(super) fn identity(&self, layout: &ComparisonLayout) -> &[Option<Vec<u8>>] {
        let row = if self.action == Action::Delete { &self.found } else { &self.expected };
        &row[..layout.identity_columns]
    }
}

/// The corrections of all tables of a sink.
#[derive(Default)]
pub(crate) struct RepairPlan {
    /// The number of repair events that the comparison has seen.
    pub(crate) earlier_repairs: usize,
    /// Why corrections were not carried out.
    pub(crate) obstacles: BTreeSet<String>,
    pub(crate) tables: Vec<TablePlan>,
}

impl RepairPlan {
    pub(super) fn corrections(&self) -> impl Iterator<Item = &Correction> {
        self.tables.iter().flat_map(|plan| &plan.corrections)
    }

    /// Returns the number of corrections that can still be added.
    pub(crate) fn room(&self) -> usize {
        CORRECTIONS_MAX - self.tables.iter().map(|plan| plan.corrections.len()).sum::<usize>()
    }
}

/// The corrections of one table, in their order.
pub(crate) struct TablePlan {
    pub(super) table: usize,
    pub(super) layout: ComparisonLayout,
    pub(super) corrections: Vec<Correction>,
}

/// Collects the corrections of one table during its comparison.
pub(crate) struct TablePlanner {
    table: usize,
    name: String,
    /// The selected offsets, each range with the index of its partition. `None` selects all.
    selection: Option<Vec<(usize, RangeInclusive<i64>)>>,
    refusal: Option<VerificationGap>,
    /// False if a row has values that come from an expression or from another program.
    can_insert: bool,
    /// The columns that the mappings fill with constants.
    constants: BTreeSet<usize>,
    collecting: BTreeMap<usize, CollectingColumn>,
    /// Whether the table may have the rows of records that were not replayed.
    lacks_records: bool,
    /// Whether some stored row belongs to no record.
    has_unexplained_rows: bool,
    /// Whether some missing row has a value that its record does not contain.
    lacks_inferred_rows: bool,
    room: usize,
    corrections: Vec<Correction>,
    left: BTreeMap<Restraint, u64>,
}

impl TablePlanner {
    pub(crate) fn new<T: Table>(
        model: &TableModel<T>,
        sources: &Sources,
        options: &RepairOptions,
        room: usize,
    ) -> Self {
        let partitions = sources.of_topics(&model.destination.topics);
        let ranges = options
            .offsets
            .iter()
            .filter_map(|range| Some((sources.index_of(&range.place).ok()?, range.offsets.clone())));

        Self {
            table: model.index,
            name: model.table().display(),
            selection: match options.selects_table(&model.table().display()) {
                true => (!options.offsets.is_empty()).then(|| ranges.collect()),
                false => Some(Vec::new()),
            },
            refusal: refusal(model, &partitions, options),
            can_insert: model.destination.computed.is_empty() && !model.destination.only_updates,
            constants: model.destination.constants.clone(),
            collecting: model.destination.collecting.clone(),
            lacks_records: model.seen.has_bad_records
                || partitions.iter().any(|partition| {
                    partition.has_empty_offsets
                        || partition.history.start() > 0
                        || partition.history.skipped() > 0
                }),
            has_unexplained_rows: false,
            lacks_inferred_rows: false,
            room,
            corrections: Vec::new(),
            left: BTreeMap::new(),
        }
    }

    /// Adds the corrections for a difference, or notes why it is left.
    pub(crate) fn add(&mut self, layout: &ComparisonLayout, finding: &Finding<'_>) {
        self.has_unexplained_rows |= finding.record.or(finding.deleted_by).is_none();
        self.lacks_inferred_rows |= finding.kind == MismatchKind::Missing
            && finding.expected.is_some_and(|(doubts, _)| !doubts.repair.inferred.is_empty());
        let correction = match self.correction(layout, finding) {
            Ok(correction) => correction,
            Err(restraint) => return self.leave(restraint, finding.count),
        };
        if let Some(refusal) = &mut self.refusal {
            refusal.rows += finding.count;
            return;
        }
        let rows =
            if correction.action == Action::Insert { finding.count as usize } else { finding.labels.len() };
        let rows = rows.min(self.room - self.corrections.len());
        self.leave(Restraint::Limit, finding.count - rows as u64);
        for nth in 0..rows {
            let mut correction = correction.clone();
            correction.found.extend(finding.labels.get(nth).into_iter().flatten().cloned());
            self.corrections.push(correction);
        }
    }

    fn correction(&self, layout: &ComparisonLayout, finding: &Finding<'_>) -> Result<Correction, Restraint> {
        let record = finding.record.or(finding.deleted_by).ok_or(Restraint::NoRecord)?;
        if !self.is_selected(record) {
            return Err(Restraint::NotSelected);
        }
        if let Some(restraint) = finding.restraint {
            return Err(restraint);
        }

        let mut correction = Correction {
            action: Action::Delete,
            id: 0,
            is_duplicate: finding.is_duplicate(),
            record,
            expected: finding.expected.map(|(_, row)| row.clone()).unwrap_or_default(),
            found: finding.found.cloned().unwrap_or_default(),
            written: Vec::new(),
            predictable: Vec::new(),
            copies: finding.copies.clone(),
        };

        match finding.expected {
            // A record that was not replayed may have the same content as one that was.
            None if layout.identity == Identity::Content && self.lacks_records => {
                return Err(Restraint::Ambiguous);
            }
            None => {}
            Some((doubts, _)) if finding.kind == MismatchKind::Missing => {
                self.plan_insert(layout, doubts, &mut correction)?
            }
            Some((doubts, _)) => {
                let is_contained = |nth: &usize| self.may_overwrite(layout, doubts, &correction, *nth);
                correction.written = finding.columns.iter().copied().filter(is_contained).collect();
                correction.action = Action::Update;
                if correction.written.is_empty() {
                    return Err(if doubts.repair.has_pending_write {
                        Restraint::LaterRecord
                    } else {
                        Restraint::NoValue
                    });
                }
            }
        }

        let mut hasher = DefaultHasher::new();
        (&self.name, correction.identity(layout), correction.action == Action::Delete).hash(&mut hasher);
        Ok(Correction { id: hasher.finish(), ..correction })
    }

    /// Returns whether the records justify overwriting the stored value at a position in a row.
    fn may_overwrite(
        &self,
        layout: &ComparisonLayout,
        doubts: &RowDoubts,
        correction: &Correction,
        nth: usize,
    ) -> bool {
        let limits = &doubts.repair;
        let column = layout.columns[nth].index;
        let is_contained = |column| !limits.inferred.contains(&column);
        let Some(collecting) = self.collecting.get(&column) else { return is_contained(column) };
        // Without a key, a row with other fields may belong to another record.
        if layout.identity == Identity::Content || is_contained(column) {
            return layout.identity != Identity::Content;
        }

        let is_written =
            |column| is_contained(column) && layout.columns.iter().any(|compared| compared.index == column);
        let [stored, expected] = [&correction.found, &correction.expected]
            .map(|row| row[nth].as_deref().map(String::from_utf8_lossy));
        let is_determined =
            if limits.omitted.contains(&column) { stored.is_some() } else { collecting.is_merged };
        is_determined
            && !limits.has_pending_write
            && stored.is_none_or(|stored| collecting.can_replace(&stored, expected.as_deref(), &is_written))
    }

    fn plan_insert(
        &self,
        layout: &ComparisonLayout,
        doubts: &RowDoubts,
        correction: &mut Correction,
    ) -> Result<(), Restraint> {
        let column = |nth: &usize| layout.columns[*nth].index;
        let is_predictable = |nth: &usize| {
            correction.expected[*nth].is_some() || !doubts.of_cell(column(nth)).has(Cause::NotOurs)
        };
        let predictable = Vec::from_iter((0..layout.columns.len()).filter(is_predictable));

        let is_determined = (doubts.all() | doubts.newer_row).without(Cause::OmittedField).is_empty();
        if !self.can_insert || !is_determined || doubts.repair.has_hidden_values || predictable.is_empty() {
            return Err(Restraint::IncompleteRow);
        }
        if doubts.repair.has_pending_delete {
            return Err(Restraint::LaterRecord);
        }
        if correction.copies.len() > COPIES_MAX {
            return Err(Restraint::Ambiguous);
        }

        let contained = Vec::from_iter(
            predictable.iter().copied().filter(|nth| !doubts.repair.omitted.contains(&column(nth))),
        );
        correction.action = Action::Insert;
        // An INSERT needs a column, so the row of an empty record spells out its defaults.
        correction.written = if contained.is_empty() { predictable.clone() } else { contained };
        correction.predictable = predictable;
        Ok(())
    }

    fn is_selected(&self, record: RecordId) -> bool {
        self.selection.as_ref().is_none_or(|ranges| {
            ranges
                .iter()
                .any(|(source, offsets)| *source == record.source && offsets.contains(&record.offset))
        })
    }

    fn leave(&mut self, restraint: Restraint, rows: u64) {
        *self.left.entry(restraint).or_default() += rows;
    }

    /// Notes an unverified row. If it lacks its offset, it may be older than the column for the offset.
    pub(crate) fn note_unverified(&mut self, layout: &ComparisonLayout, finding: &Finding<'_>) {
        self.has_unexplained_rows |= layout.identity == Identity::Record
            && finding.found.is_some_and(|row| row[..layout.identity_columns].contains(&None));
    }

    /// Notes differences that are known only by their number.
    pub(crate) fn note_surplus(&mut self, kind: MismatchKind, rows: u64) {
        self.has_unexplained_rows |= kind == MismatchKind::Extra && rows > 0;
        self.leave(Restraint::Ambiguous, rows);
    }

    /// Drops the corrections that may be one half of an edited row. Without a key, such a row appears as a
    /// missing row and an extra row. `knows_extra_rows` says whether the unverified rows are accounted for.
    pub(crate) fn leave_edited_rows(&mut self, layout: &ComparisonLayout, knows_extra_rows: bool) {
        let planned = self.corrections.len();
        let identity = &layout.columns[..layout.identity_columns];
        let may_be_edited = match layout.identity {
            Identity::Content => self.has_unexplained_rows || !knows_extra_rows,
            Identity::Record => self.has_unexplained_rows,
            _ => {
                self.has_unexplained_rows
                    && identity.iter().any(|column| self.constants.contains(&column.index))
            }
        };
        // Filling a column can turn a row into the duplicate of another.
        let has_duplicates = self.counts().delete > 0 || self.left.get(&Restraint::Ambiguous) > Some(&0);
        if layout.identity == Identity::Content && self.lacks_inferred_rows && has_duplicates {
            self.corrections.retain(|correction| correction.action == Action::Update);
        } else if may_be_edited {
            self.corrections.retain(|correction| correction.action != Action::Insert);
        }
        self.leave(Restraint::Ambiguous, (planned - self.corrections.len()) as u64);
    }

    pub(crate) fn counts(&self) -> RepairCounts {
        let count = |action| self.corrections.iter().filter(|one| one.action == action).count() as u64;
        RepairCounts {
            insert: count(Action::Insert),
            update: count(Action::Update),
            delete: count(Action::Delete),
        }
    }

    /// Returns the number of differences that are left for each reason.
    pub(crate) fn left_rows(&self) -> Vec<VerificationGap> {
        let left = self.left.iter().map(|(restraint, rows)| restraint.describe(*rows));
        self.refusal.clone().into_iter().chain(left).filter(|gap| gap.rows > 0).collect()
    }

    pub(crate) fn into_plan(mut self, layout: ComparisonLayout) -> TablePlan {
        self.corrections.sort_by_key(|correction| (correction.action, correction.record));
        TablePlan { table: self.table, layout, corrections: self.corrections }
    }
}
