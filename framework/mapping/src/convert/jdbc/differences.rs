//! Names the values for which `convert_like` does not repeat what the JDBC sink stored.
//!
//! In these cases, the sink's result depends on the day or on the server's settings, or it damages the value.

use super::JdbcWriter;
use super::times::{SentTime, TimeParts};
use crate::convert::options::JdbcSink;
use crate::convert::{ColumnConverter, ConversionContext};
use crate::decode::arena::RecordArena;
use crate::decode::object::FieldValue;
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::dialect::capability::Class;
use crate::value::{self, DAY, Decimal, Value};

/// 1582-10-15, before which Java's older classes use the Julian calendar.
const GREGORIAN_START: i64 = -141_427 * DAY;
const JULIAN: &str =
    "the connector may shift a date before 1582-10-15 to the Julian calendar, but oncesink does not";

impl ColumnConverter {
    /// Describes how the stored value of a field differs from the JDBC sink's, if it does.
    pub(crate) fn jdbc_difference<'b>(
        &self,
        mut field: FieldValue<'b>,
        context: ConversionContext<'_, 'b>,
    ) -> Option<&'static str> {
        let (jdbc, arena) = (self.jdbc.filter(|_| !field.value.is_null())?, context.arena);
        if let Some(transform) = &self.timestamp_converter {
            if transform.format.is_some() && transform.millis(field, arena).ok()? < GREGORIAN_START / 1000 {
                return Some(JULIAN);
            }
            field = transform.apply(field, arena).ok()?;
        }

        let (value, schema) = (field.value, field.schema?);
        let (rules, is_known) = (jdbc.rules, jdbc.reads_debezium_type(schema));
        let is_float = matches!(schema.logical_type, LogicalType::Float32 | LogicalType::Float64);
        Some(match &schema.encoding {
            _ if contradicts_schema(value, schema) => {
                "a value does not have the type that its schema declares. Connect truncates it or replaces it \
                 with 0, false or NULL, but oncesink converts the value itself"
            }
            _ if is_float && value.is_string() => {
                "JsonConverter reads NaN and infinity as 0, but oncesink does not"
            }
            _ if rules.stores_as_sent && (self.is_time() || self.class == Class::Uuid) => {
                "the connector stores a time as epoch milliseconds and a string as it is, but oncesink writes \
                 the standard text form of the column's type"
            }
            _ if rules.stores_as_sent && is_float && self.class != Class::Float => {
                "the database may keep other digits of the connector's floats than oncesink writes"
            }
            Encoding::Json if is_known && rules.normalizes_json && self.class != Class::Json => {
                "the connector reformats the JSON and sorts its keys, but oncesink stores the text as it is"
            }
            Encoding::Duration(_) if is_known && rules.has_intervals && self.is_text() => {
                "the connector writes a duration as hours, minutes and seconds, but oncesink writes its number"
            }
            Encoding::Duration(unit)
                if is_known
                    && rules.has_intervals
                    && value::micros(arena.json(value), *unit).ok()? % 1_000_000 != 0 =>
            {
                "before version 3.6, the connector drops the fraction of a second from a duration, but oncesink \
                 keeps it"
            }
            Encoding::Bits(length) if self.class != Class::Bits || (!is_known && *length > 8) => {
                "the connector may store a bit string in another form or byte order than oncesink"
            }
            _ if is_known
                && value.is_number()
                && self.special_time(value, Some(schema), context).is_some() =>
            {
                "a time is infinite or out of range. The connector may store another time for it, but oncesink \
                 stores that of the source"
            }
            _ => return self.time_difference(jdbc, value, schema, arena),
        })
    }

    fn zone_difference(&self, jdbc: JdbcWriter, time: SentTime) -> Option<&'static str> {
        if jdbc.sink != JdbcSink::Confluent || jdbc.rules.stores_as_sent {
            return None;
        }
        if time.parts == TimeParts::Date {
            let shift = time.shift_in(self.connector_zone.as_ref())?;
            let shows_offset = jdbc.rules.sends_offsets && (self.is_text() || self.class == Class::Instant);
            return (shift < 0 || (shift > 0 && shows_offset)).then_some(
                "unless it has date.timezone=UTC, the connector moves a date to its time zone, which gives the \
                 previous day west of Greenwich, but oncesink keeps the date",
            );
        }
        let ignores_zone = self.connector_zone.is_none()
            && self.class == Class::WallTime
            && time.shift_in(self.form.zone.as_ref())? != 0;
        ignores_zone.then_some(
            "the time is stored in UTC, because zone does not convert it under convert_like. Set connector_zone \
             to the connector's db.timezone, which is \"UTC\" by default",
        )
    }

    fn time_difference<'b>(
        &self,
        jdbc: JdbcWriter,
        value: Value<'b>,
        schema: &Schema,
        arena: &'b RecordArena,
    ) -> Option<&'static str> {
        match SentTime::of_field(jdbc, value, schema, arena) {
            Some(time) if jdbc.sink == JdbcSink::Confluent && time.micros < GREGORIAN_START => Some(JULIAN),
            Some(SentTime { parts: TimeParts::TimeOfDay, offset: None, .. })
                if schema.is_debezium_type() && self.is_text() =>
            {
                Some(
                    "the connector puts the current date before a time of day, but oncesink writes only the time",
                )
            }
            Some(time) => self.zone_difference(jdbc, time),
            None => {
                let text = value::text(arena.json(value)).ok()?;
                SentTime::parse(text.trim_ascii(), jdbc.rules.parsed_micros)?.offset?;
                (jdbc.rules.applies_offsets && self.is_time()).then_some(
                    "a string has a UTC offset. For the connector, the server applies or drops the offset, \
                     depending on the fraction of a second, but oncesink always applies it and truncates the fraction",
                )
            }
        }
    }
}

fn contradicts_schema(value: Value<'_>, schema: &Schema) -> bool {
    match schema.logical_type {
        LogicalType::Int16 | LogicalType::Int32 | LogicalType::Int64 => value.as_i64().is_none(),
        LogicalType::Float32 | LogicalType::Float64 => value.as_text().and_then(Decimal::parse).is_some(),
        LogicalType::Boolean => !matches!(value, Value::Bool(_)),
        LogicalType::Text => !value.is_string(),
        _ => false,
    }
}
