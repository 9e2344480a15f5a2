//! Fields without a column are merged into a JSON column, or are kept in a column for the whole value.

use super::case::{Case, Database, kv, tombstone, v};

cases!(
    an_upsert_merges_fields_at_any_depth,
    an_update_merges_fields_at_any_depth,
    merging_keeps_numbers_nulls_and_strings,
    the_fields_of_an_older_record_are_not_merged,
    a_column_for_the_whole_value_uses_all_fields,
    an_explicit_unknown_fields_applies_beside_the_whole_value,
);

const TABLE: &str = "CREATE TABLE t (id integer PRIMARY KEY, n integer, c_id integer, rest text)";
const MERGE: &str = r#""delete":"tombstone","flatten":"_","unknown_fields":"merge:rest","columns":{"rest":{"as":"json-text"}}"#;
const FIELDS: &str = "SELECT replace(rest, ' ', '') FROM t ORDER BY id";

fn nested_fields(mode: &str) -> Case {
    Case::new(
        &format!(r#"{TABLE}; INSERT INTO t (id, rest) VALUES (1, NULL), (2, '{{"a":0,"c":{{"x":1}}}}')"#),
        &format!(r#""mode":"{mode}",{MERGE}"#),
    )
    .records([
        kv("1", r#"{"a":[1],"c":{"id":7,"d":{"e":1}}}"#),
        kv("2", r#"{"c":null}"#),
        kv("1", r#"{"a":[2],"c":{"d":{"f":2}}}"#),
        kv("2", r#"{"c":{"y":2}}"#),
        kv("1", r#"{"n":1}"#),
    ])
    .rows(FIELDS, [r#"{"a":[2],"c":{"d":{"e":1,"f":2}}}"#, r#"{"a":0,"c":{"y":2}}"#])
}

fn an_upsert_merges_fields_at_any_depth() -> Case {
    nested_fields("upsert").fillers([kv("{n}", r#"{"a":1}"#)], "DELETE FROM t WHERE id >= 1000")
}

fn an_update_merges_fields_at_any_depth() -> Case {
    nested_fields("update")
}

fn merging_keeps_numbers_nulls_and_strings() -> Case {
    let too_deep = format!(r#"{{"a":{}{}}}"#, "[".repeat(30), "]".repeat(30));
    Case::new(TABLE, &format!(r#""mode":"upsert",{MERGE}"#))
        .records([
            kv("1", r#"{"z":1}"#),
            tombstone("1"),
            kv("1", r#"{"a":[13.404954000000043,123456789012345678901234567890],"b":1}"#),
            kv("1", r#"{"b":null,"d":["!1!","-!-","null",""]}"#),
            kv("1", &too_deep),
        ])
        .rows(FIELDS, [r#"{"a":[13.404954000000043,123456789012345678901234567890],"b":null,"d":["!1!","-!-","null",""]}"#])
        .bad([("t", 0, 4, "rejected", None)])
}

fn the_fields_of_an_older_record_are_not_merged() -> Case {
    Case::new(&format!("{TABLE}; INSERT INTO t (id, n) VALUES (1, 5)"), &format!(r#""newer":"n",{MERGE}"#))
        .records(
            [r#"{"n":4,"a":1}"#, r#"{"n":7,"b":1}"#, r#"{"n":6,"d":1}"#, r#"{"n":8,"e":1}"#]
                .map(|value| kv("1", value)),
        )
        .rows(FIELDS, [r#"{"b":1,"e":1}"#])
}

fn whole_value(options: &str) -> Case {
    Case::new("CREATE TABLE t (id integer, data json)", &format!(r#""columns":{{"data":"value"}}{options}"#))
        .then_on(Database::Postgres, "ALTER TABLE t ALTER data TYPE jsonb")
        .records([v(r#"{"id":1,"zz":{"a":2}}"#), v(r#"{"ID":2}"#)])
}

fn a_column_for_the_whole_value_uses_all_fields() -> Case {
    whole_value("")
        .rows("SELECT id, replace(concat(data), ' ', '') FROM t", [r#"1|{"id":1,"zz":{"a":2}}"#])
        .bad([("t", 0, 1, "unknown_field", Some("ID"))])
}

fn an_explicit_unknown_fields_applies_beside_the_whole_value() -> Case {
    whole_value(r#","unknown_fields":"error""#)
        .rows("SELECT count(*) FROM t", ["0"])
        .bad([("t", 0, 0, "unknown_field", Some("zz")), ("t", 0, 1, "unknown_field", Some("ID"))])
}
