//! A record that violates a foreign key waits a limited time for its parent row. The wait does not block the
//! record that creates the parent.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually_within;

use super::metric;
use crate::harness::{TIMEOUT, TestPipeline};

/// Creates a pipeline in which each row of partition 1 references the row of `parents` with the same `seq`. A
/// trigger inserts that parent row when the matching row of partition 0 is written.
async fn pipeline_with_parents(name: &str) -> TestPipeline {
    let pipeline = TestPipeline::new(name, 2).await;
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

/// One writer handles both partitions. If it blocked while the child waits, it could never write the parent.
#[tokio::test(flavor = "multi_thread")]
async fn child_waits_for_late_parent_on_the_same_writer() {
    let mut pipeline = pipeline_with_parents("orphan").await;
    pipeline.sink_lines = "writers = 1\nforeign_key_wait = \"10 min\"".into();
    let process = pipeline.run();
    let address = metric::address(&process).await;
    process.wait_for_line(|line| line.text.contains("2 partitions claimed"), TIMEOUT).await;

    let children = pipeline.records(1, 40);
    pipeline.kafka.produce(&pipeline.topic, children).await;
    process.wait_for_line(|line| line.text.contains("waiting up to "), TIMEOUT).await;

    let parents = pipeline.records(0, 40);
    pipeline.kafka.produce(&pipeline.topic, parents).await;
    pipeline.wait_for_all_rows().await;
    assert!(!process.text().contains("stopped: "), "{}", process.text());
    assert_eq!(metric::sum(&address, "oncesink_partition_state", &["state=\"stopped\""]).await, 0.0);
}

/// Only the first 25 of the 60 records have a parent row, so the partition stops at offset 25.
#[tokio::test(flavor = "multi_thread")]
async fn missing_parent_stops_the_partition_after_the_wait() {
    let mut pipeline = pipeline_with_parents("orphaned").await;
    pipeline.schema.execute("INSERT INTO parents SELECT generate_series(1000, 1100)").await;
    pipeline.schema.execute("INSERT INTO parents SELECT generate_series(0, 24)").await;
    let children = pipeline.records(1, 60);
    pipeline.kafka.produce(&pipeline.topic, children).await;

    let began = Instant::now();
    let process = pipeline.run();
    let line = process.wait_for_line(|line| line.text.contains("stopped: "), TIMEOUT).await;
    let elapsed = began.elapsed();

    assert!(line.text.contains("/1@25 stopped: ") && line.text.contains("needs_parent"), "{}", line.text);
    assert!(process.text().contains("waiting up to 5 s"), "{}", process.text());
    assert!(elapsed > Duration::from_secs(5), "waited for {elapsed:?}");
    assert_eq!((pipeline.schema.count(&pipeline.topic).await, pipeline.stored_offset(1).await), (25, 25));

    pipeline.schema.execute("INSERT INTO parents SELECT generate_series(25, 59)").await;
    let partition = format!("{}/1", pipeline.topic);
    let (code, lines) = pipeline.command(&["resume", "ledger", &partition]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
    eventually_within(TIMEOUT, || pipeline.schema.count(&pipeline.topic), |rows| *rows == 60).await;
}
