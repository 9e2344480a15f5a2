//! Unsuitable tables and keys are refused at startup, with a message that names the object and the fix.

use oncesink::{Reason, SinkError};

use crate::fixture::{Fixture, failure};

fn upsert(key: &str) -> String {
    format!(r#"{{"table":{{"mode":"upsert","key":[{key}],"key_from":"value","delete":"none"}}}}"#)
}

#[tokio::test]
async fn views_and_non_transactional_tables_are_refused_on_mysql() {
    let fixture = Fixture::new(
        "unfit",
        "CREATE TABLE plain (id int);
         CREATE VIEW looks AS SELECT * FROM plain;
         CREATE TABLE old (id int) ENGINE = MyISAM;
         CREATE TABLE passing (id int) ENGINE = MEMORY;
         CREATE TABLE parts (id int) PARTITION BY HASH (id) PARTITIONS 2",
    )
    .await;
    let name = fixture.database.name();

    for (table, expected) in [
        ("looks", "is a view; name its underlying table".to_owned()),
        (
            "old",
            format!(
                "uses MyISAM, so its rows are not committed and rolled back together with the offsets. Run: ALTER TABLE `{name}`.`old` ENGINE = InnoDB"
            ),
        ),
        ("passing", "uses MEMORY".to_owned()),
    ] {
        let refusal = fixture.refusal("{}", table).await;
        assert!(refusal.contains(&format!("table {name}.{table} {expected}")), "{table}: {refusal}");
    }

    for table in ["plain", "parts"] {
        fixture.open("{}", &[table]).await.unwrap();
    }
}

/// The rows that such a trigger writes would survive a rollback.
#[tokio::test]
async fn trigger_that_writes_to_a_non_transactional_table_is_refused_on_mysql() {
    for (engine, event, body, refused) in [
        ("MyISAM", "INSERT", "INSERT INTO log VALUES (NEW.id)", true),
        ("MyISAM", "INSERT", "UPDATE log SET id = NEW.id", true),
        ("MEMORY", "INSERT", "DELETE FROM log", true),
        ("MyISAM", "INSERT", "CALL note(NEW.id)", true),
        ("MyISAM", "INSERT", "INSERT INTO other VALUES (NEW.id)", true),
        ("MyISAM", "INSERT", "BEGIN SET @a = 'can''t'; INSERT INTO log VALUES (1); END", true),
        ("MyISAM", "INSERT", "SET @a = 'can''t INSERT INTO log'", false),
        ("MyISAM", "UPDATE", "INSERT INTO log VALUES (NEW.id)", false),
        ("MyISAM", "INSERT", "SET NEW.id = (SELECT count(*) FROM log)", false),
        ("InnoDB", "INSERT", "INSERT INTO log VALUES (NEW.id)", false),
    ] {
        let fixture = Fixture::new(
            "lasting",
            &format!(
                "CREATE TABLE t (id int); CREATE TABLE other (id int); CREATE TABLE log (id int) ENGINE = {engine};
                 CREATE PROCEDURE note(n int) BEGIN SET @a = 'it''s'; INSERT INTO log VALUES (n); END;
                 CREATE TRIGGER onwards AFTER INSERT ON other FOR EACH ROW
                     BEGIN SET @a = 'it''s'; INSERT INTO log VALUES (NEW.id); END;
                 CREATE TRIGGER g BEFORE {event} ON t FOR EACH ROW {body}"
            ),
        )
        .await;
        if !refused {
            fixture.open("{}", &["t"]).await.unwrap_or_else(|error| panic!("{engine} {body}: {error}"));
            continue;
        }
        let refusal = fixture.refusal("{}", "t").await;
        let name = fixture.database.name();
        for part in [
            format!("table {name}.t has a trigger, g, that writes to {name}.log"),
            format!("uses {engine}"),
            format!("ALTER TABLE `{name}`.`log` ENGINE = InnoDB"),
        ] {
            assert!(refusal.contains(&part), "{engine} {body}: {part} in {refusal}");
        }
    }
}

#[tokio::test]
async fn a_key_needs_an_index_on_exactly_its_columns_on_mysql() {
    let fixture = Fixture::new(
        "keys",
        "CREATE TABLE t (
             id int PRIMARY KEY, plain varchar(20) NOT NULL, part varchar(20), a int, b varchar(20), j json, p point, not_unique int,
             UNIQUE INDEX k1 (plain), UNIQUE INDEX k2 (part(5)), UNIQUE INDEX k3 (a, b), INDEX k4 (not_unique))",
    )
    .await;

    for (key, expected) in [
        (
            "\"part\"",
            "has no unique index on exactly these columns, without a prefix length (it has PRIMARY (id), k1 (plain), k2 (part, prefix only), k3 (a, b))",
        ),
        ("\"a\"", "has no unique index on exactly these columns"),
        ("\"not_unique\"", "ADD UNIQUE INDEX (`not_unique`)"),
        ("\"j\"", ".j is json: oncesink cannot tell reliably whether two values of this type are equal"),
        ("\"p\"", ".p is point"),
        ("\"ID\"", "has no column \"ID\""),
    ] {
        let refusal = fixture.refusal(&upsert(key), "t").await;
        assert!(refusal.contains(expected), "{key}: {refusal}");
    }
}

