//! Finds the values that a column would store less exactly than a record has them.

use super::ColumnConverter;
use crate::decode::arena::RecordArena;
use crate::dialect::capability::Class;
use crate::value::{self, EpochUnit, TimeKind, Value, Zone, wall_time};

const NANOS_PER_MICRO: i64 = 1000;

/// What a column would lose of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Narrowing {
    /// Some of the first six digits of a fraction of a second.
    Fraction,
    /// Only digits after the sixth, which no time column keeps.
    Nanoseconds,
    /// That an instant is the later of two which have the same local time.
    RepeatedTime,
    /// The last digits of a whole number.
    WholeNumber,
}

impl ColumnConverter {
    /// Returns whether the column holds single times that have a fraction of a second.
    pub(crate) fn has_seconds(&self) -> bool {
        matches!(self.class, Class::Instant | Class::WallTime | Class::TimeOfDay | Class::TimeWithOffset)
            && self.detail.element.is_none()
            && !self.detail.is_parsed
    }

    /// Returns whether the column stores instants as the local times of a zone that can set its clocks back.
    pub(crate) fn has_repeated_times(&self) -> bool {
        self.class == Class::WallTime
            && self.form.zone.as_ref().is_some_and(|zone| zone.fixed_offset().is_none())
    }

    /// Returns what a time or float column would lose of a converted value.
    #[inline]
    pub(crate) fn narrowing<'b>(&self, cell: Value<'b>, arena: &'b RecordArena) -> Option<Narrowing> {
        if self.class == Class::Float {
            return self.changes_integer(cell, arena).then_some(Narrowing::WholeNumber);
        }

        let nanos = self.fraction_in_nanos(cell, arena);
        let micros = nanos / NANOS_PER_MICRO;
        if value::cut(micros, self.detail.digits) != micros {
            Some(Narrowing::Fraction)
        } else if self.has_repeated_times() && self.is_repeated_time(cell, arena) {
            Some(Narrowing::RepeatedTime)
        } else {
            (nanos % NANOS_PER_MICRO != 0).then_some(Narrowing::Nanoseconds)
        }
    }

    /// Returns the fraction of a second that a time has before the connector truncates it, or else 0.
    #[inline]
    pub(crate) fn fraction_in_nanos<'b>(&self, cell: Value<'b>, arena: &'b RecordArena) -> i64 {
        use TimeKind::{Instant, LocalTimestamp, TimeOfDay};

        if let Value::Time(TimeOfDay(unit) | LocalTimestamp(unit) | Instant(unit), count) = cell {
            return match unit {
                EpochUnit::Days | EpochUnit::Seconds => 0,
                EpochUnit::Milliseconds => count.rem_euclid(1000) * 1_000_000,
                EpochUnit::Microseconds => count.rem_euclid(1_000_000) * NANOS_PER_MICRO,
                EpochUnit::Nanoseconds => count.rem_euclid(1_000_000_000),
            };
        }

        let Some((raw, form)) = self.json_and_form(cell, arena) else { return 0 };
        let Some(unit) = form.unit() else { return wall_time::fraction_nanos(raw) };
        let micros = value::micros(raw, unit).map_or(0, |micros| micros.rem_euclid(1_000_000));
        micros * NANOS_PER_MICRO + value::dropped_nanos(raw, unit).map_or(0, i64::from)
    }

    fn is_repeated_time<'b>(&self, cell: Value<'b>, arena: &'b RecordArena) -> bool {
        let Some((raw, form)) = self.json_and_form(cell, arena) else { return false };
        // A local time stands for the earlier of its instants.
        let is_later =
            |zone: &Zone| value::instant(raw, 6, &form).is_ok_and(|at| zone.repeats_local_time(at));
        form.zone.as_ref().is_some_and(is_later)
    }

    /// Returns whether a value is written as an integer that the float does not hold. Other columns accept
    /// 20000000000000010 as a way to print 20000000000000008, but as keys the two differ.
    fn changes_integer<'b>(&self, cell: Value<'b>, arena: &'b RecordArena) -> bool {
        let integer = match cell {
            Value::Int(number) | Value::Number(_, number, 0) => Some(i128::from(number)),
            Value::Float(_) | Value::Double(_) | Value::Number(..) => None,
            _ => self.json_and_form(cell, arena).and_then(|(raw, _)| value::number(raw).ok()?.parse().ok()),
        };
        integer.is_some_and(|integer| {
            integer != if self.detail.is_single { integer as f32 as i128 } else { integer as f64 as i128 }
        })
    }
}
