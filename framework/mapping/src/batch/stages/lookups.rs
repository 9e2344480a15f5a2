//! Adds the lookups for the rows that [must not exist](crate::route::step::RowAction::ExpectNoRow).
//!
//! A lookup must see the earlier records and none of the later ones, so it lies between two stages.
//! Consecutive lookups for one target share their changes.

use super::{PendingStep, StageBuilder};
use crate::batch::changes::{Changes, DELETES_GROUP, RowSet};
use crate::route::step::RecordResult;
use crate::row::groups::{RowGroups, RowPosition};
use crate::table::column::Table;

impl<'m, T: Table> StageBuilder<'m, T> {
    #[cold]
    pub(super) fn add_lookup(&mut self, pending: &PendingStep<'_, '_, 'm, T>) -> RecordResult {
        let PendingStep { step, row, mapping, target, from, sequence, .. } = *pending;
        let deleted_keys = mapping.group_for_deletes();
        let cells = deleted_keys.columns.iter().map(|column| row.encoded(step, *column));
        let cells = cells.collect::<Result<Vec<_>, _>>()?;

        self.end_stage();
        let mut lookups =
            self.finished.iter().enumerate().rev().take_while(|(_, (_, last))| last.expects_no_rows);
        let index =
            lookups.find(|(_, (other, _))| *other == target).map_or(self.finished.len(), |(index, _)| index);
        if index == self.finished.len() {
            let changes = Changes {
                deleted_keys,
                merge: mapping.merge.clone(),
                expects_no_rows: true,
                stage: index,
                ..Changes::empty(RowGroups::default())
            };
            self.finished.push((target, changes));
        }

        let (_, changes) = &mut self.finished[index];
        changes.deleted_keys.begin_row();
        cells.iter().for_each(|cell| changes.deleted_keys.cell(cell.as_deref()));

        let position = RowPosition { group: DELETES_GROUP, row: changes.deleted_keys.len() - 1 };
        changes.add_required_row(RowSet::ChangedBeforeDeletes, position, sequence, vec![from]);
        Ok(())
    }
}
