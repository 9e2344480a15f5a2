//! Tests a consumer group that forgets its only member, and mistakes it for a duplicate when it rejoins. The
//! member must recover.

use oncesink_test_support::postgres::Schema;

use crate::harness::{MockPipeline, TIMEOUT};

#[tokio::test(flavor = "multi_thread")]
async fn static_member_fenced_by_its_own_earlier_request_rejoins() {
    let mut pipeline = MockPipeline::<Schema>::new("mistaken", 0).await;
    pipeline.kafka_lines = "group.instance.id = \"one\"";
    pipeline.produce(0..100);
    let process = pipeline.launch(&["run"]).start();
    pipeline.wait_for_rows(100).await;

    pipeline.cluster.mistakes_a_member().expect("injecting the group errors");
    process.wait_for_line(|line| line.text.contains("creating a new client"), TIMEOUT).await;

    pipeline.produce(100..150);
    pipeline.wait_for_rows(150).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}
