//! Deletes the old row of an update that changes a key column which comes from the row.

use crate::decode::document::RowLocation;
use crate::map::unkeyed::PLACEHOLDERS;
use crate::route::step::{RowAction, RowStep, StepKind};
use crate::table::column::Table;

impl<T: Table> RowStep<'_, '_, T> {
    /// Returns the delete that must precede this step, if the step is an update that changes a key column.
    #[inline]
    pub(crate) fn delete_of_old_key(&self) -> Option<Self> {
        let mapping = self.mapping;
        if !mapping.takes_delete_key_from_before || self.action != RowAction::Write {
            return None;
        }
        let Some(RowLocation::Nested(after)) = self.location else { return None };
        let before = self.input.value?.field("before").ok()??;

        let old = mapping.key_values(before.raw);
        let is_known = old.iter().all(|(_, raw)| raw.is_some_and(|raw| raw != "null"));
        if !is_known || old == mapping.key_values(after.raw) {
            return None;
        }

        let location = Some(RowLocation::Nested(before));
        let delete = Self { action: RowAction::Delete, location, kind: StepKind::OldKey, ..*self };
        (!delete.has_same_key_as(self)).then_some(delete)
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
        let Some((row, key)) = key.and_then(|key| Some((self.row()?, key))) else { return false };
        let is_doubtful = |(name, raw): &(String, Option<&str>)| {
            raw.is_some_and(|raw| PLACEHOLDERS.contains(&raw)) && !key.has_field(name)
        };
        self.mapping.key_values(row.raw).iter().any(is_doubtful)
    }
}
