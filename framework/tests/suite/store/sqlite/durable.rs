//! Tests that the `durability` option decides whether a commit of rows waits for the disk.

use oncesink::Statements;
use oncesink::config::Durability;
use oncesink::sqlite::{Sqlite, SqliteConfig};
use oncesink::store::Store;
use sqlx::{Executor, Row};

use super::StoreFixture;

/// Values of `PRAGMA synchronous`. `FULL` syncs the write-ahead log at each commit, and `NORMAL` only before
/// a checkpoint.
const FULL: i64 = 2;
const NORMAL: i64 = 1;

#[tokio::test]
async fn durability_option_sets_synchronous_pragma_for_row_transactions() {
    let fixture = StoreFixture::registered("durable", 1).await;
    for (durability, expected) in [(Durability::Synchronous, FULL), (Durability::Asynchronous, NORMAL)] {
        let mut config = SqliteConfig::new(fixture.schema.url());
        config.durability = durability;
        let store = Sqlite::new(config, &fixture.group).unwrap();

        let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
        let synchronous: i64 = tx.sql().fetch_one("PRAGMA synchronous").await.unwrap().get(0);
        assert_eq!(synchronous, expected, "{durability:?}");
        store.rollback(tx).await.unwrap();
    }
}
