//! Follows the advice for times until a value fits its column, and compares what is stored.
//!
//! The user in these tests knows only the value and its time zone, and takes everything else from the
//! messages.

use std::collections::{BTreeMap, BTreeSet};

use regex::Regex;

use super::conversion_advice::{PRINT, folder_with};

/// A column `c`, the value for it, and the options that the user has set so far.
struct Attempt {
    column_type: &'static str,
    value: String,
    zone: &'static str,
    /// The pattern of a value whose digits spell a date or a time.
    pattern: Option<&'static str>,
    options: BTreeMap<&'static str, String>,
}

impl Attempt {
    fn new(column_type: &'static str, value: impl ToString, zone: &'static str) -> Self {
        Self { column_type, value: value.to_string(), zone, pattern: None, options: BTreeMap::new() }
    }

    fn spelled(self, pattern: &'static str) -> Self {
        Self { pattern: Some(pattern), ..self }
    }

    fn in_csv(mut self) -> Self {
        self.options.insert("format", "format = 'csv'\nfields = ['c']\n".to_owned());
        self
    }

    fn with(mut self, option: &'static str, value: &str) -> Self {
        self.set(option, value);
        self
    }

    fn set(&mut self, option: &'static str, value: &str) {
        self.options.insert(option, format!("{option} = {value:?}\n"));
    }

