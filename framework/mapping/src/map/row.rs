//! [`RowBuilder`], which makes the row of one step: it finds the value for each column, converts it, checks
//! the row and encodes it. Records of every format and every write mode take this one path.
//!
//! - A *step* is one action of a table mapping for a record, such as writing or deleting a row.
//! - The *row* of a step is the object whose fields fill the columns. It is the record's value, or a part of
//!   it. With `rows = "value.lines"`, the value `{"id": 1, "lines": [{..}, {..}]}` has two rows, and `id` is
//!   an *outer* field that both can use.
//! - A *slot* is the index of a field name that the mapping reads. It saves looking fields up by name.
//! - A *cell* is the converted value for one column.
//! - A field is *unmapped* if no column reads it. The option `unknown_fields` says what happens to it.
//! - The *version* is the column that the option `newer` names. A change with a lower version than the stored
//!   row is ignored.
//! - Debezium sends two kinds of *placeholder*. One is a marker text in place of a large value that has not
//!   changed, which makes the row *partial*. The other is 0 or an empty value in the field `before` of a
//!   delete, in place of an old value that the source has not logged.
//!
//! Invariant: a column for which the record has no value has no cell, whereas null is a cell. A value is
//! never copied if it can be borrowed.

mod check;
mod encode;
mod find;
mod omitted;

use std::borrow::Cow;

use oncesink_engine::{BadRecord, Reason};

use super::declared_fields;
use super::mapping::{Mapping, UnknownFieldPolicy};
use super::projection::{self, UnmappedFieldPart, UnmappedFields};
use super::row_fields::RowFields;
use super::snapshot::SnapshotVersion;
use super::source::ColumnSource;
use crate::batch::merge::RowVersion;
use crate::convert::{ConversionContext, ValueProducerKind};
use crate::decode::arena::RecordArena;
use crate::decode::debezium::is_unavailable;
use crate::decode::document::{JsonNode, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::object::{FieldValue, Object, ObjectReader};
use crate::decode::schema::Schema;
use crate::decode::text::TextFormat;
use crate::decode::{json, json_merge};
use crate::route::step::{RecordResult, RowAction, RowStep};
use crate::table::column::Table;
use crate::value::Value;

/// The number 0 as its text, its unscaled value and its scale.
const ZERO: Value<'static> = Value::Number("0", 0, 0);

/// What one of a column's alternative field paths has found outside the rows. It is the same for all rows of
/// a value, so it is looked up only once.
struct CachedLookup<'b> {
    column: usize,
    /// The position of the path among the column's alternatives.
    path_index: usize,
    value: Option<Value<'b>>,
}

/// Builds the rows of one table mapping, one after the other. It holds the current row until the next one is
/// built.
pub(crate) struct RowBuilder<'b> {
    /// Owns the text of the cells that cannot be borrowed from the record.
    pub(crate) arena: &'b RecordArena,
    /// Reads the rows that are nested in a value.
    nested_rows: ObjectReader<'b>,
    /// The fields of the current row, by slot.
    fields: RowFields<'b>,
    /// The schema of the current row.
    schema: Option<&'b Schema>,
    /// The lookups that the rows of the current value share.
    cached_lookups: Vec<CachedLookup<'b>>,
    /// The unmapped outer fields of the current value.
    outer_unmapped: UnmappedFields<'b>,
    /// The converted value for each column, or `None` if the record has no value for it.
    pub(crate) cells: Vec<Option<Value<'b>>>,
    /// Whether Debezium has sent a placeholder instead of a large, unchanged value. Its column has no cell,
    /// so that it keeps the stored value.
    pub(crate) is_partial: bool,
    /// The first column that an upsert omits although a new row needs it. The row must then exist.
    pub(crate) omitted_required: Option<usize>,
    /// The version to compare with that of the stored row, or `None` if the change applies in any case.
    pub(crate) version: Option<RowVersion>,
    /// Whether the row is a snapshot event that replaces the stored version, even if that is higher.
    pub(crate) clears_version: bool,
    /// Whether unmapped fields are accepted, whatever the option `unknown_fields` says.
    pub(crate) accepts_unknown_fields: bool,
}

