//! Tests an owner that is suspended with SIGSTOP, replaced and resumed. It must commit no stale batch, log
//! the loss of its partitions, and then work again.
//!
//! Each test confirms in the database that the owner was suspended at the intended moment.

use std::time::{Duration, Instant};

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::{eventually, eventually_within};

use crate::delivery::rebalance::group::{logged_partition_loss, pipeline};
use crate::harness::{OpenTransaction, PATIENCE, TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    #[slow_on(mysql)]
    owner_frozen_during_a_statement_duplicates_nothing,
    #[slow_on(mysql)]
    owner_frozen_before_commit_duplicates_nothing,
    #[slow_on(mysql)]
    owner_frozen_after_unanswered_commit_duplicates_nothing,
    #[slow_on(mysql)]
    owner_frozen_with_commit_in_flight_duplicates_nothing,
    #[ignore = "slow"]
    owner_frozen_with_a_full_queue_duplicates_nothing,
);

on_pooler!(
    #[ignore = "slow"]
    owner_frozen_during_a_statement_duplicates_nothing,
    #[ignore = "slow"]
    owner_frozen_before_commit_duplicates_nothing,
    #[ignore = "slow"]
    owner_frozen_after_unanswered_commit_duplicates_nothing,
    #[ignore = "slow"]
    owner_frozen_with_commit_in_flight_duplicates_nothing,
);

pub(crate) const PARTITIONS: i32 = 4;
/// The time limit for a takeover. It covers the session timeout, the five seconds after which a database
/// session of the sink counts as frozen, and a margin for a busy machine.
const TAKEOVER_LIMIT: Duration = Duration::from_secs(20);

/// Starts a successor, and asserts that it claims all partitions of the frozen owner within the time limit.
#[deprecated = "RENAME start_successor"]
pub(crate) async fn take_over<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> Process {
    let started = Instant::now();
    let successor = pipeline.run();
    pipeline.owns(&successor, |owned| owned == i64::from(PARTITIONS)).await;
    let elapsed = started.elapsed();

    println!("takeover after {:.1} s", elapsed.as_secs_f64());
    assert!(elapsed < TAKEOVER_LIMIT, "the takeover took {elapsed:?}: {}", successor.text());
    successor
}

/// Resumes the frozen owner. It must log that it lost its partitions, get partitions again, and continue
/// without duplicating a row.
#[deprecated = "RENAME resume_and_check_recovery"]
pub(crate) async fn thaw_and_work<P: TestDatabaseServer>(
    mut pipeline: TestPipeline<P>,
    frozen: Process,
    successor: Process,
) {
    // The successor first writes all records, including those that the frozen owner had fetched.
    pipeline.all_once().await;

    frozen.thaw();
    pipeline.shared_by(&[&frozen, &successor]).await;
    assert!(logged_partition_loss(&frozen), "{}", frozen.text());
    // If the resumed owner had written its stale records, they would now be duplicates.
    pipeline.each_once().await;

    pipeline.produce(500).await;
    pipeline.all_once().await;
    assert!(frozen.is_running() && successor.is_running());
}

/// Produces a backlog, and starts an owner that reaches the database through a proxy. `fault` receives the
/// name of the topic, and returns the fault that the proxy injects.
#[deprecated = "RENAME start_owner_with_fault"]
pub(crate) async fn owner<P: TestDatabaseServer>(
    name: &str,
    fault: impl FnOnce(&str) -> (Point, Action),
) -> (TestPipeline<P>, Proxy, Process) {
    let mut pipeline = pipeline::<P>(name, PARTITIONS).await;
    pipeline.sink_lines = "writers = 1\nbatch = { rows = 2000 }".to_owned();
    pipeline.produce(5_000).await;

    let proxy = Proxy::start(pipeline.schema.url());
    let (point, action) = fault(&pipeline.topic);
    proxy.arm(point, action);
    let process = pipeline.run_through(proxy.url());
    (pipeline, proxy, process)
}

/// Waits until a transaction of the group is in this state, at a statement that contains this text.
#[deprecated = "RENAME wait_for_transaction"]
pub(crate) async fn stands_at<P: TestDatabaseServer>(
    pipeline: &TestPipeline<P>,
    state: &str,
    statement: &str,
) {
    let is_found = |all: &Vec<OpenTransaction>| {
        all.iter().any(|open| open.state == state && open.statement.contains(statement))
    };
    eventually_within(PATIENCE, || pipeline.group_transactions(), is_found).await;
}

