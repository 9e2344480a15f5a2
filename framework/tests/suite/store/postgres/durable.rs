//! Claims are flushed to disk even if batches are committed asynchronously.

use oncesink::Statements;
use oncesink::config::Durability;
use oncesink::postgres::{Postgres, PostgresConfig};
use oncesink::store::Store;
use oncesink_test_support::postgres::PostgresServer;
use sqlx::{AssertSqlSafe, Executor};

use super::{StoreFixture, step};

/// Commits one row for each offset in `from..to`, and advances the stored offset to `to`.
async fn write(store: &Postgres, fence: oncesink::store::Fence, from: i64, to: i64) {
    let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
    assert_eq!(store.advance(&mut tx, &[step(0, fence, from, to)]).await.unwrap(), [true]);

    let rows = format!("INSERT INTO rows SELECT generate_series({from}, {to} - 1)");
    tx.sql().execute(AssertSqlSafe(rows)).await.unwrap();
    store.guard(&mut tx).await.unwrap();
    store.commit(tx).await.map_err(|_| "commit").unwrap();
}

#[tokio::test]
async fn claim_and_earlier_batches_survive_a_server_crash() {
    let server = PostgresServer::start_with_volatile_async_commits().await;
    let fixture = StoreFixture::on_server(&server, "durable").await;
    let mut config = PostgresConfig::new(fixture.schema.url());
    config.durability = Durability::Asynchronous;
    let store = Postgres::new(config, &fixture.group).unwrap();
    let fence = fixture.claim(&store, 0).await.fence;
    let log = server.stop_log_writer().await;
    write(&store, fence, 10, 20).await;

    // The next owner starts at offset 20, so a crash must not move the stored offset below that.
    let second_claim = fixture.claim(&store, 0).await;
    assert_eq!((second_claim.offset, second_claim.fence.epoch), (20, fence.epoch + 1));

    write(&store, second_claim.fence, 20, 30).await;
    assert_eq!(fixture.schema.count("rows").await, 20);

    server.kill9();
    drop(log);
    server.restart().await;

    // The rows and the offset are as they were at the claim. The crash has lost the later batch, which can be
    // written again.
    assert_eq!(fixture.epoch_and_offset(0).await, (second_claim.fence.epoch, 20));
    assert_eq!(fixture.schema.count("rows").await, 10);

    write(&store, second_claim.fence, 20, 30).await;
    assert_eq!(fixture.schema.count("rows").await, 20);
}