impl<'b> RowBuilder<'b> {
    pub(crate) fn new<T: Table>(mapping: &Mapping<T>, arena: &'b RecordArena) -> Self {
        Self {
            arena,
            nested_rows: ObjectReader::new(),
            fields: RowFields::new(mapping),
            schema: None,
            cached_lookups: Vec::new(),
            outer_unmapped: Vec::new(),
            cells: vec![None; mapping.table.columns().len()],
            is_partial: false,
            omitted_required: None,
            version: None,
            clears_version: false,
            accepts_unknown_fields: false,
        }
    }

    /// Returns whether the current row has a cell for a column.
    #[inline]
    pub(crate) fn carries(&self, column: usize) -> bool {
        self.cells.get(column).is_some_and(Option::is_some)
    }

    /// Returns the unmapped fields of the current row, without the outer ones.
    pub(crate) fn unmapped_in_row(&self) -> &[(Cow<'b, str>, UnmappedFieldPart<'b>)] {
        // `collect_unmapped` puts the outer fields at the end of the list.
        let unmapped = &self.fields.unmapped;
        &unmapped[..unmapped.len().saturating_sub(self.outer_unmapped.len())]
    }

    /// Fills the cells for a step, and checks everything that can be checked before they are encoded.
    #[inline]
    pub(crate) fn build<T: Table>(&mut self, step: &RowStep<'_, 'b, T>) -> RecordResult {
        if step.action == RowAction::Truncate {
            self.cells.fill(None);
            return Ok(());
        }

        let mapping = step.mapping;
        let is_write = step.action == RowAction::Write;
        let reject = |error| Box::new(mapping.reject(step.input.record, error, None));

        self.read_fields(step).map_err(reject)?;
        if mapping.reads_key {
            step.check_key_is_readable().map_err(reject)?;
        }
        if !is_write && step.key_may_be_placeholder() {
            return Err(reject(placeholder_key_error()));
        }

        self.fill_cells(step)?;
        if is_write {
            self.complete_written_row(step).map_err(reject)?;
        }
        if mapping.section.removes_null_characters {
            self.remove_null_characters(mapping);
        }

        // All rows of a value have the same record key, so one check is enough.
        if step.is_first_row() && mapping.reads_key {
            step.check_key_fields()?;
        }
        match mapping.merge.version {
            Some(column) => self.check_and_apply_version(step, column),
            None => self.check(step),
        }
    }

    /// Puts the fields of the step's row into their slots. The slots are left empty if the step has no fields
    /// or does not need them.
    #[inline]
    fn read_fields<T: Table>(&mut self, step: &RowStep<'_, 'b, T>) -> Result<(), RecordError> {
        let mapping = step.mapping;
        let (value, location) = match (step.input.value, step.location) {
            (Some(value), Some(location)) if needs_fields(step) && !is_stored_whole(step) => {
                (value, location)
            }
            _ => {
                self.fields.clear();
                return Ok(());
            }
        };

        let may_differ = match location {
            RowLocation::TopLevel => {
                let row = value.object()?;
                self.fill_slots(mapping, row, value.schema)?;
                may_differ_from_schema(step, row, value.schema)
            }
            RowLocation::Nested(node) => {
                let row = self.nested_rows.read(node)?;
                self.fill_slots(mapping, &row, node.schema)?;
                let may_differ = may_differ_from_schema(step, &row, node.schema);
                self.nested_rows.recycle(row);
                may_differ
            }
        };
        if may_differ {
            self.read_declared_fields(mapping, value.row(location))?;
        }

        // The option `flatten` turns the fields of nested objects into fields of the row.
        if let Some(flattener) = &mapping.flatten {
            flattener.spread(self.schema, &mut self.fields, self.arena, &|name| {
                step.is_field_used_elsewhere(name)
            })?;
        }
        Ok(())
    }

    /// Makes an object the current row.
    #[inline]
    fn fill_slots<T: Table>(
        &mut self,
        mapping: &Mapping<T>,
        row: &Object<'b>,
        schema: Option<&'b Schema>,
    ) -> Result<(), RecordError> {
        self.schema = schema;
        self.fields.fill(row, mapping, self.arena)
    }

    /// Replaces the fields of the current row with those that its schema declares.
    #[inline(never)]
    fn read_declared_fields<T: Table>(
        &mut self,
        mapping: &Mapping<T>,
        node: JsonNode<'b>,
    ) -> Result<(), RecordError> {
        // The key fields stay as they were sent. An omitted one would become null and contradict the record
        // key.
        let key_slots = mapping.key_fields_in_value.iter().map(|(_column, slot)| *slot);
        let sent_key_fields: Vec<_> = key_slots.map(|slot| (slot, self.fields.values[slot])).collect();

        let raw = self.arena.keep(&declared_fields::complete(node, &mapping.section)?);
        let row = self.nested_rows.read(JsonNode { raw, ..node })?;
        self.fields.fill(&row, mapping, self.arena)?;
        self.nested_rows.recycle(row);

        for (slot, field) in sent_key_fields {
            self.fields.values[slot] = field;
        }
        Ok(())
    }

