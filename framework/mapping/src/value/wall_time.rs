//! Parses dates and times as ISO 8601 and the databases write them, without converting between zones. The
//! seconds of a time and the minutes of an offset are optional, but the minutes of a time are required.
//!
//! Invariant: only valid times are accepted, so there is no month zero, no 30 February and no leap second.
//! 24:00:00 is valid as a time of day, but not in a timestamp. Fractional digits beyond the sixth are
//! truncated.

const SECONDS_OF_DAY: i32 = 86_400;

/// The fields of a parsed timestamp.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ParsedTimestamp {
    /// The year as in ISO 8601, where 0 is the year 1 BC.
    pub(crate) year: i32,
    /// The month, from 1 to 12.
    pub(crate) month: i8,
    /// The day of the month, from 1 to 31.
    pub(crate) day: i8,
    /// Seconds since midnight.
    pub(crate) second: i32,
    /// Microseconds of the second.
    pub(crate) micros: i64,
    /// The offset in seconds east of Greenwich, if the text has one.
    pub(crate) offset: Option<i32>,
}

impl ParsedTimestamp {
    /// Parses `YYYY-MM-DDThh:mm[:ss[.digits]][Z|+hh:mm|+hhmm|+hh]`. A space can replace the `T`, and `-` can
    /// replace the `+`. An offset can be followed by the name of a zone in brackets.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let bytes = text.as_bytes();
        let is_separator = |byte: &u8| matches!(byte, b'T' | b't' | b' ');
        let length = 10 + bytes.get(10..)?.iter().position(is_separator)?;
        let (year, month, day) = date(bytes.get(..length)?)?;
        let (second, micros, rest) =
            time_of_day(bytes.get(length + 1..)?).filter(|(second, ..)| *second < SECONDS_OF_DAY)?;
        let offset = offset(rest).or_else(|| offset_before_zone(rest).map(Some))?;
        Some(Self { year, month, day, second, micros, offset })
    }

    /// Microseconds since 1970-01-01 of this wall time, without its offset. Returns `None` on overflow.
    pub(crate) fn micros_since_epoch(&self) -> Option<i64> {
        let days = days_since_epoch(self.year, self.month, self.day);
        (days * 86_400 + i64::from(self.second)).checked_mul(1_000_000)?.checked_add(self.micros)
    }
}

/// Parses `hh:mm[:ss[.digits]]`. Returns the seconds since midnight, the microseconds of the second, and the
/// remaining bytes.
#[inline(always)]
pub(crate) fn time_of_day(bytes: &[u8]) -> Option<(i32, i64, &[u8])> {
    let ([h1, h2, b':', m1, m2], rest) = bytes.split_first_chunk::<5>()? else {
        return None;
    };
    let (hour, minute) = (two_digits(*h1, *h2)?, two_digits(*m1, *m2)?);
    let (second, micros, rest) = match rest {
        [b':', s1, s2, rest @ ..] => {
            let (micros, rest) = fraction(rest)?;
            (two_digits(*s1, *s2)?, micros, rest)
        }
        _ => (0, 0, rest),
    };
    let exists =
        (hour <= 23 && minute <= 59 && second <= 59) || (hour, minute, second, micros) == (24, 0, 0, 0);
    exists.then_some((hour * 3600 + minute * 60 + second, micros, rest))
}

/// Reads `YYYY-MM-DD`. A year outside 0001 to 9999 needs a sign, and can have up to seven digits.
#[inline(always)]
pub(crate) fn date(bytes: &[u8]) -> Option<(i32, i8, i8)> {
    let [year @ .., b'-', m1, m2, b'-', d1, d2] = bytes else {
        return None;
    };
    let year = match year {
        [sign @ (b'+' | b'-'), digits @ ..] if (4..=7).contains(&digits.len()) => {
            let add = |year, digit: &u8| Some(year * 10 + two_digits(b'0', *digit)?);
            digits.iter().try_fold(0, add)? * if *sign == b'-' { -1 } else { 1 }
        }
        [y1, y2, y3, y4] => {
            Some(two_digits(*y1, *y2)? * 100 + two_digits(*y3, *y4)?).filter(|year| *year > 0)?
        }
        _ => return None,
    };
    let (month, day) = (two_digits(*m1, *m2)?, two_digits(*d1, *d2)?);
    if !(1..=12).contains(&month) || day == 0 || day > days_in_month(year, month) {
        return None;
    }
    Some((year, month as i8, day as i8))
}

