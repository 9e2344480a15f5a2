//! The database has lost its last commits.

use super::*;
use crate::harness::Mysql;

#[tokio::test(flavor = "multi_thread")]
async fn reused_positions_are_published_once_on_postgres() {
    lose_commits::<Schema>("OVERRIDING SYSTEM VALUE").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn reused_positions_are_published_once_on_mysql() {
    lose_commits::<Mysql>("").await;
}

/// Simulates a failover while the relay runs. The database loses five deletes and the fifth event, whose
/// position is then given to another event.
async fn lose_commits<P: TestDatabase>(overriding_clause: &str) {
    let mut pipeline = RelayPipeline::<P>::new("failover").await;
    pipeline.write(1..=5).await;
    let standby = format!(
        "CREATE TABLE standby AS SELECT * FROM oncesink_outbox; UPDATE standby SET event_id = '{}', payload = '6' WHERE position = 5",
        oncesink::Uuid::new_v4()
    );
    pipeline.db.execute(&standby).await;

    let proxy = oncesink_test_support::proxy::Proxy::start(&pipeline.url);
    pipeline.url = proxy.url().to_owned();
    let relay = pipeline.run();
    pipeline.assert_published_once(1..=5).await;

    relay.freeze();
    proxy.cut_sessions();
    let lost = format!(
        "BEGIN; UPDATE kafka_offsets SET last_offset = 0; INSERT INTO oncesink_outbox {overriding_clause} SELECT * FROM standby; COMMIT"
    );
    pipeline.db.execute(&lost).await;

    relay.thaw();
    pipeline.assert_published_once(1..=6).await;
}
