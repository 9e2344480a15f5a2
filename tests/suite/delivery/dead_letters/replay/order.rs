//! Replays after newer records, a reset or the replacement of the log.

use oncesink_test_support::postgres::Schema;

use super::{UPSERT, ask, early, good, keyed, ready_for_replay, replay, rows};
use crate::harness::{TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    c075_a_letter_behind_which_its_key_was_written_is_refused_unless_forced,
    #[slow_on(mysql, sqlite)]
    a_letter_that_is_read_again_after_a_reset_is_not_doubled,
);

async fn c075_a_letter_behind_which_its_key_was_written_is_refused_unless_forced<P: TestDatabase>() {
    let first = (0..5).map(|id| early(id, 1));
    // Behind them: a row, a delete, a letter that is replayed before, one that is not, one that is given up.
    let later = [good(0, 2), keyed(1), early(2, 2), early(3, 2), early(4, 2)];
    let pipeline = ready_for_replay::<P>("superseded", UPSERT, first.chain(later)).await;
    // In the log, and not applied.
    pipeline.kafka.produce(&pipeline.topic, [good(4, 3)]).await;
    assert_eq!(replay(&pipeline, "T/0@7", 0).await, "1 replayed");
    ask(&pipeline, "dead-letters discard T/0@9 --why wrong", 0).await;

    assert_eq!(replay(&pipeline, "", 4).await, "3 replayed, 0 superseded, 1 superseded, 2 superseded");
    assert_eq!(rows(&pipeline).await, "0=2 2=2 3=2 4=1");
    assert_eq!(replay(&pipeline, "T/0@0 --force", 0).await, "1 replayed");
    assert_eq!(rows(&pipeline).await, "0=1 2=2 3=2 4=1");
}

async fn a_letter_that_is_read_again_after_a_reset_is_not_doubled<P: TestDatabase>() {
    let pipeline = ready_for_replay::<P>(
        "read_again",
        "",
        [good(0, 1), early(1, 1), early(2, 1), early(3, 1), early(4, -1)],
    )
    .await;
    // As one that is kept while the reset waits for its lock.
    pipeline
        .schema
        .execute("UPDATE oncesink_dead_letters SET last_seen = '2999-01-01' WHERE record_offset = 3")
        .await;
    ask(&pipeline, "reset T/0 --to 2 --write-again --reason mended", 0).await;
    assert_eq!(replay(&pipeline, "--force", 4).await, "1 replayed, 2 ahead, 3 ahead, 4 ahead");
    pipeline.run_until_end().await;
    // The last was kept again, and so is known not to be written.
    assert_eq!(replay(&pipeline, "--force", 1).await, "0 replayed, 2 read_again, 3 read_again, 4 still_bad");
    assert_eq!(rows(&pipeline).await, "0=1 1=1 2=1 3=1");
    assert_eq!(replay(&pipeline, "T/0@2 --write-again", 0).await, "1 replayed");
    assert_eq!(rows(&pipeline).await, "0=1 1=1 2=1 2=1 3=1");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_log_that_does_not_reach_back_or_is_another_counts_as_a_newer_record() {
    let records = || [early(0, 1), good(9, 1), early(1, 1)];
    let pipeline = ready_for_replay::<Schema>("log_gone", UPSERT, records()).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 2).await;
    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 0 log_gone");

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    pipeline.kafka.produce(&pipeline.topic, records()).await;
    assert_eq!(replay(&pipeline, "", 1).await, "0 replayed, 0 log_gone");
    assert_eq!(replay(&pipeline, "--force", 0).await, "1 replayed");
    assert_eq!(rows(&pipeline).await, "0=1 1=1 9=1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_aborted_record_supersedes_nothing_and_a_marker_may_end_the_log() {
    let pipeline = ready_for_replay::<Schema>("aborted", UPSERT, [good(9, 1), early(0, 1)]).await;
    pipeline.kafka.produce_aborted(&pipeline.topic, [good(0, 2)]).await;
    let ends = || pipeline.kafka.high_watermark(&pipeline.topic, 0);
    oncesink_test_support::eventually_within(crate::harness::PATIENCE, ends, |end| *end == 4).await;
    pipeline.run_until_end().await;
    assert_eq!(replay(&pipeline, "", 0).await, "1 replayed");
}
