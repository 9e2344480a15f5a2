//! A connector's misuse of a transaction is refused or detected, and never stores its offsets.

use std::time::Duration;

use futures_util::TryStreamExt;
use oncesink::mysql::{Mysql, Tx};
use oncesink::store::Store;
use oncesink::{Class, CommitFailure, Failure, Statements};
use oncesink_test_support::eventually;
use sqlx::{AssertSqlSafe, Executor, MySqlConnection};

use super::{DEADLINE, StoreFixture};

/// Runs the guard and commits, as the framework does. A failure comes with the transaction if that is still
/// open.
async fn guard_and_commit(store: &Mysql, mut tx: Tx) -> Result<(), (Failure, Option<Tx>)> {
    if let Err(failure) = store.guard(&mut tx).await {
        return Err((failure, Some(tx)));
    }
    match store.commit(tx).await {
        Ok(_) => Ok(()),
        Err(CommitFailure::RolledBack(failure)) => Err((failure, None)),
        Err(CommitFailure::InDoubt(failure)) => panic!("the commit is in doubt: {failure}"),
    }
}

/// Asserts that the transaction cannot commit, that the failure is fatal and contains `expected_text`, and
/// that neither rows nor offset were stored.
async fn assert_commit_refused(fixture: &StoreFixture, store: &Mysql, tx: Tx, expected_text: &str) {
    let (failure, tx) = guard_and_commit(store, tx).await.expect_err("the commit should be refused");
    assert_eq!(failure.class, Class::Fatal, "{failure}");
    assert!(failure.message.contains(expected_text), "{failure}");

    if let Some(tx) = tx {
        drop(store.rollback(tx).await);
    }
    assert_eq!(fixture.offset_and_row_count().await, (10, 0), "{failure}");
}

#[tokio::test]
async fn hook_cannot_run_ddl_or_end_the_transaction() {
    let fixture = StoreFixture::with_rows("guard_ended", 1).await;
    let store = fixture.store();

    for sql in [
        "CREATE TABLE more (n int)",
        "TRUNCATE TABLE items",
        "ALTER TABLE items ADD COLUMN x int",
        "COMMIT",
        "ROLLBACK",
        "BEGIN",
        "SET autocommit = 1",
        "LOCK TABLES items WRITE",
        "COMMIT; SAVEPOINT oncesink_x",
    ] {
        let mut tx = fixture.begin_and_advance(&store, Statements::Foreign).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        let failure = Failure::from(tx.sql().execute(sql).await.expect_err(sql));
        assert_eq!(failure.class, Class::Fatal, "{sql}: {failure}");
        assert!(failure.message.contains("must not end the sink's transaction"), "{sql}: {failure}");
        assert_commit_refused(&fixture, &store, tx, "the connector swallowed an error").await;
        assert_eq!(fixture.offset_and_row_count().await, (10, 0), "{sql}");
    }
}

#[tokio::test]
async fn ignored_error_prevents_the_commit() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_swallowed", 1).await;
        let store = fixture.store();
        let mut tx = fixture.begin_and_advance(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        tx.sql().execute("INSERT INTO items VALUES (2), (1)").await.unwrap_err();
        assert_commit_refused(&fixture, &store, tx, "the connector swallowed an error").await;

        // The same holds for an error that follows a first row, comes from a stream, or occurs when a
        // statement is prepared.
        fixture
            .schema
            .execute("CREATE PROCEDURE late() BEGIN SELECT 1; INSERT INTO items VALUES (3), (3); END")
            .await;
        let mut tx = fixture.begin_and_advance(&store, statements).await;
        tx.sql().fetch_one("CALL late()").await.unwrap_err();
        assert_commit_refused(&fixture, &store, tx, "the connector swallowed an error").await;

        let mut tx = fixture.begin_and_advance(&store, statements).await;
        let rows: Result<Vec<_>, _> = sqlx::query("CALL late()").fetch(tx.sql()).try_collect().await;
        rows.unwrap_err();
        assert_commit_refused(&fixture, &store, tx, "the connector swallowed an error").await;

        let mut tx = fixture.begin_and_advance(&store, statements).await;
        sqlx::query("SELECT absent FROM items WHERE n = ?").bind(1).fetch_all(tx.sql()).await.unwrap_err();
        assert_commit_refused(&fixture, &store, tx, "the connector swallowed an error").await;
    }
}