#[tokio::test]
async fn another_unique_index_can_be_accepted_by_name_on_mysql() {
    let fixture = Fixture::new(
        "accepted",
        "CREATE TABLE t (id int PRIMARY KEY, code varchar(20), n int, UNIQUE INDEX by_code (code), UNIQUE INDEX wider (id, n));
         INSERT INTO t VALUES (1, 'a', 1)",
    )
    .await;
    let keys = r#""key":["id"],"key_from":"value""#;
    let at = |mode: &str, more: &str| format!(r#"{{"table":{{"mode":"{mode}",{keys}{more}}}}}"#);
    let delete = r#","delete":"none""#;
    for mode in ["upsert", "insert-ignore"] {
        let more = if mode == "upsert" { delete } else { "" };
        let accepting = format!(r#"{more},"accept_unique_indexes":["by_code"]"#);
        fixture.open(&at(mode, &accepting), &["t"]).await.unwrap();
        let unknown = format!(r#"{more},"accept_unique_indexes":["by_code","by_cod"]"#);
        let refusal = fixture.refusal(&at(mode, &unknown), "t").await;
        assert!(
            refusal.contains(
                "has no unique index \"by_cod\" (it has PRIMARY (id), by_code (code), wider (id, n))"
            ),
            "{refusal}"
        );
    }

    // Once the index is accepted, a record with a new key updates the row that has the same code.
    let accepting = at("upsert", r#","delete":"none","accept_unique_indexes":["by_code"]"#);
    fixture.put(&accepting, &[r#"{"id":7,"code":"a","n":2}"#]).await.unwrap();
    assert_eq!(fixture.rows("SELECT concat(id, code, n) FROM t").await, ["1a2"]);

    // Updates and modes without a key do not need the option.
    fixture.open(&at("update", delete), &["t"]).await.unwrap();
    fixture.open("{}", &["t"]).await.unwrap();
    fixture.open(r#"{"table":{"mode":"insert-ignore"}}"#, &["t"]).await.unwrap();
    let keyless = r#"{"table":{"mode":"insert-ignore","accept_unique_indexes":["by_code"]}}"#;
    let refusal = fixture.refusal(keyless, "t").await;
    assert!(refusal.contains("or \"insert-ignore\" with a key"), "{refusal}");
}

#[tokio::test]
async fn unsupported_type_is_reported_only_if_a_record_has_a_value_on_mysql() {
    let fixture = Fixture::new("unknown", "CREATE TABLE t (id int, p point)").await;
    fixture.put("{}", &[r#"{"id":1}"#, r#"{"id":2,"p":null}"#]).await.unwrap();

    let bad = fixture.bad("{}", &[r#"{"p":[1,2]}"#]).await;
    assert!(bad[0].message.contains(".t.p point is of a type that this version does not write"), "{bad:?}");
    assert_eq!(bad[0].reason, Reason::WrongType);
}

#[tokio::test]
async fn generated_column_ignores_its_field_and_cannot_be_mapped_on_mysql() {
    let fixture = Fixture::new(
        "computed",
        "CREATE TABLE t (id int, twice int AS (id * 2) VIRTUAL, thrice int AS (id * 3) STORED)",
    )
    .await;
    fixture.put("{}", &[r#"{"id":1,"twice":"whatever","thrice":{}}"#]).await.unwrap();
    assert_eq!(fixture.rows("SELECT concat(id, twice, thrice) FROM t").await, ["123"]);

    let refusal = fixture.refusal(r#"{"table":{"columns":{"twice":"value.x"}}}"#, "t").await;
    assert!(refusal.contains("columns.twice: the column is computed by the database"), "{refusal}");
}

#[tokio::test]
async fn as_option_must_suit_the_column_type_on_mysql() {
    let fixture = Fixture::new("readings", "CREATE TABLE t (n int, d date, b blob, x text, y year)").await;
    for (column, reading) in
        [("n", "epoch-ms"), ("d", "hex"), ("b", "json-text"), ("x", "base64"), ("y", "epoch-s")]
    {
        let config = format!(r#"{{"table":{{"columns":{{"{column}":{{"as":"{reading}"}}}}}}}}"#);
        let refusal = fixture.refusal(&config, "t").await;
        assert!(refusal.contains(&format!("as = \"{reading}\" cannot be used for column")), "{refusal}");
    }
}

#[tokio::test]
async fn existing_rows_are_reported_only_in_insert_mode_on_mysql() {
    let fixture = Fixture::new(
        "holds",
        "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE e (id int); INSERT INTO t VALUES (1)",
    )
    .await;

    for (config, topic, holds) in
        [("{}", "t", true), ("{}", "e", false), (upsert("\"id\"").as_str(), "t", false)]
    {
        let sink = fixture.open(config, &[topic]).await.unwrap();
        let mut tx = fixture.begin().await;
        let found: Result<bool, SinkError> = sink.holds_rows(&mut tx, topic).await;
        assert_eq!(found.unwrap(), holds, "{config} {topic}");
    }
}

#[tokio::test]
async fn table_without_any_privilege_is_reported_with_its_grant_on_mysql() {
    let fixture =
        Fixture::new("hidden", "CREATE TABLE t (id int PRIMARY KEY); CREATE TABLE other (id int)").await;
    let (url, account) = fixture.database.unprivileged_account().await;
    fixture.database.execute_as_root(&format!("GRANT SELECT ON other TO {account}")).await;
    let config = r#"{"table":{"mode":"upsert","key":["id"],"delete":"tombstone"}}"#;

    let message = failure(fixture.open_at(&url, config, &["t"]).await.err().unwrap()).message;
    let (_, grant) = message.split_once("If the table exists, run: ").expect(&message);
    fixture.database.execute_as_root(grant).await;
    fixture.open_at(&url, config, &["t"]).await.unwrap();

    assert!(!fixture.refusal("{}", "nowhere").await.contains("GRANT"));
}

#[tokio::test]
async fn generated_key_column_is_named_as_generated_on_mysql() {
    let fixture =
        Fixture::new("generated_key", "CREATE TABLE t (n int, id int AS (n * 2) STORED UNIQUE)").await;
    let refusal = fixture.refusal(&upsert("\"id\""), "t").await;
    assert!(refusal.contains("key column id is generated by the database"), "{refusal}");
}

#[tokio::test]
async fn missing_privilege_is_reported_at_startup_on_mysql() {
    let fixture = Fixture::new("grants", "CREATE TABLE t (id int PRIMARY KEY, n int)").await;
    let (url, account) = fixture.database.unprivileged_account().await;
    let config = r#"{"table":{"mode":"upsert","key":["id"],"delete":"tombstone"}}"#;

    for (grants, lacks) in [
        ("SELECT", Some("GRANT INSERT, UPDATE ON")),
        ("SELECT, INSERT, UPDATE", Some("GRANT DELETE ON")),
        ("SELECT, INSERT, UPDATE, DELETE", None),
    ] {
        fixture.database.execute_as_root(&format!("GRANT {grants} ON t TO {account}")).await;
        match fixture.open_at(&url, config, &["t"]).await {
            Ok(_) => assert_eq!(lacks, None, "{grants}"),
            Err(error) => {
                let message = failure(error).message;
                assert!(message.contains(lacks.unwrap_or("nothing")), "{grants}: {message}");
                assert!(message.contains("does not let `"), "{message}");
            }
        }
    }
}
