//! Finds the columns for fields whose names are not exactly those of a column.
//!
//! Invariants: an exact match always wins, and an ambiguous match makes the record bad. Only columns that are
//! filled by name take part. A field path in the configuration is always compared exactly.

use std::borrow::Cow;
use std::collections::BTreeMap;

use oncesink_engine::Reason;
use oncesink_engine::internal::names;

use super::mapping::Mapping;
use super::projection::UnmappedFieldPart;
use crate::config::naming::{FieldNaming, lower_case};
use crate::decode::error::RecordError;
use crate::decode::json::{self};

/// Matches field names to the columns that are filled by name, according to the option `names`.
#[derive(Clone, Debug, Default)]
pub(crate) struct NameMatcher {
    pub(crate) naming: FieldNaming,
    /// The name of each slot, by index.
    names: Vec<String>,
    by_lower_case: BTreeMap<String, Vec<usize>>,
    /// Slots that a field path asks for, and whose field also matches a column by name.
    pub(crate) shared: Vec<usize>,
}

impl NameMatcher {
    /// `by_name` lists the indices of the `slots` that belong to columns.
    pub(crate) fn new(naming: FieldNaming, slots: &[String], by_name: &[usize]) -> Self {
        let mut matcher = Self { naming, names: slots.to_vec(), ..Self::default() };
        for slot in by_name {
            matcher.by_lower_case.entry(lower_case(&slots[*slot])).or_default().push(*slot);
        }
        let is_shared = |slot: &usize| !by_name.contains(slot) && matcher.matches(&slots[*slot]).len() == 1;
        matcher.shared = (0..slots.len()).filter(is_shared).collect();
        matcher
    }

    pub(crate) fn is_exact(&self) -> bool {
        self.naming == FieldNaming::Exact
    }

    fn similar(&self, field: &str) -> &[usize] {
        let found = self.naming.spellings(field).find_map(|name| self.by_lower_case.get(&name));
        found.map_or(&[], Vec::as_slice)
    }

    /// Returns the slots that a field could go to if no column has exactly its name.
    pub(crate) fn matches(&self, field: &str) -> &[usize] {
        if self.is_exact() { &[] } else { self.similar(field) }
    }

    /// Like [`NameMatcher::matches`], but more than one slot is an error.
    pub(crate) fn only_match(&self, field: &str) -> Result<Option<usize>, RecordError> {
        match self.matches(field) {
            [one, other, ..] => Err(two_columns(field, &self.names[*one], &self.names[*other])),
            slots => Ok(slots.first().copied()),
        }
    }

    /// Returns the slots whose names have a prefix similar to this one, each with the rest of its name.
    pub(crate) fn with_prefix(&self, prefix: &str) -> Vec<(&str, usize)> {
        let mut found = Vec::new();
        for prefix in self.naming.spellings(prefix) {
            for (name, slots) in self.by_lower_case.range(prefix.clone()..) {
                let Some(rest) = name.strip_prefix(&prefix) else { break };
                found.extend(slots.iter().map(|slot| (rest, *slot)));
            }
        }
        found
    }

    /// Assigns fields to the slots that no field has filled by its exact name.
    ///
    /// Each field comes with a value that identifies it for the caller. Returns the slot, the name and that
    /// value for each field that was assigned.
    pub(crate) fn assign<'f, F>(
        &self,
        fields: impl Iterator<Item = (&'f str, F)>,
        is_filled: impl Fn(usize) -> bool,
    ) -> Result<Vec<(usize, &'f str, F)>, RecordError> {
        let mut assigned: Vec<(usize, &str, F)> = Vec::new();
        for (field, value) in fields {
            let slot = match self.matches(field) {
                slots if slots.iter().all(|slot| is_filled(*slot)) => continue,
                [one, other, ..] => return Err(two_columns(field, &self.names[*one], &self.names[*other])),
                slots => slots[0],
            };
            if let Some((_, other, _)) = assigned.iter().find(|(taken, ..)| *taken == slot) {
                return Err(two_fields(other, field, &self.names[slot]));
            }
            assigned.push((slot, field, value));
        }
        Ok(assigned)
    }

