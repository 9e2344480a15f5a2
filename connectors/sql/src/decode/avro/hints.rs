//! What a type means beyond its bytes: by the name that Kafka Connect gave it, or by its logical type.
//!
//! A word that is not known, or stands on a type that it is not made for, means nothing, as Avro's specification has it.

use serde_json::Value;

use super::Shape;
use super::wire::Scalar::{self, Bytes, Fixed, Int, Long};
use crate::decode::schema::{Kind, Schema, Type};
use crate::value::Unit::{Microseconds, Milliseconds, Nanoseconds};

/// A scalar with the attributes of its type.
pub(super) fn scalar(scalar: Scalar, tree: &Value) -> Result<(Shape, Schema), &'static str> {
    let word = tree["logicalType"].as_str().unwrap_or_default();
    let schema = match (word, &scalar) {
        ("uuid", Fixed(16)) => return Ok((Shape::Uuid, Schema::new(Kind::Plain, Type::Uuid))),
        ("duration", Fixed(12)) => return Ok((Shape::Duration, Schema::new(Kind::Plain, Type::Span))),
        ("big-decimal", Bytes) => return Ok((Shape::BigDecimal, variable_decimal())),
        _ => match (of_connect(tree), logical(word, &scalar, tree)) {
            (Ok(Some(schema)), _) if suits(&schema, &scalar) => schema,
            (_, Some(schema)) => schema,
            (named, None) => named.map(|_| plain(&scalar, tree))?,
        },
    };
    Ok((Shape::Scalar(scalar), schema))
}

/// A record that is one value; none for one of fields.
pub(super) fn record(name: &str, tree: &Value) -> Option<Schema> {
    (tree["connect.name"].as_str().unwrap_or(name) == "io.debezium.data.VariableScaleDecimal")
        .then(variable_decimal)
}

/// Whether an array of this record is a map.
pub(super) fn is_entry(name: &str, tree: &Value) -> bool {
    name == "io.confluent.connect.avro.MapEntry" || tree["connect.internal.type"] == "MapEntry"
}

fn variable_decimal() -> Schema {
    Schema::new(Kind::VariableDecimal, Type::VariableDecimal)
}

fn of_connect(tree: &Value) -> Result<Option<Schema>, &'static str> {
    Schema::logical(tree["connect.name"].as_str().unwrap_or_default(), &tree["connect.parameters"])
}

fn suits(schema: &Schema, scalar: &Scalar) -> bool {
    match schema.kind {
        Kind::Decimal(_) | Kind::Bits(_) => matches!(scalar, Bytes | Fixed(_)),
        Kind::Plain if schema.of == Type::Year => matches!(scalar, Int | Long),
        Kind::Plain | Kind::Json | Kind::Unzoned => matches!(scalar, Scalar::String),
        Kind::Duration(_) => matches!(scalar, Int | Long | Scalar::Double),
        Kind::Day | Kind::TimeOfDay(_) | Kind::Wall(_) | Kind::Instant(_) => matches!(scalar, Int | Long),
        _ => false,
    }
}

fn logical(word: &str, scalar: &Scalar, tree: &Value) -> Option<Schema> {
    let (kind, of) = match (word, scalar) {
        ("decimal", Bytes | Fixed(_)) => {
            let scale = tree.get("scale").map_or(Some(0), Value::as_i64)?;
            let precision = tree["precision"].as_u64().and_then(|digits| digits.try_into().ok());
            return Some(Schema::decimal(precision, scale.try_into().ok()?));
        }
        ("uuid", Scalar::String) => (Kind::Plain, Type::Uuid),
        ("date", Int) => (Kind::Day, Type::Day),
        ("time-millis", Int) => (Kind::TimeOfDay(Milliseconds), Type::TimeOfDay),
        ("time-micros", Long) => (Kind::TimeOfDay(Microseconds), Type::TimeOfDay),
        ("timestamp-millis", Long) => (Kind::Instant(Milliseconds), Type::Instant),
        ("timestamp-micros", Long) => (Kind::Instant(Microseconds), Type::Instant),
        ("timestamp-nanos", Long) => (Kind::Instant(Nanoseconds), Type::Instant),
        ("local-timestamp-millis", Long) => (Kind::Wall(Milliseconds), Type::Wall),
        ("local-timestamp-micros", Long) => (Kind::Wall(Microseconds), Type::Wall),
        ("local-timestamp-nanos", Long) => (Kind::Wall(Nanoseconds), Type::Wall),
        _ => return None,
    };
    Some(Schema::new(kind, of))
}

fn plain(scalar: &Scalar, tree: &Value) -> Schema {
    let (kind, of) = match scalar {
        Scalar::Null => (Kind::Document, Type::Document),
        Scalar::Boolean => (Kind::Plain, Type::Boolean),
        Int if matches!(tree["connect.type"].as_str(), Some("int8" | "int16")) => (Kind::Plain, Type::Int16),
        Int => (Kind::Plain, Type::Int32),
        Long => (Kind::Plain, Type::Int64),
        Scalar::Float => (Kind::Float32, Type::Float32),
        Scalar::Double => (Kind::Plain, Type::Float64),
        Scalar::String | Scalar::Enum(_) => (Kind::Plain, Type::Text),
        Bytes | Fixed(_) => (Kind::Bytes, Type::Bytes),
    };
    Schema::new(kind, of)
}
