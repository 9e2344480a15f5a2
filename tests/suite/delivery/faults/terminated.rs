//! Repeatedly terminates the sink's database sessions or kills its process. Each row must still be inserted
//! once.

use oncesink_test_support::eventually_within;

use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    #[ignore = "slow"]
    trigger_fires_once_per_record_despite_crashes
);
on_pooler!(
    #[ignore = "slow"]
    trigger_fires_once_per_record_despite_crashes
);

/// Terminates the sink's sessions that have an open transaction, and returns their number.
async fn terminate_busy_sessions(pipeline: &TestPipeline) -> i64 {
    let sql = format!(
        "SELECT count(*) FILTER (WHERE pg_terminate_backend(pid)) FROM pg_stat_activity
         WHERE application_name = 'oncesink {}' AND xact_start IS NOT NULL",
        pipeline.topic
    );
    pipeline.schema.value(&sql).await
}

#[tokio::test(flavor = "multi_thread")]
async fn repeatedly_terminated_sessions_lose_no_rows() {
    let mut pipeline = TestPipeline::new("ended", 3).await;
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    pipeline.produce(2_000).await;
    let process = pipeline.run();
    pipeline.wait_for_rows(1).await;

    let mut terminated = 0;
    while terminated < 15 && pipeline.schema.count(&pipeline.topic).await < pipeline.expected_rows() - 500 {
        terminated += terminate_busy_sessions(&pipeline).await;
    }
    assert!(terminated > 0, "at least one transaction must have been terminated");

    pipeline.wait_for_all_rows().await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

/// A sink that relied on idempotent upserts would fail this test, because the trigger would fire again for
/// each repeated record.
async fn trigger_fires_once_per_record_despite_crashes<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("audit", 2).await;
    pipeline.sink_lines = "batch = { rows = 50 }".into();
    let insert_audit_row = "INSERT INTO audit VALUES (NEW.partition_id, NEW.seq);";
    let trigger = P::after_insert("note", &pipeline.topic, "NEW.seq >= 0", insert_audit_row);
    pipeline
        .schema
        .execute(&format!("CREATE TABLE audit (partition_id integer, seq bigint); {trigger}"))
        .await;
    pipeline.produce(3_000).await;

    for crash in 1..=3 {
        let process = pipeline.run();
        let enough = crash * 500;
        eventually_within(TIMEOUT, || pipeline.schema.count("audit"), |count| *count >= enough).await;
        process.kill9();
    }
    assert!(
        pipeline.schema.count("audit").await < pipeline.expected_rows(),
        "the crashes must happen before the last record is written"
    );

    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
    let audited: i64 = pipeline.schema.count("audit").await;
    let distinct = "SELECT count(*) FROM (SELECT DISTINCT partition_id, seq FROM audit) AS once";
    let distinct = pipeline.schema.number(distinct).await;
    assert_eq!((audited, distinct), (pipeline.expected_rows(), pipeline.expected_rows()));
}
