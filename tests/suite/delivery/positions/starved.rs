//! A client that looks healthy but fetches nothing is detected from the log end offsets and replaced. A
//! client whose broker is merely slow keeps its connection.

use std::time::Duration;

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::{Fetches, Kafka, KafkaCluster, KafkaOptions};

use super::{end, metric, says};
use crate::harness::TestPipeline;

#[tokio::test(flavor = "multi_thread")]
async fn c143_a_client_that_brings_nothing_of_a_new_assignment_is_replaced() {
    let mut pipeline = TestPipeline::new("starved", 2).await;
    let fetches = Fetches::in_front_of(&pipeline.brokers);
    pipeline.brokers = fetches.bootstrap();
    // A client is replaced when a partition has received nothing for twice this time.
    pipeline.kafka_lines = "\"socket.timeout.ms\" = \"8000\"\n".to_owned();
    let process = pipeline.run();
    says(&process, &["2 partitions claimed"]).await;
    fetches.empty().await;
    pipeline.produce(10).await;

    says(&process, &["has lag", "creating a new client"]).await;
    pipeline.all_once().await;
    assert!(fetches.emptied() > 0);
    let replaced = metric(&process, &["oncesink_clients_replaced_total", "starved"]).await;
    assert_eq!(replaced, Some(1.0), "the new one brings everything, and stays");
    end(process).await;
}

/// librdkafka looks every second for requests whose time is over, and breaks the connection on which one is. What the sink asks on its fetching connection
/// must have as much time as a fetch.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_broker_that_answers_slowly_is_fetched_from_on_one_connection() {
    let fetches = Fetches::relay().await;
    fetches.delay(Duration::from_millis(1500));
    let cluster = KafkaCluster::start(KafkaOptions::one().behind(&fetches)).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline = TestPipeline::between(kafka, Servers::shared().await.postgres(), "slowly", 2).await;
    pipeline.brokers = fetches.bootstrap();
    let process = pipeline.run();
    says(&process, &["2 partitions claimed"]).await;
    pipeline.produce(10).await;

    pipeline.all_once().await;
    assert_eq!(fetches.connections(), 1);
    end(process).await;
}
