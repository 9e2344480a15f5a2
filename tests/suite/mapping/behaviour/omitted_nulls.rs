//! `optional = true` in a table mapping clears the columns whose fields a record omits.

use super::case::{Case, kv, v};

cases!(
    optional_mapping_covers_nullable_columns_without_a_default,
    optional_mapping_covers_the_parameters_of_a_nullable_column,
    optional_mapping_keeps_an_unchanged_large_value,
    optional_mapping_leaves_the_columns_of_other_mappings_alone,
    optional_mapping_still_rejects_a_short_line,
);

const OPTIONAL: &str = r#""mode":"upsert","delete":"none","optional":true"#;

fn optional_mapping_covers_nullable_columns_without_a_default() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, plain varchar(9) DEFAULT NULL, nested integer,
                         required integer NOT NULL, filled integer DEFAULT 7, own integer DEFAULT 7,
                         protected integer, excluded integer, rest json);
         INSERT INTO t VALUES (1, 1, 1, 1, 1, 1, 1, 1, '[1]')",
        &format!(
            r#"{OPTIONAL},"exclude":["excluded"],"unknown_fields":"column:rest",
               "columns":{{"nested":"value.o.n","own":{{"optional":true}},"protected":{{"optional":false}},
                          "rest":{{"optional":false}}}}"#
        ),
    )
    .records([kv("1", "{}")])
    .rows(
        "SELECT plain, nested, required, filled, own, protected, excluded FROM t WHERE rest IS NOT NULL",
        ["null|null|1|1|null|1|1"],
    )
    .fillers([kv("{n}", r#"{"required":1}"#)], "DELETE FROM t WHERE id >= 1000")
}

fn optional_mapping_covers_the_parameters_of_a_nullable_column() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, covered integer, protected integer, required integer NOT NULL);
         INSERT INTO t VALUES (1, 9, 9, 9)",
        &format!(
            r#"{OPTIONAL},"columns":{{"covered":{{"sql":"coalesce(:x, 0) + :y"}},
               "protected":{{"sql":":x + 1","optional":false}},"required":{{"sql":":x + 1"}}}}"#
        ),
    )
    .records([kv("1", r#"{"y":2}"#)])
    .rows("SELECT covered, protected, required FROM t", ["2|9|9"])
}

fn optional_mapping_keeps_an_unchanged_large_value() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, large varchar(40), note varchar(9)); INSERT INTO t VALUES (1, 'a', 'b')",
        r#""format":"debezium","optional":true"#,
    )
    .records([kv("1", r#"{"op":"u","before":null,"after":{"id":1,"large":"__debezium_unavailable_value"}}"#)])
    .rows("SELECT large, note FROM t", ["a|null"])
}

/// Only the mappings of the same table count, whichever topic they read.
fn optional_mapping_leaves_the_columns_of_other_mappings_alone() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, note varchar(9), paid integer, rest json);
         CREATE TABLE notes (id integer, note varchar(9))",
        "",
    )
    .tables(&format!(
        r#""orders":{{"table":"t",{OPTIONAL}}},
           "payments":{{"table":"t","mode":"upsert","delete":"none","unknown_fields":"column:rest",
                        "columns":{{"paid":"value.amount","rest":{{"optional":false}}}}}},
           "notes":{{"columns":{{"note":"value.text"}}}}"#
    ))
    .records([
        kv("1", r#"{"note":"a"}"#).at("orders", 0),
        kv("1", r#"{"amount":5,"new":1}"#).at("payments", 0),
        kv("1", "{}").at("orders", 0),
    ])
    .rows("SELECT note, paid FROM t WHERE rest IS NOT NULL", ["null|5"])
}

fn optional_mapping_still_rejects_a_short_line() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, n integer)",
        &format!(r#"{OPTIONAL},"key_from":"value","format":"csv","fields":["id","n"]"#),
    )
    .records([v("1,5"), v("1")])
    .rows("SELECT id, n FROM t", ["1|5"])
    .bad([("t", 0, 1, "invalid_record", None)])
}
