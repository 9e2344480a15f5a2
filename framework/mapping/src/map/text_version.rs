//! The order of versions that are stored in a text column, such as `"10"`, `"0/16B3748"` or an ISO 8601 time.
//!
//! Two texts of the same kind are compared by what they mean, and any other two by their bytes. Texts of a
//! fixed width keep the order of their bytes under every rule, except for times with different offsets.
//!
//! Invariant: [`compare`] and [`greater_in_sql`] agree, because one orders the records within a batch and the
//! other compares a record with the stored row. Both use the same patterns, in a syntax that the regex crate,
//! Postgres, MySQL and MariaDB read alike. No cast in the SQL can fail for a text that its pattern matches.

use std::cmp::Ordering;
use std::sync::LazyLock;

use jiff::civil::Date;
use regex::RegexSet;

use crate::dialect::TextFunctions;

const NUMBER: &str = "^-?[0-9]{1,35}([.][0-9]{1,30})?$";
/// A time without an offset counts as UTC.
const TIME: &str = "^[1-9][0-9]{3}-(0[1-9]|1[0-2])-[0-9]{2}[Tt ][0-9]{2}:[0-9]{2}(:[0-9]{2}([.][0-9]{1,12})?)?\
                    ( ?([Zz]|[+-][0-9]{2}(:?[0-9]{2})?))?$";
const POSTGRES_LSN: &str = "^[0-9A-Fa-f]{1,8}/[0-9A-Fa-f]{1,8}$";
/// Digits that are not whole decimal numbers: those of a hexadecimal or similar code, and fractions of a
/// second.
const OTHER_DIGITS: &str = "[0-9][A-Za-z]|:[0-9]{2}[.,][0-9]";
/// A binlog file and a position. The name of the file can be any host name.
const BINLOG_POSITION: &str = "[.][0-9]{6,}([^0-9A-Za-z][0-9]+)+$";
/// The width to which the numbers within a text are padded.
const WIDTH: usize = 40;

/// Which of the patterns a text matches.
struct MatchedPatterns {
    is_number: bool,
    is_time: bool,
    is_lsn: bool,
    has_whole_numbers: bool,
}

impl MatchedPatterns {
    fn new(text: &str) -> Option<Self> {
        static PATTERNS: LazyLock<Option<RegexSet>> =
            LazyLock::new(|| RegexSet::new([NUMBER, TIME, POSTGRES_LSN, OTHER_DIGITS, BINLOG_POSITION]).ok());
        let found = PATTERNS.as_ref()?.matches(text);
        Some(Self {
            is_number: found.matched(0),
            is_time: found.matched(1),
            is_lsn: found.matched(2),
            has_whole_numbers: !found.matched(3) || found.matched(4),
        })
    }
}

/// Compares two versions.
pub fn compare(one: &str, other: &str) -> Ordering {
    match MatchedPatterns::new(one).zip(MatchedPatterns::new(other)) {
        Some((a, b)) if a.is_number && b.is_number => number(one).cmp(&number(other)),
        Some((a, b)) if a.is_time && b.is_time => picoseconds(one).cmp(&picoseconds(other)),
        Some((a, b)) if a.is_lsn && b.is_lsn => lsn(one).cmp(&lsn(other)),
        Some((a, b)) if a.has_whole_numbers && b.has_whole_numbers => padded(one).cmp(&padded(other)),
        _ => one.cmp(other),
    }
}

/// Returns the whole part of a decimal number, and its fraction in units of the given decimal place.
fn parts(text: &str, places: usize) -> Option<(i128, i128)> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let sign = if text.starts_with('-') { -1 } else { 1 };
    Some((whole.parse().ok()?, sign * format!("{fraction:0<places$}").parse::<i128>().ok()?))
}

fn number(text: &str) -> Option<(i128, i128)> {
    parts(text, 30)
}

fn picoseconds(text: &str) -> Option<i128> {
    let digits = |text: &str, at: usize| text.get(at..at + 2).map_or(Some(0), |two| two.parse::<i64>().ok());
    let month = Date::new(text.get(..4)?.parse().ok()?, text.get(5..7)?.parse().ok()?, 1).ok()?;
    let rest = text.get(16..)?.trim_start_matches(':');
    let (seconds, zone) = rest.split_at(rest.find([' ', 'Z', 'z', '+', '-']).unwrap_or(rest.len()));
    let zone = zone.replace([' ', ':'], "");
    let offset = (digits(&zone, 1)? * 60 + digits(&zone, 3)?) * if zone.starts_with('-') { -1 } else { 1 };
    let minutes = ((digits(text, 8)? - 1) * 24 + digits(text, 11)?) * 60 + digits(text, 14)? - offset;
    let (whole, fraction) = parts(&format!("0{seconds}"), 12)?;
    Some(
        (i128::from(month.duration_since(Date::ZERO).as_secs() + minutes * 60) + whole) * 10_i128.pow(12)
            + fraction,
    )
}

fn lsn(text: &str) -> Option<(u32, u32)> {
    let (high, low) = text.split_once('/')?;
    u32::from_str_radix(high, 16).ok().zip(u32::from_str_radix(low, 16).ok())
}

