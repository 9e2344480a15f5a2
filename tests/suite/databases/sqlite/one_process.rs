//! A second process on the same file, or a second writer, is refused with an explanation.

use crate::harness::{Sqlite, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn second_process_is_refused_with_the_owners_pid_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::create("second", 1).await;
    pipeline.produce(100).await;
    let first = pipeline.run();
    pipeline.wait_for_rows(1).await;

    let second = pipeline.cli("run").await;
    second.assert_failure(3, &format!("process {} on ", first.pid()));

    pipeline.produce(100).await;
    pipeline.wait_for_rows(200).await;

    first.kill9();
    pipeline.produce(100).await;
    pipeline.cli("run --until-end").await.assert_success();
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn more_than_one_writer_is_a_configuration_error_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::unmigrated("writers", 1).await;
    pipeline.sink_lines = "writers = 2".to_owned();
    pipeline.cli("check").await.assert_failure(2, "sinks.ledger.writers: kind = \"sqlite\" has one writer");

    pipeline.sink_lines = "writers = 1".to_owned();
    pipeline.cli("migrate").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn first_run_into_a_non_empty_table_needs_into_rows_on_sqlite() {
    let mut pipeline = TestPipeline::<Sqlite>::create("holds", 1).await;
    pipeline.schema.file.execute(&format!("INSERT INTO \"{}\" (seq) VALUES (-1)", pipeline.topic)).await;
    pipeline.produce(10).await;
    pipeline.cli("run --until-end").await.assert_failure(3, "into_rows");

    pipeline.sink_lines = "into_rows = \"accept\"".to_owned();
    pipeline.cli("run --until-end").await.assert_success();
    assert_eq!(pipeline.count().await, 11);
}
