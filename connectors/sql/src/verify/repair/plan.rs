//! The corrections that follow from the proven differences of a comparison.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};

use crate::plan::Table;
use crate::verify::doubts::Cause;
use crate::verify::model::TableModel;
use crate::verify::query::{ComparisonLayout, Identity};
use crate::verify::report::{MismatchKind, RepairCounts};
use crate::verify::tally::Finding;
use crate::verify::values::RowValues;

/// The number of rows that one command repairs. Their values are held in memory.
pub(crate) const CORRECTIONS_MAX: usize = 100_000;

/// The number of pairs of a missing row and an extra row that are examined.
const COMPARISONS_MAX: usize = 10_000_000;

/// Corrections run in this order, so that a row gives up a unique value before another takes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Action {
    Delete,
    Update,
    Insert,
}

/// The change of one row.
#[derive(Debug)]
pub(super) struct Correction {
    pub(super) action: Action,
    is_duplicate: bool,
    /// Recognizes the row in a later comparison.
    pub(super) id: u64,
    /// The values that identify the row's group in the comparison.
    pub(super) identity: RowValues,
    /// The values to write, each with its position in the layout.
    pub(super) values: Vec<(usize, Option<Vec<u8>>)>,
    /// The stored row, followed by its labels and its address.
    pub(super) found: RowValues,
}

/// The corrections of all tables of a sink.
#[derive(Default)]
pub(crate) struct RepairPlan {
    /// The number of repair events that the comparison has seen.
    pub(crate) earlier_repairs: i64,
    /// Why corrections were not carried out.
    pub(crate) obstacles: BTreeSet<String>,
    pub(crate) tables: Vec<(ComparisonLayout, TablePlan)>,
}

impl RepairPlan {
    pub(super) fn corrections(&self) -> impl Iterator<Item = &Correction> {
        self.tables.iter().flat_map(|(_, plan)| &plan.corrections)
    }

    /// Returns the number of corrections that can still be added.
    pub(crate) fn room(&self) -> usize {
        CORRECTIONS_MAX - self.tables.iter().map(|(_, plan)| plan.corrections.len()).sum::<usize>()
    }
}

pub(crate) struct TablePlan {
    pub(super) table: usize,
    name: String,
    /// False if a row has values that come from an expression or from another program.
    can_insert: bool,
    room: usize,
    /// Whether any missing row lacks a correction, and whether any extra row that is not a duplicate does.
    lacks_inserts: bool,
    lacks_deletes: bool,
    pub(super) corrections: Vec<Correction>,
}

impl TablePlan {
    pub(crate) fn new<T: Table>(model: &TableModel<T>, room: usize) -> Self {
        let can_insert = model.destination.computed.is_empty() && !model.destination.only_updates;
        Self {
            table: model.index,
            name: model.table().display(),
            can_insert,
            room,
            lacks_inserts: false,
            lacks_deletes: false,
            corrections: Vec::new(),
        }
    }

    /// Adds the corrections for a proven difference, if the records show what the rows must be.
    pub(crate) fn add(&mut self, layout: &ComparisonLayout, finding: &Finding<'_>) {
        let (action, row, positions) = match (finding.kind, finding.expected, finding.found) {
            (MismatchKind::Missing, Some((doubts, row)), _)
                if self.can_insert
                    && (doubts.all() | doubts.newer_row).is_empty()
                    && !doubts.has_hidden_values =>
            {
                let is_ours = |nth: &usize| {
                    row[*nth].is_some() || !doubts.of_cell(layout.columns[*nth].index).has(Cause::NotOurs)
                };
                (Action::Insert, row, (0..row.len()).filter(is_ours).collect())
            }
            (MismatchKind::Different, Some((_, row)), _) => (Action::Update, row, finding.columns.clone()),
            (MismatchKind::Extra, _, Some(row)) if !finding.is_ambiguous => (Action::Delete, row, Vec::new()),
            (kind, ..) => {
                self.lacks_inserts |= kind == MismatchKind::Missing;
                return;
            }
        };
        let (identity, mut hasher) = (&row[..layout.identity_columns], DefaultHasher::new());
        (&self.name, identity, action == Action::Delete).hash(&mut hasher);
        let count = if action == Action::Insert { finding.count as usize } else { finding.labels.len() };
        if count > self.room - self.corrections.len() {
            self.lacks_inserts |= action == Action::Insert;
            self.lacks_deletes |= action == Action::Delete && !finding.is_duplicate();
        }
        for nth in 0..count.min(self.room - self.corrections.len()) {
            self.corrections.push(Correction {
                action,
                is_duplicate: finding.is_duplicate(),
                id: hasher.finish(),
                identity: identity.to_vec(),
                values: positions.iter().map(|nth| (*nth, row[*nth].clone())).collect(),
                found: finding.found.into_iter().chain(finding.labels.get(nth)).flatten().cloned().collect(),
            });
        }
    }

    /// Without a key, an edited row appears as a missing row and an extra row. Turns each such pair into an
    /// update, which keeps the other columns, and drops the corrections that may be half of an unclear pair.
    pub(crate) fn pair_edited_rows(&mut self, layout: &ComparisonLayout, knows_extra_rows: bool) {
        if layout.identity != Identity::Content {
            return;
        }
        let mut take = |action| {
            Vec::from_iter(self.corrections.extract_if(.., |one| one.action == action && !one.is_duplicate))
        };
        let (inserts, deletes) = (take(Action::Insert), take(Action::Delete));
        let partner = |(nth, insert): (usize, &Correction)| match layout.is_whole_row {
            // It makes no difference which row gets which values.
            true => (nth < deletes.len()).then_some(nth),
            false if inserts.len() * deletes.len() > COMPARISONS_MAX => None,
            false => most_similar(insert, &deletes)
                .filter(|found| most_similar(&deletes[*found], &inserts) == Some(nth)),
        };
        let partners = Vec::from_iter(inserts.iter().enumerate().map(partner));
        let (mut deletes, mut unpaired) = (Vec::from_iter(deletes.into_iter().map(Some)), Vec::new());
        for (mut insert, partner) in inserts.into_iter().zip(partners) {
            match partner.and_then(|nth| deletes[nth].take()) {
                Some(delete) => {
                    insert.values.retain(|(nth, value)| delete.found[*nth] != *value);
                    self.corrections.push(Correction {
                        action: Action::Update,
                        values: insert.values,
                        ..delete
                    });
                }
                None => unpaired.push(insert),
            }
        }
        if unpaired.is_empty() && !self.lacks_inserts {
            self.corrections.extend(deletes.into_iter().flatten());
        } else if deletes.iter().all(Option::is_none) && knows_extra_rows && !self.lacks_deletes {
            self.corrections.extend(unpaired);
        }
    }

    pub(crate) fn counts(&self) -> RepairCounts {
        let count = |action| self.corrections.iter().filter(|one| one.action == action).count() as u64;
        RepairCounts {
            insert: count(Action::Insert),
            update: count(Action::Update),
            delete: count(Action::Delete),
        }
    }
}

/// Returns the only candidate that shares the most values with a row, if it shares at least half of them.
fn most_similar(row: &Correction, candidates: &[Correction]) -> Option<usize> {
    let common = |other: &Correction| {
        row.identity.iter().zip(&other.identity).filter(|(one, other)| one == other).count()
    };
    let counts = Vec::from_iter(candidates.iter().map(common));
    let most = counts.iter().max().filter(|most| 2 * **most >= row.identity.len())?;
    let mut best = (0..counts.len()).filter(|nth| counts[*nth] == *most);
    best.next().filter(|_| best.next().is_none())
}
