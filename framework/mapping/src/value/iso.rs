//! Formats dates and times of any year as ISO 8601 strings.

use super::{DAY, time_text};

const MICROS: u64 = 1_000_000;

/// Formats a year. One outside 1 to 9999 gets a sign.
pub(crate) fn year(year: i64) -> String {
    if (1..=9999).contains(&year) { format!("{year:04}") } else { format!("{year:+05}") }
}

/// Formats days since 1970-01-01, as in `2026-11-30`.
pub(crate) fn date(days: i32) -> String {
    let (whole_year, month, day) = time_text::civil(days);
    format!("{}-{month:02}-{day:02}", year(whole_year))
}

/// Formats microseconds since midnight, as in `23:59:59.123456`. They can be negative or exceed a day.
pub(crate) fn time(micros: i64) -> String {
    let sign = if micros < 0 { "-" } else { "" };
    let (seconds, fraction) = (micros.unsigned_abs() / MICROS, micros.unsigned_abs() % MICROS);
    format!("{sign}{:02}:{:02}:{:02}.{fraction:06}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// Formats microseconds since 1970-01-01, as in `2026-11-30T23:59:59.123456`.
pub(crate) fn timestamp(micros: i64) -> String {
    // The days of any 64-bit number of microseconds fit in 32 bits.
    format!("{}T{}", date(micros.div_euclid(DAY) as i32), time(micros.rem_euclid(DAY)))
}

/// Formats seconds east of Greenwich, as in `Z`, `+01:00` or `+00:53:28`.
pub(crate) fn offset(seconds: i64) -> String {
    let (sign, size) = (if seconds < 0 { '-' } else { '+' }, seconds.unsigned_abs());
    let minutes = format!("{sign}{:02}:{:02}", size / 3600, size / 60 % 60);
    match size % 60 {
        _ if size == 0 => "Z".to_owned(),
        0 => minutes,
        rest => format!("{minutes}:{rest:02}"),
    }
}
