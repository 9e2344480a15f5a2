//! A new client must not commit before it has joined, because the classic protocol does not fence
//! non-members.

use oncesink::kafka::GroupProtocol::Cooperative;

use super::Pipe;
use super::by_hand::Hand;

#[tokio::test(flavor = "multi_thread")]
async fn nothing_commits_before_the_new_one_has_joined() {
    let mut pipe = Pipe::new("k_replaced").await;
    let (mut old, new) = (Hand::new(&pipe, Cooperative), Hand::new(&pipe, Cooperative));
    let mut client = old.join();
    let steps = old.claim(&client.assigned().await).await;
    drop(client);
    old.generation(Option::is_none).await;
    // Without a topic it stays where every client begins.
    old.consumer.topics.clear();
    let _replacement = old.join();

    let mut other = new.join();
    let moved = other.assigned().await;
    assert_eq!(old.write(&steps).await, Err("not mine".to_owned()));
    assert_eq!(old.generation(|_| true).await, None);

    new.write(&new.claim(&moved).await).await.expect("the successor's");
    pipe.produced = 1;
    pipe.all_once().await;
}
