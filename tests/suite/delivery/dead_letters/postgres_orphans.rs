//! Tests records that violate a foreign key. They share a single wait for the missing rows before they become
//! dead letters.

use super::{dead_letter_pipeline, wait_for_rows_and_dead_letters};
use crate::harness::{TIMEOUT, TestPipeline};
use oncesink_test_support::postgres::Schema;

/// Creates a pipeline in which each row of partition 1 refers to a row of `parents`. A trigger inserts that
/// parent when the row of partition 0 with the same sequence number is written.
async fn pipeline_with_foreign_key(name: &str, wait: &str) -> TestPipeline {
    let pipeline =
        dead_letter_pipeline::<Schema>(name, 2, &format!("writers = 1\nforeign_key_wait = \"{wait}\"")).await;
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

#[tokio::test(flavor = "multi_thread")]
async fn parent_that_arrives_during_the_wait_prevents_a_dead_letter() {
    let mut pipeline = pipeline_with_foreign_key("late", "30 s").await;
    let children = pipeline.records(1, 40);
    pipeline.kafka.produce(&pipeline.topic, children).await;

    let process = pipeline.run();
    process.wait_for_line(|line| line.text.contains("waiting up to 30 s"), TIMEOUT).await;

    let parents = pipeline.records(0, 40);
    pipeline.kafka.produce(&pipeline.topic, parents).await;
    wait_for_rows_and_dead_letters(&pipeline, &[]).await;
}

/// Forty of the hundred records refer to parents that never arrive. The others must be written.
#[tokio::test(flavor = "multi_thread")]
async fn orphans_that_are_read_together_share_one_wait() {
    let mut pipeline = pipeline_with_foreign_key("never", "2 s").await;
    pipeline
        .schema
        .execute("INSERT INTO parents SELECT generate_series(0, 99) EXCEPT SELECT generate_series(10, 88, 2)")
        .await;
    let bad: Vec<(i32, i64)> = (10..=88).step_by(2).map(|seq| (1, seq)).collect();
    let children = pipeline.records(1, 100);
    pipeline.kafka.produce(&pipeline.topic, children).await;

    let process = pipeline.run();
    let line = process.wait_for_line(|line| line.text.contains("/1: offset 10: "), TIMEOUT).await;
    wait_for_rows_and_dead_letters(&pipeline, &bad).await;

    // The sink did wait. The last assertion shows that it waited once, and not once for each orphan.
    let logged: serde_json::Value = serde_json::from_str(&line.text).unwrap();
    let began_at = logged["timestamp"].as_str().unwrap();
    let early =
        format!("oncesink_dead_letters WHERE first_seen <= timestamptz '{began_at}' + interval '1.5 s'");
    assert_eq!(pipeline.schema.count(&early).await, 0, "{}", process.text());

    let reasons: Vec<String> = pipeline
        .schema
        .column("SELECT DISTINCT concat_ws(' ', class, reason, sql_state) FROM oncesink_dead_letters")
        .await;
    assert_eq!(reasons, ["constraint foreign_key 23503"]);
    assert_eq!(process.text().matches("waiting up to 2 s").count(), 1, "{}", process.text());
}
