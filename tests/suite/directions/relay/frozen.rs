//! A relay is replaced while it is publishing.

use oncesink::internal::kafka::producer::CommitOutcome;
use oncesink_test_support::kafka::ApiKey;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::*;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn what_a_predecessor_commits_at_the_last_moment_is_not_published_again() {
    let (mut shop, cluster) = <Shop>::across("moment").await;
    let proxy = Proxy::start(&shop.url);
    shop.url = proxy.url().to_owned();
    shop.write(1..=1).await;
    let predecessor = shop.producer().await;
    let init = cluster.network().hold("oncesink", ApiKey::InitProducerId);
    proxy.arm(Point::Statement("oncesink_named".into()), Action::Hold);
    let relay = shop.run();
    init.wait_until_caught().await;
    assert_eq!(shop.publish_by_hand(predecessor).await.commit().await.0, CommitOutcome::Committed);
    init.release();
    logs(&relay, "waiting until the database has applied the ledger").await;
    proxy.release();
    shop.once([1]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_that_wakes_up_publishes_nothing_and_can_take_over_again() {
    let (shop, cluster) = <Shop>::across("frozen").await;
    let start = |client| shop.command(&["run"]).env("ONCESINK_KAFKA__CLIENT__ID", client).start();
    let held = cluster.network().hold("first", ApiKey::EndTxn);
    shop.write(1..=50).await;
    let first = start("first");
    held.wait_until_caught().await;
    first.freeze();
    let second = start("second");
    shop.once(1..=50).await;
    held.release();
    first.thaw();
    shop.write(51..=100).await;
    shop.once(1..=100).await;
    second.kill9();
    shop.write(101..=150).await;
    shop.once(1..=150).await;
}
