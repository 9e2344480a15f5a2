//! Lets upserts that omit different columns share a statement.
//!
//! Many producers leave out the fields that are null. If such a column defaults to NULL, a row can send NULL
//! for it, and `SET c = COALESCE(EXCLUDED.c, t.c)` *keeps* the stored value.
//!
//! Invariants:
//!
//! - A shared run has the effect of the runs that it joins. It has their rows in the same order.
//! - No row of a shared run sets a kept column to NULL, and no key occurs twice in it.
//!
//! This module has the conditions that follow from the mapping and the table's behaviour. The Postgres
//! connector adds its own. SQLite does not share upserts, because that would save only a tenth of its time.

use std::collections::HashSet;

use super::runs::Run;
use super::steps::{Operation, Step};
use crate::dialect::mode::Mode;
use crate::table::column::Table;
use crate::table::trigger::Trigger;

impl<T: Table> Step<'_, T> {
    /// Returns the columns that only some rows set, and that a shared upsert [may keep](Self::may_keep).
    pub fn columns_to_keep(&self) -> Vec<usize> {
        if !self.may_share_upsert() {
            return Vec::new();
        }

        let mut columns = self.table_changes.optional_columns(&self.rows);
        columns.retain(|column| self.may_keep(*column));
        columns
    }

    /// Returns whether the table cannot tell one upsert of these rows from an upsert for each.
    fn may_share_upsert(&self) -> bool {
        let table_changes = self.table_changes;
        let table = &*table_changes.table;
        let behaviour = table.behaviour();

        self.operation == Operation::Insert
            && table_changes.mode == Mode::Upsert
            // An expression or unknown code could read the table, or count the statements.
            && !table_changes.changes.merge.has_expressions()
            && behaviour.triggers.iter().all(|trigger| trigger.is_timestamp)
            && !behaviour.triggers_observe_order(table.columns())
            // A foreign key is checked at the end of a statement, and would then see the later rows.
            && !behaviour.may_refer_to(table)
            // Two spellings of one key could otherwise meet in a statement.
            && table_changes.key.iter().all(|column| table.knows_equal_keys(*column))
    }

    /// Returns whether an upsert may name a column for a row that omits it, as far as the mapping, the
    /// constraints and the triggers are concerned. The connector must check that it defaults to NULL.
    pub fn may_keep(&self, column: usize) -> bool {
        let table = &*self.table_changes.table;
        let behaviour = table.behaviour();
        let merge = &self.table_changes.changes.merge;

        let name = &table.columns()[column].name;
        let is_watched =
            |trigger: &Trigger| trigger.sets(name) || trigger.update_columns.contains(&name.to_lowercase());

        merge.version != Some(column)
            && !merge.accumulated_columns().any(|accumulated| *accumulated == column)
            && !behaviour.triggers.iter().any(is_watched)
            // An assignment can check the stored value again, or lock its row against foreign keys.
            && !behaviour.checked_columns.contains(&column)
            && !behaviour.related_columns.contains(&column)
    }
}

impl<T: Table> Run<'_, T> {
    /// Returns the columns that every row of a shared run must have, or `None` if a row sets a kept column to
    /// NULL. `is_kept` has an entry for each column of the table.
    fn columns_besides(&self, is_kept: &[bool]) -> Option<Vec<usize>> {
        let mut others = self.columns.clone();
        others.retain(|column| !is_kept[*column]);

        let has_null = self.rows.iter().any(|row| {
            let mut cells = row.group.columns.iter().zip(row.group.cells(row.index));
            cells.any(|(column, cell)| cell.is_none() && is_kept[*column])
        });
        (!has_null).then_some(others)
    }
}

/// Joins the consecutive runs of a step that differ only in the `kept` columns.
pub fn share_upserts<'s, T: Table>(runs: Vec<Run<'s, T>>, kept: &[usize]) -> Vec<Run<'s, T>> {
    let Some(first) = runs.first().filter(|_| !kept.is_empty()) else { return runs };
    let mut is_kept = vec![false; first.step.table_changes.table.columns().len()];
    kept.iter().for_each(|column| is_kept[*column] = true);

    let mut joined: Vec<Run<'s, T>> = Vec::new();
    // These describe the last of the joined runs.
    let mut last_columns = None;
    let mut last_keys: HashSet<Vec<u8>> = HashSet::new();
    // The position in the step at which the runs so far end.
    let mut end = 0;

    for run in runs {
        let step = run.step;
        end += run.rows.len();

        // Only an ordered step can have a key twice.
        let checked_rows = if step.is_ordered { run.rows } else { &[] };
        let keys = Vec::from_iter(checked_rows.iter().map(|row| row.key(step.table_changes)));
        let columns = run.columns_besides(&is_kept);
        let can_join = columns == last_columns && !keys.iter().any(|key| last_keys.contains(key));

        match (joined.last_mut(), &columns) {
            (Some(last), Some(columns)) if can_join => {
                last.rows = &step.rows[end - run.rows.len() - last.rows.len()..end];
                if last.kept.is_empty() {
                    last.kept = kept.to_vec();
                    last.columns = [&columns[..], kept].concat();
                    last.columns.sort_unstable();
                }
            }
            _ => {
                joined.push(run);
                last_columns = columns;
                last_keys.clear();
            }
        }
        last_keys.extend(keys);
    }
    joined
}
