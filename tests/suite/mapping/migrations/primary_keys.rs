//! A running sink does not adopt another primary key in silence.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Process;

use super::rows;
use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    a_new_primary_key_blocks_its_topic_while_the_old_key_is_unique,
    #[slow_on(mysql, sqlite)]
    a_new_primary_key_is_adopted_with_a_warning_if_the_old_key_is_not_unique,
    #[slow_on(mysql, sqlite)]
    a_mapping_with_a_key_ignores_a_new_primary_key,
);

const CHANGED: &str = "has changed from (nr) to (id)";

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
    let table = "CREATE TABLE t (id integer NOT NULL DEFAULT 0, nr integer PRIMARY KEY)";
    pipeline.schema.execute(&format!("{table}; INSERT INTO t VALUES (1, 2), (2, 3), (3, 4)")).await;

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
    assert_eq!(rows(&pipeline.schema).await, ["1 2", "2 3", "3 4"]);
    assert!(sink.is_running() && sink.text().contains("the records are waiting"), "{}", sink.text());

    change_keys(&pipeline.schema, "nr", None).await;
    wait_for_keyed_rows(&pipeline.schema, &["2 3", "3 4"]).await;
}

async fn a_new_primary_key_is_adopted_with_a_warning_if_the_old_key_is_not_unique<P: TestDatabase>() {
    let (pipeline, topic, sink) = start::<P>("").await;
    pipeline.kafka.produce(&topic, [Record::to(0).key("4")]).await;
    wait_for_keyed_rows(&pipeline.schema, &["1 2", "2 3"]).await;

    change_keys(&pipeline.schema, "id", None).await;
    pipeline.kafka.produce(&topic, [Record::to(0).key("2")]).await;
    wait_for_keyed_rows(&pipeline.schema, &["1 2"]).await;
    sink.wait_for_line(|line| line.text.contains(CHANGED), TIMEOUT).await;
    assert_eq!(sink.text().matches("It uses the new key").count(), 1, "{}", sink.text());
}

async fn a_mapping_with_a_key_ignores_a_new_primary_key<P: TestDatabase>() {
    let (pipeline, topic, sink) = start::<P>(", key = ['nr']").await;
    change_keys(&pipeline.schema, "id", Some("nr")).await;
    pipeline.kafka.produce(&topic, [Record::to(0).key("2")]).await;

    wait_for_keyed_rows(&pipeline.schema, &["2 3", "3 4"]).await;
    assert!(!sink.text().contains(CHANGED), "{}", sink.text());
}
