//! `oncesink verify` finds exactly the rows that were changed, and says what it could not compare.

mod accounting;
pub(crate) mod compaction;
mod coverage;
mod doubts;
mod histories;
mod limits;
mod migrations;
mod modes;
mod moved_rows;
mod other_writers;
mod repair;
mod running;
mod scripts;
mod snapshots;
mod takeover;

use oncesink_test_support::database::{Printed, Session};
use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Stream;
use serde_json::{Value, json};

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline, command_output};

const EQUAL: &str = "exit 0";
const KEYED: &str = "CREATE TABLE t (id integer PRIMARY KEY, n integer)";
const UPSERT: &str = "table = { table = 't', mode = 'upsert', delete = 'tombstone' }";
const KEYLESS: &str = "CREATE TABLE t (id integer, n integer)";
const COPY: &str = "table = { table = 't', format = 'debezium' }";
const INSERT: &str = "table = { table = 't' }";

/// Returns a pipeline with these tables, and these lines in the section of its sink.
async fn pipeline<P: TestDatabase>(partitions: i32, tables: &str, lines: &str) -> TestPipeline<P> {
    let mut pipeline = TestPipeline::<P>::create("verify", partitions).await;
    pipeline.schema.execute(tables).await;
    lines.clone_into(&mut pipeline.sink_lines);
    pipeline
}

/// Returns a record with the key `id` and the fields `id` and `n`.
fn numbered(partition: i32, id: i64, n: i64) -> Record {
    Record::to(partition).key(id.to_string()).value(format!(r#"{{"id":{id},"n":{n}}}"#))
}

fn tombstone(partition: i32, id: i64) -> Record {
    Record::to(partition).key(id.to_string())
}

async fn load<P: TestDatabase>(pipeline: &TestPipeline<P>, records: impl IntoIterator<Item = Record>) {
    pipeline.kafka.produce(&pipeline.topic, records).await;
    pipeline.run_until_end().await;
}

/// Returns the rows of the table `t` as `id=n`.
async fn pairs<P: TestDatabase>(pipeline: &TestPipeline<P>) -> Vec<String> {
    pipeline.schema.texts("SELECT concat(id, '=', n) FROM t ORDER BY id").await
}

/// Runs a command in which `@` stands for the topic, and returns its exit code and its standard output.
async fn command<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str) -> (i32, String) {
    let line = line.replace('@', &pipeline.topic);
    let (code, lines) = pipeline.command(&line.split(' ').collect::<Vec<_>>()).run(TIMEOUT).await;
    let (out, err): (Vec<_>, Vec<_>) = lines.into_iter().partition(|line| line.stream == Stream::Out);
    err.iter().for_each(|line| eprintln!("{}", line.text));
    let out = out.into_iter().map(|line| line.text).collect::<Vec<_>>().join("\n");
    eprintln!("{line}: {out}");
    (code, out.replace(&pipeline.topic, "T"))
}

async fn succeed<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str) {
    assert_eq!(command(pipeline, line).await.0, 0, "{line}");
}

/// Verifies the sink, and returns its report. `expected` lists the exit code, the counts that are not 0, and
/// the codes of what was not verified.
async fn verify<P: TestDatabase>(pipeline: &TestPipeline<P>, expected: &str) -> Value {
    verify_with(pipeline, "verify --json", expected).await
}

/// Like [`verify`], with another command line.
async fn verify_with<P: TestDatabase>(pipeline: &TestPipeline<P>, line: &str, expected: &str) -> Value {
    let (code, out) = command(pipeline, line).await;
    let all: Value = serde_json::from_str(&out).unwrap();
    let mut summary = vec![format!("exit {code}")];
    for count in ["missing", "extra", "different", "unverified"] {
        summary.extend((all[count] != 0).then(|| format!("{count} {}", all[count])));
    }
    let sink = &all["sinks"][0];
    for part in sink["tables"].as_array().into_iter().flatten().chain([sink]) {
        let limits = part["not_verified"].as_array().into_iter().flatten();
        summary.extend(limits.map(|limit| limit["code"].as_str().unwrap().to_owned()));
    }
    assert_eq!(summary.join(", "), expected);
    sink.clone()
}

