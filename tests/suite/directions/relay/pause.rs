//! No event is published after `pause` has returned.

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn a_paused_relay_publishes_nothing_until_it_is_resumed() {
    let shop = <Shop>::new("relay_pause").await;
    shop.write(1..=5).await;
    let relay = shop.run();
    shop.once(1..=5).await;
    shop.says(&["pause", "--reason", "maintenance"], 0, &format!("relay {} is paused", shop.name)).await;
    // The process has not noticed the pause yet, and finds these rows.
    shop.write(6..=10).await;
    logs(&relay, "paused: requested by").await;
    ends(&relay).await;
    shop.says(&["run", "--until-end"], FATAL, "the outbox still has 5 events").await;
    shop.kafka.wait_decided(&shop.topic()).await;
    assert_eq!(shop.kafka.read_committed(&shop.topic()).await.len(), 5);
    shop.says(&["resume"], 0, "resumes").await;
    shop.run_until_end().await;
    shop.once(1..=10).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_aborts_the_open_transaction_of_a_relay() {
    use oncesink::internal::kafka::producer::CommitOutcome;

    let shop = <Shop>::new("relay_pause_open").await;
    shop.run_until_end().await;
    shop.write(1..=1).await;
    let mut open = shop.publish_by_hand(shop.producer().await).await;
    open.flush().await.unwrap();
    shop.says(&["pause", "--reason", "maintenance"], 0, "is paused").await;
    assert!(!matches!(open.commit().await.0, CommitOutcome::Committed));
    shop.says(&["resume"], 0, "").await;
    shop.run_until_end().await;
    shop.once(1..=1).await;
}
