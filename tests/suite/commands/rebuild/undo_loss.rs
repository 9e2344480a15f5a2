//! `reset --delete-rows` keeps every row that the sink did not write or could not write again.

use std::ops::Range;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::json;

use super::{run, run_in};
use crate::harness::{Sqlite, TIMEOUT, TestDatabase, TestPipeline, on_all, on_pooler};

on_all!(
    #[ignore = "slow"]
    rows_of_another_group_are_kept,
    #[slow_on(mysql, sqlite)]
    rows_of_a_former_pipeline_are_kept,
    #[ignore = "slow"]
    corrections_of_dead_letters_are_kept,
    #[ignore = "slow"]
    rows_of_an_earlier_topic_are_kept,
    #[slow_on(mysql, sqlite)]
    rows_that_a_foreign_key_would_delete_are_kept,
);
on_pooler!(
    #[ignore = "slow"]
    rows_that_a_foreign_key_would_delete_are_kept
);

/// Returns the options of a sink that writes these kinds of records to the table `t`, and skips the others.
fn mapping(kinds: &str) -> String {
    format!(
        "into_rows = 'accept'\non_bad_record = 'dead-letter'\n\
         table = [{{ table = 't', when = {{ 'value.kind' = {kinds} }}, columns = {{ p = 'partition', o = 'offset' }} }}, \
         {{ mode = 'skip' }}]"
    )
}

async fn pipeline<P: TestDatabase>() -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("undo_loss", 1).await;
    pipeline
        .schema
        .execute("CREATE TABLE t (id integer PRIMARY KEY, kind integer, p smallint, o numeric(15))")
        .await;
    pipeline.sink_lines = mapping("[0, 1]");
    pipeline
}

fn records(ids: Range<i64>) -> impl Iterator<Item = Record> {
    ids.map(|id| Record::to(0).key(id.to_string()).value(json!({ "id": id, "kind": id % 2 }).to_string()))
}

async fn load<P: TestDatabase>(pipeline: &TestPipeline<P>, ids: Range<i64>) {
    pipeline.kafka.produce(&pipeline.topic, records(ids)).await;
    pipeline.run_until_end().await;
}

/// Checks that the dry run and the reset both refuse with these words, and that nothing changes.
pub(super) async fn assert_refused<P: TestDatabase>(pipeline: &TestPipeline<P>, to: i64, words: &[&str]) {
    let state = async || {
        (
            pipeline.schema.number("SELECT min(last_offset) FROM kafka_offsets").await,
            pipeline.schema.count("t").await,
            pipeline.schema.count("oncesink_events").await,
        )
    };
    let before = state().await;
    for flag in ["--dry-run", "--reason=test"] {
        let arguments = ["reset", &pipeline.topic, "--to", &to.to_string(), "--delete-rows", flag];
        let (code, lines) = pipeline.command(&arguments).run(TIMEOUT).await;
        let text = String::from_iter(lines.iter().map(|line| format!("{}\n", line.text)));
        assert!(
            code == 1 && words.iter().all(|word| text.contains(word)),
            "exit code {code}, expected {words:?}: {text}"
        );
    }
    assert_eq!(state().await, before);
}

/// Checks that the reset deletes this many rows, and that the sink restores them. Returns the reset's output.
pub(super) async fn assert_undone<P: TestDatabase>(
    pipeline: &TestPipeline<P>,
    to: i64,
    deleted: i64,
) -> String {
    let ids = || pipeline.schema.texts("SELECT concat(id, '') FROM t ORDER BY id");
    let before = ids().await;
    let output = run_in(pipeline, &format!("reset % --to {to} --delete-rows --reason test")).await;
    let warnings = output.err.clone();
    let output = output.assert_success() + &warnings;
    assert!(output.contains(&format!("t: deleted {deleted} row")), "{output}");
    assert_eq!(pipeline.schema.count("t").await + deleted, before.len() as i64);
    pipeline.run_until_end().await;
    assert_eq!(ids().await, before);
    output
}

