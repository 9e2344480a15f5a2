//! Finds the ways in which a field can be stored although no field path names it. The checks of `exclude` ask
//! this, because a user can overlook such a field.

use std::borrow::Cow;

use super::step::RowStep;
use crate::config::exclusions::Root;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::Coverage;
use crate::map::source::ColumnSource;

impl RowStep<'_, '_> {
    /// Returns whether the field at a path is stored, although no field path names it. A column that lists
    /// `entry` in its option `keep` does not count.
    pub(crate) fn stores_unnamed_field(&self, root: Root, path: &[Cow<'_, str>], entry: &str) -> bool {
        self.mapping.stores_within(root, path, entry)
            || match root {
                Root::Value => self.is_outside_rows(&path[0]) && self.collects_outer_field(&path[0]),
                Root::Row => self.stores_as_new_field(path) || self.mapping.fills_column_by_name(path),
            }
    }

    /// Returns whether the rows are nested in another top-level field than this one.
    fn is_outside_rows(&self, field: &str) -> bool {
        self.mapping.section.rows.as_ref().and_then(|rows| rows.first()).is_some_and(|rows| rows != field)
    }

    /// Returns whether a field of the row is collected or gets a column, because nothing reads it.
    fn stores_as_new_field(&self, path: &[Cow<'_, str>]) -> bool {
        self.mapping.stores_new_fields()
            && self.mapping.coverage_in_row(path) == Coverage::None
            && !self.is_field_used_elsewhere(&path[0])
    }
}

impl Mapping {
    /// Returns whether a field that has no column is collected, or gets one.
    pub(crate) fn stores_new_fields(&self) -> bool {
        matches!(self.unknown, UnknownFieldPolicy::Column(_)) || self.section.adds_columns || !self.is_open()
    }

    /// Returns whether a field of the row fills a column outside the key, only because their names match.
    fn fills_column_by_name(&self, path: &[Cow<'_, str>]) -> bool {
        let name = match (&self.section.flatten, path) {
            _ if self.is_statement() => return false,
            (Some(separator), path) => path.join(separator),
            (None, [name]) => name.to_string(),
            (None, _) => return false,
        };
        let Some(slot) = self.slot_for(&name) else { return false };

        self.table.columns().iter().enumerate().any(|(index, column)| {
            let has_path =
                self.section.columns.get(&column.name).is_some_and(|entry| entry.value.has_source());
            self.sources[index] == Some(ColumnSource::Field(slot)) && !has_path && !self.key.contains(&index)
        })
    }
}
