//! [`RowBuilder`], which makes the row of one step: it finds the value for each column, converts it, checks
//! the row and encodes it. Records of every format and every write mode take this one path.
//!
//! Invariant: a column for which the record has no value has no cell, whereas null is a cell. A value is
//! never copied if it can be borrowed.

mod check;
mod find;
mod omitted;

use std::borrow::Cow;

use oncesink_engine::{BadRecord, Reason, Record};

use super::declared_fields;
use super::mapping::{Mapping, UnknownFieldPolicy};
use super::projection::{self, UnmappedFieldPart, UnmappedFields};
use super::row_fields::RowFields;
use super::snapshot::SnapshotVersion;
use super::source::ColumnSource;
use crate::batch::encode::append_key;
use crate::batch::merge::RowVersion;
use crate::batch::rows::{RowGroups, RowPosition};
use crate::convert::{ConversionContext, ValueProducerKind, no_non_finite};
use crate::decode::arena::RecordArena;
use crate::decode::debezium::is_unavailable;
use crate::decode::document::{JsonNode, RowLocation};
use crate::decode::error::RecordError;
use crate::decode::object::{FieldValue, Object, ObjectReader};
use crate::decode::schema::Schema;
use crate::decode::text::TextFormat;
use crate::decode::{json, json_merge};
use crate::dialect::capability;
use crate::route::step::{RecordResult, RowAction, RowStep};
use crate::table::column::{AcceptedValueKind, Table};
use crate::value::Value;

/// Builds the rows of one table mapping, one after the other.
pub(crate) struct RowBuilder<'b> {
    pub(crate) arena: &'b RecordArena,
    /// Reads the rows that are nested in a value.
    nested_rows: ObjectReader<'b>,
    fields: RowFields<'b>,
    /// The schema of the current row.
    schema: Option<&'b Schema>,
    /// What the alternative field paths of a column have found outside the rows of the current value. The key
    /// is the column and the position of the path in its list.
    shared: Vec<((usize, usize), Option<Value<'b>>)>,
    /// The unmapped fields of the value that surrounds the current rows.
    outer_unmapped: UnmappedFields<'b>,
    /// The converted value for each column, or `None` if the record has no value for it.
    pub(crate) cells: Vec<Option<Value<'b>>>,
    /// The source has left out a value that only the row in the table has.
    pub(crate) is_partial: bool,
    /// The first column that an upsert omits although a new row needs it. The row must then exist.
    pub(crate) omitted_required: Option<usize>,
    pub(crate) version: Option<RowVersion>,
    /// The row is a snapshot event that replaces the stored version, even if that is higher.
    pub(crate) clears_version: bool,
    /// Fields without a column are accepted, whatever the option `unknown_fields` says.
    pub(crate) accepts_unknown_fields: bool,
}

