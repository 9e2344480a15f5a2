//! Rewrites a time as ISO 8601 text, for the column option `time_format`. The letters of a pattern are those of
//! Java's `DateTimeFormatter`.
//!
//! Invariant: the whole text must match, and the result has an offset only if the text has one.

use oncesink_engine::Reason;
use serde::Deserialize;

use super::wall_time::{self, ParsedTimestamp};
use super::{ConversionError, iso};

const MONTHS: &[&str] = &[
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];
const WEEKDAYS: &[&str] = &["Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday"];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Field {
    Year,
    Month,
    Day,
    Hour,
    ClockHour,
    HalfOfDay,
    Minute,
    Second,
    Fraction,
    Offset,
    Weekday,
}

/// The value of each [`Field`] that a text has.
type FieldValues = [Option<i32>; Field::Weekday as usize + 1];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Part {
    Literal(char),
    /// A number, with the count of its letters in the pattern.
    Number(Field, usize),
    /// One of these names, or its first three letters.
    Name(Field, &'static [&'static str]),
    Offset,
}

/// Consecutive parts of a pattern. Those in square brackets are optional.
#[derive(Clone, Debug)]
struct Section {
    parts: Vec<Part>,
    is_optional: bool,
}

/// A pattern such as `dd/MM/yyyy HH:mm:ss[.SSS]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct TimeFormat(Vec<Section>);

impl TryFrom<String> for TimeFormat {
    type Error = String;

    fn try_from(pattern: String) -> Result<Self, String> {
        if pattern.contains('%') {
            return Err("time_format takes a pattern without %, such as \"dd/MM/yyyy HH:mm:ss\"".to_owned());
        }
        if ["Z'", "UTC'", "GMT'"].iter().any(|zone| pattern.ends_with(zone)) {
            return Err("time_format would ignore a time zone in quotes; write X in its place".to_owned());
        }

        let (mut sections, mut parts) = (Vec::new(), Vec::new());
        let (mut is_quoted, mut is_optional) = (false, false);
        let mut rest = pattern.chars().peekable();
        while let Some(next) = rest.next() {
            match next {
                '\'' if rest.next_if_eq(&'\'').is_none() => is_quoted = !is_quoted,
                _ if is_quoted => parts.push(Part::Literal(next)),
                '[' | ']' if is_optional == (next == ']') => {
                    sections.push(Section { parts: std::mem::take(&mut parts), is_optional });
                    is_optional = !is_optional;
                }
                '[' | ']' => return Err("time_format has nested or unmatched square brackets".to_owned()),
                _ if next.is_ascii_alphabetic() => {
                    let count = 1 + std::iter::from_fn(|| rest.next_if_eq(&next)).count();
                    parts.push(Part::from_letters(next, count)?);
                }
                _ => parts.push(Part::Literal(next)),
            }
        }
        if is_quoted || is_optional {
            return Err("time_format has a quote or a square bracket that is not closed".to_owned());
        }
        sections.push(Section { parts, is_optional });

        let format = Self(sections);
        format.mistake().map_or(Ok(format), |why| Err(format!("time_format {why}")))
    }
}

impl TimeFormat {
    fn fields(&self) -> impl Iterator<Item = Field> {
        self.0.iter().flat_map(|section| &section.parts).filter_map(|part| part.field())
    }

    fn has(&self, wanted: Field) -> bool {
        self.fields().any(|field| field == wanted)
    }

    pub(crate) fn has_date(&self) -> bool {
        self.has(Field::Year)
    }

    pub(crate) fn has_time(&self) -> bool {
        self.has(Field::Hour) || self.has(Field::ClockHour)
    }

    pub(crate) fn has_offset(&self) -> bool {
        self.has(Field::Offset)
    }

