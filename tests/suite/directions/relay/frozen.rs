//! A relay is replaced while it is publishing.

use oncesink::internal::kafka::producer::CommitOutcome;
use oncesink_test_support::kafka::ApiKey;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::*;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn last_commit_of_the_previous_relay_is_not_published_again() {
    let (mut pipeline, cluster) = <RelayPipeline>::behind_proxy("moment").await;
    let proxy = Proxy::start(&pipeline.url);
    pipeline.url = proxy.url().to_owned();
    pipeline.write(1..=1).await;

    let predecessor = pipeline.producer().await;
    let init = cluster.network().hold("oncesink", ApiKey::InitProducerId);
    proxy.arm(Point::Statement("oncesink_named".into()), Action::Hold);
    let relay = pipeline.run();
    init.wait_until_caught().await;

    assert_eq!(pipeline.publish_manually(predecessor).await.commit().await.0, CommitOutcome::Committed);
    init.release();
    wait_for_log(&relay, "waiting until the database has applied the ledger").await;
    proxy.release();
    pipeline.assert_published_once([1]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn thawed_relay_publishes_no_duplicates_and_can_take_over_again() {
    let (pipeline, cluster) = <RelayPipeline>::behind_proxy("frozen").await;
    let start = |client| pipeline.command(&["run"]).env("ONCESINK_KAFKA__CLIENT__ID", client).start();
    let held = cluster.network().hold("first", ApiKey::EndTxn);
    pipeline.write(1..=50).await;
    let first = start("first");
    held.wait_until_caught().await;

    first.freeze();
    let second = start("second");
    pipeline.assert_published_once(1..=50).await;

    held.release();
    first.thaw();
    pipeline.write(51..=100).await;
    pipeline.assert_published_once(1..=100).await;

    second.kill9();
    pipeline.write(101..=150).await;
    pipeline.assert_published_once(1..=150).await;
}
