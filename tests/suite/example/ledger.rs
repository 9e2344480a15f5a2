//! Runs the test of the ledger example as the documentation shows it, but on the test server.

#[path = "../../../examples/ledger/kit.rs"]
mod kit;
#[path = "../../../examples/ledger/ledger.rs"]
#[expect(clippy::module_inception, reason = "the crate of the docs has a module of its name")]
mod ledger;

use kit::kit;
use ledger::Ledger;
use oncesink_test_support::Servers;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn it_keeps_the_promise() {
    kit()
        .url(Servers::shared().await.postgres().url())
        .run::<_, super::ledger::Ledger>()
        .await
        .assert_all_passed();
}
