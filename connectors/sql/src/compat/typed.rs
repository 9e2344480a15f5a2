//! Values that reach a connector without having been text.
//!
//! Invariant: one is made only where [`Converter`] would make JSON of the same meaning.

use super::capability::Class;
use crate::decode::decoder::Value;
use crate::decode::markers;
use crate::decode::schema::Kind;
use crate::map::convert::Converter;
use crate::value::{DAY, Scaled, Unit};

/// A value whose type a schema or its JSON tells, on its way into a column: see [`Table::encode_typed`](crate::plan::Table::encode_typed).
#[derive(Clone, Copy, Debug, PartialEq)]
#[non_exhaustive]
pub enum Typed<'v> {
    /// True or false.
    Bool(bool),
    /// A whole number.
    Int(i64),
    /// A whole number beyond those of `Int`.
    Uint(u64),
    /// Finite.
    Float(f32),
    /// Finite.
    Double(f64),
    /// Longer ones come as JSON.
    Decimal(Scaled),
    /// Any characters, U+0000 too.
    Text(&'v str),
    /// For a column that takes bytes.
    Bytes(&'v [u8]),
    /// Days since 1970-01-01.
    Day(i64),
    /// Microseconds since midnight, less than a day.
    TimeOfDay(i64),
    /// Microseconds since 1970-01-01 on a clock without a zone.
    Wall(i64),
    /// Microseconds since 1970-01-01T00:00:00Z.
    Instant(i64),
}

/// What the values of one field are to one column.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Meaning {
    /// Only their JSON tells.
    Json,
    Plain,
    Bytes,
    Decimal(i32),
    Day,
    TimeOfDay(Unit),
    Wall(Unit),
    Instant(Unit),
}

impl Meaning {
    pub(crate) fn of(kind: &Kind, converter: &Converter) -> Self {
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
            Kind::Wall(unit) if is(Class::WallTime) => Self::Wall(unit),
            Kind::Instant(unit) if is(Class::Instant) => Self::Instant(unit),
            Kind::Instant(unit) if *class == Class::WallTime && form.zone.is_none() => Self::Wall(unit),
            _ => Self::Json,
        }
    }

    /// Hands over the value with its type; none where it has none. Each arm calls by itself, so that the connector need not ask for the type again.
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
            (&Value::Int(count), Self::Wall(unit)) => take(Typed::Wall(micros(count, unit)?)),
            (&Value::Int(count), Self::Instant(unit)) => take(Typed::Instant(micros(count, unit)?)),
            _ => return None,
        })
    }
}

/// Two's complement, highest byte first; none beyond 64 bits.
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
