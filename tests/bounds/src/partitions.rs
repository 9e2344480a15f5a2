//! A thousand partitions, most of them quiet: what they take of memory, how many transactions a second they cause, and how long it takes until all flow.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::scrape::Http;

use crate::Bound;
use crate::arena::Arena;
use crate::backlog::{COLUMNS, order};

const PARTITIONS: i32 = 1000;
const LIMIT_MB: f64 = 300.0;
const LIMIT_TRANSACTIONS: f64 = 5.0;
const LIMIT_SECONDS: f64 = 30.0;
/// So long the quiet time is looked at.
const QUIET: Duration = Duration::from_secs(30);
/// A session that rests tells the server its count up to ten seconds late.
const COUNTED_WITHIN: Duration = Duration::from_secs(11);
const RECORD_EVERY: Duration = Duration::from_secs(1);
const PATIENCE: Duration = Duration::from_secs(300);

pub(crate) async fn measure(arena: &Arena) -> Vec<Bound> {
    let topic = arena.kafka.topic("partitions", PARTITIONS).await;
    // Each partition ends with the mark of a transaction, which takes an offset and is no row.
    let first = (0..PARTITIONS).map(|partition| Record::to(partition).value(order(partition as u64)));
    arena.kafka.produce_committed(&topic, first).await;
    let sink = arena.sink(&topic, COLUMNS, "", "").await;
    let begun = Instant::now();
    let process = sink.start(&["run"]);
    let http = Http::of(&process).await;
    let running = async || {
        let states = http.scrape().await;
        let running = states.of("oncesink_partition_state", &[("state", "running")]).count();
        (running == PARTITIONS as usize).then_some(())
    };
    eventually(PATIENCE, running).await;
    let assigned = begun.elapsed().as_secs_f64();
    let mut written = i64::from(PARTITIONS);
    let rows = async |rows: i64| {
        eventually(PATIENCE, async || (sink.schema.count("orders").await == rows).then_some(())).await;
    };
    rows(written).await;
    // The marks behind the records are stored as well, once, and so are their leader epochs.
    let behind = "SELECT count(*) FROM kafka_offsets WHERE last_offset = 2 AND leader_epoch IS NOT NULL";
    eventually(PATIENCE, async || (sink.schema.value::<i64>(behind).await == written).then_some(())).await;

    // By the server's own count, so that questions count as well.
    let transactions = async || {
        let sql = "SELECT (xact_commit + xact_rollback)::float8 FROM pg_stat_database WHERE datname = current_database()";
        sink.schema.value::<f64>(sql).await
    };
    tokio::time::sleep(COUNTED_WITHIN).await;
    let (before, quiet) = (transactions().await, Instant::now());
    while quiet.elapsed() < QUIET {
        let partition = written as i32 * 7 % PARTITIONS;
        arena.kafka.produce_committed(&topic, [Record::to(partition).value(order(written as u64))]).await;
        written += 1;
        tokio::time::sleep(RECORD_EVERY).await;
    }
    rows(written).await;
    let a_second = (transactions().await - before) / quiet.elapsed().as_secs_f64();
    let peak = process.peak_mb().expect("it runs");
    process.terminate();
    sink.finish(&process).await;
    let of = format!("{PARTITIONS} partitions");
    vec![
        Bound::at_most(LIMIT_MB, "MB", peak, format!("partitions: memory at its peak with {of}")),
        Bound::at_most(
            LIMIT_TRANSACTIONS,
            "a second",
            a_second,
            format!("partitions: transactions with {of}, a record a second"),
        ),
        Bound::at_most(
            LIMIT_SECONDS,
            "s",
            assigned,
            format!("partitions: from the start until all of {of} flow"),
        ),
    ]
}
