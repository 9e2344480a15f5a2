//! Encodes numbers that SQLite stores exactly: 64-bit integers, and reals with at most 15 digits.
//!
//! Invariant: a larger integer or a number with more digits is rejected, and never rounded to a real. See
//! "Floating point numbers" in the SQLite documentation.

use oncesink_engine::Reason;
use oncesink_sql::value::{self, ConversionError, Decimal};

use crate::types::DecimalBounds;

/// The number of significant decimal digits that a 64-bit float always preserves.
const REAL_DIGITS: i64 = 15;

/// Parses a signed integer that must fit into `bits` bits.
pub(super) fn within(raw: &str, bits: u8) -> Result<i64, ConversionError> {
    let number = value::integer::<i64>(&value::number(raw)?)?;
    let beyond = i64::BITS - u32::from(bits).min(i64::BITS);
    // A number fits if truncating and sign-extending it leaves it unchanged.
    if number << beyond >> beyond == number { Ok(number) } else { Err(out_of_range()) }
}

/// Appends a number as an integer or a real, provided that it reads back as the same number.
pub(super) fn exact(
    raw: &str,
    bounds: Option<DecimalBounds>,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let text = value::number(raw)?;
    let decimal = value::decimal(&text)?;
    if let Some(DecimalBounds { precision, scale }) = bounds {
        decimal.within(i64::from(precision) - i64::from(scale), i64::from(scale))?;
    }
    let Some((high, low)) = fraction(&decimal) else {
        super::integer(value::integer(&text)?, out);
        return Ok(());
    };
    if high.saturating_add(low) > REAL_DIGITS {
        return Err(ConversionError::new(Reason::Inexact, "a number with more digits than a real keeps"));
    }
    let real = value::double(&text)?;
    if !real.is_normal() {
        return Err(out_of_range());
    }
    super::real(real, out);
    Ok(())
}

/// Returns whether JSON is a whole number that is written as a real, such as `10.00` or `1e3`, and has no more
/// digits than a real preserves.
pub(super) fn is_whole_real(raw: &str) -> bool {
    let Some(decimal) = Decimal::parse(raw) else { return false };
    let fits = decimal.integer_digits().is_none_or(|digits| digits <= REAL_DIGITS);

    raw.contains(['.', 'e', 'E']) && fraction(&decimal).is_none() && fits
}

/// Returns the numbers of digits before and after the decimal point, or `None` for a whole number.
fn fraction(decimal: &Decimal<'_>) -> Option<(i64, i64)> {
    let (high, low) = (decimal.integer_digits()?, decimal.fraction_digits()?);
    (low > 0).then_some((high, low))
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a number out of range")
}
