//! Change events whose key columns come from the row, as for a source table without a primary key.
//!
//! The field `before` identifies the row to delete. An update that changes a key column first deletes that
//! row.

use super::mapping::Mapping;
use super::row::RowBuilder;
use super::source::ColumnSource;
use crate::decode::document::RowLocation;
use crate::decode::json;
use crate::route::step::{RowAction, RowStep, StepKind};
use crate::table::column::Table;

/// What Debezium puts into `before` for a NOT NULL column whose old value is not in the source's log.
pub(crate) const PLACEHOLDERS: [&str; 8] = [
    "0",
    "0.0",
    "false",
    "\"\"",
    "\"0\"",
    "\"AA==\"",
    "\"1970-01-01T00:00:00.000000Z\"",
    "\"00000000-0000-0000-0000-000000000000\"",
];

impl<T: Table> Mapping<T> {
    /// Returns whether a delete event has the value for this source in its field `before`.
    pub(crate) fn is_in_before(&self, source: &ColumnSource) -> bool {
        self.section.is_debezium && matches!(source, ColumnSource::Field(_) | ColumnSource::Below(..))
    }

    /// Returns the name of the field and the value, for each key column that comes from the row.
    fn key_values<'r>(&self, row: &'r str) -> Vec<(String, Option<&'r str>)> {
        let fields = json::fields(row).unwrap_or_default();
        let value = |column: &usize| {
            let (slot, path) = match self.sources[*column].as_ref()? {
                ColumnSource::Field(slot) => (*slot, &[][..]),
                ColumnSource::Below(slot, path) => (*slot, &path[..]),
                _ => return None,
            };
            let exact = fields.iter().find(|(name, _)| *name == self.slots[slot]);
            let field =
                exact.or_else(|| fields.iter().find(|(name, _)| self.matcher.matches(name) == [slot]));
            Some(
                field.map_or((String::new(), None), |(name, raw)| (name.to_string(), json::below(raw, path))),
            )
        };
        self.key.iter().filter_map(value).collect()
    }
}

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

    /// Returns whether two steps have the same key after its conversion, as two times of one day have in a
    /// date column. A target without tables compares its own keys.
    fn has_same_key_as(&self, other: &Self) -> bool {
        let Some(value) = self.input.value.filter(|_| !self.mapping.is_selection()) else { return false };
        let mut row = RowBuilder::new(self.mapping, value.arena());

        let key = row.build_key(self);
        key.is_some() && key == row.build_key(other)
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
