//! Converts one value to the Postgres binary format of its column, or reports why it cannot.
//!
//! Invariants: the stored value means exactly what the record says. An error message never quotes a value.

mod array;
mod bits;
mod interval;
mod json;
mod network;
mod numeric;
mod parsed;
pub(crate) mod typed;

use oncesink_engine::Reason;
use oncesink_sql::internal::boolean_or_digit;
use oncesink_sql::plan::capability::Class;
use oncesink_sql::plan::{AcceptedValueKind, Cell, ColumnTypeDetail, NonFinite};
use oncesink_sql::value::{self, ColumnReadOptions, ConversionError, TextColumnLimits};

use crate::types::{ColumnType, ScalarType, ServerParsedType, TextSyntax, class_of_one};

/// The time from the Unix epoch to the Postgres epoch, 2000-01-01, in days and in microseconds.
const DAYS: i64 = 10_957;
const MICROS: i64 = DAYS * value::DAY;

/// The maximum length of a `name` in bytes, which is the default `NAMEDATALEN` minus the terminating zero.
const NAME_BYTES_MAX: usize = 63;

/// Appends the bytes of a value without a length prefix. After an error, the caller must remove any partial
/// output.
pub(crate) fn encode(
    column_type: &ColumnType,
    cell: Cell<'_>,
    form: &ColumnReadOptions,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    match (cell, column_type.element) {
        (Cell::Json(raw), None) => scalar(column_type.kind, raw, form, out),
        (Cell::Json(raw), Some(element)) => array::encode(column_type.kind, element, raw, form, out),
        (Cell::Bytes(bytes), None) if column_type.kind == ScalarType::Bytea => {
            out.extend_from_slice(bytes);
            Ok(())
        }
        (Cell::Bytes(_), _) => Err(ConversionError::new(Reason::WrongType, "a value that is not JSON")),
    }
}

/// Appends a scalar value or one element of an array.
fn scalar(
    kind: ScalarType,
    raw: &str,
    form: &ColumnReadOptions,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    match kind {
        ScalarType::SmallInt => {
            out.extend_from_slice(&value::integer::<i16>(&value::number(raw)?)?.to_be_bytes())
        }
        ScalarType::Integer => {
            out.extend_from_slice(&value::integer::<i32>(&value::number(raw)?)?.to_be_bytes())
        }
        ScalarType::BigInt => {
            out.extend_from_slice(&value::integer::<i64>(&value::number(raw)?)?.to_be_bytes())
        }
        ScalarType::Oid => out.extend_from_slice(&value::integer::<u32>(&value::number(raw)?)?.to_be_bytes()),
        ScalarType::Real => out.extend_from_slice(&value::real(&value::number(raw)?)?.to_be_bytes()),
        ScalarType::Double => out.extend_from_slice(&value::double(&value::number(raw)?)?.to_be_bytes()),
        ScalarType::Numeric(bounds) => numeric::encode(value::decimal(&value::number(raw)?)?, bounds, out)?,

        ScalarType::Text | ScalarType::Citext => {
            TextColumnLimits::default().append(raw, form.reading, out)?
        }
        ScalarType::Varchar(limit) | ScalarType::Char(limit) => {
            TextColumnLimits { limit, ..TextColumnLimits::default() }.append(raw, form.reading, out)?
        }
        ScalarType::OneByte => one_byte(&value::text(raw)?, out)?,
        ScalarType::Name => name(&value::text(raw)?, out)?,
        ScalarType::Label => out.extend_from_slice(storable(&value::text(raw)?)?.as_bytes()),

        ScalarType::Bytea => out.extend_from_slice(&value::bytes(raw, form)?),
        ScalarType::Boolean => out.push(u8::from(boolean_or_digit(raw)?)),
        ScalarType::Uuid => out.extend_from_slice(&value::uuid(raw)?),

        ScalarType::TimestampTz(digits) => {
            out.extend_from_slice(&since_2000(value::instant(raw, digits, form)?)?.to_be_bytes())
        }
        ScalarType::Timestamp(digits) => {
            out.extend_from_slice(&since_2000(value::wall(raw, digits, form)?)?.to_be_bytes())
        }
        ScalarType::Date => out.extend_from_slice(&days_since_2000(value::date(raw, form)?)?.to_be_bytes()),
        ScalarType::Time(digits) => {
            out.extend_from_slice(&value::time_of_day(raw, digits, form)?.to_be_bytes())
        }
        ScalarType::TimeTz(digits) => {
            let (micros, east) = value::time_with_offset(raw, digits)?;
            out.extend_from_slice(&micros.to_be_bytes());
            // Postgres counts seconds west of Greenwich.
            out.extend_from_slice(&(-east).to_be_bytes());
        }
        ScalarType::Interval(bounds) => interval::encode(&value::text(raw)?, bounds, out)?,

        ScalarType::Inet => network::inet(&value::text(raw)?, out)?,
        ScalarType::Cidr => network::cidr(&value::text(raw)?, out)?,
        ScalarType::MacAddr => network::mac::<6>(&value::text(raw)?, out)?,
        ScalarType::MacAddr8 => network::mac::<8>(&value::text(raw)?, out)?,

        ScalarType::Bit(Some(length)) if !raw.starts_with('"') => bits::number(raw, length, out)?,
        ScalarType::Bit(length) => bits::exactly(&value::text(raw)?, length, out)?,
        ScalarType::Varbit(limit) => bits::at_most(&value::text(raw)?, limit, out)?,

        ScalarType::Json => out.extend_from_slice(raw.as_bytes()),
        ScalarType::Jsonb => {
            json::check(raw)?;
            out.push(1);
            out.extend_from_slice(raw.as_bytes());
        }

        ScalarType::Parsed(parsed) => parsed::encode(parsed, raw, form, out)?,
    }
    Ok(())
}