    /// With exact names, returns a column that is not filled and differs from this field only by case.
    pub(crate) fn near_miss(&self, field: &str, is_filled: &dyn Fn(usize) -> bool) -> Option<&str> {
        if !self.is_exact() {
            return None;
        }
        let slot = self.similar(field).iter().find(|slot| !is_filled(**slot))?;
        Some(&self.names[*slot])
    }

    /// Like [`NameMatcher::near_miss`], but also looks into an object that `flatten` would open. Returns the
    /// path to the field, and the column.
    pub(crate) fn near_miss_within(
        &self,
        field: &str,
        left: &UnmappedFieldPart<'_>,
        joint: Option<&str>,
        is_filled: &dyn Fn(usize) -> bool,
    ) -> Option<(Vec<String>, &str)> {
        if let Some(column) = self.near_miss(field, is_filled) {
            return Some((Vec::new(), column));
        }

        let prefix = format!("{field}{}", joint?);
        if self.with_prefix(&prefix).is_empty() {
            return None;
        }

        let within = |inner: &str, left: &UnmappedFieldPart<'_>| {
            let (mut path, column) =
                self.near_miss_within(&format!("{prefix}{inner}"), left, joint, is_filled)?;
            path.insert(0, inner.to_owned());
            Some((path, column))
        };
        match left {
            UnmappedFieldPart::Fields(fields) => fields.iter().find_map(|(inner, left)| within(inner, left)),
            UnmappedFieldPart::Whole(raw) => json::fields(raw)
                .ok()?
                .iter()
                .find_map(|(inner, raw)| within(inner, &UnmappedFieldPart::Whole(raw))),
        }
    }
}

impl Mapping {
    /// Returns the slot that a field goes to, by its exact name or according to `names`.
    pub(crate) fn slot_for(&self, field: &str) -> Option<usize> {
        self.slot(field).or_else(|| self.matcher.matches(field).first().copied())
    }

    /// Returns the name of the member that fills a key column. The members are those of the record key, or
    /// those of the value that surrounds the rows.
    pub(crate) fn member_for_key<'m>(
        &self,
        column: usize,
        names: &'m [Cow<'_, str>],
    ) -> Result<Option<&'m str>, RecordError> {
        let name = |column: usize| self.table.columns()[column].name.as_str();
        let mut fields = names.iter().map(|field| &**field);
        if self.matcher.is_exact() || names.iter().any(|field| field == name(column)) {
            return Ok(fields.find(|field| *field == name(column)));
        }
        let matches = |field: &str, column: usize| self.section.naming.matches(field, name(column));
        let mut fields =
            fields.filter(|field| matches(field, column) && !self.key.iter().any(|key| name(*key) == *field));
        let Some(field) = fields.next() else { return Ok(None) };
        if let Some(other) = fields.next() {
            return Err(two_fields(field, other, name(column)));
        }
        match self.key.iter().find(|other| **other != column && matches(field, **other)) {
            Some(other) => Err(two_columns(field, name(column), name(*other))),
            None => Ok(Some(field)),
        }
    }
}

fn two_columns(field: &str, one: &str, other: &str) -> RecordError {
    let message = format!(
        "field {} matches both of the columns {one:?} and {other:?}; map it to one of them in columns",
        names::field(field)
    );
    RecordError::new(Reason::Rejected, message)
}

fn two_fields(one: &str, other: &str, column: &str) -> RecordError {
    let message = format!(
        "fields {} and {} both match column {column:?}; set columns.{column} to the field path of the one to use",
        names::field(one),
        names::field(other)
    );
    RecordError::new(Reason::Rejected, message)
}
