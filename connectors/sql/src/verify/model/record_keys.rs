//! Turns the changes that find their rows by a record key into changes of single keys.

use oncesink_engine::Failure;
use oncesink_mapping::internal::{ChangeAction, EncodedCell, EncodedRow, RecordKeyRule, RowChange};

use super::TableModel;
use super::storage::{EntryKind, Storage};

impl TableModel {
    /// Appends the changes that take the place of one. It must be called in the order of the records.
    pub(super) fn resolve_record_key(
        &self,
        storage: &Storage,
        mut change: RowChange,
        resolved: &mut Vec<RowChange>,
    ) -> Result<(), Failure> {
        let named = change.record_key.take().and_then(|rule| {
            let prefix = EntryKind::RecordKey.prefix(self.index);
            Some((self.destination.append_key(&change.row, &rule.columns, prefix)?, rule))
        });
        let Some((name, RecordKeyRule { removes_moved_rows, is_delete, .. })) = named else {
            resolved.push(change);
            return Ok(());
        };

        let owner_entry = |row: &EncodedRow| {
            self.destination.append_key(row, &self.key, EntryKind::Owner.prefix(self.index))
        };
        let has_other_owner = |row: &EncodedRow| match owner_entry(row) {
            Some(entry) => {
                Ok::<_, Failure>(storage.get::<Vec<u8>>(&entry)?.is_some_and(|owner| owner != name))
            }
            None => Ok(false),
        };

        let mut keys = Vec::new();
        if removes_moved_rows {
            for key in storage.get::<Vec<EncodedRow>>(&name)?.unwrap_or_default() {
                keys.extend((!has_other_owner(&key)?).then_some(key));
            }
        }

        if is_delete {
            resolved.extend(keys.iter().map(|key| with_row(&change, overlay(key, &change.row))));
            if !removes_moved_rows && !has_other_owner(&change.row)? {
                resolved.push(change);
            }
            return Ok(());
        }

        let own_entry = owner_entry(&change.row);
        keys.retain(|key| owner_entry(key) != own_entry);
        for key in &keys {
            let mut delete = with_row(&change, key.clone());
            (delete.action, delete.clears_version) = (ChangeAction::Delete, false);
            resolved.push(delete);
        }

        // A row with a higher version survives its delete.
        keys.retain(|_| change.version.is_some());
        keys.push(self.key_cells(&change.row));
        storage.insert(&name, &keys)?;
        own_entry.map(|entry| storage.insert(&entry, &name)).transpose()?;
        resolved.push(change);
        Ok(())
    }
}

fn with_row(change: &RowChange, row: EncodedRow) -> RowChange {
    let mut change = change.clone();
    change.row = row;
    change
}

/// Returns the cells of `top`, and those of `below` where it omits them.
fn overlay(top: &EncodedRow, below: &EncodedRow) -> EncodedRow {
    let mut row = EncodedRow::default();
    for (top, below) in top.cells().zip(below.cells()) {
        row.push(if top == EncodedCell::Omitted { below } else { top });
    }
    row
}
