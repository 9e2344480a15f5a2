//! The first message about a change event has the answer that works.

use super::case::{Case, kv, v};

cases!(an_event_outside_a_flattened_filter_names_moved_rows, a_truncate_names_the_condition_for_apply);

const TABLE: &str = "CREATE TABLE t (id integer PRIMARY KEY, region varchar(9))";

fn an_event_outside_a_flattened_filter_names_moved_rows() -> Case {
    Case::new(TABLE, r#""format":"debezium","when":{"value.region":"eu"}"#)
        .records([kv(r#"{"id":1}"#, r#"{"id":1,"region":"us","__op":"u"}"#)])
        .bad([("t", 0, 0, "unknown_record", None)])
        .advice([r#"set moved_rows = "remove""#])
}

fn a_truncate_names_the_condition_for_apply() -> Case {
    let truncate = || v(r#"{"op":"t","source":{}}"#);
    Case::new(TABLE, r#""format":"debezium""#)
        .records([truncate(), truncate().at("t", 2)])
        .bad([("t", 0, 0, "rejected", None), ("t", 2, 0, "rejected", None)])
        .advice(["If the topic has only one partition", r#""skip", and delete the rows"#])
}
