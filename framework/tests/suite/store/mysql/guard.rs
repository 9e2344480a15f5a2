//! A connector's misuse of a transaction is refused by the server or detected before COMMIT, with or without
//! XA.

use std::time::Duration;

use futures_util::TryStreamExt;
use oncesink::mysql::{Mysql, MysqlConfig, Tx};
use oncesink::store::Store;
use oncesink::{Class, CommitFailure, Failure, Statements};
use oncesink_test_support::eventually;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use sqlx::{Executor, MySqlConnection};

use super::StoreFixture;

/// Guard and commit, as the framework does; the first failure, and which it was.
async fn finish(store: &Mysql, mut tx: Tx) -> Result<(), (Failure, Option<Tx>)> {
    if let Err(failure) = store.guard(&mut tx).await {
        return Err((failure, Some(tx)));
    }
    match store.commit(tx).await {
        Ok(_) => Ok(()),
        Err(CommitFailure::RolledBack(failure)) => Err((failure, None)),
        Err(CommitFailure::InDoubt(failure)) => panic!("in doubt: {failure}"),
    }
}

/// It stops, is named, and nothing is in the target.
async fn refused(fixture: &StoreFixture, store: &Mysql, tx: Tx, says: &str) {
    let (failure, tx) = finish(store, tx).await.expect_err("committed");
    assert_eq!(failure.class, Class::Fatal, "{failure}");
    assert!(failure.message.contains(says), "{failure}");
    if let Some(tx) = tx {
        drop(store.rollback(tx).await);
    }
    assert_eq!(fixture.target().await, (10, 0), "{failure}");
}

#[tokio::test]
async fn a_hook_that_runs_ddl_or_ends_the_transaction_changes_nothing() {
    let fixture = StoreFixture::with_rows("guard_ended", 1).await;
    fixture.schema.execute("CREATE PROCEDURE ends() BEGIN INSERT INTO items VALUES (7); COMMIT; END").await;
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
        "CALL ends()",
        "COMMIT; SAVEPOINT oncesink_x",
    ] {
        let mut tx = fixture.begun(&store, Statements::Foreign).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        let failure = Failure::from(tx.sql().execute(sql).await.expect_err(sql));
        assert_eq!(failure.class, Class::Fatal, "{sql}: {failure}");
        assert!(failure.message.contains("must not end the sink's transaction"), "{sql}: {failure}");
        refused(&fixture, &store, tx, "the connector swallowed an error").await;
        assert_eq!(fixture.target().await, (10, 0), "{sql}");
    }
}

#[tokio::test]
async fn a_swallowed_error_never_commits() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_swallowed", 1).await;
        let store = fixture.store();
        let mut tx = fixture.begun(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        tx.sql().execute("INSERT INTO items VALUES (2), (1)").await.unwrap_err();
        refused(&fixture, &store, tx, "the connector swallowed an error").await;
        // Also one that comes behind a first row, or out of a stream.
        fixture
            .schema
            .execute("CREATE PROCEDURE late() BEGIN SELECT 1; INSERT INTO items VALUES (3), (3); END")
            .await;
        let mut tx = fixture.begun(&store, statements).await;
        tx.sql().fetch_one("CALL late()").await.unwrap_err();
        refused(&fixture, &store, tx, "the connector swallowed an error").await;
        let mut tx = fixture.begun(&store, statements).await;
        let rows: Result<Vec<_>, _> = sqlx::query("CALL late()").fetch(tx.sql()).try_collect().await;
        rows.unwrap_err();
        refused(&fixture, &store, tx, "the connector swallowed an error").await;
        let mut tx = fixture.begun(&store, statements).await;
        sqlx::query("SELECT absent FROM items WHERE n = ?").bind(1).fetch_all(tx.sql()).await.unwrap_err();
        refused(&fixture, &store, tx, "the connector swallowed an error").await;
    }
}

