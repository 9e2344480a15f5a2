//! Finds the value of one column in its source, and converts it.

use oncesink_engine::internal::Decision;
use oncesink_engine::{Reason, Record};

use super::{CachedLookup, RowBuilder};
use crate::convert::ConversionContext;
use crate::convert::options::ValueConversion;
use crate::convert::timestamp_converter::TIMESTAMP;
use crate::decode::connect::may_be_envelope;
use crate::decode::debezium::invalid_delete_mark;
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::key::RecordKey;
use crate::decode::object::FieldValue;
use crate::dialect::capability::Class;
use crate::map::mapping::{Mapping, TombstonePolicy};
use crate::map::source::ColumnSource;
use crate::route::step::{RowAction, RowStep};
use crate::table::column::AcceptedValueKind;
use crate::value::{self, Decimal, EpochUnit, Value, ValueInterpretation, unscaled};

/// A converted value, or `None` if the record does not have it.
type FoundValue<'b> = Result<Option<Value<'b>>, RecordError>;

impl<'b> RowBuilder<'b> {
    /// Returns the cell for a column that takes a top-level field of the row.
    #[inline(always)]
    pub(super) fn field_cell(
        &mut self,
        mapping: &Mapping,
        column: usize,
        slot: usize,
        context: ConversionContext<'_, 'b>,
    ) -> Option<Value<'b>> {
        let field = self.fields.values[slot].as_ref()?;
        let converter = &mapping.converters[column];

