//! An operator repeatedly terminates the sink's sessions. Triggers count the rows that reach the table.

use oncesink_test_support::eventually_within;

use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    #[ignore = "slow"]
    c003_a_trigger_fires_once_for_each_record_through_crashes
);
on_pooler!(
    #[ignore = "slow"]
    c003_a_trigger_fires_once_for_each_record_through_crashes
);

/// Ends one backend of the sink that holds a transaction now; answers how many were ended.
async fn terminate(pipeline: &TestPipeline) -> i64 {
    let sql = format!(
        "SELECT count(*) FILTER (WHERE pg_terminate_backend(pid)) FROM pg_stat_activity
         WHERE application_name = 'oncesink {}' AND xact_start IS NOT NULL",
        pipeline.topic
    );
    pipeline.schema.value(&sql).await
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_ended_again_and_again_cost_no_row() {
    let mut pipeline = TestPipeline::new("ended", 3).await;
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    pipeline.produce(2_000).await;
    let process = pipeline.run();
    pipeline.rows_reach(1).await;
    let mut ended = 0;
    while ended < 15 && pipeline.schema.count(&pipeline.topic).await < pipeline.expected() - 500 {
        ended += terminate(&pipeline).await;
    }
    assert!(ended > 0, "a transaction was ended");
    pipeline.all_once().await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}

/// Idempotent upserts alone do not pass this: the trigger would fire for a replay.
async fn c003_a_trigger_fires_once_for_each_record_through_crashes<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("audit", 2).await;
    pipeline.sink_lines = "batch = { rows = 50 }".into();
    let note = "INSERT INTO audit VALUES (NEW.partition_id, NEW.seq);";
    let trigger = P::after_insert("note", &pipeline.topic, "NEW.seq >= 0", note);
    pipeline
        .schema
        .execute(&format!("CREATE TABLE audit (partition_id integer, seq bigint); {trigger}"))
        .await;
    pipeline.produce(3_000).await;
    for crash in 1..=3 {
        let process = pipeline.run();
        let enough = crash * 500;
        eventually_within(PATIENCE, || pipeline.schema.count("audit"), |count| *count >= enough).await;
        process.kill9();
    }
    assert!(pipeline.schema.count("audit").await < pipeline.expected(), "the crashes came in the middle");
    pipeline.run_until_end().await;
    pipeline.each_once().await;
    let audited: i64 = pipeline.schema.count("audit").await;
    let distinct = "SELECT count(*) FROM (SELECT DISTINCT partition_id, seq FROM audit) AS once";
    let distinct = pipeline.schema.number(distinct).await;
    assert_eq!((audited, distinct), (pipeline.expected(), pipeline.expected()));
}
