//! Detects valid JSON that `jsonb` rejects: U+0000, unpaired surrogates, and numbers outside the range of
//! `numeric`. A `json` column accepts all of these, because it stores text.
//!
//! This module changes nothing. A value that passes is sent as it was received.

use oncesink_sql::value::{ConversionError, Decimal, null_character, unicode};

use super::numeric;

/// Checks that the server will accept this value in a `jsonb` column.
pub(super) fn check(raw: &str) -> Result<(), ConversionError> {
    let bytes = raw.as_bytes();
    let (escape, exponent) = scan(bytes);
    if escape {
        escapes(bytes)?;
    }
    if exponent || bytes.len() > 16_383 {
        numbers(raw)?;
    }
    Ok(())
}

/// Returns whether the text has a backslash, and whether an `e` follows a digit. Only an exponent or
/// thousands of digits can exceed the range of `numeric`, and that pair is rare outside numbers. The loop has
/// no branches or early exit, so that it can be vectorized.
fn scan(bytes: &[u8]) -> (bool, bool) {
    let after = bytes.get(1..).unwrap_or_default();
    bytes.iter().zip(after).fold((false, false), |(escape, exponent), (byte, next)| {
        let pair = byte.is_ascii_digit() & (*next | 0x20 == b'e');
        (escape | (*byte == b'\\'), exponent | pair)
    })
}

/// Checks the escape sequences. It need not track strings, because JSON has no backslashes outside them.
fn escapes(mut bytes: &[u8]) -> Result<(), ConversionError> {
    while let Some(at) = bytes.iter().position(|byte| *byte == b'\\') {
        let escape = bytes.get(at..).unwrap_or_default();
        bytes = match escape {
            [_, b'u', ..] => match unicode(escape)? {
                ('\0', _) => return Err(null_character()),
                (_, rest) => rest,
            },
            [_, _, rest @ ..] => rest,
            _ => &[],
        };
    }
    Ok(())
}

fn numbers(raw: &str) -> Result<(), ConversionError> {
    let bytes = raw.as_bytes();
    let mut at = 0;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'"' => at = string_end(bytes, at),
            b'-' | b'0'..=b'9' => {
                let end = number_end(bytes, at);
                if let Some(number) = raw.get(at..end).and_then(Decimal::parse) {
                    numeric::check(&number, None)?;
                }
                at = end;
            }
            _ => at += 1,
        }
    }
    Ok(())
}

/// Returns the position after the closing quote of the string that starts at `at`.
fn string_end(bytes: &[u8], mut at: usize) -> usize {
    at += 1;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'"' => return at + 1,
            b'\\' => at += 2,
            _ => at += 1,
        }
    }
    at
}

fn number_end(bytes: &[u8], at: usize) -> usize {
    let number = |byte: &u8| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E');
    let length = bytes.get(at..).unwrap_or_default().iter().take_while(|byte| number(byte)).count();
    at + length
}
