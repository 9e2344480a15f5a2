//! Outbox positions are not assigned in commit order.

use oncesink_test_support::mysql::MysqlServer;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::scrape::Http;

use super::*;
use crate::harness::{Mysql, TestDatabaseServer};

#[tokio::test(flavor = "multi_thread")]
async fn on_postgres() {
    commit_late(<Shop>::new("slow").await, "OVERRIDING SYSTEM VALUE").await;
}

/// On a server of its own: there every transaction that writes holds the floor down.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn on_mysql() {
    let server = MysqlServer::start().await;
    let shop = Shop::on(Servers::shared().await.kafka(), Mysql::on(&server, "slow").await, "slow").await;
    let said = shop.says(&["check"], 0, "GRANT PROCESS").await;
    shop.db
        .database
        .execute_as_root(said.lines().find_map(|line| line.split("To avoid that, run: ").nth(1)).unwrap())
        .await;
    commit_late(shop, "").await;
}

async fn commit_late<P: TestDatabaseServer>(mut shop: Shop<P>, by_hand: &str) {
    let proxy = Proxy::start(&shop.url);
    shop.url = proxy.url().to_owned();
    let mut slow = shop.db.foreign().await;
    P::run(&mut slow, &format!("BEGIN; {}", events(1..=1))).await;
    shop.write(2..=10).await;
    let relay = shop.run();
    shop.once(2..=10).await;
    // Enough for a floor to rise, if it would.
    let http = Http::of(&relay).await;
    let looks = async || http.scrape().await.sum("oncesink_relay_look_seconds_count", &[]);
    eventually_within(PATIENCE, looks, |looks| *looks >= 12.0).await;
    P::run(&mut slow, &format!("{}; COMMIT", events(11..=11))).await;
    shop.once(1..=11).await;

    proxy.arm(Point::Statement("> 11 ORDER BY".into()), Action::Hold);
    proxy.wait_for(|seen| seen.held == 1).await;
    proxy.release();
    let below = INSERT.replace('(', "(position, ");
    shop.db.execute(&format!("{below} {by_hand} VALUES (3, 'order', '2', 'paid', '12')")).await;
    shop.once(1..=12).await;
    logs(&relay, "an event has appeared at position 3").await;
}
