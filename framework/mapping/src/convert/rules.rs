//! The rules that convert one value, in the order in which they take precedence.
//!
//! The column's options come first, then the value's schema, and then what the source is known to send
//! without a schema. The rules for particular sources and types are in the neighbouring modules.

use oncesink_engine::Reason;
use oncesink_engine::internal::Decision;

use super::options::ValueConversion;
use super::{
    ColumnConverter, ConversionContext, ConversionResult, no_non_finite, schema_mismatch, unchanged,
    variable_decimal,
};
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::decode::object::FieldValue;
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::dialect::capability::Class;
use crate::value::non_finite::NonFinite;
use crate::value::time_format::TimeFormat;
use crate::value::{self, ConversionError, TimeKind, Value, ValueInterpretation, unscaled};

impl ColumnConverter {
    /// Converts a value that [`ColumnConverter::leaves_unchanged`] could not pass on as it is.
    #[inline(never)]
    pub(super) fn apply_rules<'b>(
        &self,
        field: &FieldValue<'b>,
        context: ConversionContext<'_, 'b>,
    ) -> Value<'b> {
        let arena = context.arena;
        let FieldValue { value, schema } = match &self.timestamp_converter {
            Some(transform) if !field.value.is_null() => match transform.apply(*field, arena) {
                Ok(field) => field,
                Err(fault) => return arena.invalid(fault),
            },
            _ => *field,
        };

        let converted = match value {
            Value::Null => return Value::Null,
            _ if self.form.reading == Some(ValueInterpretation::JsonText) => {
                self.as_document(value, schema, arena)
            }
            _ if self.detail.is_parsed => self.parsed(arena.json(value), schema, context),
            Value::Json(raw) if self.detail.element.is_some() && value.is_array() => {
                self.array(raw, schema, context)
            }
            _ if self.detail.element.is_some() && self.jdbc.is_some() && value.is_string() => {
                self.array_literal(arena.json(value), arena)
            }
            _ => self.scalar(value, schema, context),
        };

        match converted {
            Ok(value) if self.rounds => self.round(value, arena),
            Ok(value) => value,
            Err(fault) => arena.invalid(fault),
        }
    }

    /// Converts each element of an array as a column of the element's type would.
    pub(super) fn array<'b>(
        &self,
        raw: &'b str,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> ConversionResult<'b> {
        if self.conversion == Some(ValueConversion::Set) {
            return self.set_members(raw, context.arena);
        }

        let schema = schema.and_then(Schema::element).map(|element| &**element);
        let (mut texts, mut format) = (Vec::new(), (self.form.reading, true));
        for raw in json::elements(raw).map_err(schema_mismatch)? {
            let is_dimension = self.class != Class::Json
                && self.conversion != Some(ValueConversion::TimeArray)
                && raw.starts_with('[')
                && schema.and_then(Schema::element).is_some();
            let element = match is_dimension {
                true => self.array(raw, schema, context)?,
                false => self.scalar(json::parse_value(raw), schema, context)?,
            };
            texts.push(match self.untyped(element, context.arena) {
                Value::Formatted { json, reading, uses_zone } => {
                    format = (reading, uses_zone);
                    json
                }
                Value::Invalid(fault) => return Err(fault.clone()),
                element => context.arena.json(element),
            });
        }
        let json = context.arena.keep(&format!("[{}]", texts.join(",")));
        Ok(Value::Formatted { json, reading: format.0, uses_zone: format.1 })
    }

    /// Converts a value for a column, or an element of a column, that is not an array.
    #[inline(always)]
    pub(super) fn scalar<'b>(
        &self,
        value: Value<'b>,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> ConversionResult<'b> {
        if value.is_null() {
            return Ok(Value::Null);
        }
        if let Some(number) = self.enum_number(value, schema) {
            return Ok(Value::Int(number.into()));
        }
        if let Some(converted) = self.jdbc.and_then(|jdbc| self.like_jdbc(jdbc, value, schema, context)) {
            return converted;
        }

        let value = match schema {
            Some(schema) if schema.logical_type == LogicalType::Uint64 => self.unsigned(value)?,
            _ => value,
        };
        let value = match &self.time_format {
            Some(format) => self.formatted_time(format, value, schema, context.arena)?,
            None => match self.respelled(value, schema, context.arena) {
                Some(time) if time.is_string() => time,
                Some(converted) => return Ok(converted),
                None => value,
            },
        };

        let special = if value.is_string() {
            self.non_finite(value, schema, context)
                .or_else(|| self.special_time_string(value, schema, context))
        } else {
            self.special_time(value, schema, context)
        };
        let converted = match special {
            Some(converted) => converted?,
            None => self.ordinary(value, schema, context)?,
        };

        if self.conversion == Some(ValueConversion::Date) {
            self.day_only(converted, context.arena)
        } else {
            Ok(converted)
        }
    }

    /// Returns the number of a Protobuf enum's label, if the column wants a number.
    #[inline(always)]
    fn enum_number(&self, value: Value<'_>, schema: Option<&Schema>) -> Option<i32> {
        let numbers = schema?.enum_numbers.as_ref()?;
        let wants_number = self.is_number() || self.conversion == Some(ValueConversion::Number);
        numbers.get(value.as_text().filter(|_| wants_number)?).copied()
    }

    /// Converts a value whose schema declares an unsigned 64-bit integer. Debezium sends one of 2^63 or more
    /// as a negative number, which `as = "number"` keeps.
    fn unsigned<'b>(&self, value: Value<'b>) -> ConversionResult<'b> {
        match value.as_i64() {
            Some(..0) if self.is_signed_column && self.conversion.is_none() => {
                let what = "a bigint unsigned of 2^63 or more (use the type decimal(20), or set as = \"number\" for \
                     the column to store it as a negative number)";
                Err(ConversionError::undecided(Decision::UnsignedNumber, what))
            }
            Some(signed @ ..0) if self.conversion != Some(ValueConversion::Number) => {
                Ok(Value::Uint(signed.cast_unsigned()))
            }
            _ => Ok(value),
        }
    }

    /// Applies `time_format` to a string or a number. A value whose schema declares a time needs no pattern.
    #[inline(never)]
    fn formatted_time<'b>(
        &self,
        format: &TimeFormat,
        value: Value<'b>,
        schema: Option<&Schema>,
        arena: &'b RecordArena,
    ) -> ConversionResult<'b> {
        if schema.is_some_and(|schema| !matches!(schema.encoding, Encoding::Plain)) {
            return Ok(value);
        }

        let raw = arena.json(value);
        let text = if value.is_string() { value::text(raw)? } else { raw.into() };
        Ok(self.iso_time(&format.to_iso(&text)?, arena))
    }

    /// Converts a value that is not a marker for infinity or another special case. The option `as` comes
    /// first, then the schema, and then what the source is known to send without a schema.
    #[inline(always)]
    fn ordinary<'b>(
        &self,
        value: Value<'b>,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> ConversionResult<'b> {
        let (arena, is_debezium) = (context.arena, context.source.is_debezium());
        match (self.conversion, schema.map_or(&Encoding::Plain, |schema| &schema.encoding)) {
            (Some(ValueConversion::Decimal(scale)), Encoding::Plain | Encoding::Bytes) => {
                self.decode(value, &Encoding::Decimal(scale), arena)
            }
            (Some(ValueConversion::Json), Encoding::Plain) if value.is_string() => {
                self.decode(value, &Encoding::Json, arena)
            }
            (Some(ValueConversion::Number), Encoding::Plain) => number_from_text(arena.json(value), arena),
            (Some(ValueConversion::Text), Encoding::Plain)
                if value.is_number() || matches!(value, Value::Bool(_)) =>
            {
                Ok(arena.string(arena.json(value)))
            }
            (Some(ValueConversion::Unsigned), Encoding::Plain) => match value.as_i64() {
                Some(signed) => Ok(Value::Uint(signed.cast_unsigned())),
                None => number_from_text(arena.json(value), arena),
            },
            (Some(ValueConversion::TimeArray), _) if value.is_array() => {
                self.time_from_array(arena.json(value), arena)
            }
            (Some(ValueConversion::Binary { .. }), encoding) => self.binary(value, encoding, arena),
            (Some(ValueConversion::Enum), _) => self.enum_label(arena.json(value), arena),
            (Some(ValueConversion::Set), _) => self.set_members(arena.json(value), arena),
            (_, encoding) if self.class == Class::Uuid && self.decodes_text() => {
                self.uuid_from_bytes(value, encoding, arena)
            }
            _ if self.form.reading.is_some() => match self.unit_conflict(schema) {
                Some(conflict) => conflict.convert(value, arena),
                None => Ok(unchanged(value, arena)),
            },

            // With time.precision.mode=connect, Debezium writes a local timestamp as if it were in UTC.
            (_, Encoding::Instant(unit)) if is_debezium => {
                self.decode(value, &Encoding::LocalTimestamp(*unit), arena)
            }
            (_, Encoding::Plain) if self.is_time() && value.is_number() => {
                self.number_as_time(value, context)
            }
            (_, Encoding::Plain) if is_debezium => self.guess_for_debezium(value, schema, context),
            (_, Encoding::Plain) => Ok(unchanged(value, arena)),
            (_, encoding) => self.decode(value, encoding, arena),
        }
    }

    /// Converts the strings that stand for infinity and NaN. Returns `None` for all other strings.
    #[inline(always)]
    fn non_finite<'b>(
        &self,
        value: Value<'b>,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> Option<ConversionResult<'b>> {
        let is_float_field = schema
            .is_some_and(|schema| matches!(schema.logical_type, LogicalType::Float32 | LogicalType::Float64));
        let has_words = matches!(self.class, Class::Float | Class::Decimal)
            && (context.source.is_debezium() || schema.is_some());
        // The bytes of a decimal are never a word, so they need not be printed for a comparison.
        let is_decimal =
            matches!(value, Value::Bytes(_)) && self.class == Class::Decimal && self.conversion.is_none();
        if !is_float_field && (!has_words || is_decimal) {
            return None;
        }

        let raw = context.arena.json(value);
        let is_float_word = is_float_field && matches!(raw, "\"NaN\"" | "\"Infinity\"" | "\"-Infinity\"");
        // For a decimal, `Infinity` is also valid base64.
        let is_not_base64 = || {
            self.class == Class::Float
                || self.conversion == Some(ValueConversion::Number)
                || schema.is_some_and(|schema| matches!(schema.encoding, Encoding::Plain | Encoding::Float32))
        };

        let found = match raw {
            _ if is_float_word && self.nulls_non_finite => return Some(Ok(Value::Null)),
            // A text or JSON column would take the word for a string.
            _ if !has_words => return is_float_word.then(|| Err(no_non_finite())),
            "\"Infinity\"" if is_not_base64() => NonFinite::Infinity,
            "\"POSITIVE_INFINITY\"" => NonFinite::Infinity,
            "\"-Infinity\"" | "\"NEGATIVE_INFINITY\"" => NonFinite::MinusInfinity,
            "\"NaN\"" | "\"NAN\"" => NonFinite::NaN,
            _ => return is_float_word.then(|| Err(no_non_finite())),
        };
        Some(Ok(self.non_finite_or_null(found)))
    }

    pub(super) fn non_finite_or_null(&self, value: NonFinite) -> Value<'static> {
        if self.nulls_non_finite { Value::Null } else { Value::NonFinite(value) }
    }

    /// Converts a value whose encoding is known.
    pub(super) fn decode<'b>(
        &self,
        value: Value<'b>,
        encoding: &Encoding,
        arena: &'b RecordArena,
    ) -> ConversionResult<'b> {
        let raw = || arena.json(value);
        let json = |text: String| Value::Json(arena.keep(&text));
        let class = match encoding {
            Encoding::Bytes if self.takes_any => Class::Bytes,
            Encoding::Struct(_) | Encoding::Array(_) | Encoding::Map(..) if self.takes_any => Class::Json,
            _ => self.class,
        };

        Ok(match (encoding, class) {
            // The value is a number.
            (Encoding::Decimal(scale), _) if value.is_string() => match unscaled::small(value) {
                Some(unscaled) => Value::Decimal(unscaled, *scale),
                None => json(unscaled::decimal(raw(), *scale)?),
            },
            (Encoding::VariableDecimal, _) => json(variable_decimal(raw())?),
            (Encoding::Float32, _) if self.detail.is_single => match value {
                Value::Float(_) => value,
                _ => raw().parse().ok().and_then(value::shortest).map_or(unchanged(value, arena), json),
            },

            // The value is binary.
            (Encoding::Bytes | Encoding::Bits(_), Class::Bytes) => match value {
                Value::Bytes(_) => value,
                _ => self.base64_unless_uuid(value, arena)?,
            },
            (Encoding::Bytes, Class::Uuid) => self.uuid_from_bytes(value, encoding, arena)?,
            (Encoding::Bytes, class) if class != Class::Json => {
                return Err(ConversionError::new(Reason::WrongType, "a binary value"));
            }
            (Encoding::Bits(length), Class::Bits) => {
                const LENGTH_MAX: usize = 4096;
                if self.detail.is_varying || *length > LENGTH_MAX {
                    return Err(ConversionError::new(
                        Reason::Inexact,
                        "a bit string whose length the source does not specify (use a numeric column, \
                         which stores it as a number)",
                    ));
                }
                arena.string(&format!("{:0length$b}", unscaled::bits(raw())?))
            }
            (Encoding::Bits(_), _) => json(unscaled::bits(raw())?.to_string()),

            // A numeric column stores the count of a time as it is.
            _ if self.is_number() => unchanged(value, arena),
            (Encoding::TimeOfDay(unit) | Encoding::Duration(unit), Class::Interval) => {
                let micros = value::micros(raw(), *unit)?;
                arena.string(&format!("PT{}S", unscaled::scaled(&micros.to_string(), 6)))
            }
            (Encoding::Day, _) => self.time(value, TimeKind::Day, arena)?,
            (Encoding::TimeOfDay(unit), _) => self.time(value, TimeKind::TimeOfDay(*unit), arena)?,
            (Encoding::LocalTimestamp(unit), _) => {
                self.time(value, TimeKind::LocalTimestamp(*unit), arena)?
            }
            (Encoding::Instant(unit), _) => self.time(value, TimeKind::Instant(*unit), arena)?,
            (Encoding::Unzoned, _) => arena.string(value::text(raw())?.trim_end_matches('Z')),

            // The value is a document.
            (Encoding::Json, Class::Json) => match value::text(raw())? {
                // The JSON document `null` is not SQL's NULL.
                inner if json::is_value(&inner) => Value::Json(arena.keep(inner.trim_ascii())),
                _ => {
                    return Err(ConversionError::new(
                        Reason::InvalidJson,
                        "a string that is not a JSON document",
                    ));
                }
            },
            (Encoding::Struct(_) | Encoding::Array(_) | Encoding::Map(..), Class::Json) => {
                json(self.compound(raw(), encoding, arena)?)
            }
            _ => unchanged(value, arena),
        })
    }
}

/// Applies `as = "number"`, which reads a string as a number.
pub(super) fn number_from_text<'b>(raw: &str, arena: &'b RecordArena) -> ConversionResult<'b> {
    let text = value::number(raw)?;
    value::decimal(&text)?;
    // A JSON number must begin with a digit or a minus sign.
    Ok(Value::Json(match Value::Json(&text).is_number() {
        true => arena.keep(&text),
        false => arena.keep(&format!("0{}", text.trim_start_matches('+'))),
    }))
}
