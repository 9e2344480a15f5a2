//! Converts dates and times. Besides counts with a known unit, these can be markers for infinity, structured
//! values, Debezium's ISO strings, and numbers whose unit no schema gives.
//!
//! Invariant: a number is never written in a unit that gives a time which its source cannot hold.

use oncesink_engine::Reason;

use super::declared_unit::{is_recent_only_in, undecided_unit};
use super::options::{EpochUnitOption, ValueConversion};
use super::{ColumnConverter, ConversionContext, ConversionResult, ValueProducerKind, is_zero_date};
use crate::decode::arena::RecordArena;
use crate::decode::debezium::SourceDatabase;
use crate::decode::markers::{self, UNITS, YEAR, YEAR_1, YEAR_10000};
use crate::decode::schema::{Encoding, LogicalType, Schema};
use crate::decode::structured::{self, StructuredTime};
use crate::dialect::capability::Class;
use crate::value::non_finite::NonFinite;
use crate::value::{
    self, ColumnReadOptions, ConversionError, DAY, EpochUnit, TIME_OF_DAY_UNITS, TIMESTAMP_UNITS, TimeKind,
    Value, ValueInterpretation, iso,
};

/// 4713 BC, where the calendars of Postgres and Oracle begin.
const JULIAN_DAY_0: i64 = -2_440_588 * DAY;
/// A MySQL `time` is shorter than 839 hours, in either direction.
const MYSQL_TIME_LIMIT: u64 = 839 * 3_600_000_000;

fn shorter_units(unit: EpochUnit) -> impl Iterator<Item = EpochUnit> {
    UNITS.into_iter().skip_while(move |other| *other != unit).skip(1)
}

