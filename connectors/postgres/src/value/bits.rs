//! Encodes bit strings in the format of `bit_send`: the number of bits, and then the bits from left to right.
//! The last byte is padded with zeros.
//!
//! Invariant: a string is never truncated or padded to the length of its column.

use oncesink_engine::Reason;
use oncesink_sql::value::{self, ConversionError};

/// Appends a value for a `bit(n)` column, which needs exactly `length` bits.
pub(super) fn exactly(text: &str, length: Option<u32>, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    match length {
        Some(length) if text.len() > length as usize => Err(too_long()),
        Some(length) if text.len() < length as usize => {
            Err(ConversionError::new(Reason::WrongType, "a string with fewer bits than the column"))
        }
        _ => encode(text, out),
    }
}

/// Appends an unsigned integer for a `bit(n)` column, as a cast would. It must fit into `length` bits.
pub(super) fn number(raw: &str, length: u32, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    let digits = format!("{:b}", value::integer::<u64>(&value::number(raw)?)?);
    let Some(zeros) = (length as usize).checked_sub(digits.len()) else {
        return Err(ConversionError::new(Reason::OutOfRange, "a number out of range"));
    };

    encode(&("0".repeat(zeros) + &digits), out)
}

/// Appends a value for a `varbit(n)` column, which holds at most `limit` bits.
pub(super) fn at_most(text: &str, limit: Option<u32>, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    if limit.is_some_and(|limit| text.len() > limit as usize) { Err(too_long()) } else { encode(text, out) }
}

fn encode(text: &str, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    if !text.bytes().all(|digit| matches!(digit, b'0' | b'1')) {
        return Err(ConversionError::new(Reason::WrongType, "a string with characters other than 0 and 1"));
    }
    out.extend_from_slice(&(text.len() as i32).to_be_bytes());
    for eight in text.as_bytes().chunks(8) {
        let byte = eight.iter().fold(0, |byte: u8, digit| byte << 1 | (digit - b'0'));
        out.push(byte << (8 - eight.len()));
    }
    Ok(())
}

fn too_long() -> ConversionError {
    ConversionError::new(Reason::TooLong, "a string with more bits than the column")
}
