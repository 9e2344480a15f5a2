//! The database hangs, refuses connections or crashes. The process stays in its group, can still be stopped,
//! and resumes at the stored offsets.

use std::time::{Duration, Instant};

use oncesink_test_support::eventually_within;
use oncesink_test_support::postgres::PostgresServer;
use oncesink_test_support::proxy::{Action, Point};

use super::commit::behind_proxy;
use super::metric;
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    #[ignore = "slow"]
    c029_a_database_that_falls_silent_in_mid_statement_can_be_stopped_and_resumed,
    #[slow_on(mysql)]
    a_database_that_does_not_answer_to_a_new_connection_can_be_stopped,
    #[slow_on(mysql)]
    c011_a_database_away_for_longer_than_the_poll_limit_costs_no_membership,
    #[ignore = "slow"]
    c117_every_call_to_the_database_may_fail_and_is_tried_again,
    #[slow_on(mysql)]
    a_network_that_falls_silent_and_heals_costs_no_row,
);

on_pooler!(
    #[ignore = "slow"]
    c029_a_database_that_falls_silent_in_mid_statement_can_be_stopped_and_resumed,
    #[ignore = "slow"]
    c117_every_call_to_the_database_may_fail_and_is_tried_again,
);

async fn c029_a_database_that_falls_silent_in_mid_statement_can_be_stopped_and_resumed<
    P: TestDatabaseServer,
>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("silent", 1).await;
    pipeline.sink_lines = "drain = \"2 s\"".into();
    pipeline.produce(20_000).await;
    let (point, action) = P::in_mid_statement(&pipeline.topic);
    proxy.arm(point, action);
    let process = pipeline.run();
    proxy.wait_for(|seen| seen.stalls == 1).await;
    proxy.black_hole();
    assert!(pipeline.schema.open_transactions(&pipeline.topic).await >= 1, "in mid-statement");
    let told = Instant::now();
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
    assert!(told.elapsed() < Duration::from_secs(12), "{:?}", told.elapsed());
    assert_eq!(
        pipeline.schema.count(&pipeline.topic).await,
        pipeline.stored_in_all().await,
        "nothing half-committed"
    );
    if P::KIND == "postgres" {
        assert!(pipeline.schema.open_transactions(&pipeline.topic).await >= 1, "frozen with its locks");
    }
    proxy.pass();
    // The claim ends a session that is frozen in COPY, which no timeout of Postgres does; MySQL ends one that sends nothing more by itself.
    pipeline.run_until_end().await;
    pipeline.each_once().await;
}

/// Also where nothing but a connection is being made.
async fn a_database_that_does_not_answer_to_a_new_connection_can_be_stopped<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("dumb", 1).await;
    pipeline.sink_lines = "drain = \"1 s\"".into();
    pipeline.produce(10).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    proxy.black_hole();
    proxy.cut_sessions();
    pipeline.produce(10).await;
    process.wait_for_line(|line| line.text.contains("trying again"), PATIENCE).await;
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0, "{}", process.text());
    proxy.pass();
    pipeline.run_until_end().await;
    pipeline.each_once().await;
}

