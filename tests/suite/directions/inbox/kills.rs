//! Ids and rows commit together, wherever a process or its connection ends.

use oncesink_test_support::eventually_within;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::{PLAIN, event, passed, pipeline, rows, rows_after, verb};
use crate::harness::{TIMEOUT, TestDatabase, TestDatabaseServer, on_both};

on_both!(
    #[slow_on(mysql)]
    an_id_goes_with_the_rows_of_a_killed_process,
    #[slow_on(mysql)]
    commits_in_doubt_and_two_writers_of_one_id
);

/// A bearer of the same name has its partitions back at once.
const STATIC: &str = "group.instance.id = \"one\"";

/// Of a transaction that moves an offset.
fn commit() -> Point {
    Point::CommitOf("SET last_offset".to_owned())
}

async fn an_id_goes_with_the_rows_of_a_killed_process<P: TestDatabaseServer>() {
    let mut pipeline = pipeline::<P>("killed", PLAIN, "").await;
    let proxy = Proxy::start(pipeline.schema.url());
    (pipeline.url, pipeline.kafka_lines) = (proxy.url().to_owned(), STATIC.to_owned());
    proxy.arm(commit(), Action::StallBefore);
    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 1)]).await;
    let sink = pipeline.run();
    proxy.wait_for(|seen| seen.stalls == 1).await;
    sink.kill9();
    proxy.cut_sessions();
    assert_eq!(pipeline.schema.count("oncesink_seen").await, 0);
    // The first record never comes again, so that its copy is all there is.
    verb(&pipeline, "reset @ --to latest --reason gone", 0).await;
    assert_eq!(rows_after(&pipeline, [event(1, 1, 2)]).await, "1=2");
}

async fn commits_in_doubt_and_two_writers_of_one_id<P: TestDatabaseServer>() {
    let mut pipeline = pipeline::<P>("doubt", PLAIN, "").await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    let _sink = pipeline.run();
    for (id, cut) in [(1, Action::CutBefore), (2, Action::CutAfter)] {
        proxy.arm(commit(), cut);
        pipeline.kafka.produce(&pipeline.topic, [event(0, id, 1), event(0, id, 2)]).await;
        proxy.wait_for(|seen| seen.cuts == id as u64).await;
        passed(&pipeline, 2 * id).await;
    }
    proxy.arm(commit(), Action::Hold);
    pipeline.kafka.produce(&pipeline.topic, [event(0, 3, 1)]).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    pipeline.kafka.produce(&pipeline.topic, [event(1, 3, 2)]).await;
    let open = || pipeline.schema.transactions(&pipeline.topic);
    eventually_within(TIMEOUT, open, |open| open.iter().any(|one| one.state == "waiting")).await;
    proxy.release();
    passed(&pipeline, 6).await;
    assert_eq!(rows(&pipeline).await, "1=1 2=1 3=1");
}

mod flowing {
    use super::*;

    crate::harness::on_all!(
        #[ignore = "slow"]
        each_event_once_through_kills
    );

    async fn each_event_once_through_kills<P: TestDatabase>() {
        let mut pipeline = pipeline::<P>("kills", PLAIN, "batch.rows = 20").await;
        pipeline.kafka_lines = STATIC.to_owned();
        for from in [0, 500, 1_000] {
            let copies = |id| [event(0, id, 1), event(1, id, 1), event(1, id / 2, 1)];
            pipeline.kafka.produce(&pipeline.topic, (from..from + 500).flat_map(copies)).await;
            let before = pipeline.schema.count(&pipeline.topic).await;
            let sink = pipeline.run();
            pipeline.wait_for_rows(before + 50).await;
            sink.kill9();
        }
        pipeline.run_until_end().await;
        assert_eq!(rows(&pipeline).await, Vec::from_iter((0..1_500).map(|id| format!("{id}=1"))).join(" "));
        assert_eq!(pipeline.schema.count("oncesink_seen").await, 1_500);
    }
}
