//! Change events whose key columns come from the row, as for a source table without a primary key.
//!
//! The field `before` identifies the row to delete. An update that changes a key column first deletes that
//! row.

use super::mapping::Mapping;
use super::source::ColumnSource;
use crate::decode::json;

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

impl Mapping {
    /// Returns whether a delete event has the value for this source in its field `before`.
    pub(crate) fn is_in_before(&self, source: &ColumnSource) -> bool {
        self.section.is_debezium && matches!(source, ColumnSource::Field(_) | ColumnSource::Below(..))
    }

    /// Returns the name of the field and the value, for each key column that comes from the row.
    pub(crate) fn key_values<'r>(&self, row: &'r str) -> Vec<(String, Option<&'r str>)> {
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
