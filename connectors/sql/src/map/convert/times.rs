//! Converts the times that need more than a unit: markers for infinity, structured values, Debezium's
//! ISO strings, and numbers whose unit no schema gives.
//!
//! Invariant: a number is never written in a unit that gives a time which its source cannot hold.

use oncesink_engine::Reason;

use super::{Converted, Converter, Writer, is_count};
use crate::compat::capability::Class;
use crate::compat::column::NonFinite;
use crate::config::{EpochUnitOption, ValueConversion};
use crate::decode::debezium::Connector;
use crate::decode::json;
use crate::decode::markers::{self, UNITS, YEAR, YEAR_1, YEAR_10000};
use crate::decode::schema::{Kind, Schema, Type};
use crate::decode::structured::{self, Structured};
use crate::map::cell::RowCell;
use crate::value::{self, DAY, Fault, Form, Reading, Unit, iso};

/// 4713 BC, where the calendars of Postgres and Oracle begin.
const JULIAN_DAY_0: i64 = -2_440_588 * DAY;
/// A MySQL `time` is shorter than 839 hours, in either direction.
const MYSQL_TIME_LIMIT: u64 = 839 * 3_600_000_000;

fn string(text: &str) -> RowCell<'static> {
    RowCell::json(json::string(text))
}

fn number(count: i64, unit: Unit) -> RowCell<'static> {
    RowCell::read(count.to_string(), Form { reading: Some(Reading::Epoch(unit)), zone: None })
}

fn shorter_units(unit: Unit) -> impl Iterator<Item = Unit> {
    UNITS.into_iter().skip_while(move |other| *other != unit).skip(1)
}

