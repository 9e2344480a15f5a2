//! Tests a replay that stalls in its transaction while other processes act, or that loses the response to its
//! COMMIT.

use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::{
    UPSERT, good_record, ready_for_replay, record_with_extra, replay, run_json, start_command, summarize,
    table_contents, wait_for_json,
};
use crate::harness::{TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    #[slow_on(mysql)]
    replay_skips_dead_letters_discarded_or_replayed_concurrently,
    #[slow_on(mysql)]
    replay_locks_the_offset_row_before_marking_a_dead_letter,
    #[slow_on(mysql)]
    replay_does_not_overwrite_concurrently_written_rows,
    #[slow_on(mysql)]
    unanswered_commit_is_resolved_from_the_dead_letter_status,
);
on_pooler!(
    #[ignore = "slow"]
    unanswered_commit_is_resolved_from_the_dead_letter_status
);

const LOCK_OFFSET_ROW: &str = "FOR UPDATE";
const MARK_REPLAYED: &str = "SET status = 'replayed'";

/// Starts a replay through a proxy that injects this fault. Other commands still connect directly.
fn start_replay_with_fault<P: TestDatabaseServer>(
    pipeline: &mut TestPipeline<P>,
    selection: &str,
    point: Point,
    action: Action,
) -> (Process, Proxy) {
    let proxy = Proxy::start(pipeline.schema.url());
    proxy.arm(point, action);

    let direct_url = std::mem::replace(&mut pipeline.url, proxy.url().to_owned());
    let process = start_command(pipeline, &format!("--json dead-letters replay {selection}"));
    pipeline.url = direct_url;
    (process, proxy)
}

/// Starts a replay, and waits until the proxy holds it just before this statement.
async fn start_replay_held_at<P: TestDatabaseServer>(
    pipeline: &mut TestPipeline<P>,
    selection: &str,
    statement: &str,
) -> (Process, Proxy) {
    let (process, proxy) =
        start_replay_with_fault(pipeline, selection, Point::Statement(statement.to_owned()), Action::Hold);
    proxy.wait_for(|seen| seen.held == 1).await;
    (process, proxy)
}

async fn replay_skips_dead_letters_discarded_or_replayed_concurrently<P: TestDatabaseServer>() {
    let mut pipeline = ready_for_replay::<P>(
        "only_new",
        "",
        [good_record(0, 1), record_with_extra(1, 1), record_with_extra(2, 1), record_with_extra(3, 1)],
    )
    .await;

    let (process, proxy) = start_replay_held_at(&mut pipeline, "T/0@1 T/0@2", LOCK_OFFSET_ROW).await;
    run_json(&pipeline, "dead-letters discard T/0@1 --why wrong", 0).await;
    proxy.release();
    assert_eq!(summarize(&wait_for_json(process, 0).await), "1 replayed");

    let (process, proxy) = start_replay_held_at(&mut pipeline, "T", LOCK_OFFSET_ROW).await;
    assert_eq!(replay(&pipeline, "", 0).await, "1 replayed");
    proxy.release();
    assert_eq!(summarize(&wait_for_json(process, 0).await), "0 replayed");
    assert_eq!(table_contents(&pipeline).await, "0=1 2=1 3=1");
}

async fn replay_locks_the_offset_row_before_marking_a_dead_letter<P: TestDatabaseServer>() {
    let mut pipeline =
        ready_for_replay::<P>("row_locked", "", [good_record(0, 1), record_with_extra(1, 1)]).await;
    let unlocked_offsets = "SELECT concat(last_offset) FROM kafka_offsets FOR UPDATE SKIP LOCKED";

    let (process, proxy) = start_replay_held_at(&mut pipeline, "T", MARK_REPLAYED).await;
    assert_eq!(pipeline.schema.texts(unlocked_offsets).await, [""; 0]);

    proxy.release();
    assert_eq!(summarize(&wait_for_json(process, 0).await), "1 replayed");
    assert_eq!(pipeline.schema.texts(unlocked_offsets).await, ["2"]);
}

/// While a replay is about to lock the offset row, a newer record with the same key is written. The first
/// time a sink writes it, and the second time another replay does.
async fn replay_does_not_overwrite_concurrently_written_rows<P: TestDatabaseServer>() {
    let mut pipeline = ready_for_replay::<P>(
        "meanwhile",
        UPSERT,
        [record_with_extra(0, 1), record_with_extra(1, 1), record_with_extra(2, 1), record_with_extra(2, 2)],
    )
    .await;

    let (process, proxy) = start_replay_held_at(&mut pipeline, "T/0@0 T/0@1", LOCK_OFFSET_ROW).await;
    pipeline.kafka.produce(&pipeline.topic, [good_record(0, 2)]).await;
    pipeline.run_until_end().await;
    proxy.release();
    assert_eq!(summarize(&wait_for_json(process, 4).await), "1 replayed, 0 superseded");

    let (process, proxy) = start_replay_held_at(&mut pipeline, "T/0@2", LOCK_OFFSET_ROW).await;
    assert_eq!(replay(&pipeline, "T/0@3", 0).await, "1 replayed");
    proxy.release();
    assert_eq!(summarize(&wait_for_json(process, 1).await), "0 replayed, 2 superseded");
    assert_eq!(table_contents(&pipeline).await, "0=2 1=1 2=2");
}

async fn unanswered_commit_is_resolved_from_the_dead_letter_status<P: TestDatabaseServer>() {
    let mut pipeline = ready_for_replay::<P>(
        "unanswered",
        "",
        [good_record(0, 1), record_with_extra(1, 1), record_with_extra(2, 1)],
    )
    .await;

    for (selection, cut) in [("T/0@1", Action::CutBefore), ("T/0@2", Action::CutAfter)] {
        let (process, proxy) =
            start_replay_with_fault(&mut pipeline, selection, Point::CommitOf(MARK_REPLAYED.to_owned()), cut);
        assert_eq!(summarize(&wait_for_json(process, 0).await), "1 replayed", "{cut:?}");
        assert_eq!(proxy.seen().cuts, 1);
    }

    assert_eq!(table_contents(&pipeline).await, "0=1 1=1 2=1");
}
