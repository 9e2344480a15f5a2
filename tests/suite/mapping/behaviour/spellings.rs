//! A collation of MySQL never merges two record keys unasked, nor two keys of another kind of database.

use super::case::{BadAt, Case, Rec, kv, tombstone, v};

cases!(
    another_spelling_is_bad only mysql "other databases refuse a key with such a collation",
    every_kind_of_statement_compares_spellings only mysql "other databases refuse a key with such a collation",
    only_the_padding_of_char_is_ignored only mysql "other databases refuse a key with such a collation",
    a_mysql_source_is_exempt only mysql "other databases refuse a key with such a collation",
    a_record_key_with_another_spelling_is_bad_in_every_mode only mysql "other databases refuse a key with such a collation",
    replaced_rows_keep_their_spelling_apart only mysql "other databases refuse a key with such a collation",
    another_mapping_of_the_table_hides_no_spelling only mysql "other databases refuse a key with such a collation",
    two_spellings_of_a_uuid_are_one_key only mysql "other databases refuse a key with such a collation",
    round_and_a_key_from_the_value_merge_spellings only mysql "other databases refuse a key with such a collation",
    events_from_mysql_are_exempt_outside_a_copy only mysql "other databases refuse a key with such a collation",
);

const COPY: &str = r#""format":"debezium""#;
const TABLE: &str = "CREATE TABLE t (k varchar(9) COLLATE utf8mb4_general_ci PRIMARY KEY, n integer)";

const fn bad_at(topic: &'static str, offset: i64) -> BadAt {
    (topic, 0, offset, "ambiguous", Some("k"))
}

