//! Tests dead letters on SQLite, which has one writer and needs no server.

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;

use super::dead_letter_pipeline;
use crate::harness::{Sqlite, TIMEOUT, TestPipeline, row};

/// Creates a pipeline with one partition, whose table has these columns.
async fn pipeline_with_columns(name: &str, columns: &str) -> TestPipeline<Sqlite> {
    let pipeline = dead_letter_pipeline::<Sqlite>(name, 1, "batch = { rows = 50 }").await;
    let topic = &pipeline.topic;
    pipeline
        .schema
        .file
        .execute(&format!("DROP TABLE \"{topic}\"; CREATE TABLE \"{topic}\" ({columns})"))
        .await;
    pipeline
}

const LEDGER_COLUMNS: &str = "partition_id INTEGER, seq INTEGER, note TEXT, amount NUMERIC";

#[tokio::test(flavor = "multi_thread")]
async fn invalid_field_is_dead_lettered_and_logged_without_its_value() {
    let pipeline = pipeline_with_columns("misfit_file", LEDGER_COLUMNS).await;
    let mut records: Vec<Record> = (0..1_000).map(|seq| Record::to(0).value(row(0, seq))).collect();
    let value = "{\"partition_id\":0,\"seq\":\"TOP-SECRET-4711\",\"note\":\"n\",\"amount\":1}";
    records.insert(500, Record::to(0).key("k-1").value(value));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    assert_eq!(code, 0, "{text}");

    assert_eq!(
        (
            pipeline.schema.file.count(&format!("\"{}\"", pipeline.topic)).await,
            pipeline.stored_offset(0).await
        ),
        (1_000, 1_001)
    );
    let letter: String = pipeline
        .schema
        .file
        .value(
            "SELECT record_offset || ' ' || CAST(record_key AS text) || ' ' || CAST(record_value AS text) || ' ' || class || ' ' || reason
                    || ' ' || target_column || ' ' || attempts FROM oncesink_dead_letters",
        )
        .await;
    assert_eq!(letter, format!("500 k-1 {value} value not_a_number seq 1"));

    assert!(
        text.contains(&format!("{}/0@500 dead-lettered: ", pipeline.topic)) && text.contains("seq"),
        "{text}"
    );
    assert!(!text.contains("TOP-SECRET-4711"), "{text}");
}

/// Another connection holds the write lock, so a flush fails. The records that were read in the meantime must
/// be written after those of the failed flush. Eight of the 500 records are bad.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn rows_stay_in_offset_order_after_a_failed_flush() {
    let pipeline = pipeline_with_columns(
        "flush_file",
        &format!("arrived INTEGER PRIMARY KEY AUTOINCREMENT, {LEDGER_COLUMNS}"),
    )
    .await;
    pipeline.kafka.produce(&pipeline.topic, (0..100).map(|seq| Record::to(0).value(row(0, seq)))).await;
    let process = pipeline.run();
    let table = format!("\"{}\"", pipeline.topic);
    eventually_within(TIMEOUT, || pipeline.schema.file.count(&table), |count| *count == 100).await;

    let mut lock = pipeline.schema.file.connection().await;
    oncesink::sqlx::Executor::execute(&mut lock, "BEGIN IMMEDIATE").await.unwrap();
    let bad = |seq: i64| row(0, seq).replace("\"amount\":", "\"amount\":\"much\",\"amounts\":");
    let more = (100..500).map(|seq| Record::to(0).value(if seq % 49 == 0 { bad(seq) } else { row(0, seq) }));
    pipeline.kafka.produce(&pipeline.topic, more).await;
    process.wait_for_line(|line| line.text.contains("trying again"), TIMEOUT).await;
    assert_eq!(pipeline.schema.file.count(&table).await, 100);

    oncesink::sqlx::Executor::execute(&mut lock, "ROLLBACK").await.unwrap();
    eventually_within(TIMEOUT, || pipeline.stored_offset(0), |stored| *stored == 500).await;

    let out_of_order = format!(
        "SELECT count(*) FROM (SELECT seq - lag(seq) OVER (ORDER BY arrived) AS step FROM {table}) WHERE step <= 0"
    );
    assert_eq!(
        pipeline.schema.file.value::<i64>(&out_of_order).await,
        0,
        "rows must be written in offset order"
    );
    let dead_letters = pipeline.schema.file.count("oncesink_dead_letters WHERE attempts = 1").await;
    assert_eq!((pipeline.schema.file.count(&table).await, dead_letters), (492, 8), "{}", process.text());

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

/// SQLite can store null characters in text, so these records are not bad.
#[tokio::test(flavor = "multi_thread")]
async fn null_character_is_stored_unchanged() {
    let pipeline = pipeline_with_columns("nul_file", "id INTEGER PRIMARY KEY, note TEXT").await;
    let record = |id: i32, note: &str| Record::to(0).value(format!("{{\"id\":{id},\"note\":\"{note}\"}}"));
    let notes = ["clean", "ab\\u0000cd", "\\u0000", "clean too"];
    pipeline.kafka.produce(&pipeline.topic, (0..).zip(notes).map(|(id, note)| record(id, note))).await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");

    let hex = format!("SELECT hex(CAST(note AS blob)) FROM \"{}\" ORDER BY id", pipeline.topic);
    let expected = ["636C65616E", "6162006364", "00", "636C65616E20746F6F"];
    assert_eq!(pipeline.schema.file.column::<String>(&hex).await, expected);
    assert_eq!(
        (pipeline.schema.file.count("oncesink_dead_letters").await, pipeline.stored_offset(0).await),
        (0, 4)
    );
}
