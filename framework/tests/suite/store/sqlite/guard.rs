//! Tests that a connector's misuse of a transaction is refused by SQLite or detected before COMMIT.

use oncesink::sqlite::{Sqlite, Tx};
use oncesink::store::Store;
use oncesink::{Class, CommitFailure, Failure, Reason};
use sqlx::{Acquire, AssertSqlSafe, Executor};

use super::{StoreFixture, step};

/// Returns an open transaction that has advanced the offset from 10 to 12 and inserted the row 10.
async fn begin_with_one_row(fixture: &StoreFixture, store: &Sqlite) -> Tx {
    let fence = fixture.claim(store, 0).await.fence;
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap(), [true]);
    tx.sql().execute("INSERT INTO rows VALUES (10)").await.unwrap();
    tx
}

#[tokio::test]
async fn commit_by_the_connector_is_refused() {
    for sql in ["COMMIT", "END", "COMMIT; BEGIN IMMEDIATE", "RELEASE oncesink"] {
        let fixture = StoreFixture::with_rows("guard_commit", 1).await;
        let store = fixture.store();
        let mut tx = begin_with_one_row(&fixture, &store).await;

        tx.sql().execute(sql).await.unwrap_err();
        // The connector ignores the error and keeps writing.
        let _ = tx.sql().execute("INSERT INTO rows VALUES (11)").await;
        if sql.starts_with("RELEASE") {
            // The store's savepoint has a name that cannot be guessed, so the statement had no effect.
            store.guard(&mut tx).await.unwrap();
        } else {
            let failure = store.guard(&mut tx).await.unwrap_err();
            assert_eq!(failure.class, Class::Fatal, "{sql}: {failure}");
            assert!(failure.message.contains("the connector ended the transaction by itself"), "{failure}");
        }
        drop(tx);

        assert_eq!((fixture.offset(0).await, fixture.schema.count("rows").await), (10, 0), "{sql}");
    }
}

#[tokio::test]
async fn rollback_by_the_connector_is_detected() {
    for sql in ["ROLLBACK", "ROLLBACK; BEGIN IMMEDIATE", "ROLLBACK; BEGIN IMMEDIATE; SAVEPOINT oncesink_x"] {
        let fixture = StoreFixture::with_rows("guard_rollback", 1).await;
        let store = fixture.store();
        let mut tx = begin_with_one_row(&fixture, &store).await;

        tx.sql().execute(sql).await.unwrap();
        let failure = store.guard(&mut tx).await.unwrap_err();
        assert_eq!(failure.class, Class::Fatal, "{sql}: {failure}");
        // Commit despite the failed guard. If COMMIT fails and no transaction is open, the store cannot know
        // the outcome, so it must report it as in doubt.
        if sql == "ROLLBACK" {
            assert!(matches!(store.commit(tx).await, Err(CommitFailure::InDoubt(_))), "{sql}");
        } else {
            drop(tx);
        }

        assert_eq!((fixture.offset(0).await, fixture.schema.count("rows").await), (10, 0), "{sql}");
    }
}

#[tokio::test]
async fn no_statement_autocommits_after_an_automatic_rollback() {
    let fixture = StoreFixture::with_rows("guard_alone", 1).await;
    let store = fixture.store();
    let mut tx = begin_with_one_row(&fixture, &store).await;

    let error = tx.sql().execute("INSERT OR ROLLBACK INTO rows VALUES (10)").await.unwrap_err();
    assert_eq!(Failure::from(error).class, Class::BadRecord);

    // SQLite has rolled the transaction back. A connector that continued would commit rows without their
    // offset.
    let autocommit = Failure::from(tx.sql().execute("INSERT INTO rows VALUES (11)").await.unwrap_err());
    assert_eq!(autocommit.sql_state.as_deref(), Some("SQLITE_CONSTRAINT_COMMITHOOK"));
    assert_eq!(store.guard(&mut tx).await.unwrap_err().class, Class::Fatal);
    assert!(store.rollback(tx).await.is_none());

    assert_eq!((fixture.offset(0).await, fixture.schema.count("rows").await), (10, 0));
}

