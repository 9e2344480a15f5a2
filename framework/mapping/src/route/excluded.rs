//! Applies the option `exclude` of all mappings that take a value. No mapping rejects or collects a field
//! that one of them excludes.

use std::borrow::Cow;

use oncesink_engine::internal::Decision;

use super::step::{RoutedValue, RowStep};
use crate::config::exclusions::{Exclusion, Root, with_root};
use crate::decode::error::RecordError;
use crate::map::excluded::{Cutter, TwofoldEntry};
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::UnmappedFields;

impl RoutedValue<'_, '_> {
    /// Returns how a field of the value relates to the excluded ones.
    pub(super) fn exclusion(&self, path: &[Cow<'_, str>]) -> Exclusion {
        self.mappings().map(|(_, mapping)| mapping.section.excluded.at(Root::Value, path)).collect()
    }
}

impl<'b> RowStep<'_, 'b> {
    /// Returns how a field of the row relates to the excluded ones.
    pub(crate) fn exclusion(&self, path: &[Cow<'_, str>]) -> Exclusion {
        let by = |(_, other): (usize, &Mapping)| match (&other.section.excluded, &self.mapping.section.rows) {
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

    /// Returns whether the column for unknown fields gets a top-level field outside the rows.
    pub(crate) fn collects_outer_field(&self, name: &str) -> bool {
        matches!(self.mapping.unknown, UnknownFieldPolicy::Column(_))
            && self.input.outer_projection().is_some_and(|read| !read.reads_whole(name))
    }

    /// Notes a doubt if an entry cuts both a field of the row and a stored field outside the rows.
    #[inline(never)]
    pub(crate) fn note_twofold_exclusion(&self, twofold: &TwofoldEntry) {
        if !self.cuts_outside_rows(twofold) || !self.cuts_in_row(twofold) {
            return;
        }

        let (mapping, entry) = (self.mapping, &twofold.entry);
        let [of_row, of_value] = [Root::Row, Root::Value].map(|root| with_root(root, entry));
        let line = |others: &[String]| mapping.section.excluded.line_replacing(entry, others);
        let why = format!(
            "{entry:?} in exclude matches a field of the rows and a stored one outside them. To cut only the first, \
             set {}. For only the second, set {}. For both, set {}",
            line(std::slice::from_ref(&of_row)),
            line(std::slice::from_ref(&of_value)),
            line(&[of_row, of_value])
        );
        self.doubt(Decision::TwofoldExclusion, &why);
    }

    fn cuts_in_row(&self, twofold: &TwofoldEntry) -> bool {
        let exclusion = |path: &[Cow<'_, str>]| twofold.in_row.at(Root::Row, path);
        self.row().is_some_and(|row| Cutter::new(Vec::new(), &exclusion).finds_any(row.raw))
    }

    /// Returns whether an entry cuts a field that lies outside the rows, and that would otherwise be stored.
    fn cuts_outside_rows(&self, TwofoldEntry { entry, outside, .. }: &TwofoldEntry) -> bool {
        let Some(value) = self.input.value else { return false };
        let field_of_rows = self.mapping.section.rows.as_ref().and_then(|rows| rows.first());
        let exclusion = |path: &[Cow<'_, str>]| outside.at(Root::Value, path);

        for (name, field) in value.object().into_iter().flat_map(|object| object.fields()) {
            if field_of_rows.is_some_and(|rows| rows == name) {
                continue;
            }

            let Exclusion { is_excluded, is_above, .. } = exclusion(std::slice::from_ref(name));
            let cut_path = if is_excluded {
                vec![name.clone()]
            } else if is_above
                && Cutter::new(vec![name.clone()], &exclusion).finds_any(value.arena().json(field.value))
            {
                Vec::from_iter(entry.split('.').map(Cow::from))
            } else {
                continue;
            };

            if self.mapping.stores_within(Root::Value, &cut_path, entry) || self.collects_outer_field(name) {
                return true;
            }
        }
        false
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
            .map_err(RecordError::from)
    }
}
