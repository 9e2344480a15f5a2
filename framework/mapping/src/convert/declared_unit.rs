//! Reads a time whose schema declares another unit than the option `as`.
//!
//! Invariant: `as` wins for a declared number, because some producers declare the wrong unit. A Protobuf
//! `Timestamp` is not a number, so `as` has no unit to correct there.

use std::cmp::Ordering;

use oncesink_engine::Reason;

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

/// Converts a count of any unit to microseconds. Returns `None` if they do not fit in 64 bits.
fn micros(json: &str, unit: EpochUnit) -> Option<i64> {
    match unit {
        EpochUnit::Days => value::integer::<i64>(json).ok()?.checked_mul(DAY),
        _ => value::micros(json, unit).ok(),
    }
}
