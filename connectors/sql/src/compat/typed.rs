//! Typed values, which are passed to a connector without being converted to JSON text.
//!
//! Invariant: a typed value is created only where [`Converter`] would produce JSON with the same meaning.

use super::capability::Class;
use crate::decode::decoder::Value;
use crate::decode::markers;
use crate::decode::schema::Kind;
use crate::map::convert::Converter;
use crate::value::{DAY, Scaled, Unit};

/// A value whose type is known from a schema or from its JSON. See
/// [`Table::encode_typed`](crate::plan::Table::encode_typed).
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum Typed<'v> {
    /// A boolean.
    Bool(bool),
    /// A signed integer.
    Int(i64),
    /// An unsigned integer that is too large for `Int`.
    Uint(u64),
    /// A finite 32-bit float.
    Float(f32),
    /// A finite 64-bit float.
    Double(f64),
    /// A decimal that fits in 64 bits. Longer decimals are passed as JSON.
    Decimal(Scaled),
    /// A string, which can contain any character including U+0000.
    Text(&'v str),
    /// Raw bytes, for a binary column.
    Bytes(&'v [u8]),
    /// Days since 1970-01-01.
    Day(i64),
    /// Microseconds since midnight, less than a day.
    TimeOfDay(i64),
    /// A timestamp without a time zone, in microseconds since 1970-01-01.
    Wall(i64),
    /// Microseconds since 1970-01-01T00:00:00Z.
    Instant(i64),
}

/// How the values of one field are passed to one column as [`Typed`] values.
#[derive(Clone, Copy, Debug)]
pub(crate) enum TypedConversion {
    /// The values have no typed form, and must be passed as JSON.
    Json,
    Plain,
    Bytes,
    Decimal(i32),
    Day,
    TimeOfDay(Unit),
    LocalTimestamp(Unit),
    Instant(Unit),
}

impl TypedConversion {
    pub(crate) fn new(kind: &Kind, converter: &Converter) -> Self {
        let Converter { class, detail, form, conversion, .. } = converter;
        if conversion.is_some() || form.reading.is_some() || detail.element.is_some() {
            return Self::Json;
        }
        let is = |wanted| *class == wanted || (*class == Class::Untyped && form.zone.is_none());
        match *kind {
            Kind::Plain | Kind::Float32 if !converter.is_moment() && *class != Class::TimeOfDay => {
                Self::Plain
            }
            Kind::Bytes if *class == Class::Bytes => Self::Bytes,
            Kind::Decimal(scale) => Self::Decimal(scale),
            Kind::Day if is(Class::Date) => Self::Day,
            Kind::TimeOfDay(unit) if is(Class::TimeOfDay) => Self::TimeOfDay(unit),
            Kind::Wall(unit) if is(Class::WallTime) => Self::LocalTimestamp(unit),
            Kind::Instant(unit) if is(Class::Instant) => Self::Instant(unit),
            Kind::Instant(unit) if *class == Class::WallTime && form.zone.is_none() => {
                Self::LocalTimestamp(unit)
            }
            _ => Self::Json,
        }
    }

    /// Passes the typed form of a value to `take`, or returns `None` if it has none. Each arm makes its own
    /// call, so that the connector's `match` on the type can be optimized away.
    #[inline(always)]
    pub(crate) fn offer(self, value: &Value<'_>, take: impl FnOnce(Typed<'_>) -> bool) -> Option<bool> {
        Some(match (value, self) {
            (&Value::Text(text), Self::Plain) => take(Typed::Text(text)),
            (&Value::Int(number), Self::Plain) => take(Typed::Int(number)),
            (&Value::Uint(number), Self::Plain) => {
                take(i64::try_from(number).map_or(Typed::Uint(number), Typed::Int))
            }
            (&Value::Bool(truth), Self::Plain) => take(Typed::Bool(truth)),
            (&Value::Float(number), Self::Plain) if number.is_finite() => take(Typed::Float(number)),
            (&Value::Double(number), Self::Plain) if number.is_finite() => take(Typed::Double(number)),
            (&Value::Bytes(bytes), Self::Bytes) => take(Typed::Bytes(bytes)),
            (&Value::Bytes(bytes), Self::Decimal(scale)) => {
                take(Typed::Decimal(Scaled::new(signed(bytes)?, scale)?))
            }
            (&Value::Decimal(whole, scale), Self::Plain | Self::Decimal(_)) => {
                take(Typed::Decimal(Scaled::new(whole, scale)?))
            }
            (&Value::Int(days), Self::Day) if markers::day(days).is_none() => {
                take(Typed::Day(i32::try_from(days).ok()?.into()))
            }
            (&Value::Int(count), Self::TimeOfDay(unit)) => {
                take(Typed::TimeOfDay(micros(count, unit).filter(|micros| (0..DAY).contains(micros))?))
            }
            (&Value::Int(count), Self::LocalTimestamp(unit)) => take(Typed::Wall(micros(count, unit)?)),
            (&Value::Int(count), Self::Instant(unit)) => take(Typed::Instant(micros(count, unit)?)),
            _ => return None,
        })
    }
}

/// Reads a big-endian two's complement integer. Returns `None` if it does not fit in 64 bits.
#[inline]
fn signed(bytes: &[u8]) -> Option<i64> {
    const FIXED_MAX: usize = 32;
    let (first, rest) = bytes.split_first().filter(|_| bytes.len() <= FIXED_MAX)?;
    rest.iter().try_fold(i64::from(first.cast_signed()), |high, byte| {
        Some(high.checked_mul(256)? | i64::from(*byte))
    })
}

#[inline]
fn micros(count: i64, unit: Unit) -> Option<i64> {
    match unit {
        _ if markers::timestamp(count, unit).is_some() => None,
        Unit::Milliseconds => count.checked_mul(1000),
        Unit::Microseconds => Some(count),
        Unit::Nanoseconds => Some(count.div_euclid(1000)),
        Unit::Seconds | Unit::Days => None,
    }
}
