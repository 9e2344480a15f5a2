//! Encodes JSON documents. MariaDB stores the text, but MySQL parses it and stores each number as a 64-bit
//! integer or a double.
//!
//! This module changes nothing. A document that passes is sent as it was received.

use oncesink_engine::Reason;
use oncesink_sql::value::{self, ConversionError, Decimal};

/// The number of significant decimal digits that a 64-bit float always preserves.
const DOUBLE_DIGITS: i64 = 15;

pub(super) fn document(raw: &str, native: bool, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    if native {
        numbers(raw)?;
    }
    out.extend_from_slice(raw.as_bytes());
    Ok(())
}

/// Checks that MySQL will preserve every number in a document.
fn numbers(raw: &str) -> Result<(), ConversionError> {
    let bytes = raw.as_bytes();
    let mut at = 0;
    while let Some(byte) = bytes.get(at) {
        match byte {
            b'"' => at = string_end(bytes, at),
            b'-' | b'0'..=b'9' => {
                let end = number_end(bytes, at);
                survives(raw.get(at..end).unwrap_or_default())?;
                at = end;
            }
            _ => at += 1,
        }
    }
    Ok(())
}

fn survives(text: &str) -> Result<(), ConversionError> {
    let Some(decimal) = Decimal::parse(text) else { return Ok(()) };
    let (Some(high), Some(low)) = (decimal.integer_digits(), decimal.fraction_digits()) else {
        return Ok(());
    };
    let written_whole = !text.bytes().any(|byte| matches!(byte, b'.' | b'e' | b'E'));
    if written_whole && (value::integer::<i64>(text).is_ok() || value::integer::<u64>(text).is_ok()) {
        return Ok(());
    }
    let double = value::double(text)?;
    if high.saturating_add(low) > DOUBLE_DIGITS && !is_written(&decimal, double) {
        return Err(ConversionError::new(
            Reason::Inexact,
            "a JSON document with a number that has more digits than a double keeps",
        ));
    }
    if double.is_normal() { Ok(()) } else { Err(super::out_of_range()) }
}

/// Returns whether a number is a double that was printed with the 16 or 17 digits that identify it.
fn is_written(decimal: &Decimal<'_>, double: f64) -> bool {
    [15, 16].into_iter().any(|precision| {
        let written = format!("{double:.precision$e}");
        Decimal::parse(&written).is_some_and(|written| written == *decimal)
    })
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
