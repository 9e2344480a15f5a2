//! Booleans that are written as digits.

use super::{ConversionError, boolean};

/// Does the same as [`boolean`], and also accepts 0 and 1 as a number or a string, as MySQL's tools send
/// them.
pub fn boolean_or_digit(raw: &str) -> Result<bool, ConversionError> {
    match raw {
        "1" | "\"1\"" => Ok(true),
        "0" | "\"0\"" => Ok(false),
        _ => boolean(raw),
    }
}
