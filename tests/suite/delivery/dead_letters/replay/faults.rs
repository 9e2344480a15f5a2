//! A replay stalls in its transaction while other processes act, or loses the response to its COMMIT.

use oncesink_test_support::process::Process;
use oncesink_test_support::proxy::{Action, Point, Proxy};

use super::{UPSERT, answer, ask, early, good, ready_for_replay, replay, rows, short, start};
use crate::harness::{TestDatabaseServer, TestPipeline, on_both, on_pooler};

on_both!(
    #[slow_on(mysql)]
    a_letter_is_written_only_by_who_finds_it_new,
    #[slow_on(mysql)]
    the_row_of_the_offset_is_locked_before_a_letter_is_marked,
    #[slow_on(mysql)]
    what_is_applied_while_a_replay_begins_is_not_overwritten,
    #[slow_on(mysql)]
    a_commit_without_an_answer_is_settled_by_the_letters,
);
on_pooler!(
    #[ignore = "slow"]
    a_commit_without_an_answer_is_settled_by_the_letters
);

const LOCKING: &str = "FOR UPDATE";
const MARKING: &str = "SET status = 'replayed'";

/// A replay that alone goes by way of a proxy with this fault.
fn faulty<P: TestDatabaseServer>(
    pipeline: &mut TestPipeline<P>,
    place: &str,
    point: Point,
    action: Action,
) -> (Process, Proxy) {
    let proxy = Proxy::start(pipeline.schema.url());
    proxy.arm(point, action);
    let direct = std::mem::replace(&mut pipeline.url, proxy.url().to_owned());
    let process = start(pipeline, &format!("--json dead-letters replay {place}"));
    pipeline.url = direct;
    (process, proxy)
}

/// A replay that stands before a statement.
async fn held<P: TestDatabaseServer>(
    pipeline: &mut TestPipeline<P>,
    place: &str,
    statement: &str,
) -> (Process, Proxy) {
    let (process, proxy) = faulty(pipeline, place, Point::Statement(statement.to_owned()), Action::Hold);
    proxy.wait_for(|seen| seen.held == 1).await;
    (process, proxy)
}

async fn a_letter_is_written_only_by_who_finds_it_new<P: TestDatabaseServer>() {
    let mut pipeline =
        ready_for_replay::<P>("only_new", "", [good(0, 1), early(1, 1), early(2, 1), early(3, 1)]).await;
    let (process, proxy) = held(&mut pipeline, "T/0@1 T/0@2", LOCKING).await;
    ask(&pipeline, "dead-letters discard T/0@1 --why wrong", 0).await;
    proxy.release();
    assert_eq!(short(&answer(process, 0).await), "1 replayed");

    let (process, proxy) = held(&mut pipeline, "T", LOCKING).await;
    assert_eq!(replay(&pipeline, "", 0).await, "1 replayed");
    proxy.release();
    assert_eq!(short(&answer(process, 0).await), "0 replayed");
    assert_eq!(rows(&pipeline).await, "0=1 2=1 3=1");
}

async fn the_row_of_the_offset_is_locked_before_a_letter_is_marked<P: TestDatabaseServer>() {
    let mut pipeline = ready_for_replay::<P>("row_locked", "", [good(0, 1), early(1, 1)]).await;
    let free = "SELECT concat(last_offset) FROM kafka_offsets FOR UPDATE SKIP LOCKED";
    let (process, proxy) = held(&mut pipeline, "T", MARKING).await;
    assert_eq!(pipeline.schema.texts(free).await, [""; 0]);
    proxy.release();
    assert_eq!(short(&answer(process, 0).await), "1 replayed");
    assert_eq!(pipeline.schema.texts(free).await, ["2"]);
}

async fn what_is_applied_while_a_replay_begins_is_not_overwritten<P: TestDatabaseServer>() {
    let mut pipeline =
        ready_for_replay::<P>("meanwhile", UPSERT, [early(0, 1), early(1, 1), early(2, 1), early(2, 2)])
            .await;
    let (process, proxy) = held(&mut pipeline, "T/0@0 T/0@1", LOCKING).await;
    pipeline.kafka.produce(&pipeline.topic, [good(0, 2)]).await;
    pipeline.run_until_end().await;
    proxy.release();
    assert_eq!(short(&answer(process, 4).await), "1 replayed, 0 superseded");

    let (process, proxy) = held(&mut pipeline, "T/0@2", LOCKING).await;
    assert_eq!(replay(&pipeline, "T/0@3", 0).await, "1 replayed");
    proxy.release();
    assert_eq!(short(&answer(process, 1).await), "0 replayed, 2 superseded");
    assert_eq!(rows(&pipeline).await, "0=2 1=1 2=2");
}

async fn a_commit_without_an_answer_is_settled_by_the_letters<P: TestDatabaseServer>() {
    let mut pipeline = ready_for_replay::<P>("unanswered", "", [good(0, 1), early(1, 1), early(2, 1)]).await;
    for (place, cut) in [("T/0@1", Action::CutBefore), ("T/0@2", Action::CutAfter)] {
        let (process, proxy) = faulty(&mut pipeline, place, Point::CommitOf(MARKING.to_owned()), cut);
        assert_eq!(short(&answer(process, 0).await), "1 replayed", "{cut:?}");
        assert_eq!(proxy.seen().cuts, 1);
    }
    assert_eq!(rows(&pipeline).await, "0=1 1=1 2=1");
}
