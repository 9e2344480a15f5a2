//! Tests how the sessions of a database server lock offset rows and wait for each other. SQLite has neither
//! row locks nor server sessions.

use oncesink::store::{Claim, Settled, Store};
use oncesink::{CommitFailure, Statements};
use oncesink_test_support::eventually;
use oncesink_test_support::proxy::{Cut, Proxy};
use sqlx::{AssertSqlSafe, Executor};
use uuid::Uuid;

use super::{DEADLINE, Db, ROWS_TABLE, StoreFixture, expect_claimed, is_lock_timeout, step, wanted};

#[tokio::test]
async fn locked_row_is_busy_while_other_rows_are_claimed() {
    let fixture = StoreFixture::registered("claim_busy", 3).await;
    let store = fixture.impatient_store();

    let mut holder = fixture.schema.connection().await;
    holder
        .execute(sqlx::raw_sql("BEGIN; SELECT 1 FROM kafka_offsets WHERE consumer_group = 'group of claim_busy' AND topic = 't' AND partition_id = 1 FOR UPDATE"))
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

    holder.execute("COMMIT").await.unwrap();
    let claim = store.claim_waiting(&fixture.identity("a"), &all[1], false).await.unwrap();
    assert_eq!(expect_claimed(&claim).fence.epoch, 1);
}

#[tokio::test]
async fn locked_rows_are_detected_without_keeping_any_lock() {
    let fixture = StoreFixture::registered("session_locked", 3).await;
    let store = fixture.impatient_store();
    let mut steps = Vec::new();

    for partition in 0..3 {
        steps.push(step(partition, fixture.claim(&store, partition).await.fence, 10, 11));
    }

    assert_eq!(store.locked(&steps).await.unwrap(), []);

    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    store.advance(&mut tx, &steps[1..2]).await.unwrap();
    assert_eq!(store.locked(&steps).await.unwrap(), [steps[1].place.clone()]);

    let claims =
        store.claim(&fixture.identity("b"), &[wanted("t", 0), wanted("t", 1), wanted("t", 2)]).await.unwrap();
    let busy: Vec<bool> = claims.iter().map(|claim| *claim == Claim::Busy).collect();
    assert_eq!(busy, [false, true, false]);
}

#[tokio::test]
async fn commit_in_doubt_is_settled_whether_applied_or_not() {
    for statements in [Statements::Known, Statements::Foreign] {
        for (cut, expected) in [(Cut::Before, 10), (Cut::AfterApplied, 12)] {
            let fixture = StoreFixture::with_rows("settle_cut", 1).await;
            let proxy = Proxy::start(fixture.schema.url());
            let store = fixture.store_at(proxy.url());
            let direct = fixture.store();
            let fence = fixture.claim(&direct, 0).await.fence;
            let steps = [step(0, fence, 10, 12)];
            let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
            assert_eq!(store.advance(&mut tx, &steps).await.unwrap(), [true]);
            tx.sql()
                .execute(AssertSqlSafe(format!("INSERT INTO {ROWS_TABLE} VALUES (10), (11)")))
                .await
                .unwrap();
            store.guard(&mut tx).await.unwrap();
            proxy.cut_next_commit(cut);
            let failure = store.commit(tx).await.err().expect("the reply to COMMIT should be lost");
            assert!(matches!(failure, CommitFailure::InDoubt(_)), "{failure:?}");

            let token = Uuid::new_v4();
            let outcomes = eventually(DEADLINE, || async { direct.settle(&steps, token).await.ok() }).await;
            assert!(
                matches!(outcomes[0], Settled::Mine { offset, .. } if offset == expected),
                "{outcomes:?}"
            );
            assert_eq!(fixture.schema.count(ROWS_TABLE).await, expected - 10);
        }
    }
}

/// If no COMMIT is known to have been sent, settling waits for the old session instead of terminating it.
#[tokio::test]
async fn settling_waits_for_the_old_session_and_sees_its_commit() {
    let fixture = StoreFixture::with_rows("settle_waits", 1).await;
    let store = fixture.impatient_store();
    let fence = fixture.claim(&store, 0).await.fence;
    let steps = [step(0, fence, 10, 12)];

    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
    store.advance(&mut tx, &steps).await.unwrap();
    let token = Uuid::new_v4();

    // While the old transaction is open, settling fails with a lock timeout and does not raise the epoch.
    let failure = store.settle(&steps, token).await.unwrap_err();
    assert!(is_lock_timeout(&failure), "{failure}");
    assert_eq!(store.sessions_ended(), 0);

    let settling = eventually(DEADLINE, || async { store.settle(&steps, token).await.ok() });
    let committing = async {
        store.guard(&mut tx).await.unwrap();
        store.commit(tx).await.map_err(|_| "commit").unwrap();
    };
    let (outcomes, ()) = tokio::join!(settling, committing);
    assert!(matches!(outcomes[0], Settled::Mine { offset: 12, .. }), "{outcomes:?}");
}

#[tokio::test]
async fn session_of_another_group_cannot_be_terminated_by_id() {
    let fixture = StoreFixture::registered("frozen_identity", 1).await;
    let other = StoreFixture { schema: fixture.schema.clone(), group: "another group".into() };
    let store = fixture.store();
    let other_store = other.store();

    let session = other_store.connect().await.unwrap();
    assert!(!store.end_session(Db::session_id(&session)).await.unwrap());
    assert!(other_store.begin(session, Statements::Foreign).await.is_ok());
}
