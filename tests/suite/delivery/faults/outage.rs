//! The database hangs, refuses connections or crashes. The process stays in its group, can still be stopped,
//! and resumes at the stored offsets.

use std::time::{Duration, Instant};

use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::proxy::{Action, Point};
use oncesink_test_support::{Stopwatch, eventually_within};

use super::commit::behind_proxy;
use super::metric;
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    #[ignore = "slow"]
    sink_stops_and_resumes_when_a_statement_hangs,
    #[slow_on(mysql)]
    sink_stops_while_a_connection_attempt_hangs,
    #[ignore = "slow"]
    outage_longer_than_max_poll_interval_causes_no_rebalance,
    #[ignore = "slow"]
    every_database_call_is_retried_after_a_disconnect,
    #[ignore = "slow"]
    temporary_network_partition_loses_no_rows,
);

on_pooler!(
    #[ignore = "slow"]
    sink_stops_and_resumes_when_a_statement_hangs,
    #[ignore = "slow"]
    every_database_call_is_retried_after_a_disconnect,
);

async fn sink_stops_and_resumes_when_a_statement_hangs<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("silent", 1).await;
    // The statement does not time out during the test, so only `drain` can end the wait for it.
    pipeline.sink_lines = "drain = \"2 s\"\ntimeout = \"10 min\"".into();
    pipeline.produce(20_000).await;
    let (point, action) = P::in_mid_statement(&pipeline.topic);
    proxy.arm(point, action);

    let process = pipeline.run();
    proxy.wait_for(|seen| seen.stalls == 1).await;
    proxy.black_hole();
    assert!(pipeline.schema.open_transactions(&pipeline.topic).await >= 1, "a statement must be in progress");

    let terminated_at = Stopwatch::start();
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
    assert!(terminated_at.elapsed() < Duration::from_secs(12), "{:?}", terminated_at.elapsed());
    assert_eq!(
        pipeline.schema.count(&pipeline.topic).await,
        pipeline.stored_offset_sum().await,
        "the rows must match the stored offsets"
    );
    if P::KIND == "postgres" {
        assert!(
            pipeline.schema.open_transactions(&pipeline.topic).await >= 1,
            "the hung transaction must still be open"
        );
    }

    proxy.pass();
    // No Postgres timeout ends a session that hangs in COPY, so the next claim terminates it. MySQL ends a
    // silent session by itself.
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

/// SIGTERM also stops the sink while it is only trying to connect.
async fn sink_stops_while_a_connection_attempt_hangs<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("dumb", 1).await;
    pipeline.sink_lines = "drain = \"1 s\"".into();
    pipeline.produce(10).await;

    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    proxy.black_hole();
    proxy.cut_sessions();
    pipeline.produce(10).await;
    process.wait_for_line(|line| line.text.contains("trying again"), TIMEOUT).await;
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());

    proxy.pass();
    pipeline.run_until_end().await;
    pipeline.assert_exactly_once().await;
}

async fn outage_longer_than_max_poll_interval_causes_no_rebalance<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("away", 2).await;
    pipeline.kafka_lines = "\"max.poll.interval.ms\" = 6000\n\"session.timeout.ms\" = 6000".into();
    pipeline.sink_lines = "writers = 1\nbatch = { rows = 100 }\nmemory = \"3 MiB\"".into();
    pipeline.produce(10).await;

    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.wait_for_all_rows().await;

    let rebalances = async || metric::sum(&address, "oncesink_rebalances_total", &[]).await;
    let before = rebalances().await;

    proxy.refuse();
    proxy.cut_sessions();
    let outage_began = Instant::now();
    // This produces 20,000 records of more than 60 bytes each. A third of `memory` is available for payloads,
    // and half of that may wait in the writer. The limit is therefore 512 KiB, or fewer than 9,000 records.
    pipeline.produce(10_000).await;
    let check_buffer_limit = async || {
        let buffered = metric::sum(&address, "oncesink_buffered_records", &[]).await;
        assert!(buffered <= 9_000.0, "the sink must stop reading, but buffers {buffered} records");
        outage_began.elapsed()
    };
    eventually_within(TIMEOUT, check_buffer_limit, |elapsed| *elapsed > Duration::from_secs(9)).await;
    assert_eq!(rebalances().await, before, "{}", process.text());
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 20);

    proxy.pass();
    let restored_at = Stopwatch::start();
    pipeline.wait_for_rows(21).await;
    assert!(restored_at.elapsed() < Duration::from_secs(20), "resumed after {:?}", restored_at.elapsed());
    pipeline.wait_for_all_rows().await;
    assert_eq!(rebalances().await, before);
    let fenced = metric::sum(&address, "oncesink_fenced_total", &[]).await;
    assert_eq!(fenced, 0.0, "the records behind the failing batch must be kept: {}", process.text());
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_server_crashes_leave_each_row_once() {
    let server = PostgresServer::start().await;
    let pipeline = TestPipeline::on_postgres(&server, "killed", 2).await;
    assert_survives_server_crashes(pipeline, || server.kill9(), async || server.restart().await).await;
}

