//! Tests that an imported sink stores the values that its connector stored.

use std::path::Path;

use oncesink_test_support::Servers;
use oncesink_test_support::connector_values::{Recording, field_schema};
use oncesink_test_support::kafka::Record;
use serde_json::json;

use super::{RUN, ends};
use crate::harness::{TestDatabase, TestPipeline, on_both};

on_both!(
    #[slow_on(mysql)]
    values_are_those_of_debezium_s_sink,
    #[slow_on(mysql)]
    values_are_those_of_confluent_s_sink,
    #[slow_on(mysql)]
    a_time_in_a_key_finds_the_row_that_another_client_wrote
);

async fn compare_with_recording<P: TestDatabase>(vendor: &'static str) {
    let (kafka, database) = (Servers::shared().await.kafka(), P::make("values").await);
    if database.texts("SELECT version()").await[0].contains("MariaDB") {
        return eprintln!(
            "skipped: the values were recorded on MySQL, and MariaDB converts some differently"
        );
    }
    let recording = Recording::produce(kafka, vendor, P::KIND).await;
    database.execute(&recording.create_table()).await;
    let faults =
        recording.check_imported(Path::new(env!("CARGO_BIN_EXE_oncesink")), kafka, database.url()).await;
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

async fn values_are_those_of_debezium_s_sink<P: TestDatabase>() {
    compare_with_recording::<P>("debezium").await;
}

async fn values_are_those_of_confluent_s_sink<P: TestDatabase>() {
    compare_with_recording::<P>("confluent").await;
}

/// Postgres and MySQL round the time, and MariaDB truncates it.
async fn a_time_in_a_key_finds_the_row_that_another_client_wrote<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::of("time_key", 1).await;
    let of = if P::KIND == "mysql" { "datetime" } else { "timestamp(0)" };
    pipeline.schema.execute(&format!("CREATE TABLE t (at {of} PRIMARY KEY, note text)")).await;
    pipeline.schema.execute("INSERT INTO t VALUES ('2026-11-30 12:00:00.9', 'old')").await;
    let key = json!({ "schema": field_schema("at", "Timestamp"), "payload": 1_796_040_000_900_i64 });
    pipeline
        .kafka
        .produce(&pipeline.topic, [Record::to(0).key(key.to_string()).value(r#"{"note":"new"}"#)])
        .await;
    pipeline.sink_lines =
        "table = { table = 't', mode = 'upsert', delete = 'none', convert_like = 'debezium-jdbc' }"
            .to_owned();
    ends(pipeline.command(RUN), 0, &[]).await;
    assert_eq!(pipeline.schema.texts("SELECT note FROM t").await, ["new"]);
}
