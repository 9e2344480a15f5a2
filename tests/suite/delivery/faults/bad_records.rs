//! A bad record stops only its own partition, at exactly its offset. One command lets the partition continue.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::postgres::Schema;
use oncesink_test_support::process::Process;

use super::metric;
use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, on_both, row};

on_both!(
    #[slow_on(mysql)]
    check_violation_stops_its_partition_at_the_record,
    #[slow_on(mysql)]
    unknown_field_stops_its_partition_until_column_is_added,
    #[slow_on(mysql)]
    column_added_while_running_is_used_without_stopping,
);

/// The number of records in each partition.
const RECORDS: i64 = 300;
/// The offset of the record in partition 1 that the table rejects.
const BAD_OFFSET: i64 = 137;

/// Waits for the log line that says that the partition stopped at `offset`, and returns its text.
async fn wait_for_stop<P: TestDatabaseServer>(
    process: &Process,
    pipeline: &TestPipeline<P>,
    partition: i32,
    offset: i64,
) -> String {
    let message = format!("{}/{partition}@{offset} stopped: ", pipeline.topic);
    process.wait_for_line(move |line| line.text.contains(&message), TIMEOUT).await.text
}

async fn count_rows<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, partition: i32) -> i64 {
    let sql = format!("SELECT count(*) FROM \"{}\" WHERE partition_id = {partition}", pipeline.topic);
    pipeline.schema.number(&sql).await
}

/// Asserts that the table has each of the partition's records before `offset` once, and no later record.
async fn assert_written_up_to<P: TestDatabaseServer>(
    pipeline: &TestPipeline<P>,
    partition: i32,
    offset: i64,
) {
    let sql = format!(
        "SELECT concat(count(*), ' ', count(DISTINCT seq), ' ', max(seq)) FROM \"{}\" WHERE partition_id = {partition}",
        pipeline.topic
    );
    assert_eq!(pipeline.schema.texts(&sql).await, [format!("{offset} {offset} {}", offset - 1)]);
    assert_eq!(pipeline.stored_offset(partition).await, offset);
}

async fn skip<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, partition: i32, offset: i64) {
    let topic_partition = format!("{}/{partition}", pipeline.topic);
    let expect = offset.to_string();
    let args = ["skip", "ledger", &topic_partition, "--expect", &expect, "--reason", "a test"];
    let (code, lines) = pipeline.command(&args).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
}

