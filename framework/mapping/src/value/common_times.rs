//! Reads the times that are not in ISO 8601, but have only one meaning, such as `30 Nov 2026 9:05 PM`.
//!
//! Invariant: no form has a year of two digits, a day and a month that could be swapped, or the name of a
//! zone other than UTC.

use std::sync::LazyLock;

use super::time_format::TimeFormat;
use super::wall_time;

const ISO_DATE: &str = "yyyy-MM-dd";
const OTHER_DATES: [&str; 4] =
    ["yyyy/MM/dd", "[EEE][,][ ]d MMM yyyy", "[EEE][,][ ]MMM d[,] yyyy", "d-MMM-yyyy"];
const TIMES: [&str; 5] = ["H:mm:ss[.S]", "H:mm:ss,S", "H:mm", "h:mm:ss[.S][ ]a", "h:mm[ ]a"];
const OFFSET: &str = "[ ][X]";

/// The compact form of ISO 8601, and the form of `date` and `java.util.Date`.
const WHOLE_FORMS: [&str; 4] = [
    "yyyyMMdd'T'HHmmss[.S][X]",
    "yyyyMMdd'T'HHmmss,S[X]",
    "yyyyMMdd'T'HHmm[X]",
    "EEE MMM d H:mm:ss[ X] yyyy",
];

static AFTER_ISO_DATE: LazyLock<Vec<TimeFormat>> = LazyLock::new(|| {
    let with_times =
        ["'T'", " "].into_iter().flat_map(|separator| times_after(format!("{ISO_DATE}{separator}")));
    compile(with_times.chain([ISO_DATE.to_owned()]))
});

static AFTER_OTHER_DATE: LazyLock<Vec<TimeFormat>> = LazyLock::new(|| {
    let with_times = OTHER_DATES.into_iter().flat_map(|date| times_after(format!("{date}[,] ")));
    compile(OTHER_DATES.into_iter().chain(WHOLE_FORMS).map(str::to_owned).chain(with_times))
});

static TIMES_OF_DAY: LazyLock<Vec<TimeFormat>> = LazyLock::new(|| compile(times_after(String::new())));

fn times_after(beginning: String) -> impl Iterator<Item = String> {
    TIMES.into_iter().map(move |time| format!("{beginning}{time}{OFFSET}"))
}

fn compile(patterns: impl Iterator<Item = String>) -> Vec<TimeFormat> {
    patterns.filter_map(|pattern| TimeFormat::try_from(pattern).ok()).collect()
}

/// Returns a date, with or without a time, in ISO 8601.
pub(crate) fn date_or_timestamp(text: &str) -> Option<String> {
    // A date such as `2026-11-3` may have been cut off, so the form with hyphens needs all its digits.
    let has_iso_date = text.as_bytes().get(..ISO_DATE.len()).and_then(wall_time::date).is_some();
    read(text, if has_iso_date { &AFTER_ISO_DATE } else { &AFTER_OTHER_DATE })
}

/// Returns a time of day in ISO 8601.
pub(crate) fn time_of_day(text: &str) -> Option<String> {
    read(text, &TIMES_OF_DAY)
}

fn read(text: &str, formats: &[TimeFormat]) -> Option<String> {
    let has_two_digits = |unit: &str| unit.bytes().take(2).filter(u8::is_ascii_digit).count() == 2;
    if text.starts_with([' ', ',']) || text.ends_with(' ') || !text.split(':').skip(1).all(has_two_digits) {
        return None;
    }

    // Go names the zone after the offset, and Java puts a narrow space before AM and PM.
    let text = text.strip_suffix(" UTC").filter(|rest| rest.ends_with(" +0000")).unwrap_or(text);
    let text = text.replace('\u{202f}', " ");
    formats.iter().find_map(|format| format.consistent_iso(&text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pattern_is_valid() {
        let counts = [&AFTER_ISO_DATE, &AFTER_OTHER_DATE, &TIMES_OF_DAY].map(|formats| formats.len());
        assert_eq!(counts, [11, 28, 5]);
    }

    #[test]
    fn a_text_with_one_meaning_is_read() {
        for (text, iso) in [
            ("2026-11-30 12:00:00 +0100", "2026-11-30T12:00:00+01:00"),
            ("2026-11-30 12:00:00.5 -05:30", "2026-11-30T12:00:00.5-05:30"),
            ("2026-11-30 12:00:00 UTC", "2026-11-30T12:00:00Z"),
            ("2026-11-30 12:00:00.123456789 +0000 UTC", "2026-11-30T12:00:00.123456789Z"),
            ("2026-11-30T12:00:00,250Z", "2026-11-30T12:00:00.25Z"),
            ("20261130T120000Z", "2026-11-30T12:00:00Z"),
            ("2026/11/30", "2026-11-30"),
            ("2026/1/5 12:05 am", "2026-01-05T00:05:00"),
            ("30 Nov 2026", "2026-11-30"),
            ("November 30, 2026", "2026-11-30"),
            ("Nov 30, 2026, 9:05:01\u{202f}PM", "2026-11-30T21:05:01"),
            ("Mon, 30 Nov 2026 12:00:00 GMT", "2026-11-30T12:00:00Z"),
            ("Mon Nov 30 12:00:00 UTC 2026", "2026-11-30T12:00:00Z"),
        ] {
            assert_eq!(date_or_timestamp(text).as_deref(), Some(iso), "{text}");
        }
        assert_eq!(time_of_day("9:05 PM").as_deref(), Some("21:05:00"));
    }

    #[test]
    fn a_text_with_a_doubt_is_not() {
        for text in [
            "03/04/2026",
            "30 Nov 26",
            "26/11/30",
            "2026-11-30 12:00:00 CST",
            "2026-11-30 12:00:00 +0100 UTC",
            "Tue, 30 Nov 2026 12:00:00 GMT",
            "2026-11-3",
            "2026-11-30 12:3",
            "2026-11-30 12:30,5",
            "2026/02/30",
            "2026-11-30 13:05 PM",
            "20261130",
        ] {
            assert_eq!(date_or_timestamp(text), None, "{text}");
        }
    }
}
