//! `reset --delete-rows` keeps every row that the sink did not write or could not write again.

use std::ops::Range;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use serde_json::json;

use super::{run, run_in};
use crate::harness::{Home, PATIENCE, Rig, Sqlite, on_all, on_pooler};

on_all!(
    rows_of_another_group_are_kept,
    rows_of_a_former_pipeline_are_kept,
    corrections_of_dead_letters_are_kept,
    rows_of_an_earlier_topic_are_kept,
    rows_that_a_foreign_key_would_delete_are_kept,
);
on_pooler!(rows_that_a_foreign_key_would_delete_are_kept);

/// Returns the options of a sink that writes these kinds of records to the table `t`, and skips the others.
fn mapping(kinds: &str) -> String {
    format!(
        "into_rows = 'accept'\non_bad_record = 'dead-letter'\n\
         table = [{{ table = 't', when = {{ 'value.kind' = {kinds} }}, columns = {{ p = 'partition', o = 'offset' }} }}, \
         {{ mode = 'skip' }}]"
    )
}

async fn rig<P: Home>() -> Rig<P> {
    let mut rig = Rig::<P>::of("undo_loss", 1).await;
    rig.schema
        .execute("CREATE TABLE t (id integer PRIMARY KEY, kind integer, p smallint, o numeric(15))")
        .await;
    rig.sink_lines = mapping("[0, 1]");
    rig
}

fn records(ids: Range<i64>) -> impl Iterator<Item = Record> {
    ids.map(|id| Record::to(0).key(id.to_string()).value(json!({ "id": id, "kind": id % 2 }).to_string()))
}

async fn load<P: Home>(rig: &Rig<P>, ids: Range<i64>) {
    rig.kafka.produce(&rig.topic, records(ids)).await;
    rig.run_until_end().await;
}

/// Checks that the dry run and the reset both refuse with these words, and that nothing changes.
async fn assert_refused<P: Home>(rig: &Rig<P>, to: i64, words: &[&str]) {
    let state = async || {
        (
            rig.schema.number("SELECT min(last_offset) FROM kafka_offsets").await,
            rig.schema.count("t").await,
            rig.schema.count("oncesink_events").await,
        )
    };
    let before = state().await;
    for flag in ["--dry-run", "--reason=test"] {
        let arguments = ["reset", &rig.topic, "--to", &to.to_string(), "--delete-rows", flag];
        let (code, lines) = rig.command(&arguments).run(PATIENCE).await;
        let text = String::from_iter(lines.iter().map(|line| format!("{}\n", line.text)));
        assert!(
            code == 1 && words.iter().all(|word| text.contains(word)),
            "exit code {code}, expected {words:?}: {text}"
        );
    }
    assert_eq!(state().await, before);
}

/// Checks that the reset deletes this many rows, and that the sink restores them. Returns the reset's output.
async fn assert_undone<P: Home>(rig: &Rig<P>, to: i64, deleted: i64) -> String {
    let ids = || rig.schema.texts("SELECT concat(id, '') FROM t ORDER BY id");
    let before = ids().await;
    let output = run_in(rig, &format!("reset % --to {to} --delete-rows --reason test")).await.done();
    assert!(output.contains(&format!("t: deleted {deleted} row")), "{output}");
    assert_eq!(rig.schema.count("t").await + deleted, before.len() as i64);
    rig.run_until_end().await;
    assert_eq!(ids().await, before);
    output
}

async fn rows_of_another_group_are_kept<P: Home>() {
    let mut rig = rig::<P>().await;
    rig.sink_lines = mapping("1");
    let other = rig.config().replace("group = \"", "group = \"other-");
    rig.sink_lines = mapping("0");
    load(&rig, 0..20).await;
    run(&other, "run --until-end").await.done();
    assert_refused(&rig, 10, &["10 rows of", "@19: consumer group \"other-"]).await;
    // The records show it too, as they must for a group with another offsets table.
    rig.schema.execute("UPDATE kafka_offsets SET sink = NULL WHERE consumer_group LIKE 'other-%'").await;
    assert_refused(&rig, 10, &["would delete 10 rows, and 5 rows", "more rows for the record"]).await;
}

async fn rows_of_a_former_pipeline_are_kept<P: Home>() {
    let rig = rig::<P>().await;
    rig.schema
        .execute("INSERT INTO t VALUES (100, 0, 0, 7), (101, 0, 0, 10), (102, 0, 0, 5000), (103, 0, 1, 9)")
        .await;
    load(&rig, 0..10).await;
    assert_refused(&rig, 5, &["would delete 6 rows, and 1 row", "@7: the table has more rows"]).await;
    let output = assert_undone(&rig, 8, 2).await;
    assert!(output.contains("keeps 2 rows") && !output.contains("retention"), "{output}");
}

