//! Decides which copies notice that a source row has *moved*, and by which columns they then find it.
//!
//! A row moves out of a [filter](crate::route::filter), or to another key if the table's key has a column
//! that the record key lacks. With the record key `{"id": 1}` and the key `(id, day)`, only the column `id`
//! is certain to name the row: the source need not log the old `day`.

use super::mapping::{Mapping, TombstonePolicy, check_key_column};
use super::source::ColumnSource;
use crate::config::MovedRowsAction;
use crate::decode::key::RecordKey;
use crate::dialect::mode::Mode;

impl Mapping {
    /// Returns whether a delete event removes or marks its row.
    pub(crate) fn applies_delete_events(&self) -> bool {
        let events = self.section.events;
        self.tombstones == TombstonePolicy::Delete
            && !events.skips_deletes()
            && (!events.writes_deletes() || self.section.soft.is_some())
    }

    /// Returns whether the mapping keeps a table that must not have the rows which its source has lost.
    fn mirrors_source(&self) -> bool {
        let applies_tombstones = self.tombstones == TombstonePolicy::Delete && !self.ignores_tombstones();
        self.section.is_copy()
            // The command `del` of Redis finds its key as an upsert does, but stores nothing.
            && (self.overwrites || !self.is_selection())
            && (self.section.moved_rows.is_some() || self.applies_delete_events() || applies_tombstones)
    }

    /// Returns whether `moved_rows` applies to the events that are outside the mapping's filter.
    pub(crate) fn watches_filter(&self) -> bool {
        self.mode == Mode::Upsert && (self.mirrors_source() || self.follows_changed_keys())
    }

    /// Returns whether `moved_rows = "remove"` is set.
    #[inline]
    pub(crate) fn removes_moved_rows(&self) -> bool {
        self.section.moved_rows == Some(MovedRowsAction::Remove)
    }

    /// Refuses `moved_rows` where it would be ignored.
    pub(crate) fn check_moved_rows(&self) -> Result<(), String> {
        if self.removes_moved_rows() && self.takes_delete_key_from_before && !self.can_find_rows {
            return Err(
                "this connector does not support moved_rows = \"remove\" if a key column comes from the \
                        row; take the key from the record key. Unless when tests a field of after, you can set \
                        moved_rows = \"keep\" instead"
                    .to_owned(),
            );
        }
        if self.section.moved_rows.is_some() && !self.section.is_debezium && !self.watches_filter() {
            return Err(
                "moved_rows applies only to a copy, which has mode = \"upsert\" and adds to no column; \
                        remove it"
                    .to_owned(),
            );
        }
        if self.removes_moved_rows() && self.mode == Mode::Update && !self.takes_delete_key_from_before {
            return Err(
                "with mode = \"update\", moved_rows applies only if a key column comes from the row; \
                        remove it, or set mode = \"upsert\""
                    .to_owned(),
            );
        }
        Ok(())
    }

    /// Fills `columns` with those that identify the source row of an event, in ascending order. They store the
    /// record key, or are key columns that describe the source, such as its topic.
    ///
    /// The list stays empty if the key identifies that row too, if the table does not store the whole record
    /// key, or if the mapping keeps moved rows.
    #[inline]
    pub(crate) fn find_record_key_columns(&self, key: &RecordKey<'_>, columns: &mut Vec<usize>) {
        columns.clear();
        if self.takes_delete_key_from_before && self.push_record_key_columns(key, columns).is_none() {
            columns.clear();
        }
    }

    fn push_record_key_columns(&self, key: &RecordKey<'_>, columns: &mut Vec<usize>) -> Option<()> {
        let names = match key {
            RecordKey::None => return None,
            RecordKey::Object(key) => key.names().ok()?,
            RecordKey::Scalar(_) | RecordKey::Text(_) => &[],
        };

        // The fields that describe a flattened event are the same for all events of a row.
        let can_change = |column: &usize| match &self.sources[*column] {
            Some(ColumnSource::Field(slot) | ColumnSource::Below(slot, _)) => {
                !names.iter().any(|name| self.slot_for(name) == Some(*slot))
                    && !self.section.is_event_field(&self.slots[*slot])
            }
            _ => false,
        };
        let is_watched = self.key.iter().any(can_change)
            && self.can_find_rows
            && self.section.moved_rows != Some(MovedRowsAction::Keep)
            && self.mirrors_source();
        if !is_watched {
            return None;
        }

        let mut fields = names.iter().filter(|name| !self.section.ignores_key_field(name)).peekable();
        if names.is_empty() {
            columns.push(self.column_for_record_key(None)?);
        } else {
            fields.peek()?;
        }
        for field in fields {
            columns.push(self.column_for_record_key(Some(field))?);
        }

        columns.extend(self.key.iter().filter(|column| !can_change(column)));
        columns.sort_unstable();
        columns.dedup();
        Some(())
    }

    /// Sets `indexes`.
    pub(super) fn find_indexes(&mut self) {
        if !self.takes_delete_key_from_before {
            return;
        }

        let position = |name: &String| self.table.columns().iter().position(|column| column.name == *name);
        let unique = self.table.unique_indexes();
        let all = unique.iter().chain(&self.table.behaviour().other_indexes);
        self.indexes = all.map(|names| names.iter().map_while(position).collect()).collect();
    }

    /// Returns whether an index finds the rows of a record key. `columns` is the result of
    /// [`find_record_key_columns`](Self::find_record_key_columns).
    pub(crate) fn has_index_for_record_key(&self, columns: &[usize]) -> bool {
        // The index need not have the columns that only describe the source.
        let stores_record_key = |column: &&usize| match &self.sources[**column] {
            Some(ColumnSource::Field(slot)) => !self.section.is_event_field(&self.slots[*slot]),
            source => matches!(
                source,
                Some(ColumnSource::Key(_) | ColumnSource::KeyColumn { .. } | ColumnSource::KeyBytes)
            ),
        };

        self.indexes.iter().any(|index| {
            let leading = &index[..index.iter().take_while(|column| columns.contains(column)).count()];
            columns.iter().filter(stores_record_key).all(|column| leading.contains(column))
        })
    }

    /// Returns a column that stores a field of the record key, or the whole of a key without fields.
    fn column_for_record_key(&self, field: Option<&str>) -> Option<usize> {
        let stores = |column: &usize| match (&self.sources[*column], field) {
            (Some(ColumnSource::KeyBytes), _) | (Some(ColumnSource::KeyColumn { .. }), None) => true,
            (Some(ColumnSource::Key(path)), _) => {
                path.is_empty() || field.is_some_and(|name| *path == [name])
            }
            (Some(ColumnSource::KeyColumn { .. }), Some(name)) => {
                self.section.naming.matches(name, &self.table.columns()[*column].name)
            }
            (Some(ColumnSource::Field(slot)), Some(name)) => self.slot_for(name) == Some(*slot),
            _ => false,
        };
        let can_be_compared = |column: &usize| {
            !self.merge.is_parameter(*column)
                && self.table.dialect().is_some_and(|of| check_key_column(&*self.table, of, *column).is_ok())
        };

        let in_key = self.key.iter().copied().find(stores);
        in_key.or_else(|| (0..self.sources.len()).filter(stores).find(can_be_compared))
    }
}
