//! A value that a producer sends in place of a missing one neither deletes nor skips.

use super::case::{Case, Rec, kv, v};

cases!(
    certain_placeholder_is_absent_and_stored_as_null,
    doubtful_placeholder_needs_a_decision,
    doubtful_placeholder_does_not_matter_if_another_test_fails,
    other_uses_of_exists_take_a_placeholder_for_a_value,
    undeclared_csv_marker_needs_a_decision,
    boolean_condition_matches_ones_and_zeros,
    boolean_condition_matches_words_in_any_case,
    any_time_up_to_the_year_one_is_absent,
    marker_dates_and_minus_one_need_a_decision,
    zero_time_meets_exists_false_if_nothing_else_writes_it,
    zero_time_stays_with_the_mapping_that_takes_it,
    zero_time_is_not_hidden_by_a_history,
    zero_time_stays_with_the_mapping_that_tests_its_object,
    zero_time_keeps_a_row_in_a_filtered_copy,
    zero_time_never_deletes_or_skips_by_its_absence,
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

fn boolean_condition_matches_words_in_any_case() -> Case {
    let csv =
        "{ format = 'csv', fields = ['id', 'gone'], key_from = 'value', delete_when.'value.gone' = true }";
    let truths = [r#""True""#, r#""t""#, r#""YES""#, r#""y""#, "1.0"];
    let others = [r#""FALSE""#, r#""F""#, r#""no""#, r#""N""#, r#""0.00""#, r#""yep""#, "1.5"];

    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, gone varchar(9))",
        &[
            ("if_true", "{ mode = 'upsert', delete_when.'value.gone' = true }"),
            ("if_false", "{ mode = 'upsert', delete_when.'value.gone' = false }"),
            ("if_text", "{ mode = 'upsert', delete_when.'value.gone' = ['true', '1'] }"),
            ("of_csv", csv),
        ],
        &[],
    )
    .records(["if_true", "if_false", "if_text"].into_iter().flat_map(|topic| {
        marked(&[&truths[..], &others].concat()).into_iter().map(move |record| record.at(topic, 0))
    }))
    .records([v("1, Yes\n2,1.00\n3,n").at("of_csv", 0)])
    .rows("SELECT id FROM if_true ORDER BY id", ["6", "7", "8", "9", "10", "11", "12"])
    .rows("SELECT id FROM if_false ORDER BY id", ["1", "2", "3", "4", "5", "11", "12"])
    .rows("SELECT count(*) FROM if_text", ["12"])
    .rows("SELECT id FROM of_csv", ["3"])
}

fn any_time_up_to_the_year_one_is_absent() -> Case {
    let absent = [
        r#""0000-12-31T19:03:58-04:56""#,
        r#""-0001-11-30 00:00:00""#,
        r#""0001-01-03""#,
        r#""1/1/0001 12:00:00 AM""#,
        r#""01.01.0001""#,
    ];
    let real = [r#""0002-01-01""#, r#""0001-77-01""#, r#""1.2.0001""#, r#""1900-01-02""#, "-2", "2932896"];

    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY, gone timestamp)",
        &[("t", GONE)],
        &marked(&[&absent[..], &real].concat()),
    )
    .rows("SELECT id, gone FROM t ORDER BY id", ["1|null", "2|null", "3|null", "4|null", "5|null"])
}

fn marker_dates_and_minus_one_need_a_decision() -> Case {
    let records = marked(&[
        r#""1753-01-01T00:00:00""#,
        r#""1900-01-01""#,
        r#""1899-12-31T19:00:00-05:00""#,
        r#""1899-12-31T23:00:00Z""#,
        r#""00010101""#,
        r#""99991231235959""#,
        "99991231",
        r#""Jan  1 1900 12:00AM""#,
        r#""31-DEC-9999""#,
        r#""Mon Jan 01 00:00:00 UTC 0001""#,
        "[1,1,1,0,0]",
        "[9999, 12, 31]",
        r#"{"$date":"0001-01-01T00:00:00Z"}"#,
        r#"{"$date":{"$numberLong":"-62135596800000"}}"#,
        r#""9999-12-31 23:59:59""#,
        r#""+10000-01-01T00:59:59+01:00""#,
        r#""infinity""#,
        "-1",
        r#""-1.0""#,
        "253402300799000",
        "-2208988800",
        "-62135769600000",
        "-719162",
        "-6795364578871345152",
        r#""/Date(-62135596800000+0100)/""#,
        r#"{"Time":"0001-01-01T00:00:00Z","Valid":false}"#,
        r#"{"seconds":-62135596800}"#,
    ]);

    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY); INSERT INTO t VALUES (1), (7)",
        &[("t", GONE)],
        &records,
    )
    .bad::<27>(std::array::from_fn(|offset| ("t", 0, offset as i64, "ambiguous", None)))
    .advice(["value.gone is -1", "the date 1753-01-01", "the epoch number of 9999-12-31"])
    .rows("SELECT count(*) FROM t", ["2"])
}

