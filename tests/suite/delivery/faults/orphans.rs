//! A record that refers to a missing row waits for a limited time, without blocking the record that creates
//! it.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually_within;

use super::metric;
use crate::harness::{PATIENCE, TestPipeline};

/// The ledger's rows of partition 1 refer to a row of `parents`, into which the rows of partition 0 go as well.
async fn rig_with_parents(stem: &str) -> TestPipeline {
    let pipeline = TestPipeline::new(stem, 2).await;
    let topic = &pipeline.topic;
    pipeline.schema
        .execute(&format!(
            "CREATE TABLE parents (seq bigint PRIMARY KEY);
             ALTER TABLE \"{topic}\" ADD COLUMN parent bigint GENERATED ALWAYS AS
                 (CASE WHEN partition_id = 1 THEN seq END) STORED;
             ALTER TABLE \"{topic}\" ADD CONSTRAINT needs_parent FOREIGN KEY (parent) REFERENCES parents (seq);
             CREATE FUNCTION bear() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN INSERT INTO parents VALUES (NEW.seq); RETURN NULL; END $$;
             CREATE TRIGGER bear AFTER INSERT ON \"{topic}\" FOR EACH ROW
                 WHEN (NEW.partition_id = 0) EXECUTE FUNCTION bear()"
        ))
        .await;
    pipeline
}

/// Parent and child by way of one writer: a wait inside the writer would keep the parent out.
#[tokio::test(flavor = "multi_thread")]
async fn a_row_referred_to_that_comes_late_through_the_same_writer_is_waited_for() {
    let mut pipeline = rig_with_parents("orphan").await;
    pipeline.sink_lines = "writers = 1".into();
    let process = pipeline.run();
    let address = metric::address(&process).await;
    process.wait_for_line(|line| line.text.contains("2 partitions claimed"), PATIENCE).await;
    let children = pipeline.records(1, 40);
    pipeline.kafka.produce(&pipeline.topic, children).await;
    process.wait_for_line(|line| line.text.contains("waiting up to 5 s"), PATIENCE).await;
    let parents = pipeline.records(0, 40);
    pipeline.kafka.produce(&pipeline.topic, parents).await;
    pipeline.all_once().await;
    assert!(!process.text().contains("stopped: "), "{}", process.text());
    assert_eq!(metric::sum(&address, "oncesink_partition_state", &["state=\"stopped\""]).await, 0.0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_row_referred_to_that_never_comes_stops_the_partition_after_the_wait() {
    let mut pipeline = rig_with_parents("orphaned").await;
    pipeline.schema.execute("INSERT INTO parents SELECT generate_series(1000, 1100)").await;
    pipeline.schema.execute("INSERT INTO parents SELECT generate_series(0, 24)").await;
    let children = pipeline.records(1, 60);
    pipeline.kafka.produce(&pipeline.topic, children).await;
    let began = Instant::now();
    let process = pipeline.run();
    let line = process.wait_for_line(|line| line.text.contains("stopped: "), PATIENCE).await;
    let took = began.elapsed();
    assert!(line.text.contains("/1@25 stopped: ") && line.text.contains("needs_parent"), "{}", line.text);
    assert!(took > Duration::from_secs(5), "waited for {took:?}");
    assert_eq!((pipeline.schema.count(&pipeline.topic).await, pipeline.stored(1).await), (25, 25));
    pipeline.schema.execute("INSERT INTO parents SELECT generate_series(25, 59)").await;
    let place = format!("{}/1", pipeline.topic);
    let (code, lines) = pipeline.command(&["resume", "ledger", &place]).run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:?}");
    eventually_within(PATIENCE, || pipeline.schema.count(&pipeline.topic), |rows| *rows == 60).await;
}