/// Returns whether the sink has an open transaction. It can have more than one, because its periodic check of
/// the stored offsets may have been frozen as well.
async fn has_open_transaction<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> bool {
    pipeline.schema.open_transactions(&pipeline.topic).await >= 1
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn owner_frozen_during_copy_duplicates_nothing() {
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
async fn owner_frozen_between_statements_duplicates_nothing() {
    let point = Point::Statement("FROM STDIN".into());
    let (pipeline, proxy, frozen) = owner::<Schema>("between", |_| (point, Action::Hold)).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    stands_at(&pipeline, "idle in transaction", "").await;

    let successor = take_over(&pipeline).await;
    proxy.release();
    thaw_and_work(pipeline, frozen, successor).await;
}

/// On MySQL, the server has received half of the message that carries the rows.
async fn owner_frozen_during_a_statement_duplicates_nothing<P: TestDatabaseServer>() {
    let (pipeline, proxy, frozen) = owner::<P>("mid", P::in_mid_statement).await;
    proxy.wait_for(|seen| seen.stalls == 1).await;
    frozen.freeze();
    assert!(has_open_transaction(&pipeline).await);
    // A first small transaction may have committed before the stalled one.
    assert_eq!(pipeline.count().await, pipeline.stored_in_all().await);

    let successor = take_over(&pipeline).await;
    proxy.cut_sessions();
    thaw_and_work(pipeline, frozen, successor).await;
}

/// The proxy releases the COMMIT only after the takeover, when the frozen owner's session has been
/// terminated.
async fn owner_frozen_before_commit_duplicates_nothing<P: TestDatabaseServer>() {
    let fault = |topic: &str| (Point::CommitOf(P::writing(topic)), Action::Hold);
    let (pipeline, proxy, frozen) = owner::<P>("before", fault).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    assert!(has_open_transaction(&pipeline).await);

    let successor = take_over(&pipeline).await;
    proxy.release();
    thaw_and_work(pipeline, frozen, successor).await;
}

async fn owner_frozen_after_unanswered_commit_duplicates_nothing<P: TestDatabaseServer>() {
    let (pipeline, proxy, frozen) =
        owner::<P>("commit_done", |topic| (Point::CommitOf(P::writing(topic)), Action::StallAfter)).await;
    proxy.wait_for(|seen| seen.stalls == 1).await;
    frozen.freeze();
    // The commit has been applied, but the frozen owner does not know that.
    let written = pipeline.schema.count(&pipeline.topic).await;
    assert!(written > 0);
    assert_eq!(pipeline.stored_all().await.iter().sum::<i64>(), written);

    let successor = take_over(&pipeline).await;
    proxy.cut_sessions();
    thaw_and_work(pipeline, frozen, successor).await;
}

async fn owner_frozen_with_commit_in_flight_duplicates_nothing<P: TestDatabaseServer>() {
    let (pipeline, proxy, frozen) =
        owner::<P>("commit_sent", |topic| (Point::CommitOf(P::writing(topic)), Action::Hold)).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    stands_at(&pipeline, "idle in transaction", "").await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);

    let successor = pipeline.run();
    // The COMMIT arrives while the successor's claim waits for the offset row. The claim must then read the
    // offset that this COMMIT stores.
    stands_at(&pipeline, "waiting", "FOR UPDATE").await;
    proxy.release();
    eventually_within(PATIENCE, async || proxy.seen(), |seen| seen.commits_applied > 0).await;
    pipeline.owns(&successor, |owned| owned == i64::from(PARTITIONS)).await;
    thaw_and_work(pipeline, frozen, successor).await;
}

async fn owner_frozen_with_a_full_queue_duplicates_nothing<P: TestDatabaseServer>() {
    let mut pipeline = pipeline::<P>("idle_full", PARTITIONS).await;
    pipeline.sink_lines = "writers = 1".to_owned();
    pipeline.produce(10).await;

    let proxy = Proxy::start(pipeline.schema.url());
    let frozen = pipeline.run_through(proxy.url());
    pipeline.all_once().await;

    // The proxy holds the first statement of the writer's transaction, so the backlog is fetched but none of
    // it is written.
    proxy.arm(Point::Statement("; SAVEPOINT oncesink_".into()), Action::Hold);
    let before = anonymous_memory(frozen.pid()).await;
    pipeline.produce(10_000).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    // A fetched record takes a few hundred bytes in librdkafka's queue, so 4 MB means thousands of records.
    let has_fetched_thousands = |bytes: &u64| *bytes > before + 4_000_000;
    eventually_within(PATIENCE, || anonymous_memory(frozen.pid()), has_fetched_thousands).await;

    // The owner must be frozen with no open transaction. It checks the offset rows every second, so this can
    // take several attempts.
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
    // The held statement now reaches the server, and the offset update finds that the partitions have another
    // owner.
    proxy.release();
    thaw_and_work(pipeline, frozen, successor).await;
}

/// Returns the resident anonymous memory of a process in bytes.
async fn anonymous_memory(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:"));
    let kilobytes = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    kilobytes.unwrap_or(0) * 1024
}
