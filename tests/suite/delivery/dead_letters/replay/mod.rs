//! Each dead letter is replayed once, and never overwrites newer data.
//!
//! The Kafka key of each record is also its row's key, so the results do not depend on whether the sink can
//! tell which rows a record changes.

mod deleting;
mod faults;
mod kills;
mod order;
mod verbs;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Line, Process, Stream};
use serde_json::Value;

use crate::harness::{PATIENCE, TestDatabase, TestPipeline};

const KEEP: &str = "on_bad_record = \"dead-letter\"\n";
const UPSERT: &str = "table = { mode = \"upsert\", key = [\"id\"], delete = \"tombstone\" }";

/// A pipeline whose sink keeps bad records, with a table of these columns.
async fn pipeline<P: TestDatabase>(
    stem: &str,
    partitions: i32,
    columns: &str,
    lines: &str,
) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::of(stem, partitions).await;
    pipeline.sink_lines = format!("{KEEP}{lines}");
    let table = &pipeline.topic;
    pipeline.schema.execute(&format!("DROP TABLE \"{table}\"; CREATE TABLE \"{table}\" ({columns})")).await;
    pipeline
}

/// A sink with these lines has passed over the records, and then the table got the column that [`early`] ones need.
async fn ready_for_replay<P: TestDatabase>(
    stem: &str,
    lines: &str,
    records: impl IntoIterator<Item = Record>,
) -> TestPipeline<P> {
    let key = if lines == UPSERT { "PRIMARY KEY" } else { "" };
    let pipeline = pipeline::<P>(stem, 1, &format!("id bigint {key}, v bigint CHECK (v >= 0)"), lines).await;
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
    pipeline.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN extra bigint", pipeline.topic)).await;
    pipeline
}

fn keyed(id: i64) -> Record {
    Record::to(0).key(format!("{{\"id\":{id}}}"))
}

fn good(id: i64, v: i64) -> Record {
    keyed(id).value(format!("{{\"id\":{id},\"v\":{v}}}"))
}

/// With a field whose column comes later.
fn early(id: i64, v: i64) -> Record {
    keyed(id).value(format!("{{\"id\":{id},\"v\":{v},\"extra\":1}}"))
}

/// The rows as `id=v`, doubles included.
async fn rows<P: TestDatabase>(pipeline: &TestPipeline<P>) -> String {
    pipeline
        .schema
        .texts(&format!("SELECT concat(id, '=', v) FROM \"{}\" ORDER BY id, v", pipeline.topic))
        .await
        .join(" ")
}

/// Starts a command line in which `T` is the topic.
fn start<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str) -> Process {
    let line = line.replace('T', &pipeline.topic);
    pipeline.command(&line.split(' ').collect::<Vec<_>>()).start()
}

/// What a process with `--json` answers; it must end with this code.
async fn answer(process: Process, code: i32) -> Value {
    assert_eq!(process.wait_exit(PATIENCE).await, code, "{}", process.text());
    let is_answer = |line: &Line| line.stream == Stream::Out;
    serde_json::from_str(&process.wait_for_line(is_answer, PATIENCE).await.text).expect("JSON")
}

async fn ask<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str, code: i32) -> Value {
    answer(start(pipeline, &format!("--json {line}")), code).await
}

/// The answer of a replay in short: `2 replayed, 5 superseded` has left offset 5.
fn short(answer: &Value) -> String {
    let left = answer["left"].as_array().unwrap_or_else(|| panic!("{answer}")).iter();
    let left =
        left.map(|left| format!(", {} {}", left["offset"], left["obstacle"].as_str().expect("a code")));
    format!("{} replayed{}", answer["replayed"], left.collect::<String>())
}

async fn replay<P: TestDatabase>(pipeline: &TestPipeline<P>, words: &str, code: i32) -> String {
    short(&ask(pipeline, format!("dead-letters replay {words}").trim_end(), code).await)
}

/// What `status` counts.
async fn counted<P: TestDatabase>(pipeline: &TestPipeline<P>) -> i64 {
    let status = ask(pipeline, "status", 0).await;
    let partitions = status.as_array().unwrap_or_else(|| panic!("{status}"));
    partitions.iter().map(|partition| partition["new_dead_letters"].as_i64().expect("a count")).sum()
}
