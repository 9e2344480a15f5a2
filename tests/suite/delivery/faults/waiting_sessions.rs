//! Waiting for many locked offset rows must use only a few database connections.

use std::time::{Duration, Instant};

use oncesink::sqlx::{Connection, Executor};

use crate::harness::{TIMEOUT, TestPipeline};

const PARTITIONS: i32 = 40;
/// This allows for the writers, the queries that poll the offset rows, and the waiting claims. Each waiting
/// claim can use a second connection to watch the session that blocks it.
const SESSIONS_MAX: i64 = 15;
/// The locks are held for longer than a single attempt of a claim waits.
const LOCK_DURATION: Duration = Duration::from_secs(3);

/// Locks all offset rows, as a frozen owner would whose transaction covered every partition.
#[tokio::test(flavor = "multi_thread")]
async fn waiting_for_many_locked_rows_uses_few_connections() {
    let mut pipeline = TestPipeline::new("crowd", PARTITIONS).await;
    pipeline.produce(1).await;
    pipeline.run_until_end().await;

    let mut holder = pipeline.schema.connection().await;
    let mut transaction = holder.begin().await.expect("a transaction");
    transaction.execute("SELECT FROM kafka_offsets FOR UPDATE").await.expect("locking the rows");
    pipeline.produce(1).await;
    let process = pipeline.run();

    let sessions = |waiting: &str| {
        format!(
            "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'oncesink {}'{waiting}",
            pipeline.topic
        )
    };
    let began = Instant::now();
    let mut peak_sessions = 0;
    let mut waited = false;
    let mut first_wait = None;
    while first_wait.is_none_or(|first_wait: Instant| first_wait.elapsed() < LOCK_DURATION) {
        peak_sessions = peak_sessions.max(pipeline.schema.value::<i64>(&sessions("")).await);
        waited = waited || pipeline.schema.value::<i64>(&sessions(" AND wait_event_type = 'Lock'")).await > 0;
        if waited {
            first_wait.get_or_insert_with(Instant::now);
        }
        assert!(began.elapsed() < TIMEOUT, "{}", process.text());
        tokio::time::sleep(Duration::from_millis(20)).await;
    }

    transaction.rollback().await.expect("releasing the locks");
    pipeline.wait_for_all_rows().await;
    assert!(peak_sessions <= SESSIONS_MAX, "{peak_sessions} sessions at once");
}
