//! The column option `timestamp_converter`, which does what Kafka Connect's `TimestampConverter` does.
//!
//! The result is a value with a Connect schema, which is then converted for its column like any other field.

use std::sync::LazyLock;

use oncesink_engine::Reason;
use serde::Deserialize;

use crate::decode::arena::RecordArena;
use crate::decode::object::FieldValue;
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::dialect::types::ColumnType;
use crate::value::time_pattern::TimePattern;
use crate::value::{self, ConversionError, DAY, EpochUnit, Value};

const DAY_MILLIS: i64 = DAY / 1000;

/// Connect's logical type `Timestamp`.
pub(crate) static TIMESTAMP: LazyLock<Schema> =
    LazyLock::new(|| Schema::new(Encoding::Instant(EpochUnit::Milliseconds), LogicalType::Instant));
static DATE: LazyLock<Schema> = LazyLock::new(|| Schema::new(Encoding::Day, LogicalType::Day));
static TIME: LazyLock<Schema> =
    LazyLock::new(|| Schema::new(Encoding::TimeOfDay(EpochUnit::Milliseconds), LogicalType::TimeOfDay));
static INT64: LazyLock<Schema> = LazyLock::new(|| Schema::new(Encoding::Plain, LogicalType::Int64));
static STRING: LazyLock<Schema> = LazyLock::new(|| Schema::new(Encoding::Plain, LogicalType::Text));

#[derive(Clone, Copy, Debug, PartialEq, Deserialize)]
#[serde(rename_all = "lowercase")]
enum TargetType {
    Timestamp,
    Date,
    Time,
    Unix,
    String,
}

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum UnixPrecision {
    Seconds,
    #[default]
    Milliseconds,
    Microseconds,
    Nanoseconds,
}

/// The settings of the transform.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TimestampConverter {
    target: TargetType,
    pub(super) format: Option<TimePattern>,
    #[serde(default)]
    precision: UnixPrecision,
}

impl TimestampConverter {
    pub(crate) fn lacks_format(&self) -> bool {
        self.target == TargetType::String && self.format.is_none()
    }

    /// Returns what a mapping that does not imitate a connector should use instead.
    pub(crate) fn alternative(&self) -> &'static str {
        match (self.target, &self.format) {
            (TargetType::Unix | TargetType::String, _) => "a time column, or an expression in the option sql",
            (_, Some(_)) => "time_format with the same pattern",
            (_, None) => match self.precision {
                UnixPrecision::Seconds => "as = \"epoch-s\"",
                UnixPrecision::Milliseconds => "as = \"epoch-ms\"",
                UnixPrecision::Microseconds => "as = \"epoch-us\"",
                UnixPrecision::Nanoseconds => "as = \"epoch-ns\"",
            },
        }
    }

    /// Returns whether the result would differ if the transform computed in another zone than UTC.
    pub(crate) fn depends_on_zone(&self) -> bool {
        let has_local_format = self.format.as_ref().is_some_and(|format| !format.has_offset());
        match self.target {
            // An instant is read from a local time, or printed as one.
            TargetType::Timestamp | TargetType::Unix | TargetType::String => has_local_format,
            // A part of a local time is the same in every zone, but a part of an instant is not.
            TargetType::Date | TargetType::Time => !has_local_format,
        }
    }

    /// Returns how to get a result that follows the mapping's `zone`, if the transform's does not.
    pub(crate) fn alternative_with_zone(&self) -> &'static str {
        match self.target {
            TargetType::Timestamp => "replace it with time_format, which takes the same pattern",
            _ => "use a timestamp column with time_format or as, or compute the value with sql",
        }
    }

    /// Returns the type of a new column for the result.
    pub(crate) fn column_type(&self) -> ColumnType {
        match self.target {
            TargetType::Timestamp => ColumnType::LocalTimestamp,
            TargetType::Date => ColumnType::Date,
            TargetType::Time => ColumnType::Time,
            TargetType::Unix => ColumnType::Integer,
            TargetType::String => ColumnType::Text,
        }
    }

    /// Converts a field that is not null.
    pub(super) fn apply<'b>(
        &self,
        field: FieldValue<'b>,
        arena: &'b RecordArena,
    ) -> Result<FieldValue<'b>, ConversionError> {
        let millis = self.millis(field, arena)?;
        let (value, schema) = match self.target {
            TargetType::Timestamp => (Value::Int(millis), &TIMESTAMP),
            TargetType::Date => (Value::Int(millis.div_euclid(DAY_MILLIS)), &DATE),
            TargetType::Time => (Value::Int(millis.rem_euclid(DAY_MILLIS)), &TIME),
            TargetType::Unix => (Value::Int(rescale(millis, 1_000_000, self.unit_nanos())?), &INT64),
            TargetType::String => {
                let text = self.format.as_ref().and_then(|format| format.print(millis));
                (arena.string(&text.ok_or_else(out_of_range)?), &STRING)
            }
        };
        Ok(FieldValue { value, schema: Some(LazyLock::force(schema)) })
    }

    /// Reads a field as milliseconds since 1970. Debezium's types count as plain numbers and strings.
    pub(super) fn millis<'b>(
        &self,
        field: FieldValue<'b>,
        arena: &'b RecordArena,
    ) -> Result<i64, ConversionError> {
        let raw = arena.json(field.value);
        if field.value.is_string() {
            let (text, what) =
                (value::text(raw)?, "a string that does not match the format in timestamp_converter");
            let millis = self.format.as_ref().and_then(|format| format.parse(&text));
            return millis.ok_or(ConversionError::new(Reason::NotATime, what));
        }
        let count = field.value.as_i64().ok_or_else(|| value::wrong_type(raw))?;
        match field.schema.map(|schema| (&schema.encoding, schema.is_connect_time())) {
            Some((Encoding::Day, _)) => rescale(count, DAY_MILLIS, 1),
            Some((Encoding::Instant(unit) | Encoding::TimeOfDay(unit), true)) => {
                Ok(value::micros(raw, *unit)?.div_euclid(1000))
            }
            _ => rescale(count, self.unit_nanos(), 1_000_000),
        }
    }

    fn unit_nanos(&self) -> i64 {
        match self.precision {
            UnixPrecision::Seconds => 1_000_000_000,
            UnixPrecision::Milliseconds => 1_000_000,
            UnixPrecision::Microseconds => 1000,
            UnixPrecision::Nanoseconds => 1,
        }
    }
}

/// Converts a count between units of these lengths. Like Java's `TimeUnit`, it truncates towards zero.
fn rescale(count: i64, from: i64, to: i64) -> Result<i64, ConversionError> {
    (i128::from(count) * i128::from(from) / i128::from(to)).try_into().map_err(|_| out_of_range())
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a time out of range")
}
