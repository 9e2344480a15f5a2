//! Numbers that come as bytes.

use num_bigint::{BigInt, BigUint};
use oncesink_engine::Reason;

use super::{Fault, Form, Reading, bytes};

/// Making digits of bytes takes time by the square of their number. These are nearly 20,000 digits.
pub(crate) const BYTES_MAX: usize = 8192;
/// Beyond this scale an exponent stands for the zeros, so that a short record gives no long text.
const ZEROS_MAX: usize = 100;

fn base64(raw: &str) -> Result<Vec<u8>, Fault> {
    match bytes(raw, &Form { reading: Some(Reading::Base64), zone: None })? {
        bytes if bytes.len() > BYTES_MAX => {
            Err(Fault::new(Reason::OutOfRange, "a number of more than 8192 bytes"))
        }
        bytes => Ok(bytes),
    }
}

/// The digits of a decimal that a string holds as base64: unscaled, in two's complement, highest byte first.
pub(crate) fn decimal(raw: &str, scale: i32) -> Result<String, Fault> {
    let bytes = base64(raw)?;
    if bytes.is_empty() {
        return Err(Fault::new(Reason::NotANumber, "a decimal without bytes"));
    }
    Ok(scaled(&BigInt::from_signed_bytes_be(&bytes).to_string(), scale))
}

/// A whole number with a point in front of so many of its digits.
pub(crate) fn scaled(whole: &str, scale: i32) -> String {
    match usize::try_from(scale) {
        Ok(0) => whole.to_owned(),
        Ok(scale @ 1..=ZEROS_MAX) => {
            let (sign, digits) = whole.split_at(usize::from(whole.starts_with('-')));
            let mut text = format!("{sign}{digits:0>width$}", width = scale + 1);
            text.insert(text.len() - scale, '.');
            text
        }
        _ => format!("{whole}e{}", -i64::from(scale)),
    }
}

/// Bits that a string holds as base64, lowest byte first.
pub(crate) fn bits(raw: &str) -> Result<BigUint, Fault> {
    Ok(BigUint::from_bytes_le(&base64(raw)?))
}

/// The digits of a whole number as Java's serializers write it.
pub(crate) fn big_endian(bytes: &[u8]) -> Result<String, Fault> {
    match bytes.len() {
        1 | 2 | 4 | 8 => Ok(BigInt::from_signed_bytes_be(bytes).to_string()),
        _ => Err(Fault::new(Reason::NotANumber, "a value that is not an integer of 1, 2, 4 or 8 bytes")),
    }
}
