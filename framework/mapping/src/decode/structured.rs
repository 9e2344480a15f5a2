//! Reads the objects that Debezium sends for dates and times with `time.precision.mode=structured`.
//!
//! The fields of an object identify its type, so no schema is needed. Fields that are null may be absent.

use super::json;
use super::schema::LogicalType;
use crate::value::non_finite::NonFinite;
use crate::value::{iso, unscaled};

const DATE: [&str; 3] = ["year", "month", "day"];
const TIME: [&str; 4] = ["hour", "minute", "second", "nanos"];
const DURATION: [&str; 7] = ["years", "months", "days", "hours", "minutes", "seconds", "nanos"];
const OTHER: [&str; 4] = ["offsetSeconds", "zoneId", "specialValue", "precision"];

/// A date, a time or a duration that Debezium has sent as an object.
#[derive(Debug, PartialEq)]
pub(crate) enum StructuredTime {
    Infinite(NonFinite),
    /// A date, a time or both in ISO 8601, with the offset if there is one.
    Time(String),
    /// A MySQL date whose month or day is zero, in the same notation as `Time`.
    ZeroDate(String),
    Duration(StructuredDuration),
}

/// An interval, or a MySQL `time`.
#[derive(Debug, PartialEq)]
pub(crate) struct StructuredDuration {
    /// Years, months and days, whose lengths vary.
    calendar: [i64; 3],
    hours: i64,
    minutes: i64,
    /// The seconds, in nanoseconds.
    nanos: i128,
}

impl StructuredDuration {
    /// Returns the length in microseconds, unless the duration has years, months or days.
    pub(crate) fn micros(&self) -> Option<i64> {
        let minutes = i128::from(self.hours) * 60 + i128::from(self.minutes);
        let micros = minutes * 60_000_000 + self.nanos.div_euclid(1000);
        i64::try_from(micros).ok().filter(|_| self.calendar == [0; 3])
    }

    /// Formats it as Debezium does with `interval.handling.mode=string`, truncated to microseconds if asked.
    pub(crate) fn iso(&self, truncates: bool) -> String {
        let Self { calendar: [years, months, days], hours, minutes, nanos } = self;
        let nanos = if truncates { nanos - nanos.rem_euclid(1000) } else { *nanos };
        let seconds = unscaled::scaled(&nanos.to_string(), 9);
        let seconds = seconds.trim_end_matches('0').trim_end_matches('.');
        format!("P{years}Y{months}M{days}DT{hours}H{minutes}M{seconds}S")
    }
}

/// Returns the type of the struct with this name, if it is one of the structured types.
pub(crate) fn type_of(name: &str) -> Option<LogicalType> {
    Some(match name.strip_prefix("io.debezium.time.Structured")? {
        "Date" => LogicalType::Day,
        "Time" => LogicalType::TimeOfDay,
        "ZonedTime" => LogicalType::TimeWithOffset,
        "Timestamp" => LogicalType::LocalTimestamp,
        "ZonedTimestamp" => LogicalType::Instant,
        "Duration" => LogicalType::Interval,
        _ => return None,
    })
}

/// Reads an object. Returns `None` unless it has exactly the fields of one of the structured types.
pub(crate) fn read(raw: &str) -> Option<StructuredTime> {
    let members = json::members(raw).ok()?;
    let field = |name: &str| json::member(&members, name).filter(|raw| !matches!(*raw, "null" | "\"\""));
    let number = |name: &str| field(name)?.parse::<i64>().ok();
    let has_only = |lists: &[&[&str]]| {
        members.iter().all(|(name, _)| lists.iter().any(|list| list.contains(&name.as_ref())))
    };

    if has_only(&[&DURATION, &["precision"]]) {
        let [years, months, days, hours, minutes, seconds, nanos] = DURATION.map(number);
        let nanos = i128::from(seconds?) * 1_000_000_000 + i128::from(nanos?);
        let calendar = [years?, months?, days?];
        return Some(StructuredTime::Duration(StructuredDuration {
            calendar,
            hours: hours?,
            minutes: minutes?,
            nanos,
        }));
    }

    if !has_only(&[&DATE, &TIME, &OTHER]) {
        return None;
    }
    match field("specialValue") {
        Some("\"POSITIVE_INFINITY\"") => return Some(StructuredTime::Infinite(NonFinite::Infinity)),
        Some("\"NEGATIVE_INFINITY\"") => return Some(StructuredTime::Infinite(NonFinite::MinusInfinity)),
        Some(_) => return None,
        None => {}
    }

    let has_any = |names: &[&str]| names.iter().any(|name| field(name).is_some());
    let (mut parts, mut is_zero) = (Vec::new(), false);
    if has_any(&DATE) {
        let (year, month, day) = (number("year")?, number("month")?, number("day")?);
        is_zero = month == 0 || day == 0;
        let year = if is_zero { format!("{year:04}") } else { iso::year(year) };
        parts.push(format!("{year}-{month:02}-{day:02}"));
    }
    if has_any(&TIME) {
        let (hour, minute, second) = (number("hour")?, number("minute")?, number("second")?);
        let nanos = number("nanos").filter(|nanos| (0..1_000_000_000).contains(nanos))?;
        let fraction = format!(".{nanos:09}");
        let fraction = fraction.trim_end_matches('0').trim_end_matches('.');
        let offset =
            if has_any(&["offsetSeconds"]) { iso::offset(number("offsetSeconds")?) } else { String::new() };
        parts.push(format!("{hour:02}:{minute:02}:{second:02}{fraction}{offset}"));
    }

    let text = Some(parts.join("T")).filter(|text| !text.is_empty())?;
    Some(if is_zero { StructuredTime::ZeroDate(text) } else { StructuredTime::Time(text) })
}
