//! Tests dead letters on SQLite, which has one writer and needs no server.

use std::time::Duration;

use oncesink_test_support::kafka::{Kafka, Record};
use oncesink_test_support::process::Launch;
use oncesink_test_support::sqlite::File;
use oncesink_test_support::{Servers, eventually_within};

use crate::harness::{TIMEOUT, row};

/// A topic with one partition, a SQLite file with the target table, and the sink between them.
struct SqlitePipeline {
    kafka: &'static Kafka,
    file: File,
    topic: String,
}

impl SqlitePipeline {
    async fn new(name: &str, columns: &str) -> Self {
        let kafka = Servers::shared().await.kafka();
        let file = File::new(name);
        let topic = kafka.topic(name, 1).await;
        file.execute(&format!("PRAGMA journal_mode = WAL; CREATE TABLE \"{topic}\" ({columns})")).await;

        let pipeline = Self { kafka, file, topic };
        let (code, lines) = pipeline.command(&["migrate"]).run(TIMEOUT).await;
        assert_eq!(code, 0, "migrate: {lines:?}");
        pipeline.file.guard_offsets().await;
        pipeline
    }

    fn command(&self, args: &[&str]) -> Launch {
        let config = format!(
            "[kafka]\nbrokers = \"{}\"\n\n[http]\nlisten = \"127.0.0.1:0\"\n\n[sinks.ledger]\ntopics = [\"{topic}\"]\ngroup = \"{topic}\"\n\
             on_bad_record = \"dead-letter\"\nbatch = {{ rows = 50 }}\ntarget = {{ kind = \"sqlite\", url = \"{}\" }}\n",
            self.kafka.bootstrap(),
            self.file.url(),
            topic = self.topic
        );
        let mut all = vec!["--config", "oncesink.toml"];
        all.extend(args);
        Launch::new(env!("CARGO_BIN_EXE_oncesink")).file("oncesink.toml", &config).args(all)
    }

    async fn stored_offset(&self) -> i64 {
        self.file.value("SELECT last_offset FROM kafka_offsets").await
    }
}

const LEDGER_COLUMNS: &str = "partition_id INTEGER, seq INTEGER, note TEXT, amount NUMERIC";

#[tokio::test(flavor = "multi_thread")]
async fn invalid_field_is_dead_lettered_and_logged_without_its_value() {
    let pipeline = SqlitePipeline::new("misfit_file", LEDGER_COLUMNS).await;
    let mut records: Vec<Record> = (0..1_000).map(|seq| Record::to(0).value(row(0, seq))).collect();
    let value = "{\"partition_id\":0,\"seq\":\"TOP-SECRET-4711\",\"note\":\"n\",\"amount\":1}";
    records.insert(500, Record::to(0).key("k-1").value(value));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    let text: String = lines.iter().map(|line| format!("{}\n", line.text)).collect();
    assert_eq!(code, 0, "{text}");

    assert_eq!(
        (pipeline.file.count(&format!("\"{}\"", pipeline.topic)).await, pipeline.stored_offset().await),
        (1_000, 1_001)
    );
    let letter: String = pipeline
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
    let pipeline = SqlitePipeline::new(
        "flush_file",
        &format!("arrived INTEGER PRIMARY KEY AUTOINCREMENT, {LEDGER_COLUMNS}"),
    )
    .await;
    pipeline.kafka.produce(&pipeline.topic, (0..100).map(|seq| Record::to(0).value(row(0, seq)))).await;
    let process = pipeline.command(&["run"]).env("RUST_LOG", "info").start();
    let table = format!("\"{}\"", pipeline.topic);
    eventually_within(TIMEOUT, || pipeline.file.count(&table), |count| *count == 100).await;

    let mut lock = pipeline.file.connection().await;
    oncesink::sqlx::Executor::execute(&mut lock, "BEGIN IMMEDIATE").await.unwrap();
    let bad = |seq: i64| row(0, seq).replace("\"amount\":", "\"amount\":\"much\",\"amounts\":");
    let more = (100..500).map(|seq| Record::to(0).value(if seq % 49 == 0 { bad(seq) } else { row(0, seq) }));
    pipeline.kafka.produce(&pipeline.topic, more).await;
    // This is longer than a flush waits for the lock.
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert_eq!(pipeline.file.count(&table).await, 100);

    oncesink::sqlx::Executor::execute(&mut lock, "ROLLBACK").await.unwrap();
    eventually_within(TIMEOUT, || pipeline.stored_offset(), |stored| *stored == 500).await;

    let out_of_order = format!(
        "SELECT count(*) FROM (SELECT seq - lag(seq) OVER (ORDER BY arrived) AS step FROM {table}) WHERE step <= 0"
    );
    assert_eq!(pipeline.file.value::<i64>(&out_of_order).await, 0, "rows must be written in offset order");
    let dead_letters = pipeline.file.count("oncesink_dead_letters WHERE attempts = 1").await;
    assert_eq!((pipeline.file.count(&table).await, dead_letters), (492, 8), "{}", process.text());

    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0);
}

/// SQLite can store null characters in text, so these records are not bad.
#[tokio::test(flavor = "multi_thread")]
async fn null_character_is_stored_unchanged() {
    let pipeline = SqlitePipeline::new("nul_file", "id INTEGER PRIMARY KEY, note TEXT").await;
    let record = |id: i32, note: &str| Record::to(0).value(format!("{{\"id\":{id},\"note\":\"{note}\"}}"));
    let notes = ["clean", "ab\\u0000cd", "\\u0000", "clean too"];
    pipeline.kafka.produce(&pipeline.topic, (0..).zip(notes).map(|(id, note)| record(id, note))).await;

    let (code, lines) = pipeline.command(&["run", "--until-end"]).run(TIMEOUT).await;
    assert_eq!(code, 0, "{lines:?}");

    let hex = format!("SELECT hex(CAST(note AS blob)) FROM \"{}\" ORDER BY id", pipeline.topic);
    let expected = ["636C65616E", "6162006364", "00", "636C65616E20746F6F"];
    assert_eq!(pipeline.file.column::<String>(&hex).await, expected);
    assert_eq!((pipeline.file.count("oncesink_dead_letters").await, pipeline.stored_offset().await), (0, 4));
}
