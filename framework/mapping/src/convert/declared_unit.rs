//! Reads a time whose schema declares another unit than the option `as`.
//!
//! Invariant: `as` wins for a declared number, because some producers declare the wrong unit. The number is bad
//! if only the declared unit gives a likely time. A Protobuf `Timestamp` is not a number, so `as` has no unit to
//! correct there.

use std::cmp::Ordering;

use oncesink_engine::Reason;
use oncesink_engine::internal::Decision;

use super::{ColumnConverter, ConversionResult, unchanged};
use crate::decode::arena::RecordArena;
use crate::decode::markers::{YEAR, YEAR_1, YEAR_10000};
use crate::decode::schema::{Encoding, Schema};
use crate::dialect::capability::Class;
use crate::value::{self, ConversionError, DAY, EpochUnit, Value, ValueInterpretation};

/// The advice for a schema that is right. Unlike another unit in `as`, it also suits the older records.
pub(crate) const FOLLOW_THE_SCHEMA: &str =
    "set as = \"time\" instead, and give the unit of plain numbers with the option times";

/// The two units of a value, which differ.
#[derive(Clone, Copy)]
pub(crate) struct UnitConflict {
    configured: EpochUnit,
    pub(crate) declared: EpochUnit,
    /// Whether the schema wins, as it does for a Protobuf `Timestamp`.
    pub(crate) follows_schema: bool,
    is_time_of_day: bool,
}

impl ColumnConverter {
    /// Returns the units of the option `as` and of a schema, if both have one and they differ.
    #[inline]
    pub(crate) fn unit_conflict(&self, schema: Option<&Schema>) -> Option<UnitConflict> {
        let schema = schema?;
        let configured = self.form.unit()?;
        let declared = match schema.encoding {
            Encoding::Day => EpochUnit::Days,
            Encoding::TimeOfDay(unit) | Encoding::LocalTimestamp(unit) | Encoding::Instant(unit) => unit,
            _ => return None,
        };

        (configured != declared).then(|| UnitConflict {
            configured,
            declared,
            follows_schema: schema.name.as_deref() == Some("google.protobuf.Timestamp"),
            is_time_of_day: self.class == Class::TimeOfDay,
        })
    }
}

impl UnitConflict {
    /// Converts a count in the unit that wins.
    #[inline(never)]
    pub(super) fn convert<'b>(self, value: Value<'b>, arena: &'b RecordArena) -> ConversionResult<'b> {
        let json = arena.json(value);
        let declared = ValueInterpretation::Epoch(self.declared);
        if self.follows_schema {
            return Ok(Value::Formatted { json, reading: Some(declared), uses_zone: true });
        }

        if !self.is_time_of_day && is_recent_only_in(json, self.configured, self.declared) {
            let what = format!(
                "a time in January 1970 with as = {:?} (its schema declares {:?}; {FOLLOW_THE_SCHEMA})",
                ValueInterpretation::Epoch(self.configured).name(),
                declared.name()
            );
            return Err(undecided_unit(&what));
        }

        // The connector would reject a count that overflows too, but without this advice.
        let is_before_10000 = |unit| micros(json, unit).is_some_and(|micros| micros < YEAR_10000);
        if is_before_10000(self.configured) || !is_before_10000(self.declared) {
            return Ok(unchanged(value, arena));
        }

        let what = format!(
            "a time outside the years 1 to 9999 with as = {:?} (its schema declares {:?}; {FOLLOW_THE_SCHEMA})",
            ValueInterpretation::Epoch(self.configured).name(),
            declared.name()
        );
        Err(ConversionError::new(Reason::OutOfRange, what))
    }

    /// Compares how plausible a count is in the declared unit with how plausible it is in the configured one.
    pub(crate) fn compare_plausibility(self, json: &str) -> Ordering {
        // A unit that is 1,000 times too short gives the first weeks of 1970, or the first minutes of a day.
        let rank = |unit| match micros(json, unit) {
            Some(micros) if self.is_time_of_day => u8::from((DAY / 1000..=DAY).contains(&micros)),
            Some(micros) if (20 * YEAR..130 * YEAR).contains(&micros) => 2,
            Some(micros) => u8::from((YEAR_1..YEAR_10000).contains(&micros) && micros.abs() > YEAR),
            None => 0,
        };
        rank(self.declared).cmp(&rank(self.configured))
    }
}

/// Returns whether a count is in January 1970 in `unit`, and from 1980 to 2060 in `larger`. A whole minute does
/// not count, because such a time is likely to be a marker, or a time of day without a date.
pub(super) fn is_recent_only_in(json: &str, unit: EpochUnit, larger: EpochUnit) -> bool {
    const MINUTE: i64 = 60_000_000;
    const FROM_1980_TO_2060: std::ops::Range<i64> = 3652 * DAY..33_238 * DAY;

    micros(json, unit).is_some_and(|micros| (0..31 * DAY).contains(&micros) && micros % MINUTE != 0)
        && micros(json, larger).is_some_and(|micros| FROM_1980_TO_2060.contains(&micros))
}

/// Returns the error for a count that is likely to have a larger unit, but may be meant as it is.
pub(super) fn undecided_unit(what: &str) -> ConversionError {
    ConversionError::undecided(Decision::EarlyTime, what)
}

/// Converts a count of any unit to microseconds. Returns `None` if they do not fit in 64 bits.
fn micros(json: &str, unit: EpochUnit) -> Option<i64> {
    match unit {
        EpochUnit::Days => value::integer::<i64>(json).ok()?.checked_mul(DAY),
        _ => value::micros(json, unit).ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_odd_time_in_january_1970_suggests_a_larger_unit() {
        use EpochUnit::{Days, Microseconds, Milliseconds, Seconds};

        for (count, unit, larger, expected) in [
            ("1796026500000", Microseconds, Milliseconds, true),
            ("1796026501", Milliseconds, Seconds, true),
            ("20787", Milliseconds, Days, true),
            ("315532800001", Microseconds, Milliseconds, true),
            // These are a whole minute, before 1980, in February, negative, and after 2060.
            ("1796040000000", Microseconds, Milliseconds, false),
            ("315532799999", Microseconds, Milliseconds, false),
            ("2678400000001", Microseconds, Milliseconds, false),
            ("-1796026500000", Microseconds, Milliseconds, false),
            ("2871763201", Microseconds, Seconds, false),
        ] {
            assert_eq!(is_recent_only_in(count, unit, larger), expected, "{count}");
        }
    }
}
