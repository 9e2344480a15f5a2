//! Tests an owner that is suspended with SIGSTOP, replaced and resumed. It must commit no stale batch, log
//! the loss of its partitions, and then work again.
//!
//! Each test confirms in the database that the owner was suspended at the intended moment.

use std::time::Duration;

use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::{Action, Point, Proxy};
use oncesink_test_support::{Stopwatch, eventually, eventually_within};

use crate::delivery::rebalance::group::{logged_partition_loss, pipeline_with_short_session};
use crate::harness::{OpenTransaction, TIMEOUT, TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    #[ignore = "slow"]
    owner_frozen_during_a_statement_duplicates_nothing,
    #[ignore = "slow"]
    owner_frozen_before_commit_duplicates_nothing,
    #[slow_on(mysql)]
    owner_frozen_after_unanswered_commit_duplicates_nothing,
    #[ignore = "slow"]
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
pub(crate) async fn start_successor<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> Process {
    let started = Stopwatch::start();
    let successor = pipeline.run();
    pipeline.wait_until_owns(&successor, |owned| owned == i64::from(PARTITIONS)).await;
    let elapsed = started.elapsed();

    println!("takeover after {:.1} s", elapsed.as_secs_f64());
    assert!(elapsed < TAKEOVER_LIMIT, "the takeover took {elapsed:?}: {}", successor.text());
    successor
}

/// Resumes the frozen owner. It must log that it lost its partitions, get partitions again, and continue
/// without duplicating a row.
pub(crate) async fn resume_and_check_recovery<P: TestDatabaseServer>(
    mut pipeline: TestPipeline<P>,
    frozen: Process,
    successor: Process,
) {
    // The successor first writes all records, including those that the frozen owner had fetched.
    pipeline.wait_for_all_rows().await;

    frozen.thaw();
    pipeline.wait_until_shared_by(&[&frozen, &successor]).await;
    assert!(logged_partition_loss(&frozen), "{}", frozen.text());
    // If the resumed owner had written its stale records, they would now be duplicates.
    pipeline.assert_exactly_once().await;

    pipeline.produce(500).await;
    pipeline.wait_for_all_rows().await;
    assert!(frozen.is_running() && successor.is_running());
}

/// Produces a backlog, and starts an owner that reaches the database through a proxy. `fault` receives the
/// name of the topic, and returns the fault that the proxy injects.
pub(crate) async fn start_owner_with_fault<P: TestDatabaseServer>(
    name: &str,
    fault: impl FnOnce(&str) -> (Point, Action),
) -> (TestPipeline<P>, Proxy, Process) {
    let mut pipeline = pipeline_with_short_session::<P>(name, PARTITIONS).await;
    pipeline.sink_lines = "writers = 1\nbatch = { rows = 2000 }".to_owned();
    pipeline.produce(5_000).await;

    let proxy = Proxy::start(pipeline.schema.url());
    let (point, action) = fault(&pipeline.topic);
    proxy.arm(point, action);
    let process = pipeline.run_through(proxy.url());
    (pipeline, proxy, process)
}

/// Waits until a transaction of the group is in this state, at a statement that contains this text.
pub(crate) async fn wait_for_transaction<P: TestDatabaseServer>(
    pipeline: &TestPipeline<P>,
    state: &str,
    statement: &str,
) {
    let is_found = |all: &Vec<OpenTransaction>| {
        all.iter().any(|open| open.state == state && open.statement.contains(statement))
    };
    eventually_within(TIMEOUT, || pipeline.group_transactions(), is_found).await;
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
        start_owner_with_fault::<Schema>("mid_copy", |_| (Point::CopyBytes(30_000), Action::Hold)).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    wait_for_transaction(&pipeline, "active", "COPY").await;

    let successor = start_successor(&pipeline).await;
    proxy.release();
    resume_and_check_recovery(pipeline, frozen, successor).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn owner_frozen_between_statements_duplicates_nothing() {
    let point = Point::Statement("FROM STDIN".into());
    let (pipeline, proxy, frozen) =
        start_owner_with_fault::<Schema>("between", |_| (point, Action::Hold)).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    wait_for_transaction(&pipeline, "idle in transaction", "").await;

    let successor = start_successor(&pipeline).await;
    proxy.release();
    resume_and_check_recovery(pipeline, frozen, successor).await;
}

/// On MySQL, the server has received half of the message that carries the rows.
async fn owner_frozen_during_a_statement_duplicates_nothing<P: TestDatabaseServer>() {
    let (pipeline, proxy, frozen) = start_owner_with_fault::<P>("mid", P::in_mid_statement).await;
    proxy.wait_for(|seen| seen.stalls == 1).await;
    frozen.freeze();
    assert!(has_open_transaction(&pipeline).await);
    // A first small transaction may have committed before the stalled one.
    assert_eq!(pipeline.count().await, pipeline.stored_offset_sum().await);

    let successor = start_successor(&pipeline).await;
    proxy.cut_sessions();
    resume_and_check_recovery(pipeline, frozen, successor).await;
}

/// The proxy releases the COMMIT only after the takeover, when the frozen owner's session has been
/// terminated.
async fn owner_frozen_before_commit_duplicates_nothing<P: TestDatabaseServer>() {
    let fault = |topic: &str| (Point::CommitOf(P::writing(topic)), Action::Hold);
    let (pipeline, proxy, frozen) = start_owner_with_fault::<P>("before", fault).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    assert!(has_open_transaction(&pipeline).await);

    let successor = start_successor(&pipeline).await;
    proxy.release();
    resume_and_check_recovery(pipeline, frozen, successor).await;
}

async fn owner_frozen_after_unanswered_commit_duplicates_nothing<P: TestDatabaseServer>() {
    let (pipeline, proxy, frozen) = start_owner_with_fault::<P>("commit_done", |topic| {
        (Point::CommitOf(P::writing(topic)), Action::StallAfter)
    })
    .await;
    proxy.wait_for(|seen| seen.stalls == 1).await;
    frozen.freeze();
    // The commit has been applied, but the frozen owner does not know that.
    let written = pipeline.schema.count(&pipeline.topic).await;
    assert!(written > 0);
    assert_eq!(pipeline.stored_offsets().await.iter().sum::<i64>(), written);

    let successor = start_successor(&pipeline).await;
    proxy.cut_sessions();
    resume_and_check_recovery(pipeline, frozen, successor).await;
}

/// Neither the server nor the successor may end the frozen session here. The claim then keeps waiting for the
/// offset row, however long the test takes to notice that.
async fn owner_frozen_with_commit_in_flight_duplicates_nothing<P: TestDatabaseServer>() {
    let (pipeline, proxy, frozen) = start_owner_with_fault::<P>("commit_sent", |topic| {
        (Point::CommitOf(P::writing(topic)), Action::HoldAlive)
    })
    .await;
    proxy.wait_for(|seen| seen.held == 1).await;
    frozen.freeze();
    wait_for_transaction(&pipeline, "idle in transaction", "").await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);

    let successor_proxy = Proxy::start(pipeline.schema.url());
    for termination in ["pg_terminate_backend", "KILL "] {
        successor_proxy.arm_times(u32::MAX, Point::Statement(termination.into()), Action::CutBefore);
    }
    let successor = pipeline.run_through(successor_proxy.url());

    // The COMMIT arrives while the successor's claim waits for the offset row. The claim must then read the
    // offset that this COMMIT stores.
    wait_for_transaction(&pipeline, "waiting", "FOR UPDATE").await;
    let commits_before = proxy.seen().commits_applied;
    proxy.release();
    proxy.wait_for(|seen| seen.commits_applied > commits_before).await;

    successor_proxy.disarm();
    pipeline.wait_until_owns(&successor, |owned| owned == i64::from(PARTITIONS)).await;
    resume_and_check_recovery(pipeline, frozen, successor).await;
}

async fn owner_frozen_with_a_full_queue_duplicates_nothing<P: TestDatabaseServer>() {
    let mut pipeline = pipeline_with_short_session::<P>("idle_full", PARTITIONS).await;
    pipeline.sink_lines = "writers = 1".to_owned();
    pipeline.produce(10).await;

    let proxy = Proxy::start(pipeline.schema.url());
    let frozen = pipeline.run_through(proxy.url());
    pipeline.wait_for_all_rows().await;

    // The proxy holds the first statement of the writer's transaction, so the backlog is fetched but none of
    // it is written.
    proxy.arm(Point::Statement("; SAVEPOINT oncesink_".into()), Action::Hold);
    let before = anonymous_memory(frozen.pid()).await;
    pipeline.produce(10_000).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    // A fetched record takes a few hundred bytes in librdkafka's queue, so 4 MB means thousands of records.
    let has_fetched_thousands = |bytes: &u64| *bytes > before + 4_000_000;
    eventually_within(TIMEOUT, || anonymous_memory(frozen.pid()), has_fetched_thousands).await;

    // The owner must be frozen with no open transaction. It checks the offset rows every second, so this can
    // take several attempts.
    eventually(TIMEOUT, || async {
        frozen.freeze();
        let is_idle = pipeline.group_transactions().await.is_empty();
        if !is_idle {
            frozen.thaw();
        }
        is_idle.then_some(())
    })
    .await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 40);

    let successor = start_successor(&pipeline).await;
    pipeline.wait_for_all_rows().await;
    // The held statement now reaches the server, and the offset update finds that the partitions have another
    // owner.
    proxy.release();
    resume_and_check_recovery(pipeline, frozen, successor).await;
}

/// Returns the resident anonymous memory of a process in bytes.
async fn anonymous_memory(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:"));
    let kilobytes = line.and_then(|line| line.trim().strip_suffix(" kB")?.parse::<u64>().ok());
    kilobytes.unwrap_or(0) * 1024
}
