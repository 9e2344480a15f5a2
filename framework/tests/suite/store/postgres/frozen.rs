//! Stalled sessions that lock an offset row are terminated only if they belong to the sink.

use std::time::{Duration, Instant};

use oncesink::store::{Claim, Store};
use oncesink_test_support::eventually;
use sqlx::Executor;

use super::{DEADLINE, StoreFixture, expect_claimed, step, wanted};

#[tokio::test]
async fn claim_terminates_a_frozen_session_of_its_group() {
    let fixture = StoreFixture::registered("frozen_own", 1).await;
    let frozen = fixture.store();
    let claimer = fixture.impatient_store();
    let fence = fixture.claim(&frozen, 0).await.fence;

    let mut tx = frozen.begin(frozen.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    frozen.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap();

    let identity = fixture.identity("next");
    let wanted = wanted("t", 0);

    // Without `end_frozen`, the claim only waits for the session.
    assert_eq!(claimer.claim_waiting(&identity, &wanted, false).await.unwrap(), Claim::Busy);
    assert_eq!(claimer.sessions_ended(), 0);

    let claim = eventually(DEADLINE, || async {
        let claim = claimer.claim_waiting(&identity, &wanted, true).await.unwrap();
        (claim != Claim::Busy).then_some(claim)
    })
    .await;
    assert_eq!((expect_claimed(&claim).offset, expect_claimed(&claim).fence.epoch), (10, 2));
    assert_eq!(claimer.sessions_ended(), 1);
    assert!(frozen.guard(&mut tx).await.is_err());
}

#[tokio::test]
async fn claim_never_terminates_an_unrelated_session() {
    let fixture = StoreFixture::registered("frozen_foreign", 1).await;
    let claimer = fixture.impatient_store();

    // One session has the application name of another consumer group. The other has our application name, but
    // a different role.
    let other = StoreFixture { schema: fixture.schema.clone(), group: "another group".into() };
    let role = oncesink_test_support::unique("other_role");
    fixture.schema.execute(&format!("CREATE ROLE {role} LOGIN SUPERUSER")).await;
    let (before, after) =
        fixture.schema.url().split_once("postgres@").expect("the URL of the test server names its role");
    let other_role_url = format!("{before}{role}@{after}");

    for holder in [other.store(), fixture.store_at(&other_role_url)] {
        let mut tx =
            holder.begin(holder.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
        tx.sql().execute("SELECT FROM kafka_offsets FOR UPDATE").await.unwrap();
        for _ in 0..3 {
            let claim =
                claimer.claim_waiting(&fixture.identity("next"), &wanted("t", 0), true).await.unwrap();
            assert_eq!(claim, Claim::Busy);
        }
        assert_eq!(claimer.sessions_ended(), 0);
        assert!(holder.rollback(tx).await.is_some(), "the unrelated session must still be usable");
    }

    fixture.schema.execute(&format!("DROP ROLE {role}")).await;
}

#[tokio::test]
async fn abandoned_session_is_terminated_by_id() {
    let fixture = StoreFixture::registered("frozen_abandoned", 1).await;
    let store = fixture.impatient_store();

    let session = store.connect().await.unwrap();
    let id = oncesink::postgres::Postgres::session_id(&session);
    let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
    assert_eq!(oncesink::postgres::Postgres::tx_session_id(&tx), id);

    // The server does not notice that the connection is dropped during a statement, so the row stays locked.
    tx.sql().execute("SELECT FROM kafka_offsets FOR UPDATE").await.unwrap();
    let statement =
        tokio::time::timeout(Duration::from_millis(100), tx.sql().execute("SELECT pg_sleep(25)")).await;
    assert!(statement.is_err());
    drop(tx);
    let claims = store.claim(&fixture.identity("a"), &[wanted("t", 0)]).await.unwrap();
    assert_eq!(claims, [Claim::Busy]);

    assert!(store.end_session(id).await.unwrap());

    let claim = store.claim_waiting(&fixture.identity("a"), &wanted("t", 0), false).await.unwrap();
    assert_eq!(expect_claimed(&claim).offset, 10);

    let gone = eventually(DEADLINE, || async { (!store.end_session(id).await.unwrap()).then_some(true) });
    assert!(gone.await, "terminating a session that has ended must not fail");
}

/// A transaction counts as frozen after one second. If a busy machine makes it last that long, the attempt
/// proves nothing and is repeated.
#[tokio::test]
async fn claim_does_not_terminate_a_session_that_makes_progress() {
    let (claim, sessions_ended) = eventually(DEADLINE, || async {
        let fixture = StoreFixture::registered("frozen_busy", 1).await;
        let busy = fixture.store();
        let claimer = fixture.impatient_store();
        let fence = fixture.claim(&busy, 0).await.fence;

        let session = busy.connect().await.unwrap();
        let began_at = Instant::now();
        let mut tx = busy.begin(session, oncesink::Statements::Foreign).await.unwrap();
        busy.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap();
        let committing = async {
            // This is long enough for the claim to check the session several times.
            let is_committed = tx.sql().execute("SELECT pg_sleep(0.4)").await.is_ok()
                && busy.guard(&mut tx).await.is_ok()
                && busy.commit(tx).await.is_ok();
            (is_committed, began_at.elapsed())
        };
        let identity = fixture.identity("next");
        let wanted = wanted("t", 0);
        let (claim, (is_committed, duration)) =
            tokio::join!(claimer.claim_waiting(&identity, &wanted, true), committing);
        if duration >= Duration::from_secs(1) {
            return None;
        }

        assert!(is_committed, "the transaction failed after {duration:?}");
        Some((claim.unwrap(), claimer.sessions_ended()))
    })
    .await;

    assert_eq!(expect_claimed(&claim).offset, 12);
    assert_eq!(sessions_ended, 0);
}

/// If a client stops sending during COPY, neither the server's statement timeout nor its idle timeout ends
/// the session.
#[tokio::test]
async fn claim_terminates_a_session_frozen_during_copy() {
    let fixture = StoreFixture::with_rows("frozen_copy", 1).await;
    let frozen = fixture.store();
    let claimer = fixture.impatient_store();
    let fence = fixture.claim(&frozen, 0).await.fence;

    let mut tx = frozen.begin(frozen.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    frozen.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap();
    let mut copy = tx.sql().copy_in_raw("COPY rows FROM STDIN").await.unwrap();
    copy.send(&b"10\n"[..]).await.unwrap();

    let identity = fixture.identity("next");
    let wanted = wanted("t", 0);
    let claim = eventually(DEADLINE, || async {
        let claim = claimer.claim_waiting(&identity, &wanted, true).await.unwrap();
        (claim != Claim::Busy).then_some(claim)
    })
    .await;
    assert_eq!(expect_claimed(&claim).offset, 10);
    assert_eq!(claimer.sessions_ended(), 1);
    assert!(copy.finish().await.is_err());
    assert_eq!(fixture.schema.count("rows").await, 0);
}