/// IGNORE may skip duplicate keys, but must not hide any other error.
#[tokio::test]
async fn data_error_hidden_by_ignore_is_still_a_bad_record() {
    let fixture = StoreFixture::with_rows("guard_ignore", 1).await;

    let dates =
        "CREATE TABLE dates (n int PRIMARY KEY, taken datetime, few tinyint, brief varchar(3), item bigint,
                     FOREIGN KEY (item) REFERENCES items (n)) ENGINE = InnoDB";
    fixture.schema.execute(dates).await;
    let store = fixture.store();

    for (row, column) in [
        ("2, '2026-02-30 00:00:00', 1, 'abc', NULL", Some("taken")),
        ("2, 'secret', 1, 'abc', NULL", Some("taken")),
        ("2, '2026-02-28 00:00:00', 300, 'abc', NULL", Some("few")),
        ("2, '2026-02-28 00:00:00', 1, 'secret', NULL", Some("brief")),
        ("2, '2026-02-28 00:00:00', 1, 'abc', 77", Some("dates_ibfk_1")),
    ] {
        let mut tx = fixture.begin_and_advance(&store, Statements::Foreign).await;

        // The bad row follows many duplicates, each of which raises a warning. That is more than MariaDB
        // keeps by default. On MySQL it stays below the default of 1024, which an ordinary account cannot
        // raise.
        let duplicates: Vec<String> = (0..if fixture.is_mariadb().await { 1100 } else { 900 })
            .map(|_| "(1, NULL, 1, 'abc', NULL)".to_owned())
            .collect();
        let insert = format!("INSERT IGNORE INTO dates VALUES {}, ", duplicates.join(", "));
        sqlx::query(AssertSqlSafe(format!("{insert}(?, NULL, 1, 'abc', NULL)")))
            .bind(2)
            .execute(tx.sql())
            .await
            .unwrap();
        tx.sql().execute("DELETE FROM dates").await.unwrap();
        let failure =
            Failure::from(tx.sql().execute(AssertSqlSafe(format!("{insert}({row})"))).await.expect_err(row));
        assert_eq!(failure.class, Class::BadRecord, "{row}: {failure}");
        assert!(!failure.to_string().contains("secret"), "{failure}");
        assert_eq!(failure.data.and_then(|data| data.column).as_deref(), column, "{row}");
        assert_commit_refused(&fixture, &store, tx, "the connector swallowed an error").await;
        assert_eq!(fixture.schema.count("dates").await, 0);
    }
}

#[tokio::test]
async fn partly_read_result_prevents_the_commit() {
    let fixture = StoreFixture::with_rows("guard_half", 1).await;
    let store = fixture.store();

    let mut tx = fixture.begin_and_advance(&store, Statements::Known).await;
    let abandoned =
        tokio::time::timeout(Duration::from_millis(200), tx.sql().execute("SELECT SLEEP(1)")).await;
    assert!(abandoned.is_err());
    assert_commit_refused(&fixture, &store, tx, "did not read a statement's result to the end").await;

    let mut tx = fixture.begin_and_advance(&store, Statements::Known).await;
    let mut rows = sqlx::query("SELECT 1 UNION ALL SELECT 2").fetch(tx.sql());
    rows.try_next().await.unwrap().unwrap();
    drop(rows);
    assert_commit_refused(&fixture, &store, tx, "did not read a statement's result to the end").await;
}

