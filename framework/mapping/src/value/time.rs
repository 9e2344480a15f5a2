//! Parses dates and times into days or microseconds since 1970-01-01.
//!
//! Invariant: an instant is made only from a time whose zone is in the text or in the option `zone`, or from
//! a number whose unit is configured. An ambiguous local time resolves to the earlier instant, and a local
//! time that the zone skips is an error. Fractional digits beyond the column's precision are rounded towards
//! the past.

use jiff::tz::{AmbiguousOffset, Offset, TimeZone, TimeZoneDatabase};
use oncesink_engine::Reason;
use oncesink_engine::internal::Decision;

use super::epoch::{self, EpochUnit};
use super::session_zone::INSTANT_FOR_SYSTEM;
use super::wall_time::{self, ParsedTimestamp};
use super::{ColumnReadOptions, ConversionError, string, wrong_type};

const MICROS: i64 = 1_000_000;
/// The number of microseconds in a day.
pub const DAY: i64 = 86_400 * MICROS;

/// The time zone that is assumed for timestamps without one.
#[derive(Clone, Debug, PartialEq)]
pub struct Zone {
    rules: TimeZone,
    rejects: RejectedInstants,
}

/// The instants that are not converted to a local time, because a database would not convert it back exactly.
#[derive(Clone, Copy, Debug, PartialEq)]
enum RejectedInstants {
    None,
    /// Those whose local time occurs twice.
    Repeated,
    /// All of them, because only the database knows the rules.
    All,
}

impl Zone {
    fn new(rules: TimeZone) -> Self {
        Self { rules, rejects: RejectedInstants::None }
    }

    /// Returns the same zone for local times that a database converts back to instants.
    pub(super) fn rejecting_repeated_times(self) -> Self {
        Self { rejects: RejectedInstants::Repeated, ..self }
    }

    /// Returns the zone of a database server's operating system, in which no instant has a known local time.
    pub(super) fn of_server_system() -> Self {
        Self { rules: TimeZone::unknown(), rejects: RejectedInstants::All }
    }

    pub(super) fn rules(&self) -> &TimeZone {
        &self.rules
    }

    /// Finds a zone by IANA name, or reads an offset such as `+02:00`.
    ///
    /// # Errors
    /// Returns a message for the user if there is no such zone.
    pub fn find(name: &str) -> Result<Self, String> {
        if name == "UTC" || name == "Z" {
            return Ok(Self::new(TimeZone::UTC));
        }
        if name.starts_with(['+', '-']) {
            let probe = ParsedTimestamp::parse(&format!("2000-01-01T00:00:00{name}"));
            let offset =
                probe.and_then(|wall| wall.offset).and_then(|seconds| Offset::from_seconds(seconds).ok());
            return offset
                .map(|offset| Self::new(TimeZone::fixed(offset)))
                .ok_or(format!("zone = {name:?} is not an offset such as \"+02:00\""));
        }
        // The system's time zone database is preferred because it may be newer. The bundled one is used if
        // the system has none or lacks this name.
        let found = TimeZone::get(name).or_else(|_| TimeZoneDatabase::bundled().get(name));
        found.map(Self::new).map_err(|_| {
            format!("zone = {name:?} is not known; write a name such as \"Europe/Berlin\", or an offset such as \"+02:00\"")
        })
    }

    /// Returns the zone's offset in seconds east of Greenwich, if it never changes.
    pub(crate) fn fixed_offset(&self) -> Option<i32> {
        self.rules.to_fixed_offset().ok().map(Offset::seconds)
    }

    /// Returns whether the zone is going to have another offset than it has now.
    pub(crate) fn has_daylight_saving(&self) -> bool {
        let now = jiff::Timestamp::now();
        self.rules.following(now).any(|change| change.offset() != self.rules.to_offset(now))
    }

    /// Returns whether the zone's times differ from UTC, or are going to.
    pub(crate) fn differs_from_utc(&self) -> bool {
        self.rules.to_offset(jiff::Timestamp::now()) != Offset::UTC || self.has_daylight_saving()
    }

    /// Converts a local time in this zone to an instant. Both are in microseconds since 1970-01-01.
    fn instant(&self, local: i64) -> Result<i64, ConversionError> {
        let civil = Offset::UTC.to_datetime(with_same_rules(local)?);
        let offset = match self.rules.to_ambiguous_timestamp(civil).offset() {
            AmbiguousOffset::Unambiguous { offset } => offset,
            AmbiguousOffset::Fold { before, .. } => before,
            AmbiguousOffset::Gap { .. } => return Err(nonexistent_local_time()),
        };
        shifted(local, -offset.seconds())
    }

