//! Automatic DDL: `create`, `unknown_fields = "add"`, and the commands that show the statements.

mod concurrent;
mod dropped;
mod limits;
mod names;
mod patterns;
mod refusals;
mod registered;
mod required_keys;
mod shapes;
mod subcommands;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Process;
use serde_json::{Value, json};

use crate::harness::{TIMEOUT, TestDatabase, TestPipeline};

const BOTH: &str = "create = true, unknown_fields = 'add'";

/// Creates a pipeline with one mapping, which has these options and writes to the table `made`.
async fn pipeline<H: TestDatabase>(keys: &str) -> TestPipeline<H> {
    let mut pipeline = TestPipeline::create("tables", 1).await;
    pipeline.sink_lines = section(keys);
    pipeline
}

fn section(keys: &str) -> String {
    format!("table = {{ table = 'made', {keys} }}")
}

/// Returns the Connect schema of a struct. Each field's type is a name or a complete schema.
fn structure(fields: &[(&str, Value)]) -> Value {
    let field = |(name, of): &(&str, Value)| {
        let mut field = if of.is_string() { json!({ "type": of }) } else { of.clone() };
        field["field"] = json!(name);
        field
    };
    json!({ "type": "struct", "fields": Vec::from_iter(fields.iter().map(field)) })
}

fn optional_text() -> Value {
    json!({ "type": "string", "optional": true })
}

fn envelope(fields: &[(&str, Value)], payload: Value) -> String {
    json!({ "schema": structure(fields), "payload": payload }).to_string()
}

/// Returns a record with an `id` and these text fields, which all have the value `x`.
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

/// Runs a command, checks its exit code and output, and returns the output.
async fn assert_command_output<H: TestDatabase>(
    pipeline: &TestPipeline<H>,
    line: &str,
    code: i32,
    expected: &str,
) -> String {
    let process = pipeline.command(&Vec::from_iter(line.split(' '))).start();
    let (exit_code, output) = (process.wait_exit(TIMEOUT).await, process.text());
    assert!(
        exit_code == code && output.contains(expected),
        "{line}: {exit_code}, not {code} with {expected:?}:\n{output}"
    );
    output
}

async fn wait_for_log(sink: &Process, expected: &'static str) {
    sink.wait_for_line(move |line| line.text.contains(expected), TIMEOUT).await;
}

/// Returns the names of a table's columns in order, or an empty string if the table does not exist.
async fn columns<H: TestDatabase>(pipeline: &TestPipeline<H>, table: &str) -> String {
    let query = match H::KIND {
        "sqlite" => format!("SELECT name FROM pragma_table_info('{table}')"),
        kind => format!(
            "SELECT concat(column_name) FROM information_schema.columns WHERE table_name = '{table}' AND table_schema = {} ORDER BY ordinal_position",
            if kind == "mysql" { "DATABASE()" } else { "current_schema()" }
        ),
    };
    pipeline.schema.texts(&query).await.join(" ")
}

/// Returns the sorted rows as text, without their NULLs.
async fn rows<H: TestDatabase>(pipeline: &TestPipeline<H>, table: &str, columns: &str) -> String {
    let mut rows = pipeline.schema.texts(&format!("SELECT concat_ws('|', {columns}) FROM {table}")).await;
    rows.sort();
    rows.join(" ")
}

/// Waits until the stored offsets add up to at least `records`.
async fn wait_until_consumed<H: TestDatabase>(pipeline: &TestPipeline<H>, records: i64) {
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
