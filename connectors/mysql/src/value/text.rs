//! Encodes text and binary values.
//!
//! Invariants: lengths are checked here, in the column's own unit. The server would silently trim spaces
//! beyond the length of a VARCHAR, and pad a BINARY with zeros. A text is encoded as the server stores it.

use oncesink_engine::Reason;
use oncesink_sql::value::{ConversionError, TextColumnLimits, ValueInterpretation};

use crate::types::{ColumnType, TextColumn, trimmed};

pub(super) fn text(
    column: &TextColumn,
    raw: &str,
    reading: Option<ValueInterpretation>,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let start = out.len();
    TextColumnLimits { limit: column.characters, null_character: true }.append(raw, reading, out)?;
    check(column, out.get(start..).unwrap_or_default())?;

    drop_padding(column, start, out);
    Ok(())
}

/// Removes the trailing spaces of the text that begins at `start`, if the column is a CHAR. The server stores
/// the text without them, so under a NO PAD collation a padded key would not find its own row.
pub(super) fn drop_padding(column: &TextColumn, start: usize, out: &mut Vec<u8>) {
    if column.fixed {
        let length = trimmed(out.get(start..).unwrap_or_default()).len();
        out.truncate(start + length);
    }
}

/// Checks that the column's character set has all characters of a text, and that its bytes fit into the
/// column.
pub(super) fn check(column: &TextColumn, text: &[u8]) -> Result<(), ConversionError> {
    column.charset.check(text)?;
    if let Some(limit) = column.bytes
        && column.charset.bytes(text).is_some_and(|bytes| bytes as u64 > limit)
    {
        return Err(ConversionError::new(Reason::TooLong, "a text longer than the column"));
    }
    Ok(())
}

pub(super) fn bytes(kind: &ColumnType, bytes: &[u8], out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let length = bytes.len() as u64;
    let fault = match kind {
        ColumnType::Binary(exactly) if length < u64::from(*exactly) => {
            // The server would pad the value with bytes that the record does not have.
            Some(too_short(*exactly))
        }
        ColumnType::Binary(limit) if length > u64::from(*limit) => Some(too_long()),
        ColumnType::Bytes(limit) if length > *limit => Some(too_long()),
        _ => None,
    };
    match fault {
        Some(fault) => Err(fault),
        None => {
            out.extend_from_slice(bytes);
            Ok(())
        }
    }
}

#[cold]
fn too_short(length: u32) -> ConversionError {
    let what = format!(
        "a value shorter than the column (if its source drops trailing zero bytes, as a binary log does, set \
         pad_to = {length}; a truncated value would then become another one)"
    );
    ConversionError::new(Reason::WrongType, what)
}

fn too_long() -> ConversionError {
    ConversionError::new(Reason::TooLong, "a value longer than the column")
}
