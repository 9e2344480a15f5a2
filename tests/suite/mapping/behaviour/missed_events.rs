//! No condition hides a delete or a truncate that lacks the tested values.

use super::case::{BadAt, Case, Rec, kv, v};

cases!(
    flattened_delete_with_a_blank_field,
    blank_delete_applies_unless_it_is_of_another_source_table only sqlite "the rule does not depend on the database",
    truncate_without_a_key only sqlite "the rule does not depend on the database",
    truncate_of_canal only sqlite "the rule does not depend on the database",
);

const TABLE: &str = "CREATE TABLE {t} (id integer PRIMARY KEY, v integer)";
const COPY: &str = "table = '{t}', format = 'debezium'";
const REST: &str = "{ mode = 'skip' }";

const fn bad_at(topic: &'static str, offset: i64) -> BadAt {
    (topic, 0, offset, "ambiguous", None)
}

fn flattened(id: u8, fields: &str, is_deleted: bool) -> Rec {
    kv(&id.to_string(), &format!(r#"{{"id":{id},{fields}"__deleted":"{is_deleted}"}}"#))
}

/// The row 9 does not exist. The delete of row 3 lacks the field, and the last one has a real value.
fn flattened_delete_with_a_blank_field() -> Case {
    let filtered = format!("{COPY}, when.'value.v' = 5");
    let deletes = [(1, r#""v":null,"#), (2, r#""v":0,"#), (3, ""), (9, ""), (4, r#""v":6,"#)];
    let inserts = [1, 2, 3, 4].map(|id| flattened(id, r#""v":5,"#, false));
    let records = Vec::from_iter(inserts.into_iter().chain(deletes.map(|(id, v)| flattened(id, v, true))));

    let blank =
        "{ mode = 'skip', when.'value.v' = [0, 6] }, { mode = 'skip', when.'value.v'.exists = false }";
    let marks = "{ mode = 'skip', when.'value.__deleted' = 'true' }";
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, v integer, gone boolean)",
        &[
            ("filtered", &format!("{{ {filtered} }}, {REST}")),
            ("after_skips", &format!("{blank}, {{ {COPY} }}")),
            ("soft", &format!("{{ {filtered}, delete = 'soft:gone' }}, {REST}")),
            ("written", &format!("{{ {filtered}, delete = 'soft:gone', delete_events = 'write' }}, {REST}")),
            ("meant", &format!("{marks}, {{ {filtered} }}")),
            ("no_events", &format!("{{ {filtered}, delete_events = 'skip' }}, {REST}")),
            ("shared", &format!("{{ {filtered} }}, {REST}")),
            ("other", &format!("{{ {}, delete = 'none' }}, {REST}", filtered.replace("{t}", "shared"))),
        ],
        &records,
    )
    .bad([
        bad_at("filtered", 6),
        bad_at("filtered", 8),
        bad_at("after_skips", 6),
        bad_at("after_skips", 8),
        bad_at("soft", 6),
        bad_at("soft", 8),
        bad_at("written", 6),
        bad_at("written", 8),
        bad_at("shared", 4),
        bad_at("shared", 5),
        bad_at("shared", 6),
        bad_at("shared", 8),
    ])
    .advice(["may come from the topic other"])
    .rows("SELECT id FROM filtered UNION ALL SELECT id FROM after_skips", ["3", "4", "3", "4"])
    .rows("SELECT id FROM soft WHERE gone ORDER BY id", ["1", "2"])
    .rows("SELECT id FROM written WHERE gone ORDER BY id", ["1", "2"])
    .rows("SELECT count(*) FROM meant, no_events, shared", ["64"])
}

/// The table `zeros` takes the delete of row 2, whose 0 may still be a blank.
fn blank_delete_applies_unless_it_is_of_another_source_table() -> Case {
    let zeros = "{ table = 'zeros', format = 'debezium', when.'value.v' = 0 }";
    Case::variants(
        &format!("{TABLE}; CREATE TABLE zeros (id integer PRIMARY KEY, v integer)"),
        &[(
            "t",
            &format!("{{ {COPY}, when = {{ 'value.v' = 5, 'value.__table' = 'a' }} }}, {zeros}, {REST}"),
        )],
        &[
            flattened(1, r#""v":5,"__table":"a","#, false),
            flattened(2, r#""v":5,"__table":"a","#, false),
            flattened(2, r#""v":0,"__table":"a","#, true),
            flattened(1, r#""v":null,"__table":"b","#, true),
            flattened(1, r#""v":null,"#, true),
        ],
    )
    .rows("SELECT id FROM t", ["1"])
}

fn truncate_without_a_key() -> Case {
    let filtered = format!("{COPY}, when = {{ 'key.id' = 1, 'value.source.table' = 'a' }}");
    let truncate = |table: &str| v(&format!(r#"{{"op":"t","source":{{"table":"{table}"}}}}"#));
    let insert = kv(r#"{"id":1}"#, r#"{"op":"c","after":{"id":1},"source":{"table":"a"}}"#);

    Case::variants(
        TABLE,
        &[
            ("applying", &format!("{{ {filtered}, truncate = 'apply' }}, {REST}")),
            ("undecided", &format!("{{ {filtered} }}, {REST}")),
            ("by_row", &format!("{{ {COPY}, delete = 'none', when.'value.after.id' = 1 }}, {REST}")),
            ("skipping", &format!("{{ {filtered}, truncate = 'skip' }}, {{ mode = 'skip', when.'value.source.table' = 'b' }}")),
            ("meant", &format!("{{ mode = 'skip', when.'value.op' = 't' }}, {{ {filtered} }}")),
        ],
        &[insert, truncate("b"), truncate("a")],
    )
    .bad([bad_at("applying", 2), bad_at("undecided", 2), bad_at("by_row", 1), bad_at("by_row", 2)])
    .advice([r#"set truncate = "skip""#])
    .rows("SELECT count(*) FROM applying, undecided, by_row, skipping, meant", ["1"])
}

fn truncate_of_canal() -> Case {
    let copy = "{ table = '{t}', rows = 'value.data', key_from = 'value', delete_when.'value.type' = 'DELETE', \
                when = { 'value.database' = 'shop', 'value.table' = 'a', 'value.type' = ['INSERT', 'DELETE'] } }";
    let statement = |table: &str, kind: &str| {
        v(&format!(r#"{{"database":"shop","table":"{table}","isDdl":true,"type":"{kind}","data":null}}"#))
    };

    Case::variants(
        TABLE,
        &[
            ("t", &format!("{copy}, {REST}")),
            ("meant", &format!("{copy}, {{ mode = 'skip', when.'value.type' = 'TRUNCATE' }}, {REST}")),
        ],
        &[statement("b", "TRUNCATE"), statement("a", "ALTER"), statement("a", "TRUNCATE")],
    )
    .bad([bad_at("t", 2)])
    .advice([r#"when = { "value.type" = "TRUNCATE" }"#])
}
