//! A claim waits for each locked row separately and for no other rows. Settling terminates the old session.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use oncesink::store::{Claim, Settled, Store};
use oncesink::{Class, CommitFailure, Failure, Statements};
use oncesink_test_support::eventually;
use oncesink_test_support::proxy::{Action, Cut, Point, Proxy};
use sqlx::Executor;
use uuid::Uuid;

use super::{StoreFixture, claimed, step, wanted};

/// How long a test waits for what takes at most a few seconds.
const DEADLINE: Duration = Duration::from_secs(60);

#[tokio::test]
async fn a_held_row_is_busy_and_the_free_ones_are_claimed() {
    let fixture = StoreFixture::registered("claim_busy", 3).await;
    let store = fixture.store();
    let mut holder = fixture.schema.connection().await;
    holder
        .execute(sqlx::raw_sql("BEGIN; SELECT 1 FROM kafka_offsets WHERE consumer_group = 'group of claim_busy' AND topic = 't' AND partition_id = 1 FOR UPDATE"))
        .await
        .unwrap();
    let all: Vec<_> = (0..3).map(|partition| wanted("t", partition)).collect();
    let claims = store.claim(&fixture.identity("a"), &all).await.unwrap();
    assert_eq!(claims[1], Claim::Busy);
    assert_eq!((claimed(&claims[0]).fence.epoch, claimed(&claims[2]).fence.epoch), (1, 1));
    assert_ne!(claimed(&claims[0]).fence.token, claimed(&claims[2]).fence.token);

    // Alone it waits, up to the lock timeout, and touches nothing.
    let alone = store.claim_waiting(&fixture.identity("a"), &all[1], false).await.unwrap();
    assert_eq!(alone, Claim::Busy);
    holder.execute("COMMIT").await.unwrap();
    let alone = store.claim_waiting(&fixture.identity("a"), &all[1], false).await.unwrap();
    assert_eq!(claimed(&alone).fence.epoch, 1);
}

/// On a small table without statistics the server reads more rows than a list names, and would wait for them.
#[tokio::test]
async fn on_a_fresh_small_table_no_claim_waits_for_the_partitions_of_others() {
    let fixture = StoreFixture::registered("claim_fresh", 12).await;
    let (first, second) = (fixture.store(), fixture.store());
    let fence = fixture.claim(&first, 7).await.fence;
    let mut tx = first.begin(first.connect().await.unwrap(), Statements::Known).await.unwrap();
    assert_eq!(first.advance(&mut tx, &[step(7, fence, 10, 12)]).await.unwrap(), [true]);
    let free = [2, 3, 4, 5, 11].map(|partition| wanted("t", partition));
    let claims = second.claim(&fixture.identity("b"), &free).await.unwrap();
    assert!(claims.iter().all(|claim| matches!(claim, Claim::Claimed(_))), "{claims:?}");
    for want in &free {
        let alone = second.claim_waiting(&fixture.identity("b"), want, true).await.unwrap();
        assert_eq!(claimed(&alone).offset, 10);
    }
    // Nor does an advance of theirs, a settle, or a look.
    let steps: Vec<_> = {
        let claims = second.claim(&fixture.identity("b"), &free).await.unwrap();
        free.iter()
            .zip(&claims)
            .map(|(want, claim)| step(want.place.partition, claimed(claim).fence, 10, 11))
            .collect()
    };
    let mut theirs = second.begin(second.connect().await.unwrap(), Statements::Known).await.unwrap();
    assert_eq!(second.advance(&mut theirs, &steps).await.unwrap(), [true; 5]);
    second.commit(theirs).await.map_err(|_| "commit").unwrap();
    second.settle(&steps, Uuid::new_v4()).await.unwrap();
    assert_eq!(second.locked(&steps).await.unwrap(), []);
    // Whoever had waited would have got nothing: the first one still holds its row.
    first.guard(&mut tx).await.unwrap();
    first.commit(tx).await.map_err(|_| "commit").unwrap();
    assert_eq!(fixture.offset(7).await, 12);
}