/// Pads each run of digits with zeros, so that the bytes sort like the numbers.
fn padded(text: &str) -> Vec<u8> {
    let mut padded = Vec::new();
    for run in text.as_bytes().chunk_by(|one, next| one.is_ascii_digit() && next.is_ascii_digit()) {
        let significant = &run[run.iter().take_while(|byte| **byte == b'0').count()..];
        if run[0].is_ascii_digit() {
            padded.resize(padded.len() + WIDTH.saturating_sub(significant.len()), b'0');
        }
        padded.extend(significant);
    }
    padded
}

/// Returns an SQL condition that is true if the text expression `one` is a greater version than `other`. It
/// is NULL if either of them is. Both expressions are repeated many times, so they must not be placeholders.
pub fn greater_in_sql(dialect: TextFunctions, one: &str, other: &str) -> String {
    let texts = [one, other].map(dialect.text);
    let both =
        |condition: &dyn Fn(&str) -> String| format!("{} AND {}", condition(&texts[0]), condition(&texts[1]));
    let greater = |key: &dyn Fn(&str) -> String| format!("{} > {}", key(&texts[0]), key(&texts[1]));
    let matches = |pattern: &str| both(&|text| dialect.matches(text, pattern));
    let has_whole_numbers = |text: &str| {
        format!("(NOT {} OR {})", dialect.matches(text, OTHER_DIGITS), dialect.matches(text, BINLOG_POSITION))
    };
    format!(
        "CASE WHEN {} THEN {} WHEN {} THEN {} WHEN {} THEN {} WHEN {} THEN {} ELSE {} END",
        matches(NUMBER),
        greater(&|text| format!("CAST({text} AS DECIMAL(65,30))")),
        matches(TIME),
        greater(&|text| dialect.seconds(text)),
        matches(POSTGRES_LSN),
        greater(&|text| (dialect.bytes)(&dialect.lsn(text))),
        both(&has_whole_numbers),
        greater(&|text| (dialect.bytes)(&dialect.padded(text))),
        greater(&|text| (dialect.bytes)(text)),
    )
}

impl TextFunctions {
    fn matches(self, text: &str, pattern: &str) -> String {
        format!("({text} {} '{pattern}')", self.match_operator)
    }

    /// Replaces all matches. The pattern must not match an empty text, at which MariaDB would stop.
    fn replace(self, text: &str, pattern: &str, replacement: &str) -> String {
        let flags = self.replace_flags;
        format!("REGEXP_REPLACE({text}, '{pattern}', {replacement}{flags})")
    }

    fn seconds(self, time: &str) -> String {
        let number = |digits: &str| format!("CAST({digits} AS DECIMAL(24,12))");
        let digits = |position: usize| number(&format!("SUBSTR({time}, {position}, 2)"));
        let month = format!("CONCAT(LEFT({time}, 8), '01')");
        let days = (self.days)(&month);
        // This begins with the last digit of the minutes, so it is never empty.
        let rest = format!("SUBSTR({time}, 16)");
        let seconds = number(&format!("CONCAT('0', {})", self.replace(&rest, "^[0-9]:?|[^:0-9.].*$", "''")));
        let zone =
            format!("RPAD(REPLACE({}, ':', ''), 5, '0')", self.replace(&rest, "^[:0-9. ]+[Zz]?", "''"));
        let zone_hours = number(&format!("LEFT({zone}, 3)"));
        let zone_minutes = number(&format!("CONCAT(LEFT({zone}, 1), RIGHT({zone}, 2))"));
        format!(
            "(((({days} + {}) * 24 + {} - {zone_hours}) * 60 + {} - {zone_minutes}) * 60 + {seconds})",
            digits(9),
            digits(12),
            digits(15)
        )
    }

    fn lsn(self, lsn: &str) -> String {
        let half = |other_half: &str| format!("LPAD(UPPER({}), 8, '0')", self.replace(lsn, other_half, "''"));
        format!("CONCAT({}, {})", half("/.*"), half(".*/"))
    }

    fn padded(self, text: &str) -> String {
        let group = self.first_group;
        let widened = self.replace(text, "([0-9]+)", &format!("CONCAT('{}', {group})", "0".repeat(WIDTH)));
        self.replace(&widened, &format!("0*([0-9]{{{WIDTH}}})"), &format!("CONCAT({group})"))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn different_spellings_of_one_version_are_equal() {
        for (one, other) in [
            ("7", "007.0"),
            ("-0", "0"),
            ("2026-11-30T12:00Z", "2026-11-30 13:30:00.000 +0130"),
            ("2026-12-01T00:00:00", "2026-11-30T19:00:00-05"),
            ("0/a", "00/A"),
            ("bin.000003:99", "bin.000003:099"),
        ] {
            assert_eq!(compare(one, other), Ordering::Equal, "{one} and {other}");
        }
    }

    proptest! {
        #[test]
        fn codes_of_a_fixed_width_keep_the_order_of_their_bytes(
            one in "[019af]{3}:[019af]{3}",
            other in "[019af]{3}:[019af]{3}",
        ) {
            prop_assert_eq!(compare(&one, &other), one.cmp(&other));
        }
    }
}
