//! A stalled session of the sink that locks an offset row is terminated, whether it is idle or in the middle
//! of a packet or statement. Other applications' sessions are never terminated.

use std::time::Duration;

use oncesink::Statements;
use oncesink::mysql::Mysql;
use oncesink::store::{Claim, Store};
use oncesink_test_support::eventually;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use sqlx::{AssertSqlSafe, Executor};

use super::{DEADLINE, StoreFixture, expect_claimed, step, wanted};

/// Returns a store whose sessions the server closes after this many idle seconds.
fn store_with_idle(fixture: &StoreFixture, url: &str, seconds: u64) -> Mysql {
    let mut config = super::config(url);
    config.timeouts.idle = Duration::from_secs(seconds);
    Mysql::new(config, &fixture.group).unwrap()
}

/// Claims partition 0, and retries for as long as its row is locked.
async fn claim_when_free(fixture: &StoreFixture, claimer: &Mysql, end_frozen: bool) -> Claim {
    let identity = fixture.identity("next");
    let wanted = wanted("t", 0);
    eventually(DEADLINE, || async {
        let claim = claimer.claim_waiting(&identity, &wanted, end_frozen).await.unwrap();
        (claim != Claim::Busy).then_some(claim)
    })
    .await
}

#[tokio::test]
async fn claim_terminates_a_frozen_session_of_its_group() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("frozen_own", 1).await;
        let frozen = fixture.store();
        let claimer = fixture.impatient_store();
        let mut tx = fixture.begin_and_advance(&frozen, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (10), (11)").await.unwrap();

        // Without `end_frozen`, the claim only waits for the session.
        let claim = claimer.claim_waiting(&fixture.identity("next"), &wanted("t", 0), false).await.unwrap();
        assert_eq!((claim, claimer.sessions_ended()), (Claim::Busy, 0));

        let claim = claim_when_free(&fixture, &claimer, true).await;
        assert_eq!((expect_claimed(&claim).offset, expect_claimed(&claim).fence.epoch), (10, 2));
        assert_eq!(claimer.sessions_ended(), 1);

        // When the frozen client resumes, it cannot commit.
        let _ = frozen.guard(&mut tx).await;
        assert!(frozen.commit(tx).await.is_err());
        assert_eq!(fixture.offset_and_row_count().await, (10, 0));
    }
}

/// The claim terminates nothing here. The server closes the session because of its `wait_timeout`, both when
/// the client is idle and when it has sent half of a statement.
#[tokio::test]
async fn server_timeout_releases_the_locks_of_a_frozen_client() {
    for midway in [false, true] {
        let fixture = StoreFixture::with_rows("frozen_pin", 1).await;
        let proxy = Proxy::start(fixture.schema.url());
        let frozen = store_with_idle(&fixture, proxy.url(), 3);
        let claimer = fixture.impatient_store();
        let fence = fixture.claim(&fixture.store(), 0).await.fence;
        let mut tx = frozen.begin(frozen.connect().await.unwrap(), Statements::Known).await.unwrap();
        frozen.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap();
        if midway {
            proxy.arm(Point::Statement("INSERT".into()), Action::StallMidway);
            let long = format!("INSERT INTO items VALUES (10), (11) /* {} */", "x".repeat(1 << 20));
            tokio::select! {
                biased;
                _ = proxy.wait_for(|seen| seen.stalls == 1) => {}
                sent = tx.sql().execute(AssertSqlSafe(long)) => panic!("the statement did not stall: {sent:?}"),
            }
        }
        let claim = claim_when_free(&fixture, &claimer, false).await;
        assert_eq!(expect_claimed(&claim).offset, 10);
        assert_eq!((claimer.sessions_ended(), fixture.offset_and_row_count().await), (0, (10, 0)));
    }
}

/// The server keeps running a statement after its client has disconnected, and no session setting ends it in
/// time. The store terminates the session by its ID.
#[tokio::test]
async fn session_abandoned_during_a_statement_is_terminated_by_id() {
    let fixture = StoreFixture::registered("frozen_abandoned", 1).await;
    let store = fixture.impatient_store();

    let session = store.connect().await.unwrap();
    let id = Mysql::session_id(&session);
    let fence = fixture.claim(&store, 0).await.fence;
    let mut tx = store.begin(session, Statements::Known).await.unwrap();
    assert_eq!(Mysql::tx_session_id(&tx), id);

    store.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap();
    let statement =
        tokio::time::timeout(Duration::from_millis(200), tx.sql().execute("SELECT SLEEP(25)")).await;
    assert!(statement.is_err());
    drop(tx);
    let claims = store.claim(&fixture.identity("a"), &[wanted("t", 0)]).await.unwrap();
    assert_eq!(claims, [Claim::Busy]);

    assert!(store.end_session(id.clone()).await.unwrap());
    assert_eq!(expect_claimed(&claim_when_free(&fixture, &store, false).await).offset, 10);

    let gone = || async { (!store.end_session(id.clone()).await.unwrap()).then_some(()) };
    eventually(DEADLINE, gone).await;
    assert_eq!(store.sessions_ended(), 1);
}

