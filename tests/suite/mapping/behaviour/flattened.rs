//! Change events that the source connector has flattened.

use super::case::{Case, kv, tombstone};

cases!(
    a_column_for_the_deleted_field_keeps_the_marked_row,
    a_soft_delete_marks_a_text_column,
    a_row_of_an_audit_table_is_not_a_whole_event,
    the_placeholder_is_recognized_without_a_format,
);

fn a_column_for_the_deleted_field_keeps_the_marked_row() -> Case {
    let events = |topic: &'static str| {
        [
            kv("1", r#"{"id":1,"name":"a","__deleted":"false"}"#),
            kv("2", r#"{"id":2,"name":"b","__deleted":"false"}"#),
            kv("1", r#"{"id":1,"name":"last","__deleted":"true"}"#),
            kv("3", r#"{"id":3,"name":"c","__deleted":"true"}"#),
            tombstone("3"),
        ]
        .map(|record| record.at(topic, 0))
    };
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, name varchar(9), __deleted varchar(5));
         CREATE TABLE flags (id integer PRIMARY KEY, name varchar(9), __deleted boolean)",
        "",
    )
    .tables(r#""t":{"format":"debezium","delete":"none"},"flags":{"format":"debezium"}"#)
    .records(events("t").into_iter().chain(events("flags")))
    .rows("SELECT * FROM t ORDER BY id", ["1|last|true", "2|b|false", "3|c|true"])
    .rows("SELECT id, name FROM flags WHERE __deleted", ["1|last"])
    .rows("SELECT id, name FROM flags WHERE NOT __deleted", ["2|b"])
}

fn a_soft_delete_marks_a_text_column() -> Case {
    let soft = r#""table":"t","mode":"upsert","delete":"soft:__deleted""#;
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, name varchar(9), __deleted text)", "")
        .tables(&format!(r#""t":{{{soft},"format":"debezium"}},"plain":{{{soft}}}"#))
        .records([
            kv("1", r#"{"id":1,"name":"a","__deleted":"false"}"#),
            kv("1", r#"{"id":1,"name":null,"__deleted":"true"}"#),
            kv("2", r#"{"op":"c","after":{"id":2,"name":"b"}}"#),
            kv("3", r#"{"name":"c","__deleted":"true"}"#).at("plain", 0),
            kv("4", r#"{"name":"d","__deleted":"false"}"#).at("plain", 0),
            kv("5", r#"{"name":"e"}"#).at("plain", 0),
            tombstone("5").at("plain", 0),
        ])
        .rows("SELECT * FROM t ORDER BY id", ["1|a|true", "2|b|false", "3|c|true", "4|d|false", "5|e|true"])
}

fn a_row_of_an_audit_table_is_not_a_whole_event() -> Case {
    let row = |id: i32, op: &str| format!(r#""id":{id},"op":"{op}","before":"x","after":"y""#);
    let whole =
        |op: &str, before: &str, after: &str| format!(r#"{{"op":"{op}","before":{before},"after":{after}}}"#);
    Case::new(
        r#"CREATE TABLE t (id integer PRIMARY KEY, op varchar(9), "before" varchar(9), "after" varchar(9))"#,
        r#""format":"debezium""#,
    )
    .records([
        kv("1", &format!(r#"{{{},"__deleted":"false"}}"#, row(1, "d"))),
        kv("2", &format!("{{{}}}", row(2, "m"))),
        kv("3", &format!("{{{}}}", row(3, "rename"))),
        kv("4", &whole("c", "null", &format!("{{{}}}", row(4, "d")))),
        kv("3", &whole("d", r#"{"id":3}"#, "null")),
    ])
    .rows("SELECT * FROM t ORDER BY id", ["1|d|x|y", "2|m|x|y", "4|d|x|y"])
}

fn the_placeholder_is_recognized_without_a_format() -> Case {
    const UPDATE: &str = r#"{"n":2,"note":"__debezium_unavailable_value"}"#;
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer, note text); CREATE TABLE log (n integer, note text)",
        "",
    )
    .tables(r#""t":{"mode":"upsert","delete":"none"},"log":{}"#)
    .records([kv("1", r#"{"n":1,"note":"long"}"#), kv("1", UPDATE), kv("2", UPDATE), kv("1", UPDATE).at("log", 0)])
    .rows("SELECT * FROM t", ["1|2|long"])
    .rows("SELECT * FROM log", ["2|__debezium_unavailable_value"])
    .bad([("t", 0, 2, "missing_row", None)])
}
