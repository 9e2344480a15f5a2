//! The example of an outside connector that supports table mappings. The payload cases run through it too.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use oncesink_test_support::kafka::Record;
use oncesink_test_support::process::Launch;

use super::example;
use crate::harness::{CommandOutput, Sqlite, TIMEOUT, TestDatabase, TestPipeline, command_output};

/// Runs the example to the end of the pipeline's topic, with these table mappings.
async fn run(pipeline: &TestPipeline<Sqlite>, mappings: &str) -> CommandOutput {
    let file = pipeline.config().replace("kind = \"sqlite\"", "kind = \"tables\"") + mappings;
    let launch = Launch::new(example("table_connector")).file("oncesink.toml", &file);
    command_output(launch.args(["run", "--until-end"]).run(TIMEOUT).await)
}

async fn pipeline_with(tables: &str, values: &[&str]) -> TestPipeline<Sqlite> {
    let mut pipeline = TestPipeline::<Sqlite>::create("outside", 1).await;
    pipeline.sink_lines = "on_bad_record = \"dead-letter\"\nforeign_key_wait = \"0 s\"".to_owned();
    pipeline.schema.execute(tables).await;
    pipeline.kafka.produce(&pipeline.topic, values.iter().map(|value| Record::to(0).value(*value))).await;
    pipeline
}

#[tokio::test(flavor = "multi_thread")]
async fn several_mappings_convert_add_and_compare_versions() {
    let pipeline = pipeline_with(
        "CREATE TABLE totals (id integer PRIMARY KEY, cents integer, paid timestamptz);
         CREATE TABLE boats (id integer PRIMARY KEY, name text NOT NULL, version integer);
         CREATE TABLE prices (id integer, amount decimal(8,2))",
        &[
            r#"{"is":"payment","id":1,"cents":5,"paid":1796040000000}"#,
            r#"{"is":"payment","id":1,"cents":7}"#,
            r#"{"is":"boat","id":1,"name":"Alma","version":2}"#,
            r#"{"is":"boat","id":1,"name":"Old","version":1}"#,
            r#"{"is":"boat","id":1,"version":3}"#,
            r#"{"is":"boat","id":2,"version":1}"#,
            r#"{"is":"boat","id":1,"version":2,"gone":true}"#,
            r#"{"op":"c","before":null,"after":{"id":1,"amount":"1234"}}"#,
            r#"{"op":"c","before":null,"after":{"id":2,"amount":"12.34"}}"#,
            r#"{"is":"other"}"#,
        ],
    )
    .await;
    let mappings = r#"
        [[sinks.ledger.table]]
        when = { "value.is" = "payment" }
        table = "totals"
        key_from = "value"
        times = "epoch-ms"
        columns.cents = { add = true }

        [[sinks.ledger.table]]
        when = { "value.is" = "boat" }
        table = "boats"
        key_from = "value"
        newer = "version"
        delete_when = { "value.gone" = true }

        [[sinks.ledger.table]]
        when = { "value.op" = "c" }
        table = "prices"
        format = "debezium"
        mode = "insert"

        [[sinks.ledger.table]]
        mode = "skip""#;

    run(&pipeline, mappings).await.assert_success();

    let texts = async |query| pipeline.schema.texts(query).await;
    assert_eq!(texts("SELECT cents || ' ' || paid FROM totals").await, ["12 2026-11-30T12:00:00.000000Z"]);
    assert_eq!(texts("SELECT name || ' ' || version FROM boats").await, ["Alma 3"]);
    assert_eq!(texts("SELECT id || ' ' || amount FROM prices").await, ["2 12.34"]);
    assert_eq!(
        texts("SELECT record_offset || ' ' || reason FROM oncesink_dead_letters ORDER BY record_offset")
            .await,
        ["5 missing_field", "7 wrong_type"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn unsupported_options_are_refused_and_nothing_is_written() {
    let pipeline =
        pipeline_with("CREATE TABLE t (id integer PRIMARY KEY, name text)", &[r#"{"id":1}"#]).await;
    for (options, option) in [
        ("sql = 'UPDATE t SET id = :id'", "sql"),
        ("table = 't'\ncreate = true", "create"),
        ("table = 't'\nnewer = 'name'", "newer with a text column"),
    ] {
        let output = run(&pipeline, &format!("[sinks.ledger.table]\n{options}")).await;
        output.assert_failure(3, &format!("[sinks.ledger.table]: this connector does not support {option};"));
    }
    assert_eq!(pipeline.schema.count("t").await, 0);
}

fn sources(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| sources(&entry.unwrap().path())).collect(),
        Err(_) => fs::read_to_string(path).unwrap(),
    }
}

#[test]
fn example_names_no_hidden_function_of_the_mappings() {
    let mapping = sources(Path::new("framework/mapping/src"));
    let after_attribute =
        mapping.split("#[doc(hidden)]").skip(1).filter_map(|rest| rest.split_once(['(', ';', '{']));
    let hidden =
        BTreeSet::from_iter(after_attribute.filter_map(|(item, _)| Some(item.rsplit_once("fn ")?.1)));
    assert!(hidden.contains("dialect"), "{hidden:?}");

    let example = sources(Path::new("examples/table_connector"));
    let is_used =
        |name: &&str| [".", "::", "fn "].iter().any(|start| example.contains(&format!("{start}{name}(")));
    let used = Vec::from_iter(hidden.into_iter().filter(is_used));
    assert!(used.is_empty() && !example.contains("internal"), "{used:?}");
}
