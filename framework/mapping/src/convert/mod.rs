//! The conversion rules: what a value means for a column, given its schema, its source and the options.
//!
//! For example, base64 becomes the digits of a decimal, and a count of microseconds becomes a timestamp.
//! [`ColumnConverter::convert`] is the only entry point for a field, whatever format it came from.
//!
//! Invariant: a conversion does not check whether the result fits the column, since the connector does that
//! for every value. A value that can be read in two ways is an error.

mod binlog;
mod csv;
mod debezium;
mod document;
mod effects;
mod handover;
pub(crate) mod jdbc;
pub(crate) mod leading_zeros;
pub(crate) mod options;
mod parsed;
mod round;
mod time_array;
mod times;
pub(crate) mod timestamp_converter;

use oncesink_engine::Reason;

pub(crate) use self::binlog::is_zero_date;
pub(crate) use self::debezium::is_hex;
pub(crate) use self::document::{convert_for_document, map_entry};
use self::jdbc::JdbcWriter;
use self::timestamp_converter::TimestampConverter;
use crate::convert::options::{EpochUnitOption, ValueConversion};
use crate::decode::arena::RecordArena;
use crate::decode::debezium::{SourceDatabase, source_database};
use crate::decode::document::Document;
use crate::decode::error::RecordError;
use crate::decode::json;
use crate::decode::object::FieldValue;
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::dialect::capability::Class;
use crate::table::column::{AcceptedValueKind, ColumnTypeDetail, NonFinite, Table};
use crate::value::time_format::TimeFormat;
use crate::value::{
    self, ColumnReadOptions, ConversionError, TimeKind, Value, ValueInterpretation, Zone, unscaled,
};

/// Converts values for one column. It holds the type of the column and the options that apply to it.
#[derive(Clone, Debug)]
pub(crate) struct ColumnConverter {
    /// The class of the column's type, or of its elements if it is an array.
    pub(crate) class: Class,
    pub(crate) detail: ColumnTypeDetail,
    pub(crate) form: ColumnReadOptions,
    pub(crate) conversion: Option<ValueConversion>,
    /// The option `labels`.
    pub(crate) labels: Box<[String]>,
    pub(crate) times: Option<EpochUnitOption>,
    /// The option `non_finite = "null"`.
    pub(crate) nulls_non_finite: bool,
    /// Whether the option `round` is set, and the column is numeric.
    pub(crate) rounds: bool,
    /// The writer that `convert_like` names. The option `as` takes precedence over it.
    pub(crate) jdbc: Option<JdbcWriter>,
    /// The zone in which that writer sends its times, if the configuration names one.
    pub(crate) connector_zone: Option<Zone>,
    pub(crate) timestamp_converter: Option<Box<TimestampConverter>>,
    pub(crate) time_format: Option<TimeFormat>,
    /// The suffix of an instant that is written as text.
    utc_suffix: &'static str,
    /// The time zone in which that text is written, unless it is UTC.
    session_zone: Option<Zone>,
    /// Whether a time column takes MySQL's range of -838:59:59 to 838:59:59.
    has_long_times: bool,
    /// Whether the options leave a value without a schema as it is, unless it is a zero date.
    is_idle: bool,
    /// Whether they leave every such value as it is.
    keeps_plain_values: bool,
    /// Whether the connector may be offered a typed value instead of JSON.
    pub(crate) takes_typed: bool,
    /// Whether the target stores any bytes, so that binary data and documents fit as well as text.
    pub(crate) takes_any: bool,
    pub(crate) leading_zeros: leading_zeros::LeadingZeros,
}

/// What kind of program wrote a value.
#[derive(Clone, Copy)]
pub(crate) enum ValueProducerKind<'e, 'b> {
    Generic,
    /// Debezium wrote it for a column of its source table. This holds the change event, if there is one.
    Debezium(Option<&'e Document<'b>>),
}

impl ValueProducerKind<'_, '_> {
    #[inline]
    fn is_debezium(self) -> bool {
        matches!(self, Self::Debezium(_))
    }

    /// Returns the database that the change event comes from, if it names one.
    pub(crate) fn database(self) -> Option<SourceDatabase> {
        match self {
            Self::Debezium(event) => event.and_then(source_database),
            Self::Generic => None,
        }
    }
}

/// What a conversion needs besides the value and its column.
#[derive(Clone, Copy)]
pub(crate) struct ConversionContext<'e, 'b> {
    pub(crate) source: ValueProducerKind<'e, 'b>,
    /// Owns the text of converted values.
    pub(crate) arena: &'b RecordArena,
}

