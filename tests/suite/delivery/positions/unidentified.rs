//! Brokers that tell no topic ids, as before Kafka 2.8: said, stored as nothing, and never believed where an id was told before.

use oncesink_test_support::process::Process;

use super::{end, says};
use crate::harness::Mocked;

const PROMISE: &str = "a topic that is deleted and created again, since these brokers send no topic ids";
const WARNING: &str = "report no topic ids (Kafka before 2.8";

/// What the stored offset is said to belong to.
async fn topic_id(mocked: &Mocked) -> Option<String> {
    mocked.schema.value("SELECT max(topic_id) FROM kafka_offsets").await
}

fn count(process: &Process, words: &str) -> usize {
    process.lines().iter().filter(|line| line.text.contains(words)).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn without_topic_ids_rows_arrive_and_what_cannot_be_noticed_is_said_once() {
    let stage = Mocked::new("untold").await;
    stage.produce(0..100);
    stage.cluster.without_topic_ids().expect("an older cluster");
    assert!(stage.verb(&["check"]).await.contains(PROMISE));
    let process = stage.launch(&["run"]).start();
    stage.rows_reach(100).await;
    says(&process, &["s: exactly once", PROMISE]).await;
    assert_eq!(count(&process, WARNING), 1, "{}", process.text());
    assert_eq!(topic_id(&stage).await, None, "an id of zeros is none");
    end(process).await;

    // Where ids are told, nothing of this is said, and the next claim stores it.
    stage.produce(100..150);
    stage.cluster.with_topic_ids().expect("a newer cluster");
    let process = stage.launch(&["run"]).start();
    stage.rows_reach(150).await;
    assert_eq!((count(&process, PROMISE), count(&process, WARNING)), (0, 0), "{}", process.text());
    assert!(topic_id(&stage).await.is_some());
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_id_that_is_stored_and_not_told_now_is_waited_for() {
    let stage = Mocked::new("waited").await;
    stage.produce(0..100);
    let process = stage.launch(&["run"]).start();
    stage.rows_reach(100).await;
    let id = topic_id(&stage).await;
    assert!(id.is_some());
    end(process).await;

    stage.produce(100..150);
    stage.cluster.without_topic_ids().expect("an older cluster");
    let process = stage.launch(&["run"]).start();
    says(&process, &["claim: orders/0: topic id unknown", "oncesink reset"]).await;
    assert_eq!(stage.schema.count("orders").await, 100, "nothing is read before it can be compared");
    stage.cluster.with_topic_ids().expect("a newer cluster");
    stage.rows_reach(150).await;
    assert_eq!(topic_id(&stage).await, id);
    end(process).await;
}
