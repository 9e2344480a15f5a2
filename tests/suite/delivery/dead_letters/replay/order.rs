//! Tests replays after newer records, after a reset, and after the topic was truncated or recreated.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;

use super::{
    UPSERT, good_record, key_only_record, pipeline_with_columns, ready_for_replay, record_with_extra, replay,
    run_json, start_command, summarize, table_contents, wait_for_json,
};
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    superseded_dead_letter_is_not_replayed_unless_forced,
    #[slow_on(mysql, sqlite)]
    dead_letter_does_not_overwrite_a_later_record_with_the_same_version,
    #[slow_on(mysql, sqlite)]
    dead_letter_read_again_after_reset_is_not_duplicated,
);

async fn superseded_dead_letter_is_not_replayed_unless_forced<P: TestDatabase>() {
    let first = (0..5).map(|id| record_with_extra(id, 1));
    // Each key has a later record (offsets 5 to 9): a row, a delete, a dead letter that is replayed first, a
    // dead letter that is replayed in order, and a dead letter that is discarded.
    let later = [
        good_record(0, 2),
        key_only_record(1),
        record_with_extra(2, 2),
        record_with_extra(3, 2),
        record_with_extra(4, 2),
    ];
    let pipeline = ready_for_replay::<P>("superseded", UPSERT, first.chain(later)).await;
    // This record is in the log but has not been applied, so it supersedes nothing.
    pipeline.kafka.produce(&pipeline.topic, [good_record(4, 3)]).await;
    assert_eq!(replay(&pipeline, "T/0@7", 0).await, "1 replayed");
    run_json(&pipeline, "dead-letters discard T/0@9 --why wrong", 0).await;

    assert_eq!(replay(&pipeline, "", 4).await, "3 replayed, 0 superseded, 1 superseded, 2 superseded");
    assert_eq!(table_contents(&pipeline).await, "0=2 2=2 3=2 4=1");

    assert_eq!(replay(&pipeline, "T/0@0 --force", 0).await, "1 replayed");
    assert_eq!(table_contents(&pipeline).await, "0=1 2=2 3=2 4=1");
}

