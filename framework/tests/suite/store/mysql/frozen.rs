//! A stalled session of the sink that locks an offset row is terminated, whether it is idle or in the middle
//! of a packet or statement. Other applications' sessions are never terminated.

use std::time::Duration;

use oncesink::Statements;
use oncesink::mysql::{Mysql, MysqlConfig};
use oncesink::store::{Claim, Store};
use oncesink_test_support::eventually;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use sqlx::Executor;

use super::{StoreFixture, claimed, step, wanted};

const DEADLINE: Duration = Duration::from_secs(60);

/// A store whose sessions the server leaves alone for this long.
fn store_with_idle(fixture: &StoreFixture, url: &str, seconds: u64) -> Mysql {
    let mut config = MysqlConfig::new(url);
    config.timeouts.idle = Duration::from_secs(seconds);
    Mysql::new(config, &fixture.group).unwrap()
}

async fn claim_in_the_end(fixture: &StoreFixture, claimer: &Mysql, end_frozen: bool) -> Claim {
    let (identity, wanted) = (fixture.identity("next"), wanted("t", 0));
    eventually(DEADLINE, || async {
        let claim = claimer.claim_waiting(&identity, &wanted, end_frozen).await.unwrap();
        (claim != Claim::Busy).then_some(claim)
    })
    .await
}

#[tokio::test]
async fn a_frozen_session_of_the_group_is_ended_by_the_claim() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("frozen_own", 1).await;
        let (frozen, claimer) = (store_with_idle(&fixture, fixture.schema.url(), 600), fixture.store());
        let mut tx = fixture.begun(&frozen, statements).await;
        tx.sql().execute("INSERT INTO items VALUES (10), (11)").await.unwrap();
        // Before the framework calls it frozen, it is only waited for.
        let claim = claimer.claim_waiting(&fixture.identity("next"), &wanted("t", 0), false).await.unwrap();
        assert_eq!((claim, claimer.sessions_ended()), (Claim::Busy, 0));
        let claim = claim_in_the_end(&fixture, &claimer, true).await;
        assert_eq!((claimed(&claim).offset, claimed(&claim).fence.epoch), (10, 2));
        assert_eq!(claimer.sessions_ended(), 1);
        // The client that thaws commits nothing.
        let _ = frozen.guard(&mut tx).await;
        assert!(frozen.commit(tx).await.is_err());
        assert_eq!(fixture.target().await, (10, 0));
    }
}

/// Nobody ends it here but the server, by the pin of its sessions: idle, and with half of a statement sent.
#[tokio::test]
async fn a_server_frees_what_a_frozen_client_holds_idle_or_in_mid_packet() {
    for midway in [false, true] {
        let fixture = StoreFixture::with_rows("frozen_pin", 1).await;
        let proxy = Proxy::start(fixture.schema.url());
        let (frozen, claimer) = (store_with_idle(&fixture, proxy.url(), 3), fixture.store());
        let fence = fixture.claim(&fixture.store(), 0).await.fence;
        let mut tx = frozen.begin(frozen.connect().await.unwrap(), Statements::Known).await.unwrap();
        frozen.advance(&mut tx, &[step(0, fence, 10, 12)]).await.unwrap();
        if midway {
            proxy.arm(Point::Statement("INSERT".into()), Action::StallMidway);
            let long = format!("INSERT INTO items VALUES (10), (11) /* {} */", "x".repeat(1 << 20));
            let sent = tokio::time::timeout(Duration::from_millis(500), tx.sql().execute(&*long)).await;
            assert!(sent.is_err());
            assert_eq!(proxy.seen().stalls, 1);
        }
        let claim = claim_in_the_end(&fixture, &claimer, false).await;
        assert_eq!(claimed(&claim).offset, 10);
        assert_eq!((claimer.sessions_ended(), fixture.target().await), (0, (10, 0)));
    }
}

/// A statement goes on in the server after its client has gone, and no pin ends it: it is ended by its identity.
#[tokio::test]
async fn a_session_abandoned_in_mid_statement_is_ended_by_its_identity() {
    let fixture = StoreFixture::registered("frozen_abandoned", 1).await;
    let store = fixture.store();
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
    assert_eq!(claimed(&claim_in_the_end(&fixture, &store, false).await).offset, 10);
    let gone = || async { (!store.end_session(id.clone()).await.unwrap()).then_some(()) };
    eventually(DEADLINE, gone).await;
    assert_eq!(store.sessions_ended(), 1);
}

