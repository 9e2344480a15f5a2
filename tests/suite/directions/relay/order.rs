//! Transaction ids are not assigned in commit order, so the order of events cannot rely on them.

use super::*;
use crate::harness::TestDatabaseServer;

#[tokio::test(flavor = "multi_thread")]
async fn events_of_an_aggregate_are_not_ordered_by_transaction_id() {
    let pipeline = <RelayPipeline>::new("order").await;
    let mut older = pipeline.db.foreign().await;
    Schema::run(&mut older, "BEGIN; SELECT pg_current_xact_id()").await;
    pipeline.write(1..=10).await;
    Schema::run(&mut older, &format!("{}; COMMIT", events(11..=20))).await;

    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=20).await;
}
