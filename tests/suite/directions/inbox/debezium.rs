//! Records of Debezium's outbox router, whose payload is a JSON string by default.

use oncesink_test_support::kafka::Record;

use super::{PLAIN, pipeline, rows_after, verb, with_id};
use crate::harness::{TestDatabase, on_all};

on_all!(records_of_the_outbox_router_are_written_once);

const SCHEMA: &str = r#"{"type":"string","optional":true,"name":"io.debezium.data.Json","version":1}"#;

/// The record as the JSON converter writes it, with or without schemas.
fn routed(id: i64, v: i64, with_schema: bool) -> Record {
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
        let mut pipeline = pipeline::<P>("router", PLAIN, "").await;
        pipeline.sink_lines = format!("dedupe = '{path}'");
        let records = [routed(1, 1, true), routed(2, 1, false), routed(1, 2, false), routed(2, 2, true)];
        assert_eq!(rows_after(&pipeline, records).await, "1=1 2=1", "{path}");
        let said = verb(&pipeline, "check", 0).await;
        assert!(said.contains("2 of 2 fields have a column") && !said.contains("of them bad"), "{said}");
    }
}
