//! No event is published after `pause` has returned.

use super::*;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_paused_relay_publishes_nothing_until_it_is_resumed() {
    let pipeline = <RelayPipeline>::new("relay_pause").await;
    pipeline.write(1..=5).await;
    let relay = pipeline.run();
    pipeline.assert_published_once(1..=5).await;

    pipeline
        .assert_command_output(
            &["pause", "--reason", "maintenance"],
            0,
            &format!("relay {} is paused", pipeline.name),
        )
        .await;
    // The process has not noticed the pause yet, and finds these rows.
    pipeline.write(6..=10).await;
    wait_for_log(&relay, "paused: requested by").await;
    stop(&relay).await;
    pipeline.assert_command_output(&["run", "--until-end"], FATAL, "the outbox still has 5 events").await;
    pipeline.kafka.wait_decided(&pipeline.topic()).await;
    assert_eq!(pipeline.kafka.read_committed(&pipeline.topic()).await.len(), 5);

    pipeline.assert_command_output(&["resume"], 0, "resumes").await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=10).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_aborts_the_open_transaction_of_a_relay() {
    use oncesink::internal::kafka::producer::CommitOutcome;

    let pipeline = <RelayPipeline>::new("relay_pause_open").await;
    pipeline.run_until_end().await;
    pipeline.write(1..=1).await;
    let mut open = pipeline.publish_manually(pipeline.producer().await).await;
    open.flush().await.unwrap();

    pipeline.assert_command_output(&["pause", "--reason", "maintenance"], 0, "is paused").await;
    assert!(!matches!(open.commit().await.0, CommitOutcome::Committed));

    pipeline.assert_command_output(&["resume"], 0, "").await;
    pipeline.run_until_end().await;
    pipeline.assert_published_once(1..=1).await;
}
