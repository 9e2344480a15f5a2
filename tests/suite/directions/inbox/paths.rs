//! Event ids of several parts, and changes of `dedupe`.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::{
    KEYLESS_COLUMNS, assert_command_output, event, pipeline, rows_after, run_command, wait_until_consumed,
};
use crate::harness::{TIMEOUT, TestDatabase, command_output, on_all};

on_all!(
    #[ignore = "slow"]
    equal_ids_of_different_sources_are_different_events,
    #[ignore = "slow"]
    changed_dedupe_option_requires_keeping_or_forgetting_the_ids,
);

const REFUSED: i32 = oncesink_cli::Exit::Refused as i32;

async fn equal_ids_of_different_sources_are_different_events<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>("composite", KEYLESS_COLUMNS, "").await;
    let other = pipeline.kafka.topic("composite", 1).await;
    pipeline.more_topics = format!(", '{other}'");
    let table = format!("table.table = '{}'", pipeline.topic);
    let from = |source: &str, record: Record| record.header("source", Some(source.as_bytes()));
    pipeline.kafka.produce(&other, [from("a", event(0, 1, 1)), from("a", event(0, 1, 1))]).await;
    pipeline.kafka.produce(&pipeline.topic, [from("a", event(0, 1, 2))]).await;

    pipeline.sink_lines = format!("dedupe = 'header:id'\n{table}");
    assert_command_output(&pipeline, "check", 0, "have the id of a different record in another topic").await;

    pipeline.sink_lines = format!("dedupe = ['topic', 'header:source', 'header:id']\n{table}");
    assert!(!run_command(&pipeline, "check", 0).await.contains("in another topic"));
    let records = [from("b", event(0, 1, 3)), from("b", event(0, 1, 4)), from("a", event(0, 1, 5))];
    assert_eq!(rows_after(&pipeline, records).await, "1=1 1=2 1=3");
}

async fn changed_dedupe_option_requires_keeping_or_forgetting_the_ids<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>("changed", KEYLESS_COLUMNS, "").await;
    // While no id is stored, there is nothing to protect.
    pipeline.run_until_end().await;
    pipeline.sink_lines = "dedupe = 'value.id'".to_owned();
    assert_eq!(rows_after(&pipeline, [event(0, 1, 1)]).await, "1=1");

    pipeline.sink_lines = "dedupe = 'header:id'".to_owned();
    assert_command_output(&pipeline, "check", 3, "dedupe keep-ids ledger").await;
    assert_command_output(
        &pipeline,
        "run --until-end",
        3,
        "were read from value.id, but dedupe now names header.id",
    )
    .await;
    assert!(run_command(&pipeline, "dead-letters replay", 4).await.contains("dedupe forget-ids ledger"));
    assert_command_output(&pipeline, "dedupe keep-ids --reason moved", 0, "kept").await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 2), event(0, 2, 2)]).await, "1=1 2=2");

    pipeline.sink_lines = "dedupe = ['topic', 'value.v']".to_owned();
    assert_command_output(&pipeline, "dedupe keep-ids --reason moved", REFUSED, "can never match").await;
    pipeline.sink_lines = "dedupe = 'value.v'".to_owned();
    assert_command_output(&pipeline, "run --until-end", 3, "dedupe forget-ids ledger").await;
    assert_command_output(&pipeline, "dedupe forget-ids ledger --reason other", 0, "deleted 2 event ids")
        .await;
    assert_eq!(rows_after(&pipeline, [event(0, 3, 1), event(0, 4, 1)]).await, "1=1 2=2 3=1");

    // Earlier releases stored ids without their paths. The first start records the configured ones.
    pipeline.schema.execute("DELETE FROM oncesink_events WHERE kind LIKE 'dedupe%'").await;
    assert_eq!(rows_after(&pipeline, [event(0, 5, 1), event(0, 6, 6)]).await, "1=1 2=2 3=1 6=6");
    pipeline.sink_lines = "dedupe = 'value.id'".to_owned();
    assert_command_output(&pipeline, "run --until-end", 3, "were read from value.v").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_ids_of_a_running_sink_are_not_deleted() {
    let pipeline = pipeline::<Schema>("running", KEYLESS_COLUMNS, "").await;
    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 1)]).await;
    let sink = pipeline.run();
    wait_until_consumed(&pipeline, 1).await;

    assert_command_output(&pipeline, "dedupe forget-ids --reason early", REFUSED, "has members").await;
    assert_eq!(pipeline.schema.count("oncesink_seen").await, 1);

    sink.terminate();
    assert_eq!(sink.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn new_paths_are_not_recorded_if_a_process_starts_during_the_deletion() {
    let mut pipeline = pipeline::<Schema>("started", KEYLESS_COLUMNS, "").await;
    assert_eq!(rows_after(&pipeline, [event(0, 1, 1)]).await, "1=1");
    let old_process = pipeline.command(&["run"]);

    let proxy = Proxy::start(&pipeline.url);
    proxy.arm(Point::Statement("DELETE FROM".to_owned()), Action::Hold);
    pipeline.url = proxy.url().to_owned();
    pipeline.sink_lines = "dedupe = 'value.v'".to_owned();
    let deletion = pipeline.command(&["dedupe", "forget-ids", "--reason", "other"]).start();
    proxy.wait_for(|seen| seen.held > 0).await;

    let _old_process = old_process.start();
    pipeline.kafka.produce(&pipeline.topic, [event(0, 2, 2)]).await;
    wait_until_consumed(&pipeline, 2).await;
    proxy.release();

    let output = command_output((deletion.wait_exit(TIMEOUT).await, deletion.lines()));
    output.assert_failure(REFUSED, "a process joined");
    let changes = "SELECT count(*) FROM oncesink_events WHERE kind = 'dedupe_changed'";
    assert_eq!(pipeline.schema.number(changes).await, 0);
}
