//! Recognizes the values that producers send in place of a missing one, such as Go's zero time.
//!
//! Where the mere presence of a field deletes or skips, a *certain* placeholder counts as absent. A
//! *doubtful* one may also be a real value, so it makes its record bad.

use super::condition::FoundField;
use crate::convert::csv_boolean;
use crate::decode::json;
use crate::decode::schema::Encoding;
use crate::value::Decimal;
use crate::value::wall_time::days_since_epoch;

/// A year, a month and a day.
type CalendarDate = (i32, i8, i8);

/// The dates that stand for no time, each with a description of its epoch number. PHP reads MySQL's zero date
/// as the second one.
const MARKER_DATES: [(CalendarDate, &str); 5] = [
    ((1, 1, 1), "the epoch number of the year 1"),
    ((-1, 11, 30), "the epoch number of the zero date"),
    ((1753, 1, 1), "the epoch number of 1753-01-01"),
    ((1900, 1, 1), "the epoch number of 1900-01-01"),
    ((9999, 12, 31), "the epoch number of 9999-12-31"),
];
/// What `UnixNano` returns for Go's zero time, which overflows.
const GO_ZERO_NANOSECONDS: &str = "-6795364578871345152";
const NIL_UUID: &str = "00000000-0000-0000-0000-000000000000";

impl FoundField<'_> {
    /// Returns whether this is a certain placeholder. `is_typed` says that its columns cannot store `""`.
    pub(crate) fn is_absent(&self, is_typed: bool, is_debezium: bool) -> bool {
        self.has_text(is_debezium, |text| is_zero_time(text) || (is_typed && text.is_empty()))
    }

    /// Returns whether this is a time in the year 1 or earlier.
    pub(super) fn is_zero_time(&self, is_debezium: bool) -> bool {
        self.has_text(is_debezium, is_zero_time)
    }

    /// Describes this value if it is a doubtful placeholder.
    pub(crate) fn doubt(&self, is_debezium: bool) -> Option<&'static str> {
        let is = |test: &dyn Fn(&str) -> bool| self.has_text(is_debezium, |text| test(text.trim()));
        let (raw, schema) = match self {
            Self::Json(node) => (node.raw, node.schema),
            _ => ("", None),
        };

        let is_map = schema.is_some_and(|schema| matches!(schema.encoding, Encoding::Map(..)));
        let is_empty = json::is_null_or_empty_array(raw) || (is_map && raw == "{}");
        let is_false = |text: &str| match self {
            Self::Csv { .. } => csv_boolean(text) == Some(false),
            _ => text.eq_ignore_ascii_case("false"),
        };
        let is_last_year = |text: &str| written_date(text).is_some_and(|(year, ..)| year >= 9999);
        let is_first_day_of =
            |year| is(&|text| written_date(text).is_some_and(|date| is_new_year(date, year)));

        let kinds = [
            (is_empty || is(&str::is_empty), "blank"),
            (
                is(&|text| Decimal::parse(text).is_some_and(|number| number.is_zero()) || text == NIL_UUID),
                "zero",
            ),
            (is(&is_false), "false"),
            (is(&|text| Decimal::parse(text) == Decimal::parse("-1")), "-1"),
            (is_first_day_of(1970), "the date 1970-01-01"),
            (is_first_day_of(1900), "the date 1900-01-01"),
            (is_first_day_of(1753), "the date 1753-01-01"),
            (
                is(&|text| is_compact_marker(text) || date_in_words(text).is_some_and(is_marker))
                    || date_in_array(raw).is_some_and(is_marker),
                "a date that stands for no time",
            ),
            (is_wrapped_placeholder(raw), "an object that stands for no value"),
            (is(&|text| text == GO_ZERO_NANOSECONDS), "Go's zero time in nanoseconds"),
            (is(&is_last_year), "in the year 9999 or later"),
            (is(&|text| matches!(text, "infinity" | "-infinity")), "infinite"),
            (is(&|text| text.eq_ignore_ascii_case("null") || text == "\\N"), "a marker for NULL"),
            (
                is(&|text| schema.and_then(|of| of.unset_label.as_deref()) == Some(text)),
                "the default of its enum",
            ),
        ];
        let numbers = MARKER_DATES.map(|(date, kind)| (is(&|text| is_epoch_number(text, date)), kind));
        kinds.into_iter().chain(numbers).find_map(|(applies, kind)| applies.then_some(kind))
    }
}

/// West of Greenwich, Go's zero time is on the last day of the year 0.
fn is_zero_time(text: &str) -> bool {
    written_date(text.trim_start()).is_some_and(|(year, ..)| year <= 1)
}

