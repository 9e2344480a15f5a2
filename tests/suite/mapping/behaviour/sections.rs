//! Records that produce several rows or write to several tables.

use super::case::{Case, kv, tombstone, v};

cases!(
    lines_are_replaced_with_their_order_or_not_at_all,
    two_sections_of_one_table_keep_the_order_of_the_records,
    leading_skip_mapping_filters_records,
    rows_under_a_misspelt_field_are_rejected_instead_of_skipped,
    envelope_is_not_unwrapped_for_a_mapping_that_names_its_payload,
    event_with_an_unavailable_value_needs_an_existing_row,
    malformed_change_events_are_rejected,
    record_that_expands_excessively_is_rejected,
);

pub(super) const ORDERS: &str = "CREATE TABLE t (id integer PRIMARY KEY, a integer);
    CREATE TABLE l (id integer, nr integer, q integer, PRIMARY KEY (id, nr), FOREIGN KEY (id) REFERENCES t (id))";
pub(super) const WITH_LINES: &str = r#""t":[{"mode":"upsert","delete":"tombstone"},
    {"table":"l","rows":"value.l","mode":"replace","key":["id"],"delete":"tombstone","columns":{"nr":"index","q":["row.q","value.a"]}}]"#;

fn lines_are_replaced_with_their_order_or_not_at_all() -> Case {
    Case::new(ORDERS, "")
        .tables(WITH_LINES)
        .records(["1", "2", "3"].map(|key| kv(key, r#"{"a":1,"l":[{"q":5},{},{}]}"#)))
        .records([
            kv("1", r#"{"a":2,"l":[{},{"q":7}]}"#),
            kv("1", r#"{"a":3}"#),
            kv("1", r#"{"a":4,"l":[{"q":8},{"q":"x"}]}"#),
            kv("2", r#"{"l":[]}"#),
            tombstone("3"),
        ])
        .rows("SELECT * FROM t ORDER BY id", ["1|3", "2|1"])
        .rows("SELECT * FROM l ORDER BY nr", ["1|0|2", "1|1|7"])
        .bad([("t", 0, 5, "not_a_number", Some("q"))])
        .counts([6, 0, 1, 0])
        .fillers(
            [kv("{n}", r#"{"a":1,"l":[{}]}"#)],
            "DELETE FROM l WHERE id >= 1000; DELETE FROM t WHERE id >= 1000",
        )
}

pub(super) const SET_OR_ADD: &str = r#""t":[{"when":{"value.is":"set"},"mode":"upsert","delete":"tombstone"},{"when":{"value.is":"add"},"columns":{"a":{"add":true}}}]"#;

fn two_sections_of_one_table_keep_the_order_of_the_records() -> Case {
    let record = |(is, a)| kv("1", &format!(r#"{{"is":"{is}","a":{a}}}"#));
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, a integer)", "")
        .tables(SET_OR_ADD)
        .records([("add", 1), ("set", 10), ("add", 100), ("other", 1000)].map(record))
        .rows("SELECT a FROM t", ["110"])
        .bad([("t", 0, 3, "unknown_record", None)])
}

fn leading_skip_mapping_filters_records() -> Case {
    Case::new("CREATE TABLE t (tag varchar(9))", "")
        .tables(r#""t":[{"mode":"skip","when":{"header.kind":"ping"}},{"mode":"skip","when":{"value.test":true}},{"rows":"value.tags","unknown_fields":"error","columns":{"tag":"row"}}]"#)
        .records([v("\0no JSON").header("kind", Some("ping")), v(r#"{"test":true,"tags":["a"]}"#), v(r#"{"test":false,"tags":["b","c"]}"#), v(r#"{"tags":["d"],"more":1}"#)])
        .rows("SELECT tag FROM t ORDER BY tag", ["b", "c"])
        .bad([("t", 0, 3, "unknown_field", Some("value.more"))])
        .counts([1, 0, 0, 2])
}

fn rows_under_a_misspelt_field_are_rejected_instead_of_skipped() -> Case {
    Case::new("CREATE TABLE t (a integer, h text)", r#""rows":"value.l","columns":{"h":"header.h"}"#)
        .records([v(r#"{"L":[{"a":1}]}"#), v("{}"), v(r#"[{"schema":null,"payload":{"l":{"a":2}}}]"#)])
        .records([v(r#"{"l":[{"a":3},{"a":4}]}"#).header("h", Some(&"x".repeat(9000)))])
        .rows("SELECT a FROM t ORDER BY a", ["2", "3", "4"])
        .bad([("t", 0, 0, "unknown_field", Some("L"))])
}

fn envelope_is_not_unwrapped_for_a_mapping_that_names_its_payload() -> Case {
    let record = v(r#"{"schema":{"type":"struct","fields":[]},"payload":{"a":1}}"#);
    Case::new("CREATE TABLE t (a integer)", "")
        .tables(r#""t":{"unknown_fields":"ignore"},"closed":{"table":"t","unwrap_value":false,"unknown_fields":"ignore","columns":{"a":"value.payload.a"}}"#)
        .records([record.clone().at("closed", 0), record, v(r#"{"before":null,"after":{"a":2},"op":"c"}"#), v(r#"{"schema":null,"payload":null}"#)])
        .rows("SELECT a FROM t", ["1", "1"])
        .bad([("t", 0, 1, "unknown_field", Some("before")), ("t", 0, 2, "tombstone", None)])
}

fn event_with_an_unavailable_value_needs_an_existing_row() -> Case {
    let event = |key, a, big: &str| kv(key, &format!(r#"{{"op":"u","after":{{"a":{a},"big":"{big}"}}}}"#));
    let partial = |key, a| event(key, a, "__debezium_unavailable_value");
    Case::new("CREATE TABLE t (id integer PRIMARY KEY, a integer, big varchar(40) NOT NULL); INSERT INTO t VALUES (1, 0, 'old'), (3, 0, 'old')", r#""format":"debezium","columns":{"big":["row.big","row.a"]}"#)
        .records([partial("1", 1), partial("2", 1), event("2", 2, "new"), partial("2", 3), tombstone("3"), partial("3", 1)])
        .rows("SELECT * FROM t ORDER BY id", ["1|1|old", "2|3|new"])
        .bad([("t", 0, 1, "missing_row", None), ("t", 0, 5, "missing_row", None)])
}

fn malformed_change_events_are_rejected() -> Case {
    let deep = format!(
        r#"{{"schema":{}{{"type":"int8"}}{},"payload":[]}}"#,
        r#"{"type":"array","items":"#.repeat(40),
        "}".repeat(40)
    );
    let events = [
        r#"{"op":"x","after":{}}"#,
        r#"{"op":"u","before":{},"after":null}"#,
        r#"{"before":{},"after":null,"source":{}}"#,
        r#"{"op":"d","op":"c","after":{}}"#,
        r#"{"op":"d","before":{"#,
        &deep,
    ];
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY); INSERT INTO t VALUES (1)",
        r#""format":"debezium","unknown_fields":"ignore""#,
    )
    .records(events.map(|event| kv("1", event)))
    .rows("SELECT id FROM t", ["1"])
    .bad([0, 1, 2, 3, 4, 5].map(|offset| ("t", 0, offset, "invalid_json", None)))
}

fn record_that_expands_excessively_is_rejected() -> Case {
    Case::new("CREATE TABLE t (s text)", r#""rows":"value.l","columns":{"s":"value.s"}"#)
        .records([v(&format!(r#"{{"s":"{}","l":[{}{{}}]}}"#, "x".repeat(5000), "{},".repeat(500)))])
        .rows("SELECT count(*) FROM t", ["0"])
        .bad([("t", 0, 0, "too_long", None)])
}
