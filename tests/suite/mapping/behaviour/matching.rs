//! The option `names`: fields whose names are spelled differently from those of their columns.

use super::case::{Case, kv, tombstone, v};

cases!(
    ignore_case_matches_the_fields_of_key_and_value,
    an_exact_match_wins_and_two_inexact_matches_are_bad,
    a_field_that_matches_two_columns_is_bad only postgres "the names of two columns cannot differ only by case",
    snake_case_matches_nested_fields_and_versions,
    a_field_path_does_not_take_a_field_away_from_its_column,
    shared_key_columns_are_matched_in_the_value_around_the_rows,
    a_field_that_differs_only_by_case_is_never_ignored,
);

fn ignore_case_matches_the_fields_of_key_and_value() -> Case {
    let typed = r#"{"schema":{"type":"struct","fields":[{"field":"DAY","type":"int32","name":"io.debezium.time.Date"}]},"payload":{"DAY":20787}}"#;
    Case::new(
        r#"CREATE TABLE t (id integer PRIMARY KEY, "BoatName" varchar(9), day date)"#,
        r#""names":"ignore-case","mode":"upsert","key":["ID"],"delete":"tombstone""#,
    )
    .records([
        kv(r#"{"ID":1}"#, r#"{"ID":1,"BOATNAME":"Alma"}"#),
        kv(r#"{"Id":2}"#, r#"{"boatname":"Bosse"}"#),
        kv(r#"{"ID":1}"#, typed),
        tombstone(r#"{"ID":2}"#),
        kv(r#"{"ID":3}"#, r#"{"ID":4}"#),
        kv(r#"{"ID":5,"Id":6}"#, "{}"),
        kv(r#"{"ID":7}"#, r#"{"boat_name":"Cia"}"#),
    ])
    .rows(r#"SELECT id, "BoatName", day FROM t"#, ["1|Alma|2026-11-30"])
    .bad([
        ("t", 0, 4, "rejected", Some("id")),
        ("t", 0, 5, "rejected", Some("id")),
        ("t", 0, 6, "unknown_field", Some("boat_name")),
    ])
}

fn an_exact_match_wins_and_two_inexact_matches_are_bad() -> Case {
    Case::new(
        "CREATE TABLE t (id integer, name varchar(9))",
        r#""names":"ignore-case","unknown_fields":"ignore""#,
    )
    .records([
        v(r#"{"id":1,"NAME":"no","name":"yes"}"#),
        v(r#"{"id":2,"NAME":"one","Name":"other"}"#),
        v(r#"{"ID":3,"Name":"alone","Colour":"red"}"#),
    ])
    .rows("SELECT id, name FROM t ORDER BY id", ["1|yes", "3|alone"])
    .bad([("t", 0, 1, "rejected", None)])
}

fn a_field_that_matches_two_columns_is_bad() -> Case {
    Case::new(r#"CREATE TABLE t (name text, "Name" text)"#, r#""names":"ignore-case""#)
        .records([v(r#"{"Name":"a"}"#), v(r#"{"NAME":"b"}"#)])
        .rows(r#"SELECT name, "Name" FROM t"#, ["null|a"])
        .bad([("t", 0, 1, "rejected", None)])
}

fn snake_case_matches_nested_fields_and_versions() -> Case {
    Case::new(
        "CREATE TABLE t (boat_id integer PRIMARY KEY, home_port_zip_code integer, row_version integer, maxspeed integer)",
        r#""names":"snake-case","flatten":"_","newer":"value.rowVersion""#,
    )
    .records([
        kv(r#"{"boatId":1}"#, r#"{"rowVersion":2,"homePort":{"zipCode":62157},"maxSpeed":7}"#),
        kv(r#"{"boatId":1}"#, r#"{"rowVersion":1,"homePort":{"zipCode":11111}}"#),
        kv(r#"{"boatID":2}"#, r#"{"RowVersion":1,"HOME_PORT":{"ZipCode":22222}}"#),
        kv(r#"{"boat_id":2}"#, r#"{"row_version":2,"homePort":null}"#),
        kv(r#"{"boatId":3}"#, r#"{"rowVersion":1,"homePort":{"town":"Visby"}}"#),
    ])
    .rows("SELECT * FROM t ORDER BY boat_id", ["1|62157|2|7", "2|null|2|null"])
    .bad([("t", 0, 4, "unknown_field", Some("homePort.town"))])
}

fn a_field_path_does_not_take_a_field_away_from_its_column() -> Case {
    Case::new(
        "CREATE TABLE t (name varchar(9), copy varchar(9))",
        r#""names":"ignore-case","columns":{"copy":"value.Name"}"#,
    )
    .records([v(r#"{"Name":"a"}"#), v(r#"{"Name":"b","name":"c"}"#), v(r#"{"NAME":"d"}"#)])
    .rows("SELECT name, copy FROM t ORDER BY name", ["a|a", "c|b", "d|null"])
}

fn shared_key_columns_are_matched_in_the_value_around_the_rows() -> Case {
    Case::new(
        "CREATE TABLE t (order_id integer, item_name varchar(9))",
        r#""names":"snake-case","mode":"replace","rows":"value.orderLines","key":["order_id"],"key_from":"value",
           "unknown_fields":"error""#,
    )
    .records([
        v(r#"{"orderId":1,"orderLines":[{"itemName":"rope"},{"itemName":"oar"}]}"#),
        v(r#"{"orderId":1,"orderLines":[{"itemName":"map"}]}"#),
    ])
    .rows("SELECT order_id, item_name FROM t", ["1|map"])
}

fn a_field_that_differs_only_by_case_is_never_ignored() -> Case {
    Case::new("CREATE TABLE t (id integer, firstname varchar(9), port_id integer)", "")
        .tables(
            r#""t":{"unknown_fields":"ignore"},
               "flat":{"table":"t","unknown_fields":"ignore","flatten":"_"},
               "mapped":{"table":"t","unknown_fields":"ignore","columns":{"firstname":"value.firstname"}}"#,
        )
        .records([
            v(r#"{"id":1,"firstName":"Oda","secret":"x"}"#),
            v(r#"{"id":2,"firstName":"no","firstname":"Per","secret":"x"}"#),
            v(r#"{"id":3,"Port":{"id":7}}"#).at("flat", 0),
            v(r#"{"id":4,"port":{"ID":7}}"#).at("flat", 0),
            v(r#"{"id":5,"port":{"id":7,"ID":8}}"#).at("flat", 0),
            v(r#"{"id":6,"firstName":"no"}"#).at("mapped", 0),
        ])
        .rows("SELECT * FROM t ORDER BY id", ["2|Per|null", "5|null|7", "6|null|null"])
        .bad([
            ("t", 0, 0, "unknown_field", Some("firstName")),
            ("flat", 0, 0, "unknown_field", Some("Port.id")),
            ("flat", 0, 1, "unknown_field", Some("port.ID")),
        ])
}
