//! Notes a doubt about a row in which a time would be shifted, because the session has no named zone.

use oncesink_engine::internal::Decision;

use super::RowBuilder;
use crate::map::mapping::Mapping;
use crate::map::time_zone::{ZoneCheck, is_shifted_instant};
use crate::route::step::{RowAction, RowStep};

impl<'b> RowBuilder<'b> {
    #[inline(always)]
    pub(super) fn note_shifted_times(&self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        let is_write = step.action == RowAction::Write;

        for &(column, check) in &mapping.zone_checks {
            let is_shifted = match check {
                ZoneCheck::Default => {
                    is_write && !self.sets(mapping, column) && self.can_be_inserted(mapping)
                }
                ZoneCheck::OnUpdate => {
                    (is_write || mapping.section.soft.is_some()) && !self.sets(mapping, column)
                }
                ZoneCheck::Parameter => self.cells[column]
                    .and_then(|cell| mapping.converters[column].json_and_form(cell, self.arena))
                    .is_some_and(|(raw, form)| is_shifted_instant(raw, &form)),
            };
            if is_shifted {
                step.doubt_column(Decision::ShiftedTime, column, || mapping.describe_shift(check));
            }
        }
    }

    /// Returns whether the row has a value or an expression for a column.
    fn sets(&self, mapping: &Mapping, column: usize) -> bool {
        match mapping.merge.expression(column) {
            Some(expression) => expression.parameters.clone().all(|parameter| self.carries(parameter)),
            None => self.carries(column),
        }
    }

    /// A row that omits a required column can only update a stored one, and so uses no default.
    fn can_be_inserted(&self, mapping: &Mapping) -> bool {
        let columns = mapping.table.columns();
        mapping.constrained.iter().all(|column| !columns[*column].required || self.carries(*column))
    }
}
