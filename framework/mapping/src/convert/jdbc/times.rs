//! Converts dates and times as they are converted between a JDBC sink and a column.

use super::JdbcWriter;
use crate::convert::ColumnConverter;
use crate::convert::options::JdbcSink;
use crate::decode::arena::RecordArena;
use crate::decode::markers::{YEAR_1, YEAR_10000};
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::dialect::capability::Class;
use crate::value::wall_time::{self, ParsedTimestamp};
use crate::value::{self, DAY, EpochUnit, TimeKind, Value, Zone, iso};

const SECOND: i64 = 1_000_000;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum TimeParts {
    Date,
    TimeOfDay,
    Timestamp,
}

/// A date or time as the database receives it.
#[derive(Clone, Copy)]
pub(super) struct SentTime {
    pub(super) parts: TimeParts,
    /// The reading of the clock, in microseconds since 1970 or since midnight.
    pub(super) micros: i64,
    /// The UTC offset in seconds, if the value is sent with one.
    pub(super) offset: Option<i32>,
}

impl SentTime {
    /// Returns `None` unless the sink takes the field for a time in the years 1 to 9999.
    pub(super) fn of_field<'b>(
        jdbc: JdbcWriter,
        value: Value<'b>,
        schema: &Schema,
        arena: &'b RecordArena,
    ) -> Option<Self> {
        let is_of_connect = schema.is_connect_time();
        if !is_of_connect && !jdbc.reads_debezium_type(schema) {
            return None;
        }

        let count = |unit| match (unit, value.as_i64()?) {
            (EpochUnit::Days, days) => days.checked_mul(DAY),
            (EpochUnit::Seconds, seconds) => seconds.checked_mul(SECOND),
            (EpochUnit::Milliseconds, millis) => millis.checked_mul(1000),
            // Connect's own types hold only milliseconds.
            (EpochUnit::Microseconds, micros) => Some(value::cut(micros, if is_of_connect { 3 } else { 6 })),
            (EpochUnit::Nanoseconds, nanos) => Some(nanos.checked_add(500)?.div_euclid(1000)),
        };

        let mut has_offset = jdbc.sink == JdbcSink::Confluent;
        let (parts, micros) = match (&schema.encoding, schema.logical_type) {
            (Encoding::Day, _) => (TimeParts::Date, count(EpochUnit::Days)?),
            (Encoding::TimeOfDay(unit), _) => {
                (TimeParts::TimeOfDay, count(*unit).filter(|micros| (0..=DAY).contains(micros))?)
            }
            (Encoding::LocalTimestamp(unit) | Encoding::Instant(unit), _) => {
                (TimeParts::Timestamp, count(*unit)?)
            }
            (Encoding::Plain, LogicalType::Instant | LogicalType::TimeWithOffset) => {
                let time = Self::parse(&value::text(arena.json(value)).ok()?, |nanos| (nanos + 500) / 1000)?;
                has_offset = true;
                match time.parts {
                    TimeParts::TimeOfDay if jdbc.rules.sends_offsets => return Some(time),
                    TimeParts::TimeOfDay => (time.parts, time.in_utc()?.rem_euclid(DAY)),
                    _ => (time.parts, time.in_utc()?),
                }
            }
            _ => return None,
        };

        Self { parts, micros, offset: (has_offset && jdbc.rules.sends_offsets).then_some(0) }
            .within_calendar()
    }

    /// Converts a time in UTC as a driver does that is given a calendar of this zone. A time of day counts as a
    /// time of 1970-01-01. A date is left alone, although the driver would move it too.
    pub(super) fn in_zone(self, jdbc: JdbcWriter, zone: Option<&Zone>) -> Option<Self> {
        let zone = zone.filter(|_| self.parts != TimeParts::Date && !jdbc.rules.stores_as_sent);
        let shift = self.shift_in(zone)?;
        let micros = match self.parts {
            TimeParts::TimeOfDay if shift != 0 => (self.micros + shift).rem_euclid(DAY),
            _ => self.micros + shift,
        };
        let seconds = i32::try_from(shift / SECOND).ok()?;
        Some(Self { micros, offset: self.offset.map(|offset| offset + seconds), ..self })
    }

    /// Returns by how many microseconds the clocks of a zone are ahead of UTC at this time.
    pub(super) fn shift_in(self, zone: Option<&Zone>) -> Option<i64> {
        zone.map_or(Some(0), |zone| Some(zone.wall(self.micros).ok()? - self.micros))
    }

    /// Parses ISO 8601. `to_micros` rounds the fraction of a second, which it receives in nanoseconds.
    pub(super) fn parse(text: &str, to_micros: fn(i64) -> i64) -> Option<Self> {
        let (parts, micros, offset) = if let Some(time) = ParsedTimestamp::parse(text) {
            (TimeParts::Timestamp, time.micros_since_epoch()? - time.micros, time.offset)
        } else if let Some((second, _, rest)) = wall_time::time_of_day(text.as_bytes()) {
            (TimeParts::TimeOfDay, i64::from(second) * SECOND, wall_time::offset(rest)?)
        } else {
            let (year, month, day) = wall_time::date(text.as_bytes())?;
            (TimeParts::Date, wall_time::days_since_epoch(year, month, day).checked_mul(DAY)?, None)
        };
        let nanos = wall_time::fraction_nanos(text);
        Self { parts, micros: micros.checked_add(to_micros(nanos))?, offset }.within_calendar()
    }

    fn within_calendar(self) -> Option<Self> {
        (YEAR_1..=YEAR_10000).contains(&self.micros).then_some(self)
    }

    fn in_utc(self) -> Option<i64> {
        Some(self.micros - i64::from(self.offset?) * SECOND)
    }

    /// Returns what a text column stores, such as `2026-11-30 12:00:00.9`.
    fn text(self, jdbc: JdbcWriter) -> String {
        let trim = |text: String| text.trim_end_matches('0').trim_end_matches('.').to_owned();
        let pads =
            jdbc.sink == JdbcSink::Confluent && jdbc.rules.pads_milliseconds && self.micros % SECOND != 0;
        let text = match self.parts {
            TimeParts::Date => {
                iso::date(self.micros.div_euclid(DAY) as i32) + self.offset.map_or("", |_| " ")
            }
            TimeParts::TimeOfDay if pads => format!("{:.12}", iso::time(self.micros)),
            TimeParts::TimeOfDay => trim(iso::time(self.micros)),
            TimeParts::Timestamp => trim(iso::timestamp(self.micros).replace('T', " ")),
        };
        match self.offset {
            None => text,
            Some(0) => text + "+00",
            Some(seconds) => text + iso::offset(seconds.into()).trim_end_matches(":00"),
        }
    }
}

