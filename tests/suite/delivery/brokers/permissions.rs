//! Tests when the command asks the brokers for its permissions. It must ask rarely, because some services
//! audit every permission that is denied.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::{ApiKey, Network};

use super::CLIENT;
use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn permissions_are_checked_at_the_start_and_after_a_refusal_only() {
    let mut pipeline = TestPipeline::new("permissions", 1).await;
    let network = Network::in_front_of(pipeline.kafka.bootstrap());
    pipeline.brokers = network.bootstrap();
    pipeline.produce(5).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let idles_without_checks = async || {
        let checks = network.permission_checks(CLIENT);
        let polls = network.requests(CLIENT, ApiKey::Metadata);
        let requests = || async { network.requests(CLIENT, ApiKey::Metadata) };
        eventually_within(TIMEOUT, requests, |now| *now >= polls + 4).await;
        network.permission_checks(CLIENT) == checks
    };
    assert!(network.permission_checks(CLIENT) > 0);
    assert!(idles_without_checks().await);

    // Once a topic has an ACL, only what ACLs grant is allowed. Write implies Describe, so the topic stays
    // visible.
    let topic = pipeline.topic.clone();
    let kafka = pipeline.kafka;
    let grant = async |operation: &str| {
        kafka
            .acls(&["--allow-principal", "User:ANONYMOUS", "--operation", operation, "--topic", &topic])
            .await;
    };
    grant("Write").await;
    process.wait_for_line(|line| line.text.contains("--operation Read"), TIMEOUT).await;

    grant("Read").await;
    pipeline.produce(5).await;
    pipeline.wait_for_all_rows().await;
    assert!(idles_without_checks().await);
}
