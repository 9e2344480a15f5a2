//! A key with a column from outside the record key neither doubles nor deletes a row.

use super::case::{BadAt, Case, Database, Rec, kv};

cases!(
    events_without_the_old_key,
    event_without_its_operation_is_looked_up_through_an_index,
    key_that_lacks_the_record_key,
    delete_with_a_blank_record_key_is_not_lost,
    soft_delete_before_its_row_keeps_its_version,
    blank_that_its_key_column_rejects only postgres "the rule does not depend on the database",
    removal_spares_the_row_of_its_event,
    soft_delete_finds_its_row_by_the_record_key,
    older_event_removes_no_newer_row,
    filter_finds_rows_by_the_record_key,
    partitioned_copy only postgres "the others do not move rows between tables",
);

const TABLE: &str = "CREATE TABLE {t} (id integer, day integer, n integer, PRIMARY KEY (id, day))";
const COPY: &str = "table = '{t}', format = 'debezium', key_from = 'value'";
const REMOVE: &str = "moved_rows = 'remove'";

const fn bad_at(topic: &'static str, offset: i64) -> BadAt {
    (topic, 0, offset, "ambiguous", None)
}

/// Returns an event from a source that does not log old rows.
fn event(op: &str, id: &str, day: &str, n: u8) -> Rec {
    let part = if op == "d" { "before" } else { "after" };
    kv(
        &format!(r#"{{"id":{id}}}"#),
        &format!(r#"{{"op":"{op}","{part}":{{"id":{id},"day":{day},"n":{n}}}}}"#),
    )
}

/// Row 1 keeps its key, and row 2 changes it. The deletes have a default, a blank, a null and the real value.
/// The rows 8 and 9 are not in the table.
fn events_without_the_old_key() -> Case {
    let mut records = Vec::from_iter(["1", "2", "3", "4", "5"].map(|id| event("c", id, "5", 1)));
    records.extend([
        event("c", "6", "0", 1),
        event("u", "1", "5", 2),
        event("u", "2", "6", 2),
        event("d", "3", "1", 0),
        event("d", "4", "0", 0),
        event("d", "5", "null", 0),
        event("d", "6", "0", 0),
        event("u", "8", "5", 2),
        event("d", "9", "null", 0),
    ]);
    let filler = |topic| event("u", "{n}", "1", 0).at(topic, 0);

    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{{ {COPY} }}")),
            ("removing", &format!("{{ {COPY}, {REMOVE} }}")),
            (
                "by_path",
                "{ table = '{t}', format = 'debezium', columns.day = 'row.day', moved_rows = 'remove' }",
            ),
        ],
        &records,
    )
    .bad([7, 8, 9, 10].map(|offset| bad_at("undecided", offset)))
    .advice(["decision moved_key: "])
    .rows(
        "SELECT id, day, n FROM undecided ORDER BY id",
        ["1|5|2", "2|5|1", "3|5|1", "4|5|1", "5|5|1", "8|5|2"],
    )
    .rows("SELECT id, day, n FROM removing ORDER BY id", ["1|5|2", "2|6|2", "8|5|2"])
    .rows("SELECT id, day, n FROM by_path ORDER BY id", ["1|5|2", "2|6|2", "8|5|2"])
    .fillers(
        ["undecided", "removing"].map(filler),
        "DELETE FROM undecided WHERE id > 9; DELETE FROM removing WHERE id > 9",
    )
}

