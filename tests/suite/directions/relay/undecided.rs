//! A committed ledger record follows a transaction that is still open.

use oncesink::internal::kafka::producer::CommitOutcome;
use oncesink_test_support::kafka::Record;

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn relay_waits_for_an_open_transaction_in_the_ledger() {
    let pipeline = <RelayPipeline>::new("undecided").await;
    pipeline.run_until_end().await;

    let mut foreign_transaction = pipeline.kafka.begin(TIMEOUT).await;
    foreign_transaction.produce(&pipeline.ledger(), [Record::to(0).value("x")]).await;
    pipeline.write(1..=1).await;
    assert_eq!(
        pipeline.publish_manually(pipeline.producer().await).await.commit().await.0,
        CommitOutcome::Committed
    );

    let relay = pipeline.run();
    wait_for_log(&relay, "waiting until the database has applied the ledger").await;
    foreign_transaction.abort().await;
    pipeline.assert_published_once([1]).await;
}
