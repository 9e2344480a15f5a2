//! Encodes decimals exactly, in the format of `numeric_send` (see src/backend/utils/adt/numeric.c). It has
//! the digit count, weight, sign and display scale, followed by base-10,000 digits. Each is a big-endian
//! 16-bit word.
//!
//! Invariants: a value that the column would round is rejected. The display scale is the one in the record,
//! as it would be if the number were sent as text.

use oncesink_sql::value::{ConversionError, Decimal, ScaledDecimal};

use crate::types::NumericBounds;

/// The maximum number of digits before the decimal point of a `numeric`.
const INTEGER_DIGITS_MAX: i64 = 131_072;
/// The maximum number of digits after the decimal point of a `numeric`.
const FRACTION_DIGITS_MAX: i64 = 16_383;
const NEGATIVE: u16 = 0x4000;
/// The number of decimal digits in one base-10,000 digit.
const GROUP: i64 = 4;

/// Appends a number, or fails if the column cannot hold it exactly.
pub(super) fn encode(
    value: Decimal<'_>,
    bounds: Option<NumericBounds>,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    check(&value, bounds)?;
    let scale = value.written_scale().min(FRACTION_DIGITS_MAX) as u16;
    let (Some(high), Some(low)) = (value.integer_digits(), value.fraction_digits()) else {
        header(0, 0, 0, scale, out);
        return Ok(());
    };
    let weight = (high - 1).div_euclid(GROUP);
    let last = (-low).div_euclid(GROUP);
    let sign = if value.negative { NEGATIVE } else { 0 };
    header((weight - last + 1) as u16, weight as i16, sign, scale, out);
    for group in (last..=weight).rev() {
        let lowest = group * GROUP;
        let digit = (lowest..lowest + GROUP)
            .rev()
            .fold(0u16, |digit, power| digit * 10 + u16::from(value.digit(power)));
        out.extend_from_slice(&digit.to_be_bytes());
    }
    Ok(())
}

/// Appends a scaled integer using arithmetic only. Returns `None` if that would overflow, or if the column
/// may not hold the value.
pub(super) fn scaled(value: ScaledDecimal, bounds: Option<&NumericBounds>, out: &mut Vec<u8>) -> Option<()> {
    const BASE: u64 = 10_000;
    if bounds.is_some_and(|bounds| !value.fits(bounds.precision, bounds.scale)) {
        return None;
    }
    // Shift the value so that the decimal point falls between two base-10,000 digits.
    let mut rest =
        value.unscaled().unsigned_abs().checked_mul([1, 1000, 100, 10][usize::from(value.scale() % 4)])?;
    let mut weight = if rest == 0 { 0 } else { -1 - i16::from(value.scale().div_ceil(4)) };
    let (mut digits, mut count) = (0_u128, 0_u16);
    while rest > 0 {
        digits = digits >> 16 | u128::from(rest % BASE) << 112;
        count += u16::from(digits != 0);
        (rest, weight) = (rest / BASE, weight + 1);
    }
    header(count, weight, if value.unscaled() < 0 { NEGATIVE } else { 0 }, value.scale().into(), out);
    out.extend_from_slice(&digits.to_be_bytes()[..2 * usize::from(count)]);
    Some(())
}

/// Checks that a `numeric` with these bounds, or without any, holds the value exactly.
pub(super) fn check(value: &Decimal<'_>, bounds: Option<NumericBounds>) -> Result<(), ConversionError> {
    let (integer_max, fraction_max) = match bounds {
        Some(NumericBounds { precision, scale }) => (precision - scale, scale),
        None => (INTEGER_DIGITS_MAX, FRACTION_DIGITS_MAX),
    };
    value.within(integer_max, fraction_max)
}

/// The position of the display scale, in which equal numbers may differ.
const SCALE: std::ops::Range<usize> = 6..8;

/// Appends the number with its display scale set to zero, so that equal numbers have equal bytes.
pub(super) fn key_form(encoded: &[u8], out: &mut Vec<u8>) {
    let start = out.len();
    out.extend_from_slice(encoded);
    if let Some(scale) = out.get_mut(start + SCALE.start..start + SCALE.end) {
        scale.fill(0);
    }
}

fn header(digits: u16, weight: i16, sign: u16, scale: u16, out: &mut Vec<u8>) {
    let words = [digits.to_be_bytes(), weight.to_be_bytes(), sign.to_be_bytes(), scale.to_be_bytes()];
    out.extend_from_slice(words.as_flattened());
}
