//! A null or a tombstone that may mean a removal is bad until an option keeps or removes the stored data.

use super::case::{Case, kv, tombstone};

cases!(
    null_in_place_of_the_rows_needs_a_decision,
    null_rows_of_replace_delete_unless_they_are_kept,
    null_above_a_not_null_column_needs_a_decision,
    tombstone_that_a_condition_cannot_test_needs_a_decision,
);

const STORED: &str =
    "CREATE TABLE {t} (id integer PRIMARY KEY, n integer); INSERT INTO {t} VALUES (1, 1), (2, 2), (3, 3)";

fn null_in_place_of_the_rows_needs_a_decision() -> Case {
    let mapping =
        |options: &str| format!("{{ rows = 'value.cart.line', mode = 'upsert', delete = 'none'{options} }}");
    Case::variants(
        STORED,
        &[
            ("unsaid", &mapping("")),
            ("kept", &mapping(", null_rows = 'keep'")),
            ("deleted", &mapping(", null_rows = 'delete'")),
            ("inserted", "{ rows = 'value.cart.line' }"),
        ],
        &[kv("1", r#"{"cart":null}"#), kv("2", r#"{"cart":{"line":null}}"#), kv("3", r#"{"cart":{}}"#)],
    )
    .bad([("unsaid", 0, 0, "ambiguous", None), ("unsaid", 0, 1, "ambiguous", None)])
    .advice([r#"null_rows = "keep""#, r#"null_rows = "delete""#])
    .rows("SELECT count(*) FROM unsaid", ["3"])
    .rows("SELECT count(*) FROM kept", ["3"])
    .rows("SELECT id FROM deleted", ["3"])
}

fn null_rows_of_replace_delete_unless_they_are_kept() -> Case {
    let mapping =
        |options: &str| format!("{{ rows = 'value.cart.lines', mode = 'replace', key = ['id']{options} }}");
    Case::variants(
        STORED,
        &[
            ("unsaid", &mapping("")),
            ("kept", &mapping(", null_rows = 'keep'")),
            ("deleted", &mapping(", null_rows = 'delete'")),
        ],
        &[kv("1", r#"{"cart":null}"#), kv("2", r#"{"cart":{"lines":null}}"#)],
    )
    .bad([("unsaid", 0, 0, "ambiguous", None)])
    .rows("SELECT id FROM unsaid ORDER BY id", ["1", "3"])
    .rows("SELECT count(*) FROM kept", ["3"])
    .rows("SELECT id FROM deleted", ["3"])
}

fn null_above_a_not_null_column_needs_a_decision() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, town varchar(9) NOT NULL, n integer); INSERT INTO {t} VALUES (1, 'Ulm', 0)",
        &[
            ("unsaid", "{ mode = 'upsert', delete = 'none', columns.town = 'value.address.town' }"),
            ("advised", "{ mode = 'upsert', delete = 'none', columns.town = { from = 'value.address.town', optional = false } }"),
        ],
        &[kv("1", r#"{"n":1}"#), kv("1", r#"{"n":2,"address":null}"#)],
    )
    .bad([("unsaid", 0, 1, "ambiguous", Some("town"))])
    .advice([r#"columns.town = { from = "value.address.town", optional = false }"#])
    .rows("SELECT town, n FROM unsaid", ["Ulm|1"])
    .rows("SELECT town, n FROM advised", ["Ulm|2"])
}

fn tombstone_that_a_condition_cannot_test_needs_a_decision() -> Case {
    let mappings = |options: &str| {
        format!(
            "{{ newer = 'n', columns.n = 'timestamp', when.'value.type' = 'boat'{options} }}, {{ mode = 'skip' }}"
        )
    };
    Case::variants(
        STORED,
        &[
            ("unsaid", &mappings("")),
            ("kept", &mappings(", delete = 'none'")),
            ("deleted", &mappings(", delete = 'tombstone'")),
            ("inserted", "{ when.'value.type' = 'boat' }, { mode = 'skip' }"),
            (
                "shared",
                "{ newer = 'n', when.'value.type' = 'boat' }, { when.'value.type' = 'car', delete = 'none' }",
            ),
        ],
        &[tombstone("1").timestamp(9)],
    )
    .bad([("unsaid", 0, 0, "ambiguous", None)])
    .advice([r#"delete = "tombstone""#, r#"delete = "none""#])
    .rows("SELECT count(*) FROM kept", ["3"])
    .rows("SELECT count(*) FROM deleted", ["2"])
}