    /// Returns whether an earlier instant has the same local time as this one, because the clocks were set
    /// back.
    pub(crate) fn repeats_local_time(&self, instant: i64) -> bool {
        self.wall(instant).and_then(|local| self.instant(local)).is_ok_and(|earliest| earliest != instant)
    }

    /// Converts an instant to the local time in this zone. Both are in microseconds since 1970-01-01.
    pub(crate) fn wall(&self, instant: i64) -> Result<i64, ConversionError> {
        if self.rejects == RejectedInstants::All {
            return Err(instant_in_system_zone());
        }

        let time = with_same_rules(instant)?;
        let offset = self.rules.to_offset(time);
        if self.rejects == RejectedInstants::Repeated
            && self.rules.to_ambiguous_timestamp(offset.to_datetime(time)).is_ambiguous()
        {
            return Err(ConversionError::new(
                Reason::Inexact,
                "an instant whose local time occurs twice in the session's time zone (session_time_zone = \
                 \"UTC\" writes it, but also applies to defaults and triggers)",
            ));
        }
        shifted(instant, offset.seconds())
    }
}

/// Returns a time within the range of `jiff`, which ends on 9999-12-30, at which every zone has the same
/// offset as at `micros`. The calendar, weekdays included, repeats every 400 years.
fn with_same_rules(micros: i64) -> Result<jiff::Timestamp, ConversionError> {
    const CYCLE: i64 = 146_097 * 86_400;
    // The year 8370. No zone changes its rules this far from 1970, in either direction.
    const FAR: i64 = 16 * CYCLE;
    let second = micros.div_euclid(MICROS);
    let second = if second.abs() > FAR { second.signum() * FAR + second % CYCLE } else { second };
    jiff::Timestamp::from_second(second).map_err(|_| out_of_range())
}

fn shifted(micros: i64, seconds: i32) -> Result<i64, ConversionError> {
    micros.checked_add(i64::from(seconds) * MICROS).ok_or_else(out_of_range)
}

/// Parses a JSON value as an instant, in microseconds since 1970-01-01T00:00:00Z. The result is truncated to
/// `digits` fractional digits.
///
/// # Errors
/// Fails if the value is not a valid time, is a time without a zone, or is a number without a unit.
pub fn instant(raw: &str, digits: u8, form: &ColumnReadOptions) -> Result<i64, ConversionError> {
    if let Some(unit) = epoch_unit(raw, form, false)? {
        return Ok(cut(epoch::micros(raw, unit)?, digits));
    }
    let wall = parse(raw)?;
    let local = wall.micros_since_epoch().ok_or_else(out_of_range)?;
    let instant = match (wall.offset, &form.zone) {
        (Some(offset), _) => shifted(local, -offset)?,
        (None, Some(zone)) => zone.instant(local)?,
        (None, None) => {
            return Err(ConversionError::new(
                Reason::NotATime,
                "a time without a zone (set the option zone)",
            ));
        }
    };
    Ok(cut(instant, digits))
}

/// Parses a JSON value as a local timestamp, in microseconds since 1970-01-01. A time without a zone is kept
/// as written. An instant is converted to the configured zone, or to UTC.
///
/// # Errors
/// Fails like [`instant`], except that a time without a zone is accepted.
pub fn wall(raw: &str, digits: u8, form: &ColumnReadOptions) -> Result<i64, ConversionError> {
    let instant = match epoch_unit(raw, form, false)? {
        Some(unit) => epoch::micros(raw, unit)?,
        None => {
            let wall = parse(raw)?;
            let local = wall.micros_since_epoch().ok_or_else(out_of_range)?;
            match wall.offset {
                None => return Ok(cut(local, digits)),
                Some(offset) => shifted(local, -offset)?,
            }
        }
    };
    let wall = match &form.zone {
        Some(zone) => zone.wall(instant)?,
        None => instant,
    };
    Ok(cut(wall, digits))
}