/// Appends a `"char"` value. The type holds one byte, and returns only ASCII unchanged. The empty string is
/// stored as zero.
fn one_byte(text: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    match storable(text)?.as_bytes() {
        [] => out.push(0),
        [byte] => out.push(*byte),
        _ => return Err(ConversionError::new(Reason::TooLong, "a text that is not one ASCII character")),
    }
    Ok(())
}

/// Appends a `name` value. Longer text is rejected here, because the server might silently truncate it.
fn name(text: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    if text.len() > NAME_BYTES_MAX {
        return Err(ConversionError::new(Reason::TooLong, "a name longer than 63 bytes"));
    }
    out.extend_from_slice(storable(text)?.as_bytes());
    Ok(())
}

fn storable(text: &str) -> Result<&str, ConversionError> {
    if text.contains('\0') { Err(value::null_character()) } else { Ok(text) }
}

/// Returns the category of values that a column accepts, which decides the options that apply to it. An array
/// has the category of its elements, except that it never counts as a JSON document.
pub(crate) fn takes(column_type: &ColumnType) -> AcceptedValueKind {
    match takes_scalar(column_type.kind) {
        AcceptedValueKind::Json if column_type.element.is_some() => AcceptedValueKind::Plain,
        takes => takes,
    }
}

/// Returns the category of values that a scalar type accepts.
pub(crate) const fn takes_scalar(kind: ScalarType) -> AcceptedValueKind {
    match kind {
        ScalarType::TimestampTz(_) | ScalarType::Timestamp(_) | ScalarType::Date | ScalarType::Time(_) => {
            AcceptedValueKind::Time
        }
        ScalarType::Text | ScalarType::Citext | ScalarType::Varchar(_) | ScalarType::Char(_) => {
            AcceptedValueKind::Text
        }
        ScalarType::Bytea => AcceptedValueKind::Bytes,
        ScalarType::Json | ScalarType::Jsonb => AcceptedValueKind::Json,
        _ => AcceptedValueKind::Plain,
    }
}

/// Returns the class of a type, if it has one. A domain has the class of its base type.
pub(crate) fn class(column_type: &ColumnType) -> Option<Class> {
    match class_of_one(column_type.kind) {
        Some(_) if column_type.element.is_some() => Some(Class::Array),
        class => class,
    }
}

