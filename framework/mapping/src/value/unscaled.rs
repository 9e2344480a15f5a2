//! Decodes numbers that are sent as bytes.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use num_bigint::{BigInt, BigUint};
use oncesink_engine::Reason;

use super::{ColumnReadOptions, ConversionError, Value, ValueInterpretation, bytes};

/// The maximum length of a number in bytes, which gives nearly 20,000 digits. It is limited because the
/// conversion to digits takes quadratic time.
pub(crate) const BYTES_MAX: usize = 8192;
/// A larger scale than this is written as an exponent, so that a short record cannot produce a long text.
const ZEROS_MAX: usize = 100;

fn base64(raw: &str) -> Result<Vec<u8>, ConversionError> {
    match bytes(raw, &ColumnReadOptions { reading: Some(ValueInterpretation::Base64), zone: None })? {
        bytes if bytes.len() > BYTES_MAX => {
            Err(ConversionError::new(Reason::OutOfRange, "a number of more than 8192 bytes"))
        }
        bytes => Ok(bytes),
    }
}

/// Returns the digits of a decimal whose unscaled value is a big-endian two's complement integer in base64.
pub(crate) fn decimal(raw: &str, scale: i32) -> Result<String, ConversionError> {
    let bytes = base64(raw)?;
    if bytes.is_empty() {
        return Err(ConversionError::new(Reason::NotANumber, "a decimal without bytes"));
    }
    Ok(scaled(&BigInt::from_signed_bytes_be(&bytes).to_string(), scale))
}

/// Returns the unscaled value of a decimal without allocating. Returns `None` if it is not a valid number of
/// at most 64 bits, and [`decimal`] then has to read it.
#[inline]
pub(crate) fn small(value: Value<'_>) -> Option<i64> {
    // An Avro `fixed` pads a small number to its full size.
    let mut buffer = [0; 32];
    let bytes = match value {
        Value::Bytes(bytes) if bytes.len() <= buffer.len() => bytes,
        _ => {
            let length = STANDARD.decode_slice(value.as_text()?, &mut buffer).ok()?;
            &buffer[..length]
        }
    };
    let (first, rest) = bytes.split_first()?;
    rest.iter().try_fold(i64::from(first.cast_signed()), |high, byte| {
        Some(high.checked_mul(256)? | i64::from(*byte))
    })
}

/// Inserts a decimal point before the last `scale` digits of an integer.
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

/// Decodes a little-endian bit string from base64.
pub(crate) fn bits(raw: &str) -> Result<BigUint, ConversionError> {
    Ok(BigUint::from_bytes_le(&base64(raw)?))
}

/// Returns the digits of a big-endian integer, as Kafka's Java serializers write it.
pub(crate) fn big_endian(bytes: &[u8]) -> Result<String, ConversionError> {
    match bytes.len() {
        1 | 2 | 4 | 8 => Ok(BigInt::from_signed_bytes_be(bytes).to_string()),
        _ => Err(ConversionError::new(
            Reason::NotANumber,
            "a value that is not an integer of 1, 2, 4 or 8 bytes",
        )),
    }
}
