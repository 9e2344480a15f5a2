//! What the commands do with a tombstone after a gap. The rules themselves have their cases in `behaviour`.
//! The markers of transactions leave the same gaps as compaction does.

use oncesink_test_support::kafka::Record;

use crate::harness::{Sqlite, TIMEOUT, TestDatabase, TestPipeline, command_output};

const NEWER: &str = "newer = 'lsn', columns.lsn = 'value.source.lsn'";
const FILTERED: &str = "when.'value.source.table' = 'a'";

fn event(op: &str, id: u8, lsn: u8) -> Record {
    let row = format!(r#"{{"id":{id}}}"#);
    let value =
        format!(r#"{{"op":"{op}","before":{row},"after":{row},"source":{{"table":"a","lsn":{lsn}}}}}"#);
    Record::to(0).key(row).value(value)
}

fn tombstone(id: u8) -> Record {
    Record::to(0).key(format!(r#"{{"id":{id}}}"#))
}

fn configure(pipeline: &mut TestPipeline<Sqlite>, sink: &str, mapping: &str) {
    pipeline.sink_lines = format!("{sink}\ntable = {{ table = 't', format = 'debezium', {mapping} }}");
}

async fn compacted() -> TestPipeline<Sqlite> {
    let pipeline = TestPipeline::<Sqlite>::create("lone", 1).await;
    pipeline.kafka.replace_topic_config(&pipeline.topic, &[("cleanup.policy", "compact,delete")]).await;
    pipeline
}

/// Returns a pipeline that has written the rows 1 and 2 from the offsets 0 and 1.
async fn started(sink: &str, mapping: &str) -> TestPipeline<Sqlite> {
    let mut pipeline = compacted().await;
    pipeline.schema.execute("CREATE TABLE t (id integer PRIMARY KEY, lsn bigint)").await;
    configure(&mut pipeline, sink, mapping);

    pipeline.kafka.produce(&pipeline.topic, [event("c", 1, 5), event("c", 2, 6)]).await;
    pipeline.run_until_end().await;
    pipeline
}

/// Produces a tombstone after an aborted delete event, and returns its offset.
async fn produce_lone(pipeline: &TestPipeline<Sqlite>, id: u8) -> i64 {
    pipeline.kafka.produce_aborted(&pipeline.topic, [event("d", id, 9)]).await;
    pipeline.kafka.wait_decided(&pipeline.topic).await;
    pipeline.kafka.produce(&pipeline.topic, [tombstone(id)]).await[0]
}

async fn ids(pipeline: &TestPipeline<Sqlite>) -> Vec<String> {
    pipeline.schema.texts("SELECT concat(id) FROM t ORDER BY id").await
}

#[tokio::test(flavor = "multi_thread")]
async fn run_and_verify_apply_a_lone_tombstone_but_not_that_of_a_resent_delete() {
    let pipeline = started("batch.rows = 1", NEWER).await;
    produce_lone(&pipeline, 1).await;
    pipeline.kafka.produce_committed(&pipeline.topic, [event("d", 2, 3)]).await;
    pipeline.kafka.wait_decided(&pipeline.topic).await;
    pipeline.kafka.produce(&pipeline.topic, [tombstone(2)]).await;

    pipeline.run_until_end().await;
    assert_eq!(ids(&pipeline).await, ["2"]);
    // Compaction may have removed an earlier version of row 2.
    pipeline.cli("verify").await.assert_failure(4, "agrees with the known records");

    pipeline.schema.execute("INSERT INTO t VALUES (1, 5)").await;
    assert_eq!(pipeline.cli("verify").await.code, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_topic_that_is_not_compacted_has_no_lone_tombstone() {
    for mapping in [NEWER, FILTERED] {
        let pipeline = started("", mapping).await;
        pipeline.kafka.clear_topic_config(&pipeline.topic).await;
        produce_lone(&pipeline, 1).await;

        pipeline.run_until_end().await;
        assert_eq!(ids(&pipeline).await, ["1", "2"]);
        pipeline.cli("verify").await.assert_success();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stop_outlasts_a_restart_and_ends_with_either_advice() {
    let mut pipeline = started("on_bad_record = 'skip'", FILTERED).await;
    let offset = produce_lone(&pipeline, 1).await;
    for _restart in 0..2 {
        pipeline.cli("run --until-end").await.assert_failure(4, "apply-only");
        assert_eq!(pipeline.stored_offset(0).await, offset - 1);
    }

    pipeline.schema.execute("DELETE FROM t WHERE id = 1").await;
    produce_lone(&pipeline, 2).await;
    pipeline.cli("run --until-end").await.assert_failure(4, "apply-only");
    assert!(pipeline.stored_offset(0).await > offset);

    configure(&mut pipeline, "", &format!("{FILTERED}, delete_events = 'apply-only'"));
    pipeline.run_until_end().await;
    assert_eq!(ids(&pipeline).await, ["2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_replay_judges_the_tombstone_again() {
    let pipeline = started("on_bad_record = 'dead-letter'", FILTERED).await;
    produce_lone(&pipeline, 1).await;
    pipeline.run_until_end().await;

    let letters = "SELECT concat(reason, ' ', status) FROM oncesink_dead_letters";
    let replay = "dead-letters replay";
    pipeline.cli(replay).await;
    assert_eq!(pipeline.schema.texts(letters).await, ["lone_tombstone new"]);

    pipeline.schema.execute("DELETE FROM t WHERE id = 1").await;
    pipeline.cli(replay).await.assert_success();
    assert_eq!(pipeline.schema.texts(letters).await, ["lone_tombstone replayed"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_first_load_skips_what_would_be_bad() {
    let mut pipeline = compacted().await;
    pipeline.schema.execute("CREATE TABLE t (id integer PRIMARY KEY)").await;
    configure(&mut pipeline, "", FILTERED);

    pipeline.kafka.produce(&pipeline.topic, [event("c", 9, 1), event("c", 1, 2)]).await;
    pipeline.kafka.delete_records(&pipeline.topic, 0, 1).await;
    produce_lone(&pipeline, 1).await;

    pipeline.run_until_end().await;
    assert_eq!(ids(&pipeline).await, ["1"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_stored_offsets_reveal_a_topic_that_the_configuration_does_not_name() {
    let pipeline = started("", NEWER).await;
    pipeline.schema.execute("CREATE TABLE copied AS SELECT * FROM kafka_offsets").await;
    pipeline.schema.execute("UPDATE copied SET topic = 'other', consumer_group = 'other'").await;
    pipeline.schema.execute("INSERT INTO kafka_offsets SELECT * FROM copied").await;

    produce_lone(&pipeline, 1).await;
    pipeline.cli("run --until-end").await.assert_failure(4, "apply-only");
    assert_eq!(ids(&pipeline).await, ["1", "2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_command_test_sees_a_gap_only_between_stated_offsets() {
    let pipeline = started("", FILTERED).await;
    let records = r#"{"key":{"id":1},"partition":1}
        {"key":{"id":1}}
        {"key":{"id":1},"partition":1}
        {"key":{"id":2},"offset":9}"#;
    let rows = "[]\n[]\n[]\n{\"table\":\"t\",\"expect-no-row\":{\"id\":2}}";

    let line = "test --whole --records records.jsonl --rows rows.jsonl";
    let command = pipeline.command(&Vec::from_iter(line.split(' ')));
    let command = command.file("records.jsonl", records).file("rows.jsonl", rows);
    let command = command.file("oncesink.sql", "CREATE TABLE t (id integer PRIMARY KEY)");
    command_output(command.run(TIMEOUT).await).assert_success();
}