/// Under IGNORE a duplicate is passed over, and nothing else.
#[tokio::test]
async fn what_ignore_hides_is_the_data_error_that_it_is_without() {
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
        let mut tx = fixture.begun(&store, Statements::Foreign).await;
        // More duplicates than MariaDB tells by default stand before it, and than MySQL lets an ordinary account ask for.
        let many: Vec<String> = (0..if fixture.is_mariadb().await { 1100 } else { 900 })
            .map(|_| "(1, NULL, 1, 'abc', NULL)".to_owned())
            .collect();
        let insert = format!("INSERT IGNORE INTO dates VALUES {}, ", many.join(", "));
        sqlx::query(&format!("{insert}(?, NULL, 1, 'abc', NULL)")).bind(2).execute(tx.sql()).await.unwrap();
        tx.sql().execute("DELETE FROM dates").await.unwrap();
        let failure = Failure::from(tx.sql().execute(&*format!("{insert}({row})")).await.expect_err(row));
        assert_eq!(failure.class, Class::BadRecord, "{row}: {failure}");
        assert!(!failure.to_string().contains("secret"), "{failure}");
        assert_eq!(failure.data.and_then(|data| data.column).as_deref(), column, "{row}");
        refused(&fixture, &store, tx, "the connector swallowed an error").await;
        assert_eq!(fixture.schema.count("dates").await, 0);
    }
}

#[tokio::test]
async fn a_statement_left_half_read_never_commits() {
    let fixture = StoreFixture::with_rows("guard_half", 1).await;
    let store = fixture.store();
    let mut tx = fixture.begun(&store, Statements::Known).await;
    let left = tokio::time::timeout(Duration::from_millis(200), tx.sql().execute("SELECT SLEEP(1)")).await;
    assert!(left.is_err());
    refused(&fixture, &store, tx, "did not read a statement's result to the end").await;
    let mut tx = fixture.begun(&store, Statements::Known).await;
    let mut rows = sqlx::query("SELECT 1 UNION ALL SELECT 2").fetch(tx.sql());
    rows.try_next().await.unwrap().unwrap();
    drop(rows);
    refused(&fixture, &store, tx, "did not read a statement's result to the end").await;
}

/// Without XA the end of the transaction is found with COMMIT, in its trip, and COMMIT does not run.
#[tokio::test]
async fn known_statements_that_end_the_transaction_are_found_at_commit() {
    for sql in ["ROLLBACK", "ROLLBACK; START TRANSACTION; SAVEPOINT oncesink_x"] {
        let fixture = StoreFixture::with_rows("guard_known", 1).await;
        let store = fixture.store();
        let mut tx = fixture.begun(&store, Statements::Known).await;
        tx.sql().execute(sql).await.unwrap();
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        refused(&fixture, &store, tx, "the connector ended the transaction by itself").await;
    }
}

/// A row that another session holds, and a procedure that swallows what comes of it.
async fn holder(fixture: &StoreFixture) -> MySqlConnection {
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
async fn a_lock_timeout_swallowed_by_the_connector_or_a_procedure_changes_nothing() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_timeout", 1).await;
        let _holder = holder(&fixture).await;
        let store = fixture.store();
        let mut tx = fixture.begun(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        let error = tx.sql().execute("UPDATE held SET n = 1 WHERE id = 2").await.unwrap_err();
        assert!(error.to_string().contains("1205"), "{error}");
        tx.sql().execute("INSERT INTO items VALUES (2)").await.unwrap();
        refused(&fixture, &store, tx, "1205").await;
    }
    let fixture = StoreFixture::with_rows("guard_timeout_within", 1).await;
    let _holder = holder(&fixture).await;
    let store = fixture.store();
    let mut tx = fixture.begun(&store, Statements::Foreign).await;
    tx.sql().execute("CALL touches(2)").await.unwrap();
    refused(&fixture, &store, tx, "swallowed an error of one of its statements").await;
    // The same procedure where nothing fails, and everything that an ordinary hook does.
    let mut tx = fixture.begun(&store, Statements::Foreign).await;
    for sql in [
        "CALL touches(1)",
        "INSERT IGNORE INTO items VALUES (100), (101)",
        "INSERT INTO items VALUES (101) ON DUPLICATE KEY UPDATE n = VALUES(n)",
        "SAVEPOINT mine; INSERT INTO items VALUES (102); ROLLBACK TO mine",
        "SELECT count(*) FROM information_schema.tables",
    ] {
        tx.sql().execute(sql).await.unwrap();
    }
    if fixture.is_mariadb().await {
        let brief = "CREATE TEMPORARY TABLE brief (n int) ENGINE = InnoDB; INSERT INTO brief VALUES (1); DROP TEMPORARY TABLE brief";
        tx.sql().execute(brief).await.unwrap();
    }
    finish(&store, tx).await.map_err(|(failure, _)| failure).unwrap();
    assert_eq!(fixture.target().await, (12, 2));
}