/// Parses a JSON value as a date, in days since 1970-01-01. A timestamp is accepted only if it is midnight in
/// the configured zone, or in UTC if there is none, because its time of day would otherwise be lost.
///
/// # Errors
/// Fails if the value is not a date, is a number without a unit, or is a time other than midnight.
pub fn date(raw: &str, form: &ColumnReadOptions) -> Result<i64, ConversionError> {
    let reason = match epoch_unit(raw, form, false)? {
        Some(EpochUnit::Days) => return epoch::days(raw),
        Some(_) => Reason::Inexact,
        None => {
            let text = text(raw)?;
            if let Some((year, month, day)) = wall_time::date(text.as_bytes()) {
                return Ok(wall_time::days_since_epoch(year, month, day));
            }
            if ParsedTimestamp::parse(&text).is_none() {
                return Err(ConversionError::new(
                    Reason::NotATime,
                    "a string that is not a date of the form 2026-11-30",
                ));
            }
            Reason::NotATime
        }
    };
    let wall = wall(raw, 6, form)?;
    if wall.rem_euclid(DAY) != 0 {
        return Err(ConversionError::new(reason, "a time other than midnight"));
    }
    Ok(wall.div_euclid(DAY))
}

/// Parses a JSON value as a time of day up to 24:00:00, in microseconds since midnight. The result is
/// truncated to `digits` fractional digits.
///
/// # Errors
/// Fails if the value is not a time of day, or is a number that has no unit or is out of range.
pub fn time_of_day(raw: &str, digits: u8, form: &ColumnReadOptions) -> Result<i64, ConversionError> {
    if let Some(unit) = epoch_unit(raw, form, true)? {
        let micros = epoch::micros(raw, unit)?;
        if !(0..=DAY).contains(&micros) {
            return Err(ConversionError::new(Reason::OutOfRange, "a number that is not a time of day"));
        }
        return Ok(cut(micros, digits));
    }
    let text = text(raw)?;
    match wall_time::time_of_day(text.as_bytes()) {
        Some((second, micros, [])) => Ok(cut(i64::from(second) * MICROS + micros, digits)),
        _ => Err(ConversionError::new(Reason::NotATime, "a string that is not a time of the form 23:59:59")),
    }
}

/// Parses a JSON string as a time of day with an offset. Returns the microseconds since local midnight,
/// truncated to `digits` fractional digits, and the offset in seconds east of Greenwich.
///
/// # Errors
/// Fails if the value is not a time of day, or has an offset of 16 hours or more, which SQL does not allow.
/// It also fails without an offset, because the offset of a zone depends on the date.
pub fn time_with_offset(raw: &str, digits: u8) -> Result<(i64, i32), ConversionError> {
    const OFFSET_BEYOND: i32 = 16 * 3600;
    let text = text(raw)?;
    let read = wall_time::time_of_day(text.as_bytes())
        .and_then(|(second, micros, rest)| Some((second, micros, wall_time::offset(rest)??)));
    let Some((second, micros, offset)) = read else {
        let what = "a string that is not a time with an offset of the form 23:59:59+01:00";
        return Err(ConversionError::new(Reason::NotATime, what));
    };
    if offset.abs() >= OFFSET_BEYOND {
        return Err(ConversionError::new(Reason::OutOfRange, "a time with an offset of 16 hours or more"));
    }
    Ok((cut(i64::from(second) * MICROS + micros, digits), offset))
}

/// Formats microseconds since 1970-01-01 with `digits` fractional digits, as in `2026-11-30T23:59:59.123456`.
/// Returns `None` outside the years 1 to 9999.
pub fn written(micros: i64, digits: u8) -> Option<String> {
    // The date is computed from days, because the timestamps of `jiff` end before the year 9999 does.
    let (days, rest) = (micros.div_euclid(DAY), micros.rem_euclid(DAY));
    let days = jiff::Span::new().try_days(days).ok()?;
    let date = jiff::civil::date(1970, 1, 1).checked_add(days).ok()?;
    if !(1..=9999).contains(&date.year()) {
        return None;
    }
    let second = rest / MICROS;
    let (hour, minute, second) = (second / 3600, second / 60 % 60, second % 60);
    let mut text = format!("{}T{hour:02}:{minute:02}:{second:02}", date.strftime("%Y-%m-%d"));
    if digits > 0 {
        let fraction = format!("{:06}", rest % MICROS);
        text.push('.');
        text.push_str(fraction.get(..usize::from(digits.min(6))).unwrap_or_default());
    }
    Some(text)
}

