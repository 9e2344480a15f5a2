//! `run --until-end` exits when any process has reached the end offsets that were read at startup.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::{sequence_numbers, shut_down, wait_for_log};
use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn until_end_exits_even_if_another_process_writes_the_rows() {
    let mut pipeline = TestPipeline::new("whoever", 2).await;
    let owner = pipeline.run();
    pipeline.produce(500).await;

    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;

    pipeline.produce(5).await;
    pipeline.wait_for_all_rows().await;
    shut_down(owner).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn until_end_exits_with_code_4_and_lists_stopped_partitions() {
    let mut pipeline = TestPipeline::new("short", 3).await;
    pipeline.produce(10).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(1).value("no object")]).await;
    pipeline.produce(5).await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;

    assert_eq!(code, 4, "{lines:#?}");
    // The closing quote ends the message, which proves that no other partition is listed.
    let message = format!("these partitions are blocked, stopped or paused: {}/1\"", pipeline.topic);
    assert!(lines.iter().any(|line| line.text.contains(&message)), "{message}: {lines:#?}");
    assert_eq!(
        (pipeline.stored_offset(0).await, pipeline.stored_offset(1).await, pipeline.stored_offset(2).await),
        (15, 10, 15)
    );
    assert_eq!(sequence_numbers(&pipeline, &pipeline.topic, 1).await, (0..10).collect::<Vec<i64>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn until_end_exits_successfully_on_empty_topic() {
    let pipeline = TestPipeline::new("empty", 2).await;
    let process = pipeline.command(&["run", "--until-end"]).env("RUST_LOG", "info").start();
    wait_for_log(&process, &["the end is reached"]).await;
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);
}

/// Interrupts a run while the COMMIT of its first rows is on its way, and returns the exit code and the log.
async fn interrupt_at_first_commit(pipeline: &mut TestPipeline) -> (i32, String) {
    let proxy = Proxy::start(&pipeline.url);
    proxy.arm(Point::CommitOf(pipeline.write_statement_text()), Action::HoldAlive);
    let url = std::mem::replace(&mut pipeline.url, proxy.url().to_owned());
    let log = "info,oncesink_engine::runtime::supervisor=debug";
    let process = pipeline.command(&["run", "--until-end"]).env("RUST_LOG", log).start();
    pipeline.url = url;

    eventually_within(TIMEOUT, async || proxy.seen().held, |held| *held > 0).await;
    process.interrupt();
    wait_for_log(&process, &["stopping: finishing the transactions in progress"]).await;
    proxy.release();

    (process.wait_exit(TIMEOUT).await, process.text())
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_run_exits_with_code_4_and_logs_what_it_has_written() {
    let mut pipeline = TestPipeline::new("interrupted", 1).await;
    pipeline.sink_lines = "batch.rows = 10\ndrain = '2 min'".to_owned();
    pipeline.produce(50).await;

    let (code, log) = interrupt_at_first_commit(&mut pipeline).await;
    assert_eq!(code, 4, "{log}");
    assert!(log.contains("ledger: interrupted before the end"), "{log}");
    assert!(log.contains(&format!("processing: {} records in total", pipeline.count().await)), "{log}");

    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_that_is_interrupted_during_its_last_commit_exits_with_code_0() {
    let mut pipeline = TestPipeline::new("interrupted_last", 1).await;
    pipeline.sink_lines = "batch.rows = 1\ndrain = '2 min'".to_owned();
    pipeline.produce(1).await;

    let (code, log) = interrupt_at_first_commit(&mut pipeline).await;
    assert_eq!(code, 0, "{log}");
    assert!(log.contains("processing: 1 record in total"), "{log}");
    pipeline.assert_exactly_once().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_run_that_is_interrupted_during_its_startup_exits_with_code_4() {
    let mut pipeline = TestPipeline::new("interrupted_early", 1).await;
    pipeline.produce(1).await;
    let proxy = Proxy::start(&pipeline.url);
    proxy.arm(Point::Statement("pg_catalog.pg_attribute".to_owned()), Action::HoldAlive);
    pipeline.url = proxy.url().to_owned();

    let process = pipeline.command(&["run", "--until-end"]).start();
    eventually_within(TIMEOUT, async || proxy.seen().held, |held| *held > 0).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 4, "{}", process.text());
}
