//! The rules for the JSON column in which a mapping collects the fields that have no column of their own.

use super::mapping::{Mapping, UnknownFieldPolicy};
use super::source::ColumnSource;
use crate::config::naming::FieldNaming;
use crate::decode::json_merge::{is_equivalent, is_too_deep, object};

/// A column for unknown fields, together with the fields that no longer belong in it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CollectingColumn {
    /// The index of the column.
    pub index: usize,
    /// Whether the option is `"merge:..."`, in any mode.
    pub has_merge_option: bool,
    /// Whether records are merged into the stored object.
    pub is_merged: bool,
    separator: Option<String>,
    naming: FieldNaming,
    /// The path of each field that has a column, with that column. A flattened field has its joined name.
    mapped: Vec<(Vec<String>, usize)>,
}

impl CollectingColumn {
    /// Returns the name by which a field is matched to a column. A nested field has one only with `flatten`.
    pub(crate) fn joined_name(&self, path: &[String]) -> Option<String> {
        match path {
            [name] => Some(name.clone()),
            _ => Some(path.join(self.separator.as_ref()?)),
        }
    }

    /// Returns the column to which the mapping writes a field.
    pub(crate) fn column_for(&self, path: &[String]) -> Option<usize> {
        let joined = self.joined_name(path);
        let has_name = |mapped: &[String]| matches!((mapped, &joined), ([name], Some(joined)) if self.naming.matches(joined, name));
        self.mapped.iter().find(|(mapped, _)| mapped == path || has_name(mapped)).map(|(_, column)| *column)
    }

    /// Returns whether `expected` can replace `stored` without losing a field. Each stored field must be in
    /// `expected`, or belong to a column for which `is_written` returns true.
    pub fn can_replace(
        &self,
        stored: &str,
        expected: Option<&str>,
        is_written: &dyn Fn(usize) -> bool,
    ) -> bool {
        !is_too_deep(stored) && self.keeps(&[], stored, expected, is_written)
    }

    fn keeps(
        &self,
        path: &[String],
        stored: &str,
        expected: Option<&str>,
        is_written: &dyn Fn(usize) -> bool,
    ) -> bool {
        if stored == "null" || self.column_for(path).is_some_and(is_written) {
            return true;
        }
        let Some(fields) = object(stored) else {
            // A merged value overwrites whatever the row had at its path.
            return expected.is_some_and(|expected| self.is_merged || is_equivalent(stored, expected, false));
        };

        let expected = expected.and_then(object).unwrap_or_default();
        fields.iter().all(|(name, stored)| {
            self.keeps(&[path, &[name.to_string()]].concat(), stored, expected.get(name).copied(), is_written)
        })
    }
}

impl Mapping {
    /// Returns the column that receives the unknown fields, unless it also has another source.
    pub(crate) fn collecting_column(&self) -> Option<CollectingColumn> {
        let UnknownFieldPolicy::Column(index) = self.unknown else { return None };
        if self.is_statement() || self.sources[index].is_some() {
            return None;
        }

        let mut mapped = Vec::new();
        for (column, sources) in
            self.sources.iter().enumerate().filter(|(column, _)| !self.merge.is_parameter(*column))
        {
            mapped.extend(sources.iter().flat_map(ColumnSource::each).filter_map(|source| match source {
                ColumnSource::Field(slot) => Some((vec![self.slots[*slot].clone()], column)),
                ColumnSource::Below(slot, path) => {
                    Some(([&self.slots[*slot..=*slot], path].concat(), column))
                }
                _ => None,
            }));
        }
        Some(CollectingColumn {
            index,
            has_merge_option: self.section.merges_unknown_fields,
            is_merged: self.section.merges_into_rows(),
            separator: self.section.flatten.clone(),
            naming: self.section.naming,
            mapped,
        })
    }

    /// Returns the column into which unknown fields are merged. Fails if that is configured but not possible.
    pub(crate) fn merged_column(&self) -> Result<Option<usize>, String> {
        let (UnknownFieldPolicy::Column(index), true) = (self.unknown, self.section.merges_into_rows())
        else {
            return Ok(None);
        };

        let refusal = if self.table.dialect().is_none_or(|dialect| dialect.json.is_none()) {
            Some("this connector cannot merge fields; use \"column:...\", which replaces them")
        } else if self.sources[index].is_some() || self.optional.contains(&index) {
            Some("its entry in columns would overwrite the merged fields; remove from, constant and optional")
        } else {
            self.table.refuses_merging(index)
        };
        let name = &self.table.columns()[index].name;
        refusal.map_or(Ok(Some(index)), |why| Err(format!("unknown_fields = \"merge:{name}\": {why}")))
    }
}
