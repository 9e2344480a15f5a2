//! The tests in `when`, and the option `delete_when`.

use super::case::{Case, kv, tombstone, v};
use super::sections::ORDERS;

cases!(
    bounds_compare_numbers_exactly,
    bound_decodes_a_decimal_that_has_a_schema,
    string_of_digits_in_a_change_event_is_not_compared,
    declared_times_of_a_change_event_match_their_text,
    number_that_marks_null_is_a_value_between_spaces,
    presence_and_patterns_select_records,
    delete_needs_only_its_key_and_keeps_the_order,
    delete_of_several_rows_deletes_all_or_none,
    lines_are_deleted_before_their_order,
    soft_delete_by_a_condition_respects_the_version,
    delete_with_two_different_keys_is_bad,
);

const TABLE: &str = "CREATE TABLE t (id integer PRIMARY KEY, a integer)";
const ROWS: &str = "SELECT * FROM t ORDER BY id";
const IDS: &str = "SELECT id FROM t ORDER BY id";

/// Returns a case that writes the field `id` of the records that meet these conditions.
fn filtered(when: &str) -> Case {
    let mappings = format!(r#""t":[{{"when":{{{when}}},"unknown_fields":"ignore"}},{{"mode":"skip"}}]"#);
    Case::new("CREATE TABLE t (id integer)", "").tables(&mappings)
}

fn bounds_compare_numbers_exactly() -> Case {
    let numbers = [
        "-2.5",
        "-2.51",
        "-0.0",
        "9007199254740992",
        "9007199254740993",
        "9.007199254740992e15",
        r#""7""#,
        "1e-999",
        "-1e999",
        "null",
        r#""many""#,
        "true",
    ];
    filtered(r#""value.kind":"a","value.n":{"at_least":-2.5,"less_than":9007199254740993}"#)
        .records((0..).zip(numbers).map(|(id, n)| v(&format!(r#"{{"id":{id},"kind":"a","n":{n}}}"#))))
        .records([v(r#"{"id":20,"kind":"b","n":"many"}"#), v(r#"{"id":21,"kind":"a"}"#)])
        .rows(IDS, ["0", "2", "3", "5", "6", "7"])
        .bad([("t", 0, 10, "not_a_number", None), ("t", 0, 11, "not_a_number", None)])
        .whole()
}

fn bound_decodes_a_decimal_that_has_a_schema() -> Case {
    let schema = r#"{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"n","type":"bytes",
        "name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]}"#;
    let record = |(id, n)| v(&format!(r#"{{"schema":{schema},"payload":{{"id":{id},"n":"{n}"}}}}"#));

    // These are 100.01, 100.00, and a negative number that looks like 1234.
    filtered(r#""value.n":{"greater_than":100}"#)
        .records([(1, "JxE="), (2, "JxA="), (3, "1234")].map(record))
        .rows(IDS, ["1"])
}

fn string_of_digits_in_a_change_event_is_not_compared() -> Case {
    let event = |(id, n)| kv(id, &format!(r#"{{"op":"c","before":null,"after":{{"id":{id},"n":{n}}}}}"#));
    let mappings = r#""t":[{"format":"debezium","delete":"none","unknown_fields":"ignore",
        "when":{"value.after.n":{"greater_than":100}}},{"mode":"skip"}]"#;

    Case::new(TABLE, "")
        .tables(mappings)
        .records([("1", "1234"), ("2", r#""1234""#), ("3", r#""100.50""#)].map(event))
        .rows(IDS, ["1", "3"])
        .bad([("t", 0, 1, "not_a_number", None)])
}

fn declared_times_of_a_change_event_match_their_text() -> Case {
    let event = |(id, name, value)| {
        let row = format!(
            r#"{{"field":"after","type":"struct","fields":[{{"field":"id","type":"int32"}},
            {{"field":"at","type":"int64","name":"{name}"}}]}}"#
        );
        let payload = format!(r#"{{"op":"c","before":null,"after":{{"id":{id},"at":{value}}}}}"#);
        kv(id, &format!(r#"{{"schema":{{"type":"struct","fields":[{row}]}},"payload":{payload}}}"#))
    };
    let mappings = r#""t":[{"format":"debezium","delete":"none","unknown_fields":"ignore",
        "when":{"value.after.at":["1970-01-01T00:00:01.000000","00:00:01.000000","infinity"]}},{"mode":"skip"}]"#;

    // Debezium declares a local timestamp with the type of an instant.
    let times = [
        ("1", "org.apache.kafka.connect.data.Timestamp", "1000"),
        ("2", "io.debezium.time.MicroTimestamp", "1000000"),
        ("3", "io.debezium.time.MicroTime", "1000000"),
        ("4", "io.debezium.time.MicroTimestamp", "9223372036825200000"),
        ("5", "io.debezium.time.MicroTimestamp", "1000"),
        ("6", "com.example.Count", "1000"),
    ];
    Case::new(TABLE, "").tables(mappings).records(times.map(event)).rows(IDS, ["1", "2", "3", "4"])
}

fn number_that_marks_null_is_a_value_between_spaces() -> Case {
    let options = r#""format":"csv","fields":["id","a"],"null":"-1","key_from":"value",
        "delete_when":{"value.a":{"exists":false}}"#;

    Case::new(TABLE, options).records(["1,-1", "2, -1", "3, "].map(v)).rows(ROWS, ["2|-1"])
}

fn presence_and_patterns_select_records() -> Case {
    let record = |json| v(json).header("type", Some("order.paid"));
    filtered(
        r#""header.type":{"matches":"^order\\."},"value.to":{"exists":true},"value.test":{"exists":false}"#,
    )
    .records([r#"{"id":1,"to":{}}"#, r#"{"id":2,"to":false,"test":null}"#].map(record))
    .records([r#"{"id":3,"to":null}"#, r#"{"id":4}"#, r#"{"id":5,"to":1,"test":0}"#].map(record))
    .records([v(r#"{"id":6,"to":1}"#).header("type", Some("my order.paid")), v(r#"{"id":7,"to":1}"#)])
    .rows(IDS, ["1", "2"])
    .whole()
}

fn delete_needs_only_its_key_and_keeps_the_order() -> Case {
    Case::new(TABLE, r#""key_from":"value","delete_when":{"value.op":"d"}"#)
        .records(
            [
                r#"{"op":"u","id":1,"a":1}"#,
                r#"{"op":"u","id":2,"a":2}"#,
                r#"{"op":"d","id":1,"a":"not a number","unknown":1}"#,
                r#"{"op":"u","id":1}"#,
                r#"{"op":"d","id":2}"#,
                r#"{"op":"d"}"#,
            ]
            .map(v),
        )
        .records([tombstone("1")])
        .rows("SELECT id, coalesce(a, 0) FROM t", ["1|0"])
        .bad([("t", 0, 5, "no_key", Some("id")), ("t", 0, 6, "tombstone", None)])
        .fillers([v(r#"{"id":{n}}"#)], "DELETE FROM t WHERE id >= 1000")
}

fn delete_of_several_rows_deletes_all_or_none() -> Case {
    Case::new(TABLE, r#""rows":"value.data","key_from":"value","delete_when":{"value.op":"d"}"#)
        .records(
            [
                r#"{"op":"c","data":[{"id":1,"a":1},{"id":2,"a":2},{"id":3,"a":3}]}"#,
                r#"{"op":"d","data":[{"id":1},{"id":3}]}"#,
                r#"{"op":"d","data":[{"id":2},{"a":2}]}"#,
                r#"{"op":"d","data":[]}"#,
                r#"{"op":"d","data":null}"#,
            ]
            .map(v),
        )
        .rows(ROWS, ["2|2"])
        .bad([("t", 0, 2, "no_key", Some("id")), ("t", 0, 4, "no_key", Some("id"))])
}

fn lines_are_deleted_before_their_order() -> Case {
    let mappings = r#""t":[{"key_from":"value","delete_when":{"value.gone":true}},{"table":"l","rows":"value.l",
        "mode":"replace","key":["id"],"key_from":"value","delete_when":{"value.gone":true},"columns":{"nr":"index"}}]"#;

    Case::new(ORDERS, "")
        .tables(mappings)
        .records(
            [
                r#"{"id":1,"a":1,"l":[{"q":1},{"q":2}]}"#,
                r#"{"id":2,"a":2,"l":[{"q":3}]}"#,
                r#"{"id":1,"gone":true}"#,
                r#"{"id":2,"gone":true,"l":[{"q":3}]}"#,
                r#"{"id":2,"a":4,"l":[{"q":5}]}"#,
            ]
            .map(v),
        )
        .rows(ROWS, ["2|4"])
        .rows("SELECT * FROM l", ["2|0|5"])
}

fn soft_delete_by_a_condition_respects_the_version() -> Case {
    let options = r#""key_from":"value","newer":"a","delete":"soft:is_gone","delete_when":{"value.op":"d"}"#;

    Case::new("CREATE TABLE t (id integer PRIMARY KEY, a integer, is_gone boolean)", options)
        .records(
            [
                r#"{"id":1,"a":5}"#,
                r#"{"id":2,"a":5}"#,
                r#"{"op":"d","id":1,"a":0}"#,
                r#"{"op":"d","id":2,"a":6}"#,
                r#"{"id":2,"a":4}"#,
            ]
            .map(v),
        )
        .rows("SELECT id, a FROM t WHERE is_gone", ["2|6"])
        .rows("SELECT id, a FROM t WHERE NOT is_gone", ["1|5"])
}

fn delete_with_two_different_keys_is_bad() -> Case {
    Case::new(TABLE, r#""delete":"tombstone","delete_when":{"header.op":"d"}"#)
        .records(["1", "2", "3"].map(|key| kv(key, r#"{"a":1}"#)))
        .records([kv("1", r#"{"id":2}"#), kv("2", "{}")].map(|record| record.header("op", Some("d"))))
        .records([tombstone("3")])
        .rows(ROWS, ["1|1"])
        .bad([("t", 0, 3, "rejected", Some("id"))])
}

#[test]
fn invalid_conditions_are_explained() {
    for (options, expected) in [
        (r#""when":{"value":{"type":"paid"}}"#, "put the field path in quotes"),
        (r#""when":{"value.a":{}}"#, "expected a value"),
        (r#""when":{"value.a":{"at_least":"2026-01-01"}}"#, "at_least needs a number"),
        (r#""when":{"value.a":{"matches":"(?=a)"}}"#, "not a valid regular expression"),
        (r#""when":{"value.a":{"exists":false,"at_most":1}}"#, "excludes every other test"),
        (r#""when":{"value.a":{"matches":"*a"}}"#, "repetition operator missing expression"),
        (r#""when":{"value.a":{"matches":"^\\w{1,255}$"}}"#, "exceeds size limit"),
        (r#""when":{"value.a":[]}"#, "the list is empty"),
        (r#""when":{"value.a":["new","gone"]},"delete_when":{"value.a":"GONE"}"#, "nothing would be deleted"),
        (r#""delete_when":{}"#, "every record would delete its row"),
        (r#""delete_when":{"row.a":1}"#, "selects records, not rows"),
        (r#""delete_when":{"value.a":1},"mode":"insert""#, "delete_when requires mode"),
        (r#""delete_when":{"value.a":1},"format":"debezium""#, "recognizes deletes by itself"),
    ] {
        let parsed = serde_json::from_str::<oncesink::plan::TableMappingSection>(&format!("{{{options}}}"));
        let error = parsed.unwrap_err().to_string();
        assert!(error.contains(expected), "{options}: {error}");
    }
}
