//! The fields that field paths leave unread in an object or in the record key.

use super::case::{Case, kv, v};

cases!(
    unmapped_rest_of_an_object_counts_as_an_unknown_field,
    unmapped_rest_of_the_key_counts_as_an_unknown_field,
    field_that_nothing_reads_needs_a_decision,
    field_beside_or_instead_of_the_rows_needs_a_decision,
    excluding_everything_beside_the_rows_does_not_empty_a_column,
    rest_of_a_row_is_stored_by_a_column_for_the_whole_array,
    object_that_a_column_reads_is_unread_if_the_rows_are_missing,
    nulls_metadata_deletes_and_skips_have_nothing_to_read,
);

/// The table `unsaid` has no `unknown_fields` option. There, the unmapped rest of an object has another
/// reason code, for which a record is never skipped.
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
        .rows("SELECT id, customer_id FROM unsaid ORDER BY id", ["1|7", "5|null"])
        .bad([
            ("strict", 0, 1, "unknown_field", Some("customer.name")),
            ("strict", 0, 2, "unknown_field", Some("customer.address")),
            ("strict", 0, 3, "unknown_field", Some("customer")),
            ("unsaid", 0, 1, "unread_field", Some("customer.name")),
            ("unsaid", 0, 2, "unread_field", Some("customer.address")),
            ("unsaid", 0, 3, "unread_field", Some("customer")),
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

fn field_that_nothing_reads_needs_a_decision() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer, n integer, rest json)",
        &[
            ("partly", "{ columns.n = 'value.o.a' }"),
            ("tested", "{ when.'value.o.a' = 1, unknown_fields = 'merge:rest' }"),
            ("two", "{ columns.n = 'value.o.a' }, { columns.n = 'value.o.b' }"),
            ("advised", "{ columns.n = 'value.o.a', exclude = ['value.o.b', 'value.o.c'] }"),
            ("whole", "{ columns.n = 'value.o.a', columns.rest = 'value.o' }"),
        ],
        &[v(r#"{"id":1,"o":{"a":1,"b":2,"c":3}}"#)],
    )
    .bad([
        ("partly", 0, 0, "unread_field", Some("o.b")),
        ("tested", 0, 0, "unread_field", Some("o.b")),
        ("two", 0, 0, "unread_field", Some("o.c")),
    ])
    .advice([r#"exclude = ["value.o.b", "value.o.c"]"#])
    .rows("SELECT id, n FROM advised", ["1|1"])
    .rows("SELECT id, n FROM whole", ["1|1"])
}

fn field_beside_or_instead_of_the_rows_needs_a_decision() -> Case {
    Case::variants(
        "CREATE TABLE {t} (n integer)",
        &[
            ("unsaid", "{ rows = 'value.lines' }"),
            ("advised", "{ rows = 'value.lines', exclude = ['value.total', 'value.refunded'] }"),
            ("around", "{ rows = 'value.lines', exclude = ['value.*'] }"),
            ("lax", "{ rows = 'value.lines', unknown_fields = 'ignore' }"),
        ],
        &[v(r#"{"total":9,"lines":[{"n":1}]}"#), v(r#"{"lines":null,"refunded":{"cents":5}}"#)],
    )
    .bad([
        ("unsaid", 0, 0, "unread_field", Some("total")),
        ("unsaid", 0, 1, "unread_field", Some("refunded")),
    ])
    .advice([r#"exclude = ["value.total"]"#, r#"exclude = ["value.refunded"]"#])
    .rows("SELECT n FROM advised", ["1"])
    .rows("SELECT n FROM around", ["1"])
    .rows("SELECT n FROM lax", ["1"])
}

fn excluding_everything_beside_the_rows_does_not_empty_a_column() -> Case {
    Case::variants(
        "CREATE TABLE t (n integer, buyer text)",
        &[(
            "t",
            "{ rows = 'value.lines', columns.buyer = { from = 'value.buyer', as = 'json-text' }, \
             exclude = ['value.buyer.card', 'value.*'] }",
        )],
        &[v(r#"{"total":9,"buyer":{"name":"Zoe","card":"4111"},"lines":[{"n":1}]}"#)],
    )
    .rows("SELECT n, buyer FROM t", [r#"1|{"name":"Zoe"}"#])
}

fn rest_of_a_row_is_stored_by_a_column_for_the_whole_array() -> Case {
    Case::variants(
        "CREATE TABLE t (items json); CREATE TABLE notes (note integer)",
        &[("t", "{}, { table = 'notes', rows = 'value.items', columns.note = 'row.gift.note' }")],
        &[v(r#"{"items":[{"gift":{"note":1,"wrap":2}}]}"#)],
    )
    .rows("SELECT note FROM notes", ["1"])
}

fn object_that_a_column_reads_is_unread_if_the_rows_are_missing() -> Case {
    Case::new(
        "CREATE TABLE t (n integer, buyer json)",
        r#""rows":"value.lines","columns":{"buyer":"value.buyer"}"#,
    )
    .records([
        v(r#"{"buyer":{"lines":[{"n":1}]}}"#),
        v(r#"{"buyer":{"name":"Oda"},"lines":[]}"#),
        v(r#"{"buyer":{"name":"Oda"},"lines":null}"#),
        v(r#"{"buyer":{"name":"Oda"},"lines":[{"n":2}]}"#),
    ])
    .bad([("t", 0, 0, "unread_field", Some("buyer"))])
    .advice([r#"rows = "value.lines" is missing"#])
    .rows("SELECT n FROM t", ["2"])
}

fn nulls_metadata_deletes_and_skips_have_nothing_to_read() -> Case {
    let ddl = |table: &str| format!("CREATE TABLE {table} (id integer PRIMARY KEY);");
    Case::new(&["nested", "cloud", "maxwell", "removed"].map(ddl).concat(), "")
        .tables(
            r#""nested":{"columns":{"id":"value.o.id"}},"cloud":{"rows":"value.data"},"maxwell":{"rows":"value.data"},
               "removed":[{"mode":"skip","when":{"value.o.op":"noise"}},
                          {"mode":"upsert","columns":{"id":"value.o.id"},"delete_when":{"value.o.op":"delete"}}]"#,
        )
        .records([
            v(r#"{"o":{"id":1,"note":null,"tags":[]}}"#).at("nested", 0),
            v(r#"{"specversion":"1.0","id":"a","source":"/s","type":"t","traceparent":"x","data":{"id":2}}"#)
                .at("cloud", 0),
            v(r#"{"database":"d","table":"t","type":"update","ts":1,"xid":2,"commit":true,"data":{"id":3},"old":{"id":2}}"#)
                .at("maxwell", 0),
            v(r#"{"o":{"id":4}}"#).at("removed", 0),
            v(r#"{"o":{"id":5}}"#).at("removed", 0),
            v(r#"{"o":{"id":4,"op":"delete","who":"x"}}"#).at("removed", 0),
            v(r#"{"o":{"id":5,"op":"noise","who":"x"}}"#).at("removed", 0),
        ])
        .rows("SELECT id FROM nested", ["1"])
        .rows("SELECT id FROM cloud", ["2"])
        .rows("SELECT id FROM maxwell", ["3"])
        .rows("SELECT id FROM removed", ["5"])
}