impl<'b> RowBuilder<'b> {
    pub(crate) fn new<T: Table>(mapping: &Mapping<T>, arena: &'b RecordArena) -> Self {
        Self {
            arena,
            nested_rows: ObjectReader::new(),
            fields: RowFields::new(mapping),
            schema: None,
            shared: Vec::new(),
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

    /// Returns the fields of the current row that have no column, without those of the surrounding value.
    pub(crate) fn unmapped_in_row(&self) -> &[(Cow<'b, str>, UnmappedFieldPart<'b>)] {
        let unmapped = &self.fields.unmapped;
        &unmapped[..unmapped.len().saturating_sub(self.outer_unmapped.len())]
    }

    /// Fills the cells for a step, and checks everything that can be checked before they are encoded.
    #[inline]
    pub(crate) fn build<T: Table>(&mut self, step: &RowStep<'_, 'b, T>) -> RecordResult {
        let mapping = step.mapping;
        let record = step.input.record;
        let reject = |error| Box::new(mapping.reject(record, error, None));
        if step.action == RowAction::Truncate {
            self.cells.fill(None);
            return Ok(());
        }

        let writes = step.action == RowAction::Write;
        // Values from outside the rows are looked up only for the first row of a record.
        let is_first = step.element.is_none_or(|nth| nth == 0);
        let needs_fields = writes
            || mapping.merge.version.is_some()
            || mapping.deletes_by_before
            || mapping.section.delete_when.is_some();
        let location = if needs_fields { step.location } else { None };
        self.read_fields(step, location).map_err(reject)?;
        if mapping.reads_key {
            step.check_key_is_readable().map_err(reject)?;
        }
        if !writes && step.may_delete_by_filler() {
            let message = "a key column in the event's before field is 0 or empty, which the source also sends \
                 for an unknown value; set REPLICA IDENTITY FULL on the source table, and add the key columns \
                 to message.key.columns in the source connector";
            return Err(reject(RecordError::new(Reason::NoKey, message)));
        }

        self.fill_cells(step, is_first)?;
        if writes {
            self.fill_implied_cells(step, is_first).map_err(reject)?;
        }
        if mapping.section.removes_null_characters {
            self.remove_null_characters(mapping);
        }
        if is_first && mapping.reads_key {
            step.check_key_fields()?;
        }

        let Some(column) = mapping.merge.version else { return self.check(step) };
        let snapshot = step.snapshot_version(column, self.cells[column]);
        self.clears_version = snapshot == Some(SnapshotVersion::Clear);
        if snapshot.is_none() {
            return self.check(step).and_then(|()| self.read_version(step, column));
        }
        self.version = None;
        self.cells[column] = self.clears_version.then(|| mapping.cleared_version(column));
        self.check(step)
    }

    /// Sorts the fields of a row into their slots.
    #[inline]
    fn read_fields<T: Table>(
        &mut self,
        step: &RowStep<'_, 'b, T>,
        location: Option<RowLocation<'b>>,
    ) -> Result<(), RecordError> {
        let mapping = step.mapping;
        let (value, location) = match (step.input.value, location) {
            (Some(value), Some(location)) if !is_stored_whole(step) => (value, location),
            _ => {
                self.fields.clear();
                return Ok(());
            }
        };

        let follows_schema = mapping.section.convert_like.is_some() && step.action == RowAction::Write;
        let mut fill = |row: &Object<'b>, schema: Option<&'b Schema>| {
            self.schema = schema;
            self.fields.fill(row, mapping, self.arena)?;
            Ok::<_, RecordError>(
                follows_schema
                    && schema
                        .is_some_and(|schema| declared_fields::is_incomplete(row, schema, &mapping.section)),
            )
        };
        let is_incomplete = match location {
            RowLocation::TopLevel => fill(value.object()?, value.schema)?,
            RowLocation::Nested(node) => {
                let row = self.nested_rows.read(node)?;
                let is_incomplete = fill(&row, node.schema)?;
                self.nested_rows.recycle(row);
                is_incomplete
            }
        };
        if is_incomplete {
            self.read_declared_fields(mapping, value.row(location))?;
        }
        let Some(flatten) = &mapping.flatten else { return Ok(()) };
        flatten.spread(self.schema, &mut self.fields, self.arena, &|name| step.is_taken(name))
    }

    /// Replaces the fields of the current row with those that its schema declares.
    #[inline(never)]
    fn read_declared_fields<T: Table>(
        &mut self,
        mapping: &Mapping<T>,
        node: JsonNode<'b>,
    ) -> Result<(), RecordError> {
        // A key field that the value omits must not contradict the record's key.
        let key_fields: Vec<_> =
            mapping.key_fields_in_value.iter().map(|(_, slot)| (*slot, self.fields.values[*slot])).collect();
        let raw = self.arena.keep(&declared_fields::complete(node, &mapping.section)?);
        let row = self.nested_rows.read(JsonNode { raw, ..node })?;
        self.fields.fill(&row, mapping, self.arena)?;
        self.nested_rows.recycle(row);
        key_fields.into_iter().for_each(|(slot, field)| self.fields.values[slot] = field);
        Ok(())
    }

    /// Finds and converts the value of each column that has a source.
    #[inline]
    fn fill_cells<T: Table>(&mut self, step: &RowStep<'_, 'b, T>, is_first: bool) -> RecordResult {
        let mapping = step.mapping;
        let writes = step.action == RowAction::Write;
        let context = self.context(step);
        if is_first {
            self.shared.clear();
        }
        self.is_partial = false;

        let may_copy = writes && mapping.section.text.is_none();
        for (column, (source, converter)) in mapping.sources.iter().zip(&mapping.converters).enumerate() {
            // Fast path: most columns take a top-level field as it is. Copying it directly is much cheaper
            // than returning it from `field_cell`.
            if may_copy
                && let Some(ColumnSource::Field(slot)) = source
                && let Some(field) = &self.fields.values[*slot]
                && converter.leaves_unchanged(field, context.source)
                && mapping.deleted_field != Some(*slot)
                && !mapping.is_left_out(&field.value, self.arena)
            {
                self.cells[column] = Some(field.value);
                continue;
            }

            self.cells[column] = match source {
                None => None,
                Some(ColumnSource::Field(slot)) if writes => self.field_cell(mapping, column, *slot, context),
                Some(source) if !is_first && !source.is_in_row() => continue,
                // A delete needs only its key and its version, so an error in any other field does not
                // matter.
                Some(source)
                    if writes
                        || mapping.key.contains(&column)
                        || mapping.merge.version == Some(column)
                        || *source == ColumnSource::DeleteMark =>
                {
                    self.find(step, column, source).map_err(|error| {
                        let name = &mapping.table.columns()[column].name;
                        let error =
                            error.with_prefix(format_args!("column {}.{name}: ", mapping.table.display()));
                        Box::new(mapping.reject(step.input.record, error, Some(column)))
                    })?
                }
                Some(_) => None,
            };
        }
        Ok(())
    }

    /// Returns the context for converting the values of the source's columns.
    #[inline]
    fn context<'s, T: Table>(&self, step: &RowStep<'s, 'b, T>) -> ConversionContext<'s, 'b> {
        let is_debezium = step.mapping.section.is_debezium;
        let source = if is_debezium {
            ValueProducerKind::Debezium(step.input.value)
        } else {
            ValueProducerKind::Generic
        };
        ConversionContext { source, arena: self.arena }
    }

    /// Fills the cells that need no field: missing amounts, optional columns and the column for unknown
    /// fields.
    #[inline]
    fn fill_implied_cells<T: Table>(
        &mut self,
        step: &RowStep<'_, 'b, T>,
        is_first: bool,
    ) -> Result<(), RecordError> {
        let mapping = step.mapping;
        if self.is_partial && mapping.is_statement() {
            let message = "the source omitted a large value that the statement needs; set REPLICA IDENTITY FULL on \
                 the source table";
            return Err(RecordError::new(Reason::Rejected, message));
        }

        if mapping.section.is_debezium {
            self.restore_omitted_nulls(step);
        }
        for column in &mapping.merge.sums {
            if matches!(self.cells[*column], None | Some(Value::Null)) {
                self.cells[*column] = Some(Value::Number("0", 0, 0));
            }
        }
        if !self.is_partial || !mapping.mode.folds() {
            for column in &mapping.optional {
                self.cells[*column].get_or_insert(Value::Null);
            }
        }

        if mapping.section.is_debezium && mapping.mode.folds() {
            self.check_documents_are_complete(step)?;
        }

        let has_outer_fields = mapping.checks_nested_fields && mapping.section.rows.is_some();
        if mapping.unknown == UnknownFieldPolicy::Ignore
            || (self.fields.unmapped.is_empty() && !has_outer_fields)
        {
            return Ok(());
        }
        self.collect_unmapped(step, is_first)
    }

    /// Rejects a row whose JSON column would receive Debezium's placeholder in place of a large value.
    fn check_documents_are_complete<T: Table>(&self, step: &RowStep<'_, 'b, T>) -> Result<(), RecordError> {
        let mapping = step.mapping;
        let is_placeholder = |(_, rest): &(_, UnmappedFieldPart<'_>)| matches!(rest, UnmappedFieldPart::Whole(raw) if is_unavailable(raw));
        let is_unmapped = self.fields.unmapped.iter().any(is_placeholder);
        if (is_unmapped && matches!(mapping.unknown, UnknownFieldPolicy::Column(_)))
            || ((is_unmapped || self.is_partial) && mapping.stores_whole_row(step.is_at_top()))
        {
            let message = "the source omitted a large value, which would be lost from the JSON document that \
                 contains it; map that field to its own column, or set REPLICA IDENTITY FULL on the \
                 source table";
            return Err(RecordError::new(Reason::Rejected, message));
        }
        Ok(())
    }

    /// Determines the fields that no table mapping takes, and stores them if there is a column for that.
    fn collect_unmapped<T: Table>(
        &mut self,
        step: &RowStep<'_, 'b, T>,
        is_first: bool,
    ) -> Result<(), RecordError> {
        let mapping = step.mapping;
        let unmapped = &mut self.fields.unmapped;
        unmapped.retain(|(name, _)| !step.is_taken(name));
        if mapping.checks_nested_fields
            && mapping.section.rows.is_some()
            && let Some(value) = step.input.value
        {
            if is_first {
                let outer = step.input.outer_projection();
                self.outer_unmapped =
                    outer.map_or(Ok(Vec::new()), |outer| outer.unmapped_of(value.members()?))?;
            }
            unmapped.extend(
                self.outer_unmapped.iter().map(|(name, rest)| (format!("value.{name}").into(), rest.clone())),
            );
        }

        if let UnknownFieldPolicy::Column(column) = mapping.unknown
            && !unmapped.is_empty()
        {
            let mut json = String::new();
            projection::write_object(unmapped, &mut json);
            if mapping.merge.fields.is_some() && json_merge::is_too_deep(&json) {
                let message = format!(
                    "a field without a column has more than {} levels of nesting, so it cannot be merged; give \
                     it a column of its own",
                    json_merge::DEPTH_MAX
                );
                return Err(RecordError::new(Reason::Rejected, message));
            }
            let value = Value::Json(self.arena.keep(&json));
            // The row's schema applies, so that a decimal among these fields is stored as a number.
            self.cells[column] = Some(match step.row_schema() {
                None => value,
                schema => mapping.converters[column]
                    .convert(&FieldValue { value, schema }, ConversionContext::generic(self.arena)),
            });
        }
        Ok(())
    }

    /// Reads the version for `newer`. A written row must have one. A delete without one applies to any row.
    fn read_version<T: Table>(&mut self, step: &RowStep<'_, 'b, T>, column: usize) -> RecordResult {
        let mapping = step.mapping;
        let record = step.input.record;
        let cell = self.cells[column].filter(|cell| !cell.is_null());
        let version = cell
            .map(|cell| RowVersion::from_value(cell, &mapping.converters[column], self.arena))
            .transpose();
        self.version = version.map_err(|fault| mapping.value_error(record, column, &fault))?;
        if step.action == RowAction::Write {
            let reason = "determines which record is newer, but this record has no value for it";
            return match self.version {
                Some(_) => Ok(()),
                None => Err(Box::new(mapping.column_error(record, column, Reason::MissingField, reason))),
            };
        }
        let is_from_before = mapping.section.is_debezium
            && mapping.sources[column].as_ref().is_some_and(ColumnSource::is_in_row);
        if self.version.as_ref().is_none_or(|version| is_from_before && version.is_placeholder()) {
            self.version = None;
            self.cells[column] = None;
        }
        Ok(())
    }

    /// Returns a cell as a connector without typed values receives it. See `ColumnConverter::untyped`.
    pub(crate) fn untyped_cell<T: Table>(&self, mapping: &Mapping<T>, column: usize) -> Option<Value<'b>> {
        Some(mapping.converters[column].untyped(self.cells[column]?, self.arena))
    }

    /// Returns the JSON text of a cell, unless it is null or absent.
    pub(crate) fn json_cell<T: Table>(&self, mapping: &Mapping<T>, column: usize) -> Option<&'b str> {
        Some(mapping.converters[column].json_and_form(self.cells[column]?, self.arena)?.0)
    }

