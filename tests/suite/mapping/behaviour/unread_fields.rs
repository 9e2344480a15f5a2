//! The fields that field paths leave unread in an object or in the record key.

use super::case::{Case, kv, v};

cases!(
    unmapped_rest_of_an_object_counts_as_an_unknown_field,
    unmapped_rest_of_the_key_counts_as_an_unknown_field,
);

/// The table `unsaid` has no `unknown_fields` option. There, the unmapped rest of an object does not reject a
/// record.
fn unmapped_rest_of_an_object_counts_as_an_unknown_field() -> Case {
    let ddl = |table: &str| format!("CREATE TABLE {table} (id integer, customer_id integer, rest json);");
    let keys = |table: &str, words: &str| {
        format!(r#""{table}":{{"columns":{{"customer_id":"value.customer.id"}}{words}}}"#)
    };
    let kept = r#""kept":{"columns":{"customer_id":"value.customer.id"},"unknown_fields":"column:rest"}"#;
    let records = |table: &'static str| {
        [
            v(r#"{"id":1,"customer":{"id":7}}"#),
            v(r#"{"id":2,"customer":{"id":7,"name":"Zoe"}}"#),
            v(r#"{"id":3,"customer":{"id":7,"address":{"city":"Ulm"}}}"#),
            v(r#"{"id":4,"customer":7}"#),
            v(r#"{"id":5,"customer":null}"#),
        ]
        .map(|record| record.at(table, 0))
    };
    let all = ["1|7", "2|7", "3|7", "4|null", "5|null"];
    Case::new(&["strict", "kept", "lax", "unsaid"].map(ddl).concat(), "")
        .tables(&format!(
            "{},{kept},{},{}",
            keys("strict", r#","unknown_fields":"error""#),
            keys("lax", r#","unknown_fields":"ignore""#),
            keys("unsaid", "")
        ))
        .records(["strict", "kept", "lax", "unsaid"].into_iter().flat_map(records))
        .rows("SELECT id, customer_id FROM strict ORDER BY id", ["1|7", "5|null"])
        .rows(
            // MySQL 8 adds spaces to a JSON document.
            "SELECT id, customer_id, replace(cast(rest AS char(99)), ' ', '') FROM kept ORDER BY id",
            [
                "1|7|null",
                r#"2|7|{"customer":{"name":"Zoe"}}"#,
                r#"3|7|{"customer":{"address":{"city":"Ulm"}}}"#,
                r#"4|null|{"customer":7}"#,
                "5|null|null",
            ],
        )
        .rows("SELECT id, customer_id FROM lax ORDER BY id", all)
        .rows("SELECT id, customer_id FROM unsaid ORDER BY id", all)
        .bad([
            ("strict", 0, 1, "unknown_field", Some("customer.name")),
            ("strict", 0, 2, "unknown_field", Some("customer.address")),
            ("strict", 0, 3, "unknown_field", Some("customer")),
        ])
}

fn unmapped_rest_of_the_key_counts_as_an_unknown_field() -> Case {
    let keys = r#""mode":"upsert","key":["id"],"delete":"none","columns":{"tenant":"key.tenant.id"}"#;
    Case::new(
        "CREATE TABLE strict (id integer PRIMARY KEY, tenant integer); CREATE TABLE unsaid (id integer PRIMARY KEY, tenant integer)",
        "",
    )
    .tables(&format!(r#""strict":{{{keys},"unknown_fields":"error"}},"unsaid":{{{keys}}}"#))
    .records(["strict", "unsaid"].into_iter().flat_map(|table| {
        [
            kv(r#"{"id":1,"tenant":{"id":4}}"#, "{}").at(table, 0),
            kv(r#"{"id":2,"tenant":{"id":4,"name":"x"}}"#, "{}").at(table, 0),
        ]
    }))
    .rows("SELECT id, tenant FROM strict", ["1|4"])
    .rows("SELECT id, tenant FROM unsaid ORDER BY id", ["1|4", "2|4"])
    .bad([("strict", 0, 1, "unknown_field", Some("tenant.name"))])
}
