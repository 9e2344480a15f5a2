//! Finds the old row of a change event if a key column comes from the row, and deletes it if that has changed.

use crate::decode::debezium::ChangeEvent;
use crate::decode::document::RowLocation;
use crate::map::unkeyed::PLACEHOLDERS;
use crate::route::step::{RowAction, RowStep, StepKind};

/// The message for an event that has not found its row, while another row may be that of its source row.
pub(crate) const MOVED_KEY: &str = "no row has both the key and the record key of this event, but another row \
    has one of them. If each record key has one source row, set moved_rows = \"remove\", which deletes its other \
    rows. If the key holds versions or tenants, set moved_rows = \"keep\"";

impl RowStep<'_, '_> {
    /// Returns the delete that must precede this step, if the step is an update that changes a key column.
    #[inline]
    pub(crate) fn delete_of_old_key(&self) -> Option<Self> {
        let mapping = self.mapping;
        if !mapping.takes_delete_key_from_before || self.action != RowAction::Write {
            return None;
        }
        let Some(RowLocation::Nested(_)) = self.location else { return None };
        let before = self.input.value?.field("before").ok()??;

        let old = mapping.key_values(before.raw);
        let is_known = old.iter().all(|(_, raw)| raw.is_some_and(|raw| raw != "null"));
        if !is_known || old == mapping.key_values(self.row()?.raw) {
            return None;
        }
        // The write then deletes all other rows of its record key.
        if mapping.removes_moved_rows() && self.has_record_key() {
            return None;
        }

        let location = Some(RowLocation::Nested(before.into()));
        let delete = Self { action: RowAction::Delete, location, kind: StepKind::OldKey, ..*self };
        (!delete.has_same_key_as(self)).then_some(delete)
    }

    /// Turns a delete that lacks a value for a key column into a lookup of its record key.
    #[inline]
    pub(super) fn unless_key_is_missing(self) -> Self {
        let mapping = self.mapping;
        let has_unfit_blank = || self.key_may_be_placeholder() && self.converted_key().is_none();
        let is_missing = mapping.takes_delete_key_from_before
            && self.action == RowAction::Delete
            && mapping.section.moved_rows.is_none()
            && (!self.has_key_values(self.row().map_or("{}", |row| row.raw)) || has_unfit_blank())
            && self.has_record_key();
        if is_missing { Self { action: RowAction::ExpectNoRow, ..self } } else { self }
    }

    /// Returns whether the step is meant for an existing row, whose key may not be the one in the event.
    pub(crate) fn may_miss_its_row(&self) -> bool {
        match self.action {
            RowAction::Delete => self.kind != StepKind::OldKey || self.key_may_be_placeholder(),
            _ if self.operation() == Some("u") => {
                let before = self
                    .input
                    .value
                    .filter(|_| !self.is_at_top())
                    .and_then(|event| event.field("before").ok()?);
                !before.is_some_and(|before| self.has_key_values(before.raw))
            }
            // Only these mappings write the row of a delete event.
            _ if self.mapping.section.events.writes_deletes()
                || self.mapping.has_column_for_delete_mark() =>
            {
                self.is_for_delete_event()
            }
            _ => false,
        }
    }

    pub(super) fn is_for_delete_event(&self) -> bool {
        self.input
            .value
            .is_some_and(|event| matches!(ChangeEvent::read(event, None), Ok(ChangeEvent::Delete(_))))
    }

    /// Returns whether a row has a value for each key column that comes from the row.
    fn has_key_values(&self, row: &str) -> bool {
        self.mapping.key_values(row).iter().all(|(_, raw)| raw.is_some_and(|raw| raw != "null"))
    }

    /// Returns whether the mapping finds the rows of this event by its record key too.
    fn has_record_key(&self) -> bool {
        let mut columns = Vec::new();
        if let Ok(key) = self.input.key {
            self.mapping.find_record_key_columns(key, &mut columns);
        }
        !columns.is_empty()
    }

    /// Returns whether a key column in `before` may hold a placeholder instead of the old value.
    ///
    /// The log of a table without a primary key has whole rows, and its records have no key. For any other
    /// table, only the fields of the record key are certain to be real.
    pub(crate) fn key_may_be_placeholder(&self) -> bool {
        let key = self
            .input
            .key
            .as_ref()
            .ok()
            .filter(|key| self.mapping.takes_delete_key_from_before && key.as_object().is_some());
        // The row of a removal can be the new one, whose values are all real.
        let key = key.filter(|_| self.kind != StepKind::Removal || self.is_for_delete_event());
        let Some((row, key)) = key.and_then(|key| Some((self.row()?, key))) else { return false };
        let is_doubtful = |(name, raw): &(String, Option<&str>)| {
            raw.is_some_and(|raw| PLACEHOLDERS.contains(&raw)) && !key.has_field(name)
        };
        self.mapping.key_values(row.raw).iter().any(is_doubtful)
    }
}