    /// Appends the current row to the group of the rows that have the same columns.
    // Inside its large caller, the compiler takes the encoders for cold code and does not inline their
    // appends.
    #[inline(never)]
    pub(crate) fn encode<T: Table>(
        &self,
        step: &RowStep<'_, '_, T>,
        groups: &mut RowGroups,
    ) -> Result<RowPosition, Box<BadRecord>> {
        let mapping = step.mapping;
        let record = step.input.record;
        let carried =
            self.cells.iter().enumerate().filter_map(|(column, cell)| cell.as_ref().map(|_| column));
        let at = groups.index_for(self.cells.len(), carried);
        let group = groups.group_mut(at);

        group.begin_row();
        for nth in 0..group.columns.len() {
            let column = group.columns[nth];
            match &self.cells[column] {
                Some(Value::Null) | None => group.null(),
                Some(cell) => group
                    .value(
                        #[inline(always)]
                        |out| self.encode_value(mapping, record, column, cell, out),
                    )
                    .inspect_err(|_| group.drop_row())?,
            }
        }

        Ok(RowPosition { group: at, row: group.len() - 1 })
    }

    /// Appends a value for a column in the connector's encoding. A null appends nothing.
    #[inline(always)]
    pub(crate) fn encode_value<T: Table>(
        &self,
        mapping: &Mapping<T>,
        record: &Record<'_>,
        column: usize,
        value: &Value<'b>,
        out: &mut Vec<u8>,
    ) -> RecordResult {
        let converter = &mapping.converters[column];
        if !converter.takes_typed || matches!(value, Value::NonFinite(_)) {
            check_is_writable(mapping, record, column, value)?;
        }
        converter
            .encode(&*mapping.table, column, value, self.arena, out)
            .map_err(|fault| mapping.value_error(record, column, &fault))
    }

