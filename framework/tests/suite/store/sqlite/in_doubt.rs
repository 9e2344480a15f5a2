//! Tests cancelled calls and commits in doubt. A connection can continue after its COMMIT was cancelled, so
//! settling must wait for it before it determines the outcome.

use std::time::Duration;

use futures_util::FutureExt;
use oncesink::sqlite::{Sqlite, Tx};
use oncesink::store::{Claim, Fence, Settled, Store};
use oncesink::{Class, Failure};
use oncesink_test_support::eventually;
use sqlx::{AssertSqlSafe, Executor};
use uuid::Uuid;

use super::{DEADLINE, StoreFixture, expect_claimed, step, wanted};

/// Returns a transaction that is ready to commit. It has inserted two rows and advanced the offset by two.
async fn begin_with_two_rows(store: &Sqlite, fence: Fence, from: i64) -> Tx {
    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step(0, fence, from, from + 2)]).await.unwrap(), [true]);
    let insert = format!("INSERT INTO rows VALUES ({from}), ({from} + 1)");
    tx.sql().execute(AssertSqlSafe(insert)).await.unwrap();
    store.guard(&mut tx).await.unwrap();
    tx
}

#[tokio::test]
async fn cancelled_commit_is_settled_from_the_stored_offset() {
    let fixture = StoreFixture::with_rows("doubt_cancelled", 1).await;
    let store = fixture.store();
    let mut fence = fixture.claim(&store, 0).await.fence;
    let mut from = 10;

    // Count the outcomes of the cancelled commits. The test runs until it has seen each outcome ten times.
    let mut committed = 0;
    let mut rolled_back = 0;
    let mut round: u32 = 0;

    while committed < 10 || rolled_back < 10 {
        assert!(round < 2000, "{committed} committed, {rolled_back} rolled back, in {round} rounds");
        let tx = begin_with_two_rows(&store, fence, from).await;
        let mut commit = Box::pin(store.commit(tx));
        let mut completed = false;

        // The number of polls varies, so that the call is cancelled before, during or after the COMMIT.
        for _ in 0..round % 16 {
            completed = completed || commit.as_mut().now_or_never().is_some();
            std::thread::sleep(Duration::from_micros(30));
        }
        drop(commit);

        let steps = [step(0, fence, from, from + 2)];
        let token = Uuid::new_v4();
        let outcomes = eventually(DEADLINE, || async { store.settle(&steps, token).await.ok() }).await;
        let Settled::Mine { offset, fence: next } = outcomes[0] else { panic!("fenced: {outcomes:?}") };
        assert_eq!(fixture.schema.count("rows").await, offset - 10, "round {round}");
        match (completed, offset == from) {
            (true, is_rolled_back) => assert!(!is_rolled_back, "COMMIT returned, but had no effect"),
            (false, true) => rolled_back += 1,
            (false, false) => committed += 1,
        }
        (fence, from) = (next, offset);
        round += 1;
    }
}

#[tokio::test]
async fn settle_waits_for_old_transaction_and_sees_its_commit() {
    let fixture = StoreFixture::with_rows("doubt_waits", 1).await;
    let store = fixture.impatient_store();
    let fence = fixture.claim(&store, 0).await.fence;
    let steps = [step(0, fence, 10, 12)];
    let tx = begin_with_two_rows(&store, fence, 10).await;
    let token = Uuid::new_v4();

    // While the old transaction is open, settling fails and does not change the fence.
    let failure = store.settle(&steps, token).await.unwrap_err();
    assert_eq!(
        (failure.class, failure.sql_state.as_deref()),
        (Class::Transient, Some("SQLITE_BUSY")),
        "{failure}"
    );
    assert_eq!(store.locked(&steps).await.unwrap(), [steps[0].place.clone()]);

    let settling = eventually(DEADLINE, || async { store.settle(&steps, token).await.ok() });
    let committing = async { store.commit(tx).await.map_err(|_| "commit").unwrap() };
    let (outcomes, session) = tokio::join!(settling, committing);
    assert!(matches!(outcomes[0], Settled::Mine { offset: 12, .. }), "{outcomes:?}");
    assert_eq!(store.locked(&steps).await.unwrap(), []);
    drop(session);
}

