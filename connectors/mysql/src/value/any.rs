//! Encodes a value for an untyped parameter, as a tag byte for its JSON type followed by its text.

use oncesink_sql::value::{self, ColumnReadOptions, ConversionError, TextColumnLimits};

use super::number;
use crate::types::DecimalBounds;

const NUMBER: u8 = b'n';
const TEXT: u8 = b't';

pub(super) fn encode(raw: &str, form: &ColumnReadOptions, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    match raw.as_bytes().first().filter(|_| form.reading.is_none()) {
        Some(b't') => out.extend([NUMBER, b'1']),
        Some(b'f') => out.extend([NUMBER, b'0']),
        Some(b'-' | b'0'..=b'9') => {
            out.push(NUMBER);
            number::decimal(raw, DecimalBounds { precision: 65, scale: 30 }, false, out)?;
        }
        Some(b'{' | b'[') => {
            let what = format!("{} (without as = \"json-text\")", value::shape(raw));
            return Err(ConversionError::new(value::wrong_type(raw).reason, what));
        }
        _ => {
            out.push(TEXT);
            TextColumnLimits { limit: None, null_character: true }.append(raw, form.reading, out)?;
        }
    }
    Ok(())
}

/// The kinds of value that a prepared statement tells apart.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum ValueKind {
    Null,
    Integer,
    Decimal,
    String,
}

/// Returns the kind of an encoded value.
pub(crate) fn kind(cell: &[u8]) -> ValueKind {
    const WHOLE_MAX: usize = 18;
    match cell.split_first() {
        Some((&NUMBER, digits)) if digits.len() <= WHOLE_MAX && !digits.contains(&b'.') => ValueKind::Integer,
        Some((&NUMBER, _)) => ValueKind::Decimal,
        _ => ValueKind::String,
    }
}

/// Returns the SQL type to cast an encoded value to, and its text. Numbers are cast to exact types, because
/// text or floats would be added as doubles.
pub(crate) fn typed(cell: &[u8]) -> (String, &[u8]) {
    let text = cell.get(1..).unwrap_or_default();
    let type_name = match kind(cell) {
        ValueKind::Integer => "SIGNED".to_owned(),
        ValueKind::Decimal => {
            let scale = text.iter().rev().position(|digit| *digit == b'.');
            format!("DECIMAL(65,{})", scale.unwrap_or(0))
        }
        ValueKind::Null | ValueKind::String => "CHAR".to_owned(),
    };
    (type_name, text)
}
