//! Which commits wait for the disk.

use oncesink::Statements;
use oncesink::config::Durability;
use oncesink::sqlite::{Sqlite, SqliteConfig};
use oncesink::store::Store;
use sqlx::{Executor, Row};

use super::StoreFixture;

/// As SQLite counts: the log is written out at each commit, or only before it is copied into the file.
const FULL: i64 = 2;
const NORMAL: i64 = 1;

#[tokio::test]
async fn only_the_commits_of_rows_wait_for_nothing_and_only_where_the_file_says_so() {
    let fixture = StoreFixture::registered("durable", 1).await;
    for (durability, expected) in [(Durability::Synchronous, FULL), (Durability::Asynchronous, NORMAL)] {
        let mut config = SqliteConfig::new(fixture.schema.url());
        config.durability = durability;
        let store = Sqlite::new(config, &fixture.group).unwrap();
        let mut tx = store.begin(store.connect().await.unwrap(), Statements::Foreign).await.unwrap();
        let waits: i64 = tx.sql().fetch_one("PRAGMA synchronous").await.unwrap().get(0);
        assert_eq!(waits, expected, "{durability:?}");
        store.rollback(tx).await.unwrap();
    }
}
