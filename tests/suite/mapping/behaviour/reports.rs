//! Regression cases for records that were reported to be mapped incorrectly.

use super::case::{Case, Database, kv, v};

cases!(
    unmapped_rest_of_an_object_counts_as_an_unknown_field,
    unmapped_rest_of_the_key_counts_as_an_unknown_field,
    times_without_seconds_and_short_offsets_are_accepted,
    a_date_takes_a_time_that_is_midnight,
);

/// The table `unsaid` has no `unknown_fields` option. There, the unmapped rest of an object does not reject a
/// record.
fn unmapped_rest_of_an_object_counts_as_an_unknown_field() -> Case {
    let ddl = |table: &str| format!("CREATE TABLE {table} (id integer, customer_id integer, rest json);");
    let keys = |table: &str, words: &str| {
        format!(r#""{table}":{{"columns":{{"customer_id":"value.customer.id"}}{words}}}"#)
    };
    let kept = r#""kept":{"columns":{"customer_id":"value.customer.id"},"unknown_fields":"column:rest"}"#;
    let records = |table: &'static str| {
        [
            v(r#"{"id":1,"customer":{"id":7}}"#),
            v(r#"{"id":2,"customer":{"id":7,"name":"Zoe"}}"#),
            v(r#"{"id":3,"customer":{"id":7,"address":{"city":"Ulm"}}}"#),
            v(r#"{"id":4,"customer":7}"#),
            v(r#"{"id":5,"customer":null}"#),
        ]
        .map(|record| record.at(table, 0))
    };
    let all = ["1|7", "2|7", "3|7", "4|null", "5|null"];
    Case::new(&["strict", "kept", "lax", "unsaid"].map(ddl).concat(), "")
        .tables(&format!(
            "{},{kept},{},{}",
            keys("strict", r#","unknown_fields":"error""#),
            keys("lax", r#","unknown_fields":"ignore""#),
            keys("unsaid", "")
        ))
        .records(["strict", "kept", "lax", "unsaid"].into_iter().flat_map(records))
        .rows("SELECT id, customer_id FROM strict ORDER BY id", ["1|7", "5|null"])
        .rows(
            // MySQL 8 adds spaces to a JSON document.
            "SELECT id, customer_id, replace(cast(rest AS char(99)), ' ', '') FROM kept ORDER BY id",
            [
                "1|7|null",
                r#"2|7|{"customer":{"name":"Zoe"}}"#,
                r#"3|7|{"customer":{"address":{"city":"Ulm"}}}"#,
                r#"4|null|{"customer":7}"#,
                "5|null|null",
            ],
        )
        .rows("SELECT id, customer_id FROM lax ORDER BY id", all)
        .rows("SELECT id, customer_id FROM unsaid ORDER BY id", all)
        .bad([
            ("strict", 0, 1, "unknown_field", Some("customer.name")),
            ("strict", 0, 2, "unknown_field", Some("customer.address")),
            ("strict", 0, 3, "unknown_field", Some("customer")),
        ])
}

fn unmapped_rest_of_the_key_counts_as_an_unknown_field() -> Case {
    let keys = r#""mode":"upsert","key":["id"],"delete":"none","columns":{"tenant":"key.tenant.id"}"#;
    Case::new(
        "CREATE TABLE strict (id integer PRIMARY KEY, tenant integer); CREATE TABLE unsaid (id integer PRIMARY KEY, tenant integer)",
        "",
    )
    .tables(&format!(r#""strict":{{{keys},"unknown_fields":"error"}},"unsaid":{{{keys}}}"#))
    .records(["strict", "unsaid"].into_iter().flat_map(|table| {
        [
            kv(r#"{"id":1,"tenant":{"id":4}}"#, "{}").at(table, 0),
            kv(r#"{"id":2,"tenant":{"id":4,"name":"x"}}"#, "{}").at(table, 0),
        ]
    }))
    .rows("SELECT id, tenant FROM strict", ["1|4"])
    .rows("SELECT id, tenant FROM unsaid ORDER BY id", ["1|4", "2|4"])
    .bad([("strict", 0, 1, "unknown_field", Some("tenant.name"))])
}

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
