//! A copy that is known to spoil rows does not start, and each way out that its message names works.

use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;
use serde_json::{Value, json};

use super::{REPLICA, event, event_from, pipeline, tombstone};
use crate::harness::{Sqlite, TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[ignore = "slow"]
    a_cascade_between_copies_is_refused_until_something_decides,
    #[ignore = "slow"]
    a_trigger_that_changes_a_copy_is_refused,
    #[ignore = "slow"]
    a_delete_from_mysql_needs_a_decision_about_its_cascade,
);

const PARENT: &str = "CREATE TABLE parent (id integer PRIMARY KEY, n integer);";
const CHILD: &str = "CREATE TABLE child (id integer PRIMARY KEY, n integer,
                         CONSTRAINT owner FOREIGN KEY (n) REFERENCES parent (id) ON DELETE CASCADE);";
const CASCADE: &str = "has an ON DELETE action";

/// Creates a sink that copies every topic `PREFIX.NAME` to the table `NAME`, and these topics.
async fn copy<P: TestDatabase>(ddl: &str, tables: &[&str]) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("spoiled", 1).await;
    pipeline.schema.execute(ddl).await;
    pipeline.more_topics = format!(", '^{}[.].+'", pipeline.topic);
    pipeline.kafka_lines = "'topic.metadata.refresh.interval.ms' = '500'".into();
    pipeline.sink_lines = "table.format = 'debezium'\ntable.table = '${topic[-1]}'\n".into();

    let own_table = format!("DROP TABLE {0}; CREATE TABLE {0} (id integer PRIMARY KEY)", pipeline.topic);
    pipeline.schema.execute(&own_table).await;
    for table in tables {
        add_topic(&pipeline, table).await;
    }
    pipeline
}

async fn add_topic<P: TestDatabase>(pipeline: &TestPipeline<P>, table: &str) {
    pipeline.kafka.create_topic(&format!("{}.{table}", pipeline.topic), 1, &[]).await;
}

async fn send<P: TestDatabase>(pipeline: &TestPipeline<P>, table: &str, record: Record) {
    pipeline.kafka.produce(&format!("{}.{table}", pipeline.topic), [record]).await;
}

async fn wait_for_log(process: &Process, parts: &[&str]) {
    let parts = Vec::from_iter(parts.iter().map(|part| (*part).to_owned()));
    process.wait_for_line(move |line| parts.iter().all(|part| line.text.contains(part)), TIMEOUT).await;
}

async fn shut_down(process: Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}

/// Returns the only failure of `check`, which must contain this text.
async fn refusal<P: TestDatabase>(pipeline: &TestPipeline<P>, expected: &str) -> String {
    let report: Value = serde_json::from_str(&pipeline.cli("check --json").await.out).unwrap();
    let failures =
        Vec::from_iter(report["checks"].as_array().unwrap().iter().filter(|one| one["ok"] == false));
    assert_eq!(failures.len(), 1, "{report:#}");

    let message = failures[0]["says"].as_str().unwrap();
    assert!(message.contains(expected), "{message}");
    message.to_owned()
}

/// Asserts that `check` succeeds with a further option of the mapping.
async fn assert_accepted_with<P: TestDatabase>(pipeline: &mut TestPipeline<P>, option: &str) {
    let before = pipeline.sink_lines.clone();
    pipeline.sink_lines += &format!("table.{option}\n");
    pipeline.cli("check").await.assert_success();
    pipeline.sink_lines = before;
}

/// Returns the option `accept_in_copy` as a message prints it.
fn printed_list(message: &str) -> &str {
    let option = &message[message.find("accept_in_copy = [").expect(message)..];
    &option[..=option.find(']').unwrap()]
}

/// Returns a row trigger `name` with one statement.
fn trigger<P: TestDatabase>(name: &str, when: &str, statement: &str) -> String {
    match P::KIND {
        "postgres" => format!(
            "CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN {statement}; RETURN NEW; END';
             CREATE TRIGGER {name} {when} FOR EACH ROW EXECUTE FUNCTION {name}();"
        ),
        _ => format!("CREATE TRIGGER {name} {when} FOR EACH ROW BEGIN {statement}; END;"),
    }
}

async fn a_cascade_between_copies_is_refused_until_something_decides<P: TestDatabase>() {
    let audit = trigger::<P>("mask", "AFTER INSERT ON parent", "INSERT INTO audit VALUES (1)");
    let ddl = format!("{PARENT} {CHILD} CREATE TABLE audit (n integer); {audit}");
    let mut pipeline = copy::<P>(&ddl, &["parent", "child"]).await;

    let message = refusal(&pipeline, CASCADE).await;
    assert!(message.contains("replica = true"), "{message}");
    assert_eq!(message.contains("masks data: mask on "), P::KIND != "mysql", "{message}");
    pipeline.cli("run --until-end").await.assert_failure(3, CASCADE);

    assert_accepted_with(&mut pipeline, printed_list(&message)).await;
    assert_accepted_with(&mut pipeline, "delete = 'none'").await;
    pipeline.target_options = REPLICA.into();
    pipeline.cli("check").await.assert_success();

    pipeline.target_options.clear();
    match message.split_once("Run: ") {
        Some((_, sql)) => pipeline.schema.execute(sql).await,
        None => return assert_eq!(P::KIND, "sqlite"),
    }
    pipeline.cli("check").await.assert_success();
}

