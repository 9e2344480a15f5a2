//! Notes a doubt if an event fills a column that a [search trigger](crate::map::search_triggers) computes.

use oncesink_engine::internal::Decision;

use super::RowBuilder;
use crate::route::step::RowStep;

impl<'b> RowBuilder<'b> {
    #[inline(always)]
    pub(super) fn note_filled_search_columns(&self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        for column in &mapping.search_columns {
            if self.cells[*column].is_some_and(|cell| !cell.is_null()) {
                step.doubt_column(Decision::SearchTrigger, *column, || {
                    mapping.describe_search_trigger(*column)
                });
            }
        }
    }
}
