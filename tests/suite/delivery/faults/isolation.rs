//! A bad record stops only its own partition, at exactly its offset. One command lets the partition continue.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;

use super::metric;
use crate::harness::{PATIENCE, TestDatabaseServer, TestPipeline, on_both, row};

on_both!(
    #[slow_on(mysql)]
    a_check_constraint_stops_its_partition_right_there,
    #[slow_on(mysql)]
    a_field_without_a_column_stops_its_partition_until_the_column_is_there,
    #[slow_on(mysql)]
    a_column_added_while_running_is_found_without_a_stop,
);

const MANY: i64 = 300;
const BAD: i64 = 137;

/// Waits for the line of a stop; answers its text.
async fn stop_of<P: TestDatabaseServer>(
    process: &Process,
    pipeline: &TestPipeline<P>,
    partition: i32,
    offset: i64,
) -> String {
    let place = format!("{}/{partition}@{offset} stopped: ", pipeline.topic);
    process.wait_for_line(move |line| line.text.contains(&place), PATIENCE).await.text
}

async fn rows_of<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, partition: i32) -> i64 {
    let sql = format!("SELECT count(*) FROM \"{}\" WHERE partition_id = {partition}", pipeline.topic);
    pipeline.schema.number(&sql).await
}

/// Of this partition the records before `offset` are there, each once, and nothing of it or later.
async fn stands_at<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, partition: i32, offset: i64) {
    let sql = format!(
        "SELECT concat(count(*), ' ', count(DISTINCT seq), ' ', max(seq)) FROM \"{}\" WHERE partition_id = {partition}",
        pipeline.topic
    );
    assert_eq!(pipeline.schema.texts(&sql).await, [format!("{offset} {offset} {}", offset - 1)]);
    assert_eq!(pipeline.stored(partition).await, offset);
}

async fn skip<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, partition: i32, offset: i64) {
    let (place, expect) = (format!("{}/{partition}", pipeline.topic), offset.to_string());
    let args = ["skip", "ledger", &place, "--expect", &expect, "--reason", "a test"];
    let (code, lines) = pipeline.command(&args).run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:?}");
}

async fn resume<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, partition: i32) {
    let place = format!("{}/{partition}", pipeline.topic);
    let (code, lines) = pipeline.command(&["resume", "ledger", &place]).run(PATIENCE).await;
    assert_eq!(code, 0, "{lines:?}");
}

/// Stops at the bad record, tells how to go on; `skip` goes on without a restart.
async fn isolated<P: TestDatabaseServer>(stem: &str, sabotage: impl Fn(&str) -> String, told: &str) {
    let mut pipeline = TestPipeline::<P>::of(stem, 3).await;
    pipeline.schema.execute(&sabotage(&pipeline.topic)).await;
    pipeline.produce(MANY).await;
    let process = pipeline.run();
    let line = stop_of(&process, &pipeline, 1, BAD).await;
    assert!(line.contains(told), "{line}");
    let command = format!("oncesink skip ledger {}/1 --expect {BAD} --reason", pipeline.topic);
    assert!(line.contains(&command) && line.contains("oncesink resume ledger"), "{line}");
    for partition in [0, 2] {
        eventually_within(PATIENCE, || rows_of(&pipeline, partition), |rows| *rows == MANY).await;
    }
    stands_at(&pipeline, 1, BAD).await;
    skip(&pipeline, 1, BAD).await;
    eventually_within(PATIENCE, || rows_of(&pipeline, 1), |rows| *rows == MANY - 1).await;
    let sql = format!(
        "SELECT count(DISTINCT seq) FROM \"{}\" WHERE partition_id = 1 AND seq <> {BAD}",
        pipeline.topic
    );
    assert_eq!(pipeline.schema.number(&sql).await, MANY - 1);
    assert_eq!(pipeline.stored(1).await, MANY);
    process.terminate();
    assert_eq!(process.wait_exit(PATIENCE).await, 0);
}

