//! Ids and rows commit together, wherever a process or its connection ends.

use oncesink_test_support::eventually_within;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::{KEYLESS_COLUMNS, event, pipeline, rows, rows_after, run_command, wait_until_consumed};
use crate::harness::{TIMEOUT, TestDatabase, TestDatabaseServer, on_both};

on_both!(
    #[slow_on(mysql)]
    kill_rolls_back_the_id_together_with_the_rows,
    #[slow_on(mysql)]
    event_is_written_once_despite_unanswered_commits_and_concurrent_writers
);

/// A static member gets its partitions back immediately after a restart.
const STATIC_MEMBER: &str = "group.instance.id = \"one\"";

/// Returns the COMMIT of a transaction that advances an offset.
fn offset_commit() -> Point {
    Point::CommitOf("SET last_offset".to_owned())
}

async fn kill_rolls_back_the_id_together_with_the_rows<P: TestDatabaseServer>() {
    let mut pipeline = pipeline::<P>("killed", KEYLESS_COLUMNS, "").await;
    let proxy = Proxy::start(pipeline.schema.url());
    (pipeline.url, pipeline.kafka_lines) = (proxy.url().to_owned(), STATIC_MEMBER.to_owned());

    proxy.arm(offset_commit(), Action::StallBefore);
    pipeline.kafka.produce(&pipeline.topic, [event(0, 1, 1)]).await;
    let sink = pipeline.run();
    proxy.wait_for(|seen| seen.stalls == 1).await;
    sink.kill9();
    proxy.cut_sessions();
    assert_eq!(pipeline.schema.count("oncesink_seen").await, 0);

    // The reset skips the first record, so only its duplicate can produce the row.
    run_command(&pipeline, "reset @ --to latest --reason gone", 0).await;
    assert_eq!(rows_after(&pipeline, [event(1, 1, 2)]).await, "1=2");
}

async fn event_is_written_once_despite_unanswered_commits_and_concurrent_writers<P: TestDatabaseServer>() {
    let mut pipeline = pipeline::<P>("doubt", KEYLESS_COLUMNS, "").await;
    let proxy = Proxy::start(pipeline.schema.url());
    pipeline.url = proxy.url().to_owned();
    let _sink = pipeline.run();

    for (id, cut) in [(1, Action::CutBefore), (2, Action::CutAfter)] {
        proxy.arm(offset_commit(), cut);
        pipeline.kafka.produce(&pipeline.topic, [event(0, id, 1), event(0, id, 2)]).await;
        proxy.wait_for(|seen| seen.cuts == id as u64).await;
        wait_until_consumed(&pipeline, 2 * id).await;
    }

    proxy.arm(offset_commit(), Action::Hold);
    pipeline.kafka.produce(&pipeline.topic, [event(0, 3, 1)]).await;
    proxy.wait_for(|seen| seen.held == 1).await;
    pipeline.kafka.produce(&pipeline.topic, [event(1, 3, 2)]).await;
    let open = || pipeline.schema.transactions(&pipeline.topic);
    eventually_within(TIMEOUT, open, |open| open.iter().any(|one| one.state == "waiting")).await;
    proxy.release();
    wait_until_consumed(&pipeline, 6).await;
    assert_eq!(rows(&pipeline).await, "1=1 2=1 3=1");
}

mod under_load {
    use super::*;

    crate::harness::on_all!(
        #[ignore = "slow"]
        each_event_is_written_once_despite_kills
    );

    async fn each_event_is_written_once_despite_kills<P: TestDatabase>() {
        let mut pipeline = pipeline::<P>("kills", KEYLESS_COLUMNS, "batch.rows = 20").await;
        pipeline.kafka_lines = STATIC_MEMBER.to_owned();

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
