//! The corrections that follow from the proven differences of a comparison.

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
    pub(super) corrections: Vec<Correction>,
}

impl TablePlan {
    pub(crate) fn new<T: Table>(model: &TableModel<T>, room: usize) -> Self {
        let can_insert = model.destination.computed.is_empty() && !model.destination.only_updates;
        Self { table: model.index, name: model.table().display(), can_insert, room, corrections: Vec::new() }
    }

    /// Adds the corrections for a proven difference, if the records show what the rows must be.
    pub(crate) fn add(&mut self, layout: &ComparisonLayout, finding: &Finding<'_>) {
        let (action, row, positions) = match (finding.kind, finding.expected, finding.found) {
            (MismatchKind::Missing, Some((doubts, row)), _) if self.can_insert && doubts.all().is_empty() => {
                let is_ours = |nth: &usize| {
                    row[*nth].is_some() || !doubts.of_cell(layout.columns[*nth].index).has(Cause::NotOurs)
                };
                (Action::Insert, row, (0..row.len()).filter(is_ours).collect())
            }
            (MismatchKind::Different, Some((_, row)), _) => (Action::Update, row, finding.columns.clone()),
            // Without a key, an extra row may be an edited one, which must not go unless it can be replaced.
            (MismatchKind::Extra, _, Some(row))
                if self.can_insert || layout.identity != Identity::Content || finding.is_duplicate() =>
            {
                (Action::Delete, row, Vec::new())
            }
            _ => return,
        };
        let (identity, mut hasher) = (&row[..layout.identity_columns], DefaultHasher::new());
        (&self.name, identity, action == Action::Delete).hash(&mut hasher);
        let count = if action == Action::Insert { finding.count as usize } else { finding.labels.len() };
        for nth in 0..count.min(self.room - self.corrections.len()) {
            self.corrections.push(Correction {
                action,
                id: hasher.finish(),
                identity: identity.to_vec(),
                values: positions.iter().map(|nth| (*nth, row[*nth].clone())).collect(),
                found: finding.found.into_iter().chain(finding.labels.get(nth)).flatten().cloned().collect(),
            });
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
