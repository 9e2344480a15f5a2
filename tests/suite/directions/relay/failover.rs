//! The database has lost its last commits.

use super::*;
use crate::harness::Mysql;

#[tokio::test(flavor = "multi_thread")]
async fn positions_come_again() {
    lose_commits::<Schema>("OVERRIDING SYSTEM VALUE").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_same_on_mysql() {
    lose_commits::<Mysql>("").await;
}

/// Under the running relay five deletes are lost, and the fifth event too, whose position another one gets.
async fn lose_commits<P: TestDatabase>(by_hand: &str) {
    let mut shop = Shop::<P>::new("failover").await;
    shop.write(1..=5).await;
    let standby = format!(
        "CREATE TABLE standby AS SELECT * FROM oncesink_outbox; UPDATE standby SET event_id = '{}', payload = '6' WHERE position = 5",
        oncesink::Uuid::new_v4()
    );
    shop.db.execute(&standby).await;
    let proxy = oncesink_test_support::proxy::Proxy::start(&shop.url);
    shop.url = proxy.url().to_owned();
    let relay = shop.run();
    shop.once(1..=5).await;
    relay.freeze();
    proxy.cut_sessions();
    let lost = format!(
        "BEGIN; UPDATE kafka_offsets SET last_offset = 0; INSERT INTO oncesink_outbox {by_hand} SELECT * FROM standby; COMMIT"
    );
    shop.db.execute(&lost).await;
    relay.thaw();
    shop.once(1..=6).await;
}
