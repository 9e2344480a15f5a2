//! `run --until-end` exits when any process has reached the end offsets that were read at startup.

use oncesink_test_support::kafka::Record;

use super::{end, says, seqs};
use crate::harness::{PATIENCE, TestPipeline};

#[tokio::test(flavor = "multi_thread")]
async fn it_ends_when_the_ends_are_reached_whoever_wrote_them() {
    let mut pipeline = TestPipeline::new("whoever", 2).await;
    let owner = pipeline.run();
    pipeline.produce(500).await;
    pipeline.run_until_end().await;
    pipeline.each_once().await;
    pipeline.produce(5).await;
    pipeline.all_once().await;
    end(owner).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn it_ends_with_four_and_names_the_partitions_that_stopped_short() {
    let mut pipeline = TestPipeline::new("short", 3).await;
    pipeline.produce(10).await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(1).value("no object")]).await;
    pipeline.produce(5).await;
    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(PATIENCE).await;
    assert_eq!(code, 4, "{lines:#?}");
    // Up to the end of the message: no other partition is named.
    let short = format!("these partitions are blocked, stopped or paused: {}/1\"", pipeline.topic);
    assert!(lines.iter().any(|line| line.text.contains(&short)), "{short}: {lines:#?}");
    assert_eq!((pipeline.stored(0).await, pipeline.stored(1).await, pipeline.stored(2).await), (15, 10, 15));
    assert_eq!(seqs(&pipeline, &pipeline.topic, 1).await, (0..10).collect::<Vec<i64>>());
}

#[tokio::test(flavor = "multi_thread")]
async fn empty_topics_are_at_their_end() {
    let pipeline = TestPipeline::new("empty", 2).await;
    let process = pipeline.command(&["run", "--until-end"]).env("RUST_LOG", "info").start();
    says(&process, &["the end is reached"]).await;
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);
}
