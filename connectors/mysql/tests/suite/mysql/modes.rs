//! Writing by key gives the same rows for every batch size and kind of statement.

use oncesink::sqlx::Executor;
use oncesink::{Reason, SinkError};

use crate::fixture::{Fixture, batch, failure, keyed};

const UPSERT: &str = r#"{"table":{"mode":"upsert","key":["id"],"key_from":"value","delete":"none"}}"#;
const BY_KEY: &str = r#"{"table":{"mode":"upsert","key":["id"],"delete":"tombstone"}}"#;
const UPDATE: &str = r#"{"table":{"mode":"update","key":["id"],"key_from":"value","delete":"none"}}"#;

/// Batch sizes that need statements of different lengths.
const SIZES: [i64; 6] = [1, 9, 10, 99, 500, 1234];

/// Formats the numbers as `(1),(2),...`, with `more` after each number.
fn numbers(numbers: impl Iterator<Item = i64>, more: &str) -> String {
    numbers.map(|number| format!("({number}{more})")).collect::<Vec<_>>().join(",")
}

#[tokio::test]
async fn every_row_is_written_once_whatever_the_size_on_mysql() {
    for rows in SIZES {
        let odd = numbers((1..2500).step_by(2), ", 0, 5");
        let fixture = Fixture::new(
            "sizes",
            &format!(
                "CREATE TABLE t (id bigint PRIMARY KEY, a bigint, b int DEFAULT 7);
                 CREATE TABLE child (id bigint, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE);
                 CREATE TABLE seen (op text);
                 INSERT INTO t VALUES {odd};
                 INSERT INTO child SELECT id FROM t;
                 CREATE TRIGGER i AFTER INSERT ON t FOR EACH ROW INSERT INTO seen VALUES ('INSERT');
                 CREATE TRIGGER u AFTER UPDATE ON t FOR EACH ROW INSERT INTO seen VALUES ('UPDATE');
                 CREATE TRIGGER d AFTER DELETE ON t FOR EACH ROW INSERT INTO seen VALUES ('DELETE');"
            ),
        )
        .await;
        let sink = fixture.open(UPSERT, &["t"]).await.unwrap();
        let values: Vec<_> = (1..=rows).rev().map(|id| format!(r#"{{"a":{id},"id":{id}}}"#)).collect();
        let written = fixture.write(&sink, &mut batch(&values)).await.unwrap();
        assert_eq!(written.total().records as i64, rows);
        let wrong = fixture
            .database
            .count(&format!("t WHERE NOT ((id <= {rows}) <=> (a = id)) OR b <> IF(id % 2 = 1, 5, 7)"))
            .await;
        assert_eq!(wrong, 0, "{rows}");
        assert_eq!(fixture.database.count("child").await, 1250, "no child row may be deleted");
        let odd = (rows + 1) / 2;
        let mut expected = vec![format!("UPDATE{odd}")];
        if rows > odd {
            expected.insert(0, format!("INSERT{}", rows - odd));
        }
        let seen = fixture.rows("SELECT concat(op, count(*)) FROM seen GROUP BY op ORDER BY 1").await;
        assert_eq!(seen, expected, "{rows}");
    }
}

#[tokio::test]
async fn composite_keys_match_their_rows_on_mysql() {
    let fixture = Fixture::new(
        "several",
        "CREATE TABLE t (n decimal(30,2), v text, day date, c varchar(9), b varbinary(4), PRIMARY KEY (c, day, n, b))",
    )
    .await;
    let keys = r#""key":["n","day","c","b"],"key_from":"value","columns":{"b":{"as":"hex"}}"#;
    // These numbers would be equal as doubles.
    let row = |nth: u32, v: u32| {
        format!(
            r#"{{"n":1234567890123456789012345{:03}.50,"day":"2026-01-{:02}","c":"x","b":"00ff","v":"{v}"}}"#,
            nth,
            nth / 100 + 1
        )
    };

    for (mode, v) in [("upsert", 1), ("upsert", 2), ("update", 3)] {
        let values: Vec<_> = (0..250).map(|nth| row(nth, v)).collect();
        let config = format!(r#"{{"table":{{"mode":"{mode}","delete":"none",{keys}}}}}"#);
        fixture.put(&config, &values).await.unwrap();
        let found = fixture.rows("SELECT concat(count(*), min(v), max(v)) FROM t").await;
        assert_eq!(found, [format!("250{v}{v}")], "{mode}");
    }

    let sink = fixture
        .open(
            r#"{"table":{"mode":"upsert","delete":"tombstone","key":["n","day","c","b"],"columns":{"b":{"as":"hex"}}}}"#,
            &["t"],
        )
        .await
        .unwrap();
    let keys: Vec<_> = (0..120).map(|nth| row(nth, 0).replace(r#","v":"0""#, "")).collect();
    let deletes: Vec<_> = keys.iter().map(|key| (key.as_str(), None)).collect();
    fixture.write(&sink, &mut keyed(&deletes)).await.unwrap();
    assert_eq!(
        fixture.rows("SELECT concat(count(*), ' ', min(n)) FROM t").await,
        ["130 1234567890123456789012345120.50"]
    );
}

#[tokio::test]
async fn an_update_names_the_records_without_a_row_and_changes_nothing_on_mysql() {
    let all = numbers(1..=120, ", 0, 'kept'");
    let fixture = Fixture::new(
        "missing",
        &format!(
            "CREATE TABLE t (id int PRIMARY KEY, a int, b varchar(9) NOT NULL); INSERT INTO t VALUES {all}"
        ),
    )
    .await;
    let sink = fixture.open(UPDATE, &["t"]).await.unwrap();
    let mut values: Vec<_> = (1..=99).map(|id| format!(r#"{{"id":{id},"a":{id}}}"#)).collect();

    // The second update changes nothing, but must still find its rows.
    for _ in 0..2 {
        fixture.write(&sink, &mut batch(&values)).await.unwrap();
    }
    let sum = "SELECT concat(count(*), ' ', sum(a), min(b), max(b)) FROM t";
    assert_eq!(fixture.rows(sum).await, ["120 4950keptkept"]);

    values.push(r#"{"id":5000,"a":1}"#.to_owned());
    values.insert(0, r#"{"id":5001}"#.to_owned());
    values.insert(0, r#"{"id":3}"#.to_owned());
    match fixture.write(&sink, &mut batch(&values)).await {
        Err(SinkError::Bad(bad)) => {
            let mut places: Vec<_> = bad.iter().map(|bad| (bad.offset, bad.reason)).collect();
            places.sort();
            assert_eq!(places, [(1, Reason::MissingRow), (101, Reason::MissingRow)]);
        }
        other => panic!("{other:?}"),
    }
    assert_eq!(fixture.rows(sum).await, ["120 4950keptkept"]);
}

#[tokio::test]
async fn an_update_before_a_delete_needs_its_row_on_mysql() {
    let fixture = Fixture::new(
        "before",
        "CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t VALUES (1, 0), (2, 0)",
    )
    .await;
    let sink = fixture
        .open(r#"{"table":{"mode":"update","key":["id"],"delete":"tombstone"}}"#, &["t"])
        .await
        .unwrap();

    let mut missed = keyed(&[("1", Some(r#"{"a":1}"#)), ("1", None), ("9", Some(r#"{"a":1}"#)), ("9", None)]);
    match fixture.write(&sink, &mut missed).await {
        Err(SinkError::Bad(bad)) => {
            assert_eq!(bad.iter().map(|bad| bad.offset).collect::<Vec<_>>(), [2]);
        }
        other => panic!("{other:?}"),
    }
    assert_eq!(fixture.database.count("t").await, 2);

    fixture.write(&sink, &mut keyed(&[("1", Some(r#"{"a":1}"#)), ("1", None)])).await.unwrap();
    assert_eq!(fixture.rows("SELECT concat(id, a) FROM t").await, ["20"]);
}

#[tokio::test]
async fn insert_ignore_ignores_only_duplicate_keys_on_mysql() {
    let fixture = Fixture::new(
        "ignored",
        "CREATE TABLE parent (id int PRIMARY KEY);
         CREATE TABLE t (id int PRIMARY KEY, code varchar(3) UNIQUE, n int CHECK (n > 0), p int, old varchar(9) CHARACTER SET cp1251,
                         at timestamp NULL DEFAULT '2001-01-01' ON UPDATE current_timestamp, FOREIGN KEY (p) REFERENCES parent (id));
         INSERT INTO t (id, code, n) VALUES (1, 'a', 1)",
    )
    .await;
    let any = r#"{"table":{"mode":"insert-ignore"}}"#;
    let by_id = r#"{"table":{"mode":"insert-ignore","key":["id"],"key_from":"value","accept_unique_indexes":["code"]}}"#;

    fixture
        .put(any, &[r#"{"id":1,"n":9}"#, r#"{"id":2,"code":"a","n":9}"#, r#"{"id":3,"n":3}"#])
        .await
        .unwrap();
    fixture.put(by_id, &[r#"{"id":1,"n":9}"#, r#"{"id":4,"n":4}"#]).await.unwrap();
    assert_eq!(
        fixture.rows("SELECT concat(id, ':', n, ' ', date(at)) FROM t ORDER BY id").await,
        ["1:1 2001-01-01", "3:3 2001-01-01", "4:4 2001-01-01"]
    );

    for (value, reason) in [
        (r#"{"id":5,"n":-1}"#, Reason::Check),
        (r#"{"id":5,"p":1}"#, Reason::ForeignKey),
        (r#"{"id":5,"old":"سلام"}"#, Reason::ServerData),
    ] {
        let error = failure(fixture.put(any, &[value]).await.unwrap_err());
        assert_eq!(error.data.unwrap().reason, reason, "{value}");
    }
    let bad = fixture.bad(any, &[r#"{"id":5,"code":"abcd"}"#]).await;
    assert_eq!(bad[0].reason, Reason::TooLong);

    // Of two conflicting records in a batch, the first is kept, even if they have different fields.
    fixture
        .put(any, &[r#"{"id":6,"code":"f"}"#, r#"{"id":7,"n":7,"code":"f"}"#, r#"{"id":6,"n":8}"#])
        .await
        .unwrap();
    assert_eq!(fixture.rows("SELECT concat_ws(':', id, code, n) FROM t WHERE id > 5").await, ["6:f"]);

    // Records without fields get the defaults, so the second one is a duplicate.
    let fixture = Fixture::new("defaults", "CREATE TABLE t (n int DEFAULT 5, id int DEFAULT 1 UNIQUE)").await;
    fixture.put(any, &["{}", "{}"]).await.unwrap();
    assert_eq!(fixture.rows("SELECT concat(id, n) FROM t").await, ["15"]);
    fixture.put("{}", &[r#"{"id":2}"#, r#"{"id":null}"#]).await.unwrap();
    assert_eq!(fixture.database.count("t").await, 3);
}

#[tokio::test]
async fn conflict_on_another_unique_index_does_not_delete_the_row_on_mysql() {
    let fixture = Fixture::new(
        "way",
        "CREATE TABLE t (id int PRIMARY KEY, code varchar(3) UNIQUE); INSERT INTO t VALUES (1, 'a'), (2, 'b')",
    )
    .await;
    for (config, value) in [(UPDATE, r#"{"id":2,"code":"a"}"#), ("{}", r#"{"id":3,"code":"a"}"#)] {
        let data = failure(fixture.put(config, &[value]).await.unwrap_err()).data.unwrap();
        assert_eq!(data.reason, Reason::Unique, "{value}");
        assert_eq!(fixture.rows("SELECT concat(id, code) FROM t ORDER BY id").await, ["1a", "2b"]);
    }
}

#[tokio::test]
async fn self_referencing_delete_cascades_in_record_order_on_mysql() {
    for (rule, expected) in [("CASCADE", vec!["3:-"]), ("SET NULL", vec!["2:-", "3:-"])] {
        let fixture = Fixture::new(
            "reach",
            &format!(
                "CREATE TABLE t (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES t (id) ON DELETE {rule});
                 INSERT INTO t VALUES (1, NULL), (3, NULL)"
            ),
        )
        .await;
        let sink = fixture.open(BY_KEY, &["t"]).await.unwrap();
        fixture.write(&sink, &mut keyed(&[("2", Some(r#"{"p":1}"#)), ("1", None)])).await.unwrap();
        let rows = fixture.rows("SELECT concat(id, ':', coalesce(p, '-')) FROM t ORDER BY id").await;
        assert_eq!(rows, expected, "{rule}");
    }
}

#[tokio::test]
async fn trigger_may_fill_a_missing_required_column_on_mysql() {
    let fixture = Fixture::new(
        "filled",
        "CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL);
         CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.n = COALESCE(NEW.n, 5)",
    )
    .await;
    fixture.put("{}", &[r#"{"id":1}"#, r#"{"id":2,"n":null}"#, r#"{"id":3,"n":3}"#]).await.unwrap();
    assert_eq!(fixture.rows("SELECT concat(id, n) FROM t ORDER BY id").await, ["15", "25", "33"]);
}

#[tokio::test]
async fn nulls_and_missing_fields_are_bad_where_nothing_else_fills_them_on_mysql() {
    let fixture = Fixture::new(
        "nulls",
        "CREATE TABLE t (id bigint AUTO_INCREMENT PRIMARY KEY, n int NOT NULL, e enum('a','b') NOT NULL, d int NOT NULL DEFAULT 4,
                         at timestamp NOT NULL DEFAULT current_timestamp)",
    )
    .await;

    let bad = fixture
        .bad(
            "{}",
            &[
                r#"{"e":"a"}"#,
                r#"{"n":1}"#,
                r#"{"n":1,"e":"a","d":null}"#,
                r#"{"n":1,"e":"a","at":null}"#,
                r#"{"n":1,"e":"a","id":null}"#,
                r#"{"n":1,"e":"a","id":0}"#,
            ],
        )
        .await;
    let found: Vec<_> =
        bad.iter().map(|bad| (bad.reason, bad.column.as_deref().unwrap_or_default())).collect();
    assert_eq!(
        found,
        [
            (Reason::MissingField, "n"),
            (Reason::MissingField, "e"),
            (Reason::NullInNotNull, "d"),
            (Reason::NullInNotNull, "at"),
            (Reason::NullInNotNull, "id"),
            (Reason::OutOfRange, "id"),
        ]
    );

    fixture.put("{}", &[r#"{"n":1,"e":"a"}"#, r#"{"id":9,"n":1,"e":"b","d":5}"#]).await.unwrap();
    assert_eq!(fixture.rows("SELECT concat(id, n, e, d) FROM t ORDER BY id").await, ["11a4", "91b5"]);
}

#[tokio::test]
async fn deletes_do_not_wait_for_locks_on_other_rows_on_mysql() {
    for rows in [12, 5000] {
        let fixture = Fixture::new(
            "apart",
            &format!(
                "CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES {}",
                numbers(1..=rows, ", 0")
            ),
        )
        .await;
        let sink = fixture.open(BY_KEY, &["t"]).await.unwrap();
        let mut holder = fixture.database.connection().await;
        holder.execute("BEGIN").await.unwrap();
        holder.execute("UPDATE t SET n = 1 WHERE id IN (1, 12)").await.unwrap();
        let keys: Vec<_> = (2..12).chain(9000..9200).map(|id| id.to_string()).collect();
        let deletes: Vec<_> = keys.iter().map(|key| (key.as_str(), None)).collect();
        fixture.write(&sink, &mut keyed(&deletes)).await.unwrap();
        holder.execute("COMMIT").await.unwrap();
        assert_eq!(fixture.database.count("t").await, rows - 10, "{rows}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn two_writers_of_the_same_keys_do_not_deadlock_whatever_the_order_of_their_records_on_mysql() {
    const ROUNDS: usize = 20;
    let fixture = Fixture::new(
        "orders",
        &format!(
            "CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t VALUES {}",
            numbers(0..400, ", 0")
        ),
    )
    .await;
    let upserts = fixture.open(UPSERT, &["t"]).await.unwrap();
    let updates = fixture.open(UPDATE, &["t"]).await.unwrap();

    let write = |up: bool| {
        let (fixture, upserts, updates) = (&fixture, &upserts, &updates);
        async move {
            let mut deadlocks = 0;
            for round in 0..ROUNDS {
                // The writers list the keys in opposite orders, so each could hold rows that the other needs.
                let ids = (0..400).map(|nth| if up { nth } else { 399 - nth });
                let values: Vec<_> = ids.map(|id| format!(r#"{{"id":{id},"a":{round}}}"#)).collect();
                let sink = if round % 4 == 3 { updates } else { upserts };
                // A lock wait timeout is not a deadlock, and is simply retried.
                while let Err(error) = fixture.write(sink, &mut batch(&values)).await {
                    let failure = failure(error);
                    deadlocks += u32::from(failure.sql_state.as_deref() == Some("40001"));
                    assert!(failure.message.contains("error 1205") || deadlocks > 0, "{failure}");
                }
            }
            deadlocks
        }
    };

    let deadlocks = tokio::join!(write(true), write(false));
    assert_eq!(deadlocks, (0, 0));
    assert_eq!(fixture.database.count(&format!("t WHERE a = {}", ROUNDS - 1)).await, 400);
}

/// Writers cannot deadlock if all of them lock rows in the same order. A write that times out at a locked row
/// keeps its earlier locks, which shows that order.
#[tokio::test]
async fn rows_are_locked_in_the_order_of_their_keys_on_mysql() {
    let ddl =
        format!("CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t VALUES {}", numbers(1..6, ", 0"));
    let fixture = Fixture::new("lock_order", &ddl).await;
    let sink = fixture.open(UPSERT, &["t"]).await.unwrap();
    let mut blocker = fixture.database.connection().await;
    blocker.execute("BEGIN; UPDATE t SET a = 2 WHERE id = 3").await.unwrap();

    let mut descending = batch(&[5, 4, 3, 2, 1].map(|id| format!(r#"{{"id":{id},"a":1}}"#)));
    descending.set_encoded(sink.encode(&descending).unwrap());
    let mut tx = fixture.begin().await;
    tx.sql().execute("SET SESSION innodb_lock_wait_timeout = 1").await.unwrap();
    let failure = failure(sink.write(&mut tx, &descending).await.unwrap_err());
    assert!(failure.message.contains("error 1205"), "{failure}");
    assert_eq!(fixture.rows("SELECT id FROM t ORDER BY id FOR UPDATE SKIP LOCKED").await, ["4", "5"]);
}