#[tokio::test]
async fn failed_statement_is_undone_and_transaction_can_commit() {
    let fixture = StoreFixture::with_rows("guard_failed", 1).await;
    let store = fixture.store();
    let mut tx = begin_with_one_row(&fixture, &store).await;

    // Unlike Postgres, SQLite undoes only the statement and keeps the transaction. The connector may
    // continue, and the engine checks separately that it has accounted for every record.
    tx.sql().execute("INSERT INTO rows VALUES (20), (21), (10)").await.unwrap_err();
    tx.sql().execute("INSERT INTO rows VALUES (11)").await.unwrap();
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();

    let rows: Vec<i64> = fixture.schema.column("SELECT n FROM rows ORDER BY n").await;
    assert_eq!((fixture.offset(0).await, rows), (12, vec![10, 11]));
}

#[tokio::test]
async fn nested_driver_transactions_are_savepoints() {
    let fixture = StoreFixture::with_rows("guard_nested", 1).await;
    let store = fixture.store();
    let mut tx = begin_with_one_row(&fixture, &store).await;

    let mut inner = tx.sql().begin().await.unwrap();
    inner.execute("INSERT INTO rows VALUES (1)").await.unwrap();
    inner.commit().await.unwrap();
    let mut dropped = tx.sql().begin().await.unwrap();
    dropped.execute("INSERT INTO rows VALUES (2)").await.unwrap();
    drop(dropped);
    assert_eq!(fixture.schema.count("rows").await, 0, "the inner COMMIT must not be visible yet");
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();

    assert_eq!((fixture.offset(0).await, fixture.schema.count("rows").await), (12, 2));
}

#[tokio::test]
async fn nested_transaction_left_open_is_detected() {
    let fixture = StoreFixture::with_rows("guard_left", 1).await;
    let store = fixture.store();
    let mut tx = begin_with_one_row(&fixture, &store).await;

    std::mem::forget(tx.sql().begin().await.unwrap());
    assert_eq!(store.guard(&mut tx).await.unwrap_err().class, Class::Fatal);
    assert!(store.rollback(tx).await.is_none());
}

#[tokio::test]
async fn deferred_foreign_key_violation_is_detected_before_commit() {
    let fixture = StoreFixture::with_rows("guard_deferred", 1).await;
    fixture
        .schema
        .execute(
            "CREATE TABLE parents (id bigint PRIMARY KEY);
             CREATE TABLE children (id bigint, parent bigint REFERENCES parents DEFERRABLE INITIALLY DEFERRED)",
        )
        .await;
    let store = fixture.store();
    let mut tx = begin_with_one_row(&fixture, &store).await;

    tx.sql().execute("INSERT INTO children VALUES (1, 4711)").await.unwrap();
    let failure = store.guard(&mut tx).await.unwrap_err();
    assert_eq!(
        (failure.class, failure.sql_state.as_deref()),
        (Class::BadRecord, Some("SQLITE_CONSTRAINT_FOREIGNKEY"))
    );
    assert_eq!(failure.data.as_ref().map(|data| data.reason), Some(Reason::ForeignKey));

    // A parent row that is inserted later in the same transaction satisfies the constraint.
    let session = store.rollback(tx).await.unwrap();
    let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
    tx.sql().execute("INSERT INTO children VALUES (1, 4711)").await.unwrap();
    tx.sql().execute("INSERT INTO parents VALUES (4711)").await.unwrap();
    store.guard(&mut tx).await.unwrap();
    let session = store.commit(tx).await.map_err(|_| "commit").unwrap();

    // Without the guard, SQLite refuses the COMMIT and leaves the transaction open. The store rolls it back,
    // so the outcome is certain.
    let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
    tx.sql().execute("INSERT INTO children VALUES (2, 4712)").await.unwrap();
    let Err(CommitFailure::RolledBack(failure)) = store.commit(tx).await else {
        panic!("expected a rollback")
    };
    assert_eq!(failure.sql_state.as_deref(), Some("SQLITE_CONSTRAINT_FOREIGNKEY"));
    assert_eq!(fixture.schema.count("children").await, 1);
}

