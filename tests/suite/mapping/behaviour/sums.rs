//! With `add` and `newer`, the effect of a record depends on the stored row, but not on batch boundaries.

use super::case::{Case, Database, kv, tombstone};

cases!(
    each_amount_is_added_once_and_exactly,
    a_sum_that_outgrows_its_column_is_bad,
    negative_amount_in_update_mode_passes_a_check_on_the_total,
    an_older_record_changes_nothing,
    versions_of_every_kind_compare_as_in_the_table,
    an_older_delete_deletes_nothing,
    soft_delete_stores_its_version,
    an_older_record_leaves_every_type_as_it_is only mysql "an upsert on MySQL and MariaDB repeats the version check for each column, while Postgres and SQLite check it once per row",
);

fn each_amount_is_added_once_and_exactly() -> Case {
    let amount = |key, amount: &str| kv(key, &format!(r#"{{"amount":{amount}}}"#));
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, total decimal(12,2), n integer DEFAULT 50); INSERT INTO t VALUES (1, 0.11, NULL), (3, 7, 7)",
        r#""delete":"tombstone","columns":{"total":{"from":"value.amount","add":true},"n":{"constant":1,"add":true}}"#,
    )
    .records([amount("1", "0.1"), amount("1", "\"0.20\""), amount("2", "-1e1"), amount("2", "null"), amount("2", "0.001"), amount("2", "0.01")])
    .records([amount("3", "1"), tombstone("3"), amount("3", "2.25"), kv("3", "{}")])
    .rows("SELECT id, total, n FROM t WHERE total IN (0.41, -9.99, 2.25) ORDER BY id", ["1|0.41|2", "2|-9.99|3", "3|2.25|2"])
    .bad([("t", 0, 4, "inexact", Some("total"))])
    .counts([3, 5, 1, 0])
    .fillers([amount("{n}", "1")], "DELETE FROM t WHERE id >= 1000")
}

