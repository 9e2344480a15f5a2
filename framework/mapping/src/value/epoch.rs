//! Converts epoch numbers in the configured unit to microseconds.
//!
//! Invariant: a time is always rounded towards the past, so that a time before 1970 stays within its
//! microsecond. The unit is never guessed.

use oncesink_engine::Reason;

use super::{ConversionError, Decimal, decimal, number};

/// Lists the units of a timestamp for a message. It gives their sizes, because any unit would accept the
/// number.
pub(crate) const TIMESTAMP_UNITS: &str =
    "\"epoch-s\" for about 10 digits, \"epoch-ms\" for 13, \"epoch-us\" for 16, \"epoch-ns\" for 19";
/// The same list for a time of day.
pub(crate) const TIME_OF_DAY_UNITS: &str =
    "\"epoch-s\" for about 5 digits, \"epoch-ms\" for 8, \"epoch-us\" for 11, \"epoch-ns\" for 14";

/// Returns the advice for digits in `column` whose meaning no option gives. `time_format` comes first, because
/// a wrong format usually fails, whereas a wrong unit is accepted.
#[cold]
pub(crate) fn unit_advice(column: &str, is_time_of_day: bool) -> String {
    let set_format = format!("set time_format = \"...\" for {column}");
    let set_unit = format!("set as = \"UNIT\" for {column}");
    if is_time_of_day {
        return format!(
            "{set_format} if the digits spell a time with a two-digit hour, such as 1430; if they count from \
             midnight, {set_unit}: {TIME_OF_DAY_UNITS}"
        );
    }

    format!(
        "{set_format} if the digits spell a date, such as 20261130 or 202611301430; if they count from 1970, \
         {set_unit}: {TIMESTAMP_UNITS}, or, in a date column, \"epoch-days\" for up to 5"
    )
}

/// The unit of a number in a time column. The number counts from 1970-01-01T00:00:00Z, or from midnight for a
/// time of day.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EpochUnit {
    /// Seconds, written as `epoch-s`.
    Seconds,
    /// Milliseconds, written as `epoch-ms`.
    Milliseconds,
    /// Microseconds, written as `epoch-us`.
    Microseconds,
    /// Nanoseconds, written as `epoch-ns`.
    Nanoseconds,
    /// Days, written as `epoch-days`. This unit is only for dates.
    Days,
}

impl EpochUnit {
    /// Returns the power of ten that converts this unit to microseconds, or `None` for days.
    const fn power(self) -> Option<i64> {
        match self {
            Self::Seconds => Some(6),
            Self::Milliseconds => Some(3),
            Self::Microseconds => Some(0),
            Self::Nanoseconds => Some(-3),
            Self::Days => None,
        }
    }
}

/// Converts a number in this unit to microseconds.
pub(crate) fn micros(raw: &str, unit: EpochUnit) -> Result<i64, ConversionError> {
    let text = number(raw)?;
    let power = unit.power().ok_or(ConversionError::new(Reason::WrongType, "a number of days"))?;
    floor(&decimal(&text)?, power)
}

/// Returns the nanoseconds that [`micros`] drops from a number, from 0 to 999.
pub(crate) fn dropped_nanos(raw: &str, unit: EpochUnit) -> Option<u16> {
    let (text, power) = (number(raw).ok()?, unit.power()?);
    let value = Decimal::parse(&text)?;
    let size = (1..=3).fold(0, |size, place| size * 10 + u16::from(value.digit(-power - place)));
    Some(if value.negative { (1000 - size) % 1000 } else { size })
}

/// Reads a whole number of days.
pub(super) fn days(raw: &str) -> Result<i64, ConversionError> {
    super::integer(&number(raw)?)
}

/// Returns `value * 10^power`, rounded towards minus infinity.
fn floor(value: &Decimal<'_>, power: i64) -> Result<i64, ConversionError> {
    let (Some(high), Some(low)) = (value.integer_digits(), value.fraction_digits()) else {
        return Ok(0);
    };
    if high.saturating_add(power) > 19 {
        return Err(out_of_range());
    }
    let whole = (-power..high.max(-power))
        .rev()
        .fold(0_i128, |whole, place| whole * 10 + i128::from(value.digit(place)));
    let cut = low > power;
    let floored = match (value.negative, cut) {
        (false, _) => whole,
        (true, false) => -whole,
        (true, true) => -whole - 1,
    };
    i64::try_from(floored).map_err(|_| out_of_range())
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a number out of range")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn epoch_numbers_are_rounded_down_to_microseconds() {
        for (raw, unit, expected) in [
            ("0", EpochUnit::Seconds, Ok(0)),
            ("1700000000.123", EpochUnit::Seconds, Ok(1_700_000_000_123_000)),
            ("1700000000123", EpochUnit::Milliseconds, Ok(1_700_000_000_123_000)),
            ("\"1700000000123\"", EpochUnit::Milliseconds, Ok(1_700_000_000_123_000)),
            ("1.7e12", EpochUnit::Milliseconds, Ok(1_700_000_000_000_000)),
            ("-1000001", EpochUnit::Microseconds, Ok(-1_000_001)),
            ("-1", EpochUnit::Nanoseconds, Ok(-1)),
            ("-1000", EpochUnit::Nanoseconds, Ok(-1)),
            ("-1001", EpochUnit::Nanoseconds, Ok(-2)),
            ("1999", EpochUnit::Nanoseconds, Ok(1)),
            ("999999999", EpochUnit::Nanoseconds, Ok(999_999)),
            ("9223372036854775807", EpochUnit::Nanoseconds, Ok(9_223_372_036_854_775)),
            ("-0.0000001", EpochUnit::Seconds, Ok(-1)),
            ("0.0000001", EpochUnit::Seconds, Ok(0)),
            ("9223372036855", EpochUnit::Seconds, Err(Reason::OutOfRange)),
            ("1e30", EpochUnit::Nanoseconds, Err(Reason::OutOfRange)),
            ("1e-30", EpochUnit::Seconds, Ok(0)),
            ("\"x\"", EpochUnit::Seconds, Err(Reason::NotANumber)),
            ("true", EpochUnit::Seconds, Err(Reason::WrongType)),
        ] {
            assert_eq!(micros(raw, unit).map_err(|fault| fault.reason), expected, "{raw} {unit:?}");
        }
    }
}
