//! Formats dates and times as ISO 8601 text, with exactly the fractional digits that a column has.
//!
//! These functions must not allocate.

use super::DAY;

const MICROS: i64 = 1_000_000;

/// Appends a date such as `2026-11-30`. Returns `None` outside the years 1 to 9999.
pub fn date(days: i64, out: &mut Vec<u8>) -> Option<()> {
    let (year, month, day) = civil(i32::try_from(days).ok()?);
    if !(1..=9999).contains(&year) {
        return None;
    }
    padded(year, 4, out);
    out.push(b'-');
    padded(month, 2, out);
    out.push(b'-');
    padded(day, 2, out);
    Some(())
}

/// Appends a time of day such as `23:59:59.123456`.
pub fn time_of_day(micros: i64, digits: u8, out: &mut Vec<u8>) {
    let (second, rest) = (micros / MICROS, micros % MICROS);
    for (nth, part) in [second / 3600, second / 60 % 60, second % 60].into_iter().enumerate() {
        if nth > 0 {
            out.push(b':');
        }
        padded(part, 2, out);
    }
    if digits > 0 {
        out.push(b'.');
        padded(rest / 10_i64.pow(6_u32.saturating_sub(u32::from(digits))), usize::from(digits.min(6)), out);
    }
}

/// Appends the date and time for microseconds since 1970-01-01. `between` is the separator, a `T` or a space.
pub fn date_and_time(micros: i64, between: u8, digits: u8, out: &mut Vec<u8>) -> Option<()> {
    date(micros.div_euclid(DAY), out)?;
    out.push(between);
    time_of_day(micros.rem_euclid(DAY), digits, out);
    Some(())
}

/// Converts days since 1970-01-01 to the year, month and day.
pub(super) fn civil(days: i32) -> (i64, i64, i64) {
    const MARCH_0000_TO_1970: i64 = 719_468;
    const DAYS_OF_400_YEARS: i64 = 146_097;
    // A year that begins in March has its leap day at the end, and every five months then have 153 days.
    let days = i64::from(days) + MARCH_0000_TO_1970;
    let (era, day) = (days.div_euclid(DAYS_OF_400_YEARS), days.rem_euclid(DAYS_OF_400_YEARS));
    let year = (day - day / 1_460 + day / 36_524 - day / 146_096) / 365;
    let day = day - (365 * year + year / 4 - year / 100);
    let month = (5 * day + 2) / 153;
    let date = day - (153 * month + 2) / 5 + 1;
    let (month, next) = if month < 10 { (month + 3, 0) } else { (month - 9, 1) };
    (era * 400 + year + next, month, date)
}

fn padded(number: i64, width: usize, out: &mut Vec<u8>) {
    let start = out.len();
    let mut rest = number;
    for _ in 0..width {
        out.push(b'0' + (rest % 10) as u8);
        rest /= 10;
    }
    if let Some(digits) = out.get_mut(start..) {
        digits.reverse();
    }
}
