//! A first start on a table that has rows needs confirmation, because a renamed group would duplicate them.

use oncesink_test_support::database::Session;

use super::{command_with, end, numbered, says, with_topic};
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    a_renamed_group_is_refused_until_the_file_says_accept,
    #[slow_on(mysql)]
    a_first_start_waits_for_a_table_that_is_locked,
);

async fn a_renamed_group_is_refused_until_the_file_says_accept<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("renamed", 1).await;
    pipeline.produce(10).await;
    pipeline.run_until_end().await;

    let group = format!("group = \"{}\"", pipeline.topic);
    let renamed = pipeline.config().replace(&group, &format!("group = \"{}_new\"", pipeline.topic));
    let (code, lines) = command_with(&renamed, &["run", "--until-end"]).run(PATIENCE).await;
    let text: Vec<&str> = lines.iter().map(|line| line.text.as_str()).collect();
    // The log is in JSON.
    let text = text.join("\n").replace("\\\"", "\"");
    assert_eq!(code, 3, "{text}");
    let table = format!(".{}", pipeline.topic);
    for part in [&*table, "sinks.ledger.into_rows = \"accept\"", &format!("{}_new", pipeline.topic)] {
        assert!(text.contains(part), "{part} in {text}");
    }
    let (code, lines) = command_with(&renamed, &["check"]).run(PATIENCE).await;
    assert_eq!(code, 3, "check agrees with run: {lines:#?}");
    assert!(
        lines.iter().any(|line| line.text.contains("FIX") && line.text.contains("holds rows already")),
        "{lines:#?}"
    );
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 10);
    let rows: i64 = pipeline.schema.count("kafka_offsets").await;
    assert_eq!(rows, 1, "nothing of the new group is recorded");

    // At the end nothing is written twice, and with the word the person decides.
    let latest = renamed.replace("[sinks.ledger]", "[sinks.ledger]\nstart = \"latest\"");
    let other = latest.replace("_new\"", "_end\"");
    assert_eq!(command_with(&other, &["run", "--until-end"]).run(PATIENCE).await.0, 0);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 10);
    let accepted = renamed.replace("[sinks.ledger]", "[sinks.ledger]\ninto_rows = \"accept\"");
    assert_eq!(command_with(&accepted, &["run", "--until-end"]).run(PATIENCE).await.0, 0);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 20);
    // From now on the group has its offsets, and the word is not asked for again.
    assert_eq!(command_with(&renamed, &["run", "--until-end"]).run(PATIENCE).await.0, 0);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 20);
}

/// As by a migration: no grant is missing, and nobody is to say that rows may be written twice.
async fn a_first_start_waits_for_a_table_that_is_locked<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("locked_at_first", 1).await;
    pipeline.produce(10).await;
    let mut holder = Session::open(pipeline.schema.url()).await.expect("a session");
    let (lock, unlock) = match holder {
        Session::Mysql(_) => ("LOCK TABLES {} WRITE", "UNLOCK TABLES"),
        _ => ("BEGIN; LOCK TABLE {} IN ACCESS EXCLUSIVE MODE", "COMMIT"),
    };
    holder.execute(&lock.replace("{}", &pipeline.topic)).await.expect("a lock on the table");
    let process = pipeline.run();
    says(&process, &["waiting for the database", "is locked by another session"]).await;
    holder.execute(unlock).await.expect("letting go");
    pipeline.all_once().await;
    end(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_topic_may_join_a_table_that_this_group_fills() {
    let mut pipeline = TestPipeline::new("shared_table", 1).await;
    pipeline.produce(10).await;
    let table = format!("table = {{ table = \"{}\" }}", pipeline.topic);
    pipeline.sink_lines = table;
    pipeline.run_until_end().await;
    let joined = pipeline.kafka.topic("joined", 1).await;
    pipeline.kafka.produce(&joined, numbered(0, 100..105)).await;
    let (code, lines) =
        command_with(&with_topic(&pipeline, &joined), &["run", "--until-end"]).run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:#?}");
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 15);
}
