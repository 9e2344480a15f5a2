//! Encodes integers as eight bytes that sort in numeric order, decimals as canonical text, and floats as
//! their bits.
//!
//! Invariant: the server never has to round. The fractional digits for a decimal or a `float(m,d)` are
//! checked here, because the server would drop extra ones with only a note.

use oncesink_engine::Reason;
use oncesink_sql::value::{self, ConversionError, Decimal};

use super::out_of_range;
use crate::types::DecimalBounds;

pub(super) fn signed(value: i64, out: &mut Vec<u8>) {
    // Flip the sign bit, so that the bytes sort in numeric order.
    out.extend_from_slice(&(value ^ i64::MIN).to_be_bytes());
}

pub(super) fn unsigned(value: u64, out: &mut Vec<u8>) {
    out.extend_from_slice(&value.to_be_bytes());
}

/// Parses a signed integer that must fit into `bits` bits.
pub(super) fn within(raw: &str, bits: u8) -> Result<i64, ConversionError> {
    let number = value::integer::<i64>(&value::number(raw)?)?;
    let beyond = i64::BITS - u32::from(bits).min(i64::BITS);
    // A number fits if truncating and sign-extending it leaves it unchanged.
    if number << beyond >> beyond == number { Ok(number) } else { Err(out_of_range()) }
}

/// Parses an unsigned integer that must fit into `bits` bits.
pub(super) fn natural(raw: &str, bits: u8) -> Result<u64, ConversionError> {
    let number = value::integer::<u64>(&value::number(raw)?)?;
    if number.checked_shr(u32::from(bits)).unwrap_or(0) == 0 { Ok(number) } else { Err(out_of_range()) }
}

/// Appends a `tinyint(1)` value, which is `true`, `false` or an 8-bit integer.
pub(super) fn boolean(raw: &str, is_unsigned: bool, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let truth = match raw {
        "true" => Some(1),
        "false" => Some(0),
        _ => None,
    };
    match (truth, is_unsigned) {
        (Some(truth), false) => signed(truth, out),
        (Some(truth), true) => unsigned(truth.unsigned_abs(), out),
        (None, false) => signed(within(raw, 8)?, out),
        (None, true) => unsigned(natural(raw, 8)?, out),
    }
    Ok(())
}

/// Parses a `bit(n)` value, which is an integer that fits or a string of exactly `bits` binary digits. A
/// single bit can also be `true` or `false`.
pub(super) fn bits(raw: &str, bits: u8) -> Result<u64, ConversionError> {
    match raw.as_bytes().first() {
        Some(b't') if bits == 1 => return Ok(1),
        Some(b'f') if bits == 1 => return Ok(0),
        Some(b'"') => {}
        _ => return natural(raw, bits),
    }
    let text = value::text(raw)?;
    if !text.bytes().all(|byte| matches!(byte, b'0' | b'1')) || text.is_empty() {
        return Err(ConversionError::new(Reason::WrongType, "a string that is not made of 0 and 1"));
    }
    if text.len() != usize::from(bits) {
        return Err(ConversionError::new(Reason::TooLong, "a string with the wrong number of bits"));
    }
    Ok(text.bytes().fold(0, |value, byte| value << 1 | u64::from(byte - b'0')))
}

/// Parses a year from 1901 to 2155, or 0 for the year 0000. MySQL would turn a two-digit year such as 70 into
/// 1970.
pub(super) fn year(raw: &str) -> Result<i64, ConversionError> {
    let year = value::integer::<i64>(&value::number(raw)?)?;
    if year == 0 || (1901..=2155).contains(&year) { Ok(year) } else { Err(out_of_range()) }
}

/// Appends a decimal in canonical form, without redundant zeros or a negative zero. It must be within the
/// bounds.
pub(super) fn decimal(
    raw: &str,
    bounds: DecimalBounds,
    unsigned: bool,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let text = value::number(raw)?;
    let decimal = value::decimal(&text)?;
    check(&decimal, Some(bounds), unsigned)?;
    let (Some(high), Some(low)) = (decimal.integer_digits(), decimal.fraction_digits()) else {
        out.push(b'0');
        return Ok(());
    };

    if decimal.negative {
        out.push(b'-');
    }
    let mut digits = |powers: std::ops::Range<i64>| {
        out.extend(powers.rev().map(|power| b'0' + decimal.digit(power)));
    };
    digits(0..high.max(1));
    if low > 0 {
        out.push(b'.');
        out.extend((-low..0).rev().map(|power| b'0' + decimal.digit(power)));
    }
    Ok(())
}

pub(super) fn float(
    raw: &str,
    bounds: Option<DecimalBounds>,
    unsigned: bool,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let text = value::number(raw)?;
    let value = value::real(&text)?;
    check(&value::decimal(&text)?, bounds, unsigned)?;
    out.extend_from_slice(&value.to_be_bytes());
    Ok(())
}

pub(super) fn double(
    raw: &str,
    bounds: Option<DecimalBounds>,
    unsigned: bool,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let text = value::number(raw)?;
    let value = value::double(&text)?;
    check(&value::decimal(&text)?, bounds, unsigned)?;
    out.extend_from_slice(&value.to_be_bytes());
    Ok(())
}

/// Returns whether the bits of a float are positive or negative zero.
pub(super) fn is_zero(bits: &[u8]) -> bool {
    bits.split_first().is_some_and(|(first, rest)| first & 0x7f == 0 && rest.iter().all(|byte| *byte == 0))
}

fn check(
    decimal: &Decimal<'_>,
    bounds: Option<DecimalBounds>,
    unsigned: bool,
) -> Result<(), ConversionError> {
    if unsigned && decimal.negative && !decimal.is_zero() {
        return Err(out_of_range());
    }
    match bounds {
        Some(DecimalBounds { precision, scale }) => {
            decimal.within(i64::from(precision) - i64::from(scale), i64::from(scale))
        }
        None => Ok(()),
    }
}
