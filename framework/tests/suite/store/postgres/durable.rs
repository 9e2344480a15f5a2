//! Claims are flushed to disk even if batches are committed asynchronously.

use oncesink::Statements;
use oncesink::config::Durability;
use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::store::Store;
use oncesink_test_support::postgres::PostgresServer;
use sqlx::Executor;

use super::{StoreFixture, step};

/// Writes rows from one offset to another.
async fn write(store: &Postgres, fence: oncesink::store::Fence, from: i64, to: i64) {
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step(0, fence, from, to)]).await.unwrap(), [true]);
    let rows = format!("INSERT INTO rows SELECT generate_series({from}, {to} - 1)");
    tx.sql().execute(&*rows).await.unwrap();
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();
}

#[tokio::test]
async fn a_claim_outlives_a_crash_with_everything_that_it_found() {
    let server = PostgresServer::start_forgetful().await;
    let fixture = StoreFixture::on(&server, "durable").await;
    let mut config = PostgresConfig::new(fixture.schema.url());
    config.durability = Durability::Asynchronous;
    let store = Postgres::new(config, &fixture.group).unwrap();
    let fence = fixture.claim(&store, 0).await.fence;
    let log = server.stop_log_writer().await;
    write(&store, fence, 10, 20).await;
    // Another owner begins where the first one was, and that must not go back behind it.
    let found = fixture.claim(&store, 0).await;
    assert_eq!((found.offset, found.fence.epoch), (20, fence.epoch + 1));
    write(&store, found.fence, 20, 30).await;
    assert_eq!(fixture.schema.count("rows").await, 20);
    server.kill9();
    drop(log);
    server.restart().await;
    // Rows and offset stand at the claim; what was written after it went with the crash.
    assert_eq!(fixture.stands(0).await, (found.fence.epoch, 20));
    assert_eq!(fixture.schema.count("rows").await, 10);
    write(&store, found.fence, 20, 30).await;
    assert_eq!(fixture.schema.count("rows").await, 20);
}
