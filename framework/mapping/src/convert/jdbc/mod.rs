//! The option `convert_like`, which converts values as a JDBC sink, its driver and the database do together.
//!
//! Invariant: a value that the sink can write gives the same stored value, or is rejected, or is reported
//! by [`ColumnConverter::jdbc_difference`]. Where these rules return `None`, the ordinary ones apply.

mod differences;
mod times;

use std::sync::Arc;

use oncesink_engine::Reason;

use self::times::SentTime;
use super::options::JdbcSink;
use super::{ColumnConverter, ConversionContext, ConversionResult};
use crate::decode::arena::RecordArena;
use crate::decode::json;
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::dialect::capability::Class;
use crate::dialect::jdbc::JdbcRules;
use crate::value::{
    self, ColumnReadOptions, ConversionError, Decimal, Value, ValueInterpretation, array_literal,
};

/// A JDBC sink together with the database that it wrote to.
#[derive(Clone, Copy, Debug)]
pub(crate) struct JdbcWriter {
    pub(crate) sink: JdbcSink,
    pub(crate) rules: &'static JdbcRules,
}

impl JdbcWriter {
    /// Returns whether the sink gives a meaning to a logical type of Debezium.
    fn reads_debezium_type(self, schema: &Schema) -> bool {
        self.sink == JdbcSink::Debezium && schema.is_debezium_type()
    }
}

impl ColumnConverter {
    fn is_text(&self) -> bool {
        matches!(self.class, Class::Text | Class::FoldedText)
    }

    /// Converts a value that is not null.
    #[inline(never)]
    pub(super) fn like_jdbc<'b>(
        &self,
        jdbc: JdbcWriter,
        value: Value<'b>,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> Option<ConversionResult<'b>> {
        let arena = context.arena;
        let Some(schema) = schema else {
            // A key, a constant or a text value is a string. In a change event, a string may encode anything.
            let is_string = value.is_string() && !context.source.is_debezium();
            return is_string.then(|| self.jdbc_string(jdbc, value, arena))?;
        };

        if let Some(time) = SentTime::of_field(jdbc, value, schema, arena) {
            let is_ordinary = self.special_time(value, Some(schema), context).is_none();
            let time = time.in_zone(jdbc, self.connector_zone.as_ref())?;
            return is_ordinary.then(|| self.jdbc_time(jdbc, time, arena))?.map(Ok);
        }

        let is_known = jdbc.reads_debezium_type(schema);
        Some(Ok(match (&schema.encoding, schema.logical_type, value) {
            (.., Value::Bool(truth))
                if jdbc.rules.has_numeric_booleans && (self.is_text() || self.is_number()) =>
            {
                Value::Int(truth.into())
            }
            (_, of @ (LogicalType::Float32 | LogicalType::Float64), _) if !self.is_time() => {
                self.jdbc_float(jdbc, value, of == LogicalType::Float32, arena)?
            }
            (encoding @ (Encoding::Decimal(_) | Encoding::VariableDecimal), ..) if self.is_text() => {
                let number = Decimal::parse(arena.json(self.decode(value, encoding, arena).ok()?))?;
                arena.string(&number.rounded(number.written_scale())?)
            }
            (Encoding::Bytes | Encoding::Bits(_), ..) if self.is_text() && !is_known => {
                let form = ColumnReadOptions { reading: Some(ValueInterpretation::Base64), zone: None };
                let bytes = value::bytes(arena.json(value), &form).ok()?;
                match jdbc.rules.has_hex_bytes {
                    true => arena.string(&format!("\\x{}", hex::encode(bytes))),
                    false => arena.string(str::from_utf8(&bytes).ok()?),
                }
            }
            (_, LogicalType::Uuid, _) if is_known && jdbc.rules.normalizes_uuids && self.is_text() => {
                arena.string(&uuid::Uuid::from_bytes(value::uuid(arena.json(value)).ok()?).to_string())
            }
            (Encoding::Plain | Encoding::Unzoned | Encoding::Json, ..) if value.is_string() => {
                return self.jdbc_string(jdbc, value, arena);
            }
            // A plain number is not a count of days, as it is in a change event without a schema.
            (Encoding::Plain, ..) if self.is_time() && self.times.is_none() => value,
            // The sink does not take 1900 for the year 0000, which only a year column needs.
            (_, LogicalType::Year, _) if self.class != Class::Year => value,
            // The sink does not know that this number is a time.
            _ if self.is_text() && value.is_number() && !is_known && !schema.is_connect_time() => value,
            _ => return None,
        }))
    }