    /// Returns the encoded cell of a column, or `None` if it is null or absent.
    pub(crate) fn encoded<T: Table>(
        &self,
        step: &RowStep<'_, '_, T>,
        column: usize,
    ) -> Result<Option<Vec<u8>>, Box<BadRecord>> {
        let cell = self.cells[column].as_ref().filter(|cell| !cell.is_null());
        cell.map(|cell| self.encode_to_vec(step, column, cell)).transpose()
    }

    #[inline(never)]
    fn encode_to_vec<T: Table>(
        &self,
        step: &RowStep<'_, '_, T>,
        column: usize,
        value: &Value<'b>,
    ) -> Result<Vec<u8>, Box<BadRecord>> {
        let mut bytes = Vec::new();
        self.encode_value(step.mapping, step.input.record, column, value, &mut bytes)?;
        Ok(bytes)
    }

    /// Returns the key of the current row in the form in which keys are compared.
    pub(crate) fn key<T: Table>(&self, step: &RowStep<'_, '_, T>) -> Result<Vec<u8>, Box<BadRecord>> {
        let mut key = Vec::new();
        for column in &step.mapping.key {
            append_key(
                &*step.mapping.table,
                *column,
                &self.encoded(step, *column)?.unwrap_or_default(),
                &mut key,
            );
        }
        Ok(key)
    }
}