async fn a_check_constraint_stops_its_partition_right_there<P: TestDatabaseServer>() {
    let check = |topic: &str| {
        format!("ALTER TABLE \"{topic}\" ADD CONSTRAINT no_such CHECK (partition_id <> 1 OR seq <> {BAD})")
    };
    isolated::<P>("checked", check, "constraint no_such").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trigger_that_raises_stops_its_partition_right_there() {
    let trigger = |topic: &str| {
        format!(
            "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN RAISE EXCEPTION 'not with me'; END $$;
             CREATE TRIGGER refuse AFTER INSERT ON \"{topic}\" FOR EACH ROW
                 WHEN (NEW.partition_id = 1 AND NEW.seq = {BAD}) EXECUTE FUNCTION refuse()"
        )
    };
    isolated::<Schema>("raised", trigger, "raised by a trigger").await;
}

/// The row that is in the way came before: the index is partial, so that the rest of the ledger has no key.
#[tokio::test(flavor = "multi_thread")]
async fn a_unique_index_stops_its_partition_right_there() {
    let index = |topic: &str| {
        format!(
            "CREATE UNIQUE INDEX just_one ON \"{topic}\" ((1)) WHERE partition_id = 1 AND seq IN ({}, {BAD})",
            BAD - 90
        )
    };
    isolated::<Schema>("unique", index, "just_one").await;
}

/// Deferred: found by the guard, with the whole transaction already written.
#[tokio::test(flavor = "multi_thread")]
async fn a_deferred_constraint_stops_its_partition_right_there() {
    let deferred = |topic: &str| {
        format!(
            "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN RAISE EXCEPTION 'too late' USING ERRCODE = '23514'; END $$;
             CREATE CONSTRAINT TRIGGER refuse AFTER INSERT ON \"{topic}\" DEFERRABLE INITIALLY DEFERRED FOR EACH ROW
                 WHEN (NEW.partition_id = 1 AND NEW.seq = {BAD}) EXECUTE FUNCTION refuse()"
        )
    };
    isolated::<Schema>("deferred", deferred, "check constraint violated").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn several_bad_records_in_several_partitions_each_stop_their_own() {
    let mut pipeline = TestPipeline::new("several", 4).await;
    let topic = pipeline.topic.clone();
    pipeline.sink_lines = "writers = 1".into();
    pipeline
        .schema
        .execute(&format!(
            "ALTER TABLE \"{topic}\" ADD CONSTRAINT mended_later
             CHECK ((partition_id, seq) NOT IN ((0, 0), (1, 50), (1, 51), (1, 299), (3, 299)))"
        ))
        .await;
    pipeline.produce(MANY).await;
    let process = pipeline.run();
    let address = metric::address(&process).await;
    for (partition, offset) in [(0, 0), (1, 50), (3, 299)] {
        stop_of(&process, &pipeline, partition, offset).await;
    }
    eventually_within(PATIENCE, || rows_of(&pipeline, 2), |rows| *rows == MANY).await;
    assert_eq!((rows_of(&pipeline, 0).await, pipeline.stored(0).await), (0, 0));
    stands_at(&pipeline, 1, 50).await;
    stands_at(&pipeline, 3, 299).await;
    // Class 23 is no illness of the server: bounded by the search, then silence.
    let retries = metric::sum(&address, "oncesink_retries_total", &["class=\"bad_record\""]).await;
    let others = metric::sum(&address, "oncesink_retries_total", &[]).await - retries;
    assert!(retries < 60.0 && others == 0.0, "{retries} {others}: {}", process.text());
    assert_eq!(metric::sum(&address, "oncesink_partition_state", &["state=\"stopped\""]).await, 3.0);
    // The next bad record of the same partition stops it again.
    skip(&pipeline, 1, 50).await;
    stop_of(&process, &pipeline, 1, 51).await;
    assert_eq!((rows_of(&pipeline, 1).await, pipeline.stored(1).await), (50, 51));
    pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" DROP CONSTRAINT mended_later")).await;
    for partition in [0, 1, 3] {
        resume(&pipeline, partition).await;
    }
    eventually_within(PATIENCE, || pipeline.schema.count(&topic), |rows| *rows == 4 * MANY - 1).await;
    let distinct = format!("SELECT count(DISTINCT (partition_id, seq)) FROM \"{topic}\"");
    assert_eq!(pipeline.schema.value::<i64>(&distinct).await, 4 * MANY - 1);
}

fn with_colour(partition: i32, seq: i64) -> Record {
    let value = row(partition, seq).replace("{\"partition_id\"", "{\"colour\":\"red\",\"partition_id\"");
    Record::to(partition).value(value)
}

/// A record that the encoder refuses, without the server.
async fn a_field_without_a_column_stops_its_partition_until_the_column_is_there<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("field", 2).await;
    pipeline.produce(100).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    let _ = pipeline.records(1, 1);
    pipeline.kafka.produce(&pipeline.topic, [with_colour(1, 100)]).await;
    pipeline.produce(100).await;
    let line = stop_of(&process, &pipeline, 1, 100).await;
    assert!(line.contains("colour") && line.contains("has no column"), "{line}");
    eventually_within(PATIENCE, || rows_of(&pipeline, 0), |rows| *rows == 200).await;
    stands_at(&pipeline, 1, 100).await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN colour text", pipeline.topic)).await;
    resume(&pipeline, 1).await;
    pipeline.all_once().await;
    let red = format!("SELECT count(*) FROM \"{}\" WHERE colour = 'red'", pipeline.topic);
    assert_eq!(pipeline.schema.number(&red).await, 1);
}

/// The catalog is read once more before a field counts as unknown.
async fn a_column_added_while_running_is_found_without_a_stop<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::of("column", 2).await;
    pipeline.produce(100).await;
    let process = pipeline.run();
    pipeline.all_once().await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN colour text", pipeline.topic)).await;
    for partition in 0..2 {
        let _ = pipeline.records(partition, 1);
        pipeline.kafka.produce(&pipeline.topic, [with_colour(partition, 100)]).await;
    }
    pipeline.produce(50).await;
    pipeline.all_once().await;
    let red = format!("SELECT count(*) FROM \"{}\" WHERE colour = 'red'", pipeline.topic);
    assert_eq!(pipeline.schema.number(&red).await, 2);
    assert!(!process.text().contains("stopped"), "{}", process.text());
}
