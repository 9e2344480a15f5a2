//! What cannot be compared is named and is never equal, and the rest is still checked.

use oncesink_test_support::Servers;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Launch;

use super::{EQUAL, INSERT, UPSERT, load, numbered, pipeline, succeed, tombstone, verify};
use crate::harness::{Mysql, Sqlite, TIMEOUT, TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    retention_leaves_only_the_older_rows_unverified,
    #[slow_on(mysql, sqlite)]
    custom_sql_is_never_run_and_never_equal
);

async fn retention_leaves_only_the_older_rows_unverified<P: TestDatabase>() {
    let table = "CREATE TABLE t (id integer, n integer, p integer, o bigint)";
    let pipeline =
        pipeline::<P>(1, table, "table = { table = 't', columns = { p = 'partition', o = 'offset' } }").await;
    load(&pipeline, (0..10).map(|id| numbered(0, id, id))).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 4).await;
    let report = verify(&pipeline, "exit 4, unverified 4, retention").await;
    assert!(
        report["tables"][0]["not_verified"][0]["message"].as_str().unwrap().contains("T/0 offsets 0 to 3")
    );

    // The remaining rows match, but the deleted ones cannot be shown to be missing.
    pipeline.schema.execute("DELETE FROM t WHERE id < 4").await;
    verify(&pipeline, "exit 4, retention").await;
    let changes =
        "DELETE FROM t WHERE id = 5; INSERT INTO t VALUES (6, 6, 0, 6); UPDATE t SET n = 0 WHERE id = 7";
    pipeline.schema.execute(changes).await;
    verify(&pipeline, "exit 1, missing 1, extra 1, different 1, retention").await;
}