/// Returns whether the row of a step has no fields, because a column takes it whole. Examples are a text, a
/// number, and the elements of `["red", "green"]`.
#[inline]
fn is_stored_whole<T: Table>(step: &RowStep<'_, '_, T>) -> bool {
    let mapping = step.mapping;
    let is_whole_value = || {
        (mapping.has(&ColumnSource::Value(Vec::new())) || mapping.takes_any_value())
            && step.row().is_some_and(|row| json::is_value(row.raw))
    };
    matches!(mapping.section.text, Some(TextFormat::Whole))
        || (!step.has_object_row()
            && ((step.is_at_top() && is_whole_value())
                || (step.element.is_some() && mapping.has(&ColumnSource::Row))))
}

/// Rejects a value for a column of an unsupported type, and a non-finite amount for a sum.
#[inline(never)]
fn check_is_writable<T: Table>(
    mapping: &Mapping<T>,
    record: &Record<'_>,
    index: usize,
    value: &Value<'_>,
) -> RecordResult {
    let column = &mapping.table.columns()[index];
    if column.takes == AcceptedValueKind::Unsupported && !value.is_null() {
        let reason = capability::unwritten(mapping.table.dialect(), &column.type_name);
        return Err(Box::new(mapping.column_error(
            record,
            index,
            Reason::WrongType,
            &format!("is {reason}"),
        )));
    }
    // The sum would never be finite again.
    if matches!(value, Value::NonFinite(_)) && mapping.merge.sums.contains(&index) {
        return Err(mapping.value_error(record, index, &no_non_finite()));
    }
    Ok(())
}
