//! Tests brokers without topic ids, as before Kafka 2.8. The sink reports this and stores no id. If an id is
//! already stored, the sink waits until the brokers report one.

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;

use super::{shut_down, wait_for_log};
use crate::harness::MockPipeline;

const LIMITATION: &str = "a topic that is deleted and created again, since these brokers send no topic ids";
const WARNING: &str = "report no topic ids (Kafka before 2.8";

/// Returns the topic id that is stored with the offset.
async fn stored_topic_id(pipeline: &MockPipeline<Schema>) -> Option<String> {
    pipeline.schema.value("SELECT max(topic_id) FROM kafka_offsets").await
}

/// Counts the log lines that contain a text.
fn count_log_lines(process: &Process, text: &str) -> usize {
    process.lines().iter().filter(|line| line.text.contains(text)).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn without_topic_ids_rows_are_written_with_one_warning() {
    let pipeline = MockPipeline::<Schema>::new("untold", 0).await;
    pipeline.produce(0..100);
    pipeline.cluster.without_topic_ids().expect("an older cluster");

    assert!(pipeline.cli("check").await.assert_success().contains(LIMITATION));
    let process = pipeline.launch(&["run"]).start();
    pipeline.wait_for_rows(100).await;
    wait_for_log(&process, &["s: exactly once", LIMITATION]).await;
    assert_eq!(count_log_lines(&process, WARNING), 1, "{}", process.text());
    assert_eq!(stored_topic_id(&pipeline).await, None, "an id of all zeros must not be stored");
    shut_down(process).await;

    // Once the brokers report ids, neither message is logged, and the next claim stores the id.
    pipeline.produce(100..150);
    pipeline.cluster.with_topic_ids().expect("a newer cluster");
    let process = pipeline.launch(&["run"]).start();
    pipeline.wait_for_rows(150).await;
    assert_eq!(
        (count_log_lines(&process, LIMITATION), count_log_lines(&process, WARNING)),
        (0, 0),
        "{}",
        process.text()
    );
    assert!(stored_topic_id(&pipeline).await.is_some());
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn sink_with_stored_topic_id_waits_until_brokers_report_one() {
    let pipeline = MockPipeline::<Schema>::new("waited", 0).await;
    pipeline.produce(0..100);
    let process = pipeline.launch(&["run"]).start();
    pipeline.wait_for_rows(100).await;
    let id = stored_topic_id(&pipeline).await;
    assert!(id.is_some());
    shut_down(process).await;

    pipeline.produce(100..150);
    pipeline.cluster.without_topic_ids().expect("an older cluster");
    let process = pipeline.launch(&["run"]).start();
    wait_for_log(&process, &["claim: orders/0: topic id unknown", "oncesink reset"]).await;
    assert_eq!(
        pipeline.schema.count("orders").await,
        100,
        "nothing must be read until the ids can be compared"
    );

    pipeline.cluster.with_topic_ids().expect("a newer cluster");
    pipeline.wait_for_rows(150).await;
    assert_eq!(stored_topic_id(&pipeline).await, id);
    shut_down(process).await;
}
