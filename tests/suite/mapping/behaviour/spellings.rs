//! A copy into MySQL never lets its collation merge two keys of another kind of database.

use super::case::{BadAt, Case, Rec, kv, tombstone};

cases!(
    another_spelling_is_bad only mysql "other databases refuse a key with such a collation",
    every_kind_of_statement_compares_spellings only mysql "other databases refuse a key with such a collation",
    only_the_padding_of_char_is_ignored only mysql "other databases refuse a key with such a collation",
    a_mysql_source_is_exempt only mysql "other databases refuse a key with such a collation",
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
        .advice(["Give the key column k the collation utf8mb4_"])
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