/// Another process does not know the ID of the abandoned session, so its claim must find the session.
#[tokio::test]
async fn claim_terminates_a_session_frozen_during_a_statement() {
    let fixture = StoreFixture::registered("frozen_statement", 1).await;
    let frozen = fixture.store();
    let claimer = fixture.impatient_store();

    let mut tx = fixture.begin_and_advance(&frozen, Statements::Foreign).await;
    let statement =
        tokio::time::timeout(Duration::from_millis(200), tx.sql().execute("SELECT SLEEP(25)")).await;
    assert!(statement.is_err());
    drop(tx);
    let claim = claim_when_free(&fixture, &claimer, true).await;
    assert_eq!((expect_claimed(&claim).offset, claimer.sessions_ended()), (10, 1));
}

#[tokio::test]
#[ignore = "slow"]
async fn claim_never_terminates_an_unrelated_session() {
    let fixture = StoreFixture::registered("frozen_foreign", 1).await;
    let claimer = fixture.impatient_store();
    let other = StoreFixture { schema: fixture.schema.clone(), group: "another group".into() };

    // The row is locked by a SELECT or an UPDATE, first from an operator's session and then from the store of
    // another consumer group.
    let mut operator = fixture.schema.connection().await;
    let other_store = other.store();

    for sql in ["SELECT 1 FROM kafka_offsets FOR UPDATE", "UPDATE kafka_offsets SET owner = 'me'"] {
        operator.execute("BEGIN").await.unwrap();
        operator.execute(sql).await.unwrap();
        assert_claim_only_waits(&fixture, &claimer).await;

        operator.execute("ROLLBACK").await.unwrap();
        let mut tx =
            other_store.begin(other_store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
        tx.sql().execute(sql).await.unwrap();
        assert_claim_only_waits(&fixture, &claimer).await;
        assert!(other_store.rollback(tx).await.is_some(), "the unrelated session must still be usable");
    }
}

/// Asserts that repeated claims find the row locked, and terminate no session.
async fn assert_claim_only_waits(fixture: &StoreFixture, claimer: &Mysql) {
    for _ in 0..3 {
        let claim = claimer.claim_waiting(&fixture.identity("next"), &wanted("t", 0), true).await.unwrap();
        assert_eq!(claim, Claim::Busy);
    }

    assert_eq!(claimer.sessions_ended(), 0);
}

#[tokio::test]
async fn claim_does_not_terminate_a_session_that_makes_progress() {
    let fixture = StoreFixture::registered("frozen_busy", 1).await;
    let busy = fixture.store();
    let claimer = fixture.impatient_store();
    let identity = fixture.identity("next");

    let request = wanted("t", 0);
    let mut tx = fixture.begin_and_advance(&busy, Statements::Known).await;

    // The row is locked at every claim, but each time by a new transaction of the same session.
    for round in 0..3 {
        let claim = claimer.claim_waiting(&identity, &request, true).await.unwrap();
        assert_eq!(claim, Claim::Busy);

        busy.guard(&mut tx).await.unwrap();
        let session = busy.commit(tx).await.map_err(|_| "commit").unwrap();
        let fence = oncesink::store::Fence {
            epoch: 1,
            token: busy.rows(std::slice::from_ref(&request.place)).await.unwrap()[0].fence.token,
        };
        tx = busy.begin(session, Statements::Known).await.unwrap();
        let offset = 12 + round * 2;
        assert_eq!(busy.advance(&mut tx, &[step(0, fence, offset, offset + 2)]).await.unwrap(), [true]);
    }

    assert_eq!(claimer.sessions_ended(), 0);
    assert!(busy.rollback(tx).await.is_some());
}

/// ProxySQL would take a literal number in KILL for one of its own sessions.
#[tokio::test]
async fn the_server_itself_looks_up_the_session_to_terminate() {
    let fixture = StoreFixture::with_rows("frozen_lookup", 1).await;
    let proxy = Proxy::start(fixture.schema.url());

    for digit in 1..=9 {
        proxy.arm(Point::Statement(format!("KILL {digit}")), Action::CutBefore);
    }

    let store = fixture.impatient_store_at(proxy.url());
    let session = store.connect().await.unwrap();
    assert!(store.end_session(session.id()).await.unwrap());

    eventually(DEADLINE, || async { (!store.end_session(session.id()).await.unwrap()).then_some(()) }).await;
    assert!(store.begin(session, Statements::Known).await.is_err());
}

#[tokio::test]
async fn no_transaction_begins_in_a_session_that_a_proxy_has_reset() {
    let fixture = StoreFixture::with_rows("frozen_reset", 1).await;
    let store = fixture.store();

    for statements in [Statements::Known, Statements::Foreign] {
        let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
        tx.sql().execute("DO RELEASE_ALL_LOCKS()").await.unwrap();
        let session = store.rollback(tx).await.unwrap();
        let failure = store.begin(session, statements).await.err().unwrap();
        assert!(failure.message.contains("turn off its multiplexing") && !failure.session_alive, "{failure}");
    }
}
