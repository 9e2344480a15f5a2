//! Tests that a replay uses what the events and the remaining records say about later records.

use oncesink_test_support::kafka::{Kafka, KafkaCluster, KafkaOptions, Record};
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::{Servers, eventually};
use serde_json::json;

use super::{
    DEAD_LETTER_POLICY, UPSERT, good_record, key_only_record, pipeline_with_columns, ready_for_replay,
    record_with_extra, replay, run_json, table_contents,
};
use crate::harness::{CommandOutput, Sqlite, TIMEOUT, TestDatabase, TestPipeline, command_output, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    skipped_record_supersedes_nothing,
    #[slow_on(mysql, sqlite)]
    deleted_dead_letter_supersedes_others_only_if_it_was_replayed,
    #[slow_on(mysql, sqlite)]
    total_of_another_order_does_not_supersede_an_order,
);

/// Runs the only command in a text that begins with these words.
async fn run_printed<P: TestDatabase>(pipeline: &TestPipeline<P>, text: &str, words: &str) -> CommandOutput {
    let start = format!("run: oncesink {words}");
    let commands: Vec<_> = text.lines().filter_map(|line| line.find(&start).map(|at| &line[at..])).collect();
    assert_eq!(commands.len(), 1, "{text}");

    let arguments: Vec<_> = commands[0].trim_start_matches("run: oncesink ").split(' ').collect();
    command_output(pipeline.command(&arguments).run(TIMEOUT).await)
}

/// Builds a record that has no key, so that an upsert cannot tell its row.
fn stray_record() -> Record {
    Record::to(0).value("test")
}

async fn skipped_record_supersedes_nothing<P: TestDatabase>() {
    let records =
        [record_with_extra(1, 1), record_with_extra(2, 1), record_with_extra(3, 1), good_record(3, 2)];
    let mut pipeline = ready_for_replay::<P>("skipped", UPSERT, records).await;

    // The first record has no key, and the second one violates the constraint in the row of a dead letter.
    pipeline.sink_lines = UPSERT.to_owned();
    pipeline.kafka.produce(&pipeline.topic, [stray_record(), good_record(2, -1)]).await;
    for offset in [4, 5] {
        pipeline.cli("run --until-end").await.assert_failure(4, "the end is not reached");
        run_json(&pipeline, &format!("skip T/0 --expect {offset} --reason test"), 0).await;
    }

    assert_eq!(replay(&pipeline, "", 4).await, "2 replayed, 2 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=1 2=1 3=2");
}

#[tokio::test(flavor = "multi_thread")]
async fn skipped_record_counts_once_a_reset_has_led_to_its_row() {
    let mut pipeline = ready_for_replay::<Sqlite>("unskipped", UPSERT, [record_with_extra(1, 1)]).await;
    pipeline.sink_lines = UPSERT.to_owned();
    let later = key_only_record(1).value(json!({ "v": 2, "more": 1 }).to_string());
    pipeline.kafka.produce(&pipeline.topic, [later]).await;
    pipeline.cli("run --until-end").await.assert_failure(4, "the end is not reached");
    run_json(&pipeline, "skip T/0 --expect 1 --reason test", 0).await;

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN more bigint", pipeline.topic)).await;
    run_json(&pipeline, "reset T/0 --to 1 --reason fixed", 0).await;
    pipeline.run_until_end().await;

    assert_eq!(replay(&pipeline, "", 1).await, "0 replayed, 0 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=2");
}

#[tokio::test(flavor = "multi_thread")]
async fn record_that_a_reset_jumped_over_leaves_a_doubt_that_the_printed_commands_settle() {
    let records = [record_with_extra(1, 1), record_with_extra(2, 1), record_with_extra(3, 1)];
    let pipeline = ready_for_replay::<Sqlite>("jumped", UPSERT, records).await;
    pipeline.kafka.produce(&pipeline.topic, [stray_record(), good_record(2, 2), good_record(3, 2)]).await;
    run_json(&pipeline, "reset T/0 --to latest --reason test", 0).await;
    pipeline.kafka.produce(&pipeline.topic, [good_record(3, 3)]).await;
    pipeline.run_until_end().await;

    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 1 maybe_superseded, 2 superseded");

    let advice = pipeline.cli("dead-letters replay").await.out;
    let preview = run_printed(&pipeline, &advice, "preview").await.assert_success();
    assert!(preview.contains(&format!("{}/0@4", pipeline.topic)), "{preview}");

    run_printed(&pipeline, &advice, "dead-letters")
        .await
        .assert_failure(4, "1 replayed, 1 left (superseded)");
    assert_eq!(table_contents(&pipeline).await, "1=1 2=1 3=3");
}

async fn deleted_dead_letter_supersedes_others_only_if_it_was_replayed<P: TestDatabase>() {
    let first = (1..=3).map(|id| record_with_extra(id, 1));
    let later = [stray_record(), record_with_extra(2, 2), record_with_extra(3, 2)];
    let pipeline = ready_for_replay::<P>("deleted", UPSERT, first.chain(later)).await;
    assert_eq!(replay(&pipeline, "T/0@5", 0).await, "1 replayed");
    run_json(&pipeline, "dead-letters discard T/0@3 T/0@4 --reason test", 0).await;
    run_json(&pipeline, "dead-letters delete --reason test", 0).await;

    assert_eq!(replay(&pipeline, "", 4).await, "2 replayed, 2 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=1 2=1 3=2");
}