fn key(k: &str) -> String {
    format!(r#"{{"k":"{k}"}}"#)
}

fn event(connector: &str, op: &str, k: &str, n: u8) -> Rec {
    let row = format!(r#"{{"k":"{k}","n":{n}}}"#);
    kv(
        &key(k),
        &format!(r#"{{"op":"{op}","before":{row},"after":{row},"source":{{"connector":"{connector}"}}}}"#),
    )
}

fn change(op: &str, k: &str, n: u8) -> Rec {
    event("postgresql", op, k, n)
}

/// The last three events change the key of a row, as Debezium does.
fn another_spelling_is_bad() -> Case {
    Case::new(TABLE, COPY)
        .records([change("c", "ab", 1), change("c", "AB", 2), change("d", "AB", 2), tombstone(&key("AB"))])
        .records([change("c", "é", 3), change("c", "e", 4), change("u", "é", 5)])
        .records([change("c", "x", 6), change("d", "x", 6), tombstone(&key("x")), change("c", "X", 6)])
        .fillers([change("c", "f{n}", 0)], "DELETE FROM t WHERE n = 0")
        .bad([bad_at("t", 1), bad_at("t", 2), bad_at("t", 3), bad_at("t", 5)])
        .advice(["give the key column k the collation utf8mb4_", "set round = true in columns.k"])
        .rows("SELECT k, n FROM t ORDER BY n", ["ab|1", "é|5", "X|6"])
}

fn every_kind_of_statement_compares_spellings() -> Case {
    let event = |op: &str, k: &str| {
        kv(
            &format!(r#"{{"id":1,"k":"{k}"}}"#),
            &format!(r#"{{"op":"{op}","after":{{"n":2}},"source":{{"lsn":9}}}}"#),
        )
    };
    Case::variants(
        "CREATE TABLE {t} (id integer, k varchar(9) CHARACTER SET latin1, n integer, lsn bigint, gone boolean,
                           PRIMARY KEY (id, k));
         INSERT INTO {t} (id, k, n) VALUES (1, 'ä', 1), (1, 'b', 1), (1, 'ç', 1)",
        &[
            ("updating", "{ table = '{t}', format = 'debezium', mode = 'update' }"),
            ("soft", "{ table = '{t}', format = 'debezium', delete = 'soft:gone' }"),
            ("versioned", "{ table = '{t}', format = 'debezium', newer = 'lsn', columns.lsn = 'value.source.lsn' }"),
        ],
        &[event("u", "Ä"), event("u", "ç"), event("d", "B")],
    )
    .bad([("updating", 0), ("updating", 2), ("soft", 0), ("soft", 2), ("versioned", 0), ("versioned", 2)].map(|(topic, offset)| bad_at(topic, offset)))
    .rows("SELECT sum(n), count(*) FROM updating", ["4|3"])
    .rows("SELECT sum(n), count(*) FROM soft WHERE gone IS NOT TRUE", ["4|3"])
    .rows("SELECT sum(n), count(*) FROM versioned", ["4|3"])
}

fn only_the_padding_of_char_is_ignored() -> Case {
    let records = [change("c", "a  ", 1), change("u", "a  ", 2), change("u", "a", 3), change("d", "a  ", 3)];
    Case::new(
        "CREATE TABLE fixed_length (k char(3) PRIMARY KEY, n integer);
         CREATE TABLE any_length (k varchar(3) COLLATE utf8mb4_bin PRIMARY KEY, n integer)",
        COPY,
    )
    .records(records.clone().map(|record| record.at("fixed_length", 0)))
    .records(records.map(|record| record.at("any_length", 0)))
    .bad([bad_at("any_length", 2)])
    .rows("SELECT k FROM fixed_length UNION ALL SELECT k FROM any_length", [])
}

fn a_mysql_source_is_exempt() -> Case {
    Case::new(TABLE, COPY)
        .records([event("mysql", "c", "ab", 1), event("mysql", "u", "AB", 2)])
        .records([event("mariadb", "c", "x", 3), tombstone(&key("X"))])
        .rows("SELECT k, n FROM t", ["ab|2"])
}

const UPSERT: &str = "table = '{t}', mode = 'upsert', delete = 'tombstone'";
const VARIANT: &str = "CREATE TABLE {t} (k varchar(40) PRIMARY KEY, n integer)";

fn put(k: &str, n: u8) -> Rec {
    kv(&key(k), &format!(r#"{{"n":{n}}}"#))
}

fn a_record_key_with_another_spelling_is_bad_in_every_mode() -> Case {
    Case::variants(
        &format!("{VARIANT}; INSERT INTO {{t}} VALUES ('cus_aB3x', 1)"),
        &[
            ("ignoring", "{ table = '{t}', mode = 'insert-ignore', key = ['k'] }"),
            ("keyless", "{ table = '{t}', mode = 'insert-ignore', columns.k = 'key.k' }"),
            ("summing", "{ table = '{t}', mode = 'upsert', delete = 'none', columns.n.add = true }"),
            ("updating", "{ table = '{t}', mode = 'update', delete = 'none' }"),
            ("upserting", &format!("{{ {UPSERT} }}")),
        ],
        &[put("cus_aB3x", 2), put("cus_Ab3X", 4)],
    )
    .records([tombstone(&key("cus_AB3X")).at("upserting", 0)])
    .fillers([put("f{n}", 0).at("upserting", 0)], "DELETE FROM upserting WHERE n = 0")
    .bad([
        bad_at("ignoring", 1),
        bad_at("keyless", 1),
        bad_at("summing", 1),
        bad_at("updating", 1),
        bad_at("upserting", 1),
        bad_at("upserting", 2),
    ])
    .rows("SELECT k, n FROM ignoring UNION ALL SELECT k, n FROM keyless", ["cus_aB3x|1", "cus_aB3x|1"])
    .rows("SELECT k, n FROM summing", ["cus_aB3x|3"])
    .rows("SELECT k, n FROM updating UNION ALL SELECT k, n FROM upserting", ["cus_aB3x|2", "cus_aB3x|2"])
}

fn replaced_rows_keep_their_spelling_apart() -> Case {
    let lines = |k: &str, n: u8| kv(&key(k), &format!(r#"{{"lines":[{{"n":{n}}},{{"n":{n}}}]}}"#));
    Case::new(
        "CREATE TABLE t (k varchar(9), n integer, KEY (k)); INSERT INTO t VALUES ('cd', 9), ('ef', 9)",
        r#""mode":"replace","key":["k"],"rows":"value.lines","delete":"tombstone""#,
    )
    .records([lines("ab", 1), lines("AB", 2), tombstone(&key("Ab")), lines("CD", 3), lines("ef", 4)])
    .fillers([lines("f{n}", 0)], "DELETE FROM t WHERE n = 0")
    .bad([bad_at("t", 1), bad_at("t", 2), bad_at("t", 3)])
    .rows("SELECT k, n FROM t ORDER BY n", ["ab|1", "ab|1", "ef|4", "ef|4", "cd|9"])
}

fn another_mapping_of_the_table_hides_no_spelling() -> Case {
    const BOTH: &str = "{ table = 't', mode = 'upsert', delete = 'none', when.'value.n' = 2 }, \
                        { table = 't', mode = 'upsert', delete = 'none', when.'value.n' = 3, key_from = 'value' }";

    Case::variants(
        &format!("{VARIANT}; INSERT INTO t VALUES ('ab', 1)"),
        &[("t", BOTH)],
        &[v(r#"{"k":"cd","n":3}"#), put("AB", 2)],
    )
    .bad([bad_at("t", 1)])
    .rows("SELECT k, n FROM t ORDER BY n", ["ab|1", "cd|3"])
}

/// The last two keys have a letter that no UUID has.
fn two_spellings_of_a_uuid_are_one_key() -> Case {
    let [kept, deleted, bare, other] = [
        "7b1f0c52-3d4e-4a6b-9c8d-0e1f2a3b4c5d",
        "8b1f0c52-3d4e-4a6b-9c8d-0e1f2a3b4c5d",
        "9b1f0c523d4e4a6b9c8d0e1f2a3b4c5d",
        "xb1f0c52-3d4e-4a6b-9c8d-0e1f2a3b4c5d",
    ];
    Case::new(&VARIANT.replace("{t}", "t"), r#""mode":"upsert","delete":"tombstone""#)
        .records([put(kept, 1), put(&kept.to_uppercase(), 2), put(bare, 3), put(&bare.to_uppercase(), 4)])
        .records([put(deleted, 5), tombstone(&key(&deleted.to_uppercase()))])
        .records([put(other, 6), put(&other.to_uppercase(), 7)])
        .fillers([put("f{n}", 0), tombstone(&key("g{n}"))], "DELETE FROM t WHERE n = 0")
        .bad([bad_at("t", 7)])
        .rows("SELECT left(k, 2), n FROM t ORDER BY n", ["7b|2", "9b|4", "xb|6"])
}

fn round_and_a_key_from_the_value_merge_spellings() -> Case {
    let from_value = |k: &str, n: u8| v(&format!(r#"{{"k":"{k}","n":{n}}}"#)).at("valued", 0);
    Case::variants(
        VARIANT,
        &[
            ("accepted", &format!("{{ {UPSERT}, columns.k.round = true }}")),
            ("copied", "{ table = '{t}', format = 'debezium', columns.k.round = true }"),
            ("rounded", &format!("{{ {UPSERT}, round = true }}")),
            ("valued", "{ table = '{t}', mode = 'upsert', delete = 'none', key_from = 'value' }"),
        ],
        &[],
    )
    .records(
        [put("a@x", 1), put("A@X", 2), put("b@x", 3), tombstone(&key("B@x"))]
            .map(|record| record.at("accepted", 0)),
    )
    .records([change("c", "a@x", 1), change("u", "A@X", 2)].map(|record| record.at("copied", 0)))
    .records([put("a@x", 1), put("A@X", 2)].map(|record| record.at("rounded", 0)))
    .records([from_value("a@x", 1), from_value("A@X", 2)])
    .bad([bad_at("rounded", 1)])
    .rows(
        "SELECT * FROM accepted UNION ALL SELECT * FROM copied UNION ALL SELECT * FROM valued",
        ["a@x|2"; 3],
    )
}

fn events_from_mysql_are_exempt_outside_a_copy() -> Case {
    let mapping = format!("{{ {UPSERT}, rows = 'value.data', unknown_fields = 'ignore' }}");
    let events = |topic: &str, envelope: &str| {
        [("ab", 1), ("AB", 2)]
            .map(|(k, n)| kv(&key(k), &format!(r#"{{{envelope},"data":[{{"n":{n}}}]}}"#)).at(topic, 0))
    };
    Case::variants(VARIANT, &["canal", "debezium", "maxwell", "other"].map(|name| (name, &*mapping)), &[])
        .records(events("canal", r#""database":"d","table":"t","type":"UPDATE","isDdl":false"#))
        .records(events("debezium", r#""source":{"connector":"mysql"}"#))
        .records(events("maxwell", r#""database":"d","table":"t","type":"update","ts":7"#))
        .records(events("other", r#""table":"t","type":"update","ts":7"#))
        .bad([bad_at("other", 1)])
        .rows(
            "SELECT * FROM canal UNION ALL SELECT * FROM debezium UNION ALL SELECT * FROM maxwell",
            ["ab|2"; 3],
        )
}