/// A store whose sessions wait for a lock until somebody has seen that they do.
fn patient(fixture: &StoreFixture) -> Mysql {
    let mut config = MysqlConfig::new(fixture.schema.url());
    config.timeouts.lock = Duration::from_secs(25);
    Mysql::new(config, &fixture.group).unwrap()
}

/// Brings about a deadlock that the transaction loses: `sql` waits for row 2 of the other session, which then wants our row 1.
async fn lose_a_deadlock(fixture: &StoreFixture, tx: &mut Tx, sql: &str) -> Result<(), sqlx::Error> {
    let mut other = holder(fixture).await;
    // The heavier transaction wins.
    other.execute("INSERT INTO heavy SELECT n FROM JSON_TABLE(concat('[0', repeat(',0', 1999), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) AS n").await.unwrap();
    tx.sql().execute("UPDATE held SET n = 1 WHERE id = 1").await.unwrap();
    let wants = async {
        eventually(Duration::from_secs(20), || async {
            fixture.schema.transactions().await.iter().any(|transaction| transaction.waits).then_some(())
        })
        .await;
        other.execute("UPDATE held SET n = 2 WHERE id = 1").await.unwrap();
    };
    let (lost, ()) = tokio::join!(async { tx.sql().execute(sql).await.map(drop) }, wants);
    lost
}

#[tokio::test]
async fn a_deadlock_swallowed_by_the_connector_or_a_procedure_changes_nothing() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_deadlock", 1).await;
        fixture.schema.execute("CREATE TABLE heavy (n int) ENGINE = InnoDB").await;
        let store = patient(&fixture);
        let mut tx = fixture.begun(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        let error =
            lose_a_deadlock(&fixture, &mut tx, "UPDATE held SET n = 1 WHERE id = 2").await.unwrap_err();
        assert_eq!(Failure::from(error).class, Class::Transient);
        // What follows would be all that is kept, were it committed by itself.
        let after = tx.sql().execute("INSERT INTO items VALUES (2)").await;
        assert_eq!(after.is_err(), statements == Statements::Foreign);
        refused(&fixture, &store, tx, "1213").await;
    }
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_deadlock_within", 1).await;
        fixture.schema.execute("CREATE TABLE heavy (n int) ENGINE = InnoDB").await;
        let store = patient(&fixture);
        let mut tx = fixture.begun(&store, statements).await;
        let called = lose_a_deadlock(&fixture, &mut tx, "CALL touches(2)").await;
        called.unwrap();
        refused(&fixture, &store, tx, "swallowed a deadlock").await;
    }
}

#[tokio::test]
async fn nothing_of_a_transaction_whose_connection_is_dropped_stays() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("guard_dropped", 1).await;
        let store = fixture.store();
        let mut tx = fixture.begun(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        store.guard(&mut tx).await.unwrap();
        drop(tx);
        // The row is free as soon as the server sees it.
        let claim = eventually(Duration::from_secs(30), || async {
            let claim =
                store.claim_waiting(&fixture.identity("b"), &super::wanted("t", 0), false).await.unwrap();
            (claim != oncesink::store::Claim::Busy).then_some(claim)
        });
        assert_eq!(super::claimed(&claim.await).offset, 10);
        assert_eq!(fixture.target().await, (10, 0));
        let mut root = fixture.schema.root().await;
        assert!(root.fetch_all("XA RECOVER").await.unwrap().is_empty());
    }
}

