//! Parses amounts and scores. A number that Redis would have to round is an error.

use oncesink_engine::Reason;
use oncesink_mapping::value::{self, ConversionError, Decimal};

use crate::operation::{EXPIRY_MAX, Expiry};

/// The number of significant digits that distinguishes every 64-bit float from its neighbours.
const DIGITS_MAX: usize = 17;

fn text(bytes: &[u8]) -> Result<&str, ConversionError> {
    let text = std::str::from_utf8(bytes).ok().filter(|text| Decimal::parse(text).is_some());
    text.ok_or(ConversionError::new(Reason::NotANumber, "not a number"))
}

pub(crate) fn integer(bytes: &[u8]) -> Result<i64, ConversionError> {
    value::integer(text(bytes)?)
}

/// Parses a time to live in seconds. Zero and negative numbers are errors, because some producers mean
/// "never" by them and others "now".
pub(crate) fn time_to_live(bytes: &[u8]) -> Result<Expiry, ConversionError> {
    let seconds = value::double(text(bytes)?)?;
    if !(0.001..=EXPIRY_MAX.as_secs_f64()).contains(&seconds) {
        return Err(ConversionError::new(Reason::OutOfRange, "not between 1 ms and 36500 days"));
    }
    Ok(Expiry::After((seconds * 1000.0).round() as u64))
}

/// Parses a float. The text must be what printing that float gives, with some number of digits.
pub(crate) fn score(bytes: &[u8]) -> Result<f64, ConversionError> {
    let what = "not a number (for a time, set as = \"epoch-ms\")";
    let text = text(bytes).map_err(|fault| ConversionError::new(fault.reason, what))?;
    let (score, exact) = (value::double(text)?, value::decimal(text)?);
    if score.is_subnormal() {
        return Err(ConversionError::new(Reason::OutOfRange, "a number out of range"));
    }
    let is_exact = |printed: String| Decimal::parse(&printed) == Some(exact);
    if is_exact(format!("{score:e}"))
        || is_exact(format!("{score:.*e}", DIGITS_MAX - 1))
        || is_exact(format!("{score:.0}"))
    {
        return Ok(score);
    }
    Err(ConversionError::new(Reason::Inexact, "a number with more digits than a score keeps"))
}
