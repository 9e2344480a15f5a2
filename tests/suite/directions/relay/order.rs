//! Transaction ids are not assigned in commit order, so the order of events cannot rely on them.

use super::*;
use crate::harness::TestDatabaseServer;

#[tokio::test(flavor = "multi_thread")]
async fn by_aggregate() {
    let shop = <Shop>::new("order").await;
    let mut older = shop.db.foreign().await;
    Schema::run(&mut older, "BEGIN; SELECT pg_current_xact_id()").await;
    shop.write(1..=10).await;
    Schema::run(&mut older, &format!("{}; COMMIT", events(11..=20))).await;
    shop.run_until_end().await;
    shop.once(1..=20).await;
}
