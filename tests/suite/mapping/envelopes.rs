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

/// Runs `check` and `run`, and asserts that both or neither name this option.
async fn run<P: TestDatabase>(pipeline: &TestPipeline<P>, option: &str, is_named: bool) {
    for command in ["check", "run --until-end"] {
        let (code, lines) =
            pipeline.command(&Vec::from_iter(command.split(' '))).run(crate::harness::TIMEOUT).await;
        assert_eq!(code, 0, "{lines:#?}");
        assert_eq!(lines.iter().any(|line| line.text.contains(option)), is_named, "{command}: {lines:#?}");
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
    run(&pipeline, "unwrap_value", false).await;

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
async fn an_archive_needs_the_option_that_keeps_its_envelopes() {
    let mut pipeline = TestPipeline::<Sqlite>::create("envelope_archive", 1).await;
    let columns = "id INTEGER PRIMARY KEY, at TIMESTAMP DEFAULT CURRENT_TIMESTAMP, \
                   status TEXT DEFAULT 'new', note TEXT, doc JSON";
    pipeline.schema.execute(&format!("CREATE TABLE archive ({columns})")).await;
    let value = envelope(&json!({ "id": 70, "at": "2026-01-01T00:00:00Z", "status": "paid", "n": 5 }));

    let mapping =
        |options: &str| format!("table = {{ table = 'archive', unknown_fields = 'column:doc'{options} }}");
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(value.clone())]).await;
    pipeline.sink_lines = mapping("");
    assert_stops(&pipeline, "unwrap_value").await;

    for options in [
        ", unwrap_value = false",
        ", unwrap_value = false, flatten = '__', columns.note = { optional = true }",
        ", unwrap_value = true",
    ] {
        pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(value.clone())]).await;
        pipeline.sink_lines = mapping(options);
        pipeline.run_until_end().await;
    }

    let rows =
        "SELECT id || ' ' || status || ' ' || ifnull(doc ->> '$.payload.n', doc) FROM archive ORDER BY id";
    assert_eq!(pipeline.schema.texts(rows).await, ["1 new 5", "2 new 5", "3 new 5", r#"70 paid {"n":5}"#]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_possible_archive_warns_if_it_unwraps_its_envelopes() {
    for mapping in ["unknown_fields = 'column:doc'", "unknown_fields = 'ignore', columns.doc = 'value'"] {
        let mut pipeline = TestPipeline::<Sqlite>::create("envelope_doubt", 1).await;
        pipeline.schema.execute("CREATE TABLE archive (status TEXT, doc JSON)").await;
        let value = envelope(&json!({ "status": "paid", "n": 5 }));

        for (option, warns) in
            [("", true), (", unwrap_value = true", false), (", unwrap_value = false", false)]
        {
            pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(value.clone())]).await;
            pipeline.sink_lines = format!("table = {{ table = 'archive', {mapping}{option} }}");
            run(&pipeline, "unwrap_value", warns).await;
        }

        let rows = "SELECT concat_ws(' ', status, doc ->> '$.payload.n') FROM archive ORDER BY rowid";
        assert_eq!(pipeline.schema.texts(rows).await, ["paid", "paid", "5"], "{mapping}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn verify_advises_the_option_instead_of_a_repair_for_a_possible_archive() {
    let mut pipeline = TestPipeline::<Sqlite>::create("envelope_verify", 1).await;
    pipeline.schema.execute("CREATE TABLE archive (status TEXT, doc JSON)").await;
    let value = envelope(&json!({ "status": "paid", "n": 5 }));
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(value)]).await;
    let mapping =
        |option: &str| format!("table = {{ table = 'archive', unknown_fields = 'column:doc'{option} }}");
    pipeline.sink_lines = mapping(", unwrap_value = false");
    pipeline.run_until_end().await;

    for (option, advises_option) in [("", true), (", unwrap_value = true", false)] {
        pipeline.sink_lines = mapping(option);
        let output = pipeline.cli("verify").await;
        assert_eq!(output.out.contains("set unwrap_value = false"), advises_option, "{}", output.out);
        assert_eq!(output.out.contains("--repair"), !advises_option, "{}", output.out);
    }

    pipeline.sink_lines = mapping(", unwrap_value = false");
    pipeline.cli("verify").await.assert_success();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upsert_may_be_an_archive_unless_it_requires_a_field_of_the_payload() {
    for (constraint, warns) in [("", true), ("NOT NULL", false)] {
        let mut pipeline = TestPipeline::<Sqlite>::create("envelope_latest", 1).await;
        let columns = format!("k TEXT PRIMARY KEY, status TEXT {constraint}, doc JSON");
        pipeline.schema.execute(&format!("CREATE TABLE latest ({columns})")).await;
        let record = Record::to(0).key("a").value(envelope(&json!({ "status": "paid", "n": 5 })));
        pipeline.kafka.produce(&pipeline.topic, [record]).await;

        pipeline.sink_lines = "table = { table = 'latest', mode = 'upsert', delete = 'none', key = ['k'], \
                               columns.k = 'key', unknown_fields = 'column:doc', columns.doc.optional = true }"
            .to_owned();
        run(&pipeline, "unwrap_value", warns).await;

        assert_eq!(pipeline.schema.texts("SELECT status FROM latest").await, ["paid"]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn ignoring_unknown_fields_does_not_hide_a_field_named_payload() {
    let mut pipeline = TestPipeline::<Sqlite>::create("envelope_ignore", 1).await;
    pipeline.schema.execute("CREATE TABLE events (kind TEXT, payload TEXT)").await;
    let value = envelope(&json!({ "kind": "paid", "payload": "text", "other": 1 }));
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).value(value)]).await;

    pipeline.sink_lines = "table = { table = 'events', unknown_fields = 'ignore' }".to_owned();
    run(&pipeline, "unwrap_value", true).await;

    assert_eq!(pipeline.schema.texts("SELECT kind || ' ' || payload FROM events").await, ["paid text"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stored_key_keeps_its_envelope_once_the_named_option_is_set() {
    const KEY: &str = r#"{"schema":{"type":"string"},"payload":"A-1"}"#;
    let mut pipeline = TestPipeline::<Sqlite>::create("envelope_key", 1).await;
    pipeline.schema.execute("CREATE TABLE o (id TEXT PRIMARY KEY, n INTEGER)").await;

    let mapping = |options: &str| {
        format!(
            "table = {{ table = 'o', mode = 'upsert', delete = 'none', key = ['id'], columns.id = 'key'{options} }}"
        )
    };
    pipeline.kafka.produce(&pipeline.topic, [Record::to(0).key(KEY).value(r#"{"n":1}"#)]).await;
    pipeline.sink_lines = mapping("");
    assert_stops(&pipeline, "unwrap_key").await;

    for (n, options, expected) in [
        (2, ", unwrap_key = false, columns.n = { optional = true }", vec![format!("{KEY} 2")]),
        (3, ", unwrap_key = true", vec![format!("{KEY} 2"), "A-1 3".to_owned()]),
    ] {
        let record = Record::to(0).key(KEY).value(envelope(&json!({ "n": n })));
        pipeline.kafka.produce(&pipeline.topic, [record]).await;
        pipeline.sink_lines = mapping(options);
        pipeline.run_until_end().await;

        assert_eq!(pipeline.schema.texts("SELECT id || ' ' || n FROM o ORDER BY n").await, expected);
    }
}
