//! `run --until-end` exits when any process has reached the end offsets that were read at startup.

use oncesink_test_support::kafka::Record;

use super::{sequence_numbers, shut_down, wait_for_log};
use crate::harness::{TIMEOUT, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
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