#[tokio::test]
async fn abandoned_statement_is_interrupted_and_releases_the_lock() {
    let fixture = StoreFixture::with_rows("doubt_gone", 1).await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;
    let mut tx = begin_with_two_rows(&store, fence, 10).await;

    let endless_query =
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT count(*) FROM n";
    let statement = tokio::time::timeout(Duration::from_millis(100), tx.sql().execute(endless_query)).await;
    assert!(statement.is_err());
    drop(tx);

    let claim = eventually(DEADLINE, || async {
        let claim = store.claim_waiting(&fixture.identity("next"), &wanted("t", 0), false).await.unwrap();
        (claim != Claim::Busy).then_some(claim)
    })
    .await;
    assert_eq!(expect_claimed(&claim).offset, 10);
    assert_eq!(fixture.schema.count("rows").await, 0);

    // `end_session` also interrupts a running statement.
    let session = store.connect().await.unwrap();
    let id = Sqlite::session_id(&session);
    let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(Sqlite::tx_session_id(&tx), id);
    let ending = async {
        tokio::time::sleep(Duration::from_millis(50)).await;
        store.end_session(id.clone()).await.unwrap()
    };
    let (result, ended) = tokio::join!(tx.sql().execute(endless_query), ending);
    let failure = Failure::from(result.unwrap_err());
    assert_eq!(
        (failure.class, failure.sql_state.as_deref(), ended),
        (Class::Timeout, Some("SQLITE_INTERRUPT"), true)
    );
    drop(tx);

    let gone =
        eventually(DEADLINE, || async { (!store.end_session(id.clone()).await.unwrap()).then_some(true) });
    assert!(gone.await, "ending a closed session must not be an error");
}

#[tokio::test]
async fn cancelled_begin_never_leaves_an_open_transaction() {
    let fixture = StoreFixture::registered("doubt_begin", 1).await;
    let store = fixture.store();

    let mut cancelled = 0;
    for round in 0..60 {
        let mut begin = Box::pin(store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign));
        let mut begun = false;
        for _ in 0..round % 6 {
            begun = begun || begin.as_mut().now_or_never().is_some();
            if !begun {
                tokio::time::sleep(Duration::from_micros(1)).await;
            }
        }
        cancelled += i32::from(!begun);
    }
    assert!(cancelled > 5, "only {cancelled} were cancelled");

    let claim = eventually(DEADLINE, || async {
        let claims = store.claim(&fixture.identity("a"), &[wanted("t", 0)]).await.unwrap();
        (claims[0] != Claim::Busy).then(|| expect_claimed(&claims[0]))
    });
    assert_eq!(claim.await.offset, 10);
}

#[tokio::test]
async fn full_disk_is_transient_and_batch_is_rolled_back() {
    let fixture = StoreFixture::with_rows("doubt_full", 1).await;
    fixture.schema.execute("CREATE TABLE blobs (b blob)").await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;
    let mut tx = begin_with_two_rows(&store, fence, 10).await;

    let pages: i64 = sqlx::query_scalar("PRAGMA page_count").fetch_one(tx.sql()).await.unwrap();
    tx.sql().execute(AssertSqlSafe(format!("PRAGMA max_page_count = {}", pages + 10))).await.unwrap();
    let failure =
        Failure::from(tx.sql().execute("INSERT INTO blobs VALUES (zeroblob(1000000))").await.unwrap_err());
    assert_eq!((failure.class, failure.sql_state.as_deref()), (Class::Transient, Some("SQLITE_FULL")));
    assert!(failure.message.contains("Make room on the disk"), "{failure}");

    // The connector ignores the error and writes another row. That row must not be committed alone, even if
    // SQLite has already rolled the transaction back.
    let _ = tx.sql().execute("INSERT INTO rows VALUES (99)").await;
    drop(store.rollback(tx).await);
    assert_eq!((fixture.offset(0).await, fixture.schema.count("rows").await), (10, 0));
}