#[tokio::test]
async fn a_claim_waits_for_the_transaction_under_way_and_finds_where_it_ended() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::registered("claim_waits", 1).await;
        let (first, second) = (fixture.store(), fixture.store());
        let mut tx = fixture.begun(&first, statements).await;
        first.guard(&mut tx).await.unwrap();
        let (identity, want) = (fixture.identity("b"), wanted("t", 0));
        assert_eq!(second.claim_waiting(&identity, &want, false).await.unwrap(), Claim::Busy);
        let claiming = eventually(DEADLINE, || async {
            let claim = second.claim_waiting(&identity, &want, false).await.unwrap();
            (claim != Claim::Busy).then_some(claim)
        });
        let committing = async { first.commit(tx).await.map_err(|_| "commit").unwrap() };
        let (claim, _) = tokio::join!(claiming, committing);
        assert_eq!((claimed(&claim).offset, claimed(&claim).fence.epoch), (12, 2));
    }
}

#[tokio::test]
async fn a_lost_commit_is_settled_on_either_side() {
    for statements in [Statements::Known, Statements::Foreign] {
        for (cut, expected) in [(Cut::Before, 10), (Cut::AfterApplied, 12)] {
            let fixture = StoreFixture::with_rows("settle_cut", 1).await;
            let proxy = Proxy::start(fixture.schema.url());
            let (store, direct) = (fixture.store_at(proxy.url()), fixture.store());
            let fence = fixture.claim(&direct, 0).await.fence;
            let steps = [step(0, fence, 10, 12)];
            let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
            assert_eq!(store.advance(&mut tx, &steps).await.unwrap(), [true]);
            tx.sql().execute("INSERT INTO items VALUES (10), (11)").await.unwrap();
            store.guard(&mut tx).await.unwrap();
            proxy.cut_next_commit(cut);
            let failure = store.commit(tx).await.err().expect("a lost answer");
            assert!(matches!(failure, CommitFailure::InDoubt(_)), "{failure:?}");

            let token = Uuid::new_v4();
            let verdict = eventually(DEADLINE, || async { direct.settle(&steps, token).await.ok() }).await;
            assert!(matches!(verdict[0], Settled::Mine { offset, .. } if offset == expected), "{verdict:?}");
            assert_eq!(fixture.schema.count("items").await, expected - 10);
        }
    }
}

/// COMMIT was sent and no answer comes, as when a cable is pulled: the session stands, and holds the row, until the settle ends it.
#[tokio::test]
async fn a_settle_ends_its_own_old_session_first() {
    for statements in [Statements::Known, Statements::Foreign] {
        let fixture = StoreFixture::with_rows("settle_ends", 1).await;
        let proxy = Proxy::start(fixture.schema.url());
        let mut config = oncesink::mysql::MysqlConfig::new(proxy.url());
        // So that it is not the server that ends it.
        config.timeouts.idle = Duration::from_secs(600);
        let store = oncesink::mysql::Mysql::new(config, &fixture.group).unwrap();
        let fence = fixture.claim(&fixture.store(), 0).await.fence;
        let steps = [step(0, fence, 10, 12)];
        let mut tx = store.begin(store.connect().await.unwrap(), statements).await.unwrap();
        store.advance(&mut tx, &steps).await.unwrap();
        tx.sql().execute("INSERT INTO items VALUES (10), (11)").await.unwrap();
        store.guard(&mut tx).await.unwrap();
        proxy.arm(Point::Commit, Action::StallBefore);
        let unanswered = tokio::time::timeout(Duration::from_millis(500), store.commit(tx)).await;
        assert!(unanswered.is_err());
        proxy.disarm();

        let token = Uuid::new_v4();
        let attempts = AtomicUsize::new(0);
        let verdicts = eventually(DEADLINE, || async {
            attempts.fetch_add(1, Ordering::Relaxed);
            store.settle(&steps, token).await.ok()
        })
        .await;
        assert!(matches!(verdicts[0], Settled::Mine { offset: 10, .. }), "{verdicts:?}");
        // At once, and not when some patience has ended: each attempt waits a second for the row.
        let attempts = attempts.into_inner();
        assert!(attempts <= 3, "{attempts} attempts");
        assert_eq!((store.sessions_ended(), fixture.target().await), (1, (10, 0)));
    }
}

