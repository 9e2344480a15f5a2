//! Tests repeated kills, a graceful shutdown, and a shutdown that a second signal aborts, all under load.

use std::time::Duration;

use oncesink_test_support::eventually_within;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use crate::delivery::rebalance::group::{count_log_lines, pipeline_with_short_session};
use crate::delivery::rebalance::load::Load;
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    sigterm_finishes_the_transaction_in_flight,
    #[slow_on(mysql)]
    second_signal_aborts_the_shutdown
);

#[tokio::test(flavor = "multi_thread")]
async fn ten_kills_under_load_neither_lose_nor_duplicate_rows() {
    let mut pipeline = TestPipeline::new("kill9", 3).await;
    // A static group member gets its partitions back immediately, which leaves time for many kills.
    pipeline.kafka_lines = "group.instance.id = \"one\"".to_owned();
    pipeline.sink_lines = "batch = { rows = 300 }".to_owned();
    pipeline.produce(2_000).await;
    let load = Load::start(&pipeline, 200, Duration::from_millis(20));

    let mut kills = 0;
    for _ in 0..10 {
        let process = pipeline.run();
        pipeline.wait_for_progress(&[0, 1, 2], 300).await;
        let any_open = |open: &Vec<(String, String)>| !open.is_empty();
        eventually_within(TIMEOUT, || pipeline.open_transactions(process.pid()), any_open).await;
        process.kill9();
        kills += 1;
    }

    load.stop(&mut pipeline).await;
    let _last = pipeline.run();
    pipeline.wait_for_all_rows().await;
    assert_eq!(kills, 10);
}

async fn sigterm_finishes_the_transaction_in_flight<P: TestDatabaseServer>() {
    let mut pipeline = pipeline_with_short_session::<P>("graceful", 2).await;
    pipeline.sink_lines = "writers = 1".to_owned();
    pipeline.produce(2_000).await;
    let proxy = Proxy::start(pipeline.schema.url());
    proxy.arm(Point::Statement("SET last_offset".into()), Action::Hold);
    let process = pipeline.run_through(proxy.url());
    proxy.wait_for(|seen| seen.held == 1).await;

    process.terminate();
    process.wait_for_line(|line| line.text.contains("SIGTERM: stopping"), TIMEOUT).await;
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 0);

    proxy.release();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    let written = pipeline.schema.count(&pipeline.topic).await;
    assert!(written > 0, "the transaction in flight was not finished: {}", process.text());
    let stored: i64 = pipeline.stored_offsets().await.iter().sum();
    assert_eq!(written, stored);

    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

async fn second_signal_aborts_the_shutdown<P: TestDatabaseServer>() {
    let mut pipeline = pipeline_with_short_session::<P>("abort", 2).await;
    // Without the second signal, the shutdown would take longer than the test waits.
    pipeline.sink_lines = "drain = \"10 min\"\ntimeout = \"10 min\"".to_owned();
    pipeline.produce(2_000).await;
    let proxy = Proxy::start(pipeline.schema.url());
    proxy.arm(Point::CommitOf("SET last_offset".into()), Action::StallBefore);
    let process = pipeline.run_through(proxy.url());
    proxy.wait_for(|seen| seen.stalls == 1).await;

    process.terminate();
    process.wait_for_line(|line| line.text.contains("SIGTERM: stopping"), TIMEOUT).await;
    process.interrupt();
    // The exit code is 128 plus the number of SIGABRT.
    assert_eq!(process.wait_exit(TIMEOUT).await, 134, "{}", process.text());
    assert_eq!(count_log_lines(&process, "SIGINT again"), 1);

    proxy.cut_sessions();
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}