    /// Finds and converts the value of each column that has a source.
    #[inline]
    fn fill_cells<T: Table>(&mut self, step: &RowStep<'_, 'b, T>) -> RecordResult {
        let mapping = step.mapping;
        let is_write = step.action == RowAction::Write;
        let is_first_row = step.is_first_row();
        let context = self.conversion_context(step);

        if is_first_row {
            self.cached_lookups.clear();
        }
        self.is_partial = false;

        // The fields of text and CSV records always need a conversion.
        let may_copy = is_write && mapping.section.text.is_none();
        for (column, (source, converter)) in mapping.sources.iter().zip(&mapping.converters).enumerate() {
            // Fast path: most columns take a top-level field as it is. Copying it directly is much cheaper
            // than calling `field_cell`. Only the marker `__deleted` and a placeholder for an omitted value
            // need that function.
            if may_copy
                && let Some(ColumnSource::Field(slot)) = source
                && let Some(field) = &self.fields.values[*slot]
                && converter.leaves_unchanged(field, context.source)
                && mapping.delete_marker_slot != Some(*slot)
                && !mapping.is_omission_placeholder(&field.value, self.arena)
            {
                self.cells[column] = Some(field.value);
                continue;
            }

            self.cells[column] = match source {
                None => None,
                Some(ColumnSource::Field(slot)) if is_write => {
                    self.field_cell(mapping, column, *slot, context)
                }
                // A cell from outside the rows is kept from the first row of the value.
                Some(source) if !is_first_row && !source.is_in_row() => continue,
                Some(source) if is_write || is_needed_for_delete(mapping, column, source) => self
                    .find_cell(step, column, source)
                    .map_err(|error| reject_column(step, column, error))?,
                Some(_) => None,
            };
        }
        Ok(())
    }

