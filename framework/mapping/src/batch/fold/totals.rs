//! Combines the values that accumulate over the records of a key, instead of being overwritten. These are the
//! amounts of `add` columns, and the unknown fields that are merged into a JSON column.

use super::{FoldInput, NetChange};
use crate::batch::merged_fields::MergedFields;
use crate::table::column::Cell;
use crate::value::{self, ColumnReadOptions, DecimalSum, Value};

/// The number of bytes to reserve for an encoded total.
const TOTAL_BYTES: usize = 24;

/// The total of one `add` column over the records of a key.
#[derive(Debug)]
pub(super) struct RunningTotal {
    /// The sum of the amounts, or `None` if one of them is not a number.
    sum: Option<DecimalSum>,
    /// The encoded sum. It is empty until there are several amounts.
    pub(super) cell: Vec<u8>,
}

impl RunningTotal {
    /// Returns whether the total must replace the amount in the last row.
    pub(super) fn has_several_amounts(&self) -> bool {
        !self.cell.is_empty()
    }
}

impl NetChange {
    /// Takes in a row's amounts and merged fields. Returns false and changes nothing if either cannot be
    /// combined with the earlier ones.
    pub(super) fn accumulate(&mut self, input: &FoldInput<'_, '_>) -> bool {
        let Some(later) = MergedFields::of_row(input.mapping, input.row) else {
            return self.add_amounts(input);
        };
        let fields = match &self.extras().fields {
            Some(earlier) => earlier.followed_by(&later, input.mapping),
            None => Some(later),
        };

        let is_combined = fields.is_some() && self.add_amounts(input);
        if is_combined {
            self.extras().fields = fields;
        }
        is_combined
    }

    /// Adds a row's amounts to the running totals. Returns false and changes nothing if a total does not fit
    /// its column, because it may still fit once it is added to the stored value.
    fn add_amounts(&mut self, input: &FoldInput<'_, '_>) -> bool {
        let columns = &input.mapping.merge.sums;
        if !columns.iter().any(|column| input.row.carries(*column)) {
            return true;
        }

        let amount = |column: usize| match input.row.untyped_cell(input.mapping, column)? {
            Value::Json(json) | Value::Formatted { json, .. } => {
                DecimalSum::parse(&value::number(json).ok()?)
            }
            _ => None,
        };

        let totals = &mut self.extras().sums;
        if totals.is_empty() {
            totals
                .extend(columns.iter().map(|column| RunningTotal { sum: amount(*column), cell: Vec::new() }));
            return true;
        }

        let options = ColumnReadOptions::default();
        let new_totals = columns.iter().zip(&*totals).map(|(column, total)| {
            let sum = total.sum?.plus(amount(*column)?)?;
            let mut cell = Vec::with_capacity(TOTAL_BYTES);
            input.mapping.table.encode(*column, Cell::Json(&sum.to_string()), &options, &mut cell).ok()?;
            Some(RunningTotal { sum: Some(sum), cell })
        });
        let Some(new_totals) = new_totals.collect() else { return false };

        *totals = new_totals;
        true
    }
}
