//! Chooses the type of a new column for a type in a schema.

use crate::decode::schema::{self, Encoding, Schema};
use crate::dialect::types::ColumnType;
use crate::value::EpochUnit;

impl ColumnType {
    /// Returns the type of the column for a field with this schema, and whether it is an array of that type.
    pub(crate) fn for_column(schema: &Schema, is_debezium: bool) -> (Self, bool) {
        let of = Self::from_schema(schema.element().map_or(schema, |element| &**element), is_debezium);
        (of, schema.element().is_some() && of != Self::Json)
    }

    /// Returns the type for a value with this schema. An array counts as JSON here.
    pub(crate) fn from_schema(schema: &Schema, is_debezium: bool) -> Self {
        use schema::LogicalType as SchemaType;
        match (schema.logical_type, &schema.encoding) {
            (SchemaType::Int16, _) => Self::Int16,
            (SchemaType::Int32, _) => Self::Int32,
            (SchemaType::Int64, _) => Self::Integer,
            (SchemaType::Uint32, _) => Self::Uint32,
            (SchemaType::Uint64, _) => Self::Uint64,
            (SchemaType::Float32, _) => Self::Float,
            (SchemaType::Float64, _) => Self::Double,
            (SchemaType::Boolean, _) => Self::Boolean,
            (SchemaType::Text, _) => Self::Text,
            (SchemaType::Bytes, _) => Self::Bytes,
            (SchemaType::Decimal { precision, scale }, _) => Self::Scaled(precision, scale),
            (SchemaType::VariableDecimal, _) => Self::AnyDecimal,

            (SchemaType::Day, _) => Self::Date,
            (SchemaType::TimeOfDay, _) => Self::Time,
            (SchemaType::LocalTimestamp, _) => Self::LocalTimestamp,
            // With time.precision.mode=connect, Debezium writes a local timestamp as if it were UTC.
            (SchemaType::Instant, Encoding::Instant(_)) if is_debezium => Self::LocalTimestamp,
            (SchemaType::Instant, _) => Self::Instant,
            (SchemaType::TimeWithOffset, _) => Self::TimeWithOffset,
            (SchemaType::Year, _) => Self::Year,
            (SchemaType::Interval, Encoding::Duration(EpochUnit::Seconds)) => Self::Seconds,
            (SchemaType::Interval, Encoding::Duration(_)) => Self::CountedSpan,
            (SchemaType::Interval, _) => Self::IsoSpan,

            (SchemaType::Uuid, _) => Self::Uuid,
            (SchemaType::Bits(length @ 1..=4096), _) => Self::Bits(length),
            (SchemaType::Bits(_), _) => Self::Bytes,
            (SchemaType::Document | SchemaType::Array, _) => Self::Json,
        }
    }
}
