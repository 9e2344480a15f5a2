//! [`ColumnConverter`], which decides what a value means for a column, given its schema, its source and the
//! options.
//!
//! For example, base64 becomes the digits of a decimal, and a count of microseconds becomes a timestamp.
//! [`ColumnConverter::convert`] is the only entry point for a field, whatever format it came from. This
//! file sets a converter up, and [`rules`] converts the values.
//!
//! Invariant: a conversion does not check whether the result fits the column, since the connector does that
//! for every value. A value that can be read in two ways is an error.

mod binlog;
mod csv;
mod debezium;
pub(crate) mod declared_unit;
mod document;
mod effects;
pub(crate) mod guesses;
mod handover;
pub(crate) mod jdbc;
pub(crate) mod narrowing;
pub(crate) mod options;
mod parsed;
mod round;
mod rules;
mod spellings;
mod time_array;
mod times;
pub(crate) mod timestamp_converter;
mod uuids;

use oncesink_engine::Reason;

pub(crate) use self::binlog::is_zero_date;
pub(crate) use self::csv::csv_boolean;
pub(crate) use self::debezium::is_hex;
pub(crate) use self::document::{convert_for_document, map_entry};
use self::jdbc::JdbcWriter;
pub(crate) use self::spellings::spelled_boolean;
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
use crate::table::column::{AcceptedValueKind, ColumnTypeDetail, Table};
use crate::value::time_format::TimeFormat;
use crate::value::{self, ColumnReadOptions, ConversionError, Value, ValueInterpretation, Zone, unscaled};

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
    /// Whether a CSV value that looks like a number becomes one, although the parameter has no type.
    pub(crate) binds_csv_numbers: bool,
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
    /// Whether the values are for a column of signed integers. A Rust type of that class may be unsigned.
    is_signed_column: bool,
    /// Whether the options leave a value without a schema as it is, unless it is a zero date.
    is_idle: bool,
    /// Whether they leave every such value as it is, unless it has another spelling.
    keeps_plain_values: bool,
    /// Whether a string can have another [spelling](spellings) than the one that the column accepts.
    reads_spellings: bool,
    /// Whether the connector may be offered a typed value instead of JSON.
    pub(crate) takes_typed: bool,
    /// Whether the target stores any bytes, so that binary data and documents fit as well as text.
    pub(crate) takes_any: bool,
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
    pub(crate) fn new(
        table: &dyn Table,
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
            is_signed_column: class == Class::Integer,
            is_idle,
            keeps_plain_values: is_idle,
            reads_spellings: spellings::has_spellings(class) && !detail.is_parsed,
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
            binds_csv_numbers: false,
            jdbc: None,
            connector_zone: None,
            timestamp_converter: None,
            time_format: None,
            utc_suffix: "Z",
            session_zone: None,
            has_long_times: false,
            is_signed_column: false,
            is_idle: true,
            keeps_plain_values: true,
            reads_spellings: false,
            takes_typed: false,
            takes_any: false,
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
        self.is_idle &= conversion.is_none() && (reading.is_none() || self.class != Class::Uuid);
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

    /// Returns whether the option `as` is `hex` or `base64`.
    #[inline]
    pub(crate) fn decodes_text(&self) -> bool {
        matches!(self.form.reading, Some(ValueInterpretation::Hex | ValueInterpretation::Base64))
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
            return self.keeps_plain_values && !(self.reads_spellings && self.may_be_respelled(field.value));
        }

        let fits_column = matches!(
            (&field.value, self.class),
            (Value::Quoted(_) | Value::Text(_), Class::Text)
                | (Value::Number(..) | Value::Int(_), Class::Integer | Class::Decimal)
        );
        let is_plain = |schema: &Schema| {
            matches!(schema.encoding, Encoding::Plain)
                && match schema.logical_type {
                    LogicalType::Float32 | LogicalType::Float64 | LogicalType::Year => false,
                    LogicalType::Uint64 => field.value.as_i64().is_none_or(|number| number >= 0),
                    _ => true,
                }
        };

        fits_column
            && self.is_idle
            && self.takes_typed
            && !self.detail.is_parsed
            && field.schema.is_none_or(is_plain)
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

/// Returns the digits of Debezium's `VariableScaleDecimal`, which is an object of `scale` and `value`.
fn variable_decimal(raw: &str) -> Result<String, ConversionError> {
    let members = json::members(raw).map_err(schema_mismatch)?;
    let scale = json::member(&members, "scale").and_then(|scale| scale.parse().ok());
    match (members.len(), scale, json::member(&members, "value")) {
        (2, Some(scale), Some(value)) => unscaled::decimal(value, scale),
        _ => Err(value::wrong_type(raw)),
    }
}
