//! Describes how each database and its JDBC driver convert a Java value to the type of a column.
//!
//! `tests/connector-values/` records what real connectors stored.

use crate::value::{DAY, Decimal};

/// The conversions that happen between a JDBC sink and a column.
#[derive(Debug)]
pub(crate) struct JdbcRules {
    /// Returns the number that a text column stores for a float. The flag is true for a 32-bit float.
    pub(crate) float_as_text: fn(f64, bool) -> String,
    /// Returns the number that a decimal column receives for a float, before its scale is applied.
    pub(crate) float_as_decimal: fn(f64, bool) -> String,
    pub(crate) float_as_integer: fn(f64) -> f64,
    /// Whether a 32-bit float reaches a 64-bit column by its bits, and not by its shortest digits.
    pub(crate) widens_floats: bool,
    /// Whether booleans are sent as 1 and 0.
    pub(crate) has_numeric_booleans: bool,
    /// Whether binary data has the text form `\x6869`. Otherwise, text and binary data share their bytes.
    pub(crate) has_hex_bytes: bool,
    /// Whether Debezium's sink casts a UUID to a native type, which prints it in lower case.
    pub(crate) normalizes_uuids: bool,
    /// Whether Debezium's sink casts JSON to a native type that reformats it.
    pub(crate) normalizes_json: bool,
    /// Whether Debezium's sink sends a duration as an interval of whole seconds.
    pub(crate) has_intervals: bool,
    /// Whether the driver sends the offset of a time. Otherwise, it sends the time of day in UTC.
    pub(crate) sends_offsets: bool,
    /// Whether the server converts a string with an offset to its own time zone, for any column.
    pub(crate) applies_offsets: bool,
    /// Whether the driver prints a `java.sql.Time` with three fractional digits, if it has any.
    pub(crate) pads_milliseconds: bool,
    /// Whether a timestamp is rounded to seconds before its date is taken.
    pub(crate) rounds_dates: bool,
    /// The timestamp away from which halves are rounded, in microseconds since 1970.
    pub(crate) rounding_origin: i64,
    /// Rounds the fraction of a second in a string, given in nanoseconds, to microseconds.
    pub(crate) parsed_micros: fn(i64) -> i64,
    /// Whether columns store values as they are sent. The driver then sends a time as epoch milliseconds.
    pub(crate) stores_as_sent: bool,
}

/// The driver sends typed parameters, and the server applies its assignment casts.
pub(super) const POSTGRES: JdbcRules = JdbcRules {
    float_as_text: postgres_text,
    float_as_decimal: |value, is_single| {
        plain(&format!("{value:.*e}", reliable_digits(is_single) as usize - 1))
    },
    float_as_integer: f64::round_ties_even,
    widens_floats: true,
    has_numeric_booleans: false,
    has_hex_bytes: true,
    normalizes_uuids: true,
    normalizes_json: false,
    has_intervals: true,
    sends_offsets: true,
    applies_offsets: false,
    pads_milliseconds: false,
    rounds_dates: false,
    // Timestamps count from the year 2000.
    rounding_origin: 10_957 * DAY,
    parsed_micros: |nanos| (nanos as f64 / 1e9 * 1e6).round_ties_even() as i64,
    stores_as_sent: false,
};

/// The driver writes literals into the statement. A number is a decimal unless Java prints an exponent.
pub(super) const MYSQL: JdbcRules = JdbcRules {
    float_as_text: mysql_text,
    float_as_decimal: shortest,
    float_as_integer: |value| {
        if java_prints_exponent(value) { value.round_ties_even() } else { value.round() }
    },
    widens_floats: false,
    has_numeric_booleans: true,
    has_hex_bytes: false,
    normalizes_uuids: false,
    normalizes_json: true,
    has_intervals: false,
    sends_offsets: false,
    applies_offsets: true,
    pads_milliseconds: true,
    rounds_dates: true,
    rounding_origin: i64::MIN,
    parsed_micros: |nanos| (nanos + 500) / 1000,
    stores_as_sent: false,
};

pub(super) const SQLITE: JdbcRules = JdbcRules {
    widens_floats: true,
    normalizes_json: false,
    rounds_dates: false,
    stores_as_sent: true,
    ..MYSQL
};

/// Returns the number of decimal digits that a float always preserves.
fn reliable_digits(is_single: bool) -> i32 {
    if is_single { 6 } else { 15 }
}

fn java_prints_exponent(value: f64) -> bool {
    value != 0.0 && !(1e-3..1e7).contains(&value.abs())
}

/// Returns the fewest digits that identify a float, with an exponent.
fn shortest(value: f64, is_single: bool) -> String {
    if is_single { format!("{:e}", value as f32) } else { format!("{value:e}") }
}

/// Rewrites a number without an exponent and without trailing zeros.
fn plain(number: &str) -> String {
    let print = |number: Decimal<'_>| number.rounded(number.fraction_digits().unwrap_or(0));
    Decimal::parse(number).and_then(print).unwrap_or_else(|| number.to_owned())
}

fn split_exponent(number: &str) -> (&str, i32) {
    number.split_once('e').map_or((number, 0), |(digits, exponent)| (digits, exponent.parse().unwrap_or(0)))
}

fn postgres_text(value: f64, is_single: bool) -> String {
    let number = shortest(value, is_single);
    match split_exponent(&number) {
        (digits, 0) => digits.to_owned(),
        (_, exponent) if (-4..reliable_digits(is_single)).contains(&exponent) => plain(&number),
        (digits, exponent) => format!("{digits}e{exponent:+03}"),
    }
}

fn mysql_text(value: f64, is_single: bool) -> String {
    const WIDTH_MAX: usize = 22;
    let number = shortest(value, is_single);
    let (text, (_, exponent)) = (plain(&number), split_exponent(&number));
    let has_fraction = text.contains('.');
    if !java_prints_exponent(value) {
        return if has_fraction { text } else { text + ".0" };
    }
    if text.len() <= WIDTH_MAX && exponent >= -15 && (exponent < 15 || has_fraction) { text } else { number }
}
