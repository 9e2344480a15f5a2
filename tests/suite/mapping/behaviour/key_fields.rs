//! Records with different keys never change the same row, unless the configuration says that they may.

use super::case::{Case, Rec, kv, tombstone};

cases!(
    unknown_fields_does_not_drop_a_part_of_the_key,
    a_nested_part_of_the_key_is_not_dropped,
    a_key_field_that_identifies_no_row_may_be_dropped,
    rows_of_two_shards_stay_apart,
);

fn unknown_fields_does_not_drop_a_part_of_the_key() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer)",
        r#""mode":"upsert","delete":"tombstone","unknown_fields":"ignore""#,
    )
    .records([
        kv(r#"{"id":1}"#, r#"{"n":1,"tenant":"a"}"#),
        kv(r#"{"id":1,"tenant":"b"}"#, r#"{"n":2}"#),
        tombstone(r#"{"id":1,"tenant":"c"}"#),
    ])
    .rows("SELECT id, n FROM t", ["1|1"])
    .bad([("t", 0, 1, "unknown_field", Some("tenant")), ("t", 0, 2, "unknown_field", Some("tenant"))])
}

fn a_nested_part_of_the_key_is_not_dropped() -> Case {
    let keys = r#""table":"t","mode":"upsert","delete":"none","columns":{"id":"key.boat.id"}"#;
    let key = r#"{"boat":{"id":1,"fleet":"a"}}"#;
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, n integer)", "")
        .tables(&format!(r#""t":{{{keys}}},"listed":{{{keys},"ignore_key_fields":["boat.fleet"]}}"#))
        .records([kv(key, r#"{"n":1}"#).at("listed", 0), kv(key, r#"{"n":2}"#)])
        .rows("SELECT id, n FROM t", ["1|1"])
        .bad([("t", 0, 0, "unknown_field", Some("boat.fleet"))])
}

fn a_key_field_that_identifies_no_row_may_be_dropped() -> Case {
    let upsert = r#""table":"t","mode":"upsert","delete":"none""#;
    let ignore = r#""unknown_fields":"ignore""#;
    let record = |id: i32, topic| kv(&format!(r#"{{"id":{id},"tenant":"a"}}"#), r#"{"n":1}"#).at(topic, 0);
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, n integer)", "")
        .tables(&format!(
            r#""listed":{{{upsert},"ignore_key_fields":["tenant"]}},
               "inserted":{{"table":"t",{ignore},"columns":{{"id":"key.id"}}}},
               "summed":{{{upsert},{ignore},"columns":{{"n":{{"add":true}}}}}},
               "wrapped":{{{upsert},{ignore},"unwrap_key":false,"columns":{{"id":"key.payload.id"}}}}"#
        ))
        .records([record(1, "listed"), record(2, "inserted"), record(3, "summed"), record(3, "summed")])
        .records([kv(r#"{"schema":null,"payload":{"id":4}}"#, r#"{"n":1}"#).at("wrapped", 0)])
        .rows("SELECT id, n FROM t ORDER BY id", ["1|1", "2|1", "3|2", "4|1"])
}

fn rows_of_two_shards_stay_apart() -> Case {
    const FIELD: &str = "__dbz__physicalTableIdentifier";
    let events = |topic: &'static str| -> [Rec; 3] {
        [
            ("s1", r#"{"op":"c","after":{"id":1,"name":"Alma"}}"#),
            ("s2", r#"{"op":"c","after":{"id":1,"name":"Bosse"}}"#),
            ("s1", r#"{"op":"d","before":{"id":1},"after":null}"#),
        ]
        .map(|(shard, event)| kv(&format!(r#"{{"id":1,"{FIELD}":"d.{shard}.boats"}}"#), event).at(topic, 0))
    };
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, name varchar(9));
         CREATE TABLE shards (id integer, shard varchar(20), name varchar(9), PRIMARY KEY (id, shard))",
        "",
    )
    .tables(&format!(
        r#""t":{{"format":"debezium"}},"shards":{{"format":"debezium","columns":{{"shard":"key.{FIELD}"}}}}"#
    ))
    .records(events("t").into_iter().chain(events("shards")))
    .rows("SELECT id, shard, name FROM shards", ["1|d.s2.boats|Bosse"])
    .bad([0, 1, 2].map(|offset| ("t", 0, offset, "unknown_field", Some(FIELD))))
}
