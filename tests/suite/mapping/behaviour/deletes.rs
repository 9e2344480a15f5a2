//! What tombstones delete, and how they combine with earlier and later records.

use super::case::{Case, kv, tombstone, v};

cases!(
    delete_uses_only_the_key,
    no_value_leaks_from_one_record_into_another,
    deletes_and_writes_are_applied_in_order,
    null_value_is_a_tombstone_and_empty_value_is_bad,
    a_delete_cascades_only_to_the_current_children,
    a_delete_needs_a_whole_key,
);

fn delete_uses_only_the_key() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, b integer NOT NULL, h varchar(5)); INSERT INTO t VALUES (1, 1, 'x'), (2, 2, 'x')",
        r#""mode":"upsert","key":["id"],"delete":"tombstone","columns":{"b":"value.a","h":"header.h"}"#,
    )
    .records([tombstone(r#"{"id":1}"#).header("h", Some("longer than five")), kv(r#"{"id":2}"#, r#"{"a":5}"#)])
    .rows("SELECT id, b, h FROM t", ["2|5|x"])
    .counts([1, 0, 1, 0])
}

/// This covers every mode and every way to handle tombstones.
fn no_value_leaks_from_one_record_into_another() -> Case {
    let ddl = |table: &str| format!("CREATE TABLE {table} (id varchar(5) PRIMARY KEY, a integer);");
    let records = |topic: &'static str| {
        let value = |n: i32| {
            if topic == "ups" { r#"{"a":9}"#.to_owned() } else { format!(r#"{{"id":"k{n}","a":9}}"#) }
        };
        let of = move |n: i32| {
            let key = if topic == "ups" { format!("k{n}") } else { String::new() };
            if n == 3 { kv(&key, &value(3)) } else { tombstone(&key) }
        };
        (1..=5).map(move |n| of(n).at(topic, 0)).collect::<Vec<_>>()
    };
    Case::new(&["bad", "skip", "ups"].map(ddl).concat(), "")
        .tables(
            r#""bad":{},"skip":{"delete":"none"},"ups":{"mode":"upsert","key":["id"],"delete":"tombstone"}"#,
        )
        .records(["bad", "skip", "ups"].iter().flat_map(|topic| records(topic)))
        .rows(
            "SELECT * FROM bad UNION ALL SELECT * FROM skip UNION ALL SELECT * FROM ups",
            ["k3|9", "k3|9", "k3|9"],
        )
        .bad([0, 1, 3, 4].map(|offset| ("bad", 0, offset, "tombstone", None)))
        .counts([3, 0, 4, 4])
}

fn deletes_and_writes_are_applied_in_order() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, v integer, w integer DEFAULT 7); INSERT INTO t VALUES (4, 0, 0), (5, 0, 0), (6, 0, 0)",
        r#""mode":"upsert","key":["id"],"delete":"tombstone""#,
    )
    .records([
        // Insert, delete and insert again. Nothing of the first row may remain.
        kv("1", r#"{"v":1,"w":1}"#),
        tombstone("1"),
        kv("1", r#"{"v":2}"#),
        // Insert and delete.
        kv("2", r#"{"v":3}"#),
        tombstone("2"),
        // Delete, and then insert with other fields.
        tombstone("3"),
        kv("3", r#"{"w":4}"#),
        // The same sequences are applied to existing rows.
        tombstone("4"),
        kv("4", r#"{"v":9}"#),
        kv("5", r#"{"v":9}"#),
        tombstone("5"),
        tombstone("5"),
        kv("6", r#"{"v":1}"#),
        tombstone("6"),
        kv("6", r#"{"v":2}"#),
        kv("6", r#"{"w":3}"#),
    ])
    .rows("SELECT id, v, w FROM t ORDER BY id", ["1|2|7", "3|null|4", "4|9|7", "6|2|3"])
    .counts([4, 6, 6, 0])
    .fillers(
        [kv("{n}", r#"{"v":1}"#), tombstone("{n}"), kv("{n}", r#"{"v":1,"w":1}"#)],
        "DELETE FROM t WHERE id >= 1000",
    )
}

fn null_value_is_a_tombstone_and_empty_value_is_bad() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, v integer); INSERT INTO t VALUES (1, 1), (2, 2), (3, 3)",
        r#""mode":"upsert","key":["id"],"delete":"tombstone""#,
    )
    .records([kv("1", "null"), kv("2", ""), tombstone("3")])
    .rows("SELECT id, v FROM t ORDER BY id", ["2|2"])
    .bad([("t", 0, 1, "invalid_json", None)])
    .counts([0, 0, 2, 0])
}

/// With a self-referencing foreign key, the effect of a delete depends on the earlier records, so their order
/// must be kept.
fn a_delete_cascades_only_to_the_current_children() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, parent integer, kept integer DEFAULT 7, FOREIGN KEY (parent) REFERENCES t (id) ON DELETE CASCADE);
         INSERT INTO t VALUES (1, NULL, 0), (2, NULL, 0), (3, 1, 3), (4, 1, 4)",
        r#""mode":"upsert","key":["id"],"delete":"tombstone""#,
    )
    .records([
        // Row 3 gets another parent before the delete, but row 4 does not. The new row 5 is deleted with row
        // 4.
        kv("3", r#"{"parent":2}"#),
        kv("5", r#"{"parent":4}"#),
        tombstone("1"),
        kv("4", r#"{"parent":2}"#),
    ])
    .rows("SELECT id, parent, kept FROM t ORDER BY id", ["2|null|0", "3|2|3", "4|2|7"])
    .counts([3, 0, 1, 0])
}

fn a_delete_needs_a_whole_key() -> Case {
    Case::new(
        "CREATE TABLE t (a integer, b integer, PRIMARY KEY (a, b)); INSERT INTO t VALUES (1, 1), (1, 2)",
        r#""mode":"upsert","key":["a","b"],"delete":"tombstone""#,
    )
    .records([
        tombstone(r#"{"a":1}"#),
        tombstone(r#"{"a":1,"b":2}"#),
        tombstone("1"),
        tombstone(r#"{"a":1,"b":1,"c":1}"#),
        v("{}"),
    ])
    .rows("SELECT a, b FROM t", ["1|1"])
    .bad([
        ("t", 0, 0, "no_key", Some("b")),
        ("t", 0, 2, "no_key", Some("a")),
        ("t", 0, 3, "unknown_field", Some("c")),
        ("t", 0, 4, "no_key", Some("a")),
    ])
    .counts([0, 0, 1, 0])
}
