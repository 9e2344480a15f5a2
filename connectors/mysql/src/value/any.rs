//! Encodes a value for an untyped parameter, as a tag byte for its JSON type followed by its text.

use oncesink_sql::value::{self, ColumnReadOptions, ConversionError, TextColumnLimits};

use super::number;
use crate::catalog::DecimalBounds;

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
            return Err(ConversionError {
                what: format!("{} (without as = \"json-text\")", value::shape(raw)).into(),
                ..value::wrong_type(raw)
            });
        }
        _ => {
            out.push(TEXT);
            TextColumnLimits { limit: None, null_character: true }.append(raw, form.reading, out)?;
        }
    }
    Ok(())
}

/// Returns the SQL type to cast an encoded value to, and its text. Numbers are cast to exact types, because
/// text or floats would be added as doubles.
pub(crate) fn typed(cell: &[u8]) -> (String, &[u8]) {
    const WHOLE_MAX: usize = 18;
    let Some((&NUMBER, digits)) = cell.split_first() else {
        return ("CHAR".to_owned(), cell.get(1..).unwrap_or_default());
    };
    match digits.iter().rev().position(|digit| *digit == b'.') {
        None if digits.len() <= WHOLE_MAX => ("SIGNED".to_owned(), digits),
        scale => (format!("DECIMAL(65,{})", scale.unwrap_or(0)), digits),
    }
}
