//! A claim waits for each locked row separately and for no other rows. Settling terminates the old session.

use std::sync::atomic::{AtomicUsize, Ordering};

use oncesink::store::{Claim, Settled, Store};
use oncesink::{Class, Failure, Statements};
use oncesink_test_support::eventually;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use sqlx::Executor;
use uuid::Uuid;

use super::{DEADLINE, StoreFixture, expect_claimed, step, wanted};

/// On a small table without statistics, the server scans rows that the statement does not list, and would
/// wait for their locks.
#[tokio::test]
async fn claims_on_a_small_table_ignore_locks_of_other_partitions() {
    let fixture = StoreFixture::registered("claim_fresh", 12).await;
    let first = fixture.store();
    let second = fixture.impatient_store();
    let fence = fixture.claim(&first, 7).await.fence;

    let mut tx = first.begin(first.connect().await.unwrap(), Statements::Known).await.unwrap();
    assert_eq!(first.advance(&mut tx, &[step(7, fence, 10, 12)]).await.unwrap(), [true]);

    let free = [2, 3, 4, 5, 11].map(|partition| wanted("t", partition));
    let claims = second.claim(&fixture.identity("b"), &free).await.unwrap();
    assert!(claims.iter().all(|claim| matches!(claim, Claim::Claimed(_))), "{claims:?}");

    for request in &free {
        let claim = second.claim_waiting(&fixture.identity("b"), request, true).await.unwrap();
        assert_eq!(expect_claimed(&claim).offset, 10);
    }

    // Advancing, settling and checking for locks do not wait for partition 7 either.
    let steps: Vec<_> = {
        let claims = second.claim(&fixture.identity("b"), &free).await.unwrap();
        free.iter()
            .zip(&claims)
            .map(|(request, claim)| step(request.place.partition, expect_claimed(claim).fence, 10, 11))
            .collect()
    };
    let mut second_tx = second.begin(second.connect().await.unwrap(), Statements::Known).await.unwrap();
    assert_eq!(second.advance(&mut second_tx, &steps).await.unwrap(), [true; 5]);

    second.commit(second_tx).await.map_err(|_| "commit").unwrap();
    second.settle(&steps, Uuid::new_v4()).await.unwrap();
    assert_eq!(second.locked(&steps).await.unwrap(), []);

    // The first transaction has held its lock throughout, so any call that had waited for it would have
    // failed.
    first.guard(&mut tx).await.unwrap();
    first.commit(tx).await.map_err(|_| "commit").unwrap();
    assert_eq!(fixture.offset(7).await, 12);
}

#[tokio::test]
async fn claim_waits_for_open_transaction_and_returns_its_offset() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::registered("claim_waits", 1).await;
        let first = fixture.store();
        let second = fixture.impatient_store();
        let mut tx = fixture.begin_and_advance(&first, statements).await;
        first.guard(&mut tx).await.unwrap();
        let identity = fixture.identity("b");
        let request = wanted("t", 0);
        assert_eq!(second.claim_waiting(&identity, &request, false).await.unwrap(), Claim::Busy);

        let claiming = eventually(DEADLINE, || async {
            let claim = second.claim_waiting(&identity, &request, false).await.unwrap();
            (claim != Claim::Busy).then_some(claim)
        });
        let committing = async { first.commit(tx).await.map_err(|_| "commit").unwrap() };
        let (claim, _) = tokio::join!(claiming, committing);
        assert_eq!((expect_claimed(&claim).offset, expect_claimed(&claim).fence.epoch), (12, 2));
    }
}

