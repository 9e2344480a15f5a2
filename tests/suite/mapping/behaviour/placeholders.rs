//! A value that a producer sends in place of a missing one neither deletes nor skips.

use super::case::{Case, Rec, kv, v};

cases!(
    certain_placeholder_is_absent_and_stored_as_null,
    doubtful_placeholder_needs_a_decision,
    doubtful_placeholder_does_not_matter_if_another_test_fails,
    other_uses_of_exists_take_a_placeholder_for_a_value,
    undeclared_csv_marker_needs_a_decision,
    boolean_condition_matches_ones_and_zeros,
);

const GONE: &str = "{ mode = 'upsert', delete_when.'value.gone'.exists = true }";

/// Returns a record with each of these values in the field `gone`. Their keys begin at 1.
fn marked(values: &[&str]) -> Vec<Rec> {
    (1..).zip(values).map(|(id, value)| kv(&id.to_string(), &format!(r#"{{"gone":{value}}}"#))).collect()
}

fn certain_placeholder_is_absent_and_stored_as_null() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, gone timestamp)",
        &[
            ("deleting", GONE),
            (
                "skipping",
                "{ mode = 'skip', when.'value.gone'.exists = true }, { mode = 'upsert', delete = 'none' }",
            ),
        ],
        &marked(&[
            r#""0001-01-01T00:00:00Z""#,
            r#""0000-00-00 00:00:00""#,
            r#""""#,
            r#""2026-01-02T03:04:05""#,
        ]),
    )
    .rows("SELECT id FROM deleting WHERE gone IS NULL ORDER BY id", ["1", "2", "3"])
    .rows("SELECT id FROM skipping WHERE gone IS NULL ORDER BY id", ["1", "2", "3"])
    .rows("SELECT count(*) FROM skipping", ["3"])
}

fn doubtful_placeholder_needs_a_decision() -> Case {
    let mut records = marked(&["0", "false", r#"" ""#, r#""1970-01-01T00:00:00Z""#, r#""NULL""#]);
    records.push(kv("6", r#"{"gone":1767225600}"#));

    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY); INSERT INTO {t} VALUES (1), (2), (3), (4), (5), (6)",
        &[("unsaid", GONE), ("advised", "{ mode = 'upsert', delete_when.'value.gone'.matches = '' }")],
        &records,
    )
    .bad([0, 1, 2, 3, 4].map(|offset| ("unsaid", 0, offset, "ambiguous", None)))
    .advice(["value.gone is zero", "matches = ''"])
    .rows("SELECT count(*) FROM unsaid", ["5"])
    .rows("SELECT count(*) FROM advised", ["0"])
}

fn doubtful_placeholder_does_not_matter_if_another_test_fails() -> Case {
    Case::variants(
        "CREATE TABLE t (id integer)",
        &[("t", "{ mode = 'skip', when = { 'value.gone'.exists = true, 'value.id' = 2 } }, {}")],
        &[v(r#"{"id":1,"gone":0}"#), v(r#"{"id":2,"gone":0}"#)],
    )
    .bad([("t", 0, 1, "ambiguous", None)])
    .rows("SELECT id FROM t", ["1"])
}

fn other_uses_of_exists_take_a_placeholder_for_a_value() -> Case {
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY)",
        &[("t", "{ mode = 'upsert', delete = 'none', when.'value.gone'.exists = true }")],
        &marked(&["0", r#""0001-01-01""#]),
    )
    .rows("SELECT count(*) FROM t", ["2"])
}

fn undeclared_csv_marker_needs_a_decision() -> Case {
    let mapping = |options: &str| {
        format!(
            "{{ format = 'csv', fields = ['id', 'gone'], mode = 'upsert', key_from = 'value', \
               delete_when.'value.gone'.exists = true{options} }}"
        )
    };
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY)",
        &[("unsaid", &mapping("")), ("declared", &mapping(", null = 'NULL'"))],
        &[v("1,NULL"), v("2,\"\""), v("3,")],
    )
    .bad([("unsaid", 0, 0, "ambiguous", None)])
    .rows("SELECT id FROM unsaid ORDER BY id", ["2", "3"])
    .rows("SELECT id FROM declared ORDER BY id", ["1", "2", "3"])
}

fn boolean_condition_matches_ones_and_zeros() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY); INSERT INTO {t} VALUES (1), (2), (3), (4), (5)",
        &[
            ("if_true", "{ mode = 'upsert', delete_when.'value.gone' = true }"),
            ("if_false", "{ mode = 'upsert', delete_when.'value.gone' = false }"),
        ],
        &marked(&["1", r#""1""#, "0", r#""0""#, "2"]),
    )
    .rows("SELECT id FROM if_true ORDER BY id", ["3", "4", "5"])
    .rows("SELECT id FROM if_false ORDER BY id", ["1", "2", "5"])
}
