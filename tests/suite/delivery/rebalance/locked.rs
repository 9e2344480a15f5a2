//! While one of ten offset rows is locked, the other nine partitions continue. The session that holds the
//! lock is terminated only if it is a stalled session of the sink.

use std::time::Duration;

use oncesink::sqlx::{Executor, PgConnection, Row};
use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use crate::delivery::rebalance::group::{pipeline, said};
use crate::harness::{PATIENCE, TestPipeline};

const TEN: i32 = 10;
const LOCKED: i32 = 3;
const LOCK: &str = "BEGIN; SELECT FROM kafka_offsets WHERE partition_id = 3 FOR UPDATE";

/// Rows for ten partitions, written by a first run, so that there is something to lock.
async fn begun(stem: &str) -> TestPipeline {
    let mut pipeline = pipeline::<Schema>(stem, TEN).await;
    pipeline.produce(100).await;
    pipeline.run_until_end().await;
    pipeline.produce(1_000).await;
    pipeline
}

/// A foreign session that holds the row of one partition.
async fn foreign_lock(pipeline: &TestPipeline) -> (PgConnection, i32) {
    let mut holder = pipeline.schema.connection().await;
    holder.execute(LOCK).await.expect("locking a row");
    let pid = holder.fetch_one("SELECT pg_backend_pid()").await.expect("a pid").get(0);
    (holder, pid)
}

async fn nine_have(pipeline: &TestPipeline, offset: i64) {
    let others = |offsets: &Vec<i64>| {
        let mut others = offsets.iter().zip(0..).filter(|(_, partition)| *partition != LOCKED);
        others.all(|(stored, _)| *stored == offset)
    };
    eventually_within(PATIENCE, || pipeline.stored_all(), others).await;
}

async fn is_there(pipeline: &TestPipeline, pid: i32) -> bool {
    pipeline.schema.value(&format!("SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = {pid})")).await
}

#[tokio::test(flavor = "multi_thread")]
async fn nine_flow_when_the_tenth_is_locked_before_the_claim() {
    let mut pipeline = begun("locked_before").await;
    let (mut holder, pid) = foreign_lock(&pipeline).await;
    let process = pipeline.run();
    nine_have(&pipeline, 1_100).await;
    assert_eq!(pipeline.stored(LOCKED).await, 100);
    // Past the time after which a frozen session of ours would be ended: the foreign one is not.
    process.wait_for_line(|line| line.text.contains("has been locked by another"), PATIENCE).await;
    pipeline.produce(100).await;
    nine_have(&pipeline, 1_200).await;
    assert!(is_there(&pipeline, pid).await, "a foreign session was ended");
    assert_eq!(said(&process, "terminated a frozen session"), 0, "{}", process.text());
    holder.execute("COMMIT").await.expect("letting go");
    pipeline.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn nine_flow_when_the_tenth_is_locked_while_it_runs() {
    let mut pipeline = begun("locked_while").await;
    let process = pipeline.run();
    pipeline.all_once().await;
    let (mut holder, pid) = foreign_lock(&pipeline).await;
    pipeline.produce(500).await;
    nine_have(&pipeline, 1_600).await;
    assert_eq!(pipeline.stored(LOCKED).await, 1_100);
    process.wait_for_line(|line| line.text.contains("has been locked by another"), PATIENCE).await;
    pipeline.produce(100).await;
    nine_have(&pipeline, 1_700).await;
    assert!(is_there(&pipeline, pid).await, "a foreign session was ended");
    holder.execute("COMMIT").await.expect("letting go");
    pipeline.all_once().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_frozen_session_of_our_own_group_is_ended() {
    let pipeline = begun("locked_own").await;
    let proxy = Proxy::start(pipeline.schema.url());
    // In the midst of its rows, where no timeout of the server's fires: else that could free the row before anybody ends the session.
    proxy.arm(Point::CopyBytes(30_000), Action::StallBefore);
    let frozen = pipeline.run_through(proxy.url());
    proxy.wait_for(|seen| seen.stalls == 1).await;
    frozen.freeze();
    let held = pipeline.group_transactions().await;
    assert!(held.iter().any(|open| open.state == "active"), "{held:?}");
    let (successor, begin) = (pipeline.run(), std::time::Instant::now());
    pipeline.owns(&successor, |owned| owned == i64::from(TEN)).await;
    let took = begin.elapsed();
    assert!(said(&successor, "terminated a frozen session") > 0, "{}", successor.text());
    assert!(took < Duration::from_secs(20), "the takeover took {took:?}");
    pipeline.all_once().await;
    drop(frozen);
}