    /// Returns the context for converting the row's fields, which says whether Debezium's encodings apply.
    #[inline]
    fn conversion_context<'s, T: Table>(&self, step: &RowStep<'s, 'b, T>) -> ConversionContext<'s, 'b> {
        let source = if step.mapping.section.is_debezium {
            ValueProducerKind::Debezium(step.input.value)
        } else {
            ValueProducerKind::Generic
        };
        ConversionContext { source, arena: self.arena }
    }

    /// Completes a row that is to be written with the cells that no field has filled, and collects its
    /// unmapped fields. Fails if a value that Debezium has left out would be lost.
    #[inline]
    fn complete_written_row<T: Table>(&mut self, step: &RowStep<'_, 'b, T>) -> Result<(), RecordError> {
        let mapping = step.mapping;
        // A custom SQL statement needs all its parameters.
        if self.is_partial && mapping.is_statement() {
            let message = "the source omitted a large value that the statement needs; set REPLICA IDENTITY FULL on \
                 the source table";
            return Err(RecordError::new(Reason::Rejected, message));
        }

        if mapping.section.is_debezium {
            self.restore_omitted_nulls(step);
        }
        self.fill_missing_cells(mapping);

        let updates_by_key = mapping.mode.folds();
        if mapping.section.is_debezium && updates_by_key {
            self.check_documents_are_complete(step)?;
        }

        let may_have_unmapped = !self.fields.unmapped.is_empty() || checks_outer_fields(mapping);
        if may_have_unmapped && mapping.unknown != UnknownFieldPolicy::Ignore {
            self.collect_unmapped(step)?;
            self.store_unmapped(step)?;
        }
        Ok(())
    }

    /// Sets the missing amount for a sum column to zero, and a missing optional column to null.
    #[inline]
    fn fill_missing_cells<T: Table>(&mut self, mapping: &Mapping<T>) {
        for column in &mapping.merge.sums {
            if matches!(self.cells[*column], None | Some(Value::Null)) {
                self.cells[*column] = Some(ZERO);
            }
        }

        // If a partial row changes a stored one, a null would overwrite the value that was left out.
        let updates_by_key = mapping.mode.folds();
        let keeps_stored_values = self.is_partial && updates_by_key;
        if !keeps_stored_values {
            for column in &mapping.optional {
                self.cells[*column].get_or_insert(Value::Null);
            }
        }
    }

    /// Rejects a row whose JSON column would receive Debezium's placeholder in place of a large value.
    fn check_documents_are_complete<T: Table>(&self, step: &RowStep<'_, 'b, T>) -> Result<(), RecordError> {
        let mapping = step.mapping;
        let has_unmapped_placeholder = self.fields.unmapped.iter().any(|(_name, part)| match part {
            UnmappedFieldPart::Whole(raw) => is_unavailable(raw),
            _ => false,
        });
        let has_placeholder = has_unmapped_placeholder || self.is_partial;

        let is_in_unknown_fields =
            has_unmapped_placeholder && matches!(mapping.unknown, UnknownFieldPolicy::Column(_));
        let is_in_whole_row = has_placeholder && mapping.stores_whole_row(step.is_at_top());
        if is_in_unknown_fields || is_in_whole_row {
            let message = "the source omitted a large value, which would be lost from the JSON document that \
                 contains it; map that field to its own column, or set REPLICA IDENTITY FULL on the \
                 source table";
            return Err(RecordError::new(Reason::Rejected, message));
        }
        Ok(())
    }

    /// Removes from the unmapped fields those that something else uses, such as another table mapping. Then
    /// appends the unmapped outer fields.
    fn collect_unmapped<T: Table>(&mut self, step: &RowStep<'_, 'b, T>) -> Result<(), RecordError> {
        self.fields.unmapped.retain(|(name, _)| !step.is_field_used_elsewhere(name));
        if !checks_outer_fields(step.mapping) {
            return Ok(());
        }
        let Some(value) = step.input.value else { return Ok(()) };

        if step.is_first_row() {
            self.outer_unmapped = match step.input.outer_projection() {
                Some(used_fields) => used_fields.unmapped_of(value.members()?)?,
                None => Vec::new(),
            };
        }

        let outer =
            self.outer_unmapped.iter().map(|(name, part)| (format!("value.{name}").into(), part.clone()));
        self.fields.unmapped.extend(outer);
        Ok(())
    }

    /// Stores the unmapped fields as one JSON object, if `unknown_fields` names a column for them.
    fn store_unmapped<T: Table>(&mut self, step: &RowStep<'_, 'b, T>) -> Result<(), RecordError> {
        let mapping = step.mapping;
        let UnknownFieldPolicy::Column(column) = mapping.unknown else { return Ok(()) };
        if self.fields.unmapped.is_empty() {
            return Ok(());
        }

        let mut json = String::new();
        projection::write_object(&self.fields.unmapped, &mut json);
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

    /// Checks a row whose mapping has the version column `column`, and determines its version.
    #[inline]
    fn check_and_apply_version<T: Table>(
        &mut self,
        step: &RowStep<'_, 'b, T>,
        column: usize,
    ) -> RecordResult {
        let Some(snapshot) = step.snapshot_version(column, self.cells[column]) else {
            // This is an ordinary change, which has its own version.
            self.clears_version = false;
            self.check(step)?;
            return self.read_version(step, column);
        };

        // A snapshot event has no usable version, so it is always written. Its version cell is replaced
        // first, because the check must see the cell that will be written.
        self.version = None;
        self.clears_version = snapshot == SnapshotVersion::Clear;
        self.cells[column] = match snapshot {
            SnapshotVersion::Clear => Some(step.mapping.cleared_version(column)),
            SnapshotVersion::Keep => None,
        };
        self.check(step)
    }

    /// Reads the version from its cell. A written row must have one. A delete without one applies to any row.
    fn read_version<T: Table>(&mut self, step: &RowStep<'_, 'b, T>, column: usize) -> RecordResult {
        let mapping = step.mapping;
        let record = step.input.record;

        let cell = self.cells[column].filter(|cell| !cell.is_null());
        let version = cell.map(|cell| RowVersion::from_value(cell, &mapping.converters[column], self.arena));
        self.version = version.transpose().map_err(|fault| mapping.value_error(record, column, &fault))?;

        if step.action == RowAction::Write {
            if self.version.is_none() {
                let reason = "determines which record is newer, but this record has no value for it";
                return Err(Box::new(mapping.column_error(record, column, Reason::MissingField, reason)));
            }
            return Ok(());
        }

        // The row of a Debezium delete is its field `before`, which can have placeholders for unknown values.
        let is_from_before = mapping.section.is_debezium
            && mapping.sources[column].as_ref().is_some_and(ColumnSource::is_in_row);
        let is_unknown =
            self.version.as_ref().is_none_or(|version| is_from_before && version.is_placeholder());
        if is_unknown {
            self.version = None;
            self.cells[column] = None;
        }
        Ok(())
    }

    /// Returns a cell in its JSON form, for code that does not handle typed values. A cell without such a
    /// form, such as null or raw bytes, stays as it is.
    pub(crate) fn untyped_cell<T: Table>(&self, mapping: &Mapping<T>, column: usize) -> Option<Value<'b>> {
        Some(mapping.converters[column].untyped(self.cells[column]?, self.arena))
    }

    /// Returns the JSON text of a cell, unless it is null or absent.
    pub(crate) fn json_cell<T: Table>(&self, mapping: &Mapping<T>, column: usize) -> Option<&'b str> {
        let (json, _read_options) =
            mapping.converters[column].json_and_form(self.cells[column]?, self.arena)?;
        Some(json)
    }
}

