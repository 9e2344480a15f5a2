//! Tests when the Kafka Connect envelopes of values and keys are unwrapped.

use oncesink_test_support::kafka::Record;
use serde_json::{Value, json};

use crate::harness::{Sqlite, TestDatabase, TestPipeline, on_all};

fn envelope(payload: &Value) -> String {
    let fields = payload.as_object().unwrap().iter().map(
        |(name, value)| json!({ "field": name, "type": if value.is_number() { "int32" } else { "string" } }),
    );
    let schema = json!({ "type": "struct", "fields": Vec::from_iter(fields) });
    format!(r#"{{"schema":{schema},"payload":{payload}}}"#)
}

/// Runs `check` and `run`, and asserts that neither names this option.
async fn run<P: TestDatabase>(pipeline: &TestPipeline<P>, option: &str) {
    for command in ["check", "run --until-end"] {
        let (code, lines) =
            pipeline.command(&Vec::from_iter(command.split(' '))).run(crate::harness::TIMEOUT).await;
        assert_eq!(code, 0, "{lines:#?}");
        assert!(lines.iter().all(|line| !line.text.contains(option)), "{command}: {lines:#?}");
    }
}

/// Asserts that `check` and `run` fail, and advise this option.
async fn assert_stops(pipeline: &TestPipeline<Sqlite>, option: &str) {
    for command in ["check", "run --until-end"] {
        let output = pipeline.cli(command).await;
        let text = output.out + &output.err;
        assert!(output.code != 0 && text.contains(&format!("set {option} = false")), "{command}: {text}");
    }
}

async fn a_column_for_unknown_fields_does_not_hide_the_payload<P: TestDatabase>() {
    let mut pipeline = TestPipeline::<P>::create("envelope_merge", 1).await;
    let (json, options) = match P::KIND {
        "postgres" => ("jsonb", ""),
        "mysql" => ("longtext", "\ntable.columns.extra = { as = 'json-text' }"),
        _ => ("json", ""),
    };
    pipeline.schema.execute(&format!("CREATE TABLE o (id int PRIMARY KEY, status text, extra {json})")).await;

    let payloads = [json!({ "id": 1, "status": "new" }), json!({ "id": 1, "status": "paid", "coupon": "X" })];
    let records = payloads.map(|payload| Record::to(0).key("1").value(envelope(&payload)));
    pipeline.kafka.produce(&pipeline.topic, records).await;

    pipeline.sink_lines = format!(
        "table.table = 'o'\ntable.mode = 'upsert'\ntable.delete = 'none'\ntable.unknown_fields = 'merge:extra'{options}"
    );
    run(&pipeline, "unwrap_value").await;

    assert_eq!(pipeline.schema.count("o").await, 1);
    let coupon = match P::KIND {
        "postgres" => "extra ->> 'coupon'",
        "mysql" => "JSON_VALUE(extra, '$.coupon')",
        _ => "extra ->> '$.coupon'",
    };
    assert_eq!(pipeline.schema.count(&format!("o WHERE status = 'paid' AND {coupon} = 'X'")).await, 1);
}

on_all!(
    #[slow_on(mysql, sqlite)]
    a_column_for_unknown_fields_does_not_hide_the_payload
);

#[tokio::test(flavor = "multi_thread")]
async fn an_archive_is_not_skipped_while_it_lacks_the_option_that_keeps_its_envelopes() {
    let mut pipeline = TestPipeline::<Sqlite>::create("envelope_archive", 1).await;
    pipeline.schema.execute("CREATE TABLE archive (schema JSON NOT NULL, payload JSON NOT NULL)").await;
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(envelope(&json!({ "n": 5 })))]).await;

    pipeline.sink_lines = "on_bad_record = 'skip'\ntable = { table = 'archive' }".to_owned();
    assert_stops(&pipeline, "unwrap_value").await;

    pipeline.sink_lines = "table = { table = 'archive', unwrap_value = false }".to_owned();
    pipeline.run_until_end().await;
    assert_eq!(pipeline.schema.count("archive WHERE payload ->> '$.n' = 5").await, 1);
}
