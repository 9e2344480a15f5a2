//! Tests a process that shuts down while the broker that coordinates its group is suspended or dead.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions};

use crate::harness::{TIMEOUT, TestPipeline};

/// The exit code does not matter here, but no row may be lost or written twice.
#[tokio::test(flavor = "multi_thread")]
async fn shutdown_with_dead_or_frozen_coordinator_loses_no_row() {
    let cluster = KafkaCluster::start(KafkaOptions::one()).await;
    let broker = cluster.broker(1);
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline = TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "gone", 2).await;
    pipeline.kafka_lines = "\"session.timeout.ms\" = 3000".to_owned();

    for frozen in [true, false] {
        pipeline.produce_idempotently(500).await;
        let process = pipeline.run();
        pipeline.wait_for_all_rows().await;

        if frozen {
            broker.freeze()
        } else {
            broker.kill9()
        }
        process.terminate();
        process.wait_exit(TIMEOUT).await;
        pipeline.assert_exactly_once().await;

        if frozen { broker.thaw() } else { broker.restart().await }
    }

    pipeline.produce_idempotently(500).await;
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}
