//! Unsuitable tables and keys are refused at startup, with a message that names the object and the fix.

use oncesink::{Reason, SinkError};

use crate::fixture::Fixture;

#[tokio::test]
async fn unsuitable_tables_are_refused_on_sqlite() {
    let fixture = Fixture::new(
        "CREATE TABLE plain (id INTEGER PRIMARY KEY AUTOINCREMENT);
         CREATE VIEW looks AS SELECT * FROM plain;
         CREATE VIRTUAL TABLE words USING fts5 (word);
         CREATE TABLE ignoring (id INTEGER PRIMARY KEY ON CONFLICT IGNORE);
         CREATE TABLE replacing (id INTEGER, n INTEGER, UNIQUE (id, n) on conflict replace);
         CREATE TABLE rolling (id INTEGER NOT NULL ON CONFLICT ROLLBACK);
         CREATE TABLE failing (id INTEGER PRIMARY KEY ON CONFLICT FAIL)",
    )
    .await;

    for (table, expected) in [
        ("looks", "table looks is a view; name its underlying table"),
        ("words", "table words is a virtual table, whose rows may not commit together"),
        ("words_data", "table words_data is a part of a virtual table"),
        ("sqlite_sequence", "table sqlite_sequence is an internal SQLite table"),
        ("ignoring", "table ignoring is declared with ON CONFLICT IGNORE, so rows would be lost silently"),
        ("replacing", "declared with ON CONFLICT REPLACE"),
        ("rolling", "declared with ON CONFLICT ROLLBACK"),
    ] {
        let refusal = fixture.refusal("{}", table).await;
        assert!(refusal.contains(expected), "{table}: {refusal}");
    }

    for table in ["plain", "failing"] {
        fixture.open("{}", &[table]).await.unwrap();
    }
}

#[tokio::test]
async fn key_needs_a_unique_index_with_binary_collation_on_sqlite() {
    let fixture = Fixture::new(
        "CREATE TABLE t (
             id INTEGER PRIMARY KEY, plain TEXT, part TEXT, folded TEXT, trimmed TEXT, lowered TEXT, a TEXT, b TEXT COLLATE NOCASE, twice TEXT,
             j JSON, odd GEOMETRY, plain_not_unique TEXT);
         CREATE UNIQUE INDEX k1 ON t (plain);
         CREATE UNIQUE INDEX k2 ON t (part) WHERE part > '';
         CREATE UNIQUE INDEX k3 ON t (folded COLLATE NOCASE);
         CREATE UNIQUE INDEX k4 ON t (trimmed COLLATE RTRIM);
         CREATE UNIQUE INDEX k5 ON t (lower(lowered));
         CREATE UNIQUE INDEX k6 ON t (a, b COLLATE BINARY);
         CREATE UNIQUE INDEX k7 ON t (twice);
         CREATE UNIQUE INDEX k8 ON t (twice COLLATE NOCASE);
         CREATE UNIQUE INDEX k9 ON t (j);
         CREATE UNIQUE INDEX k10 ON t (odd);
         CREATE INDEX k11 ON t (plain_not_unique)",
    )
    .await;
    let upsert = |key: &str| {
        format!(r#"{{"table":{{"mode":"upsert","key":[{key}],"key_from":"value","delete":"none"}}}}"#)
    };

    for key in ["\"id\"", "\"plain\"", "\"a\",\"b\"", "\"b\",\"a\""] {
        fixture.open(&upsert(key), &["t"]).await.unwrap();
    }

    for (key, expected) in [
        ("\"part\"", "key = (part): table t has no unique index on exactly these columns"),
        ("\"folded\"", "has collation NOCASE, which treats different strings as the same key"),
        ("\"trimmed\"", "has collation RTRIM"),
        ("\"lowered\"", "no unique index on exactly these columns"),
        ("\"a\"", "(a, b) and 5 more)"),
        ("\"twice\"", "has collation NOCASE"),
        ("\"j\"", "key column t.j is JSON"),
        ("\"odd\"", "key column t.odd is GEOMETRY"),
        (
            "\"plain_not_unique\"",
            "CREATE UNIQUE INDEX \"t_plain_not_unique_key\" ON \"t\" (\"plain_not_unique\")",
        ),
        ("\"rowid\"", "table t has no column \"rowid\""),
    ] {
        let refusal = fixture.refusal(&upsert(key), "t").await;
        assert!(refusal.contains(expected), "{key}: {refusal}");
    }
}

