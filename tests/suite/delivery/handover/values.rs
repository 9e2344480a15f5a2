//! Tests that an imported sink stores the values that its connector stored.

use std::path::Path;

use oncesink_test_support::Servers;
use oncesink_test_support::connector_values::{Recording, field_schema};
use oncesink_test_support::kafka::Record;
use serde_json::json;

use super::{RUN_UNTIL_END, assert_exit};
use crate::harness::{TestDatabase, TestPipeline, on_both};

on_both!(
    #[ignore = "slow"]
    imported_sink_stores_same_values_as_debezium_connector,
    #[slow_on(mysql)]
    imported_sink_stores_same_values_as_confluent_connector,
    #[slow_on(mysql)]
    timestamp_key_matches_row_written_by_another_client,
);

/// Asserts that an imported sink stores the same values as were recorded from the vendor's connector.
async fn compare_with_recording<P: TestDatabase>(vendor: &'static str) {
    let kafka = Servers::shared().await.kafka();
    let database = P::make("values").await;
    if database.texts("SELECT version()").await[0].contains("MariaDB") {
        return eprintln!(
            "skipped: the values were recorded on MySQL, and MariaDB converts some differently"
        );
    }

    let recording = Recording::produce(kafka, vendor, P::KIND).await;
    database.execute(&recording.create_table()).await;

    let differences =
        recording.check_imported(Path::new(env!("CARGO_BIN_EXE_oncesink")), kafka, database.url()).await;
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

async fn imported_sink_stores_same_values_as_debezium_connector<P: TestDatabase>() {
    compare_with_recording::<P>("debezium").await;
}

async fn imported_sink_stores_same_values_as_confluent_connector<P: TestDatabase>() {
    compare_with_recording::<P>("confluent").await;
}

/// The key has a fraction of a second that the column cannot store. Postgres and MySQL round it, and MariaDB
/// truncates it.
async fn timestamp_key_matches_row_written_by_another_client<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("time_key", 1).await;
    let column_type = if P::KIND == "mysql" { "datetime" } else { "timestamp(0)" };
    pipeline.schema.execute(&format!("CREATE TABLE t (at {column_type} PRIMARY KEY, note text)")).await;
    pipeline.schema.execute("INSERT INTO t VALUES ('2026-11-30 12:00:00.9', 'old')").await;

    let key = json!({ "schema": field_schema("at", "Timestamp"), "payload": 1_796_040_000_900_i64 });
    pipeline
        .kafka
        .produce(&pipeline.topic, [Record::to(0).key(key.to_string()).value(r#"{"note":"new"}"#)])
        .await;
    pipeline.sink_lines =
        "table = { table = 't', mode = 'upsert', delete = 'none', convert_like = 'debezium-jdbc' }"
            .to_owned();

    assert_exit(pipeline.command(RUN_UNTIL_END), 0, &[]).await;
    assert_eq!(pipeline.schema.texts("SELECT note FROM t").await, ["new"]);
}
