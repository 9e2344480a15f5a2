//! A claim waits for an open transaction. Settling a commit terminates a frozen old session.

use oncesink::store::{Claim, Settled, Store};
use oncesink_test_support::eventually;
use uuid::Uuid;

use super::{DEADLINE, StoreFixture, expect_claimed, step, wanted};

#[tokio::test]
async fn claim_waits_for_open_transaction_and_returns_its_offset() {
    let fixture = StoreFixture::registered("claim_waits", 1).await;
    let first = fixture.store();
    let second = fixture.impatient_store();
    let owner = fixture.claim(&first, 0).await;

    let mut tx = first.begin(first.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    first.advance(&mut tx, &[step(0, owner.fence, 10, 15)]).await.unwrap();
    let pid: i32 = sqlx::query_scalar("SELECT pg_backend_pid()").fetch_one(tx.sql()).await.unwrap();
    first.guard(&mut tx).await.unwrap();

    let identity = fixture.identity("b");
    let request = wanted("t", 0);
    let claiming = eventually(DEADLINE, || async {
        // The claim returns `Busy` if its lock timeout expires before the commit.
        let claim = second.claim_waiting(&identity, &request, false).await.unwrap();
        (claim != Claim::Busy).then_some(claim)
    });
    let committing = async {
        let blocked =
            format!("SELECT count(*) FROM pg_stat_activity WHERE {pid} = ANY(pg_blocking_pids(pid))");
        eventually(DEADLINE, || async { (fixture.schema.value::<i64>(&blocked).await > 0).then_some(()) })
            .await;
        first.commit(tx).await.map_err(|_| "commit").unwrap();
    };
    let (claim, ()) = tokio::join!(claiming, committing);
    assert_eq!((expect_claimed(&claim).offset, expect_claimed(&claim).fence.epoch), (15, 2));
}

#[tokio::test]
async fn settling_terminates_a_frozen_old_session() {
    let fixture = StoreFixture::with_rows("settle_frozen", 1).await;
    let store = fixture.impatient_store();
    let fence = fixture.claim(&store, 0).await.fence;
    let steps = [step(0, fence, 10, 12)];

    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    store.advance(&mut tx, &steps).await.unwrap();
    let token = Uuid::new_v4();
    let outcomes = eventually(DEADLINE, || async { store.settle(&steps, token).await.ok() }).await;
    assert!(matches!(outcomes[0], Settled::Mine { offset: 10, .. }), "{outcomes:?}");
    assert_eq!(store.sessions_ended(), 1, "the store, not the server's idle timeout, must end the session");

    // When the frozen client resumes, its session is gone.
    let failure = store.guard(&mut tx).await.unwrap_err();
    assert!(!failure.session_alive, "{failure}");
}