#[tokio::test]
async fn unsupported_type_is_reported_only_if_a_record_has_a_value_on_sqlite() {
    let fixture = Fixture::new("CREATE TABLE t (id INTEGER, s STRING, a ANY, p POINT DEFAULT 'x')").await;
    fixture.put("{}", &[r#"{"id":1}"#, r#"{"id":2,"p":null}"#]).await.unwrap();

    let bad = fixture.bad("{}", &[r#"{"s":"007"}"#, r#"{"a":"007"}"#, r#"{"p":[1,2]}"#]).await;
    let messages: Vec<_> = bad.iter().map(|bad| bad.message.as_str()).collect();
    assert_eq!(
        messages,
        [
            "field \"s\": column t.s STRING is of a type that this version does not write: in such a column, SQLite converts numeric text to a number, so \"007\" would be stored as 7. Declare the column as TEXT or without a type, or as ANY in a STRICT table",
            "field \"a\": column t.a ANY is of a type that this version does not write: in such a column, SQLite converts numeric text to a number, so \"007\" would be stored as 7. Declare the column as TEXT or without a type, or as ANY in a STRICT table",
            "field \"p\": column t.p POINT is of a type that this version does not write",
        ]
    );
    assert!(bad.iter().all(|bad| bad.reason == Reason::WrongType));
    assert_eq!(fixture.rows("SELECT id || coalesce(p, '-') FROM t").await, ["1x", "2-"]);
}

#[tokio::test]
async fn generated_column_ignores_its_field_and_cannot_be_mapped_on_sqlite() {
    let fixture = Fixture::new(
        "CREATE TABLE t (id INTEGER, twice INTEGER AS (id * 2) VIRTUAL NOT NULL, thrice INTEGER AS (id * 3) STORED)",
    )
    .await;
    fixture.put("{}", &[r#"{"id":1,"twice":"whatever","thrice":{}}"#]).await.unwrap();
    assert_eq!(fixture.rows("SELECT id || twice || thrice FROM t").await, ["123"]);

    let refusal = fixture.refusal(r#"{"table":{"columns":{"twice":"value.x"}}}"#, "t").await;
    assert!(refusal.contains("columns.twice: the column is computed by the database"), "{refusal}");
}

#[tokio::test]
async fn as_option_must_suit_the_column_type_on_sqlite() {
    let fixture = Fixture::new("CREATE TABLE t (n INTEGER, d DATE, b BLOB, x TEXT)").await;
    for (column, reading) in [("n", "epoch-ms"), ("d", "hex"), ("b", "json-text"), ("x", "base64")] {
        let config = format!(r#"{{"table":{{"columns":{{"{column}":{{"as":"{reading}"}}}}}}}}"#);
        let refusal = fixture.refusal(&config, "t").await;
        assert!(
            refusal.contains(&format!("as = \"{reading}\" cannot be used for column t.{column}")),
            "{refusal}"
        );
    }
}

#[tokio::test]
async fn existing_rows_are_reported_only_in_insert_mode_on_sqlite() {
    let fixture = Fixture::new(
        "CREATE TABLE t (id INTEGER PRIMARY KEY); CREATE TABLE e (id INTEGER); INSERT INTO t VALUES (1)",
    )
    .await;
    let upsert = r#"{"table":{"mode":"upsert","key":["id"],"delete":"none"}}"#;

    for (config, topic, holds) in [("{}", "t", true), ("{}", "e", false), (upsert, "t", false)] {
        let sink = fixture.open(config, &[topic]).await.unwrap();
        let mut tx = fixture.begin().await;
        let found: Result<bool, SinkError> = sink.holds_rows(&mut tx, topic).await;
        assert_eq!(found.unwrap(), holds, "{config} {topic}");
    }
}
