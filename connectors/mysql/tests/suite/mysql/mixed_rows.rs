//! Rows that share a statement have the same effect as if each had its own.

use oncesink::{Class, Reason};

use crate::fixture::{Fixture, batch, failure, keyed};

fn by_id(mode: &str, more: &str) -> String {
    format!(r#"{{"mode":"{mode}","key":["id"],"key_from":"value","delete":"none"{more}}}"#)
}

/// Returns a query for the numbers `n` from 1 to `count`.
fn series(count: usize) -> String {
    format!(
        "JSON_TABLE(concat('[0', repeat(',0', {}), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) AS n",
        count - 1
    )
}

#[tokio::test]
async fn an_omitted_column_gets_its_default_or_keeps_its_value_on_mysql() {
    // With the longer text, the values are bound as parameters.
    for (mode, length) in [("upsert", 1), ("upsert", 200_000), ("update", 1)] {
        let fixture = Fixture::new(
            "omitted",
            &format!(
                "CREATE TABLE t (id int PRIMARY KEY, next int DEFAULT (b + 1), a int DEFAULT 7, b int, pad longtext,
                                 changed timestamp NULL DEFAULT '2001-01-01' ON UPDATE current_timestamp);
                 INSERT INTO t (id, a, b) SELECT n, 1, 1 FROM {}",
                series(500)
            ),
        )
        .await;
        let fields = [
            r#""a":2"#,
            r#""b":3"#,
            r#""a":null"#,
            r#""b":5"#,
            r#""next":9"#,
            r#""changed":"2002-01-01T00:00:00Z""#,
        ];
        let pad = "x".repeat(length);
        let firsts = if mode == "upsert" { vec![1, 601] } else { vec![1] };
        let rows = firsts.into_iter().flat_map(|first| fields.iter().zip(first..));
        let values = rows.map(|(field, id)| format!(r#"{{"id":{id},{field},"pad":"{pad}"}}"#));
        fixture.apply(&by_id(mode, ""), batch(&Vec::from_iter(values))).await;
        let found = fixture
            .rows(
                "SELECT concat_ws(' ', ifnull(a, '-'), ifnull(b, '-'), ifnull(next, '-'), least(year(changed), 2020))
                   FROM t WHERE pad IS NOT NULL ORDER BY id",
            )
            .await;
        assert_eq!(
            found[..6],
            ["2 1 2 2020", "1 3 2 2020", "- 1 2 2020", "1 5 2 2020", "1 1 9 2020", "1 1 2 2002"]
        );
        if mode == "upsert" {
            assert_eq!(
                found[6..],
                ["2 - - 2001", "7 3 4 2001", "- - - 2001", "7 5 6 2001", "7 - 9 2001", "7 - - 2002"]
            );
        }
    }
}

#[tokio::test]
async fn each_update_of_a_statement_has_its_own_version_on_mysql() {
    for kind in ["bigint", "decimal(30,2)", "varchar(20)"] {
        let sql = format!(
            "CREATE TABLE t (id int PRIMARY KEY, v {kind}, a int, b int); INSERT INTO t SELECT n, 10, 0, 0 FROM {}",
            series(2000)
        );
        let fixture = Fixture::new("versions", &sql).await;
        let table = by_id("update", r#","newer":"v""#);
        let row = |id: usize| format!(r#"{{"id":{id},"v":{},"{}":{id}}}"#, 9 + id % 3, ["a", "b"][id % 2]);
        let bad = fixture.search(&table, batch(&Vec::from_iter((1..=150).chain([3000]).map(row)))).await;
        assert_eq!(
            Vec::from_iter(bad.iter().map(|bad| (bad.offset, bad.reason))),
            [(150, Reason::MissingRow)]
        );
        fixture.apply(&table, batch(&Vec::from_iter((1..=150).map(row)))).await;
        let wrong =
            "t WHERE IF(id % 2, b, a) <> IF(id <= 150 AND id % 3 > 0, id, 0) OR IF(id % 2, a, b) <> 0";
        assert_eq!(fixture.database.count(wrong).await, 0, "{kind}");
    }
}

#[tokio::test]
async fn lists_of_keys_of_every_type_find_their_rows_on_mysql() {
    type Key = fn(usize) -> String;
    let kinds: [(&str, Key); 10] = [
        ("bigint unsigned", |n| (u64::MAX - n as u64).to_string()),
        ("decimal(30,2)", |n| format!("1234567890123456789012345{n:03}.5")),
        ("float", |n| format!("{n}.1")),
        ("double(10,2)", |n| format!("{n}.07")),
        ("bit(64)", |n| (n * 49).to_string()),
        ("year", |n| (1901 + n).to_string()),
        ("time(3)", |n| format!("\"-{n:03}:00:00.5\"")),
        ("timestamp(6)", |n| format!("\"2026-01-01T00:00:00.{n:06}Z\"")),
        ("varchar(20) CHARACTER SET latin1", |n| format!("\"é'; -- {n}\"")),
        ("char(20) CHARACTER SET utf16", |n| format!("\"😀{n}\"")),
    ];
    for (kind, key) in kinds {
        let fixture =
            Fixture::new("lists", &format!("CREATE TABLE t (id {kind} PRIMARY KEY, a int, b int)")).await;
        let row = |n: usize, column: &str| format!(r#"{{"id":{},"{column}":{n}}}"#, key(n));
        let upserts = Vec::from_iter((0..250).map(|n| row(n, ["a", "b"][n % 2])));
        fixture.apply(&by_id("upsert", ""), batch(&upserts)).await;
        let updates = Vec::from_iter((0..10).map(|n| row(n, ["b", "a"][n % 2])));
        fixture.apply(&by_id("update", ""), batch(&updates)).await;
        let keys = Vec::from_iter((0..6).map(key));
        let deletes = Vec::from_iter(keys.iter().map(|key| (key.as_str(), None)));
        fixture.apply(r#"{"mode":"upsert","key":["id"],"delete":"tombstone"}"#, keyed(&deletes)).await;
        assert_eq!(
            fixture.rows("SELECT a FROM t WHERE a = b ORDER BY a").await,
            ["6", "7", "8", "9"],
            "{kind}"
        );
        assert_eq!(fixture.database.count("t").await, 244, "{kind}");
    }
}

#[tokio::test]
async fn an_invalid_stored_value_in_an_omitted_column_does_not_make_a_record_bad_on_mysql() {
    let fixture = Fixture::new(
        "invalid",
        "SET sql_mode = ''; CREATE TABLE t (id int PRIMARY KEY, a int, day date);
         INSERT INTO t VALUES (1, 0, '0000-00-00'), (2, 0, '0000-00-00')",
    )
    .await;
    let records = batch(&[r#"{"id":1,"a":1}"#, r#"{"id":2,"day":"2026-01-01"}"#]);
    assert!(fixture.search(&by_id("upsert", ""), records).await.is_empty());
    assert_eq!(
        fixture.rows("SELECT concat(a, ' ', day) FROM t ORDER BY id").await,
        ["1 0000-00-00", "0 2026-01-01"]
    );
}

#[tokio::test]
async fn a_new_trigger_is_noticed_and_fires_in_the_order_of_the_records_on_mysql() {
    let sql = format!(
        "CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t SELECT n, 0 FROM {};
         CREATE TABLE fired (nth int AUTO_INCREMENT PRIMARY KEY, id int)",
        series(2000)
    );
    let fixture = Fixture::new("new_trigger", &sql).await;
    let table = by_id("update", "");
    let sink = fixture.open(&format!(r#"{{"table":{table}}}"#), &["t"]).await.unwrap();
    let trigger = "CREATE TRIGGER note AFTER UPDATE ON t FOR EACH ROW INSERT INTO fired (id) VALUES (NEW.id)";
    fixture.database.execute(trigger).await;
    let ids = ["9", "3", "7", "1", "8"];
    let records = ids.map(|id| format!(r#"{{"id":{id},"a":1}}"#));
    let error = fixture.write(&sink, &mut batch(&records)).await.unwrap_err();
    assert_eq!(failure(error).class, Class::StaleCatalog);
    fixture.apply(&table, batch(&records)).await;
    assert_eq!(fixture.rows("SELECT id FROM fired ORDER BY nth").await, ids);
}
