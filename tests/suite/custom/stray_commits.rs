//! After a procedure has committed by itself, the commands lead an operator to the right rows.

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;

use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestPipeline};

/// Returns a pipeline with 20 records whose sink calls the procedure `apply`.
async fn pipeline() -> TestPipeline<Mysql> {
    let mut pipeline = TestPipeline::<Mysql>::create("stray", 1).await;
    pipeline.sink_lines =
        "on_bad_record = 'dead-letter'\ntable.sql = 'CALL apply(:seq)'\ntable.unknown_fields = 'ignore'"
            .to_owned();
    pipeline.schema.execute("CREATE TABLE applied (seq bigint)").await;
    pipeline.produce(20).await;
    pipeline
}

/// Defines the procedure, which rejects the records that meet a condition.
async fn define(pipeline: &TestPipeline<Mysql>, is_bad: &str, end: &str) {
    let procedure = format!(
        "DROP PROCEDURE IF EXISTS apply;
         CREATE PROCEDURE apply(n bigint) BEGIN
             IF {is_bad} THEN SIGNAL SQLSTATE '45000'; END IF;
             INSERT INTO applied VALUES (n); {end}
         END"
    );
    pipeline.schema.execute(&procedure).await;
}

async fn assert_applied_once(pipeline: &TestPipeline<Mysql>, count: i64) {
    assert_eq!(pipeline.schema.count("applied").await, count);
    assert_eq!(pipeline.schema.number("SELECT count(DISTINCT seq) FROM applied").await, count);
}

#[tokio::test(flavor = "multi_thread")]
async fn only_a_reset_continues_after_a_procedure_has_committed() {
    let pipeline = pipeline().await;
    define(&pipeline, "n = 5", "COMMIT;").await;
    pipeline.cli("run --until-end").await.assert_failure(4, "--to OFFSET --expect 0");
    let applied = pipeline.schema.count("applied").await;

    define(&pipeline, "false", "").await;
    pipeline.cli("run --until-end").await.assert_failure(4, "may have committed rows for offset");
    pipeline.cli("pause @/0 --reason test").await.assert_success();
    pipeline.cli("resume @/0").await.assert_failure(1, "--to OFFSET --expect 0");
    assert!(pipeline.cli("status").await.out.contains("stopped"));
    assert_applied_once(&pipeline, applied).await;

    pipeline.cli(&format!("reset @/0 --to {applied} --expect 0 --reason test")).await.assert_success();
    pipeline.run_until_end().await;
    assert_applied_once(&pipeline, 20).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn dead_letters_stay_pending_after_a_procedure_has_committed_in_a_replay() {
    let pipeline = pipeline().await;
    define(&pipeline, "n IN (3, 4, 5)", "").await;
    pipeline.run_until_end().await;

    let running = pipeline.run();
    let claimed = || pipeline.schema.count("kafka_offsets WHERE state = 'running'");
    eventually_within(TIMEOUT, claimed, |rows| *rows == 1).await;

    define(&pipeline, "n = 4", "COMMIT;").await;
    for _ in 0..2 {
        assert_ne!(pipeline.cli("dead-letters replay --force --except-superseded").await.code, 0);
    }
    running.wait_for_line(|line| line.text.contains("stopped: custom code"), TIMEOUT).await;
    assert_applied_once(&pipeline, 18).await;
    assert_eq!(pipeline.schema.count("oncesink_dead_letters WHERE status = 'new'").await, 3);
    pipeline.cli("resume @/0").await.assert_failure(1, "--to 20 --expect 20");

    define(&pipeline, "false", "").await;
    pipeline
        .schema
        .execute("UPDATE oncesink_dead_letters SET status = 'discarded' WHERE record_offset = 3")
        .await;
    pipeline.cli("reset @/0 --to 20 --expect 20 --reason test").await.assert_success();
    pipeline.cli("dead-letters replay --force --except-superseded").await.assert_success();
    assert_applied_once(&pipeline, 20).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_partition_waits_while_its_procedure_commits_on_postgres() {
    let mut pipeline = TestPipeline::<Schema>::create("stray", 1).await;
    pipeline.sink_lines = "table.sql = 'CALL apply(:seq)'\ntable.unknown_fields = 'ignore'".to_owned();
    let procedure = |end: &str| {
        format!(
            "CREATE OR REPLACE PROCEDURE apply(n bigint) LANGUAGE plpgsql
             AS 'BEGIN INSERT INTO applied VALUES (n); {end} END'"
        )
    };
    pipeline.schema.execute(&format!("CREATE TABLE applied (seq bigint); {}", procedure("COMMIT;"))).await;
    pipeline.produce(5).await;

    let _running = pipeline.run();
    pipeline.wait_for_rows_in("kafka_offsets WHERE state = 'blocked' AND last_offset = 0", 1).await;
    assert_eq!(pipeline.schema.count("applied").await, 0);

    pipeline.schema.execute(&procedure("")).await;
    pipeline.wait_for_rows_in("kafka_offsets WHERE last_offset = 5", 1).await;
    assert_eq!(pipeline.schema.count("applied").await, 5);
}