#[tokio::test]
async fn what_a_hook_sets_is_gone_in_the_next_transaction() {
    let fixture = StoreFixture::with_rows("guard_settings", 1).await;
    let store = fixture.store();
    let mut tx = fixture.begun(&store, Statements::Foreign).await;
    tx.sql()
        .execute("SET SESSION sql_mode = '', time_zone = '+05:00', innodb_lock_wait_timeout = 50")
        .await
        .unwrap();
    store.guard(&mut tx).await.unwrap();
    let session = store.commit(tx).await.map_err(|_| "commit").unwrap();
    let mut tx = store.begin(session, Statements::Foreign).await.unwrap();
    let stands: String = sqlx::query_scalar(
        "SELECT CONCAT_WS(' ', @@sql_mode LIKE '%STRICT_ALL_TABLES%', @@time_zone, @@innodb_lock_wait_timeout)",
    )
    .fetch_one(tx.sql())
    .await
    .unwrap();
    assert_eq!(stands, "1 +00:00 1");
    assert!(store.rollback(tx).await.is_some());
}

/// A savepoint stands in for XA there: what is swallowed changes nothing as well, and what ends the transaction is found before more is committed.
#[tokio::test]
async fn where_the_server_refuses_xa_a_savepoint_and_a_count_guard_what_a_hook_does() {
    let fixture = StoreFixture::with_rows("guard_no_xa", 1).await;
    let _holder = holder(&fixture).await;
    let proxy = Proxy::start(fixture.schema.url());
    let point = Point::Statement("XA START".to_owned());
    proxy.arm_times(u32::MAX, point, Action::Respell("XA START", "XX START"));
    let store = fixture.store_at(proxy.url());
    for (sql, says) in [
        ("CALL touches(2)", "swallowed an error of one of its statements"),
        ("ROLLBACK", "the connector rolled the transaction back by itself"),
        (
            "ROLLBACK; START TRANSACTION; SAVEPOINT oncesink_x",
            "the connector rolled the transaction back by itself",
        ),
    ] {
        let mut tx = fixture.begun(&store, Statements::Foreign).await;
        tx.sql().execute(sql).await.unwrap();
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        refused(&fixture, &store, tx, says).await;
    }
    let mut tx = fixture.begun(&store, Statements::Foreign).await;
    tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
    tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap_err();
    refused(&fixture, &store, tx, "the connector swallowed an error").await;

    // A COMMIT of its own passes there, which XA would not let it: what came before is kept, offset and rows together, and nothing behind it.
    let mut tx = fixture.begun(&store, Statements::Foreign).await;
    tx.sql().execute("INSERT INTO items VALUES (1); COMMIT; INSERT INTO items VALUES (2)").await.unwrap();
    let (failure, _) = finish(&store, tx).await.expect_err("committed");
    assert_eq!(failure.class, Class::Fatal, "{failure}");
    assert!(failure.message.contains("Anything it committed that way remains"), "{failure}");
    assert_eq!(fixture.target().await, (12, 1));

    let fence = fixture.claim(&store, 0).await.fence;
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[super::step(0, fence, 12, 13)]).await.unwrap(), [true]);
    tx.sql().execute("CALL touches(1)").await.unwrap();
    finish(&store, tx).await.map_err(|(failure, _)| failure).unwrap();
    assert_eq!(fixture.target().await, (13, 2));
}

/// No start can see every table that is written by way of triggers and procedures; the server says when a rollback was none.
#[tokio::test]
async fn after_a_rollback_that_left_rows_behind_nothing_more_is_begun() {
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
        // A temporary table draws the same warning, and leaves nothing.
        // MySQL has none inside XA.
        let may_make = statements == Statements::Known || fixture.is_mariadb().await;
        let makes = may_make.then_some("CALL makes()");
        for harmless in ["SELECT count(*) FROM log", "DELETE FROM items"].into_iter().chain(makes) {
            let mut tx = fixture.begun(&store, statements).await;
            tx.sql().execute(harmless).await.unwrap();
            drop(store.rollback(tx).await.expect("a session"));
        }
        let mut tx = fixture.begun(&store, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (1)").await.unwrap();
        let session = store.rollback(tx).await.expect("a session");
        assert_eq!((fixture.target().await, fixture.schema.count("log").await), ((10, 0), 1), "{engine}");
        let failure = store.begin(session, statements).await.err().expect("begun");
        assert_eq!(failure.class, Class::Fatal, "{failure}");
        assert!(failure.message.contains("ENGINE = InnoDB"), "{failure}");
    }
}
