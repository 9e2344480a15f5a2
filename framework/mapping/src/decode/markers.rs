//! Recognizes the values that Debezium sends for times that its types cannot represent.
//!
//! The Postgres JDBC driver has two constants for `infinity` and `-infinity`. Debezium converts them like
//! real times, so the result depends on the type, the unit and the release, and often overflows.

use crate::value::non_finite::NonFinite::{self, Infinity, MinusInfinity};
use crate::value::{DAY, EpochUnit};

/// The constants of the Postgres JDBC driver for `infinity` and `-infinity`.
const LATEST: i64 = 9_223_372_036_825_200_000;
const EARLIEST: i64 = -9_223_372_036_832_400_000;

/// The units in which Debezium sends times, from the longest to the shortest.
pub(crate) const UNITS: [EpochUnit; 3] =
    [EpochUnit::Milliseconds, EpochUnit::Microseconds, EpochUnit::Nanoseconds];
/// The microseconds of an average year.
pub(crate) const YEAR: i64 = 365 * DAY + DAY / 4;
/// 0001-01-01 and 10000-01-01, in microseconds since 1970.
pub(crate) const YEAR_1: i64 = -719_162 * DAY;
pub(crate) const YEAR_10000: i64 = 2_932_897 * DAY;

/// Returns the infinity that a number of days stands for. No database has these days.
pub(crate) fn day(days: i64) -> Option<NonFinite> {
    match days {
        // The last two come from a snapshot, where the day depends on the time zone of the JVM.
        -2_147_472_692 | 2_146_033_979 | -622_191_234 | -622_191_233 => Some(Infinity),
        -2_147_472_691 | -625_821_272 | -625_821_271 => Some(MinusInfinity),
        _ => None,
    }
}

/// Returns the infinity that a timestamp in this unit stands for.
pub(crate) fn timestamp(count: i64, unit: EpochUnit) -> Option<NonFinite> {
    // Some releases take the constants for microseconds, and divide them for a column of milliseconds.
    let micros = if unit == EpochUnit::Milliseconds { count.checked_mul(1000) } else { None };
    match micros.filter(|micros| [LATEST, EARLIEST].contains(micros)).unwrap_or(count) {
        LATEST | i64::MAX => Some(Infinity),
        EARLIEST | i64::MIN => Some(MinusInfinity),
        _ => None,
    }
}

/// Returns the infinity that overflowed when an older release multiplied it to get nanoseconds.
pub(crate) fn overflowed_infinity(nanos: i64) -> Option<NonFinite> {
    [(LATEST, Infinity), (EARLIEST, MinusInfinity)]
        .into_iter()
        .find_map(|(constant, value)| (constant.wrapping_mul(1000) == nanos).then_some(value))
}

/// Restores a time of the years 1 to 9999 that overflowed 64 bits of nanoseconds, and returns microseconds.
///
/// The source's values are multiples of 100 nanoseconds, and 2^64 is not. In 10,000 years a value wraps
/// around fewer than 25 times, so at most one number of wraps gives such a multiple again.
pub(crate) fn overflowed_time(nanos: i64) -> Option<i64> {
    let mut candidates = (-4..=14).map(|wraps: i128| i128::from(nanos) + (wraps << 64));
    let micros = i64::try_from(candidates.find(|nanos| nanos % 100 == 0)?.div_euclid(1000)).ok()?;
    (YEAR_1..YEAR_10000).contains(&micros).then_some(micros)
}

/// Returns the infinity that a date or timestamp in a string stands for.
pub(crate) fn text(text: &str) -> Option<NonFinite> {
    const LATE: [&str; 4] =
        ["+294247-01-10T04:00:25.2", "+292278994-08-1", "-5877611-06-21", "+5877611-06-21"];
    const EARLY: [&str; 4] =
        ["-290308-12-21T19:59:27.6", "-292275055-05-1", "+292269055-12-0", "-5877611-06-22"];
    match text {
        "infinity" => Some(Infinity),
        "-infinity" => Some(MinusInfinity),
        _ if !text.starts_with(['+', '-']) => None,
        _ if LATE.iter().any(|start| text.starts_with(start)) => Some(Infinity),
        _ => EARLY.iter().any(|start| text.starts_with(start)).then_some(MinusInfinity),
    }
}