impl<'b> ConversionContext<'_, 'b> {
    pub(crate) fn generic(arena: &'b RecordArena) -> Self {
        Self { source: ValueProducerKind::Generic, arena }
    }
}

type ConversionResult<'b> = Result<Value<'b>, ConversionError>;

impl ColumnConverter {
    pub(crate) fn new<T: Table>(
        table: &T,
        column: usize,
        mut form: ColumnReadOptions,
        times: Option<EpochUnitOption>,
    ) -> Self {
        let (detail, takes) = (table.detail(column), table.columns()[column].takes);
        let class = detail.element.or(table.class(column));
        let class = class.unwrap_or(match takes {
            AcceptedValueKind::Json => Class::Json,
            AcceptedValueKind::Bytes => Class::Bytes,
            _ => Class::Untyped,
        });
        let types = table.dialect().map(|dialect| &dialect.types);
        let is_unzoned = types.is_some_and(|types| types.has_unzoned_instants);
        let session_zone = table.session_zone(column).map(|session| session.zone().clone());
        // The user's SQL may store a parameter as an instant, which the database reads in the session's zone.
        if class == Class::WallTime && session_zone.is_some() {
            form.zone.clone_from(&session_zone);
        }

        let is_idle = times.is_none() && class != Class::TimeWithOffset;
        Self {
            session_zone,
            utc_suffix: if class == Class::Untyped && is_unzoned { "" } else { "Z" },
            has_long_times: types.is_some_and(|types| types.has_long_times),
            is_idle,
            keeps_plain_values: is_idle,
            takes_typed: takes != AcceptedValueKind::Unsupported
                && detail.element.is_none()
                && form.reading.is_none(),
            class,
            detail,
            form,
            times,
            ..Self::for_documents(false)
        }
    }

    /// Returns the converter for the values inside a JSON document.
    fn for_documents(nulls_non_finite: bool) -> Self {
        Self {
            class: Class::Json,
            detail: ColumnTypeDetail::default(),
            form: ColumnReadOptions::default(),
            conversion: None,
            labels: Box::default(),
            times: None,
            nulls_non_finite,
            rounds: false,
            jdbc: None,
            connector_zone: None,
            timestamp_converter: None,
            time_format: None,
            utc_suffix: "Z",
            session_zone: None,
            has_long_times: false,
            is_idle: true,
            keeps_plain_values: true,
            takes_typed: false,
            takes_any: false,
            leading_zeros: leading_zeros::LeadingZeros::default(),
        }
    }

    /// Returns the converter for a Rust type that takes the same values as a column of this class.
    pub(crate) fn for_class(class: Class) -> Self {
        Self { class, ..Self::for_documents(false) }
    }

    /// Applies the column's option `as`.
    pub(crate) fn read_as(
        &mut self,
        reading: Option<ValueInterpretation>,
        conversion: Option<ValueConversion>,
    ) {
        (self.form.reading, self.conversion) = (reading, conversion);
        self.is_idle &= conversion.is_none();
        self.keeps_plain_values &= self.is_idle;
        self.takes_typed &= reading.is_none() && conversion.is_none();
    }

    /// Applies the column's option `time_format`, which takes precedence over `convert_like`.
    pub(crate) fn read_times_as(&mut self, format: &TimeFormat) {
        self.time_format = Some(format.clone());
        self.jdbc = None;
        self.is_idle = false;
        self.keeps_plain_values = false;
    }

    /// Applies the option `non_finite = "null"`.
    pub(crate) fn write_non_finite_as_null(&mut self) {
        self.nulls_non_finite = true;
        self.keeps_plain_values &= !self.is_moment();
    }

    #[inline]
    pub(crate) fn is_number(&self) -> bool {
        matches!(self.class, Class::Integer | Class::Unsigned | Class::Decimal | Class::Float)
    }

    /// Returns whether the column holds dates or timestamps.
    #[inline]
    pub(crate) fn is_moment(&self) -> bool {
        matches!(self.class, Class::WallTime | Class::Instant | Class::Date)
    }

    /// Returns whether the column holds dates, timestamps or times of day.
    #[inline]
    pub(crate) fn is_time(&self) -> bool {
        self.is_moment() || self.class == Class::TimeOfDay
    }

    /// Returns whether `convert_like` or `timestamp_converter` applies to the column.
    #[inline]
    pub(crate) fn imitates_connect(&self) -> bool {
        self.jdbc.is_some() || self.timestamp_converter.is_some()
    }

