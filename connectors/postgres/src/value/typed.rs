//! Fast path that encodes a typed value for a column of the matching type. It produces the same bytes as the
//! JSON path, which handles all other cases and reports errors.

use oncesink_sql::plan::TypedValue;
use oncesink_sql::value::{self, TextColumnLimits};

use super::{days_since_2000, numeric, since_2000};
use crate::types::ScalarType;

#[inline(always)]
pub(crate) fn encode(kind: &ScalarType, value: TypedValue<'_>, out: &mut Vec<u8>) -> Option<()> {
    match (value, kind) {
        (TypedValue::Text(text), ScalarType::Text | ScalarType::Citext | ScalarType::Label) => {
            TextColumnLimits::default().append_text(text, out)?
        }
        (TypedValue::Text(text), &(ScalarType::Varchar(limit) | ScalarType::Char(limit))) => {
            TextColumnLimits { limit, ..TextColumnLimits::default() }.append_text(text, out)?;
        }
        (TypedValue::Text(text), ScalarType::Uuid) => out.extend_from_slice(&value::uuid_of(text)?),

        (TypedValue::Int(number), ScalarType::BigInt) => out.extend_from_slice(&number.to_be_bytes()),
        (TypedValue::Int(number), ScalarType::Integer) => {
            out.extend_from_slice(&i32::try_from(number).ok()?.to_be_bytes())
        }
        (TypedValue::Int(number), ScalarType::SmallInt) => {
            out.extend_from_slice(&i16::try_from(number).ok()?.to_be_bytes())
        }
        (TypedValue::Int(number), ScalarType::Numeric(bounds)) => {
            numeric::scaled(number.into(), bounds.as_ref(), out)?
        }
        (TypedValue::Decimal(number), ScalarType::Numeric(bounds)) => {
            numeric::scaled(number, bounds.as_ref(), out)?
        }
        (TypedValue::Float(number), ScalarType::Real) => out.extend_from_slice(&number.to_be_bytes()),
        (TypedValue::Double(number), ScalarType::Double) => out.extend_from_slice(&number.to_be_bytes()),

        (TypedValue::Bool(truth), ScalarType::Boolean) => out.push(truth.into()),
        (TypedValue::Bytes(bytes), ScalarType::Bytea) => out.extend_from_slice(bytes),

        (TypedValue::Day(days), ScalarType::Date) => {
            out.extend_from_slice(&days_since_2000(days).ok()?.to_be_bytes())
        }
        (TypedValue::TimeOfDay(micros), ScalarType::Time(digits)) => {
            out.extend_from_slice(&value::cut(micros, *digits).to_be_bytes())
        }
        (TypedValue::Wall(micros), ScalarType::Timestamp(digits))
        | (TypedValue::Instant(micros), ScalarType::TimestampTz(digits)) => {
            out.extend_from_slice(&since_2000(value::cut(micros, *digits)).ok()?.to_be_bytes());
        }

        _ => return None,
    }
    Some(())
}