/// Of a session of which no COMMIT is known to have been sent, the settle has patience.
#[tokio::test]
async fn a_settle_waits_out_an_old_session_and_judges_what_it_did() {
    let fixture = StoreFixture::with_rows("settle_waits", 1).await;
    let store = fixture.store();
    let fence = fixture.claim(&store, 0).await.fence;
    let steps = [step(0, fence, 10, 12)];
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
    store.advance(&mut tx, &steps).await.unwrap();
    let token = Uuid::new_v4();
    // While the old transaction is open there is no verdict, and nothing was raised.
    let failure = store.settle(&steps, token).await.unwrap_err();
    assert!(failure.message.contains("error 1205"), "{failure}");
    assert_eq!(store.sessions_ended(), 0);
    let settling = eventually(DEADLINE, || async { store.settle(&steps, token).await.ok() });
    let committing = async {
        store.guard(&mut tx).await.unwrap();
        store.commit(tx).await.map_err(|_| "commit").unwrap();
    };
    let (verdicts, ()) = tokio::join!(settling, committing);
    assert!(matches!(verdicts[0], Settled::Mine { offset: 12, .. }), "{verdicts:?}");
}

#[tokio::test]
async fn an_old_session_that_never_ends_is_ended() {
    let fixture = StoreFixture::with_rows("settle_frozen", 1).await;
    let mut config = oncesink::mysql::MysqlConfig::new(fixture.schema.url());
    config.timeouts.idle = Duration::from_secs(600);
    let store = oncesink::mysql::Mysql::new(config, &fixture.group).unwrap();
    let fence = fixture.claim(&store, 0).await.fence;
    let steps = [step(0, fence, 10, 12)];
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Known).await.unwrap();
    store.advance(&mut tx, &steps).await.unwrap();
    let token = Uuid::new_v4();
    let verdicts = eventually(DEADLINE, || async { store.settle(&steps, token).await.ok() }).await;
    assert!(matches!(verdicts[0], Settled::Mine { offset: 10, .. }), "{verdicts:?}");
    assert_eq!(store.sessions_ended(), 1);
    // The client that thaws finds its session gone.
    let error = tx.sql().execute("SELECT 1").await.unwrap_err();
    assert!(!Failure::from(error).session_alive);
}

/// A lock timeout undoes its statement and leaves the transaction open, with everything before it: what follows is a rollback of all, never a commit of a part.
#[tokio::test]
async fn c167_after_a_lock_timeout_all_is_rolled_back_and_run_again() {
    let fixture = StoreFixture::with_rows("timeout_again", 1).await;
    fixture.schema.execute("INSERT INTO items VALUES (2)").await;
    let mut holder = fixture.schema.connection().await;
    holder.execute(sqlx::raw_sql("BEGIN; DELETE FROM items WHERE n = 2")).await.unwrap();
    let store = fixture.store();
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
        // The transaction is still open on the server, and is not to be committed.
        assert_eq!(fixture.schema.transactions().await.len(), 2, "ours and the holder's");
        assert_eq!(store.guard(&mut tx).await.unwrap_err().class, Class::Fatal);
        session = store.rollback(tx).await.expect("the session is fine");
        assert_eq!(fixture.target().await, (10, 1), "nothing of the attempt");
        if attempt == 1 {
            holder.execute("COMMIT").await.unwrap();
        }
    }
    assert_eq!(failures, 2);
    assert_eq!(fixture.target().await, (13, 3));
}