const LIVE: &str = "mode = 'upsert', delete = 'none', when.'value.gone'.exists = false";
const TIMES: [&str; 3] = ["null", r#""0001-01-01T00:00:00""#, r#""2026-01-02T03:04:05""#];

fn zero_time_meets_exists_false_if_nothing_else_writes_it() -> Case {
    let earlier_skip = "{ mode = 'skip', when.'value.gone'.matches = '^[+-]?000[01]-' }";
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, gone timestamp)",
        &[
            ("skipping", &format!("{{ {LIVE} }}, {{ mode = 'skip' }}")),
            ("alone", &format!("{{ {LIVE} }}")),
            ("hidden", &format!("{earlier_skip}, {{ {LIVE} }}, {{ mode = 'skip' }}")),
        ],
        &marked(&TIMES),
    )
    .bad([("alone", 0, 2, "unknown_record", None)])
    .rows("SELECT id, gone FROM skipping ORDER BY id", ["1|null", "2|null"])
    .rows("SELECT id, gone FROM alone ORDER BY id", ["1|null", "2|null"])
    .rows("SELECT id FROM hidden", ["1"])
}

fn zero_time_stays_with_the_mapping_that_takes_it() -> Case {
    let archive = "table = 'archive', mode = 'upsert', delete = 'none', when.'value.gone'.exists = true";
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY); CREATE TABLE archive (id integer PRIMARY KEY)",
        &[("t", &format!("{{ {LIVE} }}, {{ {archive} }}, {{ mode = 'skip' }}"))],
        &marked(&TIMES),
    )
    .rows("SELECT id FROM t", ["1"])
    .rows("SELECT id FROM archive ORDER BY id", ["2", "3"])
}

fn zero_time_is_not_hidden_by_a_history() -> Case {
    let history = "table = 'history', mode = 'upsert', delete = 'none', unknown_fields = 'ignore'";
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY); CREATE TABLE history (id integer PRIMARY KEY)",
        &[("t", &format!("{{ {LIVE} }}, {{ {history} }}"))],
        &marked(&TIMES),
    )
    .rows("SELECT id FROM t ORDER BY id", ["1", "2"])
    .rows("SELECT id FROM history ORDER BY id", ["1", "2", "3"])
}

fn zero_time_stays_with_the_mapping_that_tests_its_object() -> Case {
    let both = "mode = 'upsert', delete = 'none', exclude = ['gone']";
    let live = format!("{{ {both}, when.'value.gone.at'.exists = false }}");
    let archive = format!("{{ {both}, table = 'archive', when.'value.gone'.exists = true }}");
    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY); CREATE TABLE archive (id integer PRIMARY KEY)",
        &[("t", &format!("{live}, {archive}"))],
        &marked(&["null", r#"{"at":"0001-01-01T00:00:00"}"#]),
    )
    .rows("SELECT id FROM t", ["1"])
    .rows("SELECT id FROM archive", ["2"])
}

fn zero_time_never_deletes_or_skips_by_its_absence() -> Case {
    let skip = "{ mode = 'skip', when.'value.gone'.exists = false }, { mode = 'upsert', delete = 'none' }";
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY)",
        &[("deleting", "{ mode = 'upsert', delete_when.'value.gone'.exists = false }"), ("skipping", skip)],
        &marked(&TIMES),
    )
    .rows("SELECT id FROM deleting ORDER BY id", ["2", "3"])
    .rows("SELECT id FROM skipping ORDER BY id", ["2", "3"])
}

fn zero_time_keeps_a_row_in_a_filtered_copy() -> Case {
    let mapping = "{ format = 'debezium', moved_rows = 'remove', when.'value.after.gone'.exists = false }, \
                   { mode = 'skip' }";
    let event = |(id, op, gone): (i32, &str, &str)| {
        let after = format!(r#"{{"id":{id},"gone":{gone}}}"#);
        kv(&format!(r#"{{"id":{id}}}"#), &format!(r#"{{"op":"{op}","before":null,"after":{after}}}"#))
    };
    let [null, zero, real] = TIMES;

    Case::variants(
        "CREATE TABLE t (id integer PRIMARY KEY, gone timestamp)",
        &[("t", mapping)],
        &[(1, "c", null), (1, "u", zero), (2, "c", zero), (3, "c", zero), (3, "u", real)].map(event),
    )
    .rows("SELECT id, gone FROM t ORDER BY id", ["1|null", "2|null"])
}