    /// Returns why the fields do not determine a date or a time.
    fn mistake(&self) -> Option<&'static str> {
        let repeats = self.fields().any(|field| self.fields().filter(|other| *other == field).count() > 1);
        let units =
            [self.has_time(), self.has(Field::Minute), self.has(Field::Second), self.has(Field::Fraction)];
        if repeats || (self.has(Field::Hour) && self.has(Field::ClockHour)) {
            Some("has a field twice; MM is the month, and mm is the minute")
        } else if [Field::Month, Field::Day].iter().any(|field| self.has(*field) != self.has_date()) {
            Some("has an incomplete date; a date needs yyyy, MM and dd")
        } else if self.has(Field::ClockHour) != self.has(Field::HalfOfDay) {
            Some("needs hh together with a for AM and PM, or else HH for the hours from 0 to 23")
        } else if units.windows(2).any(|pair| pair == [false, true])
            || (self.has_offset() && !self.has_time())
        {
            Some("has an incomplete time; the full form is HH:mm:ss.SSSX")
        } else {
            (!self.has_date() && !self.has_time()).then_some("has neither a date nor a time")
        }
    }

    /// Returns the ISO 8601 form of a text. A text that does not match is accepted if it has that form already,
    /// because a topic may have older records.
    pub(crate) fn to_iso(&self, text: &str) -> Result<String, ConversionError> {
        let error = |what| ConversionError::new(Reason::NotATime, what);
        match self.read(text) {
            Some(values) => {
                self.print(&values).filter(|iso| is_iso(iso)).ok_or(error("an impossible date or time"))
            }
            None if is_iso(text) => Ok(text.to_owned()),
            None => Err(error("a value in another format than time_format")),
        }
    }

    /// Returns the ISO 8601 form of a text that matches, unless its weekday contradicts its date.
    pub(super) fn consistent_iso(&self, text: &str) -> Option<String> {
        let values = self.read(text)?;
        let iso = self.print(&values).filter(|iso| is_iso(iso))?;
        let Some(weekday) = values[Field::Weekday as usize] else { return Some(iso) };

        // 1970-01-01 was a Thursday.
        let (year, month, day) = wall_time::date(iso.as_bytes().get(..10)?)?;
        let actual = (wall_time::days_since_epoch(year, month, day) + 3).rem_euclid(7) + 1;
        (actual == i64::from(weekday)).then_some(iso)
    }

    fn read(&self, mut text: &str) -> Option<FieldValues> {
        let mut values = FieldValues::default();
        for section in &self.0 {
            match section.read(text, values) {
                Some(read) => (text, values) = read,
                None if section.is_optional => {}
                None => return None,
            }
        }
        text.is_empty().then_some(values)
    }

    fn print(&self, values: &FieldValues) -> Option<String> {
        let get = |field: Field| values[field as usize];
        let mut parts = Vec::new();

        if self.has_date() {
            parts.push(format!("{:04}-{:02}-{:02}", get(Field::Year)?, get(Field::Month)?, get(Field::Day)?));
        }
        if self.has_time() {
            let hour = match get(Field::ClockHour) {
                Some(hour @ 1..=12) => hour % 12 + 12 * (get(Field::HalfOfDay)? - 1),
                Some(_) => return None,
                None => get(Field::Hour).unwrap_or(0),
            };
            let [minute, second] = [Field::Minute, Field::Second].map(|field| get(field).unwrap_or(0));
            let fraction = get(Field::Fraction).map(|nanos| format!(".{nanos:09}")).unwrap_or_default();
            let fraction = fraction.trim_end_matches(['0', '.']);
            let offset = get(Field::Offset).map(|seconds| iso::offset(seconds.into())).unwrap_or_default();
            parts.push(format!("{hour:02}:{minute:02}:{second:02}{fraction}{offset}"));
        }
        Some(parts.join("T"))
    }
}

fn is_iso(text: &str) -> bool {
    ParsedTimestamp::parse(text).is_some()
        || wall_time::date(text.as_bytes()).is_some()
        || wall_time::time_of_day(text.as_bytes()).is_some_and(|(.., rest)| wall_time::offset(rest).is_some())
}

impl Section {
    /// Reads the start of a text. Returns the rest, and the values so far.
    fn read<'t>(&self, mut text: &'t str, mut values: FieldValues) -> Option<(&'t str, FieldValues)> {
        let is_number = |nth: usize| matches!(self.parts.get(nth), Some(Part::Number(..)));
        for (nth, part) in self.parts.iter().enumerate() {
            let (length, value) = match *part {
                // Logs pad a day with a second space.
                Part::Literal(' ') if text.starts_with(' ') => {
                    (text.len() - text.trim_start_matches(' ').len(), 0)
                }
                Part::Literal(literal) => text.starts_with(literal).then_some((literal.len_utf8(), 0))?,
                Part::Number(field, letters) => {
                    let touches_number = is_number(nth + 1) || nth.checked_sub(1).is_some_and(is_number);
                    read_number(text, field, letters, touches_number)?
                }
                Part::Name(_, names) => read_name(text, names)?,
                Part::Offset => read_offset(text)?,
            };
            if let Some(field) = part.field() {
                values[field as usize] = Some(value);
            }
            text = &text[length..];
        }
        Some((text, values))
    }
}

impl Part {
    fn from_letters(letter: char, count: usize) -> Result<Self, String> {
        Ok(match (letter, count) {
            ('y' | 'u', 2 | 4) => Self::Number(Field::Year, count),
            ('M', ..=2) => Self::Number(Field::Month, count),
            ('M', 3 | 4) => Self::Name(Field::Month, MONTHS),
            ('d', ..=2) => Self::Number(Field::Day, count),
            ('E', ..=4) => Self::Name(Field::Weekday, WEEKDAYS),
            ('H', ..=2) => Self::Number(Field::Hour, count),
            ('h', ..=2) => Self::Number(Field::ClockHour, count),
            ('a', 1) => Self::Name(Field::HalfOfDay, &["AM", "PM"]),
            ('m', ..=2) => Self::Number(Field::Minute, count),
            ('s', ..=2) => Self::Number(Field::Second, count),
            ('S', ..=9) => Self::Number(Field::Fraction, count),
            ('X' | 'x' | 'Z', ..=3) => Self::Offset,
            _ => {
                return Err(format!(
                    "{:?} in time_format is not supported; use yyyy, yy, MM, MMM, dd, EEE, HH, hh, a, mm, ss, SSS \
                     and X, and put other letters in single quotes",
                    letter.to_string().repeat(count)
                ));
            }
        })
    }