impl ColumnConverter {
    /// Converts a count of time whose unit is known.
    #[inline]
    pub(super) fn time<'b>(
        &self,
        value: Value<'b>,
        kind: TimeKind,
        arena: &'b RecordArena,
    ) -> ConversionResult<'b> {
        match value {
            Value::Int(count) | Value::Number(_, count, 0) => Ok(Value::Time(kind, count)),
            _ => self.time_as_json(arena.json(value), kind, arena),
        }
    }

    /// Returns the JSON for a count of time. A column of the same kind reads the count with its unit, and any
    /// other column receives ISO 8601.
    pub(crate) fn time_as_json<'b>(
        &self,
        count: &'b str,
        kind: TimeKind,
        arena: &'b RecordArena,
    ) -> ConversionResult<'b> {
        let with_unit = |unit, uses_zone| Value::Formatted {
            json: count,
            reading: Some(ValueInterpretation::Epoch(unit)),
            uses_zone,
        };
        let with_nanos = |time: String, unit| match arena
            .keeps_nanoseconds
            .then(|| value::dropped_nanos(count, unit))
            .flatten()
        {
            Some(nanos @ 1..) => format!("{time}{nanos:03}"),
            _ => time,
        };
        let timestamp =
            |unit| value::micros(count, unit).map(|micros| with_nanos(iso::timestamp(micros), unit));

        Ok(match (kind, self.class) {
            (TimeKind::Day, Class::Date) => with_unit(EpochUnit::Days, false),
            (TimeKind::Day, _) => {
                let date = iso::date(value::integer(&value::number(count)?)?);
                arena.string(&if self.is_moment() { date + "T00:00:00" } else { date })
            }
            (TimeKind::TimeOfDay(unit), Class::TimeOfDay)
            | (TimeKind::LocalTimestamp(unit), Class::WallTime | Class::Date) => with_unit(unit, false),
            (TimeKind::TimeOfDay(unit), _) => {
                let form = ColumnReadOptions { reading: Some(ValueInterpretation::Epoch(unit)), zone: None };
                arena.string(&with_nanos(iso::time(value::time_of_day(count, 6, &form)?), unit))
            }
            (TimeKind::LocalTimestamp(unit), _) => arena.string(&timestamp(unit)?),
            (TimeKind::Instant(unit), _) if self.is_moment() => with_unit(unit, true),
            (TimeKind::Instant(unit), _) => match &self.session_zone {
                Some(zone) => arena.string(&iso::timestamp(zone.wall(value::micros(count, unit)?)?)),
                None => arena.string(&(timestamp(unit)? + self.utc_suffix)),
            },
        })
    }

    /// Converts a string that must not be read as an ordinary time. Returns `None` for all other strings.
    #[inline(always)]
    pub(super) fn special_time_string<'b>(
        &self,
        value: Value<'b>,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> Option<ConversionResult<'b>> {
        let (arena, is_unzoned) =
            (context.arena, schema.is_some_and(|of| matches!(of.encoding, Encoding::Unzoned)));
        if self.class == Class::TimeWithOffset {
            return self.add_offset(arena.json(value), arena);
        }
        if !(self.is_time() || is_unzoned) {
            return None;
        }

        if self.nulls_non_finite && self.is_moment() && is_zero_date(value) {
            return Some(Ok(Value::Null));
        }
        if schema.is_none() && !context.source.is_debezium() {
            return None;
        }
        self.special_iso_time(value, schema.is_some(), is_unzoned, arena).map(Ok)
    }

    /// Like [`ColumnConverter::special_time_string`], but for any other type of JSON value.
    #[inline(always)]
    pub(super) fn special_time<'b>(
        &self,
        value: Value<'b>,
        schema: Option<&Schema>,
        context: ConversionContext<'_, 'b>,
    ) -> Option<ConversionResult<'b>> {
        if schema.is_none() && !context.source.is_debezium() {
            return None;
        }
        if value.is_object() {
            return self.structured(context.arena.json(value), schema, context.arena);
        }
        if self.is_number() {
            return None;
        }

        // The largest markers mean the same in every unit.
        if self.is_moment()
            && let Some(infinity) =
                value.as_i64().and_then(|count| markers::timestamp(count, EpochUnit::Microseconds))
        {
            return Some(Ok(self.infinite_time(infinity)));
        }

        let declared = schema.map(|schema| &schema.encoding);
        let kind = match (self.form.unit(), declared) {
            (Some(unit), _) => self.time_kind(unit),
            (_, Some(Encoding::Day)) => TimeKind::Day,
            (_, Some(Encoding::TimeOfDay(unit))) => TimeKind::TimeOfDay(*unit),
            (_, Some(Encoding::LocalTimestamp(unit))) => TimeKind::LocalTimestamp(*unit),
            (_, Some(Encoding::Instant(unit))) => TimeKind::Instant(*unit),
            _ => return None,
        };
        self.special_count(
            value,
            kind,
            declared.is_some_and(|encoding| !matches!(encoding, Encoding::Plain)),
            context,
        )
    }

    /// Returns what a number in this unit means for this column.
    fn time_kind(&self, unit: EpochUnit) -> TimeKind {
        match (unit, self.class) {
            (EpochUnit::Days, _) => TimeKind::Day,
            (_, Class::TimeOfDay) => TimeKind::TimeOfDay(unit),
            _ => TimeKind::LocalTimestamp(unit),
        }
    }

    /// Converts an infinite time. Text and JSON columns receive the word that Postgres prints.
    fn infinite_time(&self, value: NonFinite) -> Value<'static> {
        match self.class {
            Class::Text | Class::FoldedText | Class::Json if !self.nulls_non_finite => {
                Value::Json(if value == NonFinite::Infinity { "\"infinity\"" } else { "\"-infinity\"" })
            }
            _ => self.non_finite_or_null(value),
        }
    }

    /// Converts a count that is a marker, has overflowed, or is a MySQL time outside a day. `is_declared` is
    /// true if a schema says that the source's column holds times.
    #[inline]
    fn special_count<'b>(
        &self,
        value: Value<'b>,
        kind: TimeKind,
        is_declared: bool,
        context: ConversionContext<'_, 'b>,
    ) -> Option<ConversionResult<'b>> {
        let is_debezium = context.source.is_debezium();
        let infinity = match kind {
            TimeKind::Day => markers::day(value.as_i64()?),
            TimeKind::LocalTimestamp(EpochUnit::Nanoseconds) if is_debezium => {
                return self.nanoseconds(value.as_i64()?, is_declared, context);
            }
            TimeKind::LocalTimestamp(unit) | TimeKind::Instant(unit) => {
                markers::timestamp(value.as_i64()?, unit)
            }
            TimeKind::TimeOfDay(unit) if is_debezium && self.class != Class::Interval => {
                let micros = value::micros(context.arena.json(value), unit).ok();
                let micros = micros.filter(|micros| !(0..=DAY).contains(micros))?;
                let is_of_mysql = matches!(unit, EpochUnit::Microseconds | EpochUnit::Nanoseconds)
                    && micros.unsigned_abs() < MYSQL_TIME_LIMIT
                    && context.source.database() == Some(SourceDatabase::Mysql);
                return (is_declared || is_of_mysql).then(|| self.time_since_midnight(micros, context.arena));
            }
            TimeKind::TimeOfDay(_) => None,
        };
        infinity.map(|infinity| Ok(self.infinite_time(infinity)))
    }

    /// Repairs a timestamp in nanoseconds. These hold only the years 1677 to 2262, and older releases of
    /// Debezium let them overflow.
    fn nanoseconds<'b>(
        &self,
        nanos: i64,
        is_declared: bool,
        context: ConversionContext<'_, 'b>,
    ) -> Option<ConversionResult<'b>> {
        let infinity =
            markers::timestamp(nanos, EpochUnit::Nanoseconds).or(markers::overflowed_infinity(nanos));
        if let Some(infinity) = infinity {
            return Some(Ok(self.infinite_time(infinity)));
        }
        if nanos % 100 == 0 {
            return None;
        }

        // Oracle and integer columns can hold any number of nanoseconds. There, only the two days that
        // commonly stand for "no start" and "no end" are evidence of an overflow.
        let has_overflowed =
            is_declared && context.source.database().is_some_and(|name| name != SourceDatabase::Other);
        let is_limit = |micros: &i64| !(YEAR_1 + DAY..YEAR_10000 - DAY).contains(micros);
        match markers::overflowed_time(nanos).filter(|micros| has_overflowed || is_limit(micros)) {
            Some(micros) => Some(Ok(Value::Time(TimeKind::LocalTimestamp(EpochUnit::Microseconds), micros))),
            None => has_overflowed.then(|| {
                let what =
                    "a time that overflowed in the source (set time.precision.mode=microseconds there)";
                Err(ConversionError::new(Reason::OutOfRange, what))
            }),
        }
    }

    /// Converts a MySQL `time`, which can be negative or longer than a day.
    fn time_since_midnight<'b>(&self, micros: i64, arena: &'b RecordArena) -> ConversionResult<'b> {
        if self.class == Class::TimeOfDay && !self.has_long_times && !(0..=DAY).contains(&micros) {
            let what = "a time that is negative or exceeds 24 hours (use an interval or text column)";
            return Err(ConversionError::new(Reason::OutOfRange, what));
        }
        Ok(arena.string(&iso::time(micros)))
    }

    /// Converts a number without a schema for an interval column.
    pub(super) fn number_as_interval<'b>(
        &self,
        value: Value<'b>,
        context: ConversionContext<'_, 'b>,
    ) -> ConversionResult<'b> {
        // Intervals are always microseconds, but MySQL's time follows time.precision.mode.
        let is_nanos = self.times == Some(EpochUnitOption::EpochNs)
            && context.source.database() == Some(SourceDatabase::Mysql);
        let unit = if is_nanos { EpochUnit::Nanoseconds } else { EpochUnit::Microseconds };
        self.decode(value, &Encoding::Duration(unit), context.arena)
    }

    /// Converts a string that is a marker for infinity, or that Java formats differently from ISO 8601.
    fn special_iso_time<'b>(
        &self,
        value: Value<'b>,
        has_schema: bool,
        is_unzoned: bool,
        arena: &'b RecordArena,
    ) -> Option<Value<'b>> {
        let text =
            value.as_text().map_or_else(|| value::text(arena.json(value)).ok(), |text| Some(text.into()))?;
        if let Some(infinity) = markers::text(&text) {
            return Some(self.infinite_time(infinity));
        }
        if !self.is_time() || self.form.reading.is_some() {
            return None;
        }

        // With time.precision.mode=isostring, a Z follows every value although it has no time zone.
        let has_false_zone = is_unzoned
            || (!has_schema && text.ends_with('Z') && !text.bytes().any(|byte| matches!(byte, b'T' | b' ')));
        // Java writes the year 1 BC without a sign.
        let is_year_0 = text.starts_with("0000-") && self.is_moment();
        if !has_false_zone && !is_year_0 {
            return None;
        }

        let text = if has_false_zone { text.trim_end_matches('Z') } else { &text };
        Some(self.iso_time(&format!("{}{text}", if is_year_0 { "+" } else { "" }), arena))
    }

    /// Returns an ISO 8601 string. A timestamp column receives a date as its midnight.
    pub(super) fn iso_time<'b>(&self, text: &str, arena: &'b RecordArena) -> Value<'b> {
        let lacks_time = matches!(self.class, Class::WallTime | Class::Instant) && !text.contains(':');
        if lacks_time { arena.string(&format!("{text}T00:00:00")) } else { arena.string(text) }
    }

    /// Converts an object that Debezium sends with `time.precision.mode=structured`.
    fn structured<'b>(
        &self,
        raw: &str,
        schema: Option<&Schema>,
        arena: &'b RecordArena,
    ) -> Option<ConversionResult<'b>> {
        let is_declared = schema
            .is_some_and(|schema| schema.fields().is_some() && schema.logical_type != LogicalType::Document);
        let is_text = matches!(self.class, Class::Text | Class::FoldedText | Class::Untyped);
        let is_temporal = self.is_time() || matches!(self.class, Class::TimeWithOffset | Class::Interval);
        // Connect's JSON converter writes all fields, so one of these two is always there.
        let looks_structured = || raw.contains("\"precision\"") || raw.contains("\"specialValue\"");
        if !is_temporal && !((is_text || self.is_number()) && (is_declared || looks_structured())) {
            return None;
        }

        Some(match structured::read(raw).filter(|_| self.form.reading.is_none())? {
            StructuredTime::Duration(duration) if self.is_number() => Ok(Value::Int(duration.micros()?)),
            _ if self.is_number() => return None,
            StructuredTime::Duration(duration) if self.class == Class::TimeOfDay => {
                self.time_since_midnight(duration.micros()?, arena)
            }
            StructuredTime::Duration(duration) => {
                Ok(arena.string(&duration.iso(self.class == Class::Interval)))
            }
            StructuredTime::Infinite(value) => Ok(self.infinite_time(value)),
            StructuredTime::ZeroDate(_) if self.nulls_non_finite => Ok(Value::Null),
            StructuredTime::ZeroDate(_) if !is_text => Err(ConversionError::new(
                Reason::NotATime,
                "a date whose month or day is zero (set non_finite = \"null\" to write NULL instead)",
            )),
            StructuredTime::Time(text) | StructuredTime::ZeroDate(text) => Ok(self.iso_time(&text, arena)),
        })
    }

    /// Completes a time that lacks the offset which its column needs.
    fn add_offset<'b>(&self, raw: &str, arena: &'b RecordArena) -> Option<ConversionResult<'b>> {
        let micros = value::time_of_day(raw, 6, &ColumnReadOptions::default()).ok()?;
        // A time of day has no date, so a zone with daylight saving time cannot give its offset.
        Some(match self.form.zone.as_ref().and_then(value::Zone::fixed_offset) {
            Some(seconds) => Ok(arena.string(&(iso::time(micros) + &iso::offset(seconds.into())))),
            None => Err(ConversionError::new(
                Reason::NotATime,
                "a time without an offset (set zone to that of the producer, as a fixed offset such as \
                 \"+01:00\", or use a column of type time)",
            )),
        })
    }

    /// Returns the unit in which a number without a schema is read. That is `None` if no option gives one.
    pub(crate) fn unit(
        &self,
        raw: &str,
        source: ValueProducerKind<'_, '_>,
    ) -> Result<Option<EpochUnit>, ConversionError> {
        let unknown = |what: String| Err(ConversionError::new(Reason::WrongType, what));
        // A larger number is not a date but a timestamp, such as an Oracle DATE.
        let is_days = self.class == Class::Date
            && source.is_debezium()
            && self.conversion != Some(ValueConversion::Date)
            && value::integer::<i32>(raw).is_ok();

        Ok(Some(match (self.times, source) {
            _ if is_days => EpochUnit::Days,
            (Some(EpochUnitOption::EpochS), _) => EpochUnit::Seconds,
            (Some(EpochUnitOption::EpochMs), _) => EpochUnit::Milliseconds,
            (Some(EpochUnitOption::EpochUs), _) => EpochUnit::Microseconds,
            (Some(EpochUnitOption::EpochNs), _) => EpochUnit::Nanoseconds,
            (_, ValueProducerKind::Generic) => return Ok(None),
            (None, _) => {
                return unknown(format!(
                    "a number (its unit is unknown without a schema; set times = \"adaptive\" if the \
                     columns have the source's types, or else set as = \"UNIT\": {})",
                    self.units_with_sizes()
                ));
            }
            _ if self.detail.digits > 3 => EpochUnit::Microseconds,
            _ if self.class != Class::TimeOfDay => EpochUnit::Milliseconds,
            _ => match source.database() {
                Some(SourceDatabase::Mysql) => EpochUnit::Microseconds,
                Some(_) => EpochUnit::Milliseconds,
                None => {
                    return unknown(format!(
                        "a number (its unit depends on the source database, which the record does not name; \
                         set as = \"UNIT\": {TIME_OF_DAY_UNITS})"
                    ));
                }
            },
        }))
    }

    fn units_with_sizes(&self) -> &'static str {
        if self.class == Class::TimeOfDay { TIME_OF_DAY_UNITS } else { TIMESTAMP_UNITS }
    }

    /// Converts a number for a time column, where only the option `times` can give the unit.
    pub(super) fn number_as_time<'b>(
        &self,
        value: Value<'b>,
        context: ConversionContext<'_, 'b>,
    ) -> ConversionResult<'b> {
        let (arena, raw) = (context.arena, context.arena.json(value));
        let Some(unit) = self.unit(raw, context.source)? else { return Ok(value) };
        let kind = self.time_kind(unit);

        if !context.source.is_debezium() {
            return self.time(value, if self.is_moment() { TimeKind::Instant(unit) } else { kind }, arena);
        }
        if let Some(converted) = self.special_count(value, kind, false, context) {
            return converted;
        }
        if self.times != Some(EpochUnitOption::Adaptive) {
            return self.time(value, kind, arena);
        }
        if !self.has_shorter_unit(raw, unit, context.source) {
            self.refuse_larger_unit(value, unit, arena)?;
            return self.time(value, kind, arena);
        }

        let what = format!(
            "a number that is out of range in the unit {:?}, which times = \"adaptive\" derives from the \
             column (set as = \"UNIT\" to the source's unit: {})",
            ValueInterpretation::Epoch(unit).name(),
            self.units_with_sizes(),
        );
        Err(ConversionError::new(Reason::OutOfRange, what))
    }

    /// Fails if a number is in January 1970, and makes more sense in a larger unit.
    #[inline]
    fn refuse_larger_unit<'b>(
        &self,
        value: Value<'b>,
        unit: EpochUnit,
        arena: &'b RecordArena,
    ) -> Result<(), ConversionError> {
        // These tests only save time.
        let february = if unit == EpochUnit::Milliseconds { 31 * DAY / 1000 } else { 31 * DAY };
        if !self.is_moment()
            || unit == EpochUnit::Days
            || value.as_i64().is_some_and(|count| count >= february)
        {
            return Ok(());
        }

        let mut larger = [EpochUnit::Milliseconds, EpochUnit::Seconds].into_iter();
        let Some(larger) = larger.find(|larger| is_recent_only_in(arena.json(value), unit, *larger)) else {
            return Ok(());
        };
        let [unit, larger] = [unit, larger].map(|unit| ValueInterpretation::Epoch(unit).name());
        Err(undecided_unit(&format!(
            "a time in January 1970 with times = \"adaptive\" (for the column, set as = {larger:?} if that is the \
             source's unit, or as = {unit:?} if the time is right)"
        )))
    }

    /// Returns whether a number is too large for `unit`, and makes sense in a shorter one.
    fn has_shorter_unit(&self, raw: &str, unit: EpochUnit, source: ValueProducerKind<'_, '_>) -> bool {
        let is_within = |unit, range: std::ops::Range<i64>| {
            value::micros(raw, unit).is_ok_and(|micros| range.contains(&micros))
        };
        let usual = if self.is_moment() { YEAR_1..YEAR_10000 } else { 0..DAY + 1 };
        if unit == EpochUnit::Days || is_within(unit, usual.clone()) {
            return false;
        }
        match source.database() {
            // Postgres does have these years, so only a reading between 1980 and 2060 counts against them.
            Some(SourceDatabase::Postgres) if self.is_moment() && is_within(unit, JULIAN_DAY_0..i64::MAX) => {
                shorter_units(unit).any(|other| is_within(other, 10 * YEAR..90 * YEAR))
            }
            None | Some(SourceDatabase::Other)
                if self.is_moment() && is_within(unit, JULIAN_DAY_0..YEAR_1) =>
            {
                false
            }
            _ => shorter_units(unit).any(|other| is_within(other, usual.clone())),
        }
    }

    /// Applies `as = "date"`, which drops the time of day from a timestamp. Without that option it does
    /// nothing.
    pub(crate) fn day_only<'b>(&self, value: Value<'b>, arena: &'b RecordArena) -> ConversionResult<'b> {
        let time = (self.conversion == Some(ValueConversion::Date))
            .then(|| self.json_and_form(value, arena))
            .flatten();
        let Some((raw, form)) = time.filter(|(raw, form)| value::date(raw, form).is_err()) else {
            return Ok(value);
        };
        if Value::Json(raw).is_number() && form.unit().is_none() {
            let what = format!(
                "a number (set time_format = \"...\" for the column if the digits spell a date, such as \
                 20261130; if they count from 1970, set the option times to their unit: {TIMESTAMP_UNITS}; a \
                 count of days, which has up to 5, needs as = \"epoch-days\" instead)"
            );
            return Err(ConversionError::new(Reason::WrongType, what));
        }
        Ok(Value::Time(TimeKind::Day, value::wall(raw, 6, &form)?.div_euclid(DAY)))
    }
}
