//! Outbox positions are not assigned in commit order.

use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;

use super::*;
use crate::harness::{Mysql, TestDatabaseServer};

#[tokio::test(flavor = "multi_thread")]
async fn late_commit_is_published_on_postgres() {
    commit_late(<RelayPipeline>::new("slow").await, "OVERRIDING SYSTEM VALUE").await;
}

/// This test needs its own server. On MySQL, any open writing transaction keeps the relay from raising the
/// position at which its scans start.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn late_commit_is_published_on_mysql() {
    let server = MysqlServer::start().await;
    let pipeline =
        RelayPipeline::on(Servers::shared().await.kafka(), Mysql::on(&server, "slow").await, "slow").await;
    let output = pipeline.assert_command_output(&["check"], 0, "GRANT PROCESS").await;
    pipeline
        .db
        .database
        .execute_as_root(output.lines().find_map(|line| line.split("To avoid that, run: ").nth(1)).unwrap())
        .await;
    commit_late(pipeline, "").await;
}

async fn commit_late<P: TestDatabaseServer>(mut pipeline: RelayPipeline<P>, overriding_clause: &str) {
    let proxy = Proxy::start(&pipeline.url);
    pipeline.url = proxy.url().to_owned();

    let mut slow = pipeline.db.foreign().await;
    P::run(&mut slow, &format!("BEGIN; {}", events(1..=1))).await;
    pipeline.write(2..=10).await;
    let relay = pipeline.run();
    pipeline.assert_published_once(2..=10).await;

    // After this many scans, a faulty relay would have moved past the open transaction.
    let http = Http::of(&relay).await;
    let scans = async || http.scrape().await.sum("oncesink_relay_look_seconds_count", &[]);
    eventually_within(TIMEOUT, scans, |scans| *scans >= 12.0).await;
    P::run(&mut slow, &format!("{}; COMMIT", events(11..=11))).await;
    pipeline.assert_published_once(1..=11).await;

    proxy.arm(Point::Statement("> 11 ORDER BY".into()), Action::Hold);
    proxy.wait_for(|seen| seen.held == 1).await;
    proxy.release();

    let insert_at_position = INSERT.replace('(', "(position, ");
    pipeline
        .db
        .execute(&format!("{insert_at_position} {overriding_clause} VALUES (3, 'order', '2', 'paid', '12')"))
        .await;
    pipeline.assert_published_once(1..=12).await;
    wait_for_log(&relay, "an event has appeared at position 3").await;
}
