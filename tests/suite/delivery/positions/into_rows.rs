//! A first start on a table that has rows needs confirmation, because a renamed group would duplicate them.

use oncesink_test_support::database::Session;

use super::{command_with_config, config_with_topic, numbered_records, shut_down, wait_for_log};
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[ignore = "slow"]
    renamed_group_is_refused_unless_into_rows_is_accept,
    #[slow_on(mysql)]
    a_first_start_waits_for_a_table_that_is_locked,
);

async fn renamed_group_is_refused_unless_into_rows_is_accept<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("renamed", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    let group = format!("group = \"{}\"", pipeline.topic);
    let renamed = pipeline.config().replace(&group, &format!("group = \"{}_new\"", pipeline.topic));
    let (code, lines) = command_with_config(&renamed, &["run", "--until-end"]).run(TIMEOUT).await;
    let text: Vec<&str> = lines.iter().map(|line| line.text.as_str()).collect();
    // The log is in JSON.
    let text = text.join("\n").replace("\\\"", "\"");
    assert_eq!(code, 3, "{text}");
    let table = format!(".{}", pipeline.topic);
    for part in
        [&*table, "configuration.md#starting-on-a-table-with-rows", &format!("{}_new", pipeline.topic)]
    {
        assert!(text.contains(part), "{part} in {text}");
    }

    let (code, lines) = command_with_config(&renamed, &["check"]).run(TIMEOUT).await;
    assert_eq!(code, 3, "`check` must fail like `run`: {lines:#?}");
    assert!(
        lines.iter().any(|line| line.text.contains("FIX") && line.text.contains("holds rows already")),
        "{lines:#?}"
    );
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 10);
    let rows: i64 = pipeline.schema.count("kafka_offsets").await;
    assert_eq!(rows, 1, "no offset must be stored for the new group");

    // A new group that starts at the end duplicates nothing, so it needs no confirmation. With `into_rows =
    // "accept"`, the operator accepts the duplicates.
    let latest = renamed.replace("[sinks.ledger]", "[sinks.ledger]\nstart = \"latest\"");
    let other = latest.replace("_new\"", "_end\"");
    assert_eq!(command_with_config(&other, &["run", "--until-end"]).run(TIMEOUT).await.0, 0);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 10);
    let accepted = renamed.replace("[sinks.ledger]", "[sinks.ledger]\ninto_rows = \"accept\"");
    assert_eq!(command_with_config(&accepted, &["run", "--until-end"]).run(TIMEOUT).await.0, 0);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 20);

    // The group now has stored offsets, so it no longer needs the option.
    assert_eq!(command_with_config(&renamed, &["run", "--until-end"]).run(TIMEOUT).await.0, 0);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 20);
}

/// A migration may hold such a lock. The sink must wait, and not ask for a privilege or for `into_rows`.
async fn a_first_start_waits_for_a_table_that_is_locked<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("locked_at_first", 1).await;
    pipeline.produce(10).await;
    let mut holder = Session::open(pipeline.schema.url()).await.expect("a session");
    let (lock, unlock) = match holder {
        Session::Mysql(_) => ("LOCK TABLES {} WRITE", "UNLOCK TABLES"),
        _ => ("BEGIN; LOCK TABLE {} IN ACCESS EXCLUSIVE MODE", "COMMIT"),
    };
    holder.execute(&lock.replace("{}", &pipeline.topic)).await.expect("a lock on the table");

    let process = pipeline.run();
    wait_for_log(&process, &["waiting for the database", "is locked by another session"]).await;

    holder.execute(unlock).await.expect("releasing the lock");
    pipeline.wait_for_all_rows().await;
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn second_topic_may_share_table_of_same_group() {
    let mut pipeline = TestPipeline::new("shared_table", 1).await;
    pipeline.produce(10).await;
    let table = format!("table = {{ table = \"{}\" }}", pipeline.topic);
    pipeline.sink_lines = table;
    pipeline.run_until_end().await;

    let joined = pipeline.kafka.topic("joined", 1).await;
    pipeline.kafka.produce(&joined, numbered_records(0, 100..105)).await;
    let (code, lines) = command_with_config(&config_with_topic(&pipeline, &joined), &["run", "--until-end"])
        .run(TIMEOUT)
        .await;

    assert_eq!(code, 0, "{lines:#?}");
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 15);
}
