//! Tests that each dead letter is replayed once, and never overwrites newer data.
//!
//! The Kafka key of most records is also their row's key. The modules `later_records` and `random` test the
//! cases in which only the sink can tell which rows a record changes.

mod compaction;
mod corrections;
mod deleting;
mod earlier_letters;
mod faults;
mod kills;
mod known_records;
mod later_records;
mod order;
mod random;
mod sizes;
mod subcommands;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Line, Process, Stream};
use serde_json::Value;

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline};

const DEAD_LETTER_POLICY: &str = "on_bad_record = \"dead-letter\"\n";
const UPSERT: &str = "table = { mode = \"upsert\", key = [\"id\"], delete = \"tombstone\" }";

/// Creates a pipeline whose sink stores bad records as dead letters, and whose table has these columns.
async fn pipeline_with_columns<P: TestDatabase>(
    name: &str,
    partitions: i32,
    columns: &str,
    lines: &str,
) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create(name, partitions).await;
    pipeline.sink_lines = format!("{DEAD_LETTER_POLICY}{lines}");
    let table = &pipeline.topic;
    pipeline.schema.execute(&format!("DROP TABLE \"{table}\"; CREATE TABLE \"{table}\" ({columns})")).await;
    pipeline
}

/// Runs a sink with the options `lines` over the records. Its table has these columns.
async fn pipeline_with_records<P: TestDatabase>(
    columns: &str,
    lines: &str,
    records: impl IntoIterator<Item = Record>,
) -> TestPipeline<P> {
    let pipeline = pipeline_with_columns::<P>("replay", 1, columns, lines).await;
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    pipeline
}

/// Replaces the key or the value of a dead letter.
async fn set_content<P: TestDatabase>(pipeline: &TestPipeline<P>, offset: i64, column: &str, content: &str) {
    let bytes = match P::KIND {
        "postgres" => format!("convert_to('{content}', 'UTF8')"),
        "sqlite" => format!("CAST('{content}' AS BLOB)"),
        _ => format!("'{content}'"),
    };
    let update =
        format!("UPDATE oncesink_dead_letters SET {column} = {bytes} WHERE record_offset = {offset}");
    pipeline.schema.execute(&update).await;
}

/// Runs a sink with the options `lines` over the records, and then adds the column `extra` to the table. The
/// records from [`record_with_extra`] are then dead letters that can be replayed. A check constraint rejects
/// negative values of `v`.
async fn ready_for_replay<P: TestDatabase>(
    name: &str,
    lines: &str,
    records: impl IntoIterator<Item = Record>,
) -> TestPipeline<P> {
    let key = if lines == UPSERT { "PRIMARY KEY" } else { "" };
    let pipeline =
        pipeline_with_columns::<P>(name, 1, &format!("id bigint {key}, v bigint CHECK (v >= 0)"), lines)
            .await;

    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;

    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN extra bigint", pipeline.topic)).await;
    pipeline
}

/// Builds a record that has a key and no value, which is a tombstone.
fn key_only_record(id: i64) -> Record {
    Record::to(0).key(format!("{{\"id\":{id}}}"))
}

fn good_record(id: i64, v: i64) -> Record {
    key_only_record(id).value(format!("{{\"id\":{id},\"v\":{v}}}"))
}

/// Builds a record with the field `extra`. It is a bad record until the table has that column.
fn record_with_extra(id: i64, v: i64) -> Record {
    key_only_record(id).value(format!("{{\"id\":{id},\"v\":{v},\"extra\":1}}"))
}

/// Returns all rows in the form `id=v`, including duplicates.
async fn table_contents<P: TestDatabase>(pipeline: &TestPipeline<P>) -> String {
    pipeline
        .schema
        .texts(&format!("SELECT concat(id, '=', v) FROM \"{}\" ORDER BY id, v", pipeline.topic))
        .await
        .join(" ")
}

/// Starts a command line in which `T` stands for the topic.
fn start_command<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str) -> Process {
    let line = line.replace('T', &pipeline.topic);
    pipeline.command(&line.split(' ').collect::<Vec<_>>()).start()
}

/// Waits for a command that was started with `--json`, asserts its exit code, and returns its output.
async fn wait_for_json(process: Process, code: i32) -> Value {
    assert_eq!(process.wait_exit(TIMEOUT).await, code, "{}", process.text());
    let is_stdout = |line: &Line| line.stream == Stream::Out;
    serde_json::from_str(&process.wait_for_line(is_stdout, TIMEOUT).await.text).expect("JSON")
}

/// Runs a command line with `--json`, asserts its exit code, and returns its output.
async fn run_json<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str, code: i32) -> Value {
    wait_for_json(start_command(pipeline, &format!("--json {line}")), code).await
}

/// Summarizes the output of a replay. For example, `2 replayed, 5 superseded` means that two dead letters
/// were replayed, and that the one at offset 5 was not because it is superseded.
fn summarize(output: &Value) -> String {
    let left = output["left"].as_array().unwrap_or_else(|| panic!("{output}")).iter();
    let left =
        left.map(|left| format!(", {} {}", left["offset"], left["obstacle"].as_str().expect("a code")));
    format!("{} replayed{}", output["replayed"], left.collect::<String>())
}

/// Runs `dead-letters replay`, asserts its exit code, and returns the summary from [`summarize`]. The exit
/// code is 4 if only some of the dead letters could be replayed, and 1 if none could.
async fn replay<P: TestDatabase>(pipeline: &TestPipeline<P>, args: &str, code: i32) -> String {
    summarize(&run_json(pipeline, format!("dead-letters replay {args}").trim_end(), code).await)
}

/// Returns the number of new dead letters that `status` reports.
async fn new_dead_letter_count<P: TestDatabase>(pipeline: &TestPipeline<P>) -> i64 {
    let status = run_json(pipeline, "status", 0).await;
    let partitions = status.as_array().unwrap_or_else(|| panic!("{status}"));
    partitions.iter().map(|partition| partition["new_dead_letters"].as_i64().expect("a count")).sum()
}
