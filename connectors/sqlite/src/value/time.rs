//! Formats dates and times as ISO 8601 text. All values of a column have the same width, so they sort
//! chronologically.

use oncesink_engine::Reason;
use oncesink_sql::value::{ConversionError, time_text};

use super::TEXT;

/// Appends a date in the form `2026-11-30`.
pub(super) fn date(days: i64, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    out.push(TEXT);
    time_text::date(days, out).ok_or_else(out_of_range)
}

/// Appends a time of day in the form `23:59:59.123456`.
pub(super) fn time_of_day(micros: i64, digits: u8, out: &mut Vec<u8>) {
    out.push(TEXT);
    time_text::time_of_day(micros, digits, out);
}

/// Appends a date and time in the form `2026-11-30T23:59:59.123456`.
pub(super) fn wall(micros: i64, digits: u8, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    out.push(TEXT);
    time_text::date_and_time(micros, b'T', digits, out).ok_or_else(out_of_range)
}

/// Appends a point in time in the form `2026-11-30T23:59:59.123456Z`.
pub(super) fn instant(micros: i64, digits: u8, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    wall(micros, digits, out)?;
    out.push(b'Z');
    Ok(())
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a time outside the years 1 to 9999 (use a text column)")
}