/// Returns the days since 1970-01-01 of a date in the Gregorian calendar.
pub(crate) fn days_since_epoch(year: i32, month: i8, day: i8) -> i64 {
    // A year that begins in March has its leap day at the end, and every five months then have 153 days.
    let (year, month, day) = (i64::from(year), i64::from(month), i64::from(day));
    let (year, month) = if month > 2 { (year, month - 3) } else { (year - 1, month + 9) };
    let leap_days = year.div_euclid(4) - year.div_euclid(100) + year.div_euclid(400);
    const MARCH_0000_TO_1970: i64 = 719_468;
    year * 365 + leap_days + (153 * month + 2) / 5 + day - 1 - MARCH_0000_TO_1970
}

fn days_in_month(year: i32, month: i32) -> i32 {
    match month {
        4 | 6 | 9 | 11 => 30,
        2 if year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) => 29,
        2 => 28,
        _ => 31,
    }
}

fn two_digits(tens: u8, ones: u8) -> Option<i32> {
    (tens.is_ascii_digit() && ones.is_ascii_digit())
        .then(|| i32::from(tens - b'0') * 10 + i32::from(ones - b'0'))
}

/// Parses an optional `.digits`. Returns the microseconds and the remaining bytes.
#[inline(always)]
fn fraction(bytes: &[u8]) -> Option<(i64, &[u8])> {
    let [b'.', rest @ ..] = bytes else {
        return Some((0, bytes));
    };
    const MICROS_OF_DIGIT: [i64; 6] = [100_000, 10_000, 1000, 100, 10, 1];
    let (mut micros, mut length) = (0, 0);
    while let Some(digit @ b'0'..=b'9') = rest.get(length) {
        micros += i64::from(digit - b'0') * MICROS_OF_DIGIT.get(length).unwrap_or(&0);
        length += 1;
    }
    (length > 0).then_some((micros, &rest[length..]))
}

/// Parses the end of a time, which is empty, `Z`, or an offset in hours with optional minutes and seconds.
pub(crate) fn offset(bytes: &[u8]) -> Option<Option<i32>> {
    // The local mean times that preceded standard time zones have seconds.
    let (bytes, extra) = match bytes {
        [_, _, _, b':', _, _, b':', s1, s2] => (bytes.get(..6)?, two_digits(*s1, *s2)?),
        _ => (bytes, 0),
    };
    let (sign, hours, minutes) = match bytes {
        [] => return Some(None),
        [b'Z' | b'z'] => return Some(Some(0)),
        [sign @ (b'+' | b'-'), h1, h2] => (sign, two_digits(*h1, *h2)?, 0),
        [sign @ (b'+' | b'-'), h1, h2, b':', m1, m2] | [sign @ (b'+' | b'-'), h1, h2, m1, m2] => {
            (sign, two_digits(*h1, *h2)?, two_digits(*m1, *m2)?)
        }
        _ => return None,
    };
    let seconds = hours * 3600 + minutes * 60 + extra;
    let exists = hours <= 23 && minutes <= 59 && extra <= 59;
    exists.then_some(Some(if *sign == b'-' { -seconds } else { seconds }))
}

/// Parses an offset such as `+02:00[Europe/Rome]`, as Java's `ZonedDateTime` writes it. The offset alone
/// determines the instant.
#[cold]
fn offset_before_zone(bytes: &[u8]) -> Option<i32> {
    let (before, zone) = bytes.split_at(bytes.iter().position(|byte| *byte == b'[')?);
    let [b'[', name @ .., b']'] = zone else { return None };

    let is_name =
        !name.is_empty() && name.iter().all(|byte| byte.is_ascii_alphanumeric() || b"/_+-:".contains(byte));
    offset(before)?.filter(|_| is_name)
}

/// Returns the fraction of a second in a valid time, in nanoseconds.
pub(crate) fn fraction_nanos(text: &str) -> i64 {
    let digits = text.split_once('.').map_or("", |(_, rest)| rest).bytes().take_while(u8::is_ascii_digit);
    digits.chain([b'0'; 9]).take(9).fold(0, |nanos, digit| nanos * 10 + i64::from(digit - b'0'))
}
