//! Finds what an Avro type means, from the name that Kafka Connect gave it or from its logical type.
//!
//! As the Avro specification requires, a logical type is ignored if it is unknown or does not suit the
//! underlying type.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::AvroLayout;
use super::wire::AvroScalar::{self, Bytes, Fixed, Int, Long};
use crate::decode::schema::{AbsentField, Encoding, LogicalType, Schema};
use crate::value::EpochUnit::{Microseconds, Milliseconds, Nanoseconds};

/// Returns the layout and the schema of a scalar type, given the JSON that declares it.
pub(super) fn scalar(scalar: AvroScalar, tree: &Value) -> Result<(AvroLayout, Schema), &'static str> {
    let word = tree["logicalType"].as_str().unwrap_or_default();
    let schema = match (word, &scalar) {
        ("uuid", Fixed(16)) => {
            return Ok((AvroLayout::Uuid, Schema::new(Encoding::Plain, LogicalType::Uuid)));
        }
        ("duration", Fixed(12)) => {
            return Ok((AvroLayout::Duration, Schema::new(Encoding::Plain, LogicalType::Interval)));
        }
        ("big-decimal", Bytes) => return Ok((AvroLayout::BigDecimal, variable_decimal())),
        _ => match (of_connect(tree), logical(word, &scalar, tree)) {
            (Ok(Some(schema)), _) if suits(&schema, &scalar) => schema,
            (_, Some(schema)) => schema,
            (named, None) => named.map(|_| plain(&scalar, tree))?,
        },
    };
    Ok((AvroLayout::Scalar(scalar), schema))
}

/// Returns the schema of a record type that stands for a single value, or `None` for an ordinary record.
pub(super) fn record(name: &str, tree: &Value) -> Option<Schema> {
    (tree["connect.name"].as_str().unwrap_or(name) == "io.debezium.data.VariableScaleDecimal")
        .then(variable_decimal)
}

/// Returns whether an array of this record type stands for a map.
pub(super) fn is_entry(name: &str, tree: &Value) -> bool {
    name == "io.confluent.connect.avro.MapEntry" || tree["connect.internal.type"] == "MapEntry"
}

fn variable_decimal() -> Schema {
    Schema::new(Encoding::VariableDecimal, LogicalType::VariableDecimal)
}

fn of_connect(tree: &Value) -> Result<Option<Schema>, &'static str> {
    Schema::from_logical_name(tree["connect.name"].as_str().unwrap_or_default(), &tree["connect.parameters"])
}

fn suits(schema: &Schema, scalar: &AvroScalar) -> bool {
    match schema.encoding {
        Encoding::Decimal(_) | Encoding::Bits(_) => matches!(scalar, Bytes | Fixed(_)),
        Encoding::Plain if schema.logical_type == LogicalType::Year => matches!(scalar, Int | Long),
        Encoding::Plain | Encoding::Json | Encoding::Unzoned => matches!(scalar, AvroScalar::String),
        Encoding::Duration(_) => matches!(scalar, Int | Long | AvroScalar::Double),
        Encoding::Day | Encoding::TimeOfDay(_) | Encoding::LocalTimestamp(_) | Encoding::Instant(_) => {
            matches!(scalar, Int | Long)
        }
        _ => false,
    }
}

fn logical(word: &str, scalar: &AvroScalar, tree: &Value) -> Option<Schema> {
    let (encoding, logical_type) = match (word, scalar) {
        ("decimal", Bytes | Fixed(_)) => {
            let scale = tree.get("scale").map_or(Some(0), Value::as_i64)?;
            let precision = tree["precision"].as_u64().and_then(|digits| digits.try_into().ok());
            return Some(Schema::decimal(precision, scale.try_into().ok()?));
        }
        ("uuid", AvroScalar::String) => (Encoding::Plain, LogicalType::Uuid),

        ("date", Int) => (Encoding::Day, LogicalType::Day),
        ("time-millis", Int) => (Encoding::TimeOfDay(Milliseconds), LogicalType::TimeOfDay),
        ("time-micros", Long) => (Encoding::TimeOfDay(Microseconds), LogicalType::TimeOfDay),
        ("timestamp-millis", Long) => (Encoding::Instant(Milliseconds), LogicalType::Instant),
        ("timestamp-micros", Long) => (Encoding::Instant(Microseconds), LogicalType::Instant),
        ("timestamp-nanos", Long) => (Encoding::Instant(Nanoseconds), LogicalType::Instant),
        ("local-timestamp-millis", Long) => {
            (Encoding::LocalTimestamp(Milliseconds), LogicalType::LocalTimestamp)
        }
        ("local-timestamp-micros", Long) => {
            (Encoding::LocalTimestamp(Microseconds), LogicalType::LocalTimestamp)
        }
        ("local-timestamp-nanos", Long) => {
            (Encoding::LocalTimestamp(Nanoseconds), LogicalType::LocalTimestamp)
        }
        _ => return None,
    };
    Some(Schema::new(encoding, logical_type))
}

fn plain(scalar: &AvroScalar, tree: &Value) -> Schema {
    let (encoding, logical_type) = match scalar {
        AvroScalar::Null => (Encoding::Document, LogicalType::Document),
        AvroScalar::Boolean => (Encoding::Plain, LogicalType::Boolean),
        Int if matches!(tree["connect.type"].as_str(), Some("int8" | "int16")) => {
            (Encoding::Plain, LogicalType::Int16)
        }
        Int => (Encoding::Plain, LogicalType::Int32),
        Long => (Encoding::Plain, LogicalType::Int64),
        AvroScalar::Float => (Encoding::Float32, LogicalType::Float32),
        AvroScalar::Double => (Encoding::Plain, LogicalType::Float64),
        AvroScalar::String | AvroScalar::Enum(_) => (Encoding::Plain, LogicalType::Text),
        Bytes | Fixed(_) => (Encoding::Bytes, LogicalType::Bytes),
    };
    Schema::new(encoding, logical_type).with_source_type(&tree["connect.parameters"])
}

/// Converts the default of a field to its JSON form. Avro writes bytes as the characters U+0000 to U+00FF.
pub(super) fn absent_field(default: &Value, schema: &Schema, is_nullable: bool) -> AbsentField {
    let default = match (default, &schema.encoding) {
        (Value::Null, _) => None,
        (Value::String(text), Encoding::Bytes | Encoding::Decimal(_) | Encoding::Bits(_)) => {
            Some(format!("\"{}\"", STANDARD.encode(Vec::from_iter(text.chars().map(|byte| byte as u8)))))
        }
        _ => Some(default.to_string()),
    };
    AbsentField { default, is_nullable, ..AbsentField::default() }
}
