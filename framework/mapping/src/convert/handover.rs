//! Hands a converted [`Value`] to a connector, as a [`TypedValue`] value or else as a [`Cell`] with a
//! [`ColumnReadOptions`].
//!
//! Invariant: a value is only offered as [`TypedValue`] if its JSON would have the same meaning for the
//! column. So it makes no difference to a row whether the connector accepts the offer.

use std::borrow::Cow;

use super::{ColumnConverter, no_non_finite};
use crate::decode::arena::RecordArena;
use crate::decode::{json, markers};
use crate::dialect::capability::Class;
use crate::table::column::{Cell, Table};
use crate::table::typed::TypedValue;
use crate::value::{
    self, ColumnReadOptions, ConversionError, DAY, EpochUnit, ScaledDecimal, TimeKind, Value,
    ValueInterpretation,
};

impl ColumnConverter {
    /// Appends a converted value in the connector's encoding. A null appends nothing.
    #[inline(always)]
    pub(crate) fn encode<'b>(
        &self,
        table: &dyn Table,
        column: usize,
        value: &Value<'b>,
        arena: &'b RecordArena,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        let start = out.len();
        let offered = self.offer(
            value,
            #[inline(always)]
            |typed| match typed {
                TypedValue::Text(text) => table.encode_typed_text(column, text, out),
                TypedValue::Int(number) => table.encode_typed_integer(column, number, out),
                TypedValue::Decimal(number) => table.encode_typed_decimal(column, number, out),
                other => table.encode_typed(column, other, out),
            },
        );
        if offered == Some(true) {
            return Ok(());
        }

