//! A row that leaves the filter of a copy from Maxwell or Canal is treated as one of Debezium's is.

use super::case::{BadAt, Case, Rec, kv, v};

cases!(
    maxwell_row_leaves_the_filter,
    each_row_of_canal_is_tested,
    later_row_of_canal_follows_the_rules_of_the_first only sqlite "the rule does not depend on the database",
    changed_key_is_removed_by_its_old_value only sqlite "the rule does not depend on the database",
    own_events_keep_their_rows only sqlite "the rule does not depend on the database",
    row_that_several_source_rows_share_stays only sqlite "the rule does not depend on the database",
);

const TABLE: &str = "CREATE TABLE {t} (id integer PRIMARY KEY, region varchar(40), ts integer)";
const COPY: &str = "table = '{t}', rows = 'value.data', key_from = 'value', columns.ts = 'value.ts', \
                    delete_when.'value.type' = ['delete', 'DELETE']";
const IN_EUROPE: &str = "when.'value.data.region' = 'eu'";
const REMOVE: &str = "moved_rows = 'remove'";
const REST: &str = "{ mode = 'skip' }";

const fn bad_at(topic: &'static str, offset: i64) -> BadAt {
    (topic, 0, offset, "ambiguous", None)
}

fn row(id: u8, region: &str) -> String {
    format!(r#"{{"id":{id},"region":"{region}"}}"#)
}

fn maxwell(kind: &str, data: &str, old: &str) -> String {
    format!(r#"{{"database":"shop","table":"a","type":"{kind}","ts":7,"data":{data},"old":{old}}}"#)
}

fn canal(kind: &str, ts: u8, rows: &[(u8, &str)], old: &str) -> Rec {
    let data = Vec::from_iter(rows.iter().map(|(id, region)| row(*id, region))).join(",");
    v(&format!(
        r#"{{"database":"shop","table":"a","isDdl":false,"type":"{kind}","ts":{ts},"data":[{data}],"old":{old}}}"#
    ))
}

/// Row 1 leaves the filter and is deleted later. Row 3 enters it, and the last event is from another table.
fn maxwell_row_leaves_the_filter() -> Case {
    let records = [
        maxwell("insert", &row(1, "eu"), "null"),
        maxwell("insert", &row(2, "eu"), "null"),
        maxwell("insert", &row(3, "us"), "null"),
        maxwell("update", &row(1, "us"), r#"{"region":"eu"}"#),
        maxwell("delete", &row(1, "us"), "null"),
        maxwell("update", &row(3, "eu"), r#"{"region":"us"}"#),
        maxwell("delete", r#"{"id":2}"#, "null"),
    ];
    let skip = "{ mode = 'skip', when.'value.data.region' = 'us' }";

    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{{ {COPY}, {IN_EUROPE} }}, {REST}")),
            ("removing", &format!("{{ {COPY}, {IN_EUROPE}, {REMOVE} }}, {REST}")),
            ("keeping", &format!("{{ {COPY}, {IN_EUROPE}, moved_rows = 'keep' }}, {REST}")),
            ("after_skip", &format!("{skip}, {{ {COPY}, {REMOVE} }}")),
        ],
        &records.map(|event| v(&event)),
    )
    .bad([bad_at("undecided", 3), bad_at("undecided", 4)])
    .advice(["decision moved_row: "])
    .rows("SELECT id FROM undecided JOIN keeping USING (id) ORDER BY id", ["1", "2", "3"])
    .rows("SELECT id FROM removing ORDER BY id", ["2", "3"])
    .rows("SELECT id FROM after_skip", ["3"])
}

/// In the third event, row 2 leaves the filter under a new key, and row 3 then takes its old one.
fn each_row_of_canal_is_tested() -> Case {
    let records = [
        canal("INSERT", 1, &[(1, "eu"), (9, "us"), (7, "ca")], "null"),
        canal("INSERT", 2, &[(8, "us"), (2, "eu"), (3, "eu"), (4, "eu"), (6, "eu")], "null"),
        canal("UPDATE", 3, &[(5, "us"), (2, "eu")], r#"[{"id":2,"region":"eu"},{"id":3}]"#),
        canal("DELETE", 4, &[(9, "us"), (4, "eu")], "null"),
        canal("UPDATE", 5, &[(8, "ca"), (6, "us")], r#"[{"region":"us"},{"region":"eu"}]"#),
    ];
    let in_region = |region: &str| format!("{COPY}, when.'value.data.0.region' = '{region}'");
    let (eu, us) = (in_region("eu"), in_region("us"));

    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{{ {eu} }}, {REST}")),
            ("removing", &format!("{{ {eu}, {REMOVE} }}")),
            ("two_routes", &format!("{{ {eu}, {REMOVE} }}, {{ {us}, {REMOVE} }}")),
        ],
        &records,
    )
    .bad([bad_at("undecided", 2), bad_at("undecided", 4)])
    .rows("SELECT id, ts FROM undecided ORDER BY id", ["1|1", "2|2", "3|2", "6|2"])
    .rows("SELECT id, ts FROM removing ORDER BY id", ["1|1", "2|3"])
    .rows("SELECT id, region FROM two_routes WHERE id <> 2 ORDER BY id", ["1|eu", "5|us", "6|us"])
    .rows("SELECT id, region FROM two_routes WHERE id = 2", ["2|eu"])
}

/// The second row has a zero time in one variant, is no number in another, and meets no condition in the
/// third. The archive takes the whole event, and the history each of its rows.
fn later_row_of_canal_follows_the_rules_of_the_first() -> Case {
    let when = |condition: &str| format!("{{ {COPY}, when.'value.data.0.region' = {condition} }}");
    let event = v(r#"{"database":"shop","table":"a","isDdl":false,"type":"INSERT","ts":1,
                      "data":[{"id":1,"region":"7"},{"id":2,"region":"0001-01-01 00:00:00"}]}"#);
    let others = "{ table = 'archive', columns.n = 'value.ts', unknown_fields = 'ignore' }, \
                  { table = 'history', rows = 'value.data', columns.n = 'index', unknown_fields = 'ignore' }";

    Case::variants(
        &format!("{TABLE}; CREATE TABLE IF NOT EXISTS archive (n integer); CREATE TABLE IF NOT EXISTS history (n integer)"),
        &[
            ("zero", &format!("{}, {others}", when("{ exists = false }"))),
            ("number", &format!("{}, {REST}", when("{ at_least = 5 }"))),
            ("unmatched", &when("'7'")),
        ],
        &[event],
    )
    .bad([("number", 0, 0, "not_a_number", None), ("unmatched", 0, 0, "unknown_record", None)])
    .rows("SELECT id FROM zero UNION ALL SELECT id FROM number UNION ALL SELECT id FROM unmatched", ["2"])
    .rows("SELECT n FROM archive", ["1"])
    .rows("SELECT n FROM history ORDER BY n", ["0", "1"])
}

fn changed_key_is_removed_by_its_old_value() -> Case {
    let filter = "when.'value.data.id'.less_than = 10";
    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{{ {COPY}, {filter} }}, {REST}")),
            ("removing", &format!("{{ {COPY}, {filter}, {REMOVE} }}")),
        ],
        &[v(&maxwell("insert", &row(1, "eu"), "null")), v(&maxwell("update", &row(11, "eu"), r#"{"id":1}"#))],
    )
    .bad([bad_at("undecided", 1)])
    .rows("SELECT id FROM undecided UNION ALL SELECT id FROM removing", ["1"])
}

/// Row 1 is copied to row 2, which counts as a changed key. Row 2 then leaves the filter.
fn own_events_keep_their_rows() -> Case {
    let own = |data: &str, old: &str| v(&format!(r#"{{"type":"copied","ts":7,"data":{data},"old":{old}}}"#));
    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{{ {COPY}, {IN_EUROPE} }}, {REST}")),
            ("removing", &format!("{{ {COPY}, {IN_EUROPE}, {REMOVE} }}, {REST}")),
        ],
        &[own(&row(1, "eu"), "null"), own(&row(2, "eu"), r#"{"id":1}"#), own(&row(2, "us"), "null")],
    )
    .rows("SELECT id FROM undecided UNION ALL SELECT id FROM removing", ["2"])
}

/// The source's key is `(id, line)`, and the table has one row for each `id`.
fn row_that_several_source_rows_share_stays() -> Case {
    let event = |line: u8, region: &str| {
        let data = format!(r#"{{"id":1,"line":{line},"region":"{region}"}}"#);
        kv(&format!(r#"{{"pk.id":1,"pk.line":{line}}}"#), &maxwell("insert", &data, "null"))
    };
    Case::variants(
        TABLE,
        &[("undecided", &format!("{{ {COPY}, {IN_EUROPE}, exclude = ['line'] }}, {REST}"))],
        &[event(1, "eu"), event(2, "us")],
    )
    .rows("SELECT id, region FROM undecided", ["1|eu"])
}
