//! librdkafka silently retries a commit, and the original request arrives during the next transaction.

use oncesink_test_support::kafka::{KafkaCluster, KafkaOptions, Late};

use super::{Pipe, end};
use crate::harness::TIMEOUT;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_late_commit_does_not_commit_records_without_their_offsets() {
    let cluster = KafkaCluster::start(KafkaOptions::one().network()).await;
    let mut pipe = Pipe::across(&cluster, "k_late").await;
    let process = pipe.run("late");
    pipe.produce(10).await;
    pipe.all_once().await;
    for _ in 0..2 {
        let snare = cluster.network().delay_end("late", Late::InNextTransaction);
        // Producers take turns: it may be some transactions until the same id has the next.
        let flow = async {
            while !snare.is_complete() {
                pipe.produce(10).await;
                pipe.all_once().await;
            }
        };
        tokio::time::timeout(TIMEOUT, flow).await.expect("the first copy arrives");
        assert_ne!(snare.wait_until_complete().await, Some(0), "the broker carried it out");
    }
    end(process).await;
    pipe.all_once().await;
}
