//! Fast path that encodes a typed value for a column of the matching type. It produces the same bytes as the
//! JSON path, which handles all other cases and reports errors.

use oncesink_sql::plan::Typed;
use oncesink_sql::value::{self, TextRule};

use super::{days_since_2000, numeric, since_2000};
use crate::catalog::ScalarType;

#[inline(always)]
pub(crate) fn encode(kind: &ScalarType, value: Typed<'_>, out: &mut Vec<u8>) -> Option<()> {
    match (value, kind) {
        (Typed::Text(text), ScalarType::Text | ScalarType::Citext | ScalarType::Label) => {
            TextRule::default().append_text(text, out)?
        }
        (Typed::Text(text), &(ScalarType::Varchar(limit) | ScalarType::Char(limit))) => {
            TextRule { limit, ..TextRule::default() }.append_text(text, out)?;
        }
        (Typed::Text(text), ScalarType::Uuid) => out.extend_from_slice(&value::uuid_of(text)?),
        (Typed::Int(number), ScalarType::BigInt) => out.extend_from_slice(&number.to_be_bytes()),
        (Typed::Int(number), ScalarType::Integer) => {
            out.extend_from_slice(&i32::try_from(number).ok()?.to_be_bytes())
        }
        (Typed::Int(number), ScalarType::SmallInt) => {
            out.extend_from_slice(&i16::try_from(number).ok()?.to_be_bytes())
        }
        (Typed::Int(number), ScalarType::Numeric(bounds)) => {
            numeric::scaled(number.into(), bounds.as_ref(), out)?
        }
        (Typed::Decimal(number), ScalarType::Numeric(bounds)) => {
            numeric::scaled(number, bounds.as_ref(), out)?
        }
        (Typed::Float(number), ScalarType::Real) => out.extend_from_slice(&number.to_be_bytes()),
        (Typed::Double(number), ScalarType::Double) => out.extend_from_slice(&number.to_be_bytes()),
        (Typed::Bool(truth), ScalarType::Boolean) => out.push(truth.into()),
        (Typed::Bytes(bytes), ScalarType::Bytea) => out.extend_from_slice(bytes),
        (Typed::Day(days), ScalarType::Date) => {
            out.extend_from_slice(&days_since_2000(days).ok()?.to_be_bytes())
        }
        (Typed::TimeOfDay(micros), ScalarType::Time(digits)) => {
            out.extend_from_slice(&value::cut(micros, *digits).to_be_bytes())
        }
        (Typed::Wall(micros), ScalarType::Timestamp(digits))
        | (Typed::Instant(micros), ScalarType::TimestampTz(digits)) => {
            out.extend_from_slice(&since_2000(value::cut(micros, *digits)).ok()?.to_be_bytes());
        }
        _ => return None,
    }
    Some(())
}
