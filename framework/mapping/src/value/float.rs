//! Parses 32-bit and 64-bit floats.
//!
//! Invariant: a number is accepted for a `real` only if Postgres would print the stored float as the same
//! number, or if the text is how Java prints that float. A `double` is the nearest float, as is usual for JSON.
//! A number never becomes infinite, and only zero becomes zero.

use std::fmt::Write;

use oncesink_engine::Reason;

use super::{ConversionError, Decimal, decimal};

/// Parses a number as the nearest 64-bit float.
///
/// # Errors
/// Fails if the text is not a number, or if the number would overflow to infinity or underflow to zero.
pub fn double(text: &str) -> Result<f64, ConversionError> {
    let exact = decimal(text)?;
    let value: f64 = text.parse().map_err(|_| not_a_number())?;
    if value.is_infinite() || (value == 0.0 && !exact.is_zero()) {
        return Err(out_of_range());
    }
    Ok(value)
}

/// Returns whether a text is a whole number that no 64-bit float holds, and that is not how one is printed.
pub(crate) fn is_changed_by_double(text: &str) -> bool {
    const EXACT_DIGITS: i64 = 15;
    const PRINTED_DIGITS_MAX: usize = 17;

    let Some(number) = Decimal::parse(text) else { return false };
    let is_long_and_whole = number.integer_digits().is_some_and(|digits| digits > EXACT_DIGITS)
        && number.fraction_digits() <= Some(0);
    let Some(Ok(value)) = is_long_and_whole.then(|| double(text)) else { return false };

    let rounded = (0..PRINTED_DIGITS_MAX).map(|digits| format!("{value:.digits$e}"));
    let mut forms = [format!("{value:e}"), format!("{value:.0}")].into_iter().chain(rounded);
    !forms.any(|form| Decimal::parse(&form).as_ref() == Some(&number))
}

/// Returns whether a text is a number that is read back from a 64-bit float as the same number. This is
/// stricter than [`is_changed_by_double`]: it covers fractions, and only the shortest form of the float
/// counts.
pub(crate) fn double_keeps_digits(text: &str) -> bool {
    let mut buffer = ryu::Buffer::new();
    double(text).is_ok_and(|value| Decimal::parse(buffer.format_finite(value)) == Decimal::parse(text))
}

/// Returns the 32-bit float that Postgres prints as this number, or that Java prints as this text.
///
/// # Errors
/// Fails if the text is not a number, is out of range, or has more digits than a 32-bit float keeps.
pub fn real(text: &str) -> Result<f32, ConversionError> {
    let exact = decimal(text)?;
    let value: f32 = text.parse().map_err(|_| not_a_number())?;
    if value.is_infinite() || (value == 0.0 && !exact.is_zero()) {
        return Err(out_of_range());
    }
    if value == 0.0 || postgres_prints_as(value, &exact) || old_java_prints_as(value, text) {
        return Ok(value);
    }
    Err(ConversionError::new(Reason::Inexact, "a number with more digits than a real keeps"))
}

/// Returns whether Postgres prints the float as this number. Postgres prints the shortest number that parses
/// back to the float, and resolves ties to an even digit. Unlike other implementations, it never prints a
/// number that lies halfway between two floats (STRICTLY_SHORTEST is off in src/common/f2s.c).
fn postgres_prints_as(value: f32, number: &Decimal<'_>) -> bool {
    let mut buffer = ryu::Buffer::new();
    let shortest = buffer.format_finite(value);
    if !is_halfway(value, shortest) {
        return Decimal::parse(shortest).as_ref() == Some(number);
    }
    (0..DIGITS_MAX)
        .find_map(|digits| format_with_digits(value, digits))
        .is_some_and(|text| Decimal::parse(text.as_str()).as_ref() == Some(number))
}

/// Returns whether the text is one of the longer forms of `Float.toString` before Java 19. Each is the float
/// itself, shortened to at most nine digits.
///
/// The notation must be Java's too. Otherwise the integer 2147483650 would pass for 2.14748365E9, which stands
/// for the float 2147483648.
fn old_java_prints_as(value: f32, text: &str) -> bool {
    let magnitude = text.trim_start_matches('-');
    let Some((mantissa, exponent)) = magnitude.split_once('E') else { return false };
    let Some((whole, fraction)) = mantissa.split_once('.') else { return false };
    if whole.len() != 1 || fraction.len() >= DIGITS_MAX || exponent.starts_with('+') {
        return false;
    }

    let integer = value.abs() as u128;
    let printed = if (10_000_000..1 << 63).contains(&integer) {
        // Java rounds such a float to the largest power of ten within a quarter of the gap to the next float.
        let quarter_gap = (1_u128 << integer.ilog2()) >> (f32::MANTISSA_DIGITS + 1);
        let unit = 10_u128.pow(quarter_gap.checked_ilog10().unwrap_or(0));
        ((integer + unit / 2) / unit * unit).to_string()
    } else if (1 << 82..1 << 86).contains(&integer) {
        // In this range, Java may fail to round the eighth digit up.
        (integer - integer % 10_u128.pow(integer.ilog10() - 7)).to_string()
    } else if value.is_subnormal() || value.to_bits().trailing_zeros() >= f32::MANTISSA_DIGITS - 1 {
        // Powers of two and the smallest floats can get further digits.
        format!("{:.*e}", fraction.len(), value.abs())
    } else {
        return false;
    };
    Decimal::parse(&printed) == Decimal::parse(magnitude)
}

/// Returns the shortest text that [`real`] accepts for this float.
pub(crate) fn shortest(value: f32) -> Option<String> {
    let longer = (0..DIGITS_MAX).map(|digits| format!("{value:.digits$e}"));
    std::iter::once(ryu::Buffer::new().format(value).to_owned())
        .chain(longer)
        .find(|text| real(text) == Ok(value))
}

/// The number of digits that distinguishes every 32-bit float from its neighbours.
const DIGITS_MAX: usize = 9;

/// Formats a float with `digits + 1` significant digits. Returns `None` if the result does not parse back to
/// the float, or lies halfway to another float.
fn format_with_digits(value: f32, digits: usize) -> Option<StackString> {
    let mut text = StackString::default();
    write!(text, "{value:.digits$e}").ok()?;
    let fits = text.as_str().parse() == Ok(value) && !is_halfway(value, text.as_str());
    fits.then_some(text)
}

/// Returns whether a number lies exactly halfway between this float and a neighbour. Such a number has 25
/// significant bits, so a double holds it exactly.
fn is_halfway(value: f32, text: &str) -> bool {
    let middle = |neighbour: f32| (f64::from(value) + f64::from(neighbour)) / 2.0;
    text.parse::<f64>().is_ok_and(|read| read == middle(value.next_up()) || read == middle(value.next_down()))
}

fn not_a_number() -> ConversionError {
    ConversionError::new(Reason::NotANumber, "a string that is not a number")
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a number out of range")
}

/// A small text buffer on the stack, so that formatting a float does not allocate.
#[derive(Default)]
struct StackString {
    bytes: [u8; 32],
    len: usize,
}

impl StackString {
    fn as_str(&self) -> &str {
        std::str::from_utf8(self.bytes.get(..self.len).unwrap_or_default()).unwrap_or_default()
    }
}

impl Write for StackString {
    fn write_str(&mut self, text: &str) -> std::fmt::Result {
        let end = self.len + text.len();
        self.bytes.get_mut(self.len..end).ok_or(std::fmt::Error)?.copy_from_slice(text.as_bytes());
        self.len = end;
        Ok(())
    }
}