    /// Converts a decoded value for this column. A failure is returned as [`Value::Invalid`].
    #[inline(always)]
    pub(crate) fn convert<'b>(
        &self,
        field: &FieldValue<'b>,
        context: ConversionContext<'_, 'b>,
    ) -> Value<'b> {
        if self.leaves_unchanged(field, context.source) {
            field.value
        } else {
            self.apply_rules(field, context)
        }
    }

    /// Returns whether it is certain that no rule changes a value. This test only saves time.
    #[inline(always)]
    pub(crate) fn leaves_unchanged(&self, field: &FieldValue<'_>, source: ValueProducerKind<'_, '_>) -> bool {
        if self.rounds || self.imitates_connect() {
            let is_exact = match field.value {
                Value::Int(_) | Value::Number(_, _, 0) => self.class == Class::Integer,
                _ => {
                    self.class == Class::Text
                        && field.schema.is_none_or(|of| of.logical_type == LogicalType::Text)
                }
            };
            if !is_exact || self.timestamp_converter.is_some() {
                return false;
            }
        } else if field.schema.is_none() && !source.is_debezium() {
            return self.keeps_plain_values;
        }
        let fits_column = matches!(
            (&field.value, self.class),
            (Value::Quoted(_) | Value::Text(_), Class::Text)
                | (Value::Number(..) | Value::Int(_), Class::Integer | Class::Decimal)
        );
        let is_plain = |schema: &Schema| {
            matches!(schema.encoding, Encoding::Plain)
                && !matches!(
                    schema.logical_type,
                    LogicalType::Float32 | LogicalType::Float64 | LogicalType::Year
                )
        };
        fits_column
            && self.is_idle
            && self.takes_typed
            && !self.detail.is_parsed
            && field.schema.is_none_or(is_plain)
    }

    #[inline(never)]
    fn apply_rules<'b>(&self, field: &FieldValue<'b>, context: ConversionContext<'_, 'b>) -> Value<'b> {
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
    fn array<'b>(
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
    fn scalar<'b>(
        &self,
        value: Value<'b>,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> ConversionResult<'b> {
        if value.is_null() {
            return Ok(Value::Null);
        }
        if let Some(converted) = self.jdbc.and_then(|jdbc| self.like_jdbc(jdbc, value, schema, context)) {
            return converted;
        }
        let value = match &self.time_format {
            Some(format) => self.formatted_time(format, value, schema, context.arena)?,
            None => value,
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
            _ if self.form.reading.is_some() => Ok(unchanged(value, arena)),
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

    fn non_finite_or_null(&self, value: NonFinite) -> Value<'static> {
        if self.nulls_non_finite { Value::Null } else { Value::NonFinite(value) }
    }

    /// Converts a value whose encoding is known.
    fn decode<'b>(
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
                _ => Value::Formatted {
                    json: raw(),
                    reading: Some(ValueInterpretation::Base64),
                    uses_zone: false,
                },
            },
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

/// Passes a value on as its JSON form stands. Bytes become base64 text, because a converted [`Value::Bytes`]
/// is always meant for a binary column.
#[inline]
fn unchanged<'b>(value: Value<'b>, arena: &'b RecordArena) -> Value<'b> {
    if matches!(value, Value::Bytes(_)) { Value::Json(arena.json(value)) } else { value }
}

/// Returns the error for infinity or NaN in a column that cannot hold it.
pub(crate) fn no_non_finite() -> ConversionError {
    ConversionError::new(
        Reason::OutOfRange,
        "infinity or NaN (set non_finite = \"null\" to write NULL instead)",
    )
}

fn schema_mismatch(_: RecordError) -> ConversionError {
    ConversionError::new(Reason::InvalidJson, "a value that does not match its schema")
}

/// Applies `as = "number"`, which reads a string as a number.
fn number_from_text<'b>(raw: &str, arena: &'b RecordArena) -> ConversionResult<'b> {
    let text = value::number(raw)?;
    value::decimal(&text)?;
    // A JSON number must begin with a digit or a minus sign.
    Ok(Value::Json(match Value::Json(&text).is_number() {
        true => arena.keep(&text),
        false => arena.keep(&format!("0{}", text.trim_start_matches('+'))),
    }))
}

/// Returns the digits of Debezium's `VariableScaleDecimal`, which is an object of `scale` and `value`.
fn variable_decimal(raw: &str) -> Result<String, ConversionError> {
    let members = json::members(raw).map_err(schema_mismatch)?;
    let scale = json::member(&members, "scale").and_then(|scale| scale.parse().ok());
    match (members.len(), scale, json::member(&members, "value")) {
        (2, Some(scale), Some(value)) => unscaled::decimal(value, scale),
        _ => Err(value::wrong_type(raw)),
    }
}