/// The sum of the first two amounts exceeds the column's range, but fits once the stored value is added.
fn a_sum_that_outgrows_its_column_is_bad() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n smallint); INSERT INTO t VALUES (1, -30000)",
        r#""columns":{"n":{"add":true}}"#,
    )
    .records(vec![kv("1", r#"{"n":30000}"#); 3])
    .rows("SELECT n FROM t", ["30000"])
    .bad([("t", 0, 2, "out_of_range", None)])
    .differs(Database::Mysql, "the server's error names the column that overflowed", |case| {
        case.bad([("t", 0, 2, "out_of_range", Some("n"))])
    })
    .differs(Database::Sqlite, "an overflow has no specific error code", |case| {
        case.bad([("t", 0, 2, "server_data", None)])
    })
}

fn negative_amount_in_update_mode_passes_a_check_on_the_total() -> Case {
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, n decimal(12,2) CHECK (n >= 0)); INSERT INTO t VALUES (1, 10)", r#""mode":"update","columns":{"n":{"add":true}}"#)
        .records([kv("1", r#"{"n":-3}"#), kv("2", r#"{"n":1}"#), kv("1", r#"{"n":-0.25}"#)])
        .rows("SELECT id, n FROM t", ["1|6.75"])
        .bad([("t", 0, 1, "missing_row", None)])
}

fn an_older_record_changes_nothing() -> Case {
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, a integer, v integer, b integer); INSERT INTO t VALUES (1, 0, 6, 0), (3, 0, NULL, 0), (4, 0, 9, 0)", r#""newer":"value.v""#)
        .records([kv("1", r#"{"v":5,"a":5}"#), kv("1", r#"{"v":7,"b":7}"#)])
        .records([kv("2", r#"{"v":10,"a":1}"#), kv("2", r#"{"v":10,"a":2}"#), kv("2", r#"{"v":9,"a":3}"#), kv("2", r#"{"a":4}"#)])
        .records([kv("3", r#"{"v":-1,"a":1}"#), kv("4", r#"{"v":8,"a":1}"#)])
        .rows("SELECT * FROM t ORDER BY id", ["1|0|7|7", "2|2|10|null", "3|1|-1|0", "4|0|9|0"])
        .bad([("t", 0, 5, "missing_field", Some("v"))])
        .fillers([kv("{n}", r#"{"v":1,"a":1}"#)], "DELETE FROM t WHERE id >= 1000")
}

fn versions_of_every_kind_compare_as_in_the_table() -> Case {
    let kinds = [
        ("d", "decimal(9,2)", "-1.25", "-1.2"),
        ("s", "varchar(9)", "\"B\"", "\"a\""),
        ("i", "timestamptz", "\"2026-11-30T12:30:00+01:00\"", "\"2026-11-30T12:00:00Z\""),
    ];
    let ddl = kinds.map(|(table, kind, ..)| {
        format!("CREATE TABLE {table} (id integer PRIMARY KEY, v {kind}, a integer);")
    });
    let records = kinds.iter().flat_map(|(table, _, old, new)| {
        [(old, 1), (new, 2), (old, 3)].map(|(v, a)| kv("1", &format!(r#"{{"v":{v},"a":{a}}}"#)).at(table, 0))
    });
    Case::new(&ddl.concat(), r#""newer":"v""#)
        .records(records)
        .then_on(Database::Sqlite, "INSERT INTO i VALUES (2, '2026-11-30 23:00:00', 0)")
        .records([kv("2", r#"{"v":"2026-11-30T12:00:00Z","a":0}"#).at("i", 0)])
        .rows("SELECT d.a, s.a, i.a FROM d, s, i WHERE i.id = 1", ["2|2|2"])
        .differs(
            Database::Sqlite,
            "SQLite stores timestamps as text, which may have a space instead of the letter T",
            |case| case.rows("SELECT v FROM i WHERE id = 2", ["2026-11-30 23:00:00"]),
        )
}

fn an_older_delete_deletes_nothing() -> Case {
    Case::new(
        "CREATE TABLE t (v bigint, id integer PRIMARY KEY); INSERT INTO t VALUES (5, 1), (5, 2), (5, 3)",
        r#""newer":"header.v","delete":"tombstone","columns":{"v":"header.v"}"#,
    )
    .records([tombstone("1").header("v", Some("4")), tombstone("2").header("v", Some("5")), tombstone("3")])
    .records([kv("4", "{}").header("v", Some("7")), tombstone("4").header("v", Some("6"))])
    .rows("SELECT id, v FROM t ORDER BY id", ["1|5", "4|7"])
}

fn soft_delete_stores_its_version() -> Case {
    let put = |key, at| kv(key, &format!(r#"{{"a":{at}}}"#)).timestamp(at);
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, a integer, v bigint, gone timestamptz)",
        r#""newer":"timestamp","delete":"soft:gone","columns":{"v":"timestamp"}"#,
    )
    .records([
        tombstone("1").timestamp(5000),
        put("1", 4000),
        put("2", 1000),
        tombstone("2").timestamp(3000),
        put("2", 2000),
        tombstone("3").timestamp(1000),
        put("3", 2000),
    ])
    .rows("SELECT id, a, v FROM t WHERE gone IS NOT NULL ORDER BY id", ["1|null|5000", "2|1000|3000"])
    .rows("SELECT id, a FROM t WHERE gone IS NULL", ["3|2000"])
}

fn an_older_record_leaves_every_type_as_it_is() -> Case {
    let record = |v| {
        kv("1", &format!(r#"{{"v":{v},"b":{v},"e":"{v}","f":0.{v},"j":[{v}],"u":1844674407370955161{v}}}"#))
    };
    Case::new("CREATE TABLE t (id int PRIMARY KEY, b bit(9), e enum('3','1','2'), v int, f float, j json, u bigint unsigned)", r#""newer":"v""#)
        .records([1, 3, 2].map(record))
        .rows("SELECT b + 0, e, f, j, u FROM t", ["3|3|0.3|[3]|18446744073709551613"])
}