    /// Follows each message, and asserts that none comes twice and that the column then has `expected`.
    async fn assert_stores(mut self, expected: &str) {
        let mut messages = BTreeSet::new();
        loop {
            let options = String::from_iter(self.options.values().map(String::as_str));
            let record = if self.options.contains_key("format") {
                format!(r#"{{"value":"{}"}}"#, self.value)
            } else {
                format!(r#"{{"value":{{"c":{}}}}}"#, self.value)
            };
            let folder = folder_with(&format!("c {}", self.column_type), &options, &record);
            let output = folder.assert_output(&format!("{PRINT} --whole"), 0, "").await;

            let Some(message) = output.lines().find(|line| line.contains(" is bad: ")) else {
                let row = format!(r#""insert":{{"c":"{expected}"}}"#);
                assert!(
                    output.contains(&row),
                    "{record} with {options} is not {expected}: {output}{messages:#?}"
                );
                return;
            };
            assert!(messages.insert(message.to_owned()), "{record} leads back to: {message}");
            self.follow(message);
        }
    }

    fn follow(&mut self, message: &str) {
        // This user takes the first remedy that could apply.
        let before_units = message.split("epoch-").next().unwrap_or_default();
        if let Some(pattern) = self.pattern.filter(|_| before_units.contains("time_format")) {
            return self.set("columns.c.time_format", pattern);
        }

        if message.contains("set the option zone") {
            self.set("zone", self.zone);
        }
        if message.contains(r#"set as = "date""#) {
            self.set("columns.c.as", "date");
        }

        let digits = self.value.trim_matches('"').len();
        if digits <= 5 && message.contains(r#"as = "epoch-days""#) {
            return self.set("columns.c.as", "epoch-days");
        }

        let Some(unit) = unit_for(digits, message) else { return };
        if unit == "epoch-days" && message.contains(r#"in a date column, "epoch-days""#) {
            self.column_type = "date";
        }
        self.set(if message.contains(r#"set as = "UNIT""#) { "columns.c.as" } else { "times" }, &unit);
    }
}

/// Returns the unit whose size in a message is nearest to this number of digits.
fn unit_for(digits: usize, message: &str) -> Option<String> {
    let pattern = Regex::new(r#""(epoch-\w+)" for (?:about |up to )?(\d+)"#).expect("a pattern");
    let units = pattern.captures_iter(message);
    let nearest = units.min_by_key(|unit| digits.abs_diff(unit[2].parse().expect("a size")));
    nearest.map(|unit| unit[1].to_owned())
}

/// Returns a time in seconds, milliseconds, microseconds and nanoseconds.
fn in_each_unit(seconds: i64) -> [i64; 4] {
    [1, 1_000, 1_000_000, 1_000_000_000].map(|per_second| seconds * per_second)
}

#[tokio::test]
#[ignore = "slow"]
async fn a_number_gets_its_unit() {
    // The first two are half an hour before and after midnight in Berlin.
    for (seconds, in_utc, day) in [
        (1_796_077_800, "2026-11-30T22:30:00", "2026-11-30"),
        (1_796_081_400, "2026-11-30T23:30:00", "2026-12-01"),
        (637_369_200, "1990-03-13T23:00:00", "1990-03-14"),
    ] {
        for number in in_each_unit(seconds) {
            let attempt = |column_type| Attempt::new(column_type, number, "Europe/Berlin");
            attempt("date").assert_stores(day).await;
            attempt("timestamp").assert_stores(in_utc).await;
            attempt("timestamptz").assert_stores(&format!("{in_utc}Z")).await;
        }
    }

    for number in in_each_unit(43_200) {
        Attempt::new("time", number, "UTC").assert_stores("12:00:00").await;
    }
}

#[tokio::test]
async fn a_quoted_number_gets_its_unit() {
    for number in in_each_unit(637_369_200) {
        let attempt = |column_type| Attempt::new(column_type, format!("\"{number}\""), "Europe/Berlin");
        attempt("date").assert_stores("1990-03-14").await;
        attempt("timestamptz").assert_stores("1990-03-13T23:00:00Z").await;
    }
}

#[tokio::test]
async fn digits_that_spell_a_time_get_a_format() {
    for (column_type, digits, pattern, expected) in [
        ("time", "0830", "HHmm", "08:30:00"),
        ("time", "1430", "HHmm", "14:30:00"),
        ("date", "20270201", "yyyyMMdd", "2027-02-01"),
        ("timestamp", "202702011430", "yyyyMMddHHmm", "2027-02-01T14:30:00"),
        ("timestamp", "20270201143000", "yyyyMMddHHmmss", "2027-02-01T14:30:00"),
    ] {
        let attempt = |value: &str| Attempt::new(column_type, value, "UTC").spelled(pattern);
        attempt(&format!("\"{digits}\"")).assert_stores(expected).await;
        attempt(digits).in_csv().assert_stores(expected).await;
        if !digits.starts_with('0') {
            attempt(digits).assert_stores(expected).await;
        }
    }
}

#[tokio::test]
async fn a_date_in_csv_gets_a_format_beside_other_options() {
    let day = || Attempt::new("date", 20_270_201, "UTC").spelled("yyyyMMdd").in_csv();
    day().with("times", "epoch-ms").assert_stores("2027-02-01").await;
    day().with("columns.c.as", "date").assert_stores("2027-02-01").await;
}

#[tokio::test]
async fn a_count_in_csv_gets_its_unit() {
    let seconds = |column_type| Attempt::new(column_type, 1_796_081_400, "UTC").in_csv();
    seconds("timestamp").assert_stores("2026-11-30T23:30:00").await;
    seconds("date").with("times", "epoch-ms").assert_stores("2026-11-30").await;
    Attempt::new("time", 43_200, "UTC").in_csv().assert_stores("12:00:00").await;
}

#[tokio::test]
async fn a_count_of_days_ends_in_a_date_column() {
    for (days, day) in [(7377, "1990-03-14"), (20_787, "2026-11-30"), (-1, "1969-12-31")] {
        for column_type in ["date", "timestamp", "timestamptz"] {
            Attempt::new(column_type, days, "UTC").assert_stores(day).await;
        }
        Attempt::new("date", days, "UTC").with("times", "epoch-s").assert_stores(day).await;
        Attempt::new("date", days, "UTC").with("columns.c.as", "date").assert_stores(day).await;
    }
}

#[tokio::test]
async fn the_day_of_a_number_is_not_taken_in_the_unit_of_other_columns() {
    let seconds = || Attempt::new("date", 1_796_081_400, "UTC").with("times", "epoch-ms");
    seconds().assert_stores("2026-11-30").await;
    seconds().with("columns.c.as", "epoch-s").assert_stores("2026-11-30").await;
}

#[tokio::test]
async fn a_local_time_keeps_its_day_on_both_sides_of_midnight() {
    for (local, zone, in_utc) in [
        ("1990-03-14T00:00:00", "+01:00", "1990-03-13T23:00:00"),
        ("1990-03-14T00:30:00", "+01:00", "1990-03-13T23:30:00"),
        ("1990-03-14T23:30:00", "+01:00", "1990-03-14T22:30:00"),
        ("1990-03-14T00:30:00", "-05:00", "1990-03-14T05:30:00"),
        ("1990-03-14T23:30:00", "-05:00", "1990-03-15T04:30:00"),
    ] {
        for (offset, in_timestamp) in [("", local), (zone, in_utc)] {
            let attempt = |column_type| Attempt::new(column_type, format!("\"{local}{offset}\""), zone);
            attempt("date").assert_stores("1990-03-14").await;
            attempt("timestamp").assert_stores(in_timestamp).await;
            attempt("timestamptz").assert_stores(&format!("{in_utc}Z")).await;
        }
    }
}

#[tokio::test]
async fn the_advice_for_a_date_names_the_configured_zone() {
    let folder = folder_with("c date", "zone = 'Asia/Tokyo'", r#"{"c":"2026-11-30T12:00:00Z"}"#);
    folder.assert_output(PRINT, 0, r#"only the day in Asia/Tokyo, set as = "date""#).await;
}
