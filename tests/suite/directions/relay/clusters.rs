//! The order of events that the application writes on another node than the one that the relay reads.

use oncesink::sqlx::{AssertSqlSafe, Executor};
use oncesink_test_support::eventually;
use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::scrape::Http;

use super::*;
use crate::harness::Mysql;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_late_commit_keeps_its_order_on_galera() {
    commit_late(&MysqlServer::start_galera(2).await, "belongs to a Galera cluster").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_late_commit_keeps_its_order_with_group_replication() {
    commit_late(&MysqlServer::start_group(2).await, "uses Group Replication").await;
}

async fn commit_late(nodes: &[MysqlServer], remark: &str) {
    let pipeline =
        RelayPipeline::on(Servers::shared().await.kafka(), Mysql::on(&nodes[0], "nodes").await, "nodes")
            .await;
    let database = &pipeline.db.database;
    database.execute_as_root(&format!("GRANT PROCESS ON *.* TO '{}'@'%'", database.account())).await;
    let output = pipeline.assert_command_output(&["check"], 0, remark).await;
    assert!(!output.contains("GRANT PROCESS"), "{output}");

    let on_other_node = async || {
        let mut connection = nodes[1].connection().await;
        let probe = format!("USE {}; SELECT 1 FROM oncesink_outbox", database.name());
        connection.execute(AssertSqlSafe(probe)).await.ok().map(|_| connection)
    };
    let mut slow = eventually(TIMEOUT, on_other_node).await;
    slow.execute(AssertSqlSafe(format!("BEGIN; {}", events(1..=1)))).await.unwrap();
    eventually(TIMEOUT, on_other_node).await.execute(AssertSqlSafe(events(2..=10))).await.unwrap();
    pipeline.wait_for_outbox_rows(9).await;

    let relay = pipeline.run();
    pipeline.assert_published_once(2..=10).await;

    // After this many scans, a lower bound for the positions would have passed the open transaction.
    let http = Http::of(&relay).await;
    let scans = async || http.scrape().await.sum("oncesink_relay_look_seconds_count", &[]);
    eventually_within(TIMEOUT, scans, |scans| *scans >= 16.0).await;
    slow.execute(AssertSqlSafe(format!("COMMIT; {}", events(11..=11)))).await.unwrap();
    let published = async || pipeline.kafka.read_committed(&pipeline.topic()).await.len();
    eventually_within(TIMEOUT, published, |count| *count >= 11).await;
    pipeline.assert_published_once(1..=11).await;
    assert!(!relay.text().contains("an event has appeared"), "{}", relay.text());
}
