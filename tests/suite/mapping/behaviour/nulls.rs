//! A null field is distinguished from a missing field.

use super::case::{Case, kv, v};

cases!(
    a_missing_field_and_a_null_are_bad_for_different_reasons,
    explicit_null_overrides_a_default_or_a_stored_value
);

fn a_missing_field_and_a_null_are_bad_for_different_reasons() -> Case {
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, name varchar(20) NOT NULL)", "")
        .records([
            v(r#"{"id":0,"name":"a"}"#),
            v(r#"{"id":1}"#),
            v(r#"{"id":2,"name":null}"#),
            v(r#"{"id":3,"name":""}"#),
        ])
        .rows("SELECT id, name FROM t ORDER BY id", ["0|a", "3|"])
        .bad([("t", 0, 1, "missing_field", Some("name")), ("t", 0, 2, "null_in_not_null", Some("name"))])
        .counts([2, 0, 0, 0])
}

fn explicit_null_overrides_a_default_or_a_stored_value() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, a integer DEFAULT 7, s varchar(9) DEFAULT 'x'); INSERT INTO t VALUES (1, 1, 'y')",
        r#""mode":"upsert","key":["id"],"delete":"none""#,
    )
    .records([
        kv("1", r#"{"a":null}"#),
        kv("2", r#"{"a":null,"s":null}"#),
        kv("3", r#"{"s":"null"}"#),
        kv("3", r#"{"a":0}"#),
    ])
    .rows("SELECT id, a, s FROM t ORDER BY id", ["1|null|y", "2|null|null", "3|0|null"])
    .counts([3, 1, 0, 0])
    .fillers([kv("{n}", r#"{"a":null}"#)], "DELETE FROM t WHERE id >= 1000")
}
