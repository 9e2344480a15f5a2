//! The key by which records find their rows never changes unasked, whether the sink runs or is stopped.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Process;

use super::rows;
use crate::harness::{CommandOutput, TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_new_primary_key_blocks_its_topic_while_the_old_key_is_unique,
    #[slow_on(mysql, sqlite)]
    a_running_sink_adopts_a_new_primary_key_that_the_records_name,
    #[slow_on(mysql, sqlite)]
    a_mapping_with_a_key_ignores_a_new_primary_key,
    #[ignore = "slow"]
    a_stopped_sink_waits_until_the_option_key_decides,
    #[ignore = "slow"]
    removing_the_option_key_stops_only_if_it_changes_the_key,
    #[ignore = "slow"]
    a_record_that_does_not_name_the_new_key_is_never_skipped,
    #[ignore = "slow"]
    records_that_name_the_new_key_continue_if_the_old_one_is_not_unique,
    #[ignore = "slow"]
    restoring_the_primary_key_ends_the_stop,
    #[ignore = "slow"]
    only_a_reset_to_earliest_of_an_empty_table_accepts_a_new_key,
    #[ignore = "slow"]
    a_reset_of_a_filled_table_keeps_the_doubt_about_plain_keys,
    #[slow_on(mysql, sqlite)]
    a_reset_accepts_the_key_of_an_empty_table_beside_a_filled_one,
    #[slow_on(mysql, sqlite)]
    the_first_start_records_the_current_key_once,
    #[ignore = "slow"]
    a_new_topic_adopts_a_new_primary_key_only_after_an_earlier_one,
    #[ignore = "slow"]
    a_replay_and_a_repair_do_not_use_a_new_primary_key,
);

const CHANGED: &str = "has changed from (nr) to (id)";
const TABLE: &str = "CREATE TABLE t (id integer NOT NULL DEFAULT 0, nr integer PRIMARY KEY);
                     INSERT INTO t VALUES (1, 2), (2, 3), (3, 4)";
const ALL_ROWS: [&str; 3] = ["1 2", "2 3", "3 4"];
/// The rows after a tombstone with the key 2, if that is the column `nr` and if it is the column `id`.
const WITHOUT_NR_2: [&str; 2] = ["2 3", "3 4"];
const WITHOUT_ID_2: [&str; 2] = ["1 2", "3 4"];

/// Starts a sink, and waits for a row of its first topic. The second topic fills `t`, and has no records yet.
/// No writer has therefore read that table.
async fn start<P: TestDatabase>(key: &str) -> (TestPipeline<P>, String, Process) {
    let mut pipeline = TestPipeline::<P>::create("primary_key", 1).await;
    let topic = pipeline.kafka.topic("keyed", 1).await;
    pipeline.more_topics = format!(", {topic:?}");
    pipeline.sink_lines = format!(
        "writers = 1\ninto_rows = 'accept'
         tables.{topic:?} = {{ table = 't', mode = 'upsert', delete = 'tombstone' {key} }}"
    );
    pipeline.schema.execute(TABLE).await;

    pipeline.produce(1).await;
    let sink = pipeline.run();
    pipeline.wait_for_all_rows().await;
    (pipeline, topic, sink)
}

/// Changes the keys of `t`. No column changes, so only the indexes show the migration.
async fn change_keys<P: TestDatabase>(database: &P, primary: &str, unique: Option<&str>) {
    let unique = unique.map(|column| format!("UNIQUE ({column})"));
    let added = unique.as_ref().map(|index| format!(", ADD {index}")).unwrap_or_default();
    let declared = unique.map(|index| format!(", {index}")).unwrap_or_default();
    let sql = match P::KIND {
        "postgres" => format!("ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY ({primary}){added}"),
        "mysql" => format!("ALTER TABLE t DROP PRIMARY KEY, ADD PRIMARY KEY ({primary}){added}"),
        _ => format!(
            "BEGIN IMMEDIATE;
             CREATE TABLE u (id integer NOT NULL DEFAULT 0, nr integer NOT NULL, PRIMARY KEY ({primary}){declared});
             INSERT INTO u SELECT * FROM t; DROP TABLE t; ALTER TABLE u RENAME TO t; COMMIT"
        ),
    };
    database.execute(&sql).await;
}

async fn wait_for_keyed_rows<P: TestDatabase>(database: &P, expected: &[&str]) {
    eventually_within(TIMEOUT, || rows(database), |rows| rows.len() == expected.len()).await;
    assert_eq!(rows(database).await, expected);
}

