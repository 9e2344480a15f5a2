//! Parses and prints times with the numeric patterns of Java's `SimpleDateFormat`, in UTC.
//!
//! As in Java, text after the pattern is ignored, and `S` is a number of milliseconds, however many
//! digits it has. Unlike in Java, a date or time that does not exist is an error.

use serde::Deserialize;

use super::wall_time::{self, ParsedTimestamp};
use super::{DAY, time_text};

/// The letters for the year, month, day, hour, minute, second and millisecond.
const NUMBERS: &str = "yMdHmsS";
const DAY_MILLIS: i64 = DAY / 1000;

#[derive(Clone, Copy, Debug)]
enum PatternPart {
    Literal(char),
    /// A number, by its position in [`NUMBERS`].
    Number {
        index: usize,
        width: usize,
    },
    /// An offset, with the text that is printed for UTC.
    Offset(&'static str),
    /// An offset of which Java reads only the hours.
    OffsetHours,
}

/// A pattern such as `yyyy-MM-dd'T'HH:mm:ss`.
#[derive(Clone, Debug, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct TimePattern(Vec<PatternPart>);

impl TryFrom<String> for TimePattern {
    type Error = String;

    fn try_from(pattern: String) -> Result<Self, String> {
        let (mut parts, mut rest, mut is_quoted) = (Vec::new(), pattern.chars().peekable(), false);
        while let Some(next) = rest.next() {
            if next == '\'' && rest.next_if_eq(&'\'').is_none() {
                is_quoted = !is_quoted;
            } else if is_quoted || !next.is_ascii_alphabetic() {
                parts.push(PatternPart::Literal(next));
            } else {
                let width = 1 + std::iter::from_fn(|| rest.next_if_eq(&next)).count();
                parts.push(match (next, width, NUMBERS.find(next)) {
                    ('X', 1, _) => PatternPart::OffsetHours,
                    ('X', 2 | 3, _) => PatternPart::Offset("Z"),
                    ('Z', ..) => PatternPart::Offset("+0000"),
                    ('y', ..=2, _) | ('M', 3.., _) | (_, 10.., _) | (.., None) => {
                        return Err(format!(
                            "{:?} in the format is not supported; use yyyy, MM, dd, HH, mm, ss, SSS, XXX, Z \
                             and quoted text",
                            next.to_string().repeat(width)
                        ));
                    }
                    (.., Some(index)) => PatternPart::Number { index, width },
                });
            }
        }

        if is_quoted { Err("the format has a quote that is not closed".to_owned()) } else { Ok(Self(parts)) }
    }
}

impl TimePattern {
    pub(crate) fn has_offset(&self) -> bool {
        self.0.iter().any(|part| matches!(part, PatternPart::Offset(_) | PatternPart::OffsetHours))
    }

    /// Returns the milliseconds since 1970, or `None` if the text does not match.
    pub(crate) fn parse(&self, mut text: &str) -> Option<i64> {
        let (mut numbers, mut offset) = ([1970, 1, 1, 0, 0, 0, 0], 0);
        for (nth, part) in self.0.iter().enumerate() {
            let length = match *part {
                PatternPart::Literal(literal) => text.starts_with(literal).then_some(literal.len_utf8())?,
                PatternPart::Number { index, width } => {
                    // The width matters only between two numbers.
                    let is_adjacent = matches!(self.0.get(nth + 1), Some(PatternPart::Number { .. }));
                    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
                    let length = if is_adjacent { digits.min(width) } else { digits };
                    numbers[index] = text[..length].parse::<i32>().ok()?;
                    length
                }
                PatternPart::Offset(_) | PatternPart::OffsetHours => {
                    let lengths: &[usize] =
                        if matches!(part, PatternPart::OffsetHours) { &[3, 1] } else { &[6, 5, 1] };
                    let read = |length: &usize| {
                        Some((*length, wall_time::offset(text.as_bytes().get(..*length)?)??))
                    };
                    let (length, seconds) = lengths.iter().find_map(read)?;
                    offset = seconds;
                    length
                }
            };
            text = &text[length..];
        }

        let [year, month, day, hour, minute, second, millis] = numbers;
        let time = ParsedTimestamp::parse(&format!(
            "{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}"
        ))?;
        Some(time.micros_since_epoch()? / 1000 + i64::from(millis) - i64::from(offset) * 1000)
    }

    /// Prints milliseconds since 1970. Returns `None` before the year 1.
    pub(crate) fn print(&self, millis: i64) -> Option<String> {
        let (year, month, day) = time_text::civil(millis.div_euclid(DAY_MILLIS).try_into().ok()?);
        let rest = millis.rem_euclid(DAY_MILLIS);
        let numbers = [year, month, day, rest / 3_600_000, rest / 60_000 % 60, rest / 1000 % 60, rest % 1000];
        let print = |part: &PatternPart| match *part {
            PatternPart::Literal(literal) => literal.to_string(),
            PatternPart::Number { index, width } => format!("{:0width$}", numbers[index]),
            PatternPart::Offset(utc) => utc.to_owned(),
            PatternPart::OffsetHours => "Z".to_owned(),
        };
        (year > 0).then(|| self.0.iter().map(print).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_that_does_not_match_or_names_no_real_day_is_refused() {
        let pattern = TimePattern::try_from("yyyy-MM-ddXXX".to_owned()).unwrap();
        assert_eq!(pattern.parse("1970-1-2+01:00"), Some(23 * 3_600_000));
        for text in ["", "2026-02-30Z", "2026-11-30", "2026/11/30Z", "99999999999-1-1Z", "2026-11-30é"] {
            assert_eq!(pattern.parse(text), None, "{text}");
        }
    }
}
