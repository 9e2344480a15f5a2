//! Converts a decoded value to a Rust scalar, by the rules for a column of the corresponding class.
//!
//! Invariant: an integer or a decimal never loses a digit. Any other number becomes the nearest `f64` only if
//! that type is asked for.

use std::borrow::Cow;
use std::str::FromStr;

use oncesink_engine::Reason;

use crate::convert::{ColumnConverter, ConversionContext};
use crate::decode::object::FieldValue;
use crate::decode::schema::LogicalType;
use crate::dialect::capability::Class;
use crate::value::non_finite::NonFinite;
use crate::value::{self, ColumnReadOptions, ConversionError, Decimal, Value};

/// A decoded value, with what its conversion needs.
#[derive(Clone, Copy)]
pub(super) struct Scalar<'e, 'b> {
    pub(super) field: FieldValue<'b>,
    pub(super) context: ConversionContext<'e, 'b>,
}

impl<'b> Scalar<'_, 'b> {
    /// Returns what a column of this class would receive, with a time in ISO 8601.
    fn convert(self, class: Class) -> Result<Value<'b>, ConversionError> {
        let converter = ColumnConverter::for_class(class);
        match converter.convert(&self.field, self.context) {
            Value::Invalid(fault) => Err(fault.clone()),
            time @ Value::Time(kind, _) => converter.time_as_json(self.print(time), kind, self.context.arena),
            value => Ok(value),
        }
    }

    fn print(self, value: Value<'b>) -> &'b str {
        self.context.arena.json(value)
    }

    pub(super) fn is(self, matches: impl Fn(LogicalType) -> bool) -> bool {
        self.field.schema.is_some_and(|schema| matches(schema.logical_type))
    }

    pub(super) fn is_decimal(self) -> bool {
        self.is(|of| matches!(of, LogicalType::Decimal { .. } | LogicalType::VariableDecimal))
    }

    pub(super) fn boolean(self) -> Result<bool, ConversionError> {
        value::boolean(self.print(self.convert(Class::Boolean)?))
    }

    /// Returns a string, or a number or a boolean as it is written.
    pub(super) fn text(self) -> Result<Cow<'b, str>, ConversionError> {
        let value = self.convert(Class::Text)?;
        if let Some(text) = value.as_text() {
            return Ok(text.into());
        }
        match self.print(value) {
            raw if value.is_number() || matches!(value, Value::Bool(_)) => Ok(raw.into()),
            raw => value::text(raw),
        }
    }

    pub(super) fn bytes(self) -> Result<Vec<u8>, ConversionError> {
        match self.convert(Class::Bytes)? {
            Value::Bytes(bytes) => Ok(bytes.to_vec()),
            Value::Formatted { json, reading, .. } => {
                value::bytes(json, &ColumnReadOptions { reading, zone: None })
            }
            other => Err(value::wrong_type(self.print(other))),
        }
    }

    /// Returns the text that a JSON column would store.
    pub(super) fn json(self) -> Result<&'b str, ConversionError> {
        Ok(self.print(self.convert(Class::Json)?))
    }

    /// Returns the digits of a number.
    pub(super) fn digits(self) -> Result<Cow<'b, str>, ConversionError> {
        value::number(self.print(self.convert(Class::Integer)?))
    }

    pub(super) fn integer<T: TryFrom<i128> + FromStr>(self) -> Result<T, ConversionError> {
        let value = self.convert(Class::Integer)?;
        if let Some(small) = value.as_i64().and_then(|number| T::try_from(number.into()).ok()) {
            return Ok(small);
        }
        let text = value::number(self.print(value))?;
        // The parser for columns stops at 20 digits, which is too few for 128 bits.
        text.parse().or_else(|_| value::integer(&text))
    }

    pub(super) fn double(self) -> Result<f64, ConversionError> {
        let text = match self.convert(Class::Float)? {
            Value::Double(number) => return Ok(number),
            Value::NonFinite(NonFinite::Infinity) => return Ok(f64::INFINITY),
            Value::NonFinite(NonFinite::MinusInfinity) => return Ok(f64::NEG_INFINITY),
            Value::NonFinite(NonFinite::NaN) => return Ok(f64::NAN),
            value => value::number(self.print(value))?,
        };
        let is_exact = self.is_decimal() || !text.contains(['.', 'e', 'E']);
        if is_exact { exact_double(&text) } else { value::double(&text) }
    }

    pub(super) fn single(self) -> Result<f32, ConversionError> {
        let double = self.double()?;
        let single = double as f32;
        if f64::from(single) == double || double.is_nan() {
            return Ok(single);
        }
        let text = self.digits()?;
        match text.parse::<f32>() {
            Ok(single) if single.is_finite() && self.is(|of| of == LogicalType::Float32) => Ok(single),
            Ok(single) if single.is_finite() && prints_as(single, &text) => Ok(single),
            Ok(single) if single.is_finite() => Err(too_many_digits()),
            _ => Err(ConversionError::new(Reason::OutOfRange, "a number out of range")),
        }
    }
}

/// Parses a number as an `f64`, and fails if that would change one of its digits.
pub(super) fn exact_double(text: &str) -> Result<f64, ConversionError> {
    let double = value::double(text)?;
    if prints_as(double, text) { Ok(double) } else { Err(too_many_digits()) }
}

/// Returns whether a float gives this number again when it is printed, either in its shortest form or with
/// as many digits as the number has.
fn prints_as(float: impl std::fmt::LowerExp, text: &str) -> bool {
    /// No float has more significant digits.
    const DIGITS_MAX: i64 = 800;
    let Some(number) = Decimal::parse(text) else { return false };
    let digits = number.integer_digits().zip(number.fraction_digits());
    let precision =
        digits.map_or(0, |(high, low)| high.saturating_add(low).clamp(1, DIGITS_MAX) as usize - 1);
    Decimal::parse(&format!("{float:e}")) == Some(number)
        || Decimal::parse(&format!("{float:.precision$e}")) == Some(number)
}

fn too_many_digits() -> ConversionError {
    ConversionError::new(Reason::Inexact, "a number with more digits than a float keeps")
}
