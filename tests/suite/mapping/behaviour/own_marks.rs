//! A record can have its own value for the column of a soft delete.

use super::case::{Case, kv, v};

cases!(a_record_is_written_with_its_own_mark, each_row_has_its_own_mark, a_delete_always_marks_its_row);

fn a_record_is_written_with_its_own_mark() -> Case {
    let boat = |id: &str, gone: &str| kv(id, &format!(r#"{{"name":"n{id}","gone":{gone}}}"#));
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, name varchar(9), gone timestamp NULL)",
        r#""mode":"upsert","delete":"soft:gone""#,
    )
    .records([
        boat("1", r#""2026-01-01T00:00:00Z""#),
        boat("2", "null"),
        boat("3", r#""0001-01-01T00:00:00Z""#),
        boat("4", r#""1970-01-01T00:00:00Z""#),
        boat("5", r#""soon""#),
    ])
    .rows("SELECT id, name FROM t WHERE gone > '2025-12-31' AND gone < '2026-01-02'", ["1|n1"])
    .rows("SELECT id FROM t WHERE gone IS NULL ORDER BY id", ["2", "3"])
    .bad([3, 4].map(|offset| ("t", 0, offset, "ambiguous", Some("gone"))))
}

fn each_row_has_its_own_mark() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, gone boolean)",
        r#""mode":"upsert","delete":"soft:gone","rows":"value.boats","key_from":"value","delete_when":{"header.op":"d"}"#,
    )
    .records([v(r#"{"boats":[{"id":1,"gone":true},{"id":2},{"id":3,"gone":false}]}"#)])
    .rows("SELECT id FROM t WHERE NOT gone ORDER BY id", ["2", "3"])
    .rows("SELECT id FROM t WHERE gone", ["1"])
}

fn a_delete_always_marks_its_row() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, gone boolean)",
        r#""format":"debezium","delete":"soft:gone","delete_events":"write""#,
    )
    .records([
        kv("1", r#"{"op":"c","after":{"id":1,"gone":false}}"#),
        kv("1", r#"{"op":"d","before":{"id":1,"gone":false},"after":null}"#),
    ])
    .rows("SELECT id FROM t WHERE gone", ["1"])
}