/// Returns the configured epoch unit for a value, or `None` for a string if no unit is configured.
fn epoch_unit(
    raw: &str,
    form: &ColumnReadOptions,
    is_time_of_day: bool,
) -> Result<Option<EpochUnit>, ConversionError> {
    match (form.unit(), raw.as_bytes().first()) {
        (Some(unit), Some(b'"' | b'-' | b'0'..=b'9')) => Ok(Some(unit)),
        (None, Some(b'"')) => Ok(None),
        (None, Some(b'-' | b'0'..=b'9')) => Err(ConversionError::new(
            Reason::WrongType,
            format!("a number ({})", epoch::unit_advice("the column", is_time_of_day)),
        )),
        (None, Some(b'[')) => Err(ConversionError::new(
            Reason::WrongType,
            "an array (set as = \"time-array\" if it lists the parts of a time, as in [2026,11,30])",
        )),
        _ => Err(wrong_type(raw)),
    }
}

fn text(raw: &str) -> Result<std::borrow::Cow<'_, str>, ConversionError> {
    if raw.starts_with('"') { string::unescape(raw) } else { Err(wrong_type(raw)) }
}

#[inline(always)]
fn parse(raw: &str) -> Result<ParsedTimestamp, ConversionError> {
    // A valid timestamp has no backslash, so escapes need to be looked for only after a failure.
    let content = raw.strip_prefix('"').and_then(|raw| raw.strip_suffix('"'));
    match content.and_then(ParsedTimestamp::parse) {
        Some(parsed) => Ok(parsed),
        None => ParsedTimestamp::parse(&text(raw)?).ok_or_else(not_a_time),
    }
}

/// Truncates microseconds to `digits` fractional digits of a second, because the database would round them.
#[inline]
pub fn cut(micros: i64, digits: u8) -> i64 {
    if digits >= 6 {
        return micros;
    }
    let unit = 10_i64.pow(u32::from(6_u8.saturating_sub(digits)));
    micros.saturating_sub(micros.rem_euclid(unit))
}

fn not_a_time() -> ConversionError {
    ConversionError::new(Reason::NotATime, "a string that is not a time of the form 2026-11-30T23:59:59Z")
}

fn out_of_range() -> ConversionError {
    ConversionError::new(Reason::OutOfRange, "a time out of range")
}

#[cold]
fn instant_in_system_zone() -> ConversionError {
    ConversionError::undecided(Decision::SystemZone, INSTANT_FOR_SYSTEM)
}

