//! Brokers without topic ids, as before Kafka 2.8. The sink reports this and stores no id. If an id is
//! already stored, the sink waits until the brokers report one.

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;

use super::{end, says};
use crate::harness::MockPipeline;

const PROMISE: &str = "a topic that is deleted and created again, since these brokers send no topic ids";
const WARNING: &str = "report no topic ids (Kafka before 2.8";

/// What the stored offset is said to belong to.
async fn topic_id(mocked: &MockPipeline<Schema>) -> Option<String> {
    mocked.schema.value("SELECT max(topic_id) FROM kafka_offsets").await
}

fn count(process: &Process, words: &str) -> usize {
    process.lines().iter().filter(|line| line.text.contains(words)).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn without_topic_ids_rows_arrive_and_what_cannot_be_noticed_is_said_once() {
    let pipeline = MockPipeline::<Schema>::new("untold", 0).await;
    pipeline.produce(0..100);
    pipeline.cluster.without_topic_ids().expect("an older cluster");
    assert!(pipeline.cli("check").await.done().contains(PROMISE));
    let process = pipeline.launch(&["run"]).start();
    pipeline.rows_reach(100).await;
    says(&process, &["s: exactly once", PROMISE]).await;
    assert_eq!(count(&process, WARNING), 1, "{}", process.text());
    assert_eq!(topic_id(&pipeline).await, None, "an id of zeros is none");
    end(process).await;

    // Where ids are told, nothing of this is said, and the next claim stores it.
    pipeline.produce(100..150);
    pipeline.cluster.with_topic_ids().expect("a newer cluster");
    let process = pipeline.launch(&["run"]).start();
    pipeline.rows_reach(150).await;
    assert_eq!((count(&process, PROMISE), count(&process, WARNING)), (0, 0), "{}", process.text());
    assert!(topic_id(&pipeline).await.is_some());
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_id_that_is_stored_and_not_told_now_is_waited_for() {
    let pipeline = MockPipeline::<Schema>::new("waited", 0).await;
    pipeline.produce(0..100);
    let process = pipeline.launch(&["run"]).start();
    pipeline.rows_reach(100).await;
    let id = topic_id(&pipeline).await;
    assert!(id.is_some());
    end(process).await;

    pipeline.produce(100..150);
    pipeline.cluster.without_topic_ids().expect("an older cluster");
    let process = pipeline.launch(&["run"]).start();
    says(&process, &["claim: orders/0: topic id unknown", "oncesink reset"]).await;
    assert_eq!(pipeline.schema.count("orders").await, 100, "nothing is read before it can be compared");
    pipeline.cluster.with_topic_ids().expect("a newer cluster");
    pipeline.rows_reach(150).await;
    assert_eq!(topic_id(&pipeline).await, id);
    end(process).await;
}
