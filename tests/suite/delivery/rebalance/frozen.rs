//! An owner is suspended with SIGSTOP, replaced and resumed. It commits no stale batch, reports the loss of
//! its partitions, and then works again.
//!
//! Each test confirms in the database that the owner was suspended at the intended moment.

use std::time::{Duration, Instant};

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::{eventually, eventually_within};

use crate::delivery::rebalance::group::{pipeline, reports_fenced};
use crate::harness::{OpenTransaction, PATIENCE, TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    #[slow_on(mysql)]
    c121_frozen_in_mid_statement,
    #[slow_on(mysql)]
    c121_frozen_before_its_commit,
    #[slow_on(mysql)]
    c121_frozen_after_its_commit_was_done_and_not_answered,
    #[slow_on(mysql)]
    c121_frozen_with_its_commit_on_the_way,
    #[ignore = "slow"]
    c121_frozen_idle_with_a_full_queue,
);

on_pooler!(
    #[ignore = "slow"]
    c121_frozen_in_mid_statement,
    #[ignore = "slow"]
    c121_frozen_before_its_commit,
    #[ignore = "slow"]
    c121_frozen_after_its_commit_was_done_and_not_answered,
    #[ignore = "slow"]
    c121_frozen_with_its_commit_on_the_way,
);

pub(crate) const PARTITIONS: i32 = 4;
/// The session timeout, the five seconds after which a session of ours is taken for frozen, and room for a busy machine.
const BOUND: Duration = Duration::from_secs(20);

/// Takes over from the frozen owner within the bound, while it is frozen.
pub(crate) async fn take_over<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> Process {
    let begin = Instant::now();
    let successor = pipeline.run();
    pipeline.owns(&successor, |owned| owned == i64::from(PARTITIONS)).await;
    let took = begin.elapsed();
    println!("takeover after {:.1} s", took.as_secs_f64());
    assert!(took < BOUND, "the takeover took {took:?}: {}", successor.text());
    successor
}

/// Wakes the frozen owner up; it must say that it was fenced, and then get partitions again and work.
pub(crate) async fn thaw_and_work<P: TestDatabaseServer>(
    mut pipeline: TestPipeline<P>,
    frozen: Process,
    successor: Process,
) {
    // The successor has written all that the frozen one had fetched.
    pipeline.all_once().await;
    frozen.thaw();
    pipeline.shared_by(&[&frozen, &successor]).await;
    assert!(reports_fenced(&frozen), "{}", frozen.text());
    // Rows that the woken owner wrote of its old records would stand here twice.
    pipeline.each_once().await;
    pipeline.produce(500).await;
    pipeline.all_once().await;
    assert!(frozen.is_running() && successor.is_running());
}

/// A backlog, and an owner that reads it by way of a proxy; the fault is armed for the pipeline's topic.
pub(crate) async fn owner<P: TestDatabaseServer>(
    stem: &str,
    fault: impl FnOnce(&str) -> (Point, Action),
) -> (TestPipeline<P>, Proxy, Process) {
    let mut pipeline = pipeline::<P>(stem, PARTITIONS).await;
    pipeline.sink_lines = "writers = 1\nbatch = { rows = 2000 }".to_owned();
    pipeline.produce(5_000).await;
    let proxy = Proxy::start(pipeline.schema.url());
    let (point, action) = fault(&pipeline.topic);
    proxy.arm(point, action);
    let process = pipeline.run_through(proxy.url());
    (pipeline, proxy, process)
}

/// The one open transaction of the group is in this state, at a statement with this text.
pub(crate) async fn stands_at<P: TestDatabaseServer>(
    pipeline: &TestPipeline<P>,
    state: &str,
    statement: &str,
) {
    let there = |all: &Vec<OpenTransaction>| {
        all.iter().any(|open| open.state == state && open.statement.contains(statement))
    };
    eventually_within(PATIENCE, || pipeline.group_transactions(), there).await;
}