fn nonexistent_local_time() -> ConversionError {
    ConversionError::new(Reason::NotATime, "a local time that does not exist in the time zone")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(text: &str) -> String {
        format!("{text:?}")
    }

    #[test]
    fn time_zone_database_is_bundled() {
        for name in ["Europe/Berlin", "US/Pacific", "Asia/Kolkata"] {
            assert!(TimeZoneDatabase::bundled().get(name).is_ok(), "{name}");
            assert!(Zone::find(name).is_ok(), "{name}");
        }
        let refusal = Zone::find("Europe/Berln").unwrap_err();
        assert!(refusal.contains("is not known; write a name"), "{refusal}");
    }

    /// 2026-11-30T12:00:00Z.
    const NOON: i64 = 1_796_040_000 * MICROS;

    #[test]
    fn times_without_seconds_and_short_offsets_are_parsed() {
        let form = ColumnReadOptions::default();
        for (written, expected) in [
            ("2026-11-30T12:00:07Z", NOON + 7 * MICROS),
            ("2026-11-30T12:00Z", NOON),
            ("2026-11-30T12:00:00.123+0000", NOON + 123_000),
            ("2026-11-30 12:00:00.123456+00", NOON + 123_456),
            ("2026-11-30T13:30+0130", NOON),
            ("2026-11-30T07:00-05", NOON),
            ("2026-11-30 14:00+02:00", NOON),
            ("2026-11-30T13:00:00.5+01:00[Europe/Rome]", NOON + 500_000),
            ("2026-11-30T12:00Z[Etc/GMT-0]", NOON),
        ] {
            assert_eq!(instant(&text(written), 6, &form), Ok(expected), "{written}");
            assert_eq!(wall(&text(written), 6, &form), Ok(expected), "{written}");
        }
        let berlin =
            ColumnReadOptions { zone: Zone::find("Europe/Berlin").ok(), ..ColumnReadOptions::default() };
        assert_eq!(instant(&text("2026-11-30T13:00"), 6, &berlin), Ok(NOON));
        assert_eq!(wall(&text("2026-11-30T12:00"), 6, &form), Ok(NOON));
        assert_eq!(time_of_day(&text("12:00"), 6, &form), Ok(DAY / 2));
        assert_eq!(time_with_offset(&text("12:00-0330"), 6), Ok((DAY / 2, -12_600)));
        assert_eq!(time_with_offset(&text("12:00+01"), 6), Ok((DAY / 2, 3600)));
    }

    #[test]
    fn incomplete_and_malformed_times_are_rejected() {
        for written in [
            "2026-11-30T12",
            "2026-11-30T12Z",
            "2026-11-30T12:0Z",
            "2026-11-30T12:00:Z",
            "2026-11-30T12:00.5Z",
            "2026-11-30T12:00 Europe/Berlin",
            "2026-11-30T12:00[Europe/Rome]",
            "2026-11-30T12:00Z[]",
            "2026-11-30T12:00Z[UTC",
            "2026-11-30T12:00Z[UTC]Z",
            "2026-11-30T12:00+1",
            "2026-11-30T12:00+010",
            "2026-11-30T12:00+2400",
            "2026-11-30T12:60Z",
            "12",
        ] {
            assert!(instant(&text(written), 6, &ColumnReadOptions::default()).is_err(), "{written}");
        }

        assert!(
            ["12", "1200", "24:01", "24:00:00.000001", "12:00Z"].iter().all(|t| time_of_day(
                &text(t),
                6,
                &ColumnReadOptions::default()
            )
            .is_err())
        );
    }

    #[test]
    fn a_zone_applies_at_both_ends_of_the_calendar() {
        for (zone, instant_text, local) in [
            ("UTC", "9999-12-31T00:00:00Z", "9999-12-31T00:00:00"),
            ("Europe/Berlin", "9999-12-31T22:59:59Z", "9999-12-31T23:59:59"),
            ("Europe/Berlin", "9999-07-01T10:00:00Z", "9999-07-01T12:00:00"),
            ("Europe/Berlin", "+12026-07-01T10:00:00Z", "+12026-07-01T12:00:00"),
            ("America/New_York", "+10000-01-01T04:00:00Z", "9999-12-31T23:00:00"),
            ("Europe/Berlin", "+0000-12-31T23:06:32Z", "0001-01-01T00:00:00"),
            ("Europe/Berlin", "-20000-07-01T00:00:00+00:53:28", "-20000-07-01T00:00:00"),
        ] {
            let (form, plain) = (
                ColumnReadOptions { zone: Zone::find(zone).ok(), ..ColumnReadOptions::default() },
                ColumnReadOptions::default(),
            );
            let (at, shown) = (text(instant_text), text(local));
            assert_eq!(wall(&at, 6, &form).unwrap(), wall(&shown, 6, &plain).unwrap(), "{zone} {at}");
            assert_eq!(instant(&shown, 6, &form).unwrap(), instant(&at, 6, &plain).unwrap(), "{zone} {at}");
        }
        let overflow = instant(&text("+9999999-01-01T00:00:00Z"), 6, &ColumnReadOptions::default());
        assert_eq!(overflow.map_err(|fault| fault.reason), Err(Reason::OutOfRange));
    }

    #[test]
    fn date_accepts_a_timestamp_only_at_midnight() {
        let berlin =
            ColumnReadOptions { zone: Zone::find("Europe/Berlin").ok(), ..ColumnReadOptions::default() };
        let day = Ok(NOON / DAY);
        for (written, form, expected) in [
            ("2026-11-30", ColumnReadOptions::default(), day),
            ("2026-11-30T00:00:00Z", ColumnReadOptions::default(), day),
            ("2026-11-30T00:00", ColumnReadOptions::default(), day),
            ("2026-11-30T00:00:00+01:00", berlin.clone(), day),
            ("2026-11-29T23:00Z", berlin, day),
            ("2026-11-30T00:00:00+01:00", ColumnReadOptions::default(), Err(Reason::NotATime)),
            ("2026-11-30T00:00:00.000001Z", ColumnReadOptions::default(), Err(Reason::NotATime)),
            ("2026-11-30T00", ColumnReadOptions::default(), Err(Reason::NotATime)),
        ] {
            assert_eq!(date(&text(written), &form).map_err(|fault| fault.reason), expected, "{written}");
        }
    }
}