    fn jdbc_float<'b>(
        &self,
        jdbc: JdbcWriter,
        value: Value<'b>,
        is_single: bool,
        arena: &'b RecordArena,
    ) -> Option<Value<'b>> {
        if self.class == Class::Float && (self.detail.is_single || !is_single) {
            return None;
        }

        let (raw, rules) = (arena.json(value), jdbc.rules);
        let float = if is_single { raw.parse::<f32>().ok()?.into() } else { raw.parse::<f64>().ok()? };
        let number = match self.class {
            _ if !float.is_finite() => return None,
            _ if self.is_text() => (rules.float_as_text)(float, is_single),
            Class::Float if rules.widens_floats => return Some(Value::Double(float)),
            Class::Float => format!("{:e}", float as f32),
            Class::Integer | Class::Unsigned if self.rounds => {
                let sent = if is_single && !rules.widens_floats {
                    (float as f32).to_string().parse().ok()?
                } else {
                    float
                };
                format!("{:.0}", (rules.float_as_integer)(sent))
            }
            Class::Decimal if self.rounds => (rules.float_as_decimal)(float, is_single),
            _ => return None,
        };
        Some(Value::Json(arena.keep(&number)))
    }

    /// Converts a string, which the database parses as a value of the column's type.
    fn jdbc_string<'b>(
        &self,
        jdbc: JdbcWriter,
        value: Value<'b>,
        arena: &'b RecordArena,
    ) -> Option<ConversionResult<'b>> {
        if self.is_text() {
            return Some(Ok(value));
        }

        let raw = arena.json(value);
        let text = value::text(raw).ok()?;
        let trimmed = text.trim_ascii();
        let is = |words: [&str; 6]| words.iter().any(|word| word.eq_ignore_ascii_case(trimmed));
        // All elements of an array must have the same encoding.
        let from_hex =
            |json| Value::Formatted { json, reading: Some(ValueInterpretation::Hex), uses_zone: false };

        Some(Ok(match self.class {
            Class::Json if json::is_value(&text) => Value::Json(arena.keep(&text)),
            Class::Json => return Some(self.decode(value, &Encoding::Json, arena)),
            Class::Boolean if is(["t", "true", "y", "yes", "on", "1"]) => Value::Bool(true),
            Class::Boolean if is(["f", "false", "n", "no", "off", "0"]) => Value::Bool(false),
            Class::Bytes if !jdbc.rules.has_hex_bytes || !text.contains('\\') => {
                from_hex(arena.print(&Value::Text(&hex::encode(&*text))))
            }
            Class::Bytes if text.starts_with("\\x") => from_hex(raw),
            _ if self.is_number() => Decimal::parse(trimmed).map(|_| arena.string(trimmed))?,
            _ => self.jdbc_time_string(jdbc, trimmed, arena)?,
        }))
    }

    /// Converts a string such as `{a,b}` for an array column.
    pub(super) fn array_literal<'b>(&self, raw: &str, arena: &'b RecordArena) -> ConversionResult<'b> {
        let refused = |what| ConversionError::new(Reason::WrongType, what);
        let array = array_literal::to_json(&value::text(raw)?)
            .ok_or(refused("a string that is not an array of the form {a,b}"))?;
        let dimensions = array.bytes().take_while(|byte| *byte == b'[').count();
        if dimensions > 1 && self.class == Class::Json {
            return Err(refused("an array of documents with several dimensions"));
        }
        let string = Schema::new(Encoding::Plain, LogicalType::Text);
        let schema = (0..dimensions).fold(string, |element, _| Schema::array(Arc::new(element)));
        self.array(arena.keep(&array), Some(&schema), ConversionContext::generic(arena))
    }
}