/// The keys 1, 2 and 3 become dead letters. Then key 2 is updated, and key 3 is deleted.
fn outdated_letters() -> impl Iterator<Item = Record> {
    (1..=3).map(|id| record_with_extra(id, 1)).chain([good_record(2, 2), key_only_record(3)])
}

#[tokio::test(flavor = "multi_thread")]
async fn printed_command_writes_only_the_selected_expired_letters_without_a_newer_record() {
    let other_column = key_only_record(4).value(json!({ "v": 1, "more": 1 }).to_string());
    let records = [other_column].into_iter().chain(outdated_letters());
    let pipeline = ready_for_replay::<Schema>("expired", UPSERT, records).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN more bigint", pipeline.topic)).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 4).await;
    run_json(&pipeline, "reset T --to stored --reason test", 0).await;

    assert_eq!(
        replay(&pipeline, "", 1).await,
        "0 replayed, 0 log_gone, 1 log_gone, 2 superseded, 3 superseded"
    );

    let advice = pipeline.cli("dead-letters replay @/0 --column extra").await.out;
    run_printed(&pipeline, &advice, "dead-letters")
        .await
        .assert_failure(4, "1 replayed, 2 left (superseded)");
    assert_eq!(table_contents(&pipeline).await, "1=1 2=2");

    assert_eq!(replay(&pipeline, "--force", 0).await, "3 replayed");
    assert_eq!(table_contents(&pipeline).await, "1=1 2=1 3=1 4=1");
}

#[tokio::test(flavor = "multi_thread")]
async fn replayed_dead_letter_supersedes_an_earlier_one_after_both_have_expired() {
    let records = [record_with_extra(1, 1), record_with_extra(1, 2)];
    let pipeline = ready_for_replay::<Sqlite>("all_expired", UPSERT, records).await;
    assert_eq!(replay(&pipeline, "T/0@1", 0).await, "1 replayed");
    pipeline.kafka.delete_records(&pipeline.topic, 0, 2).await;

    assert_eq!(replay(&pipeline, "--force --except-superseded", 1).await, "0 replayed, 0 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=2");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn newer_record_supersedes_a_dead_letter_that_compaction_has_removed() {
    let options = KafkaOptions::one()
        .set("log.cleanup.policy", "compact")
        .set("log.roll.ms", "100")
        .set("log.cleaner.backoff.ms", "100")
        .set("log.cleaner.min.cleanable.ratio", "0.01");
    let cluster = KafkaCluster::start(options).await;
    let kafka: &'static Kafka = Box::leak(Box::new(Kafka::connect(cluster.bootstrap())));
    let mut pipeline =
        TestPipeline::with_servers(kafka, Servers::shared().await.postgres(), "compact", 1).await;
    let topic = pipeline.topic.clone();
    let table = format!("DROP TABLE \"{topic}\"; CREATE TABLE \"{topic}\" (id bigint PRIMARY KEY, v bigint)");
    pipeline.schema.execute(&table).await;
    pipeline.sink_lines = format!("{DEAD_LETTER_POLICY}{UPSERT}");

    // The newer records come later, so that the sink reads the dead letters before they can be removed.
    let mut records = outdated_letters();
    kafka.produce(&topic, records.by_ref().take(3).collect::<Vec<_>>()).await;
    pipeline.run_until_end().await;
    kafka.produce(&topic, records).await;

    // Each further record may roll the segment, which is then compacted.
    let is_compacted = async || {
        kafka.produce(&topic, [good_record(9, 9)]).await;
        let records = kafka.read_committed(&topic).await;
        records.iter().all(|record| !matches!(record.offset, 1 | 2)).then_some(())
    };
    eventually(TIMEOUT, is_compacted).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" ADD COLUMN extra bigint")).await;

    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 1 superseded, 2 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=1 2=2 9=9");
}

async fn total_of_another_order_does_not_supersede_an_order<P: TestDatabase>() {
    let mappings = "table = [
        { mode = 'upsert', key_from = 'value', delete = 'none', unknown_fields = 'ignore' },
        { table = 'totals', mode = 'upsert', key_from = 'value', delete = 'none', unknown_fields = 'ignore', \
          columns.v = { add = true } },
    ]";
    let pipeline = pipeline_with_columns::<P>("totals", 1, "id bigint PRIMARY KEY, v bigint", mappings).await;
    pipeline.schema.execute("CREATE TABLE totals (shop bigint PRIMARY KEY, v bigint)").await;

    let order = |id: i64, v| Record::to(0).value(format!(r#"{{"id":{id},"shop":7,"v":{v}}}"#));
    let records = [order(1, "\"1 EUR\""), order(2, "\"20 EUR\""), order(2, "300"), order(3, "4000")];
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    super::corrections::correct_as_in_the_manual(&pipeline).await;

    assert_eq!(replay(&pipeline, "", 4).await, "1 replayed, 1 superseded");
    assert_eq!(table_contents(&pipeline).await, "1=1 2=300 3=4000");
    assert_eq!(pipeline.schema.number("SELECT v FROM totals").await, 4301);
}

#[tokio::test(flavor = "multi_thread")]
async fn neither_the_log_nor_a_replay_advises_the_policy_that_is_set() {
    let pipeline = pipeline_with_columns::<Schema>("advised", 1, "id bigint, v bigint", "").await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(r#"{"id":1,"v":"many"}"#)]).await;

    let log = pipeline.cli("run --until-end").await.err;
    let report = pipeline.cli("dead-letters replay").await.out;
    for text in [log, report] {
        assert!(text.contains("If such values are valid") && !text.contains("on_bad_record"), "{text}");
    }
}