async fn rows_of_another_group_are_kept<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>().await;
    pipeline.sink_lines = mapping("1");
    let other = pipeline.config().replace("group = \"", "group = \"other-");
    pipeline.sink_lines = mapping("0");
    load(&pipeline, 0..20).await;
    run(&other, "run --until-end").await.assert_success();
    assert_refused(&pipeline, 10, &["10 rows of", "@19: consumer group \"other-"]).await;
    // The records show it too, as they must for a group with another offsets table.
    pipeline.schema.execute("UPDATE kafka_offsets SET sink = NULL WHERE consumer_group LIKE 'other-%'").await;
    assert_refused(&pipeline, 10, &["would delete 10 rows, and 5 rows", "more rows for the record"]).await;
}

async fn rows_of_a_former_pipeline_are_kept<P: TestDatabase>() {
    let pipeline = pipeline::<P>().await;
    pipeline
        .schema
        .execute("INSERT INTO t VALUES (100, 0, 0, 7), (101, 0, 0, 10), (102, 0, 0, 5000), (103, 0, 1, 9)")
        .await;
    load(&pipeline, 0..10).await;
    assert_refused(&pipeline, 5, &["would delete 6 rows, and 1 row", "@7: the table has more rows"]).await;
    let output = assert_undone(&pipeline, 8, 2).await;
    assert!(output.contains("keeps 2 rows") && !output.contains("retention"), "{output}");
}

async fn corrections_of_dead_letters_are_kept<P: TestDatabase>() {
    let pipeline = pipeline::<P>().await;
    let values = [r#"{"id":"0 EUR","kind":0}"#, r#"{"id":1,"kind":1,"note":"n"}"#];
    pipeline
        .kafka
        .produce(&pipeline.topic, values.map(|value| Record::to(0).header("h", Some(b"x")).value(value)))
        .await;
    load(&pipeline, 2..4).await;
    let corrected = r#"'{"id":0,"kind":0}'"#;
    let corrected =
        if P::KIND == "sqlite" { format!("CAST({corrected} AS blob)") } else { corrected.to_owned() };
    pipeline
        .schema
        .execute(&format!(
            "UPDATE oncesink_dead_letters SET record_value = {corrected} WHERE record_offset = 0"
        ))
        .await;
    assert_refused(&pipeline, 0, &["1 row of oncesink_dead_letters", "@0: a corrected dead letter"]).await;
    pipeline.schema.execute("ALTER TABLE t ADD COLUMN note text").await;
    run_in(&pipeline, "dead-letters replay").await.assert_success();
    assert_refused(&pipeline, 0, &["and 1 row", "@0: written from a corrected dead letter"]).await;
    // The second dead letter was replayed as it is in Kafka.
    assert_undone(&pipeline, 1, 3).await;
    run_in(&pipeline, "dead-letters delete --status replayed --reason cleanup").await.assert_success();
    assert_refused(&pipeline, 0, &["dead letters in this range were deleted"]).await;
    assert_undone(&pipeline, 2, 2).await;
}

async fn rows_of_an_earlier_topic_are_kept<P: TestDatabase>() {
    let pipeline = pipeline::<P>().await;
    load(&pipeline, 0..5).await;
    pipeline.kafka.delete_topic(&pipeline.topic).await;
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[]).await;
    pipeline.kafka.produce(&pipeline.topic, records(10..15)).await;
    assert_refused(&pipeline, 0, &["and 5 rows", "the topic was recreated"]).await;
    // Each old row now has the offset of exactly one new record.
    run_in(&pipeline, "reset % --to latest --reason recreated").await.assert_success();
    load(&pipeline, 15..18).await;
    assert_refused(&pipeline, 0, &["would delete 8 rows, and 5 rows", "did not write the record"]).await;
    assert_undone(&pipeline, 5, 3).await;
}

