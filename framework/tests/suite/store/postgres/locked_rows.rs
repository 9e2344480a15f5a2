//! A claim waits for each locked row separately. Settling a commit waits for the old session.

use std::time::Duration;

use oncesink::store::{Claim, Settled, Store};
use oncesink_test_support::eventually;
use oncesink_test_support::proxy::{Cut, Proxy};
use sqlx::Executor;
use uuid::Uuid;

use super::{StoreFixture, expect_claimed, step, wanted};

/// The time limit for conditions that normally hold within a few seconds.
const DEADLINE: Duration = Duration::from_secs(60);

#[tokio::test]
async fn locked_row_is_busy_while_other_rows_are_claimed() {
    let fixture = StoreFixture::registered("claim_busy", 3).await;
    let store = fixture.store();

    let mut holder = fixture.schema.connection().await;
    sqlx::raw_sql("BEGIN; SELECT FROM kafka_offsets WHERE partition_id = 1 FOR UPDATE")
        .execute(&mut holder)
        .await
        .unwrap();
    let all: Vec<_> = (0..3).map(|partition| wanted("t", partition)).collect();
    let claims = store.claim(&fixture.identity("a"), &all).await.unwrap();
    assert_eq!(claims[1], Claim::Busy);
    assert_eq!((expect_claimed(&claims[0]).fence.epoch, expect_claimed(&claims[2]).fence.epoch), (1, 1));
    assert_ne!(expect_claimed(&claims[0]).fence.token, expect_claimed(&claims[2]).fence.token);

    // A claim of a single row waits until the lock timeout, and changes nothing.
    let claim = store.claim_waiting(&fixture.identity("a"), &all[1], false).await.unwrap();
    assert_eq!(claim, Claim::Busy);

    sqlx::raw_sql("COMMIT").execute(&mut holder).await.unwrap();
    let claim = store.claim_waiting(&fixture.identity("a"), &all[1], false).await.unwrap();
    assert_eq!(expect_claimed(&claim).fence.epoch, 1);
}

#[tokio::test]
async fn claim_waits_for_open_transaction_and_returns_its_offset() {
    let fixture = StoreFixture::registered("claim_waits", 1).await;
    let first = fixture.store();
    let second = fixture.store();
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
async fn commit_in_doubt_is_settled_whether_applied_or_not() {
    for (cut, expected) in [(Cut::Before, 10), (Cut::AfterApplied, 12)] {
        let fixture = StoreFixture::with_rows("settle_cut", 1).await;
        let proxy = Proxy::start(fixture.schema.url());
        let store = fixture.store_at(proxy.url());
        let direct = fixture.store();
        let fence = fixture.claim(&direct, 0).await.fence;
        let steps = [step(0, fence, 10, 12)];
        let mut tx =
            store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
        assert_eq!(store.advance(&mut tx, &steps).await.unwrap(), [true]);

        tx.sql().execute("INSERT INTO rows VALUES (10), (11)").await.unwrap();
        store.guard(&mut tx).await.unwrap();
        proxy.cut_next_commit(cut);
        let failure = store.commit(tx).await.err().expect("the reply to COMMIT should be lost");
        assert!(matches!(failure, oncesink::CommitFailure::InDoubt(_)), "{failure:?}");

        let token = Uuid::new_v4();
        let outcomes = eventually(DEADLINE, || async { direct.settle(&steps, token).await.ok() }).await;
        assert!(matches!(outcomes[0], Settled::Mine { offset, .. } if offset == expected), "{outcomes:?}");
        assert_eq!(fixture.schema.count("rows").await, expected - 10);
    }
}

#[tokio::test]
async fn settling_waits_for_the_old_session_and_sees_its_commit() {
    let fixture = StoreFixture::with_rows("settle_waits", 1).await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;
    let steps = [step(0, fence, 10, 12)];

    let mut tx = store.begin(store.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    store.advance(&mut tx, &steps).await.unwrap();
    let token = Uuid::new_v4();

    // While the old transaction is open, settling fails with a lock timeout and does not raise the epoch.
    let failure = store.settle(&steps, token).await.unwrap_err();
    assert_eq!(failure.sql_state.as_deref(), Some("55P03"));

    let settling = eventually(DEADLINE, || async { store.settle(&steps, token).await.ok() });
    let committing = async {
        store.guard(&mut tx).await.unwrap();
        store.commit(tx).await.map_err(|_| "commit").unwrap();
    };
    let (outcomes, ()) = tokio::join!(settling, committing);
    assert!(matches!(outcomes[0], Settled::Mine { offset: 12, .. }), "{outcomes:?}");
}

#[tokio::test]
async fn settling_terminates_a_frozen_old_session() {
    let fixture = StoreFixture::with_rows("settle_frozen", 1).await;
    let store = fixture.store();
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
