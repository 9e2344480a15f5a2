//! `status` says `running` only while a process is writing, and suggests only commands that help.

use serde_json::json;

use super::*;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn status_follows_a_sink_from_before_its_first_run_until_it_is_killed() {
    let mut pipeline = TestPipeline::new("status_life", 2).await;
    pipeline.kafka_lines = "session.timeout.ms = 6000".to_owned();
    pipeline.produce(5).await;
    let status = output(&pipeline, "status").await;
    let row = Vec::from_iter(status.lines().nth(1).unwrap().split_whitespace()).join(" ");
    assert_eq!(row, "ledger @/0 - 5 no process - -");
    assert!(status.ends_with("To start one, run: oncesink run"), "{status}");
    command(&pipeline, "status --check")
        .await
        .assert_failure(1, "check failed: 2 of 2 partitions not running");

    let watch = pipeline.command(&["status", "--watch", "--json"]).start();
    logged(&[&watch], "\"effective_state\":\"no process\"", 1).await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;
    logged(&[&watch], "\"effective_state\":\"running\"", 1).await;
    drop(watch);
    wait_for_states(&pipeline, &["running"; 2]).await;
    output(&pipeline, "status --check").await;

    // At first, the dead process is still a member of the group.
    process.kill9();
    pipeline.produce(3).await;
    let states = members(&pipeline, "status", "effective_state").await;
    assert!(
        states == json!(["stalled", "stalled"]) || states == json!(["no process", "no process"]),
        "{states}"
    );
    wait_for_states(&pipeline, &["no process"; 2]).await;
    assert_eq!(
        members(&pipeline, "status", "state").await,
        json!(["running", "running"]),
        "the stored state"
    );
    assert_eq!(members(&pipeline, "status", "lag_records").await, json!([3, 3]));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_members_are_found_under_the_consumer_protocol() {
    let mut pipeline = TestPipeline::new("status_protocol", 1).await;
    pipeline.kafka_lines = "group.protocol = \"consumer\"".to_owned();
    let process = pipeline.run();
    wait_for_states(&pipeline, &["running"]).await;
    end(process).await;
    wait_for_states(&pipeline, &["no process"]).await;
}

/// The new process cannot join until the session of the killed one has timed out.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_partition_is_not_running_while_a_join_is_unanswered() {
    let mut pipeline = TestPipeline::new("status_join", 1).await;
    pipeline.kafka_lines = "session.timeout.ms = 120000".to_owned();
    pipeline.produce(1).await;
    let killed = pipeline.run();
    pipeline.wait_for_all_rows().await;
    killed.kill9();
    let _joining = pipeline.run();
    wait_for_states(&pipeline, &["rebalancing"]).await;
    command(&pipeline, "status --check").await.assert_failure(1, "waiting for its members to join");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lag_before_the_first_run_follows_the_start_option() {
    let mut pipeline = TestPipeline::new("status_start", 1).await;
    pipeline.produce(4).await;
    // This run commits offset 4 to its group in Kafka.
    pipeline.run_until_end().await;
    pipeline.schema.execute("DELETE FROM kafka_offsets; DELETE FROM oncesink_topics").await;
    pipeline.produce(3).await;
    let config = pipeline.config();
    let group = format!("group = \"{}\"", pipeline.topic);
    for (start, lag) in [
        ("earliest", 7),
        ("latest", 0),
        ("2001-01-01T00:00:00Z", 7),
        (&format!("group:{}", pipeline.topic), 3),
    ] {
        let config =
            config.replace(&group, &format!("group = \"{}-new\"\nstart = {start:?}", pipeline.topic));
        let status = command_output(
            pipeline.command(&["status", "--json"]).file("oncesink.toml", &config).run(TIMEOUT).await,
        )
        .assert_success();
        assert!(status.contains(&format!("\"lag_records\":{lag},")), "{start}: {status}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn for_an_expired_offset_status_and_resume_name_only_the_reset() {
    let mut pipeline = TestPipeline::new("status_expired", 1).await;
    pipeline.produce(2).await;
    pipeline.run_until_end().await;
    pipeline.produce(8).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 6).await;
    command(&pipeline, "run --until-end").await.assert_failure(4, "has expired");
    let status = output(&pipeline, "status").await;
    let reset = "reset ledger @/0 --to earliest --reason";
    assert!(status.contains(reset) && !status.contains("resume"), "{status}");
    for line in ["resume", "resume @/0", "resume @ --dead-letter"] {
        command(&pipeline, line).await.assert_failure(1, &reset.replace('@', &pipeline.topic));
    }
    output(&pipeline, &format!("{reset} expired")).await;
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 2 + 4);
}
