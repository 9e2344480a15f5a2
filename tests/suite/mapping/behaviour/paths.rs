//! Tests the options that select and read values: `columns.x`, `by_name`, `unknown_fields` and `as`.

use super::case::{Case, Database, kv, tombstone, v};

cases!(
    columns_come_from_anywhere_in_a_record,
    without_by_name_only_configured_columns_are_mapped,
    unknown_fields_are_ignored_or_kept_as_configured,
    as_option_selects_the_epoch_unit_or_json_text,
    as_option_selects_the_encoding_of_binary_values,
    number_selects_an_element,
    element_is_selected_in_a_flattened_object,
    element_has_the_type_of_its_schema,
    unread_elements_follow_an_explicit_option,
    merged_array_replaces_the_stored_one_although_it_is_read,
    exclude_applies_to_selected_elements,
    every_element_of_a_key_needs_a_column,
);

fn columns_come_from_anywhere_in_a_record() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, city varchar(20), trace varchar(20), topic varchar(9), part integer, off bigint, ts bigint, region varchar(9), n integer, tenant integer)",
        r#""mode":"upsert","key":["id"],"delete":"tombstone","columns":{"id":"key.id","city":"value.customer.address.city","trace":"header.trace",
           "topic":"topic","part":"partition","off":"offset","ts":"timestamp","region":{"constant":"eu"},"n":"value.\"a.b\"","tenant":"key.tenant.id"}"#,
    )
    .records([
        kv(
            r#"{"id":1,"tenant":{"id":4}}"#,
            r#"{"customer":{"address":{"city":"Ulm"}},"a.b":5}"#,
        )
        .header("trace", Some("old"))
        .header("trace", Some("abc"))
        .timestamp(1_700_000_000_123),
        kv(r#"{"id":2}"#, r#"{"customer":{"address":null}}"#).at("t", 1),
        kv(r#"{"id":3}"#, r#"{"customer":{}}"#).header("trace", None).at("t", 1),
        tombstone(r#"{"id":4,"tenant":{"id":4}}"#),
        kv(r#"{"id":5}"#, r#"{"customers":7}"#).at("t", 1),
    ])
    .rows(
        "SELECT id, city, trace, topic, part, off, ts, region, n, tenant FROM t ORDER BY id",
        [
            "1|Ulm|abc|t|0|0|1700000000123|eu|5|4",
            "2|null|null|t|1|0|0|eu|null|null",
            "3|null|null|t|1|1|0|eu|null|null",
        ],
    )
    .bad([("t", 1, 2, "unknown_field", Some("customers"))])
    .counts([3, 0, 1, 0])
}

fn without_by_name_only_configured_columns_are_mapped() -> Case {
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY, a integer, b integer DEFAULT 7)",
        r#""mode":"upsert","key":["id"],"key_from":"value","delete":"none","by_name":false,"columns":{"a":"value.x"}"#,
    )
    .records([v(r#"{"id":1,"x":1}"#), v(r#"{"id":1,"x":2}"#), v(r#"{"id":2,"x":2,"b":3}"#)])
    .rows("SELECT id, a, b FROM t", ["1|2|7"])
    .bad([("t", 0, 2, "unknown_field", Some("b"))])
}

fn unknown_fields_are_ignored_or_kept_as_configured() -> Case {
    let extra = |table: &str, type_name: &str| {
        format!("CREATE TABLE {table} (id integer PRIMARY KEY, a integer, extra {type_name});")
    };
    Case::new(&format!("{}{}", extra("lax", "varchar(9)"), extra("kept", "json")), "")
        .tables(
            r#""lax":{"mode":"upsert","key":["id"],"delete":"none","unknown_fields":"ignore","ignore_key_fields":["z"]},
               "kept":{"mode":"upsert","key":["id"],"delete":"none","unknown_fields":"column:extra",
                       "columns":{"extra":{"optional":false}}}"#,
        )
        .records([
            kv(r#"{"id":1,"z":0}"#, r#"{"a":1,"y":[1,{"b":2}],"x":"q"}"#).at("lax", 0),
            kv("1", r#"{"a":1,"x":"q","y":[1,{"b":2}]}"#).at("kept", 0),
            kv("2", r#"{"a":2}"#).at("kept", 0),
            kv("3", r#"{"extra":1,"a":3}"#).at("kept", 0),
            kv("4", r#"{"x":1,"x":2}"#).at("kept", 0),
        ])
        .rows("SELECT id, a, extra FROM lax", ["1|1|null"])
        .rows(
            // MySQL adds spaces to a JSON document.
            "SELECT id, a, replace(CAST(extra AS char(99)), ' ', '') FROM kept ORDER BY id",
            [r#"1|1|{"x":"q","y":[1,{"b":2}]}"#, "2|2|null", r#"3|3|{"extra":1}"#],
        )
        .bad([("kept", 0, 3, "invalid_json", None)])
}

/// The values stand for 2023-11-14 22:13:20 UTC. The record's Kafka timestamp is tested too.
fn as_option_selects_the_epoch_unit_or_json_text() -> Case {
    let read = |name: &str, unit: &str| format!(r#""{name}":{{"as":"{unit}"}}"#);
    let columns =
        [read("s", "epoch-s"), read("ms", "epoch-ms"), read("us", "epoch-us"), read("ns", "epoch-ns")];
    let time = |name: &str| format!("{name} timestamptz");
    Case::new(
        &format!(
            "CREATE TABLE t (id integer PRIMARY KEY, {}, at timestamptz, plain timestamptz, doc varchar(99))",
            ["s", "ms", "us", "ns"].map(time).join(", ")
        ),
        &format!(
            r#""mode":"upsert","key":["id"],"delete":"none","columns":{{{},"at":"timestamp","doc":{{"from":"value.d","as":"json-text"}}}}"#,
            columns.join(",")
        ),
    )
    .records([
        kv(
            "1",
            r#"{"s":1700000000,"ms":1700000000123,"us":1700000000123456,"ns":1700000000123456789,"plain":"2023-11-14T22:13:20Z","d":{"a": [1]}}"#,
        )
        .timestamp(1_700_000_000_500),
        kv("2", r#"{"plain":1700000000}"#).timestamp(1_700_000_000_500),
        kv("3", r#"{"s":"soon"}"#).timestamp(1_700_000_000_500),
    ])
    .rows(
        "SELECT s, ms, us, ns, at, plain, doc FROM t",
        [r#"2023-11-14 22:13:20+00|2023-11-14 22:13:20.123+00|2023-11-14 22:13:20.123456+00|2023-11-14 22:13:20.123456+00|2023-11-14 22:13:20.5+00|2023-11-14 22:13:20+00|{"a": [1]}"#],
    )
    .bad([("t", 0, 1, "wrong_type", Some("plain")), ("t", 0, 2, "not_a_number", Some("s"))])
    .differs(Database::Mysql, "timestamps are printed with the column's precision, in the session's time zone and without an offset", |case| {
        case.no_rows().rows(
            "SELECT s, ms, us, ns, at, plain, doc FROM t",
            [r#"2023-11-14 22:13:20.000000|2023-11-14 22:13:20.123000|2023-11-14 22:13:20.123456|2023-11-14 22:13:20.123456|2023-11-14 22:13:20.500000|2023-11-14 22:13:20.000000|{"a": [1]}"#],
        )
    })
    .differs(Database::Sqlite, "times are stored as fixed-width text, which sorts in chronological order", |case| {
        case.no_rows().rows(
            "SELECT s, ms, us, ns, at, plain, doc FROM t",
            [r#"2023-11-14T22:13:20.000000Z|2023-11-14T22:13:20.123000Z|2023-11-14T22:13:20.123456Z|2023-11-14T22:13:20.123456Z|2023-11-14T22:13:20.500000Z|2023-11-14T22:13:20.000000Z|{"a": [1]}"#],
        )
    })
}

fn as_option_selects_the_encoding_of_binary_values() -> Case {
    let columns = |kind: &str| {
        let add = |name: &str| format!("ALTER TABLE t ADD COLUMN {name} {kind};");
        ["b64", "hx", "u8", "hd", "plain"].map(add).concat()
    };
    Case::new(
        "CREATE TABLE t (id integer PRIMARY KEY)",
        r#""mode":"upsert","key":["id"],"delete":"none","columns":{"b64":{"as":"base64"},"hx":{"as":"hex"},"u8":{"as":"utf8"},"hd":"header.h"}"#,
    )
    .then_on(Database::Postgres, &columns("bytea"))
    .then_on(Database::Mysql, &columns("blob"))
    .then_on(Database::Sqlite, &columns("blob"))
    .records([
        kv("1", r#"{"b64":"AP8=","hx":"00ff","u8":"é\u0000"}"#).header("h", Some("raw")),
        kv("2", r#"{"b64":"***"}"#),
        kv("3", r#"{"plain":"AP8="}"#),
        kv("4", r#"{"u8":null}"#),
    ])
    .rows(
        "SELECT id, b64, hx, u8, hd FROM t ORDER BY id",
        [r"1|\x00ff|\x00ff|\xc3a900|\x726177", "4|null|null|null|null"],
    )
    .bad([("t", 0, 1, "wrong_type", Some("b64")), ("t", 0, 2, "wrong_type", Some("plain"))])
    .fillers([kv("1{n}", r#"{"b64":"AP8="}"#)], "DELETE FROM t WHERE id >= 1000")
}

fn number_selects_an_element() -> Case {
    let mapping = "{ mode = 'skip', when.'value.kinds.0' = 'test' }, { mode = 'upsert', delete = 'none', \
                     columns.tag = 'value.tags.1', columns.sku = 'value.lines.0.sku' }";
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY, tag varchar(9), sku varchar(9))",
        &[("t", mapping)],
        &[
            kv(
                "1",
                r#"{"tags":["a", "b","c"],"lines":[{"sku":"x","n":1},{"sku":"y"}],"kinds":["real","test"]}"#,
            ),
            kv("2", r#"{"tags":["a","b"],"lines":[{"sku":"x"}]}"#),
            kv("2", r#"{"tags":["a"]}"#),
            kv("3", r#"{"tags":{"1":"named"},"lines":[]}"#),
            kv("4", r#"{"kinds":["test"]}"#),
        ],
    )
    .rows("SELECT * FROM t ORDER BY id", ["1|b|x", "2|null|x", "3|named|null"])
}

fn element_is_selected_in_a_flattened_object() -> Case {
    Case::variants(
        "CREATE TABLE t (a_n integer, tag varchar(9))",
        &[("t", "{ flatten = '_', columns.tag = 'value.a.tags.0' }")],
        &[v(r#"{"a":{"n":1,"tags":["x","y"]}}"#)],
    )
    .rows("SELECT * FROM t", ["1|x"])
}

fn element_has_the_type_of_its_schema() -> Case {
    let schema = r#"{"type":"struct","fields":[
        {"field":"days","type":"array","items":{"type":"int32","name":"org.apache.kafka.connect.data.Date"}},
        {"field":"pairs","type":"map","keys":{"type":"int32"},"values":{"type":"string"}}]}"#;
    Case::variants(
        "CREATE TABLE t (due date, pair varchar(9))",
        &[(
            "t",
            "{ columns.due = 'value.days.0', columns.pair = 'value.pairs.0.1', unknown_fields = 'ignore' }",
        )],
        &[v(&format!(r#"{{"schema":{schema},"payload":{{"days":[20787],"pairs":[[7,"x"]]}}}}"#))],
    )
    .rows("SELECT * FROM t", ["2026-11-30|null"])
}

fn unread_elements_follow_an_explicit_option() -> Case {
    let mapping =
        |options: &str| format!("{{ columns.x = 'value.at.0', columns.y = 'value.at.1', {options} }}");
    Case::variants(
        "CREATE TABLE {t} (x integer, y integer, rest text)",
        &[
            ("rejecting", &mapping("unknown_fields = 'error'")),
            ("collecting", &mapping("unknown_fields = 'column:rest', columns.rest.as = 'json-text'")),
        ],
        &[v(r#"{"at":[1,2]}"#), v(r#"{"at":[3,4,5]}"#)],
    )
    .bad([("rejecting", 0, 1, "unknown_field", Some("at"))])
    .rows("SELECT * FROM collecting ORDER BY x", ["1|2|null", r#"3|4|{"at":[3,4,5]}"#])
}

fn merged_array_replaces_the_stored_one_although_it_is_read() -> Case {
    const MERGE: &str = "mode = 'upsert', delete = 'none', columns.tag = 'value.tags.0', unknown_fields = 'merge:rest', \
         columns.rest.as = 'json-text'";
    let query = |table: &str| format!("SELECT tag, replace(rest, ' ', '') FROM {table}");

    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, tag varchar(9), rest text)",
        &[("plain", &format!("{{ {MERGE} }}")), ("flat", &format!("{{ {MERGE}, flatten = '_' }}"))],
        &[kv("1", r#"{"tags":["a","b"]}"#), kv("1", r#"{"tags":["c"]}"#)],
    )
    .rows(&query("plain"), [r#"c|{"tags":["c"]}"#])
    .rows(&query("flat"), [r#"c|{"tags":["c"]}"#])
}

fn exclude_applies_to_selected_elements() -> Case {
    let mapping = |from: &str, entry: &str| {
        format!("{{ columns.doc = {{ from = '{from}', as = 'json-text' }}, exclude = ['{entry}'] }}")
    };
    Case::variants(
        "CREATE TABLE {t} (doc text)",
        &[
            ("of_all", &mapping("value.cards.1", "cards.pin")),
            ("of_one", &mapping("value.cards", "cards.1.pin")),
            ("element", &mapping("value.cards", "value.cards.0")),
            (
                "of_rows",
                "{ rows = 'value.cards.1', columns.doc = { from = 'row', as = 'json-text' }, \
                           exclude = ['value.cards.pin', 'value.cards.0'] }",
            ),
        ],
        &[v(r#"{"cards":[{"n":1,"pin":7},{"n":2,"pin":8}]}"#)],
    )
    .rows("SELECT doc FROM of_all UNION ALL SELECT doc FROM of_rows", [r#"{"n":2}"#; 2])
    .rows("SELECT doc FROM of_one", [r#"[{"n":1,"pin":7},{"n":2}]"#])
    .rows("SELECT doc FROM element", [r#"[null,{"n":2,"pin":8}]"#])
}

fn every_element_of_a_key_needs_a_column() -> Case {
    let mapping =
        |options: &str| format!("{{ mode = 'upsert', delete = 'none', columns.id = 'key.0'{options} }}");
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY)",
        &[("unsaid", &mapping("")), ("ignoring", &mapping(", ignore_key_fields = ['1']"))],
        &[kv("[1]", "{}"), kv("[2,7]", "{}")],
    )
    .bad([("unsaid", 0, 1, "unknown_field", None)])
    .rows("SELECT id FROM ignoring ORDER BY id", ["1", "2"])
}