/// The check runs in the same round trip as COMMIT. If the transaction has ended, COMMIT is not
/// executed.
#[tokio::test]
async fn transaction_ended_by_known_statements_is_detected_at_commit() {
    for sql in ["ROLLBACK", "ROLLBACK; START TRANSACTION; SAVEPOINT oncesink_x"] {
        let fixture = StoreFixture::with_rows("guard_known", 1).await;
        let store = fixture.store();
        let mut tx = fixture.begin_and_advance(&store, Statements::Known).await;
        tx.sql().execute(sql).await.unwrap();
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        assert_commit_refused(&fixture, &store, tx, "the connector ended the transaction by itself").await;
    }
}

/// Creates the table `held` and the procedure `touches`, which updates one of its rows and ignores any error.
/// Returns a connection that holds the lock on row 2.
async fn lock_second_row(fixture: &StoreFixture) -> MySqlConnection {
    fixture
        .schema
        .execute(
            "CREATE TABLE held (id int PRIMARY KEY, n int) ENGINE = InnoDB;
             INSERT INTO held VALUES (1, 0), (2, 0);
             CREATE PROCEDURE touches(IN which int)
             BEGIN
                 DECLARE CONTINUE HANDLER FOR SQLEXCEPTION BEGIN END;
                 INSERT INTO items VALUES (100);
                 UPDATE held SET n = n + 1 WHERE id = which;
             END",
        )
        .await;
    let mut holder = fixture.schema.connection().await;
    holder.execute(sqlx::raw_sql("BEGIN; UPDATE held SET n = 9 WHERE id = 2")).await.unwrap();
    holder
}

#[tokio::test]
async fn lock_timeout_ignored_by_connector_or_procedure_prevents_commit() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_timeout", 1).await;
        let _holder = lock_second_row(&fixture).await;
        let store = fixture.impatient_store();
        let mut tx = fixture.begin_and_advance(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        let error = tx.sql().execute("UPDATE held SET n = 1 WHERE id = 2").await.unwrap_err();
        assert!(error.to_string().contains("1205"), "{error}");

        tx.sql().execute("INSERT INTO items VALUES (2)").await.unwrap();
        assert_commit_refused(&fixture, &store, tx, "1205").await;
    }

    let fixture = StoreFixture::with_rows("guard_timeout_within", 1).await;
    let _holder = lock_second_row(&fixture).await;
    let store = fixture.impatient_store();
    let mut tx = fixture.begin_and_advance(&store, Statements::Foreign).await;
    tx.sql().execute("CALL touches(2)").await.unwrap();
    assert_commit_refused(&fixture, &store, tx, "swallowed an error of one of its statements").await;

    // The transaction commits if the procedure has no error. The usual statements of a hook are allowed too.
    let mut tx = fixture.begin_and_advance(&store, Statements::Foreign).await;
    for sql in [
        "CALL touches(1)",
        "INSERT IGNORE INTO items VALUES (100), (101)",
        "INSERT INTO items VALUES (101) ON DUPLICATE KEY UPDATE n = VALUES(n)",
        "SAVEPOINT mine; INSERT INTO items VALUES (102); ROLLBACK TO mine",
        "SELECT count(*) FROM information_schema.tables",
        "CREATE TEMPORARY TABLE brief (n int); INSERT INTO brief VALUES (1); DROP TEMPORARY TABLE brief",
    ] {
        tx.sql().execute(sql).await.unwrap();
    }

    guard_and_commit(&store, tx).await.map_err(|(failure, _)| failure).unwrap();
    assert_eq!(fixture.offset_and_row_count().await, (12, 2));
}

/// Causes a deadlock in which `tx` is the victim. `sql` waits for row 2, which another session has locked.
/// That session then requests row 1, which `tx` has locked.
async fn lose_a_deadlock(fixture: &StoreFixture, tx: &mut Tx, sql: &str) -> Result<(), sqlx::Error> {
    let mut other = lock_second_row(fixture).await;

    // InnoDB rolls back the transaction that has changed fewer rows.
    other.execute("INSERT INTO heavy SELECT n FROM JSON_TABLE(concat('[0', repeat(',0', 1999), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) AS n").await.unwrap();
    tx.sql().execute("UPDATE held SET n = 1 WHERE id = 1").await.unwrap();
    let complete_deadlock = async {
        eventually(DEADLINE, || async {
            fixture.schema.transactions().await.iter().any(|transaction| transaction.waits).then_some(())
        })
        .await;
        other.execute("UPDATE held SET n = 2 WHERE id = 1").await.unwrap();
    };
    let (result, ()) =
        tokio::join!(async { tx.sql().execute(AssertSqlSafe(sql)).await.map(drop) }, complete_deadlock);
    result
}

