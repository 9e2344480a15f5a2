//! Tests that nine partitions continue while the offset row of the tenth is locked. The session that holds
//! the lock is terminated only if it is a stalled session of the sink.

use std::time::Duration;

use oncesink::sqlx::{Executor, PgConnection, Row};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::{Stopwatch, eventually_within};

use crate::delivery::rebalance::group::{count_log_lines, pipeline_with_short_session};
use crate::harness::{TIMEOUT, TestPipeline};

const PARTITIONS: i32 = 10;
const LOCKED_PARTITION: i32 = 3;
const LOCK_SQL: &str = "BEGIN; SELECT FROM kafka_offsets WHERE partition_id = 3 FOR UPDATE";

/// Creates a pipeline with ten partitions. A first run writes 100 records of each, which creates the offset
/// rows. Each partition then gets a backlog of 1,000 records.
async fn pipeline_with_backlog(name: &str) -> TestPipeline {
    let mut pipeline = pipeline_with_short_session::<Schema>(name, PARTITIONS).await;
    pipeline.produce(100).await;
    pipeline.run_until_end().await;
    pipeline.produce(1_000).await;
    pipeline
}

/// Locks the offset row of one partition in a session that does not belong to the sink. Returns the
/// connection and its backend process ID.
async fn lock_offset_row(pipeline: &TestPipeline) -> (PgConnection, i32) {
    let mut holder = pipeline.schema.connection().await;
    holder.execute(LOCK_SQL).await.expect("locking a row");
    let pid = holder.fetch_one("SELECT pg_backend_pid()").await.expect("a pid").get(0);
    (holder, pid)
}

/// Waits until every partition except the locked one has this stored offset.
async fn wait_for_unlocked_partitions(pipeline: &TestPipeline, offset: i64) {
    let others = |offsets: &Vec<i64>| {
        let mut others = offsets.iter().zip(0..).filter(|(_, partition)| *partition != LOCKED_PARTITION);
        others.all(|(stored, _)| *stored == offset)
    };
    eventually_within(TIMEOUT, || pipeline.stored_offsets(), others).await;
}

async fn session_exists(pipeline: &TestPipeline, pid: i32) -> bool {
    pipeline.schema.value(&format!("SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = {pid})")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn offset_row_locked_before_the_claim_blocks_only_its_partition() {
    let mut pipeline = pipeline_with_backlog("locked_before").await;
    let (mut holder, pid) = lock_offset_row(&pipeline).await;

    let process = pipeline.run();
    wait_for_unlocked_partitions(&pipeline, 1_100).await;
    assert_eq!(pipeline.stored_offset(LOCKED_PARTITION).await, 100);

    // By the time of this message, a frozen session of the sink would have been terminated. The session of
    // another application must survive.
    process.wait_for_line(|line| line.text.contains("has been locked by another"), TIMEOUT).await;
    pipeline.produce(100).await;
    wait_for_unlocked_partitions(&pipeline, 1_200).await;
    assert!(session_exists(&pipeline, pid).await, "the session of another application was terminated");
    assert_eq!(count_log_lines(&process, "terminated a frozen session"), 0, "{}", process.text());

    holder.execute("COMMIT").await.expect("releasing the lock");
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn offset_row_locked_while_running_blocks_only_its_partition() {
    let mut pipeline = pipeline_with_backlog("locked_while").await;
    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let (mut holder, pid) = lock_offset_row(&pipeline).await;
    pipeline.produce(500).await;
    wait_for_unlocked_partitions(&pipeline, 1_600).await;
    assert_eq!(pipeline.stored_offset(LOCKED_PARTITION).await, 1_100);

    process.wait_for_line(|line| line.text.contains("has been locked by another"), TIMEOUT).await;
    pipeline.produce(100).await;
    wait_for_unlocked_partitions(&pipeline, 1_700).await;
    assert!(session_exists(&pipeline, pid).await, "the session of another application was terminated");

    holder.execute("COMMIT").await.expect("releasing the lock");
    pipeline.wait_for_all_rows().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn frozen_session_of_the_same_group_is_terminated() {
    let pipeline = pipeline_with_backlog("locked_own").await;
    let proxy = Proxy::start(pipeline.schema.url());
    // The session stalls in the middle of COPY, where no server timeout applies. Otherwise a timeout could
    // release the lock before the successor terminates the session.
    proxy.arm(Point::CopyBytes(30_000), Action::StallBefore);
    let frozen = pipeline.run_through(proxy.url());
    proxy.wait_for(|seen| seen.stalls == 1).await;
    frozen.freeze();
    let transactions = pipeline.group_transactions().await;
    assert!(transactions.iter().any(|open| open.state == "active"), "{transactions:?}");

    let successor = pipeline.run();
    let started = Stopwatch::start();
    pipeline.wait_until_owns(&successor, |owned| owned == i64::from(PARTITIONS)).await;
    let elapsed = started.elapsed();

    assert!(count_log_lines(&successor, "terminated a frozen session") > 0, "{}", successor.text());
    assert!(elapsed < Duration::from_secs(20), "the takeover took {elapsed:?}");
    pipeline.wait_for_all_rows().await;
    drop(frozen);
}
