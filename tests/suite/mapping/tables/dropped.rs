//! Tables that are dropped and recreated without the sink's knowledge.

use super::*;
use crate::harness::on_all;

on_all!(
    #[slow_on(postgres, mysql)]
    dropped_table_is_recreated_only_after_a_reset,
    #[slow_on(mysql)]
    check_prints_a_dropped_table_only_as_a_comment,
    #[slow_on(postgres, mysql)]
    delete_applies_to_a_table_that_another_session_has_created
);

async fn dropped_table_is_recreated_only_after_a_reset<H: TestDatabase>() {
    let pipeline = pipeline::<H>("create = true").await;
    pipeline.kafka.produce(&pipeline.topic, [typed(1, &[])]).await;
    pipeline.run_until_end().await;

    // A reset before the drop does not allow the table to be recreated.
    assert_command_output(&pipeline, &format!("reset {} --to stored --reason r", pipeline.topic), 0, "")
        .await;
    pipeline.schema.execute("DROP TABLE made").await;
    assert_command_output(&pipeline, "check", 3, "was in use and is gone").await;

    pipeline.kafka.produce(&pipeline.topic, [typed(2, &[])]).await;
    let sink = pipeline.run();
    wait_for_log(&sink, "was in use and is gone").await;
    assert_eq!((&*columns(&pipeline, "made").await, pipeline.stored_offset(0).await), ("", 1));

    assert_command_output(
        &pipeline,
        &format!("reset {} --to earliest --reason r", pipeline.topic),
        0,
        "will be created again",
    )
    .await;
    wait_until_consumed(&pipeline, 2).await;
    assert_eq!(rows(&pipeline, "made", "id").await, "1 2");
}

async fn delete_applies_to_a_table_that_another_session_has_created<H: TestDatabase>() {
    let pipeline = pipeline::<H>("create = true, mode = 'upsert', delete = 'tombstone'").await;
    pipeline.kafka.produce(&pipeline.topic, [tombstone(9)]).await;
    let _sink = pipeline.run();
    wait_until_consumed(&pipeline, 1).await;

    pipeline
        .schema
        .execute("CREATE TABLE made (id integer PRIMARY KEY); INSERT INTO made VALUES (1), (2)")
        .await;
    pipeline.kafka.produce(&pipeline.topic, [tombstone(1)]).await;
    wait_until_consumed(&pipeline, 2).await;
    assert_eq!(rows(&pipeline, "made", "id").await, "2");
}

async fn check_prints_a_dropped_table_only_as_a_comment<H: TestDatabase>() {
    for name in ["made", "ma${value.end}"] {
        let mut pipeline = pipeline::<H>("").await;
        pipeline.sink_lines = format!("table.table = '{name}'");
        pipeline.schema.execute("CREATE TABLE made (id integer, \"end\" text)").await;
        let record = || Record::to(0).value(r#"{"id":1,"end":"de"}"#);
        pipeline.kafka.produce(&pipeline.topic, [record()]).await;
        pipeline.run_until_end().await;

        pipeline.schema.execute("DROP TABLE made").await;
        pipeline.kafka.produce(&pipeline.topic, [record()]).await;
        let script = pipeline.cli("check --ddl").await.assert_success();
        assert!(script.contains("was in use and is gone") && script.contains("-- CREATE TABLE"), "{script}");
        assert!(script.lines().all(|line| line.is_empty() || line.starts_with("--")), "{script}");

        if name != "made" {
            pipeline.cli(&format!("reset {} --to stored --reason r", pipeline.topic)).await.assert_success();
            let script = pipeline.cli("check --ddl").await.assert_success();
            assert!(script.contains("\nCREATE TABLE"), "{script}");
        }
    }
}
