//! A new client must not commit before it has joined, because the classic protocol does not fence
//! non-members.

use oncesink::kafka::GroupProtocol::Cooperative;

use super::KafkaPipeline;
use super::manual_writer::ManualWriter;

#[tokio::test(flavor = "multi_thread")]
async fn replacement_client_commits_nothing_before_it_has_joined() {
    let mut pipeline = KafkaPipeline::new("k_replaced").await;
    let (mut old, new) =
        (ManualWriter::new(&pipeline, Cooperative), ManualWriter::new(&pipeline, Cooperative));
    let mut client = old.join();
    let steps = old.claim(&client.assigned().await).await;

    drop(client);
    old.generation(Option::is_none).await;
    // Without a topic, the replacement never joins the group.
    old.consumer.topics.clear();
    let _replacement = old.join();

    let mut other = new.join();
    let moved = other.assigned().await;
    assert_eq!(old.write(&steps).await, Err("not the owner".to_owned()));
    assert_eq!(old.generation(|_| true).await, None);

    new.write(&new.claim(&moved).await).await.expect("the new owner should commit");
    pipeline.produced = 1;
    pipeline.assert_copied_once().await;
}
