//! A tombstone whose delete event was compacted away deletes its row, or is bad.

use super::case::{BadAt, Case, Database, Rec, kv, tombstone, v};

cases!(
    deletes_by_its_record_key,
    is_bad_if_the_row_may_belong_to_another_table,
    other_tombstones_stay_ignored only sqlite "the rule does not depend on the database",
    is_bad_if_its_key_lacks_a_column only sqlite "the rule does not depend on the database",
    is_never_skipped_for_a_foreign_key,
);

const TABLE: &str = "CREATE TABLE {t} (id integer PRIMARY KEY, lsn bigint, gone boolean)";
const NEWER: &str = "table = '{t}', format = 'debezium', newer = 'lsn', columns.lsn = 'value.source.lsn'";
const FILTERED: &str = "table = '{t}', format = 'debezium', when.'value.source.table' = 'a'";

const fn bad_at(topic: &'static str, offset: i64) -> BadAt {
    (topic, 0, offset, "lone_tombstone", None)
}

fn event(op: &str, table: &str, id: u8, lsn: u8) -> Rec {
    let (row, source) = (format!(r#"{{"id":{id}}}"#), format!(r#"{{"table":"{table}","lsn":{lsn}}}"#));
    kv(&row, &format!(r#"{{"op":"{op}","before":{row},"after":{row},"source":{source}}}"#))
}

fn lone(id: u8) -> Rec {
    tombstone(&format!(r#"{{"id":{id}}}"#)).after_gap()
}

fn deletes_by_its_record_key() -> Case {
    Case::variants(
        TABLE,
        &[
            ("versioned", &format!("{{ {NEWER} }}")),
            ("by_value", "{ table = '{t}', format = 'debezium', key_from = 'value' }"),
            ("soft", &format!("{{ {NEWER}, delete = 'soft:gone' }}")),
            ("only_events", &format!("{{ {NEWER}, delete_events = 'apply-only' }}")),
            ("no_events", &format!("{{ {NEWER}, delete_events = 'skip' }}")),
            ("no_deletes", &format!("{{ {NEWER}, delete = 'none' }}")),
        ],
        &[event("c", "a", 1, 5), event("c", "a", 2, 6), lone(2), lone(3)],
    )
    .rows("SELECT id FROM versioned UNION ALL SELECT id FROM by_value", ["1", "1"])
    .rows("SELECT id FROM soft WHERE gone", ["2"])
    .rows("SELECT count(*) FROM only_events, no_events, no_deletes", ["8"])
}

/// The rows 3 and 4 do not exist when their tombstones arrive, and no event of the table has the key `token`.
fn is_bad_if_the_row_may_belong_to_another_table() -> Case {
    let skip = "{ mode = 'skip', when.'value.source.table' = 'b' }";
    Case::variants(
        TABLE,
        &[
            ("filtered", &format!("{{ {FILTERED} }}")),
            ("after_skip", &format!("{skip}, {{ {NEWER} }}")),
            ("shared", &format!("{{ {NEWER} }}")),
            ("other", &format!("{{ {} }}", NEWER.replace("{t}", "shared"))),
            ("only_events", &format!("{{ {FILTERED}, delete_events = 'apply-only' }}")),
            ("no_deletes", &format!("{{ {FILTERED}, when.'value.op' = ['c', 'u'] }}")),
        ],
        &[event("c", "a", 1, 5), lone(3), lone(1), lone(4)],
    )
    .records(
        [event("c", "a", 3, 6), tombstone(r#"{"token":1}"#).after_gap()].map(|one| one.at("filtered", 0)),
    )
    .bad([bad_at("filtered", 4), bad_at("after_skip", 4), bad_at("shared", 4), bad_at("other", 4)])
    .advice([r#"delete_events = "apply-only""#])
    .rows("SELECT id FROM filtered ORDER BY id", ["1", "3"])
    .rows("SELECT count(*) FROM after_skip, shared, only_events, no_deletes", ["1"])
}

/// The deletes are outdated or belong to another table, so their tombstones would remove a live row.
fn other_tombstones_stay_ignored() -> Case {
    let (key, null_key) = (r#"{"id":1}"#, Rec { value: None, ..v("") });
    Case::variants(
        TABLE,
        &[
            ("versioned", &format!("{{ {NEWER} }}")),
            ("filtered", &format!("{{ {FILTERED} }}, {{ mode = 'skip' }}")),
        ],
        &[
            event("c", "a", 1, 5),
            event("d", "b", 1, 2),
            lone(1),
            event("d", "b", 1, 3),
            event("c", "a", 2, 6),
            tombstone(key),
            null_key.after_gap(),
        ],
    )
    .rows("SELECT count(*) FROM versioned, filtered", ["4"])
}

fn is_bad_if_its_key_lacks_a_column() -> Case {
    Case::variants(
        TABLE,
        &[("t", "{ table = '{t}', format = 'debezium', key_from = 'value' }")],
        &[event("c", "a", 1, 5), tombstone(r#"{"code":1}"#).after_gap(), tombstone("1").after_gap()],
    )
    .bad([bad_at("t", 2), bad_at("t", 4)])
    .advice(["its record key lacks a key column"])
    .rows("SELECT id FROM t", ["1"])
}

fn is_never_skipped_for_a_foreign_key() -> Case {
    let ddl = format!(
        "{TABLE}; CREATE TABLE child (id integer, FOREIGN KEY (id) REFERENCES t (id));
         INSERT INTO t (id) VALUES (1), (2); INSERT INTO child VALUES (1)"
    );
    Case::variants(&ddl, &[("t", &format!("{{ {NEWER} }}"))], &[lone(1), lone(2)])
        .bad([bad_at("t", 1)])
        .rows("SELECT id FROM t", ["1"])
        .differs(Database::Mysql, "its errors name the constraint", |case| {
            case.bad([("t", 0, 1, "lone_tombstone", Some("child_ibfk_1"))])
        })
}