/// Repairs the sink with some further flags. `expected` lists the exit code, the number of repaired rows, and
/// the number of rows that were left for each reason.
async fn repair<P: TestDatabase>(pipeline: &TestPipeline<P>, flags: &[&str], expected: &str) {
    let launch = pipeline.command(&[&["verify", "--repair", "--yes", "--json"], flags].concat());
    let output = command_output(launch.run(TIMEOUT).await);
    let all: Value = serde_json::from_str(&output.out).expect(&output.err);
    let sink = &all["sinks"][0];
    let mut summary = vec![format!("exit {}", output.code)];
    summary.extend(sink["repaired"].as_u64().map(|rows| format!("repaired {rows}")));
    for table in sink["tables"].as_array().into_iter().flatten() {
        let left = table["not_repaired"].as_array().into_iter().flatten();
        summary.extend(left.map(|left| format!("{} {}", left["code"].as_str().unwrap(), left["rows"])));
    }
    assert_eq!(summary.join(", "), expected, "{}\n{}", output.err, output.out);
}

/// Returns the sorted rows of a table, with all columns as the database prints them.
async fn contents<P: TestDatabase>(pipeline: &TestPipeline<P>, table: &str) -> Vec<Printed> {
    let mut session = Session::open(pipeline.schema.url()).await.unwrap();
    let mut rows = session.printed(&format!("SELECT * FROM {table}")).await;
    rows.sort();
    rows
}

/// Checks the result of a repair, and that it changes nothing in the table `t`.
async fn repair_nothing<P: TestDatabase>(pipeline: &TestPipeline<P>, expected: &str) {
    let before = contents(pipeline, "t").await;
    repair(pipeline, &[], expected).await;
    assert_eq!(contents(pipeline, "t").await, before);
}

/// Returns a record whose key is the field `id` of its value.
fn keyed(value: Value) -> Record {
    Record::to(0).key(value["id"].to_string()).value(value.to_string())
}

/// Returns a Debezium event that writes a row.
fn change_event(row: Value) -> Record {
    let value = json!({ "op": "u", "before": null, "after": row, "source": { "lsn": 1 } });
    Record::to(0).key(json!({ "id": row["id"] }).to_string()).value(value.to_string())
}

#[tokio::test(flavor = "multi_thread")]
async fn the_text_names_each_row_and_shows_values_only_on_request() {
    let table = "CREATE TABLE t (id integer PRIMARY KEY, n integer, other integer)";
    let pipeline = pipeline::<crate::harness::Sqlite>(1, table, INSERT).await;
    verify(&pipeline, "exit 4, not_started").await;
    load(&pipeline, (0..4).map(|id| numbered(0, id, 7700 + id))).await;
    pipeline.schema.execute("DELETE FROM t WHERE id < 2; UPDATE t SET n = NULL WHERE id = 2").await;
    pipeline.schema.execute("INSERT INTO t VALUES (9, 7709, NULL)").await;
    let expected = "\
table t: 2 missing, 1 extra, 1 different (3 rows, 2 columns)
  missing    id = 0; from T/0@0
  extra      id = 9; no record produces this row
  different  id = 2; from T/0@2; differs in n
  and 1 more; raise --examples to see them
  not compared, because no replayed record writes them: other
sink ledger: 2 missing, 1 extra, 1 different (4 records replayed)";
    let (code, text) = command(&pipeline, "verify ledger --examples 1").await;
    let (hints, lines): (Vec<_>, Vec<_>) =
        text.lines().partition(|line| line.contains("verify ledger --repair"));
    assert_eq!((code, hints.len(), &*lines.join("\n")), (1, 1, expected));
    let (_, text) = command(&pipeline, "verify --values").await;
    assert!(
        text.contains("differs in n\n             expected: n = 7702\n             found:    n = NULL\n")
    );
    assert_eq!(command(&pipeline, "verify nothing").await.0, 2);
}
