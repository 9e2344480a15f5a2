//! Describes a scratch table, and builds the inserts that fill it.

use super::row_change::{EncodedCell, EncodedRow};
use crate::batch::changes::{Changes, RowSet, SequencedRow};
use crate::batch::order::ChangeSequence;
use crate::config::template::TableName;
use crate::declared::{DeclaredColumn, DeclaredTable, TableFactory};
use crate::dialect::types::ColumnType;
use crate::row::groups::RowGroups;
use crate::table::column::Table;

/// The text column that a scratch table has after those of its real table.
const NOTES_COLUMN: &str = "oncesink notes";

impl TableFactory {
    /// Returns a table with one more column, which holds the notes about each expected row.
    pub fn with_notes_column(self, table: &dyn Table) -> Box<dyn Table> {
        let mut declared = DeclaredTable::named(&TableName { schema: None, table: String::new() });
        let text = ColumnType::Text.name(self.dialect);
        declared.columns = vec![DeclaredColumn::new(NOTES_COLUMN, &text, self.dialect)];
        (self.extended)(table, (self.table)(&declared))
    }
}

/// Returns the changes that insert these rows into a table with this many columns, in any order.
pub fn inserts(rows: &[EncodedRow], columns: usize) -> Changes {
    let mut groups = RowGroups::with_capacity(rows.iter().map(|row| row.bytes() + 2).sum());
    let mut order = Vec::with_capacity(rows.len());
    for row in rows {
        let cells = row.cells().enumerate().filter(|(_, cell)| *cell != EncodedCell::Omitted);
        let index = groups.index_for(columns, cells.clone().map(|(column, _)| column));
        let group = groups.group_mut(index);
        order.push(SequencedRow::new(RowSet::Writes, index, group.len(), ChangeSequence::default()));
        group.begin_row();
        cells.for_each(|(_, cell)| group.cell(cell.value()));
    }
    Changes::from_all_rows(groups, order, Vec::new())
}
