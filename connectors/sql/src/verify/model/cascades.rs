//! Finds the rows that a cascading foreign key may have deleted or changed.

use std::collections::{BTreeMap, BTreeSet};

use oncesink_engine::Failure;
use oncesink_engine::internal::ordered_map;
use oncesink_mapping::internal::EncodedRow;

use super::TableModel;
use super::key_state::{KeyState, RecordId};
use super::storage::{EntryKind, Storage, table_of};
use crate::offsets::SqlStore;
use crate::verify::doubts::{Cause, Causes, Doubts, Evidence, Scope};

/// The number of parents that are remembered for a row, and of ancestors that are examined. A row that has
/// more is in doubt.
const PARENTS_MAX: usize = 16;

/// A foreign key that passes deletes on.
pub(crate) struct CascadingKey {
    /// The referencing table, as messages name it and as statements do.
    child: String,
    pub(crate) child_sql: String,
    /// The referencing column for each referenced one.
    pub(crate) columns: BTreeMap<String, String>,
}

/// A cascading foreign key to the key of another table of the sink.
pub(super) struct Reference {
    parent: usize,
    /// The referencing columns, in the order of the parent's key.
    columns: Vec<usize>,
}

/// Returns the foreign keys through which a delete from a table changes other rows.
pub(crate) async fn cascading_keys<S: SqlStore>(
    tx: &mut S::Tx,
    parent: &str,
) -> Result<Vec<CascadingKey>, Failure> {
    let Some(query) = S::DIALECT.cascading_keys else { return Ok(Vec::new()) };
    let (dialect, mut keys) = (S::DIALECT, BTreeMap::<_, BTreeMap<_, _>>::new());
    for row in S::fetch(tx, query, &[parent.into()]).await? {
        keys.entry((row.text(0)?, row.text(1)?, row.text(2)?))
            .or_default()
            .insert(row.text(4)?, row.text(3)?);
    }
    let key = |((schema, table, _), columns): ((String, String, String), _)| CascadingKey {
        child_sql: dialect.qualified(&schema, &table),
        child: if dialect.one_schema { table } else { format!("{schema}.{table}") },
        columns,
    };
    Ok(keys.into_iter().map(key).collect())
}

/// Follows the cascading foreign keys from the tables in which the sink may delete rows.
pub(crate) async fn link_cascades<S: SqlStore>(
    tx: &mut S::Tx,
    tables: &mut [TableModel],
) -> Result<(), Failure> {
    let by_name = ordered_map(tables.iter().map(|model| (model.table().display(), model.index)));
    let deletes =
        |model: &&TableModel| model.destination.may_delete || model.causes.0.contains_key(&Cause::CustomSql);
    let mut pending = Vec::from_iter(tables.iter().filter(deletes).map(|model| model.table().display()));
    let mut visited = BTreeSet::from_iter(pending.clone());

    while let Some(parent) = pending.pop() {
        for key in cascading_keys::<S>(tx, &parent).await? {
            if let Some(&child) = by_name.get(&key.child) {
                match by_name.get(&parent).and_then(|parent| tables[child].reference(&key, &tables[*parent]))
                {
                    Some(reference) => tables[child].references.push(reference),
                    None => tables[child].note(Cause::Cascade, Scope::AllRows, Evidence::Possible, None),
                }
            }
            if visited.insert(key.child.clone()) {
                pending.push(key.child);
            }
        }
    }
    Ok(())
}

impl TableModel {
    /// Returns `None` unless the values that records have for the foreign key identify the parent's state.
    fn reference(&self, key: &CascadingKey, parent: &Self) -> Option<Reference> {
        let column = |referenced: &usize| {
            let referenced = &parent.table().columns()[*referenced];
            let name = key.columns.get(&referenced.name)?;
            let mut columns = self.table().columns().iter();
            let found =
                columns.position(|column| column.name == *name && column.type_name == referenced.type_name);
            found.filter(|column| {
                !self.column_rules.with_default.contains(column)
                    && !self.destination.computed.contains(column)
            })
        };
        let columns: Vec<usize> = parent.key.iter().map(column).collect::<Option<_>>()?;
        (columns.len() == key.columns.len() && self.claimed_indexes.is_empty())
            .then_some(Reference { parent: parent.index, columns })
    }

    /// Adds the storage keys of the rows to which a row refers.
    pub(super) fn add_parents(&self, row: &EncodedRow, parents: &mut BTreeSet<Vec<u8>>) {
        for Reference { parent, columns } in &self.references {
            if parents.len() <= PARENTS_MAX {
                parents.extend(self.destination.append_key(row, columns, EntryKind::Key.prefix(*parent)));
            }
        }
    }

    /// Returns whether the row may have referred to parents that its records do not name.
    pub(super) fn has_unknown_parents(&self, state: &KeyState) -> bool {
        let mut columns = self.references.iter().flat_map(|reference| &reference.columns);
        columns.any(|column| !self.key.contains(column) && !state.unknown_past.is_empty())
    }
}

/// Returns whether one of these rows, or one of their ancestors, may have been deleted at some time. If a
/// single record has written all of the referring rows, only the time after `written_by` counts.
pub(super) fn may_have_been_deleted(
    tables: &[TableModel],
    causes: &[Causes],
    storage: &Storage,
    mut visited: BTreeSet<Vec<u8>>,
    written_by: Option<RecordId>,
) -> Result<bool, Failure> {
    // A row that the table had before the sink started was not deleted by a record.
    let harmless = Doubts::from(Cause::EarlierRows) | Cause::UpdatedRow;
    let mut pending = Vec::from_iter(visited.clone());

    while let Some(key) = pending.pop() {
        let (table, causes) = (&tables[table_of(&key)], &causes[table_of(&key)]);
        let state = storage.get::<KeyState>(&key)?;
        let is_written_together = |state: &KeyState| {
            state.exists && Some(state.record) == written_by && !state.history.has_several_sources
        };
        if state.as_ref().is_some_and(is_written_together)
            && table.references.is_empty()
            && causes.select(|reach| reach.scope == Scope::AllRows).is_empty()
        {
            continue;
        }

        let has_unknown_deletes = causes.0.contains_key(&Cause::Compaction)
            || !causes.select(|reach| reach.scope > Scope::MarkedRows).without(harmless).is_empty();
        if has_unknown_deletes || visited.len() > PARENTS_MAX {
            return Ok(true);
        }

        match state {
            None if table.has_inexact_key() || !table.references.is_empty() => return Ok(true),
            None => {}
            Some(state) if state.history.was_deleted || table.has_unknown_parents(&state) => return Ok(true),
            Some(state) => {
                pending.extend(state.parents.into_iter().filter(|parent| visited.insert(parent.clone())))
            }
        }
    }
    Ok(false)
}
