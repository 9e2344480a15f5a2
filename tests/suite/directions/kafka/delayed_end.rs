//! librdkafka silently retries a commit, and the original request arrives during the next transaction.

use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions, Late};

use super::{KafkaPipeline, stop};
use crate::harness::TIMEOUT;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_late_commit_does_not_commit_records_without_their_offsets() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let mut pipeline = KafkaPipeline::behind_proxy(&cluster, "k_late").await;
    let process = pipeline.run("late");
    pipeline.produce(10).await;
    pipeline.assert_copied_once().await;

    for _ in 0..2 {
        let fault = cluster.network().delay_end("late", Late::InNextTransaction);
        // The producers take turns, so several transactions may pass before the same id is used again.
        let flow = async {
            while !fault.is_complete() {
                pipeline.produce(10).await;
                pipeline.assert_copied_once().await;
            }
        };
        tokio::time::timeout(TIMEOUT, flow).await.expect("the delayed request should arrive");
        assert_ne!(fault.wait_until_complete().await, Some(0), "the broker accepted the delayed commit");
    }

    stop(process).await;
    pipeline.assert_copied_once().await;
}
