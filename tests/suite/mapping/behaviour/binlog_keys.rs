//! An update from Maxwell or Canal that changes a key leaves one complete row.

use super::case::{BadAt, Case, Database, Rec, kv, v};

cases!(
    canal_moves_the_rows_of_one_event_in_their_order,
    maxwell_changes_a_part_of_the_key,
    only_the_key_of_the_source_is_followed only sqlite "the rule does not depend on the database",
    key_from_the_record_key only sqlite "the rule does not depend on the database",
    incomplete_row_is_bad only sqlite "the rule does not depend on the database",
    foreign_key_makes_the_event_bad,
    several_partitions_need_a_decision only sqlite "the rule does not depend on the database",
    moved_label_is_bad only sqlite "the rule does not depend on the database",
);

const TABLE: &str = "CREATE TABLE {t} (id integer PRIMARY KEY, n integer); INSERT INTO {t} VALUES (1, 1)";
const COPY: &str =
    "table = '{t}', rows = 'value.data', key_from = 'value', delete_when.'value.type' = 'delete'";
const OLD_KEYS: &str = "{ table = '{t}', rows = 'value.old', key_from = 'value', when.'value.old.id'.exists = true, \
                        delete_when.'value.type' = 'update' }";

const fn bad_at(topic: &'static str, partition: i32, offset: i64) -> BadAt {
    (topic, partition, offset, "ambiguous", None)
}