async fn rows_that_a_foreign_key_would_delete_are_kept<P: TestDatabase>() {
    let mut pipeline = pipeline::<P>().await;
    let child = "CREATE TABLE child (id integer, source varchar(249), p integer, o bigint,
                                     FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)";
    pipeline.schema.execute(child).await;
    let second = "table = 'child', columns = { source = 'topic', p = 'partition', o = 'offset' }";
    pipeline.sink_lines = pipeline.sink_lines.replace("mode = 'skip'", second);
    load(&pipeline, 0..5).await;
    pipeline.schema.execute("INSERT INTO child (id) VALUES (2), (2)").await;
    assert_refused(&pipeline, 1, &["2 rows of", "child through a foreign key"]).await;
    assert_undone(&pipeline, 3, 2).await;
    assert_eq!(pipeline.schema.count("child").await, 7);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_from_before_a_takeover_and_at_skipped_offsets_are_kept() {
    let mut pipeline = pipeline::<Schema>().await;
    let former = format!("former-{}", pipeline.topic);
    pipeline.kafka.produce(&pipeline.topic, records(0..3)).await;
    pipeline.kafka.commit_offsets(&former, &pipeline.topic, &[(0, 3)]).await;
    pipeline.schema.execute("INSERT INTO t VALUES (1, 1, 0, 1), (2, 0, 0, 2)").await;
    pipeline.sink_lines += &format!("\nstart = 'group:{former}'");
    load(&pipeline, 3..5).await;
    assert_refused(&pipeline, 0, &["and 2 rows", "@2: this consumer group did not write"]).await;

    pipeline.kafka.produce(&pipeline.topic, records(5..6)).await;
    run_in(&pipeline, "reset % --to latest --reason skipped").await.assert_success();
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value("not JSON")]).await;
    load(&pipeline, 7..9).await;
    pipeline.schema.execute("INSERT INTO t VALUES (5, 1, 0, 5), (6, 0, 0, 6)").await;
    assert_refused(
        &pipeline,
        3,
        &["would delete 6 rows, and 2 rows", "@6: this consumer group did not write"],
    )
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_the_current_configuration_does_not_produce_are_kept() {
    let mut pipeline = pipeline::<Sqlite>().await;
    load(&pipeline, 0..6).await;
    pipeline.sink_lines = mapping("0");
    assert_refused(&pipeline, 0, &["and 3 rows", "@5: the table has more rows"]).await;
    pipeline.sink_lines = mapping("[0, 1]").replace("p = ", "kind = 'value', p = ");
    assert_refused(&pipeline, 0, &["and 6 rows", "rejects the record"]).await;
    // Changing the values is what the command is for.
    pipeline.sink_lines = mapping("[0, 1]").replace("p = ", "kind = { constant = 7 }, p = ");
    assert_undone(&pipeline, 2, 4).await;
    assert_eq!(pipeline.schema.number("SELECT count(*) FROM t WHERE kind = 7").await, 4);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn gaps_from_transactions_are_an_obstacle_only_if_they_have_rows() {
    let pipeline = pipeline::<Sqlite>().await;
    pipeline.kafka.produce_aborted(&pipeline.topic, records(0..3)).await;
    pipeline.kafka.produce_committed(&pipeline.topic, records(3..6)).await;
    pipeline.kafka.wait_decided(&pipeline.topic).await;
    pipeline.run_until_end().await;
    assert_undone(&pipeline, 0, 3).await;
    pipeline.schema.execute("INSERT INTO t VALUES (1, 1, 0, 1)").await;
    assert_refused(&pipeline, 0, &["and 1 row", "@1: Kafka has no committed record"]).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_range_near_the_limit_of_retention_gets_a_warning() {
    let mut pipeline = pipeline::<Sqlite>().await;
    pipeline.topic += "_week";
    pipeline
        .kafka
        .create_topic(&pipeline.topic, 1, &[("retention.ms", &(168 * 3_600_000).to_string())])
        .await;
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    pipeline
        .kafka
        .produce(&pipeline.topic, records(0..10).map(|record| record.timestamp(now - 160 * 3_600_000)))
        .await;
    load(&pipeline, 10..20).await;
    let warns = async |to: &str| {
        let line = format!("reset % --to {to} --delete-rows --dry-run --json");
        run_in(&pipeline, &line).await.assert_success().contains("retention removes next")
    };
    assert_eq!((warns("9").await, warns("10").await), (true, false));
    pipeline.kafka.delete_records(&pipeline.topic, 0, 12).await;
    assert!(warns("earliest").await);
    assert_eq!(assert_undone(&pipeline, 12, 8).await.matches("Warning: in 1 partition").count(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_group_that_a_rebuild_retired_is_not_an_obstacle() {
    let pipeline = pipeline::<Schema>().await;
    load(&pipeline, 0..5).await;
    let rebuilt = pipeline.config().replace("group = \"", "group = \"v2-");
    pipeline.schema.execute("CREATE TABLE t2 (LIKE t)").await;
    run(&rebuilt.replace("'t'", "'t2'"), "run --until-end").await.assert_success();
    pipeline.schema.execute("ALTER TABLE t RENAME TO t1; ALTER TABLE t2 RENAME TO t").await;
    run(&rebuilt, &format!("reset {} --to stored --reason swapped", pipeline.topic)).await.assert_success();
    run(&rebuilt, &format!("reset {} --to 2 --delete-rows --reason test", pipeline.topic))
        .await
        .assert_success();
    assert_eq!((pipeline.schema.count("t").await, pipeline.schema.count("t1").await), (2, 5));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_of_compacted_records_are_kept_after_compaction_is_switched_off() {
    let mut pipeline = pipeline::<Sqlite>().await;
    pipeline.topic += "_compacted";
    let settings = [("cleanup.policy", "compact"), ("segment.ms", "100"), ("min.cleanable.dirty.ratio", "0")];
    pipeline.kafka.create_topic(&pipeline.topic, 1, &settings).await;
    load(&pipeline, 0..5).await;
    assert_refused(&pipeline, 0, &["the topic is compacted", "5 rows"]).await;
    pipeline.kafka.produce(&pipeline.topic, records(5..6).map(|record| record.key("0"))).await;
    // The cleaner leaves the active segment alone, and only a new record begins another one.
    let first_offset = async || {
        pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key("filler").value(r#"{"kind":2}"#)]).await;
        pipeline.kafka.read_committed(&pipeline.topic).await[0].offset
    };
    eventually_within(TIMEOUT, first_offset, |offset| *offset == 1).await;
    pipeline.kafka.clear_topic_config(&pipeline.topic).await;
    pipeline.run_until_end().await;
    assert_refused(&pipeline, 0, &["would delete 6 rows, and 1 row", "@0: Kafka has no committed record"])
        .await;
    assert_undone(&pipeline, 1, 5).await;
}

/// Uses SQLite, which has no idle timeout. On a busy machine, an unoptimized build can exceed that of a server
/// while it reads the rows of one window. `scripts/bounds reset` runs the optimized build on Postgres.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_long_range_is_checked_to_its_end() {
    let pipeline = pipeline::<Sqlite>().await;
    for start in (0..300_000).step_by(50_000) {
        pipeline.kafka.produce(&pipeline.topic, records(start..start + 50_000)).await;
    }
    pipeline.run_until_end().await;
    pipeline
        .schema
        .execute("INSERT INTO t VALUES (-1, 0, 0, 249999), (-2, 0, 0, 250000), (-3, 0, 0, 299999)")
        .await;
    assert_refused(&pipeline, 0, &["would delete 300003 rows, and 3 rows"]).await;
    pipeline.schema.execute("DELETE FROM t WHERE id < 0").await;
    assert_undone(&pipeline, 1, 299_999).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_offset_stays_if_a_trigger_prevents_the_deletion() {
    let pipeline = pipeline::<Sqlite>().await;
    load(&pipeline, 0..5).await;
    pipeline
        .schema
        .execute("CREATE TRIGGER keep BEFORE DELETE ON t WHEN OLD.id = 3 BEGIN SELECT RAISE(IGNORE); END")
        .await;
    run_in(&pipeline, "reset % --to 0 --delete-rows --reason test")
        .await
        .assert_failure(1, "the deletion affected 4");
    assert_eq!((pipeline.stored_offset(0).await, pipeline.schema.count("t").await), (5, 5));
}