/// Returns whether JSON is one of Go's `sql.Null` types without a value, Protobuf's `Timestamp` in the year
/// 1, or a marker date in MongoDB's Extended JSON.
fn is_wrapped_placeholder(raw: &str) -> bool {
    let members = if raw.starts_with('{') { json::members(raw).unwrap_or_default() } else { Vec::new() };

    members.len() <= 2
        && members.iter().any(|(name, raw)| match (&**name, raw.trim_matches('"')) {
            ("Valid", _) => *raw == "false",
            ("seconds", text) => is_epoch_number(text, (1, 1, 1)),
            ("$date" | "$numberLong", text) => {
                text == "0"
                    || written_date(text).is_some_and(is_marker)
                    || MARKER_DATES.iter().any(|(date, _)| is_epoch_number(text, *date))
                    || is_wrapped_placeholder(raw)
            }
            _ => false,
        })
}

/// Returns whether producers use a date for no time.
fn is_marker(date: CalendarDate) -> bool {
    date.0 <= 1 || date.0 >= 9999 || [1753, 1900, 1970].into_iter().any(|year| is_new_year(date, year))
}

/// Returns whether a date is the first day of a year, or the day before. The year's first midnight is on that
/// day in any zone that lies further west.
fn is_new_year(date: CalendarDate, year: i32) -> bool {
    date == (year, 1, 1) || date == (year - 1, 12, 31)
}

/// Returns whether a text is a marker date without separators, as in `99991231` or `00010101000000`.
fn is_compact_marker(text: &str) -> bool {
    let Some((date, time)) = text.split_at_checked(8) else { return false };

    ["00010101", "17530101", "19000101", "19700101", "99991231"].contains(&date)
        && (time.is_empty() || time.starts_with(['T', ' ']) || matches!(time, "000000" | "235959"))
}

/// Returns whether a number is a time on a date in any unit and any time zone. It can be in .NET's
/// `/Date(-62135596800000+0100)/`.
fn is_epoch_number(text: &str, (year, month, day): CalendarDate) -> bool {
    let number = match text.strip_prefix("/Date(").and_then(|rest| rest.strip_suffix(")/")) {
        Some(time) => time.rfind(['+', '-']).filter(|at| *at > 0).map_or(time, |offset| &time[..offset]),
        None => text.split('.').next().unwrap_or_default(),
    };
    let Ok(number) = number.parse::<i128>() else { return false };
    let days = i128::from(days_since_epoch(year, month, day));

    // The calendar of `java.util.Date` is two days off in the year 1. A positive count of days may be an ID.
    let is_near = |per_second: &i128| (number.div_euclid(86_400 * per_second) - days).abs() <= 2;
    (number == days && days < 0) || [1, 1_000, 1_000_000, 1_000_000_000].iter().any(is_near)
}

/// Returns the date with which a text begins, as in `-0001-11-30T00:00` or `1/1/0001 12:00 AM`. It need not
/// exist. If the year comes last, the month and the day may be swapped.
fn written_date(text: &str) -> Option<CalendarDate> {
    let (sign, text) = match text.strip_prefix('-') {
        Some(rest) => (-1, rest),
        None => (1, text.strip_prefix('+').unwrap_or(text)),
    };
    let separator = text.chars().find(|next| !next.is_ascii_digit()).filter(|next| "-/.".contains(*next))?;

    let mut parts = text.splitn(3, separator);
    let (first, second, rest) = (parts.next()?, parts.next()?, parts.next()?);
    let third = rest.split(|next: char| !next.is_ascii_digit()).next()?;

    // A version such as `1.2.0001` is no date.
    let (year, month, day) = match [first, second, third].map(str::len) {
        [4..=9, 2, 2] => (first, second, third),
        [2, 2, 4] => (third, first, second),
        [1 | 2, 1 | 2, 4] if separator == '/' => (third, first, second),
        _ => return None,
    };
    let (month, day): (i8, i8) = (month.parse().ok()?, day.parse().ok()?);
    (month.min(day) <= 12 && month.max(day) <= 31).then_some((sign * year.parse::<i32>().ok()?, month, day))
}

/// Returns a date in January or December whose month is an English name, as in `31-DEC-9999` or
/// `Mon Jan 01 00:00:00 UTC 0001`.
fn date_in_words(text: &str) -> Option<CalendarDate> {
    const MONTHS: [(&str, i8); 4] = [("jan", 1), ("january", 1), ("dec", 12), ("december", 12)];

    let words = || text.split(|next: char| !next.is_alphanumeric());
    let (_, month) =
        MONTHS.into_iter().find(|(name, _)| words().any(|word| word.eq_ignore_ascii_case(name)))?;

    let year = words().filter(|word| word.len() == 4).find_map(|word| word.parse().ok())?;
    let day = words().filter(|word| word.len() <= 2).find_map(|word| word.parse().ok())?;
    Some((year, month, day))
}

/// Returns the date in an array such as `[9999,12,31,23,59]`, which Jackson writes.
fn date_in_array(raw: &str) -> Option<CalendarDate> {
    let mut numbers = raw.strip_prefix('[')?.strip_suffix(']')?.split(',').map(str::trim);
    let (year, month, day) = (numbers.next()?, numbers.next()?, numbers.next()?);

    // A list of small IDs is no date in the year 1.
    let date = (year.parse().ok()?, month.parse().ok()?, day.parse().ok()?);
    (date.0 > 1 || date == (1, 1, 1)).then_some(date)
}
