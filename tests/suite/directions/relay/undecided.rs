//! A committed ledger record follows a transaction that is still open.

use oncesink::internal::kafka::producer::CommitOutcome;
use oncesink_test_support::kafka::Record;

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn an_open_transaction_in_the_ledger_is_waited_for() {
    let shop = <Shop>::new("undecided").await;
    shop.run_until_end().await;
    let mut stranger = shop.kafka.begin(PATIENCE).await;
    stranger.produce(&shop.ledger(), [Record::to(0).value("x")]).await;
    shop.write(1..=1).await;
    assert_eq!(shop.publish_by_hand(shop.producer().await).await.commit().await.0, CommitOutcome::Committed);
    let relay = shop.run();
    logs(&relay, "waiting until the database has applied the ledger").await;
    stranger.abort().await;
    shop.once([1]).await;
}
