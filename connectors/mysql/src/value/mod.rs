//! Converts one value to the encoded form for its MySQL column, or reports why it cannot.
//!
//! Invariants: an accepted value is stored exactly, so the server never gets a value that it would silently
//! change. An error message never quotes a value.
//!
//! Integers are encoded as eight bytes that sort in numeric order, and floats as their bits. Everything else
//! is the text or the bytes that are sent.

pub(crate) mod any;
mod document;
mod label;
mod literal;
mod network;
mod number;
mod text;
mod time;
pub(crate) mod typed;
mod wire;

use oncesink_engine::Reason;
use oncesink_sql::plan::Cell;
use oncesink_sql::value::{self, ColumnReadOptions, ConversionError};

use crate::types::ColumnType;

pub(crate) use wire::{EncodedParameter, PARAMETER_BYTES, WireType};

/// Appends an encoded value. After an error, the caller must remove any partial output.
pub(crate) fn encode(
    kind: &ColumnType,
    cell: Cell<'_>,
    form: &ColumnReadOptions,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let raw = match (kind, cell) {
        (_, Cell::Json(raw)) => raw,
        (ColumnType::Bytes(_) | ColumnType::Binary(_), Cell::Bytes(bytes)) => {
            return text::bytes(kind, bytes, out);
        }
        _ => return Err(ConversionError::new(Reason::WrongType, "a value that is not JSON")),
    };

    match kind {
        ColumnType::Signed(bits) => number::signed(number::within(raw, *bits)?, out),
        ColumnType::Unsigned(bits) => number::unsigned(number::natural(raw, *bits)?, out),
        ColumnType::Boolean { unsigned } => number::boolean(raw, *unsigned, out)?,
        ColumnType::Bits(bits) => number::unsigned(number::bits(raw, *bits)?, out),
        ColumnType::Decimal { bounds, unsigned } => number::decimal(raw, *bounds, *unsigned, out)?,
        ColumnType::Float { bounds, unsigned } => number::float(raw, *bounds, *unsigned, out)?,
        ColumnType::Double { bounds, unsigned } => number::double(raw, *bounds, *unsigned, out)?,

        ColumnType::Text(text) => text::text(text, raw, form.reading, out)?,
        ColumnType::Json { native } => document::document(raw, *native, out)?,
        ColumnType::Binary(_) | ColumnType::Bytes(_) => text::bytes(kind, &value::bytes(raw, form)?, out)?,

        ColumnType::Date => time::date(value::date(raw, form)?, out)?,
        ColumnType::Time(digits) => time::time(raw, *digits, form, out)?,
        ColumnType::Datetime(digits) => time::datetime(value::wall(raw, *digits, form)?, *digits, out)?,
        ColumnType::Timestamp { digits, until_2106, zone } => {
            time::timestamp(value::instant(raw, *digits, form)?, *digits, *until_2106, zone.as_ref(), out)?;
        }
        ColumnType::Year => number::signed(number::year(raw)?, out),

        ColumnType::Enum(labels) => label::one(raw, labels, out)?,
        ColumnType::Set(labels) => label::several(raw, labels, out)?,
        ColumnType::Uuid => network::uuid(raw, out)?,
        ColumnType::Inet4 => network::inet4(raw, out)?,
        ColumnType::Inet6 => network::inet6(raw, out)?,
        ColumnType::Any => any::encode(raw, form, out)?,
    }
    Ok(())
}

/// Appends the normalized form of a key value. Two values have the same form only if the server considers
/// them equal. The converse holds if [`ColumnType::is_certain`] is true for both.
pub(crate) fn key_form(kind: &ColumnType, cell: &[u8], out: &mut Vec<u8>) {
    match kind {
        ColumnType::Text(text) => match &text.collation {
            Some(collation) => collation.form(text.fixed, cell, out),
            None => out.extend_from_slice(cell),
        },
        // Negative zero equals positive zero.
        ColumnType::Float { .. } | ColumnType::Double { .. } if number::is_zero(cell) => {
            out.extend(cell.iter().map(|_| 0))
        }
        _ => out.extend_from_slice(cell),
    }
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a number out of range")
}

#[cfg(test)]
mod tests;