impl Converter {
    /// Converts a value that must not be read as an ordinary time. Returns `None` for all other values.
    pub(super) fn special_time(
        &self,
        raw: &str,
        schema: Option<&Schema>,
        writer: Writer<'_, '_>,
    ) -> Option<Converted<'static>> {
        match raw.as_bytes().first()? {
            b'"' if self.class == Class::TimeWithOffset => self.without_an_offset(raw),
            _ if schema.is_none() && !writer.is_debezium() => None,
            b'"' => self.special_string(raw, schema),
            b'{' => self.structured(raw, schema),
            _ => {
                // The largest markers mean the same in every unit.
                let marker = || markers::timestamp(raw.parse().ok()?, Unit::Microseconds);
                if let Some(value) = self.is_moment().then(marker).flatten() {
                    return Some(Ok(self.infinite_time(value)));
                }
                let declared = schema.map(|schema| &schema.kind);
                let configured = self.form.unit().map(|unit| self.kind_of(unit));
                let kind = configured.as_ref().or(declared)?;
                self.special_number(
                    raw,
                    kind,
                    declared.is_some_and(|kind| !matches!(kind, Kind::Plain)),
                    writer,
                )
            }
        }
    }

    /// The type of a number in this unit, for this column.
    fn kind_of(&self, unit: Unit) -> Kind {
        match (unit, self.class) {
            (Unit::Days, _) => Kind::Day,
            (_, Class::TimeOfDay) => Kind::TimeOfDay(unit),
            _ => Kind::Wall(unit),
        }
    }

    /// Text and JSON columns receive the word that Postgres prints.
    fn infinite_time(&self, value: NonFinite) -> RowCell<'static> {
        match self.class {
            Class::Text | Class::FoldedText | Class::Json if !self.nulls_non_finite => {
                string(if value == NonFinite::Infinity { "infinity" } else { "-infinity" })
            }
            _ => self.not_finite(value),
        }
    }

    /// `is_declared` is true if a schema says that the source's column holds times.
    fn special_number(
        &self,
        raw: &str,
        kind: &Kind,
        is_declared: bool,
        writer: Writer<'_, '_>,
    ) -> Option<Converted<'static>> {
        let count = || raw.parse::<i64>().ok();
        let infinite = match *kind {
            _ if self.is_number() => None,
            Kind::Day => markers::day(count()?),
            Kind::Wall(Unit::Nanoseconds) if writer.is_debezium() => {
                return self.nanoseconds(count()?, is_declared, writer);
            }
            Kind::Wall(unit) | Kind::Instant(unit) => markers::timestamp(count()?, unit),
            Kind::TimeOfDay(unit) if writer.is_debezium() && self.class != Class::Interval => {
                let micros = value::micros(raw, unit).ok().filter(|micros| !(0..=DAY).contains(micros))?;
                let is_of_mysql = matches!(unit, Unit::Microseconds | Unit::Nanoseconds)
                    && micros.unsigned_abs() < MYSQL_TIME_LIMIT
                    && writer.connector() == Some(Connector::Mysql);
                return (is_declared || is_of_mysql).then(|| self.time_since_midnight(micros));
            }
            _ => None,
        };
        infinite.map(|value| Ok(self.infinite_time(value)))
    }

    /// Nanoseconds hold only the years 1677 to 2262, and older releases of Debezium let them overflow.
    fn nanoseconds(
        &self,
        nanos: i64,
        is_declared: bool,
        writer: Writer<'_, '_>,
    ) -> Option<Converted<'static>> {
        let infinite = markers::timestamp(nanos, Unit::Nanoseconds).or(markers::overflowed_infinity(nanos));
        if let Some(value) = infinite {
            return Some(Ok(self.infinite_time(value)));
        }
        if nanos % 100 == 0 {
            return None;
        }
        // Oracle and integer columns can hold any number of nanoseconds. There, only the two days that
        // commonly stand for "no start" and "no end" are evidence of an overflow.
        let has_overflowed = is_declared && writer.connector().is_some_and(|name| name != Connector::Other);
        let is_limit = |micros: &i64| !(YEAR_1 + DAY..YEAR_10000 - DAY).contains(micros);
        match markers::overflowed_time(nanos).filter(|micros| has_overflowed || is_limit(micros)) {
            Some(micros) => Some(
                self.typed(&micros.to_string(), &Kind::Wall(Unit::Microseconds)).map(RowCell::into_owned),
            ),
            None => has_overflowed.then(|| {
                let what =
                    "a time that overflowed in the source (set time.precision.mode=microseconds there)";
                Err(Fault::new(Reason::OutOfRange, what))
            }),
        }
    }

    /// Converts a MySQL `time`, which can be negative or longer than a day.
    fn time_since_midnight(&self, micros: i64) -> Converted<'static> {
        if self.class == Class::TimeOfDay && !self.has_long_times && !(0..=DAY).contains(&micros) {
            let what = "a time that is negative or exceeds 24 hours (use an interval or text column)";
            return Err(Fault::new(Reason::OutOfRange, what));
        }
        Ok(string(&iso::time(micros)))
    }

    /// Converts a number without a schema for an interval column.
    pub(super) fn interval<'b>(&self, raw: &'b str, writer: Writer<'_, '_>) -> Converted<'b> {
        // Intervals are always microseconds, but MySQL's time follows time.precision.mode.
        let is_of_mysql = || writer.connector() == Some(Connector::Mysql);
        let is_nanos = self.times == Some(EpochUnitOption::EpochNs) && is_of_mysql();
        self.typed(raw, &Kind::Duration(if is_nanos { Unit::Nanoseconds } else { Unit::Microseconds }))
    }

    fn special_string(&self, raw: &str, schema: Option<&Schema>) -> Option<Converted<'static>> {
        let is_unzoned = schema.is_some_and(|schema| matches!(schema.kind, Kind::Unzoned));
        if !self.is_time() && !is_unzoned {
            return None;
        }
        let text = value::text(raw).ok()?;
        if let Some(value) = markers::text(&text) {
            return Some(Ok(self.infinite_time(value)));
        }
        if !self.is_time() || self.form.reading.is_some() {
            return None;
        }
        // With time.precision.mode=isostring, a Z follows every value although it has no time zone.
        let has_false_zone =
            is_unzoned || (schema.is_none() && text.ends_with('Z') && !text.contains(['T', ' ']));
        // Java writes the year 1 BC without a sign.
        let is_year_0 = text.starts_with("0000-") && self.is_moment();
        if !has_false_zone && !is_year_0 {
            return None;
        }
        let text = if has_false_zone { text.trim_end_matches('Z') } else { &text };
        Some(Ok(self.iso_time(&format!("{}{text}", if is_year_0 { "+" } else { "" }))))
    }

    /// A timestamp column receives a date as its midnight.
    fn iso_time(&self, text: &str) -> RowCell<'static> {
        let lacks_time = matches!(self.class, Class::WallTime | Class::Instant) && !text.contains(':');
        if lacks_time { string(&format!("{text}T00:00:00")) } else { string(text) }
    }

    fn structured(&self, raw: &str, schema: Option<&Schema>) -> Option<Converted<'static>> {
        let is_declared =
            schema.is_some_and(|schema| schema.fields().is_some() && schema.of != Type::Document);
        let is_text = matches!(self.class, Class::Text | Class::FoldedText | Class::Untyped);
        let is_temporal = self.is_time() || matches!(self.class, Class::TimeWithOffset | Class::Interval);
        // Connect's JSON converter writes all fields, so one of these two is always there.
        let looks_structured = || raw.contains("\"precision\"") || raw.contains("\"specialValue\"");
        if !is_temporal && !((is_text || self.is_number()) && (is_declared || looks_structured())) {
            return None;
        }
        Some(match structured::read(raw).filter(|_| self.form.reading.is_none())? {
            Structured::Duration(duration) if self.is_number() => {
                Ok(RowCell::json(duration.micros()?.to_string()))
            }
            _ if self.is_number() => return None,
            Structured::Duration(duration) if self.class == Class::TimeOfDay => {
                self.time_since_midnight(duration.micros()?)
            }
            Structured::Duration(duration) => Ok(string(&duration.iso(self.class == Class::Interval))),
            Structured::Infinite(value) => Ok(self.infinite_time(value)),
            Structured::ZeroDate(_) if self.nulls_non_finite => Ok(RowCell::Null),
            Structured::ZeroDate(_) if !is_text => Err(Fault::new(
                Reason::NotATime,
                "a date whose month or day is zero (set non_finite = \"null\" to write NULL instead)",
            )),
            Structured::Time(text) | Structured::ZeroDate(text) => Ok(self.iso_time(&text)),
        })
    }

    /// Completes a time that lacks the offset which its column needs.
    fn without_an_offset(&self, raw: &str) -> Option<Converted<'static>> {
        let micros = value::time_of_day(raw, 6, &Form::default()).ok()?;
        // A time of day has no date, so a zone with daylight saving time cannot give its offset.
        Some(match self.form.zone.as_ref().and_then(value::Zone::fixed_offset) {
            Some(seconds) => Ok(string(&(iso::time(micros) + &iso::offset(seconds.into())))),
            None => Err(Fault::new(
                Reason::NotATime,
                format!(
                    "a time without an offset (set zone to \"UTC\" or to a fixed offset such as \"+01:00\", \
                     or run: {})",
                    self.without_offset.as_ref()?
                ),
            )),
        })
    }

    /// Returns the unit in which a number without a schema is read. That is `None` if no option gives one.
    pub(crate) fn unit(&self, raw: &str, writer: Writer<'_, '_>) -> Result<Option<Unit>, Fault> {
        let unknown = |what| Err(Fault::new(Reason::WrongType, what));
        // A larger number is no date but a timestamp, such as an Oracle DATE.
        let is_days = self.class == Class::Date
            && writer.is_debezium()
            && self.conversion != Some(ValueConversion::Date)
            && value::integer::<i32>(raw).is_ok();
        Ok(Some(match (self.times, writer) {
            _ if is_days => Unit::Days,
            (Some(EpochUnitOption::EpochS), _) => Unit::Seconds,
            (Some(EpochUnitOption::EpochMs), _) => Unit::Milliseconds,
            (Some(EpochUnitOption::EpochUs), _) => Unit::Microseconds,
            (Some(EpochUnitOption::EpochNs), _) => Unit::Nanoseconds,
            (_, Writer::Anybody) => return Ok(None),
            (None, _) => {
                return unknown(
                    "a number (its unit is unknown without a schema; set times = \"adaptive\" if the \
                     columns have the source's types, or the unit: \"epoch-ms\", \"epoch-us\" or \"epoch-ns\")",
                );
            }
            _ if self.detail.digits > 3 => Unit::Microseconds,
            _ if self.class != Class::TimeOfDay => Unit::Milliseconds,
            _ => match writer.connector() {
                Some(Connector::Mysql) => Unit::Microseconds,
                Some(_) => Unit::Milliseconds,
                None => {
                    return unknown(
                        "a number (its unit depends on the source database, which the record does not name; \
                         set as = \"epoch-ms\" or \"epoch-us\")",
                    );
                }
            },
        }))
    }

    /// Converts a number for a time column, where only `times` can give the unit.
    pub(super) fn counted<'b>(&self, raw: &'b str, writer: Writer<'_, '_>) -> Converted<'b> {
        let Some(unit) = self.unit(raw, writer)? else { return Ok(RowCell::json(raw)) };
        let kind = self.kind_of(unit);
        if !writer.is_debezium() {
            return self.typed(raw, &if self.is_moment() { Kind::Instant(unit) } else { kind });
        }
        if let Some(cell) = self.special_number(raw, &kind, false, writer) {
            return cell;
        }
        if self.times != Some(EpochUnitOption::Adaptive) || !self.has_shorter_unit(raw, unit, writer) {
            return self.typed(raw, &kind);
        }
        let shorter: Vec<String> =
            shorter_units(unit).map(|unit| format!("as = {:?}", Reading::Epoch(unit).name())).collect();
        let what = format!(
            "a number that is out of range in the unit {:?}, which times = \"adaptive\" derives from the \
             column (set the source's unit with {})",
            Reading::Epoch(unit).name(),
            shorter.join(" or "),
        );
        Err(Fault::new(Reason::OutOfRange, what))
    }

    /// Whether a number is too large for `unit`, and makes sense in a shorter one.
    fn has_shorter_unit(&self, raw: &str, unit: Unit, writer: Writer<'_, '_>) -> bool {
        let is_within = |unit, range: std::ops::Range<i64>| {
            value::micros(raw, unit).is_ok_and(|micros| range.contains(&micros))
        };
        let usual = if self.is_moment() { YEAR_1..YEAR_10000 } else { 0..DAY + 1 };
        if unit == Unit::Days || is_within(unit, usual.clone()) {
            return false;
        }
        match writer.connector() {
            // Postgres does have these years, so only a reading between 1980 and 2060 counts against them.
            Some(Connector::Postgres) if self.is_moment() && is_within(unit, JULIAN_DAY_0..i64::MAX) => {
                shorter_units(unit).any(|other| is_within(other, 10 * YEAR..90 * YEAR))
            }
            None | Some(Connector::Other) if self.is_moment() && is_within(unit, JULIAN_DAY_0..YEAR_1) => {
                false
            }
            _ => shorter_units(unit).any(|other| is_within(other, usual.clone())),
        }
    }

    /// Applies `as = "date"`, which drops the time of day from a timestamp.
    pub(crate) fn day_only<'b>(&self, cell: RowCell<'b>) -> Converted<'b> {
        let time = cell.text(&self.form).filter(|_| self.conversion == Some(ValueConversion::Date));
        let Some((raw, form)) = time.filter(|(raw, form)| value::date(raw, form).is_err()) else {
            return Ok(cell);
        };
        if is_count(raw) && form.unit().is_none() {
            let what = "a number (set the option times to its unit, such as \"epoch-ms\")";
            return Err(Fault::new(Reason::WrongType, what));
        }
        Ok(number(value::wall(raw, 6, form)?.div_euclid(DAY), Unit::Days))
    }
}