        if let Some(csv) = self.csv_format(mapping) {
            return Some(self.csv_cell(mapping, csv, column, field.value));
        }
        // Debezium sends the field `__deleted` as a string.
        if mapping.delete_marker_slot == Some(slot) && converter.class == Class::Boolean {
            return Some(Value::json_or_null(self.arena.json(field.value).trim_matches('"')));
        }
        if mapping.is_omission_placeholder(&field.value, self.arena) {
            self.keep_unchanged(column);
            return None;
        }
        Some(converter.convert(field, context))
    }

    /// Returns the cell for a column with any kind of source.
    pub(super) fn find_cell(
        &mut self,
        step: &RowStep<'_, 'b>,
        column: usize,
        source: &ColumnSource,
    ) -> FoundValue<'b> {
        let mapping = step.mapping;
        let record = step.input.record;
        let arena = self.arena;
        let converter = &mapping.converters[column];
        let key = step.input.key.as_ref().unwrap_or(&RecordKey::None);
        let context = self.conversion_context(step);
        let convert = |field: FieldValue<'b>| converter.convert(&field, context);
        // The rules for Debezium apply only to the columns of its source table, and not to any metadata.
        let convert_metadata =
            |field: FieldValue<'b>| converter.convert(&field, ConversionContext::generic(arena));

        Ok(match source {
            // The source is in the value.
            ColumnSource::Field(slot) => self.field_cell(mapping, column, *slot, context),
            ColumnSource::Below(slot, path) => {
                let top = self.unless_placeholder(self.fields.values[*slot], mapping, column);
                self.unless_placeholder(top.and_then(|top| top.below(path)), mapping, column).map(convert)
            }
            ColumnSource::Row => step.row().map(|row| convert(row.into())),
            ColumnSource::Index => Some(Value::Uint(step.element.or(step.input.nth).unwrap_or(0) as u64)),
            ColumnSource::Value(path) => self.value_cell(step, column, path, context)?,
            ColumnSource::SchemaName => {
                step.input.value.and_then(|value| value.schema?.name.as_deref()).map(Value::Text)
            }

            // The source is in the key.
            ColumnSource::KeyColumn { alone } => self.key_column_cell(step, column, *alone, context)?,
            ColumnSource::Key(path) if path.is_empty() => self.whole_key_cell(step, column, context)?,
            ColumnSource::Key(path) => key.at(path).map(|node| convert(node.into())),
            ColumnSource::KeyBytes => {
                record.key().map(|bytes| self.convert_bytes(mapping, column, bytes)).transpose()?
            }

            // The source is in the metadata of the record.
            ColumnSource::Header(name) => match record.headers().find(name) {
                Some(Some(bytes)) => Some(self.convert_bytes(mapping, column, bytes)?),
                Some(None) => Some(Value::Null),
                None => None,
            },
            ColumnSource::Topic => Some(Value::Text(record.topic())),
            ColumnSource::Partition => Some(Value::Int(record.partition().into())),
            ColumnSource::Offset => Some(Value::Int(record.offset())),
            ColumnSource::Timestamp if converter.imitates_connect() => record.timestamp().map(|millis| {
                convert_metadata(FieldValue { value: Value::Int(millis), schema: Some(&TIMESTAMP) })
            }),
            ColumnSource::Timestamp => self
                .timestamp(mapping, column, record)
                .map(|time| converter.day_only(time, arena).unwrap_or_else(|fault| arena.invalid(fault))),

            // The value is given or computed.
            ColumnSource::Constant(raw) => {
                Some(convert_metadata(FieldValue::without_schema(json::parse_value(arena.keep(raw)))))
            }
            ColumnSource::DeleteMark => Some(self.delete_mark_cell(step, column)?),
            ColumnSource::First { sources, coalesce } => {
                self.first_found_cell(step, column, sources, *coalesce)?
            }
            ColumnSource::Joined(parts, separator) => self.joined_cell(step, column, parts, separator)?,
        })
    }

    /// Returns the cell for a column that takes a path in the value that surrounds the row.
    #[inline]
    fn value_cell(
        &mut self,
        step: &RowStep<'_, 'b>,
        column: usize,
        path: &[String],
        context: ConversionContext<'_, 'b>,
    ) -> FoundValue<'b> {
        let mapping = step.mapping;
        let record = step.input.record;
        let takes = mapping.table.columns()[column].takes;
        let arena = self.arena;
        let converter = &mapping.converters[column];
        let convert = |field: FieldValue<'b>| converter.convert(&field, context);
        let convert_metadata =
            |field: FieldValue<'b>| converter.convert(&field, ConversionContext::generic(arena));

        Ok(match (step.input.value, path.first().map(String::as_str)) {
            (None, _) => None,
            (Some(_), None) if converter.conversion == Some(ValueConversion::BigEndian) => {
                record.value().map(|bytes| self.convert_bytes(mapping, column, bytes)).transpose()?
            }
            (Some(value), None) if takes == AcceptedValueKind::Bytes => {
                let whole = if step.input.nth.is_none() { record.value() } else { None };
                Some(mapping.raw_cell(column, whole.unwrap_or_else(|| value.node().raw.as_bytes()), arena)?)
            }
            (Some(value), _) if mapping.outer_keys.contains(&column) => {
                match mapping.member_for_key(column, value.names()?)? {
                    Some(name) => value.printed_at(&[name])?.map(convert_metadata),
                    None => None,
                }
            }
            (Some(value), Some(name))
                if matches!(name, "before" | "after") || (step.is_at_top() && !name.starts_with("__")) =>
            {
                self.unless_placeholder(value.printed_at(path)?, mapping, column).map(convert)
            }
            (Some(value), _) => value.printed_at(path)?.map(convert_metadata),
        })
    }

    /// Returns the cell for a column that takes the whole key. A binary column has another source.
    fn whole_key_cell(
        &self,
        step: &RowStep<'_, 'b>,
        column: usize,
        context: ConversionContext<'_, 'b>,
    ) -> FoundValue<'b> {
        let mapping = step.mapping;
        let (takes, converter) = (mapping.table.columns()[column].takes, &mapping.converters[column]);
        let Some(bytes) = step.input.record.key() else { return Ok(None) };
        let Some(node) = step.input.key.as_ref().ok().and_then(|key| key.at(&[])) else {
            return self.convert_bytes(mapping, column, bytes).map(Some);
        };

        let is_payload = may_be_envelope(bytes) && node.raw.len() < bytes.trim_ascii().len();
        let takes_plain_text = takes == AcceptedValueKind::Text && converter.form.reading.is_none();
        if is_payload && takes_plain_text && node.raw.starts_with(['{', '[']) {
            // Such a column stores an object as text, just as it does without the envelope.
            self.convert_bytes(mapping, column, node.raw.as_bytes()).map(Some)
        } else if is_payload || node.schema.is_some() || takes == AcceptedValueKind::Json {
            Ok(Some(converter.convert(&node.into(), context)))
        } else {
            self.convert_bytes(mapping, column, bytes).map(Some)
        }
    }

    /// Returns the cell for a key column that takes the field of its name in the key, or a scalar key.
    #[inline]
    fn key_column_cell(
        &self,
        step: &RowStep<'_, 'b>,
        column: usize,
        alone: bool,
        context: ConversionContext<'_, 'b>,
    ) -> FoundValue<'b> {
        let mapping = step.mapping;
        let arena = self.arena;
        let converter = &mapping.converters[column];
        let convert = |field: FieldValue<'b>| converter.convert(&field, context);
        let convert_metadata =
            |field: FieldValue<'b>| converter.convert(&field, ConversionContext::generic(arena));
        // If the value has the field of the key column, a later check compares it with the record key.
        let is_in_value = || {
            (step.action == RowAction::Write || mapping.section.delete_when.is_some())
                && mapping.key_fields_in_value.iter().any(|(_, slot)| self.fields.values[*slot].is_some())
        };

        Ok(match step.input.key.as_ref().unwrap_or(&RecordKey::None) {
            RecordKey::Scalar(_) | RecordKey::Text(_) if !alone => {
                let advice = self.key_advice(mapping, None);
                let message =
                    format!("the key is not a JSON object, but there are several key columns{advice}");
                return Err(RecordError::new(Reason::NoKey, message));
            }
            RecordKey::Scalar(_) | RecordKey::Text(_)
                if mapping.replaced_key.get().is_some() && !is_in_value() =>
            {
                return Err(RecordError::new(
                    Reason::NoKey,
                    "neither the key nor the value names the key column",
                ));
            }
            RecordKey::Scalar(node) => Some(convert((*node).into())),
            RecordKey::Text(text) => Some(convert_metadata(FieldValue::without_schema(Value::Text(text)))),
            RecordKey::Object(key) => {
                let object = key.object()?;
                mapping.member_for_key(column, object.names())?.and_then(|name| object.get(name)).map(convert)
            }
            RecordKey::None => None,
        })
    }

    /// Returns the cell for the column of a soft delete, which says whether or when the row was deleted.
    #[inline]
    fn delete_mark_cell(&self, step: &RowStep<'_, 'b>, column: usize) -> Result<Value<'b>, RecordError> {
        let mapping = step.mapping;
        let record = step.input.record;
        let takes = mapping.table.columns()[column].takes;

        Ok(match (takes, self.is_deleted(step)?) {
            (AcceptedValueKind::Time, true) => self.timestamp(mapping, column, record).ok_or_else(|| {
                RecordError::new(Reason::Rejected, "the record has no timestamp for the soft delete column")
            })?,
            (AcceptedValueKind::Time, false) => Value::Null,
            (AcceptedValueKind::Text, is_deleted) => {
                Value::Quoted(if is_deleted { "\"true\"" } else { "\"false\"" })
            }
            (_, is_deleted) => Value::Bool(is_deleted),
        })
    }

    /// Converts a key or a header, which has no type. A binary column takes the bytes, and any other column
    /// takes them as a string. If the option `times` is set, a time column takes digits as a count.
    fn convert_bytes(
        &self,
        mapping: &Mapping,
        column: usize,
        bytes: &'b [u8],
    ) -> Result<Value<'b>, RecordError> {
        let converter = &mapping.converters[column];
        let arena = self.arena;
        let value = match mapping.table.columns()[column].takes {
            _ if converter.conversion == Some(ValueConversion::BigEndian) => {
                match unscaled::big_endian(bytes) {
                    Ok(digits) => json::parse_value(arena.keep(&digits)),
                    Err(fault) => return Ok(arena.invalid(fault)),
                }
            }
            AcceptedValueKind::Bytes => return mapping.raw_cell(column, bytes, arena),
            AcceptedValueKind::Time
                if converter.reads_digits_as_count() && Decimal::parse(json::utf8(bytes)?).is_some() =>
            {
                json::parse_value(json::utf8(bytes)?)
            }
            _ => Value::Text(json::utf8(bytes)?),
        };
        Ok(converter.convert(&FieldValue::without_schema(value), ConversionContext::generic(arena)))
    }

    /// Returns the record's timestamp, which Kafka always counts in milliseconds.
    fn timestamp(&self, mapping: &Mapping, column: usize, record: &Record<'_>) -> Option<Value<'b>> {
        let is_time = mapping.table.columns()[column].takes == AcceptedValueKind::Time;
        let reading = mapping.converters[column]
            .form
            .reading
            .or(is_time.then_some(ValueInterpretation::Epoch(EpochUnit::Milliseconds)));
        Some(Value::Formatted {
            json: self.arena.json(Value::Int(record.timestamp()?)),
            reading,
            uses_zone: true,
        })
    }

    /// Joins several values into one text. The result is null if a part is null or empty, and missing if a
    /// part is missing.
    fn joined_cell(
        &mut self,
        step: &RowStep<'_, 'b>,
        column: usize,
        parts: &[ColumnSource],
        separator: &str,
    ) -> FoundValue<'b> {
        let converter = &step.mapping.converters[column];
        let mut texts = Vec::with_capacity(parts.len());
        for part in parts {
            let cell = self.find_cell(step, column, part)?;
            let Some((raw, _)) = cell.and_then(|cell| converter.json_and_form(cell, self.arena)) else {
                return Ok(cell);
            };
            texts.push(match raw.as_bytes() {
                b"\"\"" => return Ok(Some(Value::Null)),
                [b'"' | b'{' | b'[', ..] => match value::text(raw) {
                    Ok(text) => text,
                    Err(fault) => return Ok(Some(self.arena.invalid(fault))),
                },
                _ => raw.into(),
            });
        }
        Ok(Some(Value::Text(self.arena.keep(&texts.join(separator)))))
    }

    /// Returns whether the column of the option `delete` marks the row of this step.
    pub(super) fn is_deleted(&self, step: &RowStep<'_, 'b>) -> Result<bool, RecordError> {
        let events = step.mapping.section.events;
        let mark = step.mapping.delete_marker_slot.and_then(|slot| self.fields.values[slot]);
        match mark.map(|field| self.arena.json(field.value)) {
            _ if step.mapping.tombstones == TombstonePolicy::Write => Ok(step.input.value.is_none()),
            _ if step.action == RowAction::Delete => Ok(true),
            _ if (events.keeps_flat_rows() || events.writes_deletes()) && step.is_for_delete_event() => {
                Ok(true)
            }
            Some("true" | "\"true\"") => Ok(true),
            None | Some("null" | "false" | "\"false\"") => Ok(false),
            Some(_) => Err(invalid_delete_mark()),
        }
    }

    /// Returns the value of the first source that the record has. `coalesce` decides whether a null counts if
    /// a later source has a value.
    fn first_found_cell(
        &mut self,
        step: &RowStep<'_, 'b>,
        column: usize,
        sources: &[ColumnSource],
        coalesce: Option<bool>,
    ) -> FoundValue<'b> {
        let mut found = None;
        for (path_index, source) in sources.iter().enumerate() {
            let value = self.cached_cell(step, column, path_index, source);
            // A value that the source has left out still exists, so no other source may replace it.
            let is_left_out = self.unchanged_columns.contains(&column);

            match value {
                Ok(None) if !is_left_out => {}
                Ok(Some(Value::Null)) if coalesce != Some(false) => found = Some(Value::Null),
                _ if found.is_some() && coalesce.is_none() => {
                    step.doubt_column(Decision::HiddenValue, column, || {
                        format!(
                            "a null at one of its field paths hides the value at a later one. To take that value, \
                             set {}. To take the null, write coalesce = false there",
                            step.mapping.entry_with(column, "coalesce = true")
                        )
                    });
                    break;
                }
                _ => return value,
            }
        }
        Ok(found)
    }

    /// Returns the cell for one of a column's alternative field paths.
    fn cached_cell(
        &mut self,
        step: &RowStep<'_, 'b>,
        column: usize,
        path_index: usize,
        source: &ColumnSource,
    ) -> FoundValue<'b> {
        let mut lookups = self.cached_lookups.iter();
        if let Some(lookup) =
            lookups.find(|lookup| lookup.column == column && lookup.path_index == path_index)
        {
            return Ok(lookup.value);
        }

        let found = self.find_cell(step, column, source)?;
        let value = found.map(|cell| step.mapping.cut_cell(column, source, cell, self.arena));
        if step.element.is_some() && !source.is_in_row() {
            self.cached_lookups.push(CachedLookup { column, path_index, value });
        }
        Ok(value)
    }

    /// Returns a field unless it is the placeholder for an omitted value, which makes the row partial.
    fn unless_placeholder(
        &mut self,
        field: Option<FieldValue<'b>>,
        mapping: &Mapping,
        column: usize,
    ) -> Option<FieldValue<'b>> {
        if mapping.is_omission_placeholder(&field?.value, self.arena) {
            self.keep_unchanged(column);
            return None;
        }
        field
    }

    #[cold]
    fn keep_unchanged(&mut self, column: usize) {
        self.is_partial = true;
        self.unchanged_columns.push(column);
    }
}