/// The same, found by a claim of another process.
#[tokio::test]
async fn a_session_frozen_in_mid_statement_is_ended_by_the_claim() {
    let fixture = StoreFixture::registered("frozen_statement", 1).await;
    let (frozen, claimer) = (fixture.store(), fixture.store());
    let mut tx = fixture.begun(&frozen, Statements::Foreign).await;
    let statement =
        tokio::time::timeout(Duration::from_millis(200), tx.sql().execute("SELECT SLEEP(25)")).await;
    assert!(statement.is_err());
    drop(tx);
    let claim = claim_in_the_end(&fixture, &claimer, true).await;
    assert_eq!((claimed(&claim).offset, claimer.sessions_ended()), (10, 1));
}

#[tokio::test]
#[ignore = "slow"]
async fn a_foreign_session_is_waited_for() {
    let fixture = StoreFixture::registered("frozen_foreign", 1).await;
    let claimer = fixture.store();
    let other = StoreFixture { schema: fixture.schema.clone(), group: "another group".into() };
    // A person who only looks, one who writes, and another group's store that locks all it finds.
    let mut person = fixture.schema.connection().await;
    let theirs = other.store();
    for sql in ["SELECT 1 FROM kafka_offsets FOR UPDATE", "UPDATE kafka_offsets SET owner = 'me'"] {
        person.execute("BEGIN").await.unwrap();
        person.execute(sql).await.unwrap();
        waited_for(&fixture, &claimer).await;
        person.execute("ROLLBACK").await.unwrap();
        let mut tx = theirs.begin(theirs.connect().await.unwrap(), Statements::Foreign).await.unwrap();
        tx.sql().execute(sql).await.unwrap();
        waited_for(&fixture, &claimer).await;
        assert!(theirs.rollback(tx).await.is_some(), "the foreign session lives");
    }
}

async fn waited_for(fixture: &StoreFixture, claimer: &Mysql) {
    for _ in 0..3 {
        let claim = claimer.claim_waiting(&fixture.identity("next"), &wanted("t", 0), true).await.unwrap();
        assert_eq!(claim, Claim::Busy);
    }
    assert_eq!(claimer.sessions_ended(), 0);
}

#[tokio::test]
async fn another_groups_session_is_not_ended_by_its_identity() {
    let fixture = StoreFixture::registered("frozen_identity", 1).await;
    let other = StoreFixture { schema: fixture.schema.clone(), group: "another group".into() };
    let (store, theirs) = (fixture.store(), other.store());
    let session = theirs.connect().await.unwrap();
    assert!(!store.end_session(Mysql::session_id(&session)).await.unwrap());
    assert!(theirs.begin(session, Statements::Foreign).await.is_ok());
}

#[tokio::test]
async fn a_session_of_the_group_that_is_only_busy_is_not_ended() {
    let fixture = StoreFixture::registered("frozen_busy", 1).await;
    let (busy, claimer) = (fixture.store(), fixture.store());
    let (identity, want) = (fixture.identity("next"), wanted("t", 0));
    let mut tx = fixture.begun(&busy, Statements::Known).await;
    // One transaction after another of one session, each of them short: never the same for long.
    for round in 0..3 {
        let claim = claimer.claim_waiting(&identity, &want, true).await.unwrap();
        assert_eq!(claim, Claim::Busy);
        busy.guard(&mut tx).await.unwrap();
        let session = busy.commit(tx).await.map_err(|_| "commit").unwrap();
        let fence = oncesink::store::Fence {
            epoch: 1,
            token: busy.rows(std::slice::from_ref(&want.place)).await.unwrap()[0].fence.token,
        };
        tx = busy.begin(session, Statements::Known).await.unwrap();
        let at = 12 + round * 2;
        assert_eq!(busy.advance(&mut tx, &[step(0, fence, at, at + 2)]).await.unwrap(), [true]);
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
    let store = store_with_idle(&fixture, proxy.url(), 600);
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
