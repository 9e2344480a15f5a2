//! Applies the option `exclude` of all mappings that take a value. No mapping rejects or collects a field
//! that one of them excludes.

use std::borrow::Cow;

use super::step::{RoutedValue, RowStep};
use crate::config::exclusions::{Exclusion, Root};
use crate::decode::error::RecordError;
use crate::map::excluded::Cutter;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::UnmappedFields;
use crate::table::column::Table;

impl<T: Table> RoutedValue<'_, '_, T> {
    /// Returns how a field of the value relates to the excluded ones.
    pub(super) fn exclusion(&self, path: &[Cow<'_, str>]) -> Exclusion {
        self.mappings().map(|(_, mapping)| mapping.section.excluded.at(Root::Value, path)).collect()
    }
}

impl<'b, T: Table> RowStep<'_, 'b, T> {
    /// Returns how a field of the row relates to the excluded ones.
    pub(crate) fn exclusion(&self, path: &[Cow<'_, str>]) -> Exclusion {
        let by =
            |(_, other): (usize, &Mapping<T>)| match (&other.section.excluded, &self.mapping.section.rows) {
                (excluded, _) if excluded.is_empty() => Exclusion::default(),
                (excluded, _) if other.has_same_rows(self.mapping) => excluded.at(Root::Row, path),
                // A name that is meant for nested rows must not drop their parent's field of the same name.
                (excluded, _) if self.is_at_top() => excluded.at_rooted(Root::Value, path),
                (excluded, Some(rows)) => {
                    excluded.at(Root::Value, &Vec::from_iter(rows.iter().map(Cow::from).chain(path.to_vec())))
                }
                (_, None) => Exclusion::default(),
            };
        self.input.mappings().map(by).collect()
    }

    /// Removes the excluded fields from the unmapped fields of the row or of the value.
    #[inline]
    pub(crate) fn remove_excluded(
        &self,
        root: Root,
        fields: &mut UnmappedFields<'b>,
    ) -> Result<(), RecordError> {
        let has_exclusions =
            || self.input.mappings().any(|(_, mapping)| !mapping.section.excluded.is_empty());
        let Some(value) = self.input.value.filter(|_| !fields.is_empty() && has_exclusions()) else {
            return Ok(());
        };

        let exclusion = |path: &[Cow<'_, str>]| match root {
            Root::Row => self.exclusion(path),
            Root::Value => self.input.exclusion(path),
        };
        let keeps_nulls = self.mapping.unknown != UnknownFieldPolicy::Error;
        Cutter::new(Vec::new(), &exclusion)
            .unmapped(fields, keeps_nulls, value.arena())
            .map_err(|fault| RecordError::new(fault.reason, fault.what))
    }
}
