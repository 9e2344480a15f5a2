//! Records of Debezium's outbox router, whose payload is a JSON string by default.

use oncesink_test_support::kafka::Record;

use super::{KEYLESS_COLUMNS, pipeline, rows_after, run_command, with_id};
use crate::harness::{TestDatabase, on_all};

on_all!(
    #[slow_on(mysql, sqlite)]
    records_of_the_outbox_router_are_written_once,
);

const SCHEMA: &str = r#"{"type":"string","optional":true,"name":"io.debezium.data.Json","version":1}"#;

/// Returns a record as the JSON converter writes it, with or without a schema.
fn router_record(id: i64, v: i64, with_schema: bool) -> Record {
    let payload = serde_json::json!(format!(r#"{{"id": {id}, "v": {v}}}"#));
    match with_schema {
        true => with_id(0, id)
            .key(r#"{"schema":{"type":"string","optional":false},"payload":"7"}"#)
            .value(format!(r#"{{"schema":{SCHEMA},"payload":{payload}}}"#)),
        false => with_id(0, id).key(r#""7""#).value(payload.to_string()),
    }
}

async fn records_of_the_outbox_router_are_written_once<P: TestDatabase>() {
    for path in ["header:id", "value.id"] {
        let mut pipeline = pipeline::<P>("router", KEYLESS_COLUMNS, "").await;
        pipeline.sink_lines = format!("dedupe = '{path}'");
        let records = [
            router_record(1, 1, true),
            router_record(2, 1, false),
            router_record(1, 2, false),
            router_record(2, 2, true),
        ];
        assert_eq!(rows_after(&pipeline, records).await, "1=1 2=1", "{path}");

        let output = run_command(&pipeline, "check", 0).await;
        assert!(
            output.contains("2 of 2 fields have a column") && !output.contains("of them bad"),
            "{output}"
        );
    }
}