/// COMMIT is sent but never reaches the server, as when a cable is pulled. The old session keeps its row lock
/// until settling terminates it.
#[tokio::test]
async fn settling_first_terminates_the_session_with_the_unanswered_commit() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("settle_ends", 1).await;
        let proxy = Proxy::start(fixture.schema.url());
        let store = fixture.store_at(proxy.url());
        let fence = fixture.claim(&fixture.store(), 0).await.fence;
        let steps = [step(0, fence, 10, 12)];
        let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
        store.advance(&mut tx, &steps).await.unwrap();
        tx.sql().execute("INSERT INTO items VALUES (10), (11)").await.unwrap();
        store.guard(&mut tx).await.unwrap();
        proxy.arm(Point::Commit, Action::StallBefore);
        tokio::select! {
            _ = proxy.wait_for(|seen| seen.stalls == 1) => {}
            _ = store.commit(tx) => panic!("the COMMIT did not stall"),
        }

        proxy.disarm();

        let token = Uuid::new_v4();
        let attempts = AtomicUsize::new(0);
        let outcomes = eventually(DEADLINE, || async {
            attempts.fetch_add(1, Ordering::Relaxed);
            store.settle(&steps, token).await.ok()
        })
        .await;
        assert!(matches!(outcomes[0], Settled::Mine { offset: 10, .. }), "{outcomes:?}");

        // The session must be terminated immediately, not only once it counts as frozen. Each attempt waits
        // one second for the row.
        let attempts = attempts.into_inner();
        assert!(attempts <= 3, "{attempts} attempts");
        assert_eq!((store.sessions_ended(), fixture.offset_and_row_count().await), (1, (10, 0)));
    }
}

#[tokio::test]
async fn settling_terminates_a_frozen_old_session() {
    let fixture = StoreFixture::with_rows("settle_frozen", 1).await;
    let store = fixture.impatient_store();
    let fence = fixture.claim(&store, 0).await.fence;
    let steps = [step(0, fence, 10, 12)];

    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
    store.advance(&mut tx, &steps).await.unwrap();
    let token = Uuid::new_v4();
    let outcomes = eventually(DEADLINE, || async { store.settle(&steps, token).await.ok() }).await;
    assert!(matches!(outcomes[0], Settled::Mine { offset: 10, .. }), "{outcomes:?}");
    assert_eq!(store.sessions_ended(), 1);

    // When the frozen client resumes, its session is gone.
    let error = tx.sql().execute("SELECT 1").await.unwrap_err();
    assert!(!Failure::from(error).session_alive);
}

/// A lock timeout undoes only its own statement, and leaves the transaction open with all earlier changes.
/// The store must roll back everything, and never commit a part of the batch.
#[tokio::test]
async fn lock_timeout_rolls_back_the_batch_and_retry_succeeds() {
    let fixture = StoreFixture::with_rows("timeout_again", 1).await;
    fixture.schema.execute("INSERT INTO items VALUES (2)").await;

    let mut holder = fixture.schema.connection().await;
    holder.execute(sqlx::raw_sql("BEGIN; DELETE FROM items WHERE n = 2")).await.unwrap();
    let store = fixture.impatient_store();
    let fence = fixture.claim(&store, 0).await.fence;
    let mut session = store.connect().await.unwrap();
    let mut failures = 0;
    for attempt in 0.. {
        let mut tx = store.begin(session, Statements::Known).await.unwrap();
        assert_eq!(store.advance(&mut tx, &[step(0, fence, 10, 13)]).await.unwrap(), [true]);

        let mut failed = None;
        for n in [1, 2, 3] {
            let insert = "INSERT INTO items VALUES (?) ON DUPLICATE KEY UPDATE n = VALUES(n)";
            match sqlx::query(insert).bind(n).execute(tx.sql()).await {
                Ok(_) => {}
                Err(error) => {
                    failed = Some(Failure::from(error));
                    break;
                }
            }
        }
        let Some(failure) = failed else {
            store.guard(&mut tx).await.unwrap();
            store.commit(tx).await.map_err(|_| "commit").unwrap();
            break;
        };
        failures += 1;
        assert_eq!(failure.class, Class::SickObject, "{failure}");
        assert!(failure.message.contains("1205") && failure.session_alive, "{failure}");

        // The transaction is still open on the server, and must not be committed.
        assert_eq!(fixture.schema.transactions().await.len(), 2, "both transactions must be open");
        assert_eq!(store.guard(&mut tx).await.unwrap_err().class, Class::Fatal);

        session = store.rollback(tx).await.expect("the session should still be usable");
        assert_eq!(
            fixture.offset_and_row_count().await,
            (10, 1),
            "the failed attempt must leave nothing behind"
        );

        if attempt == 1 {
            holder.execute("COMMIT").await.unwrap();
        }
    }

    assert_eq!(failures, 2);
    assert_eq!(fixture.offset_and_row_count().await, (13, 3));
}
