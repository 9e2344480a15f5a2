//! Automatic DDL: `create`, `unknown_fields = "add"`, and the commands that show the statements.

mod crowd;
mod dropped;
mod limits;
mod names;
mod refusals;
mod registered;
mod required_keys;
mod shapes;
mod verbs;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Process;
use serde_json::{Value, json};

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline};

const BOTH: &str = "create = true, unknown_fields = 'add'";

/// With one section of these keys, for the table `made`.
async fn pipeline<H: TestDatabase>(keys: &str) -> TestPipeline<H> {
    let mut pipeline = TestPipeline::create("tables", 1).await;
    pipeline.sink_lines = section(keys);
    pipeline
}

fn section(keys: &str) -> String {
    format!("table = {{ table = 'made', {keys} }}")
}

/// A struct of Connect; a type is its word, or a schema.
fn structure(fields: &[(&str, Value)]) -> Value {
    let field = |(name, of): &(&str, Value)| {
        let mut field = if of.is_string() { json!({ "type": of }) } else { of.clone() };
        field["field"] = json!(name);
        field
    };
    json!({ "type": "struct", "fields": Vec::from_iter(fields.iter().map(field)) })
}

fn envelope(fields: &[(&str, Value)], payload: Value) -> String {
    json!({ "schema": structure(fields), "payload": payload }).to_string()
}

/// A record of an `id` and these fields of text, each of which says `x`.
fn typed(id: i32, texts: &[&str]) -> Record {
    let (mut fields, mut payload) = (vec![("id", json!("int32"))], json!({ "id": id }));
    for name in texts {
        fields.push((name, json!("string")));
        payload[name] = json!("x");
    }
    tombstone(id).value(envelope(&fields, payload))
}

fn tombstone(id: i32) -> Record {
    Record::to(0).key(envelope(&[("id", json!("int32"))], json!({ "id": id })))
}

/// All that a verb says, which must end so and say this.
async fn says<H: TestDatabase>(pipeline: &TestPipeline<H>, line: &str, code: i32, words: &str) -> String {
    let process = pipeline.command(&Vec::from_iter(line.split(' '))).start();
    let (ended, said) = (process.wait_exit(TIMEOUT).await, process.text());
    assert!(ended == code && said.contains(words), "{line}: {ended}, not {code} with {words:?}:\n{said}");
    said
}

async fn logs(sink: &Process, words: &'static str) {
    sink.wait_for_line(move |line| line.text.contains(words), TIMEOUT).await;
}

/// The names of a table's columns in their order; nothing where it is not there.
async fn columns<H: TestDatabase>(pipeline: &TestPipeline<H>, table: &str) -> String {
    let question = match H::KIND {
        "sqlite" => format!("SELECT name FROM pragma_table_info('{table}')"),
        kind => format!(
            "SELECT concat(column_name) FROM information_schema.columns WHERE table_name = '{table}' AND table_schema = {} ORDER BY ordinal_position",
            if kind == "mysql" { "DATABASE()" } else { "current_schema()" }
        ),
    };
    pipeline.schema.texts(&question).await.join(" ")
}

/// Nulls are left out.
async fn rows<H: TestDatabase>(pipeline: &TestPipeline<H>, table: &str, columns: &str) -> String {
    let mut rows = pipeline.schema.texts(&format!("SELECT concat_ws('|', {columns}) FROM {table}")).await;
    rows.sort();
    rows.join(" ")
}

/// Waits until so many records are passed.
async fn passed<H: TestDatabase>(pipeline: &TestPipeline<H>, records: i64) {
    let stored = || pipeline.schema.number("SELECT COALESCE(sum(last_offset), 0) FROM kafka_offsets");
    oncesink_test_support::eventually_within(TIMEOUT, stored, |stored| *stored >= records).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_example_of_the_manual_gives_its_rows() {
    let page = oncesink_test_support::documents::Page::read("docs/guides/schema-evolution.md");
    let pipeline = pipeline::<crate::harness::Sqlite>(
        &Vec::from_iter(page.blocks("toml")[0].lines().skip(1)).join(", "),
    )
    .await;
    let records = page.blocks("records boats")[0]
        .lines()
        .skip(1)
        .map(|line| Record::to(0).value(line.trim_start_matches("null  ")));
    pipeline.kafka.produce(&pipeline.topic, Vec::from_iter(records)).await;
    pipeline.run_until_end().await;
    let found = pipeline.schema.texts("SELECT concat(id, '  | ', coalesce(name, 'null')) FROM made").await;
    assert_eq!(format!("id | name\n{}", found.join("\n")), page.blocks("rows boats")[0].trim());
}
