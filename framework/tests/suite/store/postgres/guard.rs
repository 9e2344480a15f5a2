//! A connector's misuse of a transaction is detected before COMMIT.

use oncesink::postgres::{Postgres, Tx};
use oncesink::store::Store;
use oncesink::{Class, CommitFailure, Reason};
use sqlx::{Acquire, Executor};

use super::{StoreFixture, step};

/// Begins a transaction and advances partition 0 from offset 10 to 12.
async fn begin_and_advance(fixture: &StoreFixture, store: &Postgres) -> Tx {
    let fence = fixture.claim(store, 0).await.fence;
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap(), [true]);

    tx
}

#[tokio::test]
async fn ignored_error_prevents_the_commit() {
    let fixture = StoreFixture::with_rows("guard_swallowed", 1).await;
    let store = fixture.store();

    let mut tx = begin_and_advance(&fixture, &store).await;
    tx.sql().execute("INSERT INTO rows VALUES (1), (1)").await.unwrap_err();
    let failure = store.guard(&mut tx).await.unwrap_err();
    assert_eq!((failure.class, failure.sql_state.as_deref()), (Class::Fatal, Some("25P02")));
    assert!(failure.message.contains("the connector swallowed an error"), "{failure}");
    assert!(store.rollback(tx).await.is_some(), "the session must still be usable");
    assert_eq!((fixture.offset(0).await, fixture.schema.count("rows").await), (10, 0));
}

#[tokio::test]
async fn transaction_ended_by_the_connector_is_detected() {
    for sql in ["COMMIT", "ROLLBACK", "COMMIT; BEGIN", "ROLLBACK; BEGIN; SAVEPOINT oncesink_x"] {
        let fixture = StoreFixture::with_rows("guard_ended", 1).await;
        let store = fixture.store();
        let mut tx = begin_and_advance(&fixture, &store).await;
        assert_eq!(tx.sql().execute(sql).await.is_err(), sql.starts_with("COMMIT"), "{sql}");
        assert_eq!(fixture.offset(0).await, 10, "{sql}");

        let failure = store.guard(&mut tx).await.unwrap_err();
        assert_eq!(failure.class, Class::Fatal, "{sql}: {failure}");
        assert!(failure.message.contains("ended the transaction by itself"), "{sql}: {failure}");
    }
}

#[tokio::test]
async fn nested_driver_transactions_become_savepoints() {
    let fixture = StoreFixture::with_rows("guard_nested", 1).await;
    let store = fixture.store();

    let mut tx = begin_and_advance(&fixture, &store).await;
    let mut inner = tx.sql().begin().await.unwrap();
    inner.execute("INSERT INTO rows VALUES (1)").await.unwrap();
    inner.commit().await.unwrap();
    let mut dropped = tx.sql().begin().await.unwrap();
    dropped.execute("INSERT INTO rows VALUES (2)").await.unwrap();
    drop(dropped);
    assert_eq!(fixture.schema.count("rows").await, 0, "the nested commit must not commit any row");

    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();
    assert_eq!((fixture.offset(0).await, fixture.schema.count("rows").await), (12, 1));
}

#[tokio::test]
async fn nested_transaction_left_open_is_detected() {
    let fixture = StoreFixture::with_rows("guard_left", 1).await;
    let store = fixture.store();

    let mut tx = begin_and_advance(&fixture, &store).await;
    std::mem::forget(tx.sql().begin().await.unwrap());
    assert_eq!(store.guard(&mut tx).await.unwrap_err().class, Class::Fatal);
    assert!(store.rollback(tx).await.is_none());
}

#[tokio::test]
async fn a_deferred_constraint_is_a_bad_record_before_commit() {
    let fixture = StoreFixture::with_rows("guard_deferred", 1).await;
    fixture
        .schema
        .execute(
            "CREATE TABLE parents (id bigint PRIMARY KEY);
             CREATE TABLE children (id bigint, parent bigint REFERENCES parents DEFERRABLE INITIALLY DEFERRED)",
        )
        .await;
    let store = fixture.store();

    let mut tx = begin_and_advance(&fixture, &store).await;
    tx.sql().execute("INSERT INTO children VALUES (1, 4711)").await.unwrap();
    let failure = store.guard(&mut tx).await.unwrap_err();
    assert_eq!((failure.class, failure.sql_state.as_deref()), (Class::BadRecord, Some("23503")));
    assert_eq!(failure.data.as_ref().map(|data| data.reason), Some(Reason::ForeignKey));
    assert!(!format!("{failure:?}").contains("4711"), "the error reveals the value: {failure:?}");
    store.rollback(tx).await.unwrap();

    // Without the guard, the store still reports a rollback. For foreign statements, it checks the constraint
    // before COMMIT. For known ones, COMMIT itself fails.
    for statements in [oncesink::Statements::Foreign, oncesink::Statements::Known] {
        let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
        tx.sql().execute("INSERT INTO children VALUES (1, 4711)").await.unwrap();
        let Err(CommitFailure::RolledBack(failure)) = store.commit(tx).await else {
            panic!("the commit should be rolled back for {statements:?}")
        };
        assert_eq!(failure.sql_state.as_deref(), Some("23503"));
    }
}

#[tokio::test]
async fn session_is_discarded_or_usable_after_an_abandoned_copy() {
    let fixture = StoreFixture::with_rows("guard_copy", 1).await;
    let store = fixture.store();

    let mut tx = begin_and_advance(&fixture, &store).await;
    let mut copy = tx.sql().copy_in_raw("COPY rows FROM STDIN").await.unwrap();
    copy.send(&b"1\n"[..]).await.unwrap();
    drop(copy);
    if let Some(session) = store.rollback(tx).await {
        // The store may return the session only if no reply to the COPY is still pending on it.
        let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
        let count: i64 = sqlx::query_scalar("SELECT count(*) FROM rows").fetch_one(tx.sql()).await.unwrap();
        assert_eq!(count, 0);
    }
}

#[tokio::test]
async fn transaction_has_required_settings_and_session_is_reusable() {
    let fixture = StoreFixture::with_rows("guard_pins", 1).await;
    let store = fixture.store_with_default_timeouts();

    let show = "SELECT concat_ws(' ', current_setting('timezone'), current_setting('lock_timeout'), current_setting('statement_timeout'),
                current_setting('idle_in_transaction_session_timeout'), current_setting('transaction_isolation'), current_setting('synchronous_commit'))";
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    let inside: String = sqlx::query_scalar(show).fetch_one(tx.sql()).await.unwrap();
    assert_eq!(inside, "UTC 1s 30s 10s read committed on");

    store.guard(&mut tx).await.unwrap();
    let mut session = store.commit(tx).await.map_err(|_| "commit").unwrap();

    // The same session can run further transactions.
    for _ in 0..3 {
        let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
        store.guard(&mut tx).await.unwrap();
        session = store.commit(tx).await.map_err(|_| "commit").unwrap();
    }
}