/// Returns whether a step needs the fields of its row. A delete needs them only if its key or its version can
/// be among them.
#[inline]
fn needs_fields<T: Table>(step: &RowStep<'_, '_, T>) -> bool {
    let mapping = step.mapping;
    step.action == RowAction::Write
        || mapping.merge.version.is_some()
        || mapping.takes_delete_key_from_before
        || mapping.section.delete_when.is_some()
}

/// Returns whether the row of a step has no fields, because a column takes it whole.
#[inline]
fn is_stored_whole<T: Table>(step: &RowStep<'_, '_, T>) -> bool {
    let mapping = step.mapping;
    // With `format = "text"`, every value is one string.
    if matches!(mapping.section.text, Some(TextFormat::Whole)) {
        return true;
    }
    if step.has_object_row() {
        return false;
    }

    // The record's value is not an object, such as `42`.
    let is_whole_value = step.is_at_top()
        && (mapping.stores_whole_value() || mapping.takes_any_value())
        && step.row().is_some_and(|row| json::is_value(row.raw));
    // The row is an array element that is not an object, as in `["red", "green"]`.
    let is_whole_element = step.element.is_some() && mapping.has(&ColumnSource::Row);
    is_whole_value || is_whole_element
}

/// Returns whether a row must have exactly the fields of its schema, but may not have them yet. Only a
/// mapping that imitates Kafka Connect with the option `convert_like` requires that.
#[inline]
fn may_differ_from_schema<T: Table>(
    step: &RowStep<'_, '_, T>,
    row: &Object<'_>,
    schema: Option<&Schema>,
) -> bool {
    let section = &step.mapping.section;
    section.convert_like.is_some()
        && step.action == RowAction::Write
        && schema.is_some_and(|schema| declared_fields::is_incomplete(row, schema, section))
}

/// Returns whether a delete uses a column: its key, its version, or the mark of a soft delete. The other
/// columns are not converted, so an error in their fields does not matter.
#[inline]
fn is_needed_for_delete<T: Table>(mapping: &Mapping<T>, column: usize, source: &ColumnSource) -> bool {
    mapping.key.contains(&column)
        || mapping.merge.version == Some(column)
        || *source == ColumnSource::DeleteMark
}

/// Returns whether a mapping has outer fields, and `unknown_fields` applies to them.
#[inline]
fn checks_outer_fields<T: Table>(mapping: &Mapping<T>) -> bool {
    mapping.checks_nested_fields && mapping.section.rows.is_some()
}

/// Turns the error in a column's value into a bad record that names the column.
#[cold]
fn reject_column<T: Table>(step: &RowStep<'_, '_, T>, column: usize, error: RecordError) -> Box<BadRecord> {
    let mapping = step.mapping;
    let name = &mapping.table.columns()[column].name;
    let error = error.with_prefix(format_args!("column {}.{name}: ", mapping.table.display()));
    Box::new(mapping.reject(step.input.record, error, Some(column)))
}

/// Returns the error for a delete whose key may be a placeholder, so that it could remove the wrong row.
#[cold]
fn placeholder_key_error() -> RecordError {
    let message = "a key column in the event's before field is 0 or empty, which the source also sends \
         for an unknown value; set REPLICA IDENTITY FULL on the source table, and add the key columns \
         to message.key.columns in the source connector";
    RecordError::new(Reason::NoKey, message)
}