/// A transaction is open; a look at the stored offsets may have been frozen beside it.
async fn has_open_rows<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> bool {
    pipeline.schema.open_transactions(&pipeline.topic).await >= 1
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn c121_frozen_in_mid_copy() {
    let (pipeline, proxy, frozen) =
        owner::<Schema>("mid_copy", |_| (Point::CopyBytes(30_000), Action::Hold)).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    stands_at(&pipeline, "active", "COPY").await;
    let successor = take_over(&pipeline).await;
    proxy.release();
    thaw_and_work(pipeline, frozen, successor).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn c121_frozen_between_statements() {
    let point = Point::Statement("FROM STDIN".into());
    let (pipeline, proxy, frozen) = owner::<Schema>("between", |_| (point, Action::Hold)).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    stands_at(&pipeline, "idle in transaction", "").await;
    let successor = take_over(&pipeline).await;
    proxy.release();
    thaw_and_work(pipeline, frozen, successor).await;
}

/// On MySQL half of the message that carries its rows has arrived.
async fn c121_frozen_in_mid_statement<P: TestDatabaseServer>() {
    let (pipeline, proxy, frozen) = owner::<P>("mid", P::in_mid_statement).await;
    proxy.wait_for(|seen| seen.stalls == 1).await;
    frozen.freeze();
    assert!(has_open_rows(&pipeline).await);
    // A first small transaction may have committed before the stalled one.
    assert_eq!(pipeline.count().await, pipeline.stored_in_all().await);
    let successor = take_over(&pipeline).await;
    proxy.cut_sessions();
    thaw_and_work(pipeline, frozen, successor).await;
}

/// Its COMMIT arrives when the successor has taken over: the session that it comes by is ended.
async fn c121_frozen_before_its_commit<P: TestDatabaseServer>() {
    let fault = |topic: &str| (Point::CommitOf(P::writing(topic)), Action::Hold);
    let (pipeline, proxy, frozen) = owner::<P>("before", fault).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    assert!(has_open_rows(&pipeline).await);
    let successor = take_over(&pipeline).await;
    proxy.release();
    thaw_and_work(pipeline, frozen, successor).await;
}

async fn c121_frozen_after_its_commit_was_done_and_not_answered<P: TestDatabaseServer>() {
    let (pipeline, proxy, frozen) =
        owner::<P>("commit_done", |topic| (Point::CommitOf(P::writing(topic)), Action::StallAfter)).await;
    proxy.wait_for(|seen| seen.stalls == 1).await;
    frozen.freeze();
    // Applied, as the frozen owner does not know.
    let written = pipeline.schema.count(&pipeline.topic).await;
    assert!(written > 0);
    assert_eq!(pipeline.stored_all().await.iter().sum::<i64>(), written);
    let successor = take_over(&pipeline).await;
    proxy.cut_sessions();
    thaw_and_work(pipeline, frozen, successor).await;
}

async fn c121_frozen_with_its_commit_on_the_way<P: TestDatabaseServer>() {
    let (pipeline, proxy, frozen) =
        owner::<P>("commit_sent", |topic| (Point::CommitOf(P::writing(topic)), Action::Hold)).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    stands_at(&pipeline, "idle in transaction", "").await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);
    let successor = pipeline.run();
    // It arrives while the successor's claim waits for the row: then the claim comes after it, and finds its offset.
    stands_at(&pipeline, "waiting", "FOR UPDATE").await;
    proxy.release();
    eventually_within(PATIENCE, async || proxy.seen(), |seen| seen.commits_applied > 0).await;
    pipeline.owns(&successor, |owned| owned == i64::from(PARTITIONS)).await;
    thaw_and_work(pipeline, frozen, successor).await;
}

async fn c121_frozen_idle_with_a_full_queue<P: TestDatabaseServer>() {
    let mut pipeline = pipeline::<P>("idle_full", PARTITIONS).await;
    pipeline.sink_lines = "writers = 1".to_owned();
    pipeline.produce(10).await;
    let proxy = Proxy::start(pipeline.schema.url());
    let frozen = pipeline.run_through(proxy.url());
    pipeline.all_once().await;
    // The statement with which a writer begins is held: nothing of the backlog is written, and all of it is fetched.
    proxy.arm(Point::Statement("; SAVEPOINT oncesink_".into()), Action::Hold);
    let before = memory(frozen.pid()).await;
    pipeline.produce(10_000).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    // A fetched record takes some hundreds of bytes in librdkafka's queue: thousands have come.
    let thousands = |bytes: &u64| *bytes > before + 4_000_000;
    eventually_within(PATIENCE, || memory(frozen.pid()), thousands).await;
    // Idle: a look at the rows, which comes every second, may be under way.
    eventually(PATIENCE, || async {
        frozen.freeze();
        let is_idle = pipeline.group_transactions().await.is_empty();
        if !is_idle {
            frozen.thaw();
        }
        is_idle.then_some(())
    })
    .await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 40);
    let successor = take_over(&pipeline).await;
    pipeline.all_once().await;
    // Its first statement reaches the server now, and its advance finds that the rows have another owner.
    proxy.release();
    thaw_and_work(pipeline, frozen, successor).await;
}

/// Bytes of anonymous memory that a process has.
async fn memory(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:"));
    let kilobytes = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    kilobytes.unwrap_or(0) * 1024
}
