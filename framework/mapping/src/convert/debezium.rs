//! Converts values of Debezium whose encoding no schema gives. The type of the column then decides.
//!
//! These rules cannot be in the decoder, because it does not know the columns.

use oncesink_engine::Reason;

use super::{ColumnConverter, ConversionContext, ConversionResult, unchanged, variable_decimal};
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::dialect::capability::Class;
use crate::value::{self, ConversionError, Decimal, Value};

/// A string of this many lowercase hexadecimal digits is base64 of random bytes with a probability of 2^-64.
const HEX_DIGITS_CERTAIN: usize = 32;

impl ColumnConverter {
    /// Converts a value that has no schema, or a schema with a plain JSON type.
    #[inline]
    pub(super) fn guess_for_debezium<'b>(
        &self,
        value: Value<'b>,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> ConversionResult<'b> {
        let arena = context.arena;
        let raw = || arena.json(value);
        let is_year =
            self.class == Class::Year || schema.is_some_and(|of| of.logical_type == LogicalType::Year);

        match self.class {
            Class::Boolean if matches!(raw(), "0" | "1") => Ok(Value::Bool(raw() == "1")),
            Class::Bits if matches!(value, Value::Bool(_)) => {
                Ok(Value::Json(if value == Value::Bool(true) { "\"1\"" } else { "\"0\"" }))
            }
            // The binary log stores a year as an offset from 1900, and the year 0000 as 0.
            _ if is_year && value.as_i64() == Some(1900) => Ok(Value::Int(0)),
            Class::Unsigned if raw().starts_with('-') => Err(ConversionError::new(
                Reason::OutOfRange,
                "a negative number (set as = \"unsigned\" if the source's column is a bigint unsigned)",
            )),
            Class::Json if value.is_string() => self.decode(value, &Encoding::Json, arena),
            Class::Float if self.detail.is_single && is_single(raw()) => {
                self.decode(value, &Encoding::Float32, arena)
            }
            _ if schema.is_some() => Ok(unchanged(value, arena)),
            Class::Bytes if is_certainly_hex(raw()) => Err(ConversionError::new(
                Reason::WrongType,
                "a string of hexadecimal digits (set as = \"hex\" if the source has \
                 binary.handling.mode=hex, and as = \"base64\" otherwise)",
            )),
            Class::Bytes => self.decode(value, &Encoding::Bytes, arena),
            Class::Bits if value.is_string() && !self.is_bit_string(raw()) => {
                self.decode(value, &Encoding::Bits(self.detail.bits as usize), arena)
            }
            Class::Interval if value.is_number() => self.number_as_interval(value, context),
            Class::Text if value.is_object() => {
                Ok(variable_decimal(raw()).map_or(value, |digits| Value::Json(arena.keep(&digits))))
            }
            _ if self.is_number() && value.is_object() => {
                self.decode(value, &Encoding::VariableDecimal, arena)
            }
            _ if self.is_number() && value.is_string() => refuse_base64(raw()).map(|()| value),
            _ => Ok(value),
        }
    }

    /// Returns whether a string consists of the digits 0 and 1, and has a length that the column accepts.
    fn is_bit_string(&self, raw: &str) -> bool {
        let digits = raw.trim_matches('"');
        digits.bytes().all(|digit| matches!(digit, b'0' | b'1'))
            && (self.detail.is_varying || digits.len() == self.detail.bits as usize)
    }
}

/// Returns whether a JSON string consists of pairs of hexadecimal digits.
pub(crate) fn is_hex(raw: &str) -> bool {
    let digits = raw.strip_prefix('"').and_then(|raw| raw.strip_suffix('"'));
    digits.is_some_and(|digits| digits.len() % 2 == 0 && digits.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Debezium writes hexadecimal digits in lower case, and pads base64 to a multiple of four characters.
fn is_certainly_hex(raw: &str) -> bool {
    let digits = raw.len().saturating_sub(2);
    (digits >= HEX_DIGITS_CERTAIN || !digits.is_multiple_of(4))
        && is_hex(raw)
        && !raw.bytes().any(|byte| byte.is_ascii_uppercase())
}

/// Returns whether a number is a 32-bit float that was printed with any number of digits.
fn is_single(raw: &str) -> bool {
    let (Ok(single), Some(number)) = (raw.parse::<f32>(), Decimal::parse(raw)) else { return false };
    let digits = number
        .integer_digits()
        .zip(number.fraction_digits())
        .map_or(0, |(high, low)| high.saturating_add(low).clamp(1, 17) as usize - 1);
    raw.parse() == Ok(f64::from(single)) || Decimal::parse(&format!("{single:.digits$e}")) == Some(number)
}

/// Rejects a string for a numeric column if it may be base64. Depending on its settings, Debezium sends a
/// decimal as base64 or as digits, and `1234` is valid as both.
fn refuse_base64(raw: &str) -> Result<(), ConversionError> {
    let text = value::text(raw)?;
    if !text.len().is_multiple_of(4)
        || !text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/=".contains(&byte))
    {
        return Ok(());
    }
    Err(if Decimal::parse(&text).is_some() || text == "Infinity" {
        ConversionError::new(
            Reason::WrongType,
            "a string that could be a number or base64 (set as = \"number\" or as = \"decimal:<scale>\")",
        )
    } else {
        ConversionError::new(
            Reason::NotANumber,
            "base64 without a schema (set as = \"decimal:<scale>\", with the scale of the source's column)",
        )
    })
}