/// Only the indexes of `leading_id` and `indexed` begin with `id`.
fn event_without_its_operation_is_looked_up_through_an_index() -> Case {
    let flattened = |id: u8, day: u8| {
        kv(&format!(r#"{{"id":{id}}}"#), &format!(r#"{{"id":{id},"day":{day},"n":1,"__deleted":"false"}}"#))
    };
    let copy = format!("{{ {COPY} }}");
    let indexes = "CREATE INDEX by_id ON indexed (id, n); CREATE INDEX by_n ON unindexed (n, id); \
                   DROP TABLE leading_id; \
                   CREATE TABLE leading_id (id integer, day integer, n integer, PRIMARY KEY (id, day))";

    let case = Case::variants(
        &TABLE.replace("(id, day)", "(day, id)"),
        &[("leading_id", &copy), ("indexed", &copy), ("unindexed", &copy)],
        &[flattened(1, 5), flattened(2, 5), flattened(2, 5), flattened(1, 6)],
    );
    [Database::Postgres, Database::Mysql, Database::Sqlite]
        .into_iter()
        .fold(case, |case, database| case.then_on(database, indexes))
        .bad([bad_at("leading_id", 3), bad_at("indexed", 3)])
        .advice(["decision moved_key: "])
        .rows("SELECT id, day FROM leading_id ORDER BY id", ["1|5", "2|5"])
        .rows("SELECT id, day FROM indexed ORDER BY id", ["1|5", "2|5"])
        .rows("SELECT id, day FROM unindexed ORDER BY id, day", ["1|5", "1|6", "2|5"])
}

fn blank_that_its_key_column_rejects() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer, day date, n integer, PRIMARY KEY (id, day))",
        &[("undecided", &format!("{{ {COPY} }}")), ("removing", &format!("{{ {COPY}, {REMOVE} }}"))],
        &[event("c", "1", r#""2026-01-05""#, 1), event("d", "2", r#""""#, 0), event("d", "1", r#""""#, 0)],
    )
    .bad([bad_at("undecided", 2)])
    .advice(["decision moved_key: "])
    .rows("SELECT id FROM undecided UNION ALL SELECT id FROM removing", ["1"])
}

/// The default of `day` is 1. It is the key of row 1, which no event of another row may change.
fn key_that_lacks_the_record_key() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer, day integer PRIMARY KEY, n integer)",
        &[
            ("undecided", &format!("{{ {COPY} }}")),
            ("removing", &format!("{{ {COPY}, {REMOVE} }}")),
            ("keeping", &format!("{{ {COPY}, moved_rows = 'keep' }}")),
        ],
        &[
            event("c", "1", "1", 1),
            event("c", "2", "2", 1),
            event("c", "3", "3", 1),
            event("c", "4", "4", 1),
            event("d", "2", "1", 0),
            event("d", "9", "1", 0),
            event("d", "3", "3", 0),
            event("u", "5", "4", 2),
        ],
    )
    .bad([bad_at("undecided", 4), bad_at("undecided", 7)])
    .rows("SELECT id, day FROM undecided ORDER BY id", ["1|1", "2|2", "4|4"])
    .rows("SELECT id, day FROM removing ORDER BY id", ["1|1", "5|4"])
    .rows("SELECT id, day FROM keeping ORDER BY id", ["2|2", "5|4"])
}

/// The record key is a column that the source does not log for a delete.
fn delete_with_a_blank_record_key_is_not_lost() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer, day integer PRIMARY KEY, n integer)",
        &[
            ("undecided", &format!("{{ {COPY} }}")),
            ("keeping", &format!("{{ {COPY}, moved_rows = 'keep' }}")),
        ],
        &[event("c", "7", "1", 1), event("c", "7", "2", 1), event("d", "0", "2", 0)],
    )
    .bad([bad_at("undecided", 2)])
    .rows("SELECT id, day FROM undecided ORDER BY day", ["7|1", "7|2"])
    .rows("SELECT id, day FROM keeping", ["7|1"])
}

fn soft_delete_before_its_row_keeps_its_version() -> Case {
    Case::variants(
        "CREATE TABLE t (id integer, day integer, n integer, gone boolean, PRIMARY KEY (id, day))",
        &[("t", &format!("{{ {COPY}, delete = 'soft:gone', newer = 'n' }}"))],
        &[event("d", "1", "5", 20), event("c", "1", "5", 10)],
    )
    .rows("SELECT id, day, n FROM t WHERE gone", ["1|5|20"])
}

