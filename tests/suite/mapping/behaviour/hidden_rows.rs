//! `exclude = ["value.*"]` drops no field that may hold rows.

use super::case::{Case, v};

cases!(
    a_renamed_wrapper_is_not_excluded,
    the_rest_of_an_array_on_the_path_is_unread,
    an_element_without_rows_is_judged_like_a_value
);

const TABLE: &str = "CREATE TABLE {t} (n integer)";

fn a_renamed_wrapper_is_not_excluded() -> Case {
    let records = [
        r#"{"id":1,"meta":{"by":"a"},"data":{"n":1}}"#,
        r#"{"id":2,"beat":true,"tags":[]}"#,
        r#"{"id":3,"body":{"n":3}}"#,
        r#"{"id":4,"items":[{"n":4}]}"#,
    ];
    let variants = [
        ("wide", r#"{ rows = "value.data", exclude = ["value.*"] }"#),
        ("named", r#"{ rows = "value.data", exclude = ["value.*", "value.body", "value.items"] }"#),
    ];
    Case::variants(TABLE, &variants, &records.map(v))
        .rows("SELECT n FROM wide UNION ALL SELECT n FROM named", ["1", "1"])
        .bad([("wide", 0, 2, "unread_field", Some("body")), ("wide", 0, 3, "unread_field", Some("items"))])
        .advice([r#"set exclude = ["value.*", "value.body"]"#])
}

fn the_rest_of_an_array_on_the_path_is_unread() -> Case {
    let records = [
        r#"{"entry":[{"id":7,"messages":[{"n":1}]}]}"#,
        r#"{"entry":[{"messages":[{"n":2}]},{"messages":[{"n":3}]}]}"#,
    ];
    let variants = [
        ("plain", r#"{ rows = "value.entry.0.messages" }"#),
        ("wide", r#"{ rows = "value.entry.0.messages", exclude = ["value.*"] }"#),
        ("twice", r#"{ rows = "value.entry.0.messages" }, { rows = "value.entry.1.messages" }"#),
        ("listed", r#"{ rows = "value.entry.0.messages", exclude = ["value.entry.1"] }"#),
    ];
    Case::variants(TABLE, &variants, &records.map(v))
        .rows("SELECT n FROM plain UNION ALL SELECT n FROM wide", ["1", "1"])
        .rows("SELECT n FROM twice ORDER BY n", ["1", "2", "3"])
        .rows("SELECT n FROM listed ORDER BY n", ["1", "2"])
        .bad(["plain", "wide"].map(|topic| (topic, 0, 1, "unread_field", Some("entry.1"))))
        .advice(["Add a table mapping whose rows has that position", r#"set exclude = ["value.entry.1"]"#])
}

fn an_element_without_rows_is_judged_like_a_value() -> Case {
    let records = [
        r#"{"entry":[{"id":7},"beat",42]}"#,
        r#"{"entry":[{"id":7,"statuses":[{"n":1}]}]}"#,
        r#"{"entry":[{"id":7},{"messages":[{"n":2}]}]}"#,
    ];
    let variants = [
        ("wide", r#"{ rows = "value.entry.0.messages", exclude = ["value.*"] }"#),
        ("named", r#"{ rows = "value.entry.0.messages", exclude = ["value.*", "value.entry.0.statuses"] }"#),
    ];
    Case::variants(TABLE, &variants, &records.map(v))
        .bad([
            ("named", 0, 2, "unread_field", Some("entry.1")),
            ("wide", 0, 1, "unread_field", Some("entry.0.statuses")),
            ("wide", 0, 2, "unread_field", Some("entry.1")),
        ])
        .advice([r#"set exclude = ["value.*", "value.entry.0.statuses"]"#])
}