async fn a_new_primary_key_blocks_its_topic_while_the_old_key_is_unique<P: TestDatabase>() {
    let (mut pipeline, topic, sink) = start::<P>("").await;
    change_keys(&pipeline.schema, "id", Some("nr")).await;
    pipeline.kafka.produce(&topic, [Record::to(0).key("2")]).await;

    let is_blocked = || sink.text().contains(CHANGED);
    let observe = async || (is_blocked(), pipeline.schema.count("t").await);
    eventually_within(TIMEOUT, observe, |(is_blocked, rows)| *is_blocked || *rows < 3).await;
    pipeline.produce(1).await;
    pipeline.wait_for_all_rows().await;
    assert_eq!(rows(&pipeline.schema).await, ALL_ROWS);
    assert!(sink.is_running() && sink.text().contains("the records are waiting"), "{}", sink.text());

    change_keys(&pipeline.schema, "nr", None).await;
    wait_for_keyed_rows(&pipeline.schema, &WITHOUT_NR_2).await;
}

async fn a_running_sink_adopts_a_new_primary_key_that_the_records_name<P: TestDatabase>() {
    let (pipeline, topic, sink) = start::<P>("").await;
    pipeline.kafka.produce(&topic, [Record::to(0).key(r#"{"nr":4}"#)]).await;
    wait_for_keyed_rows(&pipeline.schema, &["1 2", "2 3"]).await;

    change_keys(&pipeline.schema, "id", None).await;
    pipeline.kafka.produce(&topic, [Record::to(0).key(r#"{"id":2}"#)]).await;
    wait_for_keyed_rows(&pipeline.schema, &["1 2"]).await;
    assert!(!sink.text().contains(CHANGED), "{}", sink.text());
}

async fn a_mapping_with_a_key_ignores_a_new_primary_key<P: TestDatabase>() {
    let (pipeline, topic, sink) = start::<P>(", key = ['nr']").await;
    change_keys(&pipeline.schema, "id", Some("nr")).await;
    pipeline.kafka.produce(&topic, [Record::to(0).key("2")]).await;

    wait_for_keyed_rows(&pipeline.schema, &WITHOUT_NR_2).await;
    assert!(!sink.text().contains(CHANGED), "{}", sink.text());
}

const DELETES: &str = "delete = 'tombstone'";
const FROM_VALUE: &str = "key_from = 'value', delete = 'none'";

fn configure<P>(pipeline: &mut TestPipeline<P>, options: &str) {
    pipeline.sink_lines =
        format!("on_bad_record = 'skip'\ntable = {{ table = 't', mode = 'upsert', {options} }}");
}

/// Returns a stopped sink that has run once on the table `t`.
async fn stopped<P: TestDatabase>(options: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("primary_key", 1).await;
    pipeline.schema.execute(TABLE).await;
    configure(&mut pipeline, options);
    pipeline.run_until_end().await;
    pipeline
}

async fn send<P>(pipeline: &TestPipeline<P>, record: Record) {
    pipeline.kafka.produce(&pipeline.topic, [record]).await;
}

fn tombstone(key: &str) -> Record {
    Record::to(0).key(key)
}

fn assert_fails(output: CommandOutput, expected: &str) -> String {
    let text = format!("{}\n{}", output.out, output.err);
    assert!(output.code != 0 && text.contains(expected), "exit {}, expected {expected}: {text}", output.code);
    text
}

/// Asserts that `check` and `run` report the change, and that no row changes. Returns the output of `check`.
async fn assert_stops<P: TestDatabase>(pipeline: &TestPipeline<P>, change: &str) -> String {
    let before = rows(&pipeline.schema).await;
    let text = assert_fails(pipeline.cli("check").await, change);
    assert_fails(pipeline.cli("run --until-end").await, change);

    assert_eq!(rows(&pipeline.schema).await, before);
    text
}

/// Sets the option that a message advises for records that carry the `old key` or the `new one`.
fn follow_advice<P>(pipeline: &mut TestPipeline<P>, message: &str, carried: &str) {
    let advice = message.split_once(&format!("{carried}, set ")).unwrap().1;
    configure(pipeline, &format!("{DELETES}, {}", advice.split_inclusive(']').next().unwrap()));
}

async fn a_stopped_sink_waits_until_the_option_key_decides<P: TestDatabase>() {
    for (carried, expected) in [("old key", WITHOUT_NR_2), ("new one", WITHOUT_ID_2)] {
        let mut pipeline = stopped::<P>(DELETES).await;
        change_keys(&pipeline.schema, "id", Some("nr")).await;
        send(&pipeline, tombstone("2")).await;

        let message = assert_stops(&pipeline, "The old key is still unique").await;
        follow_advice(&mut pipeline, &message, carried);
        pipeline.cli("check").await.assert_success();
        pipeline.run_until_end().await;
        assert_eq!(rows(&pipeline.schema).await, expected);
    }
}

async fn removing_the_option_key_stops_only_if_it_changes_the_key<P: TestDatabase>() {
    let mut pipeline = stopped::<P>(&format!("{DELETES}, key = ['nr']")).await;
    change_keys(&pipeline.schema, "id", Some("nr")).await;
    send(&pipeline, tombstone("2")).await;
    configure(&mut pipeline, DELETES);
    let message = assert_stops(&pipeline, CHANGED).await;

    follow_advice(&mut pipeline, &message, "new one");
    pipeline.run_until_end().await;
    configure(&mut pipeline, DELETES);
    send(&pipeline, tombstone("3")).await;
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline.schema).await, ["1 2"]);
}

async fn a_record_that_does_not_name_the_new_key_is_never_skipped<P: TestDatabase>() {
    for (options, record) in [
        (DELETES, tombstone(r#"{"nr":2}"#)),
        (DELETES, tombstone("2").value(r#"{"id":1,"nr":2}"#)),
        (FROM_VALUE, Record::to(0).value(r#"{"nr":2}"#)),
    ] {
        let pipeline = stopped::<P>(options).await;
        change_keys(&pipeline.schema, "id", None).await;
        send(&pipeline, record).await;
        assert_stops(&pipeline, CHANGED).await;
    }

    // The doubt outlasts a restart, and records that do name the new key.
    let mut pipeline = stopped::<P>(DELETES).await;
    change_keys(&pipeline.schema, "id", None).await;
    send(&pipeline, tombstone(r#"{"id":9}"#)).await;
    pipeline.run_until_end().await;
    send(&pipeline, tombstone("2")).await;
    let message = assert_stops(&pipeline, CHANGED).await;

    assert!(message.contains("and give it a unique index"), "{message}");
    pipeline.schema.execute("CREATE UNIQUE INDEX by_nr ON t (nr)").await;
    follow_advice(&mut pipeline, &message, "old key");
    pipeline.cli("resume @").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline.schema).await, WITHOUT_NR_2);
}

async fn records_that_name_the_new_key_continue_if_the_old_one_is_not_unique<P: TestDatabase>() {
    let row = r#"{"id":2,"nr":4}"#;
    for (options, primary, record, expected) in [
        (DELETES, "id", tombstone(r#"{"id":2}"#), &WITHOUT_ID_2[..]),
        (DELETES, "id, nr", tombstone(r#"{"id":2,"nr":3}"#), &WITHOUT_ID_2),
        (DELETES, "id", tombstone("2").value(row), &["1 2", "2 4", "3 4"]),
        (FROM_VALUE, "id", Record::to(0).value(row), &["1 2", "2 4", "3 4"]),
    ] {
        let pipeline = stopped::<P>(options).await;
        change_keys(&pipeline.schema, primary, None).await;
        send(&pipeline, record).await;

        pipeline.cli("check").await.assert_success();
        pipeline.run_until_end().await;
        assert_eq!(rows(&pipeline.schema).await, expected, "{options}, {primary}");
    }
}

async fn restoring_the_primary_key_ends_the_stop<P: TestDatabase>() {
    let pipeline = stopped::<P>(DELETES).await;
    change_keys(&pipeline.schema, "id", None).await;
    send(&pipeline, tombstone("2")).await;
    assert_stops(&pipeline, CHANGED).await;

    change_keys(&pipeline.schema, "nr", None).await;
    pipeline.cli("resume @").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline.schema).await, WITHOUT_NR_2);
}

async fn only_a_reset_to_earliest_of_an_empty_table_accepts_a_new_key<P: TestDatabase>() {
    let pipeline = stopped::<P>(DELETES).await;
    // A reset before the change does not accept it in advance.
    pipeline.cli("reset @ --to earliest --reason test").await.assert_success();
    change_keys(&pipeline.schema, "id", Some("nr")).await;
    send(&pipeline, tombstone("2")).await;

    let output = pipeline.cli("reset @ --to earliest --reason test").await;
    assert!(output.code == 0 && output.err.contains(CHANGED), "{}", output.err);
    assert_stops(&pipeline, CHANGED).await;

    pipeline.schema.execute("DELETE FROM t").await;
    for position in ["earliest --dry-run", "stored", "latest"] {
        pipeline.cli(&format!("reset @ --to {position} --reason test")).await.assert_success();
        assert_fails(pipeline.cli("check").await, CHANGED);
    }

    pipeline.cli("reset @ --to earliest --reason test").await.assert_success();
    pipeline.schema.execute("INSERT INTO t VALUES (1, 2), (2, 3), (3, 4)").await;
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline.schema).await, WITHOUT_ID_2);
}

async fn a_reset_of_a_filled_table_keeps_the_doubt_about_plain_keys<P: TestDatabase>() {
    let pipeline = stopped::<P>(DELETES).await;
    change_keys(&pipeline.schema, "id", None).await;
    send(&pipeline, tombstone("2")).await;

    // The second reset follows a start, which has recorded the new key with its doubt.
    for _ in 0..2 {
        pipeline.cli("reset @ --to earliest --reason test").await.assert_success();
        assert_stops(&pipeline, CHANGED).await;
    }
}

async fn a_reset_accepts_the_key_of_an_empty_table_beside_a_filled_one<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("primary_key", 1).await;
    let other = "CREATE TABLE other (id integer PRIMARY KEY); INSERT INTO other VALUES (1), (2)";
    pipeline.schema.execute(&format!("{TABLE}; {other}")).await;
    let mapping = |table| format!("{{ table = '{table}', mode = 'upsert', {DELETES} }}");
    pipeline.sink_lines = format!("table = [{}, {}]", mapping("t"), mapping("other"));
    pipeline.run_until_end().await;

    change_keys(&pipeline.schema, "id", Some("nr")).await;
    pipeline.schema.execute("DELETE FROM t").await;
    send(&pipeline, tombstone("2")).await;
    pipeline.cli("reset @ --to earliest --reason test").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("other").await, 1);
}

async fn the_first_start_records_the_current_key_once<P: TestDatabase>() {
    const EVENTS: &str = "oncesink_events WHERE kind = 'table_keys'";
    // Format version 6 differs only in that it lacks these events.
    let pipeline = stopped::<P>(DELETES).await;
    pipeline.schema.execute(&format!("DELETE FROM {EVENTS}")).await;
    change_keys(&pipeline.schema, "id", Some("nr")).await;
    send(&pipeline, tombstone("2")).await;

    pipeline.cli("check").await.assert_success();
    assert_eq!(pipeline.schema.count(EVENTS).await, 0);
    pipeline.run_until_end().await;
    pipeline.run_until_end().await;

    assert_eq!(rows(&pipeline.schema).await, WITHOUT_ID_2);
    let reasons = pipeline.schema.texts(&format!("SELECT reason FROM {EVENTS}")).await;
    assert!(matches!(&reasons[..], [only] if only.ends_with(r#"t","inferred":["id"]}"#)), "{reasons:?}");
}

async fn a_new_topic_adopts_a_new_primary_key_only_after_an_earlier_one<P: TestDatabase>() {
    let mut pipeline = stopped::<P>(DELETES).await;
    change_keys(&pipeline.schema, "id", Some("nr")).await;

    let topic = pipeline.kafka.topic("later", 1).await;
    pipeline.kafka.produce(&topic, [tombstone("2")]).await;
    let add_topic = |pipeline: &mut TestPipeline<P>| {
        pipeline.more_topics = format!(", {topic:?}");
        pipeline.sink_lines += &format!("\ntables.{topic:?} = {{ table = 't', mode = 'upsert', {DELETES} }}");
    };

    configure(&mut pipeline, &format!("{DELETES}, key = ['nr']"));
    add_topic(&mut pipeline);
    assert_stops(&pipeline, CHANGED).await;

    pipeline.more_topics.clear();
    configure(&mut pipeline, &format!("{DELETES}, key = ['id']"));
    pipeline.run_until_end().await;
    add_topic(&mut pipeline);
    pipeline.run_until_end().await;
    assert_eq!(rows(&pipeline.schema).await, WITHOUT_ID_2);
}

async fn a_replay_and_a_repair_do_not_use_a_new_primary_key<P: TestDatabase>() {
    let mut pipeline = stopped::<P>(DELETES).await;
    pipeline.sink_lines = pipeline.sink_lines.replace("skip", "dead-letter");
    send(&pipeline, tombstone("3").value(r#"{"extra":1}"#)).await;
    send(&pipeline, tombstone("2")).await;
    pipeline.run_until_end().await;

    change_keys(&pipeline.schema, "id", Some("nr")).await;
    configure(&mut pipeline, &format!("{DELETES}, exclude = ['extra']"));
    assert_fails(pipeline.cli("dead-letters replay @").await, CHANGED);
    assert_fails(pipeline.cli("verify --repair --reason test").await, CHANGED);
    assert_eq!(rows(&pipeline.schema).await, WITHOUT_NR_2);
}
