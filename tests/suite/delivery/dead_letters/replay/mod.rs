//! Dead letters go home: each once, and never over something newer.
//!
//! A record's key in Kafka is that of its row, so that the same holds whether or not a sink can say which rows a record touches.

mod deleting;
mod faults;
mod kills;
mod order;
mod verbs;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::{Line, Process, Stream};
use serde_json::Value;

use crate::harness::{Home, PATIENCE, Rig};

const KEEP: &str = "on_bad_record = \"dead-letter\"\n";
const UPSERT: &str = "table = { mode = \"upsert\", key = [\"id\"], delete = \"tombstone\" }";

/// A rig whose sink keeps bad records, with a table of these columns.
async fn rig<P: Home>(stem: &str, partitions: i32, columns: &str, lines: &str) -> Rig<P> {
    let mut rig = Rig::<P>::of(stem, partitions).await;
    rig.sink_lines = format!("{KEEP}{lines}");
    let table = &rig.topic;
    rig.schema.execute(&format!("DROP TABLE \"{table}\"; CREATE TABLE \"{table}\" ({columns})")).await;
    rig
}

/// A sink with these lines has passed over the records, and then the table got the column that [`early`] ones need.
async fn mended<P: Home>(stem: &str, lines: &str, records: impl IntoIterator<Item = Record>) -> Rig<P> {
    let key = if lines == UPSERT { "PRIMARY KEY" } else { "" };
    let rig = rig::<P>(stem, 1, &format!("id bigint {key}, v bigint CHECK (v >= 0)"), lines).await;
    rig.kafka.produce(&rig.topic, records).await;
    rig.run_until_end().await;
    rig.schema.execute(&format!("ALTER TABLE \"{}\" ADD COLUMN extra bigint", rig.topic)).await;
    rig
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
async fn rows<P: Home>(rig: &Rig<P>) -> String {
    rig.schema
        .texts(&format!("SELECT concat(id, '=', v) FROM \"{}\" ORDER BY id, v", rig.topic))
        .await
        .join(" ")
}

/// Starts a command line in which `T` is the topic.
fn start<P: Home>(rig: &Rig<P>, line: &str) -> Process {
    let line = line.replace('T', &rig.topic);
    rig.command(&line.split(' ').collect::<Vec<_>>()).start()
}

/// What a process with `--json` answers; it must end with this code.
async fn answer(process: Process, code: i32) -> Value {
    assert_eq!(process.wait_exit(PATIENCE).await, code, "{}", process.text());
    let is_answer = |line: &Line| line.stream == Stream::Out;
    serde_json::from_str(&process.wait_for_line(is_answer, PATIENCE).await.text).expect("JSON")
}

async fn ask<P: Home>(rig: &Rig<P>, line: &str, code: i32) -> Value {
    answer(start(rig, &format!("--json {line}")), code).await
}

/// The answer of a replay in short: `2 replayed, 5 superseded` has left offset 5.
fn short(answer: &Value) -> String {
    let left = answer["left"].as_array().unwrap_or_else(|| panic!("{answer}")).iter();
    let left =
        left.map(|left| format!(", {} {}", left["offset"], left["obstacle"].as_str().expect("a code")));
    format!("{} replayed{}", answer["replayed"], left.collect::<String>())
}

async fn replay<P: Home>(rig: &Rig<P>, words: &str, code: i32) -> String {
    short(&ask(rig, format!("dead-letters replay {words}").trim_end(), code).await)
}

/// What `status` counts.
async fn counted<P: Home>(rig: &Rig<P>) -> i64 {
    let status = ask(rig, "status", 0).await;
    let partitions = status.as_array().unwrap_or_else(|| panic!("{status}"));
    partitions.iter().map(|partition| partition["new_dead_letters"].as_i64().expect("a count")).sum()
}
