//! Keys and values that are stored whole, and change events of a table without a primary key.

use super::case::{Case, Rec, kv, tombstone, v};

cases!(
    a_number_can_be_the_whole_value,
    a_key_that_is_stored_as_text_need_not_be_json,
    events_without_a_key_are_applied_by_their_before_field,
);

fn a_number_can_be_the_whole_value() -> Case {
    Case::new(
        "CREATE TABLE t (word varchar(9) PRIMARY KEY, n bigint)",
        r#""mode":"upsert","delete":"tombstone","columns":{"n":"value"}"#,
    )
    .records([kv("rope", "1"), kv("rope", "2"), kv("oar", "1"), tombstone("oar"), kv("map", "1x")])
    .rows("SELECT * FROM t", ["rope|2"])
    .bad([("t", 0, 4, "invalid_json", None)])
}

fn a_key_that_is_stored_as_text_need_not_be_json() -> Case {
    Case::new("CREATE TABLE t (k varchar(20), n integer)", r#""columns":{"k":"key"}"#)
        .records([kv("{user}:1", r#"{"n":1}"#)])
        .rows("SELECT * FROM t", ["{user}:1|1"])
}

fn events_without_a_key_are_applied_by_their_before_field() -> Case {
    let event = |op: &str, before: Option<(i32, &str)>, after: Option<(i32, &str)>| {
        let row = |row: Option<(i32, &str)>| {
            row.map(|(code, name)| serde_json::json!({ "code": code, "name": name }))
        };
        serde_json::json!({ "op": op, "before": row(before), "after": row(after) }).to_string()
    };
    Case::new(
        "CREATE TABLE t (code integer PRIMARY KEY, name varchar(9))",
        r#""format":"debezium","key_from":"value""#,
    )
    .records([(0, "zero"), (1, "a"), (2, "b"), (3, "c")].map(|row| v(&event("c", None, Some(row)))))
    .records([
        v(&event("u", Some((1, "a")), Some((1, "A")))),
        v(&event("u", Some((2, "b")), Some((4, "b")))),
        v(&event("d", Some((3, "c")), None)),
        Rec { value: None, ..v("") },
        // The source's log has only the primary key of this row, and the other columns hold fillers.
        kv(r#"{"id":7}"#, &event("d", Some((0, "")), None)),
        v(&event("d", None, None)),
    ])
    .rows("SELECT * FROM t ORDER BY code", ["0|zero", "1|A", "4|b"])
    .bad([("t", 0, 8, "no_key", None), ("t", 0, 9, "no_key", Some("code"))])
}
