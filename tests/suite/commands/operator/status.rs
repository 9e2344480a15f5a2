//! `status` says `running` only while a process is writing, and suggests only commands that help.

use serde_json::json;

use super::*;

#[tokio::test(flavor = "multi_thread")]
async fn status_follows_a_sink_from_before_its_first_run_until_it_is_killed() {
    let mut rig = Rig::new("status_life", 2).await;
    rig.kafka_lines = "session.timeout.ms = 6000".to_owned();
    rig.produce(5).await;
    let status = output(&rig, "status").await;
    let row = Vec::from_iter(status.lines().nth(1).unwrap().split_whitespace()).join(" ");
    assert_eq!(row, "ledger @/0 - 5 no process - -");
    assert!(status.ends_with("To start one, run: oncesink run"), "{status}");
    command(&rig, "status --check").await.failed(1, "check failed: 2 of 2 partitions not running");

    let watch = rig.command(&["status", "--watch", "--json"]).start();
    logged(&[&watch], "\"effective_state\":\"no process\"", 1).await;
    let process = rig.run();
    rig.all_once().await;
    logged(&[&watch], "\"effective_state\":\"running\"", 1).await;
    drop(watch);
    states_become(&rig, &["running"; 2]).await;
    output(&rig, "status --check").await;

    // At first, the dead process is still a member of the group.
    process.kill9();
    rig.produce(3).await;
    let states = members(&rig, "status", "effective_state").await;
    assert!(
        states == json!(["stalled", "stalled"]) || states == json!(["no process", "no process"]),
        "{states}"
    );
    states_become(&rig, &["no process"; 2]).await;
    assert_eq!(members(&rig, "status", "state").await, json!(["running", "running"]), "the stored state");
    assert_eq!(members(&rig, "status", "lag_records").await, json!([3, 3]));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_members_are_found_under_the_consumer_protocol() {
    let mut rig = Rig::new("status_protocol", 1).await;
    rig.kafka_lines = "group.protocol = \"consumer\"".to_owned();
    let process = rig.run();
    states_become(&rig, &["running"]).await;
    end(process).await;
    states_become(&rig, &["no process"]).await;
}

/// The new process cannot join until the session of the killed one has timed out.
#[tokio::test(flavor = "multi_thread")]
async fn a_partition_is_not_running_while_a_join_is_unanswered() {
    let mut rig = Rig::new("status_join", 1).await;
    rig.kafka_lines = "session.timeout.ms = 120000".to_owned();
    rig.produce(1).await;
    let killed = rig.run();
    rig.all_once().await;
    killed.kill9();
    let _joining = rig.run();
    states_become(&rig, &["rebalancing"]).await;
    command(&rig, "status --check").await.failed(1, "waiting for its members to join");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lag_before_the_first_run_follows_the_start_option() {
    let mut rig = Rig::new("status_start", 1).await;
    rig.produce(4).await;
    // This run commits offset 4 to its group in Kafka.
    rig.sink_lines = "mirror_offsets = true".to_owned();
    rig.run_until_end().await;
    rig.schema.execute("DELETE FROM kafka_offsets; DELETE FROM oncesink_topics").await;
    rig.produce(3).await;
    let (config, group) = (rig.config(), format!("group = \"{}\"", rig.topic));
    for (start, lag) in
        [("earliest", 7), ("latest", 0), ("2001-01-01T00:00:00Z", 7), (&format!("group:{}", rig.topic), 3)]
    {
        let config = config.replace(&group, &format!("group = \"{}-new\"\nstart = {start:?}", rig.topic));
        let status =
            ended(rig.command(&["status", "--json"]).file("oncesink.toml", &config).run(PATIENCE).await)
                .done();
        assert!(status.contains(&format!("\"lag_records\":{lag},")), "{start}: {status}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn for_an_expired_offset_status_and_resume_name_only_the_reset() {
    let mut rig = Rig::new("status_expired", 1).await;
    rig.produce(2).await;
    rig.run_until_end().await;
    rig.produce(8).await;
    rig.kafka.delete_records(&rig.topic, 0, 6).await;
    command(&rig, "run --until-end").await.failed(4, "has expired");
    let (status, reset) = (output(&rig, "status").await, "reset ledger @/0 --to earliest --reason");
    assert!(status.contains(reset) && !status.contains("resume"), "{status}");
    for line in ["resume", "resume @/0", "resume @ --dead-letter"] {
        command(&rig, line).await.failed(1, &reset.replace('@', &rig.topic));
    }
    output(&rig, &format!("{reset} expired")).await;
    rig.run_until_end().await;
    assert_eq!(rig.schema.count(&rig.topic).await, 2 + 4);
}
