//! Tests where a sink starts to read a partition, and what it does if the stored offset is invalid.

mod completeness;
mod damaged;
mod expired;
mod gaps;
mod into_rows;
mod large_fetches;
mod leader_epochs;
mod leaderless;
mod many_headers;
mod missing_markers;
mod missing_topic_ids;
mod moved_topics;
mod operator_commands;
mod oversized;
mod patterns;
mod progress;
mod recreated;
mod rewound;
mod stalled_fetches;
mod start;
mod start_none;
mod unclean_election;
mod until_end;
mod unwritable_topics;

use std::io::{Read, Write};
use std::net::TcpStream;

use oncesink_test_support::eventually_within;
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Launch, Line, Process};

use crate::harness::{TIMEOUT, TestDatabaseServer, TestPipeline, row};

/// A Kafka property with which the sink finds new partitions and topics within a second.
const FAST_METADATA_REFRESH: &str = "\"topic.metadata.refresh.interval.ms\" = \"1000\"\n";

/// Prepares the command with the given configuration file instead of the pipeline's.
fn command_with_config(config: &str, args: &[&str]) -> Launch {
    let mut all = vec!["--config", "oncesink.toml"];
    all.extend(args);
    Launch::new(env!("CARGO_BIN_EXE_oncesink"))
        .file("oncesink.toml", config)
        .args(all)
        .env("RUST_LOG", "info")
}

/// Returns the pipeline's configuration file with one more topic.
fn config_with_topic<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, other: &str) -> String {
    let one_topic = format!("topics = [\"{}\"]", pipeline.topic);
    let two_topics = format!("topics = [\"{}\", \"{other}\"]", pipeline.topic);
    pipeline.config().replace(&one_topic, &two_topics)
}

/// Creates a table with the same columns as the pipeline's target table.
async fn create_table<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, name: &str) {
    pipeline
        .schema
        .execute(&format!(
            "CREATE TABLE \"{name}\" (partition_id integer, seq bigint, note text, amount numeric(12,2))"
        ))
        .await;
}

/// Runs a subcommand, asserts that it succeeds, and returns its output.
async fn run_command<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, args: &[&str]) -> String {
    let (code, lines) = pipeline.command(args).run(TIMEOUT).await;
    assert_eq!(code, 0, "{args:?}: {lines:#?}");
    lines.into_iter().map(|line| line.text + "\n").collect()
}

/// Builds one record for each of these sequence numbers.
fn numbered_records(partition: i32, seqs: std::ops::Range<i64>) -> Vec<Record> {
    seqs.map(|seq| Record::to(partition).value(row(partition, seq))).collect()
}

/// Returns a column of a partition's offset row as text, or `None` if the row is missing or the value is
/// NULL.
async fn offset_column<P: TestDatabaseServer>(
    pipeline: &TestPipeline<P>,
    topic: &str,
    partition: i32,
    column: &str,
) -> Option<String> {
    let sql = format!(
        "SELECT concat({column}) FROM kafka_offsets
         WHERE topic = '{topic}' AND partition_id = {partition} AND {column} IS NOT NULL"
    );
    pipeline.schema.texts(&sql).await.pop()
}

/// Waits until the stored offset of a partition equals `offset`.
async fn wait_for_offset<P: TestDatabaseServer>(
    pipeline: &TestPipeline<P>,
    topic: &str,
    partition: i32,
    offset: i64,
) {
    let wanted = Some(offset.to_string());
    eventually_within(
        TIMEOUT,
        || offset_column(pipeline, topic, partition, "last_offset"),
        |found| *found == wanted,
    )
    .await;
}

/// Waits until a partition's offset row has the state `stopped` or `stuck`, and returns the reason.
async fn wait_for_stop<P: TestDatabaseServer>(
    pipeline: &TestPipeline<P>,
    topic: &str,
    partition: i32,
) -> String {
    let stopped = |state: &Option<String>| matches!(state.as_deref(), Some("stopped" | "stuck"));
    eventually_within(TIMEOUT, || offset_column(pipeline, topic, partition, "state"), stopped).await;
    offset_column(pipeline, topic, partition, "state_reason").await.expect("a stopped partition has a reason")
}

/// Returns the sequence numbers of a partition's rows in ascending order, including duplicates.
async fn sequence_numbers<P: TestDatabaseServer>(
    pipeline: &TestPipeline<P>,
    table: &str,
    partition: i32,
) -> Vec<i64> {
    let sql = format!("SELECT concat(seq) FROM \"{table}\" WHERE partition_id = {partition} ORDER BY seq");
    pipeline.schema.texts(&sql).await.iter().map(|seq| seq.parse().expect("a number")).collect()
}

/// Waits until a table has at least this many rows.
async fn wait_for_rows<P: TestDatabaseServer>(pipeline: &TestPipeline<P>, table: &str, rows: i64) {
    let table = format!("\"{table}\"");
    eventually_within(TIMEOUT, || pipeline.schema.count(&table), |count| *count >= rows).await;
}

/// Returns each event as `KIND TOPIC/PARTITION OLD->NEW`, with `T` in place of the pipeline's topic.
async fn events<P: TestDatabaseServer>(pipeline: &TestPipeline<P>) -> Vec<String> {
    let sql = "SELECT concat(kind, ' ', topic, '/', partition_id, ' ', old_offset, '->', new_offset) FROM oncesink_events ORDER BY id";
    let all = pipeline.schema.texts(sql).await;
    all.into_iter().map(|event| event.replace(&pipeline.topic, "T")).collect()
}

/// Waits for a log line that contains all of these texts.
async fn wait_for_log(process: &Process, parts: &[&str]) -> Line {
    let parts: Vec<String> = parts.iter().map(|&part| part.to_owned()).collect();
    process.wait_for_line(move |line| parts.iter().all(|part| line.text.contains(part)), TIMEOUT).await
}

/// Sends SIGTERM to a process, and asserts that it exits with code 0.
async fn shut_down(process: Process) {
    process.terminate();
    assert_eq!(process.wait_exit(TIMEOUT).await, 0, "{}", process.text());
}

/// Returns the sum of the metric samples whose line contains all of these texts, or `None` if there are none.
async fn metric(process: &Process, parts: &[&str]) -> Option<f64> {
    let line = wait_for_log(process, &["metrics and health at http://"]).await;
    let address = line.text.rsplit("http://").next().expect("an address");
    let address: String = address.chars().take_while(|c| c.is_ascii_digit() || ".:".contains(*c)).collect();

    let text = tokio::task::spawn_blocking(move || {
        let mut stream = TcpStream::connect(address).expect("connecting to the metrics");
        stream
            .write_all(b"GET /metrics HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n")
            .expect("asking for the metrics");
        let mut text = String::new();
        stream.read_to_string(&mut text).expect("reading the metrics");
        text
    })
    .await
    .expect("reading the metrics");

    let samples: Vec<f64> = text
        .lines()
        .filter(|line| !line.starts_with('#') && parts.iter().all(|part| line.contains(part)))
        .filter_map(|line| line.rsplit(' ').next()?.parse().ok())
        .collect();
    (!samples.is_empty()).then(|| samples.iter().sum())
}
