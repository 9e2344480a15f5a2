//! Converts one value to the storage class and bytes for its SQLite column, or reports why it cannot.
//!
//! Invariants: the stored value means exactly what the record says, whatever the column's affinity is. Two
//! encoded values have the same bytes exactly if SQLite considers them equal, because a whole number is never
//! bound as a real where an integer is allowed. The exception is an operand, which is never part of a key. An
//! error message never quotes a value.

mod number;
mod time;
pub(crate) mod typed;

use std::sync::Arc;

use oncesink_engine::Reason;
use oncesink_sql::internal::boolean_or_digit;
use oncesink_sql::plan::Cell;
use oncesink_sql::value::{self, ColumnReadOptions, ConversionError, TextColumnLimits, ValueInterpretation};
use sqlx::encode::IsNull;
use sqlx::error::BoxDynError;
use sqlx::sqlite::{SqliteArgumentsBuffer, SqliteTypeInfo};
use sqlx::{Encode, Sqlite, Type};

use crate::types::ColumnType;

/// The first byte of an encoded value is its storage class. It is followed by a sortable 8-byte integer, the
/// bits of a float, text or bytes.
const INTEGER: u8 = b'i';
const REAL: u8 = b'r';
const TEXT: u8 = b't';
const BLOB: u8 = b'b';

/// Appends an encoded value. After an error, the caller must remove any partial output.
pub(crate) fn encode(
    kind: ColumnType,
    cell: Cell<'_>,
    form: &ColumnReadOptions,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let raw = match (kind, cell) {
        (_, Cell::Json(raw)) => raw,
        (ColumnType::Blob(limit), Cell::Bytes(bytes)) => return blob(bytes, limit, out),
        _ => return Err(ConversionError::new(Reason::WrongType, "a value that is not JSON")),
    };

    match kind {
        ColumnType::Integer(bits) => integer(number::within(raw, bits)?, out),
        ColumnType::Real => real(value::double(&value::number(raw)?)?, out),
        ColumnType::Numeric(bounds) => number::exact(raw, bounds, out)?,
        ColumnType::Text(limit) => text(raw, limit, form.reading, out)?,
        ColumnType::Blob(limit) => blob(&value::bytes(raw, form)?, limit, out)?,
        ColumnType::Boolean => integer(i64::from(boolean_or_digit(raw)?), out),
        ColumnType::Date => time::date(value::date(raw, form)?, out)?,
        ColumnType::Time(digits) => time::time_of_day(value::time_of_day(raw, digits, form)?, digits, out),
        ColumnType::Timestamp(digits) => time::wall(value::wall(raw, digits, form)?, digits, out)?,
        ColumnType::TimestampTz(digits) => time::instant(value::instant(raw, digits, form)?, digits, out)?,
        ColumnType::Uuid => uuid(value::uuid(raw)?, out),
        ColumnType::Json => json(raw, out)?,
        ColumnType::Operand if form.reading.is_none() && number::is_whole_real(raw) => {
            real(value::double(raw)?, out)
        }
        ColumnType::Any | ColumnType::Operand => any(raw, form.reading, out)?,
    }
    Ok(())
}

fn integer(value: i64, out: &mut Vec<u8>) {
    out.push(INTEGER);
    // Flip the sign bit, so that the bytes sort in numeric order.
    out.extend_from_slice(&(value ^ i64::MIN).to_be_bytes());
}

/// Appends a real. Negative zero becomes positive, because SQLite considers them equal.
fn real(value: f64, out: &mut Vec<u8>) {
    out.push(REAL);
    out.extend_from_slice(&(value + 0.0).to_be_bytes());
}

fn text(
    raw: &str,
    limit: Option<u32>,
    reading: Option<ValueInterpretation>,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    out.push(TEXT);
    TextColumnLimits { limit, null_character: true }.append(raw, reading, out)
}

fn blob(bytes: &[u8], limit: Option<u32>, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    if limit.is_some_and(|limit| bytes.len() > limit as usize) {
        return Err(ConversionError::new(Reason::TooLong, "a value longer than the column"));
    }
    out.push(BLOB);
    out.extend_from_slice(bytes);
    Ok(())
}

fn uuid(bytes: [u8; 16], out: &mut Vec<u8>) {
    out.push(TEXT);
    let mut buffer = uuid::Uuid::encode_buffer();
    out.extend_from_slice(uuid::Uuid::from_bytes(bytes).hyphenated().encode_lower(&mut buffer).as_bytes());
}

/// Appends a JSON document unchanged. A bare number is bound as a number, because the column's affinity would
/// convert it anyway.
fn json(raw: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    characters(raw)?;
    if matches!(raw.as_bytes().first(), Some(b'-' | b'0'..=b'9')) {
        return number::exact(raw, None, out);
    }
    out.push(TEXT);
    out.extend_from_slice(raw.as_bytes());
    Ok(())
}

/// Rejects unpaired surrogates. SQLite would store them, and produce invalid text whenever somebody extracts
/// that field.
fn characters(raw: &str) -> Result<(), ConversionError> {
    let mut bytes = raw.as_bytes();
    // JSON has no backslashes outside strings.
    while let Some(at) = bytes.iter().position(|byte| *byte == b'\\') {
        bytes = match bytes.get(at..).unwrap_or_default() {
            escape @ [_, b'u', ..] => value::unicode(escape)?.1,
            [_, _, rest @ ..] => rest,
            _ => &[],
        };
    }
    Ok(())
}

fn any(raw: &str, reading: Option<ValueInterpretation>, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    match raw.as_bytes().first() {
        _ if reading.is_some() => text(raw, None, reading, out),
        Some(b't' | b'f') => {
            integer(i64::from(value::boolean(raw)?), out);
            Ok(())
        }
        Some(b'-' | b'0'..=b'9') => number::exact(raw, None, out),
        _ => text(raw, None, None, out),
    }
}

/// An encoded value that can be bound to a statement. `None` means NULL.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EncodedParameter<'c>(pub(crate) Option<&'c [u8]>);

impl Type<Sqlite> for EncodedParameter<'_> {
    fn type_info() -> SqliteTypeInfo {
        <[u8] as Type<Sqlite>>::type_info()
    }
}

impl Encode<'_, Sqlite> for EncodedParameter<'_> {
    fn encode_by_ref(&self, arguments: &mut SqliteArgumentsBuffer) -> Result<IsNull, BoxDynError> {
        let Some((class, rest)) = self.0.and_then(<[u8]>::split_first) else { return Ok(IsNull::Yes) };

        match *class {
            INTEGER => Encode::<Sqlite>::encode(i64::from_be_bytes(rest.try_into()?) ^ i64::MIN, arguments),
            REAL => Encode::<Sqlite>::encode(f64::from_be_bytes(rest.try_into()?), arguments),
            // The driver takes an `Arc<str>` as it is, and allocates twice for a `&str`.
            TEXT => Encode::<Sqlite>::encode(Arc::<str>::from(std::str::from_utf8(rest)?), arguments),
            _ => Encode::<Sqlite>::encode(rest, arguments),
        }
    }
}

#[cfg(test)]
mod tests;
