//! Tests which operations wait while another connection holds the write lock, and how the holder is reported.

use std::time::{Duration, Instant};

use oncesink::Class;
use oncesink::store::{Claim, EventRow, Store};
use sqlx::Executor;
use uuid::Uuid;

use super::{StoreFixture, expect_claimed, starts, step, topic_names, wanted};

#[tokio::test]
async fn write_lock_blocks_claims_and_writes_but_not_reads() {
    let fixture = StoreFixture::registered("busy_held", 2).await;
    let store = fixture.impatient_store();
    let fence = fixture.claim(&store, 0).await.fence;
    let mut holder = fixture.schema.connection().await;
    holder.execute("BEGIN IMMEDIATE").await.unwrap();

    let started_at = Instant::now();
    let all = [wanted("t", 0), wanted("t", 1)];
    assert_eq!(store.claim(&fixture.identity("a"), &all).await.unwrap(), [Claim::Busy, Claim::Busy]);
    let single_claim = store.claim_waiting(&fixture.identity("a"), &all[1], true).await.unwrap();
    assert_eq!(single_claim, Claim::Busy);

    let event = EventRow {
        place: all[0].place.clone(),
        kind: "rewound",
        old_offset: None,
        new_offset: None,
        reason: "test".into(),
    };
    let failures = [
        store
            .begin(store.connect().await.unwrap(), oncesink::Statements::Foreign)
            .await
            .err()
            .expect("begin"),
        store.register(&fixture.identity("a"), &starts("t", 3, 0)).await.unwrap_err(),
        store.settle(&[step(0, fence, 10, 11)], Uuid::new_v4()).await.unwrap_err(),
        store.forward(&all[0].place, fence, 10, 11, "test").await.unwrap_err(),
        store.record(&event).await.unwrap_err(),
    ];
    for failure in failures {
        assert_eq!(
            (failure.class, failure.sql_state.as_deref()),
            (Class::Transient, Some("SQLITE_BUSY")),
            "{failure}"
        );
        assert!(failure.message.contains("held by this process itself"), "{failure}");
    }
    assert!(started_at.elapsed() < Duration::from_secs(30), "each call should wait for about a second");

    // Reads are not blocked by the lock. They see the last committed state.
    assert_eq!(store.rows(&[all[0].place.clone()]).await.unwrap()[0].fence, fence);
    assert_eq!(store.recorded(&topic_names(&["t"])).await.unwrap(), [Some(2)]);
    assert_eq!(store.status(None).await.unwrap().len(), 2);
    assert_eq!(store.preflight().await.unwrap().problems, Vec::<String>::new());

    holder.execute("COMMIT").await.unwrap();
    let claims = store.claim(&fixture.identity("a"), &all).await.unwrap();
    assert_eq!((expect_claimed(&claims[0]).fence.epoch, expect_claimed(&claims[1]).fence.epoch), (2, 1));
}

#[tokio::test]
async fn claim_waits_for_open_transaction_and_returns_its_offset() {
    let fixture = StoreFixture::registered("busy_waits", 1).await;
    let first = fixture.store();
    let second = fixture.store();
    let owner = fixture.claim(&first, 0).await;
    let mut tx = first.begin(first.connect().await.unwrap(), oncesink::Statements::Foreign).await.unwrap();
    first.advance(&mut tx, &[step(0, owner.fence, 10, 15)]).await.unwrap();
    first.guard(&mut tx).await.unwrap();

    let identity = fixture.identity("b");
    let request = [wanted("t", 0)];
    let claiming = second.claim(&identity, &request);
    let committing = async {
        // During this delay, the claim waits in this process's queue for the write lock. The previous test
        // covers a holder that bypasses the queue.
        tokio::time::sleep(Duration::from_millis(300)).await;
        first.commit(tx).await.map_err(|_| "commit").unwrap()
    };
    let (claims, _session) = tokio::join!(claiming, committing);

    let claim = expect_claimed(&claims.unwrap()[0]);
    assert_eq!((claim.offset, claim.fence.epoch), (15, 2));
}

#[tokio::test]
async fn concurrent_writers_in_one_process_all_commit() {
    let fixture = StoreFixture::registered("busy_turns", 8).await;
    fixture.schema.execute("CREATE TABLE copies (n bigint)").await;

    let writers = (0..8).map(|partition| {
        let store = fixture.store();
        let identity = fixture.identity("w");
        let request = wanted("t", partition);
        tokio::spawn(async move {
            let claims = store.claim(&identity, &[request]).await.unwrap();
            let fence = expect_claimed(&claims[0]).fence;
            let mut session = store.connect().await.unwrap();
            for offset in 10..20 {
                let mut tx = store.begin(session, oncesink::Statements::Foreign).await.unwrap();
                let step = step(partition, fence, offset, offset + 1);
                assert_eq!(store.advance(&mut tx, &[step]).await.unwrap(), [true]);
                sqlx::query("INSERT INTO copies VALUES (?)").bind(offset).execute(tx.sql()).await.unwrap();
                store.guard(&mut tx).await.unwrap();
                session = store.commit(tx).await.map_err(|_| "commit").unwrap();
            }
        })
    });
    for writer in futures_util::future::join_all(writers).await {
        writer.unwrap();
    }

    assert_eq!(fixture.schema.count("copies").await, 80);
    let offsets: Vec<i64> = fixture.schema.column("SELECT DISTINCT last_offset FROM kafka_offsets").await;
    assert_eq!(offsets, [20]);
}