async fn corrections_of_dead_letters_are_kept<P: Home>() {
    let rig = rig::<P>().await;
    let values = [r#"{"id":"0 EUR","kind":0}"#, r#"{"id":1,"kind":1,"note":"n"}"#];
    rig.kafka
        .produce(&rig.topic, values.map(|value| Record::to(0).header("h", Some(b"x")).value(value)))
        .await;
    load(&rig, 2..4).await;
    let corrected = r#"'{"id":0,"kind":0}'"#;
    let corrected =
        if P::KIND == "sqlite" { format!("CAST({corrected} AS blob)") } else { corrected.to_owned() };
    rig.schema
        .execute(&format!(
            "UPDATE oncesink_dead_letters SET record_value = {corrected} WHERE record_offset = 0"
        ))
        .await;
    assert_refused(&rig, 0, &["1 row of oncesink_dead_letters", "@0: a corrected dead letter"]).await;
    rig.schema.execute("ALTER TABLE t ADD COLUMN note text").await;
    run_in(&rig, "dead-letters replay").await.done();
    assert_refused(&rig, 0, &["and 1 row", "@0: written from a corrected dead letter"]).await;
    // The second dead letter was replayed as it is in Kafka.
    assert_undone(&rig, 1, 3).await;
    run_in(&rig, "dead-letters delete --status replayed --reason cleanup").await.done();
    assert_refused(&rig, 0, &["dead letters in this range were deleted"]).await;
    assert_undone(&rig, 2, 2).await;
}

async fn rows_of_an_earlier_topic_are_kept<P: Home>() {
    let rig = rig::<P>().await;
    load(&rig, 0..5).await;
    rig.kafka.delete_topic(&rig.topic).await;
    rig.kafka.create_topic(&rig.topic, 1, &[]).await;
    rig.kafka.produce(&rig.topic, records(10..15)).await;
    assert_refused(&rig, 0, &["and 5 rows", "the topic was recreated"]).await;
    // Each old row now has the offset of exactly one new record.
    run_in(&rig, "reset % --to latest --reason recreated").await.done();
    load(&rig, 15..18).await;
    assert_refused(&rig, 0, &["would delete 8 rows, and 5 rows", "did not write the record"]).await;
    assert_undone(&rig, 5, 3).await;
}

async fn rows_that_a_foreign_key_would_delete_are_kept<P: Home>() {
    let mut rig = rig::<P>().await;
    let child = "CREATE TABLE child (id integer, source varchar(249), p integer, o bigint,
                                     FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)";
    rig.schema.execute(child).await;
    let second = "table = 'child', columns = { source = 'topic', p = 'partition', o = 'offset' }";
    rig.sink_lines = rig.sink_lines.replace("mode = 'skip'", second);
    load(&rig, 0..5).await;
    rig.schema.execute("INSERT INTO child (id) VALUES (2), (2)").await;
    assert_refused(&rig, 1, &["2 rows of", "child through a foreign key"]).await;
    assert_undone(&rig, 3, 2).await;
    assert_eq!(rig.schema.count("child").await, 7);
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_from_before_a_takeover_and_at_skipped_offsets_are_kept() {
    let mut rig = rig::<Schema>().await;
    let former = format!("former-{}", rig.topic);
    rig.kafka.produce(&rig.topic, records(0..3)).await;
    rig.kafka.commit_offsets(&former, &rig.topic, &[(0, 3)]).await;
    rig.schema.execute("INSERT INTO t VALUES (1, 1, 0, 1), (2, 0, 0, 2)").await;
    rig.sink_lines += &format!("\nstart = 'group:{former}'");
    load(&rig, 3..5).await;
    assert_refused(&rig, 0, &["and 2 rows", "@2: this consumer group did not write"]).await;

    rig.kafka.produce(&rig.topic, records(5..6)).await;
    run_in(&rig, "reset % --to latest --reason skipped").await.done();
    rig.kafka.produce(&rig.topic, [Record::to(0).value("not JSON")]).await;
    load(&rig, 7..9).await;
    rig.schema.execute("INSERT INTO t VALUES (5, 1, 0, 5), (6, 0, 0, 6)").await;
    assert_refused(&rig, 3, &["would delete 6 rows, and 2 rows", "@6: this consumer group did not write"])
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_the_current_configuration_does_not_produce_are_kept() {
    let mut rig = rig::<Sqlite>().await;
    load(&rig, 0..6).await;
    rig.sink_lines = mapping("0");
    assert_refused(&rig, 0, &["and 3 rows", "@5: the table has more rows"]).await;
    rig.sink_lines = mapping("[0, 1]").replace("p = ", "kind = 'value', p = ");
    assert_refused(&rig, 0, &["and 6 rows", "rejects the record"]).await;
    // Changing the values is what the command is for.
    rig.sink_lines = mapping("[0, 1]").replace("p = ", "kind = { constant = 7 }, p = ");
    assert_undone(&rig, 2, 4).await;
    assert_eq!(rig.schema.number("SELECT count(*) FROM t WHERE kind = 7").await, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn gaps_from_transactions_are_an_obstacle_only_if_they_have_rows() {
    let rig = rig::<Sqlite>().await;
    rig.kafka.produce_aborted(&rig.topic, records(0..3)).await;
    rig.kafka.produce_committed(&rig.topic, records(3..6)).await;
    rig.kafka.wait_decided(&rig.topic).await;
    rig.run_until_end().await;
    assert_undone(&rig, 0, 3).await;
    rig.schema.execute("INSERT INTO t VALUES (1, 1, 0, 1)").await;
    assert_refused(&rig, 0, &["and 1 row", "@1: Kafka has no committed record"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_range_near_the_limit_of_retention_gets_a_warning() {
    let mut rig = rig::<Sqlite>().await;
    rig.topic += "_week";
    rig.kafka.create_topic(&rig.topic, 1, &[("retention.ms", &(168 * 3_600_000).to_string())]).await;
    let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as i64;
    rig.kafka.produce(&rig.topic, records(0..10).map(|record| record.timestamp(now - 160 * 3_600_000))).await;
    load(&rig, 10..20).await;
    let warns = async |to: &str| {
        let line = format!("reset % --to {to} --delete-rows --dry-run --json");
        run_in(&rig, &line).await.done().contains("retention removes next")
    };
    assert_eq!((warns("9").await, warns("10").await), (true, false));
    rig.kafka.delete_records(&rig.topic, 0, 12).await;
    assert!(warns("earliest").await);
    assert!(assert_undone(&rig, 12, 8).await.contains("Warning: in 1 partition"));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_group_that_a_rebuild_retired_is_not_an_obstacle() {
    let rig = rig::<Schema>().await;
    load(&rig, 0..5).await;
    let rebuilt = rig.config().replace("group = \"", "group = \"v2-");
    rig.schema.execute("CREATE TABLE t2 (LIKE t)").await;
    run(&rebuilt.replace("'t'", "'t2'"), "run --until-end").await.done();
    rig.schema.execute("ALTER TABLE t RENAME TO t1; ALTER TABLE t2 RENAME TO t").await;
    run(&rebuilt, &format!("reset {} --to stored --reason swapped", rig.topic)).await.done();
    run(&rebuilt, &format!("reset {} --to 2 --delete-rows --reason test", rig.topic)).await.done();
    assert_eq!((rig.schema.count("t").await, rig.schema.count("t1").await), (2, 5));
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_compacted_records_are_kept_after_compaction_is_switched_off() {
    let mut rig = rig::<Sqlite>().await;
    rig.topic += "_compacted";
    let settings = [("cleanup.policy", "compact"), ("segment.ms", "100"), ("min.cleanable.dirty.ratio", "0")];
    rig.kafka.create_topic(&rig.topic, 1, &settings).await;
    load(&rig, 0..5).await;
    assert_refused(&rig, 0, &["the topic is compacted", "5 rows"]).await;
    rig.kafka.produce(&rig.topic, records(5..6).map(|record| record.key("0"))).await;
    // The cleaner leaves the active segment alone, and only a new record begins another one.
    let first_offset = async || {
        rig.kafka.produce(&rig.topic, [Record::to(0).key("filler").value(r#"{"kind":2}"#)]).await;
        rig.kafka.read_committed(&rig.topic).await[0].offset
    };
    eventually_within(PATIENCE, first_offset, |offset| *offset == 1).await;
    rig.kafka.clear_topic_config(&rig.topic).await;
    rig.run_until_end().await;
    assert_refused(&rig, 0, &["would delete 6 rows, and 1 row", "@0: Kafka has no committed record"]).await;
    assert_undone(&rig, 1, 5).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_range_is_checked_to_its_end() {
    let rig = rig::<Schema>().await;
    for start in (0..300_000).step_by(50_000) {
        rig.kafka.produce(&rig.topic, records(start..start + 50_000)).await;
    }
    rig.run_until_end().await;
    rig.schema
        .execute("INSERT INTO t VALUES (-1, 0, 0, 249999), (-2, 0, 0, 250000), (-3, 0, 0, 299999)")
        .await;
    assert_refused(&rig, 0, &["would delete 300003 rows, and 3 rows"]).await;
    rig.schema.execute("DELETE FROM t WHERE id < 0").await;
    assert_undone(&rig, 1, 299_999).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_offset_stays_if_a_trigger_prevents_the_deletion() {
    let rig = rig::<Sqlite>().await;
    load(&rig, 0..5).await;
    rig.schema
        .execute("CREATE TRIGGER keep BEFORE DELETE ON t WHEN OLD.id = 3 BEGIN SELECT RAISE(IGNORE); END")
        .await;
    run_in(&rig, "reset % --to 0 --delete-rows --reason test").await.failed(1, "the deletion affected 4");
    assert_eq!((rig.stored(0).await, rig.schema.count("t").await), (5, 5));
}