async fn custom_sql_is_never_run_and_never_equal<P: TestDatabase>() {
    let tables = "CREATE TABLE t (id integer, n integer); CREATE TABLE u (id integer PRIMARY KEY)";
    let lines = "table = [{ table = 't' }, { sql = 'INSERT INTO u VALUES (:id)' }]";
    let pipeline = pipeline::<P>(1, tables, lines).await;
    load(&pipeline, (0..3).map(|id| numbered(0, id, id))).await;
    // Running the statement again would violate the primary key.
    let report = verify(&pipeline, "exit 4, custom_sql").await;
    assert_eq!(report["tables"][0]["result"], "equal");
    pipeline.schema.execute("DELETE FROM t WHERE id = 1").await;
    verify(&pipeline, "exit 1, missing 1, custom_sql").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_several_partitions_write_are_unverified_if_their_order_matters() {
    let pipeline = pipeline::<Schema>(3, "CREATE TABLE t (id integer PRIMARY KEY, n integer)", UPSERT).await;
    load(&pipeline, [numbered(2, 1, 2), numbered(2, 2, 2), numbered(0, 2, 0), numbered(1, 3, 1)]).await;
    load(&pipeline, [numbered(0, 1, 0)]).await;
    verify(&pipeline, "exit 4, unverified 2, partition_order").await;
    pipeline.schema.execute("UPDATE t SET n = 9 WHERE id = 3").await;
    verify(&pipeline, "exit 1, different 1, unverified 2, partition_order").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn offsets_without_records_are_a_limit_only_if_compaction_can_matter() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer); CREATE TABLE u (id integer, n integer)";
    let mut pipeline = pipeline::<Sqlite>(1, table, "table = { table = 'u' }").await;
    let records = |ids: std::ops::Range<i64>| ids.map(|id| numbered(0, id, id));
    pipeline.kafka.produce_aborted(&pipeline.topic, records(0..3)).await;
    pipeline.kafka.produce_committed(&pipeline.topic, records(3..6)).await;
    pipeline.run_until_end().await;
    assert_eq!(verify(&pipeline, EQUAL).await["records"]["replayed"], 3);

    // The markers of a transaction leave the same gaps as the log cleaner does.
    pipeline.topic = format!("{}_compacted", pipeline.topic);
    pipeline.kafka.create_topic(&pipeline.topic, 1, &[("cleanup.policy", "compact")]).await;
    pipeline.kafka.produce_committed(&pipeline.topic, records(0..3).chain([tombstone(0, 1)])).await;
    UPSERT.clone_into(&mut pipeline.sink_lines);
    load(&pipeline, records(3..4)).await;
    verify(&pipeline, EQUAL).await;
    pipeline.schema.execute("INSERT INTO t VALUES (1, 1)").await;
    verify(&pipeline, "exit 1, extra 1").await;
    // An unread record may have replaced the records of a row, but not those of a key that has a tombstone.
    pipeline.kafka.produce(&pipeline.topic, records(7..8)).await;
    pipeline.schema.execute("INSERT INTO t VALUES (7, 7)").await;
    verify(&pipeline, "exit 1, extra 1, unverified 1, compaction").await;

    pipeline.schema.execute("DELETE FROM t WHERE id IN (1, 7)").await;
    pipeline.sink_lines = UPSERT.replace(" }", ", columns = { n = { add = true } } }");
    verify(&pipeline, "exit 4, unverified 4, compaction").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_of_another_sink_or_another_log_are_unverified() {
    let lines = format!("into_rows = 'accept'\n{INSERT}");
    let mut pipeline = pipeline::<Mysql>(1, "CREATE TABLE t (id integer, n integer)", &lines).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    // The group is named after the topic, so this is another sink.
    pipeline.topic = pipeline.kafka.topic("verify_other", 1).await;
    load(&pipeline, [numbered(0, 2, 2), numbered(0, 3, 3)]).await;
    verify(&pipeline, "exit 4, unverified 1, earlier_rows").await;
    pipeline.schema.execute("UPDATE kafka_offsets SET updated_at = updated_at + INTERVAL 1 HOUR").await;
    verify(&pipeline, "exit 4, unverified 1, earlier_rows, shared_table").await;
    pipeline.schema.execute("DELETE FROM t WHERE id < 3").await;
    verify(&pipeline, "exit 1, missing 1, earlier_rows, shared_table").await;

    pipeline.schema.execute("UPDATE kafka_offsets SET topic_id = 'AAAAAAAAAAAAAAAAAAAAAQ'").await;
    verify(&pipeline, "exit 4, unverified 1, other_log, earlier_rows, shared_table, unreadable_log").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_start_that_is_not_recorded_explains_missing_rows() {
    let lines = format!("start = 'latest'\n{INSERT}");
    let pipeline = pipeline::<Sqlite>(1, "CREATE TABLE t (id integer, n integer)", &lines).await;
    load(&pipeline, [numbered(0, 1, 1)]).await;
    load(&pipeline, [numbered(0, 2, 2)]).await;
    verify(&pipeline, EQUAL).await;
    pipeline.schema.execute("DELETE FROM oncesink_events").await;
    verify(&pipeline, "exit 4, unverified 1, unknown_start").await;
    succeed(&pipeline, "reset @ --to earliest --write-again --reason test").await;
    pipeline.schema.execute("DELETE FROM t").await;
    pipeline.run_until_end().await;
    verify(&pipeline, EQUAL).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn cascading_deletes_and_omitted_values_are_not_taken_for_differences() {
    let tables = "CREATE TABLE t (id integer PRIMARY KEY, n integer DEFAULT (random()));
                  CREATE TABLE u (id integer REFERENCES t ON DELETE CASCADE, n integer)";
    let lines =
        "table = [{ table = 't', mode = 'upsert', delete = 'tombstone' }, { table = 'u', delete = 'none' }]";
    let pipeline = pipeline::<Sqlite>(1, tables, lines).await;
    let record = |id: &str, fields: &str| Record::to(0).key(id).value(format!(r#"{{"id":{id}{fields}}}"#));
    load(&pipeline, [record("1", ""), record("2", r#","n":null"#), numbered(0, 3, 3), tombstone(0, 3)]).await;
    verify(&pipeline, "exit 4, unverified 1, cascade").await;
    pipeline.schema.execute("UPDATE t SET n = 5; DELETE FROM u WHERE id = 1").await;
    verify(&pipeline, "exit 1, missing 1, different 1, unverified 1, cascade").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_skipped_record_that_one_table_refused_is_not_missing_from_another() {
    let tables =
        "CREATE TABLE t (id integer PRIMARY KEY, n integer REFERENCES t); CREATE TABLE u (id integer)";
    let lines = "on_bad_record = 'skip'\nforeign_key_wait = '0s'\ntable = [{ table = 't' }, { table = 'u' }]";
    let pipeline = pipeline::<Sqlite>(1, tables, lines).await;
    load(&pipeline, [numbered(0, 1, 1), numbered(0, 2, 9)]).await;
    verify(&pipeline, "exit 4, unverified 2, skipped_records, skipped_records").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_sink_that_writes_to_kafka_is_not_called_equal() {
    let brokers = Servers::shared().await.kafka().bootstrap();
    let sink = "[sinks.copy]\ntopics = ['a']\ntarget = { kind = 'kafka', topic = 'b' }";
    let file = format!("[kafka]\nbrokers = '{brokers}'\n{sink}");
    let launch = Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &file);
    let (code, lines) = launch.arg("verify").run(TIMEOUT).await;
    assert!(
        code == 4 && lines[0].text.contains("not verified: its target has kind = \"kafka\""),
        "{lines:?}"
    );
}