    fn field(self) -> Option<Field> {
        match self {
            Self::Literal(_) => None,
            Self::Number(field, _) | Self::Name(field, _) => Some(field),
            Self::Offset => Some(Field::Offset),
        }
    }
}

/// Returns the length and the value of a leading number. A fraction is returned in nanoseconds.
fn read_number(text: &str, field: Field, letters: usize, touches_number: bool) -> Option<(usize, i32)> {
    let (least, most) = match field {
        Field::Year => (letters, letters),
        Field::Fraction => (1, 9),
        _ if touches_number => (2, 2),
        _ => (1, 2),
    };
    let length = text.bytes().take(most).take_while(u8::is_ascii_digit).count();
    let number: i32 = text[..length].parse().ok().filter(|_| length >= least)?;

    let value = match field {
        Field::Year if letters == 2 => 2000 + number,
        Field::Fraction => number * 10_i32.pow(9 - length as u32),
        _ => number,
    };
    Some((length, value))
}

/// Returns the length of a leading name, and its position counted from 1.
fn read_name(text: &str, names: &[&str]) -> Option<(usize, i32)> {
    names.iter().zip(1..).find_map(|(name, number)| {
        let matches = |length: &usize| {
            text.get(..*length).is_some_and(|start| start.eq_ignore_ascii_case(&name[..*length]))
        };
        Some(([name.len(), name.len().min(3)].into_iter().find(matches)?, number))
    })
}

/// Returns the length of a leading offset, and its seconds.
fn read_offset(text: &str) -> Option<(usize, i32)> {
    if text.starts_with("UTC") || text.starts_with("GMT") {
        return Some((3, 0));
    }
    [6, 5, 3, 1]
        .into_iter()
        .find_map(|length| Some((length, wall_time::offset(text.as_bytes().get(..length)?)??)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(pattern: &str, text: &str) -> Option<String> {
        TimeFormat::try_from(pattern.to_owned()).unwrap().to_iso(text).ok()
    }

    #[test]
    fn common_formats_become_iso_8601() {
        for (pattern, text, expected) in [
            ("dd/MM/yyyy HH:mm:ss.SSS", "30/11/2026 12:00:00.5", "2026-11-30T12:00:00.5"),
            ("HH:mm:ss[.SSS]", "12:00:10.000", "12:00:10"),
            ("HH:mm:ss[.SSS]", "12:00:10", "12:00:10"),
            ("M/d/yy h:mm a", "1/2/26 12:05 am", "2026-01-02T00:05:00"),
            ("MMMM d, yyyy 'at' ha", "March  2, 2026 at 12PM", "2026-03-02T12:00:00"),
            ("EEE MMM dd HH:mm:ss Z yyyy", "Mon Nov 30 12:00:00 -0330 2026", "2026-11-30T12:00:00-03:30"),
            ("yyyyMMddHHmmssSSS", "20261130120000123", "2026-11-30T12:00:00.123"),
            ("yyyy年M月d日", "2026年1月2日", "2026-01-02"),
            ("dd.MM.yyyy", "2026-11-30", "2026-11-30"),
        ] {
            assert_eq!(read(pattern, text).as_deref(), Some(expected), "{pattern}");
        }
    }

    #[test]
    fn a_text_must_match_completely_and_name_a_real_time() {
        for (pattern, text) in [
            ("dd/MM/yyyy HH:mm", "30/11/2026 12:00+02:00"),
            ("dd/MM/yyyy", "30/02/2026"),
            ("dd/MM/yyyy", "30/11/26"),
            ("dd MMM yyyy", "30 éé 2026"),
            ("yyyy-dd-MM", "2026-01-13"),
            ("yyyyMMdd", "2026111"),
            ("hh:mm a", "13:00 PM"),
            ("HH:mm", ""),
        ] {
            assert_eq!(read(pattern, text), None, "{pattern} {text}");
        }
    }

    #[test]
    fn a_pattern_that_would_misread_times_is_refused() {
        for pattern in [
            "",
            "dd/mm/yyyy",
            "yyyy-MM-dd HH:MM",
            "hh:mm",
            "HH:mm:SS",
            "YYYY-MM-DD",
            "HH:mm'Z'",
            "%H",
            "HH[:mm",
        ] {
            assert!(TimeFormat::try_from(pattern.to_owned()).is_err(), "{pattern}");
        }
    }
}