/// Builds a record with a version. With `is_bad`, it has the field `extra`.
fn versioned_record(id: i64, v: i64, version: &str, is_bad: bool) -> Record {
    let extra = if is_bad { r#","extra":1"# } else { "" };
    key_only_record(id).value(format!(r#"{{"id":{id},"v":{v},"version":{version}{extra}}}"#))
}

/// Like [`ready_for_replay`], for a table mapping with `newer`.
async fn ready_with_versions<P: TestDatabase>(records: impl IntoIterator<Item = Record>) -> TestPipeline<P> {
    let columns = "id bigint PRIMARY KEY, v bigint, version bigint";
    let mapping = "table = { newer = 'version' }";
    let pipeline = pipeline_with_columns::<P>("versions", 1, columns, mapping).await;

    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN extra bigint", pipeline.topic)).await;
    pipeline
}

async fn dead_letter_does_not_overwrite_a_later_record_with_the_same_version<P: TestDatabase>() {
    let earlier = [versioned_record(4, 2, "5", false)];
    let letters = (0..5).map(|id| versioned_record(id, 1, "5", true));
    let later = [(0, "5"), (1, "5.0"), (2, "6"), (3, "4")];
    let later = later.map(|(id, version)| versioned_record(id, 2, version, false));
    let pipeline = ready_with_versions::<P>(earlier.into_iter().chain(letters).chain(later)).await;

    assert_eq!(replay(&pipeline, "", 4).await, "2 replayed, 1 superseded, 2 superseded, 3 superseded");
    assert_eq!(table_contents(&pipeline).await, "0=2 1=2 2=2 3=1 4=1");

    assert_eq!(replay(&pipeline, "T/0@1 --force", 0).await, "1 replayed");
    assert_eq!(table_contents(&pipeline).await, "0=1 1=2 2=2 3=1 4=1");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn dead_letter_below_a_later_version_is_not_counted_as_replayed() {
    let records = [versioned_record(0, 1, "9", true), versioned_record(0, 2, "10", false)];
    let pipeline = ready_with_versions::<Schema>(records).await;

    let output = pipeline.cli("dead-letters replay").await;
    assert!(output.out.contains("Discarding it loses whatever the newer record lacks"), "{}", output.out);
    output.assert_failure(1, "0 replayed, 1 left (superseded)");

    pipeline.cli("dead-letters replay --force").await.assert_success();
    assert_eq!(table_contents(&pipeline).await, "0=2");
    assert_eq!(pipeline.schema.number(&format!("SELECT count(extra) FROM {}", pipeline.topic)).await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn expired_dead_letter_with_a_version_is_replayed_unless_the_topic_has_an_equal_one() {
    let letters = (0..2).map(|id| versioned_record(id, 1, "5", true));
    let later = [versioned_record(0, 2, "5", false)];
    let pipeline = ready_with_versions::<Schema>(letters.chain(later)).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 2).await;

    let process = start_command(&pipeline, "--json dead-letters replay");
    let warning = "1 of the dead letters are no longer in the topic";
    process.wait_for_line(move |line| line.text.contains(warning), TIMEOUT).await;

    assert_eq!(summarize(&wait_for_json(process, 4).await), "1 replayed, 0 superseded");
    assert_eq!(table_contents(&pipeline).await, "0=2 1=1");
}

async fn dead_letter_read_again_after_reset_is_not_duplicated<P: TestDatabase>() {
    let pipeline = ready_for_replay::<P>(
        "read_again",
        "",
        [
            good_record(0, 1),
            record_with_extra(1, 1),
            record_with_extra(2, 1),
            record_with_extra(3, 1),
            record_with_extra(4, -1),
        ],
    )
    .await;
    // This simulates a dead letter that is stored while the reset waits for its lock.
    pipeline
        .schema
        .execute("UPDATE oncesink_dead_letters SET last_seen = '2999-01-01' WHERE record_offset = 3")
        .await;

    run_json(&pipeline, "reset T/0 --to 2 --write-again --reason mended", 0).await;
    assert_eq!(replay(&pipeline, "--force", 4).await, "1 replayed, 2 ahead, 3 ahead, 4 ahead");

    pipeline.run_until_end().await;
    // Offset 4 became a dead letter again, so it is known not to have been written.
    assert_eq!(replay(&pipeline, "--force", 1).await, "0 replayed, 2 read_again, 3 read_again, 4 still_bad");
    assert_eq!(table_contents(&pipeline).await, "0=1 1=1 2=1 3=1");

    assert_eq!(replay(&pipeline, "T/0@2 --write-again", 0).await, "1 replayed");
    assert_eq!(table_contents(&pipeline).await, "0=1 1=1 2=1 2=1 3=1");
}

/// If the records after a dead letter can no longer be read, one of them may have superseded it.
#[tokio::test(flavor = "multi_thread")]
async fn truncated_or_recreated_topic_blocks_replay_unless_forced() {
    let records = || [record_with_extra(0, 1), good_record(9, 1), record_with_extra(1, 1)];
    let pipeline = ready_for_replay::<Schema>("log_gone", UPSERT, records()).await;

    pipeline.kafka.delete_records(&pipeline.topic, 0, 2).await;
    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 0 log_gone");

    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    pipeline.kafka.produce(&pipeline.topic, records()).await;
    assert_eq!(replay(&pipeline, "", 1).await, "0 replayed, 0 log_gone");
    assert_eq!(replay(&pipeline, "--force", 0).await, "1 replayed");
    assert_eq!(table_contents(&pipeline).await, "0=1 1=1 9=1");
}

/// The log ends with the abort marker at offset 3, so the replay must not wait for a record at that offset.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn aborted_record_does_not_supersede_a_dead_letter() {
    let pipeline =
        ready_for_replay::<Schema>("aborted", UPSERT, [good_record(9, 1), record_with_extra(0, 1)]).await;
    pipeline.kafka.produce_aborted(&pipeline.topic, [good_record(0, 2)]).await;
    let high_watermark = || pipeline.kafka.high_watermark(&pipeline.topic, 0);
    oncesink_test_support::eventually_within(crate::harness::TIMEOUT, high_watermark, |end| *end == 4).await;
    pipeline.run_until_end().await;

    assert_eq!(replay(&pipeline, "", 0).await, "1 replayed");
}
