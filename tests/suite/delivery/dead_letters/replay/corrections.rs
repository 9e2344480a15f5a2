//! Tests replays of dead letters that an operator has corrected, and what `verify` says about their rows.

use oncesink_test_support::documents::Page;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::{Value, json};

use super::{
    UPSERT, good_record, key_only_record, pipeline_with_records, replay, run_json, set_content,
    start_command, table_contents,
};
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    corrected_dead_letter_is_written_unless_a_later_record_supersedes_it,
    #[ignore = "slow"]
    corrected_debezium_event_is_written_unless_a_later_event_supersedes_it,
    #[ignore = "slow"]
    corrected_dead_letter_with_a_version_does_not_revive_a_deleted_row,
    #[ignore = "slow"]
    verify_expects_the_corrected_row_and_a_repair_restores_it,
    #[ignore = "slow"]
    corrected_key_decides_which_records_concern_the_same_row,
    #[slow_on(postgres, mysql)]
    reset_warns_before_a_corrected_dead_letter_is_read_again,
);

const COLUMNS: &str = "id bigint PRIMARY KEY, v bigint, version bigint";

/// Runs the manual's statement, which removes the text " EUR" from the dead letters.
pub(super) async fn correct_as_in_the_manual<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    let page = Page::read("docs/operations/bad-records.md");
    let update = page.blocks("sql").into_iter().find(|sql| sql.starts_with("UPDATE")).expect("an UPDATE");
    let mut lines = Vec::from_iter(update.lines());

    let mut other_assignments = page.text.split('`').filter(|code| code.starts_with("SET record_value"));
    match P::KIND {
        "mysql" => lines[1] = other_assignments.next().expect("an assignment for MySQL"),
        "sqlite" => lines[1] = other_assignments.nth(1).expect("an assignment for SQLite"),
        _ => {}
    }

    pipeline.schema.execute(&lines.join("\n").replace("oncesink-orders", &pipeline.topic)).await;
}

fn with_value(id: i64, value: Value) -> Record {
    key_only_record(id).value(value.to_string())
}

/// Rejects the keys 1 to 3. Key 2 is then updated, key 3 is deleted, and the dead letters are corrected.
async fn corrected_upserts<P: TestDatabase>() -> TestPipeline<P> {
    let bad = (1..=3).map(|id| with_value(id, json!({ "v": "5 EUR" })));
    let records = bad.chain([good_record(2, 9), key_only_record(3)]);
    let pipeline = pipeline_with_records::<P>(COLUMNS, UPSERT, records).await;

    correct_as_in_the_manual(&pipeline).await;
    pipeline
}

async fn assert_only_key_1_is_replayed<P: TestDatabase>(pipeline: &TestPipeline<P>) {
    assert_eq!(replay(pipeline, "", 4).await, "1 replayed, 1 superseded, 2 superseded");
    assert_eq!(table_contents(pipeline).await, "1=5 2=9");
}

async fn corrected_dead_letter_is_written_unless_a_later_record_supersedes_it<P: TestDatabase>() {
    assert_only_key_1_is_replayed(&corrected_upserts::<P>().await).await;
}

async fn reset_warns_before_a_corrected_dead_letter_is_read_again<P: TestDatabase>() {
    let pipeline = corrected_upserts::<P>().await;
    assert_only_key_1_is_replayed(&pipeline).await;

    // A dry run warns in time to save the corrections.
    let dry_run = start_command(&pipeline, "reset T/0 --to 0 --dry-run");
    assert_eq!(dry_run.wait_exit(TIMEOUT).await, 0, "{}", dry_run.text());
    assert!(dry_run.text().contains("The original records replace any corrections"), "{}", dry_run.text());

    // The replayed dead letter has the offset 0.
    for (offset, expects_warning) in [(1, false), (0, true)] {
        let reset = start_command(&pipeline, &format!("reset T/0 --to {offset} --reason reload"));
        assert_eq!(reset.wait_exit(TIMEOUT).await, 0, "{}", reset.text());
        assert_eq!(reset.text().contains("replayed dead letters again"), expects_warning, "{}", reset.text());
    }
}

