//! Formats dates and times for MySQL. They have exactly the column's number of fractional digits, so the
//! server never rounds.

use oncesink_engine::Reason;
use oncesink_sql::internal::time_zone::SessionZone;
pub(super) use oncesink_sql::value::time_text::time_of_day;
use oncesink_sql::value::{self, ColumnReadOptions, ConversionError, time_text};

const MICROS: i64 = 1_000_000;
const HOUR: i64 = 3600 * MICROS;
/// The earliest TIMESTAMP, `1970-01-01 00:00:01`. The second before it is MySQL's zero timestamp.
const TIMESTAMP_MIN: i64 = MICROS;
/// The first microsecond after the latest TIMESTAMP, `2038-01-19 03:14:07.999999`.
const TIMESTAMP_BEYOND: i64 = (1 << 31) * MICROS;
/// The first microsecond after `2106-02-07 06:28:15.999999`, the latest TIMESTAMP since MariaDB 11.5.
const EXTENDED_TIMESTAMP_BEYOND: i64 = (1 << 32) * MICROS;

/// The largest magnitude of a TIME, `838:59:59`.
const TIME_MAX: i64 = (839 * 3600 - 1) * MICROS;

/// Appends a time of day, or a string such as `-838:59:59` from the rest of the type's range.
pub(super) fn time(
    raw: &str,
    digits: u8,
    form: &ColumnReadOptions,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let micros = match value::time_of_day(raw, digits, form) {
        Ok(micros) => micros,
        Err(fault) => value::cut(long_time(raw).ok_or(fault)?, digits),
    };
    if micros.abs() > TIME_MAX {
        return Err(out_of_range());
    }
    out.extend((micros < 0).then_some(b'-'));
    let (hundreds, rest) = (micros.abs() / (100 * HOUR), micros.abs() % (100 * HOUR));
    out.extend((hundreds > 0).then_some(b'0' + hundreds as u8));
    time_of_day(rest, digits, out);
    Ok(())
}

/// Reads a time with an optional minus sign and two or three digits of hours, and returns microseconds.
fn long_time(raw: &str) -> Option<i64> {
    let (sign, text) =
        raw.strip_prefix("\"-").map(|text| (-1, text)).or(raw.strip_prefix('"').map(|text| (1, text)))?;
    let (hours, rest) = text.split_once(':')?;
    if !(2..=3).contains(&hours.len()) || !hours.bytes().all(|digit| digit.is_ascii_digit()) {
        return None;
    }
    let rest = value::time_of_day(&format!("\"00:{rest}"), 6, &ColumnReadOptions::default()).ok()?;
    Some(sign * (hours.parse::<i64>().ok()? * HOUR + rest))
}

/// Appends a date in the form `2026-11-30`.
pub(super) fn date(days: i64, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    time_text::date(days, out).ok_or_else(outside_calendar)
}

/// Appends a date and time in the form `2026-11-30 23:59:59.123456`.
pub(super) fn datetime(micros: i64, digits: u8, out: &mut Vec<u8>) -> Result<(), ConversionError> {
    time_text::date_and_time(micros, b' ', digits, out).ok_or_else(outside_calendar)
}

/// Appends a point in time as a local time of the session's zone, which is UTC by default. An offset would
/// not help, because MariaDB does not accept one, and both servers compute with local times.
pub(super) fn timestamp(
    micros: i64,
    digits: u8,
    until_2106: bool,
    zone: Option<&SessionZone>,
    out: &mut Vec<u8>,
) -> Result<(), ConversionError> {
    let beyond = if until_2106 { EXTENDED_TIMESTAMP_BEYOND } else { TIMESTAMP_BEYOND };
    if !(TIMESTAMP_MIN..beyond).contains(&micros) {
        let what = "a time out of range (the type datetime has a wider range, but no time zone)";
        return Err(ConversionError::new(Reason::OutOfRange, what));
    }
    datetime(zone.map_or(Ok(micros), |zone| zone.local_time(micros))?, digits, out)
}

fn outside_calendar() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a time outside the years 1 to 9999 (use a text column)")
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a time out of range")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_match_the_calendar_for_years_1_to_9999() {
        let first = -719_162; // 0001-01-01
        let last = 2_932_896; // 9999-12-31
        let mut text = Vec::new();
        for days in (first..=last).step_by(97).chain([first, last, -1, 0, 59, 60, 11_016]) {
            text.clear();
            date(days, &mut text).unwrap();
            let expected = value::written(days * value::DAY, 0).unwrap();
            assert_eq!(std::str::from_utf8(&text).unwrap(), &expected[..10], "{days}");
        }
        assert!(date(first - 1, &mut text).is_err() && date(last + 1, &mut text).is_err());
        assert!(date(i64::MIN, &mut text).is_err() && date(i64::MAX, &mut text).is_err());
    }

    #[test]
    fn timestamps_are_limited_to_the_servers_range() {
        for (until_2106, last) in [(false, "2038-01-19 03:14:07"), (true, "2106-02-07 06:28:15")] {
            let beyond = if until_2106 { EXTENDED_TIMESTAMP_BEYOND } else { TIMESTAMP_BEYOND };
            let mut text = Vec::new();
            timestamp(beyond - 1, 0, until_2106, None, &mut text).unwrap();
            assert_eq!(std::str::from_utf8(&text).unwrap(), last);
            assert!(timestamp(beyond, 0, until_2106, None, &mut text).is_err());
        }
    }
}
