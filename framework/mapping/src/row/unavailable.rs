//! Keeps Debezium's placeholder for an unchanged large value from overwriting that value.
//!
//! A column of an upsert, and a merged field, are left out of the row, which makes it partial. Where a value
//! cannot be left out, the record is bad. [`crate::map::flattened`] chooses the columns that are examined.

use oncesink_engine::Reason;
use oncesink_engine::internal::{Decision, names};

use super::RowBuilder;
use crate::decode::debezium::FULL_IDENTITY;
use crate::decode::debezium::{
    PLACEHOLDER, find_unavailable, is_unavailable, may_be_unavailable, mentions_unavailable,
};
use crate::decode::error::RecordError;
use crate::decode::{json, json_merge};
use crate::map::projection::{self, UnmappedFieldPart, UnmappedFields};
use crate::map::source::ColumnSource;
use crate::route::step::RowStep;
use crate::value::Value;

impl<'b> RowBuilder<'b> {
    /// Makes the record bad if a cell would overwrite a stored value with the placeholder.
    #[inline]
    pub(super) fn check_unavailable_values(&self, step: &RowStep<'_, 'b>) -> Result<(), RecordError> {
        let mapping = step.mapping;
        // A custom SQL statement needs all its parameters.
        if let Some(column) = self.unchanged_columns.first().filter(|_| mapping.is_statement()) {
            return Err(step.omitted_value_error(&mapping.table.columns()[*column].name));
        }

        for column in &mapping.overwriting_columns {
            let Some((source, raw)) = self.suspect_json(step, *column) else { continue };
            let kept = mapping.cut_cell(*column, source, Value::Json(raw), self.arena);
            let Some(path) = kept.existing_json().and_then(find_unavailable) else { continue };

            let is_row = *source == ColumnSource::Row || step.is_at_top();
            step.reject_unavailable(path.last().unwrap_or(&mapping.table.columns()[*column].name), is_row)?;
        }
        Ok(())
    }

    /// Returns the JSON from which a cell was converted, if that may have the placeholder. A conversion could
    /// make it unrecognizable.
    #[inline]
    fn suspect_json<'s>(&self, step: &RowStep<'s, 'b>, column: usize) -> Option<(&'s ColumnSource, &'b str)> {
        let cell = self.cells[column].filter(|cell| !cell.is_null() && !cell.is_number())?;
        let mut sources = step.mapping.sources[column].as_ref()?.each().iter();

        let (source, value) = sources.find_map(|source| {
            let value = match (cell, source) {
                (Value::RawBytes(bytes), _) => Value::Json(std::str::from_utf8(bytes).ok()?),
                (_, ColumnSource::Row) => Value::Json(step.row()?.raw),
                _ => self.field_of(step, source)?.value,
            };
            (!value.is_null()).then_some((source, value))
        })?;
        match value {
            Value::Json(raw) => mentions_unavailable(raw).then_some((source, raw)),
            _ => may_be_unavailable(&value).then(|| (source, self.arena.json(value))),
        }
    }

    /// Returns the unmapped fields as one object. If they are merged, those with the placeholder are left out,
    /// and there is no object if none remains.
    pub(super) fn unmapped_as_object(
        &mut self,
        step: &RowStep<'_, 'b>,
    ) -> Result<Option<String>, RecordError> {
        let mapping = step.mapping;
        let mut json = String::new();
        projection::write_object(&self.fields.unmapped, &mut json);
        let is_suspect = (mapping.overwrites || mapping.is_statement()) && mentions_unavailable(&json);
        if !is_suspect || !(mapping.overwrites || mapping.sql_may_store_placeholder()) {
            return Ok(Some(json));
        }

        if mapping.merge.fields.is_some() {
            let mut available = self.fields.unmapped.clone();
            self.is_partial |= remove_unavailable(&mut available, 0);
            if available.is_empty() {
                return Ok(None);
            }
            json.clear();
            projection::write_object(&available, &mut json);
        }

        if let Some(field) = find_unavailable(&json).and_then(|mut path| path.pop()) {
            step.reject_unavailable(&field, true)?;
        }
        Ok(Some(json))
    }
}

/// Removes the fields that have the placeholder from nested objects, and returns whether there were any.
fn remove_unavailable(fields: &mut UnmappedFields<'_>, depth: usize) -> bool {
    let mut has_removed = false;
    fields.retain_mut(|(_, part)| {
        if let UnmappedFieldPart::Whole(raw) = *part {
            if is_unavailable(raw) {
                has_removed = true;
                return false;
            }
            if depth < json_merge::DEPTH_MAX
                && mentions_unavailable(raw)
                && let Ok(members) = json::fields(raw)
            {
                let members = members.into_iter().map(|(name, raw)| (name, UnmappedFieldPart::Whole(raw)));
                *part = UnmappedFieldPart::Fields(members.collect());
            }
        }

        if let UnmappedFieldPart::Fields(nested) = part {
            has_removed |= remove_unavailable(nested, depth + 1);
        }
        true
    });
    has_removed
}

impl RowStep<'_, '_> {
    /// Makes the record bad if the cell for a top-level field is a document with the placeholder.
    pub(crate) fn note_unavailable_in(&self, field: &str, cell: Value<'_>) {
        if let Some(path) = cell.existing_json().and_then(find_unavailable) {
            self.note_unavailable(path.last().map_or(field, String::as_str));
        }
    }

    /// Makes the record bad. In a copy, the row is certain to lack the value. Anything else may be meant as
    /// it is, so `on_bad_record = "skip"` must not drop it.
    #[cold]
    fn reject_unavailable(&self, field: &str, is_in_row: bool) -> Result<(), RecordError> {
        if self.mapping.section.is_copy() && is_in_row {
            return Err(self.omitted_value_error(field));
        }
        self.note_unavailable(field);
        Ok(())
    }

    #[cold]
    fn note_unavailable(&self, field: &str) {
        let message = self.describe_unavailable(field);
        self.input
            .doubt
            .note(|| self.mapping.undecided(self.input.record, Decision::UnavailableValue, message, None));
    }

    #[cold]
    fn omitted_value_error(&self, field: &str) -> RecordError {
        RecordError::explained(
            Reason::Rejected,
            Decision::UnavailableValue.explain(self.describe_unavailable(field)),
        )
    }

    fn describe_unavailable(&self, field: &str) -> String {
        let other_answer = match self.mapping.is_statement() {
            true => format!("test for '{PLACEHOLDER}' in sql"),
            false => "add the field to exclude, which never stores it".to_owned(),
        };
        format!(
            "{}: {} has Debezium's placeholder for an unchanged large value, which would overwrite that value. Set \
             {FULL_IDENTITY}, update the row there and skip this record, or {other_answer}",
            self.mapping.table.display(),
            names::field(field)
        )
    }
}