async fn corrected_debezium_event_is_written_unless_a_later_event_supersedes_it<P: TestDatabase>() {
    let event = |id, op: &str, before: Value, after: Value| {
        with_value(id, json!({ "op": op, "before": before, "after": after, "source": { "lsn": 1 } }))
    };
    let bad = (1..=3).map(|id| event(id, "c", Value::Null, json!({ "id": id, "v": "5 EUR" })));
    let later = [
        event(2, "u", Value::Null, json!({ "id": 2, "v": 9 })),
        event(3, "d", json!({ "id": 3 }), Value::Null),
    ];
    let mapping = "table = { format = 'debezium' }";
    let pipeline = pipeline_with_records::<P>(COLUMNS, mapping, bad.chain(later)).await;

    correct_as_in_the_manual(&pipeline).await;
    assert_only_key_1_is_replayed(&pipeline).await;
}

async fn corrected_dead_letter_with_a_version_does_not_revive_a_deleted_row<P: TestDatabase>() {
    let bad = (1..=3).map(|id| with_value(id, json!({ "v": "5 EUR", "version": 1 })));
    let later = [with_value(2, json!({ "v": 9, "version": 2 })), key_only_record(3)];
    let mapping = "table = { newer = 'version', delete = 'tombstone' }";
    let pipeline = pipeline_with_records::<P>(COLUMNS, mapping, bad.chain(later)).await;

    correct_as_in_the_manual(&pipeline).await;
    assert_only_key_1_is_replayed(&pipeline).await;
}

/// Runs `verify`, asserts its exit code, and returns the counts of missing, extra, different and unverified rows.
async fn verify<P: TestDatabase>(pipeline: &TestPipeline<P>, code: i32) -> [i64; 4] {
    let report = run_json(pipeline, "verify", code).await;
    ["missing", "extra", "different", "unverified"].map(|count| report[count].as_i64().expect("a count"))
}

async fn verify_expects_the_corrected_row_and_a_repair_restores_it<P: TestDatabase>() {
    let pipeline = corrected_upserts::<P>().await;
    let table = &pipeline.topic;
    assert_only_key_1_is_replayed(&pipeline).await;
    assert_eq!(verify(&pipeline, 0).await, [0, 0, 0, 0]);

    for (damage, counts) in [
        (format!("UPDATE \"{table}\" SET v = 6 WHERE id = 1"), [0, 0, 1, 0]),
        (format!("DELETE FROM \"{table}\" WHERE id = 1"), [1, 0, 0, 0]),
    ] {
        pipeline.schema.execute(&damage).await;
        assert_eq!(verify(&pipeline, 1).await, counts, "{damage}");

        pipeline.cli("verify --repair --yes").await.assert_success();
        assert_eq!(table_contents(&pipeline).await, "1=5 2=9", "{damage}");
    }

    // A forced replay is the operator's decision. The command neither calls its rows right nor undoes it.
    assert_eq!(replay(&pipeline, "--force", 0).await, "2 replayed");
    assert_eq!(verify(&pipeline, 4).await, [0, 0, 0, 2]);
    pipeline.cli("verify --repair --yes").await.assert_failure(4, "out of their order");
    assert_eq!(table_contents(&pipeline).await, "1=5 2=5 3=5");
}

async fn corrected_key_decides_which_records_concern_the_same_row<P: TestDatabase>() {
    let bad = [1, 2, 3, 4].map(|id| key_only_record(id).value("{"));
    let later = [good_record(1, 9), good_record(7, 9)];
    let pipeline = pipeline_with_records::<P>(COLUMNS, UPSERT, bad.into_iter().chain(later)).await;

    // The first letter moves away from a later record, the second one to another, and the last to the third.
    for (offset, id) in [(0, 6), (1, 7), (2, 3), (3, 3)] {
        set_content(&pipeline, offset, "record_key", &json!({ "id": id }).to_string()).await;
        set_content(&pipeline, offset, "record_value", &json!({ "v": offset }).to_string()).await;
    }

    assert_eq!(replay(&pipeline, "T/0@3", 0).await, "1 replayed");
    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 1 superseded, 2 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=9 3=3 6=0 7=9");
    assert_eq!(verify(&pipeline, 0).await, [0, 0, 0, 0]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn corrected_dead_letter_is_not_written_if_the_records_after_it_are_gone() {
    let pipeline = corrected_upserts::<Schema>().await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 4).await;

    assert_eq!(replay(&pipeline, "", 1).await, "0 replayed, 0 log_gone, 1 log_gone, 2 superseded");
    assert_eq!(table_contents(&pipeline).await, "2=9");
}
