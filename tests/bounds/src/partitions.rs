//! Measures 1,000 mostly idle partitions: the memory, the rate of transactions, and the time until all
//! partitions are running.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::scrape::Http;

use crate::Bound;
use crate::backlog::{COLUMNS, order};
use crate::testbed::Testbed;

const PARTITIONS: i32 = 1000;
const LIMIT_MB: f64 = 300.0;
const LIMIT_TRANSACTIONS: f64 = 5.0;
const LIMIT_SECONDS: f64 = 30.0;
/// The length of the period in which transactions are counted.
const MEASURING_PERIOD: Duration = Duration::from_secs(30);
/// An idle session can report its statistics up to ten seconds late.
const STATISTICS_DELAY: Duration = Duration::from_secs(11);
const RECORD_INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(300);

pub(crate) async fn measure(testbed: &Testbed) -> Vec<Bound> {
    let topic = testbed.kafka.topic("partitions", PARTITIONS).await;
    // Each partition ends with a transaction marker, which occupies an offset but produces no row.
    let first = (0..PARTITIONS).map(|partition| Record::to(partition).value(order(partition as u64)));
    testbed.kafka.produce_committed(&topic, first).await;
    let sink = testbed.sink(&topic, COLUMNS, "", "").await;

    let started = Instant::now();
    let process = sink.start(&["run"]);
    let http = Http::of(&process).await;
    let running = async || {
        let states = http.scrape().await;
        let running = states.of("oncesink_partition_state", &[("state", "running")]).count();
        (running == PARTITIONS as usize).then_some(())
    };
    eventually(TIMEOUT, running).await;
    let seconds_until_running = started.elapsed().as_secs_f64();

    let mut written = i64::from(PARTITIONS);
    let wait_for_rows = async |rows: i64| {
        eventually(TIMEOUT, async || (sink.schema.count("orders").await == rows).then_some(())).await;
    };
    wait_for_rows(written).await;
    // Wait until the offsets after the markers have been stored, together with their leader epochs.
    let past_markers =
        "SELECT count(*) FROM kafka_offsets WHERE last_offset = 2 AND leader_epoch IS NOT NULL";
    eventually(TIMEOUT, async || (sink.schema.value::<i64>(past_markers).await == written).then_some(()))
        .await;

    // Use the server's statistics, so that read-only queries are counted too.
    let transactions = async || {
        let sql = "SELECT (xact_commit + xact_rollback)::float8 FROM pg_stat_database WHERE datname = current_database()";
        sink.schema.value::<f64>(sql).await
    };
    tokio::time::sleep(STATISTICS_DELAY).await;
    let before = transactions().await;
    let measuring_since = Instant::now();
    while measuring_since.elapsed() < MEASURING_PERIOD {
        let partition = written as i32 * 7 % PARTITIONS;
        testbed.kafka.produce_committed(&topic, [Record::to(partition).value(order(written as u64))]).await;
        written += 1;
        tokio::time::sleep(RECORD_INTERVAL).await;
    }
    wait_for_rows(written).await;
    let transactions_per_second = (transactions().await - before) / measuring_since.elapsed().as_secs_f64();

    let peak = process.peak_mb().expect("a running process");
    process.terminate();
    sink.wait_for_success(&process).await;

    let partitions = format!("{PARTITIONS} partitions");
    vec![
        Bound::at_most(LIMIT_MB, "MB", peak, format!("partitions: memory at its peak with {partitions}")),
        Bound::at_most(
            LIMIT_TRANSACTIONS,
            "a second",
            transactions_per_second,
            format!("partitions: transactions with {partitions}, a record a second"),
        ),
        Bound::at_most(
            LIMIT_SECONDS,
            "s",
            seconds_until_running,
            format!("partitions: from the start until all of {partitions} flow"),
        ),
    ]
}