        out.truncate(start);
        match *value {
            // This is the result of `encode_untyped` for a value from JSON, without the cost of the call.
            Value::Quoted(json) | Value::Json(json) | Value::Number(json, ..) => {
                table.encode(column, Cell::Json(json), &self.form, out)
            }
            Value::Text(text) => self.encode_declined_text(table, column, text, arena, out),
            _ => self.encode_untyped(table, column, *value, arena, out),
        }
    }

    /// Appends a text that the connector has not taken as one. The digits in a CSV value are offered as a
    /// number, which means the same to an integer or decimal column.
    #[inline(never)]
    fn encode_declined_text(
        &self,
        table: &dyn Table,
        column: usize,
        text: &str,
        arena: &RecordArena,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        if self.takes_typed
            && matches!(self.class, Class::Integer | Class::Unsigned | Class::Decimal)
            && let Value::Number(_, unscaled, scale) = json::parse_value(text)
        {
            let start = out.len();
            let is_taken = match scale {
                0 => table.encode_typed_integer(column, unscaled, out),
                _ => ScaledDecimal::new(unscaled, scale.into())
                    .is_some_and(|number| table.encode_typed_decimal(column, number, out)),
            };
            if is_taken {
                return Ok(());
            }
            out.truncate(start);
        }

        table.encode(column, Cell::Json(arena.print(&Value::Text(text))), &self.form, out)
    }

    #[inline(never)]
    fn encode_untyped<'b>(
        &self,
        table: &dyn Table,
        column: usize,
        value: Value<'b>,
        arena: &'b RecordArena,
        out: &mut Vec<u8>,
    ) -> Result<(), ConversionError> {
        match self.untyped(value, arena) {
            Value::RawBytes(bytes) => table.encode(column, Cell::Bytes(bytes), &self.form, out),
            Value::Invalid(fault) => Err(fault.clone()),
            Value::NonFinite(value) => {
                out.extend(table.non_finite(column, value).ok_or_else(no_non_finite)?);
                Ok(())
            }
            value => match self.json_and_form(value, arena) {
                Some((json, form)) => table.encode(column, Cell::Json(json), &form, out),
                None => Ok(()),
            },
        }
    }

    /// Calls `take` with the typed form of a value, or returns `None` if it has none for this column. Each
    /// arm has its own call, so that the inlined `take` does not have to test the type again.
    #[inline(always)]
    fn offer(&self, value: &Value<'_>, take: impl FnOnce(TypedValue<'_>) -> bool) -> Option<bool> {
        if !self.takes_typed {
            return None;
        }

        Some(match *value {
            Value::Time(kind, count) => take(self.typed_time(kind, count)?),
            // What any other value means for a time column depends on the column's `ColumnReadOptions`.
            _ if self.is_time() => return None,
            Value::Text(_) | Value::Quoted(_) => take(TypedValue::Text(value.as_text()?)),
            Value::Int(number) | Value::Number(_, number, 0) => take(TypedValue::Int(number)),
            Value::Uint(number) => {
                take(i64::try_from(number).map_or(TypedValue::Uint(number), TypedValue::Int))
            }
            Value::Number(_, unscaled, scale) => {
                take(TypedValue::Decimal(ScaledDecimal::new(unscaled, scale.into())?))
            }
            Value::Decimal(unscaled, scale) => {
                take(TypedValue::Decimal(ScaledDecimal::new(unscaled, scale)?))
            }
            Value::Bool(truth) => take(TypedValue::Bool(truth)),
            Value::Float(number) if number.is_finite() => take(TypedValue::Float(number)),
            Value::Double(number) if number.is_finite() => take(TypedValue::Double(number)),
            Value::Bytes(bytes) => take(TypedValue::Bytes(bytes)),
            _ => return None,
        })
    }

    /// Returns the typed form of a time if the column holds that kind of time, and no time zone is involved.
    #[inline]
    fn typed_time(&self, kind: TimeKind, count: i64) -> Option<TypedValue<'static>> {
        let has_zone = self.form.zone.is_some();
        let holds = |class| self.class == class || (self.class == Class::Untyped && !has_zone);
        Some(match kind {
            TimeKind::Day if holds(Class::Date) && markers::day(count).is_none() => {
                TypedValue::Day(i32::try_from(count).ok()?.into())
            }
            TimeKind::TimeOfDay(unit) if holds(Class::TimeOfDay) => {
                TypedValue::TimeOfDay(micros(count, unit).filter(|micros| (0..DAY).contains(micros))?)
            }
            TimeKind::LocalTimestamp(unit) if holds(Class::WallTime) => {
                TypedValue::Wall(micros(count, unit)?)
            }
            TimeKind::Instant(unit) if holds(Class::Instant) => TypedValue::Instant(micros(count, unit)?),
            TimeKind::Instant(unit) if self.class == Class::WallTime && !has_zone => {
                TypedValue::Wall(micros(count, unit)?)
            }
            _ => return None,
        })
    }

    /// Prints a typed value as JSON for this column. The result is [`Value::Json`], [`Value::Formatted`], or
    /// one of the variants that have no JSON for a connector: null, raw bytes, a non-finite or an invalid
    /// value.
    pub(crate) fn untyped<'b>(&self, value: Value<'b>, arena: &'b RecordArena) -> Value<'b> {
        match value {
            Value::Null
            | Value::Formatted { .. }
            | Value::RawBytes(_)
            | Value::NonFinite(_)
            | Value::Invalid(_) => value,
            Value::Time(kind, _) => {
                self.time_as_json(arena.json(value), kind, arena).unwrap_or_else(|fault| arena.invalid(fault))
            }
            Value::Bytes(_) => Value::Formatted {
                json: arena.json(value),
                reading: Some(ValueInterpretation::Base64),
                uses_zone: false,
            },
            Value::Float(number) if self.detail.is_single && number.is_finite() => Value::Json(
                value::shortest(number).map_or_else(|| arena.json(value), |json| arena.keep(&json)),
            ),
            _ => Value::Json(arena.json(value)),
        }
    }

    /// Returns the JSON of a converted value and the form in which the connector reads it, if it has JSON.
    pub(crate) fn json_and_form<'b>(
        &self,
        value: Value<'b>,
        arena: &'b RecordArena,
    ) -> Option<(&'b str, Cow<'_, ColumnReadOptions>)> {
        match self.untyped(value, arena) {
            Value::Json(json) => Some((json, Cow::Borrowed(&self.form))),
            Value::Formatted { json, reading, uses_zone } => {
                let zone = self.form.zone.as_ref().filter(|_| uses_zone).cloned();
                Some((json, Cow::Owned(ColumnReadOptions { reading, zone })))
            }
            _ => None,
        }
    }
}

/// Converts a count to microseconds. Returns `None` for a marker, and where the connector must judge the
/// count.
#[inline]
fn micros(count: i64, unit: EpochUnit) -> Option<i64> {
    match unit {
        _ if markers::timestamp(count, unit).is_some() => None,
        EpochUnit::Milliseconds => count.checked_mul(1000),
        EpochUnit::Microseconds => Some(count),
        EpochUnit::Nanoseconds => Some(count.div_euclid(1000)),
        EpochUnit::Seconds | EpochUnit::Days => None,
    }
}