async fn resume<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, partition: i32) {
    let topic_partition = format!("{}/{partition}", pipeline.topic);
    let (code, lines) = pipeline.command(&["resume", "ledger", &topic_partition]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");
}

/// Asserts that partition 1 stops at the bad record while the others finish, and that the log says how to
/// continue. `skip` must then take effect without a restart.
///
/// `rejecting_ddl` receives the table's name, and returns the DDL that makes the table reject the record.
async fn assert_bad_record_is_isolated<P: TestDatabaseServer>(
    name: &str,
    rejecting_ddl: impl Fn(&str) -> String,
    expected_reason: &str,
) {
    let mut pipeline = TestPipeline::<P>::create(name, 3).await;
    pipeline.schema.execute(&rejecting_ddl(&pipeline.topic)).await;
    pipeline.produce(RECORDS).await;

    let process = pipeline.run();
    let line = wait_for_stop(&process, &pipeline, 1, BAD_OFFSET).await;
    assert!(line.contains(expected_reason), "{line}");
    let command = format!("oncesink skip ledger {}/1 --expect {BAD_OFFSET} --reason", pipeline.topic);
    assert!(line.contains(&command) && line.contains("oncesink resume ledger"), "{line}");

    for partition in [0, 2] {
        eventually_within(TIMEOUT, || count_rows(&pipeline, partition), |rows| *rows == RECORDS).await;
    }
    assert_written_up_to(&pipeline, 1, BAD_OFFSET).await;

    skip(&pipeline, 1, BAD_OFFSET).await;
    eventually_within(TIMEOUT, || count_rows(&pipeline, 1), |rows| *rows == RECORDS - 1).await;
    let sql = format!(
        "SELECT count(DISTINCT seq) FROM \"{}\" WHERE partition_id = 1 AND seq <> {BAD_OFFSET}",
        pipeline.topic
    );
    assert_eq!(pipeline.schema.number(&sql).await, RECORDS - 1);
    assert_eq!(pipeline.stored_offset(1).await, RECORDS);

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

async fn check_violation_stops_its_partition_at_the_record<P: TestDatabaseServer>() {
    let check = |topic: &str| {
        format!(
            "ALTER TABLE \"{topic}\" ADD CONSTRAINT no_such CHECK (partition_id <> 1 OR seq <> {BAD_OFFSET})"
        )
    };
    assert_bad_record_is_isolated::<P>("checked", check, "constraint no_such").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn trigger_exception_stops_its_partition_at_the_record() {
    let trigger = |topic: &str| {
        format!(
            "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN RAISE EXCEPTION 'not with me'; END $$;
             CREATE TRIGGER refuse AFTER INSERT ON \"{topic}\" FOR EACH ROW
                 WHEN (NEW.partition_id = 1 AND NEW.seq = {BAD_OFFSET}) EXECUTE FUNCTION refuse()"
        )
    };
    assert_bad_record_is_isolated::<Schema>("raised", trigger, "raised by a trigger").await;
}

/// The bad record conflicts with an earlier row. The index is partial, so that all other rows have no key.
#[tokio::test(flavor = "multi_thread")]
async fn unique_violation_stops_its_partition_at_the_record() {
    let index = |topic: &str| {
        format!(
            "CREATE UNIQUE INDEX just_one ON \"{topic}\" ((1)) WHERE partition_id = 1 AND seq IN ({}, {BAD_OFFSET})",
            BAD_OFFSET - 90
        )
    };
    assert_bad_record_is_isolated::<Schema>("unique", index, "just_one").await;
}

/// The violation is found only by the check before COMMIT, after all rows of the transaction were written.
#[tokio::test(flavor = "multi_thread")]
async fn deferred_violation_stops_its_partition_at_the_record() {
    let deferred = |topic: &str| {
        format!(
            "CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$
             BEGIN RAISE EXCEPTION 'too late' USING ERRCODE = '23514'; END $$;
             CREATE CONSTRAINT TRIGGER refuse AFTER INSERT ON \"{topic}\" DEFERRABLE INITIALLY DEFERRED FOR EACH ROW
                 WHEN (NEW.partition_id = 1 AND NEW.seq = {BAD_OFFSET}) EXECUTE FUNCTION refuse()"
        )
    };
    assert_bad_record_is_isolated::<Schema>("deferred", deferred, "check constraint violated").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn each_bad_record_stops_only_its_own_partition() {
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
    pipeline.produce(RECORDS).await;

    let process = pipeline.run();
    let address = metric::address(&process).await;
    for (partition, offset) in [(0, 0), (1, 50), (3, 299)] {
        wait_for_stop(&process, &pipeline, partition, offset).await;
    }
    eventually_within(TIMEOUT, || count_rows(&pipeline, 2), |rows| *rows == RECORDS).await;
    assert_eq!((count_rows(&pipeline, 0).await, pipeline.stored_offset(0).await), (0, 0));
    assert_written_up_to(&pipeline, 1, 50).await;
    assert_written_up_to(&pipeline, 3, 299).await;

    // Constraint violations must not count as server failures. Only the search for the bad records retries.
    let retries = metric::sum(&address, "oncesink_retries_total", &["class=\"bad_record\""]).await;
    let others = metric::sum(&address, "oncesink_retries_total", &[]).await - retries;
    assert!(retries < 60.0 && others == 0.0, "{retries} {others}: {}", process.text());
    assert_eq!(metric::sum(&address, "oncesink_partition_state", &["state=\"stopped\""]).await, 3.0);

    // The next bad record of the same partition stops it again.
    skip(&pipeline, 1, 50).await;
    wait_for_stop(&process, &pipeline, 1, 51).await;
    assert_eq!((count_rows(&pipeline, 1).await, pipeline.stored_offset(1).await), (50, 51));

    pipeline.schema.execute(&format!("ALTER TABLE \"{topic}\" DROP CONSTRAINT mended_later")).await;
    for partition in [0, 1, 3] {
        resume(&pipeline, partition).await;
    }
    eventually_within(TIMEOUT, || pipeline.schema.count(&topic), |rows| *rows == 4 * RECORDS - 1).await;
    let distinct = format!("SELECT count(DISTINCT (partition_id, seq)) FROM \"{topic}\"");
    assert_eq!(pipeline.schema.value::<i64>(&distinct).await, 4 * RECORDS - 1);
}

fn with_colour(partition: i32, seq: i64) -> Record {
    let value = row(partition, seq).replace("{\"partition_id\"", "{\"colour\":\"red\",\"partition_id\"");
    Record::to(partition).value(value)
}

/// The sink rejects this record while encoding it, so the server never sees it.
async fn unknown_field_stops_its_partition_until_column_is_added<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("field", 2).await;
    pipeline.produce(100).await;

    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    let _ = pipeline.records(1, 1);
    pipeline.kafka.produce(&pipeline.topic, [with_colour(1, 100)]).await;
    pipeline.produce(100).await;
    let line = wait_for_stop(&process, &pipeline, 1, 100).await;
    assert!(line.contains("colour") && line.contains("has no column"), "{line}");
    eventually_within(TIMEOUT, || count_rows(&pipeline, 0), |rows| *rows == 200).await;
    assert_written_up_to(&pipeline, 1, 100).await;

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN colour text", pipeline.topic)).await;
    resume(&pipeline, 1).await;
    pipeline.wait_for_all_rows().await;

    let red = format!("SELECT count(*) FROM \"{}\" WHERE colour = 'red'", pipeline.topic);
    assert_eq!(pipeline.schema.number(&red).await, 1);
}

/// The catalog is read once more before a field counts as unknown.
async fn column_added_while_running_is_used_without_stopping<P: TestDatabaseServer>() {
    let mut pipeline = TestPipeline::<P>::create("column", 2).await;
    pipeline.produce(100).await;

    let process = pipeline.run();
    pipeline.wait_for_all_rows().await;

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN colour text", pipeline.topic)).await;
    for partition in 0..2 {
        let _ = pipeline.records(partition, 1);
        pipeline.kafka.produce(&pipeline.topic, [with_colour(partition, 100)]).await;
    }
    pipeline.produce(50).await;
    pipeline.wait_for_all_rows().await;

    let red = format!("SELECT count(*) FROM \"{}\" WHERE colour = 'red'", pipeline.topic);
    assert_eq!(pipeline.schema.number(&red).await, 2);
    assert!(!process.text().contains("stopped"), "{}", process.text());
}
