//! Repeatedly kills the sink and terminates its sessions. Triggers count the rows that reach the table.

use std::time::Duration;

use oncesink::sqlx::{AssertSqlSafe, Executor};
use oncesink_test_support::eventually_within;

use crate::delivery::rebalance::load::Load;
use crate::harness::{Mysql, TIMEOUT, TestDatabase, TestDatabaseServer, TestPipeline};

/// Returns a pipeline whose trigger adds an audit row for every committed insert. The audit would reveal a
/// duplicate even if an upsert hid it.
async fn audited_pipeline(stem: &str, partitions: i32) -> TestPipeline<Mysql> {
    let pipeline = TestPipeline::<Mysql>::create(stem, partitions).await;
    let note = "INSERT INTO audit VALUES (NEW.partition_id, NEW.seq);";
    let trigger = Mysql::after_insert("note", &pipeline.topic, "NEW.seq >= 0", note);
    pipeline.schema.execute(&format!("CREATE TABLE audit (partition_id int, seq bigint); {trigger}")).await;
    pipeline
}

async fn assert_trigger_fired_once(pipeline: &TestPipeline<Mysql>) {
    pipeline.assert_exactly_once().await;
    let distinct = pipeline.schema.number("SELECT count(DISTINCT partition_id, seq) FROM audit").await;
    assert_eq!(
        (pipeline.schema.count("audit").await, distinct),
        (pipeline.expected_rows(), pipeline.expected_rows())
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn trigger_fires_once_per_record_despite_kills() {
    let mut pipeline = audited_pipeline("kill9", 3).await;
    // A static member gets its partitions back immediately, which leaves time for many kills.
    pipeline.kafka_lines = "group.instance.id = \"one\"".to_owned();
    pipeline.sink_lines = "batch = { rows = 300 }".to_owned();
    pipeline.produce(2_000).await;
    let load = Load::start(&pipeline, 100, Duration::from_millis(20));
    for _ in 0..10 {
        let process = pipeline.run();
        pipeline.wait_for_progress(&[0, 1, 2], 300).await;
        eventually_within(TIMEOUT, || pipeline.group_transactions(), |open| !open.is_empty()).await;
        process.kill9();
    }
    load.stop(&mut pipeline).await;
    let _last = pipeline.run();
    pipeline.wait_for_all_rows().await;
    assert_trigger_fired_once(&pipeline).await;
}

/// Kills one of the sink's sessions that has an open transaction. Returns the number of sessions killed.
async fn kill_one_session(pipeline: &TestPipeline<Mysql>) -> usize {
    let open = pipeline.schema.database.transactions().await;
    let Some(one) = open.first() else { return 0 };
    // The session may already have ended.
    let kill = format!("KILL {}", one.session);
    usize::from(pipeline.schema.database.root().await.execute(AssertSqlSafe(kill)).await.is_ok())
}

#[tokio::test(flavor = "multi_thread")]
async fn repeatedly_killed_sessions_lose_no_rows() {
    let mut pipeline = audited_pipeline("ended", 3).await;
    pipeline.sink_lines = "batch = { rows = 100 }".into();
    pipeline.produce(3_000).await;
    let process = pipeline.run();
    pipeline.wait_for_rows(1).await;

    let mut ended = 0;
    while ended < 15 && pipeline.schema.count(&pipeline.topic).await < pipeline.expected_rows() - 500 {
        ended += kill_one_session(&pipeline).await;
    }
    assert!(ended > 0, "no session was killed");

    pipeline.wait_for_all_rows().await;
    assert_trigger_fired_once(&pipeline).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}
