//! Values that are handled alike on every database, regardless of the database's own conversions.

use super::case::{Case, Database, v};

cases!(
    instants_are_preserved_in_any_time_zone,
    declared_types_are_checked,
    times_before_the_epoch_are_exact,
    zero_dates_are_not_valid_times,
    text_in_any_script_is_stored_unchanged,
    skipped_local_time_is_bad_and_repeated_one_is_the_earlier,
    null_character_does_not_truncate_text,
    nanoseconds_are_truncated_and_never_rounded,
    enum_label_must_match_exactly but sqlite "there are no enum types",
);

/// The reason why SQLite's results differ.
const TIMES: &str = "times are stored as fixed-width text, which sorts in chronological order";

/// The reason why MySQL's results differ.
const DIGITS: &str =
    "timestamps are printed with the column's precision, in the session's time zone and without an offset";

fn instants_are_preserved_in_any_time_zone() -> Case {
    let columns =
        r#""columns":{"tz":{"from":"value.at","as":"epoch-ms"},"wall":{"from":"value.at","as":"epoch-ms"}}"#;
    Case::new("CREATE TABLE t (tz timestamptz, wall timestamp)", columns)
        .records([v(r#"{"at":1700000000123}"#)])
        .rows("SELECT tz, wall FROM t", ["2023-11-14 22:13:20.123+00|2023-11-14 22:13:20.123"])
        .differs(Database::Mysql, DIGITS, |case| {
            case.no_rows()
                .rows("SELECT tz, wall FROM t", ["2023-11-14 22:13:20.123000|2023-11-14 22:13:20.123000"])
        })
        .differs(Database::Sqlite, TIMES, |case| {
            case.no_rows()
                .rows("SELECT tz, wall FROM t", ["2023-11-14T22:13:20.123000Z|2023-11-14T22:13:20.123000"])
        })
}

fn declared_types_are_checked() -> Case {
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, n integer, d date)", "")
        .records([
            v(r#"{"id":1,"n":"abc"}"#),
            v(r#"{"id":2,"n":"12"}"#),
            v(r#"{"id":3,"n":18446744073709551615}"#),
            v(r#"{"id":4,"d":"31/12/2024"}"#),
            v(r#"{"id":5,"n":1.5}"#),
            v(r#"{"id":6,"n":true}"#),
            v(r#"{"id":7,"d":"2024-12-31","n":1.0}"#),
        ])
        .rows("SELECT id, n, d FROM t ORDER BY id", ["2|12|null", "7|1|2024-12-31"])
        .bad([
            ("t", 0, 0, "not_a_number", Some("n")),
            ("t", 0, 2, "out_of_range", Some("n")),
            ("t", 0, 3, "not_a_time", Some("d")),
            ("t", 0, 4, "inexact", Some("n")),
            ("t", 0, 5, "wrong_type", Some("n")),
        ])
}

fn times_before_the_epoch_are_exact() -> Case {
    let columns = r#""columns":{"at":{"as":"epoch-us"}}"#;
    Case::new("CREATE TABLE t (id integer, at timestamp)", columns)
        .records([
            v(r#"{"id":1,"at":-1000001}"#),
            v(r#"{"id":2,"at":-1}"#),
            v(r#"{"id":3,"at":-6795364578871345}"#),
        ])
        .rows(
            "SELECT at FROM t ORDER BY id",
            ["1969-12-31 23:59:58.999999", "1969-12-31 23:59:59.999999", "1754-08-30 22:43:41.128655"],
        )
        .differs(Database::Sqlite, TIMES, |case| {
            case.no_rows().rows(
                "SELECT at FROM t ORDER BY id",
                ["1969-12-31T23:59:58.999999", "1969-12-31T23:59:59.999999", "1754-08-30T22:43:41.128655"],
            )
        })
}

/// Daylight saving time skips one hour in March, and repeats one in October.
fn skipped_local_time_is_bad_and_repeated_one_is_the_earlier() -> Case {
    Case::new("CREATE TABLE t (id integer, at timestamptz)", r#""zone":"Europe/Berlin""#)
        .records([
            v(r#"{"id":1,"at":"2024-03-31T02:30:00"}"#),
            v(r#"{"id":2,"at":"2024-10-27T02:30:00"}"#),
            v(r#"{"id":3,"at":"2024-10-27T02:30:00+02:00"}"#),
            v(r#"{"id":4,"at":"2024-10-27T02:30:00+01:00"}"#),
        ])
        .rows(
            "SELECT at FROM t ORDER BY id",
            ["2024-10-27 00:30:00+00", "2024-10-27 00:30:00+00", "2024-10-27 01:30:00+00"],
        )
        .bad([("t", 0, 0, "not_a_time", Some("at"))])
        .differs(Database::Mysql, DIGITS, |case| {
            case.no_rows().rows(
                "SELECT at FROM t ORDER BY id",
                ["2024-10-27 00:30:00.000000", "2024-10-27 00:30:00.000000", "2024-10-27 01:30:00.000000"],
            )
        })
        .differs(Database::Sqlite, TIMES, |case| {
            case.no_rows().rows(
                "SELECT at FROM t ORDER BY id",
                ["2024-10-27T00:30:00.000000Z", "2024-10-27T00:30:00.000000Z", "2024-10-27T01:30:00.000000Z"],
            )
        })
}

fn null_character_does_not_truncate_text() -> Case {
    let query = "SELECT id, length(note) FROM t ORDER BY id";
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, note text)", "")
        .records([
            v(r#"{"id":1,"note":"abcd"}"#),
            v(r#"{"id":2,"note":"ab\u0000cd"}"#),
            v(r#"{"id":3,"note":"\u0000"}"#),
            v(r#"{"id":4,"note":""}"#),
        ])
        .rows(query, ["1|4", "4|0"])
        .bad([("t", 0, 1, "null_character", Some("note")), ("t", 0, 2, "null_character", Some("note"))])
        .differs(Database::Mysql, "MySQL stores U+0000 within a text", |case| {
            case.no_rows()
                .bad([])
                .rows("SELECT id, hex(note) FROM t ORDER BY id", ["1|61626364", "2|6162006364", "3|00", "4|"])
        })
        .differs(
            Database::Sqlite,
            "SQLite stores text that contains U+0000, although its string functions stop at that character",
            |case| {
                case.no_rows().bad([]).rows(
                    "SELECT id, hex(note) FROM t ORDER BY id",
                    ["1|61626364", "2|6162006364", "3|00", "4|"],
                )
            },
        )
}

fn nanoseconds_are_truncated_and_never_rounded() -> Case {
    let columns = r#""columns":{"ns":{"as":"epoch-ns"}}"#;
    Case::new("CREATE TABLE t (id integer, ns timestamp, txt timestamp)", columns)
        .records([
            v(r#"{"id":1,"ns":9223372036854775807}"#),
            v(r#"{"id":2,"txt":"9999-12-31T23:59:59.999999999Z"}"#),
            v(r#"{"id":3,"ns":1699999999999999999}"#),
        ])
        .rows(
            "SELECT ns, txt FROM t ORDER BY id",
            [
                "2262-04-11 23:47:16.854775|null",
                "null|9999-12-31 23:59:59.999999",
                "2023-11-14 22:13:19.999999|null",
            ],
        )
        .differs(Database::Sqlite, TIMES, |case| {
            case.no_rows().rows(
                "SELECT ns, txt FROM t ORDER BY id",
                [
                    "2262-04-11T23:47:16.854775|null",
                    "null|9999-12-31T23:59:59.999999",
                    "2023-11-14T22:13:19.999999|null",
                ],
            )
        })
}

fn enum_label_must_match_exactly() -> Case {
    Case::new("CREATE TABLE t (id integer)", "")
        .then_on(
            Database::Postgres,
            "CREATE TYPE state_t AS ENUM ('NEW', 'PAID'); ALTER TABLE t ADD COLUMN state state_t",
        )
        .then_on(Database::Mysql, "ALTER TABLE t ADD COLUMN state enum('NEW', 'PAID')")
        .records([
            v(r#"{"id":1,"state":"PAID"}"#),
            v(r#"{"id":2,"state":"LOST"}"#),
            v(r#"{"id":3,"state":"paid"}"#),
            v(r#"{"id":4,"state":1}"#),
            v(r#"{"id":5,"state":null}"#),
        ])
        .rows("SELECT id, state FROM t ORDER BY id", ["1|PAID", "5|null"])
        .bad([1, 2, 3].map(|offset| ("t", 0, offset, "wrong_type", Some("state"))))
        .differs(
            Database::Postgres,
            "the server validates enum labels, so the reason code is `server_data` and no column is reported",
            |case| {
                case.bad([
                    ("t", 0, 1, "server_data", None),
                    ("t", 0, 2, "server_data", None),
                    ("t", 0, 3, "wrong_type", Some("state")),
                ])
            },
        )
}

/// A zero date must not silently become 1970 or NULL. A substitute is written only if it is configured.
fn zero_dates_are_not_valid_times() -> Case {
    Case::new(
        "CREATE TABLE t (id integer, d timestamp, day date); CREATE TABLE s (id integer, day date NOT NULL)",
        "",
    )
    .tables(r#""t":{},"s":{"unknown_fields":"ignore","columns":{"day":{"constant":"2000-01-01"}}}"#)
    .records([
        v(r#"{"id":1,"d":"0000-00-00 00:00:00"}"#),
        v(r#"{"id":2,"d":"2024-01-00 10:00:00"}"#),
        v(r#"{"id":3,"d":"2024-00-01 10:00:00"}"#),
        v(r#"{"id":4,"day":"0000-00-00"}"#),
        v(r#"{"id":5,"day":"2024-02-29"}"#),
        v(r#"{"id":6}"#).at("s", 0),
    ])
    .rows("SELECT id, d, day FROM t", ["5|null|2024-02-29"])
    .rows("SELECT id, day FROM s", ["6|2000-01-01"])
    .bad([
        ("t", 0, 0, "not_a_time", Some("d")),
        ("t", 0, 1, "not_a_time", Some("d")),
        ("t", 0, 2, "not_a_time", Some("d")),
        ("t", 0, 3, "not_a_time", Some("day")),
    ])
}

fn text_in_any_script_is_stored_unchanged() -> Case {
    Case::new("CREATE TABLE t (id integer, title varchar(40))", "")
        .records([
            v(r#"{"id":1,"title":"سلام"}"#),
            v(r#"{"id":2,"title":"ok 😀"}"#),
            v(r#"{"id":3,"title":"\ud83d\ude00 \u00e9 e\u0301"}"#),
            v(r#"{"id":4,"title":"я Ж 漢 ?"}"#),
        ])
        .rows(
            "SELECT id, title FROM t ORDER BY id",
            ["1|سلام", "2|ok 😀", "3|😀 \u{e9} e\u{301}", "4|я Ж 漢 ?"],
        )
}
