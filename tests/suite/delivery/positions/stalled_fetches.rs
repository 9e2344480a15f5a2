//! A client that looks healthy but fetches nothing is detected from the log end offsets and replaced. A
//! client whose broker is merely slow keeps its connection.

use std::time::Duration;

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Fetches, Kafka, KafkaCluster, KafkaOptions};

use super::{metric, shut_down, wait_for_log};
use crate::harness::TestPipeline;

#[tokio::test(flavor = "multi_thread")]
async fn client_that_fetches_nothing_after_assignment_is_replaced() {
    let mut pipeline = TestPipeline::new("starved", 2).await;
    let fetches = Fetches::in_front_of(&pipeline.brokers);
    pipeline.brokers = fetches.bootstrap();
    // A client is replaced when a partition has received nothing for twice this time.
    pipeline.kafka_lines = "\"socket.timeout.ms\" = \"8000\"\n".to_owned();

    let process = pipeline.run();
    wait_for_log(&process, &["2 partitions claimed"]).await;
    fetches.empty().await;
    pipeline.produce(10).await;

    wait_for_log(&process, &["has lag", "creating a new client"]).await;
    pipeline.wait_for_all_rows().await;
    assert!(fetches.emptied() > 0);
    let replaced = metric(&process, &["oncesink_clients_replaced_total", "starved"]).await;
    assert_eq!(replaced, Some(1.0), "the new client must not be replaced as well");
    shut_down(process).await;
}

/// Every second, librdkafka closes each connection on which a request has timed out. The sink's own requests
/// on the fetch connection therefore need as long a timeout as a fetch.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn slow_broker_does_not_cause_reconnects() {
    let fetches = Fetches::relay().await;
    fetches.delay(Duration::from_millis(1500));
    let cluster = KafkaCluster::start(KafkaOptions::one().behind(&fetches)).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "slowly", 2).await;
    pipeline.brokers = fetches.bootstrap();

    let process = pipeline.run();
    wait_for_log(&process, &["2 partitions claimed"]).await;
    pipeline.produce(10).await;

    pipeline.wait_for_all_rows().await;
    assert_eq!(fetches.connections(), 1);
    shut_down(process).await;
}