/// The row was doubled earlier. Its own version keeps the column that no event has.
fn removal_spares_the_row_of_its_event() -> Case {
    Case::variants(
        "CREATE TABLE t (id integer, day integer, n integer, note integer, PRIMARY KEY (id, day));
         INSERT INTO t VALUES (1, 4, 0, 7), (1, 5, 0, 8), (2, 4, 0, 9)",
        &[("t", &format!("{{ {COPY}, {REMOVE} }}"))],
        &[
            event("u", "1", "5", 1),
            event("u", "1", "5", 2),
            event("c", "3", "1", 1),
            event("u", "3", "2", 2),
            event("u", "3", "1", 3),
        ],
    )
    .rows("SELECT id, day, n, coalesce(note, 0) FROM t ORDER BY id", ["1|5|2|8", "2|4|0|9", "3|1|3|0"])
}

fn soft_delete_finds_its_row_by_the_record_key() -> Case {
    Case::variants(
        "CREATE TABLE t (id integer, day integer, n integer, gone boolean, PRIMARY KEY (id, day))",
        &[("t", &format!("{{ {COPY}, {REMOVE}, delete = 'soft:gone' }}"))],
        &[event("c", "1", "5", 1), event("u", "1", "6", 2), event("d", "1", "0", 0), event("d", "2", "0", 0)],
    )
    .rows("SELECT id, day, n FROM t WHERE gone", ["1|6|2"])
    .rows("SELECT count(*) FROM t", ["1"])
}

fn older_event_removes_no_newer_row() -> Case {
    Case::variants(
        TABLE,
        &[("t", &format!("{{ {COPY}, {REMOVE}, newer = 'n' }}"))],
        &[
            event("c", "1", "5", 3),
            event("u", "1", "6", 4),
            event("d", "1", "0", 2),
            event("c", "2", "5", 3),
            event("d", "2", "0", 4),
        ],
    )
    .rows("SELECT id, day, n FROM t", ["1|6|4"])
}

fn filter_finds_rows_by_the_record_key() -> Case {
    let skip = "{ mode = 'skip', when.'value.after.n' = 0 }";
    Case::variants(
        TABLE,
        &[
            ("undecided", &format!("{skip}, {{ {COPY} }}")),
            ("removing", &format!("{skip}, {{ {COPY}, {REMOVE} }}")),
        ],
        &[event("c", "1", "5", 1), event("c", "2", "5", 1), event("c", "3", "5", 0), event("u", "1", "6", 0)],
    )
    .bad([bad_at("undecided", 3)])
    .advice(["decision moved_row: "])
    .rows("SELECT id FROM removing", ["2"])
}

fn partitioned_copy() -> Case {
    let partitioned = |name: &str| {
        format!(
            "{} PARTITION BY RANGE (day);
             CREATE TABLE {name}_old PARTITION OF {name} FOR VALUES FROM (0) TO (6);
             CREATE TABLE {name}_new PARTITION OF {name} FOR VALUES FROM (6) TO (9)",
            TABLE.replace("{t}", name)
        )
    };
    let filler = |topic| event("u", "{n}", "1", 0).at(topic, 0);

    Case::variants(
        "CREATE TABLE unused_{t} (id integer)",
        &[("undecided", &format!("{{ {COPY} }}")), ("removing", &format!("{{ {COPY}, {REMOVE} }}"))],
        &[event("c", "1", "5", 1), event("c", "2", "7", 1), event("u", "1", "6", 2), event("d", "2", "0", 0)],
    )
    .then_on(Database::Postgres, &["undecided", "removing"].map(partitioned).join(";"))
    .bad([bad_at("undecided", 2), bad_at("undecided", 3)])
    .rows("SELECT id, day FROM removing", ["1|6"])
    .fillers(["undecided", "removing"].map(filler), "DELETE FROM removing WHERE id > 9")
}