async fn a_trigger_that_changes_a_copy_is_refused<P: TestDatabase>() {
    let ddl = [
        "CREATE TABLE child (id integer PRIMARY KEY, n integer); CREATE TABLE parent_log (n integer);",
        PARENT,
        &trigger::<P>("early", "BEFORE INSERT ON child", "INSERT INTO parent_log VALUES (1)"),
        &trigger::<P>("counts", "AFTER INSERT ON child", "UPDATE parent SET n = n + 1"),
        &trigger::<P>("logs", "AFTER UPDATE ON child", "INSERT INTO parent_log SELECT n FROM parent"),
    ];
    let mut pipeline = copy::<P>(&ddl.concat(), &["parent", "child"]).await;

    let message = refusal(&pipeline, "trigger early runs before").await;
    assert!(
        message.contains("trigger counts writes a copied") && !message.contains("trigger logs"),
        "{message}"
    );
    assert_eq!(message.contains("replica = true"), P::KIND != "mysql", "{message}");
    assert_accepted_with(&mut pipeline, "accept_in_copy = ['early', 'child.counts']").await;
    assert_accepted_with(&mut pipeline, "mode = 'insert'").await;

    pipeline.target_options = REPLICA.into();
    assert_eq!(pipeline.cli("check").await.code == 0, P::KIND != "mysql");
    if P::KIND != "mysql" {
        let before = pipeline.sink_lines.clone();
        pipeline.sink_lines += "table.accept_in_copy = ['early']\n";
        let unkept = refusal(&pipeline, "lists trigger early, but replica mode turns it off").await;
        if let Some((_, sql)) = unkept.split_once("To keep both, run: ") {
            pipeline.schema.execute(sql).await;
            pipeline.cli("check").await.assert_success();
        }
        pipeline.sink_lines = before;
    }

    pipeline.target_options.clear();
    pipeline.schema.execute(message.split_once("Run: ").unwrap().1).await;
    pipeline.cli("check").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn ordinary_objects_and_deliberate_triggers_are_allowed() {
    let ddl = format!(
        "{PARENT} CREATE TABLE local (id integer PRIMARY KEY, n integer REFERENCES parent ON DELETE CASCADE);
         CREATE TABLE child (id integer PRIMARY KEY, n integer UNIQUE REFERENCES parent ON UPDATE CASCADE,
                             m integer REFERENCES local ON DELETE SET NULL);
         {} {} ALTER TABLE child ENABLE ALWAYS TRIGGER always, ENABLE REPLICA TRIGGER mirrored",
        trigger::<Schema>("always", "BEFORE INSERT ON child", "NEW.n := 1"),
        trigger::<Schema>("mirrored", "BEFORE INSERT ON child", "NEW.n := 1"),
    );
    let mut pipeline = copy::<Schema>(&ddl, &["parent", "child"]).await;

    for options in ["", REPLICA] {
        pipeline.target_options = options.into();
        pipeline.cli("check").await.assert_failure(0, "trigger always fires even");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn objects_of_partitions_are_dropped_where_they_are_defined() {
    let ddl = format!(
        "CREATE TABLE parent (id integer PRIMARY KEY) PARTITION BY LIST (id);
         CREATE TABLE parent_1 PARTITION OF parent DEFAULT;
         CREATE TABLE child (id integer PRIMARY KEY, n integer REFERENCES parent ON DELETE SET NULL) PARTITION BY LIST (id);
         CREATE TABLE child_1 PARTITION OF child DEFAULT; {}",
        trigger::<Schema>("early", "BEFORE INSERT ON child", "NEW.n := 1")
    );
    let pipeline = copy::<Schema>(&ddl, &["parent_1", "child_1"]).await;

    let message = refusal(&pipeline, CASCADE).await;
    pipeline.schema.execute(message.split_once("Run: ").unwrap().1).await;
    pipeline.cli("check").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_heir_is_refused_until_it_is_listed_or_has_offsets() {
    let ddl = format!("{PARENT} CREATE TABLE child (PRIMARY KEY (id)) INHERITS (parent)");
    let mut pipeline = copy::<Schema>(&ddl, &["parent", "child"]).await;
    let message = refusal(&pipeline, "it inherits from").await;

    let without_list = pipeline.sink_lines.clone();
    pipeline.sink_lines += &format!("table.{}", printed_list(&message));
    assert!(!pipeline.cli("check").await.assert_success().contains("inherits"));
    pipeline.run_until_end().await;

    pipeline.sink_lines = without_list;
    pipeline.cli("run --until-end").await.assert_failure(0, "it inherits from");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_later_topic_stops_alone() {
    let ddl = format!(
        "{PARENT} {CHILD} CREATE TABLE whole (id integer PRIMARY KEY) PARTITION BY LIST (id);
         CREATE TABLE part PARTITION OF whole DEFAULT"
    );
    let pipeline = copy::<Schema>(&ddl, &["child", "whole"]).await;
    let mut process = pipeline.run();
    send(&pipeline, "child", event(&json!({ "id": 1 }))).await;
    pipeline.wait_for_rows_in("child", 1).await;

    for (table, cause) in [("parent", CASCADE), ("part", "it is a partition of")] {
        add_topic(&pipeline, table).await;
        send(&pipeline, table, event(&json!({ "id": 1 }))).await;
        wait_for_log(&process, &[&format!(".{table} matches but is not read yet"), cause]).await;
    }
    shut_down(process).await;

    // The next start leaves both out too, and reads the parent once the child has no cascade.
    process = pipeline.run();
    send(&pipeline, "child", event(&json!({ "id": 2 }))).await;
    pipeline.wait_for_rows_in("child", 2).await;
    assert_eq!(pipeline.schema.count("parent").await, 0);

    pipeline.schema.execute("ALTER TABLE child DROP CONSTRAINT owner").await;
    pipeline.wait_for_rows_in("parent", 1).await;
    assert_eq!(pipeline.schema.count("part").await, 0);
    shut_down(process).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trigger_that_is_added_later_stops_its_table() {
    let pipeline = copy::<Schema>(PARENT, &["parent"]).await;
    let process = pipeline.run();
    send(&pipeline, "parent", event(&json!({ "id": 1, "n": 0 }))).await;
    pipeline.wait_for_rows_in("parent", 1).await;

    pipeline.schema.execute(&trigger::<Schema>("early", "BEFORE INSERT ON parent", "NEW.n := 1")).await;
    send(&pipeline, "parent", event(&json!({ "id": 2, "n": 0 }))).await;
    wait_for_log(&process, &["trigger early runs before"]).await;

    pipeline.schema.execute("DROP TRIGGER early ON parent").await;
    pipeline.wait_for_rows_in("parent WHERE n = 0", 2).await;
    shut_down(process).await;
}

fn delete_from(connector: &str, id: i32) -> Record {
    let event =
        json!({ "op": "d", "before": { "id": id }, "after": null, "source": { "connector": connector } });
    tombstone(&json!(id)).value(event.to_string())
}

async fn a_delete_from_mysql_needs_a_decision_about_its_cascade<P: TestDatabase>() {
    let mut pipeline = copy::<P>(&format!("{PARENT} {CHILD}"), &["parent", "child"]).await;
    pipeline.target_options = REPLICA.into();
    pipeline.schema.execute("INSERT INTO parent (id) VALUES (1), (2); INSERT INTO child VALUES (1, 1)").await;

    // Another source logs its cascades, and nothing refers to the child.
    send(&pipeline, "parent", delete_from("postgresql", 2)).await;
    send(&pipeline, "child", delete_from("mysql", 1)).await;
    pipeline.run_until_end().await;
    assert_eq!((pipeline.schema.count("parent").await, pipeline.schema.count("child").await), (1, 0));

    pipeline.sink_lines += "on_bad_record = 'skip'\n";
    send(&pipeline, "parent", delete_from("mysql", 1)).await;
    pipeline.cli("run --until-end").await.assert_failure(4, "set source_cascades");
    assert_eq!(pipeline.schema.count("parent").await, 1);

    pipeline.sink_lines += "table.source_cascades = 'logged'";
    pipeline.cli("resume @.parent/0").await.assert_success();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("parent").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_tombstone_of_a_delete_from_mysql_is_bad_too() {
    let mut pipeline = pipeline::<Sqlite>().await;
    pipeline.target_options = REPLICA.into();
    pipeline.sink_lines += "on_bad_record = 'dead-letter'\n";
    let records = [event_from("mysql", &json!({ "id": 1 })), delete_from("mysql", 1), tombstone(&json!(1))];
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    assert_eq!(
        (pipeline.schema.count("t").await, pipeline.schema.count("oncesink_dead_letters").await),
        (1, 2)
    );

    pipeline.sink_lines += "table.source_cascades = 'children-first'";
    pipeline.cli("dead-letters replay --code ambiguous").await.assert_success();
    assert_eq!(pipeline.schema.count("t").await, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deferrable_key_of_the_copy_is_named() {
    let mut pipeline = pipeline::<Schema>().await;
    pipeline.schema.execute("DROP TABLE t; CREATE TABLE t (id integer PRIMARY KEY DEFERRABLE)").await;
    refusal(&pipeline, ".t is deferrable").await;

    pipeline.sink_lines += "table.mode = 'insert'\ntable.accept_in_copy = ['logs']";
    pipeline.cli("check").await.assert_failure(2, "apply only to a copy");
}
