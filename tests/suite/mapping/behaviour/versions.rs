//! `newer` with versions that arrive as text, and with snapshot reads that have no version.

use serde_json::json;

use super::case::{Case, kv, tombstone};

cases!(
    text_versions_compare_by_meaning,
    updates_and_deletes_compare_text_versions_by_meaning,
    a_binlog_position_is_joined_from_its_file_and_offset,
    a_column_of_type_pg_lsn_can_be_the_version only postgres "only Postgres has this type",
    an_incremental_snapshot_is_written_and_keeps_the_version,
);

/// Pairs of an older and a newer version.
const PAIRS: [(&str, &str); 19] = [
    ("9999990", "10000020"),
    ("-10", "-9.5"),
    ("-0.5", "0"),
    ("1.25", "1.5"),
    ("0009", "10"),
    ("2026-11-30T12:30:00+01:00", "2026-11-30T12:00:00Z"),
    ("2026-11-30T12:00:00Z", "2026-11-30T12:00:00.000000001Z"),
    ("2026-12-01T01:00Z", "2026-11-30 21:31:00 -0330"),
    ("2027-01-01T05:29:59+05:30", "2027-01-01T00:00:00"),
    // No such day exists, which must not make a statement fail.
    ("2026-02-31T00:00:00+02", "2026-04-01T00:00:00z"),
    ("0/FFFFFF", "0/16B3748"),
    ("9/ff", "10/A"),
    ("00000027:000001a2:0003", "00000027:00001a02:0001"),
    ("00000027:00000099:0003", "00000027:000000a0:0001"),
    ("db1a-bin.000003:999", "db1a-bin.000003:1540"),
    (r#"["9","100"]"#, r#"["10","99"]"#),
    ("1.9.0", "1.10.0"),
    ("10:00:00.25", "10:00:00.5"),
    ("Ö", "ö"),
];

/// Each pair is written in both orders. In one batch the sink compares them, and otherwise the database does.
fn text_versions_compare_by_meaning() -> Case {
    let records = PAIRS.iter().enumerate().flat_map(|(nth, (old, new))| {
        [(nth, old, 0), (nth, new, 1), (nth + 100, new, 1), (nth + 100, old, 0)].map(
            |(id, version, is_new)| {
                kv(&id.to_string(), &json!({ "is_new": is_new, "v": version }).to_string())
            },
        )
    });
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, is_new integer, v varchar(60))", r#""newer":"v""#)
        .records(records)
        .rows("SELECT id, v FROM t WHERE is_new = 0", [])
        .rows("SELECT count(*) FROM t", [&(2 * PAIRS.len()).to_string()])
}

fn updates_and_deletes_compare_text_versions_by_meaning() -> Case {
    let put = |key, version| kv(key, r#"{"n":1}"#).header("v", Some(version));
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer, v text);
         INSERT INTO t VALUES (1, 0, '9'), (2, 0, '10'), (3, 0, '9'), (4, 0, '10'), (5, 0, NULL), (6, 0, '10')",
        r#""mode":"update","newer":"v","delete":"tombstone","columns":{"v":"header.v"}"#,
    )
    .records([put("1", "10"), put("2", "9"), put("5", "9")])
    .records([tombstone("3").header("v", Some("10")), tombstone("4").header("v", Some("9")), tombstone("6")])
    .rows("SELECT * FROM t ORDER BY id", ["1|1|10", "2|0|10", "4|0|10", "5|1|9"])
}

fn a_column_of_type_pg_lsn_can_be_the_version() -> Case {
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, v pg_lsn)", r#""newer":"v""#)
        .records(["9/FF", "10/A", "A/0"].map(|lsn| kv("1", &json!({ "v": lsn }).to_string())))
        .rows("SELECT v::text FROM t", ["10/A"])
}

fn a_binlog_position_is_joined_from_its_file_and_offset() -> Case {
    let event = |op: &str, n: i32, file: &str, pos: i32| {
        kv("1", &json!({ "op": op, "after": { "n": n }, "source": { "file": file, "pos": pos } }).to_string())
    };
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer, at varchar(40))",
        r#""format":"debezium","newer":"at","columns":{"at":{"from":["value.source.file","value.source.pos"],"join":":"}}"#,
    )
    .records([
        event("c", 1, "bin.000003", 90_000),
        event("u", 2, "bin.000004", 999),
        event("u", 3, "bin.000004", 1000),
        event("u", 4, "bin.000003", 95_000),
        event("u", 5, "", 0),
    ])
    .rows("SELECT n, at FROM t", ["3|bin.000004:1000"])
    .bad([("t", 0, 4, "missing_field", Some("at"))])
}

fn an_incremental_snapshot_is_written_and_keeps_the_version() -> Case {
    let event = |key: &str, op: &str, n: i32, lsn: Option<i32>| {
        let snapshot = if op == "r" { "incremental" } else { "false" };
        let source = json!({ "lsn": lsn, "snapshot": snapshot });
        kv(key, &json!({ "op": op, "after": { "n": n }, "source": source }).to_string())
    };
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer, lsn bigint)",
        r#""format":"debezium","newer":"lsn","columns":{"lsn":"value.source.lsn"}"#,
    )
    .records([event("1", "c", 1, Some(50)), event("1", "r", 2, None), event("1", "u", 3, Some(40))])
    .records([event("2", "r", 1, None), event("3", "r", 1, None), event("3", "u", 2, Some(60))])
    .records([event("4", "u", 1, None)])
    .rows("SELECT * FROM t ORDER BY id", ["1|2|50", "2|1|null", "3|2|60"])
    .bad([("t", 0, 6, "missing_field", Some("lsn"))])
}