#[tokio::test]
async fn deadlock_ignored_by_connector_or_procedure_prevents_commit() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_deadlock", 1).await;
        fixture.schema.execute("CREATE TABLE heavy (n int) ENGINE = InnoDB").await;
        let store = fixture.store();
        let mut tx = fixture.begin_and_advance(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        let error =
            lose_a_deadlock(&fixture, &mut tx, "UPDATE held SET n = 1 WHERE id = 2").await.unwrap_err();
        assert_eq!(Failure::from(error).class, Class::Transient);

        // The deadlock has undone all earlier work, so a commit would store only this row.
        tx.sql().execute("INSERT INTO items VALUES (2)").await.unwrap();
        assert_commit_refused(&fixture, &store, tx, "1213").await;
    }

    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_deadlock_within", 1).await;
        fixture.schema.execute("CREATE TABLE heavy (n int) ENGINE = InnoDB").await;
        let store = fixture.store();
        let mut tx = fixture.begin_and_advance(&store, statements).await;
        let called = lose_a_deadlock(&fixture, &mut tx, "CALL touches(2)").await;
        called.unwrap();
        tx.sql().execute("INSERT INTO items VALUES (2)").await.unwrap();

        // Only with the server's counters can a deadlock be told from a ROLLBACK, and be retried.
        let (failure, _) = guard_and_commit(&store, tx).await.expect_err("the commit should be refused");
        assert!(failure.message.contains("deadlock"), "{failure}");
        assert_eq!(
            failure.class,
            if statements == Statements::Known { Class::Fatal } else { Class::Transient }
        );
        assert_eq!(fixture.offset_and_row_count().await, (10, 0));
    }
}

#[tokio::test]
async fn dropped_transaction_leaves_no_rows_or_locks() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_dropped", 1).await;
        let store = fixture.store();
        let mut tx = fixture.begin_and_advance(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        store.guard(&mut tx).await.unwrap();
        drop(tx);

        // The row is unlocked as soon as the server notices the closed connection.
        let claim = eventually(DEADLINE, || async {
            let claim =
                store.claim_waiting(&fixture.identity("b"), &super::wanted("t", 0), false).await.unwrap();
            (claim != oncesink::store::Claim::Busy).then_some(claim)
        });
        assert_eq!(super::expect_claimed(&claim.await).offset, 10);
        assert_eq!(fixture.offset_and_row_count().await, (10, 0));
    }
}

#[tokio::test]
async fn settings_changed_by_a_hook_are_restored_for_next_transaction() {
    let fixture = StoreFixture::with_rows("guard_settings", 1).await;
    let store = fixture.impatient_store();

    let mut tx = fixture.begin_and_advance(&store, Statements::Foreign).await;
    tx.sql()
        .execute("SET SESSION sql_mode = '', time_zone = '+05:00', innodb_lock_wait_timeout = 50")
        .await
        .unwrap();
    store.guard(&mut tx).await.unwrap();
    let session = store.commit(tx).await.map_err(|_| "commit").unwrap();
    let mut tx = store.begin(session, Statements::Foreign).await.unwrap();
    let settings: String = sqlx::query_scalar(
        "SELECT CONCAT_WS(' ', @@sql_mode LIKE '%STRICT_ALL_TABLES%', @@time_zone, @@innodb_lock_wait_timeout)",
    )
    .fetch_one(tx.sql())
    .await
    .unwrap();
    assert_eq!(settings, "1 +00:00 1");
    assert!(store.rollback(tx).await.is_some());
}

