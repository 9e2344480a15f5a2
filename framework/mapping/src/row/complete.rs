//! Completes a row that is to be written, after the values of the record have filled its cells.

use std::borrow::Cow;

use oncesink_engine::Reason;

use super::{RowBuilder, updates_by_key};
use crate::config::exclusions::Root;
use crate::convert::ConversionContext;
use crate::decode::error::RecordError;
use crate::decode::json_merge;
use crate::decode::object::FieldValue;
use crate::map::mapping::{Mapping, UnknownFieldPolicy};
use crate::map::projection::UnmappedFieldPart;
use crate::route::step::RowStep;
use crate::value::Value;

/// The number 0 as its text, its unscaled value and its scale.
const ZERO: Value<'static> = Value::Number("0", 0, 0);

impl<'b> RowBuilder<'b> {
    /// Fills the cells that no field has filled, and collects the unmapped fields. Fails if a value that
    /// Debezium has left out would be lost.
    #[inline]
    pub(super) fn complete_written_row(&mut self, step: &RowStep<'_, 'b>) -> Result<(), RecordError> {
        let mapping = step.mapping;
        self.check_unavailable_values(step)?;

        if mapping.section.is_debezium {
            self.restore_omitted_nulls(step);
        }
        self.fill_missing_cells(mapping);
        self.fill_implied_nulls(step);

        let may_have_unmapped = !self.fields.unmapped.is_empty() || checks_outer_fields(mapping);
        if may_have_unmapped && mapping.unknown != UnknownFieldPolicy::Ignore {
            self.collect_unmapped(step)?;
            self.store_unmapped(step)?;
        }
        Ok(())
    }

    /// Cuts the excluded fields out of the cells. For a list of field paths, that has happened already.
    #[inline(always)]
    pub(super) fn cut_excluded_fields(&mut self, step: &RowStep<'_, 'b>) {
        let mapping = step.mapping;
        mapping.twofold_entries.iter().for_each(|entry| step.note_twofold_exclusion(entry));

        for (column, _) in &mapping.cuts {
            if let (Some(cell), Some(source)) = (self.cells[*column], &mapping.sources[*column])
                && (self.has_new_outer_cells || source.is_in_row())
            {
                self.cells[*column] = Some(mapping.cut_cell(*column, source, cell, self.arena));
            }
        }
    }

    /// Sets the missing amount for a sum column to zero, and a missing optional column to null.
    #[inline]
    fn fill_missing_cells(&mut self, mapping: &Mapping) {
        for column in &mapping.merge.sums {
            if matches!(self.cells[*column], None | Some(Value::Null)) {
                self.cells[*column] = Some(ZERO);
            }
        }

        // If a partial row changes a stored one, a null would overwrite the value that was left out.
        let keeps_stored_values = self.is_partial && updates_by_key(mapping);
        if !keeps_stored_values {
            for column in &mapping.optional {
                self.cells[*column].get_or_insert(Value::Null);
            }
        }
    }

    /// Removes from the unmapped fields those that something else uses, such as another table mapping, and
    /// the excluded ones. Then appends the unmapped outer fields.
    fn collect_unmapped(&mut self, step: &RowStep<'_, 'b>) -> Result<(), RecordError> {
        self.fields.unmapped.retain(|(name, _)| !step.is_field_used_elsewhere(name));
        step.remove_excluded(Root::Row, &mut self.fields.unmapped)?;
        // `take_own_delete_mark` has judged this field, so it is not rejected as an unknown one.
        if let Some((mark, _)) = &self.fields.own_delete_mark
            && step.mapping.unknown == UnknownFieldPolicy::Error
        {
            self.fields.unmapped.retain(|(name, _)| name != mark);
        }

        if !checks_outer_fields(step.mapping) {
            return Ok(());
        }
        let Some(value) = step.input.value else { return Ok(()) };

        if step.is_first_row() {
            self.outer_unmapped = match step.input.outer_projection() {
                Some(used_fields) => {
                    used_fields.left_of_fields(value.members()?, step.mapping.merge.fields.is_some())?
                }
                None => Vec::new(),
            };
            step.remove_excluded(Root::Value, &mut self.outer_unmapped)?;
        }

        let outer =
            self.outer_unmapped.iter().map(|(name, part)| (format!("value.{name}").into(), part.clone()));
        self.fields.unmapped.extend(outer);
        Ok(())
    }

    /// Returns the unmapped fields of a written row, without the outer ones that `collect_unmapped` has
    /// appended. The result is only reliable if `build` has not failed before that call.
    pub(crate) fn unmapped_in_row(&self) -> &[(Cow<'b, str>, UnmappedFieldPart<'b>)] {
        let unmapped = &self.fields.unmapped;
        &unmapped[..unmapped.len().saturating_sub(self.outer_unmapped.len())]
    }

    /// Stores the unmapped fields as one JSON object, if `unknown_fields` names a column for them.
    fn store_unmapped(&mut self, step: &RowStep<'_, 'b>) -> Result<(), RecordError> {
        let mapping = step.mapping;
        let UnknownFieldPolicy::Column(column) = mapping.unknown else { return Ok(()) };
        if self.fields.unmapped.is_empty() {
            return Ok(());
        }

        let Some(json) = self.unmapped_as_object(step)? else { return Ok(()) };
        let is_merged_into_stored_object = mapping.merge.fields.is_some();
        if is_merged_into_stored_object && json_merge::is_too_deep(&json) {
            let message = format!(
                "a field without a column has more than {} levels of nesting, so it cannot be merged; give \
                 it a column of its own",
                json_merge::DEPTH_MAX
            );
            return Err(RecordError::new(Reason::Rejected, message));
        }

        // The row's schema applies, so that a decimal among these fields is stored as a number.
        let value = Value::Json(self.arena.keep(&json));
        self.cells[column] = Some(match step.row_schema() {
            None => value,
            schema => mapping.converters[column]
                .convert(&FieldValue { value, schema }, ConversionContext::generic(self.arena)),
        });
        Ok(())
    }
}

/// Returns whether a mapping has outer fields, and `unknown_fields` applies to them.
#[inline]
fn checks_outer_fields(mapping: &Mapping) -> bool {
    mapping.checks_nested_fields && mapping.section.rows.is_some()
}