fn event(data: &str, old: &str) -> String {
    format!(r#"{{"database":"shop","table":"a","type":"update","ts":7,"data":{data},"old":{old}}}"#)
}

fn update(data: &str, old: &str) -> Rec {
    v(&event(data, old))
}

/// The second event has every column in `old`, as those of TiCDC do. The third moves one row twice.
fn canal_moves_the_rows_of_one_event_in_their_order() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, n integer, ts integer, gone boolean DEFAULT false);
         INSERT INTO {t} (id, n) VALUES (1, 1), (2, 2), (7, 7)",
        &[
            ("hard", &format!("{{ {COPY}, columns.ts = 'value.ts', exclude = ['gone'] }}")),
            ("soft", &format!("{{ {COPY}, columns.ts = 'value.ts', delete = 'soft:gone' }}")),
        ],
        &[
            update(r#"[{"id":"3","n":"2"},{"id":"2","n":"1"}]"#, r#"[{"id":"2"},{"id":"1"}]"#),
            update(
                r#"[{"id":"2","n":"5"},{"id":"8","n":"7"}]"#,
                r#"[{"id":"2","n":"1"},{"id":"7","n":"7"}]"#,
            ),
            update(r#"[{"id":"4","n":"2"},{"id":"5","n":"2"}]"#, r#"[{"id":"3"},{"id":"4"}]"#),
            update(r#"[{"id":"2","n":"0"},{"id":"9","n":"0"}]"#, r#"[{"id":"8"}]"#),
        ],
    )
    .bad([bad_at("hard", 0, 3), bad_at("soft", 0, 3)])
    .rows("SELECT id, n, ts FROM hard ORDER BY id", ["2|5|7", "5|2|7", "8|7|7"])
    .rows("SELECT id, n, ts FROM soft WHERE NOT gone ORDER BY id", ["2|5|7", "5|2|7", "8|7|7"])
}

fn maxwell_changes_a_part_of_the_key() -> Case {
    Case::variants(
        "CREATE TABLE {t} (id integer, yard integer, n integer, PRIMARY KEY (id, yard)); INSERT INTO {t} VALUES (1, 1, 1)",
        &[
            ("t", &format!("{{ {COPY} }}")),
            ("history", "{ table = '{t}', rows = 'value.data', mode = 'upsert', key_from = 'value', delete = 'none' }"),
            ("total", &format!("{{ {COPY}, columns.n.add = true }}")),
        ],
        &[update(r#"{"id":1,"yard":2,"n":1}"#, r#"{"yard":1}"#), update(r#"{"id":1,"yard":2,"n":3}"#, r#"{"n":1}"#)],
    )
    .rows("SELECT id, yard, n FROM t", ["1|2|3"])
    .rows("SELECT count(*) FROM history, total", ["4"])
}

/// An order moves from one customer to another, who may both have further orders.
fn only_the_key_of_the_source_is_followed() -> Case {
    let moves = |from: u8, more: &str| {
        event(&format!(r#"{{"Id":{from},"customer":9}}"#), &format!(r#"{{"customer":{from}}}{more}"#))
    };
    Case::variants(
        r#"CREATE TABLE {t} ("Id" integer, customer integer); INSERT INTO {t} VALUES (1, 1), (2, 2), (3, 3), (4, 4)"#,
        &[
            ("customers", &format!("{{ {COPY}, key = ['customer'] }}")),
            ("orders", &format!("{{ {COPY}, key = ['Id', 'customer'] }}")),
        ],
        &[
            v(&moves(1, r#","primary_key_columns":["Id"]"#)),
            v(&moves(2, r#","isDdl":false,"pkNames":["Id"]"#)),
            kv(r#"{"database":"shop","table":"a","pk.id":3}"#, &moves(3, "")),
            v(&moves(4, "")),
        ],
    )
    .then_on(
        Database::Sqlite,
        r#"CREATE UNIQUE INDEX a ON customers (customer); CREATE UNIQUE INDEX b ON orders ("Id", customer)"#,
    )
    .rows("SELECT customer FROM customers ORDER BY 1", ["1", "2", "3", "9"])
    .rows("SELECT customer FROM orders", ["9", "9", "9", "9"])
}

/// In the second event, the field `id` is not the one that the record key has.
fn key_from_the_record_key() -> Case {
    Case::variants(
        TABLE,
        &[("t", "{ table = '{t}', rows = 'value.data', delete_when.'value.type' = 'delete', columns.id = 'key.pk', exclude = ['row.id'] }")],
        &[
            kv(r#"{"pk":2}"#, &event(r#"{"id":2,"n":1}"#, r#"{"id":1}"#)),
            kv(r#"{"pk":7}"#, &event(r#"{"id":3,"n":7}"#, r#"{"id":2}"#)),
        ],
    )
    .rows("SELECT id, n FROM t ORDER BY id", ["2|1", "7|7"])
}

fn incomplete_row_is_bad() -> Case {
    Case::variants(
        TABLE,
        &[
            ("plain", &format!("{{ {COPY} }}")),
            ("with_old", &format!("{{ {COPY} }}, {OLD_KEYS}")),
            ("excluding", &format!("{{ {COPY}, exclude = ['n'] }}")),
            ("of_column", &format!("{{ {COPY}, columns.n.optional = true }}")),
            ("of_mapping", &format!("{{ {COPY}, optional = true }}")),
        ],
        &[update(r#"{"id":2}"#, r#"{"id":1}"#)],
    )
    .bad(["plain", "with_old"].map(|topic| (topic, 0, 0, "ambiguous", Some("n"))))
    .advice(["list the column in exclude, or set optional = true in columns.n"])
    .rows("SELECT * FROM plain UNION ALL SELECT * FROM with_old", ["1|1", "1|1"])
    .rows("SELECT * FROM excluding, of_column, of_mapping", ["2|null|2|null|2|null"])
}

/// The second event changes only the spelling of the key.
fn foreign_key_makes_the_event_bad() -> Case {
    let mapping = format!("{{ {COPY} }}");
    let mut case = Case::variants(
        TABLE,
        &[("cascading", &mapping), ("restricting", &mapping)],
        &[update(r#"{"id":2,"n":2}"#, r#"{"id":1}"#), update(r#"{"id":1,"n":3}"#, r#"{"id":"1"}"#)],
    );
    for database in [Database::Postgres, Database::Mysql, Database::Sqlite] {
        case = case.then_on(
            database,
            "CREATE TABLE child (a integer, b integer, FOREIGN KEY (a) REFERENCES cascading (id) ON DELETE CASCADE,
                                 FOREIGN KEY (b) REFERENCES restricting (id));
             INSERT INTO child VALUES (1, 1)",
        );
    }

    case.bad([bad_at("cascading", 0, 0), bad_at("restricting", 0, 0)])
        .advice(["would fire the ON DELETE action", "To allow that, set replica = true"])
        .rows("SELECT * FROM cascading, restricting, child", ["1|3|1|3|1|1"])
        .differs(Database::Mysql, "its errors name the constraint", |case| {
            case.bad([bad_at("cascading", 0, 0), ("restricting", 0, 0, "ambiguous", Some("child_ibfk_2"))])
        })
}

fn several_partitions_need_a_decision() -> Case {
    let topics = ["plain", "by_table", "with_old"];
    Case::variants(
        TABLE,
        &[
            ("plain", &format!("{{ {COPY} }}")),
            ("by_table", &format!("{{ {COPY}, partitioned_by_table = true }}")),
            ("with_old", &format!("{{ {COPY} }}, {OLD_KEYS}")),
        ],
        &[],
    )
    .records(topics.map(|topic| update(r#"{"id":2,"n":1}"#, r#"{"id":1}"#).at(topic, 1)))
    .bad([bad_at("plain", 1, 0)])
    .advice(["set partitioned_by_table = true"])
    .rows("SELECT * FROM plain, by_table, with_old", ["1|1|2|1|2|1"])
}

fn moved_label_is_bad() -> Case {
    let event = |kind: &str, id: u8, labels: &str| {
        let source = format!(
            r#""database":"shop","table":"a","isDdl":false,"mysqlType":{{"state":"enum({labels})"}}"#
        );
        v(&format!(r#"{{{source},"type":"{kind}","data":[{{"id":"{id}","state":"2"}}]}}"#))
    };
    let mapping =
        |labels: &str| format!("{{ {COPY}, columns.state = {{ as = 'enum', labels = {labels} }} }}");

    Case::variants(
        "CREATE TABLE {t} (id integer PRIMARY KEY, state text)",
        &[("t", &mapping(r#"["it's", "Paid"]"#)), ("translated", &mapping("['offen', 'bezahlt']"))],
        &[
            event("insert", 1, "'it''s','Paid'"),
            event("insert", 2, "'it''s', 'paid','on, hold'"),
            event("insert", 3, "'draft','it''s'"),
            event("delete", 1, "'draft','it''s'"),
        ],
    )
    .bad([("t", 0, 2, "ambiguous", Some("state"))])
    .rows("SELECT * FROM t", ["2|Paid"])
    .rows("SELECT id FROM translated WHERE state = 'bezahlt' ORDER BY id", ["2", "3"])
}