async fn stored_state(fixture: &StoreFixture) -> String {
    fixture.schema.value("SELECT CONCAT_WS(', ', QUOTE(state), QUOTE(state_reason)) FROM kafka_offsets").await
}

#[tokio::test]
async fn commit_of_a_procedure_stops_the_partition_even_if_the_process_dies() {
    let fixture = StoreFixture::with_rows("guard_mark", 1).await;
    fixture.schema.execute("CREATE PROCEDURE ends() BEGIN INSERT INTO items VALUES (7); COMMIT; END").await;
    let store = fixture.store();

    let mut tx = fixture.begin_and_advance(&store, Statements::Foreign).await;
    tx.sql().execute("CALL ends(); INSERT INTO items VALUES (8)").await.unwrap();
    drop(tx);

    assert_eq!(fixture.offset_and_row_count().await, (10, 1));
    assert!(fixture.claim(&store, 0).await.paused);
    assert!(stored_state(&fixture).await.contains("offsets 10 to 11"));
    store.resume(&oncesink::TopicPartition::new("t", 0), None).await.unwrap_err();
}

#[tokio::test]
async fn own_commit_restores_the_state_that_the_mark_has_replaced() {
    let fixture = StoreFixture::with_rows("guard_unmark", 1).await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;

    let states = [
        ("NULL", "NULL"),
        ("'running'", "NULL"),
        ("'blocked'", "''"),
        ("'blocked'", "'é: a. Its earlier state was b'"),
    ];
    for (offset, (state, reason)) in (10..).zip(states) {
        fixture
            .schema
            .execute(&format!("UPDATE kafka_offsets SET state = {state}, state_reason = {reason}"))
            .await;

        let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
        assert_eq!(
            store.advance(&mut tx, &[super::step(0, fence, offset, offset + 1)]).await.unwrap(),
            [true]
        );
        guard_and_commit(&store, tx).await.map_err(|(failure, _)| failure).unwrap();

        assert_eq!(stored_state(&fixture).await, format!("{state}, {reason}"));
    }
    assert_eq!(fixture.offset_and_row_count().await, (14, 0));
}

/// The startup checks cannot find every table that triggers and procedures write to. The server warns when a
/// rollback was incomplete, and the store then refuses to continue.
#[tokio::test]
async fn no_transaction_begins_after_an_incomplete_rollback() {
    for (engine, statements) in
        [("MyISAM", Statements::Known), ("MyISAM", Statements::Foreign), ("MEMORY", Statements::Foreign)]
    {
        let fixture = StoreFixture::with_rows("guard_lasting", 1).await;
        fixture
            .schema
            .execute(&format!(
                "CREATE TABLE log (n int) ENGINE = {engine};
                 CREATE TRIGGER g AFTER INSERT ON items FOR EACH ROW INSERT INTO log VALUES (NEW.n);
                 CREATE PROCEDURE makes() CREATE TEMPORARY TABLE passing (n int)"
            ))
            .await;
        let store = fixture.store();

        // A temporary table causes the same warning, but leaves no rows behind.
        for harmless in ["SELECT count(*) FROM log", "DELETE FROM items", "CALL makes()"] {
            let mut tx = fixture.begin_and_advance(&store, statements).await;
            tx.sql().execute(harmless).await.unwrap();
            drop(store.rollback(tx).await.expect("the session should still be usable"));
        }
        let mut tx = fixture.begin_and_advance(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        let session = store.rollback(tx).await.expect("the session should still be usable");
        assert_eq!(
            (fixture.offset_and_row_count().await, fixture.schema.count("log").await),
            ((10, 0), 1),
            "{engine}"
        );

        let failure = store.begin(session, statements).await.err().expect("no transaction should begin");
        assert_eq!(failure.class, Class::Fatal, "{failure}");
        assert!(failure.message.contains("ENGINE = InnoDB"), "{failure}");
    }
}
