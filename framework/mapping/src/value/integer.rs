//! Parses integers in any notation, including 1.0 and 1e2.
//!
//! Invariant: a fraction is an error, and is never truncated.

use oncesink_engine::Reason;

use super::{ConversionError, decimal};

/// Parses the result of [`super::number`] as an integer of type `T`.
///
/// # Errors
/// Fails if the text is not a number, has a fraction or is out of range.
pub fn integer<T: TryFrom<i128>>(text: &str) -> Result<T, ConversionError> {
    let value = match parse_plain(text.as_bytes()) {
        Some(value) => i128::from(value),
        None => parse_general(text)?,
    };
    T::try_from(value).map_err(|_| out_of_range())
}

/// Fast path: parses a plain integer of up to 18 digits, which cannot overflow.
fn parse_plain(bytes: &[u8]) -> Option<i64> {
    let (sign, digits) = match bytes {
        [b'-', digits @ ..] => (-1, digits),
        digits => (1, digits),
    };
    if digits.is_empty() || digits.len() > 18 {
        return None;
    }
    let mut value = 0i64;
    for digit in digits {
        if !digit.is_ascii_digit() {
            return None;
        }
        value = value * 10 + i64::from(digit - b'0');
    }
    Some(sign * value)
}

fn parse_general(text: &str) -> Result<i128, ConversionError> {
    let decimal = decimal(text)?;
    let (Some(high), Some(low)) = (decimal.integer_digits(), decimal.fraction_digits()) else {
        return Ok(0);
    };
    if low > 0 {
        return Err(ConversionError::new(Reason::Inexact, "a number with a fraction"));
    }
    // An unsigned 64-bit integer has at most 20 digits.
    if high > 20 {
        return Err(out_of_range());
    }
    let size = (0..high).rev().fold(0i128, |size, power| size * 10 + i128::from(decimal.digit(power)));
    Ok(if decimal.negative { -size } else { size })
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a number out of range")
}