/// Kills and restarts a dedicated server three times while the sink writes. Every row must be written once.
pub(crate) async fn assert_survives_server_crashes<P: TestDatabaseServer>(
    mut pipeline: TestPipeline<P>,
    kill: impl Fn(),
    restart: impl AsyncFn(),
) {
    pipeline.sink_lines = "batch = { rows = 200 }".into();
    pipeline.produce(2_000).await;

    let process = pipeline.run();

    for round in 0..3 {
        pipeline.wait_for_rows(pipeline.expected_rows() - 4_000 + 500 * round).await;
        kill();
        pipeline.produce(1_000).await;
        restart().await;
    }

    pipeline.wait_for_all_rows().await;
    assert!(process.text().contains("committing again after"), "{}", process.text());
}

/// Cuts the connection once before and once after each kind of statement. This covers the first queries of a
/// connection, the catalog queries, the offset update, the write, and the resolution of an in-doubt
/// transaction.
async fn every_database_call_is_retried_after_a_disconnect<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("calls", 1).await;
    pipeline.produce(10).await;

    let _process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    for text in P::CALLS.iter().copied().chain([&*pipeline.topic.clone()]) {
        for cut in [Action::CutBefore, Action::CutAfter] {
            let cuts = proxy.seen().cuts;
            proxy.cut_sessions();
            proxy.arm(Point::Statement(text.into()), cut);
            pipeline.produce(10).await;
            pipeline.wait_for_all_rows().await;
            // If the cut follows the server's work, the rows can be visible before the proxy counts the cut.
            proxy.wait_for(move |seen| seen.cuts == cuts + 1).await;
        }
    }

    // A lost response to COMMIT makes the sink resolve the transaction. Those statements are then cut as
    // well.
    for text in P::SETTLES {
        for cut in [Action::CutBefore, Action::CutAfter] {
            let cuts = proxy.seen().cuts;
            proxy.arm(Point::CommitOf(P::writing(&pipeline.topic)), Action::CutAfter);
            proxy.arm(Point::Statement((*text).into()), cut);
            pipeline.produce(10).await;
            pipeline.wait_for_all_rows().await;
            proxy.wait_for(move |seen| seen.cuts == cuts + 2).await;
        }
    }

    pipeline.assert_exactly_once().await;
}

/// The network delivers nothing for 1 s, and later for 7 s. The delayed data then arrives, and the same
/// process continues.
async fn temporary_network_partition_loses_no_rows<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("heals", 2).await;
    pipeline.sink_lines = "timeout = \"1 s\"\nbatch = { rows = 200 }".into();
    pipeline.produce(1_000).await;

    let process = pipeline.run();

    for silence in [1, 7] {
        pipeline.wait_for_rows(1).await;
        proxy.black_hole();
        let began = Instant::now();
        pipeline.produce(1_000).await;
        eventually_within(TIMEOUT, async || began.elapsed().as_secs(), |passed| *passed >= silence).await;

        proxy.pass();
        let restored_at = Stopwatch::start();
        pipeline.wait_for_all_rows().await;
        assert!(
            restored_at.elapsed() < Duration::from_secs(20),
            "{:?}: {}",
            restored_at.elapsed(),
            process.text()
        );
    }
}