/// Returns the properties of a type that its class does not cover.
pub(crate) fn detail(column_type: &ColumnType) -> ColumnTypeDetail {
    let mut detail = ColumnTypeDetail::default();
    detail.element = column_type.element.and(class_of_one(column_type.kind));
    (detail.is_single, detail.is_varying) =
        (column_type.kind == ScalarType::Real, matches!(column_type.kind, ScalarType::Varbit(_)));

    if let ScalarType::TimestampTz(digits)
    | ScalarType::Timestamp(digits)
    | ScalarType::Time(digits)
    | ScalarType::TimeTz(digits) = column_type.kind
    {
        detail.digits = digits;
    }
    if let ScalarType::Parsed(parsed) = column_type.kind {
        detail.is_parsed = true;
        detail.is_sent_as_text = parsed.delimiter.is_none()
            && matches!(parsed.syntax, TextSyntax::Xml | TextSyntax::Ltree | TextSyntax::Money(_));
    }

    match column_type.kind {
        ScalarType::Bit(Some(length)) => detail.bits = length,
        ScalarType::Numeric(Some(bounds)) => detail.scale = Some(bounds.scale),
        ScalarType::Parsed(ServerParsedType { syntax: TextSyntax::Money(format), .. }) => {
            detail.scale = Some(format.scale.into())
        }
        _ => {}
    }
    detail
}

/// Returns the encoding of infinity or NaN, if the type has that value.
pub(crate) fn non_finite(kind: ScalarType, value: NonFinite) -> Option<Vec<u8>> {
    // A numeric encodes these in its sign word. Dates and timestamps use their minimum and maximum values.
    let (float, sign, ends) = match value {
        NonFinite::Infinity => (f32::INFINITY, 0xd0, Some((i64::MAX, i32::MAX))),
        NonFinite::MinusInfinity => (f32::NEG_INFINITY, 0xf0, Some((i64::MIN, i32::MIN))),
        NonFinite::NaN => (f32::NAN, 0xc0, None),
    };
    Some(match kind {
        ScalarType::Real => float.to_be_bytes().into(),
        ScalarType::Double => f64::from(float).to_be_bytes().into(),
        ScalarType::Numeric(_) => vec![0, 0, 0, 0, sign, 0, 0, 0],
        ScalarType::TimestampTz(_) | ScalarType::Timestamp(_) => ends?.0.to_be_bytes().into(),
        ScalarType::Date => ends?.1.to_be_bytes().into(),
        _ => return None,
    })
}

/// Appends a normalized form of a value, which is identical for values that Postgres considers equal.
pub(crate) fn key_form(column_type: &ColumnType, encoded: &[u8], out: &mut Vec<u8>) {
    match column_type.kind {
        ScalarType::Numeric(_) => numeric::key_form(encoded, out),
        ScalarType::Interval(_) => interval::key_form(encoded, out),
        // Trailing spaces are insignificant in `char(n)`.
        ScalarType::Char(_) => {
            let end = encoded.iter().rposition(|byte| *byte != b' ').map_or(0, |last| last + 1);
            out.extend_from_slice(encoded.get(..end).unwrap_or_default());
        }
        // Negative zero equals positive zero.
        ScalarType::Real | ScalarType::Double
            if encoded.first() == Some(&0x80) && encoded.iter().skip(1).all(|byte| *byte == 0) =>
        {
            out.resize(out.len() + encoded.len(), 0);
        }
        _ => out.extend_from_slice(encoded),
    }
}

/// Converts Unix microseconds to the Postgres epoch. A timestamp must be between 4713 BC and AD 294276.
fn since_2000(micros: i64) -> Result<i64, ConversionError> {
    const FIRST: i64 = -211_813_488_000_000_000;
    const BEYOND: i64 = 9_223_371_331_200_000_000;
    micros.checked_sub(MICROS).filter(|micros| (FIRST..BEYOND).contains(micros)).ok_or_else(out_of_range)
}

/// Converts Unix days to the Postgres epoch. A date must be between 4713 BC and AD 5874897.
fn days_since_2000(days: i64) -> Result<i32, ConversionError> {
    const FIRST: i64 = -2_451_545;
    const BEYOND: i64 = 2_145_031_949;
    let days =
        days.checked_sub(DAYS).filter(|days| (FIRST..BEYOND).contains(days)).ok_or_else(out_of_range)?;
    i32::try_from(days).map_err(|_| out_of_range())
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a time out of range")
}

#[cfg(test)]
mod tests;