#[tokio::test]
async fn connector_cannot_change_the_journal_mode() {
    let fixture = StoreFixture::with_rows("guard_mode", 1).await;
    let store = fixture.store();
    let mut tx = begin_with_one_row(&fixture, &store).await;

    tx.sql().execute("ROLLBACK").await.unwrap();
    let _ = tx.sql().execute("PRAGMA journal_mode = DELETE").await;
    drop(tx);
    assert_eq!(fixture.schema.value::<String>("PRAGMA journal_mode").await, "wal");
}

#[tokio::test]
async fn no_other_file_can_be_attached() {
    let fixture = StoreFixture::with_rows("guard_attach", 1).await;
    let store = fixture.store();
    let mut session = store.connect().await.unwrap();

    for _ in 0..2 {
        let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
        let error = tx.sql().execute("ATTACH ':memory:' AS other").await.unwrap_err();
        assert!(error.to_string().contains("too many attached databases"), "{error}");
        session = store.rollback(tx).await.unwrap();
    }
}

#[tokio::test]
async fn reused_connection_keeps_its_pragmas() {
    let fixture = StoreFixture::with_rows("guard_pins", 1).await;
    let store = fixture.store();
    let mut session = store.connect().await.unwrap();

    for round in 0..3_i64 {
        let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
        for (pragma, expected) in
            [("foreign_keys", 1), ("synchronous", 2), ("trusted_schema", 0), ("busy_timeout", 5)]
        {
            let value: i64 = sqlx::query_scalar(AssertSqlSafe(format!("PRAGMA {pragma}")))
                .fetch_one(tx.sql())
                .await
                .unwrap();
            assert_eq!(value, expected, "{pragma}");
        }
        assert_eq!(tx.variable_limit().await.unwrap(), 32_766);
        sqlx::query("INSERT INTO rows VALUES (?)").bind(round).execute(tx.sql()).await.unwrap();
        store.guard(&mut tx).await.unwrap();
        session = store.commit(tx).await.map_err(|_| "commit").unwrap();
    }

    drop(session);
    assert_eq!(fixture.schema.count("rows").await, 3);
    assert_eq!(fixture.schema.value::<String>("PRAGMA journal_mode").await, "wal");
}

/// A file that was deleted or replaced remains open. SQLite would commit to it, but nobody could ever read
/// those rows.
#[tokio::test]
async fn nothing_is_committed_to_a_deleted_or_replaced_file() {
    for replaced in [false, true] {
        let fixture = StoreFixture::with_rows("guard_gone", 1).await;
        let store = fixture.store();
        let fence = fixture.claim(&store, 0).await.fence;
        let copy = fixture.schema.path().with_extension("copy");
        fixture.schema.execute(&format!("VACUUM INTO '{}'", copy.display())).await;
        let idle = store.connect().await.unwrap();
        let mut tx =
            store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
        assert_eq!(store.advance(&mut tx, &[step(0, fence, 10, 11)]).await.unwrap(), [true]);
        tx.sql().execute("INSERT INTO rows VALUES (10)").await.unwrap();

        for suffix in ["", "-wal", "-shm"] {
            let path = format!("{}{suffix}", fixture.schema.path().display());
            std::fs::remove_file(path).unwrap();
        }
        if replaced {
            std::fs::rename(&copy, fixture.schema.path()).unwrap();
        }

        let failure = store.guard(&mut tx).await.expect_err("the file was removed");
        assert_eq!((failure.class, failure.session_alive), (Class::Transient, false), "{failure:?}");
        assert!(failure.message.contains("deleted, moved or replaced"), "{failure:?}");
        drop(tx);
        assert!(
            store.begin(idle, oncesink::Statements::Foreign).await.is_err(),
            "an old connection must fail"
        );

        // A new connection sees the file that is at the path now, if there is one.
        if replaced {
            let tx =
                store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
            store.rollback(tx).await.expect("a rollback");
            assert_eq!((fixture.schema.count("rows").await, fixture.offset(0).await), (0, 10));
        } else {
            let failure = store.connect().await.err().expect("no file");
            assert!(failure.message.contains("there is no such file"), "{failure:?}");
        }
    }
}
