//! The forms of ISO 8601 that time columns accept.

use super::case::{Case, Database, v};

cases!(times_without_seconds_and_short_offsets_are_accepted, a_date_takes_a_time_that_is_midnight);

const TIMES: &str = "times are stored as fixed-width text, which sorts in chronological order";
const DIGITS: &str =
    "timestamps are printed with the column's precision, in the session's time zone and without an offset";

fn times_without_seconds_and_short_offsets_are_accepted() -> Case {
    let query = "SELECT id, at, since FROM t ORDER BY id";
    Case::new("CREATE TABLE t (id integer, at timestamptz, since time)", "")
        .records([
            v(r#"{"id":1,"at":"2026-11-30T12:00:07Z"}"#),
            v(r#"{"id":2,"at":"2026-11-30T12:00Z"}"#),
            v(r#"{"id":3,"at":"2026-11-30T12:00:00.123+0000"}"#),
            v(r#"{"id":4,"at":"2026-11-30 12:00:00.123456+00"}"#),
            v(r#"{"id":5,"since":"12:00"}"#),
            v(r#"{"id":6,"at":"2026-11-30T12"}"#),
            v(r#"{"id":7,"at":"2026-11-30T12:00 Europe/Berlin"}"#),
            v(r#"{"id":8,"since":"12"}"#),
        ])
        .rows(
            query,
            [
                "1|2026-11-30 12:00:07+00|null",
                "2|2026-11-30 12:00:00+00|null",
                "3|2026-11-30 12:00:00.123+00|null",
                "4|2026-11-30 12:00:00.123456+00|null",
                "5|null|12:00:00",
            ],
        )
        .bad(
            [(5, "at"), (6, "at"), (7, "since")]
                .map(|(offset, column)| ("t", 0, offset, "not_a_time", Some(column))),
        )
        .differs(Database::Mysql, DIGITS, |case| {
            case.no_rows().rows(
                query,
                [
                    "1|2026-11-30 12:00:07.000000|null",
                    "2|2026-11-30 12:00:00.000000|null",
                    "3|2026-11-30 12:00:00.123000|null",
                    "4|2026-11-30 12:00:00.123456|null",
                    "5|null|12:00:00",
                ],
            )
        })
        .differs(Database::Sqlite, TIMES, |case| {
            case.no_rows().rows(
                query,
                [
                    "1|2026-11-30T12:00:07.000000Z|null",
                    "2|2026-11-30T12:00:00.000000Z|null",
                    "3|2026-11-30T12:00:00.123000Z|null",
                    "4|2026-11-30T12:00:00.123456Z|null",
                    "5|null|12:00:00.000000",
                ],
            )
        })
}

fn a_date_takes_a_time_that_is_midnight() -> Case {
    Case::new("CREATE TABLE t (id integer, day date)", r#""zone":"Europe/Berlin""#)
        .records([
            v(r#"{"id":1,"day":"2026-11-30T00:00:00"}"#),
            v(r#"{"id":2,"day":"2026-11-29T23:00:00Z"}"#),
            v(r#"{"id":3,"day":"2026-11-30T00:00:00Z"}"#),
        ])
        .rows("SELECT id, day FROM t ORDER BY id", ["1|2026-11-30", "2|2026-11-30"])
        .bad([("t", 0, 2, "not_a_time", Some("day"))])
}