async fn c011_a_database_away_for_longer_than_the_poll_limit_costs_no_membership<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("away", 2).await;
    pipeline.kafka_lines = "\"max.poll.interval.ms\" = 6000\n\"session.timeout.ms\" = 6000".into();
    pipeline.sink_lines = "writers = 1\nbatch = { rows = 100 }\nmemory = \"3 MiB\"".into();
    pipeline.produce(10).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    pipeline.all_once().await;
    let rebalances = async || metric::sum(&address, "oncesink_rebalances_total", &[]).await;
    let before = rebalances().await;
    proxy.refuse();
    proxy.cut_sessions();
    let away = Instant::now();
    // 20,000 records of more than 60 bytes. Half of the payload's budget, a third of the memory, may wait in the writer: 512 KiB.
    pipeline.produce(10_000).await;
    let look = async || {
        let buffered = metric::sum(&address, "oncesink_buffered_records", &[]).await;
        assert!(buffered <= 9_000.0, "intake stops: {buffered} records held");
        away.elapsed()
    };
    eventually_within(PATIENCE, look, |away| *away > Duration::from_secs(9)).await;
    assert_eq!(rebalances().await, before, "{}", process.text());
    assert_eq!(pipeline.schema.count(&pipeline.topic).await, 20);
    proxy.pass();
    let back = Instant::now();
    pipeline.rows_reach(21).await;
    assert!(back.elapsed() < Duration::from_secs(20), "resumed after {:?}", back.elapsed());
    pipeline.all_once().await;
    assert_eq!(rebalances().await, before);
    let fenced = metric::sum(&address, "oncesink_fenced_total", &[]).await;
    assert_eq!(fenced, 0.0, "what waited behind the failing batch was kept: {}", process.text());
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_server_killed_and_restarted_again_and_again_keeps_each_row_once() {
    let server = PostgresServer::start().await;
    let pipeline = TestPipeline::on(&server, "killed", 2).await;
    server_killed(pipeline, || server.kill9(), async || server.restart().await).await;
}

/// The same on any server of the test's own.
pub(crate) async fn server_killed<P: TestDatabaseServer>(
    mut pipeline: TestPipeline<P>,
    kill: impl Fn(),
    restart: impl AsyncFn(),
) {
    pipeline.sink_lines = "batch = { rows = 200 }".into();
    pipeline.produce(2_000).await;
    let process = pipeline.run();
    for round in 0..3 {
        pipeline.rows_reach(pipeline.expected() - 4_000 + 500 * round).await;
        kill();
        pipeline.produce(1_000).await;
        restart().await;
    }
    pipeline.all_once().await;
    assert!(process.text().contains("committing again after"), "{}", process.text());
}

/// Every call on the path is cut once, on either side: the first questions of a connection, the catalog, the fence, the settle.
async fn c117_every_call_to_the_database_may_fail_and_is_tried_again<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("calls", 1).await;
    pipeline.produce(10).await;
    let _process = pipeline.run();
    pipeline.all_once().await;
    for text in P::CALLS.iter().copied().chain([&*pipeline.topic.clone()]) {
        for cut in [Action::CutBefore, Action::CutAfter] {
            let cuts = proxy.seen().cuts;
            proxy.cut_sessions();
            proxy.arm(Point::Statement(text.into()), cut);
            pipeline.produce(10).await;
            pipeline.all_once().await;
            // What was cut behind the work of the server is seen before it is counted.
            proxy.wait_for(move |seen| seen.cuts == cuts + 1).await;
        }
    }
    // The settle: first a COMMIT whose answer is lost, then the settle's own statements.
    for text in P::SETTLES {
        for cut in [Action::CutBefore, Action::CutAfter] {
            let cuts = proxy.seen().cuts;
            proxy.arm(Point::CommitOf(P::writing(&pipeline.topic)), Action::CutAfter);
            proxy.arm(Point::Statement((*text).into()), cut);
            pipeline.produce(10).await;
            pipeline.all_once().await;
            proxy.wait_for(move |seen| seen.cuts == cuts + 2).await;
        }
    }
    pipeline.each_once().await;
}

/// A network that is silent and then heals: what was on its way arrives, and the process carries on where it was.
async fn a_network_that_falls_silent_and_heals_costs_no_row<P: TestDatabaseServer>() {
    let (mut pipeline, proxy) = behind_proxy::<P>("heals", 2).await;
    pipeline.sink_lines = "timeout = \"1 s\"\nbatch = { rows = 200 }".into();
    pipeline.produce(1_000).await;
    let process = pipeline.run();
    for silence in [1, 7] {
        pipeline.rows_reach(1).await;
        proxy.black_hole();
        let began = Instant::now();
        pipeline.produce(1_000).await;
        eventually_within(PATIENCE, async || began.elapsed().as_secs(), |passed| *passed >= silence).await;
        proxy.pass();
        let back = Instant::now();
        pipeline.all_once().await;
        assert!(back.elapsed() < Duration::from_secs(20), "{:?}: {}", back.elapsed(), process.text());
    }
}
