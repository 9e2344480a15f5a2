//! A table with several unique indexes is written by the configured key only.

use oncesink::Reason;
use oncesink::sqlx::Executor;

use crate::fixture::{Fixture, batch, failure};

const ROWS: &str = "SELECT concat(id, email, n) FROM t ORDER BY id";

fn by_id(mode: &str, more: &str) -> String {
    format!(r#"{{"mode":"{mode}","key":["id"],"key_from":"value","delete":"none"{more}}}"#)
}

/// Returns a table whose key is the primary key, and one in which the server checks the key's index last.
async fn fixtures() -> [Fixture; 2] {
    let create = async |keys: &str| {
        let sql = format!(
            "CREATE TABLE t (id int NOT NULL, email varchar(9) NOT NULL, n int, UNIQUE by_email (email), {keys});
             INSERT INTO t (id, email, n) VALUES (1, 'a', 5), (2, 'b', 5)"
        );
        Fixture::new("indexes", &sql).await
    };
    [create("PRIMARY KEY (id)").await, create("number int AUTO_INCREMENT PRIMARY KEY, UNIQUE (id)").await]
}

#[tokio::test]
async fn a_conflict_on_another_index_is_a_bad_record_on_mysql() {
    let values = [
        r#"{"id":1,"email":"a","n":6}"#,
        r#"{"id":3,"email":"A","n":1}"#,
        r#"{"id":4,"email":"d","n":6}"#,
        r#"{"id":2,"email":"d","n":6}"#,
    ];
    for (table, rejected, first) in [
        (by_id("upsert", ""), vec![1, 3], "1a6"),
        (by_id("upsert", r#","newer":"n""#), vec![1, 3], "1a6"),
        (by_id("upsert", r#","columns":{"n":{"add":true}}"#), vec![1, 3], "1a11"),
        (by_id("insert-ignore", ""), vec![1], "1a5"),
    ] {
        for fixture in fixtures().await {
            let bad = fixture.search(&table, batch(&values)).await;
            assert_eq!(Vec::from_iter(bad.iter().map(|bad| bad.offset)), rejected, "{table}");
            for bad in bad {
                assert_eq!(
                    (bad.reason, bad.column.as_deref()),
                    (Reason::Unique, Some("by_email")),
                    "{table}"
                );
            }
            assert_eq!(fixture.rows(ROWS).await, [first, "2b5", "4d6"], "{table}");
        }
    }
}

#[tokio::test]
async fn a_record_that_leaves_its_row_unchanged_conflicts_with_no_other_on_mysql() {
    for table in [by_id("upsert", r#","newer":"n""#), by_id("insert-ignore", "")] {
        for fixture in fixtures().await {
            let records = batch(&[r#"{"id":3,"email":"c","n":1}"#, r#"{"id":2,"email":"a","n":4}"#]);
            assert!(fixture.search(&table, records).await.is_empty(), "{table}");
            assert_eq!(fixture.rows(ROWS).await, ["1a5", "2b5", "3c1"], "{table}");
        }
    }
}

#[tokio::test]
async fn a_row_that_is_committed_while_the_upsert_waits_is_not_overwritten_on_mysql() {
    for fixture in fixtures().await {
        let mut other = fixture.database.connection().await;
        other.execute("BEGIN; INSERT INTO t (id, email, n) VALUES (3, 'c', 5)").await.unwrap();
        let config = format!(r#"{{"table":{}}}"#, by_id("upsert", ""));
        let commit = async {
            let running =
                "information_schema.processlist WHERE db = database() AND info LIKE 'INSERT INTO `%'";
            while fixture.database.count(running).await == 0 {}
            other.execute("COMMIT").await.unwrap();
        };
        let commit = tokio::time::timeout(std::time::Duration::from_secs(30), commit);
        let (written, committed) =
            tokio::join!(fixture.put(&config, &[r#"{"id":4,"email":"c","n":9}"#]), commit);
        committed.unwrap();
        assert_eq!(failure(written.unwrap_err()).data.unwrap().reason, Reason::Unique);
        assert_eq!(fixture.rows(ROWS).await, ["1a5", "2b5", "3c5"]);
    }
}

#[tokio::test]
async fn only_an_accepted_index_leads_to_another_row_on_mysql() {
    let fixture = Fixture::new(
        "accepted",
        "CREATE TABLE t (id int PRIMARY KEY, email varchar(9), n int, UNIQUE by_email (email(1)), UNIQUE by_n (n));
         INSERT INTO t VALUES (1, 'a', 5)",
    )
    .await;
    let table = by_id("upsert", r#","accept_unique_indexes":["by_n"]"#);
    fixture.apply(&table, batch(&[r#"{"id":2,"email":"b","n":5}"#])).await;
    let bad = fixture.search(&table, batch(&[r#"{"id":3,"email":"bc","n":6}"#])).await;
    assert_eq!(bad[0].column.as_deref(), Some("by_email"));
    assert_eq!(fixture.rows(ROWS).await, ["1b5"]);
    let refusal =
        fixture.refusal(&format!(r#"{{"table":{}}}"#, table.replace("by_n", "by_email")), "t").await;
    assert!(refusal.contains("has a prefix or an expression"), "{refusal}");
}
