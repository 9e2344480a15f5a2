//! Fast path that encodes a typed value for a column of the matching type. It produces the same bytes as the
//! JSON path, which handles all other cases and reports errors.

use oncesink_sql::plan::TypedValue;
use oncesink_sql::value::{self, ScaledDecimal, TextColumnLimits};

use super::{TEXT, blob, integer, real, time, uuid};
use crate::types::{ColumnType, DecimalBounds};

/// The smallest number with more digits than a real preserves.
const REAL_BEYOND: u64 = 10_u64.pow(15);

pub(crate) fn encode(kind: ColumnType, value: TypedValue<'_>, out: &mut Vec<u8>) -> Option<()> {
    match (value, kind) {
        (TypedValue::Text(text), ColumnType::Text(limit)) => {
            out.push(TEXT);
            TextColumnLimits { limit, null_character: true }.append_text(text, out)?;
        }
        (TypedValue::Text(text), ColumnType::Uuid) => uuid(value::uuid_of(text)?, out),
        (TypedValue::Int(whole), ColumnType::Integer(bits)) if matches!(whole >> (bits - 1), 0 | -1) => {
            integer(whole, out)
        }
        (TypedValue::Int(whole), ColumnType::Numeric(bounds)) => exact(whole.into(), bounds, out)?,
        (TypedValue::Decimal(number), ColumnType::Numeric(bounds)) => exact(number.trimmed(), bounds, out)?,
        (TypedValue::Double(number), ColumnType::Real) => real(number, out),
        (TypedValue::Bool(truth), ColumnType::Boolean) => integer(truth.into(), out),
        (TypedValue::Bytes(bytes), ColumnType::Blob(limit)) => blob(bytes, limit, out).ok()?,
        (TypedValue::Day(days), ColumnType::Date) => time::date(days, out).ok()?,
        (TypedValue::TimeOfDay(micros), ColumnType::Time(digits)) => time::time_of_day(micros, digits, out),
        (TypedValue::Wall(micros), ColumnType::Timestamp(digits)) => time::wall(micros, digits, out).ok()?,
        (TypedValue::Instant(micros), ColumnType::TimestampTz(digits)) => {
            time::instant(micros, digits, out).ok()?
        }
        _ => return None,
    }
    Some(())
}

fn exact(number: ScaledDecimal, bounds: Option<DecimalBounds>, out: &mut Vec<u8>) -> Option<()> {
    match number.unscaled() {
        _ if bounds.is_some_and(|bounds| !number.fits(bounds.precision.into(), bounds.scale.into())) => {
            return None;
        }
        whole if number.scale() == 0 => integer(whole, out),
        // Both operands are exact as floats, so the quotient is the same nearest float that parsing the
        // digits gives.
        digits if digits.unsigned_abs() < REAL_BEYOND => real(digits as f64 / number.divisor() as f64, out),
        _ => return None,
    }
    Some(())
}