impl ColumnConverter {
    /// Converts a time for this column. Returns `None` if the column cannot hold any of its parts.
    pub(super) fn jdbc_time<'b>(
        &self,
        jdbc: JdbcWriter,
        time: SentTime,
        arena: &'b RecordArena,
    ) -> Option<Value<'b>> {
        const UNIT: EpochUnit = EpochUnit::Microseconds;
        let (rules, digits) = (jdbc.rules, self.detail.digits);
        if rules.stores_as_sent {
            return (!self.is_time()).then_some(Value::Int(time.micros.div_euclid(1000)));
        }

        let round = |micros: i64, digits: u8, origin: i64| {
            let step = 10_i64.pow(6_u32.saturating_sub(digits.into()));
            let half = if self.detail.truncates_times { 0 } else { (step - i64::from(micros < origin)) / 2 };
            value::cut(micros + half, digits)
        };
        let timestamp = |micros| round(micros, digits, rules.rounding_origin);
        let of_day = || {
            round(
                if time.parts == TimeParts::TimeOfDay { time.micros } else { time.micros.rem_euclid(DAY) },
                digits,
                0,
            )
        };

        Some(match (self.class, time.parts, time.in_utc()) {
            _ if self.is_text() => arena.string(&time.text(jdbc)),
            (Class::TimeOfDay | Class::TimeWithOffset, TimeParts::Date, _) => return None,
            (Class::TimeOfDay, ..) => Value::Time(TimeKind::TimeOfDay(UNIT), of_day()),
            (Class::TimeWithOffset, ..) => {
                arena.string(&(iso::time(of_day()) + &iso::offset(time.offset.unwrap_or(0).into())))
            }
            (_, TimeParts::TimeOfDay, _) => return None,
            (Class::Date, ..) => {
                let micros =
                    round(time.micros, if rules.rounds_dates { 0 } else { 6 }, rules.rounding_origin);
                Value::Time(TimeKind::Day, micros.div_euclid(DAY))
            }
            (Class::Instant, _, Some(utc)) => Value::Time(TimeKind::Instant(UNIT), timestamp(utc)),
            (Class::Instant | Class::WallTime, ..) => {
                Value::Time(TimeKind::LocalTimestamp(UNIT), timestamp(time.micros))
            }
            _ => return None,
        })
    }

    /// Converts a string that the database parses as a time.
    pub(super) fn jdbc_time_string<'b>(
        &self,
        jdbc: JdbcWriter,
        text: &str,
        arena: &'b RecordArena,
    ) -> Option<Value<'b>> {
        if jdbc.rules.stores_as_sent || !(self.is_time() || self.class == Class::TimeWithOffset) {
            return None;
        }
        let time = SentTime::parse(
            text,
            if self.detail.truncates_times { |nanos| nanos / 1000 } else { jdbc.rules.parsed_micros },
        )?;
        let is_shifted = jdbc.rules.applies_offsets && time.offset.is_some();
        if is_shifted { None } else { self.jdbc_time(jdbc, time, arena) }
    }
}
