//! The corrections that a comparison has planned. All positions refer to the layout of that comparison.

use std::collections::BTreeSet;

use crate::verify::layout::ComparisonLayout;
use crate::verify::model::RecordId;
use crate::verify::values::RowValues;

/// The number of rows that one command repairs. Their values are held in memory.
pub(crate) const CORRECTIONS_MAX: usize = 100_000;

/// The number of stored rows with the same values from which the reverse script can tell an inserted row.
pub(crate) const LOOKALIKES_MAX: usize = 20;

/// What a correction does to its row.
#[derive(Clone, Debug)]
pub(super) enum Action {
    Delete(DeleteReason),
    Update {
        /// The positions of the values to overwrite.
        written: Vec<usize>,
    },
    Insert {
        /// The positions of the values to write.
        written: Vec<usize>,
        /// The positions of the values that the new row is known to have, including its constant defaults.
        known: Vec<usize>,
        /// The stored rows that have these values already, and that the reverse script must not delete.
        lookalikes: Vec<RowValues>,
    },
}

/// What proves that a stored row should not exist.
#[derive(Clone, Copy, Debug)]
pub(super) enum DeleteReason {
    /// The row is a surplus copy of an expected row, which must remain.
    Duplicate,
    /// A record deletes the row's key.
    DeletedKey,
}

impl Action {
    pub(super) fn is_delete(&self) -> bool {
        matches!(self, Self::Delete(_))
    }

    pub(super) fn is_insert(&self) -> bool {
        matches!(self, Self::Insert { .. })
    }

    /// Corrections run in this order, so that a row gives up a unique value before another takes it.
    pub(super) fn order(&self) -> u8 {
        match self {
            Self::Delete(_) => 0,
            Self::Update { .. } => 1,
            Self::Insert { .. } => 2,
        }
    }
}

/// The change of one row.
#[derive(Clone, Debug)]
pub(super) struct Correction {
    pub(super) action: Action,
    /// Recognizes the row in a later comparison. Identical rows share an ID.
    pub(super) id: u64,
    /// The record that justifies the correction.
    pub(super) record: RecordId,
    /// The compared values of the expected row. It is empty for a delete.
    pub(super) expected: RowValues,
    /// The stored row, with its uncompared values and its address. It is empty for an insert.
    pub(super) stored: RowValues,
}

impl Correction {
    /// Returns the values that identify the row's group in the comparison.
    pub(super) fn identity(&self, layout: &ComparisonLayout) -> &[Option<Vec<u8>>] {
        let row = if self.action.is_delete() { &self.stored } else { &self.expected };
        &row[..layout.identity_width]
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
